//! Settings of notifications.

use crate::settings::SettingKind::List;

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[OF_NODE, OF_CLUSTER];

settings! {
    OF_NODE in Node;
    /// The servers that notifications may be sent to, as host:port with wildcards.
    WEBHOOK_ALLOWLIST: Vec<String> = "notifications.webhook.allowlist", "", List;
    /// PEM files with the CAs that notifications trust. Default: those of the operating system.
    WEBHOOK_AUTHORITIES: Vec<String> = "notifications.ssl.certificate_authorities", "", List;
}

settings! {
    OF_CLUSTER in ClusterDynamic;
    /// The ids of the channels that are told of paused followers and pushes, failovers and failed
    /// snapshots.
    EVENT_CHANNELS: Vec<String> = "notifications.events.channels", "", List;
}
