//! Join tokens and pairing codes: the secrets that an operator copies from one machine to another.

use super::{fingerprint_of, random_hex, sha256};
use ring::hmac;
use std::fmt;
use tandem_common::env::rng;
use tandem_common::{Error, Result};

/// Lets one node fetch the certificate authority of a cluster.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinToken {
    /// The fingerprint of the authority. The node sends the secret only to a server whose
    /// certificate that authority issued.
    pub fingerprint: String,
    /// The secret.
    pub secret: String,
}

impl JoinToken {
    pub(crate) fn generate(fingerprint: &str) -> Self {
        Self {
            fingerprint: fingerprint.to_owned(),
            secret: random_hex(16),
        }
    }

    /// Reads a token.
    ///
    /// # Errors
    /// The text is not a token.
    pub fn parse(text: &str) -> Result<Self> {
        let parts = text
            .trim()
            .split_once('.')
            .and_then(|(fingerprint, secret)| {
                Some((fingerprint_of(fingerprint)?, secret.to_owned()))
            });
        let (fingerprint, secret) = parts.ok_or_else(|| {
            Error::illegal_argument("the join token is not one of `tandem certs token`")
        })?;
        Ok(Self {
            fingerprint,
            secret,
        })
    }

    /// The text form of the token.
    pub fn text(&self) -> String {
        format!("{}.{}", self.fingerprint, self.secret)
    }
}

impl fmt::Debug for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinToken")
            .field("fingerprint", &self.fingerprint)
            .finish_non_exhaustive()
    }
}

/// Crockford's base 32, which has no letters that look like digits.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
/// 100 bits. A man in the middle sees a proof and can guess codes against it offline, so a short
/// code would be unsafe.
const CODE_LETTERS: usize = 20;

/// The key that two clusters derive from a pairing code. Each proves with it that the authority it
/// sends is its own.
#[derive(Clone, PartialEq, Eq)]
pub struct PairingKey(pub String);

impl PairingKey {
    /// Returns a new code, such as `7GK2M-Q9XW4-0RT5B-HN3ZD`, and its key.
    pub fn generate() -> (String, Self) {
        let mut random = [0; CODE_LETTERS];
        rng::fill(&mut random);
        let letters = random.map(|byte| ALPHABET[usize::from(byte % 32)]);
        let groups: Vec<_> = letters.chunks(5).map(String::from_utf8_lossy).collect();
        (groups.join("-"), Self(sha256(&letters)))
    }

    /// Derives the key from a code as a user typed it.
    ///
    /// # Errors
    /// The text is not a code.
    pub fn of_code(code: &str) -> Result<Self> {
        let typed = code
            .bytes()
            .filter(|byte| *byte != b'-' && !byte.is_ascii_whitespace());
        let meant = typed.map(|byte| match byte.to_ascii_uppercase() {
            b'O' => b'0',
            b'I' | b'L' => b'1',
            other => other,
        });
        let letters: Vec<u8> = meant.collect();
        if letters.len() != CODE_LETTERS || !letters.iter().all(|letter| ALPHABET.contains(letter))
        {
            return Err(Error::illegal_argument(
                "a pairing code has four groups of five letters and digits",
            ));
        }
        Ok(Self(sha256(&letters)))
    }

    /// Returns the proof that the holder of this key has sent `parts`.
    pub fn prove(&self, parts: &[&[u8]]) -> Vec<u8> {
        hmac::sign(&self.key(), &framed(parts)).as_ref().to_vec()
    }

    /// Checks a proof, in constant time.
    pub fn verify(&self, parts: &[&[u8]], proof: &[u8]) -> bool {
        hmac::verify(&self.key(), &framed(parts), proof).is_ok()
    }

    fn key(&self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, self.0.as_bytes())
    }
}

/// Prefixes each part with its length, so that the proof of a request can never be valid for a
/// response.
fn framed(parts: &[&[u8]]) -> Vec<u8> {
    parts
        .iter()
        .flat_map(|part| {
            (part.len() as u64)
                .to_be_bytes()
                .into_iter()
                .chain(part.iter().copied())
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_may_be_typed_carelessly() {
        let (code, key) = PairingKey::generate();
        assert!(
            PairingKey::of_code(&code.to_lowercase().replace('-', " ").replace('0', "o")).unwrap()
                == key
        );
        assert!(PairingKey::of_code(&code[1..]).is_err());
    }

    #[test]
    fn a_proof_is_valid_for_only_one_key_and_message() {
        let (_, key) = PairingKey::generate();
        let (_, other) = PairingKey::generate();
        let proof = key.prove(&[b"ab", b"c"]);
        assert!(key.verify(&[b"ab", b"c"], &proof));
        assert!(!other.verify(&[b"ab", b"c"], &proof));
        assert!(!key.verify(&[b"a", b"bc"], &proof));
    }
}
