//! Tells a file that has no text from one whose text may have been lost to damage, or is in a form
//! that is not read.

use super::extracted::Extracted;
use super::xml;

/// Whether a file from which no text came shows that it is whole, and has none. Of a picture, only
/// the end is checked.
pub(super) fn is_whole(bytes: &[u8], extracted: &Extracted) -> bool {
    let trimmed = bytes.trim_ascii_end();
    let content_type = extracted.content_type.split(';').next().unwrap_or_default();
    match content_type {
        "image/png" => trimmed.ends_with(b"IEND\xae\x42\x60\x82"),
        "image/jpeg" => trimmed.ends_with(b"\xff\xd9"),
        "image/gif" => trimmed.ends_with(b"\0;"),
        "application/pdf" => !extracted.has_obscure_pages,
        // The reader of RTF has seen that all groups end.
        "application/rtf" | "text/plain" => !has_control_bytes(trimmed),
        "text/html" => {
            !has_control_bytes(trimmed)
                && trimmed
                    .last_chunk::<7>()
                    .is_some_and(|end| end.eq_ignore_ascii_case(b"</html>"))
        }
        "application/xml" => {
            !has_control_bytes(trimmed) && xml::is_well_formed(&String::from_utf8_lossy(trimmed))
        }
        // The parts of these formats have checksums. Those of any other archive are not read.
        _ => bytes.starts_with(b"PK") && content_type != "application/zip",
    }
}

fn has_control_bytes(bytes: &[u8]) -> bool {
    bytes
        .iter()
        .any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace())
}
