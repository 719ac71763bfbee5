//! Scripts in pipelines: the `script` processor and conditions. `fail` is here too, because it is
//! only useful with a condition.

use super::{Change, change};
use crate::Document;
use crate::config::Config;
use tandem_common::script::StoredScripts;
use tandem_common::{Error, Result};
use tandem_script::{Compiled, NoDocument, Runner, Script, ScriptContext, contexts};

/// An inline script, or a stored one, which is looked up for each document so that a change takes
/// effect at once.
pub(crate) struct IngestScript {
    script: Script,
    context: &'static ScriptContext,
    inline: Option<Compiled>,
}

impl IngestScript {
    /// A stored script is checked if `stored` is given.
    pub(crate) fn new(
        script: Script,
        context: &'static ScriptContext,
        stored: Option<&StoredScripts>,
    ) -> Result<Self> {
        let inline = match (&script.id, stored) {
            (None, _) => Some(script.compile(context, &StoredScripts::new())?),
            (Some(_), Some(stored)) => script.compile(context, stored).map(|_| None)?,
            (Some(_), None) => None,
        };
        Ok(Self {
            script,
            context,
            inline,
        })
    }

    /// Its source or its id.
    pub(crate) fn name(&self) -> &str {
        self.script
            .id
            .as_deref()
            .or(self.script.source.as_deref())
            .unwrap_or_default()
    }

    /// Each run gets its own parameters, so no state leaks from one document to the next.
    pub(crate) fn runner(&self, stored: &StoredScripts) -> Result<Runner> {
        match &self.inline {
            Some(compiled) => Ok(compiled.runner()),
            None => Ok(self.script.compile(self.context, stored)?.runner()),
        }
    }

    /// Runs a condition.
    pub(crate) fn holds(&self, document: &Document) -> Result<bool> {
        let mut runner = self.runner(&document.scripts)?;
        runner.set(0, document.fields.clone());
        runner.run_condition()
    }
}

pub(super) fn script(config: &mut Config<'_>) -> Result<Change> {
    let script = IngestScript::new(
        Script::from_json(&config.rest().into())?,
        &contexts::INGEST,
        config.scripts,
    )?;
    change(move |document| {
        let mut runner = script.runner(&document.scripts)?;
        runner.set(0, document.fields.clone());
        let outcome = runner.run(&mut NoDocument);
        let charged = document.charge(runner.allocated_bytes());
        outcome.and(charged)
    })
}

pub(super) fn fail(config: &mut Config<'_>) -> Result<Change> {
    let message = config.template("message")?;
    change(move |document| {
        Err(Error::named(
            "fail_processor_exception",
            500,
            message.render(document)?,
        ))
    })
}
