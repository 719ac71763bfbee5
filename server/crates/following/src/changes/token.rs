//! The token of a feed. It names histories and not an index, so a follower continues its leader's
//! tokens.

use super::shard::gone;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use tandem_common::{Error, Result};
use tandem_state::IndexMetadata;
use tandem_state::push::FeedPosition;

/// Clients store tokens, so every release reads every earlier format.
const FORMAT: u8 = 1;
/// Above every real sequence number, and far enough below the largest integer for sums.
const SEQ_NO_MAX: i64 = 1 << 60;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Token {
    /// The shard that goes first in the next answer.
    pub(super) turn: usize,
    /// One for each shard.
    pub(super) positions: Vec<FeedPosition>,
}

impl Token {
    /// A damaged token must not pass for another position, so it ends with a checksum.
    pub(super) fn encode(&self) -> Result<String> {
        let mut bytes = postcard::to_extend(self, vec![FORMAT])
            .map_err(|error| Error::internal(error.to_string()))?;
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        Ok(URL_SAFE_NO_PAD.encode(bytes))
    }

    pub(super) fn decode(text: &str, index: &IndexMetadata) -> Result<Self> {
        let token = Self::parse(text).ok_or_else(|| {
            Error::illegal_argument(
                "[since] is neither a token of [_changes], [now] nor [snapshot]",
            )
        })?;
        if token.positions.len() != index.shards.len() {
            return Err(gone(format!(
                "the token is of an index with [{}] shards, and [{}] is another",
                token.positions.len(),
                index.name
            )));
        }
        Ok(token)
    }

    fn parse(text: &str) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (bytes, _) = bytes
            .split_last_chunk()
            .filter(|(bytes, checksum)| crc32fast::hash(bytes).to_le_bytes() == **checksum)?;
        let token: Self = postcard::from_bytes(bytes.strip_prefix(&[FORMAT])?).ok()?;
        let is_possible = |at: &FeedPosition| {
            (0..SEQ_NO_MAX).contains(&at.next)
                && at.snapshot.is_none_or(|from| (0..at.next).contains(&from))
        };
        token.positions.iter().all(is_possible).then_some(token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_read_back_unless_it_is_damaged() {
        let token = Token {
            turn: 1,
            positions: vec![
                FeedPosition {
                    next: 9,
                    op_term: 2,
                    history: 7,
                    snapshot: Some(3)
                };
                2
            ],
        };
        let text = token.encode().unwrap();
        assert_eq!(Token::parse(&text), Some(token));
        for place in 0..text.len() {
            let other = if &text[place..=place] == "A" {
                "Q"
            } else {
                "A"
            };
            assert_eq!(
                Token::parse(&format!("{}{other}{}", &text[..place], &text[place + 1..])),
                None
            );
            assert_eq!(Token::parse(&text[..place]), None);
        }
    }
}
