//! Checks that every data node has the dictionaries of an index before it gets them to open. Its copies would fail on one that lacks them.

use crate::Services;
use crate::ask::ask;
use crate::requests::BuildAnalyzers;
use serde_json::Value;
use tandem_common::settings::analysis::dictionary_probes;
use tandem_common::{Context, Error, Result, Settings};
use tandem_mapping::plugin_analyzers;

/// Makes the data nodes load the dictionaries that these settings and the JSON of this mapping need.
///
/// # Errors
/// A node lacks one. The error names both.
#[tandem_common::boxed]
pub async fn check(services: &Services, context: &Context, settings: &Settings, mapping: &Value) -> Result<()> {
    let (state, probes) = (services.cluster.state(), dictionary_probes(settings, &plugin_analyzers(mapping)));
    if probes.is_empty() {
        return Ok(());
    }
    let asked = state.nodes.values().filter(|node| node.is_data()).map(async |node| {
        match ask(services, context, &node.id, BuildAnalyzers(probes.clone()), context.remaining()).await {
            // A node that does not answer is about to leave.
            Err(error) if !error.is_retryable() => Err(Error::illegal_argument(format!("node [{}]: {error}", node.name))),
            _ => Ok(()),
        }
    });
    tandem_common::join_all(asked).await.into_iter().collect()
}
