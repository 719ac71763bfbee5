//! What a contender asks a voter, and the reply. They travel as JSON, so the names must not change between releases.

use crate::state::lead::{COUNT_MAX, Record};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// A request to a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The UUID of the voter. A witness that has lost its data has another one, and so cannot vote again.
    pub to: String,
    /// The newest record that the sender knows.
    pub record: Arc<Record>,
    /// What is asked.
    pub ask: Ask,
}

/// What a voter is asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ask {
    /// To store the record and grant its holder a lease. The number is the ticket of the voter's last reply, which proves that replies
    /// arrive: a holder that cannot hear a voter must not keep it bound.
    Renew(u64),
    /// Whether it would vote for the sender. As Raft's pre-vote, it binds nobody.
    PreVote,
    /// To vote for the sender in this epoch.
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
