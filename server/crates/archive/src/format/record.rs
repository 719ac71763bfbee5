//! The encoding of timelines, marks and the records of bases: a header, JSON in Zstandard, and a
//! checksum.
//!
//! The checksum also covers the key, so an object that was copied from another place is refused
//! like a damaged one.

use super::damaged;
use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io::Read as _;
use tandem_common::json::to_bytes;
use tandem_common::{Error, Result};

/// What a record begins with, before the byte of its format.
const MAGIC: &[u8] = b"TNDMARC";
/// The format of every object that 0.11 can read.
pub const FORMAT_1: u8 = 1;
/// The format of encrypted packs, and of the record of a timeline that is encrypted or continues
/// its parent. This build reads no higher.
pub const FORMAT_2: u8 = 2;
/// The fastest level of Zstandard that still codes entropy.
const LEVEL: i32 = 1;
/// The most that a record or a block expands to.
const EXPANDED_BYTES_MAX: u64 = 1 << 30;

/// Encodes the record that will be stored at `key`.
pub fn encode<T: Serialize>(key: &str, record: &T) -> Result<Bytes> {
    encode_as(FORMAT_1, key, record)
}

/// The same for a record that only the releases with `format` may read.
pub fn encode_as<T: Serialize>(format: u8, key: &str, record: &T) -> Result<Bytes> {
    let mut bytes = [MAGIC, &[format], &compress(&to_bytes(record)?)?].concat();
    bytes.extend_from_slice(&checksum(key, &bytes));
    Ok(bytes.into())
}

/// Decodes the record that was read from `key`.
///
/// # Errors
/// [`Error::Corrupt`], which names the key.
pub fn decode<T: DeserializeOwned>(key: &str, bytes: &[u8]) -> Result<T> {
    decode_in(&mut Vec::new(), key, bytes)
}

/// The same with a buffer for the JSON, from which the record may borrow.
pub(super) fn decode_in<'j, T: Deserialize<'j>>(
    json: &'j mut Vec<u8>,
    key: &str,
    bytes: &[u8],
) -> Result<T> {
    let (format, compressed) =
        split(key, bytes).ok_or_else(|| damaged(key, "is damaged, or belongs elsewhere"))?;
    if *format > FORMAT_2 {
        return Err(damaged(
            key,
            format!("has format [{format}] of a later release; this one reads up to [{FORMAT_2}]"),
        ));
    }
    expand_in(json, key, compressed)?;
    let mut reader = serde_json::Deserializer::from_slice(json);
    // As in the cluster state: dots in field names make a mapping deeper than any request.
    reader.disable_recursion_limit();
    T::deserialize(&mut reader).map_err(|error| damaged(key, format!("cannot be read: {error}")))
}

/// Whether these are the bytes that were written to `key`, in whatever format.
pub(super) fn is_intact(key: &str, bytes: &[u8]) -> bool {
    split(key, bytes).is_some()
}

/// Returns the format and the compressed JSON of a record with the right checksum.
fn split<'a>(key: &str, bytes: &'a [u8]) -> Option<(&'a u8, &'a [u8])> {
    let (body, _) = bytes
        .split_last_chunk::<4>()
        .filter(|(body, sum)| checksum(key, body) == **sum)?;
    body.strip_prefix(MAGIC)?.split_first()
}

fn checksum(key: &str, body: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(key.as_bytes());
    hasher.update(body);
    hasher.finalize().to_le_bytes()
}

pub(super) fn compress(bytes: &[u8]) -> Result<Vec<u8>> {
    zstd::bulk::compress(bytes, LEVEL)
        .map_err(|error| Error::internal(format!("cannot compress: {error}")))
}

pub(super) fn expand(key: &str, compressed: &[u8]) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    expand_in(&mut bytes, key, compressed)?;
    Ok(bytes)
}

fn expand_in(bytes: &mut Vec<u8>, key: &str, compressed: &[u8]) -> Result<()> {
    bytes.clear();
    let decoder = zstd::stream::read::Decoder::with_buffer(compressed);
    let read = decoder.and_then(|decoder| decoder.take(EXPANDED_BYTES_MAX).read_to_end(bytes));
    read.map_err(|error| damaged(key, format!("cannot be expanded: {error}")))?;
    Ok(())
}
