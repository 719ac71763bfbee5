//! Shard allocation and rebalancing.
//!
//! - *What it is*: [`allocate`], a pure function that runs while a command is applied.
//! - *Types to know*: [`ShardRouting`], `routing_nodes::RoutingNodes`, the [`deciders`].
//! - **Invariants**: no clock, randomness or I/O, and integer weights. Two copies of a shard never
//!   share a node. Only an in-sync copy becomes the primary, unless the shard is new. A relocating
//!   copy serves until its target has started.
//! - *How it fails*: a copy that no node accepts stays unassigned.
//! - *How it is tested*: by comparing the state before and after, and with that of an allocation
//!   that has no `survey` to go by.

pub(crate) mod balance;
pub mod deciders;
pub(crate) mod describe;
pub mod explain;
pub(crate) mod filters;
mod gate;
mod moves;
pub(crate) mod routing_nodes;
pub(crate) mod rules;
pub mod sizes;
mod survey;
#[cfg(test)]
mod tests;
pub mod unplaced;
pub mod watermarks;

pub use survey::AllocationCache;
pub(crate) use survey::release_old_indices;

use crate::facts::Facts;
use crate::{
    AllocationAttempt, ClusterState, CopyState, IndexMetadata, IndexOrigin, IndexRouting,
    ShardRouting, Unassigned, UnassignedReason,
};
use deciders::{Verdict, may_allocate};
use gate::{Gate, Wait};
use routing_nodes::{NodeView, RoutingNodes, Subject};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use survey::{Survey, all_unknown};
use tandem_common::settings::catalogue::INITIAL_PRIMARIES;
use tandem_common::{AllocationId, IndexUuid, NodeId, PrimaryTerm, feature_level, planted};

/// After this many failures, a replica's previous node is no longer preferred.
const HOME_ATTEMPTS: u32 = 3;
/// The delay before a copy that exhausted its retries is tried again, in milliseconds.
const GIVEN_UP_MILLIS: i64 = 15_000;

/// The shards whose unassigned copies are considered. Shards with throttled copies are considered
/// in every scope.
#[derive(Clone, Copy, Debug)]
pub enum Scope<'a> {
    /// Every shard.
    All,
    /// The shards of an index.
    Index(&'a IndexUuid),
    /// One shard.
    Shard(&'a IndexUuid, u32),
}

impl Scope<'_> {
    fn has_part_of(self, index: &IndexUuid) -> bool {
        match self {
            Scope::All => true,
            Scope::Index(uuid) | Scope::Shard(uuid, _) => uuid == index,
        }
    }

    fn has(self, index: &IndexUuid, shard: u32) -> bool {
        match self {
            Scope::All => true,
            Scope::Index(uuid) => uuid == index,
            Scope::Shard(uuid, number) => uuid == index && number == shard,
        }
    }
}

/// Assigns a primary to each shard in `scope` that has an eligible copy, and assigns replicas once
/// their primary has started. Then moves copies off nodes where they may not remain, and
/// rebalances.
///
/// Every node runs this as it applies commands, so it looks only at the indices that its `survey`
/// cannot rule out.
pub fn allocate(state: &mut ClusterState, facts: &mut Facts, scope: Scope<'_>) {
    let mut survey = Survey::take(state);
    if survey.counts.relocating > 0 {
        std::mem::take(&mut survey.unchecked)
            .keys()
            .for_each(|uuid| drop_lost_targets(state, uuid));
        survey.update(state);
    }
    if survey.counts.unassigned.copies > 0 {
        let mut routing_nodes = survey.counts.clone().without_branches(state);
        for changed in assign(state, scope, &mut routing_nodes, &mut survey, facts) {
            changed.apply(state);
        }
        routing_nodes.store_arriving(state);
        // Relocation decisions need the counts from after the assignments.
        survey.update(state);
    }
    let mut routing_nodes = survey.counts.clone().without_branches(state);
    balance::move_away(state, &mut routing_nodes, &mut survey, facts);
    // Such a move can make an even index uneven.
    survey.update(state);
    balance::rebalance(state, &mut routing_nodes, &mut survey, facts);
    routing_nodes.store_arriving(state);
    survey.keep(state);
}

/// Returns an index and its routing table, if its shards should be allocated.
fn allocated<'a>(
    state: &'a ClusterState,
    name: &str,
) -> Option<(&'a Arc<IndexMetadata>, &'a Arc<IndexRouting>)> {
    let index = state
        .indices
        .get(name)
        .filter(|index| state.allocates(index))?;
    Some((index, state.routing.get(&index.uuid)?))
}

/// A shard whose copies have changed.
struct ChangedShard {
    index: Arc<IndexMetadata>,
    number: usize,
    copies: Vec<ShardRouting>,
    /// The new primary term, if a started replica was promoted.
    promoted: Option<PrimaryTerm>,
}

impl ChangedShard {
    fn apply(self, state: &mut ClusterState) {
        let Self {
            index,
            number,
            copies,
            promoted,
        } = self;
        if let Some(present) = state
            .routing_mut(&index.uuid)
            .and_then(|routing| routing.shards.get_mut(number))
        {
            *present = copies;
        }
        if let Some(primary_term) = promoted
            && let Some(shard) = state
                .indices
                .get_mut(&index.name)
                .and_then(|index| Arc::make_mut(index).shards.get_mut(number))
        {
            shard.primary_term = primary_term;
        }
    }
}

/// Assigns the unassigned copies that can be: by the names of their indices, and then those with a
/// rank by that. A shard that goes on waiting is not copied, so nothing takes it for changed: after
/// a restart thousands wait, and each start of one looks at their gates.
fn assign(
    state: &ClusterState,
    scope: Scope<'_>,
    routing_nodes: &mut RoutingNodes,
    survey: &mut Survey,
    facts: &mut Facts,
) -> Vec<ChangedShard> {
    match scope {
        Scope::All => survey.waiting = all_unknown(state),
        Scope::Index(uuid) | Scope::Shard(uuid, _) => {
            if let Some(index) = state.index_by_uuid(uuid) {
                survey.waiting.insert(index.name.clone(), None);
            }
        }
    }
    let waiting = survey.waiting.clone();
    let mut changed = Vec::new();
    let mut nodes: Vec<&NodeView> = routing_nodes.nodes.values().collect();
    let mut in_order: Vec<_> = waiting.iter().collect();
    if routing_nodes.queued > 0 {
        in_order.sort_by_cached_key(|(name, _)| {
            allocated(state, name)
                .and_then(|(index, routing)| Some(routing.rank()?.sort_key(index)))
        });
    }
    for (name, gates) in in_order {
        if gates
            .as_ref()
            .is_some_and(|gates| gates.iter().all(|gate| gate.is_closed(&nodes)))
        {
            continue;
        }
        let found = allocated(state, name).filter(|(index, routing)| {
            waiting_shards(&index.uuid, routing, scope).next().is_some()
        });
        let Some((index, routing)) = found else {
            survey.waiting.remove(name);
            continue;
        };
        let mut of_index = RoutingNodes::of_index(&routing.shards);
        let mut waits = Vec::new();
        let changed_before = changed.len();
        for (number, copies) in waiting_shards(&index.uuid, routing, scope) {
            let routing_nodes = &mut *routing_nodes;
            let of_index = &mut of_index;
            let waits = &mut waits;
            let resumes = state.resumes_first_copies(index);
            let mut allocation = Allocation {
                index,
                resumes,
                number,
                copies: Cow::Borrowed(copies),
                routing_nodes,
                of_index,
                waits,
                facts,
            };
            let promoted = allocation.run();
            if promoted.is_some() || matches!(allocation.copies, Cow::Owned(_)) {
                let copies = allocation.copies.into_owned();
                changed.push(ChangedShard {
                    index: Arc::clone(index),
                    number: number as usize,
                    copies,
                    promoted,
                });
            }
        }
        // An index in the scope is likely to change again before its gates are of use.
        if changed.len() == changed_before && !scope.has_part_of(&index.uuid) {
            survey.waiting.insert(
                name.clone(),
                Gate::all_of(routing_nodes, index, routing, &of_index, &waits),
            );
        }
        nodes = routing_nodes.nodes.values().collect();
    }
    changed
}

/// Returns the shards of an index with unassigned copies to consider, by their numbers.
fn waiting_shards<'a>(
    uuid: &IndexUuid,
    routing: &'a IndexRouting,
    scope: Scope<'_>,
) -> impl Iterator<Item = (u32, &'a Vec<ShardRouting>)> {
    (0u32..)
        .zip(&routing.shards)
        .filter(move |(number, copies)| {
            copies.iter().any(|copy| !copy.is_assigned())
                && (copies.iter().any(ShardRouting::is_throttled) || scope.has(uuid, *number))
        })
}

/// Removes the relocation targets of an index whose source is no longer started, since they may
/// have to recover from a different primary.
fn drop_lost_targets(state: &mut ClusterState, uuid: &IndexUuid) {
    let is_lost = |copy: &ShardRouting, copies: &[ShardRouting]| {
        copy.is_target() && copy.source_in(copies).is_none()
    };
    if state
        .shards(uuid)
        .iter()
        .any(|copies| copies.iter().any(|copy| is_lost(copy, copies)))
        && let Some(routing) = state.routing_mut(uuid)
    {
        for copies in &mut routing.shards {
            *copies = copies
                .iter()
                .filter(|copy| !is_lost(copy, copies))
                .cloned()
                .collect();
        }
    }
}

impl ClusterState {
    /// Whether the primaries of an index begin as copies of files, which go on where they were if
    /// they return to their node.
    pub(crate) fn resumes_first_copies(&self, index: &IndexMetadata) -> bool {
        let copies_files = match index.origin {
            IndexOrigin::Leader { .. } => !self.follows_with_own_history(&index.name),
            IndexOrigin::Snapshot(_) => true,
            _ => false,
        };
        copies_files && self.feature_level >= feature_level::RESUMED_COPIES
    }
}

/// Assigns the copies of one shard to nodes.
struct Allocation<'a> {
    index: &'a IndexMetadata,
    /// See [`ClusterState::resumes_first_copies`].
    resumes: bool,
    number: u32,
    /// Owned from the first change on.
    copies: Cow<'a, [ShardRouting]>,
    routing_nodes: &'a mut RoutingNodes,
    of_index: &'a mut BTreeMap<NodeId, usize>,
    waits: &'a mut Vec<Wait>,
    facts: &'a mut Facts,
}

impl Allocation<'_> {
    /// Returns the new primary term if a started replica was promoted.
    fn run(&mut self) -> Option<PrimaryTerm> {
        let mut promoted = None;
        if !self
            .copies
            .iter()
            .any(|copy| copy.primary && copy.is_assigned())
        {
            promoted = self.choose_primary();
        }
        if !self
            .copies
            .iter()
            .any(|copy| copy.primary && copy.is_assigned())
        {
            self.unassign_initializing_replicas();
        }
        if self
            .copies
            .iter()
            .any(|copy| copy.primary && copy.is_started())
        {
            for position in 0..self.copies.len() {
                self.place_replica(position);
            }
        }
        promoted
    }

    /// Unassigns initializing replicas, which cannot recover without a primary. This frees their
    /// nodes for a manually allocated primary.
    fn unassign_initializing_replicas(&mut self) {
        while let Some(position) = self
            .copies
            .iter()
            .position(|copy| copy.state == CopyState::Initializing)
        {
            let why = Unassigned::new(UnassignedReason::PrimaryFailed, self.facts.at_millis);
            self.copies.to_mut()[position].unassign(Unassigned {
                details: "primary failed while replica initializing".into(),
                ..why
            });
        }
    }

    fn is_in_sync(&self, copy: &ShardRouting) -> bool {
        let shard = self.index.shards.get(self.number as usize);
        planted!(StaleCopyPromoted, return copy.allocation_id.is_some());
        let counts = |id: &AllocationId| shard.is_some_and(|shard| shard.in_sync.contains(id));
        copy.allocation_id.as_ref().is_some_and(counts)
    }

    fn choose_primary(&mut self) -> Option<PrimaryTerm> {
        let shard = self.index.shards.get(self.number as usize)?;
        // Every in-sync copy holds all acknowledged writes. Prefer a started one, which can serve
        // at once.
        if let Some(position) = self
            .copies
            .iter()
            .position(|copy| copy.is_started() && self.is_in_sync(copy))
        {
            self.make_primary(position);
            return Some(PrimaryTerm(shard.primary_term.0 + 1));
        }
        let coming =
            |copy: &ShardRouting| copy.state == CopyState::Initializing && self.is_in_sync(copy);
        if let Some(position) = self.copies.iter().position(coming) {
            self.make_primary(position);
            return None;
        }
        let homes: Vec<(usize, NodeId)> = (0..self.copies.len())
            .filter(|position| self.is_in_sync(&self.copies[*position]))
            .filter_map(|position| Some((position, self.home_of(&self.copies[position])?)))
            .collect();
        // Prefer the previous primary.
        if let Some((position, home)) = homes
            .into_iter()
            .max_by_key(|(position, _)| self.copies[*position].primary)
        {
            self.make_primary(position);
            // The data is only on that node, so only the retry limit and throttling can block the
            // assignment.
            match self.verdict(position, &home) {
                Verdict::Throttle => self.throttle(position, Some(home)),
                _ => {
                    let id = self.copies[position].allocation_id.clone()?;
                    self.place(position, home, id);
                }
            }
            return None;
        }
        let position = self.copies.iter().position(|copy| copy.primary)?;
        if !shard.in_sync.is_empty() {
            self.note(position, AllocationAttempt::NoData);
            return None;
        }
        if self.resumes && self.return_first_copy(position) {
            return None;
        }
        match self.lightest(position) {
            (Verdict::Yes, Some(node)) => {
                let id = self.facts.allocation_id();
                self.place(position, node, id);
            }
            (Verdict::Throttle, _) => self.throttle(position, None),
            _ => self.note(position, AllocationAttempt::Refused),
        }
        None
    }

    /// Gives a primary whose node left while it was being copied back to that node, which has a
    /// part of its files, or lets it wait for that. Returns `false` if any node will do.
    fn return_first_copy(&mut self, position: usize) -> bool {
        let copy = &self.copies[position];
        let Some(why) = copy
            .unassigned
            .as_ref()
            .filter(|why| why.failed_attempts == 0)
        else {
            return false;
        };
        let Some(home) = self.home_of(copy) else {
            let is_delayed = why
                .delayed_until
                .is_some_and(|until| until > self.facts.at_millis);
            if is_delayed {
                self.waits.push(Wait::Delayed);
            }
            return is_delayed;
        };
        match self.verdict(position, &home) {
            Verdict::Yes => {
                let id = self.facts.allocation_id();
                self.place(position, home, id);
            }
            Verdict::Throttle => self.throttle(position, Some(home)),
            Verdict::No => return false,
        }
        true
    }

    /// Returns an unassigned copy's previous node, if the copy has retries left and the node is a
    /// member with no other copy of the shard.
    fn home_of(&self, copy: &ShardRouting) -> Option<NodeId> {
        let max = deciders::attempts_max(self.index);
        let why = copy
            .unassigned
            .as_ref()
            .filter(|why| !copy.is_assigned() && why.failed_attempts < max)?;
        let holds_one = |node: &NodeId| {
            self.copies
                .iter()
                .any(|copy| copy.node.as_ref() == Some(node))
        };
        why.last_node
            .clone()
            .filter(|node| self.routing_nodes.nodes.contains_key(node) && !holds_one(node))
    }

    fn verdict(&self, position: usize, node: &NodeId) -> Verdict {
        let (Some(copy), Some(view)) = (
            self.copies.get(position),
            self.routing_nodes.nodes.get(node),
        ) else {
            return Verdict::No;
        };
        may_allocate(self.routing_nodes, &self.subject(copy), view)
    }

    fn subject<'b>(&'b self, copy: &'b ShardRouting) -> Subject<'b> {
        Subject {
            index: self.index,
            shard: self.number,
            copies: &self.copies,
            copy,
            of_index: self.of_index,
            by_hand: false,
        }
    }

    /// Returns the lightest node that accepts or only throttles the copy. The node where the copy
    /// last failed is tried last.
    fn lightest(&self, position: usize) -> (Verdict, Option<NodeId>) {
        let Some(copy) = self.copies.get(position) else {
            return (Verdict::No, None);
        };
        let subject = self.subject(copy);
        let mut nodes: Vec<&NodeView> = self.routing_nodes.nodes.values().collect();
        nodes.sort_by_cached_key(|view| {
            (
                subject.failed_at() == Some(&view.node.id),
                balance::weight(view, self.of_index),
            )
        });
        let verdicts = nodes.into_iter().map(|view| {
            (
                may_allocate(self.routing_nodes, &subject, view),
                Some(view.node.id.clone()),
            )
        });
        verdicts
            .into_iter()
            .find(|(verdict, _)| *verdict != Verdict::No)
            .unwrap_or((Verdict::No, None))
    }

    fn make_primary(&mut self, chosen: usize) {
        for position in 0..self.copies.len() {
            if self.copies[position].primary != (position == chosen) {
                self.copies.to_mut()[position].primary = position == chosen;
            }
        }
    }

    fn place_replica(&mut self, position: usize) {
        let copy = &self.copies[position];
        if copy.is_assigned() || copy.primary {
            return;
        }
        let tried = copy
            .unassigned
            .as_ref()
            .map_or(0, |why| why.failed_attempts);
        // The data on the previous node is worth a few attempts, but not all of them: the disk may
        // be full or broken.
        let home = if tried < HOME_ATTEMPTS {
            self.home_of(copy)
        } else {
            None
        };
        // The delay ends when the node rejoins, even if it now holds another copy.
        let is_usable = |node: &NodeId| {
            self.routing_nodes
                .nodes
                .get(node)
                .is_some_and(|node| node.disk_fault.is_none())
        };
        let away = |why: &&Unassigned| !why.last_node.as_ref().is_some_and(is_usable);
        let delayed = copy
            .unassigned
            .as_ref()
            .filter(away)
            .and_then(|why| why.delayed_until);
        if delayed.is_some_and(|until| until > self.facts.at_millis) {
            self.waits.push(Wait::Delayed);
            return;
        }
        if let Some(home) = home {
            match self.verdict(position, &home) {
                Verdict::Yes => {
                    // An in-sync copy keeps its allocation id: it lacks only later operations.
                    let copy = &self.copies[position];
                    let kept = if self.is_in_sync(copy) {
                        copy.allocation_id.clone()
                    } else {
                        None
                    };
                    let id = kept.unwrap_or_else(|| self.facts.allocation_id());
                    return self.place(position, home, id);
                }
                Verdict::Throttle => return self.throttle(position, Some(home)),
                Verdict::No => {}
            }
        }
        match self.lightest(position) {
            (Verdict::Yes, Some(node)) => {
                let id = self.facts.allocation_id();
                self.place(position, node, id);
            }
            (Verdict::Throttle, _) => self.throttle(position, None),
            _ => self.note(position, AllocationAttempt::None),
        }
    }

    fn throttle(&mut self, position: usize, home: Option<NodeId>) {
        self.waits.push(Wait::Throttled {
            shard: self.number,
            position,
            home,
        });
        self.note(position, AllocationAttempt::Throttled);
    }

    fn note(&mut self, position: usize, attempt: AllocationAttempt) {
        let noted = self
            .copies
            .get(position)
            .and_then(|copy| copy.unassigned.as_ref())
            .map(|why| why.last_attempt);
        if noted.is_some_and(|noted| noted != attempt)
            && let Some(why) = &mut self.copies.to_mut()[position].unassigned
        {
            why.last_attempt = attempt;
        }
    }

    fn place(&mut self, position: usize, node: NodeId, id: AllocationId) {
        *self.of_index.entry(node.clone()).or_default() += 1;
        self.routing_nodes.reserve(
            &node,
            sizes::bytes_needed(&self.copies, &self.copies[position], &node),
        );
        self.copies.to_mut()[position].assign(node, id);
        self.routing_nodes
            .placed(&self.copies, &self.copies[position]);
    }
}

/// When to retry unassigned copies even if the state has not changed, in epoch milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NextRetry {
    /// When the earliest allocation delay expires.
    pub delayed_until: Option<i64>,
    /// The earliest retry of a copy that exhausted its attempts. It is automatic, because the cause
    /// of the failures may have gone away.
    pub given_up_until: Option<i64>,
    /// Whether a restore or a bootstrap waits although none is running. The deletion of an index
    /// allocates nothing, and can leave that.
    pub is_stalled: bool,
}

/// Returns when allocation must next be retried. Pure.
pub fn next_retry(state: &ClusterState) -> NextRetry {
    let mut next = NextRetry {
        is_stalled: is_stalled(state),
        ..NextRetry::default()
    };
    let sooner = |known: Option<i64>, at: i64| Some(known.map_or(at, |known| known.min(at)));
    for (uuid, routing) in &state.routing {
        for why in routing
            .shards
            .iter()
            .flatten()
            .filter(|copy| !copy.is_assigned())
            .filter_map(|copy| copy.unassigned.as_ref())
        {
            if let Some(at) = why.delayed_until {
                next.delayed_until = sooner(next.delayed_until, at);
            }
            if why.failed_attempts > 0
                && state
                    .index_by_uuid(uuid)
                    .is_some_and(|index| why.failed_attempts >= deciders::attempts_max(index))
            {
                next.given_up_until = sooner(
                    next.given_up_until,
                    why.at_millis.saturating_add(GIVEN_UP_MILLIS),
                );
            }
        }
    }
    next
}

fn is_stalled(state: &ClusterState) -> bool {
    let ranked = || {
        state
            .routing
            .values()
            .flat_map(|routing| routing.shards.iter().flatten())
            .filter(|copy| copy.rank.is_some())
    };
    ranked().any(ShardRouting::is_throttled)
        && !ranked().any(ShardRouting::is_assigned)
        && INITIAL_PRIMARIES.get(state) > 0
}
