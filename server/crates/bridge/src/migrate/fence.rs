//! The fence of the old cluster as a whole: no write creates a selected index there, and it keeps what the fence has replaced.
//!
//! The record is stored before anything that it describes is changed. `action.auto_create_index` does not stop a request that creates an
//! index by name, so such an index is blocked when it is noticed.

use super::phases::{Work, failed, is_lasting};
use super::survey::{self, OldIndex, Survey, Update, counterpart, is_name_pattern};
use crate::Method;
use serde_json::{Map, Value};
use tandem_common::settings::catalogue::BLOCKS_WRITE;
use tandem_common::{Error, Result, pattern};
use tandem_state::ClusterState;
use tandem_state::migration::{FENCE_RECORD, FenceRecord, FencedIndex, FencedNames, Migration, Phase};

const SETTINGS: &str = "/_cluster/settings?flat_settings=true";

fn path(started_millis: i64) -> String {
    format!("/_ingest/pipeline/{FENCE_RECORD}{started_millis}")
}

/// Returns the settings that block writes. Pure.
pub(super) fn write_block() -> Map<String, Value> {
    Map::from_iter([(BLOCKS_WRITE.key.to_owned(), Value::from("true"))])
}

#[tandem_common::boxed]
async fn read(work: &Work<'_>, started_millis: i64) -> Result<Option<FenceRecord>> {
    match work.connection.fetch(&path(started_millis)).await {
        Ok(answer) => Ok(answer.as_object().and_then(|pipelines| pipelines.values().next()).and_then(FenceRecord::from_pipeline)),
        Err(error) if error.status() == 404 => Ok(None),
        Err(error) => Err(error),
    }
}

/// A user who may not read the record has not stored one either.
#[tandem_common::boxed]
async fn read_if_allowed(work: &Work<'_>, started_millis: i64) -> Result<Option<FenceRecord>> {
    read(work, started_millis).await.or_else(|error| if is_lasting(&error) { Ok(None) } else { Err(error) })
}

/// Whether a person has lifted the fence, so that the old cluster takes writes.
#[tandem_common::boxed]
pub(super) async fn is_lifted(work: &Work<'_>) -> Result<bool> {
    is_lifted_of(work, work.migration.started_millis).await
}

/// The same for the migration from this connection that has started at that time.
#[tandem_common::boxed]
pub(super) async fn is_lifted_of(work: &Work<'_>, started_millis: i64) -> Result<bool> {
    Ok(read_if_allowed(work, started_millis).await?.is_some_and(|record| record.is_lifted))
}

/// Returns the selected indices that were created in the old cluster since the cut-over began. Pure.
fn strays<'a>(state: &ClusterState, old: &'a Survey, migration: &Migration) -> Vec<&'a OldIndex> {
    let ledger = &migration.ledger;
    let is_stray = |name: &String, uuid: &String| {
        if migration.indices.contains_key(name) {
            return counterpart(old, migration, name).is_none();
        }
        let is_own = super::deleted::is_noted(ledger, name, uuid) || ledger.creating.contains_key(name);
        !is_own && ledger.left_behind.as_ref().map_or(!migration.skips_refused, |left| left.get(name) != Some(uuid))
    };
    let is_pushed = |there: &OldIndex| state.pushes.values().any(|push| push.target_uuid == there.target.uuid);
    old.iter().filter(|(name, there)| is_stray(name, &there.target.uuid) && !is_pushed(there)).map(|(_, there)| there).collect()
}

/// Brings the record up to date, and fences new names. Returns what a person should know of the fence.
#[tandem_common::boxed]
pub(super) async fn raise(work: &Work<'_>, old: &Survey) -> Result<Vec<String>> {
    let strays = strays(&work.services.cluster.state(), old, work.migration);
    let advice = "this cluster lacks its documents, so reindex them here, and delete it there";
    let mut problems: Vec<String> =
        strays.iter().map(|there| format!("[{}] was created in the old cluster after the cut-over; {advice}", there.name)).collect();
    match try_raise(work, old, &strays).await {
        Err(error) if is_lasting(&error) => problems.push(format!("the fence of the old cluster is not complete: {error}")),
        raised => raised?,
    }
    Ok(problems)
}

#[tandem_common::boxed]
async fn try_raise(work: &Work<'_>, old: &Survey, strays: &[&OldIndex]) -> Result<()> {
    let (connection, migration, stored) = (&work.connection, &*work.migration, read(work, work.migration.started_millis).await?);
    // Only a new cut-over overrules a person.
    if stored.as_ref().is_some_and(|record| record.is_lifted) && migration.phase != Phase::StoppingWrites {
        return Ok(());
    }
    let mut record = FenceRecord { is_lifted: false, ..stored.clone().unwrap_or_default() };
    note_indices(&mut record, old, migration, strays);
    let query = if record.names.is_none() { "&include_defaults=true" } else { "" };
    let settings = connection.fetch(&format!("{SETTINGS}{query}")).await;
    if let (None, Ok(settings)) = (&record.names, &settings) {
        record.names = fenced_names(&migration.patterns, settings);
    }
    if stored.as_ref() != Some(&record) {
        connection.json(Method::PUT, &path(migration.started_millis), Some(&record.to_pipeline())).await?;
    }
    let blocks: Vec<Update> = strays.iter().map(|there| there.lacking(&write_block())).collect();
    survey::put_settings(connection, blocks).await?;
    let settings = settings?;
    match &record.names {
        Some(names) if *names.value_in(&settings) == names.former => {
            connection.json(Method::PUT, SETTINGS, Some(&names.update(names.rule.as_str().into()))).await.map(drop)
        }
        Some(names) if *names.value_in(&settings) != names.rule.as_str() => {
            Err(Error::illegal_argument(format!("[{}] was changed there; set it to [{}]", FencedNames::KEY, names.rule)))
        }
        _ => Ok(()),
    }
}

/// Adds an index to the record before it is fenced, or, with an empty UUID, before it is created. What the record has of it stays.
#[tandem_common::boxed]
pub(super) async fn note_ahead(work: &Work<'_>, name: &str, mut fenced: FencedIndex) -> Result<()> {
    let mut record = read_if_allowed(work, work.migration.started_millis).await?.unwrap_or_default();
    if record.is_lifted {
        return Err(failed("the fence was lifted in the old cluster".to_owned()));
    }
    let earlier = record.indices.remove(name).filter(|earlier| earlier.uuid == fenced.uuid);
    fenced.settings.extend(earlier.map(|earlier| earlier.settings).unwrap_or_default());
    record.indices.insert(name.to_owned(), fenced);
    match work.connection.json(Method::PUT, &path(work.migration.started_millis), Some(&record.to_pipeline())).await {
        // `raise` reports a refusal.
        Err(error) if !is_lasting(&error) => Err(error),
        _ => Ok(()),
    }
}

fn note_indices(record: &mut FenceRecord, old: &Survey, migration: &Migration, strays: &[&OldIndex]) {
    record.indices.retain(|name, fenced| {
        migration.ledger.creating.contains_key(name) || old.values().any(|there| there.name == *name && there.target.uuid == fenced.uuid)
    });
    for (name, noted) in &migration.indices {
        if let Some(there) = counterpart(old, migration, name) {
            let fenced = FencedIndex { uuid: there.target.uuid.clone(), settings: noted.former_settings.clone() };
            record.indices.insert(there.name.clone(), fenced);
        }
    }
    for there in strays {
        let settings = Map::from_iter([(BLOCKS_WRITE.key.to_owned(), there.target.settings[BLOCKS_WRITE.key].clone())]);
        record.indices.entry(there.name.clone()).or_insert_with(|| FencedIndex { uuid: there.target.uuid.clone(), settings });
    }
}

/// Returns the fence for a cluster with these settings; `None` if no write creates an index there anyway. Pure.
fn fenced_names(patterns: &[String], settings: &Value) -> Option<FencedNames> {
    let scope = if settings["transient"][FencedNames::KEY].is_null() { "persistent" } else { "transient" };
    let in_force = [scope, "defaults"].into_iter().find_map(|scope| settings[scope][FencedNames::KEY].as_str()).unwrap_or("true");
    Some(FencedNames { scope: scope.to_owned(), rule: rule(patterns, in_force)?, former: settings[scope][FencedNames::KEY].clone() })
}

/// Returns a pattern, and its form for date math: OpenSearch matches `<logs-{now/d}>` before it resolves it. Pure.
fn with_date_math(pattern: &str) -> [String; 2] {
    [pattern.to_owned(), format!("<{pattern}>")]
}

/// Returns an `action.auto_create_index` that refuses the selected names, and allows no name that `former` refuses. Its first pattern that
/// matches decides. Pure.
fn rule(patterns: &[String], former: &str) -> Option<String> {
    let former: Vec<&str> = match former {
        "false" => return None,
        "true" => vec!["+*"],
        list => list.split(',').map(str::trim).filter(|one| !one.is_empty()).collect(),
    };
    let as_before = |exempt: String| {
        let mut rules = Vec::new();
        for one in &former {
            let (sign, bare) = (if one.starts_with('-') { '-' } else { '+' }, one.trim_start_matches(['-', '+']));
            if pattern::matches(bare, &exempt) {
                rules.push(format!("{sign}{exempt}"));
                break;
            }
            rules.extend(pattern::matches(&exempt, bare).then(|| format!("{sign}{bare}")));
        }
        rules
    };
    let excluded = patterns.iter().filter_map(|one| one.strip_prefix('-')).filter(|one| is_name_pattern(one));
    let mut rules: Vec<String> = excluded.flat_map(with_date_math).flat_map(as_before).collect();
    let (dotted, others): (Vec<&String>, Vec<&String>) =
        patterns.iter().filter(|one| is_name_pattern(one)).partition(|one| one.starts_with('.'));
    rules.extend(dotted.iter().flat_map(|one| with_date_math(one)).map(|one| format!("-{one}")));
    if others.iter().any(|one| one.starts_with('*')) {
        rules.extend(with_date_math(".*").into_iter().flat_map(as_before));
    }
    rules.extend(others.iter().flat_map(|one| with_date_math(one)).map(|one| format!("-{one}")));
    rules.extend(former.iter().map(|one| (*one).to_owned()));
    Some(rules.join(","))
}

/// Gives the old cluster back all that the fence and the blocks have replaced, and deletes the record.
#[tandem_common::boxed]
pub(super) async fn lift(work: &Work<'_>, old: &Survey) -> Result<()> {
    let (connection, migration, record) = (&work.connection, &*work.migration, read_if_allowed(work, work.migration.started_millis).await?);
    let mut updates = Vec::new();
    for (name, there) in old {
        // A write would bring all its deleted documents back.
        if super::only_blocked::mark_of(&migration.ledger, name).is_some_and(|mark| mark.uuid == there.target.uuid) {
            continue;
        }
        let noted = counterpart(old, migration, name).and(migration.indices.get(name)).map(|noted| &noted.former_settings);
        let recorded = record.as_ref().and_then(|record| record.indices.get(&there.name)).filter(|fenced| fenced.uuid == there.target.uuid);
        let former = noted.filter(|former| !former.is_empty()).or(recorded.map(|fenced| &fenced.settings));
        updates.extend(former.map(|former| there.lacking(former)));
    }
    survey::put_settings(connection, updates).await?;
    super::creating::let_templates_rule(work).await?;
    let Some(record) = record else { return Ok(()) };
    if let Some(names) = &record.names {
        let settings = connection.fetch(SETTINGS).await?;
        if *names.value_in(&settings) == names.rule.as_str() {
            connection.json(Method::PUT, SETTINGS, Some(&names.update(names.former.clone()))).await?;
        }
    }
    // A record that stays describes the settings as they are.
    match connection.json(Method::DELETE, &path(migration.started_millis), None).await {
        Err(error) if !is_lasting(&error) => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rule_refuses_the_selected_names_and_leaves_the_others_as_they_were() {
        for (patterns, former, expected) in [
            (&["logs-*", "a"][..], "true", Some("-logs-*,-<logs-*>,-a,-<a>,+*")),
            (&["*", "-old*", ".mine"][..], "true", Some("+old*,+<old*>,-.mine,-<.mine>,+.*,+<.*>,-*,-<*>,+*")),
            (&["*", "-old*"][..], ".watches,+old-1,-*", Some("+old-1,-old*,-<old*>,+.watches,-.*,-<.*>,-*,-<*>,.watches,+old-1,-*")),
            (&["*"][..], "false", None),
        ] {
            let patterns: Vec<String> = patterns.iter().map(|one| (*one).to_owned()).collect();
            assert_eq!(rule(&patterns, former).as_deref(), expected, "{patterns:?} over {former}");
        }
    }

    #[test]
    fn a_name_with_date_math_is_fenced_as_the_name_that_it_stands_for() {
        for (patterns, name, is_allowed) in [
            (&["logs-*"][..], "<logs-{now/d}>", false),
            (&["logs-*"][..], "<other-{now/d}>", true),
            (&["*-prod"][..], "<{now/d}-prod>", false),
            (&["a"][..], "<a>", false),
            (&["a"][..], "<a-{now/d}>", true),
            (&["*", "-old*"][..], "<old-{now/d}>", true),
            (&["*"][..], "<.history-{now/d}>", true),
        ] {
            let patterns: Vec<String> = patterns.iter().map(|one| (*one).to_owned()).collect();
            let rules = rule(&patterns, "true").unwrap_or_default();
            let first = rules.split(',').find(|one| pattern::matches(one.trim_start_matches(['-', '+']), name));
            assert_eq!(first.map(|one| one.starts_with('+')), Some(is_allowed), "{name} under {rules}");
        }
    }
}
