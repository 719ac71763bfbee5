//! `_plugins/_ism/explain`.

use super::listing::{self, Listing, SortField};
use super::managed::{INDEX, LENIENT, body_with, check_keys, text, with_index};
use super::paths;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_common::settings::catalogue::{ISM_POLICY_ID, OLD_ISM_POLICY_ID};
use tandem_common::{Action, Error, Result};
use tandem_node::lifecycle::managed::{self, Explained};
use tandem_state::lifecycle::Progress;
use tandem_state::resolve::IndicesOptions;

const SORT_FIELDS: &[SortField<Explained>] = &[
    ("managed_index.index", |entry| entry.index.name.clone()),
    ("managed_index.name", |entry| entry.index.name.clone()),
    ("managed_index.policy_id", |entry| {
        entry
            .managed
            .as_ref()
            .map(|managed| managed.policy.id.clone())
            .unwrap_or_default()
    }),
];

pub(super) fn routes() -> Vec<Route> {
    const METHODS: &[Method] = &[Method::GET, Method::POST];
    let action = Action("cluster:admin/opendistro/ism/managedindex/explain");
    let paths = paths!("/explain")
        .into_iter()
        .chain(paths!("/explain/{index}"));
    paths
        .map(|path| {
            Route::new(
                METHODS,
                path,
                action,
                &[INDEX, listing::PARAMS, &["show_policy", "validate_action"]],
                explain,
            )
        })
        .collect()
}

async fn explain(app: App, call: Call) -> Result<Response> {
    let call = with_index(call);
    let listing = Listing::of(&call)?;
    let filter = Filter::of(&call)?;
    let lists_all = call.value("index").is_empty();
    let shows_policy = call.params.bool("show_policy", false)?;
    let names = call.indices(IndicesOptions {
        expand_hidden: lists_all,
        ..LENIENT
    })?;
    let mut found = managed::explain(&app.services, &call.context, &names)?;
    found.retain(|entry| {
        listing.matches(&entry.index.name)
            && (entry.managed.is_some() || !lists_all)
            && filter.holds(entry)
    });
    let total = found.iter().filter(|entry| entry.managed.is_some()).count();
    // Named indices are not paged unless the request asks for it.
    if lists_all
        || listing::PARAMS
            .iter()
            .any(|name| call.params.get(name).is_some())
    {
        found = listing.page(found, SORT_FIELDS)?;
    }
    let mut body = Map::new();
    for entry in &found {
        let mut rendered = render(entry);
        if shows_policy && let Some(managed) = &entry.managed {
            rendered["policy"] = managed.policy.definition.clone();
        }
        body.insert(entry.index.name.clone(), rendered);
    }
    body.insert("total_managed_indices".into(), total.into());
    Response::ok(&body)
}

/// The `filter` of the body.
struct Filter {
    policy_id: Option<String>,
    state: Option<String>,
    action_type: Option<String>,
    failed: Option<bool>,
}

impl Filter {
    fn of(call: &Call) -> Result<Self> {
        let filter = &body_with(call, "Explain", &["filter"])?["filter"];
        check_keys(
            filter,
            "ExplainFilter",
            &["policy_id", "state", "action_type", "failed"],
        )?;
        if !(filter["failed"].is_null() || filter["failed"].is_boolean()) {
            return Err(Error::illegal_argument("[failed] must be a boolean"));
        }
        let [policy_id, state, action_type] =
            ["policy_id", "state", "action_type"].map(|key| text(filter, key));
        Ok(Self {
            policy_id: policy_id?,
            state: state?,
            action_type: action_type?,
            failed: filter["failed"].as_bool(),
        })
    }

    fn holds(&self, entry: &Explained) -> bool {
        let managed = entry.managed.as_ref();
        let progress = managed.map(|managed| &managed.progress);
        let equals = |wanted: &Option<String>, found: Option<&String>| {
            wanted.is_none() || wanted.as_ref() == found
        };
        equals(&self.policy_id, managed.map(|managed| &managed.policy.id))
            && equals(
                &self.state,
                progress.and_then(|progress| Some(&progress.state.as_ref()?.0)),
            )
            && equals(
                &self.action_type,
                progress.and_then(|progress| Some(&progress.action.as_ref()?.name)),
            )
            && (self.failed.is_none() || self.failed == progress.map(Progress::has_failed))
    }
}

fn render(
    Explained {
        index,
        managed,
        is_outdated,
        matching_policy,
    }: &Explained,
) -> Value {
    let id = managed.as_ref().map(|managed| &managed.policy.id);
    let mut body = json!({ISM_POLICY_ID.key: id, OLD_ISM_POLICY_ID.key: id});
    if let Some(managed) = managed {
        (body["index"], body["index_uuid"], body["policy_id"]) =
            (json!(index.name), json!(index.uuid), json!(id));
        (body["policy_seq_no"], body["policy_primary_term"]) =
            (json!(managed.policy.seq_no), json!(1));
        body["index_creation_date"] = json!(index.creation_date);
        render_progress(&managed.progress, &mut body);
    }
    body["enabled"] = json!(
        managed
            .as_ref()
            .map(|managed| !managed.progress.completed && !managed.progress.has_failed())
    );
    if *is_outdated {
        body["tandem"]["policy_outdated"] = json!(true);
    }
    if let Some(change) = managed.as_ref().and_then(|managed| managed.change.as_ref()) {
        body["tandem"]["changing_to"] = json!(change.policy.id);
    }
    if let Some(policy) = matching_policy {
        body["tandem"]["matching_policy"] = json!(policy);
    }
    body
}

fn render_progress(progress: &Progress, body: &mut Value) {
    if let Some(rolled_over) = progress.rolled_over {
        body["rolled_over"] = json!(rolled_over);
    }
    if let Some(name) = &progress.rolled_over_index_name {
        body["rolled_over_index_name"] = json!(name);
    }
    if let Some((name, start_time)) = &progress.state {
        body["state"] = json!({"name": name, "start_time": start_time});
    }
    if progress.completed {
        body["policy_completed"] = json!(true);
        return;
    }
    if let Some((action, step)) = progress.action.as_ref().zip(progress.step.as_ref()) {
        body["action"] = json!({
            "name": action.name,
            "start_time": action.start_time,
            "index": action.position.map_or(json!(-1), Value::from),
            "failed": action.failed,
            "consumed_retries": action.consumed_retries,
            "last_retry_time": action.last_retry_time,
        });
        if let Some(name) = &action.snapshot_name {
            body["action"]["action_properties"] = json!({"snapshot_name": name});
        }
        body["step"] = json!(step);
    }
    if progress.state.is_some() {
        // In OpenSearch `retry_info` describes loading the policy, which cannot fail here.
        body["retry_info"] = json!({"failed": false, "consumed_retries": 0});
        body["info"] = progress.info.clone();
    }
}
