//! The `term` suggester: corrects each token of the text on its own.

use super::request::{Common, unsupported};
use super::spelling::{Dictionary, SpellingOptions, TOKENS_MAX};
use super::{CorrectionEntry, Input, Suggested};
use tandem_analysis::Token;
use tandem_common::json::{Node, ObjectField};
use tandem_common::{Error, Result};

pub(super) fn read(body: &Node<'_>, common: &mut Common) -> Result<SpellingOptions> {
    let mut options = SpellingOptions::default();
    for field in ObjectField::all("term", body)? {
        if !common.take(field)? && !options.take(field)? {
            return Err(unsupported("[term]", field));
        }
    }
    Ok(options)
}

pub(super) fn suggest(input: &Input<'_>, options: &SpellingOptions) -> Result<Suggested> {
    let tokens = input.analyze(input.text);
    if tokens.len() > TOKENS_MAX {
        return Err(Error::illegal_argument(format!(
            "the text of a term suggester must not have more than [{TOKENS_MAX}] tokens"
        )));
    }
    let dictionary = Dictionary::open(input.shard, &input.leaf.path)?;
    let units = |start: usize, end: usize| {
        input
            .text
            .get(start..end)
            .unwrap_or_default()
            .encode_utf16()
            .count()
    };
    let entry = |token: Token| {
        let options =
            dictionary.corrections(&token.text, options, input.request.common.shard_size())?;
        let offset = units(0, token.start_offset);
        let length = units(token.start_offset, token.end_offset);
        Ok(CorrectionEntry {
            text: token.text,
            offset,
            length,
            options,
            cutoff: None,
        })
    };
    Ok(Suggested::Corrections {
        entries: tokens.into_iter().map(entry).collect::<Result<_>>()?,
    })
}
