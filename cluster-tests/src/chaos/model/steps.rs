//! Draws the requests. What they name comes from the metadata of the plain cluster, so that most of
//! them succeed.

use super::definitions::{self, Definition, PIPELINES};
use super::plan::{Change, Plan};
use super::view::{Metadata, keys};
use crate::random::Random;
use crate::varied::Varied;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const STREAM: &str = "shop-logs";
const REPOSITORY: &str = "/_snapshot/backups";
/// Few names and ids, so that they are used again.
const NAMES: [&str; 4] = ["shop-a", "shop-b", "shop-c", "shop-d"];
const IDS: usize = 4;
/// The aliases that are rolled over, swapped and filtered.
const ROLLED: &str = "events";
const SWAPPED: &str = "current";
const FILTERED: &str = "few";

/// A REST request.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) method: &'static str,
    pub(super) target: String,
    pub(super) body: Option<Value>,
    /// The request for a report, without the drawn fields and settings.
    pub(super) shown: String,
}

/// A request of the sequence.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) call: Call,
    /// Whether it writes one document.
    pub(super) is_write: bool,
    /// What may remain of it without the rest: the mapping of a new field is committed before its
    /// document.
    pub(super) part: Option<Call>,
}

/// The source of the requests.
pub(super) struct Steps<'a> {
    plan: &'a Plan,
    random: Random,
    /// The fields and settings of all indices, so that any document fits any of them.
    varied: Varied,
    /// Counts the draws, to make names and values differ.
    number: usize,
    /// Each snapshot with its index.
    snapshots: Vec<(String, String)>,
    /// Every definition that was ever put, by the target that reads it.
    defined: BTreeMap<String, Definition>,
    drawn: Vec<Step>,
}

impl Call {
    pub(super) fn new(method: &'static str, target: &str) -> Self {
        Self {
            method,
            target: target.to_owned(),
            body: None,
            shown: format!("{method} {target}"),
        }
    }

    pub(super) fn with(method: &'static str, target: &str, body: Value) -> Self {
        Self {
            method,
            target: target.to_owned(),
            shown: format!("{method} {target} {body}"),
            body: Some(body),
        }
    }

    /// Adds to the body what a report need not show.
    fn extended(self, extend: impl FnOnce(Value) -> Value) -> Self {
        Self {
            body: self.body.map(extend),
            ..self
        }
    }
}

impl<'a> Steps<'a> {
    pub(super) fn new(plan: &'a Plan) -> Self {
        let random = Random::scrambled(plan.seed ^ 0x57e9);
        let varied = Varied::new(plan.seed);
        Self {
            plan,
            random,
            varied,
            number: 0,
            snapshots: Vec::new(),
            defined: BTreeMap::new(),
            drawn: Vec::new(),
        }
    }

    /// The definitions that a cluster needs before the first step.
    pub(super) fn preparations(&self) -> [Call; 2] {
        let template = self.index_body(json!({"settings": {}}));
        [
            Call::with(
                "PUT",
                "/_index_template/logs",
                json!({"index_patterns": [STREAM], "data_stream": {}, "template": template}),
            ),
            Call::with(
                "PUT",
                REPOSITORY,
                json!({"type": "fs", "settings": {"location": "backups"}}),
            ),
        ]
    }

    /// The targets that read the definitions that were put so far.
    pub(super) fn definitions(&self) -> Vec<String> {
        self.defined.keys().cloned().collect()
    }

    /// Picks one of the plan's kinds that is `wanted`.
    pub(super) fn pick(&mut self, wanted: fn(Change) -> bool) -> Change {
        let plan = self.plan;
        let is_possible = |change: &Change| {
            wanted(*change)
                && (plan.standby || !matches!(change, Change::Define | Change::Undefine))
        };
        let changes: Vec<Change> = plan.changes.iter().copied().filter(is_possible).collect();
        if changes.is_empty() {
            Change::Write
        } else {
            *self.random.pick(&changes)
        }
    }

    /// Returns the requests of a change. All but the last prepare it.
    pub(super) fn draw(&mut self, change: Change, now: &Metadata) -> Vec<Step> {
        self.number += 1;
        match change {
            Change::Write => self.write(now),
            Change::WriteNewField => self.write_new_field(now),
            Change::DeleteDocument => {
                let target = format!("/{}/_doc/{}", self.open_index(now), self.random.below(IDS));
                self.drawn.push(Step {
                    call: Call::new("DELETE", &target),
                    is_write: true,
                    part: None,
                });
            }
            Change::Create => {
                let name = self.free_name(now, "");
                self.create(&name, json!({}));
            }
            Change::Delete => {
                let index = self.index(now, |_, _| true);
                self.push(Call::new("DELETE", &format!("/{index}")));
            }
            Change::Recreate => {
                let index = self.index(now, |name, _| !is_backing(name));
                self.push(Call::new("DELETE", &format!("/{index}")));
                self.create(&index, json!({}));
            }
            Change::Close => drop(self.close(now)),
            Change::Open => {
                let index = self
                    .existing(now, |_, index| !is_open(index))
                    .unwrap_or_else(|| self.close(now));
                self.push(Call::new("POST", &format!("/{index}/_open")));
            }
            Change::Block => self.block(now),
            Change::Settings => {
                let index = self.index(now, |_, _| true);
                let length = if self.random.percent(25) {
                    Value::Null
                } else {
                    json!(100 + self.number)
                };
                self.push(Call::with(
                    "PUT",
                    &format!("/{index}/_settings"),
                    json!({"index.max_regex_length": length}),
                ));
            }
            Change::Mapping => {
                let index = self.index(now, |_, index| is_open(index));
                let field =
                    json!({format!("f{}", self.number): {"type": "text", "analyzer": "v_words"}});
                self.push(Call::with(
                    "PUT",
                    &format!("/{index}/_mapping"),
                    json!({"properties": field}),
                ));
            }
            Change::RollOverAlias => self.roll_over_alias(now),
            Change::RollOverStream => {
                self.on_stream(now, Call::new("POST", &format!("/{STREAM}/_rollover")))
            }
            Change::DeleteStream => {
                self.on_stream(now, Call::new("DELETE", &format!("/_data_stream/{STREAM}")))
            }
            Change::FilterAlias => self.filter_alias(now),
            Change::SwapAlias => self.swap_alias(now),
            Change::Shrink => self.shrink(now),
            Change::Reindex => self.reindex(now),
            Change::Snapshot => self.snapshot(now),
            Change::Restore => self.restore(now),
            Change::Define => self.define(),
            Change::Undefine => {
                if self.defined.is_empty() {
                    self.define();
                }
                let calls: Vec<Call> = self
                    .defined
                    .values()
                    .map(|definition| definition.delete.clone())
                    .collect();
                let call = self.random.pick(&calls).clone();
                self.push(call);
            }
        }
        std::mem::take(&mut self.drawn)
    }

    fn push(&mut self, call: Call) {
        self.drawn.push(Step {
            call,
            is_write: false,
            part: None,
        });
    }

    fn replicas(&self) -> u32 {
        u32::from(self.plan.nodes > 1)
    }

    fn index_body(&self, mut body: Value) -> Value {
        body["settings"]["number_of_replicas"] = json!(self.replicas());
        body["mappings"] = json!({"properties": {"n": {"type": "long"}}});
        self.varied.add_to(body)
    }

    fn create(&mut self, name: &str, mut body: Value) {
        body["settings"] = json!({"number_of_shards": if self.random.percent(30) { 2 } else { 1 }});
        let call =
            Call::with("PUT", &format!("/{name}"), body).extended(|body| self.index_body(body));
        self.push(call);
    }

    /// Returns a name that no index has, other than `taken`.
    fn free_name(&mut self, now: &Metadata, taken: &str) -> String {
        let free: Vec<&str> = NAMES
            .into_iter()
            .filter(|name| *name != taken && now.indices.get(*name).is_none())
            .collect();
        if free.is_empty() {
            format!("shop-{}-{}", self.number, self.drawn.len())
        } else {
            (*self.random.pick(&free)).to_owned()
        }
    }

    fn existing(
        &mut self,
        now: &Metadata,
        wanted: impl Fn(&str, &Value) -> bool,
    ) -> Option<String> {
        let names: Vec<String> = keys(&now.indices)
            .into_iter()
            .filter(|name| wanted(name, &now.indices[name]))
            .collect();
        (!names.is_empty()).then(|| self.random.pick(&names).clone())
    }

    /// Picks an index that is `wanted`, or else creates one.
    fn index(&mut self, now: &Metadata, wanted: impl Fn(&str, &Value) -> bool) -> String {
        self.existing(now, wanted).unwrap_or_else(|| {
            let name = self.free_name(now, "");
            self.create(&name, json!({}));
            name
        })
    }

    /// Picks an open index outside the data stream.
    fn open_index(&mut self, now: &Metadata) -> String {
        self.index(now, |name, index| !is_backing(name) && is_open(index))
    }

    fn put_document(&mut self, target: &str, source: Value, part: Option<Call>) {
        let call = Call::with("PUT", target, source).extended(|source| {
            let mut source = self.varied.fill(source, self.number);
            // Only `write_new_field` may change a mapping, since it knows what remains if it is not
            // acknowledged.
            if let Some(fields) = source.as_object_mut() {
                fields.retain(|name, _| !name.starts_with("v_tag_"));
            }
            source
        });
        self.drawn.push(Step {
            call,
            is_write: true,
            part,
        });
    }

    fn write(&mut self, now: &Metadata) {
        let mut names = now.names();
        names.retain(|name| name != FILTERED);
        let name = if !names.is_empty() && self.random.percent(60) {
            self.random.pick(&names).clone()
        } else {
            self.open_index(now)
        };
        let number = self.number;
        if name == STREAM {
            return self.put_document(
                &format!("/{name}/_create/{number}"),
                json!({"n": number, "@timestamp": number}),
                None,
            );
        }
        let pipeline = self
            .defined
            .keys()
            .find_map(|read| read.strip_prefix(PIPELINES))
            .map(|id| format!("?pipeline={id}"));
        let pipeline = pipeline
            .filter(|_| self.random.percent(50))
            .unwrap_or_default();
        let target = format!("/{name}/_doc/{}{pipeline}", self.random.below(IDS));
        self.put_document(&target, json!({"n": number}), None);
    }

    fn write_new_field(&mut self, now: &Metadata) {
        let index = self.open_index(now);
        // The same field until a mapping has it, so that a lost leader and its successor may
        // disagree about it.
        let fields = &now.indices[&index]["mappings"]["properties"];
        let field = format!(
            "price{}",
            keys(fields)
                .iter()
                .filter(|name| name.starts_with("price"))
                .count()
        );
        let (value, kind) = if self.random.percent(50) {
            (json!(5), "long")
        } else {
            (json!(2.5), "float")
        };
        let part = Call::with(
            "PUT",
            &format!("/{index}/_mapping"),
            json!({"properties": {field.as_str(): {"type": kind}}}),
        );
        let target = format!("/{index}/_doc/{}", self.random.below(IDS));
        self.put_document(&target, json!({"n": self.number, field: value}), Some(part));
    }

    fn close(&mut self, now: &Metadata) -> String {
        let index = self.open_index(now);
        self.push(Call::new("POST", &format!("/{index}/_close")));
        index
    }

    fn block(&mut self, now: &Metadata) {
        let call = match self.existing(now, |_, index| {
            index["settings"]["index.blocks.write"] == "true"
        }) {
            Some(index) => Call::with(
                "PUT",
                &format!("/{index}/_settings"),
                json!({"index.blocks.write": null}),
            ),
            None => Call::new("PUT", &format!("/{}/_block/write", self.open_index(now))),
        };
        self.push(call);
    }

    fn roll_over_alias(&mut self, now: &Metadata) {
        if self
            .existing(now, |_, index| {
                index["aliases"][ROLLED]["is_write_index"] == true
            })
            .is_none()
        {
            let name = format!("shop-e{}-000001", self.number);
            self.create(
                &name,
                json!({"aliases": {ROLLED: {"is_write_index": true}}}),
            );
        }
        let call = Call::with("POST", &format!("/{ROLLED}/_rollover"), json!({}))
            .extended(|body| self.index_body(body));
        self.push(call);
    }

    fn on_stream(&mut self, now: &Metadata, call: Call) {
        if now.streams.get(STREAM).is_none() {
            self.push(Call::new("PUT", &format!("/_data_stream/{STREAM}")));
        }
        self.push(call);
    }

    fn filter_alias(&mut self, now: &Metadata) {
        let index = self.open_index(now);
        let action = if now.indices[&index]["aliases"][FILTERED].is_object() {
            json!({"remove": {"index": index, "alias": FILTERED}})
        } else {
            json!({"add": {"index": index, "alias": FILTERED, "filter": {"range": {"n": {"lt": self.number}}}}})
        };
        self.push(Call::with(
            "POST",
            "/_aliases",
            json!({"actions": [action]}),
        ));
    }

    fn swap_alias(&mut self, now: &Metadata) {
        let has_alias = |index: &Value| index["aliases"][SWAPPED].is_object();
        let old = self.existing(now, |_, index| has_alias(index));
        let new = self.index(now, |name, index| !is_backing(name) && !has_alias(index));
        let mut actions = vec![json!({"add": {"index": new, "alias": SWAPPED}})];
        if let Some(old) = old {
            let removes_index = self.random.percent(50);
            actions.push(if removes_index {
                json!({"remove_index": {"index": old}})
            } else {
                json!({"remove": {"index": old, "alias": SWAPPED}})
            });
        }
        self.push(Call::with("POST", "/_aliases", json!({"actions": actions})));
    }

    fn shrink(&mut self, now: &Metadata) {
        let is_wide = |index: &Value| index["settings"]["index.number_of_shards"] == "2";
        let wide = self.existing(now, |name, index| {
            !is_backing(name) && is_open(index) && is_wide(index)
        });
        let verb = if wide.is_some() { "_shrink" } else { "_clone" };
        let source = wide.unwrap_or_else(|| self.open_index(now));
        let target = self.free_name(now, &source);
        let settings =
            json!({"index.number_of_replicas": self.replicas(), "index.blocks.write": null});
        self.push(Call::new("PUT", &format!("/{source}/_block/write")));
        self.push(Call::with(
            "POST",
            &format!("/{source}/{verb}/{target}"),
            json!({"settings": settings}),
        ));
    }

    fn reindex(&mut self, now: &Metadata) {
        let source = self.open_index(now);
        let target = self.free_name(now, &source);
        self.create(&target, json!({}));
        self.push(Call::new("POST", &format!("/{source}/_refresh")));
        // The type of a new field would depend on which document comes first.
        let body = json!({"source": {"index": source, "_source": ["n", "v_*"]}, "dest": {"index": target}});
        self.push(Call::with("POST", "/_reindex", body));
    }

    fn snapshot(&mut self, now: &Metadata) {
        let index = self.open_index(now);
        let name = format!("s{}", self.number);
        let body = json!({"indices": index, "include_global_state": false});
        self.push(Call::with(
            "PUT",
            &format!("{REPOSITORY}/{name}?wait_for_completion=true"),
            body,
        ));
        self.snapshots.push((name, index));
    }

    fn restore(&mut self, now: &Metadata) {
        let is_first = self.snapshots.is_empty();
        if is_first {
            self.snapshot(now);
        }
        let (snapshot, index) = self.random.pick(&self.snapshots).clone();
        let mut body = json!({"indices": index, "include_aliases": false});
        if is_first || is_open(&now.indices[&index]) {
            match self.random.below(3) {
                0 => self.push(Call::new("POST", &format!("/{index}/_close"))),
                1 => self.push(Call::new("DELETE", &format!("/{index}"))),
                _ => {
                    body["rename_pattern"] = json!(".+");
                    body["rename_replacement"] = json!(self.free_name(now, &index));
                }
            }
        }
        self.push(Call::with(
            "POST",
            &format!("{REPOSITORY}/{snapshot}/_restore?wait_for_completion=true"),
            body,
        ));
    }

    fn define(&mut self) {
        let definition = definitions::draw(&mut self.random, self.number, self.plan.secured);
        self.push(definition.put.clone());
        self.defined.insert(definition.read.clone(), definition);
    }
}

fn is_backing(name: &str) -> bool {
    name.starts_with(".ds-")
}

fn is_open(index: &Value) -> bool {
    index["state"] == "open"
}
