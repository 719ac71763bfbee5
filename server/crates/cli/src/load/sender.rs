//! Sends batches as bulk requests. Only what the server has said it did not take is sent again, so no row is stored twice.

use super::refused::RefusedRows;
use crate::answer::reason;
use crate::api::Api;
use crate::output::{Page, Tone};
use crate::words::counted;
use serde::Deserialize;
use serde_json::Value;
use std::collections::HashMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_load::{Batch, Item, Refusal, Replacements};

/// The pause after a 429, and how often in a row it is made.
const BUSY_PAUSE: Duration = Duration::from_secs(1);
const BUSY_PAUSES_MAX: u32 = 60;
/// A workbook is converted at once, and is sent in parts of at most this size.
const REQUEST_BYTES_MAX: usize = 16 << 20;

#[derive(Deserialize)]
struct Response {
    items: Vec<HashMap<String, Outcome>>,
}

#[derive(Deserialize)]
struct Outcome {
    status: u16,
    #[serde(default)]
    result: String,
    error: Option<Value>,
}

pub(super) struct Sender<'a> {
    api: &'a Api,
    path: String,
    /// The rows that the server has taken.
    taken: u64,
    pub(super) replacements: Replacements,
    pub(super) refused: RefusedRows,
    /// The first line of the batch that is being sent.
    place: String,
}

impl<'a> Sender<'a> {
    pub(super) fn new(api: &'a Api, index: &str, parameters: &str, refused: RefusedRows) -> Self {
        Self {
            api,
            path: format!("/{index}/_bulk{parameters}"),
            taken: 0,
            replacements: Replacements::default(),
            refused,
            place: String::new(),
        }
    }

    /// The rows that no later one has replaced.
    pub(super) fn loaded(&self) -> u64 {
        self.taken - self.replacements.rows
    }

    pub(super) fn describe_replacements(&self, page: &mut Page) {
        let Replacements { rows, first, documents, .. } = &self.replacements;
        if *rows > 0 {
            page.toned(Tone::Warning, &format!("{} replaced by a later row with the same id", counted(*rows, "row")));
            first.iter().for_each(|(id, line, later)| page.line(&format!("  {id}: line {line} by line {later}")));
        }
        if *documents > 0 {
            page.line(&format!("{} of the index overwritten", counted(*documents, "document")));
        }
    }

    pub(super) async fn send(&mut self, source: &str, Batch { items, mut refusals }: Batch) -> Result<()> {
        if let (Some(first), Some(last)) = (items.first(), items.last()) {
            self.place = format!(" Of lines {} to {} of {source} some may be loaded, and none after them.", first.line, last.line);
        }
        let (mut parts, mut pauses) = (vec![items], 0);
        while let Some(part) = parts.pop() {
            if part.is_empty() {
                continue;
            }
            if part.len() > 1 && part.iter().map(|item| item.bulk.len()).sum::<usize>() > REQUEST_BYTES_MAX {
                parts.extend(halves(part));
                continue;
            }
            let body = part.iter().map(|item| item.bulk.as_str()).collect::<String>().into_bytes();
            let busy = match self.api.send("POST", &self.path, body).await {
                Ok(response) => self.record(part, &response.body, &mut refusals)?,
                // One row can have the whole request refused, and a smaller request may fit. Halving finds out.
                Err(error) if matches!(error.status(), 400 | 413 | 429) && part.len() > 1 => {
                    parts.extend(halves(part));
                    continue;
                }
                Err(error) if error.status() == 429 => part,
                Err(error) if matches!(error.status(), 400 | 413) => {
                    refusals.extend(part.into_iter().map(|Item { line, row, .. }| Refusal { line, reason: error.to_string(), row }));
                    continue;
                }
                Err(error) => return Err(error),
            };
            pauses = if busy.is_empty() { 0 } else { pauses + 1 };
            if pauses > BUSY_PAUSES_MAX {
                return Err(Error::Rejected { reason: "the cluster keeps answering 429; `tandem doctor` may say why".to_owned() });
            } else if pauses > 0 {
                clock::sleep(BUSY_PAUSE).await;
                parts.push(busy);
            }
        }
        self.refused.add(source, refusals)
    }

    /// Counts the outcomes of a request, and returns the items that the server was too busy for.
    fn record(&mut self, items: Vec<Item>, response: &[u8], refusals: &mut Vec<Refusal>) -> Result<Vec<Item>> {
        let response = serde_json::from_slice::<Response>(response).ok().filter(|response| response.items.len() == items.len());
        let outcomes = response.ok_or_else(|| Error::parse("the answer is not that of a bulk request"))?.items;
        let mut busy = Vec::new();
        for (item, outcome) in items.into_iter().zip(outcomes.into_iter().flat_map(HashMap::into_values)) {
            match outcome.error {
                None => {
                    self.taken += 1;
                    self.replacements.add(&item, &outcome.result);
                }
                Some(_) if outcome.status == 429 => busy.push(item),
                // The next rows would fare no better.
                Some(error) if matches!(outcome.status, 401 | 403 | 503) => {
                    return Err(Error::named("exception", outcome.status, reason(&error)));
                }
                Some(error) => refusals.push(Refusal { line: item.line, reason: reason(&error), row: item.row }),
            }
        }
        Ok(busy)
    }

    /// Adds to an error how far the load has come.
    pub(super) fn interrupted(&self, error: &Error) -> Error {
        Error::named(
            error.type_name(),
            error.status(),
            format!("{error}\nThe load ended after {}.{}", counted(self.taken, "row"), self.place),
        )
    }
}

/// Returns the second half first, for a stack.
fn halves(mut items: Vec<Item>) -> [Vec<Item>; 2] {
    [items.split_off(items.len() / 2), items]
}
