//! The definitions that may hold secrets, which the key of the archive seals.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{IndexUuid, Settings};
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::lifecycle::ManagedIndex;

/// The kinds that are not sealed. Lifecycle policies are not among them, because they may hold the
/// URL of a webhook.
const PLAIN: [Kind; 11] = [
    Kind::Setting,
    Kind::AnalysisFile,
    Kind::WorkloadGroup,
    Kind::SnapshotPolicy,
    Kind::Script,
    Kind::IngestPipeline,
    Kind::AwaitedPipeline,
    Kind::SearchPipeline,
    Kind::ComponentTemplate,
    Kind::IndexTemplate,
    Kind::LegacyTemplate,
];

/// What only the key opens.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Secrets {
    /// The definitions of the kinds that are not [plain](is_plain), without the archive's own.
    pub definitions: Definitions,
    /// The user `admin` as a definition. The others lack it, because each cluster has its own.
    pub administrator: Option<Arc<str>>,
    /// The persistent settings that are about the nodes, connections and consents of the cluster.
    pub own_settings: Settings,
    /// The managed indices whose policy names a webhook. The catalogue has the others.
    pub managed: BTreeMap<IndexUuid, Arc<ManagedIndex>>,
}

/// Whether definitions of the kind with this name are stored without a seal.
pub fn is_plain(kind: &str) -> bool {
    PLAIN.iter().any(|plain| plain.name() == kind)
}

/// Whether an index has its own copy of a policy with a `destination`, whose URL and headers are
/// secrets.
pub fn names_webhook(managed: &ManagedIndex) -> bool {
    let mut open = vec![&managed.policy.definition];
    open.extend(
        managed
            .change
            .iter()
            .map(|change| &change.policy.definition),
    );
    while let Some(value) = open.pop() {
        match value {
            Value::Object(fields) if fields.contains_key("destination") => return true,
            Value::Object(fields) => open.extend(fields.values()),
            Value::Array(items) => open.extend(items),
            _ => {}
        }
    }
    false
}
