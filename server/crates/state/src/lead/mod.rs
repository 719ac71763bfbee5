//! The persistent state of automatic failover: this cluster's votes, and its state as a candidate
//! for the groups that it may lead.

mod acquaintance;
mod candidacy;
mod change;
mod record;

pub use acquaintance::{Acquaintance, Assurance, Known, Named};
pub use candidacy::{Blocked, Candidacy, LEAD_BLOCK, is_lead_block};
pub use change::{Change, VOTES_MAX};
pub use record::{COUNT_MAX, LEASE_MAX, LEASE_MIN, Mode, Phase, Record, Terms, Version};

use super::ClusterState;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result};

/// The votes of this cluster, and the groups that it may lead.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Leads {
    /// What this cluster has stored as a voter, by the id of the record.
    pub votes: BTreeMap<String, Vote>,
    /// The groups with failover for which this cluster has the data, by name.
    pub groups: BTreeMap<String, Arc<Lead>>,
}

/// The durable state of a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vote {
    /// The highest epoch that it has voted in or heard of. It grants no lease in a lower one.
    pub epoch: u64,
    /// The UUID of the cluster that it has voted for in that epoch.
    pub candidate: String,
    /// The newest record that it knows.
    pub record: Arc<Record>,
    /// What it knows of the incarnations of the voters.
    #[serde(default, skip_serializing_if = "Acquaintance::is_empty")]
    pub acquaintance: Acquaintance,
    /// Whether this cluster was made to lead without the voters, who may since have elected the
    /// other. The record does not keep that, because a newer one replaces it. It ends when this
    /// cluster sets failover up again. Recorded from feature level 13.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_forced_off: bool,
}

/// The durable state of a cluster that leads a group or may take it over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lead {
    /// The id of the record.
    pub id: String,
    /// The newest record that this cluster has written and a quorum has stored.
    pub settled: Option<Arc<Record>>,
    /// The requested configuration, which the holder is to put into the record.
    pub wanted: Option<Terms>,
    /// Whether writes need the leader lease. It is set before any voter may elect another cluster,
    /// and cleared only when no voter can any more.
    pub is_enforced: bool,
    /// Whether the holder has stopped taking writes in order to release the leader lease.
    pub is_yielding: bool,
    /// Increases when one of the two flags above is set. All nodes have to know of it before the
    /// voters are told.
    pub fence: u64,
    /// Whether an operator has made this cluster lead without a quorum. It ends when a quorum is
    /// back.
    pub is_forced: bool,
    /// Whether a `_promote` request is waiting for the leader lease.
    pub is_claimed: bool,
    /// Whether this cluster was the holder at an unsafe bootstrap. It only listens, until it is
    /// deposed or an operator chooses it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unvalidated: bool,
}

impl Leads {
    /// Returns this cluster's candidate state for a group with failover.
    pub fn get(&self, group: &str) -> Option<&Arc<Lead>> {
        self.groups.get(group)
    }

    /// Returns the newest record of a group that this cluster may lead.
    pub fn record(&self, group: &str) -> Option<&Arc<Record>> {
        Some(&self.votes.get(&self.get(group)?.id)?.record)
    }

    /// Returns all that the cluster `me` has stored about a group that it may lead.
    pub fn candidacy<'a>(&'a self, me: &'a str, group: &str) -> Option<Candidacy<'a>> {
        let lead = self.groups.get(group)?;
        Some(Candidacy {
            me,
            vote: self.votes.get(&lead.id)?,
            lead,
        })
    }

    /// Returns the record of a group whose failover an operator has switched off here without the
    /// voters.
    pub fn forced_off(&self, group: &str) -> Option<&Arc<Record>> {
        self.votes
            .values()
            .find(|vote| vote.was_forced_off && vote.record.group == group)
            .map(|vote| &vote.record)
    }

    /// Rejects an operation that is not allowed while a group has failover. The operation is
    /// described by a phrase such as `be deleted`.
    ///
    /// # Errors
    /// `illegal_argument_exception`.
    pub fn refuse_while_on(&self, group: &str, what: &str) -> Result<()> {
        if !self.groups.contains_key(group) {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "{} cannot {what} while it has failover; switch it off first with DELETE \
             /_plugins/_replication/_group/{group}/_failover",
            named_group(group)
        )))
    }
}

impl ClusterState {
    /// Returns all that this cluster has stored about a group that it may lead.
    pub fn candidacy(&self, group: &str) -> Option<Candidacy<'_>> {
        self.leads.candidacy(&self.cluster_uuid, group)
    }

    /// Returns until when the automatic failover of a group is suspended, in epoch milliseconds;
    /// `None` outside a maintenance window.
    pub fn maintenance_until(&self, group: &str, now_millis: i64) -> Option<i64> {
        self.leads
            .record(group)?
            .terms
            .maintenance_until(now_millis)
    }

    /// Whether writes to a group need the leader lease. A follower that only observes blocks
    /// nothing.
    pub fn enforces_lead(&self, candidacy: Candidacy<'_>) -> bool {
        let follows = || {
            self.groups
                .get(&candidacy.record().group)
                .is_some_and(|group| group.is_followed())
        };
        candidacy.lead.is_enforced && (candidacy.record().is_automatic() || !follows())
    }

    /// Returns the group whose leader lease is needed to change or create the index `name`. A
    /// follower index has a block of its own.
    pub fn lead_over(&self, name: &str) -> Option<Candidacy<'_>> {
        if self.leads.groups.is_empty() {
            return None;
        }
        let index = self.indices.get(name);
        if index.is_some_and(|index| {
            self.replications
                .get(name)
                .is_some_and(|entry| entry.follows(index))
        }) {
            return None;
        }
        if index.is_none() && self.is_drill_name(name) {
            return None;
        }
        let groups = self.groups.values().filter(|group| {
            index.map_or_else(|| group.covers_name(name), |index| group.covers(index))
        });
        groups
            .filter_map(|group| self.candidacy(&group.name))
            .find(|candidacy| self.enforces_lead(*candidacy))
    }

    /// Whether the follower of a led group may take over without this index, with the indices that
    /// it was made from.
    pub fn is_unwritten(&self, group: &super::groups::Group, index: &super::IndexMetadata) -> bool {
        self.synchronous.unwritten.contains(&index.uuid)
            && group
                .awaited_metadata()
                .is_some_and(|part| part.keeps_sources)
    }

    /// Whether a resized or restored index is strict, and takes no write before the follower of its
    /// group follows it.
    pub fn is_fenced(&self, group: &super::groups::Group, index: &super::IndexMetadata) -> bool {
        self.synchronous.fenced.contains(&index.uuid)
            && self.alone_after(index, &group.peer.uuid).is_none()
    }

    /// Whether what this incarnation of the cluster `follower` confirms of the index `name` counts;
    /// see [`Candidacy::counts`].
    pub fn counts_confirmations(&self, name: &str, follower: &str, incarnation: u64) -> bool {
        self.lead_over(name).is_none_or(|candidacy| {
            self.counts_in_group(&candidacy.record().group, follower, incarnation)
        })
    }

    /// As [`Self::counts_confirmations`], for the metadata of a group.
    pub fn counts_in_group(&self, group: &str, follower: &str, incarnation: u64) -> bool {
        let is_awaited = || {
            self.groups
                .get(group)
                .is_some_and(|group| group.options.synchronous)
        };
        self.candidacy(group).is_none_or(|candidacy| {
            candidacy.other() != follower || candidacy.counts(incarnation) || !is_awaited()
        })
    }

    /// Whether the cluster `follower` has every acknowledged write and change of a synchronous
    /// group, and all further ones wait for it.
    pub fn is_group_complete(&self, name: &str, follower: &str) -> bool {
        self.groups.get(name).is_some_and(|group| {
            group.options.synchronous
                && !group.is_followed()
                && group
                    .confirmed
                    .as_ref()
                    .is_none_or(super::groups::MetadataPart::is_complete)
                && self.members_of(group).iter().all(|index| {
                    self.is_follower_complete(index, follower) || self.is_unwritten(group, index)
                })
        })
    }
}
