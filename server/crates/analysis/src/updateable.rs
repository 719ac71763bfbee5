//! Analyzers with `updateable` synonyms. They serve only searches, so they can be built anew from
//! their files while an index is open.

use super::analyzer::Analyzer;
use super::factory::AnalyzerFactory;
use super::registry::AnalyzerRegistry;
use arc_swap::ArcSwap;
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_mapping::field_types::split_typed_analyzer;
use tandem_mapping::{FieldType, LeafField, Mapping};

/// An analyzer that can be replaced.
#[derive(Debug)]
pub(crate) struct Updateable {
    pub(crate) current: ArcSwap<Analyzer>,
    /// The names of its updateable filters.
    pub(crate) filters: Vec<String>,
}

/// The name of the analyzer that a field is indexed with, if it has one.
pub(crate) fn index_analyzer_name(leaf: &LeafField) -> Option<&str> {
    let name = leaf.options().analyzer.as_str();
    let is_analyzed = leaf.field_type.is_text()
        || matches!(
            leaf.field_type,
            FieldType::Completion | FieldType::TokenCount
        );
    is_analyzed.then(|| split_typed_analyzer(name).map_or(name, |(base, ..)| base))
}

impl AnalyzerRegistry {
    fn refuse_updateable(&self, name: &str, mode: &str) -> Result<()> {
        let Some(analyzer) = self.updateable.get(name) else {
            return Ok(());
        };
        let filters = analyzer.filters.join(", ");
        let reason = format!(
            "analyzer [{name}] contains filters [{filters}] that are not allowed to run in {mode} mode."
        );
        Err(Error::named("mapper_exception", 500, reason))
    }

    /// Refuses a new index that would be indexed with an updateable analyzer. Earlier releases
    /// allowed that, and their indices open.
    ///
    /// # Errors
    /// `analyzer [x] contains filters [y] that are not allowed to run in index time mode.`
    pub fn check_updateable(&self, mapping: &Mapping) -> Result<()> {
        self.refuse_updateable("default", "all")?;
        self.check_updateable_in(mapping.leaves().iter())
            .map_err(|cause| Error::MapperParsing {
                reason: format!("Failed to parse mapping [_doc]: {cause}"),
                cause: Some(Box::new(cause)),
            })
    }

    /// Refuses new fields that name an updateable analyzer for indexing.
    ///
    /// # Errors
    /// As [`Self::check_updateable`].
    pub fn check_updateable_in<'m>(
        &self,
        leaves: impl Iterator<Item = &'m LeafField>,
    ) -> Result<()> {
        let mut names = leaves
            .filter_map(index_analyzer_name)
            .filter(|name| *name != "default");
        names.try_for_each(|name| self.refuse_updateable(name, "index time"))
    }

    /// Builds the updateable analyzers anew, but none that indexes. Returns their names. Blocks.
    ///
    /// # Errors
    /// A file is missing or invalid. All analyzers then stay as they are.
    pub fn reload_search_analyzers(&self, mapping: &Mapping) -> Result<Vec<String>> {
        let indexes = |name: &str| {
            name == "default"
                || mapping
                    .leaves()
                    .iter()
                    .any(|leaf| index_analyzer_name(leaf) == Some(name))
        };
        let factory = AnalyzerFactory::new(self.settings());
        let wanted = self.updateable.iter().filter(|(name, _)| !indexes(name));
        let built: Vec<_> = wanted
            .map(|(name, slot)| Ok((name, slot, factory.analyzer(name)?)))
            .collect::<Result<_>>()?;
        let replace = |(name, slot, analyzer): (&String, &Arc<Updateable>, Analyzer)| {
            slot.current.store(Arc::new(analyzer));
            name.clone()
        };
        Ok(built.into_iter().map(replace).collect())
    }
}
