//! Settings of index state management.

use super::int;
use crate::settings::SettingKind::{Bool, Float, List, Text, Time, TimeWithin};
use std::time::Duration;

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[CLUSTER, INDEX];

settings! {
    CLUSTER in ClusterDynamic;
    /// Whether lifecycle policies run.
    ISM_ENABLED: bool = "plugins.index_state_management.enabled", "true", Bool;
    /// The old name of plugins.index_state_management.enabled.
    OLD_ISM_ENABLED: bool = "opendistro.index_state_management.enabled", "true", Bool;
    /// How often a policy checks a condition that it waits for. A deletion waits for 30 checks.
    ISM_CHECK_INTERVAL: Option<Duration> = "plugins.index_state_management.check_interval", "10s", TimeWithin("100ms", "1d");
    /// An upper bound on check_interval and on the wait before a deletion, in minutes.
    ISM_JOB_INTERVAL: u32 = "plugins.index_state_management.job_interval", "5", int(1);
    /// The old name of plugins.index_state_management.job_interval.
    OLD_ISM_JOB_INTERVAL: u32 = "opendistro.index_state_management.job_interval", "5", int(1);
    /// The actions that a new policy may have. Default: all.
    ISM_ALLOW_LIST: Vec<String> = "plugins.index_state_management.allow_list", "", List;
    /// The old name of plugins.index_state_management.allow_list.
    OLD_ISM_ALLOW_LIST: Vec<String> = "opendistro.index_state_management.allow_list", "", List;
    /// Actions are not validated before they run; one that fails says why in `explain`.
    ISM_ACTION_VALIDATION: bool = "plugins.index_state_management.action_validation.enabled", "false", Bool, NoEffect;
    /// Policies run without jitter.
    ISM_JITTER: String = "plugins.index_state_management.jitter", "0.6", Float, NoEffect;
    /// A new index gets its policy at once.
    ISM_SWEEP_PERIOD: Option<Duration> = "plugins.index_state_management.coordinator.sweep_period", "10m", Time, NoEffect;
    /// There is no history index; each step is a log line.
    ISM_HISTORY: String = "plugins.index_state_management.history.*", "", Text, NoEffect;
    /// There is no history index; each step is a log line.
    OLD_ISM_HISTORY: String = "opendistro.index_state_management.history.*", "", Text, NoEffect;
}

settings! {
    INDEX in IndexDynamic;
    /// The alias that a policy's rollover action rolls over.
    ROLLOVER_ALIAS: String = "index.plugins.index_state_management.rollover_alias", "", Text;
    /// The old name of index.plugins.index_state_management.rollover_alias.
    OLD_ROLLOVER_ALIAS: String = "index.opendistro.index_state_management.rollover_alias", "", Text;
    /// Makes a policy skip its rollover action.
    ROLLOVER_SKIP: bool = "index.plugins.index_state_management.rollover_skip", "false", Bool;
    /// The old name of index.plugins.index_state_management.rollover_skip.
    OLD_ROLLOVER_SKIP: bool = "index.opendistro.index_state_management.rollover_skip", "false", Bool;
    /// Whether a policy's ism_template may attach the policy to the index.
    AUTO_MANAGE: bool = "index.plugins.index_state_management.auto_manage", "true", Bool;
    /// The old name of index.plugins.index_state_management.auto_manage.
    OLD_AUTO_MANAGE: bool = "index.opendistro.index_state_management.auto_manage", "true", Bool;
    /// As in OpenSearch, this attaches no policy. Use ism_template or _plugins/_ism/add.
    ISM_POLICY_ID: String = "index.plugins.index_state_management.policy_id", "", Text, Warned;
    /// As in OpenSearch, this attaches no policy. Use ism_template or _plugins/_ism/add.
    OLD_ISM_POLICY_ID: String = "index.opendistro.index_state_management.policy_id", "", Text, Warned;
}
