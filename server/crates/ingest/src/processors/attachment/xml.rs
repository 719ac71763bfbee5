//! XML: the text between the tags.

use super::extracted::Extracted;
use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::Event;
use tandem_common::budget;

/// Returns the name of the first element, without its prefix.
pub(super) fn root_name(head: &str) -> Option<String> {
    let mut reader = Reader::from_str(head);
    loop {
        match reader.read_event().ok()? {
            Event::Start(element) | Event::Empty(element) => {
                return String::from_utf8(element.local_name().into_inner().to_vec()).ok();
            }
            Event::Eof => return None,
            _ => {}
        }
    }
}

/// Whether a text consists of elements that are all closed. Other text that begins with `<`, such
/// as a line of syslog, is no XML.
pub(super) fn is_well_formed(text: &str) -> bool {
    let mut reader = Reader::from_str(text);
    let mut depth = 0_usize;
    loop {
        budget::tick();
        match reader.read_event() {
            Ok(Event::Start(_)) => depth += 1,
            Ok(Event::End(_)) => depth = depth.saturating_sub(1),
            Ok(Event::Text(text)) if depth == 0 && !text.trim_ascii().is_empty() => return false,
            Ok(Event::Eof) => return depth == 0,
            Ok(_) => {}
            Err(_) => return false,
        }
    }
}

/// Reads on past tags that do not match. Entities that the file defines are not expanded, so none
/// can multiply or name another file.
pub(super) fn read(text: &str, out: &mut Extracted) {
    "application/xml".clone_into(&mut out.content_type);
    let mut reader = Reader::from_str(text);
    let config = reader.config_mut();
    (
        config.check_end_names,
        config.allow_unmatched_ends,
        config.allow_dangling_amp,
    ) = (false, true, true);
    while !out.is_full() {
        budget::tick();
        match reader.read_event() {
            Ok(Event::Start(_) | Event::End(_) | Event::Empty(_)) => out.separate(' '),
            Ok(Event::Text(text)) => push_collapsed(&text, out),
            Ok(Event::CData(text)) => push_collapsed(&text, out),
            Ok(Event::GeneralRef(name)) => {
                let reference = format!("&{};", String::from_utf8_lossy(&name));
                match unescape(&reference) {
                    Ok(letters) => out.push(&letters),
                    Err(_) => {
                        out.separate(' ');
                        out.note(&format!("the entity [{reference}] is not expanded"));
                    }
                }
            }
            Ok(Event::Eof) => break,
            Ok(_) => {}
            Err(error) => return out.note_damage(&format!("the XML is damaged: {error}")),
        }
    }
}

fn push_collapsed(text: &[u8], out: &mut Extracted) {
    super::html::push_collapsed(&String::from_utf8_lossy(text), out);
}
