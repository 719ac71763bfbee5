//! The record that the voters of a group store: who holds the leader lease, in which epoch, and who
//! may succeed it.

use super::super::UseRoles;
use super::super::groups::Peer;
use super::Named;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::wording::named_group_as;
use tandem_common::{Error, Result};

/// The shortest lease.
pub const LEASE_MIN: Duration = Duration::from_secs(1);
/// The longest lease.
pub const LEASE_MAX: Duration = Duration::from_secs(300);
/// The highest epoch or revision that another cluster may send, so that incrementing it cannot
/// overflow.
pub const COUNT_MAX: u64 = 1 << 53;

/// Orders records: the epoch, then the revision.
pub type Version = (u64, u64);

/// One version of the agreement about a group. Only the holder of an epoch writes its revisions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Identifies the agreement. A witness may serve several groups of one name.
    pub id: String,
    /// The name of the group.
    pub group: String,
    /// The two clusters that have the data.
    pub contenders: [Peer; 2],
    /// Increases with each election.
    pub epoch: u64,
    /// Increases with each change within the epoch.
    pub revision: u64,
    /// The UUID of the cluster that won the epoch.
    pub holder: String,
    /// The holder's phase in this epoch.
    pub phase: Phase,
    /// The UUIDs of the clusters that have every acknowledged write.
    #[serde(rename = "heirs")]
    pub in_sync: BTreeSet<String>,
    /// The configuration.
    pub terms: Terms,
    /// The witness that is being replaced. Until it is gone, a quorum needs a majority with each
    /// witness.
    pub old_witness: Option<Peer>,
    /// The incarnation of each candidate that `holder` and `in_sync` refer to, by UUID. A candidate
    /// below feature level 11 has none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub incarnations: BTreeMap<String, Named>,
}

/// The phase of an epoch. It only moves forward.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The holder has won the election and is promoting its indices. The in-sync set is still that
    /// of the previous epoch.
    Taken,
    /// As `Taken`, but a `_promote` request does the promotion.
    TakenByHand,
    /// The holder takes writes while its lease is valid.
    Open,
    /// The holder has stopped permanently, so an election need not wait for its lease to expire.
    Released,
}

/// The configuration of failover, as all voters know it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// Whether the leader lease is enforced.
    pub mode: Mode,
    /// The third voter.
    pub witness: Peer,
    /// How long a grant lasts. It never shrinks, because a restarted voter waits for the lease that
    /// it has stored.
    pub lease: Duration,
    /// The maximum lag with which a follower that is not in sync may take over; zero if it may not.
    pub max_loss: Duration,
    /// Whether a former leader automatically follows the new one.
    pub rejoin: bool,
    /// The roles that a former leader follows under.
    pub roles: Option<UseRoles>,
    /// The end of the last maintenance window, in epoch milliseconds. It is set only while all
    /// voters have feature level 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_until_millis: Option<i64>,
}

/// Whether the leader lease is enforced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    /// Leases are renewed, but nothing depends on them.
    Observe,
    /// Writes need the leader lease, and the follower takes over.
    Automatic,
    /// Failover has been switched off. Voters keep the record, so that a follower that missed it
    /// cannot win an election.
    Off,
}

impl Mode {
    /// Returns the name in the REST API.
    pub fn as_str(self) -> &'static str {
        match self {
            Mode::Observe => "observe",
            Mode::Automatic => "automatic",
            Mode::Off => "off",
        }
    }
}

impl Terms {
    /// Returns the end of the maintenance window, if that is still ahead. Until then only an
    /// operator changes the leader.
    pub fn maintenance_until(&self, now_millis: i64) -> Option<i64> {
        self.maintenance_until_millis
            .filter(|until| now_millis < *until)
    }

    /// The interval at which a candidate calls each voter.
    pub fn heartbeat(&self) -> Duration {
        (self.lease / 6).min(Duration::from_secs(1))
    }

    /// How long an incarnation of a candidate must not have called, before a voter listens to
    /// another.
    pub fn silence(&self) -> Duration {
        self.heartbeat() * 2 + self.retry_pause()
    }

    /// The pause before a request that failed or was refused is sent again.
    pub fn retry_pause(&self) -> Duration {
        (self.heartbeat() / 4).min(Duration::from_millis(250))
    }

    /// How long a voter is bound by a grant. The margin covers clocks that drift by 1 % each.
    pub fn binding(&self) -> Duration {
        self.lease * 17 / 16
    }

    /// The timeout of a request to a voter.
    pub fn call_limit(&self) -> Duration {
        self.lease / 2
    }
}

impl Record {
    /// Returns the first record of a group. Its mode is `Observe`, because the leader's nodes do
    /// not enforce the leader lease yet.
    pub fn first(id: String, group: String, leader: Peer, follower: Peer, terms: Terms) -> Self {
        Self {
            id,
            group,
            epoch: 1,
            revision: 0,
            holder: leader.uuid.clone(),
            phase: Phase::Open,
            in_sync: BTreeSet::from([leader.uuid.clone()]),
            contenders: [leader, follower],
            terms: Terms {
                mode: Mode::Observe,
                ..terms
            },
            old_witness: None,
            incarnations: BTreeMap::new(),
        }
    }

    /// Returns the epoch and the revision.
    pub fn version(&self) -> Version {
        (self.epoch, self.revision)
    }

    /// Whether the leader lease is enforced.
    pub fn is_automatic(&self) -> bool {
        self.terms.mode == Mode::Automatic
    }

    /// Whether the cluster is one of the two that may lead.
    pub fn is_contender(&self, uuid: &str) -> bool {
        self.contenders[0].uuid == uuid || self.contenders[1].uuid == uuid
    }

    /// Returns the candidate other than `uuid`.
    pub fn other(&self, uuid: &str) -> &Peer {
        &self.contenders[usize::from(self.contenders[0].uuid == uuid)]
    }

    /// Returns the candidates and the witnesses.
    pub fn voters(&self) -> impl Iterator<Item = &Peer> {
        self.contenders
            .iter()
            .chain([&self.terms.witness])
            .chain(&self.old_witness)
    }

    /// Returns the name of a voter, or the UUID itself if it is not a voter.
    pub fn name_of<'a>(&'a self, uuid: &'a str) -> &'a str {
        self.voters()
            .find(|voter| voter.uuid == uuid)
            .map_or(uuid, |voter| voter.name.as_str())
    }

    /// Whether the voters for which `agrees` holds are a quorum.
    pub fn is_quorum(&self, agrees: &dyn Fn(&str) -> bool) -> bool {
        match (
            agrees(&self.contenders[0].uuid),
            agrees(&self.contenders[1].uuid),
        ) {
            (true, true) => true,
            (false, false) => false,
            _ => {
                agrees(&self.terms.witness.uuid)
                    && self
                        .old_witness
                        .as_ref()
                        .is_none_or(|old| agrees(&old.uuid))
            }
        }
    }

    /// Whether both are versions of one agreement.
    pub fn continues(&self, other: &Record) -> bool {
        self.id == other.id && self.group == other.group && self.contenders == other.contenders
    }

    /// Whether this is `stored` with other incarnations. A voter below feature level 11 stores and
    /// passes on records without them.
    pub fn amends(&self, stored: &Record) -> bool {
        !self.incarnations.is_empty()
            && self.incarnations != stored.incarnations
            && *self
                == Self {
                    incarnations: self.incarnations.clone(),
                    ..stored.clone()
                }
    }

    /// Returns a copy with the next revision.
    #[must_use]
    pub fn revised(&self) -> Self {
        Self {
            revision: self.revision + 1,
            ..self.clone()
        }
    }

    /// Checks a record that another cluster has sent.
    ///
    /// # Errors
    /// `illegal_argument_exception`.
    pub fn check(&self) -> Result<()> {
        let voters: BTreeSet<&str> = self.voters().map(|voter| voter.uuid.as_str()).collect();
        let problem = if !(LEASE_MIN..=LEASE_MAX).contains(&self.terms.lease) {
            "its lease is out of range"
        } else if self.epoch > COUNT_MAX || self.revision > COUNT_MAX {
            "its epoch or revision is out of range"
        } else if voters.len() != self.voters().count() {
            "its voters are not distinct clusters"
        } else if !self.is_contender(&self.holder)
            || !self
                .in_sync
                .iter()
                .chain(self.incarnations.keys())
                .all(|successor| self.is_contender(successor))
        {
            "its leader or an in-sync standby is not one of its clusters"
        } else {
            return Ok(());
        };
        Err(Error::illegal_argument(format!(
            "the failover record of {} is invalid: {problem}",
            named_group_as("group", &self.group)
        )))
    }
}
