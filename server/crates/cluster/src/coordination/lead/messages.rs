//! The requests from a contender to a voter, and the replies. They are sent as JSON, so the names must not change between releases.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_state::lead::{COUNT_MAX, Record};

/// A request to a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The UUID of the voter. A witness that has lost its data has a new UUID, and so cannot vote again.
    pub to: String,
    /// The newest record that the sender knows.
    pub record: Arc<Record>,
    /// The kind of request.
    pub ask: Ask,
}

/// The kinds of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ask {
    /// Store the record and grant its holder a lease. The number is the ticket from the voter's last reply, which proves that replies
    /// arrive. A holder that receives no replies must not keep the voter from voting for another cluster.
    Renew(u64),
    /// Say whether the sender would get the vote. Like Raft's pre-vote, this commits the voter to nothing.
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
}

impl Reply {
    /// Checks the reply of another cluster to `request`.
    ///
    /// # Errors
    /// `illegal_argument_exception`.
    pub fn check(&self, request: &Request) -> Result<()> {
        self.newer.iter().try_for_each(|newer| newer.check())?;
        if self.epoch <= COUNT_MAX && self.newer.as_ref().is_none_or(|newer| newer.continues(&request.record)) {
            return Ok(());
        }
        Err(Error::illegal_argument(format!("the reply of a voter of group [{}] is invalid", request.record.group)))
    }
}
