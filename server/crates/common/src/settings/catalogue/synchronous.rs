//! Settings of synchronous followers.

use crate::settings::SettingKind::{List, OneOf, Time};
use std::time::Duration;

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[CLUSTER, INDEX];

settings! {
    CLUSTER in ClusterDynamic;
    /// The clusters whose rules and groups may make writes wait for them, by name, UUID or pattern.
    MAY_HOLD_WRITES: Vec<String> = "plugins.replication.leader.may_hold_writes", "", List;
}

settings! {
    INDEX in IndexDynamic;
    /// The follower clusters, by name or UUID, that must have a write on disk before it is
    /// acknowledged.
    SYNCHRONOUS_FOLLOWERS: Vec<String> = "index.plugins.replication.leader.synchronous_followers", "", List;
    /// How long a write waits for a synchronous follower before the leader continues without it; -1
    /// for never.
    ALONE_AFTER: Option<Duration> = "index.plugins.replication.leader.alone_after", "-1", Time;
    /// With replicated, gets and searches respond only when followers have confirmed what they
    /// show.
    READ_CONSISTENCY: String = "index.plugins.replication.leader.read_consistency", "local", OneOf(&["local", "replicated"]);
}
