//! Selects the part of the seeds to run: the first, the one that `TANDEM_ROUNDS` numbers, or with
//! `full` all.

/// Returns the number of the part to run, or `None` to run all parts.
pub(crate) fn part(parts: u64) -> Option<u64> {
    match std::env::var("TANDEM_ROUNDS").unwrap_or_default().as_str() {
        "" => Some(0),
        "full" => None,
        round => Some(
            round
                .parse::<u64>()
                .expect("TANDEM_ROUNDS is a number or full")
                % parts,
        ),
    }
}
