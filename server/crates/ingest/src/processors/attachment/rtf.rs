//! The Rich Text Format.

use super::extracted::{Extracted, code_page, unreadable};
use encoding_rs::{Encoding, WINDOWS_1252};
use std::collections::HashMap;
use tandem_common::{Result, budget};

const NESTING_MAX: usize = 1_000;
/// The groups that have no text of the document, apart from those marked with `\*`.
const HIDDEN: [&[u8]; 9] = [
    b"fonttbl",
    b"colortbl",
    b"stylesheet",
    b"info",
    b"pict",
    b"objdata",
    b"fldinst",
    b"listtext",
    b"pntext",
];
/// The values of `\fcharset`, each with its code page.
const CHARSETS: [(i32, u32); 13] = [
    (77, 10_000),
    (128, 932),
    (129, 949),
    (134, 936),
    (136, 950),
    (161, 1253),
    (162, 1254),
    (177, 1255),
    (178, 1256),
    (186, 1257),
    (204, 1251),
    (222, 874),
    (238, 1250),
];

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Destination {
    #[default]
    Content,
    Hidden,
    Title,
    Author,
    Keywords,
}

/// The state that a closing brace restores.
#[derive(Clone, Copy, Default)]
struct Group {
    destination: Destination,
    font: i32,
    /// How many characters follow `\u` for readers without Unicode.
    fallback_chars: i32,
}

struct Parser<'a> {
    out: &'a mut Extracted,
    group: Group,
    encoding: &'static Encoding,
    font_encodings: HashMap<i32, &'static Encoding>,
    /// Text that waits to be decoded, since a character may take several bytes or code units. One
    /// of the two is empty.
    bytes: Vec<u8>,
    units: Vec<u16>,
    skipped_chars: i32,
}

pub(super) fn read(mut rest: &[u8], out: &mut Extracted) -> Result<()> {
    "application/rtf".clone_into(&mut out.content_type);
    let group = Group {
        fallback_chars: 1,
        ..Group::default()
    };
    let font_encodings = HashMap::new();
    let mut parser = Parser {
        out,
        group,
        encoding: WINDOWS_1252,
        font_encodings,
        bytes: Vec::new(),
        units: Vec::new(),
        skipped_chars: 0,
    };
    let mut outer = Vec::new();
    while let Some(&byte) = rest.split_off_first()
        && !parser.out.is_full()
    {
        budget::tick();
        match byte {
            b'{' if outer.len() == NESTING_MAX => {
                return Err(unreadable(format!(
                    "groups are nested more than [{NESTING_MAX}] levels deep"
                )));
            }
            b'{' => outer.push(parser.group),
            b'}' => {
                parser.flush();
                parser.group = outer.pop().unwrap_or(parser.group);
            }
            b'\\' => parser.control(&mut rest),
            b'\r' | b'\n' => {}
            _ => parser.byte(byte),
        }
    }
    parser.flush();
    if !outer.is_empty() && !parser.out.is_full() {
        parser.out.note_flaw("the file breaks off");
    }
    parser.out.push_char('\n');
    Ok(())
}

fn take_while<'a>(rest: &mut &'a [u8], is_part: impl Fn(&u8) -> bool) -> &'a [u8] {
    let (taken, after) = rest.split_at(rest.iter().take_while(|byte| is_part(byte)).count());
    *rest = after;
    taken
}

impl Parser<'_> {
    /// Reads what follows a backslash.
    fn control(&mut self, rest: &mut &[u8]) {
        let word = take_while(rest, u8::is_ascii_alphabetic);
        if word.is_empty() {
            return self.symbol(rest);
        }
        let is_negative =
            matches!(rest, [b'-', b'0'..=b'9', ..]) && rest.split_off_first().is_some();
        let number: i32 = std::str::from_utf8(take_while(rest, u8::is_ascii_digit))
            .ok()
            .and_then(|digits| digits.parse().ok())
            .unwrap_or(0);
        *rest = rest.strip_prefix(b" ").unwrap_or(rest);
        if word == b"u" {
            if !self.bytes.is_empty() {
                self.flush();
            }
            // The number is a signed code unit.
            self.units
                .push((if is_negative { -number } else { number }) as u16);
            self.skipped_chars = self.group.fallback_chars;
            return;
        }
        self.flush();
        match word {
            b"bin" => {
                *rest = rest
                    .get(usize::try_from(number).unwrap_or(0)..)
                    .unwrap_or_default()
            }
            b"uc" => self.group.fallback_chars = number,
            b"f" => self.group.font = number,
            b"ansicpg" => self.encoding = code_page(number.unsigned_abs()),
            b"fcharset" => {
                let page = CHARSETS.iter().find(|(charset, _)| *charset == number);
                self.font_encodings
                    .extend(page.map(|(_, page)| (self.group.font, code_page(*page))));
            }
            b"title" => self.begin_property(Destination::Title),
            b"author" => self.begin_property(Destination::Author),
            b"keywords" => self.begin_property(Destination::Keywords),
            b"par" | b"line" | b"row" | b"page" | b"sect" => self.text("\n"),
            b"tab" | b"cell" => self.text("\t"),
            b"emdash" => self.text("—"),
            b"endash" => self.text("–"),
            b"bullet" => self.text("•"),
            b"lquote" => self.text("‘"),
            b"rquote" => self.text("’"),
            b"ldblquote" => self.text("“"),
            b"rdblquote" => self.text("”"),
            _ if HIDDEN.contains(&word) => self.group.destination = Destination::Hidden,
            _ => {}
        }
    }

    fn symbol(&mut self, rest: &mut &[u8]) {
        let text = match rest.split_off_first() {
            Some(b'\'') => {
                let digits = rest
                    .split_off(..2)
                    .and_then(|digits| std::str::from_utf8(digits).ok());
                return self.byte(
                    digits
                        .and_then(|digits| u8::from_str_radix(digits, 16).ok())
                        .unwrap_or(b'?'),
                );
            }
            Some(&byte @ (b'\\' | b'{' | b'}')) => return self.byte(byte),
            Some(b'*') => {
                self.flush();
                self.group.destination = Destination::Hidden;
                return;
            }
            Some(b'~') => "\u{a0}",
            Some(b'_') => "-",
            Some(b'\r' | b'\n') => "\n",
            _ => return,
        };
        self.flush();
        self.text(text);
    }

    /// A property may stand twice, the second time in Unicode.
    fn begin_property(&mut self, destination: Destination) {
        self.group.destination = destination;
        self.property().into_iter().for_each(String::clear);
    }

    fn property(&mut self) -> Option<&mut String> {
        match self.group.destination {
            Destination::Content | Destination::Hidden => None,
            Destination::Title => Some(&mut self.out.title),
            Destination::Author => Some(&mut self.out.author),
            Destination::Keywords => Some(&mut self.out.keywords),
        }
    }

    fn byte(&mut self, byte: u8) {
        if self.skipped_chars > 0 {
            self.skipped_chars -= 1;
        } else if self.group.destination != Destination::Hidden {
            if !self.units.is_empty() {
                self.flush();
            }
            self.bytes.push(byte);
        }
    }

    fn flush(&mut self) {
        if self.bytes.is_empty() && self.units.is_empty() {
            return;
        }
        let encoding = self
            .font_encodings
            .get(&self.group.font)
            .copied()
            .unwrap_or(self.encoding);
        let text = encoding
            .decode_without_bom_handling(&self.bytes)
            .0
            .into_owned()
            + &String::from_utf16_lossy(&self.units);
        self.bytes.clear();
        self.units.clear();
        self.text(&text);
    }

    fn text(&mut self, text: &str) {
        if self.group.destination == Destination::Content {
            self.out.push(text);
        } else if let Some(property) = self.property() {
            property.push_str(text);
        }
    }
}
