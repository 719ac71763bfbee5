//! `cluster:admin/snapshot/verify`: reads a snapshot back, on the node that gets the request.

use super::{encryption, missing};
use crate::Services;
use tandem_common::{Context, Result, log};
use tandem_repository::integrity::Integrity;
use tandem_state::archive::KeyText;

/// Checks every object of a finished snapshot.
///
/// # Errors
/// No such repository; `snapshot_missing_exception`, also if it is deleted meanwhile; the store
/// cannot be read; the snapshot has another `key`, which is by default that of this cluster's
/// archive.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    name: &str,
    snapshot: &str,
    key: Option<KeyText>,
) -> Result<Integrity> {
    let state = services.cluster.read_index(context).await?;
    let repository = services.repositories.get(&state, name).await?;
    let manifests = repository.snapshots().await?;
    let manifest = manifests
        .iter()
        .rfind(|manifest| manifest.header.name == snapshot)
        .ok_or_else(|| missing(name, snapshot))?;
    let cipher = encryption::key_for_reading(&state, &manifest.header, key.as_ref())?
        .map(|key| key.data_cipher());
    let found = repository
        .check_integrity(manifest, cipher.as_ref())
        .await?;
    if found.damaged.is_empty() {
        return Ok(found);
    }
    if !repository
        .catalog()
        .await?
        .finished
        .contains(&manifest.header.uuid)
    {
        return Err(missing(name, snapshot));
    }
    log::error!(
        repository = name,
        snapshot,
        objects = found.damaged.len(),
        "a snapshot is damaged"
    );
    if !repository.is_readonly() && state.followed_standby_group().is_none() {
        repository.mark_damaged(&found.damaged).await?;
    }
    Ok(found)
}
