//! Lets the local shards of an index share its analyzers, which may take far more memory than their definition.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use tandem_cluster::IndexMetadata;
use tandem_common::settings::catalogue::INDEX_ANALYSIS;
use tandem_common::{IndexUuid, Result, Settings};
use tandem_engine::analysis::AnalyzerRegistry;

/// Analyzers, with the settings that they were built from.
type Built = (Arc<Settings>, Weak<AnalyzerRegistry>);

/// The analyzers that open shards use.
#[derive(Default)]
pub(super) struct SharedAnalyzers(Mutex<BTreeMap<IndexUuid, Built>>);

impl SharedAnalyzers {
    pub(super) fn of(&self, index: &IndexMetadata) -> Result<Arc<AnalyzerRegistry>> {
        let build = || AnalyzerRegistry::new(&index.settings).map(Arc::new);
        if !is_shared(&index.settings) {
            return build();
        }
        // The lock is held while building, because the shards of an index open at the same time.
        let mut known = self.0.lock();
        let same = known.get(&index.uuid).filter(|(settings, _)| *settings == index.settings);
        if let Some(analyzers) = same.and_then(|(_, analyzers)| analyzers.upgrade()) {
            return Ok(analyzers);
        }
        let analyzers = build()?;
        known.retain(|_, (_, analyzers)| analyzers.strong_count() > 0);
        known.insert(index.uuid.clone(), (Arc::clone(&index.settings), Arc::downgrade(&analyzers)));
        Ok(analyzers)
    }
}

/// Analyzers that read files are not shared: a shard that opens must see the files as they are now.
fn is_shared(settings: &Settings) -> bool {
    let keys = || settings.keys_under(INDEX_ANALYSIS.prefix());
    let names_file = |key: &str| [".locale", ".language", ".lang", "_path"].iter().any(|end| key.ends_with(end));
    keys().next().is_some() && !keys().any(names_file)
}
