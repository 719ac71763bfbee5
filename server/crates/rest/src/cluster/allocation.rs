//! Shard allocation: `_cluster/allocation/explain`, `_cluster/reroute`.

use super::cluster_state::view_json;
use super::reroute_body;
use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use tandem_action::admin::reroute::{self, RerouteRequest};
use tandem_action::monitor::allocation_explain::{self, ExplainRequest};
use tandem_action::monitor::cluster_state;
use tandem_action::monitor::node_stats::Disk;
use tandem_action::monitor::nodes::NodeDescription;
use tandem_common::units::iso_time;
use tandem_common::{Action, Result};
use tandem_state::DiscoveryNode;
use tandem_state::allocation::deciders::Decision;
use tandem_state::allocation::explain::{Explanation, NodeDecision, Outlook};
use tandem_state::command::RerouteExplanation;

const EXPLAIN: &[&[&str]] = &[&["include_yes_decisions", "include_disk_info"]];
const REROUTE: &[&[&str]] = &[
    CLUSTER_MANAGER,
    &["dry_run", "explain", "retry_failed", "metric"],
];

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let explain_action = Action("cluster:monitor/allocation/explain");
    vec![
        Route::new(
            &[Method::GET, Method::POST],
            "/_cluster/allocation/explain",
            explain_action,
            EXPLAIN,
            explain,
        ),
        Route::new(
            &[Method::POST],
            "/_cluster/reroute",
            Action("cluster:admin/reroute"),
            REROUTE,
            reroute,
        ),
    ]
}

async fn explain(app: App, call: Call) -> Result<Response> {
    let request = ExplainRequest {
        meant: if call.body.is_empty() {
            None
        } else {
            reroute_body::meant(&call.body)?
        },
        include_yes_decisions: call.params.bool("include_yes_decisions", false)?,
        include_disk_info: call.params.bool("include_disk_info", false)?,
    };
    let found = allocation_explain::execute(&app.services, &call.context, request).await?;
    Response::ok(&explanation_json(
        &found.explanation,
        found.disks.as_deref(),
    ))
}

fn explanation_json(found: &Explanation, disks: Option<&[(NodeDescription, Disk)]>) -> Value {
    let mut body = json!({"index": found.index, "shard": found.shard, "primary": found.primary, "current_state": found.state});
    if let Some(why) = &found.unassigned {
        let mut info = json!({"reason": why.reason.as_str(), "at": iso_time(why.at_millis)});
        if why.failed_attempts > 0 {
            info["failed_allocation_attempts"] = why.failed_attempts.into();
        }
        if !why.details.is_empty() {
            info["details"] = why.details.as_str().into();
        }
        info["last_allocation_status"] = why.last_attempt.as_decision().into();
        body["unassigned_info"] = info;
    }
    if let Some((node, rank)) = &found.current {
        let mut current =
            json!({"id": node.id, "name": node.name, "transport_address": node.transport_address});
        if !node.attributes.is_empty() {
            current["attributes"] = json!(node.attributes);
        }
        if *rank > 0 {
            current["weight_ranking"] = (*rank).into();
        }
        body["current_node"] = current;
    }
    if let Some(disks) = disks {
        body["cluster_info"] = cluster_info_json(disks);
    }
    match &found.outlook {
        Outlook::Settling { sentence } => body["explanation"] = sentence.as_str().into(),
        Outlook::Unassigned {
            can_allocate,
            sentence,
            delay,
            nodes,
        } => {
            body["can_allocate"] = (*can_allocate).into();
            body["allocate_explanation"] = sentence.as_str().into();
            if let Some((configured, remaining)) = delay {
                body["configured_delay_in_millis"] = (*configured).into();
                body["remaining_delay_in_millis"] = (*remaining).into();
            }
            body["node_allocation_decisions"] = nodes_json(nodes);
        }
        Outlook::Remains {
            can_rebalance_cluster,
            cluster_decisions,
            can_rebalance,
            sentence,
            nodes,
        } => {
            body["can_remain_on_current_node"] = "yes".into();
            body["can_rebalance_cluster"] = can_rebalance_cluster.as_str().to_lowercase().into();
            if !cluster_decisions.is_empty() {
                body["can_rebalance_cluster_decisions"] = decisions_json(cluster_decisions);
            }
            body["can_rebalance_to_other_node"] = (*can_rebalance).into();
            body["rebalance_explanation"] = (*sentence).into();
            body["node_allocation_decisions"] = nodes_json(nodes);
        }
        Outlook::HasToMove {
            remain_decisions,
            can_move,
            sentence,
            nodes,
        } => {
            body["can_remain_on_current_node"] = "no".into();
            body["can_remain_decisions"] = decisions_json(remain_decisions);
            body["can_move_to_other_node"] = (*can_move).into();
            body["move_explanation"] = (*sentence).into();
            body["node_allocation_decisions"] = nodes_json(nodes);
        }
    }
    // The list is omitted if there are no other nodes.
    if body["node_allocation_decisions"]
        .as_array()
        .is_some_and(Vec::is_empty)
        && let Value::Object(fields) = &mut body
    {
        fields.shift_remove("node_allocation_decisions");
    }
    body
}

fn nodes_json(nodes: &[NodeDecision]) -> Value {
    nodes.iter().map(node_decision_json).collect()
}

fn node_decision_json(decision: &NodeDecision) -> Value {
    let node: &DiscoveryNode = &decision.node;
    let mut body = json!({"node_id": node.id, "node_name": node.name, "transport_address": node.transport_address});
    if !node.attributes.is_empty() {
        body["node_attributes"] = json!(node.attributes);
    }
    body["node_decision"] = decision.decision.into();
    match decision.has_data {
        Some(true) => body["store"] = json!({"in_sync": true}),
        Some(false) => body["store"] = json!({"found": false}),
        None => body["weight_ranking"] = decision.rank.into(),
    }
    if !decision.deciders.is_empty() {
        body["deciders"] = decisions_json(&decision.deciders);
    }
    body
}

fn decisions_json(decisions: &[Decision]) -> Value {
    let one = |decision: &Decision| json!({"decider": decision.decider, "decision": decision.verdict.as_str(), "explanation": decision.explanation});
    decisions.iter().map(one).collect()
}

fn cluster_info_json(disks: &[(NodeDescription, Disk)]) -> Value {
    let percent = |part: u64, whole: u64| {
        if whole == 0 {
            0.0
        } else {
            (part as f64 * 1000.0 / whole as f64).round() / 10.0
        }
    };
    let nodes: Map<String, Value> = disks
        .iter()
        .map(|(node, disk)| {
            let used = disk.total.saturating_sub(disk.available);
            let shown = json!({
                "path": disk.path, "total_bytes": disk.total, "used_bytes": used, "free_bytes": disk.available,
                "free_disk_percent": percent(disk.available, disk.total), "used_disk_percent": percent(used, disk.total),
            });
            (node.id.to_string(), json!({"node_name": node.name, "least_available": shown, "most_available": shown}))
        })
        .collect();
    json!({"nodes": nodes, "shard_sizes": {}, "shard_paths": {}, "reserved_sizes": []})
}

async fn reroute(app: App, call: Call) -> Result<Response> {
    let explain = call.params.bool("explain", false)?;
    let request = RerouteRequest {
        commands: if call.body.is_empty() {
            Vec::new()
        } else {
            reroute_body::commands(&call.body)?
        },
        dry_run: call.params.bool("dry_run", false)?,
        explain,
        retry_failed: call.params.bool("retry_failed", false)?,
    };
    let done = reroute::execute(&app.services, &call.context, request).await?;
    let metrics = call.params.list("metric");
    let all = metrics.iter().any(|metric| metric == "_all");
    // The metadata is left out unless it is asked for: it may be long.
    let wanted = |metric: &str| match metrics.is_empty() {
        true => metric != "metadata",
        false => all || metrics.iter().any(|named| named == metric),
    };
    let mut state = view_json(
        &cluster_state::whole(&app.services, &call.context, Arc::clone(&done.state)),
        &wanted,
        false,
    );
    if let Value::Object(fields) = &mut state {
        fields.shift_remove("cluster_name");
    }
    let mut body = json!({"acknowledged": true, "state": state});
    if explain {
        let one = |explanation: &RerouteExplanation| {
            let command = explanation.command;
            let parameters = &explanation.parameters;
            json!({"command": command, "parameters": parameters, "decisions": decisions_json(&explanation.decisions)})
        };
        body["explanations"] = done.explanations.iter().map(one).collect();
    }
    Response::ok(&body)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_state::allocation::deciders::Verdict;
    use tandem_state::{Unassigned, UnassignedReason};

    #[test]
    fn an_explanation_has_opensearchs_fields() {
        let why = Unassigned::new(UnassignedReason::IndexCreated, 0);
        let outlook = Outlook::Unassigned {
            can_allocate: "no",
            sentence: "s".into(),
            delay: Some((60, 10)),
            nodes: Vec::new(),
        };
        let found = Explanation {
            index: "i".into(),
            shard: 1,
            primary: false,
            state: "unassigned",
            unassigned: Some(why),
            current: None,
            outlook,
        };
        assert_eq!(
            explanation_json(&found, None),
            json!({
                "index": "i", "shard": 1, "primary": false, "current_state": "unassigned",
                "unassigned_info": {"reason": "INDEX_CREATED", "at": "1970-01-01T00:00:00.000Z", "last_allocation_status": "no_attempt"},
                "can_allocate": "no", "allocate_explanation": "s", "configured_delay_in_millis": 60, "remaining_delay_in_millis": 10,
            })
        );
        let decision = Decision {
            decider: "enable",
            verdict: Verdict::Throttle,
            explanation: "e".into(),
        };
        assert_eq!(
            decisions_json(&[decision]),
            json!([{"decider": "enable", "decision": "THROTTLE", "explanation": "e"}])
        );
    }
}
