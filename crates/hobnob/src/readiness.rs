//! Whether other nodes should send work to this node.

use std::sync::atomic::Ordering;

use crate::{events::Incompatibility, mesh::Mesh};

/// The conditions under which a node is ready. Returned by [`Mesh::readiness`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Readiness {
    /// The node has met other nodes, or there are none: it has no seeds, or none of them has answered for 10 seconds.
    /// It is false if a seed answers but cannot reach this node at its advertised address: see
    /// [`Mesh::incompatible`]. It is also false if another node has its name or its address: see [`Mesh::refusal`].
    pub joined: bool,
    /// The node has all data that the cluster shares: see [`Mesh::synced`].
    pub synced: bool,
    /// The program has declared the node ready: see [`MeshBuilder::manual_ready`](crate::MeshBuilder::manual_ready).
    pub declared: bool,
    /// The node is not shutting down.
    pub staying: bool,
}

impl Readiness {
    /// Returns whether all conditions are met.
    pub fn is_ready(self) -> bool {
        self.conditions().iter().all(|(_, is_met)| *is_met)
    }

    /// Returns the name of each condition's field, and whether the condition is met.
    pub const fn conditions(self) -> [(&'static str, bool); 4] {
        [
            ("joined", self.joined),
            ("synced", self.synced),
            ("declared", self.declared),
            ("staying", self.staying),
        ]
    }
}

impl Mesh {
    /// Returns whether other nodes should send work to this node, and in a rolling restart, whether the next node may
    /// be restarted. Use it for probes such as Kubernetes' `readinessProbe`.
    ///
    /// A node that has been ready stays ready while other nodes fail. It becomes unready only by its own actions, or
    /// because another node has its name or address. A node that has always been alone also becomes unready if another
    /// node reports that it cannot reach it.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let mesh = hobnob::Mesh::builder("room").manual_ready().start().await?;
    /// assert!(!mesh.readiness().is_ready());
    /// mesh.set_ready();
    /// mesh.synced().await;
    /// assert!(mesh.readiness().is_ready());
    /// # Ok(())
    /// # }
    /// ```
    pub fn readiness(&self) -> Readiness {
        let inner = &self.inner;
        let is_first = || inner.clock.now() >= inner.settings.first_from && !self.is_unreachable();
        let has_joined = inner.has_met.load(Ordering::Relaxed) || is_first();
        let flags = inner.admission.flags();
        Readiness {
            joined: has_joined && self.refusal().is_none(),
            synced: self.is_synced(),
            declared: flags.is_ready,
            staying: !flags.is_offline,
        }
    }

    /// Returns whether another node has reported that it gets no answer at the address that this node advertises.
    fn is_unreachable(&self) -> bool {
        let mut reasons = self.incompatible().into_iter();
        reasons.any(|(_, why)| matches!(why, Incompatibility::Address { is_own: true, .. }))
    }
}
