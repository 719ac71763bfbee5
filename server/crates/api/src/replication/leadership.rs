//! The leadership of a group with automatic failover.

use crate::state_words::state_words;
use serde::Deserialize;
use tandem_macros::response;

/// The `failover` of a group, in the form that a request has.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct FailoverJson {
    pub mode: String,
    pub witnesses: Vec<String>,
    pub lease: String,
    pub max_loss: String,
    pub rejoin: bool,
}

/// The lead of a group, as one of its two clusters sees it.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LeadJson {
    #[serde(flatten)]
    pub record: RecordJson,
    pub state: LeadershipState,
    pub lease_seconds_left: f64,
    pub voters: Vec<ContactedVoterJson>,
    pub clones: Option<Vec<ClonesJson>>,
    pub takeover: Option<EligibilityJson>,
    pub not_following: Option<Vec<String>>,
    pub warning: Option<String>,
    pub forced: Option<bool>,
    pub last_failure: Option<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct VotesJson {
    pub votes: Vec<VoteJson>,
}

/// The lead of a group, as a voter has recorded it.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct VoteJson {
    #[serde(flatten)]
    pub record: RecordJson,
    pub group: String,
    pub voters: Vec<VoterJson>,
    pub clones: Option<Vec<ClonesJson>>,
    pub abstains: Option<bool>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RecordJson {
    pub mode: String,
    pub leader: String,
    pub epoch: u64,
    pub heirs: Vec<String>,
    pub lease: String,
    pub max_loss: String,
    pub rejoin: bool,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct VoterJson {
    pub name: String,
    pub uuid: String,
    pub role: VoterRole,
}

/// A voter, and the outcome of the last call to it.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ContactedVoterJson {
    #[serde(flatten)]
    pub voter: VoterJson,
    pub reachable: Option<bool>,
    pub error: Option<String>,
    pub objection: Option<String>,
    pub objection_type: Option<String>,
}

/// Two clusters with one identity.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ClonesJson {
    pub cluster: String,
    pub heard: String,
    pub barred: String,
    pub reason: String,
}

/// Whether this cluster would take over if the leader were lost now.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct EligibilityJson {
    pub eligible: bool,
    pub reason: String,
    pub would_take_over: bool,
}

state_words! {
    /// What a cluster does in a group with automatic failover.
    LeadershipState {
        Leading = "leading",
        Following = "following",
        TakingOver = "taking_over",
        HandingOver = "handing_over",
        NoQuorum = "no_quorum",
        Deposed = "deposed",
        Unknown = "unknown",
    }
}

state_words! {
    /// The role of a voter.
    VoterRole {
        Leader = "leader",
        Follower = "follower",
        Witness = "witness",
    }
}
