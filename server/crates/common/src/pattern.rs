//! Wildcard patterns, in which `*` matches any sequence of characters, as in index names, source
//! filters and `filter_path`.

use crate::budget;
use crate::error::{Error, Result};

/// The limits of a regular expression. The libraries cannot be stopped while they compile one,
/// which takes some hundred bytes for each byte and, with look-around, time that grows with the
/// square of the groups.
const REGEX_BYTES_MAX: usize = 1 << 20;
const REGEX_GROUPS_MAX: usize = 10_000;

/// Refuses a regular expression of a request that is too large to compile. Background work, such as
/// opening a shard, is exempt.
///
/// # Errors
/// `illegal_argument_exception`
pub fn check_regex_size(regex: &str) -> Result<()> {
    budget::checkpoint();
    if budget::limits().is_none()
        || (regex.len() <= REGEX_BYTES_MAX && regex.matches('(').count() <= REGEX_GROUPS_MAX)
    {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "a regular expression may have [{REGEX_BYTES_MAX}] bytes and [{REGEX_GROUPS_MAX}] groups"
    )))
}

/// Whether `text` matches `pattern`, in which `*` matches zero or more characters.
pub fn matches(pattern: &str, text: &str) -> bool {
    budget::spend(1 + pattern.len() / 256);
    matches_parts(pattern.split('*'), text.as_bytes())
}

/// Whether `text` consists of `parts`, in order, with any bytes between them.
#[inline]
pub fn matches_parts<'p>(mut parts: impl DoubleEndedIterator<Item = &'p str>, text: &[u8]) -> bool {
    let Some(rest) = parts
        .next()
        .and_then(|first| text.strip_prefix(first.as_bytes()))
    else {
        return false;
    };
    let Some(last) = parts.next_back() else {
        return rest.is_empty();
    };
    let Some(rest) = rest.strip_suffix(last.as_bytes()) else {
        return false;
    };
    parts
        .try_fold(rest, |rest, part| {
            rest.get(memchr::memmem::find(rest, part.as_bytes())? + part.len()..)
        })
        .is_some()
}

/// As [`matches()`], and `?` matches one character, as in roles. Only the last star is ever
/// retried, so the time is at most the product of the lengths.
pub fn matches_glob(glob: &str, text: &str) -> bool {
    if !glob.contains('?') {
        return matches_parts(glob.split('*'), text.as_bytes());
    }
    let mut glob = glob.chars();
    let mut text = text.chars();
    let mut retry = None;
    loop {
        let wanted = glob.next();
        if wanted == Some('*') {
            retry = Some((glob.clone(), text.clone()));
            continue;
        }
        match (wanted, text.next()) {
            (None, None) => return true,
            (Some(wanted), Some(found)) if wanted == '?' || wanted == found => {}
            _ => {
                let Some((after_star, rest)) = &mut retry else {
                    return false;
                };
                if rest.next().is_none() {
                    return false;
                }
                (glob, text) = (after_star.clone(), rest.clone());
            }
        }
    }
}

/// Whether some name matches both patterns.
pub fn overlap<'p>(one: &'p str, other: &'p str) -> bool {
    budget::spend(1 + (one.len() + other.len()) / 256);
    let ends = |pattern: &'p str| Some((pattern.split_once('*')?.0, pattern.rsplit_once('*')?.1));
    match (ends(one), ends(other)) {
        (None, _) => matches(other, one),
        (_, None) => matches(one, other),
        // A name can have the inner parts of both, one after the other.
        (Some((start, end)), Some((other_start, other_end))) => {
            (start.starts_with(other_start) || other_start.starts_with(start))
                && (end.ends_with(other_end) || other_end.ends_with(end))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_overlap_when_a_name_matches_both() {
        for (one, other, expected) in [
            ("a*", "ab*", true),
            ("a*", "b*", false),
            ("*x", "a*", true),
            ("a", "a", true),
            ("a", "b", false),
            ("a", "a*", true),
            ("*", "anything", true),
            ("a*c", "ab", false),
            ("a*c", "*b*", true),
            ("logs-*-x", "logs-a*", true),
            ("logs-*-x", "logs-a*y", false),
            ("", "*", true),
            ("", "a", false),
        ] {
            assert_eq!(
                (overlap(one, other), overlap(other, one)),
                (expected, expected),
                "{one} {other}"
            );
        }
    }

    #[test]
    fn a_star_matches_any_characters() {
        for (pattern, text, fits) in [
            ("*", "a", true),
            ("*", "", true),
            ("log-*", "log-1", true),
            ("log-*", "lo", false),
            ("*a*b", "xaxb", true),
            ("a*a", "a", false),
            ("a", "ab", false),
            ("a**b", "ab", true),
            ("*.name", "user.name", true),
        ] {
            assert_eq!(matches(pattern, text), fits, "{pattern} {text}");
        }
    }
}
