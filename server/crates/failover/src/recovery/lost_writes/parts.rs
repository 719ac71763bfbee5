//! Brings the fields, aliases and settings that an index gave up back to the cluster that leads it.

use super::leader;
use crate::peers::forwarded_user;
use crate::peers::replay::{Batch, Conflict, LostWrite, Mode, Outcome, Verdict};
use serde_json::Value;
use tandem_action::admin::aliases::{self, AliasAction};
use tandem_action::admin::{delete_index, put_mapping, put_settings};
use tandem_action::security::caller::Caller;
use tandem_common::{Context, Error, Result, json};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::command::standby::RestoreDefinition;
use tandem_state::definitions::Change;
use tandem_state::lost_parts::{Entries, LostPart, Part, WRITE_FLAG};
use tandem_state::resolve::IndexNames;
use tandem_state::{ClusterState, IndexMetadata};

/// The lost fields that the leader does not have as they were, each by its path and with the
/// verdict on a write that uses it.
#[derive(Default)]
pub(super) struct Obstacles(Vec<(String, Verdict)>);

/// Returns the fields that an index has given up, newest first.
pub(super) fn lost_fields(state: &ClusterState, index: &str) -> Vec<Change> {
    let lost = state
        .deleted_definitions
        .0
        .iter()
        .rev()
        .filter(|one| one.is_lost)
        .map(|one| &one.definition);
    lost.filter(|one| one.name == index && Part::of(one) == Some(Part::Mapping))
        .cloned()
        .collect()
}

/// Has the leader of an index restore a part of it. The caller has checked its user.
///
/// # Errors
/// The index is gone; its leader is unreachable or refuses; an entry is in conflict.
pub(crate) async fn restore_part(
    services: &CcrServices,
    context: &Context,
    request: RestoreDefinition,
) -> Result<()> {
    let index = request.definition.name.clone();
    let forwards = services
        .cluster
        .state()
        .group_of_follower(&index)
        .is_some_and(|group| group.options.forward_requests);
    let user = match Caller::of(services, context) {
        Ok(caller) if forwards => Some(forwarded_user(services, &caller.user)),
        _ => None,
    };
    let batch = Batch {
        index,
        mode: Mode::Write,
        restore: Some(request),
        user,
        ..Batch::default()
    };
    leader::submit(services, context, batch).await?;
    Ok(())
}

/// On the leader: restores a part of `index`. A field of another type stays as it is, since no
/// mapping can change it.
#[tandem_common::boxed]
pub(super) async fn restore_here(
    services: &CcrServices,
    context: &Context,
    index: &IndexMetadata,
    request: &RestoreDefinition,
) -> Result<()> {
    let unknown =
        || Error::illegal_argument(format!("{} cannot be restored", request.definition.kind));
    let found = LostPart::beside(&request.definition, Some(index))
        .ok_or_else(unknown)?
        .among_indices(&services.cluster.state());
    access::require_index(
        &services.access,
        context,
        &found.part.permissions()[..1],
        &index.name,
    )?;
    if found.is_back() {
        return Ok(());
    }
    let name = &index.name;
    let conflicts = found.comparison.conflicts.join(", ");
    if !conflicts.is_empty() && !request.overwrite {
        let reason = if found.part == Part::Index {
            format!("index [{name}] exists; set [overwrite] to delete it again")
        } else {
            format!(
                "[{conflicts}] of [{name}] is in conflict with the leader's; set [overwrite] to go on"
            )
        };
        return Err(Error::AlreadyExists { reason });
    }
    if request.if_digest.is_some() && request.if_digest != found.current_digest() {
        let reason = format!(
            "{} [{name}] has changed since it had that digest; look at it again",
            found.part.name()
        );
        return Err(Error::named(
            "version_conflict_engine_exception",
            409,
            reason,
        ));
    }
    match found.part {
        Part::Mapping if found.comparison.missing.is_empty() => Err(Error::illegal_argument(
            format!("[{name}] has [{conflicts}] with another type, which cannot be changed"),
        )),
        Part::Mapping => put_fields(services, context, name, found.comparison.missing).await,
        Part::Settings => {
            put_settings::execute(
                services,
                context,
                only(name),
                Value::Object(found.lost),
                false,
            )
            .await?;
            Ok(())
        }
        Part::Index => {
            delete_index::execute(services, context, only(name)).await?;
            Ok(())
        }
        Part::Aliases => {
            let remove = |index: String, alias: String| AliasAction::Remove {
                indices: vec![index],
                aliases: vec![alias],
                must_exist: Some(false),
            };
            let mut actions: Vec<AliasAction> = found
                .moves
                .into_iter()
                .map(|(index, alias)| remove(index, alias))
                .collect();
            for (alias, mut body) in found.lost {
                if body.is_null() {
                    actions.push(remove(name.clone(), alias));
                    continue;
                }
                // The writes of an alias that the index still has stay where they go now.
                if let Some((present, fields)) = index.aliases.get(&alias).zip(body.as_object_mut())
                {
                    fields.insert(WRITE_FLAG.to_owned(), present.is_write_index.into());
                }
                actions.push(AliasAction::Add {
                    indices: vec![name.clone()],
                    aliases: vec![alias],
                    body,
                });
            }
            aliases::update(services, context, &actions).await?;
            Ok(())
        }
    }
}

/// On the leader: puts the lost fields that the index lacks, if the batch is to be written.
/// Otherwise its documents would map them anew.
#[tandem_common::boxed]
pub(super) async fn put_lost_fields(
    services: &CcrServices,
    context: &Context,
    batch: &Batch,
) -> Obstacles {
    let mut obstacles = Obstacles::default();
    for fields in &batch.lost_fields {
        let index = services.cluster.state().indices.get(&batch.index).cloned();
        let Some(LostPart { comparison, .. }) = LostPart::beside(fields, index.as_deref()) else {
            continue;
        };
        obstacles.0.extend(
            comparison
                .conflicts
                .into_iter()
                .map(|path| (path, Verdict::Conflict(Conflict::FieldType))),
        );
        if comparison.missing.is_empty() || batch.mode == Mode::Compare {
            continue;
        }
        let [action, _] = Part::Mapping.permissions();
        let put = if !(batch.may_add_fields
            && access::allows_index(&services.access, context, &[action], &batch.index))
        {
            Err(Error::named(
                "security_exception",
                403,
                format!(
                    "[{}] lacks a lost field, and putting it needs [{action}]",
                    batch.index
                ),
            ))
        } else if batch.mode == Mode::Write {
            put_fields(services, context, &batch.index, comparison.missing).await
        } else {
            Ok(())
        };
        if let Err(error) = put {
            obstacles.0.extend(
                comparison
                    .missing_names
                    .into_iter()
                    .map(|path| (path, Verdict::Failed(error.clone()))),
            );
        }
    }
    // A failure comes first, because a conflict can be overruled.
    obstacles
        .0
        .sort_by_key(|(_, verdict)| matches!(verdict, Verdict::Conflict(_)));
    obstacles
}

impl Obstacles {
    /// Changes the outcome of a write that uses one of the fields. A conflict of the document
    /// itself stays one.
    pub(super) fn hold_back(&self, write: &LostWrite, outcome: &mut Outcome) {
        if self.0.is_empty() || !matches!(outcome.verdict, Verdict::Ready | Verdict::Conflict(_)) {
            return;
        }
        let Some(Ok(source)) = write
            .source
            .as_ref()
            .map(|source| json::parse(source.as_bytes()))
        else {
            return;
        };
        if let Some((_, verdict)) = self.0.iter().find(|(path, _)| has_value(&source, path))
            && (outcome.verdict == Verdict::Ready || matches!(verdict, Verdict::Failed(_)))
        {
            outcome.verdict = verdict.clone();
        }
    }
}

/// Whether a document has a value at or below `path`. Its keys may have dots.
fn has_value(source: &Value, path: &str) -> bool {
    let mut open = vec![(source, path)];
    while let Some((value, rest)) = open.pop() {
        open.extend(
            value
                .as_array()
                .into_iter()
                .flatten()
                .map(|item| (item, rest)),
        );
        for (key, inner) in value
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(_, inner)| !inner.is_null())
        {
            if key
                .strip_prefix(rest)
                .is_some_and(|below| below.is_empty() || below.starts_with('.'))
            {
                return true;
            }
            open.extend(
                rest.strip_prefix(key.as_str())
                    .and_then(|below| below.strip_prefix('.'))
                    .map(|below| (inner, below)),
            );
        }
    }
    false
}

async fn put_fields(
    services: &CcrServices,
    context: &Context,
    index: &str,
    fields: Entries,
) -> Result<()> {
    let body = Entries::from_iter([("properties".to_owned(), Value::Object(fields))]);
    put_mapping::execute(services, context, only(index), Value::Object(body)).await?;
    Ok(())
}

fn only(index: &str) -> IndexNames {
    IndexNames {
        names: vec![index.to_owned()],
        ..IndexNames::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_field_is_found_in_objects_arrays_and_dotted_keys() {
        for (source, is_found) in [
            (json!({"a": [{"c": 1}, {"b": 1}]}), true),
            (json!({"a.b": 1}), true),
            (json!({"a": {"b.c": 1}}), true),
            (json!({"a": {"b": null, "bc": 1}, "b": 1}), false),
        ] {
            assert_eq!(has_value(&source, "a.b"), is_found, "{source}");
        }
    }
}
