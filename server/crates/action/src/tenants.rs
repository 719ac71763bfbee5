//! Takes the requests that Dashboards addresses to its one index to the index of their tenant,
//! which the first write creates.

use super::Services;
use super::admin::create_index::{self, CreateIndexRequest, CreateIndexResponse, NewIndex};
use std::sync::Arc;
use tandem_common::security::User;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, DEFAULT_PIPELINE, DEFAULT_SEARCH_PIPELINE, FINAL_PIPELINE,
    NUMBER_OF_SHARDS,
};
use tandem_common::{Action, Context, Error, Result, Subject};
use tandem_security::access::Caller;
use tandem_state::command::Command;
use tandem_state::security::tenancy::Tenancy;
use tandem_state::{ClusterState, index_names, resolve};

/// The actions that a tenant allows without being writable.
const READS: [&str; 6] = [
    "indices:data/read/get",
    "indices:data/read/mget",
    "indices:data/read/search",
    "indices:data/read/msearch",
    "indices:admin/get",
    "indices:admin/exists",
];

/// No tenant has a longer name. The name is part of the key under which permissions are cached.
const NAME_CHARS_MAX: usize = 1_024;

/// Whether an action can be about the saved objects of a tenant. The others may store their user,
/// which must not keep a tenant.
pub fn applies_to(action: Action) -> bool {
    action.0.starts_with("indices:") && !action.0.contains("/plugins/replication/")
}

/// Returns the subject of a request that names `tenant`.
pub fn with_tenant(subject: Subject, tenant: &str) -> Subject {
    match subject {
        Subject::User(user) => Subject::User(Arc::new(User {
            requested_tenant: Some(tenant.chars().take(NAME_CHARS_MAX).collect()),
            ..User::clone(&user)
        })),
        other => other,
    }
}

/// Replaces the index of Dashboards with the alias of the request's tenant, wherever it is among
/// the targets. A target may be a list with commas.
///
/// # Errors
/// `security_exception`: the user does not have the tenant, or may only read it.
pub fn redirect<'n>(
    services: &Services,
    context: &Context,
    targets: impl IntoIterator<Item = &'n mut String>,
) -> Result<()> {
    if !matches!(context.subject, Subject::User(_)) {
        return Ok(());
    }
    let state = services.cluster.state();
    let Some(tenancy) = state
        .security
        .as_ref()
        .map(|document| Tenancy::of(&document.config))
        .filter(|tenancy| tenancy.is_on())
    else {
        return Ok(());
    };
    let index = tenancy.index();
    let targets: Vec<&mut String> = targets
        .into_iter()
        .filter(|target| target.split(',').any(|name| name == index))
        .collect();
    if targets.is_empty() {
        return Ok(());
    }
    let Some(caller) = Caller::of(&services.access, context) else {
        return Ok(());
    };
    let Some(tenants) = caller.grants.tenants() else {
        return Ok(());
    };
    let Some((alias, _)) = tenants
        .selected()
        .filter(|(_, is_writable)| *is_writable || READS.contains(&context.action.0))
    else {
        return caller.require(&[context.action.0], &[index.to_owned()]);
    };
    for target in targets {
        *target = target
            .split(',')
            .map(|name| if name == index { alias } else { name })
            .collect::<Vec<_>>()
            .join(",");
    }
    Ok(())
}

/// Whether a name is the alias of the tenant that the request names, other than the global one.
pub(crate) fn is_selected(services: &Services, context: &Context, name: &str) -> bool {
    let Some(caller) = Caller::of(&services.access, context) else {
        return false;
    };
    caller.grants.tenants().is_some_and(|tenants| {
        name != tenants.index() && tenants.selected().is_some_and(|(alias, _)| alias == name)
    })
}

/// Creates the first index of the tenant whose alias the request names, under the lowest free
/// number.
pub(crate) async fn create_index(
    services: &Services,
    context: &Context,
    request: &CreateIndexRequest,
) -> Result<CreateIndexResponse> {
    let state = services.cluster.state();
    let alias = request.index.as_str();
    let exists = |state: &ClusterState| {
        let index = state
            .indices
            .get(alias)
            .or_else(|| state.alias(alias).pop())?;
        Some(Error::ResourceAlreadyExists {
            index: alias.to_owned(),
            uuid: index.uuid.clone(),
        })
    };
    exists(&state).map_or(Ok(()), Err)?;
    resolve::refuse_blocked(alias, state.global_blocks())?;
    let name = (1..=u32::MAX)
        .map(|number| format!("{alias}_{number}"))
        .find(|name| !index_names::exists(&state, name))
        .unwrap_or_default();
    index_names::validate(&name)?;
    // A template for `*` must not send the objects through a pipeline, or give them another name.
    let mut layers = state.templates.layers(&name, false);
    layers.aliases.clear();
    for key in [
        DEFAULT_PIPELINE.key,
        FINAL_PIPELINE.key,
        DEFAULT_SEARCH_PIPELINE.key,
    ] {
        layers.settings.remove(key);
    }
    layers
        .settings
        .set(NUMBER_OF_SHARDS.key, "1")
        .set(AUTO_EXPAND_REPLICAS.key, "0-1");
    let mut command = NewIndex {
        name: &name,
        provided_name: &name,
        body: &request.body,
    }
    .on_layers(layers)?;
    command.aliases.entry(alias.to_owned()).or_default();
    let wanted = create_index::parse_active_shards(
        &state,
        &command,
        request.wait_for_active_shards.as_deref(),
    )?;
    let uuid = command.uuid.clone();
    match services
        .cluster
        .submit(context, Command::CreateIndex(command))
        .await
    {
        // A concurrent request has chosen the same number, which this node may not have applied
        // yet.
        Err(error @ Error::ResourceAlreadyExists { .. }) => {
            return Err(services
                .cluster
                .wait_for(context, exists)
                .await
                .unwrap_or(error));
        }
        outcome => {
            outcome?;
        }
    }
    let shards_acknowledged = create_index::wait_for_copies(services, context, &uuid, wanted).await;
    Ok(CreateIndexResponse {
        acknowledged: true,
        shards_acknowledged,
        index: name,
    })
}
