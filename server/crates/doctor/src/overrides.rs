//! Names the groups in which an earlier release may have carried an override to the other cluster.

use super::facts::Facts;
use super::{Report, Severity};
use tandem_api::text::{counted, listed, quoted};
use tandem_common::wording::group_label;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for group in &facts.replication.groups {
        let suspects = group
            .status
            .tandem
            .group
            .as_ref()
            .and_then(|details| details.suspect_overrides.as_ref());
        for (key, indices) in suspects.into_iter().flat_map(|suspects| suspects.iter()) {
            let indices: Vec<&str> = indices.iter().map(String::as_str).collect();
            let message = format!(
                "a change of leader before release 0.13 may have carried the override of {key} in {} to both clusters. Check {}: {}",
                group_label(&group.name),
                counted(indices.len() as u64, "index"),
                listed(&indices)
            );
            report.add(Severity::Warning, "carried_override", message).advise(&format!(
                "Set {key} on the leader to the value that you want for these indices. The cluster that the override was not meant for \
                 may have it in its group too. Remove it there, while that cluster follows, with \
                 `tandem replication group edit {} --setting {key}=`.",
                quoted(&group.name)
            ));
        }
    }
}
