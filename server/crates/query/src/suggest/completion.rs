//! The `completion` suggester: finds the highest-weighted inputs that start with a prefix.
//!
//! Each input is indexed as one term in a separate field. The term consists of the input's context,
//! analyzed form, weight and text. The inputs that share a prefix therefore form a range of term
//! ordinals.

use super::contexts::ContextFilter;
use super::prefix::{FuzzyOptions, Prefix};
use super::request::Common;
use super::results::{best_completions, boosted};
use super::spelling::TOKENS_MAX;
use super::weights::Weights;
use super::{Input, Suggested, Suggestion};
use crate::index_error;
use crate::query::automaton::{RegexpFlags, RegexpOptions, TermAutomaton};
use crate::query::join::level;
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashSet};
use std::ops::Range;
use tandem_common::json::{Node, ObjectField};
use tandem_common::{Error, Result, budget};
use tandem_mapping::field_types::{
    completion_key, split_completion_context, split_completion_entry,
};
use tandem_mapping::{FieldType, PositionedToken};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocSet as _, InvertedIndexReader, SegmentReader, TERMINATED};

/// The cache key of the weights of a completion field in a segment.
#[derive(PartialEq, Eq, Hash)]
struct WeightsOf(String);

#[derive(Clone, Debug, Default)]
pub(super) struct CompletionOptions {
    pub(super) skip_duplicates: bool,
    pub(super) fuzzy: Option<FuzzyOptions>,
    regex: RegexpOptions,
    /// Parsed on the shard, because their form depends on the mapping.
    pub(super) contexts: Option<Value>,
}

impl CompletionOptions {
    pub(super) fn read(body: &Node<'_>, common: &mut Common) -> Result<Self> {
        let mut options = Self::default();
        for field in ObjectField::all("completion", body)? {
            match field.key {
                "skip_duplicates" => options.skip_duplicates = field.flag()?,
                "fuzzy" if field.node.is_object() => {
                    options.fuzzy = Some(field.object(FuzzyOptions::read)?)
                }
                "fuzzy" => options.fuzzy = field.flag()?.then(FuzzyOptions::default),
                "regex" => options.regex = field.object(read_regex)?,
                "contexts" | "context" => {
                    options.contexts = Some(field.object(|node| node.to_value())?)
                }
                _ if common.take(field).map_err(|cause| field.failed(cause))? => {}
                _ => return Err(field.unknown()),
            }
        }
        Ok(options)
    }
}

fn read_regex(node: &Node<'_>) -> Result<RegexpOptions> {
    let mut options = RegexpOptions::default();
    for field in ObjectField::all("regex", node)? {
        match field.key {
            "flags" if field.node.kind_name() == "VALUE_NUMBER" => {
                options.flags = RegexpFlags(field.integer()?.into())
            }
            "flags" => options.flags = RegexpFlags::parse(field.text()?)?,
            "max_determinized_states" => {
                options.states_max = field
                    .size()?
                    .ok_or_else(|| field.invalid("maxDeterminizedStates must not be negative"))?;
            }
            _ => return Err(field.unknown()),
        }
    }
    Ok(options)
}

pub(super) fn suggest(input: &Input<'_>, options: &CompletionOptions) -> Result<Suggested> {
    let Input {
        shard,
        request,
        leaf,
        ..
    } = *input;
    if leaf.field_type != FieldType::Completion {
        return Err(Error::illegal_argument(format!(
            "Field [{}] is not a completion suggest field",
            request.common.field
        )));
    }
    let contexts = ContextFilter::new(leaf, options.contexts.as_ref())?;
    let keys = keys(input);
    let prefixes = keys.iter().filter(|key| !key.is_empty()).map(|key| {
        match (request.is_regex, options.fuzzy) {
            (true, Some(_)) => Err(Error::illegal_argument(
                "can not use 'fuzzy' options with 'regex",
            )),
            (true, None) => TermAutomaton::regexp(key, options.regex)
                .map(Box::new)
                .map(Prefix::Regex),
            (false, Some(fuzzy)) => Ok(Prefix::fuzzy(key.as_bytes(), fuzzy)),
            (false, None) => Ok(Prefix::Exact(key.as_bytes())),
        }
    });
    let prefixes = prefixes.collect::<Result<Vec<_>>>()?;
    let mut found = Vec::new();
    let Some(field) = shard.schema.second_field(input.leaf_number) else {
        return Ok(Suggested::Completions(found));
    };
    for ((segment, reader), view) in (0..)
        .zip(shard.searcher.segment_readers())
        .zip(shard.views())
    {
        let index = reader.inverted_index(field).map_err(index_error)?;
        let weights = view
            .derived
            .get(WeightsOf(leaf.path.to_string()), Weights::bytes, || {
                Weights::load(index.terms())
            })?;
        let mut entries = Entries {
            weights: &weights,
            ranges: BinaryHeap::new(),
        };
        for (context, boost) in contexts.matching(index.terms())? {
            for prefix in &prefixes {
                budget::spend(64);
                for (range, closeness) in prefix.ranges(index.terms(), context.as_bytes())? {
                    budget::tick();
                    entries.add(
                        range,
                        Some(boost + closeness as u32).filter(|boost| *boost > 0),
                    );
                }
            }
        }
        // A nested document has no source of its own, so its root document is suggested.
        let roots = shard
            .schema
            .nested()
            .map(|_| level(shard, reader, None))
            .transpose()?;
        let placed = |it: Suggestion| Suggestion {
            segment,
            doc: roots.as_ref().map_or(it.doc, |roots| roots.next(it.doc)),
            ..it
        };
        found.extend(
            collect(input, options, reader, &index, entries)?
                .into_values()
                .map(placed),
        );
    }
    Ok(best_completions(
        found,
        request,
        request.common.shard_size(),
    ))
}

/// Returns the analyzed forms of the prefix, or the regular expression.
fn keys(input: &Input<'_>) -> BTreeSet<String> {
    if input.request.is_regex {
        return BTreeSet::from([input.text.to_owned()]);
    }
    let tokens = input.analyze(input.text).into_iter().take(TOKENS_MAX);
    let tokens: Vec<_> = tokens
        .map(|token| PositionedToken {
            text: token.text,
            position: token.position,
            length: token.position_length,
        })
        .collect();
    // Older versions indexed a single key, with all synonyms concatenated and all gaps kept.
    let in_a_row: Vec<_> = tokens
        .iter()
        .map(|token| (token.position, token.text.clone()))
        .collect();
    input
        .leaf
        .completion_keys(&tokens)
        .into_iter()
        .chain([completion_key(
            &in_a_row,
            input.leaf.options().preserve_separators,
        )])
        .collect()
}

/// A range of term ordinals, ordered by its best entry.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RankedRange {
    score: u64,
    best: Reverse<usize>,
    start: usize,
    end: usize,
    boost: Option<u32>,
}

/// The ordinals of the matching entries with their boosts, by descending score.
struct Entries<'e> {
    weights: &'e Weights,
    ranges: BinaryHeap<RankedRange>,
}

impl Entries<'_> {
    fn add(&mut self, Range { start, end }: Range<usize>, boost: Option<u32>) {
        if let Some((best, weight)) = self.weights.heaviest(start..end) {
            self.ranges.push(RankedRange {
                score: boosted(weight, boost),
                best: Reverse(best),
                start,
                end,
                boost,
            });
        }
    }
}

impl Iterator for Entries<'_> {
    type Item = (usize, Option<u32>);

    fn next(&mut self) -> Option<Self::Item> {
        let RankedRange {
            best: Reverse(best),
            start,
            end,
            boost,
            ..
        } = self.ranges.pop()?;
        self.add(start..best, boost);
        self.add(best + 1..end, boost);
        Some((best, boost))
    }
}

/// Returns the best live documents of a segment, each with its best input.
fn collect(
    input: &Input<'_>,
    options: &CompletionOptions,
    reader: &SegmentReader,
    index: &InvertedIndexReader,
    entries: Entries<'_>,
) -> Result<BTreeMap<u32, Suggestion>> {
    let mut found = BTreeMap::new();
    let mut texts = HashSet::new();
    let mut term = Vec::new();
    for (ordinal, boost) in entries {
        index.terms().ord_to_term(ordinal as u64, &mut term)?;
        let entry = String::from_utf8_lossy(&term);
        let (Some((weight, text)), Some(info)) =
            (split_completion_entry(&entry), index.terms().get(&term)?)
        else {
            continue;
        };
        let context = if options.contexts.is_some() {
            split_completion_context(&entry)
        } else {
            None
        };
        let mut postings = index.read_postings_from_terminfo(&info, IndexRecordOption::Basic)?;
        let docs = std::iter::successors(Some(postings.doc()), |doc| {
            (*doc != TERMINATED).then(|| postings.advance())
        });
        for doc in docs.filter(|doc| *doc != TERMINATED && !reader.is_deleted(*doc)) {
            if !found.contains_key(&doc) {
                if found.len() == input.request.common.shard_size() {
                    return Ok(found);
                }
                if options.skip_duplicates && !texts.insert(text.to_owned()) {
                    break;
                }
            }
            let suggestion = found.entry(doc).or_insert_with(|| Suggestion {
                text: text.to_owned(),
                weight,
                doc,
                boost,
                ..Suggestion::default()
            });
            if let Some((_, name, value)) = context {
                let values = suggestion.contexts.entry(name.to_owned()).or_default();
                if let Err(position) = values.binary_search_by(|known| known.as_str().cmp(value)) {
                    values.insert(position, value.to_owned());
                }
            }
        }
    }
    Ok(found)
}
