//! The lower bounds of time settings.
//!
//! They stand apart from the catalogues because they hold only for what a request changes: an index, a template or a leader with a
//! lower value from an earlier release goes on working.

use tandem_common::units::parse_time;
use tandem_common::{Error, Result, Settings, pattern};

/// Keys with their lowest values, as OpenSearch prints them.
const LOWEST: [(&str, &str); 11] = [
    ("cluster.fault_detection.follower_check.interval", "100ms"),
    ("cluster.fault_detection.follower_check.timeout", "1ms"),
    ("cluster.fault_detection.leader_check.interval", "100ms"),
    ("cluster.fault_detection.leader_check.timeout", "1ms"),
    ("cluster.info.update.interval", "10s"),
    ("index.indexing.slowlog.threshold.*", "-1"),
    ("index.search.idle.after", "0m"),
    ("index.search.slowlog.threshold.*", "-1"),
    ("index.soft_deletes.retention_lease.period", "0ms"),
    ("index.translog.sync_interval", "100ms"),
    ("index.unassigned.node_left.delayed_timeout", "0ms"),
];

/// Checks those of `changes` that differ from the `present` settings.
///
/// # Errors
/// A value that is no time, or below its bound.
pub fn check_time_bounds(changes: &Settings, present: Option<&Settings>) -> Result<()> {
    for (key, _) in changes.iter().filter(|(key, value)| present.and_then(|present| present.get(key)) != Some(value)) {
        if let Some((_, lowest)) = LOWEST.iter().find(|(known, _)| pattern::matches(known, key))
            && let Some(text) = changes.text(key)
            && parse_time(text, key)? < parse_time(lowest, key)?
        {
            return Err(Error::illegal_argument(format!("failed to parse value [{text}] for setting [{key}], must be >= [{lowest}]")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_below_its_bound_may_stay_but_not_be_set() {
        let mut low = Settings::new();
        low.set("index.translog.sync_interval", "10ms");
        assert!(check_time_bounds(&low, None).is_err());
        assert!(check_time_bounds(&low, Some(&low)).is_ok());
        assert!(crate::settings::check_create(&low).is_ok(), "a stored template still makes indices");
    }
}
