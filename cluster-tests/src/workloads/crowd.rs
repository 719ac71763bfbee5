//! The crowd: many clients that update, get and search a few hot documents. Some of them give up on
//! their requests.
//!
//! Both of its indices have the default refresh. One is searched all the time. The other goes idle,
//! and then all clients search it at once.

use super::{WRITE_TIMEOUT, Worker};
use crate::checkers::crowd::{Answer, Change, Key, Read, ReadKind, Transient, Update};
use crate::history::{Micros, Span, Written};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// How many documents of an index are hot at a time.
const HOT_DOCUMENTS: usize = 3;
/// For how long they are. A document grows with each update.
const HOT_PERIOD: Micros = 4_000_000;
/// The time between two rushes on the idle index. It exceeds the lag that a search may have.
const RUSH_INTERVAL: Micros = 3_000_000;
/// A client that is ready this long before a rush waits for it.
const RUSH_GATHERING: Micros = 300_000;
/// One client in this many is impatient, and waits up to this many milliseconds for an answer.
const IMPATIENT_SHARE: usize = 3;
const IMPATIENCE_MAX: usize = 60;
const BULK_ITEMS_MAX: usize = 6;
const HITS_MAX: usize = 1_000;
const SCROLL_PAGE_HITS: usize = 2;

const INCREMENT: &str = "ctx._source.n += 1; ctx._source.marks[params.mark] = ctx._source.n";
const GUARDED: &str = "if (ctx._source.marks.containsKey(params.mark)) { throw new IllegalArgumentException('marked') } ctx._source.marks[params.mark] = 0";

/// Returns the definition of an index of the crowd.
pub(crate) fn index_definition(replicas: u32) -> Value {
    json!({
        "settings": {
            "number_of_shards": 2,
            "number_of_replicas": replicas,
            "index.unassigned.node_left.delayed_timeout": "2s",
            "index.search.idle.after": "500ms",
            "index.max_result_window": crate::chaos::survey::DOCUMENTS_MAX,
        },
        "mappings": {"properties": {"n": {"type": "long"}, "marks": {"type": "object", "enabled": false}}},
    })
}

pub(super) fn step(worker: &mut Worker, counter: &mut u64) {
    let [busy, idle] = worker.shared.records().crowd_indices();
    if worker.number.is_multiple_of(IMPATIENT_SHARE) {
        let millis = 1 + worker.random.below(IMPATIENCE_MAX);
        worker.impatience = Some(Duration::from_millis(millis as u64));
    }

    let until_rush = RUSH_INTERVAL - worker.shared.clock.now() % RUSH_INTERVAL;
    if until_rush <= RUSH_GATHERING {
        worker.pause(Duration::from_micros(until_rush));
        search(worker, &idle);
        return;
    }

    let index = if worker.random.percent(50) {
        &busy
    } else {
        &idle
    };
    match worker.random.below(100) {
        // A read is cancelled on all nodes when its client gives up.
        _ if worker.impatience.is_some() && worker.random.percent(60) => search(worker, &busy),
        0..20 => search(worker, &busy),
        20..30 => scroll(worker, &busy),
        30..40 => {
            let key = hot_key(worker, index);
            get(worker, &key, ReadKind::LinearizableGet);
        }
        40..60 => update_conditionally(worker, index, counter),
        _ => update_in_bulk(worker, index, counter),
    }
}

fn hot_key(worker: &mut Worker, index: &str) -> Key {
    let period = worker.shared.clock.now() / HOT_PERIOD;
    (
        index.to_owned(),
        format!("hot-{period}-{}", worker.random.below(HOT_DOCUMENTS)),
    )
}

fn next_mark(worker: &Worker, counter: &mut u64) -> String {
    *counter += 1;
    format!("{}-{counter}", worker.number)
}

/// Sends a request, and returns its answer unless that is a failure of the cluster. A missing or
/// refused document is none.
fn ask(
    worker: &mut Worker,
    method: &str,
    target: &str,
    content_type: &str,
    body: Option<String>,
) -> (Span, Option<(u16, Value)>) {
    let sent = worker.shared.clock.now();
    let answer = worker.send(method, target, content_type, body);
    let span = Span::new(sent, worker.shared.clock.now());

    let Ok((status, body)) = answer else {
        return (span, None);
    };
    if has_internal_error(status, &body) {
        worker
            .shared
            .records()
            .crowd
            .failures
            .push((span, format!("{method} {target}: {status} {body}")));
    }
    if status >= 500 || !body["_shards"]["failures"].is_null() {
        return (span, None);
    }
    worker.shared.crowd_answers.fetch_add(1, Ordering::Relaxed);
    (span, Some((status, body)))
}

/// Whether a request, or a part of it, has failed for another reason than a lack of time, which a
/// busy machine may cause.
fn has_internal_error(status: u16, body: &Value) -> bool {
    let mut items = body["items"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|item| item.as_object()?.values().next());
    let mut shard_failures = body["_shards"]["failures"].as_array().into_iter().flatten();
    status == 500
        || items.any(|item| item["status"] == 500)
        || shard_failures.any(|failure| failure["reason"]["type"] != "timeout_exception")
}

fn ask_json(
    worker: &mut Worker,
    method: &str,
    target: &str,
    body: Option<&Value>,
) -> (Span, Option<(u16, Value)>) {
    ask(
        worker,
        method,
        target,
        "application/json",
        body.map(Value::to_string),
    )
}

fn get(worker: &mut Worker, key: &Key, kind: ReadKind) -> Option<Written> {
    let (index, id) = key;
    let consistency = if kind == ReadKind::LinearizableGet {
        "&consistency=linearizable"
    } else {
        ""
    };
    let (span, answer) = ask_json(
        worker,
        "GET",
        &format!("/{index}/_doc/{id}?_source=false{consistency}"),
        None,
    );
    let (_, document) = answer?;
    if !document["found"].is_boolean() {
        return None;
    }

    let written = Written::of(&document);
    let found = written
        .iter()
        .map(|written| (id.clone(), *written))
        .collect();
    worker.shared.records().crowd.reads.push(Read {
        kind,
        index: index.clone(),
        id: Some(id.clone()),
        span,
        found,
    });
    written
}

fn search_body(size: usize) -> Value {
    json!({"size": size, "query": {"exists": {"field": "n"}}, "_source": false, "version": true, "seq_no_primary_term": true})
}

/// Returns the hits of an answer, if all shards have given theirs.
fn hits_of(answer: &Value) -> Option<BTreeMap<String, Written>> {
    if answer["_shards"]["successful"] != answer["_shards"]["total"] {
        return None;
    }
    let hits = answer["hits"]["hits"].as_array()?;
    hits.iter()
        .map(|hit| Some((hit["_id"].as_str()?.to_owned(), Written::of(hit)?)))
        .collect()
}

fn search(worker: &mut Worker, index: &str) {
    let (span, answer) = ask_json(
        worker,
        "POST",
        &format!("/{index}/_search"),
        Some(&search_body(HITS_MAX)),
    );
    if let Some(found) = answer.and_then(|(_, answer)| hits_of(&answer)) {
        worker.shared.records().crowd.reads.push(Read {
            kind: ReadKind::Search,
            index: index.to_owned(),
            id: None,
            span,
            found,
        });
    }
}

/// Reads an index page by page. No other copy can serve a later page, so a broken connection
/// between two nodes shows here.
fn scroll(worker: &mut Worker, index: &str) {
    let (span, mut answer) = ask_json(
        worker,
        "POST",
        &format!("/{index}/_search?scroll=10s"),
        Some(&search_body(SCROLL_PAGE_HITS)),
    );
    let mut found = BTreeMap::new();
    while let Some((_, page)) = answer {
        let Some(hits) = hits_of(&page) else { return };
        if hits.is_empty() {
            worker.shared.records().crowd.reads.push(Read {
                kind: ReadKind::Search,
                index: index.to_owned(),
                id: None,
                span,
                found,
            });
            ask_json(
                worker,
                "DELETE",
                "/_search/scroll",
                Some(&json!({"scroll_id": page["_scroll_id"]})),
            );
            return;
        }
        found.extend(hits);
        let next = json!({"scroll_id": page["_scroll_id"], "scroll": "10s"});
        answer = ask_json(worker, "POST", "/_search/scroll", Some(&next)).1;
    }
}

fn update_body(change: Change, mark: &str) -> Value {
    let script = |source: &str| json!({"source": source, "params": {"mark": mark}});
    match change {
        Change::Increment => {
            json!({"script": script(INCREMENT), "upsert": {"n": 1, "marks": {mark: 1}}, "_source": ["n"]})
        }
        Change::Guarded => {
            json!({"script": script(GUARDED), "upsert": {"n": 0, "marks": {mark: 0}}})
        }
        Change::Partial => {
            json!({"doc": {"marks": {mark: 0}}, "upsert": {"n": 0, "marks": {mark: 0}}})
        }
        Change::Conditional(_) => json!({"doc": {"marks": {mark: 0}}}),
    }
}

/// Reads the answer to a single write, or an item of a bulk.
fn answer_of(status: u64, body: &Value) -> Answer {
    match (status, Written::of(body)) {
        (200, _) if body["result"] == "noop" => Answer::Noop,
        (200 | 201, Some(written)) => Answer::Applied {
            written,
            counter: body["get"]["_source"]["n"].as_i64(),
        },
        (400..500, _) => Answer::Refused(status),
        _ => Answer::Unknown,
    }
}

fn update_conditionally(worker: &mut Worker, index: &str, counter: &mut u64) {
    let key = hot_key(worker, index);
    let Some(read) = get(worker, &key, ReadKind::Get) else {
        return;
    };
    let mark = next_mark(worker, counter);
    let change = Change::Conditional(read.version);

    let condition = format!(
        "if_seq_no={}&if_primary_term={}",
        read.seq_no, read.primary_term
    );
    let target = format!(
        "/{index}/_update/{}?timeout={WRITE_TIMEOUT}&{condition}",
        key.1
    );
    let (span, answer) = ask_json(worker, "POST", &target, Some(&update_body(change, &mark)));
    let answer = answer.map_or(Answer::Unknown, |(status, body)| {
        answer_of(status.into(), &body)
    });
    worker.shared.records().crowd.updates.push(Update {
        key,
        mark,
        change,
        span,
        answer,
    });
}

/// Sends some updates of hot documents, followed by the creation and the deletion of a transient
/// one.
fn update_in_bulk(worker: &mut Worker, index: &str, counter: &mut u64) {
    let mut lines = Vec::new();
    let mut planned = Vec::new();
    for _ in 0..=worker.random.below(BULK_ITEMS_MAX) {
        let key = hot_key(worker, index);
        let mark = next_mark(worker, counter);
        let change = *worker
            .random
            .pick(&[Change::Increment, Change::Partial, Change::Guarded]);
        lines.push(json!({"update": {"_id": key.1, "retry_on_conflict": worker.random.below(20)}}));
        lines.push(update_body(change, &mark));
        planned.push((key, mark, change));
    }
    let transient = format!("transient-{}", next_mark(worker, counter));
    lines.extend([json!({"create": {"_id": transient}}), json!({})]);
    lines.extend([
        json!({"update": {"_id": transient}}),
        json!({"script": "ctx.op = 'delete'"}),
    ]);

    let body = lines.iter().map(|line| format!("{line}\n")).collect();
    let (span, response) = ask(
        worker,
        "POST",
        &format!("/{index}/_bulk?timeout={WRITE_TIMEOUT}"),
        "application/x-ndjson",
        Some(body),
    );
    let answer_at = |position: usize| {
        let Some((status, body)) = &response else {
            return Answer::Unknown;
        };
        match body["items"][position]
            .as_object()
            .and_then(|item| item.values().next())
        {
            Some(item) => answer_of(item["status"].as_u64().unwrap_or_default(), item),
            None => answer_of((*status).into(), body),
        }
    };

    let mut records = worker.shared.records();
    let updates = planned.len();
    for (position, (key, mark, change)) in planned.into_iter().enumerate() {
        records.crowd.updates.push(Update {
            key,
            mark,
            change,
            span,
            answer: answer_at(position),
        });
    }
    let key = (index.to_owned(), transient);
    records.crowd.transients.push(Transient {
        key,
        created: answer_at(updates),
        deleted: answer_at(updates + 1),
    });
}
