//! What a leader without a witness knows about a promotion of its standby, and the writes that it
//! refuses for that.
//!
//! No lease stops such a leader, so it asks its standby. Once it has stored that it was replaced,
//! it refuses writes until it follows, or until an operator removes the pair. No later answer ends
//! the refusal, because that may come from an old copy of the standby.

use super::{Group, Peer};
use crate::ClusterState;
use crate::lead::{Blocked, LEAD_BLOCK};
use crate::standby::SAVED_OBJECTS_INDEX;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::error::BlockReason;
use tandem_common::wording::named_group;
use tandem_common::{Error, feature_level};

/// What has answered at the address of the standby, with more promotions than this cluster has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PromotedStandby {
    /// The standby, which has replaced this cluster. With what it lacks, once the two have compared
    /// their shards.
    Successor(Option<Unreplicated>),
    /// A copy of the standby, while the standby itself still follows.
    Clone,
}

/// What a replaced leader has and its successor lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unreplicated {
    /// The operations of the indices that both have.
    pub operations: u64,
    /// The indices that the successor does not have, or that cannot be compared.
    pub other_indices: u64,
}

impl Group {
    /// What this leader has found at the address of its standby, if that was promoted.
    pub fn promoted_standby(&self) -> Option<PromotedStandby> {
        self.promoted_standby
    }

    /// Whether this cluster has stored that its standby has replaced it.
    pub fn is_replaced(&self) -> bool {
        matches!(self.promoted_standby, Some(PromotedStandby::Successor(_)))
    }

    /// Whether this leader holds its writes, because it has not asked its standby since it started.
    pub fn must_ask_standby(&self) -> bool {
        self.must_ask_standby
    }

    /// Returns why this cluster takes no writes to the group, if it was replaced or may have been.
    pub fn replacement_refusal(&self) -> Option<(Blocked, String)> {
        let Self { name, peer, .. } = self;
        if self.is_replaced() {
            let reason = format!(
                "{} is led by cluster [{}], which has replaced this one",
                named_group(name),
                peer.name
            );
            return Some((Blocked::LedElsewhere, reason));
        }
        if self.must_ask_standby {
            let reason = format!(
                "this cluster has just started, and asks whether cluster [{}] leads {}",
                peer.name,
                named_group(name)
            );
            return Some((Blocked::Opening, reason));
        }
        None
    }
}

impl ClusterState {
    /// Whether the leader of a group stops its writes when it hears that its follower was promoted.
    pub fn refuses_writes_if_replaced(&self, group: &Group) -> bool {
        let options = &group.options;
        if self.feature_level >= feature_level::REPLACED_BY_DEFAULT {
            options.forward_writes
                && (options.refuse_writes_if_replaced || !options.takes_writes_if_replaced)
        } else {
            options.forward_requests && options.refuse_writes_if_replaced
        }
    }

    /// Iterates over the groups for which this cluster has to ask whether it was replaced. With
    /// automatic failover, the voters tell that.
    pub fn groups_that_ask_standby(&self) -> impl Iterator<Item = &Arc<Group>> {
        self.groups.values().filter(|group| {
            let may_ask = group.options.forward_requests
                || self.feature_level >= feature_level::REPLACED_BY_DEFAULT;
            if group.is_followed() || !may_ask {
                return false;
            }
            let asks =
                self.refuses_writes_if_replaced(group) && !self.has_automatic_failover(group);
            asks || group.promoted_standby.is_some() || group.must_ask_standby
        })
    }

    /// Stores that `peer` has replaced this cluster in the groups whose split brain the two have just
    /// found. Outside a pair, a leader may have no connection on which to ask.
    pub(crate) fn note_reported_promotions(&mut self, peer: &Peer) {
        let is_split = |group: &Group| {
            self.promotions.splits_with(peer).any(|(_, split)| {
                !split.is_promoted_here
                    && split.group() == Some(&group.name)
                    && split.two_leaders_since().is_some()
            })
        };
        let replaced: Vec<String> = self
            .groups_that_ask_standby()
            .filter(|group| !group.options.forward_requests && !group.is_replaced())
            .filter(|group| group.peer.uuid == peer.uuid && is_split(group))
            .map(|group| group.name.clone())
            .collect();
        for name in replaced {
            if let Ok(group) = self.group_mut(&name) {
                group.promoted_standby = Some(PromotedStandby::Successor(None));
                group.must_ask_standby = false;
            }
        }
    }

    /// Checks that the index `name`, or a new one of that name, is in no group whose leader was or
    /// may have been replaced.
    ///
    /// # Errors
    /// The block [`LEAD_BLOCK`], with its cause.
    pub fn check_not_replaced(&self, name: &str) -> Result<(), (Blocked, Error)> {
        for group in self.groups.values() {
            let Some((blocked, description)) = group.replacement_refusal() else {
                continue;
            };
            if self
                .indices
                .get(name)
                .map_or_else(|| group.covers_name(name), |index| group.covers(index))
            {
                let block = BlockReason {
                    id: LEAD_BLOCK,
                    description,
                    status_name: "SERVICE_UNAVAILABLE".into(),
                    leader: None,
                };
                // That name stands for all that a standby takes, such as users and templates.
                let index = (name != SAVED_OBJECTS_INDEX).then(|| name.to_owned());
                return Err((
                    blocked,
                    Error::ClusterBlock {
                        index,
                        blocks: vec![block],
                        status: 503,
                    },
                ));
            }
        }
        Ok(())
    }

    /// Makes a leader that has been down ask its standby before it takes a write.
    pub(crate) fn ask_standby_after_start(&mut self) {
        let names: Vec<String> = self
            .groups_that_ask_standby()
            .filter(|group| !group.is_replaced())
            .map(|group| group.name.clone())
            .collect();
        for name in names {
            if let Ok(group) = self.group_mut(&name) {
                group.must_ask_standby = true;
            }
        }
    }
}
