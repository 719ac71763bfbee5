//! Splitting and replacing by a regular expression, with Java's rules, for callers outside scripts.

use super::java_regex::{Groups, JavaRegex, Program};
use super::watchdog::watched_search;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result};

/// The longest result of a replacement.
const REPLACED_BYTES_MAX: usize = 100 << 20;
/// The time for all matches in one text.
const TIME_MAX: Duration = Duration::from_secs(10);
/// The maximum number of parts in a split.
const PARTS_MAX: usize = 1_000_000;

/// A regular expression in Java's dialect.
#[derive(Clone, Debug)]
pub struct TextPattern(JavaRegex);

impl TextPattern {
    /// Compiles an expression.
    ///
    /// # Errors
    /// It is invalid or too large.
    pub fn new(pattern: &str) -> Result<TextPattern> {
        JavaRegex::new(pattern, "").map(TextPattern)
    }

    /// Java's `replaceAll`.
    ///
    /// # Errors
    /// The expression takes too long, or the result is too long.
    pub fn replace_all(&self, text: &str, replacement: &str) -> Result<String> {
        let mut out = String::new();
        let mut copied = 0;
        let mut at = 0;
        let deadline = clock::now() + TIME_MAX;
        let references = replacement.matches('$').count();
        while let Some((groups, (start, end))) = self.next(text, at, deadline)? {
            let longest = (0..groups.len())
                .filter_map(|group| groups.get(group))
                .map(|(from, to)| to - from)
                .max()
                .unwrap_or(0);
            if out.len() + replacement.len() + references.saturating_mul(longest)
                > REPLACED_BYTES_MAX
            {
                return Err(Error::illegal_argument(format!(
                    "the replaced text exceeds the limit of [{REPLACED_BYTES_MAX}] bytes"
                )));
            }
            out.push_str(text.get(copied..start).unwrap_or_default());
            self.0.expand(replacement, text, &groups, &mut out);
            (copied, at) = (end, JavaRegex::after(text, (start, end)));
        }
        out.push_str(text.get(copied..).unwrap_or_default());
        Ok(out)
    }

    /// Java's `split`: a positive `limit` caps the number of parts, and 0 drops trailing empty
    /// parts.
    ///
    /// # Errors
    /// The expression takes too long, or there are too many parts.
    pub fn split<'t>(&self, text: &'t str, limit: i32) -> Result<Vec<&'t str>> {
        let wanted = usize::try_from(limit)
            .ok()
            .filter(|limit| *limit > 0)
            .unwrap_or(usize::MAX);
        let mut parts = Vec::new();
        let mut begin = 0;
        let mut at = 0;
        let deadline = clock::now() + TIME_MAX;
        while parts.len() + 1 < wanted
            && let Some((_, (start, end))) = self.next(text, at, deadline)?
        {
            if parts.len() >= PARTS_MAX {
                return Err(Error::illegal_argument(format!(
                    "the text splits into more than [{PARTS_MAX}] parts"
                )));
            }
            // An empty match at the start makes no empty first part.
            if end > 0 {
                parts.push(text.get(begin..start).unwrap_or_default());
            }
            (begin, at) = (end, JavaRegex::after(text, (start, end)));
        }
        parts.push(text.get(begin..).unwrap_or_default());
        while limit == 0 && !text.is_empty() && parts.last() == Some(&"") {
            parts.pop();
        }
        Ok(parts)
    }

    fn next(
        &self,
        text: &str,
        at: usize,
        deadline: Instant,
    ) -> Result<Option<(Groups, (usize, usize))>> {
        let found = match self.0.program(text) {
            _ if clock::now() > deadline => None,
            Program::Backtracking(regex) if at <= text.len() => watched_search(regex, text, at)
                .ok()
                .map(|spans| spans.map(Groups)),
            _ => self.0.try_groups_at(text, at),
        };
        let found = found.ok_or_else(|| {
            Error::illegal_argument("the regular expression takes too long on this text")
        })?;
        Ok(found.and_then(|groups| groups.get(0).map(|whole| (groups, whole))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_split_follows_java() {
        for (pattern, text, limit, parts) in [
            (",", ",a,,b,,", 0, vec!["", "a", "", "b"]),
            (",", "a,,", -1, vec!["a", "", ""]),
            (",", "", 0, vec![""]),
            ("", "äb", 0, vec!["ä", "b"]),
            ("=", "a=b=c", 2, vec!["a", "b=c"]),
        ] {
            assert_eq!(
                TextPattern::new(pattern)
                    .unwrap()
                    .split(text, limit)
                    .unwrap(),
                parts,
                "{text}"
            );
        }
    }

    #[test]
    fn a_replacement_cannot_grow_without_bound() {
        let refused = TextPattern::new(".+")
            .unwrap()
            .replace_all(&"x".repeat(20_000), &"$0".repeat(20_000));
        assert!(
            refused
                .unwrap_err()
                .to_string()
                .contains("exceeds the limit")
        );
    }
}
