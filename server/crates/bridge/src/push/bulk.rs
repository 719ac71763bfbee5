//! Sends changes as `_bulk`, and decides by each item of the answer whether its change is settled.

use super::target::{refused, stops_other_writers};
use crate::{Body, Connection, Method, encode};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{Error, Result, planted};
use tandem_following::changes::Change;
use tandem_state::push::{Push, PushVersions};

/// The changes of one page that the target has not settled yet.
pub(super) struct Batch {
    changes: Vec<Change>,
    /// The sequence number of the page's last change of each document.
    last: BTreeMap<String, i64>,
    /// No earlier attempt has sent a change above this sequence number.
    max_seq_no: i64,
    /// Those of the changes whose next attempt may replace a document of the same version, as
    /// `external_gte` did here.
    rewrites: BTreeSet<i64>,
    /// Those of the changes that the target has said it has applied. Each is one operation there.
    applied: Vec<i64>,
}

/// What an item of the answer means.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Applied,
    /// The target has this version or a higher one.
    Conflict,
    /// The target cannot take it now.
    Later,
    Refused,
}

impl Batch {
    pub(super) fn new(changes: Vec<Change>, max_seq_no: i64) -> Self {
        let last = changes
            .iter()
            .map(|change| (change.id.clone(), change.seq_no))
            .collect();
        Self {
            changes,
            last,
            max_seq_no,
            rewrites: BTreeSet::new(),
            applied: Vec::new(),
        }
    }

    /// Returns how many changes below `seq_no` the target has applied since the last call.
    pub(super) fn take_applied_below(&mut self, seq_no: i64) -> u64 {
        std::mem::take(&mut self.applied)
            .into_iter()
            .filter(|applied| *applied < seq_no)
            .count() as u64
    }

    /// The documents that are not settled.
    pub(super) fn sources(&self) -> impl Iterator<Item = &str> {
        self.changes
            .iter()
            .filter_map(|change| change.source.as_deref())
    }

    /// Sends what is not settled, in requests of at most `bytes_max`. That falls whenever the
    /// target or a proxy finds one too large.
    ///
    /// # Errors
    /// A change is still not settled.
    pub(super) async fn send(
        &mut self,
        connection: &Connection,
        push: &Push,
        bytes_max: &mut usize,
    ) -> Result<()> {
        while !self.changes.is_empty() {
            self.send_first(connection, push, bytes_max).await?;
        }
        Ok(())
    }

    /// Returns the lines of the first changes that fit, and their number, which is at least 1.
    fn first_lines(&self, push: &Push, bytes_max: usize) -> Result<(Vec<u8>, usize)> {
        let mut body = Vec::new();
        for (count, change) in self.changes.iter().enumerate() {
            let before = body.len();
            write(
                push,
                change,
                if self.rewrites.contains(&change.seq_no) {
                    "external_gte"
                } else {
                    "external"
                },
                &mut body,
            )?;
            if count > 0 && body.len() > bytes_max {
                body.truncate(before);
                return Ok((body, count));
            }
        }
        Ok((body, self.changes.len()))
    }

    #[tandem_common::boxed]
    async fn send_first(
        &mut self,
        connection: &Connection,
        push: &Push,
        bytes_max: &mut usize,
    ) -> Result<()> {
        let (body, count) = self.first_lines(push, *bytes_max)?;
        // A rewrite that is carried out twice would look like another client's write, so each needs
        // a fresh look at the document.
        let bytes = body.len();
        let rewritten = std::mem::take(&mut self.rewrites);
        let target = if stops_other_writers(push) {
            "/_bulk?pipeline=_none&wait_for_active_shards=1"
        } else {
            "/_bulk?pipeline=_none"
        };
        let reply = connection
            .send(Method::POST, target, Body::Lines(body.into()))
            .await?;
        if reply.status == 413 {
            if let [only] = &self.changes[..count] {
                return Err(refused(format!(
                    "[{}] answered [413] for the document [{}], which needs [{bytes}] bytes",
                    push.target, only.id
                )));
            }
            *bytes_max = bytes / 2;
            return Ok(());
        }
        let answer: Value = reply.json()?;
        let items = answer["items"]
            .as_array()
            .filter(|items| items.len() == count);
        let items = items.ok_or_else(|| {
            Error::named(
                "status_exception",
                502,
                "the answer to a bulk request does not have all its items",
            )
        })?;
        let mut left = Vec::new();
        let mut first = None;
        for (change, item) in self.changes.iter().zip(items) {
            planted!(BulkItemErrorIgnored, continue);
            let item = item
                .as_object()
                .and_then(|item| item.values().next())
                .unwrap_or(&Value::Null);
            let why = || {
                let kind = item["error"]["type"].as_str().unwrap_or_default();
                let reason = item["error"]["reason"].as_str().unwrap_or_default();
                format!(
                    "[{}] answered [{}] for the document [{}]: {kind}: {reason}",
                    push.target, item["status"], change.id
                )
            };
            match outcome(item) {
                Outcome::Conflict if !self.is_delivered(connection, push, change, item).await? => {
                    if push.versions != PushVersions::Keep
                        || push.target_stream.is_some()
                        || rewritten.contains(&change.seq_no)
                    {
                        return Err(refused(why()));
                    }
                    self.rewrites.insert(change.seq_no);
                    left.push(change.clone());
                }
                Outcome::Applied => self.applied.push(change.seq_no),
                Outcome::Conflict => {}
                Outcome::Refused => return Err(refused(why())),
                Outcome::Later => {
                    first.get_or_insert_with(why);
                    left.push(change.clone());
                }
            }
        }
        left.extend(self.changes.drain(count..));
        self.changes = left;
        first.map_or(Ok(()), |reason| Err(Error::Rejected { reason }))
    }

    /// Whether the conflict `item` is with this change or a later one of this push, and not with
    /// what another writer has left.
    #[tandem_common::boxed]
    async fn is_delivered(
        &self,
        connection: &Connection,
        push: &Push,
        change: &Change,
        item: &Value,
    ) -> Result<bool> {
        let highest = match push.versions {
            PushVersions::Above(base) if push.target_stream.is_none() => {
                Some(base + self.max_seq_no)
            }
            _ => None,
        };
        if let Some((current, highest)) = current_version(item).zip(highest) {
            return Ok(current <= highest);
        }
        // A document's own version can fall, and a data stream takes none. So the document is read,
        // after its last change.
        if self.last.get(&change.id) != Some(&change.seq_no) {
            return Ok(true);
        }
        let index = match item["error"]["index"].as_str() {
            Some(backing_index) if push.target_stream.is_some() => backing_index,
            _ => push.target.as_str(),
        };
        let Some(document) = read(connection, push, index, change).await? else {
            return Ok(change.source.is_none());
        };
        if let Some(highest) = highest {
            return Ok(document["_version"]
                .as_i64()
                .is_some_and(|current| current <= highest));
        }
        let ours = change
            .source
            .as_deref()
            .and_then(|source| serde_json::from_str::<Value>(source).ok());
        Ok(
            (push.target_stream.is_some() || document["_version"] == change.version)
                && document.get("_source") == ours.as_ref(),
        )
    }
}

/// Appends the lines of a change. Pure.
fn write(push: &Push, change: &Change, version_type: &str, body: &mut Vec<u8>) -> Result<()> {
    let mut item = json!({"_index": push.target, "_id": change.id});
    if let Some(routing) = &change.routing {
        item["routing"] = routing.as_str().into();
    }
    if let Some(name) = &push.target_type {
        item["_type"] = name.as_str().into();
    }
    let action = match (&push.target_stream, &change.source) {
        (Some(stream), Some(_)) if change.version > 1 => {
            return Err(refused(format!(
                "the document [{}] was changed, and the data stream [{stream}] only takes new ones",
                change.id
            )));
        }
        (Some(stream), Some(_)) => {
            item["_index"] = stream.as_str().into();
            "create"
        }
        (Some(_), None) => "delete",
        (None, source) => {
            item["version_type"] = version_type.into();
            item["version"] = match push.versions {
                PushVersions::Above(base) => (base + change.seq_no).into(),
                PushVersions::Keep => change.version.into(),
            };
            planted!(
                PushUsesDocumentVersion,
                item["version"] = change.version.into()
            );
            if source.is_some() { "index" } else { "delete" }
        }
    };
    body.extend_from_slice(format!("{}\n", json!({action: item})).as_bytes());
    if let Some(source) = &change.source {
        // In JSON, a line break can only stand between tokens.
        body.extend(source.bytes().map(|byte| {
            if matches!(byte, b'\n' | b'\r') {
                b' '
            } else {
                byte
            }
        }));
        body.push(b'\n');
    }
    Ok(())
}

fn outcome(item: &Value) -> Outcome {
    match item["status"].as_u64() {
        Some(200..=299) => Outcome::Applied,
        // The delete of an absent document is remembered like any other.
        Some(404) if item["result"] == "not_found" => Outcome::Applied,
        Some(409) => Outcome::Conflict,
        // A block is lifted, a right is granted, and an index is opened again.
        Some(401 | 403 | 429 | 502..=504) => Outcome::Later,
        Some(400) if item["error"]["type"] == "index_closed_exception" => Outcome::Later,
        Some(500)
            if item["error"]["type"]
                .as_str()
                .is_some_and(|kind| kind.starts_with("node_")) =>
        {
            Outcome::Later
        }
        _ => Outcome::Refused,
    }
}

/// Returns the version that a change has met. Only the text of the conflict has it, and no request
/// shows that of a deleted document.
fn current_version(item: &Value) -> Option<i64> {
    item["error"]["reason"]
        .as_str()?
        .rsplit_once("current version [")?
        .1
        .split_once(']')?
        .0
        .parse()
        .ok()
}

/// Gets the document of a change from an index of the target's cluster.
async fn read(
    connection: &Connection,
    push: &Push,
    index: &str,
    change: &Change,
) -> Result<Option<Value>> {
    let routing = change
        .routing
        .as_ref()
        .map(|routing| format!("?routing={}", encode(routing)))
        .unwrap_or_default();
    let type_name = encode(push.target_type.as_deref().unwrap_or("_doc"));
    let reply = connection
        .send(
            Method::GET,
            &format!(
                "/{}/{type_name}/{}{routing}",
                encode(index),
                encode(&change.id)
            ),
            Body::None,
        )
        .await?;
    if reply.status == 404 {
        Ok(None)
    } else {
        reply.json().map(Some)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_target_has_taken_is_settled() {
        for (item, expected) in [
            (json!({"status": 201}), Outcome::Applied),
            (
                json!({"status": 404, "result": "not_found"}),
                Outcome::Applied,
            ),
            (
                json!({"status": 404, "error": {"type": "index_not_found_exception"}}),
                Outcome::Refused,
            ),
            (json!({"status": 409}), Outcome::Conflict),
            (json!({"status": 429}), Outcome::Later),
            (
                json!({"status": 403, "error": {"type": "cluster_block_exception"}}),
                Outcome::Later,
            ),
            (
                json!({"status": 400, "error": {"type": "index_closed_exception"}}),
                Outcome::Later,
            ),
            (
                json!({"status": 500, "error": {"type": "node_closed_exception"}}),
                Outcome::Later,
            ),
            (json!({"status": 400}), Outcome::Refused),
            (Value::Null, Outcome::Refused),
        ] {
            assert_eq!(outcome(&item), expected, "{item}");
        }
    }
}
