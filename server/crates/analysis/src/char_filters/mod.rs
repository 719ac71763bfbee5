//! Char filters, which change a text before it is tokenized.
//!
//! *What it is*: a catalogue, one file per filter. · *Types to know*: [`CharFilter`],
//! [`Corrections`]. · **Invariants**: a filter takes time linear in the text; the corrections map
//! every offset in its output to one in its input. · *How it fails*: bad settings when the index is
//! created, never on a text. · *How it is tested*: tables beside the code, with offsets.

mod anchors;
mod html_strip;
mod mapping;
mod pattern_replace;

use super::chain::utf16_length;
use super::section::Section;
use std::sync::Arc;
use tandem_common::{Error, Result, budget};

/// The output of a char filter.
#[derive(Debug)]
pub(crate) struct Filtered {
    pub(crate) text: String,
    pub(crate) corrections: Corrections,
}

/// The offset corrections of a filtered text.
#[derive(Clone, Debug, Default)]
pub(crate) struct Corrections {
    /// Pairs of an output offset and the difference to the input offset from there on, in ascending
    /// order.
    steps: Vec<(usize, isize)>,
}

impl Corrections {
    /// Records the difference to the input offset from this output offset on. A later call for the
    /// same offset wins.
    fn add(&mut self, unit: usize, further: isize) {
        budget::tick();
        match self.steps.last_mut() {
            Some(last) if last.0 == unit => last.1 = further,
            _ => self.steps.push((unit, further)),
        }
    }

    fn last(&self) -> isize {
        self.steps.last().map_or(0, |(_, further)| *further)
    }

    /// Maps an output offset to the input offset.
    pub(crate) fn original(&self, unit: usize) -> usize {
        let known = self.steps.partition_point(|(from, _)| *from <= unit);
        let further = known
            .checked_sub(1)
            .and_then(|last| self.steps.get(last))
            .map_or(0, |(_, further)| *further);
        unit.saturating_add_signed(further)
    }
}

/// Builds a filtered text piece by piece, with the corrections that Lucene's normalizing char
/// filters record.
#[derive(Default)]
pub(crate) struct Rewritten {
    text: String,
    /// The length of `text` in UTF-16 units.
    units: usize,
    corrections: Corrections,
}

impl Rewritten {
    /// Appends a piece that is as long as its source.
    pub(crate) fn keep(&mut self, piece: &str) {
        self.text.push_str(piece);
        self.units += utf16_length(piece);
    }

    pub(crate) fn replace(&mut self, old: &str, new: &str) {
        let start = self.units;
        let further = self.corrections.last();
        let old_length = utf16_length(old);
        self.keep(new);
        let new_length = self.units - start;
        if new_length < old_length {
            self.corrections.add(
                self.units,
                further + (old_length - new_length).cast_signed(),
            );
        }
        for extra in 1..=new_length.saturating_sub(old_length) {
            self.corrections
                .add(start + extra, further - extra.cast_signed());
        }
    }

    pub(crate) fn finish(self) -> Filtered {
        Filtered {
            text: self.text,
            corrections: self.corrections,
        }
    }
}

/// Changes a text before it is tokenized.
pub(crate) trait CharFilter: Send + Sync + std::fmt::Debug {
    /// The changed text.
    fn apply(&self, text: &str) -> Filtered;

    /// An upper bound on the factor by which a text grows.
    fn growth(&self) -> f64 {
        1.0
    }
}

/// Removes the tags of a text and decodes its entities, as the filter `html_strip` does.
pub fn strip_html(text: &str) -> String {
    html_strip::HtmlStrip::new(Vec::new()).apply(text).text
}

/// Builds a char filter from its settings; `None` if the type is unknown.
///
/// # Errors
/// A setting is missing or invalid.
pub(crate) fn build(type_name: &str, section: &Section<'_>) -> Result<Option<Arc<dyn CharFilter>>> {
    Ok(Some(match type_name {
        "html_strip" => Arc::new(html_strip::HtmlStrip::new(
            section.list("escaped_tags").unwrap_or_default(),
        )),
        "mapping" => {
            // `# => x` is a rule, not a comment.
            let is_rule = |line: &str| !line.starts_with('#') || line.contains("=>");
            let parse = |lines: &[String]| {
                mapping::Mapping::new(&Vec::from_iter(
                    lines.iter().filter(|line| is_rule(line)).cloned(),
                ))
            };
            let missing = || {
                Error::illegal_argument(
                    "mapping requires either `mappings` or `mappings_path` to be configured",
                )
            };
            Arc::new(
                section
                    .parse_lines("mappings", is_rule, parse)?
                    .ok_or_else(missing)?,
            )
        }
        "add_regex_start_end_anchors" => Arc::new(anchors::Anchors),
        "pattern_replace" => Arc::new(pattern_replace::PatternReplace::new(section)?),
        other => return super::plugins::char_filter(other, section),
    }))
}
