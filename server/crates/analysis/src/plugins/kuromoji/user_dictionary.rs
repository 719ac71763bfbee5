//! Parses a Japanese user dictionary: `text,parts with spaces,their readings,part of speech`.

use crate::plugins::mecab::{UserWords, parse_user_rules};
use crate::plugins::morpheme::Morpheme;
use crate::section::Section;
use std::collections::HashSet;
use std::sync::Arc;
use tandem_common::{Error, Result, budget};

/// The tokens of a user's word, each with its length in bytes.
pub(super) type Parts = Vec<(usize, Arc<Morpheme>)>;

pub(super) fn read(section: &Section<'_>) -> Result<UserWords<Parts>> {
    parse_user_rules(section, parse)
}

fn parse(lines: &[String]) -> Result<UserWords<Parts>> {
    let mut words = Vec::new();
    let mut seen = HashSet::new();
    for (number, line) in lines
        .iter()
        .enumerate()
        .filter(|(_, line)| !line.starts_with('#') && !line.trim().is_empty())
    {
        budget::spend(16);
        let illegal = |why: String| {
            Error::illegal_argument(format!("Illegal user dictionary entry {line} - {why}"))
        };
        let columns = columns(line);
        let [text, parts, readings, part_of_speech, ..] = columns.as_slice() else {
            return Err(illegal("it needs four columns".into()));
        };
        if !seen.insert(text.clone()) {
            return Err(Error::illegal_argument(format!(
                "Found duplicate term [{text}] in user dictionary at line [{number}]"
            )));
        }
        let text: String = text.split_ascii_whitespace().collect();
        let [parts, readings] =
            [parts, readings].map(|column| column.split_ascii_whitespace().collect::<Vec<_>>());
        if parts.len() != readings.len() {
            let parts = parts.len();
            let readings = readings.len();
            return Err(illegal(format!(
                "the number of segmentations ({parts}) does not match the number of readings ({readings})"
            )));
        }
        if parts.concat() != text {
            return Err(illegal(format!(
                "the concatenated segmentation ({}) does not match the surface form ({text})",
                parts.concat()
            )));
        }
        let entry = |(part, reading): (&&str, &str)| {
            (
                part.len(),
                Morpheme::japanese(part, format!("{part_of_speech},*,*,*,*,*,*,{reading}")),
            )
        };
        words.push((text, parts.iter().zip(readings).map(entry).collect()));
    }
    Ok(UserWords::new(words))
}

/// Splits at the commas outside of quotes. Two quotes within quotes are one.
fn columns(line: &str) -> Vec<String> {
    let mut is_quoted = false;
    let ends_column = |letter: char| {
        is_quoted ^= letter == '"';
        letter == ',' && !is_quoted
    };
    let unquoted = |column: &str| {
        column
            .strip_prefix('"')
            .and_then(|rest| rest.strip_suffix('"'))
            .unwrap_or(column)
            .replace("\"\"", "\"")
    };
    line.split(ends_column).map(unquoted).collect()
}
