//! Copies that stream to each other on several threads, while clients write and the primary
//! changes.

use super::*;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use tandem_common::log;
use tokio::task::JoinHandle;

const COPIES: usize = 3;

/// The number of successive primaries.
const ROUNDS: usize = 6;

const WRITERS: usize = 4;

/// The number of acknowledged writes per round before the next primary takes over.
const ANSWERED: usize = 60;

/// How long a stream waits for new operations or a new global checkpoint.
const POLL: Duration = Duration::from_millis(50);

fn name(copy: usize) -> AllocationId {
    AllocationId(format!("copy {copy}"))
}

fn in_background<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> JoinHandle<T> {
    #[expect(
        clippy::disallowed_methods,
        reason = "a test that waits for the outcome itself"
    )]
    tokio::spawn(work)
}

/// Runs one connection: matches the translogs, then replicates until an error or the end of the
/// term.
async fn connection(
    primary: &IndexShard,
    primary_term: PrimaryTerm,
    to: usize,
    copy: &IndexShard,
) -> Result<()> {
    copy.activate_replica(primary_term).await?;
    let history = primary.history();
    let matched = copy
        .match_log(primary_term, &history.lineage, history.max_seq_no)
        .await?;
    primary.track_copy(&name(to), matched);
    let mut end = matched;
    let mut global = SeqNo::NONE;
    while primary.primary_term() == Some(primary_term) {
        primary
            .wait_for_operations_or_checkpoint(end, global, POLL)
            .await;
        let operations = primary.operations_for_copy(end.next(), 2000).await?;
        global = primary.history().global_checkpoint;
        let previous = end;
        end = operations.last().map_or(end, |last| last.seq_no);
        let progress = copy
            .append_as_replica(primary_term, previous, operations, global, soon())
            .await?;
        primary.update_copy_checkpoint(&name(to), progress.local_checkpoint);
    }
    Ok(())
}

/// Streams to a copy until either side learns of a newer primary.
async fn stream(
    primary: Arc<IndexShard>,
    primary_term: PrimaryTerm,
    to: usize,
    copy: Arc<IndexShard>,
) -> Result<()> {
    let deadline = soon();
    while primary.primary_term() == Some(primary_term) {
        match connection(&primary, primary_term, to, &copy).await {
            Ok(()) => {}
            Err(Error::IllegalState { .. }) if copy.inner.log.highest_term() > primary_term => {
                return Ok(());
            }
            Err(error @ Error::ShardNotReady { .. }) if clock::now() < deadline => {
                log::debug!(%error, "again")
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

type Answers = Arc<Mutex<BTreeMap<SeqNo, (PrimaryTerm, String)>>>;

/// Writes to a copy as long as it is the primary.
async fn writer(primary: Arc<IndexShard>, number: usize, answers: Answers) -> Result<()> {
    for count in 0.. {
        let id = format!("{}", (number * 7 + count) % 20);
        let operations =
            vec![primary.parse_any(index(&id, &format!("{number} {count}"))); 1 + count % 3];
        match primary.write(operations, soon()).await {
            Ok(results) => {
                for result in results {
                    let result = result?;
                    let before = answers
                        .lock()
                        .insert(result.seq_no, (result.op_term, id.clone()));
                    assert_eq!(before, None, "[{}] was answered twice", result.seq_no);
                }
            }
            Err(Error::ShardNotReady { .. }) => return Ok(()),
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_acknowledged_is_lost_while_the_primary_changes_under_load() {
    let stores: Vec<TestStore> = (0..COPIES)
        .map(|_| TestStore::new().with("index.translog.generation_threshold_size", "8kb"))
        .collect();
    let mut shards = Vec::new();
    for store in &stores {
        shards.push(
            IndexShard::create(store.open_shard(), HistoryId("history".into()))
                .await
                .unwrap(),
        );
    }
    let answers = Answers::default();
    let mut streams = Vec::new();
    let mut writers = Vec::new();
    for round in 0..ROUNDS {
        let node = round % COPIES;
        let primary_term = PrimaryTerm(round as u64 + 1);
        let others: Vec<usize> = (0..COPIES).filter(|other| *other != node).collect();
        shards[node]
            .activate_primary(
                primary_term,
                &others.iter().map(|other| name(*other)).collect(),
            )
            .await
            .unwrap();
        for other in others {
            streams.push(in_background(stream(
                shards[node].clone(),
                primary_term,
                other,
                shards[other].clone(),
            )));
        }
        for number in 0..WRITERS {
            writers.push(in_background(writer(
                shards[node].clone(),
                number,
                answers.clone(),
            )));
        }
        let deadline = soon();
        let before = answers.lock().len();
        while answers.lock().len() < before + ANSWERED {
            assert!(
                clock::now() < deadline,
                "the copies do not come along under {primary_term}"
            );
            clock::sleep(Duration::from_millis(1)).await;
        }
    }
    let last = &shards[(ROUNDS - 1) % COPIES];
    let end = last.history().max_seq_no;
    for shard in &shards {
        shard
            .wait_global_checkpoint(end, Duration::from_secs(30))
            .await;
    }
    last.activate_replica(PrimaryTerm(ROUNDS as u64 + 1))
        .await
        .unwrap();
    // Abort the last primary's writers: no new primary will resolve their pending writes.
    writers
        .split_off(writers.len() - WRITERS)
        .iter()
        .for_each(JoinHandle::abort);
    for ended in writers.into_iter().chain(streams) {
        ended.await.unwrap().unwrap();
    }
    let logs: Vec<_> = shards
        .iter()
        .map(|shard| shard.inner.log.read(SeqNo(0), end, usize::MAX).unwrap())
        .collect();
    assert!(
        logs.iter().all(|log| log.len() as i64 == end.0 + 1)
            && logs.windows(2).all(|two| two[0] == two[1])
    );
    for (seq_no, (op_term, id)) in answers.lock().iter().filter(|(seq_no, _)| **seq_no <= end) {
        let held = &logs[0][usize::try_from(seq_no.0).unwrap()];
        assert_eq!((&held.op_term, &held.id), (op_term, id), "[{seq_no}]");
    }
}
