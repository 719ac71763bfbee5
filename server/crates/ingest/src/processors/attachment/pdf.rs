//! PDF: the text in the order in which it is drawn. A file says where glyphs go, so the gaps
//! between them decide where words and lines end.

use super::extracted::{Extracted, Unpacked, encrypted, unreadable};
use super::pdf_font::{Font, PARSED_STREAM_BYTES_MAX, USUAL_WIDTH};
use flate2::read::ZlibDecoder;
use lopdf::content::Content;
use lopdf::{DecompressError, Dictionary, Document, LoadOptions, Object, ObjectId, Stream};
use std::collections::{HashMap, HashSet};
use std::io::{self, Read as _};
use std::rc::Rc;
use tandem_common::{Result, budget};

/// The depth of forms within forms, and of the tree of pages.
const NESTING_MAX: usize = 32;
/// The gaps that end a word and a line, as parts of the font size.
const WORD_GAP: f64 = 0.15;
const LINE_GAP: f64 = 0.6;
/// A shorter step back places an accent.
const BACKWARD_GAP: f64 = 2.0;
/// The end marker of a file is within this many bytes of its end.
const TRAILER_BYTES: usize = 1_024;
/// An operator that is added to each content stream. The library stops without an error at what it
/// cannot parse, and so does not reach it.
const LAST_OPERATOR: &str = "EndOfContent";

type Matrix = [f64; 6];

const IDENTITY: Matrix = [1.0, 0.0, 0.0, 1.0, 0.0, 0.0];

pub(super) fn read(bytes: &[u8], out: &mut Extracted) -> Result<()> {
    "application/pdf".clone_into(&mut out.content_type);
    require_memory(bytes)?;
    let options = LoadOptions {
        filter: Some(keep),
        max_decompressed_size: Some(PARSED_STREAM_BYTES_MAX),
        ..LoadOptions::default()
    };
    let document = Document::load_mem_with_options(bytes, options).map_err(unreadable)?;
    if document.is_encrypted() {
        return Err(encrypted());
    }
    if let Some(information) = dictionary(&document, &document.trailer, b"Info") {
        let text = |key: &[u8]| {
            information
                .get_deref(key, &document)
                .and_then(lopdf::decode_text_string)
                .unwrap_or_default()
        };
        (out.title, out.author, out.keywords) =
            (text(b"Title"), text(b"Author"), text(b"Keywords"));
        out.date = date(&text(b"CreationDate")).unwrap_or_default();
    }
    let fonts = HashMap::new();
    let without_text = HashSet::new();
    let unpacked = out.unpacked.clone();
    let mut pages = Pages {
        document: &document,
        out,
        fonts,
        without_text,
        unpacked,
        end: None,
        right_to_left: Vec::new(),
        pictures: 0,
    };
    let mut found = 0;
    for page in document.page_iter() {
        pages.page(page)?;
        found += 1;
    }
    if out.is_full() {
        return Ok(());
    }

    // The library reads on past objects that are missing or damaged.
    if found == 0 || declared_pages(&document).is_some_and(|declared| declared > found) {
        out.note_flaw("a page is missing");
    }
    if !bytes
        .windows(5)
        .rev()
        .skip_while(|window| window[4] == 0)
        .take(TRAILER_BYTES)
        .any(|window| window == b"%%EOF")
    {
        out.note_flaw("the file breaks off");
    }
    Ok(())
}

fn declared_pages(document: &Document) -> Option<i64> {
    let tree = dictionary(document, document.catalog().ok()?, b"Pages")?;
    tree.get_deref(b"Count", document)
        .and_then(Object::as_i64)
        .ok()
}

/// Whether a stream is deflated, and breaks off or fails its checksum. The library returns what it
/// has unpacked until then.
fn is_badly_deflated(stream: &Stream, bytes_max: usize) -> bool {
    let is_deflated = stream.filters().is_ok_and(|filters| {
        filters
            .first()
            .is_some_and(|filter| *filter == b"FlateDecode")
    });
    if !is_deflated || stream.content.is_empty() {
        return false;
    }
    let mut decoder = ZlibDecoder::new(stream.content.as_slice()).take(bytes_max as u64);
    io::copy(&mut decoder, &mut io::sink()).is_err()
}

/// Called for each object that the library has read. A picture is replaced by a name, which tells
/// it from an object that is missing.
fn keep(id: ObjectId, object: &mut Object) -> Option<(ObjectId, Object)> {
    budget::spend(64);
    if let Object::Stream(stream) = object
        && stream
            .dict
            .get(b"Subtype")
            .and_then(Object::as_name)
            .is_ok_and(|kind| kind == b"Image")
    {
        *object = Object::Name(b"Image".to_vec());
    }
    Some((id, object.clone()))
}

/// The library cannot be stopped inside an object, so the budget must have room for all that could
/// begin in `bytes`.
fn require_memory(bytes: &[u8]) -> Result<()> {
    let starts =
        bytes.windows(2).filter(|pair| matches!(pair, [_, b'/' | b'(' | b'<' | b'['] | [0..=b' ', b'+'..=b'9' | b'a'..=b'z'])).count();
    budget::require((starts * size_of::<Object>()) as u64)
}

fn dictionary<'a>(
    document: &'a Document,
    parent: &'a Dictionary,
    key: &[u8],
) -> Option<&'a Dictionary> {
    parent
        .get_deref(key, document)
        .and_then(Object::as_dict)
        .ok()
}

/// Converts `D:20240305101500+01'00'` to UTC.
fn date(text: &str) -> Option<String> {
    let text = text.trim_start_matches("D:");
    let (digits, zone) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    let whole = format!(
        "{digits}{}",
        "0101000000".get(digits.len().checked_sub(4)?..)?
    );
    let offset: String = if zone.starts_with(['+', '-']) {
        zone.chars().filter(|letter| *letter != '\'').collect()
    } else {
        "Z".into()
    };
    Some(
        format!("{}T{}{offset}", whole.get(..8)?, whole.get(8..)?)
            .parse::<jiff::Timestamp>()
            .ok()?
            .to_string(),
    )
}

fn product(first: Matrix, second: Matrix) -> Matrix {
    let row = |x: f64, y: f64| (x * second[0] + y * second[2], x * second[1] + y * second[3]);
    let [(a, b), (c, d), (e, f)] = [0, 2, 4].map(|at| row(first[at], first[at + 1]));
    [a, b, c, d, e + second[4], f + second[5]]
}

fn moved(matrix: Matrix, x: f64, y: f64) -> Matrix {
    product([1.0, 0.0, 0.0, 1.0, x, y], matrix)
}

/// The part of the graphics state that places text.
#[derive(Clone)]
struct State<'a> {
    transformation: Matrix,
    font: Option<Rc<Font<'a>>>,
    size: f64,
    character_spacing: f64,
    word_spacing: f64,
    scaling: f64,
    leading: f64,
}

struct Pages<'a, 'o> {
    document: &'a Document,
    out: &'o mut Extracted,
    /// By the address of their dictionaries.
    fonts: HashMap<*const Dictionary, Rc<Font<'a>>>,
    without_text: HashSet<*const Stream>,
    unpacked: Unpacked,
    /// Where on the page the last glyph ended.
    end: Option<(f64, f64)>,
    /// The glyphs of Arabic or Hebrew that have been drawn from left to right, and so are read
    /// backwards.
    right_to_left: Vec<String>,
    /// How many pictures have been drawn.
    pictures: usize,
}

impl<'a> Pages<'a, '_> {
    fn page(&mut self, id: ObjectId) -> Result<()> {
        budget::spend(64);
        if self.out.is_full() {
            return Ok(());
        }
        let document = self.document;
        let ancestors = std::iter::successors(document.get_dictionary(id).ok(), |node| {
            dictionary(document, node, b"Parent")
        });
        let resources = ancestors
            .take(NESTING_MAX)
            .find_map(|node| dictionary(document, node, b"Resources"));
        let mut content = Vec::new();
        for part in document.get_page_contents(id) {
            let Ok(stream) = document.get_object(part).and_then(Object::as_stream) else {
                self.out.note_flaw("a part of a page is missing");
                continue;
            };
            content.append(&mut self.unpack(stream)?);
            content.push(b'\n');
        }
        let state = State {
            transformation: IDENTITY,
            font: None,
            size: 1.0,
            character_spacing: 0.0,
            word_spacing: 0.0,
            scaling: 1.0,
            leading: 0.0,
        };
        self.end = None;
        let is_blank = content.trim_ascii().is_empty();
        let pictures_before = self.pictures;
        self.run(content, resources, state, 0)?;
        self.out.has_obscure_pages |= !is_blank && self.pictures == pictures_before;
        self.add("\n".to_owned());
        Ok(())
    }

    fn unpack(&mut self, stream: &Stream) -> Result<Vec<u8>> {
        let content = match stream.get_plain_content_with_limit(self.unpacked.left() / 2) {
            Err(lopdf::Error::Decompress(DecompressError::MemoryLimitExceeded { .. })) => {
                return Err(Unpacked::exceeded());
            }
            content => content
                .inspect_err(|_| self.out.note_damage("a part of a page is damaged"))
                .unwrap_or_default(),
        };
        if is_badly_deflated(stream, self.unpacked.left() / 2) {
            self.out.note_flaw("a part of a page is damaged");
        }
        // Operators take longer to parse than XML, and even an empty stream takes some time.
        self.unpacked
            .add(2 * content.len().max(stream.content.len()) + 256)
            .map(|()| content)
    }

    fn run(
        &mut self,
        mut content: Vec<u8>,
        resources: Option<&'a Dictionary>,
        mut state: State<'a>,
        depth: usize,
    ) -> Result<()> {
        if !has_text(&content) {
            return Ok(());
        }
        require_memory(&content)?;
        content.extend_from_slice(format!("\n{LAST_OPERATOR}\n").as_bytes());
        let document = self.document;
        let resource = |kind: &[u8], name: Option<&Object>| {
            dictionary(document, resources?, kind)?
                .get_deref(name?.as_name().ok()?, document)
                .ok()
        };
        let mut saved = Vec::new();
        let mut line = IDENTITY;
        let mut text = IDENTITY;
        for operation in Content::decode_iter(&content).map_while(Result::ok) {
            budget::spend(4);
            let operator = operation.operator.as_str();
            let operands = operation.operands.as_slice();
            let numbers: Matrix = std::array::from_fn(|at| {
                operands
                    .get(at)
                    .and_then(|operand| operand.as_float_f64().ok())
                    .unwrap_or(0.0)
            });
            match operator {
                LAST_OPERATOR => return Ok(()),
                "q" => saved.push(state.clone()),
                "Q" => state = saved.pop().unwrap_or(state),
                "cm" => state.transformation = product(numbers, state.transformation),
                "Tc" => state.character_spacing = numbers[0],
                "Tw" => state.word_spacing = numbers[0],
                "Tz" => state.scaling = numbers[0] / 100.0,
                "TL" => state.leading = numbers[0],
                "TD" => state.leading = -numbers[1],
                "\"" => (state.word_spacing, state.character_spacing) = (numbers[0], numbers[1]),
                "Tf" => {
                    let font =
                        resource(b"Font", operands.first()).and_then(|font| font.as_dict().ok());
                    (state.font, state.size) = (font.map(|font| self.font(font)), numbers[1]);
                }
                "Do" if depth < NESTING_MAX => match resource(b"XObject", operands.first()) {
                    Some(Object::Stream(form)) => {
                        self.form(form, resources, state.clone(), depth + 1)?
                    }
                    Some(_) => self.pictures += 1,
                    None => self.out.note_flaw("a part of a page is missing"),
                },
                _ => {}
            }
            let next_line = match operator {
                "BT" => Some(IDENTITY),
                "Tm" => Some(numbers),
                "Td" | "TD" => Some(moved(line, numbers[0], numbers[1])),
                "T*" | "'" | "\"" => Some(moved(line, 0.0, -state.leading)),
                _ => None,
            };
            (line, text) = next_line.map_or((line, text), |next| (next, next));
            if let ("Tj" | "TJ" | "'" | "\"", Some(shown)) = (operator, operands.last()) {
                for item in shown
                    .as_array()
                    .map_or(std::slice::from_ref(shown), Vec::as_slice)
                {
                    text = match item {
                        Object::String(codes, _) => self.show(codes, &state, text),
                        other => moved(
                            text,
                            -other.as_float_f64().unwrap_or(0.0) / 1_000.0
                                * state.size
                                * state.scaling,
                            0.0,
                        ),
                    };
                }
            }
            if self.out.is_full() {
                return Ok(());
            }
        }
        self.out.note_flaw("a part of a page cannot be read");
        Ok(())
    }

    fn form(
        &mut self,
        form: &'a Stream,
        outer: Option<&'a Dictionary>,
        mut state: State<'a>,
        depth: usize,
    ) -> Result<()> {
        if self.without_text.contains(&std::ptr::from_ref(form)) {
            return Ok(());
        }
        let content = self.unpack(form)?;
        if !has_text(&content) {
            self.without_text.insert(std::ptr::from_ref(form));
        }
        if let Ok(matrix) = form.dict.get(b"Matrix").and_then(Object::as_array) {
            let matrix = std::array::from_fn(|at| {
                matrix
                    .get(at)
                    .and_then(|number| number.as_float_f64().ok())
                    .unwrap_or(IDENTITY[at])
            });
            state.transformation = product(matrix, state.transformation);
        }
        self.run(
            content,
            dictionary(self.document, &form.dict, b"Resources").or(outer),
            state,
            depth,
        )
    }

    fn font(&mut self, font: &'a Dictionary) -> Rc<Font<'a>> {
        let read = || {
            budget::checkpoint();
            Rc::new(Font::read(self.document, font))
        };
        Rc::clone(
            self.fonts
                .entry(std::ptr::from_ref(font))
                .or_insert_with(read),
        )
    }

    /// Adds the text of a string, and returns the text matrix after it.
    fn show(&mut self, codes: &[u8], state: &State<'a>, mut text: Matrix) -> Matrix {
        let Some(font) = &state.font else {
            self.out.note_flaw("a font is missing");
            return text;
        };
        for code in codes.chunks(font.code_bytes) {
            budget::tick();
            let [a, b, c, d, x, y] = product(text, state.transformation);
            let width = a.hypot(b);
            let height = c.hypot(d);
            if let Some((end_x, end_y)) = self.end {
                let along = ((x - end_x) * a + (y - end_y) * b) / (width * width * state.size);
                let across = ((y - end_y) * a - (x - end_x) * b) / (width * height * state.size);
                if across.abs() > LINE_GAP {
                    self.add("\n".to_owned());
                } else if along > WORD_GAP || -along > BACKWARD_GAP {
                    self.add(" ".to_owned());
                }
                // Some files draw in the order of reading.
                if -along > font.width(code) + WORD_GAP {
                    self.end_right_to_left();
                }
            }
            let letters = font.letters(code);
            if letters.is_empty() {
                self.out
                    .note("a font does not say which letters some of its glyphs are");
            }
            self.add(letters.replace('\n', " "));
            // Spaced letters stay one word, unless the spacing is as wide as a letter.
            let spacing = state
                .character_spacing
                .min(state.size.abs() * USUAL_WIDTH / 2.0);
            let advance = font.width(code) * state.size;
            let [.., x, y] = product(
                moved(text, (advance + spacing) * state.scaling, 0.0),
                state.transformation,
            );
            self.end = Some((x, y));
            let word_spacing = if code == b" " {
                state.word_spacing
            } else {
                0.0
            };
            text = moved(
                text,
                (advance + state.character_spacing + word_spacing) * state.scaling,
                0.0,
            );
        }
        text
    }

    fn add(&mut self, letters: String) {
        let is_right_to_left = |letter: char| matches!(letter, '\u{5d0}'..='\u{5f2}' | '\u{620}'..='\u{64a}' | '\u{66e}'..='\u{6d3}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}');
        let is_vowel_mark =
            |letter: char| matches!(letter, '\u{591}'..='\u{5c7}' | '\u{64b}'..='\u{65f}');
        let goes_on = !self.right_to_left.is_empty()
            && letters
                .chars()
                .all(|letter| letter == ' ' || is_vowel_mark(letter));
        if goes_on || letters.contains(is_right_to_left) {
            return self.right_to_left.push(letters);
        }
        self.end_right_to_left();
        letters
            .chars()
            .for_each(|letter| push_letter(letter, self.out));
    }

    fn end_right_to_left(&mut self) {
        let ends_with_space = self.right_to_left.last().is_some_and(|last| last == " ");
        let glyphs = self
            .right_to_left
            .drain(..)
            .rev()
            .skip_while(|glyph| glyph == " ")
            .chain(ends_with_space.then(|| " ".to_owned()));
        glyphs.for_each(|glyph| {
            glyph
                .chars()
                .for_each(|letter| push_letter(letter, self.out))
        });
    }
}

/// Whether a content stream may show text, or draw a form that does.
fn has_text(content: &[u8]) -> bool {
    content.windows(2).any(|pair| matches!(pair, b"BT" | b"Do"))
}

fn push_letter(letter: char, out: &mut Extracted) {
    const LIGATURES: [&str; 7] = ["ff", "fi", "fl", "ffi", "ffl", "st", "st"];
    match letter {
        '\u{fb00}'..='\u{fb06}' => out.push(LIGATURES[letter as usize - 0xfb00]),
        '\u{fffd}' | '\0' | '\u{ad}' => {}
        '\n' => out.separate('\n'),
        _ if letter.is_whitespace() => out.separate(' '),
        _ => out.push_char(letter),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_given_in_utc() {
        assert_eq!(
            date("D:20240305101500+01'30'").as_deref(),
            Some("2024-03-05T08:45:00Z")
        );
        assert_eq!(date("D:2024").as_deref(), Some("2024-01-01T00:00:00Z"));
        assert_eq!(date("yesterday"), None);
    }
}
