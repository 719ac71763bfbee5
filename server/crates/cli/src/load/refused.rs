//! The file of refused rows: one JSON object for each, with its file, line, reason and text.

use crate::output::{Page, Tone};
use crate::words::counted;
use serde_json::json;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use tandem_common::env::fs::{self, File};
use tandem_common::{Error, Result};
use tandem_load::{FieldPlan, Options, Plan, Refusal};

/// How many reasons are also printed.
const SHOWN_MAX: usize = 5;
/// How each line of the file begins.
const BEGINNING: &[u8] = br#"{"file":"#;
/// What begins a formula in a spreadsheet.
const FORMULA_SIGNS: &str = "=+-@＝＋－＠";

pub(super) struct RefusedRows {
    path: PathBuf,
    /// Created for the first row.
    file: Option<File>,
    pub(super) count: u64,
    /// Those of them with a value that does not fit the type of its field.
    pub(super) misfits: u64,
    /// Whether any was refused because the index has too many fields.
    pub(super) is_at_field_limit: bool,
    first: Vec<String>,
}

impl RefusedRows {
    /// The default name is one that no file has, since the rows of an earlier load may be the only
    /// ones left.
    pub(super) fn new(path: Option<PathBuf>, index: &str) -> Self {
        let name = |number: u32| {
            format!(
                "{}-refused{}.ndjson",
                index.replace('/', "_"),
                if number > 1 {
                    format!("-{number}")
                } else {
                    String::new()
                }
            )
        };
        let path = path
            .or_else(|| {
                (1..)
                    .map(|number| PathBuf::from(name(number)))
                    .find(|path| !fs::exists(path))
            })
            .unwrap_or_default();
        Self {
            path,
            file: None,
            count: 0,
            misfits: 0,
            is_at_field_limit: false,
            first: Vec::new(),
        }
    }

    pub(super) fn path(&self) -> Option<&Path> {
        self.file.as_ref().map(File::path)
    }

    pub(super) fn add(&mut self, source: &str, mut refusals: Vec<Refusal>) -> Result<()> {
        if refusals.is_empty() {
            return Ok(());
        }
        refusals.sort_by_key(|refusal| refusal.line);
        let shown = refusals.iter().take(SHOWN_MAX - self.first.len());
        self.first.extend(
            shown.map(|refusal| format!("  {source}, line {}: {}", refusal.line, refusal.reason)),
        );
        self.is_at_field_limit |= refusals
            .iter()
            .any(|refusal| super::limits::is_field_limit(&refusal.reason));
        self.count += refusals.len() as u64;
        self.misfits += refusals.iter().filter(|refusal| refusal.is_misfit).count() as u64;
        let line = |Refusal {
                        line, reason, row, ..
                    }| {
            without_formulas(
                &json!({"file": source, "line": line, "reason": reason, "row": row}).to_string(),
            ) + "\n"
        };
        let file = self
            .file
            .take()
            .map_or_else(|| File::create(&self.path), Ok)?;
        Ok(self.file.insert(file).write_all(
            refusals
                .into_iter()
                .map(line)
                .collect::<String>()
                .as_bytes(),
        )?)
    }

    pub(super) fn describe(&self, plan: &Plan, options: &Options, page: &mut Page) {
        if self.count > 0 {
            page.toned(
                Tone::Warning,
                &format!(
                    "{} refused, and written to {}",
                    counted(self.count, "row"),
                    self.path.display()
                ),
            );
            self.first.iter().for_each(|line| page.line(line));
        }
        if self.misfits > 0 {
            page.line(&format!(
                "{} refused for a value that does not fit the type of its field.",
                counted(self.misfits, "row")
            ));
            if plan
                .fields
                .iter()
                .any(|field| field.field_type.starts_with("date"))
            {
                page.line(
                    "If they are dates in another format, name it with --date-format FIELD=FORMAT.",
                );
            }
            if !plan.fields.iter().any(FieldPlan::can_ignore_malformed) {
                page.line("Correct the values, or load into a new index.");
                return;
            }
            page.line(if options.again {
                "--ignore-malformed FIELD stores such values without indexing them, but --again would add the other rows once more."
            } else {
                "To store such values without indexing them, run the same command with --ignore-malformed FIELD."
            });
            page.line("That works for numbers, dates, IP addresses and places. Otherwise correct the values, or load into a new index.");
        }
    }
}

/// Refuses a name for the file under which it would replace anything but the refused rows of an
/// earlier load.
pub(super) fn check_path(path: &Path, inputs: &[PathBuf]) -> Result<()> {
    let Some(found) = path.metadata().ok().filter(|found| found.is_file()) else {
        return Ok(());
    };
    let refusal = |what: &str| {
        Err(Error::illegal_argument(format!(
            "--refused would overwrite {}, which {what}",
            path.display()
        )))
    };
    let is_same = |input: &PathBuf| {
        let input = if input.as_os_str() == "-" {
            Path::new("/dev/stdin")
        } else {
            input.as_path()
        };
        input
            .metadata()
            .is_ok_and(|input| (input.dev(), input.ino()) == (found.dev(), found.ino()))
    };
    if inputs.iter().any(is_same) {
        return refusal("is to be loaded");
    }
    // Standard error may be a file with other text.
    if found.len() == 0
        || ["/dev/stdout", "/dev/stderr", "/dev/fd"]
            .iter()
            .any(|stream| path.starts_with(stream))
    {
        return Ok(());
    }
    let mut beginning = [0; BEGINNING.len()];
    File::open_read(path)?.read_at(&mut beginning, 0)?;
    if beginning == BEGINNING {
        Ok(())
    } else {
        refusal("has something other than refused rows")
    }
}

/// Escapes the signs that would begin a formula if a line of JSON were opened as CSV. They occur
/// only in strings, so its value stays.
fn without_formulas(json: &str) -> String {
    let mut safe = String::with_capacity(json.len());
    let mut begins_cell = false;
    for letter in json.chars() {
        if begins_cell && FORMULA_SIGNS.contains(letter) {
            safe.push_str(&format!("\\u{:04x}", u32::from(letter)));
        } else {
            safe.push(letter);
        }
        begins_cell = ",;|:".contains(letter) || (begins_cell && " \"\\".contains(letter));
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_cell_of_a_refused_row_is_a_formula() {
        let row = json!({"row": "=a,=1+1; -2|\"@b\",a-b"});
        let safe = without_formulas(&row.to_string());
        assert_eq!(
            safe,
            r#"{"row":"\u003da,\u003d1+1; \u002d2|\"\u0040b\",a-b"}"#
        );
        assert_eq!(
            serde_json::from_str::<serde_json::Value>(&safe).unwrap(),
            row
        );
    }
}
