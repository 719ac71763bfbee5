//! Names the indices that keep the tokens of an earlier release, where those differ from
//! OpenSearch's.

use super::facts::Facts;
use super::{Report, Severity};
use tandem_api::untyped::{entries, texts};

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for (index, metadata) in entries(&facts.state["metadata"]["indices"]) {
        let components = texts(&metadata["tandem"]["old_tokens"]);
        if components.is_empty() {
            continue;
        }
        let message = format!(
            "[{index}] keeps the tokens that [{}] made in an earlier release",
            components.join(", ")
        );
        report.add(Severity::Warning, "old_tokens", message).advise(
            "Some searches find other documents than in OpenSearch. Once all nodes of this cluster and of its followers are upgraded, \
             run `tandem alter` on the index, without options. For a follower, do that on its leader.",
        );
        if components.contains(&"smartcn") {
            report.advise("First install the dictionary [smartcn] on all those nodes, with scripts/release/dictionaries.sh.");
        }
    }
}
