//! A replication group, as its `_status` reports it.

use super::{API, Follower, states};
use crate::answer::{entries, items, number, reason, text, texts};
use crate::api::{Api, segment};
use crate::output::{Page, Tone};
use crate::words::{counted, listed, seconds};
use serde_json::Value;
use tandem_common::Result;
use tandem_common::join_all;

/// One group that this cluster follows or leads.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) name: String,
    pub(crate) status: Value,
}

impl Group {
    /// The path of a verb of a group, such as `_pause`.
    pub(super) fn path(name: &str, verb: &str) -> String {
        format!("{API}/_group/{}/{verb}", segment(name))
    }

    pub(super) async fn named(api: &Api, name: &str) -> Result<Group> {
        Ok(Group { name: name.to_owned(), status: api.get(&Self::path(name, "_status")).await? })
    }

    /// The response of `GET _group` with this query. It is `null` if the user may not ask, or the node is too old for the request.
    pub(super) async fn listing(api: &Api, query: &str) -> Result<Value> {
        match api.get(&format!("{API}/_group{query}")).await {
            Err(error) if matches!(error.status(), 400 | 403..=405) => Ok(Value::Null),
            other => other,
        }
    }

    /// The groups that the user may see.
    pub(super) async fn all(api: &Api) -> Result<Vec<Group>> {
        let listed = Self::listing(api, "").await?;
        let found = join_all(items(&listed["groups"]).iter().map(|group| Self::named(api, text(&group["name"])))).await;
        found.into_iter().filter(|group| !group.as_ref().is_err_and(|error| matches!(error.status(), 403 | 404))).collect()
    }

    /// `SYNCING`, `BOOTSTRAPPING`, `DEGRADED`, `PAUSED` or `LEADING`.
    pub(crate) fn state(&self) -> &str {
        text(&self.status["status"])
    }

    pub(crate) fn is_followed(&self) -> bool {
        self.status["role"] == "follower"
    }

    pub(crate) fn has(&self, index: &str) -> bool {
        !self.status["indices"][index].is_null()
    }

    /// Its indices, if it is followed.
    pub(super) fn followers(&self) -> Vec<Follower> {
        if self.is_followed() { Follower::list(&self.status) } else { Vec::new() }
    }

    /// `tandem.lead`, which only a group with failover has.
    pub(crate) fn lead(&self) -> &Value {
        &self.status["tandem"]["lead"]
    }

    /// The leader indices that the group should follow but does not, each with the reason.
    pub(crate) fn not_followed(&self) -> Vec<(&str, String)> {
        entries(&self.status["tandem"]["group"]["not_followed"]).map(|(index, why)| (index, reason(why))).collect()
    }

    /// The indices that the leader has deleted but the delay still keeps. They are paused, which is expected.
    pub(crate) fn held_deletions(&self) -> Vec<&str> {
        texts(&self.status["tandem"]["delay"]["held_deletions"])
    }

    /// Whether an index stays only until what replaces it is copied.
    pub(crate) fn keeps_as_source(&self, index: &str) -> bool {
        entries(&self.status["tandem"]["group"]["replacing"]).any(|(_, sources)| texts(sources).contains(&index))
    }

    /// The indices of the former leader that it lacks since its promotion, each with what became of it.
    pub(crate) fn missing(&self) -> Vec<(&str, &str)> {
        entries(&self.status["tandem"]["group"]["missing"]).map(|(index, why)| (index, text(why))).collect()
    }

    /// Whether it is paused, or a member is paused or has failed.
    pub(super) fn is_halted(&self) -> bool {
        let deleted = self.held_deletions();
        self.state() == "PAUSED" || self.followers().iter().any(|member| member.is_halted() && !deleted.contains(&member.index.as_str()))
    }

    pub(super) fn is_healthy(&self) -> bool {
        !self.is_halted()
            && self.status["tandem"]["synchronous"]["state"] != "alone"
            && self.not_followed().is_empty()
            && items(&self.lead()["clones"]).is_empty()
            && !matches!(text(&self.lead()["state"]), "no_quorum" | "deposed")
    }

    fn row(&self) -> (Tone, Vec<String>) {
        let (own, lead) = (&self.status["tandem"], self.lead());
        let failover = if lead.is_null() { String::new() } else { format!("{}:{}", text(&lead["mode"]), states::of_lead(self)) };
        let cells = vec![
            self.name.clone(),
            text(&self.status["peer"]["cluster_name"]).to_owned(),
            states::of_group(self).to_owned(),
            entries(&self.status["indices"]).count().to_string(),
            own["group"]["common"]["age_seconds"].as_f64().map(seconds).unwrap_or_default(),
            text(&own["delay"]["apply_delay"]).to_owned(),
            text(&own["synchronous"]["state"]).to_owned(),
            failover,
        ];
        (if self.is_healthy() { Tone::Plain } else { Tone::Warning }, cells)
    }

    /// Returns the details that do not fit in a table row.
    fn notes(&self) -> Vec<String> {
        let (name, delay, mut notes) = (&self.name, &self.status["tandem"]["delay"], Vec::new());
        notes.extend(self.not_followed().iter().map(|(index, why)| format!("{name} does not follow {index}: {why}")));
        notes.extend(self.missing().iter().map(|(index, why)| format!("{name} was promoted without {index}: {why}")));
        for (index, sources) in entries(&self.status["tandem"]["group"]["replacing"]) {
            notes.push(format!("{name} keeps {} until it has copied {index}", listed(&texts(sources))));
        }
        if let Some(earliest) = delay["earliest"]["at"].as_str() {
            let held = counted(number(&delay["held_operations"]), "operation");
            notes.push(format!("{name} holds back {held}, and can be promoted to a time from {earliest} on"));
        }
        let deleted = self.held_deletions();
        notes.extend((!deleted.is_empty()).then(|| format!("{name} still has what its leader has deleted: {}", listed(&deleted))));
        for voter in items(&self.lead()["voters"]).iter().filter(|voter| voter["reachable"] == false) {
            notes.push(format!("{name} cannot reach the {} [{}]", text(&voter["role"]), text(&voter["name"])));
        }
        notes.extend(items(&self.lead()["clones"]).iter().map(|clones| format!("{name}: {}; see tandem doctor", text(&clones["reason"]))));
        notes
    }
}

/// Adds the table of groups.
pub(super) fn add_table(page: &mut Page, groups: &[Group]) {
    let headings = ["GROUP", "PEER", "STATE", ">INDICES", ">COMMON AGE", ">DELAY", "SYNCHRONOUS", "FAILOVER"];
    page.table(&headings, &groups.iter().map(Group::row).collect::<Vec<_>>());
    let notes: Vec<String> = groups.iter().flat_map(Group::notes).collect();
    if !notes.is_empty() {
        page.gap();
    }
    notes.iter().for_each(|note| page.line(note));
}

/// The `_status` of each group, by its name.
pub(super) fn to_json(groups: &[Group]) -> Value {
    Value::Object(groups.iter().map(|group| (group.name.clone(), group.status.clone())).collect())
}
