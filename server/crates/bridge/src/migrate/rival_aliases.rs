//! Finds the aliases that an index outside the migration has taken in the old cluster, as a
//! rollover there does.
//!
//! Given back to the migration's index, such an alias would have two write indices, or none.

use super::phases::{Work, failed};
use super::survey::{Survey, counterpart, names_there};
use super::way_back::selected;
use crate::encode;
use serde_json::Value;
use tandem_common::{ErrorClass, Result};

/// Fails if there is one.
#[tandem_common::boxed]
pub(super) async fn refuse(work: &Work<'_>, old: &Survey) -> Result<()> {
    let migration = &*work.migration;
    let indices = selected(&work.services.cluster.state(), migration);
    let mut inside = names_there(old, migration);
    inside.extend(indices.iter().map(|index| index.name.clone()));
    let is_new = |name: &str| {
        old.contains_key(name)
            && migration
                .ledger
                .left_behind
                .as_ref()
                .is_some_and(|left| !left.contains_key(name))
    };
    let mut obstacles = Vec::new();
    for index in &indices {
        for (alias, ours) in &index.aliases {
            let there =
                counterpart(old, migration, &index.name).and_then(|there| there.aliases.get(alias));
            if there.is_some_and(|there| there.is_write_index == ours.is_write_index)
                || ours.is_write_index == Some(false)
            {
                continue;
            }
            let is_marked = ours.is_write_index.is_some();
            if !is_marked
                && indices
                    .iter()
                    .filter(|other| other.aliases.contains_key(alias))
                    .count()
                    > 1
            {
                continue;
            }
            let answer = work
                .connection
                .fetch(&format!("/_alias/{}", encode(alias)))
                .await;
            let answer = answer.or_else(|error| {
                if error.class() == ErrorClass::NotFound {
                    Ok(Value::Null)
                } else {
                    Err(error)
                }
            })?;
            for (name, found) in answer
                .as_object()
                .into_iter()
                .flatten()
                .filter(|(name, _)| !inside.contains(*name))
            {
                let Some(theirs) = found["aliases"].get(alias) else {
                    continue;
                };
                let is_rival = if is_marked {
                    theirs["is_write_index"] == true
                } else {
                    is_new(name.as_str())
                };
                if is_rival {
                    obstacles.push(format!(
                        "the alias [{alias}] cannot go back: in the old cluster it leads to [{name}], which is not part of the migration; \
                         reindex its documents here, delete it there or remove its alias, and repeat the rollback"
                    ));
                }
            }
        }
    }
    if obstacles.is_empty() {
        Ok(())
    } else {
        Err(failed(obstacles.join("; ")))
    }
}
