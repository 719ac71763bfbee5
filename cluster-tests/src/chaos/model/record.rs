//! A client's own record of one index: the source, the routing and the version of each document.

use super::director::Checked;
use super::faults::impatient;
use super::steps::{Call, Step};
use crate::chaos::regions::Region;
use crate::chaos::regions::operator::{Answer, Operator};
use crate::checkers::{Kind, Violation};
use crate::random::Random;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(super) const ALIAS: &str = "altered";
/// The ids are below this. Only the upper half is written again, so that the lower half must be
/// copied.
pub(super) const IDS: usize = 16;

pub(super) struct ClientRecord {
    pub(super) index: String,
    /// By id, as the hits of [`Self::read`].
    documents: BTreeMap<usize, Value>,
    /// Makes each source differ from the earlier ones.
    drawn: usize,
}

pub(super) struct RecordedWrite {
    pub(super) call: Call,
    id: usize,
    /// `None` for a delete.
    source: Option<Value>,
}

impl RecordedWrite {
    pub(super) fn impatient_call(&self) -> Call {
        impatient(&Step {
            call: self.call.clone(),
            is_write: true,
            part: None,
        })
    }
}

impl ClientRecord {
    pub(super) fn new(index: String) -> Self {
        Self {
            index,
            documents: BTreeMap::new(),
            drawn: 0,
        }
    }

    pub(super) fn put(&self, id: usize, code: &str) -> RecordedWrite {
        let source = json!({"code": code});
        RecordedWrite {
            call: Call::with("PUT", &self.target("_doc", id), source.clone()),
            id,
            source: Some(source),
        }
    }

    /// Draws a write, an update or a delete that must succeed.
    pub(super) fn draw(&mut self, random: &mut Random) -> RecordedWrite {
        self.drawn += 1;
        let id = IDS / 2 + random.below(IDS / 2);
        let mut write = self.put(id, &self.drawn.to_string());
        if self.documents.contains_key(&id) && random.percent(70) {
            if random.percent(50) {
                write.call = Call::with(
                    "POST",
                    &self.target("_update", id),
                    json!({"doc": write.source}),
                );
            } else {
                write.call = Call::new("DELETE", &self.target("_doc", id));
                write.source = None;
            }
        }
        write
    }

    fn target(&self, route: &str, id: usize) -> String {
        let name = if id.is_multiple_of(2) {
            ALIAS
        } else {
            self.index.as_str()
        };
        let query = routing(id)
            .map(|routing| format!("?routing={routing}"))
            .unwrap_or_default();
        format!("/{name}/{route}/{id}{query}")
    }

    /// Records a write that has happened. It must have raised the version of an existing document
    /// by one.
    pub(super) fn apply(&mut self, write: &RecordedWrite, version: &Value) -> Checked {
        let before = self
            .documents
            .remove(&write.id)
            .and_then(|hit| hit["_version"].as_u64());
        let Some(source) = &write.source else {
            return Ok(());
        };
        if before.is_some_and(|before| *version != before + 1) {
            return Err(Violation::new(
                Kind::Diverged,
                format!(
                    "{} has the version {version} after {before:?}",
                    write.call.shown
                ),
            ));
        }
        let mut hit = json!({"_index": self.index, "_id": write.id.to_string(), "_version": version, "_source": source});
        if let Some(routing) = routing(write.id) {
            hit["_routing"] = routing.into();
        }
        self.documents.insert(write.id, hit);
        Ok(())
    }

    pub(super) fn apply_if_found(&mut self, write: &RecordedWrite, hits: &[Value]) -> Checked {
        let id = write.id.to_string();
        let hit = hits
            .iter()
            .find(|hit| hit["_id"] == id)
            .unwrap_or(&Value::Null);
        if hit.get("_source") == write.source.as_ref() {
            self.apply(write, &hit["_version"])
        } else {
            Ok(())
        }
    }

    pub(super) fn has(&self, write: &RecordedWrite) -> bool {
        self.documents.get(&write.id).map(|hit| &hit["_source"]) == write.source.as_ref()
    }

    /// Searches by a pattern that would also match the copy.
    pub(super) fn read(&self, operator: Operator<'_>, region: Region) -> Answer<Vec<Value>> {
        let refreshed =
            operator.send(region, "POST", &format!("/{}/_refresh", self.index), None)?;
        let options = "size=100&version=true&preference=_primary&expand_wildcards=open,hidden&filter_path=-hits.hits._score";
        let found = operator.send(
            region,
            "GET",
            &format!("/{}*/_search?{options}", self.index),
            None,
        )?;
        if refreshed["_shards"]["failed"] != 0
            || found["_shards"]["successful"] != found["_shards"]["total"]
        {
            return Err(format!(
                "{}: {refreshed} {}",
                region.name(),
                found["_shards"]
            ));
        }
        Ok(found["hits"]["hits"]
            .as_array()
            .cloned()
            .unwrap_or_default())
    }

    pub(super) fn compare(&self, hits: &[Value]) -> Answer<()> {
        let missing: Vec<&Value> = self
            .documents
            .values()
            .filter(|document| !hits.contains(document))
            .collect();
        if missing.is_empty() && hits.len() == self.documents.len() {
            return Ok(());
        }
        Err(format!(
            "the client has {} documents, and misses {} among {}",
            self.documents.len(),
            json!(missing),
            json!(hits)
        ))
    }
}

fn routing(id: usize) -> Option<String> {
    id.is_multiple_of(3).then(|| format!("customer-{id}"))
}
