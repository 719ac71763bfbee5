//! What waits for an operator's decision: an index that a promotion left behind, a deletion that a
//! delay holds back, a running switchover.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use tandem_api::replication::{OperationKind, OperationState, StepName};
use tandem_api::text::quoted;
use tandem_common::wording::group_label;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for group in &facts.replication.groups {
        let name = &group.name;
        for (index, why) in group
            .missing()
            .filter(|(index, _)| facts.health["indices"][*index].is_null())
        {
            report.add(
                Warning,
                "missing_index",
                format!("{} was promoted without {index}: {why}", group_label(name)),
            );
            report.advise("Make it again, or take it from the former leader, which retires it when it follows.");
        }
        for index in group.held_deletions() {
            let word = quoted(index);
            let delay = group
                .delay()
                .and_then(|delay| delay.apply_delay.as_deref())
                .unwrap_or_default();
            report.add(
                Warning,
                "held_deletion",
                format!(
                    "the leader has deleted {index}; {} deletes it after its delay of {delay}",
                    group_label(name)
                ),
            );
            report.advise("If that was a mistake, open it here as it was before:");
            report.command(&format!(
                "replication promote {word} --group {} --before-deletion-of {word}",
                quoted(name)
            ));
        }
    }
    operations(facts, report);
}

fn operations(facts: &Facts, report: &mut Report) {
    for operation in facts
        .operations
        .iter()
        .flat_map(|all| &all.operations)
        .filter(|operation| operation.state == OperationState::Running)
    {
        let Some(step) = operation
            .steps
            .iter()
            .find(|step| step.state == OperationState::Running)
        else {
            continue;
        };
        let Some(id) = &operation.id else { continue };
        let is_fence = operation.r#type == OperationKind::Handover
            && matches!(
                step.name,
                StepName::StopWrites | StepName::HandOver | StepName::Follow
            );
        let (severity, effect) = if is_fence {
            (Problem, "writes are stopped by the")
        } else {
            (Warning, "there is a running")
        };
        let waits = step.detail.as_deref().unwrap_or(&step.description);
        report.add(
            severity,
            "operation_running",
            format!(
                "{effect} {} with {}: {waits}",
                operation.r#type, operation.peer.cluster_name
            ),
        );

        let is_past_promotion = match operation.r#type {
            OperationKind::Handover => step.name == StepName::Follow,
            _ => matches!(step.name, StepName::Promote | StepName::Reverse),
        };
        if is_past_promotion {
            report.advise("It goes on by itself. The promotion may have happened, so do not cancel it. If the other cluster is lost, see:");
            report.command(if facts.replication.pair.is_some() {
                "dr status"
            } else {
                "replication status"
            });
            continue;
        }
        report.advise("It goes on by itself. If the other cluster is lost, cancel it:");
        report.command(&format!("replication operations {} --cancel", quoted(id)));
    }
}
