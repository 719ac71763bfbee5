//! `Base64`, `UUID` and `Normalizer`. A `UUID` is its text.

use super::enums::NORMAL_FORM;
use super::{Call, Members, Statics};
use crate::budget;
use crate::fault::{Flow, fault};
use crate::value::family::{DECODER, ENCODER};
use crate::value::{Class, ListKind, Primitive, Value};
use base64::Engine as _;
use base64::alphabet::{Alphabet, STANDARD, URL_SAFE};
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use md5::{Digest as _, Md5};
use tandem_common::env::rng;

/// The name of the method that made it, and whether it pads.
static BASE64_ENCODER: Class = Class {
    name: "java.util.Base64.Encoder",
    family: ENCODER,
    text: None,
};
/// The name of the method that made it.
static BASE64_DECODER: Class = Class {
    name: "java.util.Base64.Decoder",
    family: DECODER,
    text: None,
};

pub(super) const MEMBERS: Members = &[
    (ENCODER, "withoutPadding/0", |call| {
        BASE64_ENCODER.of(vec![call.this.field(0)?, false.into()])
    }),
    (ENCODER, "encodeToString/1", |call| {
        let config =
            GeneralPurposeConfig::new().with_encode_padding(call.this.field(1)?.boolean()?);
        Value::new_text(
            &GeneralPurpose::new(alphabet(call.this.field(0)?.text()?), config)
                .encode(bytes(&call.args[0])?),
        )
    }),
    (DECODER, "decode/1", |call| {
        byte_array(&decode_base64(call.this.field(0)?.text()?, call.text(0)?)?)
    }),
];

pub(super) const STATICS: Statics = &[
    ("Base64", "getEncoder/0 getUrlEncoder/0", |call| {
        BASE64_ENCODER.of(vec![call.name.into(), true.into()])
    }),
    (
        "Base64",
        "getDecoder/0 getUrlDecoder/0 getMimeDecoder/0",
        |call| BASE64_DECODER.of(vec![call.name.into()]),
    ),
    ("UUID", "randomUUID/0", |_| {
        uuid(versioned(
            u128::from(rng::next_u64()) << 64 | u128::from(rng::next_u64()),
            4,
        ))
    }),
    ("UUID", "nameUUIDFromBytes/1", |call| {
        uuid(versioned(
            Md5::digest(bytes(&call.args[0])?)
                .iter()
                .fold(0, |bits, byte| bits << 8 | u128::from(*byte)),
            3,
        ))
    }),
    ("UUID", "new/2", |call| {
        uuid(u128::from(call.long(0)? as u64) << 64 | u128::from(call.long(1)? as u64))
    }),
    ("UUID", "fromString/1", |call| {
        let text = call.text(0)?;
        let part = |bits: u128, (digits, width): (&str, u32)| {
            Some(
                bits << width
                    | u128::from_str_radix(digits, 16)
                        .ok()
                        .filter(|part| part >> width == 0)?,
            )
        };
        let bits = if text.split('-').count() == 5 {
            text.split('-').zip([32, 16, 16, 16, 48]).try_fold(0, part)
        } else {
            None
        };
        uuid(bits.ok_or_else(|| fault!(IllegalArgument, "Invalid UUID string: {text}"))?)
    }),
    ("Normalizer", "normalize/2", |call| {
        Value::new_text(&normalized(call)?)
    }),
    ("Normalizer", "isNormalized/2", |call| {
        Ok((*normalized(call)? == *call.args[0].characters()?).into())
    }),
];

fn alphabet(method: &str) -> &'static Alphabet {
    if method.contains("Url") {
        &URL_SAFE
    } else {
        &STANDARD
    }
}

/// Decodes as the result of a method of `Base64` does: padding is optional, and spare bits are
/// ignored.
pub(super) fn decode_base64(method: &str, text: &str) -> Flow<Vec<u8>> {
    let config = GeneralPurposeConfig::new()
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent);
    let is_kept = |letter: &char| {
        !method.contains("Mime") || letter.is_ascii_alphanumeric() || "+/=".contains(*letter)
    };
    let letters: String = text.trim_end_matches('=').chars().filter(is_kept).collect();
    GeneralPurpose::new(alphabet(method), config)
        .decode(letters)
        .map_err(|error| fault!(IllegalArgument, "Illegal base64: {error}"))
}

pub(super) fn byte_array(bytes: &[u8]) -> Flow<Value> {
    budget::values(bytes.len())?;
    ListKind::Array(Some(Primitive::Byte))
        .of(bytes.iter().map(|byte| Value::Byte(*byte as i8)).collect())
}

fn bytes(array: &Value) -> Flow<Vec<u8>> {
    array
        .elements()?
        .iter()
        .map(|byte| byte.int().map(|byte| byte as u8))
        .collect()
}

/// Sets the version, and the variant of RFC 4122.
fn versioned(bits: u128, version: u128) -> u128 {
    (bits & !(0xf << 76) & !(3 << 62)) | (version << 76) | (2 << 62)
}

fn uuid(bits: u128) -> Flow<Value> {
    let hex = format!("{bits:032x}");
    Value::new_text(
        &[
            &hex[..8],
            &hex[8..12],
            &hex[12..16],
            &hex[16..20],
            &hex[20..],
        ]
        .join("-"),
    )
}

fn normalized(call: &Call<'_, '_>) -> Flow<String> {
    let text = call.args[0].characters()?;
    // A character decomposes into at most 11 times its bytes.
    budget::steps(text.len() * 11)?;
    let normal = match NORMAL_FORM.ordinal(&call.args[1])? {
        0 => DecomposingNormalizerBorrowed::new_nfd().normalize(&text),
        1 => ComposingNormalizerBorrowed::new_nfc().normalize(&text),
        2 => DecomposingNormalizerBorrowed::new_nfkd().normalize(&text),
        _ => ComposingNormalizerBorrowed::new_nfkc().normalize(&text),
    };
    Ok(normal.into_owned())
}
