//! Turns the differences between the two clusters into one command. It checks permissions and
//! analyzers, and compares histories.

use super::super::submit;
use super::compare::{Here, Wanted, compare};
use super::watch::LeaderState;
use super::{awaited, repair, replacements, streams};
use crate::group::standby;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::create_index;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{BLOCK_START, PROVIDED_NAME};
use tandem_common::{Context, Error, IndexUuid, Result, Settings, join_in_batches};
use tandem_following::api::{self, StartRequest};
use tandem_following::resync::{self, Leader};
use tandem_following::retired::highest_op_terms;
use tandem_following::{CcrServices, analysis, mapping_trial, overrides, roles};
use tandem_protection::faults;
use tandem_proto::history as wire;
use tandem_state::alter::final_name;
use tandem_state::command::groups::{GroupCommand, Removal, TakeMetadata, TakeStep, TakenIndex};
use tandem_state::definitions::Definitions;
use tandem_state::groups::Group;
use tandem_state::pause_cause::PauseCause;
use tandem_state::recovery_order::{RecoveryRank, recovery_order};
use tandem_state::retired::RetiredReason;
use tandem_state::standby::Taking;
use tandem_state::{ClusterState, IndexMetadata};

/// How many indices are planned at once.
const AT_ONCE: usize = 16;
/// The most followers that one command creates. This bounds its size, and the time for which it
/// holds up other changes.
const CREATED_MAX: usize = 256;
/// The timeout for asking the leader about an index.
const ASK_LIMIT: Duration = Duration::from_secs(10);

/// A command, and what has to happen around it.
#[derive(Default)]
pub(crate) struct Plan {
    pub(crate) command: TakeMetadata,
    /// Why an existing index cannot follow. It stays as it is.
    pub(crate) refusals: Vec<Error>,
    /// The leader indices whose writes wait for a copy that will not be there, by the UUID of that
    /// copy.
    pub(super) given_up: BTreeMap<String, wire::ShardRef>,
    /// The new followers whose leader index goes on waiting for another copy.
    pub(super) unawaited: Vec<IndexUuid>,
    /// Whether new indices are left for the next command.
    pub(super) is_partial: bool,
    /// What becomes of the definitions of a standby. The changes are in the command.
    pub(crate) standby: Taking,
}

struct Planner<'a> {
    services: &'a CcrServices,
    context: &'a Context,
    state: &'a ClusterState,
    group: &'a Group,
    definitions: Option<&'a Definitions>,
}

/// Plans how this cluster takes the leader's metadata. `is_first` says that it starts to follow
/// these indices.
///
/// # Errors
/// The stores of a closed index cannot be opened for a comparison.
#[tandem_common::boxed]
pub(super) async fn plan(
    services: &CcrServices,
    context: &Context,
    (state, group): (&ClusterState, &Group),
    there: &LeaderState,
    is_first: bool,
) -> Result<Plan> {
    let mut found = compare(state, group, there, is_first, clock::wall_millis());
    let replacements =
        replacements::plan(services, context, (state, group), there, &mut found).await;

    let begins = found
        .wanted
        .iter()
        .filter(|wanted| is_first && !matches!(wanted.here, Here::Member(..)));
    let mut begun_by_choice: BTreeSet<&IndexUuid> =
        begins.map(|wanted| &wanted.listed.uuid).collect();

    // One command creates at most `CREATED_MAX` followers. The rest are left for the next one.
    let ranks = order_bootstraps(state, there, &mut found.wanted);
    let mut plan = Plan::default();
    let mut created = 0;
    found.wanted.retain(|wanted| {
        created += usize::from(matches!(wanted.here, Here::Nothing));
        created <= CREATED_MAX || !matches!(wanted.here, Here::Nothing)
    });
    plan.is_partial = created > CREATED_MAX;

    // The histories of a closed index can be compared only while its stores are open.
    let closed = found.wanted.iter().filter_map(|wanted| match wanted.here {
        Here::Other(index) if !state.is_replicable(index) => Some(index.uuid.clone()),
        _ => None,
    });
    let closed: Vec<IndexUuid> = closed.collect();
    if !closed.is_empty() {
        submit(services, context, GroupCommand::KeepOpen(closed)).await?;
    }

    let planner = Planner {
        services,
        context,
        state,
        group,
        definitions: there.definitions.as_ref(),
    };
    let mut begun = Vec::new();
    let steps = join_in_batches(
        AT_ONCE,
        found.wanted.iter().map(|wanted| planner.step(wanted)),
    )
    .await;
    for (wanted, step) in found.wanted.iter().zip(steps) {
        match (step, &wanted.here) {
            (Ok((mut step, retired)), _) => {
                if let TakeStep::Create { start, .. } = &mut step {
                    start.rank = ranks.get(&wanted.leader.uuid).map(|(_, rank)| *rank);
                }
                found
                    .removed
                    .extend(retired.map(|(uuid, reason)| (uuid, Some(reason))));
                if !matches!(step, TakeStep::Update(_)) && wanted.leader.backed_stream().is_some() {
                    begun.push(wanted.name.clone());
                }
                plan.add(state, group, wanted, step);
            }
            (Err(error), here) => {
                begun_by_choice.remove(&wanted.listed.uuid);
                found
                    .unfollowed
                    .insert(wanted.name.clone(), error.to_string());
                match here {
                    Here::Member(index, entry) if entry.is_running() && !error.is_retryable() => {
                        plan.command.paused.push((
                            index.uuid.clone(),
                            PauseCause::Lacking.reason(&error.to_string()),
                        ));
                    }
                    Here::Other(index) => {
                        found.spared.push(index.uuid.clone());
                        plan.refusals.push(error);
                    }
                    _ => {}
                }
            }
        }
    }

    let strays = streams::strays(state, group, there, &found, &begun);
    found.removed.extend(
        strays
            .into_iter()
            .map(|uuid| (uuid, Some(RetiredReason::NotOnLeader))),
    );
    plan.given_up.extend(awaited::gone(
        state,
        group,
        there,
        &found.removed,
        &begun_by_choice,
    ));

    if let Some(definitions) = &there.definitions {
        roles::require_definitions(services, context, group.rule.roles.as_ref())?;
        plan.standby = standby::plan(state, group, definitions, &plan.command.taken);
        // What a file is judged by may change with this command.
        plan.standby.is_deferred |= there.has_refused_files;
        plan.command.definitions = std::mem::take(&mut plan.standby.changes);
    }

    plan.command = TakeMetadata {
        group: group.name.clone(),
        epoch: group.epoch,
        serial: group.metadata_serial,
        removed: removals(services, context, found.removed).await,
        spared: is_first.then_some(found.spared),
        deleted: found.deleted,
        unfollowed: found.unfollowed,
        replacements,
        position: there.position.clone(),
        leaders_partner: there.partner.clone(),
        ..plan.command
    };
    Ok(plan)
}

/// Sorts the indices that may need a bootstrap, because the first ones take the free places, and
/// one command may not hold all. Returns the position and the rank of each, by its UUID on the
/// leader.
fn order_bootstraps(
    state: &ClusterState,
    there: &LeaderState,
    wanted: &mut [Wanted<'_>],
) -> BTreeMap<IndexUuid, (usize, RecoveryRank)> {
    let new: Vec<&IndexMetadata> = wanted
        .iter()
        .filter(|one| !matches!(one.here, Here::Member(..)))
        .map(|one| &**one.leader)
        .collect();
    if new.is_empty() {
        return BTreeMap::new();
    }

    // The leader sends no metadata that a follower has already.
    let known = state.indices.values().chain(
        there
            .indices
            .iter()
            .filter_map(|listed| listed.metadata.as_ref()),
    );
    let order = recovery_order(new, known.map(Arc::as_ref))
        .into_iter()
        .enumerate();
    let ranks: BTreeMap<_, _> = order
        .map(|(position, (index, rank))| (index.uuid.clone(), (position, rank)))
        .collect();
    wanted.sort_by_key(|one| ranks.get(&one.leader.uuid).map(|(position, _)| *position));
    ranks
}

/// Adds to each index the highest op term that its copies have.
pub(crate) async fn removals(
    services: &CcrServices,
    context: &Context,
    indices: Vec<(IndexUuid, Option<RetiredReason>)>,
) -> Vec<Removal> {
    let op_terms = highest_op_terms(
        services,
        context,
        indices.iter().map(|(uuid, _)| uuid.clone()).collect(),
    )
    .await;
    indices
        .into_iter()
        .map(|(uuid, reason)| Removal {
            highest_op_term: op_terms[&uuid],
            uuid,
            reason,
        })
        .collect()
}

impl Plan {
    pub(super) fn add(
        &mut self,
        state: &ClusterState,
        group: &Group,
        wanted: &Wanted<'_>,
        step: TakeStep,
    ) {
        let Wanted { listed, leader, .. } = wanted;
        let follower = match &step {
            TakeStep::Update(uuid) => uuid,
            TakeStep::Create { start, .. } => {
                debug_assert_eq!(
                    start.roles, group.rule.roles,
                    "a member would have more rights than its group"
                );
                &start.index.uuid
            }
            TakeStep::Resync(resync) => &resync.follower_uuid,
        };

        let is_new = !matches!(step, TakeStep::Update(_));
        // Beside the group's follower, the cluster may have another that a setting of the leader
        // index asks for.
        let absent = listed
            .also_awaited
            .iter()
            .filter(|other| awaited::is_absent(state, other));
        for other in listed
            .awaited
            .iter()
            .chain(absent)
            .filter(|other| is_new && !other.is_empty() && *other != follower.as_str())
        {
            if awaited::may_replace(state, group, &listed.uuid, other) {
                self.given_up.insert(other.clone(), listed.shard_ref(group));
            } else {
                self.unawaited.push(follower.clone());
            }
        }

        let policy = Some(listed.policy.clone()).filter(|policy| !policy.is_empty());
        self.command.taken.push(TakenIndex {
            leader: (*leader).clone(),
            digest: listed.digest,
            policy,
            step,
        });
    }
}

/// Returns the step by which a leader index gets a follower: the delta resync of `existing`, or
/// else a bootstrap.
pub(super) fn first_step(
    state: &ClusterState,
    group: &Group,
    wanted: &Wanted<'_>,
    existing: Option<&IndexMetadata>,
) -> Result<TakeStep> {
    let rule = &group.rule;
    let leader = &**wanted.leader;
    let request = StartRequest {
        follower_index: wanted.name.clone(),
        settings: rule.settings.clone(),
        roles: rule.roles.clone(),
        ..StartRequest::default()
    };
    let policy = wanted.listed.policy.clone();
    let response = wire::DescribeIndexResponse {
        cluster_uuid: group.peer.uuid.clone(),
        policy,
        ..Default::default()
    };

    if let Some(index) = existing {
        let described = Leader {
            alias: &rule.leader_alias,
            answer: &response,
            index: leader,
            roles: rule.roles.as_ref(),
        };
        return Ok(TakeStep::Resync(Box::new(resync::command(
            state, index, &request, &described,
        )?)));
    }

    let mut start = api::new_follower(
        state,
        &request,
        rule.leader_alias.clone(),
        leader.name.clone(),
        response,
        leader,
    );
    start.index.aliases.clear();
    if let Here::Predecessor(held) = &wanted.here {
        // A held index keeps its real name in this setting.
        start
            .index
            .settings
            .set(PROVIDED_NAME.key, start.follower_index.as_str());
        (start.follower_index, start.index.name) = (held.clone(), held.clone());
    }
    let opens_empty = wanted.listed.awaited.as_ref().is_some_and(String::is_empty);
    Ok(TakeStep::Create {
        start: Box::new(start),
        opens_empty,
    })
}

impl Planner<'_> {
    /// Returns the step for a leader index, and the index that is retired to make its name free.
    #[tandem_common::boxed]
    async fn step(
        &self,
        wanted: &Wanted<'_>,
    ) -> Result<(TakeStep, Option<(IndexUuid, RetiredReason)>)> {
        let rule = &self.group.rule;
        let leader = &**wanted.leader;
        if let Here::Member(index, entry) = wanted.here {
            if entry.taken_over.settings != leader.settings_version {
                self.check_analysis(leader, &entry.overrides).await?;
            }
            if leader.mapping.version > index.mapping.version {
                mapping_trial::of_leader(leader).await?;
            }
            return Ok((TakeStep::Update(index.uuid.clone()), None));
        }

        self.check_start(wanted).await?;
        let mut retired = None;
        if let Here::Other(index) = wanted.here {
            let described = Leader {
                alias: &rule.leader_alias,
                answer: &Default::default(),
                index: leader,
                roles: rule.roles.as_ref(),
            };
            match self.resync_blocker(index, &described).await? {
                None => {
                    return Ok((
                        first_step(self.state, self.group, wanted, Some(index))?,
                        None,
                    ));
                }
                Some(reason) => retired = Some((index.uuid.clone(), reason)),
            }
        }
        Ok((first_step(self.state, self.group, wanted, None)?, retired))
    }

    async fn check_start(&self, wanted: &Wanted<'_>) -> Result<()> {
        let rule = &self.group.rule;
        let leader = wanted.leader;
        if BLOCK_START.get(self.state) {
            return Err(Error::Forbidden {
                reason: "[FORBIDDEN] Replication START block is set".into(),
            });
        }

        tandem_state::index_names::validate(final_name(&wanted.name))?;
        // The administrator who put the group has allowed the saved objects, whatever the role
        // covers.
        if !rule.takes_saved_objects(&wanted.name) {
            roles::require_start(
                self.services,
                self.context,
                rule.roles.as_ref(),
                final_name(&wanted.name),
            )?;
        }
        create_index::check_version(&leader.name, &leader.settings)?;
        overrides::refuse_other_shards(&rule.settings, leader)?;
        self.check_analysis(leader, &rule.settings).await?;
        mapping_trial::of_leader(leader).await?;

        if wanted.listed.leader_cluster.is_empty() {
            return Ok(());
        }
        // In a ring of clusters, copies of copies would be made forever.
        let index = leader.name.clone();
        let role = roles::leader_role(rule.roles.as_ref());
        let request = wire::DescribeIndexRequest {
            index,
            role,
            feature_level: self.state.feature_level,
            ..Default::default()
        };
        let response = self
            .services
            .remotes
            .get(self.state, &rule.leader_alias)?
            .describe_index(request, ASK_LIMIT)
            .await?;
        let here = format!("{}/", self.state.cluster_uuid);
        match response
            .follows
            .iter()
            .any(|followed| followed.starts_with(&here))
        {
            true => Err(Error::illegal_argument(format!(
                "Cannot Replicate a Replicated Index {}",
                leader.name
            ))),
            false => Ok(()),
        }
    }

    async fn check_analysis(&self, leader: &IndexMetadata, overrides: &Settings) -> Result<()> {
        if let Some(definitions) = self.definitions {
            let mut settings = leader.replicated_settings();
            settings.apply(overrides);
            let mapping = leader.mapping.to_json();
            let rule = leader.mapping.token_rule();
            tandem_action::admin::dictionaries::check(
                self.services,
                self.context,
                &settings,
                &mapping,
                rule,
            )
            .await?;
            if standby::check_with_copies(settings, definitions).await? {
                return Ok(());
            }
        }
        analysis::check_follower(self.services, self.context, leader, overrides).await
    }

    /// Returns why an existing index cannot follow by delta resync, if it cannot.
    async fn resync_blocker(
        &self,
        here: &IndexMetadata,
        leader: &Leader<'_>,
    ) -> Result<Option<RetiredReason>> {
        if faults::is_beyond_recovery(self.state, here, clock::wall_millis(), Duration::MAX) {
            return repair::check(self.services, self.context, self.state, here, leader)
                .await
                .map(Some);
        }
        let is_comparable = here.shards.len() == leader.index.shards.len()
            && here.all_shards_have_started()
            && leader.index.all_shards_have_started();
        // What a staged index has beyond the leader's is no lost write.
        if !is_comparable
            || here.is_staged()
            || !resync::shares_history(self.services, self.context, self.state, here, leader)
                .await?
        {
            return Ok(Some(RetiredReason::OtherHistory));
        }
        Ok(resync::check_mappings(here, leader.index)
            .err()
            .map(|error| RetiredReason::Conflict(error.to_string())))
    }
}
