//! Validates the settings that override the leader's in a new follower.

use tandem_common::settings::catalogue::{
    LEADER_INDEX, NUMBER_OF_ROUTING_SHARDS, NUMBER_OF_SHARDS, ROUTING_PARTITION_SIZE, RULES_OF,
};
use tandem_common::{Error, Result, Settings};
use tandem_state::{IndexMetadata, settings as index_settings};

/// The settings that determine document routing.
pub(crate) const ROUTING: &[&str] = &[
    NUMBER_OF_SHARDS.definition().key,
    NUMBER_OF_ROUTING_SHARDS.definition().key,
    ROUTING_PARTITION_SIZE.definition().key,
];

/// Validates overrides like the settings of any new index, except that the leader index setting is
/// accepted and ignored.
///
/// # Errors
/// Unknown or private settings, bad values.
pub fn check(overrides: &Settings) -> Result<()> {
    refuse_other_rules(overrides)?;
    let mut own = overrides.clone();
    own.remove(LEADER_INDEX.key);
    index_settings::check_create(&own)
}

/// Keeps the follower of a copy under the document and field rules of that copy's source.
///
/// # Errors
/// The overrides name other sources, or none.
pub(crate) fn refuse_other_rules(overrides: &Settings) -> Result<()> {
    // `get` would pass over a `null`.
    if overrides.iter().any(|(key, _)| key == RULES_OF.key) {
        return Err(Error::illegal_argument(format!(
            "cannot override [{RULES_OF}]: an administrator changes it at the leader"
        )));
    }
    Ok(())
}

/// Rejects overrides that set a data path or name an analyzer file that this node lacks.
///
/// # Errors
/// `validation_exception` for data, `resource_not_found_exception` for analyzers.
pub fn refuse_files(overrides: &Settings) -> Result<()> {
    index_settings::check_data_path(overrides)?;
    super::analysis::missing_file(overrides).map_or(Ok(()), Err)
}

/// Checks that the follower keeps the leader's shard count and document routing.
///
/// # Errors
/// An override differs from the leader's value.
pub fn refuse_other_shards(overrides: &Settings, leader: &IndexMetadata) -> Result<()> {
    let other = |key: &&&str| {
        overrides
            .text(key)
            .is_some_and(|wanted| leader.settings.text(key) != Some(wanted))
    };
    match ROUTING.iter().find(other) {
        Some(key) => Err(Error::illegal_argument(format!(
            "cannot modify setting [{key}] on restore"
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_file_that_is_named_is_missing() {
        let mut overrides = Settings::new();
        overrides
            .set("index.analysis.filter.s.type", "synonym")
            .set(LEADER_INDEX.key, "a:b");
        assert!(refuse_files(&overrides).is_ok() && check(&overrides).is_ok());
        overrides.set("index.analysis.filter.s.synonyms_path", "no/such.txt");
        let reason = "IOException while reading index.analysis.filter.s.synonyms_path: no/such.txt"
            .to_owned();
        assert_eq!(
            refuse_files(&overrides),
            Err(Error::ResourceNotFound { reason })
        );
    }
}
