//! Sends batches as bulk requests. Only what the server has said it did not take is sent again, so
//! no row is stored twice.

use super::destination::Indices;
use super::journal::{Entry, Journal, Key, Version};
use super::refused::RefusedRows;
use crate::answer::{self, reason};
use crate::api::{Api, segment};
use crate::complain;
use crate::output::{Page, Tone};
use crate::words::counted;
use serde::Deserialize;
use serde_json::Value;
use std::cell::Cell;
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tandem_load::{Batch, Item, Refusal, Replacements};

/// The pause after a 429, and how often in a row it is made.
const BUSY_PAUSE: Duration = Duration::from_secs(1);
const BUSY_PAUSES_MAX: u32 = 60;
/// A workbook is converted at once, and is sent in parts of at most this size.
const REQUEST_BYTES_MAX: usize = 16 << 20;
/// How many ids one search looks for.
const IDS_PER_SEARCH: usize = 5000;
const INDEX_ACTION: &str = r#"{"index":"#;
const UPDATE_ACTION: &str = r#"{"update":"#;

#[derive(Deserialize)]
struct Response {
    items: Vec<HashMap<String, Outcome>>,
}

#[derive(Deserialize)]
pub(super) struct Outcome {
    pub(super) status: u16,
    pub(super) error: Option<Value>,
    #[serde(default)]
    result: String,
    #[serde(rename = "_index")]
    index: Option<String>,
    #[serde(rename = "_id")]
    id: Option<String>,
    #[serde(rename = "_primary_term")]
    primary_term: Option<i64>,
    #[serde(rename = "_seq_no")]
    seq_no: Option<i64>,
}

/// Reads the answer to a bulk request of `count` items.
pub(super) fn outcomes_of(response: &[u8], count: usize) -> Result<Vec<Outcome>> {
    let response = serde_json::from_slice::<Response>(response)
        .ok()
        .filter(|response| response.items.len() == count);
    let items = response
        .ok_or_else(|| Error::parse("the answer is not that of a bulk request"))?
        .items;
    Ok(items.into_iter().flat_map(HashMap::into_values).collect())
}

pub(super) struct Sender<'a> {
    api: &'a Api,
    /// As a path segment.
    index: &'a str,
    pub(super) indices: Indices,
    path: String,
    /// Once it is set, no further request is sent.
    is_stopped: &'a Cell<bool>,
    /// The rows that the server has taken.
    taken: u64,
    /// The rows that were left out, because an earlier load has stored them.
    pub(super) present: u64,
    /// The rows that a pipeline has dropped, and where the first is.
    pub(super) dropped: u64,
    first_dropped: Option<String>,
    /// The updates and deletions that have had no effect.
    pub(super) unchanged: u64,
    pub(super) replacements: Replacements,
    pub(super) refused: RefusedRows,
    pub(super) journal: Journal,
    /// What is known about the batch that is being sent.
    place: String,
}

impl<'a> Sender<'a> {
    pub(super) fn new(
        api: &'a Api,
        (index, indices): (&'a str, Indices),
        pipeline: Option<&str>,
        refused: RefusedRows,
        journal: Journal,
        is_stopped: &'a Cell<bool>,
    ) -> Self {
        let path = format!(
            "/{index}/_bulk{}",
            pipeline.map_or(String::new(), |id| format!("?pipeline={}", segment(id)))
        );
        let replacements = Replacements::default();
        Self {
            api,
            index,
            indices,
            path,
            is_stopped,
            taken: 0,
            present: 0,
            dropped: 0,
            first_dropped: None,
            unchanged: 0,
            replacements,
            refused,
            journal,
            place: String::new(),
        }
    }

    /// The rows that no later one has replaced.
    pub(super) fn loaded(&self) -> u64 {
        self.taken - self.replacements.rows
    }

    pub(super) fn describe_replacements(&self, page: &mut Page) {
        let Replacements {
            rows,
            first,
            documents,
            ..
        } = &self.replacements;
        if *rows > 0 {
            page.toned(
                Tone::Warning,
                &format!(
                    "{} replaced by a later row with the same id",
                    counted(*rows, "row")
                ),
            );
            first.iter().for_each(|(id, line, later)| {
                page.line(&format!("  {id}: line {line} by line {later}"))
            });
        }
        if self.present > 0 {
            let rows = counted(self.present, "row");
            page.toned(Tone::Warning, &format!("{rows} already there from a load of the same content, and not added again; see --again"));
        }
        if let Some(first) = &self.first_dropped {
            page.toned(
                Tone::Warning,
                &format!(
                    "{} dropped by an ingest pipeline, the first in {first}",
                    counted(self.dropped, "row")
                ),
            );
        }
        if self.unchanged > 0 {
            page.line(&format!(
                "{} without effect: nothing to change, or nothing to delete",
                counted(self.unchanged, "action")
            ));
        }
        if *documents > 0 {
            page.line(&format!(
                "{} of the index overwritten",
                counted(*documents, "document")
            ));
        }
    }

    pub(super) async fn send(
        &mut self,
        source: &str,
        Batch {
            mut items,
            mut refusals,
        }: Batch,
    ) -> Result<()> {
        self.look_in_older_indices(&mut items).await;
        if self.indices.take_only_create {
            let indexing = items
                .iter_mut()
                .filter(|item| item.bulk.starts_with(INDEX_ACTION));
            indexing.for_each(|item| {
                item.bulk
                    .replace_range(..INDEX_ACTION.len(), r#"{"create":"#)
            });
        }
        let batch = items
            .first()
            .zip(items.last())
            .map(|(first, last)| format!("lines {} to {} of {source}", first.line, last.line));
        let mut parts = vec![items];
        let mut pauses = 0;
        while let Some(part) = parts.pop() {
            let (Some(first), Some(last)) = (part.first(), part.last()) else {
                continue;
            };
            let lines = format!("lines {} to {} of {source}", first.line, last.line);
            if part.len() > 1
                && part.iter().map(|item| item.bulk.len()).sum::<usize>() > REQUEST_BYTES_MAX
            {
                parts.extend(halves(part));
                continue;
            }
            let body = part
                .iter()
                .map(|item| item.bulk.as_str())
                .collect::<String>()
                .into_bytes();
            if self.is_stopped.get() {
                let line = parts
                    .iter()
                    .flatten()
                    .fold(first.line, |line, item| line.min(item.line));
                self.place = format!(" It stopped before line {line} of {source}.");
                return Err(Error::illegal_argument("interrupted"));
            }
            self.place = batch.as_ref().map_or(String::new(), |lines| {
                format!(" Of {lines} some may be loaded, and none after them.")
            });
            self.journal.add(&Entry::Sending(lines));
            let response = self.api.send("POST", &self.path, body).await;
            if response
                .as_ref()
                .is_err_and(|error| matches!(error.status(), 400 | 401 | 403 | 413 | 429))
            {
                self.journal.add(&Entry::Answered {
                    added: Vec::new(),
                    changed: Vec::new(),
                });
            }
            let busy = match response {
                Ok(response) => {
                    self.record(source, part, &response.body, &mut refusals, &mut parts)?
                }
                // One row can have the whole request refused, and a smaller request may fit.
                // Halving finds out.
                Err(error) if matches!(error.status(), 400 | 413 | 429) && part.len() > 1 => {
                    parts.extend(halves(part));
                    continue;
                }
                Err(error) if error.status() == 429 => part,
                Err(error) if matches!(error.status(), 400 | 413) => {
                    let refusal = |Item { line, row, .. }| Refusal {
                        line,
                        reason: error.to_string(),
                        row,
                        is_misfit: false,
                    };
                    refusals.extend(part.into_iter().map(refusal));
                    continue;
                }
                Err(error) => return Err(error),
            };
            pauses = if busy.is_empty() { 0 } else { pauses + 1 };
            if pauses > BUSY_PAUSES_MAX {
                return Err(Error::Rejected {
                    reason: "the cluster keeps answering 429; `tandem doctor` may say why"
                        .to_owned(),
                });
            } else if pauses > 0 {
                clock::sleep(BUSY_PAUSE).await;
                parts.push(busy);
            }
        }
        self.place.clear();
        self.refused.add(source, refusals)
    }

    /// Finds the rows that an older index behind the name has, since the one that takes the writes
    /// would not notice them.
    async fn look_in_older_indices(&mut self, items: &mut Vec<Item>) {
        if !self.indices.are_several {
            return;
        }
        let path = format!(
            "/{}/_search?search_pipeline=_none&allow_partial_search_results=false",
            self.index
        );
        let ids = items
            .iter()
            .filter_map(|item| item.row_id.as_deref())
            .collect::<Vec<_>>();
        let mut present = HashSet::new();
        for part in ids.chunks(IDS_PER_SEARCH) {
            let query = Value::from_iter([("ids", Value::from_iter([("values", part)]))]);
            let search = Value::from_iter([
                ("query", query),
                ("size", IDS_PER_SEARCH.into()),
                ("_source", false.into()),
            ]);
            match self.api.call("POST", &path, Some(&search)).await {
                Ok(found) => present.extend(
                    answer::items(&found["hits"]["hits"])
                        .iter()
                        .map(|hit| answer::text(&hit["_id"]).to_owned()),
                ),
                Err(error) => {
                    complain(&format!(
                        "rows that were loaded before the last rollover will not be recognised: {error}"
                    ));
                    self.indices.are_several = false;
                    break;
                }
            }
        }
        let count = items.len();
        items.retain(|item| item.row_id.as_ref().is_none_or(|id| !present.contains(id)));
        self.present += (count - items.len()) as u64;
    }

    /// Counts the outcomes of a request, and returns the items that the server was too busy for.
    /// Those to be added again join `parts`.
    fn record(
        &mut self,
        source: &str,
        items: Vec<Item>,
        response: &[u8],
        refusals: &mut Vec<Refusal>,
        parts: &mut Vec<Vec<Item>>,
    ) -> Result<Vec<Item>> {
        let outcomes = outcomes_of(response, items.len())?;
        let mut again = Vec::new();
        let mut busy = Vec::new();
        let mut added = Vec::new();
        let mut changed = Vec::new();
        let mut failure = None;
        for (mut item, outcome) in items.into_iter().zip(outcomes) {
            // A pipeline may have given the row another id.
            if item.row_id.is_some() && item.row_id == outcome.id && outcome.status == 409 {
                self.present += 1;
                continue;
            }
            if outcome.status == 409 && item.restore_index_action() {
                again.push(item);
                continue;
            }
            match &outcome.error {
                None if outcome.result == "noop" && !item.bulk.starts_with(UPDATE_ACTION) => {
                    self.dropped += 1;
                    self.first_dropped
                        .get_or_insert_with(|| format!("line {} of {source}", item.line));
                }
                None => {
                    self.taken += 1;
                    self.replacements.add(&item, &outcome.result);
                    match outcome.result.as_str() {
                        "created" => added.extend(self.write_of(&item, &outcome)),
                        "updated" | "deleted" => changed.extend(self.write_of(&item, &outcome)),
                        "noop" | "not_found" => self.unchanged += 1,
                        _ => {}
                    }
                }
                Some(_) if outcome.status == 429 => busy.push(item),
                // The next rows would fare no better.
                Some(error) if matches!(outcome.status, 401 | 403 | 503) => {
                    failure = failure
                        .or_else(|| Some(Error::named("exception", outcome.status, reason(error))));
                }
                Some(error) => {
                    let is_misfit = error["type"] == "mapper_parsing_exception";
                    refusals.push(Refusal {
                        line: item.line,
                        reason: reason(error),
                        row: item.row,
                        is_misfit,
                    });
                }
            }
        }
        self.journal.add(&Entry::Answered { added, changed });
        parts.push(again);
        failure.map_or(Ok(busy), Err)
    }

    /// Returns where a row has been written, for the journal.
    fn write_of(&self, item: &Item, outcome: &Outcome) -> Option<(Key, Version)> {
        let index = outcome.index.clone()?;
        let version = (outcome.primary_term?, outcome.seq_no?);
        let action = item
            .bulk
            .lines()
            .next()
            .filter(|action| action.contains("routing"));
        let action: Value = action
            .and_then(|action| serde_json::from_str(action).ok())
            .unwrap_or_default();
        let own = answer::entries(&action)
            .find_map(|(_, metadata)| metadata.get("routing").filter(|routing| !routing.is_null()));
        let of_alias = || {
            self.indices
                .routings
                .iter()
                .find(|(name, _)| *name == index)
                .map(|(_, routing)| routing.clone())
        };
        let routing = own
            .map(|routing| {
                routing
                    .as_str()
                    .map_or_else(|| routing.to_string(), str::to_owned)
            })
            .or_else(of_alias);
        Some(((index, outcome.id.clone()?, routing), version))
    }

    /// Says how far the load has come.
    pub(super) fn describe_end(&self) -> String {
        format!(
            "The load ended after {}.{}",
            counted(self.taken + self.present + self.dropped, "row"),
            self.place
        )
    }
}

/// Returns the second half first, for a stack.
fn halves(mut items: Vec<Item>) -> [Vec<Item>; 2] {
    [items.split_off(items.len() / 2), items]
}
