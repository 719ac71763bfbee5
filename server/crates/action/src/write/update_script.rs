//! Runs the script of an update on the blocking pool, and reads its decision from `ctx`.

use bytes::Bytes;
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, json};
use tandem_index::stored_document::GetResult;
use tandem_script::{NoDocument, Script, Value, contexts};
use tandem_state::ClusterState;
use tokio::sync::Semaphore;

/// How many scripts of one shard's bulk run at a time, so that a large bulk does not take the whole pool.
const RUNNING_MAX: usize = 2;

/// The operation that the script chose.
pub(super) enum Decision {
    /// Index this source.
    Write(Bytes),
    Delete,
    Noop,
}

/// Runs the scripts of one shard's part of a bulk.
pub(super) struct UpdateScripts {
    state: Arc<ClusterState>,
    deadline: Instant,
    turns: Semaphore,
}

impl UpdateScripts {
    pub(super) fn new(state: Arc<ClusterState>, deadline: Instant) -> Self {
        Self { state, deadline, turns: Semaphore::new(RUNNING_MAX) }
    }

    /// Runs a script on an existing document.
    pub(super) async fn update(&self, script: Script, index: &str, id: &str, found: &GetResult) -> Result<Decision> {
        let metadata = vec![
            ("_index", index.into()),
            ("_id", id.into()),
            ("_version", found.version.into()),
            ("_routing", found.routing.as_deref().into()),
        ];
        self.run(script, "index", found.source.clone(), metadata).await
    }

    /// Runs a script on the `upsert` of a missing document.
    pub(super) async fn upsert(&self, script: Script, source: Bytes) -> Result<Decision> {
        self.run(script, "create", source, Vec::new()).await
    }

    async fn run(&self, script: Script, op: &'static str, source: Bytes, mut entries: Vec<(&'static str, Value)>) -> Result<Decision> {
        let _turn = self.turns.acquire().await;
        if clock::now() >= self.deadline {
            return Err(Error::Timeout { reason: "the request timed out before the script of the update ran".to_owned() });
        }
        let (stored, now_millis) = (Arc::clone(&self.state.scripts), clock::wall_millis());
        blocking::run_in(Lane::Requests, move || {
            let original = json::parse_tree(&source)?;
            entries.extend([("op", op.into()), ("_now", now_millis.into()), ("_source", Value::from_node(&original))]);
            let ctx = Value::object(entries)?;
            let mut runner = script.compile(&contexts::UPDATE, &stored).map_err(failed)?.runner();
            runner.set(0, ctx.clone());
            runner.run(&mut NoDocument).map_err(failed)?;
            match ctx.get("op").as_ref().and_then(Value::as_str) {
                Some("delete") => Ok(Decision::Delete),
                Some(chosen) if chosen == op => match ctx.get("_source").filter(Value::is_map) {
                    Some(changed) => Ok(Decision::Write(changed.to_source(Some(&original))?.into())),
                    None => Err(failed(Error::illegal_argument("[ctx._source] must be a map"))),
                },
                // OpenSearch treats every other operation like `none`.
                _ => Ok(Decision::Noop),
            }
        })
        .await
    }
}

fn failed(cause: Error) -> Error {
    Error::IllegalArgument { reason: "failed to execute script".to_owned(), cause: Some(Box::new(cause)) }
}
