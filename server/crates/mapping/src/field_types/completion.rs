//! The values of `completion` fields: a string, an array, or an object with a weight, and their
//! encoding as terms.

use crate::{LeafField, PositionedToken};
use tandem_common::error::{Error, Result};
use tandem_common::json::{Node, NodeValue};

/// The weight of an input that has none.
const WEIGHT_DEFAULT: u32 = 1;

/// The highest weight.
const WEIGHT_MAX: u32 = 2_147_483_647;

/// Separates the tokens in a key.
const SEPARATOR: char = '\u{1f}';

/// Separates the parts of an entry.
const PART: char = '\0';

/// Joins tokens with their positions into a lookup key. The key of a prefix of the input is a
/// prefix of the input's key.
pub fn completion_key(words: &[(usize, String)], with_separators: bool) -> String {
    let mut key = String::new();
    let mut last = None;
    for (position, word) in words {
        // A token that the analyzer removed still leaves its separator.
        let gap = last.map_or(*position, |last: usize| position.saturating_sub(last));
        if with_separators {
            key.extend(std::iter::repeat_n(SEPARATOR, gap));
        }
        key.extend(
            word.chars()
                .map(|letter| if letter == PART { ' ' } else { letter }),
        );
        last = Some(*position);
    }
    key
}

/// The maximum number of keys for one input. Each token with synonyms multiplies their number.
const KEYS_MAX: usize = 256;

impl LeafField {
    /// Returns the key of each path through the token graph, which has several paths if there are
    /// synonyms.
    pub fn completion_keys(&self, tokens: &[PositionedToken]) -> Vec<String> {
        let keeps_gaps = self
            .parameters
            .get("preserve_position_increments")
            .is_none_or(|keeps| keeps != false);
        // Each path has its key so far, and the position at which it continues.
        let mut paths = vec![(String::new(), 0)];
        for stacked in tokens.chunk_by(|a, b| a.position == b.position) {
            let position = stacked.first().map_or(0, |token| token.position);
            let arrived: Vec<_> = paths
                .extract_if(.., |(_, next)| *next <= position)
                .collect();
            let longer = arrived
                .iter()
                .flat_map(|path| stacked.iter().map(move |token| (path, token)))
                .map(|((key, next), token)| {
                    let separators =
                        usize::from(*next > 0) + if keeps_gaps { position - next } else { 0 };
                    let word = completion_key(
                        &[(separators, token.text.clone())],
                        self.options().preserve_separators,
                    );
                    (format!("{key}{word}"), position + token.length.max(1))
                });
            paths.extend(longer.take(KEYS_MAX - paths.len()));
        }
        paths
            .into_iter()
            .map(|(key, _)| key)
            .filter(|key| !key.is_empty())
            .collect()
    }
}

/// Encodes a suggestion as a term of the index.
pub fn completion_entry(key: &str, weight: u32, input: &str) -> String {
    format!("{key}{PART}{weight}{PART}{input}")
}

/// Decodes the weight and the input from a term that [`completion_entry`] encoded.
pub fn split_completion_entry(entry: &str) -> Option<(u32, &str)> {
    let (weight, input) = entry.split_once(PART)?.1.split_once(PART)?;
    Some((weight.parse().ok()?, input))
}

/// The inputs of one value with their weight, which is 1 unless given.
pub(crate) fn read_completion(node: &Node<'_>, field: Option<&str>) -> Result<Vec<(String, u32)>> {
    match &node.value {
        NodeValue::Text(text) => Ok(vec![(text.to_string(), WEIGHT_DEFAULT)]),
        NodeValue::Object(fields) => {
            let mut inputs = Vec::new();
            let mut weight = WEIGHT_DEFAULT;
            for (key, value) in fields {
                match key.as_ref() {
                    "input" => read_inputs(value, &mut inputs)?,
                    "weight" => weight = read_weight(value)?,
                    // `read_contexts` parses these, because it has the mapping.
                    "contexts" => {}
                    other => {
                        let reason = format!(
                            "unknown field name [{other}], must be one of [input, weight, contexts]"
                        );
                        return Err(Error::illegal_argument(reason));
                    }
                }
            }
            Ok(inputs.into_iter().map(|input| (input, weight)).collect())
        }
        _ => {
            // Inside an array, OpenSearch's parser has no field name to report.
            let field = field.unwrap_or("null");
            let token = node.kind_name();
            let reason =
                format!("failed to parse [{field}]: expected text or object, but got {token}");
            Err(Error::Parsing {
                reason,
                position: Some(node.location),
                cause: None,
            })
        }
    }
}

fn read_inputs(node: &Node<'_>, into: &mut Vec<String>) -> Result<()> {
    match &node.value {
        NodeValue::Text(text) => into.push(text.to_string()),
        NodeValue::Array(items) => {
            for item in items {
                match &item.value {
                    NodeValue::Text(text) => into.push(text.to_string()),
                    _ => {
                        return Err(Error::illegal_argument(
                            "input array must contain only string values",
                        ));
                    }
                }
            }
        }
        _ => {
            return Err(Error::illegal_argument(format!(
                "input must be a string or array, but was [{}]",
                node.kind_name()
            )));
        }
    }
    Ok(())
}

fn read_weight(node: &Node<'_>) -> Result<u32> {
    let weight = match &node.value {
        NodeValue::Text(text) => text.parse::<i64>().map_err(|_| {
            Error::illegal_argument(format!("weight must be an integer, but was [{text}]"))
        })?,
        NodeValue::Number(text) => text.parse::<i64>().map_err(|_| {
            Error::illegal_argument(format!("weight must be an integer, but was [{text}]"))
        })?,
        _ => return Err(Error::illegal_argument("weight must be a number or string")),
    };
    let within = u32::try_from(weight)
        .ok()
        .filter(|weight| *weight <= WEIGHT_MAX);
    within.ok_or_else(|| {
        Error::illegal_argument(format!(
            "weight must be in the interval [0..{WEIGHT_MAX}], but was [{weight}]"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::json::parse_tree as parse;

    #[test]
    fn inputs_come_in_three_forms() {
        for (source, expected) in [
            (r#""a b""#, vec![("a b", 1)]),
            (r#"{"input":"a","weight":3}"#, vec![("a", 3)]),
            (
                r#"{"input":["a","b"],"weight":"3"}"#,
                vec![("a", 3), ("b", 3)],
            ),
        ] {
            let expected: Vec<(String, u32)> = expected
                .into_iter()
                .map(|(input, weight)| (input.to_owned(), weight))
                .collect();
            assert_eq!(
                read_completion(&parse(source.as_bytes()).unwrap(), Some("c")).unwrap(),
                expected
            );
        }
        for (source, reason) in [
            (
                "5",
                "failed to parse [c]: expected text or object, but got VALUE_NUMBER",
            ),
            (
                r#"{"inptu":"a"}"#,
                "unknown field name [inptu], must be one of [input, weight, contexts]",
            ),
            (
                r#"{"input":5}"#,
                "input must be a string or array, but was [VALUE_NUMBER]",
            ),
            (
                r#"{"input":"a","weight":-3}"#,
                "weight must be in the interval [0..2147483647], but was [-3]",
            ),
            (
                r#"{"input":"a","weight":"x"}"#,
                "weight must be an integer, but was [x]",
            ),
        ] {
            assert_eq!(
                read_completion(&parse(source.as_bytes()).unwrap(), Some("c"))
                    .unwrap_err()
                    .to_string(),
                reason
            );
        }
    }

    #[test]
    fn an_entry_is_keyed_by_its_tokens_and_keeps_its_input() {
        let words = |words: &[(usize, &str)]| {
            words
                .iter()
                .map(|&(at, word)| (at, word.to_owned()))
                .collect::<Vec<_>>()
        };
        let key = completion_key(&words(&[(0, "foo"), (2, "bar")]), true);
        assert!(key.starts_with(&completion_key(&words(&[(0, "foo")]), true)));
        assert!(!key.starts_with(&completion_key(&words(&[(0, "foo"), (1, "bar")]), true)));
        assert_eq!(
            completion_key(&words(&[(0, "foo"), (1, "bar")]), false),
            "foobar"
        );
        assert_eq!(
            split_completion_entry(&completion_entry(&key, 7, "Foo\0 Bar")),
            Some((7, "Foo\0 Bar"))
        );
    }
}
