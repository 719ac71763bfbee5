//! The fetch phase: loads the hits for the top docs. Inner hits and `top_hits` are loaded in the
//! same way.

mod derived;
mod doc_values;
mod document;
mod explanations;
mod fields;
mod hit;
mod inner_hits;
pub(crate) mod named;
mod render;
mod scores;
pub(crate) mod source_filter;
pub(crate) mod source_path;
pub(crate) mod stored_fields;

pub(crate) use doc_values::DocValueField;
pub use hit::{Hit, HitOrigin, InnerHits};
pub use render::{HitFormat, RenderedHit};
pub(crate) use scores::{DocScorer, score_at, segment_of};

use super::filter::SegmentContext;
use super::highlight::Highlighter;
use super::query::join::inner_hits_of;
use super::query::{Percolations, Query, QueryContext};
use super::query_phase::{TopDoc, Windows, rescore_windows};
use super::scripts::FieldScripts;
use super::sort::SortValue;
use super::source::SearchSource;
use super::threads::Searching;
use crate::term_lookups::TermLookups;
use derived::DerivedFetcher;
use doc_values::docvalue_fields;
use document::{Document, Loader};
use explanations::Explanations;
use fields::SourceFields;
use inner_hits::{InnerHitsBudget, InnerHitsFetcher};
use named::NamedQueries;
use serde_json::{Map, Value};
use source_filter::SourceFilter;
use stored_fields::{StoredFields, StoredValues};
use tandem_common::budget::{self, Per, Step};
use tandem_common::{Error, Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tantivy::DocId;
use tantivy::schema::Field;

/// A highlighted source gets this many times the CPU time of another, because it is analyzed again,
/// often for several subfields.
const HIGHLIGHT_WEIGHT: usize = 10;

/// Loads the hits for `top_docs`, in the same order. `shard` and `now_millis` must be those used in
/// the query phase. At the timeout of the search, only the first hits are returned.
///
/// # Errors
/// A top doc that is not in this searcher, an option that does not fit the mapping, or a script
/// that fails.
pub fn fetch_phase(
    shard: &ShardSearcher,
    source: &SearchSource,
    top_docs: &[TopDoc],
    now_millis: i64,
    settings: &Settings,
) -> Result<Vec<Hit>> {
    let _lookups = TermLookups::begin(shard);
    // A scroll would skip the missing hits. So would an older coordinating node, which brings no
    // budget.
    let timeout = if source.scroll.is_none() && budget::limits().is_some() {
        source.timeout
    } else {
        None
    };
    let load = |top_docs: &[TopDoc]| {
        budget::grant(shard.searcher.num_docs() as usize, Per::Document);
        let context = QueryContext {
            search: Some(source),
            ..QueryContext::of(shard, settings, now_millis, source)
        };
        let windows = if source.explain && !source.rescore.is_empty() {
            rescore_windows(&context, source)?
        } else {
            Windows::new()
        };
        let mut fetcher = Fetcher::new(context, source, Selector::of(source))?;
        if timeout.is_some() {
            fetcher.fetch_until_timeout(top_docs, windows)
        } else {
            fetcher.fetch(top_docs, windows)
        }
    };
    let fetch =
        |top_docs: &[TopDoc]| Step::new("loading the hits of a shard").run(|| load(top_docs));
    let _searching = Searching::begin();
    let fetch_all = || -> Result<Vec<Hit>> {
        let helper =
            if top_docs.len() >= shard.thresholds.parallel_hits_min && source.has_light_fetch() {
                Searching::join()
            } else {
                None
            };
        let Some(helper) = helper else {
            return fetch(top_docs);
        };
        let (mine, theirs) = top_docs.split_at(top_docs.len() / 2);
        let (mut hits, rest) = helper.beside(|| fetch(mine), || fetch(theirs))?;
        if hits.len() == mine.len() {
            hits.extend(rest);
        }
        Ok(hits)
    };
    budget::with_timeout(timeout, fetch_all).unwrap_or_else(|| Ok(Vec::new()))
}

/// Validates the options that OpenSearch checks before the query phase. They are rejected even if
/// nothing matches.
pub(crate) fn check_fetch(context: &QueryContext<'_>, source: &SearchSource) -> Result<()> {
    StoredValues::of_search(context.shard, source.stored_fields.as_ref())?;
    docvalue_fields(context, source)?;
    if source.size() > 0 {
        source.script_fields.compile(context)?;
    }
    let mut pending = inner_hits_of(Selector::of(source).queries())?;
    while let Some(join) = pending.pop() {
        join.request.check_window(context.settings)?;
        pending.extend(inner_hits_of([join.query])?);
    }
    Ok(())
}

/// The queries that found the documents to fetch.
#[derive(Clone, Copy, Default)]
pub(crate) struct Selector<'s> {
    query: Option<&'s Query>,
    /// The search that `query` belongs to; `None` for inner hits.
    search: Option<&'s SearchSource>,
}

impl<'s> Selector<'s> {
    pub(crate) fn of(search: &'s SearchSource) -> Self {
        // An alias filter wraps the query in a `bool`, as its first clause. The filter must not
        // show in highlights, names or inner hits.
        let own = |query: &'s Query| {
            if search.alias_filter.is_some() {
                query.children().into_iter().next()
            } else {
                Some(query)
            }
        };
        Selector {
            query: search.query.as_ref().and_then(own),
            search: Some(search),
        }
    }

    fn queries(self) -> impl Iterator<Item = &'s Query> {
        self.query
            .into_iter()
            .chain(self.search.and_then(|search| search.post_filter.as_ref()))
    }
}

/// Turns top docs into hits. They are nested documents if the context has a scope.
pub(crate) struct Fetcher<'s> {
    context: QueryContext<'s>,
    source: &'s SearchSource,
    /// The part of the source that the mapping lets clients see.
    visible: SourceFilter,
    loader: Loader<'s>,
    stored: StoredValues<'s>,
    doc_values: Vec<DocValueField<'s>>,
    source_fields: SourceFields<'s>,
    derived: DerivedFetcher<'s>,
    highlighter: Option<Highlighter<'s>>,
    percolations: Percolations<'s>,
    scripts: FieldScripts,
    named: NamedQueries<'s>,
    explanations: Option<Explanations<'s>>,
    rescore_windows: Windows,
    inner: Vec<InnerHitsFetcher<'s>>,
}

impl<'s> Fetcher<'s> {
    /// `source` says what to show of each hit.
    pub(crate) fn new(
        context: QueryContext<'s>,
        source: &'s SearchSource,
        selector: Selector<'s>,
    ) -> Result<Self> {
        if source.seq_no_primary_term && context.scope.is_some() {
            return Err(Error::UnsupportedOperation {
                reason: "nested documents are not assigned sequence numbers".to_owned(),
            });
        }
        let shard = context.shard;
        let doc_values = docvalue_fields(&context, source)?
            .into_iter()
            .map(|(name, format)| DocValueField::resolve(shard, name, format));
        let inner = inner_hits_of(selector.queries())?
            .into_iter()
            .filter_map(|join| InnerHitsFetcher::new(&context, join).transpose());
        let highlighter = source.highlight.as_ref().map(|request| {
            Highlighter::new(&context.separate(context.scope), request, selector.query)
        });
        let mut fetcher = Fetcher {
            source,
            visible: SourceFilter::of_mapping(shard.schema.mapping()),
            loader: Loader::new(&context),
            stored: StoredValues::of_search(shard, source.stored_fields.as_ref())?,
            doc_values: doc_values.collect::<Result<_>>()?,
            source_fields: SourceFields::resolve(shard, &source.fields)?,
            derived: DerivedFetcher::new(&context, source, selector.query)?,
            highlighter: highlighter.transpose()?,
            percolations: Percolations::new(&context, selector.query, source.highlight.as_ref())?,
            scripts: source.script_fields.compile(&context)?,
            named: NamedQueries::new(&context, selector.queries())?,
            explanations: source
                .explain
                .then(|| Explanations::new(&context, selector))
                .transpose()?,
            rescore_windows: Windows::new(),
            inner: inner.collect::<Result<_>>()?,
            context,
        };
        fetcher.loader.unused_vectors = fetcher.unused_vectors();
        Ok(fetcher)
    }

    /// Returns the vector fields whose text no part of a hit needs.
    fn unused_vectors(&self) -> Vec<Field> {
        let schema = &self.context.shard.schema;
        if !schema.mapping().compact_vectors() || !self.source.script_fields.is_empty() {
            return Vec::new();
        }
        let is_shown = |path: &str| self.source.shows_source() && !self.source.source.removes(path);
        let is_unused = |path: &str| {
            self.visible.removes(path) || !(is_shown(path) || self.source_fields.reads(path))
        };
        let unused = (0..)
            .zip(schema.mapping().leaves())
            .filter(|(_, leaf)| leaf.options().vector.is_some() && is_unused(&leaf.path));
        unused
            .filter_map(|(number, _)| schema.leaf_field(number))
            .collect()
    }

    /// Returns the hits in the order of `top_docs`.
    pub(crate) fn fetch(
        &mut self,
        top_docs: &[TopDoc],
        rescore_windows: Windows,
    ) -> Result<Vec<Hit>> {
        self.rescore_windows = rescore_windows;
        self.fetch_within(top_docs, &mut InnerHitsBudget::default())
    }

    /// Like [`Fetcher::fetch`], in batches of doubling size, so that the best hits are whole when
    /// the timeout stops it.
    fn fetch_until_timeout(
        &mut self,
        top_docs: &[TopDoc],
        rescore_windows: Windows,
    ) -> Result<Vec<Hit>> {
        self.rescore_windows = rescore_windows;
        let mut hits = Vec::with_capacity(top_docs.len());
        let mut inner_hits = InnerHitsBudget::default();
        let first_batch = if self.source.has_light_fetch() {
            self.context.shard.thresholds.parallel_hits_min
        } else {
            1
        };
        let fetch = || -> Result<()> {
            while let Some(batch) = top_docs[hits.len()..]
                .chunks(hits.len().max(first_batch))
                .next()
            {
                hits.extend(self.fetch_within(batch, &mut inner_hits)?);
            }
            Ok(())
        };
        budget::until_timeout(fetch).transpose()?;
        Ok(hits)
    }

    fn fetch_within(
        &mut self,
        top_docs: &[TopDoc],
        budget: &mut InnerHitsBudget,
    ) -> Result<Vec<Hit>> {
        self.explanations
            .iter_mut()
            .try_for_each(|explanations| explanations.admit(top_docs.len()))?;
        let mut hits = vec![Hit::default(); top_docs.len()];
        // In index order, each compressed block of stored documents is read once.
        let mut ordered: Vec<_> = top_docs.iter().zip(&mut hits).collect();
        ordered.sort_by_key(|(top_doc, _)| top_doc.address());
        for (top_doc, hit) in ordered {
            *hit = self.hit(top_doc)?;
        }
        self.named.add_to(top_docs, &mut hits)?;
        for inner in &mut self.inner {
            inner.add_to(top_docs, &mut hits, budget)?;
        }
        self.context.failure.check()?;
        Ok(hits)
    }

    fn hit(&mut self, top_doc: &TopDoc) -> Result<Hit> {
        budget::spend(64);
        let source = self.source;
        let leaf = segment_of(self.context.shard, top_doc.address())?;
        let is_identified =
            source.stored_fields != Some(StoredFields::None) || self.context.scope.is_some();
        let is_loaded = is_identified || self.highlighter.is_some();
        let document = if is_loaded {
            self.loader.load(leaf, top_doc.doc)?
        } else {
            Document::unloaded(top_doc.doc)
        };
        budget::grant(1, Per::Result);
        budget::grant(
            document.source.len()
                * if self.highlighter.is_some() {
                    HIGHLIGHT_WEIGHT
                } else {
                    1
                },
            Per::Byte,
        );
        let number = |column| {
            Ok::<_, Error>(
                leaf.view
                    .numbers_named(leaf.segment, column)?
                    .and_then(|column| column.first(document.root)),
            )
        };
        if self.visible.is_off() && source.shows_source() && !source.source.shows_all() {
            return Err(Error::illegal_argument(format!(
                "unable to fetch fields from _source field: _source is disabled in the mappings for index [{}]",
                leaf.shard.shard.index
            )));
        }
        let shows_source = source.shows_source() && !self.visible.is_off();
        let explanation = self
            .explanations
            .as_ref()
            .map(|explanations| explanations.of(&self.context, top_doc, &self.rescore_windows));
        let highlight = self
            .highlighter
            .as_ref()
            .map(|highlighter| highlighter.highlight(&document.id, top_doc.doc, &document.source));
        let mut highlight = highlight.transpose()?.flatten().unwrap_or_default();
        let mut fields = self.fields(leaf, top_doc.doc, &document)?;
        self.derived.add_to(
            (&mut fields, &mut highlight),
            leaf.segment,
            (&document.id, top_doc.doc),
        )?;
        highlight.extend(
            self.percolations
                .add_to(&mut fields, leaf.ord, top_doc.doc)?,
        );
        Ok(Hit {
            score: top_doc.score,
            sort: top_doc.sort.iter().map(SortValue::to_json).collect(),
            source: shows_source
                .then(|| {
                    self.loader
                        .shown_source(&document, [&self.visible, &source.source])
                })
                .transpose()?,
            version: if source.version {
                number("_version")?.map(tantivy::u64_to_i64)
            } else {
                None
            },
            seq_no: if source.seq_no_primary_term {
                number("_seq_no")?.map(tantivy::u64_to_i64)
            } else {
                None
            },
            primary_term: if source.seq_no_primary_term {
                number("_primary_term")?
            } else {
                None
            },
            fields: (!fields.is_empty()).then(|| Box::new(fields)),
            explanation: explanation.transpose()?,
            highlight: (!highlight.is_empty()).then(|| Box::new(highlight)),
            id: if is_identified {
                document.id
            } else {
                String::new()
            },
            routing: if is_identified {
                document.routing
            } else {
                None
            },
            ignored: document.ignored,
            nested: document.nested.map(Box::new),
            ..Hit::default()
        })
    }

    fn fields(
        &mut self,
        leaf: SegmentContext<'_>,
        doc: DocId,
        document: &Document,
    ) -> Result<Map<String, Value>> {
        let mut fields = self.stored.in_scope(&document.source, self.context.scope);
        for field in &self.doc_values {
            budget::tick();
            let values = field.values(
                leaf,
                if matches!(field.name, "_id" | "_seq_no") {
                    document.root
                } else {
                    doc
                },
            )?;
            if !values.is_empty() {
                // A field requested twice returns its values twice.
                match fields
                    .entry(field.name)
                    .or_insert_with(|| Value::Array(Vec::new()))
                {
                    Value::Array(shown) => shown.extend(values),
                    other => *other = values.into(),
                }
            }
        }
        self.scripts.add_to(
            &mut fields,
            leaf.ord,
            doc,
            Some(&*document.source).filter(|source| !source.is_empty()),
        )?;
        if !self.source.fields.is_empty() {
            self.source_fields.add_to(
                &mut fields,
                &self.visible.apply(&document.source)?,
                &document.ignored,
            )?;
        }
        Ok(fields)
    }
}
