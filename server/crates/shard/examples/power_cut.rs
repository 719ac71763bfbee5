//! The shard that `scripts/check/power-cuts.sh` tests. It verifies the writes that earlier runs
//! acknowledged, then writes and prints acknowledgements to stdout until the power is cut.
//!
//! `power_cut FOLDER` reads one line `WRITER NUMBER HIGHEST` per writer from stdin. `NUMBER` is the
//! last acknowledged operation. `HIGHEST` is the highest one ever printed, possibly too late to
//! count as acknowledged. The program prints `checked …`, then `WRITER NUMBER` after each batch. On
//! an error it prints `ended …`.
//!
//! Operation `number` targets the document `WRITER-(number % 40)`. Every seventh operation is a
//! delete; the others index the number. `NUMBER` and `HIGHEST` therefore determine the valid states
//! of each document.

use std::collections::HashMap;
use std::io::{BufRead as _, Write as _};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::env::{clock, fs};
use tandem_common::{
    Error, HistoryId, IndexUuid, PrimaryTerm, Result, SeqNo, Settings, ShardId, Tasks,
};
use tandem_mapping::{Mapping, MappingRules};
use tandem_shard::{Condition, IndexShard, OpenShard, WriteKind, WriteOperation};

/// The number of concurrent writers.
const WRITERS: u64 = 4;

/// The number of documents per writer.
const IDS: i64 = 40;

/// One in this many operations is a delete.
const DELETION_EVERY: i64 = 7;

/// The largest batch, and so the most operations in flight after the last printed one.
const BATCH_MAX: i64 = 24;

/// The progress of a writer.
#[derive(Clone, Copy)]
struct Progress {
    /// The last acknowledged operation. All operations up to and including it must survive.
    acknowledged: i64,
    /// The highest operation ever printed. Up to one more batch may have survived.
    highest: i64,
}

/// The timeout of an operation on a healthy disk.
const PATIENCE: Duration = Duration::from_secs(60);

fn print_line(line: &str) -> Result<()> {
    let mut out = std::io::stdout().lock();
    writeln!(out, "{line}")?;
    Ok(out.flush()?)
}

fn id(writer: u64, number: i64) -> String {
    format!("{writer}-{}", number % IDS)
}

fn operation(writer: u64, number: i64) -> WriteOperation {
    let kind = if number % DELETION_EVERY == 0 {
        WriteKind::Delete
    } else {
        WriteKind::Index {
            source: format!("{{\"n\":{number}}}").into(),
        }
    };
    WriteOperation {
        id: id(writer, number),
        routing: None,
        kind,
        condition: Condition::None,
        operation_id: 0,
    }
}

fn open_shard(folder: &str) -> Result<OpenShard> {
    let mut settings = Settings::new();
    settings.set("index.translog.generation_threshold_size", "16kb");
    settings.set("index.gc_deletes", "0s");
    let body = serde_json::json!({"properties": {"n": {"type": "long"}}});
    Ok(OpenShard {
        shard: ShardId {
            index: "cut".into(),
            index_uuid: IndexUuid("uuid".into()),
            shard: 0,
        },
        path: PathBuf::from(folder).join("shard"),
        mapping: Arc::new(
            Mapping::default().merge(&body, &MappingRules::from_settings(&settings))?,
        ),
        analysis: Arc::new(AnalyzerRegistry::default()),
        settings: Arc::new(settings),
        buffer: tandem_shard::IndexBuffer::default(),
        tasks: Tasks::new(),
        ceiling: None,
    })
}

fn illegal_state(reason: String) -> Error {
    Error::IllegalState { reason }
}

/// Verifies the shard's contents against the acknowledged operations.
async fn check(shard: &IndexShard, reached: &HashMap<u64, Progress>) -> Result<()> {
    let history = shard.history();
    let mut next = history.lowest_retained;
    while next <= history.max_seq_no {
        let operations = shard.operations(next, 1 << 20).await?;
        for operation in &operations {
            if operation.seq_no != next {
                return Err(illegal_state(format!(
                    "the log has [{}] where [{next}] should be",
                    operation.seq_no
                )));
            }
            next = next.next();
        }
        if operations.is_empty() {
            return Err(illegal_state(format!("the log has a gap at [{next}]")));
        }
    }
    shard.refresh().await?;
    for (
        writer,
        Progress {
            acknowledged: last,
            highest,
        },
    ) in reached
    {
        for slot in 0..IDS {
            // The last acknowledged operation on this document.
            let newest = last - (last - slot).rem_euclid(IDS);
            // A later operation that was in flight is valid too.
            let possible: Vec<i64> = (newest..=highest + BATCH_MAX)
                .step_by(IDS as usize)
                .filter(|number| *number > 0)
                .collect();
            for realtime in [true, false] {
                let found = shard
                    .get(&id(*writer, slot), realtime, clock::now() + PATIENCE)
                    .await?
                    .map(|found| found.source);
                let is = |number: &i64| match &operation(*writer, *number).kind {
                    WriteKind::Index { source } => found.as_ref() == Some(source),
                    WriteKind::Delete | WriteKind::Create { .. } | WriteKind::IndexNew { .. } => {
                        found.is_none()
                    }
                };
                let nothing_yet = newest <= 0 && found.is_none();
                if !nothing_yet && !possible.iter().any(is) {
                    let logged = last_logged(shard, &id(*writer, slot)).await?;
                    let state = shard.stats();
                    return Err(illegal_state(format!(
                        "writer [{writer}] was acknowledged up to [{last}]; document [{slot}] (realtime {realtime}) is {found:?}, not one of \
                         {possible:?}; in the log, from [{}] to [{}], it was last {logged:?}; the index is at [{}]",
                        history.lowest_retained, history.max_seq_no, state.refreshed_checkpoint
                    )));
                }
            }
        }
    }
    Ok(())
}

/// Lists the translog operations on a document, for an error message.
async fn last_logged(shard: &IndexShard, id: &str) -> Result<Vec<String>> {
    let operations = shard
        .operations(shard.history().lowest_retained, usize::MAX)
        .await?;
    let mine = operations.iter().filter(|operation| operation.id == id);
    Ok(mine
        .map(|operation| {
            format!(
                "[{}] v{} {:?}",
                operation.seq_no, operation.version, operation.kind
            )
        })
        .collect())
}

async fn write(shard: Arc<IndexShard>, writer: u64, mut number: i64) -> Result<()> {
    loop {
        let batch = 1 + (number * 7 + writer as i64) % BATCH_MAX;
        let parsed = (number..number + batch)
            .map(|number| shard.parse(operation(writer, number)))
            .collect::<Result<Vec<_>>>()?;
        for result in shard.write(parsed, clock::now() + PATIENCE).await? {
            result?;
        }
        number += batch;
        print_line(&format!("{writer} {}", number - 1))?;
        match number % 11 {
            0 => shard.flush().await?,
            1 => shard.refresh().await?,
            2 if writer == 0 => shard.force_merge(1).await?,
            3 => {
                let name = format!("lease {writer}");
                let retaining = SeqNo(shard.history().global_checkpoint.0);
                let renewed = shard.renew_lease(&name, retaining, "ccr").await;
                if let Err(Error::RetentionLeaseNotFound { .. }) = renewed {
                    shard.add_lease(&name, retaining, "ccr").await?;
                }
            }
            _ => {}
        }
    }
}

async fn verify_and_write(folder: &str) -> Result<()> {
    let mut reached = HashMap::new();
    for line in std::io::stdin().lock().lines() {
        let line = line?;
        let numbers: Option<Vec<i64>> = line.split(' ').map(|number| number.parse().ok()).collect();
        let parsed = numbers.as_deref().and_then(|numbers| match numbers {
            [writer, acknowledged, highest] => {
                Some((u64::try_from(*writer).ok()?, *acknowledged, *highest))
            }
            _ => None,
        });
        let (writer, acknowledged, highest) =
            parsed.ok_or_else(|| illegal_state(format!("[{line}] is no acknowledgement")))?;
        reached.insert(
            writer,
            Progress {
                acknowledged,
                highest,
            },
        );
    }
    let exists = fs::exists(&PathBuf::from(folder).join("shard/translog/translog.ckp"));
    let shard = if exists || !reached.is_empty() {
        IndexShard::open(open_shard(folder)?).await?
    } else {
        IndexShard::create(open_shard(folder)?, HistoryId("history".into())).await?
    };
    // A higher primary term than any before, since `max_seq_no` grows with each run.
    let primary_term = PrimaryTerm(u64::try_from(shard.history().max_seq_no.0 + 2).unwrap_or(1));
    shard
        .activate_primary(primary_term, &std::collections::BTreeSet::new())
        .await?;
    check(&shard, &reached).await?;
    print_line(&format!(
        "checked {} operations",
        shard.history().max_seq_no.next()
    ))?;
    let writers = (0..WRITERS).map(|writer| {
        // Repeat the operations that may have been in flight, with the same batch boundaries.
        let next = reached
            .get(&writer)
            .map_or(1, |reached| reached.acknowledged + 1);
        write(shard.clone(), writer, next)
    });
    let mut writers: Vec<_> = writers.map(Box::pin).collect();
    std::future::poll_fn(|context| {
        for writer in &mut writers {
            if let std::task::Poll::Ready(outcome) = writer.as_mut().poll(context) {
                return std::task::Poll::Ready(outcome);
            }
        }
        std::task::Poll::Pending
    })
    .await
}

fn main() -> std::process::ExitCode {
    let Some(folder) = std::env::args().nth(1) else {
        return std::process::ExitCode::from(2);
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime,
        Err(_) => return std::process::ExitCode::from(2),
    };
    let outcome = runtime.block_on(verify_and_write(&folder));
    runtime.shutdown_background();
    match outcome {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            let _ = print_line(&format!("ended {error}"));
            std::process::ExitCode::FAILURE
        }
    }
}
