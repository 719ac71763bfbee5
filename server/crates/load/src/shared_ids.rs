//! Finds documents of different indices that have the same id. In one index, the later would
//! replace the earlier.

use super::metadata::ID;
use super::survey::Survey;
use super::{Options, Question, shown};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashMap};
use tandem_common::hash::murmur3;

/// The value of `--id` that puts the name of its index before each id.
pub(crate) const QUALIFIED_ID: &str = "_index:_id";
/// How many ids are compared, at about 20 bytes each.
const IDS_MAX: usize = 7_000_000;

/// What is known about the rows of a file that have both an index and an id.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SharedIds {
    rows: u64,
    /// The first two indices.
    indices: BTreeSet<String>,
    /// The line and the id of the first row whose id another index has had.
    collision: Option<(u64, String)>,
    /// How many rows, of earlier files too, have all been compared with each other.
    compared_rows: u64,
    /// Too large for the console to keep between its requests.
    #[serde(skip)]
    pub(crate) seen: SeenIds,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SeenIds {
    /// The index of each id, both as hashes.
    indices: HashMap<u64, u64>,
    rows: u64,
}

impl SharedIds {
    pub(crate) fn add(&mut self, line: u64, index: Option<&str>, id: Option<&str>) {
        let Some((index, id)) = index.zip(id) else {
            return;
        };
        self.rows = self.rows.saturating_add(1);
        if self.indices.len() < 2 && !self.indices.contains(index) {
            self.indices.insert(index.to_owned());
        }
        if self.collision.is_some() || self.seen.indices.len() >= IDS_MAX {
            return;
        }
        let own = murmur3(index.as_bytes());
        if *self
            .seen
            .indices
            .entry(murmur3(id.as_bytes()))
            .or_insert(own)
            != own
        {
            self.collision = Some((line, shown(id)));
        }
        self.seen.rows += 1;
        self.compared_rows = self.seen.rows;
    }
}

/// Asks for the ids, unless the user has chosen them or no document can be lost.
pub(crate) fn question(surveys: &[Survey], options: &Options) -> Option<Question> {
    let indices: BTreeSet<&String> = surveys
        .iter()
        .flat_map(|survey| &survey.ids.indices)
        .collect();
    if options.id.is_some() || indices.len() < 2 {
        return None;
    }
    let rows = surveys
        .iter()
        .map(|survey| survey.ids.rows)
        .fold(0, u64::saturating_add);
    let text = match surveys.iter().find_map(|survey| Some((&survey.name, survey.ids.collision.as_ref()?))) {
        Some((file, (line, id))) => {
            format!("{file}: the id {id} in line {line} is also that of a document of another index, which it would replace")
        }
        None if surveys.iter().any(|survey| survey.ids.compared_rows == rows) => return None,
        None => "the documents are from several indices, and would replace each other wherever their ids are the same".to_owned(),
    };
    let text = format!(
        "{text}; {QUALIFIED_ID} keeps all documents under longer ids, and {ID} only the last of each id"
    );
    Some(Question::new(text, [("id", QUALIFIED_ID), ("id", ID)]))
}
