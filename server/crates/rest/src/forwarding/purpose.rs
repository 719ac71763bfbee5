//! Which requests are forwarded, and which indices they name.

use super::Origin;
use super::contexts::{self, MULTI_SEARCH};
use crate::framework::call::{OPEN_AND_CLOSED, index_parts};
use crate::framework::respond::Response;
use crate::{App, Call};
use serde::Deserialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::slice;
use tandem_action::monitor::tasks::TaskId;
use tandem_action::read::contexts::is_foreign;
use tandem_common::settings::split_list;
use tandem_common::{Error, Result};
use tandem_failover::forwarding::{Kind, Purpose};
use tandem_state::ClusterState;
use tandem_state::resolve::{IndexNames, IndicesOptions};

const ALIASES: &str = "indices:admin/aliases";
const RESIZE: &str = "indices:admin/resize";
const MULTI_TERM_VECTORS: &str = "indices:data/read/mtv";
const MULTI_GET: &str = "indices:data/read/mget";
const MULTI_SEARCH_TEMPLATE: &str = "indices:data/read/msearch/template";

/// The actions on one task, which runs in the cluster that has started it.
const ON_A_TASK: [&str; 3] = [
    "cluster:monitor/task/get",
    "cluster:admin/tasks/cancel",
    "cluster:admin/reindex/rethrottle",
];
/// Where a request about aliases names its indices.
const INDEX_KEYS: [&str; 2] = ["index", "indices"];

/// The actions that change a definition, which a standby takes from its leader.
const DEFINITIONS: [&str; 14] = [
    "indices:admin/index_template/put",
    "indices:admin/index_template/delete",
    "indices:admin/template/put",
    "indices:admin/template/delete",
    "cluster:admin/component_template/put",
    "cluster:admin/component_template/delete",
    "cluster:admin/ingest/pipeline/put",
    "cluster:admin/ingest/pipeline/delete",
    "cluster:admin/search/pipeline/put",
    "cluster:admin/search/pipeline/delete",
    "cluster:admin/script/put",
    "cluster:admin/script/delete",
    "cluster:admin/opendistro/ism/policy/write",
    "cluster:admin/opendistro/ism/policy/delete",
];

/// The actions on indices.
const ON_INDICES: [(&str, Kind); 25] = [
    ("indices:admin/create", Kind::Change),
    ("indices:admin/data_stream/create", Kind::Change),
    ("indices:admin/mapping/put", Kind::Change),
    ("indices:admin/settings/update", Kind::Change),
    (ALIASES, Kind::Change),
    ("indices:admin/rollover", Kind::Change),
    (RESIZE, Kind::Change),
    ("indices:admin/forcemerge", Kind::Change),
    ("indices:admin/open", Kind::Change),
    ("indices:admin/close", Kind::Change),
    ("indices:admin/block/add", Kind::Change),
    (
        "cluster:admin/opendistro/ism/managedindex/add",
        Kind::Change,
    ),
    (
        "cluster:admin/opendistro/ism/managedindex/change",
        Kind::Change,
    ),
    (
        "cluster:admin/opendistro/ism/managedindex/remove",
        Kind::Change,
    ),
    ("indices:admin/delete", Kind::Deletion),
    ("indices:admin/data_stream/delete", Kind::Deletion),
    ("indices:admin/refresh", Kind::Refresh),
    ("indices:admin/exists", Kind::Read),
    ("indices:data/read/get", Kind::Read),
    (MULTI_GET, Kind::Read),
    ("indices:data/read/search", Kind::Read),
    ("indices:data/read/search/template", Kind::Read),
    (MULTI_SEARCH, Kind::Read),
    (MULTI_SEARCH_TEMPLATE, Kind::Read),
    ("indices:data/read/point_in_time/create", Kind::Read),
];

/// The reads that are forwarded only under `refuse_stale_reads`.
const FURTHER_READS: [&str; 5] = [
    "indices:data/read/explain",
    "indices:data/read/field_caps",
    "indices:data/read/rank_eval",
    "indices:data/read/tv",
    MULTI_TERM_VECTORS,
];
/// The preferences that ask for this cluster's copy under that option.
const LOCAL_PREFERENCES: [&str; 4] = ["_local", "_only_local", "_only_nodes:", "_prefer_nodes:"];

fn kind_on_indices(action: &str) -> Option<Kind> {
    if FURTHER_READS.contains(&action) {
        return Some(Kind::Read);
    }
    ON_INDICES
        .iter()
        .find(|(known, _)| *known == action)
        .map(|(_, kind)| *kind)
}

/// Whether requests with this action are ever forwarded. A cluster runs no others for its peer.
pub(super) fn is_forwarded(action: &str) -> bool {
    DEFINITIONS.contains(&action)
        || kind_on_indices(action).is_some()
        || contexts::ACTIONS.contains(&action)
        || ON_A_TASK.contains(&action)
}

/// Refuses a change of a definition by a test user of a drill, before it can be forwarded.
pub(super) fn refuse_test_user(state: &ClusterState, call: &Call) -> Result<()> {
    if !DEFINITIONS.contains(&call.context.action.0) {
        return Ok(());
    }
    state.drills.refuse_test_user(&call.context.subject)
}

/// Returns what a request is about; `None` if it runs here in any case.
pub(super) fn of(app: &App, origin: &Origin, call: &Call) -> Option<Purpose> {
    let action = call.context.action.0;
    let ids = contexts::used_ids(call);
    if !ids.is_empty() {
        let state = app.services.cluster.state();
        return ids
            .iter()
            .all(|id| is_foreign(&state, id))
            .then_some(Purpose {
                kind: Kind::Context,
                indices: None,
            });
    }
    if ON_A_TASK.contains(&action) {
        let task = TaskId::parse(call.value("task_id")).ok()?;
        let is_own = app.services.cluster.state().nodes.contains_key(&task.node);
        return (!is_own).then_some(Purpose {
            kind: Kind::Context,
            indices: None,
        });
    }
    if is_of_drill(&app.services.cluster.state(), call) {
        return None;
    }
    if DEFINITIONS.contains(&action) {
        return Some(Purpose {
            kind: Kind::Change,
            indices: None,
        });
    }
    let kind = kind_on_indices(action)?;
    // A table is not JSON.
    let is_local = origin.uri.path().starts_with("/_cat/")
        || reads_local_copy(&app.services.cluster.state(), call);
    let expand_hidden = call
        .params
        .list("expand_wildcards")
        .iter()
        .any(|which| which == "hidden" || which == "all");
    (!is_local).then(|| Purpose {
        kind,
        indices: Some(expression(named_indices(call), expand_hidden)),
    })
}

/// Whether a request is answered from this cluster's copy, however stale that is.
fn reads_local_copy(state: &ClusterState, call: &Call) -> bool {
    let action = call.context.action.0;
    let preference = call.params.get("preference").unwrap_or_default();
    if !state.refuses_stale_reads() {
        return preference.starts_with('_') || FURTHER_READS.contains(&action);
    }
    let is_local = |preference: &str| {
        preference.split('|').any(|part| {
            LOCAL_PREFERENCES
                .iter()
                .any(|local| part.starts_with(local))
        })
    };
    if matches!(action, MULTI_SEARCH | MULTI_SEARCH_TEMPLATE) {
        return search_headers(&call.body)
            .all(|header| is_local(header["preference"].as_str().unwrap_or(preference)));
    }
    is_local(preference)
}

/// Whether a request names an index, an alias or a definition under the prefix of a drill. It is
/// then that of a test application.
fn is_of_drill(state: &ClusterState, call: &Call) -> bool {
    !state.drills.is_empty()
        && all_names(call)
            .iter()
            .any(|name| state.drilled_prefix(name).is_some())
}

/// On the leader: refuses a forwarded change under the prefix of a drill that runs here. The caller
/// may not know the prefix yet.
pub(super) fn refuse_change_of_branch(state: &ClusterState, call: &Call) -> Result<()> {
    let action = call.context.action.0;
    let is_change = DEFINITIONS.contains(&action)
        || matches!(kind_on_indices(action), Some(Kind::Change | Kind::Deletion));
    if !is_change || state.drills.is_empty() {
        return Ok(());
    }
    let Some(name) = all_names(call)
        .into_iter()
        .find(|name| state.drill_over(name).is_some())
    else {
        return Ok(());
    };
    let here = &state.cluster_name;
    Err(Error::illegal_argument(format!(
        "[{name}] is in the branch of a drill in cluster [{here}]; send the request there"
    )))
}

/// Returns the indices that a request names, and of a change also the aliases, definitions and
/// patterns.
fn all_names(call: &Call) -> Vec<String> {
    let action = call.context.action.0;
    let mut names = named_indices(call);
    if DEFINITIONS.contains(&action) || kind_on_indices(action) == Some(Kind::Change) {
        names.extend(
            ["name", "id", "new_index"]
                .into_iter()
                .flat_map(|key| split_list(call.value(key))),
        );
        let body = call.json().ok().flatten().unwrap_or_default();
        names.extend(names_in(&body, &["alias", "aliases", "index_patterns"]));
        names.extend(
            body["aliases"]
                .as_object()
                .into_iter()
                .flat_map(|aliases| aliases.keys().cloned()),
        );
    }
    names
}

fn expression(names: Vec<String>, expand_hidden: bool) -> IndexNames {
    IndexNames {
        names,
        options: IndicesOptions {
            ignore_unavailable: true,
            expand_hidden,
            ..OPEN_AND_CLOSED
        },
    }
}

fn named_indices(call: &Call) -> Vec<String> {
    let action = call.context.action.0;
    let mut names = index_parts(
        call.value(if action.starts_with("indices:admin/data_stream/") {
            "name"
        } else {
            "index"
        }),
    );
    names.extend(call.params.list("index"));
    match action {
        ALIASES => names.extend(names_in(
            &call.json().ok().flatten().unwrap_or_default(),
            &INDEX_KEYS,
        )),
        RESIZE => names.push(call.value("target").to_owned()),
        MULTI_GET | MULTI_TERM_VECTORS => names.extend(indices_of_gets(&call.body)),
        MULTI_SEARCH | MULTI_SEARCH_TEMPLATE => {
            let default = if names.is_empty() { "*" } else { "" };
            names.extend(indices_of_searches(&call.body, default));
        }
        _ => return names,
    }
    // An exclusion holds only for its own item.
    names.retain(|name| !name.starts_with('-'));
    names.sort_unstable();
    names.dedup();
    names
}

/// Returns the indices that the body of `_mget` names.
fn indices_of_gets(body: &[u8]) -> Vec<String> {
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    each(&body["docs"])
        .iter()
        .filter_map(|doc| doc["_index"].as_str())
        .map(str::to_owned)
        .collect()
}

/// Returns the indices that the header lines of `_msearch` name, and those of `default` for a
/// header that names none.
fn indices_of_searches(body: &[u8], default: &str) -> Vec<String> {
    let of_header = |header: Value| {
        let names: Vec<String> = names_of(&header, &["index", "indices"]).collect();
        if names.is_empty() {
            split_list(default)
        } else {
            names
        }
    };
    search_headers(body).flat_map(of_header).collect()
}

fn search_headers(body: &[u8]) -> impl Iterator<Item = Value> {
    let lines = body
        .strip_prefix(b"\n")
        .unwrap_or(body)
        .trim_ascii_end()
        .split(|byte| *byte == b'\n');
    lines
        .step_by(2)
        .map(|line| serde_json::from_slice(line).unwrap_or_default())
}

/// Returns the names that a body has under these keys, itself or in its actions on aliases.
fn names_in(body: &Value, keys: &[&str]) -> Vec<String> {
    let actions = each(&body["actions"])
        .iter()
        .filter_map(Value::as_object)
        .flat_map(|action| action.values());
    actions
        .chain([body])
        .flat_map(|holder| names_of(holder, keys))
        .collect()
}

fn names_of(holder: &Value, keys: &[&str]) -> impl Iterator<Item = String> {
    keys.iter()
        .map(|key| &holder[*key])
        .flat_map(each)
        .filter_map(Value::as_str)
        .flat_map(split_list)
}

fn each(value: &Value) -> &[Value] {
    value
        .as_array()
        .map_or(slice::from_ref(value), Vec::as_slice)
}

/// A write with the parameter `refresh`. It has the indices of its path.
pub(super) struct Refreshed(Vec<String>);

/// The response to a write, or an item of it.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Written {
    #[serde(rename = "_index")]
    index: Option<String>,
    items: Vec<BTreeMap<String, Written>>,
}

impl Refreshed {
    pub(super) fn of(call: &Call) -> Option<Self> {
        let refreshes = call
            .params
            .get("refresh")
            .is_some_and(|policy| policy != "false");
        (refreshes && call.context.action.0.starts_with("indices:data/write/"))
            .then(|| Self(index_parts(call.value("index"))))
    }

    /// Returns the refresh that the write amounts to. Its response knows best which indices it has
    /// reached.
    pub(super) fn purpose(self, response: &Response) -> Purpose {
        let written: Written = response
            .json_bytes()
            .and_then(|json| serde_json::from_slice(json).ok())
            .unwrap_or_default();
        let of_items = written
            .items
            .into_iter()
            .flat_map(BTreeMap::into_values)
            .filter_map(|item| item.index);
        let names: BTreeSet<String> = of_items.chain(written.index).collect();
        let names = if names.is_empty() {
            self.0
        } else {
            names.into_iter().collect()
        };
        Purpose {
            kind: Kind::Refresh,
            indices: Some(expression(names, true)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn every_forwarded_action_has_a_route() {
        let known: BTreeSet<&str> = crate::routes().iter().map(|route| route.action.0).collect();
        for action in DEFINITIONS
            .into_iter()
            .chain(ON_INDICES.map(|(action, _)| action))
            .chain(contexts::ACTIONS)
            .chain(ON_A_TASK)
        {
            assert!(known.contains(action), "{action}");
        }
    }

    #[test]
    fn the_indices_of_every_search_count() {
        for (body, expected) in [
            (
                "{\"index\":\"a,b\"}\n{\"index\":\"no\"}\n{\"indices\":[\"c\"]}\n{}\n",
                "a b c",
            ),
            ("\n{\"index\":\"a\"}\n{}\n\n{}\n", "a *"),
            ("7\n{}\n", "*"),
        ] {
            assert_eq!(
                indices_of_searches(body.as_bytes(), "*").join(" "),
                expected,
                "{body}"
            );
        }
    }

    #[test]
    fn the_indices_of_every_alias_action_count() {
        for (body, expected) in [
            (
                json!({"actions": [{"add": {"index": "a", "alias": "x"}}, {"remove": {"indices": ["b", "c,d"], "alias": "x"}}]}),
                "a b c d",
            ),
            (json!({"actions": {"remove_index": {"index": "a*"}}}), "a*"),
            (json!({"index": "a", "alias": "x"}), "a"),
            (json!({"actions": [7, {"add": []}]}), ""),
        ] {
            assert_eq!(names_in(&body, &INDEX_KEYS).join(" "), expected, "{body}");
        }
    }
}
