//! `indices:admin/rollover`: gives an alias or a data stream a new write index once the present one
//! is old or large enough.

use super::data_streams::backing_index;
use super::{rollover_body, stats};
use crate::Services;
use crate::admin::create_index::{self, NewIndex};
use crate::admin::token_rule;
use crate::admin::vector_format;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{INDEX_HIDDEN, warnings};
use tandem_common::{Context, Error, IndexUuid, Result};
use tandem_mapping::field_types::date_math_names;
use tandem_security::access;
use tandem_state::command::streams::{Rollover, StreamCommand};
use tandem_state::command::{Command, CreateIndex};
use tandem_state::{ClusterState, IndexMetadata, Templates, index_names, resolve};

const ROLLOVER: &str = "indices:admin/rollover";

/// A rollover request.
#[derive(Clone, Debug, Default)]
pub struct RolloverRequest {
    /// The alias or data stream.
    pub target: String,
    /// The name of an alias's new index, which may have date math. Without it, the numeric suffix
    /// of the old name is incremented.
    pub new_index: Option<String>,
    /// `{"conditions": …, "settings": …, "mappings": …, "aliases": …}`, or null. Without conditions
    /// the rollover always happens.
    pub body: Value,
    /// Whether only to report what would happen.
    pub dry_run: bool,
    /// `all`, or a number of copies to wait for (default 1).
    pub wait_for_active_shards: Option<String>,
    /// The index that must still be the write index.
    pub only_from: Option<IndexUuid>,
}

/// The response to a rollover request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RolloverResponse {
    /// The write index at the start.
    pub old_index: String,
    /// The index that replaces it, or would.
    pub new_index: String,
    /// Whether it was replaced.
    pub rolled_over: bool,
    /// As in the request.
    pub dry_run: bool,
    /// Whether enough copies of the new index were active in time.
    pub shards_acknowledged: bool,
    /// Each condition, such as `[max_docs: 1]`, and whether it is met.
    pub conditions: Vec<(String, bool)>,
}

/// Rolls the target over if any condition is met.
///
/// # Errors
/// The target is not an alias or data stream, or has no write index; a block; the new index cannot
/// be created.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    request: RolloverRequest,
) -> Result<RolloverResponse> {
    let RolloverRequest {
        target,
        new_index,
        body,
        dry_run,
        wait_for_active_shards,
        only_from,
    } = request;
    let (conditions, parts) = rollover_body::split(body)?;
    let state = services.cluster.state();
    let old = write_index(&state, &target)?;
    if only_from.is_some_and(|uuid| uuid != old.uuid) {
        return Err(Error::illegal_argument(format!(
            "the write index of [{target}] has changed to [{}] meanwhile",
            old.name
        )));
    }
    resolve::refuse_blocked(&old.name, state.metadata_blocks(&old))?;
    let mut index = match state.data_streams.get(&target) {
        Some(stream) => {
            refuse_for_stream(new_index.as_deref(), &parts)?;
            backing_index(
                &state,
                &target,
                stream.generation.saturating_add(1),
                &stream.timestamp_field,
            )?
        }
        None => {
            let provided_name = new_index.map_or_else(|| next_name(&old), Ok)?;
            successor(services, context, &state, (&target, &provided_name), parts)?
        }
    };
    index_names::refuse_taken(&state, &index.name)?;
    let wanted =
        create_index::parse_active_shards(&state, &index, wait_for_active_shards.as_deref())?;
    let mut response = RolloverResponse {
        old_index: old.name.clone(),
        new_index: index.name.clone(),
        dry_run,
        ..Default::default()
    };
    let mut met_conditions = BTreeMap::new();
    if !conditions.is_empty() {
        let contents = stats::contents(services, context, &state, &old).await;
        let age = Duration::from_millis(
            u64::try_from(clock::wall_millis().saturating_sub(old.creation_date)).unwrap_or(0),
        );
        for condition in &conditions {
            let (name, limit) = condition.shown();
            let is_met = condition.is_met(age, contents);
            response
                .conditions
                .push((format!("[{name}: {limit}]"), is_met));
            if is_met {
                met_conditions.insert(name.to_owned(), limit);
            }
        }
    }
    if dry_run || (!conditions.is_empty() && met_conditions.is_empty()) {
        return Ok(response);
    }
    context.warnings.extend(warnings(&index.settings));
    vector_format::choose(&mut index);
    token_rule::fit_followers(services, context, &mut index).await;
    let uuid = index.uuid.clone();
    let command = StreamCommand::Rollover(Box::new(Rollover {
        target,
        old: old.uuid.clone(),
        index,
        met_conditions,
    }));
    services
        .cluster
        .submit(context, Command::Stream(Box::new(command)))
        .await?;
    let shards_acknowledged = create_index::wait_for_copies(services, context, &uuid, wanted).await;
    Ok(RolloverResponse {
        rolled_over: true,
        shards_acknowledged,
        ..response
    })
}

fn write_index(state: &ClusterState, target: &str) -> Result<Arc<IndexMetadata>> {
    if state.indices.contains_key(target) {
        return Err(Error::illegal_argument(
            "rollover target is a [concrete index] but one of [alias,data_stream] was expected",
        ));
    }
    index_names::write_index(state, target)
        .cloned()
        .map_err(|error| {
            let detail = if matches!(error, Error::IndexNotFound { .. }) {
                "does not exist"
            } else {
                "does not point to a write index"
            };
            Error::illegal_argument(format!(
                "rollover target [{target}] {detail}{}",
                state.leader_note(target)
            ))
        })
}

fn refuse_for_stream(new_index: Option<&str>, parts: &Map<String, Value>) -> Result<()> {
    if new_index.is_some() {
        return Err(Error::illegal_argument(
            "new index name may not be specified when rolling over a data stream",
        ));
    }
    if parts
        .values()
        .any(|part| part.as_object().is_none_or(|part| !part.is_empty()))
    {
        return Err(Error::illegal_argument(
            "aliases, mappings, and index settings may not be specified when rolling over a data stream",
        ));
    }
    Ok(())
}

/// Builds the next index of an alias.
fn successor(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    (alias, provided_name): (&str, &str),
    parts: Map<String, Value>,
) -> Result<CreateIndex> {
    let name = date_math_names(provided_name.to_owned(), clock::wall_millis)?;
    let body = Value::Object(parts);
    let new = NewIndex {
        name: &name,
        provided_name,
        body: &body,
    };
    access::require_index(&services.access, context, &[ROLLOVER], &name)?;
    new.require_aliases(services, context)?;
    let mut index = new.on_templates(state)?;
    refuse_alias_in_templates(&state.templates, &index, alias)?;
    // The rollover command copies the alias from the old index.
    index.aliases.remove(alias);
    Ok(index)
}

/// A template that contains the alias would add it to every index, which leaves the alias without a
/// write index.
fn refuse_alias_in_templates(
    templates: &Templates,
    index: &CreateIndex,
    alias: &str,
) -> Result<()> {
    let Some(name) = templates.giving_alias(&index.name, INDEX_HIDDEN.get(&index.settings), alias)
    else {
        return Ok(());
    };
    Err(Error::illegal_argument(format!(
        "Rollover alias [{alias}] can point to multiple indices, found duplicated alias [[{alias}]] in index template [{name}]"
    )))
}

/// Returns the name of the next index. Date math in the provided name of the old index is
/// preserved.
///
/// # Errors
/// The name does not end in a number.
pub fn next_name(old: &IndexMetadata) -> Result<String> {
    increment_suffix(old.date_math_name().unwrap_or(&old.name))
}

fn increment_suffix(name: &str) -> Result<String> {
    let (inner, end) = name
        .strip_suffix('>')
        .map_or((name, ""), |inner| (inner, ">"));
    let numbered = inner
        .rsplit_once('-')
        .filter(|(_, digits)| digits.bytes().all(|digit| digit.is_ascii_digit()));
    match numbered
        .and_then(|(stem, digits)| Some((stem, digits.parse::<u64>().ok()?.checked_add(1)?)))
    {
        Some((stem, number)) => Ok(format!("{stem}-{number:06}{end}")),
        None => Err(Error::illegal_argument(format!(
            "index name [{name}] does not match pattern '^.*-\\d+$'"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_numeric_suffix_of_a_name_is_incremented() {
        for (name, next) in [
            ("a-1", "a-000002"),
            ("a-b-999999", "a-b-1000000"),
            ("<a-{now/d}-9>", "<a-{now/d}-000010>"),
        ] {
            assert_eq!(increment_suffix(name).unwrap(), next);
        }
        for name in [
            "a",
            "a-",
            "a-+1",
            "a-1b",
            "<a-{now/d}>",
            "a-18446744073709551615",
        ] {
            assert!(increment_suffix(name).is_err(), "{name}");
        }
    }
}
