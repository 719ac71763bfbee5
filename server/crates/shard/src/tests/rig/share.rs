//! Selects the subset of a long test's cases to run: the first, the one that `TANDEM_ROUNDS`
//! numbers, or with `full` all.

/// Every `step`th case, from `first` on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Share {
    pub(super) first: usize,
    pub(super) step: usize,
}

impl Share {
    pub(super) fn draw(parts: usize) -> Self {
        match std::env::var("TANDEM_ROUNDS").unwrap_or_default().as_str() {
            "" => Self {
                first: 0,
                step: parts,
            },
            "full" => Self { first: 0, step: 1 },
            round => Self {
                first: round
                    .parse::<usize>()
                    .expect("TANDEM_ROUNDS is a number or full")
                    % parts,
                step: parts,
            },
        }
    }

    pub(super) fn of<T>(self, cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        cases.into_iter().skip(self.first).step_by(self.step)
    }
}
