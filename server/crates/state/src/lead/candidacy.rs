//! What the stored state of a group allows: whether this cluster may serve it, and whether it may
//! acknowledge a write.

use super::{Lead, Phase, Record, Vote};
use tandem_common::error::BlockReason;
use tandem_common::wording::named_group;
use tandem_common::{Error, planted};

/// The id of the block on the indices of a group whose leader lease this cluster does not hold.
pub const LEAD_BLOCK: u32 = 1001;

/// Whether the error says that this cluster does not hold the leader lease.
pub fn is_lead_block(error: &Error) -> bool {
    matches!(error, Error::ClusterBlock { blocks, .. } if blocks.iter().any(|block| block.id == LEAD_BLOCK))
}

/// All that a cluster has stored about a group that it may lead.
#[derive(Clone, Copy, Debug)]
pub struct Candidacy<'a> {
    /// The UUID of this cluster.
    pub me: &'a str,
    /// Its state as a voter.
    pub vote: &'a Vote,
    /// Its state as a candidate.
    pub lead: &'a Lead,
}

/// Why a cluster does not serve a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blocked {
    /// The other cluster has won the newest epoch.
    LedElsewhere,
    /// This cluster is giving up the leader lease.
    Yielding,
    /// It has won the epoch, and has no lease in it yet.
    Opening,
    /// Its lease has expired.
    Expired,
    /// The other cluster could take over without the write.
    StandbyInSync,
}

impl Blocked {
    /// Whether the block normally ends within a round trip to the voters.
    pub fn is_brief(self) -> bool {
        matches!(self, Blocked::Opening | Blocked::StandbyInSync)
    }
}

impl<'a> Candidacy<'a> {
    /// The newest record that this cluster knows.
    pub fn record(self) -> &'a Record {
        &self.vote.record
    }

    /// The UUID of the other candidate.
    pub fn other(self) -> &'a str {
        &self.record().other(self.me).uuid
    }

    /// Whether this cluster has won the newest epoch that it knows.
    pub fn is_holder(self) -> bool {
        self.record().holder == self.me
    }

    /// Whether a quorum has stored the newest record.
    pub fn is_settled(self) -> bool {
        self.lead
            .settled
            .as_ref()
            .is_some_and(|settled| settled.version() == self.record().version())
    }

    /// Whether the holder needs no grants: an operator has forced a promotion, or no voter would
    /// elect another cluster.
    pub fn needs_no_grants(self) -> bool {
        self.lead.is_forced
            || !(self.record().is_automatic()
                || self
                    .lead
                    .settled
                    .as_ref()
                    .is_none_or(|settled| settled.is_automatic()))
    }

    /// Whether the other candidate could still be elected as an in-sync standby.
    pub fn other_may_be_in_sync(self) -> bool {
        let is_in_sync = |record: &Record| record.in_sync.contains(self.other());
        planted!(AloneBeforeHeirs, return is_in_sync(self.record()));
        is_in_sync(self.record()) || self.lead.settled.as_deref().is_some_and(is_in_sync)
    }

    /// Whether the confirmations of this incarnation of the other candidate count for acknowledging
    /// writes: a quorum has stored its id.
    pub fn counts(self, incarnation: u64) -> bool {
        let agrees = |record: &Record| {
            record
                .incarnations
                .get(self.other())
                .is_none_or(|named| named.mark.id == incarnation)
        };
        planted!(CopiesTrusted, return true);
        !self.is_holder()
            || !self.record().is_automatic()
            || (agrees(self.record()) && self.lead.settled.as_deref().is_none_or(agrees))
    }

    /// Returns the epoch in which this cluster may serve the group, given a valid lease.
    ///
    /// # Errors
    /// The reason why it may not, even with a valid lease.
    pub fn open_epoch(self) -> Result<u64, Blocked> {
        let record = self.record();
        if !self.is_holder() {
            Err(Blocked::LedElsewhere)
        } else if self.lead.is_yielding || record.phase == Phase::Released {
            Err(Blocked::Yielding)
        } else if record.phase != Phase::Open
            || self
                .lead
                .settled
                .as_ref()
                .is_none_or(|settled| settled.phase != Phase::Open)
        {
            Err(Blocked::Opening)
        } else {
            Ok(record.epoch)
        }
    }

    /// Describes why this cluster does not serve the group.
    pub fn explain(self, blocked: Blocked) -> String {
        let record = self.record();
        let other = self.record().name_of(self.other());
        let why = match blocked {
            Blocked::LedElsewhere => format!("is led by cluster [{other}]"),
            Blocked::Yielding => format!("is being handed over to cluster [{other}]"),
            Blocked::Opening => "has no confirmed lead in this cluster yet".to_owned(),
            Blocked::Expired => "has lost its quorum of voters".to_owned(),
            Blocked::StandbyInSync => {
                format!("could fail over to cluster [{other}], which lacks the write")
            }
        };
        format!(
            "{} {why} in epoch [{}]",
            named_group(&record.group),
            record.epoch
        )
    }

    /// Returns the error for a request to `index`.
    pub fn block(self, index: &str, blocked: Blocked) -> Error {
        let block = BlockReason {
            id: LEAD_BLOCK,
            description: self.explain(blocked),
            status_name: "SERVICE_UNAVAILABLE".into(),
            leader: None,
        };
        Error::ClusterBlock {
            index: Some(index.to_owned()),
            blocks: vec![block],
            status: 503,
        }
    }
}
