//! The findings of the doctor.

use crate::Named;
use crate::state_words::state_words;
use serde::Deserialize;
use std::time::Duration;
use tandem_macros::response;

/// The route.
pub const PATH: &str = "/_console/doctor";
/// The default of `answer_timeout`: the longest wait for each answer of the cluster.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);

/// Returns how long a whole examination may take.
pub fn total_timeout(answer_timeout: Duration) -> Duration {
    answer_timeout.max(ANSWER_TIMEOUT).saturating_mul(4)
}

/// What is wrong with the cluster, as far as the caller's permissions show it.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DoctorJson {
    pub cluster: String,
    pub problems: usize,
    pub warnings: usize,
    pub notes: Option<usize>,
    pub findings: Vec<DoctorFindingJson>,
    /// What could not be checked, each with the reason.
    pub not_checked: Named<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DoctorFindingJson {
    pub severity: FindingSeverity,
    pub check: String,
    /// The `kind` of the problem that it prints, if it is from the status of a pair, a group or the
    /// archive.
    pub kind: Option<String>,
    pub message: String,
    pub advice: Vec<String>,
    /// Commands for the cluster that was examined, without connection options.
    pub commands: Vec<String>,
}

state_words! {
    /// The severity of a finding, worst first.
    FindingSeverity {
        /// Requests fail, or data is not being copied.
        Problem = "problem",
        /// It will become a problem, or it may be intentional.
        Warning = "warning",
        /// It is worth knowing, and changes no exit code.
        Note = "note",
    }
}

impl DoctorJson {
    /// Counts the findings.
    pub fn new(
        cluster: String,
        findings: Vec<DoctorFindingJson>,
        not_checked: Named<String>,
    ) -> Self {
        let count = |severity| {
            findings
                .iter()
                .filter(|finding| finding.severity == severity)
                .count()
        };
        Self {
            cluster,
            problems: count(FindingSeverity::Problem),
            warnings: count(FindingSeverity::Warning),
            notes: Some(count(FindingSeverity::Note)),
            findings,
            not_checked,
        }
    }
}

/// A node in one of these two conditions may be unable to run the doctor, so the command line needs
/// their wording too.
impl DoctorFindingJson {
    /// The node that is asked does not answer.
    pub fn node_unreachable(why: &str) -> Self {
        let advice = [
            "Check that it runs, and that this is its REST port (http.port, 9200), not its transport port (9300).",
            "If it has ended, its log says why. The other nodes may be well: ask one of them with --url.",
        ];
        Self::problem(
            "node_unreachable",
            format!("the node cannot be asked: {why}"),
            advice,
        )
    }

    /// The node has never joined a cluster. If it is secured, it knows no users yet.
    pub fn never_joined(why: &str) -> Self {
        let advice = [
            "This node has not joined a cluster. Start the nodes of cluster.initial_cluster_manager_nodes.",
            "Check that discovery.seed_hosts names their transport ports, and that cluster.name is the same on all.",
        ];
        Self::problem(
            "no_quorum",
            format!("there is no cluster manager: {why}"),
            advice,
        )
    }

    fn problem(check: &str, message: String, advice: [&str; 2]) -> Self {
        Self {
            severity: FindingSeverity::Problem,
            check: check.to_owned(),
            kind: None,
            message,
            advice: advice.map(str::to_owned).into(),
            commands: Vec::new(),
        }
    }
}
