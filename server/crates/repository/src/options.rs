//! The settings that repositories of every type have.

use std::time::Duration;
use tandem_common::settings::parse_bool;
use tandem_common::units::{parse_bytes, parse_time};
use tandem_common::{Error, Result, Settings};
use tandem_state::snapshots::RepositoryMetadata;

/// Settings with these suffixes would put a credential into the cluster state.
const SECRETS: [&str; 5] = [
    "access_key",
    "secret_key",
    "session_token",
    "password",
    "secret",
];
/// A tombstone overrides the manifest of a writer that was paused. One that was paused for as long
/// as the default does not continue.
const TOMBSTONE_RETENTION: &str = "tombstone_retention";

/// The parsed settings. Rates are bytes per second on each node; 0 is unlimited.
#[derive(Clone, Copy)]
pub(crate) struct Options {
    pub(crate) readonly: bool,
    /// Whether the credentials of the nodes may not delete.
    pub(crate) append_only: bool,
    pub(crate) snapshot_rate: u64,
    pub(crate) restore_rate: u64,
    /// How long the tombstone of a snapshot is kept; `None` is for ever.
    pub(crate) tombstone_retention: Option<Duration>,
}

impl Options {
    pub(crate) fn parse(metadata: &RepositoryMetadata) -> Result<Self> {
        let settings = &metadata.settings;
        let is_gcs_or_azure = ["gcs", "azure"].contains(&metadata.kind.as_str());
        let is_secret = |key: &str| {
            SECRETS.iter().any(|secret| key.ends_with(secret))
                || (is_gcs_or_azure && ["key", "sas_token"].contains(&key))
        };
        if let Some((key, _)) = settings.iter().find(|(key, _)| is_secret(key)) {
            let kind = if is_gcs_or_azure {
                metadata.kind.as_str()
            } else {
                "s3"
            };
            return Err(Error::illegal_argument(format!(
                "setting [{key}] is a credential and cannot be stored in the cluster state; give it to each node through its environment or \
                 [{kind}.client.<name>.credentials_file]"
            )));
        }
        let rate = |key: &str, default: &str| -> Result<u64> {
            Ok(
                u64::try_from(parse_bytes(settings.text(key).unwrap_or(default), key)?)
                    .unwrap_or(0),
            )
        };
        Ok(Self {
            readonly: metadata.kind == "url" || flag(settings, "readonly")?.unwrap_or(false),
            append_only: flag(settings, "append_only")?.unwrap_or(false),
            snapshot_rate: rate("max_snapshot_bytes_per_sec", "40mb")?,
            restore_rate: rate("max_restore_bytes_per_sec", "0")?,
            tombstone_retention: parse_time(
                settings.text(TOMBSTONE_RETENTION).unwrap_or("1d"),
                TOMBSTONE_RETENTION,
            )?,
        })
    }
}

/// Reads a boolean setting of a repository.
pub(crate) fn flag(settings: &Settings, key: &str) -> Result<Option<bool>> {
    settings.text(key).map(parse_bool).transpose()
}
