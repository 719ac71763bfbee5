//! The shrink action: gathers the shards on one node, shrinks them into a new index, and gives that
//! its aliases.
//!
//! Each step is derived from the cluster state. Only the chosen node and the two settings that the
//! action overrides are remembered, in the `info` of its progress, because a standby of an earlier
//! release carries that as it is.

use super::actions::{Attempt, Readiness};
use super::notification::names_of;
use super::policy::{Shrink, ShrinkTo};
use serde_json::{Map, Value, json};
use std::cmp::Reverse;
use std::time::Duration;
use tandem_action::Services;
use tandem_action::admin::aliases::{self, AliasAction};
use tandem_action::admin::put_settings;
use tandem_action::admin::resize::{self, ResizeKind, ResizeRequest};
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{
    BLOCKS_WRITE, NUMBER_OF_REPLICAS, NUMBER_OF_SHARDS, RESIZE_SOURCE_UUID,
};
use tandem_common::{Context, Error, NodeId, Result, Settings};
use tandem_security::access;
use tandem_state::resolve::IndexNames;
use tandem_state::{ClusterState, IndexMetadata, IndexState, index_names};

const RESIZE: &str = "indices:admin/resize";
/// The setting that keeps the shards on one node.
const PIN: &str = "index.routing.allocation.require._id";
/// The key of `info` under which the overridden settings are kept.
const ORIGINAL: &str = "original_settings";
/// OpenSearch's limit on the wait for the shards to move.
const MOVE_MILLIS_MAX: i64 = 12 * 3_600_000;
const POLL: Duration = Duration::from_secs(1);

impl Attempt<'_> {
    pub(super) fn shrink_readiness(&mut self, shrink: &Shrink) -> Result<Readiness> {
        let state = self.services.cluster.state();
        let index = self.index;
        let target = target_name(shrink, index)?;
        if let Some(made) = made_from(&state, index, &target) {
            self.name_step("wait_for_shrink_step");
            let has_started = made.all_shards_have_started();
            return Ok(if has_started {
                Readiness::Ready
            } else {
                self.shrink_waits("Waiting for the shards of the shrunken index")
            });
        }
        if index.number_of_shards() == 1 {
            return Ok(Readiness::Done(
                "Shrink action did not do anything because source index only has one primary shard"
                    .into(),
            ));
        }
        if let Some(obstacle) = obstacle(&state, index, shrink, &target)? {
            return Ok(Readiness::Impossible(obstacle));
        }
        let pinned_to = if self.progress.info[ORIGINAL].is_object() {
            self.progress.info["node"].as_str()
        } else {
            None
        };
        let Some(node) = pinned_to else {
            self.permitted(RESIZE)?;
            access::require_index(&self.services.access, &self.context, &[RESIZE], &target)?;
            let Some(node) = best_node(&state, index) else {
                return Ok(self.waiting("Waiting for the shards to start"));
            };
            let original = json!({BLOCKS_WRITE.key: index.settings.text(BLOCKS_WRITE.key), PIN: index.settings.text(PIN)});
            self.progress.info = json!({"message": format!("Moving the shards to one node [index={}]", index.name), "node": node, ORIGINAL: original});
            return Ok(Readiness::Ready);
        };
        let Some(node) = state.nodes.keys().find(|id| id.as_str() == node) else {
            return Ok(Readiness::Impossible(
                "The node that was gathering the shards has left".into(),
            ));
        };
        if !is_pinned(index, node.as_str()) {
            return Ok(Readiness::Ready);
        }
        if shards_on(&state, index, node) == index.shards.len() {
            self.name_step("attempt_shrink_step");
            return Ok(Readiness::Ready);
        }
        self.name_step("wait_for_move_shards_step");
        let is_late = self
            .progress
            .action
            .as_ref()
            .is_some_and(|action| clock::wall_millis() - action.start_time > MOVE_MILLIS_MAX);
        Ok(match is_late {
            true => Readiness::Impossible("Timed out waiting for the shards to move".into()),
            false => self.shrink_waits("Waiting for the shards to move to one node"),
        })
    }

    /// Takes the step that [`Self::shrink_readiness`] has found to be next.
    pub(super) async fn shrink(&mut self, shrink: &Shrink) -> Result<Readiness> {
        let state = self.services.cluster.state();
        let index = self.index;
        let target = target_name(shrink, index)?;
        let node = self.progress.info["node"].as_str().unwrap_or_default();
        if let Some(made) = made_from(&state, index, &target) {
            self.permitted(RESIZE)?;
            let actions = alias_actions(shrink, index, made);
            if !actions.is_empty() {
                aliases::update(self.services, &self.context, &actions).await?;
            }
            return Ok(Readiness::Done(format!(
                "Shrink finished successfully into {target}"
            )));
        }
        if !is_pinned(index, node) {
            self.update_settings(Settings::new().set(BLOCKS_WRITE.key, "true").set(PIN, node))
                .await?;
            return Ok(Readiness::Ready);
        }
        self.permitted(RESIZE)?;
        let mut body = json!({"settings": self.progress.info[ORIGINAL]});
        body["settings"][NUMBER_OF_REPLICAS.key] = index.number_of_replicas().into();
        match shrink.to {
            ShrinkTo::ShardBytes(bytes) => body["max_shard_size"] = format!("{bytes}b").into(),
            ShrinkTo::Shards(most) => {
                body["settings"][NUMBER_OF_SHARDS.key] =
                    greatest_factor(index.number_of_shards(), most as f64).into()
            }
            ShrinkTo::Share(share) => {
                let shards = index.number_of_shards();
                body["settings"][NUMBER_OF_SHARDS.key] =
                    greatest_factor(shards, share * f64::from(shards)).into();
            }
        }
        let wait_for_active_shards = Some("0".to_owned());
        let request = ResizeRequest {
            kind: ResizeKind::Shrink,
            source: index.name.clone(),
            target,
            body,
            wait_for_active_shards,
        };
        resize::execute(self.services, &self.context, request)
            .await
            .map(|_| Readiness::Ready)
    }

    fn name_step(&mut self, name: &str) {
        if let Some(step) = &mut self.progress.step {
            name.clone_into(&mut step.name);
        }
    }

    /// Keeps what `info` remembers.
    fn shrink_waits(&self, text: &str) -> Readiness {
        let mut info = self.progress.info.as_object().cloned().unwrap_or_default();
        info.insert(
            "message".into(),
            format!("{text} [index={}]", self.index.name).into(),
        );
        Readiness::Waiting(info.into(), Some(POLL))
    }
}

/// Gives an index back the settings that a shrink has overridden, if `next` is the first `info`
/// after that action, however it has ended.
pub(super) async fn release(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    next: &Value,
) -> Result<()> {
    let state = services.cluster.state();
    let Some((index, managed)) = state
        .index_by_uuid(&index.uuid)
        .zip(state.lifecycle.managed.get(&index.uuid))
    else {
        return Ok(());
    };
    if !next[ORIGINAL].is_null() {
        return Ok(());
    }
    let Some(original) = managed.progress.info[ORIGINAL].as_object() else {
        return Ok(());
    };
    if original
        .iter()
        .all(|(key, value)| index.settings.text(key) == value.as_str())
    {
        return Ok(());
    }
    let names = IndexNames {
        names: vec![index.name.clone()],
        ..IndexNames::default()
    };
    put_settings::execute(services, context, names, original.clone().into(), false).await?;
    Ok(())
}

fn target_name(shrink: &Shrink, index: &IndexMetadata) -> Result<String> {
    match &shrink.name {
        Some(template) => template.render(&Map::from_iter([("ctx".to_owned(), names_of(index))])),
        None => Ok(format!("{}_shrunken", index.name)),
    }
}

/// Returns the index `target` if a resize of `source` has made it.
fn made_from<'a>(
    state: &'a ClusterState,
    source: &IndexMetadata,
    target: &str,
) -> Option<&'a IndexMetadata> {
    state
        .indices
        .get(target)
        .map(|made| &**made)
        .filter(|made| RESIZE_SOURCE_UUID.text(&made.settings) == source.uuid.as_str())
}

/// Returns why the shrink would fail, so that the index is not blocked and moved in vain.
fn obstacle(
    state: &ClusterState,
    index: &IndexMetadata,
    shrink: &Shrink,
    target: &str,
) -> Result<Option<String>> {
    index_names::validate(target)?;
    if index.state == IndexState::Close {
        return Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
        });
    }
    Ok(if index_names::exists(state, target) {
        Some(format!("Shrink failed because {target} already exists"))
    } else if index.number_of_replicas() == 0 && !shrink.force_unsafe {
        Some(
            "Shrink failed because index has no replicas and force_unsafe is not set to true"
                .to_owned(),
        )
    } else {
        state.stream_writing_to(&index.name).map(|stream| {
            format!("Shrink failed because it is the write index of data stream {stream}")
        })
    })
}

fn is_pinned(index: &IndexMetadata, node: &str) -> bool {
    BLOCKS_WRITE.get(&index.settings) && index.settings.text(PIN) == Some(node)
}

/// Counts the shards of which a node has a started copy that is not moving away.
fn shards_on(state: &ClusterState, index: &IndexMetadata, node: &NodeId) -> usize {
    let shards = state.shards(&index.uuid).iter();
    shards
        .filter(|copies| {
            copies.iter().any(|copy| {
                copy.is_started()
                    && copy.node.as_ref() == Some(node)
                    && copy.target_in(copies).is_none()
            })
        })
        .count()
}

/// Returns the node to which the fewest shards have to move, preferring one with room on its disk.
/// It holds a shard already, so the allocation filters allow it.
fn best_node<'a>(state: &'a ClusterState, index: &IndexMetadata) -> Option<&'a NodeId> {
    let holders = state
        .nodes
        .keys()
        .map(|node| (node, shards_on(state, index, node)))
        .filter(|(_, held)| *held > 0);
    let best = holders.min_by_key(|(node, held)| {
        (
            *held < index.shards.len() && state.disks.contains_key(*node),
            Reverse(*held),
        )
    });
    if !index.all_shards_have_started() {
        return None;
    }
    best.map(|(node, _)| node)
}

/// Returns the greatest factor of `shards` that is at most `most`, or 1.
fn greatest_factor(shards: u32, most: f64) -> u32 {
    (1..=shards)
        .rev()
        .find(|factor| shards.is_multiple_of(*factor) && f64::from(*factor) <= most)
        .unwrap_or(1)
}

/// Returns the actions that give the target its aliases, in one step. They come last, so that no
/// alias has an index without documents.
fn alias_actions(
    shrink: &Shrink,
    source: &IndexMetadata,
    target: &IndexMetadata,
) -> Vec<AliasAction> {
    let switched = if shrink.switch_aliases {
        Some(&source.aliases)
    } else {
        None
    };
    let moved = || switched.into_iter().flat_map(|aliases| aliases.iter());
    let mut added: Map<String, Value> = moved()
        .map(|(name, alias)| (name.clone(), alias.to_json()))
        .collect();
    added.extend(shrink.aliases.clone());
    let remove = |name: &String| AliasAction::Remove {
        indices: vec![source.name.clone()],
        aliases: vec![name.clone()],
        must_exist: Some(false),
    };
    let add = |(name, body)| AliasAction::Add {
        indices: vec![target.name.clone()],
        aliases: vec![name],
        body,
    };
    moved()
        .map(|(name, _)| remove(name))
        .chain(added.into_iter().map(add))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_shards_is_rounded_down_to_a_factor() {
        for (shards, most, expected) in [
            (8, 3.0, 2),
            (8, 4.0, 4),
            (7, 6.0, 1),
            (4, 0.4, 1),
            (4, 9.0, 4),
        ] {
            assert_eq!(greatest_factor(shards, most), expected, "{shards} {most}");
        }
    }
}
