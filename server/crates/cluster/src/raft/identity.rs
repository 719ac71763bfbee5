//! The identity that a copied data folder has taken.
//!
//! The logs of the copied nodes may end at different entries, so none can rewrite its state alone.
//! Each stores the new UUID beside its log, and shows its state as it will be, until the first join
//! makes it so in the log. Blocking.

use serde::{Deserialize, Serialize};
use std::path::Path;
use tandem_common::{Result, checked_file, hash, ids};
use tandem_state::ClusterState;
use tandem_state::command::{Facts, take_identity};

const IDENTITY_FILE: &str = "identity";

/// What `node.new_identity` has done to a data folder.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// The value of the setting.
    pub(crate) name: String,
    /// The UUID of the cluster; `None` if the folder was empty.
    pub(crate) uuid: Option<String>,
}

impl Identity {
    /// Returns the identity `name` for a copy of the cluster `original`, which has this many nodes.
    /// Several must arrive at the same one.
    pub(crate) fn of_copy(name: &str, original: &str, nodes: usize) -> Self {
        let (high, low) = hash::murmur3_128(format!("{original}/{name}").as_bytes());
        let uuid = if nodes > 1 {
            ids::text_id(((u128::from(high) << 64) | u128::from(low)).to_be_bytes())
        } else {
            ids::random_text_id()
        };
        Self {
            name: name.to_owned(),
            uuid: Some(uuid),
        }
    }

    pub(crate) fn read(folder: &Path) -> Result<Self> {
        Ok(checked_file::read(&folder.join(IDENTITY_FILE))?.unwrap_or_default())
    }

    pub(crate) fn write(&self, folder: &Path) -> Result<()> {
        checked_file::write(&folder.join(IDENTITY_FILE), self)
    }

    /// Returns a state of the log as the rest of the node may see it.
    pub(super) fn shown(&self, state: &ClusterState) -> ClusterState {
        let mut shown = state.clone();
        if let Some(uuid) = self
            .uuid
            .as_ref()
            .filter(|uuid| **uuid != state.cluster_uuid)
        {
            take_identity(&mut shown, uuid, &mut Facts::new(0, 0));
        }
        shown
    }
}
