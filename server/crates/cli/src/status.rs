//! `tandem status`: a cluster on one screen.

use super::answer::{entries, items, number, text};
use super::output::{Output, Page, Tone, trouble_if};
use super::replication::health::are_standbys_ready;
use super::replication::overview::{self, OverviewOutput};
use super::replication::{Overview, readiness_lines};
use super::target::Target;
use super::words::counted;
use super::{dr, progress, remote};
use serde_json::{Value, json};
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::units::format_bytes;

/// The timeout for each section. A node that hangs delays the statistics of all nodes by 5 s.
const PART_WAIT_MAX: Duration = Duration::from_secs(15);
/// The column `jdk` has the version of Tandem; `version` has that of OpenSearch.
const NODES: &str = "/_cat/nodes?format=json&bytes=b&s=name&h=name,http_address,node.role,cluster_manager,build,jdk,cpu,heap.current,disk.avail,uptime";
const INDICES: &str = "/_cat/indices?format=json&bytes=b&h=index,health,docs.count,store.size";

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    target: Target,
}

/// Prints the status. A section that is not permitted or fails is left out, with a note.
/// Replication that cannot be read is not healthy, unless the user only lacks the permission.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let api = arguments.target.api()?.within(PART_WAIT_MAX);
    // Use the node's local view, which is available even without a cluster manager.
    let health =
        progress::during("asking the node", api.get("/_cluster/health?local=true")).await?;
    let mut page = Page::default();
    if health["discovered_cluster_manager"] != true {
        page.toned(
            Tone::Bad,
            &format!("the node at {} has no cluster manager", api.url()),
        );
        page.line(&format!("To see why: {}", api.command("doctor")));
        output.print(&json!({"healthy": false, "health": health}), &page);
        return Ok(trouble_if(true));
    }
    let parts = async {
        tokio::join!(
            api.get(NODES),
            api.get(INDICES),
            api.get("/_remote/info"),
            Overview::fetch(&api),
            overview::fetch_pair(&api)
        )
    };
    let (nodes, indices, remotes, replication, pair) =
        progress::during("asking the cluster", Box::pin(parts)).await;
    let mut missing = serde_json::Map::new();
    let mut note = |name: &str, error: tandem_common::Error| {
        _ = missing.insert(name.to_owned(), error.to_string().into())
    };
    let [mut nodes, indices, remotes] =
        [("nodes", nodes), ("indices", indices), ("remotes", remotes)]
            .map(|(name, part)| part.map_err(|error| note(name, error)).unwrap_or_default());
    let is_replication_unknown = has_failed(&replication) || has_failed(&pair);
    let mut replication = replication
        .map_err(|error| note("replication", error))
        .unwrap_or_default();
    replication.pair = pair
        .map_err(|error| note("protection", error))
        .unwrap_or_default();
    let readiness = progress::during(
        "asking for the readiness",
        Box::pin(replication.fetch_readiness(&api)),
    )
    .await;
    let is_readiness_unknown = has_failed(&readiness);
    let readiness = readiness
        .map_err(|error| note("readiness", error))
        .unwrap_or_default();
    let is_ready = !is_readiness_unknown
        && readiness
            .as_ref()
            .is_none_or(|readiness| are_standbys_ready(&replication, readiness));
    let unready = readiness.as_ref().map(readiness_lines).unwrap_or_default();
    let mut replication_output = OverviewOutput::from(&replication);
    replication_output.healthy &= !is_replication_unknown;

    let status = text(&health["status"]);
    let sum = |column: &str| {
        items(&indices)
            .iter()
            .map(|index| number(&index[column]))
            .fold(0, u64::saturating_add)
    };
    let totals = json!({"count": items(&indices).len(), "documents": sum("docs.count"), "bytes": sum("store.size")});
    let totals = if indices.is_null() {
        Value::Null
    } else {
        totals
    };
    page.toned(Tone::of_health(status), &headline(&health, &totals));
    page.line(&shards(&health));
    if let Some(pair) = &replication.pair {
        dr::add_headline(&mut page, pair);
    }
    page.table(
        &[
            "NODE",
            "ADDRESS",
            "ROLES",
            "VERSION",
            ">CPU",
            ">MEMORY",
            ">DISK FREE",
            ">UPTIME",
        ],
        &node_rows(&nodes),
    );
    remote::add_table(&mut page, &remotes);
    overview::add_tables(&mut page, &replication, &[]);
    if !unready.is_empty() {
        page.gap();
    }
    unready
        .iter()
        .for_each(|line| page.toned(Tone::Warning, line));
    for (name, why) in &missing {
        page.gap();
        page.toned(Tone::Warning, &format!("{name} not shown: {}", text(why)));
    }
    let is_cut_off = entries(&remotes).any(|(_, remote)| remote["connected"] != true);
    let is_healthy = status != "red" && !is_cut_off && replication_output.healthy && is_ready;
    if !is_healthy || status != "green" || !unready.is_empty() {
        page.gap();
        page.line(&format!(
            "To see what is wrong and what to do: {}",
            api.command("doctor")
        ));
    }
    // In JSON, that name would not say what the column holds.
    for node in nodes
        .as_array_mut()
        .into_iter()
        .flatten()
        .filter_map(Value::as_object_mut)
    {
        node.shift_remove("jdk");
    }
    let json = json!({
        "healthy": is_healthy, "health": health, "nodes": nodes, "indices": totals, "remotes": remotes,
        "replication": replication_output, "not_ready": unready, "not_shown": missing,
    });
    output.print(&json, &page);
    Ok(trouble_if(!is_healthy))
}

/// Whether a request has failed for another reason than a lacking permission.
fn has_failed<T>(response: &Result<T>) -> bool {
    response.as_ref().is_err_and(|error| error.status() != 403)
}

fn headline(health: &Value, totals: &Value) -> String {
    let nodes = counted(number(&health["number_of_nodes"]), "node");
    let mut line = format!(
        "{} is {}: {nodes}",
        text(&health["cluster_name"]),
        text(&health["status"])
    );
    if !totals.is_null() {
        let indices = counted(number(&totals["count"]), "index");
        let documents = counted(number(&totals["documents"]), "document");
        line.push_str(&format!(
            ", {indices}, {documents}, {}",
            format_bytes(number(&totals["bytes"]))
        ));
    }
    line
}

fn shards(health: &Value) -> String {
    let mut line = format!("shard copies: {} active", number(&health["active_shards"]));
    for state in ["relocating", "initializing", "unassigned"] {
        let count = number(&health[format!("{state}_shards")]);
        if count > 0 {
            line.push_str(&format!(", {count} {state}"));
        }
    }
    line
}

fn node_rows(nodes: &Value) -> Vec<(Tone, Vec<String>)> {
    let row = |node: &Value| {
        let cell = |column: &str| text(&node[column]).to_owned();
        let name = if node["cluster_manager"] == "*" {
            format!("{}*", cell("name"))
        } else {
            cell("name")
        };
        let mut cells = vec![name, cell("http_address"), cell("node.role"), cell("jdk")];
        if node["heap.current"].is_null() {
            cells.extend([
                String::new(),
                String::new(),
                String::new(),
                "unreachable".to_owned(),
            ]);
            return (Tone::Bad, cells);
        }
        let size = |column: &str| format_bytes(number(&node[column]));
        cells.extend([
            format!("{}%", cell("cpu")),
            size("heap.current"),
            size("disk.avail"),
            cell("uptime"),
        ]);
        (Tone::Plain, cells)
    };
    items(nodes).iter().map(row).collect()
}
