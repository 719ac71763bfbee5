//! The `pattern_replace` char filter: replaces the matches of a regular expression.

use super::{CharFilter, Corrections, Filtered};
use crate::chain::utf16_length;
use crate::section::Section;
use tandem_common::{Error, Result};
use tandem_script::java_regex::JavaRegex;

/// A regular expression and its replacement.
#[derive(Debug)]
pub(super) struct PatternReplace {
    regex: JavaRegex,
    replacement: String,
}

impl PatternReplace {
    /// Reads `pattern`, `replacement` and `flags`.
    ///
    /// # Errors
    /// The pattern is missing or invalid.
    pub(super) fn new(section: &Section<'_>) -> Result<PatternReplace> {
        let Some(pattern) = section.text("pattern") else {
            return Err(Error::illegal_argument(format!(
                "pattern is missing for [{}] char filter of type 'pattern_replace'",
                section.name()
            )));
        };
        let regex = JavaRegex::new(pattern, section.text("flags").unwrap_or_default())?;
        Ok(PatternReplace {
            regex,
            replacement: section.text("replacement").unwrap_or_default().to_owned(),
        })
    }
}

impl CharFilter for PatternReplace {
    fn growth(&self) -> f64 {
        // The pattern may match before each character, and at the end.
        (1 + 2 * self.replacement.len()) as f64
    }

    fn apply(&self, text: &str) -> Filtered {
        let mut out = String::with_capacity(text.len());
        let mut corrections = Corrections::default();
        let mut at = 0;
        let mut copied = 0;
        let mut written = 0_usize;
        let mut further = 0_isize;
        while let Some(groups) = self.regex.groups_at(text, at) {
            let Some((start, end)) = groups.get(0) else {
                break;
            };
            let skipped = text.get(copied..start).unwrap_or_default();
            out.push_str(skipped);
            written += utf16_length(skipped);
            let before = out.len();
            self.regex
                .expand(&self.replacement, text, &groups, &mut out);
            let replaced = utf16_length(out.get(before..).unwrap_or_default());
            let matched = utf16_length(text.get(start..end).unwrap_or_default());
            if replaced < matched {
                further += (matched - replaced).cast_signed();
                corrections.add(written + replaced, further);
            } else {
                for extra in matched..replaced {
                    further -= 1;
                    corrections.add(written + extra, further);
                }
            }
            written += replaced;
            copied = end;
            at = JavaRegex::after(text, (start, end));
        }
        out.push_str(text.get(copied..).unwrap_or_default());
        Filtered {
            text: out,
            corrections,
        }
    }
}
