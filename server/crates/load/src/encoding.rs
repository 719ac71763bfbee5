//! The encoding of a file: the one that `--encoding` names, or else the guess of
//! [`charset::guess`].
//!
//! The Latin code pages are too alike to be guessed, as `£12` reads as `Ł12`. So a guess of one
//! other than windows-1252 is a question, and so is any guess that the file gives cause to doubt.
//! No encoding is ever taken in place of the guess.

use super::decoder::MALFORMED;
use super::{Question, shown};
use encoding_rs::{DecoderResult, Encoding, ISO_2022_JP, UTF_8, WINDOWS_1252};
use oem_cp::code_table::DECODING_TABLE_CP_MAP;
use oem_cp::code_table_type::TableType;
use std::collections::BTreeSet;
use tandem_common::{Error, Result, budget, charset};

/// The Latin code pages that `chardetng` can answer, apart from windows-1252.
const AMBIGUOUS_LATIN: [&str; 7] = [
    "windows-1250",
    "windows-1254",
    "windows-1257",
    "windows-1258",
    "ISO-8859-2",
    "ISO-8859-4",
    "ISO-8859-13",
];
const UNUSED_IN_WINDOWS_1252: [u8; 5] = [0x81, 0x8d, 0x8f, 0x90, 0x9d];
/// How many cells are searched for an example of what an encoding gives.
const EXAMPLE_CELLS_MAX: usize = 1_000;

/// An encoding that can be decoded.
#[derive(Clone, Copy)]
pub(crate) enum FileEncoding {
    /// One of the Encoding Standard.
    Standard(&'static Encoding),
    /// A code page of DOS, with its number.
    Dos(u16, &'static TableType),
}

impl FileEncoding {
    /// Finds the encoding of a label such as `latin1`, `MacRoman` or `cp852`.
    pub(crate) fn by_label(label: &str) -> Result<Self> {
        let compact = label.to_ascii_lowercase().replace(['-', '_'], "");
        let standard_label = if compact == "macroman" {
            "macintosh"
        } else {
            label
        };
        // ISO-2022-JP has a state, so its chunks cannot be decoded one by one.
        if let Some(encoding) = Encoding::for_label_no_replacement(standard_label.as_bytes())
            && encoding != ISO_2022_JP
        {
            return Ok(Self::Standard(encoding));
        }

        let digits = compact.trim_start_matches("ibm").trim_start_matches("cp");
        if let Ok(number) = digits.parse::<u16>()
            && let Some(table) = DECODING_TABLE_CP_MAP.get(&number)
        {
            return Ok(Self::Dos(number, table));
        }
        Err(Error::illegal_argument(format!(
            "the encoding {} is not supported",
            shown(label)
        )))
    }

    /// The usual name, which is also a label.
    pub(crate) fn name(self) -> String {
        match self {
            Self::Standard(encoding) => encoding.name().to_owned(),
            Self::Dos(number, _) => format!("ibm{number}"),
        }
    }

    /// Returns a length at which `bytes` can be cut between two characters.
    pub(crate) fn whole_characters(self, bytes: &[u8]) -> usize {
        match self {
            Self::Standard(encoding) if !encoding.is_ascii_compatible() => {
                let even = bytes.len() & !1;
                let high_byte_from_end = if encoding == encoding_rs::UTF_16LE {
                    1
                } else {
                    2
                };
                let high_byte = even.checked_sub(high_byte_from_end).map(|at| bytes[at]);
                if matches!(high_byte, Some(0xd8..=0xdb)) {
                    even - 2
                } else {
                    even
                }
            }
            // No such encoding has a byte below the digits within a character.
            Self::Standard(_) | Self::Dos(..) => bytes
                .iter()
                .rposition(|byte| *byte < b'0')
                .map_or(0, |at| at + 1),
        }
    }

    /// Appends the text of whole characters, with [`MALFORMED`] in place of invalid bytes.
    pub(crate) fn decode(self, bytes: &[u8], text: &mut String) {
        match self {
            Self::Standard(encoding) => decode_standard(encoding, bytes, text),
            Self::Dos(_, table) => {
                budget::spend(bytes.len() / 64);
                for &byte in bytes {
                    text.push(table.decode_char_checked(byte).unwrap_or(MALFORMED));
                }
            }
        }
    }
}

fn decode_standard(encoding: &'static Encoding, mut bytes: &[u8], text: &mut String) {
    let mut decoder = encoding.new_decoder_without_bom_handling();
    loop {
        text.reserve(bytes.len().min(1 << 20) + 16);
        let (result, read) = decoder.decode_to_string_without_replacement(bytes, text, true);
        bytes = &bytes[read..];
        budget::tick();
        match result {
            DecoderResult::InputEmpty => return,
            DecoderResult::OutputFull => {}
            DecoderResult::Malformed(..) => text.push(MALFORMED),
        }
    }
}

/// Returns the guessed encoding, with a question if it is in doubt; `None` for ASCII.
pub(crate) fn guess(bytes: &[u8]) -> Option<(&'static Encoding, Option<Question>)> {
    let guessed = charset::guess(bytes)?;
    let cells: Vec<&[u8]> = bytes
        .split(|byte| b"\r\n\t,;\"".contains(byte))
        .filter(|cell| !cell.is_ascii())
        .take(EXAMPLE_CELLS_MAX)
        .collect();
    let Some(rival) = rival_of(guessed, &cells) else {
        return Some((guessed, None));
    };

    let candidates = [FileEncoding::Standard(guessed), rival];
    let mut readings = cells.iter().map(|cell| {
        candidates.map(|encoding| {
            let mut text = String::new();
            encoding.decode(cell, &mut text);
            text
        })
    });
    let names = candidates.map(FileEncoding::name);
    let text = match readings.find(|[as_guessed, as_rival]| as_guessed != as_rival) {
        Some([as_guessed, as_rival]) => format!(
            "its encoding is not certain: a cell is {} in {}, and {} in {}",
            shown(&as_guessed),
            names[0],
            shown(&as_rival),
            names[1]
        ),
        None => format!(
            "its encoding is not certain: it may be {}, {} or another code page",
            names[0], names[1]
        ),
    };
    let choices = names.each_ref().map(|name| ("encoding", name.as_str()));
    Some((guessed, Some(Question::new(text, choices))))
}

/// Returns the encoding to offer beside a guess that is in doubt. `cells` are those beyond ASCII.
fn rival_of(guessed: &'static Encoding, cells: &[&[u8]]) -> Option<FileEncoding> {
    if guessed == UTF_8 {
        return None;
    }

    // One damaged byte rules UTF-8 out for the guess, and every row would be garbled.
    let valid_cells = cells
        .iter()
        .filter(|cell| str::from_utf8(cell).is_ok())
        .count();
    if valid_cells * 2 >= cells.len() {
        return Some(FileEncoding::Standard(UTF_8));
    }

    let high_bytes: BTreeSet<u8> = cells
        .iter()
        .copied()
        .flatten()
        .copied()
        .filter(|byte| !byte.is_ascii())
        .collect();
    if guessed == WINDOWS_1252 {
        if UNUSED_IN_WINDOWS_1252
            .iter()
            .any(|byte| high_bytes.contains(byte))
        {
            return FileEncoding::by_label("cp850").ok();
        }
        return None;
    }

    // One or two signs say too little: `µg` is also a Chinese character.
    let has_few_signs = high_bytes.len() <= 2 && high_bytes.iter().all(|byte| *byte >= 0xa0);
    if has_few_signs || AMBIGUOUS_LATIN.contains(&guessed.name()) {
        return Some(FileEncoding::Standard(WINDOWS_1252));
    }
    None
}
