//! Lets the local shards of an index share its analyzers, which may take far more memory than their
//! definition.

use super::IndicesService;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use tandem_analysis::{AnalyzerRegistry, word_file_checksum};
use tandem_common::settings::analysis;
use tandem_common::settings::catalogue::INDEX_ANALYSIS;
use tandem_common::{IndexUuid, Result, Settings, blocking, log};
use tandem_state::IndexMetadata;

/// Analyzers, with what they were built from.
struct Built {
    settings: Arc<Settings>,
    /// The checksums of their files; `None` once some have been read again.
    files: Option<Vec<Option<u32>>>,
    analyzers: Weak<AnalyzerRegistry>,
}

/// The analyzers that open shards use, the latest of an index last.
#[derive(Default)]
pub(crate) struct SharedAnalyzers(Mutex<BTreeMap<IndexUuid, Vec<Built>>>);

impl SharedAnalyzers {
    /// Returns the analyzers for a shard that opens, which must see the files as they are now.
    pub(crate) fn of(&self, index: &IndexMetadata) -> Result<Arc<AnalyzerRegistry>> {
        if index
            .settings
            .keys_under(INDEX_ANALYSIS.prefix())
            .next()
            .is_none()
        {
            return build(index);
        }
        let files = Some(checksums(&index.settings));
        // The lock is held while building, because the shards of an index open at the same time.
        let mut known = self.0.lock();
        let mut same = known
            .get(&index.uuid)
            .into_iter()
            .flatten()
            .filter(|built| built.files == files && built.settings == index.settings);
        if let Some(analyzers) = same.find_map(|built| {
            built
                .analyzers
                .upgrade()
                .filter(|analyzers| has_rule_of(analyzers, index))
        }) {
            return Ok(analyzers);
        }
        let analyzers = build(index)?;
        known.retain(|_, all| {
            all.retain(|built| built.analyzers.strong_count() > 0);
            !all.is_empty()
        });
        let built = Built {
            settings: Arc::clone(&index.settings),
            files,
            analyzers: Arc::downgrade(&analyzers),
        };
        known.entry(index.uuid.clone()).or_default().push(built);
        Ok(analyzers)
    }

    fn in_use(&self, uuid: &IndexUuid) -> Vec<Arc<AnalyzerRegistry>> {
        self.0
            .lock()
            .get(uuid)
            .into_iter()
            .flatten()
            .filter_map(|built| built.analyzers.upgrade())
            .collect()
    }
}

fn build(index: &IndexMetadata) -> Result<Arc<AnalyzerRegistry>> {
    AnalyzerRegistry::with_rule(&index.settings, index.mapping.token_rule()).map(Arc::new)
}

/// A restore into a closed index keeps its UUID, but brings the rule of the snapshot.
fn has_rule_of(analyzers: &AnalyzerRegistry, index: &IndexMetadata) -> bool {
    analyzers.token_rule() == Some(index.mapping.token_rule())
}

fn checksums(settings: &Settings) -> Vec<Option<u32>> {
    analysis::files(settings)
        .map(|file| word_file_checksum(file.path))
        .collect()
}

impl IndicesService {
    /// Returns the analyzers that `_analyze` shows. They have the files as they are now, unless the
    /// index says when to read them. Blocks.
    pub fn analyzers_to_show(&self, index: &IndexMetadata) -> Result<Arc<AnalyzerRegistry>> {
        let settings = &index.settings;
        if settings
            .iter()
            .any(|(key, _)| key.ends_with(".updateable") && settings.text(key) == Some("true"))
        {
            return self.analyzers_of(index);
        }
        let files = Some(checksums(settings));
        let are_current = self
            .analyzers
            .0
            .lock()
            .get(&index.uuid)
            .into_iter()
            .flatten()
            .all(|built| built.files == files);
        if are_current {
            self.analyzers_of(index)
        } else {
            build(index)
        }
    }

    /// Returns the analyzers of the local shards of an index, or builds them if there are none.
    /// Blocks.
    pub fn analyzers_of(&self, index: &IndexMetadata) -> Result<Arc<AnalyzerRegistry>> {
        let is_current = |analyzers: &Arc<AnalyzerRegistry>| {
            analyzers.is_built_from(&index.settings) && has_rule_of(analyzers, index)
        };
        let current = self
            .analyzers
            .in_use(&index.uuid)
            .into_iter()
            .rfind(is_current);
        current.map_or_else(|| build(index), Ok)
    }

    /// Makes the local shards of an index read the files of their updateable analyzers again.
    /// Returns the names of those.
    pub async fn reload_search_analyzers(
        self: &Arc<Self>,
        index: &IndexMetadata,
    ) -> Result<BTreeSet<String>> {
        let indices = Arc::clone(self);
        let uuid = index.uuid.clone();
        let mapping = Arc::clone(&index.mapping);
        let reload = move || {
            let mut names = BTreeSet::new();
            for analyzers in indices.analyzers.in_use(&uuid) {
                names.extend(analyzers.reload_search_analyzers(&mapping)?);
            }
            if !names.is_empty() {
                indices
                    .analyzers
                    .0
                    .lock()
                    .get_mut(&uuid)
                    .into_iter()
                    .flatten()
                    .for_each(|built| built.files = None);
                indices
                    .open_copies(&[uuid])
                    .iter()
                    .for_each(|(_, shard)| shard.request_cache().clear());
            }
            Ok(names)
        };
        blocking::run(reload).await
    }

    /// Reloads updateable analyzers whenever a standby gets a changed copy of one of their files,
    /// so that it is ready for a failover.
    pub async fn follow_file_copies(self: Arc<Self>) {
        let mut states = self.cluster.watch();
        let mut seen = states.borrow_and_update().analysis_files.copies.clone();
        while states.changed().await.is_ok() {
            let state = self.cluster.state();
            let copies = &state.analysis_files.copies;
            if *copies == seen {
                continue;
            }
            for index in state.indices.values() {
                if analysis::files(&index.settings)
                    .any(|file| copies.get(file.path) != seen.get(file.path))
                    && let Err(error) = self.reload_search_analyzers(index).await
                {
                    log::warn!(index = index.name, %error, "the search analyzers keep their old files");
                }
            }
            seen.clone_from(copies);
        }
    }
}
