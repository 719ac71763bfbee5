//! The `fields` and highlights of a hit that are derived fields.

use super::fields::SourceFields;
use crate::highlight::{Highlight, Highlighter};
use crate::query::{Query, QueryContext};
use crate::scripts::Derived;
use crate::source::SearchSource;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use tandem_common::{Result, budget, pattern};
use tantivy::{DocId, SegmentReader};

pub(super) struct DerivedFetcher<'s> {
    source: &'s SearchSource,
    /// Each field, with the parts of the query that search it.
    fields: Vec<(Derived, Option<Query>)>,
}

impl<'s> DerivedFetcher<'s> {
    pub(super) fn new(
        context: &QueryContext<'_>,
        source: &'s SearchSource,
        query: Option<&Query>,
    ) -> Result<Self> {
        let requested = source
            .fields
            .iter()
            .map(|(name, _)| name.as_str())
            .chain(source.highlight.iter().flat_map(Highlight::names));
        // A pattern finds the subfields of an object only if they are declared, or the query names
        // them.
        let mut known: Vec<String> = context
            .derived
            .names()
            .chain(context.shard.derived.names())
            .collect();
        if !known.is_empty()
            && let Some(query) = query
        {
            query.visit(&mut |query| known.extend(query.field().map(str::to_owned)));
        }
        let mut names = BTreeSet::new();
        for name in requested {
            let fitting = known
                .iter()
                .map(String::as_str)
                .filter(|known| pattern::matches(name, known));
            names.extend(fitting);
            if !name.contains('*') {
                names.insert(name);
            }
        }
        let mut fields = Vec::new();
        for name in names {
            fields.extend(
                Derived::find(context, name)?
                    .map(|derived| (derived, query.map(|query| query.parts_on(name)))),
            );
        }
        Ok(DerivedFetcher { source, fields })
    }

    pub(super) fn add_to(
        &self,
        (fields, highlights): (&mut Map<String, Value>, &mut Map<String, Value>),
        segment: &SegmentReader,
        (id, doc): (&str, DocId),
    ) -> Result<()> {
        for (derived, query) in &self.fields {
            budget::spend(64);
            let (source, _) = derived.read(&mut derived.open(segment), doc)?;
            SourceFields::resolve(&derived.template.index, &self.source.fields)?.add_to(
                fields,
                &source,
                &[],
            )?;
            if let Some(request) = &self.source.highlight {
                let highlighter =
                    Highlighter::new(&derived.template.context(), request, query.as_ref())?;
                highlights.extend(highlighter.highlight(id, doc, &source)?.unwrap_or_default());
            }
        }
        Ok(())
    }
}
