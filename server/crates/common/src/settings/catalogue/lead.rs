//! Settings of automatic failover.

use crate::settings::SettingKind::List;

settings! {
    ALL in ClusterDynamic;
    /// The clusters that may use this one as a witness, by name, UUID or pattern; empty allows all.
    WITNESS_ALLOWED_CLUSTERS: Vec<String> = "plugins.replication.witness.allowed_clusters", "", List;
}

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[ALL];
