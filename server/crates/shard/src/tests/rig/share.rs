//! Selects the subset of a long test's cases to run. `scripts/check/share.sh` chooses it from the commit hash.

use std::process::Command;

/// Every `step`th case, from `first` on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Share {
    pub(super) first: usize,
    pub(super) step: usize,
}

impl Share {
    pub(super) fn draw(name: &str, parts: usize) -> Self {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../scripts/check/share.sh");
        match String::from_utf8(Command::new(script).args([name, &parts.to_string()]).output().unwrap().stdout).unwrap().trim() {
            "all" => Self { first: 0, step: 1 },
            part => Self { first: part.parse().unwrap(), step: parts },
        }
    }

    pub(super) fn of<T>(self, cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        cases.into_iter().skip(self.first).step_by(self.step)
    }
}
