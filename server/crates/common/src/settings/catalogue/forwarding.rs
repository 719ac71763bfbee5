//! Settings of forwarded writes and requests.

use crate::settings::SettingKind::List;

settings! {
    FORWARDING in ClusterDynamic;
    /// The follower clusters that may forward writes to this one, by name, UUID or pattern; empty
    /// allows none.
    ALLOWED_FORWARDERS: Vec<String> = "plugins.replication.leader.allowed_forwarders", "", List;
    /// The clusters that may forward the other requests of applications to this one, by name, UUID
    /// or pattern; empty allows none.
    ALLOWED_REQUEST_FORWARDERS: Vec<String> = "plugins.replication.leader.allowed_request_forwarders", "", List;
}

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[FORWARDING];
