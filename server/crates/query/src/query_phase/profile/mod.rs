//! `profile`: how long the parts of a query phase took, in the shape of OpenSearch's response.

mod query;

pub(super) use query::profiled;

use crate::SearchSource;
use parking_lot::Mutex;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use tandem_common::budget;
use tandem_common::env::clock;

/// The keys of a query's `breakdown`. tantivy's scorers have no counterpart of the last four, which
/// stay 0.
const QUERY_STAGES: [&str; 9] = [
    "create_weight",
    "build_scorer",
    "next_doc",
    "advance",
    "score",
    "match",
    "shallow_advance",
    "compute_max_score",
    "set_min_competitive_score",
];

/// The keys of an aggregation's `breakdown`. The last two do not run as stages on a shard, and
/// stay 0.
const AGGREGATION_STAGES: [&str; 6] = [
    "initialize",
    "build_leaf_collector",
    "collect",
    "build_aggregation",
    "post_collection",
    "reduce",
];

/// Adds up the time spent in one stage.
#[derive(Debug, Default)]
pub(crate) struct Timer {
    nanos: AtomicU64,
    count: AtomicU64,
}

impl Timer {
    /// Runs `stage`, which counts as `count` calls or documents.
    pub(crate) fn time<T>(&self, count: usize, stage: impl FnOnce() -> T) -> T {
        let began = clock::now();
        let result = stage();
        self.nanos.fetch_add(
            u64::try_from(clock::now().saturating_duration_since(began).as_nanos()).unwrap_or(0),
            Relaxed,
        );
        self.count.fetch_add(count as u64, Relaxed);
        result
    }

    fn nanos(&self) -> u64 {
        self.nanos.load(Relaxed)
    }
}

/// A query or an aggregation. Its times include those of its children.
#[derive(Debug, Default)]
pub(crate) struct ProfileNode {
    kind: String,
    description: String,
    timers: Mutex<Vec<(&'static str, Arc<Timer>)>>,
    children: Mutex<Vec<Arc<ProfileNode>>>,
}

impl ProfileNode {
    pub(crate) fn add_child(&self, kind: &str, description: &str) -> Arc<ProfileNode> {
        let child = Arc::new(ProfileNode {
            kind: kind.to_owned(),
            description: description.to_owned(),
            ..ProfileNode::default()
        });
        self.children.lock().push(Arc::clone(&child));
        child
    }

    /// Adds the timer for a key of the `breakdown`.
    pub(crate) fn add_timer(&self, stage: &'static str) -> Arc<Timer> {
        let timer = Arc::default();
        self.timers.lock().push((stage, Arc::clone(&timer)));
        timer
    }

    fn children_json(&self, stages: &[&str]) -> Vec<Value> {
        self.children
            .lock()
            .iter()
            .map(|child| child.to_json(stages))
            .collect()
    }

    fn to_json(&self, stages: &[&str]) -> Value {
        budget::tick();
        let timers = self.timers.lock();
        let mut breakdown = Map::new();
        for stage in stages {
            let timer = timers
                .iter()
                .find(|(name, _)| name == stage)
                .map(|(_, timer)| timer);
            breakdown.insert(
                (*stage).to_owned(),
                timer.map_or(0, |timer| timer.nanos()).into(),
            );
            breakdown.insert(
                format!("{stage}_count"),
                timer.map_or(0, |timer| timer.count.load(Relaxed)).into(),
            );
        }
        let nanos: u64 = timers.iter().map(|(_, timer)| timer.nanos()).sum();
        let mut json = json!({"type": self.kind, "description": self.description, "time_in_nanos": nanos, "breakdown": breakdown});
        let children = self.children_json(stages);
        if !children.is_empty() {
            json["children"] = children.into();
        }
        json
    }
}

/// The measurements of one query phase.
#[derive(Default)]
pub(super) struct Profile {
    /// The parents of the outermost queries and aggregations; `None` unless the search asks for a
    /// profile.
    pub(super) queries: Option<Arc<ProfileNode>>,
    pub(super) aggregations: Option<Arc<ProfileNode>>,
    pub(super) building: Timer,
    pub(super) aggregating: Timer,
    pub(super) collecting: Timer,
    pub(super) rescoring: Timer,
}

impl Profile {
    pub(super) fn new(source: &SearchSource) -> Self {
        Profile {
            queries: source.profile.then(Arc::default),
            aggregations: source.profile.then(Arc::default),
            ..Profile::default()
        }
    }

    pub(super) fn to_json(&self, source: &SearchSource) -> Option<Value> {
        let queries = self.queries.as_ref()?.children_json(&QUERY_STAGES);
        let mut stages = vec![match (source.size(), &source.collapse) {
            (0, _) => ("count", "search_count", self.collecting.nanos()),
            (_, Some(_)) => ("collapse", "search_top_hits", self.collecting.nanos()),
            (_, None) => ("top_docs", "search_top_hits", self.collecting.nanos()),
        }];
        if source.aggregations.is_some() {
            stages.push(("aggregate", "aggregation", self.aggregating.nanos()));
        }
        if !source.rescore.is_empty() {
            stages.push(("rescore", "search_top_hits", self.rescoring.nanos()));
        }
        let render = |(name, reason, nanos): &(&str, &str, u64)| json!({"name": name, "reason": reason, "time_in_nanos": nanos});
        let collector = match stages.as_slice() {
            [only] => render(only),
            _ => {
                let mut all = render(&(
                    "query_phase",
                    "search_multi",
                    stages.iter().map(|(_, _, nanos)| nanos).sum(),
                ));
                all["children"] = stages.iter().map(render).collect();
                all
            }
        };
        Some(json!({
            "searches": [{"query": queries, "rewrite_time": self.building.nanos(), "collector": [collector]}],
            "aggregations": self.aggregations.as_ref()?.children_json(&AGGREGATION_STAGES),
        }))
    }
}
