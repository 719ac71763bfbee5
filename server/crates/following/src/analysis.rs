//! Checks that this cluster can build the analyzers of a leader index, before it takes settings
//! under which its copies could not open.

use super::CcrServices;
use tandem_action::admin::dictionaries;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_analysis::{AnalyzerRegistry, has_word_file};
use tandem_common::settings::Settings;
use tandem_common::settings::analysis::files;
use tandem_common::{Context, Error, Result, blocking};
use tandem_state::IndexMetadata;

/// Checks the settings that a follower of `leader` would have. Word lists are files of each node,
/// so all data nodes are asked for them.
///
/// # Errors
/// An analyzer is invalid here; `resource_not_found_exception` if a node lacks a file; a retryable
/// error if one hangs. The error names it.
#[tandem_common::boxed]
pub async fn check_follower(
    services: &CcrServices,
    context: &Context,
    leader: &IndexMetadata,
    overrides: &Settings,
) -> Result<()> {
    let mut settings = leader.replicated_settings();
    settings.apply(overrides);
    dictionaries::check(
        services,
        context,
        &settings,
        &leader.mapping.to_json(),
        leader.mapping.token_rule(),
    )
    .await?;
    let state = services.cluster.state();
    if files(&settings).next().is_none() {
        return check_here(settings).await;
    }
    for node in state.nodes.values().filter(|node| node.is_data()) {
        match ask(
            services,
            context,
            &node.id,
            CheckAnalysis(settings.clone()),
            STATS_TIMEOUT,
        )
        .await
        {
            Err(Error::ResourceNotFound { reason }) => {
                return Err(Error::ResourceNotFound {
                    reason: format!("node [{}]: {reason}", node.name),
                });
            }
            built => dictionaries::verdict(&node.name, built)?,
        }
    }
    Ok(())
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Builds the analyzers of these index settings.
    CheckAnalysis(settings: Settings) -> (), "CheckAnalysis" => "Checked" { check_here(settings).await }
}

/// Builds the analyzers on this node.
async fn check_here(settings: Settings) -> Result<()> {
    // The error of an analyzer names only the setting, as in OpenSearch. After a hang, looking at
    // each further file could take so long that the caller gives up and passes over this node.
    blocking::run(move || match AnalyzerRegistry::new(&settings) {
        Err(error) if !error.is_retryable() => Err(missing_file(&settings).unwrap_or(error)),
        Err(error) => Err(error),
        Ok(_) => Ok(()),
    })
    .await
}

/// Returns the error for the first setting that names a file which this node lacks.
pub(crate) fn missing_file(settings: &Settings) -> Option<Error> {
    let file = files(settings).find(|file| !has_word_file(file.path))?;
    Some(Error::ResourceNotFound {
        reason: format!("IOException while reading {}: {}", file.key, file.path),
    })
}
