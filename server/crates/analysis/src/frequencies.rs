//! Checks the term frequencies that a document gives. A text is analyzed for indexing after its
//! write was acknowledged, too late to refuse it.

use super::registry::AnalyzerRegistry;
use super::token::Token;
use std::collections::HashMap;
use tandem_common::{Error, Result};
use tandem_mapping::{FieldValue, IndexOptions, LeafField, Mapping, ParsedDocument};

impl Token {
    /// The frequency of a token that gives one which is no number.
    pub(crate) const UNREADABLE_FREQUENCY: i32 = i32::MIN;

    pub(crate) fn check_frequency(&self) -> Result<()> {
        match self.frequency {
            1.. => Ok(()),
            Self::UNREADABLE_FREQUENCY => Err(Error::named(
                "number_format_exception",
                400,
                "Unable to parse",
            )),
            other => Err(Error::illegal_argument(format!(
                "Term frequency must be 1 or greater; got {other}"
            ))),
        }
    }
}

impl AnalyzerRegistry {
    /// Whether the analyzer of a field reads term frequencies from its texts.
    pub fn reads_frequencies(&self, leaf: &LeafField) -> bool {
        leaf.field_type.is_text()
            && leaf.options().index
            && self.with_frequencies.contains(&leaf.options().analyzer)
    }

    /// Refuses a document with a frequency that is invalid, or that its field cannot hold.
    pub fn check_frequencies(&self, mapping: &Mapping, parsed: &ParsedDocument) -> Result<()> {
        if self.with_frequencies.is_empty() || parsed.dynamic_update.is_some() {
            return Ok(());
        }
        for values in parsed
            .nested
            .iter()
            .map(|nested| &nested.values)
            .chain([&parsed.values])
        {
            let mut lengths: HashMap<u32, i32> = HashMap::new();
            for (number, value) in values {
                let (Some(leaf), FieldValue::Text(text)) = (mapping.leaf(*number), value) else {
                    continue;
                };
                if self.reads_frequencies(leaf) {
                    check_tokens(
                        leaf,
                        &self.analyze(&leaf.options().analyzer, text)?,
                        lengths.entry(*number).or_default(),
                    )?;
                }
            }
        }
        Ok(())
    }
}

fn check_tokens(leaf: &LeafField, tokens: &[Token], length: &mut i32) -> Result<()> {
    let path = &leaf.path;
    for token in tokens {
        token.check_frequency()?;
        if token.frequency > 1 && leaf.options().index_options == IndexOptions::Positions {
            let reason = format!(
                "field \"{path}\": cannot index positions while using custom TermFrequencyAttribute"
            );
            return Err(Error::IllegalState { reason });
        }
        *length = length.checked_add(token.frequency).ok_or_else(|| {
            Error::illegal_argument(format!("too many tokens for field \"{path}\""))
        })?;
    }
    Ok(())
}
