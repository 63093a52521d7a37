//! The command `leave`.

use std::time::Duration;

use tokio::time::sleep;

use super::Admin;
use crate::args::Target;
use crate::failure::Failure;
use crate::output::{self, printable};
use hobnob::NodeState;
use hobnob_admin::api::{LeaveBody, Left, Member};

/// Pause between two looks at a node that is leaving.
const LOOK_PAUSE: Duration = Duration::from_millis(200);

pub(super) async fn leave(node: Option<String>, target: &Target) -> Result<(), Failure> {
    let admin = Admin::of(target)?;
    if let Some(node) = node
        && let Some(gone) = another(&admin, node).await?
    {
        let text = format!("{} has {}", printable(&gone.label()), gone.state);
        output::result(target.output, &gone, &text)?;
        let has_left = gone.state == NodeState::Left.as_str();
        return has_left.then_some(()).ok_or(Failure::Reported);
    }
    let answer = admin.post::<Left>("/leave", &LeaveBody::default()).await?;
    output::result(target.output, answer.body(), &told(answer.body()))
}

/// Returns the report of a node that has left, for a person.
fn told(report: &Left) -> String {
    const LOST: &str =
        "shared keys and counters may be lost: no remaining node has confirmed a full copy";
    let (confirmed, peers) = (report.confirmed, report.peers);
    let count = |count: usize, what| (count > 0).then(|| format!("{count} {what}"));
    let lines = [
        Some(format!("left; {confirmed} of {peers} nodes confirmed it")),
        count(
            report.permits_outstanding,
            "clients or rooms had not moved in time",
        ),
        count(report.handlers_cut_off, "handlers had not ended in time"),
        (!report.flushed).then(|| "some sends had not been delivered in time".to_owned()),
        count(report.shared_left_behind, LOST),
    ];
    Vec::from_iter(lines.into_iter().flatten()).join("\n")
}

/// Makes a node leave that is not the one that is asked, and waits until it is gone. Returns `None`, and does nothing, if
/// it is the one that is asked.
async fn another(admin: &Admin, node: String) -> Result<Option<Member>, Failure> {
    let address = node.parse().ok();
    let is_it = |it: &Member| it.name.as_ref() == Some(&node) || address == Some(it.address);
    let members: Vec<Member> = admin.get("/members").await?;
    let found = members.into_iter().find(|it| is_it(it) && !it.is_gone());
    if found.as_ref().is_some_and(|member| member.me) {
        return Ok(None);
    }
    let body = LeaveBody { node: Some(node) };
    admin.post::<()>("/leave", &body).await?;
    let Some(mut member) = found else {
        return Err(Failure::runtime("it is asked to leave, but not listed"));
    };
    let process = (member.address, member.generation);
    while !member.is_gone() {
        sleep(LOOK_PAUSE).await;
        let members: Vec<Member> = admin.get("/members").await?;
        let mut members = members.into_iter();
        match members.find(|it| (it.address, it.generation) == process) {
            Some(now) => member = now,
            // Another process has taken its place.
            None => member.state = NodeState::Left.to_string(),
        }
    }
    Ok(Some(member))
}
