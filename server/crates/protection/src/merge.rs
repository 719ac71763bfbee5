//! Makes one list of the problems that the two clusters of a pair have found.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use tandem_api::problem::{Problem, ProblemKind, Remedy, Severity, Subject};

/// Returns the worst problems first, and among equals the causes before their effects.
pub(crate) fn merge(mut problems: Vec<Problem>, standby: &str) -> Vec<Problem> {
    let found: BTreeSet<ProblemKind> = problems
        .iter()
        .map(|problem| problem.kind.clone())
        .collect();
    problems.retain(|problem| {
        !problem
            .kind
            .traits()
            .hidden_by
            .iter()
            .any(|kind| found.contains(kind))
    });

    // A full disk explains these only if it is the standby's own.
    let is_standby_full = problems.iter().any(|problem| {
        problem.kind == ProblemKind::DiskFull
            && problem.severity == Severity::Critical
            && problem.cluster == standby
    });
    if is_standby_full {
        problems.retain(|problem| {
            !matches!(
                problem.kind,
                ProblemKind::FollowerBlocked | ProblemKind::PreflightFailed
            )
        });
    }

    fold_effects(&mut problems);
    problems.sort_by_key(|problem| {
        Reverse((
            problem.severity,
            problem.caused_by.is_none(),
            problem.kind.traits().is_cause,
        ))
    });

    let mut listed = BTreeSet::new();
    problems.retain(|problem| {
        problem.kind.traits().subject != Subject::Pair || listed.insert(problem.kind.clone())
    });
    problems
}

/// Marks each effect with its cause, and takes away its own remedy. It stays in the list, because
/// scripts and alerts look for its kind.
fn fold_effects(problems: &mut [Problem]) {
    let found: Vec<(ProblemKind, Severity)> = problems
        .iter()
        .map(|problem| (problem.kind.clone(), problem.severity))
        .collect();
    for problem in problems {
        // The worst problem decides the state, so none is folded under a milder one.
        let is_present = |cause: &&ProblemKind| {
            found
                .iter()
                .any(|(kind, severity)| kind == *cause && *severity >= problem.severity)
        };
        if let Some(cause) = problem.kind.traits().effect_of.iter().find(is_present) {
            problem.caused_by = Some(cause.clone());
            problem.remedy = Remedy {
                advice: "This ends with its cause.".to_owned(),
                commands: Vec::new(),
            };
        }
    }
}
