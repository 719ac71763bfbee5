//! Writes a sheet of a workbook as CSV, so that it is read as any other table. Numbers and dates
//! get spellings that leave no doubt.

use super::cell_format::CellFormat;
use super::cell_text::{digits_of, duration_text, moment_text};
use super::changes::ChangeKind;
use super::markup::Markup;
use super::numbers::{self, DecimalMark};
use super::patterns::begins_like_iso;
use super::remarks::Remarks;
use super::{Options, Question, shown};
use calamine::{
    Data, DataRef, Dimensions, Reader as _, SheetType, SheetVisible, Sheets, XlsbError, Xlsx,
};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::panic::{AssertUnwindSafe, catch_unwind};
use tandem_common::{Error, Result, budget};

/// A workbook has its index at the end, so all of it is held.
pub(crate) const BYTES_MAX: usize = 50 << 20;
/// A small workbook can unpack to any size.
const TEXT_BYTES_MAX: usize = 256 << 20;
const CELLS_MAX: usize = 10_000_000;

/// Whether a file begins as ZIP archives or the older files of Office do.
pub(crate) fn is_container(head: &[u8]) -> bool {
    head.starts_with(b"PK\x03\x04") || head.starts_with(b"\xd0\xcf\x11\xe0")
}

pub(crate) struct Sheet {
    pub(crate) name: String,
    pub(crate) csv: String,
    pub(crate) remarks: Remarks,
    /// Set if other sheets have data too.
    pub(crate) question: Option<Question>,
}

/// Lets the budget of a request stop the library while it unpacks.
#[derive(Clone)]
struct Metered<'a>(Cursor<&'a [u8]>);

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        budget::spend(1 + buffer.len() / 16);
        self.0.read(buffer)
    }
}

impl Seek for Metered<'_> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.0.seek(position)
    }
}

/// Reads the sheet that is named, or else one with data: by preference one that names a field in
/// `known`.
pub(crate) fn read(bytes: &[u8], options: &Options, known: &[String]) -> Result<Sheet> {
    catch_unwind(AssertUnwindSafe(|| choose(bytes, options, known))).unwrap_or_else(|payload| {
        drop(budget::pass_on(payload));
        Err(Error::illegal_argument("the workbook is damaged"))
    })
}

/// A node opens only XLSX. For the other formats the library allocates at once what a few bytes of
/// the file ask for: the empty cells of all sheets in XLS and ODS, and the length of a record in
/// XLSB.
fn open<'a>(bytes: &'a [u8], options: &Options) -> Result<Sheets<Metered<'a>>> {
    const UNREADABLE: &str = "the file is an archive, another document, or a workbook that is damaged, has a password or spans too many cells; unpack it, \
         or save it as CSV";
    const ONLY_XLSX: &str = "the console reads only XLSX workbooks, and cannot open this file as one. If it is XLS, XLSB or ODS, use the \
                             command tandem load, or save it as XLSX or CSV. Otherwise it is an archive or another document, is damaged, \
                             or has a password";
    let file = Metered(Cursor::new(bytes));
    if options.is_of_command {
        return calamine::open_workbook_auto_from_rs(file)
            .map_err(|_| Error::illegal_argument(UNREADABLE));
    }
    let opened = if bytes.starts_with(b"PK") {
        Xlsx::new(file).ok()
    } else {
        None
    };
    // Another document of Office may open, without sheets.
    opened
        .map(Sheets::Xlsx)
        .filter(|workbook| !workbook.sheets_metadata().is_empty())
        .ok_or_else(|| Error::illegal_argument(ONLY_XLSX))
}

/// Whether an XLSX asks to be calculated when it is opened. Libraries that do not calculate write
/// that, and 0 for each formula.
fn is_uncalculated(bytes: &[u8]) -> bool {
    const XML_BYTES_MAX: u64 = 16 << 20;
    let Ok(mut archive) = zip::ZipArchive::new(Metered(Cursor::new(bytes))) else {
        return false;
    };
    let mut xml = Vec::new();
    let is_read = archive
        .by_name("xl/workbook.xml")
        .is_ok_and(|file| file.take(XML_BYTES_MAX).read_to_end(&mut xml).is_ok());
    is_read
        && [r#"fullCalcOnLoad="1""#, r#"fullCalcOnLoad="true""#]
            .iter()
            .any(|flag| memchr::memmem::find(&xml, flag.as_bytes()).is_some())
}

fn is_zero(value: &DataRef<'_>) -> bool {
    match value {
        DataRef::Int(number) => *number == 0,
        DataRef::Float(number) => *number == 0.0,
        DataRef::DateTime(moment) => moment.as_f64() == 0.0,
        _ => false,
    }
}

fn choose(bytes: &[u8], options: &Options, known: &[String]) -> Result<Sheet> {
    let mut workbook = open(bytes, options)?;
    let is_uncalculated = matches!(workbook, Sheets::Xlsx(_)) && is_uncalculated(bytes);
    let mut sheets = workbook.sheets_metadata().to_vec();
    sheets.retain(|sheet| sheet.typ == SheetType::WorkSheet);
    sheets.sort_by_key(|sheet| sheet.visible != SheetVisible::Visible);
    let mut names: Vec<String> = sheets.into_iter().map(|sheet| sheet.name).collect();
    let listed = |names: &[String]| {
        names
            .iter()
            .map(|name| shown(name))
            .collect::<Vec<_>>()
            .join(", ")
    };
    if let Some(given) = &options.sheet {
        if !names.contains(given) {
            return Err(Error::illegal_argument(format!(
                "it has no sheet {}, only {}",
                shown(given),
                listed(&names)
            )));
        }
        names = vec![given.clone()];
    }
    let mut chosen = None::<(bool, Sheet)>;
    let mut filled = Vec::new();
    for name in names {
        let mark = options.decimal_for(None)?.unwrap_or(DecimalMark::Point);
        let mut cells = Cells {
            mark,
            texts: BTreeMap::new(),
            bytes: 0,
            is_uncalculated,
            remarks: Remarks::default(),
        };
        let read = cells
            .read(&mut workbook, &name)
            .and_then(|()| cells.find_formulas(&mut workbook, &name));
        let of_sheet =
            |error: Error| Error::illegal_argument(format!("the sheet {}: {error}", shown(&name)));
        read.map_err(of_sheet)?;
        let is_known = cells
            .texts
            .values()
            .take(100)
            .any(|text| known.contains(text));
        if !cells.texts.is_empty() {
            filled.push(name.clone());
            if chosen
                .as_ref()
                .is_none_or(|(was_known, _)| is_known && !was_known)
            {
                let markup = markup_of(&mut workbook, bytes, &name);
                cells.remarks.notes = markup.notes(cells.texts.keys().copied());
                cells.fill_down(markup.merged).map_err(of_sheet)?;
                let mut remarks = std::mem::take(&mut cells.remarks);
                remarks.sort();
                chosen = Some((
                    is_known,
                    Sheet {
                        name,
                        remarks,
                        csv: cells.into_csv()?,
                        question: None,
                    },
                ));
            }
        }
    }
    let (_, sheet) = chosen.ok_or_else(|| Error::illegal_argument("the workbook is empty"))?;
    let text = format!("it has several sheets, {}", listed(&filled));
    Ok(Sheet {
        question: (filled.len() > 1)
            .then(|| Question::new(text, filled.iter().map(|name| ("sheet", name)))),
        ..sheet
    })
}

/// A sheet whose markup is damaged is read without it. Of XLS and XLSB only the merged cells are
/// known.
fn markup_of(workbook: &mut Sheets<Metered<'_>>, bytes: &[u8], name: &str) -> Markup {
    let file = Metered(Cursor::new(bytes));
    let (markup, merged) = match workbook {
        Sheets::Xlsx(workbook) => (
            Markup::of_xlsx(file, name),
            workbook.merge_cells_by_sheet_name(name).unwrap_or_default(),
        ),
        Sheets::Xlsb(workbook) => (
            None,
            workbook.merge_cells_by_sheet_name(name).unwrap_or_default(),
        ),
        Sheets::Xls(workbook) => (
            None,
            workbook.merge_cells_by_sheet_name(name).unwrap_or_default(),
        ),
        Sheets::Ods(_) => (Markup::of_ods(file, name), Vec::new()),
    };
    let mut markup = markup.unwrap_or_default();
    markup.merged.extend(merged);
    markup
}

/// The filled cells of a sheet, by row and column.
struct Cells {
    mark: DecimalMark,
    texts: BTreeMap<(u32, u32), String>,
    bytes: usize,
    /// Whether the 0 of a formula stands for no value.
    is_uncalculated: bool,
    remarks: Remarks,
}

fn too_large() -> Error {
    Error::illegal_argument(format!(
        "it has more than [{CELLS_MAX}] cells or [{TEXT_BYTES_MAX}] bytes; save it as CSV"
    ))
}

fn damaged(error: impl std::fmt::Display) -> Error {
    Error::illegal_argument(error.to_string())
}

impl Cells {
    /// Reads cell by cell where the library can: a range takes memory for the empty cells too.
    fn read(&mut self, workbook: &mut Sheets<Metered<'_>>, name: &str) -> Result<()> {
        self.remarks.lacks_formats = !matches!(workbook, Sheets::Xlsx(_));
        match workbook {
            Sheets::Xlsx(workbook) => {
                let mut reader = workbook.worksheet_cells_reader(name).map_err(damaged)?;
                while let Some((cell, style)) = reader.next_cell_with_style_id().map_err(damaged)? {
                    let format = reader
                        .styles()
                        .get(style)
                        .and_then(|style| style.number_format.as_ref());
                    self.add(
                        cell.get_position(),
                        &cell.get_value().clone().into(),
                        format.map_or("", |format| &format.format_code),
                    )?;
                }
            }
            Sheets::Xlsb(workbook) => {
                let mut reader = workbook.worksheet_cells_reader(name).map_err(damaged)?;
                while let Some(cell) = reader.next_cell().map_err(damaged)? {
                    self.add(cell.get_position(), &cell.get_value().clone().into(), "")?;
                }
            }
            Sheets::Xls(_) | Sheets::Ods(_) => {
                let range = workbook.worksheet_range(name).map_err(damaged)?;
                let (top, left) = range.start().unwrap_or_default();
                for (row, column, value) in range.used_cells() {
                    self.add((top + row as u32, left + column as u32), value, "")?;
                }
            }
        }
        Ok(())
    }

    /// Notes the formulas. The reader of XLSX gives either formats or formulas, so this is a second
    /// pass. XLSB always has their values.
    fn find_formulas(&mut self, workbook: &mut Sheets<Metered<'_>>, name: &str) -> Result<()> {
        match workbook {
            Sheets::Xlsx(workbook) => {
                let mut reader = workbook.worksheet_cells_reader(name).map_err(damaged)?;
                while let Some(cell) = reader.next_cell_with_formula_metadata().map_err(damaged)? {
                    budget::spend(8);
                    if cell.formula.is_none() {
                        continue;
                    }
                    if cell.value == DataRef::Empty
                        || (self.is_uncalculated && is_zero(&cell.value))
                    {
                        self.texts.remove(&cell.pos);
                        self.remarks.add_formula(cell.pos);
                    } else {
                        self.remarks.add_saved_value(cell.pos);
                        self.check_size()?;
                    }
                }
            }
            Sheets::Xlsb(workbook) => {
                let mut reader = workbook.worksheet_cells_reader(name).map_err(damaged)?;
                loop {
                    match reader.next_formula() {
                        Ok(Some(cell)) => self.remarks.add_saved_value(cell.get_position()),
                        Ok(None) | Err(XlsbError::Io(_)) => break,
                        // The library gives no position for a formula that it cannot spell. Its
                        // value is read all the same.
                        Err(_) => {}
                    }
                    self.check_size()?;
                }
            }
            Sheets::Xls(_) | Sheets::Ods(_) => {
                let range = workbook.worksheet_formula(name).map_err(damaged)?;
                let (top, left) = range.start().unwrap_or_default();
                let positions = range
                    .used_cells()
                    .map(|(row, column, _)| (top + row as u32, left + column as u32));
                for position in positions {
                    if self.texts.contains_key(&position) {
                        self.remarks.add_saved_value(position);
                    } else {
                        self.remarks.add_formula(position);
                    }
                }
            }
        }
        Ok(())
    }

    /// Gives the value of a merged cell to each row that it spans, unless that row is blank.
    fn fill_down(&mut self, mut merged: Vec<Dimensions>) -> Result<()> {
        merged.retain(|area| area.end.0 > area.start.0);
        let rows: BTreeSet<u32> = if merged.is_empty() {
            BTreeSet::new()
        } else {
            self.texts.keys().map(|(row, _)| *row).collect()
        };
        for Dimensions { start, end } in merged {
            let Some(text) = self.texts.get(&start).cloned() else {
                continue;
            };
            for position in rows.range(start.0 + 1..=end.0).map(|row| (*row, start.1)) {
                budget::spend(8 + text.len() / 16);
                if self
                    .texts
                    .insert(position, text.clone())
                    .is_none_or(|hidden| hidden != text)
                {
                    self.bytes += text.len();
                    self.remarks.add_merged(position);
                    self.check_size()?;
                }
            }
        }
        Ok(())
    }

    /// A cell may have both a format and a formula.
    fn check_size(&self) -> Result<()> {
        let fits = self.bytes <= TEXT_BYTES_MAX
            && self.texts.len().max(self.remarks.count_facts() / 2) < CELLS_MAX;
        if fits { Ok(()) } else { Err(too_large()) }
    }

    fn add(&mut self, position: (u32, u32), value: &Data, format: &str) -> Result<()> {
        budget::spend(8 + format.len() / 4);
        let text = match value {
            Data::Int(number) => number.to_string(),
            Data::Float(number) => self.add_number(position, *number, format),
            Data::DateTime(moment) => {
                let days = moment.as_f64();
                let text = moment_text(moment, CellFormat::of(format, days).shows());
                let shows_day = format.contains(['d', 'D']) && format.contains(['y', 'Y']);
                let is_plain_date = shows_day && text.as_deref().is_some_and(begins_like_iso);
                if !format.is_empty() && !is_plain_date {
                    let kind = if text.is_some() {
                        ChangeKind::FormatApplied
                    } else {
                        ChangeKind::FormatDropped
                    };
                    self.remarks.add_format(position, kind, days, format);
                }
                text.unwrap_or_else(|| self.number_text(days, ""))
            }
            Data::DurationIso(text) => text.parse().map_or_else(|_| text.clone(), duration_text),
            other => other.to_string(),
        };
        if let Data::String(text) = value {
            self.remarks.add_text(position, text);
        }
        self.bytes += text.len();
        self.check_size()?;
        if !text.trim().is_empty() {
            self.texts.insert(position, text);
        }
        Ok(())
    }

    /// Returns the text of a number, and notes what its format says beyond that.
    fn add_number(&mut self, position: (u32, u32), number: f64, format: &str) -> String {
        let section = CellFormat::of(format, number);
        if let Some(code) = section.code(number).or_else(|| section.dotted_code(number)) {
            // The point of the code `123.456` begins no fraction.
            if !numbers::is_digits(&code) {
                self.remarks.add_text(position, &code);
            }
            self.remarks
                .add_format(position, ChangeKind::FormatApplied, number, format);
            return code;
        }
        if CellFormat::look(format, number).is_some() {
            self.remarks
                .add_format(position, ChangeKind::FormatDropped, number, format);
        }
        self.number_text(number, format)
    }

    fn number_text(&self, number: f64, format: &str) -> String {
        let text = digits_of(number, format);
        if self.mark == DecimalMark::Comma {
            text.replace('.', ",")
        } else {
            text
        }
    }

    /// Every row that is not blank gets all columns, as when a spreadsheet saves CSV.
    fn into_csv(self) -> Result<String> {
        let last_column = self
            .texts
            .keys()
            .map(|(_, column)| *column)
            .max()
            .unwrap_or(0);
        let mut csv = String::new();
        let mut at = (0, 0);
        let pad = |csv: &mut String, filler: char, count: u32| {
            let fits = csv.len() + count as usize <= TEXT_BYTES_MAX;
            fits.then(|| csv.extend(std::iter::repeat_n(filler, count as usize)))
                .ok_or_else(too_large)
        };
        for ((row, column), text) in self.texts {
            budget::tick();
            if row > at.0 {
                pad(&mut csv, ',', last_column - at.1)?;
                pad(&mut csv, '\n', row - at.0)?;
                at = (row, 0);
            }
            pad(&mut csv, ',', column - at.1)?;
            at.1 = column;
            if text.contains([',', '"', '\n', '\r']) {
                csv.extend(["\"", &text.replace('"', "\"\""), "\""]);
            } else {
                csv.push_str(&text);
            }
        }
        pad(&mut csv, ',', last_column - at.1)?;
        Ok(csv)
    }
}
