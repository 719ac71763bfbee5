//! Something that is wrong, with its remedy.

pub use crate::problem_kind::{DoctorGrade, ProblemKind, Subject, Traits};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tandem_macros::response;

/// Something that is wrong, or that cannot be checked.
#[response]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[schemars(rename = "ProtectionProblem")]
pub struct Problem {
    /// A stable name for scripts.
    pub kind: ProblemKind,
    pub severity: Severity,
    /// The name of the cluster that has found it.
    pub cluster: String,
    pub message: String,
    pub remedy: Remedy,
    /// In the status of a pair: the kind of the problem of which this one is only an effect.
    pub caused_by: Option<ProblemKind>,
}

/// What a problem means for the data, mildest first.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ProblemSeverity")]
pub enum Severity {
    /// It is worth knowing, and changes no state.
    Note,
    /// The data are safe, but a failover would need a person, or something would not work after it.
    Warning,
    /// Evidence is missing or too old.
    Unknown,
    /// Data would be lost with one cluster, or no cluster takes writes.
    Critical,
}

impl Severity {
    /// Returns the word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Note => "note",
            Self::Warning => "warning",
            Self::Unknown => "unknown",
            Self::Critical => "critical",
        }
    }
}

/// What to do about a problem.
#[response]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Remedy {
    pub advice: String,
    /// The commands that apply the advice, in order. There are none if the cure lies outside
    /// Tandem, or is to wait.
    pub commands: Vec<RemedyCommand>,
}

/// A command of a remedy.
#[response]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct RemedyCommand {
    /// The command line, quoted for a shell, without connection options.
    pub command: String,
    /// The name of the cluster to run it at. Absent if either cluster of the pair will do.
    pub cluster: Option<String>,
    /// Its UUID, in a response that does not list the clusters.
    pub cluster_uuid: Option<String>,
    /// What it destroys or risks. Such a command asks before it acts.
    pub cost: Option<String>,
}
