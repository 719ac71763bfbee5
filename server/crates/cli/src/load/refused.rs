//! The file of refused rows: one JSON object for each, with its file, line, reason and text.

use crate::output::{Page, Tone};
use crate::words::counted;
use serde_json::json;
use std::path::{Path, PathBuf};
use tandem_common::Result;
use tandem_common::env::fs::{self, File};
use tandem_load::Refusal;

/// How many reasons are also printed.
const SHOWN_MAX: usize = 5;

pub(super) struct RefusedRows {
    path: PathBuf,
    /// Created for the first row.
    file: Option<File>,
    pub(super) count: u64,
    first: Vec<String>,
}

impl RefusedRows {
    /// The default name is one that no file has, since the rows of an earlier load may be the only ones left.
    pub(super) fn new(path: Option<PathBuf>, index: &str) -> Self {
        let name = |number: u32| {
            format!("{}-refused{}.ndjson", index.replace('/', "_"), if number > 1 { format!("-{number}") } else { String::new() })
        };
        let path = path.or_else(|| (1..).map(|number| PathBuf::from(name(number))).find(|path| !fs::exists(path))).unwrap_or_default();
        Self { path, file: None, count: 0, first: Vec::new() }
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
        self.first.extend(shown.map(|refusal| format!("  {source}, line {}: {}", refusal.line, refusal.reason)));
        self.count += refusals.len() as u64;
        let line = |Refusal { line, reason, row }| format!("{}\n", json!({"file": source, "line": line, "reason": reason, "row": row}));
        let file = self.file.take().map_or_else(|| File::create(&self.path), Ok)?;
        Ok(self.file.insert(file).write_all(refusals.into_iter().map(line).collect::<String>().as_bytes())?)
    }

    pub(super) fn describe(&self, page: &mut Page) {
        if self.count > 0 {
            page.toned(Tone::Warning, &format!("{} refused, and written to {}", counted(self.count, "row"), self.path.display()));
            self.first.iter().for_each(|line| page.line(line));
        }
    }
}
