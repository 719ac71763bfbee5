//! The terms that `prefix` and `wildcard` mean, told one by one.

use tandem_common::{Error, Result};

/// A pattern for whole terms.
#[derive(Clone, Debug)]
pub(in crate::search) struct Glob {
    /// What stands between the stars; all terms begin with the first.
    parts: Vec<String>,
    /// For patterns with more than stars.
    regex: Option<regex::bytes::Regex>,
}

impl Glob {
    /// `wildcard` with stars, question marks and escapes.
    ///
    /// # Errors
    /// A pattern that is too large.
    pub(super) fn wildcard(pattern: &str, regex: &str) -> Result<Glob> {
        let (mut parts, mut is_plain, mut letters) = (vec![String::new()], true, pattern.chars());
        while let Some(letter) = letters.next() {
            match letter {
                '*' => parts.push(String::new()),
                '?' => is_plain = false,
                '\\' if is_plain => parts.last_mut().into_iter().for_each(|part| part.push(letters.next().unwrap_or('\\'))),
                _ if is_plain => parts.last_mut().into_iter().for_each(|part| part.push(letter)),
                _ => {}
            }
        }
        if !is_plain {
            // What comes before the first sign that is no letter still holds.
            parts.truncate(1);
        }
        let refused = |error: regex::Error| Error::illegal_argument(format!("[{pattern}] cannot be searched for: {error}"));
        let regex = (!is_plain).then(|| regex::bytes::Regex::new(&format!("^(?:{regex})$"))).transpose().map_err(refused)?;
        Ok(Glob { parts, regex })
    }

    /// Everything that begins like this.
    pub(super) fn prefix(text: &str) -> Glob {
        Glob { parts: vec![text.to_owned(), String::new()], regex: None }
    }

    /// What all fitting terms begin with.
    pub(in crate::search) fn beginning(&self) -> &str {
        self.parts.first().map_or("", String::as_str)
    }

    /// Whether every term that begins like this fits.
    pub(in crate::search) fn is_prefix(&self) -> bool {
        matches!(self.parts.as_slice(), [_, rest] if rest.is_empty()) && self.regex.is_none()
    }

    /// Whether a term fits.
    pub(in crate::search) fn fits(&self, term: &[u8]) -> bool {
        if let Some(regex) = &self.regex {
            return regex.is_match(term);
        }
        let [first, between @ .., last] = self.parts.as_slice() else {
            return self.parts.first().is_some_and(|whole| whole.as_bytes() == term);
        };
        let Some(mut rest) = term.strip_prefix(first.as_bytes()).and_then(|rest| rest.strip_suffix(last.as_bytes())) else { return false };
        for part in between {
            match memchr::memmem::find(rest, part.as_bytes()) {
                Some(at) => rest = rest.get(at + part.len()..).unwrap_or_default(),
                None => return false,
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stars_stand_for_anything_and_question_marks_for_a_letter() {
        for (pattern, regex, fitting, others) in [
            ("*-dev", "", vec!["-dev", "lib-dev"], vec!["lib-devel", "dev"]),
            ("a*b*c", "", vec!["abc", "a-b-b-c"], vec!["ab", "acb", "bc"]),
            ("ab*ba", "", vec!["abba", "ab.ba"], vec!["aba"]),
            ("*", "", vec!["", "x"], vec![]),
            ("whole", "", vec!["whole"], vec!["whol", "wholes"]),
            (r"a\*b", "", vec!["a*b"], vec!["ab", "axb"]),
            ("l?b*", "l(.|\n)b(.|\n)*", vec!["lib", "l\u{e4}bc"], vec!["lb", "alib"]),
        ] {
            let glob = Glob::wildcard(pattern, regex).unwrap();
            assert!(fitting.iter().all(|term| glob.fits(term.as_bytes())), "{pattern}");
            assert!(others.iter().all(|term| !glob.fits(term.as_bytes())), "{pattern}");
            assert!(fitting.iter().all(|term| term.starts_with(glob.beginning())), "{pattern}");
        }
        assert!(Glob::prefix("li").is_prefix() && Glob::prefix("li").fits(b"lib") && !Glob::prefix("li").fits(b"l"));
    }
}
