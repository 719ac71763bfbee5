//! `tandem replication promotions` and `separate`, and how other commands tell of two leaders.

use super::{API, Group, path_of};
use crate::answer::{items, number, text, texts};
use crate::api::Api;
use crate::output::{Output, Page, Tone};
use crate::words::{self, grouped, listed, quoted};
use serde_json::Value;
use std::collections::BTreeMap;
use std::process::ExitCode;
use tandem_common::Result;

/// A group, or the indices with one other cluster, that both clusters take writes to.
#[derive(Debug)]
pub(crate) struct TwoLeaders<'a> {
    pub(crate) peer: &'a str,
    pub(crate) is_promoted_here: bool,
    group: Option<&'a str>,
    splits: Vec<&'a Value>,
}

impl<'a> TwoLeaders<'a> {
    /// Gathers those of the `splits` of `_promotions` that have two leaders.
    pub(crate) fn among(splits: &'a [Value]) -> Vec<Self> {
        let mut alike: BTreeMap<(&str, bool, Option<&str>), Vec<&Value>> = BTreeMap::new();
        for split in splits.iter().filter(|split| split["two_leaders"] == true) {
            let key = (text(&split["peer"]["cluster_name"]), split["promoted_here"] == true, split["group"].as_str());
            alike.entry(key).or_default().push(split);
        }
        alike.into_iter().map(|((peer, is_promoted_here, group), splits)| Self { peer, is_promoted_here, group, splits }).collect()
    }

    pub(crate) fn sentence(&self) -> String {
        let what = self.group.map_or_else(|| listed(&self.names("index")), |name| format!("the group {name}"));
        let promoted = if self.is_promoted_here { "this cluster" } else { self.peer };
        format!("two leaders: this cluster and {} both take writes to {what}, since {promoted} was promoted", self.peer)
    }

    /// Returns the arguments that select them. `key` is `index` for a command to this cluster, and `peer_index` for one to the other.
    pub(crate) fn selection(&self, key: &str) -> String {
        let indices = || self.names(key).into_iter().map(quoted).collect::<Vec<_>>().join(" ");
        self.group.map_or_else(indices, |name| format!("--group {}", quoted(name)))
    }

    fn names(&self, key: &str) -> Vec<&'a str> {
        self.splits.iter().copied().map(|split| text(&split[key])).collect()
    }
}

/// Returns the `splits` of `_promotions`. There are none for a user who may not ask, or in a release that keeps none.
pub(super) async fn splits(api: &Api) -> Result<Vec<Value>> {
    match api.get(&format!("{API}/_promotions?filter_path=splits")).await {
        Err(error) if matches!(error.status(), 400 | 403..=405) => Ok(Vec::new()),
        response => Ok(items(&response?["splits"]).to_vec()),
    }
}

/// Adds a line for each case of two leaders.
pub(super) fn add_two_leaders(page: &mut Page, splits: &[Value]) {
    for found in TwoLeaders::among(splits) {
        page.gap();
        page.toned(Tone::Bad, &format!("{}; see tandem doctor", found.sentence()));
    }
}

/// Lists the promotions of the cluster.
pub(super) async fn list(api: &Api, output: Output) -> Result<ExitCode> {
    let (response, mut page) = (api.get(&format!("{API}/_promotions")).await?, Page::default());
    let row = |one: &Value| {
        let mut cells: Vec<String> = ["at", "cause", "leader_alias", "group"].map(|key| text(&one[key]).to_owned()).into();
        cells.extend([grouped(number(&one["promoted"])), listed(&texts(&one["indices"]))]);
        (Tone::Plain, cells)
    };
    let rows: Vec<_> = items(&response["promotions"]).iter().map(row).collect();
    page.table(&["TIME", "CAUSE", "FROM", "GROUP", ">PROMOTED", "INDICES"], &rows);
    if rows.is_empty() {
        page.line("No promotion is recorded in this cluster.");
    }
    add_two_leaders(&mut page, items(&response["splits"]));
    output.print(&response, &page);
    Ok(ExitCode::SUCCESS)
}

#[derive(Debug, clap::Args)]
pub(super) struct Separate {
    /// Indices, data streams or patterns such as 'logs-*'
    #[arg(value_name = "INDEX", value_parser = words::parse_name, required_unless_present = "group")]
    indices: Vec<String>,
    /// A replication group, instead of indices
    #[arg(long, value_name = "NAME", value_parser = words::parse_name, conflicts_with = "indices")]
    group: Option<String>,
}

impl Separate {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let paths: Vec<String> = match &self.group {
            Some(name) => vec![Group::path(name, "_separate")],
            None => self.indices.iter().map(|index| path_of(index, "_separate")).collect(),
        };
        let mut response = Value::Null;
        for path in &paths {
            response = api.call("POST", path, None).await?;
        }
        output.print_line(&response, "Separated. Both clusters may take writes, and that is no longer reported.");
        Ok(ExitCode::SUCCESS)
    }
}
