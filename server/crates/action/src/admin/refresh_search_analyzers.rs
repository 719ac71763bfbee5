//! `indices:admin/refresh_search_analyzers`: makes every copy read the files of its updateable
//! analyzers again.

use crate::ask::ask;
use crate::copies::nodes_of;
use crate::{Services, ShardsHeader};
use std::collections::BTreeSet;
use tandem_common::{Context, IndexUuid, NodeId, Result, feature_level};
use tandem_state::alter::final_name;
use tandem_state::command::Command;
use tandem_state::command::groups::GroupCommand;
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::standby::analysis_files_of;

/// What was refreshed.
#[derive(Debug, Default)]
pub struct Refreshed {
    /// Counts copies.
    pub shards: ShardsHeader,
    /// The indices of which no copy failed, each with the names of its refreshed analyzers.
    pub indices: Vec<(String, BTreeSet<String>)>,
}

/// Refreshes the matching indices. It changes neither documents nor metadata, so followers and
/// blocked indices take it too.
///
/// # Errors
/// An index is missing or closed; a synchronous standby does not confirm the files. Failures of
/// single copies are reported in the header.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
) -> Result<Refreshed> {
    let state = services.cluster.state();
    let mut refreshed = Refreshed::default();
    let mut has_read_files = false;
    for index in resolve::indices(&state, &indices, Purpose::Open)? {
        let responses = reload(services, context, &index.uuid).await;
        let header = &mut refreshed.shards;
        let mut names = BTreeSet::new();
        let mut is_whole = true;
        for (shard, copies) in (0u32..).zip(state.shards(&index.uuid)) {
            for copy in copies.iter().filter(|copy| !copy.is_target()) {
                header.total += 1;
                let Some((node, outcome)) = responses
                    .iter()
                    .find(|(node, _)| copy.node.as_ref() == Some(node))
                else {
                    continue;
                };
                header.count(&index.name, shard, node, outcome);
                names.extend(outcome.iter().flatten().cloned());
                is_whole &= outcome.is_ok();
            }
        }
        // The new index of an alter has read the files when it was opened, and would bring back
        // their earlier contents with its switch.
        for staged in state
            .indices
            .values()
            .filter(|other| other.is_staged() && final_name(&other.name) == index.name)
        {
            for (node, outcome) in reload(services, context, &staged.uuid)
                .await
                .iter()
                .filter(|(_, outcome)| outcome.is_err())
            {
                header.total += 1;
                header.count(&index.name, 0, node, outcome);
                is_whole = false;
            }
        }
        // The standby gets the files of templates too, so it may carry those of any index.
        has_read_files |= !names.is_empty() && analysis_files_of(&index.settings).next().is_some();
        if is_whole {
            refreshed.indices.push((index.name.clone(), names));
        }
    }
    if has_read_files {
        wait_for_standby(services, context).await?;
    }
    Ok(refreshed)
}

/// Waits until a synchronous standby has the files as they are now, as for any other definition.
async fn wait_for_standby(services: &Services, context: &Context) -> Result<()> {
    let state = services.cluster.state();
    let Some(group) = state.standby_group() else {
        return Ok(());
    };
    if group.awaited_metadata().is_none() || state.feature_level < feature_level::AWAITED_FILES {
        return Ok(());
    }
    let command = GroupCommand::FilesChanged(group.name.clone());
    services
        .cluster
        .submit(context, Command::Group(Box::new(command)))
        .await?;
    Ok(())
}

/// Returns what each node of an index has answered.
async fn reload(
    services: &Services,
    context: &Context,
    index: &IndexUuid,
) -> Vec<(NodeId, Result<BTreeSet<String>>)> {
    let nodes = nodes_of(&services.cluster, std::slice::from_ref(index));
    let asked = nodes.iter().map(|node| {
        ask(
            services,
            context,
            node,
            ReloadAnalyzers(index.clone()),
            context.remaining(),
        )
    });
    let responses = tandem_common::join_all(asked).await;
    nodes.into_iter().zip(responses).collect()
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Reads the files of the updateable analyzers of an index again. Returns their names.
    ReloadAnalyzers(uuid: IndexUuid) -> BTreeSet<String>, "ReloadAnalyzers" => "Analyzers" {
        let Some(index) = services.cluster.state().index_by_uuid(&uuid).cloned() else { return Ok(BTreeSet::new()) };
        services.indices.reload_search_analyzers(&index).await
    }
}
