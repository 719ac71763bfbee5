//! Settings of a standby of the whole cluster.

use crate::settings::SettingKind::List;

settings! {
    ALL in ClusterDynamic;
    /// The clusters that may be the standby of this one, or have it as theirs, by name or UUID;
    /// empty allows none.
    STANDBY_ALLOWED_CLUSTERS: Vec<String> = "plugins.replication.standby.allowed_clusters", "", List;
}

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[ALL];
