//! Keeps a policy from deleting, closing or blocking an index that clients still write to.
//!
//! The index is rolled over first, and its policy then starts again, with the age counted from the
//! rollover. So the last document of the index lives as long as the policy promises, whichever
//! states and conditions lead to the action.

use super::actions::{Attempt, Readiness};
use super::conditions::Measure;
use super::plan::enter;
use super::policy::{Action, ActionKind, Policy};
use super::rollover::{configured_alias, last_rollover_millis, target_of};
use serde_json::{Map, Value};
use tandem_action::admin::aliases::{self, AliasAction};
use tandem_action::streams::rollover::next_name;
use tandem_common::settings::SettingScope;
use tandem_common::settings::catalogue::{BLOCKS_WRITE, scope_of};
use tandem_common::{Result, Settings, pattern};
use tandem_state::lifecycle::{ManagedIndex, Progress};
use tandem_state::{AliasMetadata, ClusterState, IndexMetadata, index_names};

/// Returns the data stream or the aliases through which clients write to an index, here or at its
/// leader.
fn write_targets<'a>(state: &'a ClusterState, index: &'a IndexMetadata) -> Vec<&'a str> {
    if let Some(stream) = state.stream_writing_to(&index.name) {
        return vec![stream];
    }

    let mut flagged = Vec::new();
    let mut implied = Vec::new();
    for (name, alias) in &index.aliases {
        if alias.is_write_index == Some(true)
            || (alias.writes_when_promoted && !state.is_leader_index(index))
        {
            flagged.push(name.as_str());
        } else if state.is_leader_index(index)
            && index_names::write_index(state, name).is_ok_and(|written| written.uuid == index.uuid)
        {
            implied.push(name.as_str());
        }
    }
    if !flagged.is_empty() {
        return flagged;
    }

    // Any alias of a single index takes writes, but most are only read. Only the index of a
    // rollover series counts as written to.
    match configured_alias(index) {
        Some(configured) => implied.retain(|alias| *alias == configured),
        None if has_rollover_number(&index.name) && index.rollover_info.is_empty() => {}
        None => implied.clear(),
    }
    implied
}

/// Whether a name ends as in `logs-000001`, and not in a date.
fn has_rollover_number(name: &str) -> bool {
    let Some((_, number)) = name.rsplit_once('-') else {
        return false;
    };
    number.len() == 6 && number.starts_with('0') && number.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether an action makes the documents of an index unreadable.
fn removes_documents(action: &Action) -> bool {
    matches!(action.kind, ActionKind::Delete | ActionKind::Close)
}

/// Returns when somebody else rolled an index over, if its policy removes documents and leaves
/// rollovers to others. It took writes until then.
pub(super) fn written_until_millis(
    state: &ClusterState,
    index: &IndexMetadata,
    policy: &Policy,
) -> Option<i64> {
    let actions = || policy.states.iter().flat_map(|state| &state.actions);
    let rolls_over = actions().any(|action| matches!(action.kind, ActionKind::Rollover(_)));
    if rolls_over || !actions().any(removes_documents) {
        return None;
    }
    last_rollover_millis(state, index)
}

/// Whether writes through `targets` fail during or after an action.
fn ends_writes(action: &Action, targets: &[&str]) -> bool {
    let takes_target = |change: &AliasAction| match change {
        AliasAction::Remove { aliases, .. } => aliases
            .iter()
            .any(|alias| targets.iter().any(|target| pattern::matches(alias, target))),
        AliasAction::Add { aliases, body, .. } => {
            AliasMetadata::from_json(body).is_write_index != Some(true)
                && aliases
                    .iter()
                    .any(|alias| targets.contains(&alias.as_str()))
        }
        AliasAction::RemoveIndex { .. } => true,
    };
    match &action.kind {
        ActionKind::Delete
        | ActionKind::Close
        | ActionKind::ForceMerge(_)
        | ActionKind::Shrink(_) => true,
        ActionKind::WriteBlock(settings) => BLOCKS_WRITE.get(settings),
        ActionKind::Alias(changes) => changes.iter().any(takes_target),
        _ => false,
    }
}

/// Returns the actions of the current state from the current one on, up to a rollover. All of them
/// count, because a snapshot before a deletion must have the last write.
fn coming_actions<'a>(
    policy: &'a Policy,
    progress: &Progress,
) -> impl Iterator<Item = &'a Action> + use<'a> {
    let state = progress
        .state
        .as_ref()
        .and_then(|(name, _)| policy.state(name));
    let position = progress
        .action
        .as_ref()
        .and_then(|action| action.position)
        .unwrap_or(0);
    let actions = state
        .into_iter()
        .flat_map(|state| &state.actions)
        .skip(position);
    actions.take_while(|action| !matches!(action.kind, ActionKind::Rollover(_)))
}

/// Whether an index can get from the start of its policy to its current state without passing a
/// condition that `delays` it.
fn is_reached_at_once(
    policy: &Policy,
    progress: &Progress,
    delays: impl Fn(Measure) -> bool,
) -> bool {
    let mut reached = vec![policy.default_state.as_str()];
    let mut next = 0;
    while let Some(state) = reached.get(next).and_then(|name| policy.state(name)) {
        for transition in &state.transitions {
            let is_delayed = transition
                .condition
                .as_ref()
                .is_some_and(|condition| delays(condition.measure));
            if !is_delayed && !reached.contains(&transition.to.as_str()) {
                reached.push(&transition.to);
            }
        }
        next += 1;
    }
    progress
        .state
        .as_ref()
        .is_some_and(|(current, _)| reached.contains(&current.as_str()))
}

/// Whether it takes a size or a count, and no age, to get to the current state.
fn is_reached_by_size(policy: &Policy, progress: &Progress) -> bool {
    let needs_age = !is_reached_at_once(policy, progress, Measure::is_age);
    let needs_condition =
        !is_reached_at_once(policy, progress, |measure| measure != Measure::NoAlias);
    needs_condition && !needs_age
}

/// Returns the progress with which an index starts its policy again, if it has waited for its
/// rollover and that has happened.
pub(super) fn restarted(
    state: &ClusterState,
    index: &IndexMetadata,
    policy: &Policy,
    progress: &Progress,
    now: i64,
) -> Option<Progress> {
    if !progress.awaits_rollover() || progress.completed || !write_targets(state, index).is_empty()
    {
        return None;
    }

    let text = format!(
        "The index was rolled over, and its age counts from now [index={}]",
        index.name
    );
    let mut restarted = enter(progress, &policy.default_state, text, now);
    restarted.count_age_from(now);
    let successor =
        target_of(state, index).and_then(|target| index_names::write_index(state, target).ok());
    restarted.rolled_over_index_name = successor.map(|successor| successor.name.clone());
    Some(restarted)
}

/// What has to happen before the current action.
pub(super) enum Prerequisite {
    /// The rollover of this data stream or alias.
    Rollover(String),
    /// Something that the policy cannot do itself. Holds the message for the explain API.
    Wait(&'static str),
}

impl Attempt<'_> {
    /// Returns what the action needs before it may run, and notes in the progress if that is a
    /// rollover of this index.
    pub(super) fn prerequisite(
        &mut self,
        policy: &Policy,
        managed: &ManagedIndex,
    ) -> Option<Prerequisite> {
        let state = self.services.cluster.state();
        let index = state.index_by_uuid(&self.index.uuid)?;
        let is_follower = self.leader().is_some();
        let removes = coming_actions(policy, &self.progress).any(removes_documents);

        let targets = write_targets(&state, index);
        if targets.is_empty() {
            // The size of an index does not start again at its rollover, so the newest documents
            // would still go at once.
            let is_last_full =
                self.progress.age_origin().is_some() && self.has_written_successor(&state);
            if removes && is_last_full && is_reached_by_size(policy, &self.progress) {
                return Some(Prerequisite::Wait(
                    "Pending rollover of the next index, because this one has the newest documents",
                ));
            }
            return None;
        }

        // A follower skips the actions that only block writes.
        let blocks_writes = !is_follower
            && coming_actions(policy, &self.progress).any(|action| ends_writes(action, &targets));
        if !removes && !blocks_writes {
            return None;
        }

        self.progress.await_rollover();
        if is_follower {
            return Some(Prerequisite::Wait("Pending rollover of the leader index"));
        }

        // Each new write index would get the same policy, and be rolled over at once too.
        let is_stream = state.data_stream_of(&index.name).is_some();
        let successor_gets_policy =
            !policy.templates.is_empty() || (is_stream && managed.is_inherited);
        if successor_gets_policy
            && is_reached_at_once(policy, &self.progress, |measure| {
                measure != Measure::NoAlias
            })
        {
            return Some(Prerequisite::Wait(
                "Pending rollover of this write index, which the policy has no condition for",
            ));
        }
        match targets.as_slice() {
            [target] if is_stream || next_name(index).is_ok() => {
                Some(Prerequisite::Rollover((*target).to_owned()))
            }
            _ => Some(Prerequisite::Wait(
                "Pending move of the write alias to another index, because this one cannot be rolled over",
            )),
        }
    }

    fn has_written_successor(&self, state: &ClusterState) -> bool {
        let successor = self
            .progress
            .rolled_over_index_name
            .as_ref()
            .and_then(|name| state.indices.get(name));
        successor.is_some_and(|successor| !write_targets(state, successor).is_empty())
    }

    /// Rolls the index over although its policy has no such action, so that its clients notice
    /// nothing.
    pub(super) async fn roll_over_first(&self, target: &str) -> Result<Readiness> {
        let index = self.index;
        let mut body = Map::new();
        if let Some(alias) = index.aliases.get(target) {
            if alias.is_write_index != Some(true) {
                // Without the flag, the alias would leave this index, and searches would miss its
                // documents.
                let flagged = AliasMetadata {
                    is_write_index: Some(true),
                    ..alias.clone()
                };
                let add = AliasAction::Add {
                    indices: vec![index.name.clone()],
                    aliases: vec![target.to_owned()],
                    body: flagged.to_json(),
                };
                aliases::update(self.services, &self.context, &[add]).await?;
            }

            body.insert("aliases".to_owned(), self.other_aliases(target));
            if self
                .services
                .cluster
                .state()
                .templates
                .sources(&index.name, index.is_hidden())
                .is_empty()
            {
                body.insert("mappings".to_owned(), index.mapping.to_json());
                body.insert(
                    "settings".to_owned(),
                    settings_for_successor(index).to_flat_json(),
                );
            }
        }
        self.submit_rollover(target, Value::Object(body)).await?;
        Ok(Readiness::Ready)
    }
}

/// Returns the settings of an index that no template describes, without its blocks and those that
/// the cluster sets.
fn settings_for_successor(index: &IndexMetadata) -> Settings {
    let mut settings = Settings::new();
    for (key, value) in index.settings.iter() {
        if scope_of(key) != Some(SettingScope::IndexPrivate) && !key.starts_with("index.blocks.") {
            settings.insert(key, value.clone());
        }
    }
    settings
}
