//! HTML: the text that a browser shows, the title, and the `meta` properties.

use super::extracted::{Extracted, Metered, Unpacked};
use html5gum::{DefaultEmitter, IoReader, StartTag, Token, Tokenizer};

/// The elements that do not end a word.
const INLINE: [&str; 26] = [
    "a", "abbr", "b", "bdi", "bdo", "big", "cite", "code", "del", "em", "font", "i", "ins", "kbd",
    "mark", "q", "s", "small", "span", "strike", "strong", "sub", "sup", "tt", "u", "wbr",
];
/// The elements whose text is not content.
const HIDDEN: [&str; 6] = ["title", "script", "style", "noscript", "iframe", "noembed"];

pub(super) fn read(text: &str, out: &mut Extracted) {
    let mut emitter = DefaultEmitter::default();
    let read = Unpacked::default();
    emitter.naively_switch_states(true);
    let mut hidden: Option<&str> = None;
    for token in
        Tokenizer::new_with_emitter(IoReader::new(Metered(text.as_bytes(), &read)), emitter)
            .map_while(Result::ok)
    {
        match token {
            Token::StartTag(tag) => {
                hidden = HIDDEN
                    .into_iter()
                    .find(|name| name.as_bytes() == tag.name.as_slice());
                if tag.name.as_slice() == b"meta" {
                    read_meta(&tag, out);
                }
                separate(&tag.name, out);
            }
            Token::EndTag(tag) => {
                hidden = None;
                separate(&tag.name, out);
            }
            Token::String(text) => match hidden {
                None => push_collapsed(&String::from_utf8_lossy(&text.value), out),
                Some("title") if out.title.is_empty() => {
                    out.title = String::from_utf8_lossy(&text.value).into_owned()
                }
                Some(_) => {}
            },
            _ => {}
        }
        if out.is_full() {
            break;
        }
    }
    out.separate('\n');
}

fn separate(name: &[u8], out: &mut Extracted) {
    if !INLINE.iter().any(|inline| inline.as_bytes() == name) {
        out.separate(if matches!(name, b"td" | b"th" | b"img") {
            '\t'
        } else {
            '\n'
        });
    }
}

pub(super) fn push_collapsed(text: &str, out: &mut Extracted) {
    for letter in text.chars() {
        if letter.is_ascii_whitespace() {
            out.separate(' ')
        } else {
            out.push_char(letter)
        }
    }
}

fn read_meta(tag: &StartTag<()>, out: &mut Extracted) {
    let attribute = |name: &str| {
        tag.attributes
            .get(name.as_bytes())
            .map(|value| String::from_utf8_lossy(&value.value).into_owned())
    };
    let property = match attribute("name")
        .unwrap_or_default()
        .to_ascii_lowercase()
        .as_str()
    {
        "author" => &mut out.author,
        "keywords" => &mut out.keywords,
        _ => return,
    };
    *property = attribute("content").unwrap_or_default();
}
