//! `rescore` on one shard.

use super::TopDoc;
use crate::fetch::DocScorer;
use crate::query::QueryContext;
use crate::source::Rescorer;
use tandem_common::Result;
use tantivy::DocAddress;

/// The documents that each rescorer has looked at.
pub(crate) type Windows = Vec<Vec<DocAddress>>;

/// Rescorers with their built queries.
pub(crate) struct Rescoring<'s>(Vec<(&'s Rescorer, DocScorer<'s>)>);

impl<'s> Rescoring<'s> {
    pub(crate) fn new(context: &QueryContext<'s>, rescorers: &'s [Rescorer]) -> Result<Self> {
        let scorer = |rescorer: &Rescorer| {
            DocScorer::scoring(
                context.shard,
                &*rescorer.query.build_on_shard(&context.separate(None))?,
            )
        };
        rescorers
            .iter()
            .map(|rescorer| Ok((rescorer, scorer(rescorer)?)))
            .collect::<Result<_>>()
            .map(Rescoring)
    }

    /// Returns how many top docs are needed to rescore them and keep `kept`.
    pub(crate) fn needed(&self, kept: usize) -> usize {
        if kept == 0 {
            return 0;
        }
        self.0
            .iter()
            .map(|(rescorer, _)| rescorer.window_size)
            .fold(kept, usize::max)
    }

    /// Rescores and reorders the top docs. Updates `max_score` if there is one.
    pub(crate) fn apply(
        &self,
        top_docs: &mut [TopDoc],
        max_score: &mut Option<f32>,
    ) -> Result<Windows> {
        let score = |top_doc: &TopDoc| top_doc.score.unwrap_or(0.0);
        let mut windows = Vec::new();
        for (rescorer, scorer) in &self.0 {
            let window: Vec<DocAddress> = top_docs
                .iter()
                .take(rescorer.window_size)
                .map(TopDoc::address)
                .collect();
            let mut second_scores = scorer.scores(&window)?.into_iter();
            for top_doc in &mut *top_docs {
                top_doc.score =
                    Some(rescorer.combine(score(top_doc), second_scores.next().flatten()));
            }
            top_docs.sort_by(|a, b| score(b).total_cmp(&score(a)).then(a.seq_no.cmp(&b.seq_no)));
            *max_score = max_score.and(top_docs.first().map(score));
            windows.push(window);
        }
        Ok(windows)
    }
}
