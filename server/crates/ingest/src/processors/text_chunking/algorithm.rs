//! The three ways to cut a text into passages.

use crate::config::plain_text;
use crate::processors::fail;
use serde_json::{Map, Value};
use std::ops::Range;
use std::sync::Arc;
use tandem_analysis::{Analyzer, AnalyzerRegistry};
use tandem_common::{Result, budget};

const WORD_TOKENIZERS: [&str; 7] = [
    "standard",
    "letter",
    "lowercase",
    "whitespace",
    "uax_url_email",
    "classic",
    "thai",
];

pub(super) struct Algorithm {
    cut: Cut,
    /// `max_chunk_limit`, for all texts of a document.
    pub(super) chunks_max: usize,
}

enum Cut {
    Tokens(Arc<Analyzer>, Window),
    Characters(Window),
    Delimiter(String),
}

/// A passage has `size` tokens or characters, and starts `step` after the one before.
#[derive(Clone, Copy)]
struct Window {
    size: usize,
    step: usize,
}

impl Algorithm {
    /// Reads the option `algorithm`. As in OpenSearch, unknown parameters are ignored.
    pub(super) fn read(algorithms: &Map<String, Value>) -> Result<Self> {
        if algorithms.len() > 1 {
            return fail("Unable to create text_chunking processor as [algorithm] contains multiple algorithms".to_owned());
        }
        let defaults = Map::new();
        let (name, parameters) = match algorithms.iter().next() {
            None => ("fixed_token_length", &defaults),
            Some((name, Value::Object(parameters))) => (name.as_str(), parameters),
            Some((name, _)) => {
                return fail(format!(
                    "Unable to create text_chunking processor as parameters for [{name}] algorithm must be an object"
                ));
            }
        };
        let cut = match name {
            "fixed_token_length" => Cut::Tokens(
                read_tokenizer(parameters)?,
                Window::read(parameters, "token_limit", 384)?,
            ),
            "fixed_char_length" => Cut::Characters(Window::read(parameters, "char_limit", 2_048)?),
            "delimiter" => Cut::Delimiter(read_text(parameters, "delimiter", "\n\n")?.to_owned()),
            _ => {
                return fail(format!(
                    "Chunking algorithm [{name}] is not supported. Supported chunking algorithms are [fixed_token_length, delimiter, \
                     fixed_char_length]"
                ));
            }
        };
        let chunks_max =
            match read_integer(parameters, "max_chunk_limit", 100)? {
                -1 => usize::MAX,
                limit @ 1.. => limit as usize,
                _ => return fail(
                    "Parameter [max_chunk_limit] must be positive or -1 to disable this parameter"
                        .to_owned(),
                ),
            };
        Ok(Algorithm { cut, chunks_max })
    }

    /// Returns the byte ranges of at most `count_max` passages. The last has all the rest of the
    /// text.
    pub(super) fn passages(&self, text: &str, count_max: usize) -> Vec<Range<usize>> {
        match &self.cut {
            Cut::Tokens(tokenizer, window) => window.slide(
                &mut tokenizer
                    .tokens(text)
                    .iter()
                    .map(|token| token.start_offset),
                text.len(),
                count_max,
            ),
            Cut::Characters(window) => window.slide(
                &mut text.char_indices().map(|(start, _)| start),
                text.len(),
                count_max,
            ),
            Cut::Delimiter(delimiter) => {
                let ends = text
                    .match_indices(delimiter.as_str())
                    .map(|(start, _)| start + delimiter.len());
                let mut starts = std::iter::once(0)
                    .chain(ends)
                    .filter(|start| *start < text.len());
                Window { size: 1, step: 1 }.slide(&mut starts, text.len(), count_max)
            }
        }
    }
}

impl Window {
    fn read(parameters: &Map<String, Value>, size_name: &str, default_size: i32) -> Result<Self> {
        let Ok(size @ 1..) = usize::try_from(read_integer(parameters, size_name, default_size)?)
        else {
            return fail(format!("Parameter [{size_name}] must be positive."));
        };
        let Ok(rate) = parameters
            .get("overlap_rate")
            .map_or(Ok(0.0), |rate| plain_text(rate).parse::<f64>())
        else {
            return fail("Parameter [overlap_rate] must be of java.lang.Double type".to_owned());
        };
        if !(0.0..=0.5).contains(&rate) {
            return fail("Parameter [overlap_rate] must be between 0.0 and 0.5".to_owned());
        }
        Ok(Window {
            size,
            step: size - (size as f64 * rate) as usize,
        })
    }

    /// Groups the units of a text, given by their starts. What lies between two units belongs to
    /// the earlier one.
    fn slide(
        self,
        starts: &mut dyn Iterator<Item = usize>,
        length: usize,
        count_max: usize,
    ) -> Vec<Range<usize>> {
        let mut passages = Vec::new();
        if starts.next().is_none() {
            return passages;
        }
        let mut start = 0;
        let mut next_start = 0;
        // The number of units of the current passage before the one that is read.
        let mut count = 0;
        for unit_start in starts {
            budget::tick();
            if passages.len() + 1 >= count_max {
                break;
            }
            count += 1;
            if count == self.step {
                next_start = unit_start;
            }
            if count == self.size {
                passages.push(start..unit_start);
                start = next_start;
                count -= self.step;
                // With an overlap of one half, the passage after the next starts here too.
                next_start = unit_start;
            }
        }
        passages.push(start..length);
        passages
    }
}

fn read_tokenizer(parameters: &Map<String, Value>) -> Result<Arc<Analyzer>> {
    let name = read_text(parameters, "tokenizer", "standard")?;
    if !WORD_TOKENIZERS.contains(&name) {
        let supported = WORD_TOKENIZERS.join(", ");
        return fail(format!(
            "Tokenizer [{name}] is not supported for [fixed_token_length] algorithm. Supported tokenizers are [{supported}]"
        ));
    }
    AnalyzerRegistry::tokenizer_alone(name)
}

fn read_text<'p>(
    parameters: &'p Map<String, Value>,
    name: &str,
    default: &'p str,
) -> Result<&'p str> {
    match parameters.get(name).map_or(Some(default), Value::as_str) {
        None => fail(format!(
            "Parameter [{name}] must be of java.lang.String type"
        )),
        Some("") => fail(format!("Parameter [{name}] should not be empty.")),
        Some(text) => Ok(text),
    }
}

fn read_integer(parameters: &Map<String, Value>, name: &str, default: i32) -> Result<i32> {
    let Some(value) = parameters.get(name) else {
        return Ok(default);
    };
    plain_text(value).parse::<i32>().or_else(|_| {
        fail(format!(
            "Parameter [{name}] must be of java.lang.Integer type"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn texts_are_cut_into_overlapping_passages() {
        for (algorithm, text, expected) in [
            (json!({}), " a b ", " a b "),
            (json!({}), "...", ""),
            (
                json!({"fixed_token_length": {"token_limit": 2}}),
                "(é b), c d.",
                "(é b), |c d.",
            ),
            (
                json!({"fixed_token_length": {"token_limit": "3", "overlap_rate": 0.4}}),
                "a b c d e f",
                "a b c |c d e |e f",
            ),
            (
                json!({"fixed_token_length": {"token_limit": 1, "tokenizer": "whitespace"}}),
                "a-b c",
                "a-b |c",
            ),
            (
                json!({"fixed_char_length": {"char_limit": 4, "overlap_rate": 0.5}}),
                "a😀cdefghi",
                "a😀cd|cdef|efgh|ghi",
            ),
            (
                json!({"fixed_char_length": {"char_limit": 1, "max_chunk_limit": 2}}),
                "abc",
                "a|bc",
            ),
            (json!({"delimiter": {}}), "a\n\n\nb\n\n", "a\n\n|\nb\n\n"),
            (
                json!({"delimiter": {"delimiter": ".", "max_chunk_limit": -1}}),
                ".a..b",
                ".|a.|.|b",
            ),
        ] {
            let read = Algorithm::read(algorithm.as_object().unwrap()).unwrap();
            let passages: Vec<&str> = read
                .passages(text, read.chunks_max)
                .into_iter()
                .map(|range| &text[range])
                .collect();
            assert_eq!(passages.join("|"), expected, "{algorithm}");
        }
    }

    #[test]
    fn invalid_parameters_are_refused() {
        for algorithm in [
            json!({"delimiter": {}, "fixed_char_length": {}}),
            json!({"sentences": {}}),
            json!({"delimiter": "."}),
            json!({"delimiter": {"delimiter": ""}}),
            json!({"delimiter": {"max_chunk_limit": -2}}),
            json!({"fixed_char_length": {"char_limit": 0}}),
            json!({"fixed_char_length": {"overlap_rate": "NaN"}}),
            json!({"fixed_token_length": {"overlap_rate": 0.6}}),
            json!({"fixed_token_length": {"tokenizer": "ngram"}}),
        ] {
            assert!(
                Algorithm::read(algorithm.as_object().unwrap()).is_err(),
                "{algorithm}"
            );
        }
    }
}
