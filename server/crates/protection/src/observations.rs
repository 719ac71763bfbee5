//! What an assessment needs to know besides the committed state.

use crate::election::Report;
use crate::preflight::Preflights;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::{Error, Result};
use tandem_proto::history::WatchedIndex;
use tandem_state::groups::{Group, Peer};
use tandem_state::lead::Blocked;
use tandem_state::view::Lag;

/// The lag that is no problem, unless a request says otherwise.
pub const LAG_MAX: Duration = Duration::from_secs(30);
/// An observation that is older than this is no evidence. The largest clusters are polled once a
/// minute.
pub const AGE_MAX: Duration = Duration::from_secs(120);

/// For how long the other cluster must have been silent before any advice gives it up. A restart or
/// a short partition is over by then.
pub const GIVE_UP_AFTER: Duration = Duration::from_secs(300);

/// The outcome of asking another node or cluster, and how long ago the question was sent.
#[derive(Clone, Debug)]
pub struct Observed<T> {
    pub outcome: Result<T>,
    pub age: Duration,
}

impl<T> Observed<T> {
    pub fn just_now(outcome: Result<T>) -> Self {
        Self {
            outcome,
            age: Duration::ZERO,
        }
    }

    /// Returns the answer, if there is one that still counts.
    pub fn evidence(&self) -> Result<&T> {
        if self.age > AGE_MAX {
            return Err(Error::Timeout {
                reason: format!("the last answer is {} s old", self.age.as_secs()),
            });
        }
        self.outcome.as_ref().map_err(Error::clone)
    }
}

/// The outcome of a question that was not sent.
pub fn not_asked<T>() -> Result<T> {
    Err(Error::Timeout {
        reason: "there is no answer yet".into(),
    })
}

/// All observations about one group, or about the followers of one leader that are in no group.
pub struct Observations<'a> {
    pub now_millis: i64,
    pub lag_max: Duration,
    /// Whether the reader may see the name of an index outside the group.
    pub is_shown: &'a (dyn Fn(&str) -> bool + Sync),
    pub lease: NodeLease,
    /// Empty if the cluster manager has not answered.
    pub election: Report,
    /// On the follower.
    pub leader: Observed<Survey>,
    /// On the follower, by index.
    pub streams: BTreeMap<String, Stream>,
    /// On the follower. The result has its own age.
    pub preflight: Result<Preflights>,
    /// On the leader.
    pub links: Links,
    /// For how long this node is known not to have reached the other cluster.
    pub peer_silence: Duration,
}

impl Observations<'_> {
    /// Returns the observations of a node that has asked nobody.
    pub fn new(now_millis: i64, lease: NodeLease) -> Self {
        Self {
            now_millis,
            lag_max: LAG_MAX,
            is_shown: &|_| true,
            lease,
            election: Report::default(),
            leader: Observed::just_now(not_asked()),
            streams: BTreeMap::new(),
            preflight: not_asked(),
            links: Links::default(),
            peer_silence: Duration::ZERO,
        }
    }

    /// Whether advice may remove the pair or force a leader.
    pub fn may_give_up_peer(&self) -> bool {
        self.peer_silence >= GIVE_UP_AFTER
    }

    /// Returns the leader's answer, if one of the `expected` clusters has given it. A rebuilt
    /// cluster has none of the old one's indices.
    pub fn survey(&self, alias: &str, expected: &[&str]) -> Result<&Survey> {
        let survey = self.leader.evidence()?;
        if expected.iter().all(|uuid| uuid.is_empty())
            || expected.contains(&survey.peer.uuid.as_str())
        {
            return Ok(survey);
        }
        Err(other_cluster(alias, &survey.peer))
    }

    /// Returns the answer of a group's leader.
    pub fn group_survey(&self, group: &Group) -> Result<&Survey> {
        self.survey(&group.rule.leader_alias, &[&group.peer.uuid])
    }

    /// Returns the indices that a group's leader has listed; none if it has not answered.
    pub fn leader_indices(&self, group: &Group) -> &[WatchedIndex] {
        self.group_survey(group)
            .map(|survey| survey.indices.as_slice())
            .unwrap_or_default()
    }
}

/// The leases of this node at this instant, from the checks that every write passes.
#[derive(Clone, Copy, Debug)]
pub struct NodeLease {
    pub has_cluster_manager: bool,
    /// For a group with failover: the time that is left of the leader lease, or why this node does
    /// not hold it.
    pub leader_lease: std::result::Result<Duration, Blocked>,
    /// Whether a voter confirms that the other cluster, which this node cannot reach, holds the
    /// leader lease.
    pub is_cut_off_from_holder: bool,
}

/// What a leader has answered.
#[derive(Clone, Debug)]
pub struct Survey {
    pub peer: Peer,
    pub indices: Vec<WatchedIndex>,
    /// How the cluster metadata differ, by kind.
    pub differences: Result<BTreeMap<String, Differences>>,
    /// Why it could not follow this cluster after a failover, by group.
    pub rejoin_blockers: BTreeMap<String, Error>,
    /// What either cluster lacks to forward requests, by group.
    pub forwarding_blockers: BTreeMap<String, Vec<String>>,
    /// The connections that could not be opened again, by group.
    pub reconnect_failures: BTreeMap<String, Vec<String>>,
    /// Whether it refuses a running rule, because it lacks a state that the rule has seen.
    pub refuses_rule: bool,
}

impl Survey {
    /// Returns the survey of a leader that was asked only for its indices.
    pub fn from_listing(peer: Peer, indices: Vec<WatchedIndex>) -> Self {
        let differences = not_asked();
        Self {
            peer,
            indices,
            differences,
            rejoin_blockers: BTreeMap::new(),
            forwarding_blockers: BTreeMap::new(),
            reconnect_failures: BTreeMap::new(),
            refuses_rule: false,
        }
    }
}

/// What the primaries of a follower index report.
#[derive(Clone, Debug, Default)]
pub struct Stream {
    /// How many have answered.
    pub shards: usize,
    /// Whether one of them copies files or documents.
    pub is_copying: bool,
    /// The sum over them of the part that each has, from 0 to 1.
    pub copied_shards: f64,
    /// What has interrupted such a copy.
    pub copy_failure: Option<Error>,
    /// Whether one of them does not reach its leader shard.
    pub is_disconnected: bool,
    pub lag: Option<Lag>,
}

/// What the primaries of a led group report about its synchronous follower.
#[derive(Clone, Debug, Default)]
pub struct Links {
    /// The indices of which every primary has answered, and is connected to it.
    pub connected: BTreeSet<String>,
    /// Those with a primary that is not connected.
    pub disconnected: BTreeSet<String>,
    pub waiting_writes: u64,
    /// Whether another cluster answers under the follower's name.
    pub is_replaced: bool,
}

/// How the definitions of one kind differ from the leader's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Differences {
    /// Only the leader has these.
    pub missing: Vec<String>,
    /// Both have these, with other contents.
    pub different: Vec<String>,
    /// Only this cluster has these.
    pub extra: Vec<String>,
    /// How many more are missing or different, whose names the caller may not see.
    pub withheld: usize,
    /// Why the leader cannot load some of these files, by path.
    pub unloadable: BTreeMap<String, String>,
}

/// The error for a connection that reaches another cluster than it did.
pub fn other_cluster(alias: &str, reached: &Peer) -> Error {
    Error::illegal_argument(format!(
        "[{alias}] leads to another cluster now, [{}/{}]; was it rebuilt?",
        reached.name, reached.uuid
    ))
}
