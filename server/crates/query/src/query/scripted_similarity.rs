//! Scores terms with the scripts of a `scripted` similarity.

use super::QueryContext;
use crate::explain::Explanation;
use crate::failure::Failure;
use crate::term_vectors::sum_doc_freq;
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};
use tandem_analysis::{SimilarityScripts, WordStatistics};
use tandem_common::json::java_double;
use tandem_common::{Error, Result};
use tandem_index::searcher::ShardSearcher;
use tandem_script::{NoDocument, Runner, Value};
use tantivy::Score;
use tantivy::schema::Field;

/// The scripts of a similarity, for one field of one search.
#[derive(Debug)]
pub(crate) struct ScriptedSimilarity {
    scripts: Arc<SimilarityScripts>,
    /// Of the script, and of the weight script.
    runners: Mutex<(Runner, Option<Runner>)>,
    shard: ShardSearcher,
    field: Field,
    sum_doc_freq: OnceLock<u64>,
    failure: Failure,
}

impl ScriptedSimilarity {
    pub(super) fn new(
        context: &QueryContext<'_>,
        scripts: Arc<SimilarityScripts>,
        field: Field,
    ) -> Self {
        let runners = Mutex::new((
            scripts.script.1.runner(),
            scripts
                .weight_script
                .as_ref()
                .map(|(_, compiled)| compiled.runner()),
        ));
        let shard = context.shard.clone();
        let failure = context.failure.clone();
        ScriptedSimilarity {
            scripts,
            runners,
            shard,
            field,
            sum_doc_freq: OnceLock::new(),
            failure,
        }
    }

    /// A script that fails ends the search, and scores 0 until then.
    pub(super) fn score(
        &self,
        word: &WordStatistics,
        frequency: f64,
        length: f64,
        boost: Score,
    ) -> f64 {
        self.run(word, frequency, length, boost).map_or_else(
            |error| {
                self.failure.record(error);
                0.0
            },
            |(_, score)| score,
        )
    }

    /// Returns the weight and the score.
    fn run(
        &self,
        word: &WordStatistics,
        frequency: f64,
        length: f64,
        boost: Score,
    ) -> Result<(f64, f64)> {
        self.failure.check()?;
        // The sum takes a pass over the term dictionary, so only a script that may read it gets it.
        let sum_doc_freq = if self.scripts.mention("umDocFreq") {
            self.sum_doc_freq()?
        } else {
            0
        };
        let [documents, doc_freq, total_term_freq, tokens] = word.counts().map(Value::from);
        let shared = [
            Value::object([("boost", boost.into())])?,
            Value::object([
                ("docCount", documents),
                ("sumDocFreq", (sum_doc_freq as i64).into()),
                ("sumTotalTermFreq", tokens),
            ])?,
            Value::object([("docFreq", doc_freq), ("totalTermFreq", total_term_freq)])?,
        ];
        let (script, weight_script) = &mut *self.runners.lock();
        let run = |runner: &mut Runner, own: Vec<Value>| {
            shared
                .iter()
                .cloned()
                .chain(own)
                .enumerate()
                .for_each(|(variable, value)| runner.set(variable, value));
            runner.run_number(&mut NoDocument)
        };
        let weight = weight_script
            .as_mut()
            .map_or(Ok(1.0), |runner| run(runner, Vec::new()))?;
        let doc = Value::object([
            ("freq", (frequency as f32).into()),
            ("length", (length as i32).into()),
        ])?;
        let score = run(script, vec![weight.into(), doc])?;
        if score >= 0.0 && score.is_finite() {
            return Ok((weight, score));
        }
        Err(Error::illegal_argument(format!(
            "Similarities should not return negative or infinite scores: [{}]",
            java_double(score)
        )))
    }

    fn sum_doc_freq(&self) -> Result<u64> {
        match self.sum_doc_freq.get() {
            Some(known) => Ok(*known),
            None => sum_doc_freq(&self.shard, self.field)
                .map(|sum| *self.sum_doc_freq.get_or_init(|| sum)),
        }
    }

    pub(crate) fn explain(
        &self,
        word: &WordStatistics,
        frequency: f32,
        length: u32,
        boost: Score,
    ) -> Result<Explanation> {
        let (weight, score) = self.run(word, frequency.into(), length.into(), boost)?;
        let [documents, doc_freq, total_term_freq, tokens] = word.counts();
        let weight_script = self
            .scripts
            .weight_script
            .as_ref()
            .map_or_else(|| "null".to_owned(), |(script, _)| script.to_string());
        let name = format!(
            "ScriptedSimilarity(weightScript=[{weight_script}], script=[{}])",
            self.scripts.script.0
        );
        Ok(
            Explanation::new(score as Score, format!("score from {name} computed from:")).with([
                Explanation::new(weight as Score, "weight"),
                Explanation::new(boost, "query.boost"),
                Explanation::long(documents, "field.docCount"),
                Explanation::long(self.sum_doc_freq()? as i64, "field.sumDocFreq"),
                Explanation::long(tokens, "field.sumTotalTermFreq"),
                Explanation::long(doc_freq, "term.docFreq"),
                Explanation::long(total_term_freq, "term.totalTermFreq"),
                Explanation::new(frequency, "doc.freq"),
                Explanation::long(length.into(), "doc.length"),
            ]),
        )
    }
}
