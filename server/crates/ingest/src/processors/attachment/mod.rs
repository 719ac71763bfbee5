//! `attachment`: the text and the properties of a file in a base64 field.
//!
//! Libraries read the containers: ZIP, compound files, PDF objects, XML, HTML and the headers of
//! mail. The walks through their contents are ours, because they must stop at `indexed_chars` and
//! stay within the budget of the request. A damaged or encrypted file fails its document. What has
//! no text, and a damaged file within a message, is named in `tandem.unread`.

mod cell_dates;
mod compound;
mod extracted;
mod html;
mod language;
mod mail;
mod outlook;
mod package;
mod pdf;
mod pdf_font;
mod plain;
mod rtf;
mod standard_fonts;
#[cfg(test)]
mod tests;
mod whole;
mod xml;

use super::{Change, Field, because, change, fail};
use crate::Document;
use crate::config::Config;
use crate::document::cannot_cast;
use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use extracted::Extracted;
use std::panic::{AssertUnwindSafe, catch_unwind};
use tandem_common::json::Options;
use tandem_common::{Error, Result, budget};
use tandem_script::Value;

const PROPERTIES: [&str; 8] = [
    "content",
    "title",
    "author",
    "keywords",
    "date",
    "content_type",
    "content_length",
    "language",
];
const INDEXED_CHARS: i32 = 100_000;
/// Java's decoder needs no padding, and ignores the bits that are left over.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);
/// The first bytes of files that have no text, and their types.
const WITHOUT_TEXT: [(&[u8], &str); 7] = [
    (b"\x89PNG", "image/png"),
    (b"\xff\xd8\xff", "image/jpeg"),
    (b"GIF87a", "image/gif"),
    (b"GIF89a", "image/gif"),
    (b"II*\0", "image/tiff"),
    (b"MM\0*", "image/tiff"),
    (b"\x1f\x8b", "application/gzip"),
];

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let target = config.text_or("target_field", "attachment")?;
    let chars = config.int("indexed_chars")?.unwrap_or(INDEXED_CHARS);
    let chars_field = config.optional_text("indexed_chars_field")?;
    // `remove_binary` is Elasticsearch's. Nextcloud sends it.
    let chars_field = chars_field.map(str::to_owned);
    let removes_binary = config.flag("remove_binary")?;
    let named = config.optional_texts("properties")?;
    if let Some(unknown) = named.iter().flatten().find(|name| {
        !PROPERTIES
            .iter()
            .any(|known| known.eq_ignore_ascii_case(name))
    }) {
        let valid = PROPERTIES.join(", ").to_uppercase();
        return Err(config.refuse(
            "properties",
            &format!("illegal field option [{unknown}]. valid values are [{valid}]"),
        ));
    }
    let is_wanted = |known: &&str| {
        named
            .as_ref()
            .is_none_or(|names| names.iter().any(|name| name.eq_ignore_ascii_case(known)))
    };
    let wanted: Vec<&str> = PROPERTIES.into_iter().filter(is_wanted).collect();
    change(move |document| {
        let Some(bytes) = file_bytes(&field, document)? else {
            return Ok(());
        };
        let chars = match chars_field
            .as_ref()
            .and_then(|path| Some((path, document.find(path).filter(|value| !value.is_null())?)))
        {
            Some((path, value)) => value
                .as_i64()
                .ok_or_else(|| cannot_cast(path, &value, "java.lang.Integer"))?,
            None => chars.into(),
        };
        let mut extracted = extract(&bytes, usize::try_from(chars).unwrap_or(usize::MAX));
        if removes_binary {
            extracted = extracted.and_then(refuse_unread_parts);
        }
        let extracted = extracted.map_err(|cause| match cause.status() {
            429 => cause,
            _ => Error::Parse {
                reason: format!("Error parsing document in field [{}]", field.path),
                cause: Some(Box::new(cause)),
            },
        })?;
        drop(bytes);
        if removes_binary {
            document.remove(&field.path);
        }
        let found = properties(&extracted, &wanted)?;
        if !extracted.unread.is_empty() {
            document.annotate(&found, "unread", &extracted.unread.join("; "))?;
        }
        document.set(&target, found)
    })
}

fn file_bytes(field: &Field, document: &Document) -> Result<Option<Vec<u8>>> {
    let Some(value) = field.value(document, "parse")? else {
        return Ok(None);
    };
    let Some(text) = value.as_str() else {
        return fail(format!(
            "Content field [{}] of unknown type [{}], must be string or byte array",
            field.path,
            value.class_name()
        ));
    };
    // `base64` without `-w0` breaks its lines.
    let decoded = if text.contains('\n') {
        BASE64.decode(text.replace(['\n', '\r'], ""))
    } else {
        BASE64.decode(text)
    };
    decoded.map(Some).map_err(|error| {
        because(
            format!("field [{}] is not base64", field.path),
            Error::illegal_argument(error.to_string()),
        )
    })
}

fn extract(bytes: &[u8], chars_max: usize) -> Result<Extracted> {
    let mut out = Extracted::new(chars_max);
    read_file(bytes, &mut out)?;
    Ok(out)
}

/// Fails if the file holds something that could not be read, since that would be lost with its
/// bytes.
fn refuse_unread_parts(extracted: Extracted) -> Result<Extracted> {
    match &extracted.loss {
        Some(reason) => fail(format!(
            "{reason}, and [remove_binary] would drop its bytes"
        )),
        None => Ok(extracted),
    }
}

/// Reads a file of any format, also one that is attached to a message.
fn read_file(bytes: &[u8], out: &mut Extracted) -> Result<()> {
    let read = || match bytes {
        [] => Ok(()),
        [b'P', b'K', 3, 4, ..] => package::read(bytes, out),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => compound::read(bytes, out),
        _ if bytes.starts_with(b"{\\rtf") => rtf::read(bytes, out),
        _ if bytes
            .strip_prefix(b"\xef\xbb\xbf")
            .unwrap_or(bytes)
            .trim_ascii_start()
            .starts_with(b"%PDF-") =>
        {
            pdf::read(bytes, out)
        }
        _ if mail::is_mail(bytes) => mail::read(bytes, out),
        _ => {
            match WITHOUT_TEXT
                .iter()
                .find(|(magic, _)| bytes.starts_with(magic))
            {
                Some((_, content_type)) => (*content_type).clone_into(&mut out.content_type),
                None => plain::read(bytes, out),
            }
            Ok(())
        }
    };
    // A library that panics on a damaged file fails this file, and not the whole bulk request.
    catch_unwind(AssertUnwindSafe(read)).unwrap_or_else(|payload| {
        drop(budget::pass_on(payload));
        fail("the file is damaged".to_owned())
    })?;
    if let Some(damage) = out.damage.take() {
        return fail(damage);
    }

    if !bytes.is_empty() && !out.is_full() && out.content().trim().is_empty() {
        if let Some(flaw) = out.flaw.take() {
            return fail(flaw);
        }

        let reason = format!("no text was found in a file of type [{}]", out.content_type);
        // Damage that no reader notices also leaves no text.
        if !out.unread.is_empty() || !whole::is_whole(bytes, out) {
            out.loss.get_or_insert_with(|| reason.clone());
        }
        if out.unread.is_empty() {
            out.note(&reason);
        }
    }
    Ok(())
}

fn properties(extracted: &Extracted, wanted: &[&str]) -> Result<Value> {
    let map = Value::new_map();
    let content = extracted.content().trim();
    for property in wanted {
        let text = match *property {
            "content" => content,
            "title" => &extracted.title,
            "author" => &extracted.author,
            "keywords" => &extracted.keywords,
            "date" => &extracted.date,
            "content_type" => &extracted.content_type,
            "language" => language::detect(content),
            _ => {
                map.set_entry(
                    property,
                    Some(i64::try_from(extracted.chars()).unwrap_or(i64::MAX)).into(),
                )?;
                continue;
            }
        };
        let text = text.trim_matches(|letter: char| letter.is_whitespace() || letter == '\0');
        if !text.is_empty() {
            map.set_entry(property, text.into())?;
        }
    }
    Ok(map)
}
