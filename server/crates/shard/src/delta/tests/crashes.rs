//! A crash at any moment of a delta resync or a truncation.

use super::*;

/// Opens and checks the disk states that a crash could leave from position `began` on. States
/// before `dense` are sampled, and all later ones are checked.
async fn crash_states<T>(
    place: &TestStore,
    disk: &TestDisk,
    (began, dense): (usize, usize),
    check: impl AsyncFn(Arc<IndexShard>, usize) -> std::result::Result<T, String>,
) -> Vec<T> {
    let mut replay = disk.replay();
    let mut seen = BTreeSet::new();
    let mut outcomes = Vec::new();
    for position in began..=replay.len() {
        replay.advance(position);
        for variant in Variant::all(position as u64) {
            let state = replay.state(variant);
            // Skip duplicate states, but check a state again if it recurs at the final position.
            if !seen.insert((state.digest(), position == replay.len()))
                || seen.len() % CRASH_STRIDE != 0 && position < dense
            {
                continue;
            }
            let folder = tempfile::tempdir().unwrap();
            state.write_to(folder.path()).unwrap();
            let _quick = TestDisk::install(folder.path()).unwrap();
            let open = OpenShard {
                path: folder.path().join("shard"),
                ..place.open_shard()
            };
            let context = |error: String| {
                format!(
                    "crash after {position} ({}), {variant:?}: {error}",
                    replay.describe(position)
                )
            };
            let shard = IndexShard::open(open)
                .await
                .map_err(|error| context(error.to_string()))
                .unwrap();
            outcomes.push(check(shard, position).await.map_err(context).unwrap());
        }
    }
    outcomes
}

/// When sampling, one in this many crash states is checked.
const CRASH_STRIDE: usize = 9;

#[tokio::test]
async fn a_crash_at_any_moment_leaves_the_old_state_or_the_new_one() {
    let here = TestStore::new();
    let there = TestStore::new();
    let (old, new) = diverged(&here, &there).await;
    let before = digest(&old).await;
    old.close().await.unwrap();
    drop(old);
    let disk = TestDisk::install(here.path()).unwrap();
    let old = here.reopen(2).await;
    let began = disk.position();
    let (_, prepared) = delta(&old, &new).await;
    let complete = disk.position();
    let switched = old
        .switch_generation(&prepared, here.open_shard())
        .await
        .unwrap();
    let ended = disk.position();
    let after = digest(&switched).await;
    drop((old, switched));
    let check = async |shard: Arc<IndexShard>, position: usize| {
        let found = digest(&shard).await;
        let waiting = shard
            .prepared_delta()
            .await
            .map_err(|error| error.to_string())?;
        if position >= ended && found != after {
            return Err("the new state is lost".to_owned());
        }
        if position >= complete && found != after && waiting.as_ref() != Some(&prepared) {
            return Err("the complete generation is lost".to_owned());
        }
        if found != before && found != after {
            return Err("it is neither the old state nor the new one".to_owned());
        }
        if waiting.is_some() && found == before {
            let open = OpenShard {
                path: shard.inner.base.clone(),
                ..here.open_shard()
            };
            let switched = shard
                .switch_generation(&prepared, open)
                .await
                .map_err(|error| error.to_string())?;
            if digest(&switched).await != after {
                return Err("the generation that waits is not whole".to_owned());
            }
            switched
                .activate_primary(PrimaryTerm(6000), &alone())
                .await
                .map_err(|error| error.to_string())?;
        } else {
            shard
                .activate_primary(PrimaryTerm(6000), &alone())
                .await
                .map_err(|error| error.to_string())?;
        }
        Ok((found == after, waiting.is_some()))
    };
    let outcomes = crash_states(&here, &disk, (began, complete), check).await;
    for expected in [(false, false), (false, true), (true, false)] {
        assert!(
            outcomes.contains(&expected),
            "{expected:?} of {}",
            outcomes.len()
        );
    }
}

#[tokio::test]
async fn a_crash_during_truncation_leaves_the_translog_intact_or_fully_truncated() {
    let place = TestStore::new().with("index.translog.generation_threshold_size", "600b");
    let disk = TestDisk::install(place.path()).unwrap();
    let shard = place.primary().await;
    for id in 0..3 {
        shard.one(write(id, 0)).await.unwrap();
    }
    {
        let mut tracker = shard.inner.tracker.lock();
        tracker.track("silent", SeqNo(2));
        tracker.mark_in_sync("silent");
    }
    for id in 3..9 {
        let parsed = vec![shard.parse_any(write(id, 0))];
        let unknown = shard.write(parsed, clock::now()).await;
        assert!(matches!(unknown, Err(Error::Timeout { .. })));
        shard.inner.sync_log(soon()).await.unwrap();
    }
    let began = disk.position();
    shard.truncate_above(SeqNo(4)).await.unwrap();
    let ended = disk.position();
    drop(shard);
    let check = async |shard: Arc<IndexShard>, position: usize| {
        let end = shard.stats().max_seq_no;
        if !(4..=8).contains(&end) || position >= ended && end != 4 {
            return Err(format!("the log ends at [{end}]"));
        }
        shard
            .activate_primary(PrimaryTerm(2), &alone())
            .await
            .map_err(|error| error.to_string())?;
        let next = shard
            .one(write(50, 0))
            .await
            .map_err(|error| error.to_string())?;
        if next.seq_no.0 != end + 1 || shard.stats().docs as i64 != end + 1 {
            return Err(format!("[{}] documents up to [{end}]", shard.stats().docs));
        }
        Ok(end)
    };
    let ends = crash_states(&place, &disk, (began, began), check).await;
    assert!(ends.contains(&8) && ends.contains(&4), "{ends:?}");
}
