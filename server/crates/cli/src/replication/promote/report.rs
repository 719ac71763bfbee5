//! The outcome of `tandem replication promote`, added up over its requests.

use crate::output::{Page, Tone, to_json};
use crate::words::{counted, grouped, listed};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeSet;
use tandem_api::Named;
use tandem_api::replication::{
    GroupPromotionJson, LacksJson, PromotedJson, PromotionJson, Reachability,
};
use tandem_api::text::non_negative;
use tandem_common::Result;

/// What the command prints. With `--json` it has the form of `_promote`.
#[derive(Default, Serialize)]
pub(super) struct PromotionReport {
    acknowledged: bool,
    pub(super) promoted: usize,
    pub(super) failed: usize,
    indices: Named<PromotedJson>,
    /// The response for each group without its indices, or the error.
    #[serde(skip_serializing_if = "Named::is_empty")]
    groups: Named<Value>,
    /// The indices that were opened in an earlier state, and so lack the leader's later operations
    /// on purpose.
    #[serde(skip)]
    rolled_back: BTreeSet<String>,
    #[serde(skip)]
    group_notes: Vec<(Tone, String)>,
}

impl PromotionReport {
    pub(super) fn new() -> Self {
        Self {
            acknowledged: true,
            ..Self::default()
        }
    }

    pub(super) fn add_indices(&mut self, response: PromotionJson) {
        self.promoted += response.promoted;
        self.failed += response.failed;
        self.acknowledged &= response.acknowledged;
        self.indices.extend(response.indices);
    }

    pub(super) fn add_group(&mut self, name: &str, outcome: Result<GroupPromotionJson>) {
        let response = match outcome {
            Ok(response) => response,
            Err(error) => {
                self.failed += 1;
                self.acknowledged = false;
                self.group_notes.push((
                    Tone::Bad,
                    format!("the group {name} is not promoted: {error}"),
                ));
                self.groups
                    .insert(name.to_owned(), crate::error_json(&error));
                return;
            }
        };
        for (index, why) in response.not_promoted.iter().flatten() {
            self.group_notes
                .push((Tone::Plain, format!("{index} is not opened: {why}")));
        }
        for (index, cut) in response.way_back.iter().flat_map(|target| &target.indices) {
            self.rolled_back.insert(index.clone());
            if let Some(file) = &cut.saved_in {
                let nodes: BTreeSet<&str> = cut
                    .shards
                    .iter()
                    .filter_map(|shard| shard.node.as_deref())
                    .collect();
                let nodes = listed(&Vec::from_iter(nodes));
                let dropped = counted(cut.dropped_operations, "operation");
                self.group_notes.push((
                    Tone::Warning,
                    format!("{index}: {dropped} given up; saved in {file} on {nodes}"),
                ));
            }
        }
        let mut summary = to_json(&response);
        if let Some(fields) = summary.as_object_mut() {
            fields.remove("indices");
        }
        self.groups.insert(name.to_owned(), summary);
        self.add_indices(response.promotion);
    }

    pub(super) fn page(&self) -> Page {
        let mut page = Page::default();
        let rows: Vec<_> = self
            .indices
            .iter()
            .map(|(index, outcome)| self.row(index, outcome))
            .collect();
        page.table(&["INDEX", "RESULT", "LEADER", ">MISSING OPERATIONS"], &rows);
        let mut notes: Vec<_> = self
            .indices
            .iter()
            .flat_map(|(index, outcome)| self.notes(index, outcome))
            .collect();
        notes.extend(
            warnings(&self.indices)
                .into_iter()
                .map(|warning| (Tone::Warning, warning.to_owned())),
        );
        notes.extend_from_slice(&self.group_notes);
        if !notes.is_empty() {
            page.gap();
        }
        for (tone, note) in notes {
            page.toned(tone, &note);
        }
        page
    }

    fn row(&self, index: &str, outcome: &PromotedJson) -> (Tone, Vec<String>) {
        let missing = outcome
            .shards
            .iter()
            .filter_map(|shard| shard.missing_operations)
            .map(non_negative)
            .fold(0, u64::saturating_add);
        let is_exact = outcome.leader == Reachability::Reachable && outcome.warning.is_none();
        let (tone, result) = match outcome.promoted {
            true if is_exact && missing == 0 => (Tone::Good, "promoted"),
            true => (Tone::Warning, "promoted"),
            false => (Tone::Bad, "failed"),
        };
        if self.rolled_back.contains(index) {
            return (
                tone,
                vec![
                    index.to_owned(),
                    result.to_owned(),
                    String::new(),
                    String::new(),
                ],
            );
        }
        let missing = if is_exact {
            grouped(missing)
        } else if missing == 0
            && (outcome.warning.is_some()
                || outcome
                    .shards
                    .iter()
                    .any(|shard| shard.missing_operations.is_none()))
        {
            "unknown".to_owned()
        } else {
            format!("{} or more", grouped(missing))
        };
        (
            tone,
            vec![
                index.to_owned(),
                result.to_owned(),
                outcome.leader.to_string(),
                missing,
            ],
        )
    }

    fn notes(&self, index: &str, outcome: &PromotedJson) -> Vec<(Tone, String)> {
        let mut notes: Vec<_> = outcome
            .error
            .iter()
            .map(|error| (Tone::Bad, format!("{index}: {}", error.reason())))
            .collect();
        for shard in &outcome.shards {
            if let Some(first) = shard.missing_from_seq_no
                && !self.rolled_back.contains(index)
            {
                notes.push((
                    Tone::Warning,
                    format!(
                        "{} lacks the operations from seq_no {first} on",
                        shard.shard_id
                    ),
                ));
            }
        }
        if let Some(LacksJson {
            pipelines,
            scripts,
            search_pipelines,
            policies,
            template_for,
        }) = &outcome.lacks
        {
            let kinds = [
                ("pipelines", pipelines),
                ("scripts", scripts),
                ("search_pipelines", search_pipelines),
                ("policies", policies),
            ];
            let definitions = kinds
                .into_iter()
                .filter_map(|(kind, names)| Some(format!("{kind} {}", names.as_ref()?.join(", "))));
            for lacking in definitions.chain(
                template_for
                    .iter()
                    .map(|name| format!("template_for {name}")),
            ) {
                notes.push((
                    Tone::Warning,
                    format!("{index} needs what this cluster lacks: {lacking}"),
                ));
            }
        }
        notes
    }
}

/// Returns the distinct warnings of promoted indices.
pub(super) fn warnings(indices: &Named<PromotedJson>) -> BTreeSet<&str> {
    indices
        .values()
        .filter_map(|outcome| outcome.warning.as_deref())
        .collect()
}
