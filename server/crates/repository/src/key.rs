//! The key of an archive, which also encrypts the snapshots beside it. It seals records with
//! ChaCha20-Poly1305.

use super::Cipher;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::env::rng;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};
use tandem_state::archive::KeyText;
use tandem_tls::sha256;

const KEY_BYTES: usize = 32;
/// How many characters of its digest name a key.
const ID_LENGTH: usize = 16;

/// A sealed record: the nonce, the ciphertext and the tag, in base64.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed(Arc<str>);

/// The key of an archive.
#[derive(Clone)]
pub struct Key([u8; KEY_BYTES]);

impl Key {
    /// Makes a new one.
    pub fn random() -> Self {
        let mut bytes = [0; KEY_BYTES];
        rng::fill(&mut bytes);
        Self(bytes)
    }

    /// Parses the text of a key file.
    ///
    /// # Errors
    /// It is not 32 bytes in base64. The error does not quote it.
    pub fn parse(text: &str) -> Result<Self> {
        let bytes = STANDARD
            .decode(text.trim())
            .ok()
            .and_then(|bytes| <[u8; KEY_BYTES]>::try_from(bytes).ok());
        bytes.map(Self).ok_or_else(|| {
            Error::illegal_argument(format!(
                "the key of an archive must be [{KEY_BYTES}] bytes in base64"
            ))
        })
    }

    /// Returns it in base64.
    pub fn text(&self) -> KeyText {
        KeyText(STANDARD.encode(self.0))
    }

    /// Returns a name that tells it from other keys, and gives nothing away.
    pub fn id(&self) -> String {
        sha256(&[b"tandem archive key ".as_slice(), &self.0].concat())
            .chars()
            .take(ID_LENGTH)
            .collect()
    }

    /// Returns the cipher for packs and the files of shards.
    pub fn data_cipher(&self) -> Cipher {
        Cipher::new(&self.0)
    }

    /// Seals secrets for their owner, such as a timeline.
    pub fn seal(&self, owner: &str, secrets: &impl Serialize) -> Result<Sealed> {
        let mut nonce = [0; NONCE_LEN];
        let mut bytes = to_bytes(secrets)?.to_vec();
        rng::fill(&mut nonce);
        let sealed = self.cipher().seal_in_place_append_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::from(owner),
            &mut bytes,
        );
        sealed.map_err(|_| Error::internal("the secrets cannot be sealed"))?;
        Ok(Sealed(
            STANDARD.encode([nonce.as_slice(), &bytes].concat()).into(),
        ))
    }

    /// Opens the secrets of an owner.
    ///
    /// # Errors
    /// They were sealed with another key, or for another owner.
    pub fn open<T: DeserializeOwned>(&self, owner: &str, sealed: &Sealed) -> Result<T> {
        let opened = || -> Option<T> {
            let mut bytes = STANDARD.decode(sealed.0.as_bytes()).ok()?;
            let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
            let json = self
                .cipher()
                .open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(owner), rest)
                .ok()?;
            serde_json::from_slice(json).ok()
        };
        opened().ok_or_else(|| {
            Error::illegal_argument(format!(
                "the key [{}] does not open the secrets of [{owner}]",
                self.id()
            ))
        })
    }

    fn cipher(&self) -> LessSafeKey {
        LessSafeKey::new(
            UnboundKey::new(&CHACHA20_POLY1305, &self.0)
                .expect("the key has the length of the cipher's"),
        )
    }
}
