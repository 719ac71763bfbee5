//! A phrase with slop, matched and scored as Lucene does.
//!
//! Each term of the phrase stands on one of its positions in a document, a repeated term on different ones. Less its offset in the
//! phrase, that says where the phrase would start; the distance between the first and the last of these starts must be within the slop.
//! Each match adds `1 / (1 + distance)` to the frequency. tantivy's phrase query knows neither repeats nor distances.

use super::similarity::{norms, word_statistics};
use crate::analysis::{Model, WordStatistics};
use std::sync::Arc;
use tantivy::fieldnorm::FieldNormReader;
use tantivy::postings::{Postings, SegmentPostings};
use tantivy::query::{EmptyScorer, EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, TantivyError, Term};

#[derive(Clone, Debug)]
pub(super) struct SloppyPhrase {
    /// Terms of one field by rising offset.
    terms: Arc<[(usize, Term)]>,
    slop: u32,
    model: Model,
}

impl SloppyPhrase {
    pub(super) fn new(mut terms: Vec<(usize, Term)>, slop: u32, model: Model) -> Self {
        // A token that a filter has doubled in place is no repeat.
        terms.sort();
        terms.dedup();
        SloppyPhrase { terms: terms.into(), slop, model }
    }
}

impl IndexQuery for SloppyPhrase {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        let words = word_statistics(scoring, self.terms.iter().map(|(_, term)| term), self.model)?;
        Ok(Box::new(SloppyWeight { phrase: self.clone(), words }))
    }
}

#[derive(Clone)]
struct SloppyWeight {
    phrase: SloppyPhrase,
    words: Arc<[WordStatistics]>,
}

impl Weight for SloppyWeight {
    fn scorer(&self, reader: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let terms = &self.phrase.terms;
        let Some(field) = terms.first().map(|(_, term)| term.field()) else { return Ok(Box::new(EmptyScorer)) };
        let index = reader.inverted_index(field)?;
        let (mut postings, mut cursors) = (Vec::new(), Vec::new());
        for (number, (offset, term)) in terms.iter().enumerate() {
            let Some(found) = index.read_postings(term, IndexRecordOption::WithFreqsAndPositions)? else {
                return Ok(Box::new(EmptyScorer));
            };
            postings.push((number, found));
            let repeat = (number + 1..terms.len()).find(|later| terms[*later].1 == *term);
            cursors.push(Cursor { positions: Vec::new(), at: 0, offset: *offset as i64, repeat });
        }
        postings.sort_by_key(|(_, postings)| postings.doc_freq());
        let mut scorer =
            SloppyScorer { weight: self.clone(), postings, cursors, norms: norms(reader, field)?, boost, doc: 0, frequency: 0.0 };
        scorer.find_from(0);
        Ok(Box::new(scorer))
    }

    fn explain(&self, reader: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let mut scorer = self.scorer(reader, 1.0)?;
        if scorer.seek(doc) != doc {
            return Err(TantivyError::InvalidArgument(format!("document [{doc}] does not match")));
        }
        Ok(Explanation::new("sloppy phrase", scorer.score()))
    }
}

struct SloppyScorer {
    weight: SloppyWeight,
    /// The rarest first, each with the number of its cursor.
    postings: Vec<(usize, SegmentPostings)>,
    cursors: Vec<Cursor>,
    norms: FieldNormReader,
    boost: Score,
    doc: DocId,
    frequency: f32,
}

impl SloppyScorer {
    fn find_from(&mut self, mut target: DocId) -> DocId {
        'candidates: while target < TERMINATED {
            for (_, postings) in &mut self.postings {
                let reached = if postings.doc() < target { postings.seek(target) } else { postings.doc() };
                if reached > target {
                    target = reached;
                    continue 'candidates;
                }
            }
            for (number, postings) in &mut self.postings {
                let cursor = &mut self.cursors[*number];
                postings.positions(&mut cursor.positions);
                cursor.at = 0;
            }
            self.frequency = frequency(&mut self.cursors, self.weight.phrase.slop.into());
            if self.frequency > 0.0 {
                break;
            }
            target += 1;
        }
        self.doc = target.min(TERMINATED);
        self.doc
    }
}

impl DocSet for SloppyScorer {
    fn advance(&mut self) -> DocId {
        self.find_from(self.doc + 1)
    }

    fn seek(&mut self, target: DocId) -> DocId {
        if target > self.doc { self.find_from(target) } else { self.doc }
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.postings.first().map_or(0, |(_, rarest)| rarest.doc_freq())
    }
}

impl Scorer for SloppyScorer {
    fn score(&mut self) -> Score {
        let (frequency, length) = (f64::from(self.frequency), f64::from(self.norms.fieldnorm(self.doc)));
        let score: f64 = self.weight.words.iter().map(|word| self.weight.phrase.model.score(word, frequency, length)).sum();
        self.boost * score as Score
    }
}

/// One term of the phrase on its positions in a document.
struct Cursor {
    positions: Vec<u32>,
    at: usize,
    offset: i64,
    /// The next cursor with the same term.
    repeat: Option<usize>,
}

impl Cursor {
    fn position(&self) -> Option<u32> {
        self.positions.get(self.at).copied()
    }

    /// Where the phrase starts by this term.
    fn start(&self) -> i64 {
        i64::from(self.position().unwrap_or(u32::MAX)) - self.offset
    }
}

/// Moves the repeats of a cursor's term behind it. `None` when one of them, or itself, has no position left.
fn separate_repeats(cursors: &mut [Cursor], mut number: usize) -> Option<()> {
    loop {
        let taken = cursors[number].position()?;
        let Some(repeat) = cursors[number].repeat else { return Some(()) };
        while cursors[repeat].position()? <= taken {
            cursors[repeat].at += 1;
        }
        number = repeat;
    }
}

/// The sloppy frequency of the phrase in a document; 0 where it does not match.
fn frequency(cursors: &mut [Cursor], slop: i64) -> f32 {
    let mut frequency = 0.0;
    let mut has_more = (0..cursors.len()).all(|number| separate_repeats(cursors, number).is_some());
    while has_more {
        let Some(first) = (0..cursors.len()).min_by_key(|number| cursors[*number].start()) else { break };
        let others = cursors.iter().enumerate().filter(|(number, _)| *number != first);
        let second_start = others.map(|(_, cursor)| cursor.start()).min().unwrap_or(cursors[first].start());
        // As long as the first term stays the first, moving it on only narrows the same match.
        let mut distance = i64::MAX;
        while has_more && cursors[first].start() <= second_start {
            let last_start = cursors.iter().map(Cursor::start).fold(second_start, i64::max);
            distance = distance.min(last_start - cursors[first].start());
            cursors[first].at += 1;
            has_more = separate_repeats(cursors, first).is_some();
        }
        if distance <= slop {
            frequency += 1.0 / (1.0 + distance as f32);
        }
    }
    frequency
}
