//! `_cat/thread_pool`: OpenSearch's thread pools, which clients expect to find.

use super::{App, Call, Cell, Column, TABLE, Table, number, on_demand, text, wants_help};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::nodes::ephemeral_id;
use crate::monitor::thread_pools::{POOLS, Pool, Use};
use http::Method;
use tandem_action::monitor::node_stats::{self, NodeStats};
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_common::pattern::matches;
use tandem_common::settings::split_list;
use tandem_common::{Action, Result};

const COLUMNS: &[Column] = &[
    text("node_name", &["nn"], "node name"),
    on_demand(text("node_id", &["id"], "persistent node id")),
    on_demand(text("ephemeral_node_id", &["eid"], "ephemeral node id")),
    on_demand(number("pid", &["p"], "process id")),
    on_demand(text("host", &["h"], "host name")),
    on_demand(text("ip", &["i"], "ip address")),
    on_demand(text("port", &["po"], "bound transport port")),
    text("name", &["n"], "thread pool name"),
    on_demand(text("type", &["t"], "thread pool type")),
    number("active", &["a"], "number of active threads"),
    on_demand(number("pool_size", &["psz"], "number of threads")),
    number("queue", &["q"], "number of tasks currently in queue"),
    on_demand(number(
        "queue_size",
        &["qs"],
        "maximum number of tasks permitted in queue",
    )),
    number("rejected", &["r"], "number of rejected tasks"),
    on_demand(number(
        "largest",
        &["l"],
        "highest number of seen active threads",
    )),
    on_demand(number("completed", &["c"], "number of completed tasks")),
    on_demand(number(
        "total_wait_time",
        &["twt"],
        "total time tasks spent waiting in thread_pool queue",
    )),
    on_demand(number(
        "core",
        &["cr"],
        "core number of threads in a scaling thread pool",
    )),
    on_demand(number(
        "max",
        &["mx"],
        "maximum number of threads in a scaling thread pool",
    )),
    on_demand(number(
        "size",
        &["sz"],
        "number of threads in a fixed thread pool",
    )),
    on_demand(text("keep_alive", &["ka"], "thread keep alive time")),
];

/// The routes of this table.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/nodes/stats");
    ["/_cat/thread_pool", "/_cat/thread_pool/{patterns}"]
        .into_iter()
        .map(|path| {
            Route::new(
                &[Method::GET],
                path,
                action,
                &[TABLE, &["thread_pool_patterns"]],
                table,
            )
        })
        .collect()
}

async fn table(app: App, call: Call) -> Result<Response> {
    if wants_help(&call)? {
        return Ok(Table::help(COLUMNS));
    }
    let mut patterns = split_list(call.value("patterns"));
    patterns.extend(call.params.list("thread_pool_patterns"));
    let wanted = |pool: &&Pool| {
        patterns.is_empty() || patterns.iter().any(|pattern| matches(pattern, pool.name))
    };
    let mut rows = Vec::new();
    for (node, stats) in node_stats::execute(&app.services, &call.context, "").await? {
        let stats = stats.unwrap_or_default();
        rows.extend(
            POOLS
                .iter()
                .filter(wanted)
                .map(|pool| row(&node, &stats, pool)),
        );
    }
    Table::new(COLUMNS, rows).answer(&call, &[])
}

fn row(node: &NodeDescription, stats: &NodeStats, pool: &Pool) -> Vec<Cell> {
    let host = host_of(&node.transport_address);
    let used = Use::of(pool, stats);
    let count = |number: u64| Cell::Number(i64::try_from(number).unwrap_or(i64::MAX));
    let size = |shown: bool, number: u64| if shown { count(number) } else { Cell::None };
    vec![
        node.name.as_str().into(),
        node.id.as_str().into(),
        Cell::Text(ephemeral_id(node.session)),
        Cell::Number(i64::from(stats.process_id)),
        Cell::Text(host.clone()),
        Cell::Text(host),
        node.transport_address
            .rsplit_once(':')
            .map(|(_, port)| port)
            .into(),
        pool.name.into(),
        pool.kind.into(),
        count(used.active),
        count(used.threads),
        count(used.queue),
        Cell::Number(used.queue_size),
        count(used.rejected),
        count(used.threads),
        count(used.completed),
        if pool.counts_waiting {
            "0s".into()
        } else {
            "-1".into()
        },
        size(!pool.has_size(), 1),
        size(!pool.has_size(), stats.processors.into()),
        size(pool.has_size(), used.threads),
        if pool.has_size() {
            Cell::None
        } else {
            "5m".into()
        },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cat::some_node;

    #[test]
    fn every_pool_has_a_value_for_each_column() {
        let node = some_node();
        for pool in &POOLS {
            assert_eq!(row(&node, &NodeStats::default(), pool).len(), COLUMNS.len());
        }
    }
}
