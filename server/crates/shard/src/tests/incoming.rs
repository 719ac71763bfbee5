//! Copies of a commit's files: what they read, how they go on after an interruption, and what they
//! refuse.

use super::damage::{LargeStore, flip};
use super::follower::{copy, send};
use super::*;
use std::collections::HashSet;
use tandem_common::env::disk::{TestDisk, Variant};

fn size(lease: &CommitLease) -> u64 {
    lease.files.iter().map(|file| file.length).sum()
}

/// Returns a source, its commit, and the parameters of a target in `folder`.
async fn source_for(
    folder: &Path,
) -> (
    LargeStore,
    Arc<IndexShard>,
    CommitLease,
    impl Fn() -> OpenShard + use<>,
) {
    let store = LargeStore::new().await;
    let source = store.open().await.unwrap();
    let lease = source.acquire_commit().await.unwrap();
    let path = folder.join("shard");
    let mapping = store.open_shard().mapping;
    (store, source, lease, move || OpenShard {
        path: path.clone(),
        mapping: Arc::clone(&mapping),
        ..TestStore::new().open_shard()
    })
}

/// Sends every file up to this part of its length, as a process that has just started. Returns how
/// many bytes were sent.
fn send_part(lease: &CommitLease, folder: &Path, percent: u64) -> Result<u64> {
    let files = IncomingFiles::default().expect(&folder.join("shard"), &lease.files)?;
    files
        .iter()
        .map(|file| send(lease, file, file.wanted().length * percent / 100))
        .sum()
}

fn stored_fields(lease: &CommitLease) -> &CommitFile {
    lease
        .files
        .iter()
        .find(|file| file.name.ends_with(".store"))
        .unwrap()
}

#[tokio::test]
async fn a_copy_reads_its_source_once_and_its_target_not_at_all() {
    let there = tempfile::tempdir().unwrap();
    let (store, source, _, target) = source_for(there.path()).await;
    let [source_disk, target_disk] =
        [store.0.path(), there.path()].map(|folder| TestDisk::install(folder).unwrap());

    let lease = source.acquire_commit().await.unwrap();
    assert!(
        source_disk.take_bytes_read() < size(&lease) / 20,
        "to list the files"
    );
    let incoming = IncomingFiles::default();
    for file in incoming.expect(&target().path, &lease.files).unwrap() {
        let CommitFile { name, length, .. } = file.wanted();
        file.write(
            file.arrived().unwrap(),
            &lease.read(name, 0, *length as usize).unwrap(),
        )
        .unwrap();
    }
    assert!(
        source_disk.take_bytes_read() <= size(&lease),
        "to send them"
    );

    let opened_by_source = {
        source.close().await.unwrap();
        store.open().await.unwrap().close().await.unwrap();
        source_disk.take_bytes_read()
    };
    IndexShard::create_from_files(target(), lease.describe(), incoming)
        .await
        .unwrap();
    let read = target_disk.take_bytes_read();
    assert!(
        read <= opened_by_source + size(&lease) / 20 && read < size(&lease) / 2,
        "{read} of {}",
        size(&lease)
    );
}

#[tokio::test]
async fn a_copy_goes_on_after_a_restart_of_its_target() {
    let there = tempfile::tempdir().unwrap();
    let (_store, source, lease, target) = source_for(there.path()).await;
    let first = send_part(&lease, there.path(), 60).unwrap();
    let second = send_part(&lease, there.path(), 100).unwrap();
    let commit_point = lease
        .files
        .iter()
        .find(|file| file.name == "meta.json")
        .unwrap()
        .length;
    assert_eq!(
        first + second,
        size(&lease) + commit_point * 60 / 100,
        "only the commit point begins anew"
    );
    assert_eq!(send_part(&lease, there.path(), 100).unwrap(), 0);

    let copied =
        IndexShard::create_from_files(target(), lease.describe(), copy(&lease, there.path()).await)
            .await
            .unwrap();
    assert_eq!(
        delta::digest::of_all(&copied.searcher()),
        delta::digest::of_all(&source.searcher())
    );
}

#[tokio::test]
async fn what_was_damaged_between_two_attempts_is_copied_again() {
    for percent in [60, 100] {
        let there = tempfile::tempdir().unwrap();
        let (_store, _source, lease, target) = source_for(there.path()).await;
        send_part(&lease, there.path(), percent).unwrap();
        let victim = target()
            .path
            .join("index")
            .join(&stored_fields(&lease).name);
        flip(&victim, 100);
        if percent < 100 {
            let error = send_part(&lease, there.path(), 100).unwrap_err();
            assert!(
                error.is_retryable() && error.to_string().contains(victim.to_str().unwrap()),
                "it shows at the end: {error}"
            );
        }
        assert!(send_part(&lease, there.path(), 100).unwrap() >= stored_fields(&lease).length);

        let copied = IndexShard::create_from_files(
            target(),
            lease.describe(),
            copy(&lease, there.path()).await,
        )
        .await
        .unwrap();
        copied.scrub(Duration::ZERO, &unthrottled()).await.unwrap();
    }
}

#[tokio::test]
async fn a_file_counts_only_if_it_matches_the_commit_and_its_own_footer() {
    let there = tempfile::tempdir().unwrap();
    let (_store, _source, lease, target) = source_for(there.path()).await;
    let wanted = stored_fields(&lease);
    let mut bytes = lease
        .read(&wanted.name, 0, wanted.length as usize)
        .unwrap()
        .to_vec();
    bytes[100] ^= 1;

    // A source that has listed a damaged file gives the checksum of the damage.
    for crc32 in [wanted.crc32, crc32fast::hash(&bytes)] {
        let mut commit = lease.describe();
        commit
            .files
            .iter_mut()
            .filter(|file| file.name == wanted.name)
            .for_each(|file| file.crc32 = crc32);
        let incoming = IncomingFiles::default();
        for file in incoming.expect(&target().path, &commit.files).unwrap() {
            if file.wanted().name == wanted.name {
                assert!(matches!(
                    file.write(file.arrived().unwrap(), &bytes),
                    Err(Error::Corrupt { .. })
                ));
            } else {
                send(&lease, &file, file.wanted().length).unwrap();
            }
        }
        assert!(matches!(
            IndexShard::create_from_files(target(), commit, incoming).await,
            Err(Error::Corrupt { .. })
        ));
    }
}

#[tokio::test]
async fn a_file_of_the_same_name_and_length_with_other_contents_is_not_reused() {
    // One segment with few deletes, so that neither a merge nor the end of an empty segment takes
    // the file of deletes away.
    let here = TestStore::new().with("index.refresh_interval", "-1");
    let there = TestStore::new();
    let source = here.primary().await;
    source
        .all((0..50).map(|id| index(&id.to_string(), "1")).collect())
        .await;
    source.refresh().await.unwrap();
    source.one(delete("0")).await.unwrap();
    let lease = source.acquire_commit().await.unwrap();
    let deletes = lease
        .files
        .iter()
        .find(|file| file.name.ends_with(".del"))
        .unwrap();
    drop(copy(&lease, there.path()).await);

    // Another primary has deleted another document, under the same number.
    let path = there.path().join("shard/index").join(&deletes.name);
    let mut body = fs::read(&path).unwrap();
    body.truncate(body.len() - store::checksum::footer(0).len());
    body[4] ^= 0b011;
    fs::write_durably(
        &path,
        &[&body[..], &store::checksum::footer(crc32fast::hash(&body))].concat(),
    )
    .unwrap();
    assert!(send_part(&lease, there.path(), 100).unwrap() == deletes.length);
}

#[tokio::test]
async fn ci_a_copy_can_be_completed_after_a_power_cut_at_any_point() {
    let there = tempfile::tempdir().unwrap();
    let (store, source, lease, _) = source_for(there.path()).await;
    let expected = delta::digest::of_all(&source.searcher());
    let disk = TestDisk::install(there.path()).unwrap();
    drop(copy(&lease, there.path()).await);

    let replay = disk.replay();
    let mut at = replay.clone();
    let mut seen = HashSet::new();
    let mut refused = 0;
    for position in 0..=replay.len() {
        at.advance(position);
        for state in Variant::all(position as u64)
            .into_iter()
            .map(|variant| at.state(variant))
            .filter(|state| seen.insert(state.digest()))
        {
            let folder = tempfile::tempdir().unwrap();
            state.write_to(folder.path()).unwrap();
            let _disk = TestDisk::install(folder.path()).unwrap();
            // A file with a hole is refused once it is complete, and the next attempt copies it
            // again.
            refused += usize::from(send_part(&lease, folder.path(), 100).is_err());
            let open = OpenShard {
                path: folder.path().join("shard"),
                ..store.open_shard()
            };
            let copied = IndexShard::create_from_files(
                open,
                lease.describe(),
                copy(&lease, folder.path()).await,
            )
            .await
            .unwrap();
            copied.scrub(Duration::ZERO, &unthrottled()).await.unwrap();
            assert_eq!(
                delta::digest::of_all(&copied.searcher()),
                expected,
                "after {}",
                replay.describe(position)
            );
        }
    }
    assert!(
        seen.len() > 50 && refused > 0,
        "{} states, {refused} with a hole",
        seen.len()
    );
}
