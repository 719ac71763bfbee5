//! The fonts of a PDF: which letters a code stands for, and how wide its glyph is.

use super::standard_fonts::StandardFont;
use lopdf::content::Content;
use lopdf::{Dictionary, Document, Encoding, Object};
use tandem_common::budget;

/// The size of a stream that the library parses in one step: objects, cross references, or a font's
/// map to Unicode.
pub(super) const PARSED_STREAM_BYTES_MAX: usize = 4 << 20;
/// The width of a glyph whose font does not give it.
pub(super) const USUAL_WIDTH: f64 = 0.5;

/// Ranges of codes, both ends included, sorted.
struct ByCode<T>(Vec<(u32, u32, T)>);

impl<T> ByCode<T> {
    fn new(mut ranges: Vec<(u32, u32, T)>) -> Self {
        ranges.sort_by_key(|(first, ..)| *first);
        ByCode(ranges)
    }

    /// Returns the value of a code's range, and the place of the code in it.
    fn get(&self, code: u32) -> Option<(&T, u32)> {
        let (first, last, value) =
            self.0[..self.0.partition_point(|(first, ..)| *first <= code)].last()?;
        (code <= *last).then(|| (value, code - first))
    }
}

pub(super) struct Font<'a> {
    pub(super) code_bytes: usize,
    /// UTF-16, for the first code of each range.
    letters: ByCode<Vec<u16>>,
    encoding: Option<Encoding<'a>>,
    /// As parts of the font size.
    widths: ByCode<f64>,
    default_width: f64,
}

fn code_of(bytes: &[u8]) -> u32 {
    bytes
        .iter()
        .fold(0, |code, byte| (code << 8) | u32::from(*byte))
}

impl<'a> Font<'a> {
    pub(super) fn read(document: &'a Document, font: &'a Dictionary) -> Self {
        let resolved = |object: &'a Object| {
            document
                .dereference(object)
                .map_or(object, |(_, object)| object)
        };
        let list = |parent: &'a Dictionary, key: &[u8]| {
            parent
                .get_deref(key, document)
                .and_then(Object::as_array)
                .map_or(&[][..], |list| list)
        };
        let number = |object: &'a Object| resolved(object).as_float_f64().ok();
        let scale = list(font, b"FontMatrix")
            .first()
            .and_then(number)
            .unwrap_or(0.001);
        let each = |first: f64, widths: &'a [Object]| {
            let codes = (0_u32..).map(move |position| position.saturating_add(first as u32));
            codes
                .zip(widths)
                .inspect(|_| budget::tick())
                .map(move |(code, width)| (code, code, number(width).unwrap_or(0.0) * scale))
        };
        let map = font
            .get_deref(b"ToUnicode", document)
            .and_then(Object::as_stream);
        let letters = to_unicode(
            &map.and_then(|map| map.get_plain_content_with_limit(PARSED_STREAM_BYTES_MAX))
                .unwrap_or_default(),
        );
        let encoding = || {
            font.get_font_encoding_with_limit(document, PARSED_STREAM_BYTES_MAX)
                .ok()
        };
        let Some(inner) = list(font, b"DescendantFonts")
            .first()
            .and_then(|inner| resolved(inner).as_dict().ok())
        else {
            let widths = each(
                font.get(b"FirstChar").ok().and_then(number).unwrap_or(0.0),
                list(font, b"Widths"),
            )
            .collect();
            let simple = Font {
                code_bytes: 1,
                letters,
                encoding: encoding(),
                widths: ByCode::new(widths),
                default_width: USUAL_WIDTH,
            };
            let name = font
                .get_deref(b"BaseFont", document)
                .and_then(Object::as_name)
                .unwrap_or_default();
            return match StandardFont::named(name) {
                Some(standard) => simple.completed(standard, font),
                None => simple,
            };
        };
        let mut widths = Vec::new();
        let mut items = list(inner, b"W").iter();
        while let (Some(first), Some(second)) = (items.next().and_then(number), items.next()) {
            match resolved(second).as_array() {
                Ok(listed) => widths.extend(each(first, listed)),
                Err(_) => {
                    let range = number(second).zip(items.next().and_then(number));
                    widths.extend(
                        range.map(|(last, width)| (first as u32, last as u32, width * scale)),
                    );
                }
            }
        }
        // The library reads a composite font without a map to Unicode as if it had one byte for a
        // glyph.
        let encoding = letters
            .0
            .is_empty()
            .then(encoding)
            .flatten()
            .filter(|encoding| !matches!(encoding, Encoding::OneByteEncoding(_)));
        let default_width = inner
            .get(b"DW")
            .ok()
            .and_then(number)
            .map_or(1.0, |width| width * scale);
        Font {
            code_bytes: 2,
            letters,
            encoding,
            widths: ByCode::new(widths),
            default_width,
        }
    }

    /// Adds what a file need not say about a standard font.
    fn completed(mut self, standard: StandardFont, font: &Dictionary) -> Self {
        let codes = || (0..=u8::MAX).inspect(|_| budget::tick());
        if self.letters.0.is_empty() && !font.has(b"Encoding") {
            let own = codes().filter_map(|code| {
                Some((
                    u32::from(code),
                    u32::from(code),
                    vec![standard.own_letter(code)?],
                ))
            });
            self.letters = ByCode::new(own.collect());
        }
        if self.widths.0.is_empty() {
            let width = |code: u8| standard.width(code, self.letters(&[code]).chars().next());
            let widths = codes()
                .filter_map(|code| Some((u32::from(code), u32::from(code), width(code)?)))
                .collect();
            self.widths = ByCode::new(widths);
        }
        self
    }

    pub(super) fn width(&self, code: &[u8]) -> f64 {
        self.widths
            .get(code_of(code))
            .map_or(self.default_width, |(width, _)| *width)
    }

    pub(super) fn letters(&self, code: &[u8]) -> String {
        if let Some((units, place)) = self.letters.get(code_of(code)) {
            let mut units = units.clone();
            units
                .last_mut()
                .into_iter()
                .for_each(|last| *last = last.wrapping_add(place as u16));
            return String::from_utf16_lossy(&units);
        }
        let letters = self
            .encoding
            .as_ref()
            .and_then(|encoding| encoding.bytes_to_string(code).ok())
            .filter(|letters| !letters.is_empty());
        // The fonts of TeX keep their encoding in their programs. It differs from the standard one
        // in its ligatures.
        letters.unwrap_or_else(|| match code {
            [code @ (11..=15 | 27..=31)] => {
                ["ff", "fi", "fl", "ffi", "ffl"][usize::from(code % 16 - 11)].to_owned()
            }
            _ => String::new(),
        })
    }
}

/// Reads the map to Unicode with the library's parser of operators. Its parser of these maps
/// refuses many that viewers take.
fn to_unicode(map: &[u8]) -> ByCode<Vec<u16>> {
    let start = map
        .windows(7)
        .position(|word| word == b"beginbf")
        .unwrap_or(map.len());
    let code = |object: &Object| object.as_str().ok().map(code_of);
    let units = |object: &Object| {
        object
            .as_str()
            .unwrap_or_default()
            .chunks(2)
            .map(|unit| code_of(unit) as u16)
            .collect::<Vec<u16>>()
    };
    let mut ranges = Vec::new();
    for operation in Content::decode_iter(&map[start..]).map_while(Result::ok) {
        let width = match operation.operator.as_str() {
            "endbfchar" => 2,
            "endbfrange" => 3,
            _ => continue,
        };
        for entry in operation.operands.chunks_exact(width) {
            budget::tick();
            let (Some(first), Some(last)) = (code(&entry[0]), code(&entry[width - 2])) else {
                continue;
            };
            match &entry[width - 1] {
                Object::Array(each) => ranges.extend(
                    (first..=last)
                        .zip(each)
                        .map(|(code, letters)| (code, code, units(letters))),
                ),
                letters => ranges.push((first, last, units(letters))),
            }
        }
    }
    ByCode::new(ranges)
}
