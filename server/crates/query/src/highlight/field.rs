//! Prepares one field for its highlighter: checks the options, selects the query leaves and loads
//! the values.

use super::matcher::Matcher;
use super::request::{BoundaryScanner, Options};
use super::text::Text;
use super::values::Document;
use super::{fvh, plain, unified};
use crate::query::{HighlightLeaf, QueryContext};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::settings::catalogue::MAX_ANALYZED_OFFSET;
use tandem_common::{Error, Result, budget};
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::LeafField;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Unified,
    Plain,
    Fvh,
}

pub(super) struct FieldHighlighter<'h> {
    /// The name in the response, which may be an alias.
    pub(super) name: &'h str,
    pub(super) leaf: &'h LeafField,
    pub(super) options: Arc<Options>,
    /// One for each field whose matches are marked.
    pub(super) matchers: Vec<Matcher>,
    /// `max_analyzer_offset`, where it applies.
    pub(super) analyzed_length: Option<usize>,
    /// `index.highlight.max_analyzed_offset`, where it applies.
    length_max: Option<usize>,
    kind: Kind,
    shard: &'h ShardSearcher,
    scope: Option<&'h str>,
}

impl<'h> FieldHighlighter<'h> {
    pub(super) fn new(
        context: &QueryContext<'h>,
        name: &'h str,
        leaf: &'h LeafField,
        options: &Arc<Options>,
        sought: &[Rc<HighlightLeaf>],
    ) -> Result<Self> {
        let shard = context.shard;
        let scope = context.scope;
        let mapping = shard.schema.mapping();
        let kind = checked_kind(name, leaf, options)?;
        if options.force_source && !mapping.source_enabled() {
            return Err(Error::illegal_argument(format!(
                "source is forced for fields [{name}] but _source is disabled"
            )));
        }
        // Where OpenSearch reads offsets from the index, it has no limit and does not see the
        // values of nested documents.
        let reads_index = kind != Kind::Plain && has_offsets(leaf);
        let is_deeper =
            |path: &str| path.len() > scope.map_or(0, str::len) && mapping.is_nested(path);
        let is_hidden = reads_index
            && leaf
                .path
                .match_indices('.')
                .any(|(dot, _)| is_deeper(leaf.path.split_at(dot).0));
        let limit = MAX_ANALYZED_OFFSET.get(context.settings);
        let analyzed_length = if kind != Kind::Fvh {
            options
                .max_analyzer_offset
                .map(|asked| checked_offset(asked, limit))
        } else {
            None
        };
        let analyzed_length = analyzed_length.transpose()?;
        let analyzed_length = if reads_index { None } else { analyzed_length };
        let length_max = (!reads_index && analyzed_length.is_none()).then_some(limit);

        let mut matched: BTreeSet<&str> = BTreeSet::new();
        if kind != Kind::Plain {
            matched.extend(options.matched_fields.iter().map(String::as_str));
        }
        if matched.is_empty() || kind != Kind::Fvh {
            matched.insert(&leaf.path);
        }
        if is_hidden {
            matched.clear();
        }
        let matched = matched.into_iter().filter_map(|name| mapping.field(name));
        let matchers = matched
            .filter(|(_, leaf)| kind != Kind::Fvh || fvh::can_highlight(leaf))
            .map(|(number, leaf)| {
                budget::tick();
                let field = shard.schema.leaf_field(number);
                let leaves = sought
                    .iter()
                    .filter(|sought| !options.require_field_match || Some(sought.field) == field);
                Matcher::new(context, leaf, leaves.cloned().collect())
            });
        let matchers = matchers.collect();
        let options = Arc::clone(options);
        Ok(FieldHighlighter {
            name,
            leaf,
            options,
            matchers,
            analyzed_length,
            length_max,
            kind,
            shard,
            scope,
        })
    }

    pub(super) fn fragments(&self, document: &Document<'_>) -> Result<Vec<String>> {
        budget::spend(64);
        if self.options.no_match_size == 0 && !self.matchers.iter().any(Matcher::can_match) {
            return Ok(Vec::new());
        }
        let values = self.values(document);
        budget::spend(values.iter().map(|text| 1 + text.as_str().len() / 64).sum());
        self.check_length(document, &values)?;
        Ok(match self.kind {
            Kind::Unified => unified::highlight(self, &values),
            Kind::Plain => plain::highlight(self, &values),
            Kind::Fvh => fvh::highlight(self, &values),
        })
    }

    fn values<'d>(&self, document: &'d Document<'_>) -> Vec<Text<'d>> {
        let mapping = self.shard.schema.mapping();
        let options = self.leaf.options();
        let mut path = &*self.leaf.path;
        let values = if options.store && !self.options.force_source {
            document.stored_values(mapping, path, self.scope)
        } else if mapping.source_enabled() {
            // A multi-field has the values of its parent.
            while let Some(parent) = mapping.multi_field_parent(path) {
                path = parent;
            }
            document.source_values(path)
        } else {
            Vec::new()
        };
        let kept = values
            .into_iter()
            .map(Text::new)
            .filter(|text| options.ignore_above.is_none_or(|limit| text.len() <= limit));
        match &options.normalizer {
            Some(name) => kept
                .map(|text| Text::new(self.shard.analysis.normalize(name, text.as_str()).into()))
                .collect(),
            None => kept.collect(),
        }
    }

    fn check_length(&self, document: &Document<'_>, values: &[Text<'_>]) -> Result<()> {
        let is_plain = self.kind == Kind::Plain;
        let length = if is_plain {
            values.iter().map(Text::len).max().unwrap_or(0)
        } else {
            unified::joined_length(values)
        };
        let Some(limit) = self.length_max.filter(|limit| length > *limit) else {
            return Ok(());
        };
        let (doc, advice) = match is_plain {
            true => (
                document.id.to_owned(),
                ", and highlighting with unified or fvh highlighter",
            ),
            false => (document.doc.to_string(), ""),
        };
        let field = self.name;
        let index = &self.shard.shard.index;
        Err(too_long_error(
            &format!("The length of [{field}] field of [{doc}] doc of [{index}] index"),
            limit,
            advice,
        ))
    }
}

fn has_offsets(leaf: &LeafField) -> bool {
    leaf.text("index_options") == Some("offsets")
        || leaf
            .text("term_vector")
            .is_some_and(|stored| stored.contains("offsets"))
}

fn checked_kind(name: &str, leaf: &LeafField, options: &Options) -> Result<Kind> {
    let Options {
        fragmenter,
        fragment_size,
        ..
    } = options;
    let is_cut = options.number_of_fragments > 0;
    let size_min = (3 * options.fragment_offset).max(1);
    Err(Error::illegal_argument(
        match options.highlighter.as_str() {
            "unified"
                if is_cut
                    && leaf.field_type.is_text()
                    && options.boundary_scanner == Some(BoundaryScanner::Chars) =>
            {
                "Invalid boundary scanner type: chars".to_owned()
            }
            "unified" => return Ok(Kind::Unified),
            "plain" if is_cut && fragmenter != "simple" && fragmenter != "span" => {
                format!("unknown fragmenter option [{fragmenter}] for the field [{name}]")
            }
            "plain" => return Ok(Kind::Plain),
            "fvh" if !fvh::can_highlight(leaf) => {
                format!(
                    "the field [{name}] should be indexed with term vector with position offsets to be used with fast vector highlighter"
                )
            }
            "fvh" if is_cut && *fragment_size < size_min => {
                format!(
                    "fragCharSize({fragment_size}) is too small. It must be {size_min} or higher."
                )
            }
            "fvh" => return Ok(Kind::Fvh),
            other => format!("unknown highlighter type [{other}] for the field [{name}]"),
        },
    ))
}

fn checked_offset(asked: i32, limit: usize) -> Result<usize> {
    match usize::try_from(asked) {
        Ok(0) | Err(_) => Err(Error::illegal_argument(format!(
            "the value [{asked}] of max_analyzer_offset is invalid"
        ))),
        Ok(offset) if offset > limit => Err(too_long_error("max_analyzer_offset", limit, "")),
        Ok(offset) => Ok(offset),
    }
}

fn too_long_error(subject: &str, limit: usize, advice: &str) -> Error {
    Error::illegal_argument(format!(
        "{subject} has exceeded [{limit}] - maximum allowed to be analyzed for highlighting. This maximum can be set by changing the \
         [index.highlight.max_analyzed_offset] index level setting. For large texts, indexing with offsets or term vectors{advice} is \
         recommended!"
    ))
}
