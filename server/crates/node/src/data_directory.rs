//! The data directory of a node: its lock, its format and the node's identity.
//!
//! The format is the feature level of the cluster. It is raised only after every node is upgraded,
//! so a node can be downgraded until then. Afterwards an older release refuses the directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_cluster::offline::StoredMetadata;
use tandem_common::env::fs::{self, File};
use tandem_common::{Error, IndexUuid, NodeId, Result, blocking, log};
use tandem_config::data_folder;
use tandem_state::{ClusterState, FEATURE_LEVEL};
use tokio::sync::watch;

/// The file that names the format.
const VERSION: &str = "VERSION";

/// Locks the directory, checks its version, and reads or creates the node's identity.
pub(crate) fn prepare(data: &Path) -> Result<(File, NodeId)> {
    fs::create_folders(data)?;
    let lock = lock(&data.join("node.lock"))?;
    check_format(data)?;
    let path = data.join("node.id");
    // A node that has lost its metadata has forgotten its votes and acknowledgements, so it must
    // take a new identity.
    let found = if fs::exists(&data.join("raft/log")) {
        fs::read_if_exists(&path)?
    } else {
        None
    };
    // Without metadata every index would look like one that was deleted.
    if found.is_none() && !fs::list(&data.join("indices"))?.is_empty() {
        let folder = data.display();
        return Err(Error::IllegalState {
            reason: format!(
                "[{folder}] holds indices but not the metadata that belongs to them; it is not used, so that nothing is lost"
            ),
        });
    }
    data_folder::mark_if_new(data, FEATURE_LEVEL)?;
    let id = match found {
        Some(bytes) => NodeId(String::from_utf8_lossy(&bytes).trim().to_owned()),
        None => {
            let id = NodeId::random();
            fs::write_durably(&path, id.as_str().as_bytes())?;
            id
        }
    };
    Ok((lock, id))
}

fn lock(path: &Path) -> Result<File> {
    let existing = fs::read_if_exists(path)?;
    let mut file = if existing.is_some() {
        File::open(path)?
    } else {
        File::create(path)?
    };
    if !file.try_lock()? {
        let holder = existing
            .map(|bytes| String::from_utf8_lossy(&bytes).trim().to_owned())
            .unwrap_or_default();
        let folder = path.parent().unwrap_or(path).display().to_string();
        return Err(Error::IllegalState {
            reason: format!(
                "the data directory [{folder}] is in use by the process with id [{holder}]; stop it or choose another path.data"
            ),
        });
    }
    file.set_len(0)?;
    file.write_all(std::process::id().to_string().as_bytes())?;
    Ok(file)
}

/// Returns the format of the directory. A new directory has the first format until its cluster
/// reports a higher feature level.
fn check_format(data: &Path) -> Result<u32> {
    let path = data.join(VERSION);
    let Some(found) = fs::read_if_exists(&path)? else {
        fs::write_durably(&path, b"1")?;
        return Ok(1);
    };
    let found = String::from_utf8_lossy(&found).trim().to_owned();
    found.parse().ok().filter(|format| (1..=FEATURE_LEVEL).contains(format)).ok_or_else(|| Error::IllegalState {
        reason: format!(
            "[{}] says that the data was written in format version [{found}]; this program reads versions up to [{FEATURE_LEVEL}]",
            path.display()
        ),
    })
}

/// Checks the folder of a node that lacks the data role.
///
/// # Errors
/// The node holds shards, and had the role when it last ran. They may be the only copies, and would
/// vanish from the cluster. A node that has run without the role before only warns, so that an
/// upgrade does not stop it.
pub(crate) fn check_unused_shards(data: &Path, node: &NodeId) -> Result<()> {
    let folder = data.join("indices");
    let mut shards = 0;
    for index in fs::list(&folder)? {
        let entries = fs::list(&folder.join(index)).unwrap_or_default();
        shards += entries
            .iter()
            .filter(|name| name.parse::<u32>().is_ok())
            .count();
    }
    if shards == 0 {
        return Ok(());
    }

    // If the metadata cannot be read, opening it reports that next.
    let folder = folder.display();
    if StoredMetadata::read(&data.join("raft")).is_ok_and(|stored| stored.had_data_role(node)) {
        let reason = format!(
            "this node holds {shards} shard copies, which the cluster would lose because [node.roles] no longer has [data]. Start it with \
             that role, name it in [cluster.routing.allocation.exclude._name], and remove the role once _cat/shards lists none on it. If \
             the cluster is green without this node, you may move the folder [{folder}] away instead"
        );
        return Err(Error::IllegalState { reason });
    }
    log::error!(
        shards,
        %folder,
        "this node has shard data but not the data role, so it serves none of it; add [data] to [node.roles], or delete the folder once \
         the cluster is green"
    );
    Ok(())
}

/// Moves the indices that the cluster state lacks to the folder `dangling`.
pub(crate) fn set_aside_unknown_indices(data: &Path, state: &ClusterState) -> Result<()> {
    let indices = data.join("indices");
    let dangling = data.join("dangling");
    for uuid in fs::list(&indices)?
        .into_iter()
        .filter(|uuid| state.index_by_uuid(&IndexUuid(uuid.clone())).is_none())
    {
        log::warn!(index_uuid = uuid, folder = %dangling.display(), "setting aside an index that the cluster does not know");
        fs::create_folders(&dangling)?;
        fs::rename(&indices.join(&uuid), &dangling.join(&uuid))?;
        fs::sync_folder(&dangling)?;
        fs::sync_folder(&indices)?;
    }
    Ok(())
}

/// Records the format of this release once the cluster has reached it.
pub(crate) async fn record_format(data: PathBuf, mut states: watch::Receiver<Arc<ClusterState>>) {
    if states
        .wait_for(|state| state.feature_level == FEATURE_LEVEL)
        .await
        .is_err()
    {
        return;
    }
    if let Err(error) = blocking::run(move || raise_format(&data)).await {
        log::warn!(%error, "the data format was not recorded; the next start tries again");
    }
}

fn raise_format(data: &Path) -> Result<()> {
    if check_format(data)? < FEATURE_LEVEL {
        fs::write_durably(&data.join(VERSION), FEATURE_LEVEL.to_string().as_bytes())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use tandem_common::env::disk::{TestDisk, Variant};

    fn add_metadata(data: &Path) {
        fs::create_folders(&data.join("raft")).unwrap();
        fs::write_durably(&data.join("raft/log"), b"").unwrap();
    }

    #[test]
    fn a_data_directory_is_locked_and_keeps_its_identity_while_its_metadata_exists() {
        let folder = tempfile::tempdir().unwrap();
        add_metadata(folder.path());
        let (held, id) = prepare(folder.path()).unwrap();
        let error = prepare(folder.path()).expect_err("the lock is held");
        assert!(
            error
                .to_string()
                .contains(&format!("process with id [{}]", std::process::id())),
            "{error}"
        );
        drop(held);
        assert_eq!(prepare(folder.path()).unwrap().1, id);
        fs::remove_folder(&folder.path().join("raft")).unwrap();
        assert_ne!(prepare(folder.path()).unwrap().1, id);
    }

    #[test]
    fn indices_without_their_metadata_are_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        drop(prepare(folder.path()).unwrap());
        fs::create_folders(&folder.path().join("indices/u/0")).unwrap();
        assert!(
            prepare(folder.path())
                .expect_err("refused")
                .to_string()
                .contains("so that nothing is lost")
        );
        add_metadata(folder.path());
        assert!(prepare(folder.path()).is_ok());
    }

    #[test]
    fn data_of_another_layout_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        fs::write_durably(&folder.path().join("VERSION"), b"99").unwrap();
        assert!(
            prepare(folder.path())
                .expect_err("refused")
                .to_string()
                .contains("version [99]")
        );
    }

    #[test]
    fn a_crash_at_any_file_operation_leaves_a_directory_that_opens_with_its_identity_and_format() {
        let folder = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(folder.path()).unwrap();
        let (_, id) = prepare(folder.path()).unwrap();
        add_metadata(folder.path());
        let has_metadata = disk.position();
        raise_format(folder.path()).unwrap();
        let has_format = disk.position();
        drop(prepare(folder.path()).unwrap());
        let mut replay = disk.replay();
        let mut states = BTreeMap::new();
        for position in 0..=replay.len() {
            replay.advance(position);
            for variant in Variant::all(position as u64) {
                let state = replay.state(variant);
                states.insert(state.digest(), (state, position));
            }
        }
        for (state, position) in states.into_values() {
            let crashed = tempfile::tempdir().unwrap();
            let what = replay.describe(position);
            state.write_to(crashed.path()).unwrap();
            let data = crashed.path();
            let _unsynced = TestDisk::install(data).unwrap();
            let (_lock, found) = prepare(data).unwrap_or_else(|error| panic!("{what}: {error}"));
            let is_used = fs::exists(&data.join("raft/log"));
            assert!(is_used || position < has_metadata, "{what}");
            assert_eq!(found == id, is_used, "{what}");
            assert!(
                check_format(data).unwrap() == FEATURE_LEVEL || position < has_format,
                "{what}"
            );
            assert!(fs::exists(&data.join("CREATED")), "{what}");
        }
    }
}
