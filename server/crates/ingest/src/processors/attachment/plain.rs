//! Text files: finds their encoding, and tells HTML, XML and binary files from them.

use super::extracted::Extracted;
use super::{html, xml};
use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use tandem_common::{budget, charset};

/// The bytes from which the kind of a file is told.
const HEAD_BYTES: usize = 2_048;
const HTML_STARTS: [&str; 9] = [
    "<!doctype html",
    "<html",
    "<head",
    "<body",
    "<title",
    "<h1",
    "<div",
    "<p>",
    "<meta",
];
/// The first elements that make a file without a declaration HTML, even if it is well-formed XML.
const HTML_ROOTS: [&str; 15] = [
    "head", "body", "title", "meta", "link", "style", "script", "h1", "h2", "div", "p", "span",
    "table", "ul", "center",
];

pub(super) fn read(bytes: &[u8], out: &mut Extracted) {
    let guessed =
        || (!charset::is_binary(bytes)).then(|| charset::guess(bytes).unwrap_or(WINDOWS_1252));
    let Some(encoding) = charset::of_head(bytes).or_else(guessed) else {
        return "application/octet-stream".clone_into(&mut out.content_type);
    };
    let head = encoding
        .decode(&bytes[..bytes.len().min(HEAD_BYTES)])
        .0
        .to_ascii_lowercase();
    let is_markup = head.trim_start().starts_with('<');
    let is_declared_xml = head.trim_start().starts_with("<?xml");
    let is_html_root =
        |root: String| root == "html" || (!is_declared_xml && HTML_ROOTS.contains(&root.as_str()));
    let has_html_root = is_markup
        && (head.contains("<!doctype html") || xml::root_name(&head).is_some_and(is_html_root));
    let may_declare = Encoding::for_bom(bytes).is_none() && encoding.is_ascii_compatible();
    let declared = |key: &str| {
        if may_declare {
            declared_encoding(&head, key)
        } else {
            None
        }
    };
    if is_markup && !has_html_root {
        let xml_encoding = if is_declared_xml {
            declared("encoding=")
        } else {
            None
        };
        let text = xml_encoding.unwrap_or(encoding).decode(bytes).0;
        if is_declared_xml || xml::is_well_formed(&text) {
            return xml::read(&text, out);
        }
    }
    let is_html =
        has_html_root || (is_markup && HTML_STARTS.iter().any(|start| head.contains(start)));
    let encoding = if is_html {
        declared("charset=").unwrap_or(encoding)
    } else {
        encoding
    };
    // Tika's names for Western text.
    let name = if encoding == WINDOWS_1252
        && !bytes.iter().any(|byte| matches!(byte, b'\r' | 0x80..0xa0))
    {
        "ISO-8859-1"
    } else {
        encoding.name()
    };
    out.content_type = format!(
        "text/{}; charset={name}",
        if is_html { "html" } else { "plain" }
    );
    let text = encoding.decode(bytes).0;
    budget::checkpoint();
    if is_html {
        html::read(&text, out);
    } else {
        out.push(&text);
        out.push_char('\n');
    }
}

/// Returns the encoding that the beginning of a page names after `key`.
fn declared_encoding(head: &str, key: &str) -> Option<&'static Encoding> {
    let label = head
        .split_once(key)?
        .1
        .trim_start_matches(['"', '\'', ' '])
        .split(['"', '\'', ' ', '>', ';', '/'])
        .next()?;
    // A page that could be read this far as ASCII is not in UTF-16, whatever it says.
    Encoding::for_label_no_replacement(label.as_bytes()).map(|encoding| {
        if encoding.is_ascii_compatible() {
            encoding
        } else {
            UTF_8
        }
    })
}
