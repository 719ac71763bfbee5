//! Plans a promotion to an earlier state: which consistent point, which indices, and the last
//! operation that each shard keeps.
//!
//! A shard can be truncated only between its global checkpoint and the end of its translog, so both
//! are fetched from the primaries. The plan is then a pure function. The promotion checks again
//! that no release has gone past the planned point.

use super::coverage::{self, Contact, label};
use super::status::{Primaries, is_resynced_since, last_applied, primaries};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo, poll_until};
use tandem_following::{CcrServices, names};
use tandem_shard::ShardStats;
use tandem_state::alter::{final_name, is_staged};
use tandem_state::command::delay::PromotionTarget;
use tandem_state::delay::LeaderDeletion;
use tandem_state::groups::{ConsistentPoint, Group};
use tandem_state::{ClusterState, IndexMetadata, ReplicationEntry};

/// How often primaries that did not answer are asked again.
const PRIMARY_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a request waits for a consistent point that shows a deletion. The leader may have
/// acknowledged the deletion only just now.
const DELETION_WAIT: Duration = Duration::from_secs(3);
/// If the consistent point for a deletion, or for a time of a lost leader, cannot be opened, one
/// that is at most this much older is taken instead.
const FALLBACK_MILLIS: u64 = 10_000;

/// The state in which a promotion opens its indices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// The last consistent point up to this time, in epoch milliseconds of the leader's wall clock.
    At(i64),
    /// The consistent point with this id.
    ConsistentPoint(u64),
    /// The last consistent point before this index was deleted on the leader.
    BeforeDeletionOf(String),
    /// The last operation to keep, by shard, of a single index. Other shards keep all that they
    /// have received.
    SeqNo(BTreeMap<u32, i64>),
    /// All received operations.
    Received,
}

/// The indices that a promotion opens, and the operations that it discards.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The payload of the promotion command.
    pub way_back: PromotionTarget,
    /// The follower indices to open, by their present names.
    pub indices: Vec<String>,
    /// The time of the consistent point, in epoch milliseconds.
    pub at_millis: Option<i64>,
    /// What each index loses.
    pub cuts: Vec<IndexCut>,
    /// The members that stay followers.
    pub left: Vec<String>,
    /// What the indices may lack of the state that was asked for.
    pub warnings: Vec<String>,
}

/// What a promotion discards of one index.
#[derive(Clone, Debug)]
pub struct IndexCut {
    /// The name that the index will have.
    pub name: String,
    /// The folder in which each node saves the discarded operations, if there are any.
    pub saved_in: Option<String>,
    /// Its shards, in order.
    pub shards: Vec<ShardCut>,
}

/// What a promotion discards of one shard.
#[derive(Clone, Debug)]
pub struct ShardCut {
    /// The last operation that stays.
    pub seq_no: i64,
    /// How many follow it.
    pub dropped_operations: u64,
    /// The name of the primary's node.
    pub node: Option<String>,
}

/// Plans the promotion of a group, or of the members that `indices` names. Changes nothing.
///
/// # Errors
/// 400 if the group has no delay, or the target is released already, has not arrived or is a time
/// at which the leader was not heard; 404 for an unknown group, index, consistent point or
/// deletion; 503 if a primary is still not active after `primary_wait`.
#[tandem_common::boxed]
pub async fn plan(
    services: &CcrServices,
    context: &Context,
    group: &str,
    (target, contact): (&Target, Contact),
    indices: &[String],
    primary_wait: Duration,
) -> Result<Plan> {
    // The leader may have acknowledged the deletion only just now, so wait for a consistent point
    // that shows it.
    if let Target::BeforeDeletionOf(index) = target {
        let waiting = context.within(DELETION_WAIT);
        let is_open = |state: &ClusterState| {
            let deletion = state
                .groups
                .get(group)
                .filter(|found| found.is_delayed())
                .map(|found| deletion_of(state, found, index));
            deletion.is_some_and(|deletion| deletion.is_none_or(|deletion| deletion.is_superseded))
        };
        services
            .cluster
            .wait_until(&waiting, |state| !is_open(state))
            .await;
    }

    let attempt = || async {
        let state = services.cluster.state();
        let group = state.followed_group(group)?;
        let uuids = state
            .followers_of(group)
            .into_iter()
            .map(|(_, entry)| entry.follower_uuid.clone())
            .collect();
        let primaries = primaries(services, context, &state, uuids).await;
        Planner {
            state: &state,
            group,
            primaries: &primaries,
            asked: indices,
            contact: contact.clone(),
        }
        .plan(target)
    };
    poll_until(PRIMARY_POLL_INTERVAL, primary_wait, attempt, |plan| {
        !matches!(plan, Err(Error::UnavailableShards { .. }))
    })
    .await
}

/// A deletion that a group holds back. The least one is the one that a request means.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Deletion<'a> {
    /// Whether the index had the name only between an earlier deletion and its undoing.
    is_superseded: bool,
    /// The position of the last consistent point before the deletion.
    position: usize,
    /// The leader index.
    deleted: &'a IndexUuid,
}

/// Finds the first held-back deletion of an index that can still be undone: one that was undone
/// before has no follower any more. `name` may be the leader's or the follower's index name.
fn deletion_of<'a>(state: &ClusterState, group: &'a Group, name: &str) -> Option<Deletion<'a>> {
    let is_meant = |leader: &str| {
        leader == name
            || group
                .rule
                .follower_of(leader)
                .is_some_and(|follower| follower == name)
    };
    let members = state.followers_of(group);
    let mut found = Vec::new();
    for LeaderDeletion { position, uuid, .. } in state
        .leader_deletions(group)
        .into_iter()
        .filter(|deletion| is_meant(deletion.name))
    {
        let Some((_, entry)) = members.iter().find(|(_, entry)| entry.leader_uuid == *uuid) else {
            continue;
        };
        let is_superseded = state
            .delays
            .journals
            .get(&entry.follower_uuid)
            .is_some_and(|journal| journal.is_superseded);
        found.push(Deletion {
            is_superseded,
            position,
            deleted: uuid,
        });
    }
    found.into_iter().min()
}

/// A follower index whose bootstrap is complete.
#[derive(Clone, Copy)]
struct Member<'a> {
    index: &'a IndexMetadata,
    entry: &'a ReplicationEntry,
}

impl<'a> Member<'a> {
    /// Whether it is the new index of an alter that had switched at `point`, or else has switched
    /// by now. It keeps its staged name here while the delay holds back the old index.
    fn has_switched(&self, point: Option<&Arc<ConsistentPoint>>) -> bool {
        let position = point.and_then(|point| point.indices.get(&self.entry.leader_uuid));
        self.index.is_staged()
            && !is_staged(position.map_or(&self.entry.leader_index, |position| &position.name))
    }

    /// Whether an alter has replaced it with `other` by now. A later staged name sorts after an
    /// earlier one, and after the final name.
    fn is_replaced_by(&self, other: &Member<'_>) -> bool {
        other.has_switched(None)
            && final_name(&other.index.name) == final_name(&self.index.name)
            && other.index.name > self.index.name
    }

    /// Returns the name that a promotion to `point`, or else to the newest state, gives it.
    fn name_at(&self, point: Option<&Arc<ConsistentPoint>>) -> &'a str {
        if self.has_switched(point) {
            final_name(&self.index.name)
        } else if point.is_some() {
            self.index.wanted_name()
        } else {
            &self.index.name
        }
    }
}

/// The last operation that each shard of an index keeps; `None` for all that it has received.
type CutPoints = Vec<Option<SeqNo>>;

struct Planner<'a> {
    state: &'a ClusterState,
    group: &'a Group,
    primaries: &'a Primaries,
    asked: &'a [String],
    contact: Contact,
}

impl<'a> Planner<'a> {
    fn plan(&self, target: &Target) -> Result<Plan> {
        let name = &self.group.name;
        let kept = &self.group.points.kept;
        if *target != Target::Received && !self.group.is_delayed() {
            return Err(Error::illegal_argument(format!(
                "{} has no [apply_delay], so it holds nothing back",
                named_group(name)
            )));
        }
        match target {
            Target::Received => self.received(&self.chosen(None)?, None),
            Target::SeqNo(seq_nos) => self.at_seq_nos(seq_nos),
            Target::ConsistentPoint(id) => match self.group.points.get(*id) {
                Some(point) => self.at_point(point),
                None => Err(Error::ResourceNotFound {
                    reason: format!(
                        "{} has no consistent point [{id}]; {}",
                        named_group(name),
                        self.range()
                    ),
                }),
            },
            Target::At(millis) => self.at_time(*millis),
            Target::BeforeDeletionOf(index) => {
                let reason = format!("{} holds back no deletion of [{index}]", named_group(name));
                let Deletion {
                    position, deleted, ..
                } = deletion_of(self.state, self.group, index)
                    .ok_or(Error::ResourceNotFound { reason })?;
                let before = &kept[position];
                let chosen = self.chosen(Some(before))?;
                // If only the deleted index is promoted, it need not be consistent with others, so
                // it also keeps the writes after that point.
                if matches!(chosen.as_slice(), [only] if only.entry.leader_uuid == *deleted) {
                    return self.received(&chosen, Some(before));
                }
                self.at_last_of(&kept[..=position])
            }
        }
    }

    fn range(&self) -> String {
        match (self.group.points.kept.first(), self.group.points.newest()) {
            (Some(first), Some(last)) => {
                format!("it has some from {} to {}", label(first), label(last))
            }
            _ => "it has none yet".to_owned(),
        }
    }

    /// Returns the members that the request names and that the leader had at `point`.
    fn chosen(&self, point: Option<&Arc<ConsistentPoint>>) -> Result<Vec<Member<'a>>> {
        let state = self.state;
        let mut members = Vec::new();
        for (name, entry) in state.followers_of(self.group) {
            let Some(index) = state
                .indices
                .get(name)
                .filter(|index| entry.follows(index) && index.all_shards_have_started())
            else {
                continue;
            };
            if point.is_none_or(|point| point.indices.contains_key(&entry.leader_uuid)) {
                members.push(Member { index, entry });
            }
        }

        if point.is_none() {
            let new_indices: Vec<Member<'a>> = members
                .iter()
                .copied()
                .filter(|member| member.index.is_staged())
                .collect();
            members.retain(|member| !new_indices.iter().any(|new| member.is_replaced_by(new)));
        }

        // A name refers to the index that had that name at the consistent point.
        let is_named = |asked: &String, member: &Member<'_>| {
            let name = member.name_at(point);
            let is_provisional = is_staged(name) || (point.is_none() && member.index.is_held());
            *asked == member.index.name || (!is_provisional && names::matches(asked, name))
        };
        let when = point
            .map(|point| format!(" at consistent point [{}]", point.id))
            .unwrap_or_default();
        let group = &self.group.name;
        if let Some(asked) = self
            .asked
            .iter()
            .find(|asked| !members.iter().any(|member| is_named(asked, member)))
        {
            return Err(Error::ResourceNotFound {
                reason: format!("{} has no index [{asked}]{when}", named_group(group)),
            });
        }

        members.retain(|member| {
            self.asked.is_empty() || self.asked.iter().any(|asked| is_named(asked, member))
        });
        if members.is_empty() {
            return Err(Error::ResourceNotFound {
                reason: format!("{} has no index{when}", named_group(group)),
            });
        }
        Ok(members)
    }

    fn received(
        &self,
        chosen: &[Member<'a>],
        point: Option<&Arc<ConsistentPoint>>,
    ) -> Result<Plan> {
        self.assemble(
            point,
            chosen
                .iter()
                .map(|member| (*member, vec![None; member.index.shards.len()]))
                .collect(),
        )
    }

    /// Plans for the last consistent point up to a time. An older one is taken only if the leader
    /// is silent: otherwise the rest can still arrive.
    fn at_time(&self, millis: i64) -> Result<Plan> {
        let name = &self.group.name;
        let points = coverage::up_to(self.group, millis);
        let none = || {
            Error::illegal_argument(format!(
                "{} has no consistent point up to that time; {}",
                named_group(name),
                self.range()
            ))
        };
        let last = points.last().ok_or_else(none)?;
        let warning = self.contact.check(self.group, last, millis)?;
        let is_running = self
            .chosen(Some(last))?
            .iter()
            .all(|member| member.entry.is_running());
        let mut plan = if is_running && self.contact.failure.is_some() {
            self.at_last_of(points)
        } else {
            self.at_point(last)
        }?;
        plan.warnings.extend(warning);
        Ok(plan)
    }

    /// Plans for the last of `points`, or for one shortly before it if that cannot be opened.
    fn at_last_of(&self, points: &[Arc<ConsistentPoint>]) -> Result<Plan> {
        let Some((last, earlier)) = points.split_last() else {
            return Err(Error::internal(
                "there is no consistent point to choose from",
            ));
        };
        self.at_point(last).or_else(|error| {
            let may_fall_back = matches!(error, Error::IllegalArgument { .. });
            let near = earlier.iter().rev().take_while(|point| {
                may_fall_back && last.heard_millis - point.heard_millis <= FALLBACK_MILLIS
            });
            let Some(mut plan) = near.map(|point| self.at_point(point)).find_map(Result::ok) else {
                return Err(error);
            };
            plan.warnings.push(format!(
                "an earlier consistent point is opened, which lacks acknowledged writes: {error}"
            ));
            Ok(plan)
        })
    }

    fn at_point(&self, point: &Arc<ConsistentPoint>) -> Result<Plan> {
        let mut cuts = Vec::new();
        for member in self.chosen(Some(point))? {
            cuts.push((member, self.cut_points_at(member, point)?));
        }
        let mut plan = self.assemble(Some(point), cuts)?;
        plan.warnings.extend(self.lacking(point, &plan));
        Ok(plan)
    }

    /// Names the indices of `point` that a plan opens without all their operations, or that a
    /// promotion of the whole group cannot open.
    fn lacking(&self, point: &ConsistentPoint, plan: &Plan) -> Vec<String> {
        let members = self
            .state
            .followers_of(self.group)
            .into_iter()
            .filter(|(name, _)| plan.indices.contains(name));
        let opened: BTreeMap<&IndexUuid, &IndexUuid> = members
            .map(|(_, entry)| (&entry.leader_uuid, &entry.follower_uuid))
            .collect();
        let mut warnings = Vec::new();
        for (leader, position) in &point.indices {
            let is_short = |follower: &IndexUuid| {
                let received = |shard: u32| {
                    self.primaries
                        .get(&(follower.clone(), shard))
                        .map(|stats| stats.max_seq_no)
                };
                (0u32..)
                    .zip(&position.checkpoints)
                    .any(|(shard, wanted)| received(shard) < Some(wanted.0))
            };
            match opened.get(leader) {
                Some(follower) if is_short(follower) => warnings.push(format!(
                    "[{}] was deleted before all its writes arrived",
                    position.name
                )),
                None if self.asked.is_empty() => warnings.push(format!(
                    "[{}] is in the consistent point, and has no follower to open",
                    position.name
                )),
                _ => {}
            }
        }
        warnings
    }

    fn cut_points_at(&self, member: Member<'a>, point: &ConsistentPoint) -> Result<CutPoints> {
        let Member { index, entry } = member;
        let refuse = |why: &str| {
            Error::illegal_argument(format!(
                "[{}] cannot be opened at consistent point [{}]: {why}",
                index.name, point.id
            ))
        };
        if is_resynced_since(self.state, index, point) {
            return Err(refuse("it has had a delta resync since"));
        }

        let now = self
            .group
            .points
            .newest()
            .and_then(|newest| newest.indices.get(&entry.leader_uuid));
        let mut cut_points = CutPoints::new();
        for shard in 0..index.number_of_shards() {
            let received = SeqNo(self.stats(index, shard)?.max_seq_no);
            cut_points.push(match point.seq_no(&entry.leader_uuid, shard) {
                // A deleted index receives no further operations, so it keeps what it has.
                Some(cut_at) if now.is_none() && cut_at > received => None,
                Some(cut_at) if cut_at > received => {
                    return Err(refuse(
                        &self.why_not_received(entry, shard, received, cut_at),
                    ));
                }
                Some(cut_at) => Some(
                    self.checked(index, shard, cut_at)
                        .map_err(|why| refuse(&why))?,
                ),
                None if now.is_none_or(|now| now.checkpoints.is_empty()) => None,
                None => return Err(refuse("its leader index was closed then")),
            });
        }
        Ok(cut_points)
    }

    fn why_not_received(
        &self,
        entry: &ReplicationEntry,
        shard: u32,
        received: SeqNo,
        cut_at: SeqNo,
    ) -> String {
        let mut why = format!(
            "shard [{shard}] has received the operations up to [{received}], not [{cut_at}]"
        );
        if !entry.is_running() {
            why += &format!(", and is paused ({})", entry.reason);
        }
        if let Some(common) = self.group.points.common() {
            why += &format!(
                ". The newest consistent point that has arrived completely is {}",
                label(common)
            );
        }
        why
    }

    fn at_seq_nos(&self, seq_nos: &BTreeMap<u32, i64>) -> Result<Plan> {
        let chosen = self.chosen(None)?;
        let &[member] = chosen.as_slice() else {
            return Err(Error::invalid_request(
                "[seq_no] needs exactly one index in [indices]",
            ));
        };

        let index = member.index;
        let mut cut_points: CutPoints = vec![None; index.shards.len()];
        for (shard, seq_no) in seq_nos {
            let refuse = |why: &str| {
                Error::illegal_argument(format!(
                    "[{}] cannot be opened at [{seq_no}]: {why}",
                    index.name
                ))
            };
            let cut_at = cut_points
                .get_mut(*shard as usize)
                .ok_or_else(|| refuse(&format!("it has no shard [{shard}]")))?;
            self.stats(index, *shard)?;
            *cut_at = Some(
                self.checked(index, *shard, SeqNo(*seq_no))
                    .map_err(|why| refuse(&why))?,
            );
        }

        // Use the metadata of the first consistent point that includes all these operations,
        // because it has their mapping.
        let first_point = self
            .state
            .delays
            .journals
            .get(&index.uuid)
            .map_or(0, |journal| journal.first_point);
        let has_all = |point: &&Arc<ConsistentPoint>| {
            let has = |(shard, cut_at): (u32, &Option<SeqNo>)| {
                cut_at.is_some() && point.seq_no(&member.entry.leader_uuid, shard) >= *cut_at
            };
            point.id >= first_point && (0u32..).zip(&cut_points).all(has)
        };
        let point = self.group.points.kept.iter().find(has_all);
        self.assemble(point, vec![(member, cut_points)])
    }

    fn stats(&self, index: &IndexMetadata, shard: u32) -> Result<&'a ShardStats> {
        let missing = || Error::UnavailableShards {
            reason: format!("[{}][{shard}] primary shard is not active", index.name),
        };
        self.primaries
            .get(&(index.uuid.clone(), shard))
            .ok_or_else(missing)
    }

    /// Returns `cut_at` if the shard can be truncated there, or else the reason why not.
    fn checked(&self, index: &IndexMetadata, shard: u32, cut_at: SeqNo) -> Result<SeqNo, String> {
        let stats = self
            .stats(index, shard)
            .map_err(|error| error.to_string())?;
        let applied = last_applied(self.state, index, shard, stats)
            .ok_or_else(|| format!("shard [{shard}] waits for a delta resync"))?;
        if cut_at.0 < applied {
            return Err(format!(
                "shard [{shard}] has applied or was copied with the operations up to [{applied}]"
            ));
        }
        if cut_at.0 > stats.max_seq_no {
            return Err(format!(
                "shard [{shard}] has received the operations up to [{}], not [{cut_at}]",
                stats.max_seq_no
            ));
        }
        Ok(cut_at)
    }

    fn assemble(
        &self,
        point: Option<&Arc<ConsistentPoint>>,
        cuts: Vec<(Member<'a>, CutPoints)>,
    ) -> Result<Plan> {
        let way_back = PromotionTarget {
            point: point.map(|point| point.id),
            partial: !self.asked.is_empty(),
            cut_points: BTreeMap::new(),
        };
        let mut plan = Plan {
            way_back,
            at_millis: point.map(|point| point.at_millis),
            ..Plan::default()
        };
        for (member, cut_points) in cuts {
            let index = member.index;
            let name = member.name_at(point);
            // An index that is opened under a staged name is dropped, as the remains of an
            // abandoned alter.
            let stays_staged = is_staged(name)
                || (index.is_staged() && point.is_none() && member.entry.is_marked_deleted());
            if stays_staged && !self.asked.is_empty() {
                return Err(Error::illegal_argument(format!(
                    "[{}] was altered, and its new index does not exist at that point; choose a time with [at], or [before_deletion_of]",
                    final_name(name)
                )));
            }

            let mut shards = Vec::new();
            for (shard, cut_at) in (0u32..).zip(&cut_points) {
                let received = self.stats(index, shard)?.max_seq_no;
                let last = cut_at.map_or(received, |cut_at| cut_at.0);
                let dropped_operations = u64::try_from(received - last).unwrap_or(0);
                let node = self
                    .state
                    .primary(&index.uuid, shard)
                    .and_then(|primary| self.state.nodes.get(primary.node.as_ref()?));
                shards.push(ShardCut {
                    seq_no: last,
                    dropped_operations,
                    node: node.map(|node| node.name.clone()),
                });
            }

            let saved_in = shards
                .iter()
                .any(|shard| shard.dropped_operations > 0)
                .then(|| format!("dropped/{name}"));
            plan.cuts.push(IndexCut {
                name: name.to_owned(),
                saved_in,
                shards,
            });
            plan.indices.push(index.name.clone());
            if cut_points.iter().any(Option::is_some) {
                plan.way_back
                    .cut_points
                    .insert(index.uuid.clone(), cut_points);
            }
        }

        let members = self
            .state
            .followers_of(self.group)
            .into_iter()
            .map(|(name, _)| name);
        plan.left = members
            .filter(|name| !plan.indices.contains(name))
            .cloned()
            .collect();
        Ok(plan)
    }
}
