//! `cluster:admin/scripts/painless/execute`: runs a script alone, or on a document that the request
//! supplies.

use super::shard_read::{self, ShardRead};
use super::{get, lookups, permission};
use crate::Services;
use serde_json::Value;
use tandem_common::blocking::{self, Lane};
use tandem_common::script::StoredScripts;
use tandem_common::{Context, Error, Result, Settings};
use tandem_index::searcher::ShardSearcher;
use tandem_query::{ScriptTrial, SearchSource};
use tandem_script::{NoDocument, Script, contexts};

/// The context in which the script runs.
#[derive(Clone, Debug)]
pub enum ExecuteContext {
    /// `painless_test`: only `params`; the result is converted to a string.
    Test,
    /// `filter`.
    Filter(ContextSetup),
    /// `score`.
    Score(ContextSetup),
}

/// The document that the script sees.
#[derive(Clone, Debug)]
pub struct ContextSetup {
    /// The index whose mapping applies.
    pub index: String,
    /// The source.
    pub document: String,
    /// Its query, if it has one, yields `_score`.
    pub search: SearchSource,
}

/// Returns the result of the script.
///
/// # Errors
/// A stored script, no such index, an invalid document, or the script's own error.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    script: Script,
    script_context: ExecuteContext,
) -> Result<Value> {
    if script.id.is_some() {
        return Err(Error::invalid_request("only inline scripts are supported"));
    }
    let (
        is_filter,
        ContextSetup {
            index,
            document,
            mut search,
        },
    ) = match script_context {
        ExecuteContext::Test => {
            return blocking::run_in(Lane::Requests, move || run_alone(&script)).await;
        }
        ExecuteContext::Filter(setup) => (true, setup),
        ExecuteContext::Score(setup) => (false, setup),
    };
    let index = get::permitted_index(services, context, ScriptTrial::ACTION, &index)?;
    lookups::resolve_in(services, context, &[&index.name], &[], &mut search).await?;
    shard_read::execute(
        services,
        context,
        (&index, 0),
        None,
        &ScriptTrial {
            script,
            is_filter,
            document,
            search,
        },
    )
    .await
}

fn run_alone(script: &Script) -> Result<Value> {
    script
        .compile(&contexts::PAINLESS_TEST, &StoredScripts::new())?
        .runner()
        .run(&mut NoDocument)?
        .to_text()
        .map(Value::from)
}

impl ShardRead for ScriptTrial {
    const NAME: &'static str = "_execute";
    const ACTION: &'static str = permission::SEARCH;
    type Response = Value;

    fn run(self, searcher: &ShardSearcher, settings: &Settings) -> Result<Value> {
        self.evaluate(searcher, settings)
    }
}
