//! Runs the script of an update, and reads its decision from `ctx`.

use bytes::Bytes;
use std::sync::Arc;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, json};
use tandem_index::stored_document::GetResult;
use tandem_script::{NoDocument, Script, Value, contexts};
use tandem_state::ClusterState;

/// The operation that the script chose.
pub(super) enum Decision {
    /// Index this source.
    Write(Bytes),
    Delete,
    Noop,
}

/// Runs the update scripts of one shard bulk. Blocking.
pub(super) struct UpdateScripts {
    state: Arc<ClusterState>,
    deadline: Instant,
}

impl UpdateScripts {
    pub(super) fn new(state: Arc<ClusterState>, deadline: Instant) -> Self {
        Self { state, deadline }
    }

    /// Runs a script on an existing document.
    pub(super) fn update(
        &self,
        script: &Script,
        index: &str,
        id: &str,
        found: &GetResult,
    ) -> Result<Decision> {
        let metadata = vec![
            ("_index", index.into()),
            ("_id", id.into()),
            ("_version", found.version.into()),
            ("_routing", found.routing.as_deref().into()),
        ];
        self.run(script, "index", &found.source, metadata)
    }

    /// Runs a script on the `upsert` of a missing document.
    pub(super) fn upsert(&self, script: &Script, source: &[u8]) -> Result<Decision> {
        self.run(script, "create", source, Vec::new())
    }

    fn run(
        &self,
        script: &Script,
        op: &'static str,
        source: &[u8],
        mut entries: Vec<(&'static str, Value)>,
    ) -> Result<Decision> {
        if clock::now() >= self.deadline {
            return Err(Error::Timeout {
                reason: "the request timed out before the script of the update ran".to_owned(),
            });
        }

        let now_millis = clock::wall_millis();
        let original = json::parse_tree(source)?;
        entries.extend([
            ("op", op.into()),
            ("_now", now_millis.into()),
            ("_source", Value::from_node(&original)),
        ]);
        let ctx = Value::object(entries)?;

        let mut runner = script
            .compile(&contexts::UPDATE, &self.state.scripts)
            .map_err(failed)?
            .runner();
        runner.set(0, ctx.clone());
        runner.run(&mut NoDocument).map_err(failed)?;

        match ctx.get("op").as_ref().and_then(Value::as_str) {
            Some("delete") => Ok(Decision::Delete),
            Some(chosen) if chosen == op => match ctx.get("_source").filter(Value::is_map) {
                Some(changed) => Ok(Decision::Write(changed.to_source(Some(&original))?.into())),
                None => Err(failed(Error::illegal_argument(
                    "[ctx._source] must be a map",
                ))),
            },
            // OpenSearch treats every other operation like `none`.
            _ => Ok(Decision::Noop),
        }
    }
}

fn failed(cause: Error) -> Error {
    Error::IllegalArgument {
        reason: "failed to execute script".to_owned(),
        cause: Some(Box::new(cause)),
    }
}
