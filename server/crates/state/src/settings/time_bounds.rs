//! The lower bounds of time settings.
//!
//! The bounds are separate from the catalogue because they apply only to values that a request
//! changes. An index, template or leader with a lower value from an earlier release keeps working.

use tandem_common::settings::catalogue::{
    DISK_CHECK_INTERVAL, FOLLOWER_CHECK_INTERVAL, FOLLOWER_CHECK_TIMEOUT, LEADER_CHECK_INTERVAL,
    LEADER_CHECK_TIMEOUT, NODE_LEFT_DELAY, RETENTION_LEASE_PERIOD, SEARCH_IDLE_AFTER,
    TRANSLOG_SYNC_INTERVAL,
};
use tandem_common::units::parse_time;
use tandem_common::{Error, Result, Settings, pattern};

/// Keys with their lowest values, as OpenSearch prints them.
const LOWEST: [(&str, &str); 11] = [
    (FOLLOWER_CHECK_INTERVAL.definition().key, "100ms"),
    (FOLLOWER_CHECK_TIMEOUT.definition().key, "1ms"),
    (LEADER_CHECK_INTERVAL.definition().key, "100ms"),
    (LEADER_CHECK_TIMEOUT.definition().key, "1ms"),
    (DISK_CHECK_INTERVAL.definition().key, "10s"),
    ("index.indexing.slowlog.threshold.*", "-1"),
    (SEARCH_IDLE_AFTER.definition().key, "0m"),
    ("index.search.slowlog.threshold.*", "-1"),
    (RETENTION_LEASE_PERIOD.definition().key, "0ms"),
    (TRANSLOG_SYNC_INTERVAL.definition().key, "100ms"),
    (NODE_LEFT_DELAY.definition().key, "0ms"),
];

/// Checks the values in `changes` that differ from the `present` settings.
///
/// # Errors
/// A value that is not a valid time, or is below its bound.
pub fn check_time_bounds(changes: &Settings, present: Option<&Settings>) -> Result<()> {
    for (key, _) in changes
        .iter()
        .filter(|(key, value)| present.and_then(|present| present.get(key)) != Some(value))
    {
        if let Some((_, lowest)) = LOWEST
            .iter()
            .find(|(known, _)| pattern::matches(known, key))
            && let Some(text) = changes.text(key)
            && parse_time(text, key)? < parse_time(lowest, key)?
        {
            return Err(Error::illegal_argument(format!(
                "failed to parse value [{text}] for setting [{key}], must be >= [{lowest}]"
            )));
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
        assert!(
            crate::settings::check_create(&low).is_ok(),
            "a stored template still makes indices"
        );
    }
}
