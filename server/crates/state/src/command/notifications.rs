//! Creates, replaces and deletes notification channels. The submitter has already validated them.

use crate::ClusterState;
use crate::notifications::Channel;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// The limit on the number of channels.
const CHANNELS_MAX: usize = 1_000;

/// Changes notification channels.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ChannelCommand {
    /// Adds a channel under an id that is free.
    Create(String, Channel),
    /// Replaces a channel with one of the same type, which keeps its time of creation.
    Update(String, Channel),
    /// Deletes all of these channels, or none.
    Delete(Vec<String>),
}

/// The error for an id that no channel has.
pub fn not_found(id: &str) -> Error {
    Error::named(
        "status_exception",
        404,
        format!("NotificationConfig {id} not found"),
    )
}

impl ChannelCommand {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let channels = &mut state.notification_channels;
        match self {
            Self::Create(id, _) if channels.contains_key(id) => {
                return Err(Error::named(
                    "version_conflict_engine_exception",
                    409,
                    format!("[{id}]: version conflict, document already exists"),
                ));
            }
            Self::Create(..) if channels.len() >= CHANNELS_MAX => {
                return Err(Error::illegal_argument(format!(
                    "there may be at most [{CHANNELS_MAX}] notification channels"
                )));
            }
            Self::Create(id, channel) => {
                channels.insert(id.clone(), Arc::new(channel.clone()));
            }
            Self::Update(id, channel) => {
                let present = channels.get_mut(id).ok_or_else(|| not_found(id))?;
                if present.config["config_type"] != channel.config["config_type"] {
                    return Err(Error::named(
                        "status_exception",
                        409,
                        "Config type cannot be changed after creation",
                    ));
                }
                *present = Arc::new(Channel {
                    created_millis: present.created_millis,
                    ..channel.clone()
                });
            }
            Self::Delete(ids) => {
                if let Some(id) = ids.iter().find(|id| !channels.contains_key(*id)) {
                    return Err(not_found(id));
                }
                channels.retain(|id, _| !ids.contains(id));
            }
        }
        Ok(())
    }
}
