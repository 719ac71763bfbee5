//! What the suggesters return, and how the results of several shards are merged.

use super::request::{SuggestRequest, Suggester};
use super::spelling::Sort;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashSet};
use tandem_common::{Error, Result};

/// The result of one entry of `suggest`. Serialized untagged, because nodes of 0.13 send and expect
/// completions as a bare array.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Suggested {
    /// The results of the completion suggester, best first.
    Completions(Vec<Suggestion>),
    /// The results of the term or phrase suggester.
    Corrections {
        /// One per token for `term`, one for the whole text for `phrase`.
        entries: Vec<CorrectionEntry>,
    },
}

/// One completion.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Suggestion {
    /// The input as it was given.
    pub text: String,
    /// Its weight.
    pub weight: u32,
    /// Which of the merged results it came from; 0 before they are merged.
    pub shard_position: u32,
    /// The segment of its document, in the searcher that found it.
    pub segment: u32,
    /// Its document in that segment.
    pub doc: u32,
    /// The boost from contexts and fuzzy matching.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub boost: Option<u32>,
    /// The values that matched, by context name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub contexts: BTreeMap<String, Vec<String>>,
}

/// The corrections for a piece of the text. After the reduction it serializes as in the response.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CorrectionEntry {
    /// The token or the whole text.
    pub text: String,
    /// Its start, in UTF-16 code units.
    pub offset: usize,
    /// Its length, in UTF-16 code units.
    pub length: usize,
    /// The corrections, best first.
    pub options: Vec<Correction>,
    /// The score that a phrase must exceed according to one shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) cutoff: Option<f32>,
}

/// A corrected term or phrase.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Correction {
    /// The corrected text.
    pub text: String,
    /// The phrase with tags around the changed terms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub highlighted: Option<String>,
    /// The similarity of a term, or the likelihood of a phrase.
    pub score: f32,
    /// The document frequency of a term.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub freq: Option<u64>,
    /// With `collate.prune`: whether the phrase finds a document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collate_match: Option<bool>,
}

impl Suggested {
    /// Returns the completions, whose documents are fetched like hits.
    pub fn completions(&self) -> &[Suggestion] {
        match self {
            Suggested::Completions(completions) => completions,
            Suggested::Corrections { .. } => &[],
        }
    }
}

impl Suggestion {
    /// Returns its `_score`.
    pub fn score(&self) -> f32 {
        boosted(self.weight, self.boost) as f32
    }
}

pub(super) fn boosted(weight: u32, boost: Option<u32>) -> u64 {
    boost.map_or(u64::from(weight), |boost| {
        u64::from(weight.max(1)) * u64::from(boost)
    })
}

/// Merges the results of several shards into one per request.
///
/// # Errors
/// The indices analyze the text of a term suggester differently.
pub fn reduce_suggestions(
    requests: &[SuggestRequest],
    shards: Vec<Vec<Suggested>>,
) -> Result<Vec<Suggested>> {
    let mut shards: Vec<_> = shards.into_iter().map(Vec::into_iter).collect();
    let reduce = |request: &SuggestRequest| {
        let mut completions = Vec::new();
        let mut corrections = Vec::new();
        for (shard_position, shard) in (0..).zip(&mut shards) {
            match shard.next() {
                Some(Suggested::Completions(found)) => {
                    completions.extend(found.into_iter().map(|it| Suggestion {
                        shard_position,
                        ..it
                    }))
                }
                Some(Suggested::Corrections { entries }) => corrections.push(entries),
                None => {}
            }
        }
        let size = request.common.size();
        match &request.suggester {
            Suggester::Completion(_) => Ok(best_completions(completions, request, size)),
            Suggester::Term(options) => merge_corrections(corrections, options.sort, size),
            Suggester::Phrase(_) => merge_corrections(corrections, Sort::Score, size),
        }
    };
    requests.iter().map(reduce).collect()
}

pub(super) fn best_completions(
    mut found: Vec<Suggestion>,
    request: &SuggestRequest,
    size: usize,
) -> Suggested {
    let position = |it: &Suggestion| (it.shard_position, it.segment, it.doc);
    found.sort_by(|a, b| {
        b.score()
            .total_cmp(&a.score())
            .then_with(|| a.text.cmp(&b.text))
            .then_with(|| position(a).cmp(&position(b)))
    });
    if matches!(&request.suggester, Suggester::Completion(options) if options.skip_duplicates) {
        let mut seen = HashSet::new();
        found.retain(|suggestion| seen.insert(suggestion.text.clone()));
    }
    found.truncate(size);
    Suggested::Completions(found)
}

fn merge_corrections(
    shards: Vec<Vec<CorrectionEntry>>,
    sort: Sort,
    size: usize,
) -> Result<Suggested> {
    let mut shards = shards.into_iter();
    let mut entries = shards.next().unwrap_or_default();
    for others in shards {
        if !entries
            .iter()
            .map(|entry| &entry.text)
            .eq(others.iter().map(|entry| &entry.text))
        {
            return Err(Error::illegal_argument(
                "Can't merge suggest result, this might be caused by suggest calls across multiple indices with different analysis chains.",
            ));
        }
        for (entry, other) in entries.iter_mut().zip(others) {
            entry.options.extend(other.options);
            entry.cutoff = entry
                .cutoff
                .into_iter()
                .chain(other.cutoff)
                .reduce(f32::max);
        }
    }
    for CorrectionEntry {
        options, cutoff, ..
    } in &mut entries
    {
        options.sort_by(|a, b| a.text.cmp(&b.text));
        options.dedup_by(|other, kept| {
            if other.text == kept.text {
                kept.score = kept.score.max(other.score);
                kept.freq = kept.freq.zip(other.freq).map(|(a, b)| a.saturating_add(b));
                kept.collate_match = kept.collate_match.max(other.collate_match);
            }
            other.text == kept.text
        });
        if let Some(cutoff) = cutoff.take() {
            options.retain(|option| option.score > cutoff);
        }
        sort.keep_best(options, size);
    }
    Ok(Suggested::Corrections { entries })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn reduced(body: &serde_json::Value, shards: Vec<Vec<Suggested>>) -> serde_json::Value {
        let requests = SuggestRequest::read(
            &tandem_common::json::parse_tree(body.to_string().as_bytes()).unwrap(),
        )
        .unwrap();
        json!(reduce_suggestions(&requests, shards).unwrap())
    }

    #[test]
    fn completions_are_merged_by_weight_and_keep_their_wire_form() {
        let wire = |text, weight, shard| json!({"text": text, "weight": weight, "shard_position": shard, "segment": 0, "doc": 0});
        let shards = json!([
            [[wire("b", 2, 0), wire("a", 1, 0)]],
            [[wire("c", 9, 0), wire("a", 2, 0), wire("z", 1, 0)]]
        ]);
        let body = json!({"r": {"prefix": "x", "completion": {"field": "c", "size": 3, "skip_duplicates": true}}});
        assert_eq!(
            reduced(&body, serde_json::from_value(shards).unwrap()),
            json!([[wire("c", 9, 1), wire("a", 2, 1), wire("b", 2, 0)]])
        );
    }

    #[test]
    fn the_frequencies_of_a_term_add_up() {
        let wire = |freq| json!([{"entries": [{"text": "a", "offset": 0, "length": 1, "options": [{"text": "b", "score": 0.5, "freq": freq}]}]}]);
        let shards = serde_json::from_value(json!([wire(1), wire(2)])).unwrap();
        assert_eq!(
            reduced(&json!({"r": {"text": "a", "term": {"field": "t"}}}), shards),
            wire(3)
        );
    }
}
