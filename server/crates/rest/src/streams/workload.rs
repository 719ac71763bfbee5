//! Workload management: `_wlm/workload_group` and the statistics of the groups.
//!
//! Every search runs in the default group. Resources are not measured per group, and group limits
//! never reject or cancel a search.

use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::nodes::header_json;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::admin::workload;
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_action::monitor::nodes;
use tandem_common::escape::escaped;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result};
use tandem_state::workload::WorkloadGroup;

const DEFAULT_GROUP: &str = "DEFAULT_WORKLOAD_GROUP";
const PUT_OR_POST: &[Method] = &[Method::PUT, Method::POST];

/// The default and the largest page of `_list/wlm_stats`.
const PAGE_DEFAULT: usize = 10;
const PAGE_MAX: usize = 100;

const COLUMNS: [&str; 7] = [
    "NODE_ID",
    "WORKLOAD_GROUP_ID",
    "TOTAL_COMPLETIONS",
    "TOTAL_REJECTIONS",
    "TOTAL_CANCELLATIONS",
    "CPU_USAGE",
    "MEMORY_USAGE",
];

pub(super) fn routes() -> Vec<Route> {
    let all = "/_wlm/workload_group";
    let one = "/_wlm/workload_group/{name}";
    let get_action = Action("cluster:admin/opensearch/wlm/workload_group/_get");
    let stats_action = Action("cluster:monitor/wlm/stats");
    let mut routes = vec![
        Route::new(
            PUT_OR_POST,
            all,
            Action("cluster:admin/opensearch/wlm/workload_group/_create"),
            &[CLUSTER_MANAGER],
            create,
        ),
        Route::new(
            PUT_OR_POST,
            one,
            Action("cluster:admin/opensearch/wlm/workload_group/_update"),
            &[CLUSTER_MANAGER],
            update,
        ),
        Route::new(
            &[Method::DELETE],
            one,
            Action("cluster:admin/opensearch/wlm/workload_group/_delete"),
            &[CLUSTER_MANAGER],
            delete,
        ),
        Route::new(&[Method::GET], all, get_action, &[], get),
        Route::new(&[Method::GET], one, get_action, &[], get),
    ];
    for path in [
        "/_wlm/stats",
        "/_wlm/stats/{groups}",
        "/_wlm/{nodes}/stats",
        "/_wlm/{nodes}/stats/{groups}",
    ] {
        routes.push(Route::new(
            &[Method::GET],
            path,
            stats_action,
            &[],
            statistics,
        ));
    }
    let listed = [
        "/_list/wlm_stats",
        "/_list/wlm_stats/stats/{groups}",
        "/_list/wlm_stats/{nodes}/stats",
    ];
    for path in listed
        .into_iter()
        .chain(["/_list/wlm_stats/{nodes}/stats/{groups}"])
    {
        routes.push(Route::new(
            &[Method::GET],
            path,
            stats_action,
            &[&["v", "size", "next_token", "sort", "order"]],
            list,
        ));
    }
    routes
}

fn group_json(name: &str, group: &WorkloadGroup) -> Value {
    let WorkloadGroup {
        id,
        resiliency_mode,
        resource_limits,
        updated_at,
    } = group;
    json!({"_id": id, "name": name, "resiliency_mode": resiliency_mode, "resource_limits": resource_limits, "updated_at": updated_at})
}

async fn create(app: App, call: Call) -> Result<Response> {
    let (name, group) =
        workload::create(&app.services, &call.context, &call.required_json()?).await?;
    Response::ok(&group_json(&name, &group))
}

async fn update(app: App, call: Call) -> Result<Response> {
    let group = workload::update(
        &app.services,
        &call.context,
        call.value("name"),
        &call.required_json()?,
    )
    .await?;
    Response::ok(&group_json(call.value("name"), &group))
}

async fn delete(app: App, call: Call) -> Result<Response> {
    workload::delete(&app.services, &call.context, call.value("name")).await?;
    Response::acknowledged(true)
}

async fn get(app: App, call: Call) -> Result<Response> {
    let groups = workload::get(&app.services, call.value("name"))?;
    Response::ok(
        &json!({"workload_groups": groups.iter().map(|(name, group)| group_json(name, group)).collect::<Vec<_>>()}),
    )
}

/// Returns the ids of the groups that a request asks for.
fn group_ids(app: &App, call: &Call) -> Result<Vec<String>> {
    let mut known: Vec<String> = workload::get(&app.services, "")?
        .values()
        .map(|group| group.id.clone())
        .collect();
    known.push(DEFAULT_GROUP.to_owned());
    let asked = split_list(call.value("groups"));
    if asked.is_empty() || asked.iter().any(|id| id == "_all") {
        return Ok(known);
    }
    match asked.iter().find(|id| !known.contains(id)) {
        Some(id) => Err(Error::ResourceNotFound {
            reason: format!("WorkloadGroup with id {id} does not exist"),
        }),
        None => Ok(asked),
    }
}

fn completions(group: &str, stats: &NodeStats) -> u64 {
    if group == DEFAULT_GROUP {
        stats.requests.searches
    } else {
        0
    }
}

async fn statistics(app: App, call: Call) -> Result<Response> {
    let mut responses =
        node_stats::execute(&app.services, &call.context, call.value("nodes")).await?;
    // As in OpenSearch, an unknown group is a failure of every node.
    let groups = group_ids(&app, &call).unwrap_or_else(|error| {
        responses
            .iter_mut()
            .for_each(|(_, stats)| *stats = Err(error.clone()));
        Vec::new()
    });
    let mut body = json!({"_nodes": header_json(&responses), "cluster_name": nodes::main(&app.services.cluster).cluster_name});
    let resource = json!({"current_usage": 0.0, "cancellations": 0, "rejections": 0});
    for (node, stats) in &responses {
        let Ok(stats) = stats else { continue };
        let shown = |group: &String| {
            let totals = json!({
                "total_completions": completions(group, stats), "total_rejections": 0, "total_cancellations": 0,
                "cpu": resource, "memory": resource,
            });
            (group.clone(), totals)
        };
        body[node.id.as_str()] =
            json!({"workload_groups": groups.iter().map(shown).collect::<Map<_, _>>()});
    }
    Response::ok(&body)
}

async fn list(app: App, call: Call) -> Result<Response> {
    let size = call
        .params
        .int("size")?
        .map_or(Some(PAGE_DEFAULT), |size| usize::try_from(size).ok());
    let size = size.filter(|size| (1..=PAGE_MAX).contains(size));
    let size = size.ok_or_else(|| {
        Error::parse(format!(
            "Invalid value for 'size'. Allowed range: 1 to {PAGE_MAX}"
        ))
    })?;
    let by_group = is_second(&call, "sort", ["node_id", "workload_group"])?;
    let descending = is_second(&call, "order", ["asc", "desc"])?;
    // As in OpenSearch, an unknown group leaves the list empty.
    let groups = group_ids(&app, &call).unwrap_or_default();
    let mut rows: Vec<[String; 7]> = Vec::new();
    for (node, stats) in
        node_stats::execute(&app.services, &call.context, call.value("nodes")).await?
    {
        let Ok(stats) = stats else { continue };
        for group in &groups {
            let searches = completions(group, &stats).to_string();
            rows.push(
                [
                    node.id.as_str(),
                    group.as_str(),
                    searches.as_str(),
                    "0",
                    "0",
                    "0.0",
                    "0.0",
                ]
                .map(str::to_owned),
            );
        }
    }
    let column = usize::from(by_group);
    rows.sort_by(|one, other| (&one[column], one).cmp(&(&other[column], other)));
    if descending {
        rows.reverse();
    }
    // A token holds a position and the row count, so it becomes invalid when a node or a group is
    // added or removed.
    let total = format!("-of-{}", rows.len());
    let position = |token: &str| token.strip_suffix(total.as_str())?.parse::<usize>().ok();
    let Some(first) = call.params.text("next_token").map_or(Some(0), position) else {
        let error = "Pagination state has changed (e.g., new workload groups added or removed). Please restart pagination from the \
                     beginning by omitting the 'next_token' parameter.";
        return Response::json(
            400,
            &json!({"error": error, "details": "Invalid pagination token format"}),
        );
    };
    let next = first.saturating_add(size);
    let footer = if next < rows.len() {
        format!("next_token {next}{total}")
    } else {
        "No more pages available".to_owned()
    };
    let footer = [footer.as_str(), "-", "-", "-", "-", "-", "-"].map(str::to_owned);
    let mut lines: Vec<[String; 7]> = rows
        .into_iter()
        .skip(first)
        .take(size)
        .chain([footer])
        .collect();
    if call
        .params
        .text("format")
        .is_some_and(|format| format != "text")
    {
        let keyed = |cells: [String; 7]| COLUMNS.into_iter().zip(cells).collect::<Value>();
        return Response::ok(&lines.into_iter().map(keyed).collect::<Value>());
    }
    if call.params.bool("v", false)? {
        lines.insert(0, COLUMNS.map(str::to_owned));
    }
    Ok(Response::text(table(&lines)))
}

/// For a parameter with two allowed values, returns whether it has the second. The first is the
/// default.
fn is_second(call: &Call, name: &str, [first, second]: [&str; 2]) -> Result<bool> {
    match call.params.text(name) {
        Some(value) if value.eq_ignore_ascii_case(second) => Ok(true),
        Some(value) if !value.eq_ignore_ascii_case(first) => Err(Error::parse(format!(
            "Invalid value for '{name}'. Allowed: '{first}', '{second}'"
        ))),
        _ => Ok(false),
    }
}

/// Aligns the cells in columns with bars between them.
fn table(lines: &[[String; 7]]) -> String {
    let widths: [usize; 7] = std::array::from_fn(|column| {
        lines
            .iter()
            .map(|cells| cells[column].len())
            .max()
            .unwrap_or(0)
    });
    let mut text = String::new();
    for cells in lines {
        let padded: Vec<String> = cells
            .iter()
            .zip(widths)
            .map(|(cell, width)| format!("{:width$}", escaped(cell, &[])))
            .collect();
        text.push_str(padded.join(" | ").trim_end());
        text.push('\n');
    }
    text
}
