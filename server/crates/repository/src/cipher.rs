//! Encrypts objects with ChaCha20-Poly1305.
//!
//! Each object has its own key, which HKDF-SHA256 derives from the secret and the object's name. So
//! bytes that are moved to another object do not decrypt. A file is a sequence of chunks, each with
//! a tag, and with its number as the nonce: a name is used for one content only, and any range can
//! be encrypted on its own. A block has a random nonce, because an upload may be repeated with
//! other bytes.

use bytes::Bytes;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Prk, Salt};
use std::ops::Range;
use tandem_common::env::rng;
use tandem_common::{Error, Result};

/// The plaintext in each chunk of a file but the last.
pub(crate) const CHUNK_BYTES: u64 = 64 << 10;
const TAG_BYTES: u64 = 16;
const STORED_CHUNK_BYTES: u64 = CHUNK_BYTES + TAG_BYTES;

/// Encrypts and decrypts the objects of one secret. Its methods block.
#[derive(Clone)]
pub struct Cipher(Prk);

impl Cipher {
    /// Creates the cipher of a secret.
    pub fn new(secret: &[u8]) -> Self {
        Self(Salt::new(HKDF_SHA256, b"tandem archive objects").extract(secret))
    }

    /// Returns the length of an encrypted file with `length` bytes of plaintext.
    pub fn stored_length(length: u64) -> u64 {
        length.saturating_add(length.div_ceil(CHUNK_BYTES) * TAG_BYTES)
    }

    /// Returns the nonce, the ciphertext and the tag of the block that will be at `offset` in
    /// `object`.
    pub fn encrypt_block(&self, object: &str, offset: u64, plaintext: &[u8]) -> Result<Vec<u8>> {
        let mut nonce = [0; NONCE_LEN];
        rng::fill(&mut nonce);
        let mut stored = Vec::with_capacity(NONCE_LEN + plaintext.len() + TAG_BYTES as usize);
        stored.extend_from_slice(&nonce);
        append_encrypted(
            &self.key_for(object),
            Nonce::assume_unique_for_key(nonce),
            offset,
            plaintext,
            &mut stored,
        )?;
        Ok(stored)
    }

    /// Decrypts the block at `offset` in `object`.
    ///
    /// # Errors
    /// [`Error::Corrupt`], which names the object.
    pub fn decrypt_block(&self, object: &str, offset: u64, stored: &[u8]) -> Result<Vec<u8>> {
        let (nonce, ciphertext) = stored
            .split_first_chunk::<NONCE_LEN>()
            .ok_or_else(|| undecryptable(object))?;
        let mut plaintext = Vec::new();
        append_decrypted(
            &self.key_for(object),
            Nonce::assume_unique_for_key(*nonce),
            offset,
            ciphertext,
            &mut plaintext,
        )
        .ok_or_else(|| undecryptable(object))?;
        Ok(plaintext)
    }

    /// Returns a range of an encrypted file. `read` returns the plaintext at an offset, of which
    /// there are `file_length` bytes.
    pub(crate) fn encrypt_range(
        &self,
        object: &str,
        file_length: u64,
        range: Range<u64>,
        read: impl FnOnce(u64, usize) -> Result<Bytes>,
    ) -> Result<Bytes> {
        let first_chunk = range.start / STORED_CHUNK_BYTES;
        let offset = first_chunk * CHUNK_BYTES;
        let length =
            (range.end.div_ceil(STORED_CHUNK_BYTES) * CHUNK_BYTES).min(file_length) - offset;
        let plaintext = read(offset, length as usize)?;
        if plaintext.len() as u64 != length {
            return Err(Error::internal(format!(
                "the file for [{object}] is shorter than its commit says"
            )));
        }
        let key = self.key_for(object);
        let mut stored = Vec::with_capacity(Self::stored_length(length) as usize);
        for (number, chunk) in (first_chunk..).zip(plaintext.chunks(CHUNK_BYTES as usize)) {
            append_encrypted(&key, chunk_nonce(number), file_length, chunk, &mut stored)?;
        }
        let skipped = first_chunk * STORED_CHUNK_BYTES;
        Ok(Bytes::from(stored)
            .slice((range.start - skipped) as usize..(range.end - skipped) as usize))
    }

    /// Decrypts whole chunks of a file. The plaintext of the first is at `offset`.
    pub(crate) fn decrypt_chunks(
        &self,
        object: &str,
        file_length: u64,
        offset: u64,
        stored: &[u8],
    ) -> Result<Vec<u8>> {
        let key = self.key_for(object);
        let mut plaintext = Vec::with_capacity(stored.len());
        for (number, chunk) in
            (offset / CHUNK_BYTES..).zip(stored.chunks(STORED_CHUNK_BYTES as usize))
        {
            append_decrypted(
                &key,
                chunk_nonce(number),
                file_length,
                chunk,
                &mut plaintext,
            )
            .ok_or_else(|| undecryptable(object))?;
        }
        Ok(plaintext)
    }

    fn key_for(&self, object: &str) -> LessSafeKey {
        let info = [object.as_bytes()];
        let material = self
            .0
            .expand(&info, &CHACHA20_POLY1305)
            .expect("one key is within the output limit of HKDF");
        LessSafeKey::new(UnboundKey::from(material))
    }
}

fn chunk_nonce(number: u64) -> Nonce {
    let mut nonce = [0; NONCE_LEN];
    nonce[..8].copy_from_slice(&number.to_le_bytes());
    Nonce::assume_unique_for_key(nonce)
}

fn append_encrypted(
    key: &LessSafeKey,
    nonce: Nonce,
    associated: u64,
    plaintext: &[u8],
    output: &mut Vec<u8>,
) -> Result<()> {
    let start = output.len();
    output.extend_from_slice(plaintext);
    let sealed = key.seal_in_place_separate_tag(
        nonce,
        Aad::from(associated.to_le_bytes()),
        &mut output[start..],
    );
    let tag = sealed.map_err(|_| Error::internal("a block is too large to encrypt"))?;
    output.extend_from_slice(tag.as_ref());
    Ok(())
}

fn append_decrypted(
    key: &LessSafeKey,
    nonce: Nonce,
    associated: u64,
    ciphertext: &[u8],
    output: &mut Vec<u8>,
) -> Option<()> {
    let start = output.len();
    output.extend_from_slice(ciphertext);
    let length = key
        .open_in_place(
            nonce,
            Aad::from(associated.to_le_bytes()),
            &mut output[start..],
        )
        .ok()?
        .len();
    output.truncate(start + length);
    Some(())
}

fn undecryptable(object: &str) -> Error {
    Error::Corrupt {
        reason: format!("[{object}] cannot be decrypted: it is damaged, or belongs elsewhere"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Encrypts a file as a store does that uploads it in parts.
    fn encrypt(cipher: &Cipher, file: &[u8], part_bytes: u64) -> Vec<u8> {
        let length = file.len() as u64;
        let end = Cipher::stored_length(length);
        let read = |offset: u64, count: usize| {
            Ok(Bytes::copy_from_slice(&file[offset as usize..][..count]))
        };
        let mut stored = Vec::new();
        for start in (0..end.max(1)).step_by(part_bytes as usize) {
            stored.extend_from_slice(
                &cipher
                    .encrypt_range("a", length, start..end.min(start + part_bytes), read)
                    .unwrap(),
            );
        }
        stored
    }

    #[test]
    fn a_stored_chunk_decrypts_in_every_release() {
        let stored = [
            32, 176, 242, 110, 77, 40, 12, 138, 134, 37, 113, 135, 200, 0, 240, 184, 137, 158, 81,
        ];
        assert_eq!(
            Cipher::new(b"secret")
                .decrypt_chunks("a", 65_539, 65_536, &stored)
                .unwrap(),
            b"end"
        );
    }

    #[test]
    fn a_file_decrypts_however_its_upload_was_split() {
        let cipher = Cipher::new(b"secret");
        for length in [0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES - 1] {
            let file: Vec<u8> = (0..length).map(|offset| (offset % 251) as u8).collect();
            for part_bytes in [50_000, CHUNK_BYTES + 3, STORED_CHUNK_BYTES, 1 << 20] {
                let stored = encrypt(&cipher, &file, part_bytes);
                assert!(
                    cipher.decrypt_chunks("a", length, 0, &stored).unwrap() == file,
                    "{length} {part_bytes}"
                );
            }
        }
    }

    #[test]
    fn a_chunk_decrypts_only_with_its_secret_and_in_its_place() {
        let cipher = Cipher::new(b"secret");
        let length = 2 * CHUNK_BYTES;
        let stored = encrypt(&cipher, &vec![7; length as usize], 1 << 20);
        let (first, second) = stored.split_at(STORED_CHUNK_BYTES as usize);
        assert!(
            cipher
                .decrypt_chunks("a", length, CHUNK_BYTES, second)
                .is_ok()
        );
        assert!(cipher.decrypt_chunks("a", length, 0, second).is_err());
        assert!(cipher.decrypt_chunks("b", length, 0, first).is_err());
        assert!(cipher.decrypt_chunks("a", CHUNK_BYTES, 0, first).is_err());
        assert!(
            Cipher::new(b"other")
                .decrypt_chunks("a", length, 0, first)
                .is_err()
        );
    }
}
