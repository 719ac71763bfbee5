//! Which release this program is, and what it was built from.

use serde::{Deserialize, Serialize};
use std::sync::OnceLock;

/// The version of Tandem.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Only the top crate knows the commit, so that a new commit rebuilds nothing else.
static COMMIT: OnceLock<&'static str> = OnceLock::new();

/// Records the commit, at the start of the process.
pub fn set_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

/// Returns the commit that the program was built from, or `unknown`.
pub fn commit() -> &'static str {
    COMMIT.get().copied().unwrap_or("unknown")
}

/// The build of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Build {
    /// The version of Tandem.
    pub version: String,
    /// The commit.
    pub hash: String,
}

impl Build {
    /// Returns the build of this program.
    pub fn current() -> Self {
        Self {
            version: VERSION.to_owned(),
            hash: commit().to_owned(),
        }
    }
}

/// Nodes before 0.9.0 do not send their build. Each of them reports 0.1.0 for both.
impl Default for Build {
    fn default() -> Self {
        Self {
            version: "0.1.0".to_owned(),
            hash: "0.1.0".to_owned(),
        }
    }
}
