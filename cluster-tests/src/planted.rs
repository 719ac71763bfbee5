//! Plants a bug in a process that a test has started. The product's own program never looks at the
//! variable.

use tandem_common::planted::{self, Bug};

/// The environment variable that names the bug.
pub const VARIABLE: &str = "PLANTED_BUG";

/// Plants the bug that [`VARIABLE`] names, unless it is unset or empty. Marked documents fail in
/// every such process.
///
/// # Panics
/// When no bug has that name.
pub fn plant_from_environment() {
    planted::fail_on_mark();
    let Some(name) = std::env::var(VARIABLE).ok().filter(|name| !name.is_empty()) else {
        return;
    };
    let bug = Bug::ALL
        .iter()
        .find(|bug| bug.name() == name)
        .unwrap_or_else(|| panic!("there is no planted bug [{name}]"));
    planted::in_process(*bug);
}
