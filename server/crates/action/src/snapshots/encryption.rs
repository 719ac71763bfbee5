//! Snapshots in the repository of an encrypted archive. They have the same documents, so they are
//! encrypted with the same key.

use tandem_common::{Error, Result, feature_level};
use tandem_repository::layout;
use tandem_repository::{Key, Repository, Sealed};
use tandem_state::archive::KeyText;
use tandem_state::command::snapshots::GlobalState;
use tandem_state::snapshots::{RunningSnapshot, SnapshotHeader};
use tandem_state::{ClusterState, archive_place};

/// What the global state is sealed for. It is the same in every snapshot, so that a clone can copy
/// the record without the key.
const GLOBAL_STATE: &str = "a snapshot";

/// Returns the key for a new snapshot in a repository. During an upgrade there is none, because
/// policies must go on.
pub(super) fn key_for_new(state: &ClusterState, repository: &str) -> Result<Option<Key>> {
    if state.feature_level < feature_level::ENCRYPTED_SNAPSHOTS {
        return Ok(None);
    }
    archive_place::encryption_key(state, repository)
        .map(|text| Key::parse(&text.0))
        .transpose()
}

/// Returns the key that a running snapshot encrypts with.
pub(super) fn key_of_running(snapshot: &RunningSnapshot) -> Result<Option<Key>> {
    snapshot
        .key
        .as_ref()
        .map(|text| Key::parse(&text.0))
        .transpose()
}

/// Returns the key of a snapshot if that is encrypted: the `given` one, or else that of this
/// cluster's archive.
///
/// # Errors
/// It is not the snapshot's.
pub(super) fn key_for_reading(
    state: &ClusterState,
    header: &SnapshotHeader,
    given: Option<&KeyText>,
) -> Result<Option<Key>> {
    let Some(id) = &header.key_id else {
        return Ok(None);
    };
    let own = state.archive.config.as_ref().map(|config| &config.key);
    let needed = format!(
        "snapshot [{}] is encrypted: give the [key] of its archive, which has the id [{id}]",
        header.name
    );
    match given.or(own).map(|text| Key::parse(&text.0)).transpose()? {
        Some(key) if key.id() == *id => Ok(Some(key)),
        Some(key) => Err(Error::illegal_argument(format!(
            "{needed}; the key [{}] does not open it",
            key.id()
        ))),
        None => Err(Error::illegal_argument(needed)),
    }
}

/// Writes the global state of a snapshot. It has connections and the webhooks of policies, which
/// the archive seals too.
pub(super) async fn write_global_state(
    repository: &Repository,
    state: &ClusterState,
    snapshot: &RunningSnapshot,
) -> Result<()> {
    let record = match (&snapshot.clone_of, key_of_running(snapshot)?) {
        (Some(source), _) if snapshot.header.key_id.is_some() => layout::encode(
            &repository
                .require::<Sealed>(&layout::global_key(source))
                .await?,
        )?,
        (Some(source), _) => layout::encode(
            &repository
                .require::<GlobalState>(&layout::global_key(source))
                .await?,
        )?,
        (None, Some(key)) => layout::encode(&key.seal(GLOBAL_STATE, &GlobalState::of(state))?)?,
        (None, None) => layout::encode(&GlobalState::of(state))?,
    };
    repository
        .put(&layout::global_key(&snapshot.header.uuid), record)
        .await
}

/// Reads the global state of a snapshot, with its key if it has one.
pub(super) async fn read_global_state(
    repository: &Repository,
    header: &SnapshotHeader,
    key: Option<&Key>,
) -> Result<GlobalState> {
    let object = layout::global_key(&header.uuid);
    match key {
        Some(key) => key.open(GLOBAL_STATE, &repository.require::<Sealed>(&object).await?),
        None => repository.require(&object).await,
    }
}
