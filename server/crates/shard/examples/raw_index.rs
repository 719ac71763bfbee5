//! Indexes a corpus with tantivy alone, using the same fields, analyzers, parsing and commits as a
//! shard. This is the baseline for measuring the cost of the translog, versioning, replication and
//! the server.
//!
//!     cargo run --release -p tandem-shard --example raw_index -- CORPUS.ndjson CORPUS.index.json [DOCUMENTS [PER_COMMIT]]
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "a program for people, outside the node"
)]

use bytes::Bytes;
use std::io::{BufRead as _, BufReader};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tandem_analysis::AnalyzerRegistry;
use tandem_common::{PrimaryTerm, SeqNo, Settings};
use tandem_index::index_document::IndexDocument;
use tandem_index::schema::{DocumentMeta, ShardSchema};
use tandem_mapping::{Mapping, MappingRules, ParseMode};
use tantivy::directory::MmapDirectory;
use tantivy::indexer::{IndexWriterOptions, UserOperation};
use tantivy::{Index, IndexSettings, IndexWriter};

/// The refresh interval of a shard under continuous indexing.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

/// The writer's memory budget, the same as a shard's.
const WRITER_BYTES: usize = 512 << 20;

/// Documents per batch passed to the writer, the same as in a shard.
const HANDED_OVER: usize = 64;

fn cpu_seconds() -> f64 {
    tandem_common::env::machine::Machine::default()
        .stats()
        .process_cpu_millis as f64
        / 1000.0
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, corpus, index_body, rest @ ..] = arguments.as_slice() else {
        return Err("raw_index CORPUS.ndjson CORPUS.index.json [DOCUMENTS [PER_COMMIT]]".into());
    };
    let limit: usize = rest.first().map_or(Ok(usize::MAX), |text| text.parse())?;
    let per_commit: Option<i64> = rest.get(1).map(|text| text.parse()).transpose()?;
    let body: serde_json::Value = serde_json::from_slice(&std::fs::read(index_body)?)?;
    let mapping = Arc::new(Mapping::parse(&body["mappings"], &MappingRules::default())?);
    let schema = ShardSchema::derive(Arc::clone(&mapping), None);
    let lines = BufReader::new(std::fs::File::open(corpus)?)
        .lines()
        .take(limit);
    let lines: Vec<Bytes> = lines
        .map(|line| line.map(Bytes::from))
        .collect::<Result<_, _>>()?;

    let folder = tempfile::tempdir()?;
    let settings = IndexSettings {
        docstore_compress_dedicated_thread: false,
        ..IndexSettings::default()
    };
    let index = Index::create(
        MmapDirectory::open(folder.path())?,
        schema.tantivy().clone(),
        settings,
    )?;
    let analysis = AnalyzerRegistry::new(&Settings::new())?;
    analysis.register(index.tokenizers());
    analysis.register(index.fast_field_tokenizer());
    let options = IndexWriterOptions::builder()
        .num_worker_threads(1)
        .num_merge_threads(1)
        .memory_budget_per_thread(WRITER_BYTES)
        .build();
    let mut writer: IndexWriter<IndexDocument> = index.writer_with_options(options)?;

    let began = Instant::now();
    let cpu_before = cpu_seconds();
    let mut committed = Instant::now();
    let mut queued = Vec::new();
    for (number, line) in (0i64..).zip(&lines) {
        let id = number.to_string();
        let parsed = mapping.parse_document(&id, line, ParseMode::Strict)?;
        let meta = DocumentMeta {
            id: &id,
            routing: None,
            seq_no: SeqNo(number),
            op_term: PrimaryTerm(1),
            version: 1,
            source: line.clone(),
        };
        queued.extend(
            schema
                .documents(parsed, meta)
                .into_iter()
                .map(UserOperation::Add),
        );
        if queued.len() >= HANDED_OVER {
            writer.run(std::mem::take(&mut queued))?;
        }
        if per_commit.map_or_else(
            || committed.elapsed() >= COMMIT_INTERVAL,
            |documents| number % documents == documents - 1,
        ) {
            writer.run(std::mem::take(&mut queued))?;
            writer.commit()?;
            committed = Instant::now();
        }
    }
    writer.run(queued)?;
    writer.commit()?;
    writer.wait_merging_threads()?;
    let cpu = cpu_seconds() - cpu_before;
    let documents = lines.len();
    #[allow(clippy::cast_precision_loss, reason = "for people")]
    let per_cpu_second = documents as f64 / cpu;
    println!(
        "{documents} documents in {:.2} s, {cpu:.2} s of processor time: {per_cpu_second:.0} per second of it",
        began.elapsed().as_secs_f64()
    );
    Ok(())
}
