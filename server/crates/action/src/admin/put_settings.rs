//! `indices:admin/settings/update`.

use super::Acknowledged;
use super::publish::publish;
use crate::Services;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, BLOCKS_METADATA, BLOCKS_READ_ONLY, BLOCKS_READ_ONLY_ALLOW_DELETE,
    BLOCKS_WRITE, INDEX_ANALYSIS, INDEX_SIMILARITY, NUMBER_OF_REPLICAS, READ_CONSISTENCY, RULES_OF,
    SYNCHRONOUS_FOLLOWERS, scope_of, warnings,
};
use tandem_common::settings::{SettingScope, SettingValue};
use tandem_common::{Context, Error, Result, Settings, feature_level, pattern};
use tandem_mapping::{Mapping, MappingRules};
use tandem_security::access;
use tandem_state::command::{Command, UpdateIndexSettings};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState, settings};

/// Updates the settings of every matching index. For callers that do not change the synchronous
/// followers.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    body: Value,
    preserve_existing: bool,
) -> Result<Acknowledged> {
    commit(
        services,
        context,
        check(services, context, &indices, &body, preserve_existing)?,
    )
    .await
}

/// Checks an update of the settings of every matching index, and returns its command. `body` is the
/// request body; the `settings` wrapper and the `index.` prefix are optional.
///
/// # Errors
/// No such index; a block; unknown, static or final settings; bad values.
pub fn check(
    services: &Services,
    context: &Context,
    indices: &IndexNames,
    body: &Value,
    preserve_existing: bool,
) -> Result<UpdateIndexSettings> {
    let inner = match body {
        Value::Object(fields) if fields.len() == 1 => fields
            .get("settings")
            .filter(|inner| inner.is_object())
            .unwrap_or(body),
        Value::Array(_) => &Value::Null,
        _ => body,
    };
    let changes = Settings::from_json(inner)?.with_index_prefix();
    if changes.is_empty() {
        return Err(Error::invalid_request("no settings to update"));
    }
    let state = services.cluster.state();
    let found = resolve::indices(&state, indices, Purpose::Metadata)?;
    let changes = spell_out_removals(&changes, &found);
    let open = found.iter().filter(|index| index.state == IndexState::Open);
    let names: Vec<String> = open
        .map(|index| format!("[{}/{}]", index.name, index.uuid))
        .collect();
    let open = (!names.is_empty()).then(|| format!("[{}]", names.join(", ")));
    let first = found.first().map_or("index", |index| index.name.as_str());
    settings::check_update(&changes, open.as_deref(), first)?;
    if changes_inherited_rules(&changes, &found) {
        if !access::is_unlimited(&services.access, context) {
            let detail = format!("only an administrator may change [{RULES_OF}]");
            return Err(Error::named(
                "security_exception",
                403,
                format!("no permissions for [{}]: {detail}", context.action.0),
            ));
        }
        state.require_feature_level(feature_level::INHERITED_RULES, &format!("[{RULES_OF}]"))?;
    }
    found
        .iter()
        .try_for_each(|index| settings::check_time_bounds(&changes, Some(&index.settings)))?;
    if changes
        .iter()
        .any(|(key, _)| [NUMBER_OF_REPLICAS.key, AUTO_EXPAND_REPLICAS.key].contains(&key))
    {
        for index in &found {
            let mut settings = Settings::clone(&index.settings);
            settings.apply(&changes);
            super::awareness_balance::check(&state.effective_settings(), &settings)?;
        }
    }
    resolve::refuse_read_only(&state)?;
    let lifts = lifts_blocks(&changes);
    if !lifts {
        for index in &found {
            resolve::refuse_blocked(&index.name, state.metadata_blocks(index))?;
        }
    }
    if changes.iter().any(|(key, _)| {
        key.starts_with(INDEX_ANALYSIS.prefix()) || key.starts_with(INDEX_SIMILARITY.prefix())
    }) {
        for index in &found {
            check_analysis(index, &changes, preserve_existing)?;
        }
    }
    if !preserve_existing
        && changes
            .iter()
            .any(|(key, _)| [BLOCKS_WRITE.key, BLOCKS_READ_ONLY.key].contains(&key))
    {
        for index in &found {
            check_source_stays_blocked(&state, index, &changes)?;
        }
    }
    context.warnings.extend(warnings(&changes));
    Ok(UpdateIndexSettings {
        uuids: found.iter().map(|index| index.uuid.clone()).collect(),
        changes,
        preserve_existing,
        release: None,
    })
}

/// Whether the changes give an index other sources of document and field rules. Tools send back the
/// settings that they have read.
fn changes_inherited_rules(changes: &Settings, indices: &[Arc<IndexMetadata>]) -> bool {
    // `get` would pass over a `null`.
    let Some((_, value)) = changes.iter().find(|(key, _)| *key == RULES_OF.key) else {
        return false;
    };
    indices.iter().any(|index| {
        index
            .settings
            .get(RULES_OF.key)
            .unwrap_or(&SettingValue::Null)
            != value
    })
}

/// Refuses to open the source of an unfinished resize for writes, since only some shards of the
/// target would get them.
fn check_source_stays_blocked(
    state: &ClusterState,
    index: &IndexMetadata,
    changes: &Settings,
) -> Result<()> {
    let Some(target) = state.unfinished_resize_of(&index.uuid) else {
        return Ok(());
    };
    let mut settings = Settings::clone(&index.settings);
    settings.apply(changes);
    if BLOCKS_WRITE.get(&settings) || BLOCKS_READ_ONLY.get(&settings) {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "index [{}] cannot take writes while it is being resized to [{}]; wait until that has started, or delete it",
        index.name, target.name
    )))
}

/// Replaces each pattern that is set to `null` with the dynamic settings that it matches, and drops
/// the removals of archived settings. No pattern lifts the rules of a copy.
fn spell_out_removals(changes: &Settings, indices: &[Arc<IndexMetadata>]) -> Settings {
    let is_archived = |key: &str| {
        key.strip_prefix("index.")
            .is_some_and(|rest| rest.starts_with(settings::ARCHIVED))
    };
    let (removals, others): (Vec<_>, Vec<_>) = changes.iter().partition(|(key, value)| {
        **value == SettingValue::Null
            && scope_of(key).is_none()
            && (key.ends_with('*') || is_archived(key))
    });
    let searched = if removals.is_empty() { &[] } else { indices };
    let present = searched
        .iter()
        .flat_map(|index| index.settings.iter())
        .map(|(key, _)| key);
    let removed = present.filter(|key| {
        removals
            .iter()
            .any(|(wanted, _)| pattern::matches(wanted, key))
            && scope_of(key) == Some(SettingScope::IndexDynamic)
    });
    let removed = removed
        .filter(|key| *key != RULES_OF.key)
        .map(|key| (key.to_owned(), SettingValue::Null));
    removed
        .chain(
            others
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value.clone())),
        )
        .collect()
}

/// Commits an update that has passed [`check`].
///
/// # Errors
/// The cluster manager refuses it, or cannot be reached.
#[tandem_common::boxed]
pub async fn commit(
    services: &Services,
    context: &Context,
    update: UpdateIndexSettings,
) -> Result<Acknowledged> {
    let state = services.cluster.state();
    let rules: BTreeSet<_> = update
        .uuids
        .iter()
        .filter_map(|uuid| Some(state.index_by_uuid(uuid)?.mapping.token_rule()))
        .collect();
    for rule in rules {
        super::dictionaries::check(services, context, &update.changes, &Value::Null, rule).await?;
    }
    // Some changes must reach every node before the next request. Primaries check the write blocks
    // too, so they must know that one was lifted. Likewise, every node must know that it now has to
    // wait for followers.
    let is_for_all_nodes = update.changes.has_below("index.blocks")
        || update.changes.iter().any(|(key, _)| {
            [
                SYNCHRONOUS_FOLLOWERS.key,
                READ_CONSISTENCY.key,
                RULES_OF.key,
            ]
            .contains(&key)
        });
    if is_for_all_nodes {
        return publish(services, context, Command::UpdateIndexSettings(update)).await;
    }
    services
        .cluster
        .submit(context, Command::UpdateIndexSettings(update))
        .await?;
    Ok(Acknowledged { acknowledged: true })
}

/// Rejects changes that make an analyzer invalid or remove one that the mapping uses, because the
/// index could then not be opened.
fn check_analysis(
    index: &IndexMetadata,
    changes: &Settings,
    preserve_existing: bool,
) -> Result<()> {
    let (base, over) = if preserve_existing {
        (changes, &*index.settings)
    } else {
        (&*index.settings, changes)
    };
    let mut changed = base.clone();
    changed.apply(over);
    AnalyzerRegistry::new(&changed)?;
    Mapping::parse(
        &index.mapping.to_json(),
        &MappingRules::from_settings(&changed),
    )?;
    Ok(())
}

/// Whether the update only sets or clears one of the blocks that forbid settings updates. Such an
/// update must bypass those blocks.
fn lifts_blocks(changes: &Settings) -> bool {
    let blocks = [
        BLOCKS_METADATA.key,
        BLOCKS_READ_ONLY.key,
        BLOCKS_READ_ONLY_ALLOW_DELETE.key,
    ];
    changes.len() == 1 && changes.iter().all(|(key, _)| blocks.contains(&key))
}
