//! Lists, restores and purges what replication has deleted. Whoever may create such a thing sees it
//! and may restore it, and whoever may delete it may purge it.

mod definitions;
mod expiry;
mod lost;
mod parts;

pub(crate) use definitions::restore_for_standby;
pub use expiry::start;
pub use lost::{LostDefinition, lost_definitions};

use definitions::Need;
use std::sync::Arc;
use tandem_action::admin::publish::publish;
use tandem_common::{Context, Error, IndexUuid, Result, log};
use tandem_following::retired::{self, RetiredIndex};
use tandem_following::{CcrServices, roles};
use tandem_security::access;
use tandem_state::command::{Command, DeleteIndex, RestoreRetired};
use tandem_state::deleted::DeletedDefinition;
use tandem_state::lost_parts::LostPart;
use tandem_state::retired::Retired;
use tandem_state::{ClusterState, resolve};

const CREATE: &str = "indices:admin/create";

/// What can be restored, oldest first.
#[derive(Clone, Debug)]
pub struct Deleted {
    /// The indices.
    pub indices: Vec<RetiredIndex>,
    /// The definitions.
    pub definitions: Vec<Arc<DeletedDefinition>>,
}

/// The body of a request to restore.
#[derive(Clone, Debug, Default)]
pub struct RestoreRequest {
    /// The name that an index gets, instead of the one that it had.
    pub index: Option<String>,
    /// Whether an index gets its aliases; by default it does.
    pub include_aliases: Option<bool>,
    /// Whether a definition replaces another of its name.
    pub overwrite: bool,
    /// The digest that the other must still have.
    pub if_digest: Option<String>,
}

enum Found<'a> {
    Index(&'a IndexUuid, &'a Retired),
    Definition(&'a DeletedDefinition),
}

/// Returns what the caller may restore.
#[tandem_common::boxed]
pub async fn list(services: &CcrServices, context: &Context) -> Deleted {
    let state = services.cluster.state();
    let indices = state
        .deleted_indices()
        .filter(|(_, one)| access::allows_index(&services.access, context, &[CREATE], one.name()));
    let definitions = state
        .deleted_definitions
        .0
        .iter()
        .filter(|one| definitions::is_shown(services, context, &one.definition));
    let definitions = definitions.filter(|one| !one.is_note()).cloned().collect();
    Deleted {
        indices: retired::with_sizes(services, context, &state, indices.collect()).await,
        definitions,
    }
}

fn find<'a>(state: &'a ClusterState, id: &str) -> Result<Found<'a>> {
    resolve::refuse_read_only(state)?;
    let index = state
        .deleted_indices()
        .find(|(uuid, _)| uuid.as_str() == id)
        .map(|(uuid, index)| Found::Index(uuid, index));
    let found = index.or_else(|| {
        state
            .deleted_definitions
            .0
            .iter()
            .find(|one| one.id == id)
            .map(|one| Found::Definition(one))
    });
    found.ok_or_else(|| Error::ResourceNotFound {
        reason: format!("nothing that was deleted has the id [{id}]"),
    })
}

/// Restores an index as a regular one, or a definition. A standby has its leader restore the
/// definition. Returns the type and the name.
///
/// # Errors
/// The id is unknown; the name is invalid or taken; a permission is missing.
#[tandem_common::boxed]
pub async fn restore(
    services: &CcrServices,
    context: &Context,
    id: &str,
    request: RestoreRequest,
) -> Result<(String, String)> {
    let state = services.cluster.read_index(context).await?;
    match find(&state, id)? {
        Found::Index(_, _) if request.overwrite || request.if_digest.is_some() => Err(
            Error::illegal_argument("an index replaces no other; restore it under another name"),
        ),
        Found::Index(uuid, deleted) => {
            roles::require_each(services, context, CREATE, &[deleted.name().to_owned()])?;
            if let Some(warning) = deleted.warning()
                && request.index.is_none()
            {
                return Err(Error::illegal_argument(format!(
                    "this does not undo a deletion of [{}]: {warning}. Look for the deleted index at the standby or in the archive. To \
                     restore this one all the same, give it a name with [index], or with --as on the command line",
                    deleted.name()
                )));
            }

            let name = request.index.unwrap_or_else(|| deleted.name().to_owned());
            let with_aliases = request.include_aliases != Some(false);
            if with_aliases {
                for alias in deleted.aliases.keys() {
                    access::require_alias_name(&services.access, context, alias)?;
                }
            }
            let name = retired::reinstate(
                services,
                context,
                deleted,
                RestoreRetired {
                    uuid: uuid.clone(),
                    name,
                    with_aliases,
                },
            )
            .await?;
            Ok(("index".to_owned(), name))
        }
        Found::Definition(_) if request.index.is_some() || request.include_aliases.is_some() => {
            Err(Error::illegal_argument(
                "[index] and [include_aliases] do not apply to a definition",
            ))
        }
        Found::Definition(record @ DeletedDefinition { definition, .. }) => {
            context
                .audit
                .add_subject(&definition.kind, &definition.name);
            match LostPart::in_state(definition, &state) {
                Some(found) => parts::restore(services, context, record, found, request).await?,
                None => {
                    definitions::restore(services, context, &state, definition, request).await?
                }
            }
            Ok((definition.kind.clone(), definition.name.clone()))
        }
    }
}

/// Purges an index or a definition in this cluster.
///
/// # Errors
/// The id is unknown; a permission is missing.
#[tandem_common::boxed]
pub async fn purge(services: &CcrServices, context: &Context, id: &str) -> Result<()> {
    let state = services.cluster.read_index(context).await?;
    let (command, name) = match find(&state, id)? {
        Found::Index(uuid, deleted) => {
            roles::require_each(
                services,
                context,
                "indices:admin/delete",
                &[deleted.name().to_owned()],
            )?;
            (
                Command::DeleteIndex(DeleteIndex {
                    uuids: vec![uuid.clone()],
                }),
                &deleted.index,
            )
        }
        Found::Definition(DeletedDefinition { definition, .. }) => {
            context
                .audit
                .add_subject(&definition.kind, &definition.name);
            definitions::require(services, context, definition, Need::Delete)?;
            (
                Command::PurgeDefinitions(vec![id.to_owned()]),
                &definition.name,
            )
        }
    };

    publish(services, context, command).await?;
    log::info!(name, "a deleted index or definition is purged");
    Ok(())
}
