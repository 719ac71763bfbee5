//! Takes clusters out of the settings that list who may do something here.

use tandem_common::settings::catalogue::{ALLOWED_FOLLOWERS, WITNESS_ALLOWED_CLUSTERS};
use tandem_common::settings::{Setting, SettingValue};
use tandem_state::ClusterState;
use tandem_state::command::UpdateClusterSettings;
use tandem_state::groups::Peer;

/// Adds to `update` what takes clusters out of an allowlist, and returns whether that is anything.
/// Patterns stay, and so does a list that would allow every cluster once it is empty. Pure.
pub(crate) fn withdraw(
    state: &ClusterState,
    list: &Setting<Vec<String>>,
    clusters: &[&Peer],
    update: &mut UpdateClusterSettings,
) -> bool {
    let opens_when_empty =
        [ALLOWED_FOLLOWERS.key, WITNESS_ALLOWED_CLUSTERS.key].contains(&list.key);
    let mut is_changed = false;
    for (present, changes) in [
        (&state.persistent, &mut update.persistent),
        (&state.transient, &mut update.transient),
    ] {
        let mut entries = list.get(present);
        let count = entries.len();
        entries.retain(|entry| {
            !clusters
                .iter()
                .any(|cluster| *entry == cluster.name || *entry == cluster.uuid)
        });
        if entries.len() < count && !(entries.is_empty() && opens_when_empty) {
            changes.insert(
                list.key,
                if entries.is_empty() {
                    SettingValue::Null
                } else {
                    SettingValue::List(entries)
                },
            );
            is_changed = true;
        }
    }
    is_changed
}
