//! Keeps the scripts, pipelines and templates of the side that does not lead as the other has them.
//!
//! Only what the migration has copied is ever deleted. Only what has changed here since the
//! cut-over is sent back, because the rest may be a translation. Policies would act on both sides,
//! so they move only with the promotion and the rollback (`policies`).

use super::definitions::{self, Found};
use super::kept::is_stored;
use super::phases::{Work, is_refusal};
use super::plan::Item;
use super::step::Step;
use super::survey::Survey;
use super::{definition_commands, priorities, waves};
use crate::push::target::FENCE;
use crate::translate::{Product, Verdict};
use crate::{Connection, Method, encode};
use parking_lot::Mutex;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use tandem_action::admin::{scripts, search_pipelines, template_json, templates};
use tandem_action::{Services, ingest};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, ErrorClass, Result};
use tandem_following::CcrServices;
use tandem_mapping::TIMESTAMP_FIELD;
use tandem_state::command::TemplateKind;
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::migration::{Ledger, Migration, selects};
use tandem_state::{ClusterState, IndexTemplate};
use tandem_tls::sha256;

/// The old cluster does not tell when its definitions change, so they are read once in this many
/// poll intervals.
const POLLS_PER_LISTING: u32 = 30;

/// Each kind with the path below which the old cluster stores it, in an order in which nothing
/// needs what comes later.
const KINDS: [(Kind, &str); 6] = [
    (Kind::Script, "/_scripts"),
    (Kind::IngestPipeline, "/_ingest/pipeline"),
    (Kind::SearchPipeline, "/_search/pipeline"),
    (Kind::ComponentTemplate, "/_component_template"),
    (Kind::IndexTemplate, "/_index_template"),
    (Kind::LegacyTemplate, "/_template"),
];

/// Kinds and names of definitions.
type Names = BTreeSet<(String, String)>;

/// When the definitions of each connection were last taken.
#[derive(Default)]
struct LastTaken(Mutex<BTreeMap<String, Taken>>);

#[derive(Clone)]
struct Taken {
    at: Instant,
    /// The patterns, whether refusals were skipped, and which.
    selection: (Vec<String>, bool, BTreeSet<String>),
    /// The UUIDs of the old indices, each with the names of its aliases.
    indices: Vec<(String, Vec<String>)>,
    problems: Vec<String>,
}

/// The definitions of the old cluster.
struct Listing {
    found: Vec<Found>,
    /// The kinds that it has listed.
    kinds: Vec<Kind>,
    /// Those that it has refused to list.
    refused: Vec<Item>,
}

#[tandem_common::boxed]
async fn list(connection: &Connection, patterns: &[String]) -> Result<Listing> {
    let version = connection.version().await?;
    let has_search_pipelines = version.product == Product::OpenSearch || version.may_be_disguised();
    let mut kinds = KINDS.map(|(kind, _)| kind).to_vec();
    kinds.retain(|kind| {
        !patterns.is_empty() && (*kind != Kind::SearchPipeline || has_search_pipelines)
    });
    let (found, refused) = definitions::list(connection, |name| {
        kinds.iter().any(|kind| kind.name() == name)
    })
    .await?;
    kinds.retain(|kind| refused.iter().all(|item| item.kind != kind.name()));
    Ok(Listing {
        found,
        kinds,
        refused,
    })
}

/// Returns the definitions among these that a migration keeps in step once they are stored. Pure.
pub(super) fn names_of(items: &[Item]) -> Names {
    let is_kept = |item: &&Item| {
        item.verdict != Verdict::Refused && KINDS.iter().any(|(kind, _)| kind.name() == item.kind)
    };
    items
        .iter()
        .filter(is_kept)
        .map(|item| (item.kind.to_owned(), item.name.clone()))
        .collect()
}

/// As [`take`], but not more often than the old cluster can be expected to bear. A change of its
/// indices or aliases may rest on new definitions, so they are taken with it.
#[tandem_common::boxed]
pub(super) async fn take_when_due(
    work: &mut Work<'_>,
    old: &Survey,
    step: Step,
) -> Result<Vec<String>> {
    let services = work.services;
    let alias = work.connection.alias().to_owned();
    let selection = (
        work.migration.definitions.clone(),
        work.migration.skips_refused,
        work.migration.ledger.skipped.clone(),
    );
    let indices: Vec<(String, Vec<String>)> = old
        .values()
        .map(|there| {
            (
                there.target.uuid.clone(),
                there.aliases.keys().cloned().collect(),
            )
        })
        .collect();
    let (last, pause) = (
        services.memory::<LastTaken>().0.lock().get(&alias).cloned(),
        work.connection.poll_interval() * POLLS_PER_LISTING,
    );
    if let Some(last) = last.filter(|last| {
        last.selection == selection && last.indices == indices && clock::now() < last.at + pause
    }) {
        work.submit(step).await?;
        return Ok(last.problems);
    }
    let problems = take(work, step).await?;
    services.memory::<LastTaken>().0.lock().insert(
        alias,
        Taken {
            at: clock::now(),
            selection,
            indices,
            problems: problems.clone(),
        },
    );
    Ok(problems)
}

/// Makes the definitions here as they are in the old cluster, in one command with the rest of
/// `step`. Returns why some are not, unless they are to be skipped.
#[tandem_common::boxed]
pub(super) async fn take(work: &mut Work<'_>, mut step: Step) -> Result<Vec<String>> {
    let version = work.connection.version().await?;
    let listing = list(&work.connection, &work.migration.definitions).await?;
    let is_wanted = |_: &str, name: &str| selects(&work.migration.definitions, name);
    let mut items = definitions::judge_found(
        work.services,
        version,
        listing.found.clone(),
        is_wanted,
        no_policy,
    );
    let state = work.services.cluster.state();
    waves::keep_own_definitions(&state, work.migration, &mut items);
    let here = Definitions::of_cluster(&state);
    let mut gone = gone(&listing, &work.migration.ledger.copied);
    gone.retain(|(kind, name)| can_delete(&here, *kind, name));
    let changed: Vec<&Item> = items
        .iter()
        .filter(|item| item.verdict != Verdict::Refused && !is_stored(&here, item))
        .collect();
    step.definitions = definition_commands::of(&work.context, &state.templates, &gone, &changed);
    work.submit(step).await?;
    // What the step has passed over is tried alone, which tells the reason.
    let services = work.services;
    let context = &work.context;
    let migration = &mut *work.migration;
    delete_gone(services, context, &listing, &mut migration.ledger.copied).await;
    let mut problems: Vec<String> = listing
        .refused
        .iter()
        .chain(&items)
        .filter_map(|item| item.unskipped_refusal(migration))
        .collect();
    let here = Definitions::of_cluster(&services.cluster.state());
    for item in &items {
        if item.verdict == Verdict::Refused {
            continue;
        }
        let stored = if is_stored(&here, item) {
            Ok(())
        } else {
            definitions::put(services, context, item, None).await
        };
        match stored {
            Ok(()) => migration
                .ledger
                .copied
                .extend([(item.kind.to_owned(), item.name.clone())]),
            Err(error) if is_refusal(&error) && migration.skips(&item.subject()) => {}
            Err(error) if is_refusal(&error) => {
                problems.push(format!("{} [{}]: {error}", item.kind, item.name))
            }
            Err(error) => return Err(error),
        }
    }
    let staying = delete_gone(services, context, &listing, &mut migration.ledger.copied).await;
    if !migration.skips_refused {
        problems.extend(staying);
    }
    Ok(problems)
}

fn no_policy(_: &Services, _: &str, body: &Value) -> Result<Value> {
    Ok(body.clone())
}

/// Deletes what the old cluster has deleted, as far as that is possible. A request does so before
/// it copies the definitions.
#[tandem_common::boxed]
pub(super) async fn make_room(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    migration: &Migration,
) -> Result<()> {
    let mut copied = migration.ledger.copied.clone();
    if !copied.is_empty() {
        let connection = Connection::get(services, alias)?.patient();
        let listing = list(&connection, &migration.definitions).await?;
        delete_gone(services, context, &listing, &mut copied).await;
    }
    Ok(())
}

/// Deletes the `copied` definitions that the old cluster no longer has. Returns why some stay.
#[tandem_common::boxed]
async fn delete_gone(
    services: &CcrServices,
    context: &Context,
    listing: &Listing,
    copied: &mut Names,
) -> Vec<String> {
    let here = Definitions::of_cluster(&services.cluster.state());
    let mut problems = Vec::new();
    for (kind, name) in gone(listing, copied) {
        let deleted = if can_delete(&here, kind, &name) {
            delete(services, context, kind, name.clone()).await
        } else {
            Ok(())
        };
        match deleted {
            Ok(()) => _ = copied.remove(&(kind.name().to_owned(), name)),
            Err(error) => problems.push(format!(
                "{} [{name}] was deleted in the old cluster, and stays here: {error}",
                kind.name()
            )),
        }
    }
    problems
}

/// Returns the `copied` definitions that the old cluster no longer has, each before those that it
/// may need. Pure.
fn gone(listing: &Listing, copied: &Names) -> Vec<(Kind, String)> {
    let mut gone = Vec::new();
    for kind in listing.kinds.iter().rev().copied() {
        let is_listed = |name: &String| {
            listing
                .found
                .iter()
                .any(|found| found.0 == kind.name() && found.1 == *name)
        };
        gone.extend(
            copied
                .iter()
                .filter(|(of, name)| of == kind.name() && !is_listed(name))
                .map(|(_, name)| (kind, name.clone())),
        );
    }
    gone
}

/// A deletion takes the name as a pattern. Pure.
fn can_delete(here: &Definitions, kind: Kind, name: &str) -> bool {
    here.get(kind, name).is_some() && !name.contains('*')
}

#[tandem_common::boxed]
async fn delete(services: &CcrServices, context: &Context, kind: Kind, name: String) -> Result<()> {
    let deleted = match kind {
        Kind::Script => scripts::delete(services, context, name).await,
        Kind::IngestPipeline => ingest::delete(services, context, name).await,
        Kind::SearchPipeline => search_pipelines::delete(services, context, name).await,
        Kind::ComponentTemplate => {
            templates::delete(services, context, TemplateKind::Component, &name).await
        }
        Kind::IndexTemplate => {
            templates::delete(services, context, TemplateKind::Composable, &name).await
        }
        Kind::LegacyTemplate => {
            templates::delete(services, context, TemplateKind::Legacy, &name).await
        }
        _ => return Ok(()),
    };
    deleted?;
    Ok(())
}

/// Returns the selected definitions of a kind here, each as the body that stores it. Pure.
fn own(state: &ClusterState, migration: &Migration, kind: Kind) -> BTreeMap<String, Value> {
    fn bodies<T>(all: &BTreeMap<String, T>, body: impl Fn(&T) -> Value) -> BTreeMap<String, Value> {
        all.iter()
            .map(|(name, one)| (name.clone(), body(one)))
            .collect()
    }
    let templates = &state.templates;
    let mut own = match kind {
        Kind::Script => bodies(&*state.scripts, |script| {
            Value::from_iter([("script", serde_json::to_value(script).unwrap_or_default())])
        }),
        Kind::IngestPipeline => bodies(&state.ingest_pipelines, |body| Value::clone(body)),
        Kind::SearchPipeline => bodies(&state.search_pipelines, |body| Value::clone(body)),
        Kind::ComponentTemplate => bodies(&templates.components, |template| {
            template_json::component_json(template)
        }),
        Kind::IndexTemplate => bodies(&templates.composable, |template| composable_body(template)),
        Kind::LegacyTemplate => bodies(&templates.legacy, |template| {
            template_json::legacy_json(template, template.settings.to_flat_json())
        }),
        _ => BTreeMap::new(),
    };
    let is_selected =
        |name: &String| selects(&migration.definitions, name) && !name.starts_with(FENCE);
    let is_part = |name: &String| {
        templates
            .composable
            .iter()
            .any(|(of, template)| is_selected(of) && template.components().contains(name))
    };
    let is_copied = |name: &String| {
        migration
            .ledger
            .copied
            .contains(&(kind.name().to_owned(), name.clone()))
    };
    own.retain(|name, _| {
        is_selected(name) || is_copied(name) || (kind == Kind::ComponentTemplate && is_part(name))
    });
    own
}

fn composable_body(template: &IndexTemplate) -> Value {
    let mut body = template_json::composable_json(template);
    // Elasticsearch has no other timestamp field, and refuses the option.
    if template
        .data_stream
        .as_ref()
        .is_some_and(|stream| stream.timestamp_field == TIMESTAMP_FIELD)
    {
        body["data_stream"] = Value::Object(Map::new());
    }
    body
}

fn digest(body: &Value) -> String {
    sha256(body.to_string().as_bytes())
}

/// Notes the definitions here as those that the old cluster has. Pure.
pub(super) fn note_sent(state: &ClusterState, migration: &mut Migration) {
    let mut digests = BTreeMap::new();
    for (kind, _) in KINDS {
        let of_kind: BTreeMap<String, String> = own(state, migration, kind)
            .into_iter()
            .map(|(name, body)| (name, digest(&body)))
            .collect();
        digests.insert(kind.name().to_owned(), of_kind);
    }
    migration.ledger.digests = Some(digests);
}

/// A definition that has changed here. It has no body if it was deleted.
struct Change {
    kind: Kind,
    name: String,
    path: String,
    body: Option<Value>,
}

impl Change {
    /// Returns what the ledger calls it when it is refused.
    fn subject(&self) -> String {
        format!("{} [{}]", self.kind.name(), self.name)
    }
}

/// Returns the changes in an order in which the old cluster can take them. Pure.
fn changes(state: &ClusterState, migration: &Migration) -> Vec<Change> {
    let mut first = Vec::new();
    let mut stored = Vec::new();
    let mut last = Vec::new();
    let none = BTreeMap::new();
    for (kind, path) in KINDS {
        let own = own(state, migration, kind);
        let sent = migration
            .ledger
            .digests
            .as_ref()
            .and_then(|digests| digests.get(kind.name()))
            .unwrap_or(&none);
        let change = |name: &String, body: Option<Value>| Change {
            kind,
            name: name.clone(),
            path: format!("{path}/{}", encode(name)),
            body,
        };
        let changed = own
            .iter()
            .filter(|(name, body)| sent.get(*name) != Some(&digest(body)));
        stored.extend(changed.map(|(name, body)| change(name, Some(body.clone()))));
        let copied = migration
            .ledger
            .copied
            .iter()
            .filter(|(of, _)| of == kind.name());
        let gone = copied
            .filter(|(_, name)| !own.contains_key(name) && !name.contains('*'))
            .map(|(_, name)| change(name, None));
        // An index template that is gone may have the priority of its successor.
        let deletions: &mut Vec<Change> = if kind == Kind::IndexTemplate {
            &mut first
        } else {
            &mut last
        };
        deletions.extend(gone);
    }
    first
        .into_iter()
        .chain(stored)
        .chain(last.into_iter().rev())
        .collect()
}

/// Returns the index templates that the changes store. Pure.
fn index_templates(changes: &[Change]) -> BTreeMap<String, Value> {
    let templates = changes
        .iter()
        .filter(|change| change.kind == Kind::IndexTemplate);
    templates
        .filter_map(|change| Some((change.name.clone(), change.body.clone()?)))
        .collect()
}

/// Sends the old cluster the definitions that have changed here. What it refuses is noted, and
/// tried again the next time.
#[tandem_common::boxed]
pub(super) async fn send(work: &mut Work<'_>) -> Result<()> {
    let state = work.services.cluster.state();
    if work.migration.ledger.digests.is_none() {
        note_sent(&state, work.migration);
    }
    let changes = changes(&state, work.migration);
    let mut refused = BTreeMap::new();
    let before = work.migration.ledger.clone();
    let mut is_news = false;
    for change in &changes {
        // One that the old cluster keeps refusing would cost two commits in each attempt.
        is_news |= note_intent(&mut work.migration.ledger, change)
            && !before.refused.contains_key(&change.subject());
    }
    if is_news {
        work.commit_now().await?;
    }
    priorities::make_way_there(&work.connection, &index_templates(&changes)).await?;
    for change in changes {
        let method = if change.body.is_some() {
            Method::PUT
        } else {
            Method::DELETE
        };
        match work
            .connection
            .json(method, &change.path, change.body.as_ref())
            .await
        {
            Err(error) if !is_refusal(&error) => return Err(error),
            Err(error) if change.body.is_some() || error.class() != ErrorClass::NotFound => {
                refused.insert(change.subject(), error.to_string());
                withdraw_intent(&mut work.migration.ledger, &before, change);
            }
            _ => note_change(&mut work.migration.ledger, change),
        }
    }
    work.migration.ledger.refused.retain(|subject, _| {
        KINDS
            .iter()
            .all(|(kind, _)| !subject.starts_with(kind.name()))
    });
    work.migration.ledger.refused.extend(refused);
    Ok(())
}

/// Notes a change that the old cluster may take unnoticed. The definition is then sent or deleted
/// the next time, even if the change is undone here. Returns whether that is news.
fn note_intent(ledger: &mut Ledger, Change { kind, name, .. }: &Change) -> bool {
    let was_known = ledger
        .digests
        .get_or_insert_default()
        .entry(kind.name().to_owned())
        .or_default()
        .remove(name)
        .is_some();
    ledger.copied.insert((kind.name().to_owned(), name.clone())) || was_known
}

/// Notes that a refused change has left the definition in the old cluster as it was `before`.
fn withdraw_intent(ledger: &mut Ledger, before: &Ledger, Change { kind, name, .. }: Change) {
    if let Some(known) = before
        .digests
        .as_ref()
        .and_then(|digests| digests.get(kind.name())?.get(&name))
    {
        ledger
            .digests
            .get_or_insert_default()
            .entry(kind.name().to_owned())
            .or_default()
            .insert(name.clone(), known.clone());
    }
    let key = (kind.name().to_owned(), name);
    if !before.copied.contains(&key) {
        ledger.copied.remove(&key);
    }
}

fn note_change(
    ledger: &mut Ledger,
    Change {
        kind, name, body, ..
    }: Change,
) {
    let sent = ledger
        .digests
        .get_or_insert_default()
        .entry(kind.name().to_owned())
        .or_default();
    let key = (kind.name().to_owned(), name.clone());
    if let Some(body) = body {
        sent.insert(name, digest(&body));
        ledger.copied.insert(key);
    } else {
        sent.remove(&name);
        ledger.copied.remove(&key);
    }
}
