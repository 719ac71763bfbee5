//! The requests from a candidate to a voter, and the replies. They are sent as JSON, so the names
//! must not change between releases.

use super::StandbyFitness;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::wording::named_group_as;
use tandem_common::{Error, Result};
use tandem_state::incarnation::{Mark, Presence};
use tandem_state::lead::{COUNT_MAX, Record, Vote};

/// A request to a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The UUID of the voter. A witness that has lost its data has a new UUID, and so cannot vote
    /// again.
    pub to: String,
    /// The newest record that the sender knows.
    pub record: Arc<Record>,
    /// The kind of request.
    pub ask: Ask,
    /// Which incarnation sends it; `None` below feature level 11.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller: Option<Box<Caller>>,
}

/// What tells the sender of a request from its copies, and what it says of its condition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    /// What it says about itself.
    pub presence: Presence,
    /// The nonce of the voter's last reply.
    pub nonce: Option<u64>,
    /// The point that the voter had reached by that reply.
    pub voter: Option<Mark>,
    /// Whether it stands for election because the record names it as an in-sync standby.
    #[serde(rename = "stands_as_heir")]
    pub stands_as_in_sync: bool,
    /// Whether the leader should hand over to it.
    #[serde(default)]
    pub fitness: StandbyFitness,
    /// Whether its cluster manager is about to resign for a restart, so that renewals pause until
    /// another is elected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_manager_leaving: bool,
}

/// The kinds of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ask {
    /// Store the record and grant its holder a lease. The number is the ticket from the voter's
    /// last reply, which proves that replies arrive. A holder that receives no replies must not
    /// keep the voter from voting for another cluster.
    Renew(u64),
    /// Say whether the sender would get the vote. Like Raft's pre-vote, this commits the voter to
    /// nothing.
    PreVote,
    /// Vote for the sender in this epoch.
    Vote(u64),
}

/// The reply of a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// Whether the request is granted.
    pub is_granted: bool,
    /// The ticket for the next renewal.
    pub ticket: u64,
    /// The highest epoch that the voter has voted in.
    pub epoch: u64,
    /// The voter's record, if it is newer than that of the request.
    pub newer: Option<Arc<Record>>,
    /// What the voter has to say about copies.
    #[serde(default)]
    pub remarks: Remarks,
}

/// The part of a reply that is about copies. It is empty below feature level 11.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Remarks {
    /// For the next request to repeat.
    pub nonce: u64,
    /// The point that the voter has reached.
    pub mark: Option<Mark>,
    /// Why it refuses the caller.
    pub objection: Option<Objection>,
    /// The candidates of which it has heard two at once.
    pub clones: Vec<Clones>,
}

/// Why a voter refuses a candidate whatever the record says. The gravest is last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Objection {
    /// The caller is a new incarnation, and the previous one may still run.
    Waiting,
    /// The voter itself may have forgotten a vote.
    Unsure,
    /// The caller is not the in-sync incarnation that the record names.
    Behind,
    /// Another cluster with the caller's UUID has run beside it, and no operator has chosen yet.
    Cloned,
    /// The voter listens to that other cluster.
    Barred,
}

/// Two clusters that have run with one UUID at the same time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Clones {
    /// The UUID.
    pub cluster: String,
    /// The address of the one that the voter listens to.
    pub heard: String,
    /// The address of the other.
    pub barred: String,
}

impl Clones {
    /// Returns those that a voter has stored.
    pub fn known_to(vote: &Vote) -> Vec<Self> {
        let contenders = vote.acquaintance.contenders.iter();
        contenders
            .filter_map(|(uuid, known)| {
                Some(Self {
                    barred: known.clone.clone()?,
                    cluster: uuid.clone(),
                    heard: known.presence.address.clone(),
                })
            })
            .collect()
    }
}

impl Reply {
    /// Checks the reply of another cluster to `request`.
    ///
    /// # Errors
    /// `illegal_argument_exception`.
    pub fn check(&self, request: &Request) -> Result<()> {
        self.newer.iter().try_for_each(|newer| newer.check())?;
        if self.epoch <= COUNT_MAX
            && self
                .newer
                .as_ref()
                .is_none_or(|newer| newer.continues(&request.record))
        {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "the reply of a voter of {} is invalid",
            named_group_as("group", &request.record.group)
        )))
    }
}
