//! Joins completions with their documents, which are fetched together with the hits.

use std::collections::BTreeMap;
use tandem_common::budget;
use tandem_query::{CorrectionEntry, Hit, SuggestRequest, Suggested, Suggestion, TopDoc};

/// The result of one entry of `suggest`.
#[derive(Clone, Debug)]
pub struct SuggestionEntry {
    /// The entry name.
    pub name: String,
    /// The kind of suggester.
    pub type_name: &'static str,
    /// The text from the request.
    pub text: String,
    /// What the suggester found.
    pub options: SuggestedOptions,
}

/// What a suggester found.
#[derive(Clone, Debug)]
pub enum SuggestedOptions {
    /// Completions, best first.
    Completions(Vec<SuggestedOption>),
    /// The entries of a term or phrase suggester.
    Corrections(Vec<CorrectionEntry>),
}

/// One completion.
#[derive(Clone, Debug)]
pub struct SuggestedOption {
    /// The completion input that matched.
    pub text: String,
    /// The index of its document.
    pub index: String,
    /// Its document, whose score is the weight.
    pub hit: Hit,
    /// The contexts that matched, by name.
    pub contexts: BTreeMap<String, Vec<String>>,
}

/// Returns the documents to fetch.
pub(super) fn top_docs(suggested: &[Suggested]) -> impl Iterator<Item = TopDoc> {
    suggested
        .iter()
        .flat_map(Suggested::completions)
        .map(as_top_doc)
}

/// A suggestion's document, to be loaded like a hit.
fn as_top_doc(suggestion: &Suggestion) -> TopDoc {
    TopDoc {
        shard_position: suggestion.shard_position,
        segment: suggestion.segment,
        doc: suggestion.doc,
        score: Some(suggestion.score()),
        sort: Default::default(),
        seq_no: 0,
    }
}

/// Pairs suggestions with their documents, which must be in the same order.
pub(super) fn entries(
    requests: &[SuggestRequest],
    suggested: Vec<Suggested>,
    documents: &mut impl Iterator<Item = Option<(String, Hit)>>,
) -> Vec<SuggestionEntry> {
    let mut entries = Vec::with_capacity(requests.len());
    for (request, suggestions) in requests.iter().zip(suggested) {
        budget::tick();
        let option = |(suggestion, document): (Suggestion, Option<(String, Hit)>)| {
            let (index, hit) = document?;
            Some(SuggestedOption {
                text: suggestion.text,
                index,
                hit,
                contexts: suggestion.contexts,
            })
        };
        let options = match suggestions {
            Suggested::Completions(found) => SuggestedOptions::Completions(
                found
                    .into_iter()
                    .zip(documents.by_ref())
                    .filter_map(option)
                    .collect(),
            ),
            Suggested::Corrections { entries } => SuggestedOptions::Corrections(entries),
        };
        entries.push(SuggestionEntry {
            name: request.name.clone(),
            type_name: request.type_name(),
            text: request.text.clone().unwrap_or_default(),
            options,
        });
    }
    entries
}
