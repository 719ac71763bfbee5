//! The rollover action.

use super::actions::{Attempt, Readiness};
use super::conditions::{Observed, Primaries};
use super::policy::Rollover;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_action::streams::rollover::{self, RolloverRequest};
use tandem_common::Result;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    OLD_ROLLOVER_ALIAS, OLD_ROLLOVER_SKIP, ROLLOVER_ALIAS, ROLLOVER_SKIP,
};
use tandem_security::access;
use tandem_state::{AliasMetadata, ClusterState, IndexMetadata, index_names};

/// Returns the `rollover_alias` of an index.
pub(super) fn configured_alias(index: &IndexMetadata) -> Option<&str> {
    let configured = ROLLOVER_ALIAS
        .explicit_text(&index.settings)
        .or_else(|| OLD_ROLLOVER_ALIAS.explicit_text(&index.settings));
    configured.filter(|alias| !alias.is_empty())
}

/// Returns the data stream or alias to roll over. If no rollover alias is set, uses the alias that
/// has or had this index as its write index, provided there is exactly one.
pub(super) fn target_of<'a>(state: &'a ClusterState, index: &'a IndexMetadata) -> Option<&'a str> {
    let mut write_aliases = index.aliases.iter().filter(|(name, alias)| {
        alias.is_write_index == Some(true) || index.rollover_info.contains_key(*name)
    });
    let first = write_aliases.next().map(|(name, _)| name.as_str());
    let only = if write_aliases.next().is_none() {
        first
    } else {
        None
    };
    state
        .data_stream_of(&index.name)
        .map(|(stream, _)| stream.as_str())
        .or(configured_alias(index))
        .or(only)
}

/// Returns when an index was last rolled over, here or at its leader.
pub(super) fn last_rollover_millis(state: &ClusterState, index: &IndexMetadata) -> Option<i64> {
    let recorded = index
        .rollover_info
        .values()
        .map(|rollover| rollover.time)
        .max();
    if recorded.is_some() {
        return recorded;
    }

    // A follower has no record, and gets none when it is promoted.
    successors(state, index)
        .iter()
        .map(|successor| successor.creation_date)
        .min()
}

/// Returns the indices that a follower's leader was rolled over to. A follower has neither rollover
/// info nor write flags, so this looks for indices with a higher number that have the rollover
/// alias. If no rollover alias is set, they must have every possible write alias.
fn successors<'a>(state: &'a ClusterState, index: &IndexMetadata) -> Vec<&'a Arc<IndexMetadata>> {
    if let Some((_, stream)) = state.data_stream_of(&index.name) {
        return state
            .backing_indices(stream)
            .skip_while(|backing| backing.uuid != index.uuid)
            .skip(1)
            .collect();
    }
    let flagged = index
        .aliases
        .iter()
        .filter(|(_, alias)| alias.is_write_index.is_some())
        .map(|(name, _)| name.as_str());
    let aliases: Vec<&str> =
        target_of(state, index).map_or_else(|| flagged.collect(), |target| vec![target]);
    let number = |index: &IndexMetadata| {
        index
            .name
            .rsplit_once('-')
            .and_then(|(_, number)| number.parse::<u64>().ok())
    };
    let follows = |other: &IndexMetadata| {
        number(other) > number(index)
            && aliases
                .iter()
                .all(|alias| other.aliases.contains_key(*alias))
    };
    if aliases.is_empty() {
        return Vec::new();
    }
    state
        .indices
        .values()
        .filter(|other| follows(other))
        .collect()
}

impl Attempt<'_> {
    pub(super) async fn rollover_readiness(&mut self, rollover: &Rollover) -> Readiness {
        let state = self.services.cluster.state();
        let index = self.index;
        if ROLLOVER_SKIP.get(&index.settings) || OLD_ROLLOVER_SKIP.get(&index.settings) {
            return Readiness::Done("Skipped rollover action".into());
        }
        if self.progress.age_origin().is_some() {
            return Readiness::Done("This index has already been rolled over".into());
        }
        if self.leader().is_some() {
            if successors(&state, index).is_empty() {
                return self.waiting("Pending rollover of the leader index");
            }
            (self.progress.rolled_over, self.progress.rolled_over_at) =
                (Some(true), Some(clock::wall_millis()));
            return Readiness::Done("The leader index was rolled over".into());
        }
        let Some(target) = target_of(&state, index) else {
            return Readiness::Impossible("Missing rollover_alias index setting".into());
        };
        let writes_to = index_names::write_index(&state, target).ok();
        let is_member =
            index.aliases.contains_key(target) || state.data_streams.contains_key(target);
        let is_write_index = writes_to.is_some_and(|write| write.uuid == index.uuid);
        if index.rollover_info.contains_key(target)
            || (is_member && writes_to.is_some() && !is_write_index)
        {
            (self.progress.rolled_over, self.progress.rolled_over_at) =
                (Some(true), Some(clock::wall_millis()));
            return Readiness::Done(
                "This index has already been rolled over using this alias, treating as a success"
                    .into(),
            );
        }
        if !is_write_index {
            return Readiness::Impossible(
                "Missing alias or not the write index when rollover".into(),
            );
        }
        let conditions = || rollover.any_of.iter().flatten();
        let primaries = match rollover.prevent_empty
            || conditions().any(|condition| condition.measure.needs_statistics())
        {
            true => Primaries::fetch(self.services, &self.context, index).await,
            false => Primaries::default(),
        };
        let observed = Observed {
            index,
            now_millis: clock::wall_millis(),
            progress: &self.progress,
            written_until_millis: None,
            primaries,
        };
        let is_due = rollover.any_of.is_empty()
            || rollover
                .any_of
                .iter()
                .any(|group| group.iter().all(|condition| condition.holds(&observed)));
        if is_due && !(rollover.prevent_empty && primaries.documents == 0) {
            return Readiness::Ready;
        }
        let described: Map<String, Value> = conditions()
            .map(|condition| {
                (
                    condition.measure.key().to_owned(),
                    condition.describe(&observed),
                )
            })
            .collect();
        let info = json!({"message": format!("Pending rollover of index [index={}]", index.name), "conditions": described});
        Readiness::Waiting(
            info,
            conditions()
                .filter_map(|condition| condition.due_in(&observed))
                .min(),
        )
    }

    pub(super) async fn roll_over(&mut self, rollover: &Rollover) -> Result<&'static str> {
        let state = self.services.cluster.state();
        let target = target_of(&state, self.index).unwrap_or_default();
        let mut body = Value::Null;
        if rollover.copy_alias && !state.data_streams.contains_key(target) {
            body["aliases"] = self.other_aliases(target);
        }

        let new_index = self.submit_rollover(target, body).await?;
        self.progress.rolled_over = Some(true);
        self.progress.rolled_over_index_name = Some(new_index);
        Ok("Successfully rolled over index")
    }

    /// Returns the aliases of the index besides `target`, as its successor gets them.
    pub(super) fn other_aliases(&self, target: &str) -> Value {
        let others = self
            .index
            .aliases
            .iter()
            .filter(|(name, _)| *name != target);
        let without_writes = |alias: &AliasMetadata| AliasMetadata {
            is_write_index: None,
            ..alias.clone()
        };
        Value::Object(
            others
                .map(|(name, alias)| (name.clone(), without_writes(alias).to_json()))
                .collect(),
        )
    }

    /// Rolls `target` over if this is still its write index, and returns the name of the new one.
    pub(super) async fn submit_rollover(&self, target: &str, body: Value) -> Result<String> {
        access::require_index(
            &self.services.access,
            &self.context,
            &["indices:admin/rollover"],
            target,
        )?;
        let only_from = Some(self.index.uuid.clone());
        let request = RolloverRequest {
            target: target.to_owned(),
            only_from,
            body,
            ..RolloverRequest::default()
        };
        Ok(rollover::execute(self.services, &self.context, request)
            .await?
            .new_index)
    }
}
