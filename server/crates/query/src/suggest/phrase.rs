//! The `phrase` suggester: picks one candidate for each term of the text, so that the whole phrase
//! is most likely.

use super::generator::{Candidate, Generator};
use super::language_model::LanguageModel;
use super::phrase_options::PhraseOptions;
use super::spelling::Dictionary;
use super::{Correction, CorrectionEntry, Input, Suggested};
use crate::query::QueryContext;
use std::collections::{BTreeMap, HashSet};
use tandem_analysis::TokenKind;
use tandem_common::{Error, Result, budget};

/// The maximum total number of terms in the partial phrases scored for one suggestion. Bounds its
/// time and memory.
const SCORED_TERMS_MAX: usize = 10_000_000;

/// The candidates for one position. The first is the term of the text.
type Slot = Vec<Candidate>;

/// A phrase, or the start of one.
#[derive(Clone, Default)]
struct Path {
    /// The index of the candidate in each slot.
    choices: Vec<usize>,
    /// The decimal logarithm of its probability.
    logarithm: f64,
}

impl Path {
    fn errors(&self) -> usize {
        self.choices.iter().filter(|choice| **choice > 0).count()
    }

    /// OpenSearch raises e, not 10, to the decimal logarithm.
    fn score(&self) -> f64 {
        self.logarithm.exp().min(f64::from(f32::MAX))
    }

    fn candidates<'s>(&self, slots: &'s [Slot]) -> Vec<&'s Candidate> {
        slots
            .iter()
            .zip(&self.choices)
            .filter_map(|(slot, choice)| slot.get(*choice))
            .collect()
    }

    /// Joins the terms, with tags around each run of changed ones.
    fn text(&self, slots: &[Slot], (pre, post): (&str, &str)) -> String {
        let terms: Vec<_> = self
            .candidates(slots)
            .into_iter()
            .zip(&self.choices)
            .map(|(it, choice)| (it.term.as_str(), *choice > 0))
            .collect();
        let runs = terms.chunk_by(|a, b| a.1 == b.1).map(|run| {
            budget::tick();
            let joined = run
                .iter()
                .map(|(term, _)| *term)
                .collect::<Vec<_>>()
                .join(" ");
            if run.iter().any(|(_, is_changed)| *is_changed) {
                format!("{pre}{joined}{post}")
            } else {
                joined
            }
        });
        runs.collect::<Vec<_>>().join(" ")
    }
}

pub(super) fn suggest(
    input: &Input<'_>,
    options: &PhraseOptions,
    context: &QueryContext<'_>,
) -> Result<Suggested> {
    let length = input.text.encode_utf16().count();
    let mut entry = CorrectionEntry {
        text: input.text.to_owned(),
        offset: 0,
        length,
        options: Vec::new(),
        cutoff: None,
    };
    let slots = slots(input, options)?;
    let dictionary = Dictionary::open(input.shard, &input.leaf.path)?;
    if !slots.is_empty() && dictionary.tokens() > 0 {
        let model = LanguageModel::new(dictionary, options.smoothing, &options.separator);
        let gram_size = options
            .gram_size
            .unwrap_or_else(|| shingle_size(input))
            .min(3);
        let mut search = PathSearch {
            slots: &slots,
            model,
            gram_size,
            size: input.request.common.shard_size(),
            scored_terms: 0,
        };
        let cutoff =
            search.best(0)?.first().map_or(0.0, Path::score) * f64::from(options.confidence);
        let errors = if options.max_errors >= 1.0 {
            options.max_errors
        } else {
            (options.max_errors * slots.len() as f32).round()
        };
        let paths = search.best((errors as usize).max(1))?;
        entry.cutoff = Some(cutoff as f32);
        entry.options.extend(
            paths
                .iter()
                .filter(|path| path.score() > cutoff)
                .map(|path| Correction {
                    text: path.text(&slots, ("", "")),
                    highlighted: options
                        .tags
                        .as_ref()
                        .map(|(pre, post)| path.text(&slots, (pre, post))),
                    score: path.score() as f32,
                    ..Correction::default()
                }),
        );
    }
    if let Some(collate) = &options.collate {
        collate.apply(context, &mut entry.options)?;
    }
    Ok(Suggested::Corrections {
        entries: vec![entry],
    })
}

/// Returns the number of tokens, up to 3, in the longest shingle that the analyzer makes.
fn shingle_size(input: &Input<'_>) -> usize {
    let sample = "first second third";
    let shingles = input
        .analyze(sample)
        .into_iter()
        .filter(|token| token.kind == TokenKind::SHINGLE);
    shingles
        .filter_map(|token| sample.get(token.start_offset..token.end_offset))
        .map(|words| words.split(' ').count())
        .max()
        .unwrap_or(1)
}

/// Returns the candidates for each term of the text; none for a text that reaches `token_limit`.
fn slots(input: &Input<'_>, options: &PhraseOptions) -> Result<Vec<Slot>> {
    let generators = options
        .generators
        .iter()
        .filter_map(|it| Generator::open(input.shard, it, options.likelihood).transpose());
    let generators = generators.collect::<Result<Vec<_>>>()?;
    let mut tokens = input.analyze(input.text);
    if tokens.is_empty() {
        return Ok(Vec::new());
    }
    let Some(main) = generators.first() else {
        return Ok(Vec::new());
    };
    tokens.retain(|token| !options.force_unigrams || token.kind != TokenKind::SHINGLE);
    if tokens.is_empty() {
        return Err(Error::illegal_argument(
            "At least one unigram is required but all tokens were ngrams",
        ));
    }
    let positions: Vec<_> = tokens
        .chunk_by(|a, b| a.position == b.position && b.kind == TokenKind::SYNONYM)
        .collect();
    if positions.len() >= options.token_limit {
        return Ok(Vec::new());
    }
    let mut slots = Vec::new();
    for (token, synonyms) in positions.into_iter().filter_map(<[_]>::split_first) {
        let (original, doc_freq) = main.unchanged(&token.text)?;
        let mut slot = Vec::new();
        for synonym in synonyms {
            slot.extend(
                Some(main.unchanged(&synonym.text)?.0).filter(|synonym| synonym.total_freq > 0),
            );
        }
        for generator in &generators {
            slot.extend(generator.replacements(&token.text, doc_freq)?);
        }
        // The last generator that proposes a term decides its likelihood.
        let mut seen = HashSet::new();
        slot.reverse();
        slot.retain(|candidate| seen.insert(candidate.term.clone()));
        slot.sort_by(|a, b| {
            b.score
                .total_cmp(&a.score)
                .then_with(|| a.term.cmp(&b.term))
        });
        slot.truncate(input.request.common.shard_size());
        slot.insert(0, original);
        slots.push(slot);
    }
    Ok(slots)
}

/// A Viterbi search for the `size` most likely phrases.
struct PathSearch<'s> {
    slots: &'s [Slot],
    model: LanguageModel<'s>,
    gram_size: usize,
    size: usize,
    scored_terms: usize,
}

impl PathSearch<'_> {
    fn best(&mut self, errors_max: usize) -> Result<Vec<Path>> {
        let mut paths = vec![Path::default()];
        for slot in self.slots {
            // Paths with the same last terms and error count have the same continuations, so only
            // the best of them need to be kept.
            let mut by_state: BTreeMap<(usize, Vec<usize>), Vec<Path>> = BTreeMap::new();
            for path in &paths {
                for choice in 0..if path.errors() < errors_max {
                    slot.len()
                } else {
                    1
                } {
                    let longer = self.extended(path.clone(), choice)?;
                    let history = longer
                        .choices
                        .iter()
                        .rev()
                        .take(self.gram_size - 1)
                        .copied()
                        .collect();
                    by_state
                        .entry((longer.errors(), history))
                        .or_default()
                        .push(longer);
                }
            }
            paths = by_state
                .into_values()
                .flat_map(|rivals| self.most_likely(rivals))
                .collect();
        }
        Ok(self.most_likely(paths))
    }

    fn extended(&mut self, mut path: Path, choice: usize) -> Result<Path> {
        budget::spend(16);
        path.choices.push(choice);
        self.scored_terms += path.choices.len().max(10);
        if self.scored_terms > SCORED_TERMS_MAX {
            return Err(Error::illegal_argument(
                "too many phrases to score: lower [max_errors], [size] or [shard_size]",
            ));
        }
        let candidates = path.candidates(self.slots);
        let gram = candidates
            .split_at(candidates.len().saturating_sub(self.gram_size))
            .1;
        let probability =
            gram.last().map_or(1.0, |last| last.likelihood) * self.model.probability(gram)?;
        path.logarithm += probability.max(0.0).log10();
        Ok(path)
    }

    fn most_likely(&self, mut paths: Vec<Path>) -> Vec<Path> {
        let terms = |path: &Path| {
            path.candidates(self.slots)
                .into_iter()
                .map(|candidate| &candidate.term)
        };
        paths.sort_by(|a, b| {
            b.logarithm
                .total_cmp(&a.logarithm)
                .then_with(|| terms(a).cmp(terms(b)))
        });
        paths.truncate(self.size);
        paths
    }
}
