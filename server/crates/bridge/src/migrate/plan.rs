//! The plan of a migration: a verdict on every index and definition, with all its reasons.

use super::left_behind::LeftBehind;
use super::peculiar::NO_WAY_BACK;
use super::{cluster_settings, dashboards, definitions, inventory, waves};
use crate::Connection;
use crate::translate::{Note, Product, Verdict, refusals, verdict_of};
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_action::Services;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_state::migration::{Migration, selects, selects_index};

/// Validates a lifecycle policy, given its id, and returns it as it would be stored. Policies are
/// read by a crate above this one.
pub type PolicyCheck = fn(&Services, &str, &Value) -> Result<Value>;

/// The plugins that decide what a user sees.
const SECURITY_PLUGINS: [&str; 4] = [
    "opensearch-security",
    "opendistro_security",
    "opendistro-security",
    "search-guard",
];

/// What a migration moves.
#[derive(Clone, Debug)]
pub struct Selection {
    /// Names and patterns of indices and data streams. One that begins with `-` excludes.
    pub indices: Vec<String>,
    /// The same for templates, pipelines, scripts and policies.
    pub definitions: Vec<String>,
    /// Whether what is refused is left behind, instead of stopping the migration.
    pub skips_refused: bool,
    /// Whether indices are moved even if their `_source` is filtered.
    pub accepts_filtered_source: bool,
}

impl Selection {
    pub(super) fn of(migration: &Migration) -> Self {
        Self {
            indices: migration.patterns.clone(),
            definitions: migration.definitions.clone(),
            skips_refused: migration.skips_refused,
            accepts_filtered_source: migration.accepts_filtered_source,
        }
    }

    /// Returns what a request for this selection moves: without what earlier waves have moved, and
    /// with the objects of Dashboards.
    #[tandem_common::boxed]
    pub(super) async fn completed(&self, services: &CcrServices, alias: &str) -> Result<Selection> {
        let connection = Connection::get(services, alias)?.patient();
        let state = services.cluster.state();
        let mut selection = self.clone();
        if let Some(last) = state.migrations.get(alias) {
            waves::exclude_moved(&state, last, &mut selection.indices);
        }
        let added = dashboards::patterns(services, &connection, &selection.indices).await?;
        selection.indices.extend(added);
        Ok(selection)
    }
}

/// An index or a definition of the old cluster.
#[derive(Clone, Debug)]
pub struct Item {
    /// Such as `index` or `ingest_pipeline`.
    pub kind: &'static str,
    /// Its name.
    pub name: String,
    /// What becomes of it.
    pub verdict: Verdict,
    /// The documents of an index.
    pub documents: Option<u64>,
    /// The size of its primaries in the old cluster.
    pub size_in_bytes: Option<u64>,
    /// Every difference.
    pub notes: Vec<Note>,
    /// The definition as this cluster takes it.
    pub(super) body: Value,
    /// The UUID of an index in the old cluster.
    pub(super) uuid: String,
}

impl Item {
    pub(super) const INDEX: &str = "index";

    pub(super) fn new(kind: &'static str, name: &str, notes: Vec<Note>, body: Value) -> Self {
        Self {
            kind,
            name: name.to_owned(),
            verdict: verdict_of(&notes),
            documents: None,
            size_in_bytes: None,
            notes,
            body,
            uuid: String::new(),
        }
    }

    /// Names the item with every reason for its refusal.
    pub(super) fn refusal(&self) -> Option<String> {
        let reasons = refusals(&self.notes);
        (!reasons.is_empty())
            .then(|| format!("{} [{}]: {}", self.kind, self.name, reasons.join(", ")))
    }

    /// Returns what the ledger calls it when it is skipped.
    pub(super) fn subject(&self) -> String {
        if self.kind == Self::INDEX {
            Self::subject_of_index(&self.name, &self.uuid)
        } else {
            format!("{} [{}]", self.kind, self.name)
        }
    }

    /// The same for an old index. Nobody has agreed to go on without the next one of its name.
    pub(super) fn subject_of_index(name: &str, uuid: &str) -> String {
        format!("{name}/{uuid}")
    }

    /// Returns its refusal, unless the last start has skipped it. An index that was accepted since
    /// is not skipped either.
    pub(super) fn unskipped_refusal(&self, migration: &Migration) -> Option<String> {
        let refusal = self.refusal()?;
        let is_accepted = self.kind == Self::INDEX && migration.indices.contains_key(&self.name);
        let is_skipped = migration.skips(&self.subject()) && !is_accepted;
        let advice = if migration.skips_refused {
            " (the last start has not skipped it; repeat that to go on without it)"
        } else {
            ""
        };
        (!is_skipped).then(|| format!("{refusal}{advice}"))
    }
}

/// What a migration would do.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The product and the release of the old cluster.
    pub server: String,
    /// The indices, the cluster settings, and then the definitions in the order in which they are
    /// stored.
    pub items: Vec<Item>,
    /// What has no item, and stays in the old cluster. A cut-over does not look for it.
    pub left_behind: Vec<LeftBehind>,
    /// What cannot go back, is not moved, or cannot be seen from here.
    pub warnings: Vec<String>,
}

impl Plan {
    pub(super) fn accepted_indices(&self) -> impl Iterator<Item = &String> {
        self.items
            .iter()
            .filter(|item| item.kind == Item::INDEX && item.verdict != Verdict::Refused)
            .map(|item| &item.name)
    }

    /// Refuses each exact name that selects no index. One that the `last` start had may have been
    /// deleted since.
    pub(super) fn refuse_missing(&mut self, selection: &Selection, last: Option<&Migration>) {
        for name in selection.indices.iter().filter(|name| {
            !name.contains('*') && !name.starts_with('-') && selects(&selection.indices, name)
        }) {
            let is_found = |item: &Item| {
                item.kind == Item::INDEX && selects_index(std::slice::from_ref(name), &item.name)
            };
            if !self.items.iter().any(is_found)
                && last.is_none_or(|last| !last.patterns.contains(name))
            {
                let reason = "the old cluster has no index or data stream of this name to move";
                let note = Note {
                    verdict: Verdict::Refused,
                    subject: "name".into(),
                    reason: reason.into(),
                };
                self.items
                    .insert(0, Item::new(Item::INDEX, name, vec![note], Value::Null));
            }
        }
    }

    pub(super) fn refused_subjects(&self) -> BTreeSet<String> {
        self.items
            .iter()
            .filter(|item| item.verdict == Verdict::Refused)
            .map(Item::subject)
            .collect()
    }

    pub(super) fn require_accepted(&self, selection: &Selection) -> Result<()> {
        let reasons: Vec<String> = self.items.iter().filter_map(Item::refusal).collect();
        if reasons.is_empty() || selection.skips_refused {
            Ok(())
        } else {
            Err(Error::Validation { reasons })
        }
    }

    /// Fails if anything is refused that the last start has not skipped.
    pub(super) fn require_movable(&self, migration: &Migration) -> Result<()> {
        let reasons: Vec<String> = self
            .items
            .iter()
            .filter_map(|item| item.unskipped_refusal(migration))
            .collect();
        if reasons.is_empty() {
            Ok(())
        } else {
            Err(Error::Validation { reasons })
        }
    }
}

#[tandem_common::boxed]
pub(super) async fn make(
    services: &CcrServices,
    alias: &str,
    selection: &Selection,
    check: PolicyCheck,
) -> Result<Plan> {
    let connection = &Connection::guarded(services, alias)?.patient();
    connection.verify().await?;
    let server = connection.version().await?.to_string();
    let mut items = Vec::new();
    for listed in inventory::list(services, connection, &selection.indices)
        .await?
        .values()
    {
        items.push(
            inventory::judge(
                services,
                connection,
                selection.accepts_filtered_source,
                listed,
            )
            .await?,
        );
    }
    // Settings that cannot be read are named among what stays behind.
    let settings = cluster_settings::read(connection).await.unwrap_or_default();
    let state = services.cluster.state();
    items.extend(cluster_settings::items(
        &state,
        settings,
        &selection.definitions,
    ));
    items.extend(definitions::judge(services, connection, &selection.definitions, check).await?);
    let mut all: Vec<String> = items.iter().filter_map(without_way_back).collect();
    if let Some(last) = state.migrations.get(alias) {
        waves::keep_own_definitions(&state, last, &mut items);
        all.extend(waves::warnings(last, &selection.indices));
    }
    all.extend(warnings(connection).await);
    Ok(Plan {
        server,
        items,
        left_behind: Vec::new(),
        warnings: all,
    })
}

fn without_way_back(item: &Item) -> Option<String> {
    let note = item.notes.iter().find(|note| note.subject == NO_WAY_BACK)?;
    Some(format!(
        "A rollback is impossible once [{}] has taken a write here: {}. Move it in a wave of its own.",
        item.name, note.reason
    ))
}

async fn warnings(connection: &Connection) -> Vec<String> {
    let rows = connection
        .fetch("/_cat/plugins?format=json&h=component")
        .await
        .unwrap_or_default();
    let plugins: BTreeSet<&str> = rows
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|row| row["component"].as_str())
        .collect();
    let mut warnings = Vec::new();
    if !plugins.is_empty() {
        let names: Vec<&str> = plugins.iter().copied().collect();
        warnings.push(format!(
            "Plugins and their own data are not moved: {}.",
            names.join(", ")
        ));
    }
    let has_plugin = plugins.iter().any(|name| {
        SECURITY_PLUGINS
            .iter()
            .any(|security| name.starts_with(security))
    });
    if has_plugin || connection.fetch("/_security/_authenticate").await.is_ok() {
        warnings.push("Users and roles are not moved.".to_owned());
        warnings.push(
            "A field that a role masks for the connection's user is copied as it is shown."
                .to_owned(),
        );
    }
    if connection
        .version()
        .await
        .is_ok_and(|version| version.product == Product::Elasticsearch)
    {
        warnings.push("Elasticsearch's own clients refuse other servers from 7.14 on; use those of OpenSearch.".to_owned());
    }
    warnings
}
