//! The query string of a request: decoding, typed access, and the rejection of parameters that a
//! route does not accept.

use percent_encoding::percent_decode_str;
use std::time::Duration;
use tandem_common::settings::{edit_distance, parse_bool, split_list};
use tandem_common::{Error, Result, units};

/// The parameters that every route accepts.
pub(crate) const COMMON: &[&str] = &[
    "pretty",
    "human",
    "error_trace",
    "filter_path",
    "format",
    "source",
    "source_content_type",
];

/// The parameters of a request. If a parameter is given twice, the last value wins.
#[derive(Clone, Debug, Default)]
pub(crate) struct Params {
    values: Vec<(String, String)>,
}

impl Params {
    /// Reads a query string.
    ///
    /// # Errors
    /// A broken percent-encoding.
    pub(crate) fn parse(query: &str) -> Result<Self> {
        let mut params = Self::default();
        for pair in query.split(['&', ';']).filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let name = decode(name, true)?;
            let value = decode(value, true)?;
            params.values.retain(|(known, _)| *known != name);
            params.values.push((name, value));
        }
        Ok(params)
    }

    /// Sets a parameter, replacing its earlier value.
    pub(crate) fn set(&mut self, name: &str, value: String) {
        self.values.retain(|(known, _)| known != name);
        self.values.push((name.to_owned(), value));
    }

    /// Iterates over the names and values.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &(String, String)> {
        self.values.iter()
    }

    /// The value as it was given.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.values
            .iter()
            .find(|(known, _)| known == name)
            .map(|(_, value)| value.as_str())
    }

    /// The value, unless it is empty.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.get(name).filter(|value| !value.is_empty())
    }

    /// The value as an owned string, unless it is empty.
    pub(crate) fn owned(&self, name: &str) -> Option<String> {
        self.text(name).map(str::to_owned)
    }

    /// `true`, `false`, or a name without a value, which means true.
    pub(crate) fn bool(&self, name: &str, default: bool) -> Result<bool> {
        match self.get(name) {
            None => Ok(default),
            Some("") => Ok(true),
            Some(text) => parse_bool(text),
        }
    }

    /// An integer.
    pub(crate) fn long(&self, name: &str) -> Result<Option<i64>> {
        self.number(name, "long")
    }

    /// An integer of 32 bits.
    pub(crate) fn int(&self, name: &str) -> Result<Option<i32>> {
        self.number(name, "int")
    }

    fn number<T: std::str::FromStr>(&self, name: &str, kind: &str) -> Result<Option<T>> {
        let Some(text) = self.get(name) else {
            return Ok(None);
        };
        text.parse().map(Some).map_err(|_| Error::IllegalArgument {
            reason: format!("Failed to parse {kind} parameter [{name}] with value [{text}]"),
            cause: Some(Box::new(Error::NumberFormat {
                input: text.to_owned(),
            })),
        })
    }

    /// A duration with its unit; `None` if it is absent or unlimited.
    pub(crate) fn time(&self, name: &str) -> Result<Option<Duration>> {
        self.get(name)
            .map_or(Ok(None), |text| units::parse_time(text, name))
    }

    /// A comma-separated list; empty if it is absent.
    pub(crate) fn list(&self, name: &str) -> Vec<String> {
        split_list(self.get(name).unwrap_or_default())
    }

    /// Rejects a parameter that is neither in `accepted` nor common to all routes, with
    /// OpenSearch's message.
    pub(crate) fn check(&self, path: &str, accepted: &[&[&str]]) -> Result<()> {
        let known = || accepted.iter().copied().chain([COMMON]).flatten().copied();
        let mut unknown: Vec<&str> = self
            .values
            .iter()
            .map(|(name, _)| name.as_str())
            .filter(|name| !known().any(|other| other == *name))
            .collect();
        if unknown.is_empty() {
            return Ok(());
        }
        unknown.sort_unstable();
        // The `source` parameters are accepted everywhere, but never suggested for a typo.
        let meant = || known().filter(|name| !name.starts_with("source"));
        let plural = if unknown.len() > 1 { "s" } else { "" };
        let named: Vec<String> = unknown
            .iter()
            .map(|name| format!("[{name}]{}", did_you_mean(name, meant())))
            .collect();
        Err(Error::illegal_argument(format!(
            "request [{path}] contains unrecognized parameter{plural}: {}",
            named.join(", ")
        )))
    }
}

/// Suggests similar names. Two names are similar if their edit distance is less than half the
/// length of the longer one.
pub(crate) fn did_you_mean<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> String {
    let mut close: Vec<(usize, usize, &str)> = Vec::new();
    for candidate in known {
        let distance = edit_distance(name, candidate);
        let length = name.chars().count().max(candidate.chars().count());
        if distance * 2 < length && !close.iter().any(|(_, _, other)| *other == candidate) {
            close.push((distance, length, candidate));
        }
    }
    // The best first: compares distance / length without dividing.
    close.sort_by(|a, b| (a.0 * b.1).cmp(&(b.0 * a.1)).then(a.2.cmp(b.2)));
    let names: Vec<&str> = close.iter().map(|(_, _, candidate)| *candidate).collect();
    match names.as_slice() {
        [] => String::new(),
        [one] => format!(" -> did you mean [{one}]?"),
        many => format!(" -> did you mean any of [{}]?", many.join(", ")),
    }
}

/// Decodes `%41`, and `+` as a space if `plus_is_blank`.
///
/// # Errors
/// An escape is malformed, or the bytes are not UTF-8.
pub(crate) fn decode(text: &str, plus_is_blank: bool) -> Result<String> {
    let broken = |at: usize, escape: &str| {
        Error::illegal_argument(format!(
            "invalid escape sequence `{escape}' at index {at} of: {text}"
        ))
    };
    for (at, _) in text.match_indices('%') {
        let escape = text.get(at..at + 3).ok_or_else(|| {
            Error::illegal_argument(format!(
                "unterminated escape sequence at end of string: {text}"
            ))
        })?;
        if !escape
            .bytes()
            .skip(1)
            .all(|digit| digit.is_ascii_hexdigit())
        {
            return Err(broken(at, escape));
        }
    }
    let blanks = if plus_is_blank {
        text.replace('+', " ")
    } else {
        text.to_owned()
    };
    let decoded = percent_decode_str(&blanks)
        .decode_utf8()
        .map_err(|_| broken(0, text))?;
    Ok(decoded.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(query: &str, accepted: &[&[&str]]) -> String {
        Params::parse(query)
            .unwrap()
            .check("/_x", accepted)
            .unwrap_err()
            .to_string()
    }

    #[test]
    fn an_unknown_parameter_is_rejected_with_suggestions() {
        assert_eq!(
            refusal("foo=1", &[]),
            "request [/_x] contains unrecognized parameter: [foo]"
        );
        assert_eq!(
            refusal("prety", &[]),
            "request [/_x] contains unrecognized parameter: [prety] -> did you mean [pretty]?"
        );
        assert_eq!(
            refusal("foo2=1&foo=2", &[]),
            "request [/_x] contains unrecognized parameters: [foo], [foo2]"
        );
        assert_eq!(
            refusal("_sorce=a", &[&["_source"]]),
            "request [/_x] contains unrecognized parameter: [_sorce] -> did you mean [_source]?"
        );
        let health: &[&[&str]] = &[&[
            "wait_for_status",
            "wait_for_events",
            "wait_for_nodes",
            "level",
        ]];
        assert_eq!(
            refusal("wait_for_statu=green", health),
            "request [/_x] contains unrecognized parameter: [wait_for_statu] -> did you mean any of [wait_for_status, wait_for_events, wait_for_nodes]?"
        );
    }

    #[test]
    fn values_are_decoded_and_the_last_one_counts() {
        let params = Params::parse("a=1%2C2&b=x+y&a=3%2c4&c&d=").unwrap();
        assert_eq!(
            (params.list("a"), params.get("b")),
            (vec!["3".to_owned(), "4".to_owned()], Some("x y"))
        );
        assert!(params.bool("c", false).unwrap() && params.bool("d", false).unwrap());
        assert!(params.bool("b", false).is_err());
        for broken in ["a=%zz", "a=%4", "a=%ff"] {
            assert!(Params::parse(broken).is_err(), "{broken}");
        }
    }

    #[test]
    fn an_invalid_number_is_rejected() {
        let error = Params::parse("if_seq_no=x")
            .unwrap()
            .long("if_seq_no")
            .unwrap_err();
        assert_eq!(
            error.to_string(),
            "Failed to parse long parameter [if_seq_no] with value [x]"
        );
        assert_eq!(
            error.cause().unwrap().to_string(),
            "For input string: \"x\""
        );
    }
}
