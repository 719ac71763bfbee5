//! `cluster:admin/script/{put,delete}`: stored scripts and search templates.

use super::Acknowledged;
use super::publish::publish;
use crate::Services;
use tandem_common::blocking::{self, Lane};
use tandem_common::script::{StoredScript, StoredScripts};
use tandem_common::settings::catalogue::SCRIPT_MAX_BYTES;
use tandem_common::{Context, Error, Result};
use tandem_script::mustache::{self, Template};
use tandem_script::{Script, contexts};
use tandem_state::command::{Command, DeleteScript, PutScript};

/// The only context of Mustache.
pub const TEMPLATE_CONTEXT: &str = "template";
const LANGUAGES: [&str; 2] = [mustache::LANG, "painless"];

/// A script to store.
#[derive(Clone, Debug)]
pub struct PutScriptRequest {
    /// The script's id.
    pub id: String,
    /// The script.
    pub script: StoredScript,
    /// The context in which it must compile. Without one, it is first compiled when it is used.
    pub context: Option<String>,
}

/// Stores a script.
///
/// # Errors
/// An invalid id, an unknown language or context, a script that is too long or does not compile, or
/// a read-only cluster.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    request: PutScriptRequest,
) -> Result<Acknowledged> {
    let bytes_max = SCRIPT_MAX_BYTES.get(&services.cluster_settings());
    let PutScriptRequest { id, script, .. } = blocking::run_stoppable(Lane::Short, move || {
        validate(&request, bytes_max).map(|()| request)
    })
    .await?;
    publish(
        services,
        context,
        Command::PutScript(PutScript { id, script }),
    )
    .await
}

/// Checks that a script could be stored. With a context it is compiled, which blocks.
///
/// # Errors
/// As [`put`].
pub fn check(services: &Services, request: &PutScriptRequest) -> Result<()> {
    validate(request, SCRIPT_MAX_BYTES.get(&services.cluster_settings()))
}

/// Deletes a stored script.
///
/// # Errors
/// No such script, or a read-only cluster.
#[tandem_common::boxed]
pub async fn delete(services: &Services, context: &Context, id: String) -> Result<Acknowledged> {
    publish(
        services,
        context,
        Command::DeleteScript(DeleteScript { id }),
    )
    .await
}

fn validate(request: &PutScriptRequest, bytes_max: usize) -> Result<()> {
    let PutScriptRequest {
        id,
        script,
        context,
    } = request;
    if id.contains('#') {
        return Err(Error::invalid_request(
            "id cannot contain '#' for stored script",
        ));
    }
    if script.source.len() > bytes_max {
        return Err(Error::illegal_argument(format!(
            "exceeded max allowed stored script size in bytes [{bytes_max}] with size [{}] for script [{id}]",
            script.source.len()
        )));
    }
    if !LANGUAGES.contains(&script.lang.as_str()) {
        return Err(Error::illegal_argument(format!(
            "unable to put stored script with unsupported lang [{}]",
            script.lang
        )));
    }
    let Some(context) = context else {
        return Ok(());
    };
    compile(script, context).map_err(|error| match error {
        Error::IllegalArgument { .. } => Error::IllegalArgument {
            reason: format!("failed to parse/compile stored script [{id}]"),
            cause: Some(Box::new(error)),
        },
        other => other,
    })
}

fn compile(stored: &StoredScript, context: &str) -> Result<()> {
    let script = Script {
        lang: Some(stored.lang.clone()),
        options: stored.options.clone(),
        ..Script::inline(&stored.source)
    };
    if context == TEMPLATE_CONTEXT {
        Template::of_script(&script, &StoredScripts::new())?;
        return Ok(());
    }
    let known = contexts::named(context)
        .ok_or_else(|| Error::illegal_argument(format!("Unknown context [{context}]")))?;
    if stored.lang == mustache::LANG {
        return Err(Error::illegal_argument(format!(
            "mustache engine does not know how to handle context [{context}]"
        )));
    }
    script.compile(known, &StoredScripts::new())?;
    Ok(())
}
