//! Notices a target that keeps its name and its UUID, but is no longer the copy that the push has
//! made.

use super::target::refused;
use crate::{Connection, encode};
use serde_json::Value;
use tandem_common::{ErrorClass, Result};
use tandem_state::push::Push;

/// Returns what a restore from a snapshot changes in the flat settings of an index.
pub(super) fn history_in(settings: &Value) -> &str {
    settings["index.history.uuid"].as_str().unwrap_or_default()
}

/// Refuses a target that was restored in place, or whose data stream has rolled over.
#[tandem_common::boxed]
pub(super) async fn check(connection: &Connection, push: &Push) -> Result<()> {
    let Some(history) = &push.target_history else {
        return Ok(());
    };
    let name = &push.target;
    let described = connection
        .fetch(&format!(
            "/{}?flat_settings=true&filter_path=*.settings",
            encode(name)
        ))
        .await?;
    if history_in(&described[name]["settings"]) != history {
        return Err(refused(format!(
            "the target [{name}] was restored from a snapshot, and may lack what was pushed; end the push, delete the target, and push anew"
        )));
    }

    let Some(stream) = &push.target_stream else {
        return Ok(());
    };
    let backing = match connection
        .fetch(&format!("/{}?filter_path=*.data_stream", encode(stream)))
        .await
    {
        // The connection's user may have no right to the later indices.
        Err(error) if error.class() == ErrorClass::Forbidden => return Ok(()),
        backing => backing?,
    };
    let mut names = backing
        .as_object()
        .into_iter()
        .flat_map(|indices| indices.keys());
    match names.find(|other| generation(other) > generation(name)) {
        Some(later) => Err(refused(format!(
            "the data stream [{stream}] has rolled over to [{later}] there, so [{name}] takes no documents"
        ))),
        None => Ok(()),
    }
}

fn generation(backing_index: &str) -> Option<u64> {
    backing_index.rsplit('-').next()?.parse().ok()
}
