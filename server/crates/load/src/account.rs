//! The account of the lines that are neither loaded nor refused: those that are skipped, and those
//! that a later row replaces.

use super::{Item, shown};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};

/// How many lines of each kind are named.
const EXAMPLES_MAX: usize = 20;
const EXAMPLES_SHOWN: usize = 3;
/// How many ids are remembered, at about 35 bytes each.
const IDS_MAX: usize = 5_000_000;

/// What a line is that has no data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Skip {
    /// It stands above the table.
    Title,
    /// It names the columns, perhaps once more.
    Header,
    /// It stands between the header and the data.
    Units,
    /// It sums up the rows above it.
    Total,
    /// It is a remark within or below the table.
    Note,
    /// It is a member of the JSON object around the records.
    Envelope,
    /// It is drawn with dashes.
    Ruler,
    /// It has nothing but delimiters.
    Blank,
}

/// The lines of one kind that are skipped in a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Skipped {
    /// What they are.
    pub kind: Skip,
    /// How many there are.
    pub count: u64,
    /// The first of them, each with its number and its beginning.
    pub first: Vec<(u64, String)>,
}

impl Skipped {
    pub(crate) fn add(all: &mut Vec<Skipped>, kind: Skip, line: u64, text: &str) {
        let position = all
            .iter()
            .position(|skipped| skipped.kind == kind)
            .unwrap_or_else(|| {
                all.push(Skipped {
                    kind,
                    count: 0,
                    first: Vec::new(),
                });
                all.len() - 1
            });
        let skipped = &mut all[position];
        skipped.count = skipped.count.saturating_add(1);
        if skipped.first.len() < EXAMPLES_MAX {
            let example = shown(
                &text
                    .split_whitespace()
                    .take(30)
                    .collect::<Vec<_>>()
                    .join(" "),
            );
            // Each member of an envelope is named, but not for each page.
            let is_named =
                |(_, other): &(u64, String)| other.split('"').nth(1) == example.split('"').nth(1);
            if kind != Skip::Envelope || !skipped.first.iter().any(is_named) {
                skipped.first.push((line, example));
            }
        }
    }

    /// Says in one line what is skipped.
    pub(crate) fn describe(&self) -> String {
        let (one, several) = match self.kind {
            Skip::Title => ("title", "titles"),
            Skip::Header => ("header", "headers"),
            Skip::Units => ("row of units", "rows of units"),
            Skip::Total => ("total", "totals"),
            Skip::Note => ("note", "notes"),
            Skip::Envelope => ("member beside the records", "members beside the records"),
            Skip::Ruler => ("ruler", "rulers"),
            Skip::Blank => ("blank line", "blank lines"),
        };
        let example = |(line, text): &(u64, String)| {
            if self.kind == Skip::Blank {
                format!("line {line}")
            } else {
                format!("line {line} {text}")
            }
        };
        let shown_max = if self.kind == Skip::Envelope {
            EXAMPLES_MAX
        } else {
            EXAMPLES_SHOWN
        };
        let examples: Vec<String> = self.first.iter().take(shown_max).map(example).collect();
        let more = if self.count > examples.len() as u64 {
            ", …"
        } else {
            ""
        };
        format!(
            "{} {} skipped: {}{more}",
            self.count,
            if self.count == 1 { one } else { several },
            examples.join(", ")
        )
    }
}

/// Counts the rows of a load that took the place of a document.
#[derive(Debug, Default)]
pub struct Replacements {
    /// The rows that a later row with their id has replaced.
    pub rows: u64,
    /// The first of them: the id, the line, and the line of the later row.
    pub first: Vec<(String, u64, u64)>,
    /// The other documents that were replaced.
    pub documents: u64,
    /// The line of each id, by its hash.
    lines: HashMap<u64, u64>,
    hasher: RandomState,
}

impl Replacements {
    /// Notes a row that the server has stored, with the `result` that it answered.
    pub fn add(&mut self, item: &Item, result: &str) {
        let Some(id) = &item.id else { return };
        let hash = self.hasher.hash_one(id);
        let earlier = if self.lines.len() < IDS_MAX {
            self.lines.insert(hash, item.line)
        } else {
            self.lines.get(&hash).copied()
        };
        match earlier {
            _ if result != "updated" => {}
            Some(line) => {
                self.rows += 1;
                if self.first.len() < EXAMPLES_SHOWN {
                    self.first.push((shown(id), line, item.line));
                }
            }
            None => self.documents += 1,
        }
    }
}
