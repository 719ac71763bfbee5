//! The preflight checks of indices: those that exist, and the next one of a template or a data
//! stream. What many have in common is tried once.

use super::node::missing;
use crate::admin::awareness_balance;
use crate::admin::create_index::NewIndex;
use crate::streams::data_streams::backing_index;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::settings::analysis::{self, dictionary_probes};
use tandem_common::settings::catalogue::INDEX_ANALYSIS;
use tandem_common::{Result, Settings};
use tandem_mapping::{Mapping, plugin_analyzers};
use tandem_state::command::CreateIndex;
use tandem_state::{
    ClusterState, DISK_BLOCK, DiscoveryNode, IndexMetadata, Layers, REPLICATION_BLOCK, resolve,
};

/// The name of a new index, or what stands for the wildcards in it.
const NAME: &str = "trial";
/// The beginnings of the settings that decide where the shards of an index go, and how many copies
/// a write needs.
const PLACEMENT: [&str; 4] = [
    "index.number_of_",
    "index.auto_expand_",
    "index.routing.",
    "index.write.",
];

/// Finds the indices whose analyzers need files or dictionaries. The analyzers of the others are
/// the same on every node.
#[derive(Default)]
pub struct FileUsers {
    /// The analyzers of plugins that a mapping names, by its address: indices share equal mappings.
    /// It is kept, so that no other gets that address.
    known: BTreeMap<usize, (Arc<Mapping>, Vec<&'static str>)>,
}

impl FileUsers {
    /// Whether an index is one of them.
    pub fn has(&mut self, index: &IndexMetadata) -> bool {
        analysis::files(&index.settings).next().is_some() || !self.probes(index).is_empty()
    }

    /// Returns small settings that need the dictionaries of an index.
    fn probes(&mut self, index: &IndexMetadata) -> Settings {
        let known = self.known.entry(Arc::as_ptr(&index.mapping).addr());
        let (_, analyzers) = known.or_insert_with(|| {
            (
                Arc::clone(&index.mapping),
                plugin_analyzers(&index.mapping.to_json()),
            )
        });
        dictionary_probes(&index.settings, analyzers)
    }
}

/// Runs preflight checks against one cluster state. All of them block.
pub(super) struct IndexPreflights<'a> {
    state: &'a ClusterState,
    node: &'a DiscoveryNode,
    file_users: FileUsers,
    /// The outcomes so far, by the settings that decide them.
    analyzers: BTreeMap<String, Result<()>>,
    placements: BTreeMap<String, Result<()>>,
}

impl<'a> IndexPreflights<'a> {
    pub(super) fn new(state: &'a ClusterState, node: &'a DiscoveryNode) -> Self {
        Self {
            state,
            node,
            file_users: FileUsers::default(),
            analyzers: BTreeMap::new(),
            placements: BTreeMap::new(),
        }
    }

    /// Checks for blocks. A promotion lifts that of replication, and disks have a preflight check
    /// of their own.
    pub(super) fn blocks(&self, name: &str) -> Result<()> {
        let index = self.state.index(name)?;
        std::iter::once(&index.name)
            .chain(index.aliases.keys())
            .try_for_each(|name| self.state.refuse_contested(name))?;
        let blocks = self
            .state
            .write_blocks(index)
            .into_iter()
            .chain(self.state.read_blocks(index));
        resolve::refuse_blocked(
            name,
            blocks
                .filter(|block| ![REPLICATION_BLOCK, DISK_BLOCK].contains(&block.id))
                .collect(),
        )
    }

    /// Checks that each shard has the copies that a write needs.
    pub(super) fn copies(&self, name: &str) -> Result<()> {
        let index = self.state.index(name)?;
        let mut shards = (0u32..).zip(self.state.shards(&index.uuid));
        shards.try_for_each(|(shard, copies)| {
            index.require_copies(
                shard,
                copies.iter().filter(|copy| copy.is_started()).count(),
            )
        })
    }

    /// Builds the analyzers of an index, as this node would for a copy that it gets or opens again.
    pub(super) fn analyzers(&mut self, name: &str) -> Result<()> {
        let index = self.state.index(name)?;
        let probes = self.file_users.probes(index);
        self.build_analyzers(&index.settings)?;
        self.build_analyzers(&probes)
    }

    /// Tries an index that no template applies to.
    pub(super) fn without_template(&mut self) -> Result<()> {
        self.place(new_index(Layers::default())?)
    }

    /// Tries the next index of an index template.
    pub(super) fn of_template(&mut self, name: &str) -> Result<()> {
        let template = self
            .state
            .templates
            .composable
            .get(name)
            .ok_or_else(|| missing(name))?;
        let index = new_index(self.state.templates.layers_of(template))?;
        if template.data_stream.is_none() {
            awareness_balance::check(&self.state.effective_settings(), &index.settings)?;
        }
        self.open(index)
    }

    /// Tries an index that the first pattern of a legacy template matches, with the other templates
    /// that apply to it.
    pub(super) fn of_legacy_template(&mut self, name: &str) -> Result<()> {
        let template = self
            .state
            .templates
            .legacy
            .get(name)
            .ok_or_else(|| missing(name))?;
        let matching = template
            .index_patterns
            .first()
            .map(|pattern| pattern.replace('*', NAME))
            .unwrap_or_default();
        let index = new_index(self.state.templates.layers(&matching, false))?;
        awareness_balance::check(&self.state.effective_settings(), &index.settings)?;
        self.open(index)
    }

    /// Tries the next backing index of a data stream.
    pub(super) fn of_stream(&mut self, name: &str) -> Result<()> {
        let stream = self
            .state
            .data_streams
            .get(name)
            .ok_or_else(|| missing(name))?;
        let index = backing_index(
            self.state,
            name,
            stream.generation.saturating_add(1),
            &stream.timestamp_field,
        )?;
        self.open(index)
    }

    /// Checks what follows the creation of an index: a data node loads its dictionaries, and its
    /// shards are placed.
    fn open(&mut self, index: CreateIndex) -> Result<()> {
        if self.node.is_data() {
            self.build_analyzers(&dictionary_probes(
                &index.settings,
                &plugin_analyzers(&index.mapping.to_json()),
            ))?;
        }
        self.place(index)
    }

    fn build_analyzers(&mut self, settings: &Settings) -> Result<()> {
        let known = self
            .analyzers
            .entry(part_of(settings, &[INDEX_ANALYSIS.prefix()]));
        let build = || {
            AnalyzerRegistry::new(settings)?;
            Ok(())
        };
        known.or_insert_with(build).clone()
    }

    fn place(&mut self, index: CreateIndex) -> Result<()> {
        let state = self.state;
        self.placements
            .entry(part_of(&index.settings, &PLACEMENT))
            .or_insert_with(|| index.try_placement(state))
            .clone()
    }
}

fn new_index(layers: Layers) -> Result<CreateIndex> {
    NewIndex {
        name: NAME,
        provided_name: NAME,
        body: &Value::Null,
    }
    .on_layers(layers)
}

/// Returns the settings that begin with one of `prefixes`, as a key for a map.
fn part_of(settings: &Settings, prefixes: &[&str]) -> String {
    let part: Vec<_> = settings
        .iter()
        .filter(|(key, _)| prefixes.iter().any(|prefix| key.starts_with(prefix)))
        .collect();
    format!("{part:?}")
}
