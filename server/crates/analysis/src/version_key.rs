//! Makes the doc values of `version` fields.

use tandem_mapping::field_types::version_sort_key;
use tantivy::tokenizer::{RawTokenizer, TokenStream, Tokenizer};

/// The name under which the tokenizer is registered, and which the schemas of indices store.
pub const VERSION_KEY_TOKENIZER: &str = "version_key";

/// Turns a version into one token, its sort key.
#[derive(Clone, Default)]
pub(crate) struct VersionKeyTokenizer(RawTokenizer);

impl Tokenizer for VersionKeyTokenizer {
    type TokenStream<'a> = <RawTokenizer as Tokenizer>::TokenStream<'a>;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> Self::TokenStream<'a> {
        let mut stream = self.0.token_stream(text);
        if let Ok(key) = version_sort_key(text) {
            stream.token_mut().text = key;
        }
        stream
    }
}
