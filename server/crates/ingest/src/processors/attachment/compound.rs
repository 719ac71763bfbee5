//! The binary formats of Word, Excel and PowerPoint, which are streams in a compound file. Offsets
//! and record types are those of Microsoft's \[MS-DOC\], \[MS-XLS\], \[MS-PPT\] and \[MS-OLEPS\].

use super::cell_dates::CellDates;
use super::extracted::{Extracted, Metered, code_page, encrypted, unreadable};
use super::outlook;
use cfb::CompoundFile;
use encoding_rs::{Encoding, UTF_16LE, WINDOWS_1252};
use std::io::{Cursor, Read as _};
use tandem_common::{Result, budget};

pub(super) type File<'a> = CompoundFile<Metered<'a, Cursor<&'a [u8]>>>;

/// Returns `None` if the file has no such stream.
pub(super) fn read_stream(file: &mut File<'_>, path: &str) -> Result<Option<Vec<u8>>> {
    let (Ok(mut stream), mut bytes) = (file.open_stream(path), Vec::new()) else {
        return Ok(None);
    };
    stream.read_to_end(&mut bytes).map_err(unreadable)?;
    Ok(Some(bytes))
}

pub(super) fn read(bytes: &[u8], out: &mut Extracted) -> Result<()> {
    let unpacked = out.unpacked.clone();
    let mut file =
        CompoundFile::open(Metered(Cursor::new(bytes), &unpacked)).map_err(unreadable)?;
    if outlook::is_message(&file) {
        return outlook::read(&mut file, out);
    }
    let mut stream = |name: &str| read_stream(&mut file, name);
    let damaged = || unreadable("the file is damaged");
    let content_type =
        if stream("EncryptionInfo")?.is_some() || stream("EncryptedSummary")?.is_some() {
            return Err(encrypted());
        } else if let Some(document) = stream("WordDocument")? {
            let flags = number::<2>(&document, 0x0a).ok_or_else(damaged)?;
            if flags & 0x100 != 0 {
                return Err(encrypted());
            }
            let table = stream(if flags & 0x200 == 0 {
                "0Table"
            } else {
                "1Table"
            })?;
            let table = table
                .ok_or_else(|| unreadable("documents from before Word 97 are not supported"))?;
            word(
                &document,
                &pieces(&document, &table).ok_or_else(damaged)?,
                out,
            )?;
            "application/msword"
        } else if let Some(workbook) = stream("Workbook")? {
            excel(&workbook, out)?;
            "application/vnd.ms-excel"
        } else if let Some(presentation) = stream("PowerPoint Document")? {
            power_point(&presentation, out);
            "application/vnd.ms-powerpoint"
        } else {
            "application/x-ole-storage"
        };
    content_type.clone_into(&mut out.content_type);
    if let Some(summary) = stream("\u{5}SummaryInformation")? {
        properties(&summary, out);
    }
    Ok(())
}

/// Reads a little-endian number of up to four bytes.
pub(super) fn number<const BYTES: usize>(bytes: &[u8], at: usize) -> Option<usize> {
    Some(
        bytes
            .get(at..)?
            .first_chunk::<BYTES>()?
            .iter()
            .rev()
            .fold(0, |number, byte| (number << 8) | usize::from(*byte)),
    )
}

fn slice(bytes: &[u8], at: usize, length: usize) -> Option<&[u8]> {
    bytes.get(at..)?.get(..length)
}

pub(super) fn decoded(bytes: &[u8], encoding: &'static Encoding) -> String {
    encoding.decode_without_bom_handling(bytes).0.into_owned()
}

/// Excel and PowerPoint store text without its high bytes if they are all zero.
fn widened(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

/// A run of a Word document's text.
struct Piece {
    at: usize,
    length: usize,
    encoding: &'static Encoding,
}

fn pieces(document: &[u8], table: &[u8]) -> Option<Vec<Piece>> {
    let mut at = number::<4>(document, 0x1a2)?;
    while *table.get(at)? == 1 {
        at += 3 + number::<2>(table, at + 1)?;
    }
    let list = slice(table, at + 5, number::<4>(table, at + 1)?)?;
    let count = list.len().saturating_sub(4) / 12;
    let piece = |position: usize| {
        budget::tick();
        let chars =
            number::<4>(list, 4 * position + 4)?.checked_sub(number::<4>(list, 4 * position)?)?;
        let place = number::<4>(list, 4 * count + 4 + 8 * position + 2)?;
        Some(match place & 0x4000_0000 {
            0 => Piece {
                at: place,
                length: 2 * chars,
                encoding: UTF_16LE,
            },
            _ => Piece {
                at: (place & 0x3fff_ffff) / 2,
                length: chars,
                encoding: WINDOWS_1252,
            },
        })
    };
    (0..count).map(piece).collect()
}

fn word(document: &[u8], pieces: &[Piece], out: &mut Extracted) -> Result<()> {
    // For each open field, whether it is in its instruction, which is not shown.
    let mut fields = Vec::new();
    let unpacked = out.unpacked.clone();
    for piece in pieces {
        unpacked.add(piece.length.min(document.len()))?;
        let Some(bytes) = slice(document, piece.at, piece.length) else {
            out.note_flaw("a part of the text is missing");
            continue;
        };
        for letter in decoded(bytes, piece.encoding).chars() {
            match letter {
                '\u{13}' => fields.push(true),
                '\u{14}' => fields
                    .last_mut()
                    .into_iter()
                    .for_each(|is_instruction| *is_instruction = false),
                '\u{15}' => {
                    fields.pop();
                }
                _ if fields.last() == Some(&true) => {}
                '\r' | '\u{b}' | '\u{c}' => out.separate('\n'),
                '\u{7}' | '\t' => out.separate('\t'),
                '\u{1e}' => out.push_char('-'),
                _ if letter.is_ascii_control() => {}
                _ => out.push_char(letter),
            }
            if out.is_full() {
                return Ok(());
            }
        }
    }
    Ok(())
}

fn excel(workbook: &[u8], out: &mut Extracted) -> Result<()> {
    const CONTINUE: usize = 0x3c;
    let mut at = 0;
    let mut records = std::iter::from_fn(|| {
        budget::tick();
        let kind = number::<2>(workbook, at)?;
        let data = slice(workbook, at + 4, number::<2>(workbook, at + 2)?)?;
        at += 4 + data.len();
        Some((kind, data))
    })
    .peekable();
    let mut shared = Vec::new();
    let mut last_row = None;
    let mut dates = CellDates::default();
    let mut substreams = Substreams::default();
    while let Some((kind, data)) = records.next()
        && !out.is_full()
    {
        substreams.count(kind, data);
        // A number follows the style of its cell.
        let shown = |style: usize, value: f64| {
            dates
                .shown(style, value)
                .unwrap_or_else(|| value.to_string())
        };
        let double = |at: usize| {
            Some(shown(
                number::<2>(data, at - 2)?,
                f64::from_le_bytes(*data.get(at..)?.first_chunk()?),
            ))
        };
        let short = |cell: &[u8]| Some(shown(number::<2>(cell, 0)?, short_number(&cell[2..])?));
        let text = |at: usize, chars: Option<usize>| {
            Strings {
                parts: vec![data.get(at..)?],
            }
            .string(chars?)
        };
        let values: Vec<String> = match kind {
            0x2f => return Err(encrypted()),
            // The name of a sheet, and the text that a formula gives.
            0x85 | 0x207 => {
                out.separate('\n');
                out.push(
                    &if kind == 0x85 {
                        text(7, number::<1>(data, 6))
                    } else {
                        text(2, number::<2>(data, 0))
                    }
                    .unwrap_or_default(),
                );
                continue;
            }
            // The first year, a format of numbers, and the style of cells.
            0x22 | 0x41e | 0xe0 => {
                match (kind, number::<2>(data, 0).unwrap_or(0)) {
                    (0x22, flag) => dates.is_from_1904 = flag == 1,
                    (0x41e, format) => {
                        dates.add_format(format, &text(4, number::<2>(data, 2)).unwrap_or_default())
                    }
                    _ => dates.add_style(number::<2>(data, 2).unwrap_or(0)),
                }
                continue;
            }
            0xfc => {
                let mut parts = vec![data.get(8..).unwrap_or_default()];
                parts.extend(
                    std::iter::from_fn(|| records.next_if(|(kind, _)| *kind == CONTINUE))
                        .map(|(_, data)| data),
                );
                parts.reverse();
                let mut strings = Strings { parts };
                shared = std::iter::from_fn(|| {
                    strings
                        .number::<2>()
                        .and_then(|chars| strings.string(chars))
                })
                .collect();
                continue;
            }
            0xfd => {
                let string = number::<4>(data, 6).and_then(|position| shared.get(position));
                if string.is_none() {
                    out.note_flaw("the text of a cell is missing");
                }
                string.into_iter().cloned().collect()
            }
            0x204 => text(8, number::<2>(data, 6)).into_iter().collect(),
            0x203 => double(6).into_iter().collect(),
            0x06 if number::<2>(data, 12) != Some(0xffff) => double(6).into_iter().collect(),
            0x27e | 0xbd => data
                .get(4..)
                .unwrap_or_default()
                .chunks_exact(6)
                .filter_map(short)
                .collect(),
            _ => continue,
        };
        if last_row != number::<2>(data, 0) {
            last_row = number::<2>(data, 0);
            out.separate('\n');
        }
        for value in values {
            out.separate('\t');
            out.push(&value);
        }
    }
    if !out.is_full() && !substreams.are_whole() {
        out.note_flaw("a part of the workbook is missing or damaged");
    }
    out.separate('\n');
    Ok(())
}

/// Follows the substreams of a workbook: the global one, and one for each sheet. The format has no
/// checksums.
#[derive(Default)]
struct Substreams {
    begun: usize,
    ended: usize,
    worksheets: usize,
    has_zeroed_records: bool,
}

impl Substreams {
    fn count(&mut self, kind: usize, data: &[u8]) {
        match kind {
            0x809 => self.begun += 1,
            0x0a => self.ended += 1,
            0x85 if data.get(5) == Some(&0) => self.worksheets += 1,
            // Between and after substreams, zeros are padding.
            0 if self.begun > self.ended => self.has_zeroed_records = true,
            _ => {}
        }
    }

    fn are_whole(&self) -> bool {
        self.begun > self.worksheets && self.ended >= self.begun && !self.has_zeroed_records
    }
}

/// An `RkNumber`.
fn short_number(bytes: &[u8]) -> Option<f64> {
    let bits = u32::from_le_bytes(*bytes.first_chunk()?);
    let value = if bits & 2 == 0 {
        f64::from_bits(u64::from(bits & !3) << 32)
    } else {
        f64::from(bits.cast_signed() >> 2)
    };
    Some(if bits & 1 == 0 { value } else { value / 100.0 })
}

/// Excel's strings, which go on from one record to the next.
struct Strings<'a> {
    /// The unread data of the records, the next one last.
    parts: Vec<&'a [u8]>,
}

impl<'a> Strings<'a> {
    /// Takes up to `length` bytes from one record.
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        budget::tick();
        while self.parts.last()?.is_empty() {
            self.parts.pop();
        }
        let part = self.parts.last_mut()?;
        let whole: &'a [u8] = part;
        let (taken, rest) = whole.split_at(length.min(whole.len()));
        *part = rest;
        Some(taken)
    }

    fn number<const BYTES: usize>(&mut self) -> Option<usize> {
        number::<BYTES>(self.take(BYTES)?, 0)
    }

    /// Reads what follows the length of a string.
    fn string(&mut self, mut chars: usize) -> Option<String> {
        let mut flags = self.number::<1>()?;
        let mut trailing = if flags & 8 == 0 {
            0
        } else {
            4 * self.number::<2>()?
        };
        trailing += if flags & 4 == 0 {
            0
        } else {
            self.number::<4>()?
        };
        let mut text = String::new();
        while chars > 0 {
            // The rest of a string in the next record has flags of its own.
            if self.parts.last()?.is_empty() {
                flags = self.number::<1>()?;
            }
            let width = 1 + (flags & 1);
            let bytes = self.take(width * chars)?;
            chars -= bytes.len() / width;
            text.push_str(&if width == 2 {
                decoded(bytes, UTF_16LE)
            } else {
                widened(bytes)
            });
        }
        while trailing > 0 {
            trailing -= self.take(trailing)?.len();
        }
        Some(text)
    }
}

fn power_point(presentation: &[u8], out: &mut Extracted) -> Option<()> {
    const MAIN_MASTER: usize = 0x3f8;
    let mut at = 0;
    while !out.is_full() {
        budget::tick();
        let kind = number::<2>(presentation, at + 2)?;
        let is_container = presentation[at] & 0xf == 0xf;
        let data = slice(presentation, at + 8, number::<4>(presentation, at + 4)?)?;
        at += if is_container && kind != MAIN_MASTER {
            8
        } else {
            8 + data.len()
        };
        let text = match kind {
            0xfa0 => decoded(data, UTF_16LE),
            0xfa8 => widened(data),
            _ => continue,
        };
        // A lone asterisk stands for the date or the number of a slide.
        for line in text.split(['\r', '\u{b}']).filter(|line| *line != "*") {
            out.push(line);
            out.separate('\n');
        }
    }
    Some(())
}

fn properties(summary: &[u8], out: &mut Extracted) -> Option<()> {
    let section = summary.get(number::<4>(summary, 44)?..)?;
    let entries = section
        .get(8..)?
        .chunks_exact(8)
        .take(number::<4>(section, 4)?);
    let value = |id: usize| {
        section.get(
            number::<4>(
                entries
                    .clone()
                    .find(|entry| number::<4>(entry, 0) == Some(id))?,
                4,
            )?..,
        )
    };
    let encoding = code_page(
        value(1)
            .and_then(|value| u32::try_from(number::<2>(value, 4)?).ok())
            .unwrap_or(1252),
    );
    let text = |id: usize| {
        let value = value(id)?;
        let (width, encoding) = if number::<2>(value, 0)? == 0x1f {
            (2, UTF_16LE)
        } else {
            (1, encoding)
        };
        Some(decoded(
            slice(value, 8, width * number::<4>(value, 4)?)?,
            encoding,
        ))
    };
    [out.title, out.author, out.keywords] = [2, 4, 5].map(|id| text(id).unwrap_or_default());
    out.date = file_time(value(12)?.get(4..)?)?;
    Some(())
}

/// Prints a `FILETIME`.
pub(super) fn file_time(bytes: &[u8]) -> Option<String> {
    const SECONDS_FROM_1601_TO_1970: i64 = 11_644_473_600;
    let ticks = Some(i64::from_le_bytes(*bytes.first_chunk()?)).filter(|ticks| *ticks > 0)?;
    Some(
        jiff::Timestamp::from_second(ticks / 10_000_000 - SECONDS_FROM_1601_TO_1970)
            .ok()?
            .to_string(),
    )
}
