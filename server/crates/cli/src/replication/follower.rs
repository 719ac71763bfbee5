//! A follower index, as `_status` reports it.

use super::API;
use crate::answer::{entries, items, number, reason, text};
use crate::api::Api;
use crate::output::{Page, Tone};
use crate::progress::{Unit, summary};
use crate::words::{counted, grouped, seconds};
use serde_json::Value;
use tandem_common::Result;
use tandem_common::units::format_bytes;

/// One entry of `_status`.
#[derive(Clone, Debug)]
pub(crate) struct Follower {
    pub(crate) index: String,
    pub(crate) status: Value,
}

impl Follower {
    /// The followers of a cluster.
    pub(crate) async fn all(api: &Api) -> Result<Vec<Follower>> {
        Ok(Self::list(&api.get(&format!("{API}/_status")).await?))
    }

    /// Returns the followers in a response of `_status`.
    pub(crate) fn list(response: &Value) -> Vec<Follower> {
        entries(&response["indices"]).map(|(index, status)| Follower { index: index.to_owned(), status: status.clone() }).collect()
    }

    /// `SYNCING`, `BOOTSTRAPPING`, `PAUSED`, `FAILED`, or `RUNNING` while no shard answers.
    pub(crate) fn state(&self) -> &str {
        text(&self.status["status"])
    }

    pub(crate) fn alias(&self) -> &str {
        text(&self.status["leader_alias"])
    }

    pub(crate) fn leader_index(&self) -> &str {
        text(&self.status["leader_index"])
    }

    /// The replication group that it belongs to.
    pub(crate) fn group(&self) -> Option<&str> {
        self.status["tandem"]["group"]["name"].as_str()
    }

    /// Why it is paused or has failed.
    pub(crate) fn reason(&self) -> &str {
        text(&self.status["reason"])
    }

    /// Whether it is paused or has failed, so that an operator must resume it.
    pub(crate) fn is_halted(&self) -> bool {
        matches!(self.state(), "PAUSED" | "FAILED")
    }

    /// Whether its leader is unreachable.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.status["tandem"]["leader"] == "unreachable"
    }

    /// The error that currently interrupts replication, or an empty string.
    pub(crate) fn failure(&self) -> String {
        reason(&self.status["tandem"]["last_failure"])
    }

    /// Why no node can take one of its primaries.
    pub(crate) fn unplaced(&self) -> Option<String> {
        let copy = items(&self.status["tandem"]["unplaced"]).iter().find(|copy| copy["primary"] == true)?;
        Some(format!("shard {} cannot be placed: {}", copy["shard"], text(&copy["reason"])))
    }

    /// Its lag in operations and in seconds, if it is syncing.
    pub(crate) fn lag(&self) -> Option<(u64, f64)> {
        let lag = &self.status["tandem"]["lag"];
        Some((lag["operations"].as_u64()?, lag["seconds"].as_f64()?))
    }

    /// The sum of the checkpoints of its shards, which rises by one with each operation.
    pub(super) fn checkpoint(&self) -> Option<i64> {
        self.status["syncing_details"]["follower_checkpoint"].as_i64()
    }

    /// The copied and the total bytes of its bootstrap.
    pub(super) fn copied(&self) -> (u64, u64) {
        let details = &self.status["bootstrap_details"];
        (number(&details["bytes_recovered"]), number(&details["bytes_total"]))
    }

    /// Whether the bootstrap or delta resync of every shard is complete.
    pub(super) fn is_syncing(&self) -> bool {
        let is_copying = |shard: &Value| !shard["bootstrap_task_details"].is_null();
        self.state() == "SYNCING"
            && self.status["tandem"]["delta"]["state"] != "running"
            && !items(&self.status["shard_replication_details"]).iter().any(is_copying)
    }

    fn tone(&self) -> Tone {
        match self.state() {
            "FAILED" => Tone::Bad,
            _ if self.is_cut_off() => Tone::Bad,
            "PAUSED" | "RUNNING" => Tone::Warning,
            _ => Tone::Plain,
        }
    }

    /// Returns the details that do not fit in a table row.
    fn note(&self) -> Option<String> {
        let (index, failure) = (&self.index, self.failure());
        let why = if failure.is_empty() { String::new() } else { format!(": {failure}") };
        match self.state() {
            "PAUSED" => Some(format!("{index} is paused: {}", self.reason())),
            "FAILED" => Some(format!("{index} has failed: {}", self.reason())),
            "RUNNING" if self.unplaced().is_some() => self.unplaced().map(|why| format!("{index}: {why}")),
            _ if self.is_cut_off() => Some(format!("{index} cannot reach {}{why}", self.alias())),
            _ if !why.is_empty() => Some(format!("{index} is interrupted{why}")),
            "BOOTSTRAPPING" if self.copied().1 > 0 => {
                let ((done, total), rate) = (self.copied(), self.status["tandem"]["bootstrap"]["bytes_per_second"].as_f64());
                Some(format!("{index} has copied {}", summary(Unit::Bytes, done, total, rate)))
            }
            _ => None,
        }
    }

    /// Adds a note on what its delta resync dropped, and where that is saved.
    pub(super) fn add_dropped(&self, page: &mut Page) {
        for shard in items(&self.status["tandem"]["delta"]["shards"]).iter().filter(|shard| shard["saved"].is_string()) {
            let [dropped, brought_back] = ["dropped", "brought_back"].map(|kind| number(&shard["documents"][kind]));
            let (index, dropped, node, file) = (&self.index, counted(dropped, "document"), text(&shard["node"]), text(&shard["saved"]));
            page.toned(
                Tone::Warning,
                &format!("{index}[{}]: {dropped} dropped, {brought_back} brought back; saved on {node} in {file}", shard["shard"]),
            );
        }
    }
}

/// Adds the table of followers. `rates` has the operations per second of each follower, or is empty.
pub(super) fn add_table(page: &mut Page, followers: &[Follower], rates: &[Option<f64>]) {
    let mut headings = vec!["FOLLOWER", "LEADER", "STATE", ">LAG", ">OPERATIONS", ">BYTES"];
    headings.extend((!rates.is_empty()).then_some(">OPS/S"));
    let row = |(at, follower): (usize, &Follower)| {
        let state = super::states::of_follower(follower).to_owned();
        let mut cells = vec![follower.index.clone(), format!("{}:{}", follower.alias(), follower.leader_index()), state];
        let bytes = number(&follower.status["tandem"]["lag"]["bytes"]);
        cells.extend(
            follower.lag().map(|(operations, behind)| [seconds(behind), grouped(operations), format_bytes(bytes)]).unwrap_or_default(),
        );
        cells.extend(rates.get(at).map(|rate| rate.map(|rate| grouped(rate.round() as u64)).unwrap_or_default()));
        (follower.tone(), cells)
    };
    page.table(&headings, &followers.iter().enumerate().map(row).collect::<Vec<_>>());
    let notes: Vec<(Tone, String)> = followers.iter().filter_map(|follower| Some((follower.tone(), follower.note()?))).collect();
    if !notes.is_empty() {
        page.gap();
    }
    for (tone, note) in notes {
        page.toned(tone, &note);
    }
}

/// The followers as `_status` has them under `indices`.
pub(super) fn to_json(followers: &[Follower]) -> Value {
    Value::Object(followers.iter().map(|follower| (follower.index.clone(), follower.status.clone())).collect())
}
