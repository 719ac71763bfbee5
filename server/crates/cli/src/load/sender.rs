//! Sends batches as bulk requests. Only what the server has said it did not take is sent again, so no row is stored twice.

use super::refused::RefusedRows;
use crate::answer::reason;
use crate::api::Api;
use crate::words::counted;
use serde::Deserialize;
use serde_json::Value;
use std::collections::HashMap;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_load::{Batch, Item, Refusal};

/// The pause after a 429, and how often in a row it is made.
const BUSY_PAUSE: Duration = Duration::from_secs(1);
const BUSY_PAUSES_MAX: u32 = 60;

#[derive(Deserialize)]
struct Response {
    items: Vec<HashMap<String, Outcome>>,
}

#[derive(Deserialize)]
struct Outcome {
    status: u16,
    error: Option<Value>,
}

pub(super) struct Sender<'a> {
    api: &'a Api,
    path: String,
    pub(super) loaded: u64,
    pub(super) refused: RefusedRows,
    /// The first line of the batch that is being sent.
    place: String,
}

impl<'a> Sender<'a> {
    pub(super) fn new(api: &'a Api, index: &str, parameters: &str, refused: RefusedRows) -> Self {
        Self { api, path: format!("/{index}/_bulk{parameters}"), loaded: 0, refused, place: String::new() }
    }

    pub(super) async fn send(&mut self, source: &str, Batch { items, mut refusals }: Batch) -> Result<()> {
        if let (Some(first), Some(last)) = (items.first(), items.last()) {
            self.place = format!(" Of lines {} to {} of {source} some may be loaded, and none after them.", first.line, last.line);
        }
        let (mut parts, mut pauses) = (vec![items], 0);
        while let Some(mut part) = parts.pop() {
            if part.is_empty() {
                continue;
            }
            let body = part.iter().map(|item| item.bulk.as_str()).collect::<String>().into_bytes();
            let busy = match self.api.send("POST", &self.path, body).await {
                Ok(response) => self.record(part, &response.body, &mut refusals)?,
                // One row can have the whole request refused, and a smaller request may fit. Halving finds out.
                Err(error) if matches!(error.status(), 400 | 413 | 429) && part.len() > 1 => {
                    let second = part.split_off(part.len() / 2);
                    parts.extend([second, part]);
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
                None => self.loaded += 1,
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
            format!("{error}\nThe load ended after {}.{}", counted(self.loaded, "row"), self.place),
        )
    }
}
