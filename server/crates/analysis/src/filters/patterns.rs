//! Filters with regular expressions: `pattern_replace`, `pattern_capture`.

use crate::chain::{Expander, ExpanderFactory, FilterOutcome, Queue, WordFilter};
use crate::cost::growth_by;
use crate::token::Word;
use tandem_script::java_regex::JavaRegex;

/// Replaces the matches of a regular expression in each token.
#[derive(Clone, Debug)]
pub(crate) struct PatternReplace {
    pub(crate) regex: JavaRegex,
    pub(crate) replacement: String,
    pub(crate) all: bool,
}

impl WordFilter for PatternReplace {
    fn growth(&self) -> f64 {
        (1 + self.replacement.len()) as f64
    }

    fn apply(&self, word: &mut Word) -> FilterOutcome {
        let text = std::mem::take(&mut word.text);
        let mut out = String::with_capacity(text.len());
        let mut at = 0;
        let mut copied = 0;
        while let Some(groups) = self.regex.groups_at(&text, at) {
            let Some((start, end)) = groups.get(0) else {
                break;
            };
            out.push_str(text.get(copied..start).unwrap_or_default());
            self.regex
                .expand(&self.replacement, &text, &groups, &mut out);
            copied = end;
            at = JavaRegex::after(&text, (start, end));
            if !self.all {
                break;
            }
        }
        out.push_str(text.get(copied..).unwrap_or_default());
        word.text = out;
        FilterOutcome::Kept
    }
}

/// Emits a token for each capture group that matches in a token.
#[derive(Clone, Debug)]
pub(crate) struct PatternCapture {
    pub(crate) patterns: Vec<JavaRegex>,
    pub(crate) preserve_original: bool,
}

struct PatternCaptureExpander<'a>(&'a PatternCapture);

impl ExpanderFactory for PatternCapture {
    fn growth(&self, bytes: f64) -> f64 {
        // A group that looks ahead may capture the rest of the token at every offset.
        1.0 + growth_by(self.patterns.len() as f64, bytes)
    }

    fn start(&self) -> Box<dyn Expander + '_> {
        Box::new(PatternCaptureExpander(self))
    }
}

impl PatternCapture {
    /// Returns the byte range of every group, ordered by start. Ties keep the order of the
    /// patterns.
    fn captured(&self, text: &str) -> Vec<(usize, usize)> {
        let mut found = Vec::new();
        for (number, pattern) in self.patterns.iter().enumerate() {
            let mut at = 0;
            while let Some(groups) = pattern.groups_at(text, at) {
                let Some(whole) = groups.get(0) else { break };
                // A pattern without groups emits its whole match.
                let from = usize::from(groups.len() > 1);
                for group in from..groups.len() {
                    if let Some((start, end)) = groups.get(group).filter(|(start, end)| end > start)
                        && !(self.preserve_original && start == 0 && end == text.len())
                    {
                        found.push((start, number, group, end));
                    }
                }
                at = JavaRegex::after(text, whole);
            }
        }
        found.sort_by_key(|(start, ..)| *start);
        found
            .into_iter()
            .map(|(start, _, _, end)| (start, end))
            .collect()
    }
}

impl Expander for PatternCaptureExpander<'_> {
    fn push(&mut self, word: Word, out: &mut Queue) {
        let captured = self.0.captured(&word.text);
        if self.0.preserve_original || captured.is_empty() {
            out.push_back(word.clone());
        }
        for (number, (start, end)) in captured.into_iter().enumerate() {
            let piece = word.text.get(start..end).unwrap_or_default();
            let increment = if number == 0 && !self.0.preserve_original {
                word.increment
            } else {
                0
            };
            out.push_back(Word {
                increment,
                ..word.with_text(piece)
            });
        }
    }
}
