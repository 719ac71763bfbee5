//! `cluster:admin/snapshot/restore`: restores indices and the global state from a snapshot.

use super::restore_plan::{Selected, select, settings_of};
use super::{completion, encryption, restrictions, submit, with_time};
use crate::Services;
use crate::admin::create_index::check_version;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::ids::random_text_id;
use tandem_common::settings::catalogue::{
    INDEX_UUID, RESTORE_CHECKS_TARGETS, USERS_MAY_RESTORE, warnings,
};
use tandem_common::{
    Context, Error, HistoryId, IndexUuid, PrimaryTerm, Result, Settings, blocking, feature_level,
};
use tandem_index::schema::ShardSchema;
use tandem_mapping::{Mapping, MappingRules};
use tandem_repository::layout::{IndexRecord, Manifest};
use tandem_script::renaming::Renaming;
use tandem_security::access;
use tandem_state::archive::KeyText;
use tandem_state::command::snapshots::{SnapshotCommand, StartRestore};
use tandem_state::resolve::{self, IndexNames};
use tandem_state::snapshots::{Outcome, ShardOutcome, SnapshotSource};
use tandem_state::{
    ClusterState, IndexMetadata, IndexOrigin, IndexState, ShardMetadata, index_names,
};

/// The permissions that the user needs on each restored index.
const TARGET_ACTIONS: [&str; 2] = ["indices:admin/create", "indices:data/write/index"];
/// How many names a warning lists. It is a header, whose size proxies limit.
const WARNED_NAMES_MAX: usize = 10;

/// A request to restore a snapshot.
#[derive(Clone, Debug, Default)]
pub struct RestoreRequest {
    /// The repository.
    pub repository: String,
    /// The name of the snapshot.
    pub snapshot: String,
    /// The indices and data streams in the snapshot.
    pub indices: IndexNames,
    /// A regular expression and its replacement, for the names of indices and data streams.
    pub rename: Option<(String, String)>,
    /// The same for aliases.
    pub rename_aliases: Option<(String, String)>,
    /// Settings that replace those in the snapshot.
    pub index_settings: Settings,
    /// Keys and patterns of settings that are not restored.
    pub ignore_index_settings: Vec<String>,
    /// Whether aliases are restored.
    pub include_aliases: bool,
    /// Whether a restored index stops being the write index of its aliases.
    pub strips_write_index: bool,
    /// Whether the global state is restored.
    pub include_global_state: bool,
    /// Whether shards that the snapshot lacks may start empty.
    pub partial: bool,
    /// Whether to respond only when the primaries have started.
    pub wait_for_completion: bool,
    /// The key of an encrypted snapshot. The default is that of this cluster's archive.
    pub key: Option<KeyText>,
}

/// How a restore ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoreInfo {
    /// The restored indices, under their new names.
    pub indices: Vec<String>,
    /// The number of their shards.
    pub shards: u32,
    /// How many were not restored.
    pub failed_shards: u32,
    /// Why closed indices have come back instead of being replaced.
    pub reason: Option<String>,
}

/// A restore that is checked and has changed nothing yet.
pub struct PreparedRestore {
    command: StartRestore,
    wait_for_completion: bool,
}

/// Reads the snapshot and checks the request.
///
/// # Errors
/// `snapshot_restore_exception`; no such repository or index; a bad name or setting;
/// `security_exception`.
#[tandem_common::boxed]
pub async fn prepare(
    services: &Services,
    context: &Context,
    request: RestoreRequest,
) -> Result<PreparedRestore> {
    check_user(services, context, &request)?;
    let state = services.cluster.read_index(context).await?;
    resolve::refuse_read_only(&state)?;
    let repository = services
        .repositories
        .get(&state, &request.repository)
        .await?;
    let manifest = find(&state, &repository.snapshots().await?, &request)?;
    let key = encryption::key_for_reading(&state, &manifest.header, request.key.as_ref())?;
    let plan = Plan::new(&request, &manifest)?;
    let targets = plan.targets()?;
    if RESTORE_CHECKS_TARGETS.get(&services.settings) {
        targets.keys().try_for_each(|name| {
            access::require_index(&services.access, context, &TARGET_ACTIONS, name)
        })?;
    }
    for (name, selected) in &targets {
        // Under another name, the saved objects of a tenant would be open to whoever has that name.
        access::refuse_private(
            &services.access,
            context,
            "indices:data/read/search",
            &selected.name,
        )?;
        access::refuse_private(&services.access, context, "indices:data/write/index", name)?;
    }
    targets
        .keys()
        .try_for_each(|name| refuse_unkept(&state, name))?;
    context.warnings.extend(warnings(&request.index_settings));
    let mut indices = Vec::new();
    let mut compared = Vec::new();
    for (name, selected) in &targets {
        let record: IndexRecord = repository
            .require(&manifest.indices[&selected.name].record)
            .await?;
        let aliases = record.aliases.clone();
        let mut index = plan.index(name, selected, record)?;
        let is_in_place = *name == selected.name && state.indices.contains_key(name);
        if !is_in_place {
            restrictions::keep(&state, &selected.name, aliases.keys(), &mut index);
        } else if request.include_aliases {
            restrictions::keep(&state, name, [], &mut index);
        }
        // An index that is restored in place keeps its present aliases.
        if !is_in_place {
            compared.push((
                Arc::new(IndexMetadata {
                    name: selected.name.clone(),
                    aliases,
                    ..index.clone()
                }),
                index.clone(),
            ));
        }
        // The shards must open. A field that the index kept without indexing it does not make its
        // backup useless.
        let mapping = Arc::clone(&index.mapping);
        blocking::run(move || ShardSchema::check(&mapping, &mapping)).await?;
        indices.push(index);
    }
    if !request.strips_write_index {
        state.keep_moved_write_aliases(&mut indices);
    }
    if RESTORE_CHECKS_TARGETS.get(&services.settings) {
        indices
            .iter()
            .try_for_each(|index| check_other_names(services, context, &state, index))?;
    }
    let mut aliases = indices.iter().flat_map(|index| index.aliases.keys());
    aliases.try_for_each(|alias| {
        access::refuse_private(&services.access, context, "indices:admin/aliases", alias)
    })?;
    let global_state = match request.include_global_state && manifest.header.include_global_state {
        true => {
            let stored =
                encryption::read_global_state(&repository, &manifest.header, key.as_ref()).await?;
            Some(
                stored.keeping_peers_of(
                    &*services
                        .cluster
                        .read_index(&with_time(context, context.timeout))
                        .await?,
                ),
            )
        }
        false => None,
    };
    let lifted = restrictions::lifted(services, context, compared, WARNED_NAMES_MAX).await?;
    context.warnings.extend(lifted);
    let command = StartRestore {
        id: plan.id.clone(),
        repository: request.repository.clone(),
        snapshot: request.snapshot.clone(),
        snapshot_uuid: manifest.header.uuid.clone(),
        indices,
        keep_aliases: !request.include_aliases,
        unarchived: BTreeSet::new(),
        global_state,
        archive: None,
        key: key.map(|key| key.text()),
    };
    targets
        .values()
        .for_each(|selected| context.audit.add_subject("source_index", &selected.name));
    Ok(PreparedRestore {
        command,
        wait_for_completion: request.wait_for_completion,
    })
}

impl PreparedRestore {
    /// Returns the closed indices that it replaces.
    pub fn replaced(&self, state: &ClusterState) -> Vec<Arc<IndexMetadata>> {
        let present = self
            .command
            .indices
            .iter()
            .filter_map(|index| state.indices.get(&index.name));
        present
            .filter(|index| index.state == IndexState::Close)
            .cloned()
            .collect()
    }

    /// Has these closed indices kept for the archive, which lacks their last writes.
    pub fn keep_for_archive(&mut self, state: &ClusterState, indices: &[Arc<IndexMetadata>]) {
        if state.feature_level >= feature_level::DELETIONS_AWAIT_ARCHIVE {
            self.command
                .unarchived
                .extend(indices.iter().map(|index| index.uuid.clone()));
        }
    }

    /// Starts the restore. Returns its outcome if the request waits for it, or if there is nothing
    /// to wait for.
    ///
    /// # Errors
    /// `snapshot_restore_exception`; a name is taken.
    #[tandem_common::boxed]
    pub async fn start(
        self,
        services: &Services,
        context: &Context,
    ) -> Result<Option<RestoreInfo>> {
        let id = self.command.id.clone();
        let indices = self
            .command
            .indices
            .iter()
            .map(|index| index.name.clone())
            .collect();
        let shards = self
            .command
            .indices
            .iter()
            .map(IndexMetadata::number_of_shards)
            .sum();
        submit(
            services,
            context,
            SnapshotCommand::StartRestore(self.command),
        )
        .await?;
        super::audit_restore(services, context, &id);
        if !self.wait_for_completion && shards > 0 {
            return Ok(None);
        }

        let Outcome {
            failed_shards,
            error: reason,
            ..
        } = completion(services, context, &id).await?;
        if failed_shards > 0 {
            context.audit.mark_failed();
        }
        context.warnings.extend(reason.clone());
        Ok(Some(RestoreInfo {
            indices,
            shards,
            failed_shards,
            reason,
        }))
    }
}

/// Refuses to replace a closed index while a node may be of a release that destroys it before the
/// snapshot is read.
fn refuse_unkept(state: &ClusterState, name: &str) -> Result<()> {
    let is_closed = state
        .indices
        .get(name)
        .is_some_and(|index| index.state == IndexState::Close);
    if !is_closed || state.feature_level >= feature_level::KEPT_UNTIL_RESTORED {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "cannot restore over the closed index [{name}] until all nodes are upgraded, because a failed restore would destroy it. Finish the \
         upgrade, restore under another name, or delete the index first"
    )))
}

/// The global state holds settings and pipelines that affect all users, so restoring it requires
/// unlimited permissions.
fn check_user(services: &Services, context: &Context, request: &RestoreRequest) -> Result<()> {
    let detail = if access::is_unlimited(&services.access, context) {
        return Ok(());
    } else if !USERS_MAY_RESTORE.get(&services.settings) {
        "only an administrator may restore snapshots"
    } else if request.include_global_state {
        "only an administrator may restore the global state"
    } else {
        return Ok(());
    };
    Err(Error::named(
        "security_exception",
        403,
        format!("no permissions for [{}]: {detail}", context.action.0),
    ))
}

/// Checks the names that come with a restored index: the data stream that it joins, and the aliases
/// that it does not have already.
fn check_other_names(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    index: &IndexMetadata,
) -> Result<()> {
    if let Some(stream) = index.backed_stream() {
        access::require_index(&services.access, context, &TARGET_ACTIONS, stream)?;
    }
    let replaced = state.indices.get(&index.name);
    let mut added = index.aliases.iter().filter(|(name, alias)| {
        replaced.and_then(|closed| closed.aliases.get(*name)) != Some(*alias)
    });
    added.try_for_each(|(name, _)| access::require_alias_name(&services.access, context, name))
}

fn find(
    state: &ClusterState,
    manifests: &[Arc<Manifest>],
    request: &RestoreRequest,
) -> Result<Arc<Manifest>> {
    let named = |manifest: &&Arc<Manifest>| {
        manifest.header.name == request.snapshot
            && !state.snapshots.running.contains_key(&manifest.header.uuid)
    };
    let Some(manifest) = manifests.iter().rfind(named) else {
        let reason = format!(
            "[{}:{}] snapshot does not exist",
            request.repository, request.snapshot
        );
        return Err(Error::named("snapshot_restore_exception", 500, reason));
    };
    // This also keeps an encrypted snapshot from the nodes of earlier releases.
    state.require_feature_level(
        manifest.feature_level,
        &format!("the snapshot [{}]", request.snapshot),
    )?;
    Ok(Arc::clone(manifest))
}

/// Converts the indices of a snapshot into the indices to create.
struct Plan<'a> {
    id: String,
    request: &'a RestoreRequest,
    manifest: &'a Manifest,
    indices: Renaming,
    aliases: Renaming,
}

impl<'a> Plan<'a> {
    fn new(request: &'a RestoreRequest, manifest: &'a Manifest) -> Result<Self> {
        let indices = Renaming::new(request.rename.as_ref())?;
        let aliases = Renaming::new(request.rename_aliases.as_ref())?;
        Ok(Self {
            id: random_text_id(),
            request,
            manifest,
            indices,
            aliases,
        })
    }

    /// Returns the selected indices by their new names.
    fn targets(&self) -> Result<BTreeMap<String, Selected>> {
        let mut targets: BTreeMap<String, Selected> = BTreeMap::new();
        for selected in select(
            &Vec::from_iter(self.manifest.indices.keys()),
            &self.request.indices,
        )? {
            let name = selected.renamed(&self.indices)?;
            if selected.would_be_exposed_as(&name, &self.request.indices.names) {
                continue;
            }
            index_names::validate(&name)?;
            if let Some(other) = targets.get(&name) {
                return Err(self.refusal(&format!(
                    "indices [{}] and [{}] are renamed into the same index [{name}]",
                    selected.name, other.name
                )));
            }
            if !self.request.partial
                && self
                    .manifest
                    .failures
                    .iter()
                    .any(|missing| missing.index == selected.name)
            {
                return Err(self.refusal(&format!(
                    "index [{}] wasn't fully snapshotted - cannot restore",
                    selected.name
                )));
            }
            targets.insert(name, selected);
        }
        Ok(targets)
    }

    fn index(&self, name: &str, selected: &Selected, record: IndexRecord) -> Result<IndexMetadata> {
        check_version(&selected.name, &record.settings)
            .map_err(|_| self.refusal("the snapshot was created by a later version"))?;
        let uuid = IndexUuid::random();
        let mut settings = settings_of(record.settings, self.request, &|detail| {
            self.refusal(detail)
        })?;
        settings.set(INDEX_UUID.key, uuid.as_str());
        if !self.request.index_settings.is_empty() || !self.request.ignore_index_settings.is_empty()
        {
            // Validate the analyzers now: with an invalid or missing one, the shards would fail to
            // open.
            AnalyzerRegistry::new(&settings)?;
            Mapping::parse(
                &record.mapping.to_json(),
                &MappingRules::from_settings(&settings),
            )?;
        }
        let mut aliases = BTreeMap::new();
        let included = if self.request.include_aliases {
            record.aliases
        } else {
            BTreeMap::new()
        };
        for (alias, mut metadata) in included {
            let alias = self.aliases.apply(&alias)?;
            index_names::validate_alias(&alias)?;
            if self.request.strips_write_index {
                metadata.is_write_index = metadata.is_write_index.map(|_| false);
                metadata.writes_when_promoted = false;
            }
            aliases.insert(alias, metadata);
        }
        let source = SnapshotSource {
            repository: self.request.repository.clone(),
            snapshot: self.request.snapshot.clone(),
            index: selected.name.clone(),
            record: self.manifest.indices[&selected.name].record.clone(),
            restore: self.id.clone(),
            replay: None,
        };
        Ok(IndexMetadata {
            name: name.to_owned(),
            uuid,
            creation_date: record.creation_date,
            state: IndexState::Open,
            settings: Arc::new(settings),
            settings_version: 1,
            mapping: Arc::new(record.mapping),
            aliases,
            aliases_version: 1,
            origin: IndexOrigin::Snapshot(Box::new(source)),
            shards: record.shards.iter().map(shard_of).collect(),
            rollover_info: record.rollover_info,
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        })
    }

    fn refusal(&self, detail: &str) -> Error {
        let header = &self.manifest.header;
        Error::named(
            "snapshot_restore_exception",
            500,
            format!(
                "[{}:{}/{}] {detail}",
                self.request.repository, header.name, header.uuid
            ),
        )
    }
}

/// Returns the metadata of a restored shard. The restore command assigns its history and a higher
/// primary term.
fn shard_of(outcome: &ShardOutcome) -> ShardMetadata {
    let primary_term = match outcome {
        ShardOutcome::Done { op_term, .. } => *op_term,
        ShardOutcome::Failed { .. } => PrimaryTerm(0),
    };
    ShardMetadata {
        primary_term,
        in_sync: BTreeSet::new(),
        history: HistoryId(String::new()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::snapshots::SnapshotHeader;

    fn cluster(feature_level: u32) -> ClusterState {
        let index = IndexMetadata {
            name: "shut".into(),
            uuid: IndexUuid("u".into()),
            creation_date: 1,
            state: IndexState::Close,
            settings: Arc::default(),
            settings_version: 1,
            mapping: Arc::default(),
            aliases: BTreeMap::new(),
            aliases_version: 1,
            origin: IndexOrigin::Empty,
            shards: Vec::new(),
            rollover_info: BTreeMap::new(),
            own_filters: Vec::new(),
            shared_settings: Default::default(),
            overridden_values: Default::default(),
            stays_replicated: false,
        };
        let indices = [(index.name.clone(), Arc::new(index))]
            .into_iter()
            .collect();
        ClusterState {
            indices,
            feature_level,
            ..ClusterState::default()
        }
    }

    #[test]
    fn a_closed_index_is_replaced_only_once_every_node_keeps_it() {
        let mixed = cluster(feature_level::KEPT_UNTIL_RESTORED - 1);
        assert!(refuse_unkept(&mixed, "shut").is_err());
        assert!(refuse_unkept(&mixed, "new").is_ok());
        assert!(refuse_unkept(&cluster(feature_level::KEPT_UNTIL_RESTORED), "shut").is_ok());
    }

    #[test]
    fn an_encrypted_snapshot_is_restored_only_once_every_node_can_read_it() {
        let manifests = [Arc::new(Manifest {
            header: SnapshotHeader {
                name: "s".into(),
                key_id: Some("k".into()),
                ..SnapshotHeader::default()
            },
            cluster_uuid: "c".into(),
            feature_level: feature_level::ENCRYPTED_SNAPSHOTS,
            end_millis: 0,
            indices: BTreeMap::new(),
            failures: Vec::new(),
        })];
        let request = RestoreRequest {
            snapshot: "s".into(),
            ..RestoreRequest::default()
        };
        assert!(
            find(
                &cluster(feature_level::ENCRYPTED_SNAPSHOTS - 1),
                &manifests,
                &request
            )
            .is_err()
        );
        assert!(
            find(
                &cluster(feature_level::ENCRYPTED_SNAPSHOTS),
                &manifests,
                &request
            )
            .is_ok()
        );
    }
}
