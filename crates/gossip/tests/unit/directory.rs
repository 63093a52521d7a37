//! The directory alone: which nodes it accepts, which it asks first, and which it shows.

use alloc::{sync::Arc, vec::Vec};
use core::{net::SocketAddr, time::Duration};

use hobnob_wire::{Generation, Instant, VarInt};

use super::{Directory, Teller};
use crate::{
    DeclaredState, Identity, Metadata, MetadataFields, Profile,
    action::Action,
    detector::Health,
    identity::Life,
    limits::{MEMBERS_MAX, NEWCOMERS_ASKED_MAX},
    payload::Item,
    record::{Declared, Record},
};

const NOW: Instant = Instant::from_nanos(1);

fn record(host: u16, generation: u64, name: &str) -> Record {
    let [high, low] = host.to_be_bytes();
    let metadata = Metadata::new(MetadataFields {
        name: name.into(),
        ..MetadataFields::default()
    });
    Record {
        life: Life::first(Identity {
            addr: SocketAddr::from(([10, 0, high, low], 7000)),
            generation: Generation(generation),
        }),
        version: VarInt::from(1u8),
        declared: Declared::Here(DeclaredState::Online),
        yields: false,
        metadata: Arc::new(metadata.expect("a short name")),
    }
}

fn directory() -> Directory {
    Directory::new(Profile::Lan.into(), record(0, 1, ""))
}

#[test]
fn the_node_that_is_gone_longest_is_dropped_for_a_new_one() {
    let mut directory = directory();
    let life = |host: usize| record(u16::try_from(host).expect("a host"), 1, "").life;
    for host in 1..=MEMBERS_MAX {
        assert!(directory.admit(NOW, life(host)));
    }
    let another = life(MEMBERS_MAX + 1);
    assert!(!directory.admit(NOW, another));
    assert_eq!(directory.stats.members_refused, 1);
    assert_eq!(directory.to_evict(NOW, another), None, "all have just come");

    let later = NOW + Duration::from_secs(1);
    directory.up(later, life(1), later);
    let oldest = directory
        .to_evict(later, another)
        .expect("one that is gone");
    assert_eq!(oldest, life(2), "the first one is alive");
    directory.forget(oldest);
    assert!(directory.admit(later, another));
}

#[test]
fn a_node_that_named_a_silent_newcomer_is_ignored() {
    let mut directory = directory();
    let liar = record(1, 1, "").life.addr;
    for host in 2..100 {
        directory.consider(record(host, 1, "").life, Teller::Other(liar));
    }
    let asked = |actions: &[Action]| {
        let asks = actions.iter().filter(|it| matches!(it, Action::Ask(_)));
        asks.count()
    };
    let actions = directory.ask_newcomers(NOW, Health::default());
    assert_eq!(asked(&actions), NEWCOMERS_ASKED_MAX);

    let later = NOW + Duration::from_secs(60);
    let actions = directory.ask_newcomers(later, Health::default());
    let is_told = |it: &&Action| matches!(it, Action::Tell(to, Item::Failed(_)) if *to == liar);
    assert_eq!(actions.iter().filter(is_told).count(), NEWCOMERS_ASKED_MAX);
    assert_eq!(asked(&actions), 0, "the others are dropped");
    directory.consider(record(200, 1, "").life, Teller::Other(liar));
    assert_eq!(asked(&directory.ask_newcomers(later, Health::default())), 0);
}

#[test]
fn of_two_namesakes_the_older_one_is_shown_in_the_end() {
    let mut directory = directory();
    let (old, new) = (record(1, 1, "one"), record(2, 2, "one"));
    for record in [&new, &old] {
        assert!(directory.admit(NOW, record.life));
        directory.up(NOW, record.life, NOW);
        assert!(directory.set_record(NOW, record.clone()));
        directory.note_own_word(record.life, None);
    }
    let shown = |directory: &Directory| -> Vec<Identity> {
        directory.nodes().map(|node| node.identity).collect()
    };
    assert_eq!(
        shown(&directory),
        [new.life.identity()],
        "it keeps its place at first"
    );
    assert_eq!(directory.take_contested(), Some(new.life));

    let settled = NOW + Duration::from_secs(60);
    directory.run_watches(settled, Health::default());
    assert_eq!(shown(&directory), [old.life.identity()]);
}
