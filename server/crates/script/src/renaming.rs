//! `rename_pattern` and `rename_replacement`.

use super::backtracking;
use fancy_regex::Regex;
use tandem_common::{Error, Result};

/// The longest replacement. A name has at most 255 bytes, and each of them could be replaced.
const REPLACEMENT_BYTES_MAX: usize = 1_024;

/// An optional regular expression and its replacement, as in Java's `replaceAll`.
pub struct Renaming(Option<(Regex, String)>);

impl Renaming {
    /// Compiles a pattern with its replacement. Without them, names stay as they are.
    ///
    /// # Errors
    /// The pattern or the replacement is not valid.
    pub fn new(rule: Option<&(String, String)>) -> Result<Self> {
        let Some((pattern, replacement)) = rule else {
            return Ok(Self(None));
        };
        let regex = backtracking::builder(pattern)?.build().map_err(|error| {
            Error::named(
                "pattern_syntax_exception",
                400,
                format!("{error}\n{pattern}"),
            )
        })?;
        let replacement = translated(replacement, &regex)?;
        Ok(Self(Some((regex, replacement))))
    }

    /// Replaces every match in `name`.
    ///
    /// # Errors
    /// The pattern backtracks too much.
    pub fn apply(&self, name: &str) -> Result<String> {
        let Some((regex, replacement)) = &self.0 else {
            return Ok(name.to_owned());
        };
        let renamed = regex.try_replacen(name, 0, replacement.as_str());
        Ok(renamed
            .map_err(|error| Error::illegal_argument(format!("cannot rename [{name}]: {error}")))?
            .into_owned())
    }
}

/// Translates a replacement from Java's syntax, in which `$1a` means group 1 followed by `a`, and a
/// backslash is the escape character.
fn translated(replacement: &str, regex: &Regex) -> Result<String> {
    let illegal = |detail: &str| {
        Error::illegal_argument(format!("{detail} in the replacement [{replacement}]"))
    };
    if replacement.len() > REPLACEMENT_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "a replacement may have at most [{REPLACEMENT_BYTES_MAX}] bytes"
        )));
    }
    let mut text = String::new();
    let mut letters = replacement.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => match letters
                .next()
                .ok_or_else(|| illegal("character to be escaped is missing"))?
            {
                '$' => text.push_str("$$"),
                escaped => text.push(escaped),
            },
            '$' if letters.next_if_eq(&'{').is_some() => {
                let name: String = letters
                    .by_ref()
                    .take_while(|letter| *letter != '}')
                    .collect();
                if !regex
                    .capture_names()
                    .any(|known| known == Some(name.as_str()))
                {
                    return Err(illegal(&format!("No group with name {{{name}}}")));
                }
                text.push_str(&format!("${{{name}}}"));
            }
            '$' => {
                let digit = |letter: Option<&char>| {
                    letter
                        .and_then(|letter| letter.to_digit(10))
                        .map(|digit| digit as usize)
                };
                let mut group = digit(letters.next().as_ref())
                    .ok_or_else(|| illegal("Illegal group reference"))?;
                // Further digits belong to the number as long as there is such a group.
                while let Some(longer) = digit(letters.peek())
                    .map(|next| group * 10 + next)
                    .filter(|longer| *longer < regex.captures_len())
                {
                    group = longer;
                    letters.next();
                }
                if group >= regex.captures_len() {
                    return Err(illegal(&format!("No group {group}")));
                }
                text.push_str(&format!("${{{group}}}"));
            }
            other => text.push(other),
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn renaming(pattern: &str, replacement: &str) -> Result<Renaming> {
        Renaming::new(Some(&(pattern.to_owned(), replacement.to_owned())))
    }

    #[test]
    fn a_replacement_has_the_syntax_of_java() {
        for (pattern, replacement, expected) in [
            ("(.+)", "$1_old", "ab_old"),
            ("(a)(b)", "$21$1", "b1a"),
            ("(?<x>a)", "${x}\\$", "a$b"),
            ("[ab]", "x", "xx"),
            ("c", "x", "ab"),
        ] {
            assert_eq!(
                renaming(pattern, replacement).unwrap().apply("ab").unwrap(),
                expected
            );
        }
        for (pattern, replacement) in [
            ("(", ""),
            ("a", "$1"),
            ("a", "$"),
            ("a", "\\"),
            ("a", "${x}"),
        ] {
            assert!(
                renaming(pattern, replacement).is_err(),
                "{pattern} {replacement}"
            );
        }
    }
}
