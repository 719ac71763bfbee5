//! Guards the creation of an index in the old cluster, which takes several requests.
//!
//! It is announced in the ledger first. So what it leaves there is known as the migration's own,
//! also if the attempt is cut short and the index is deleted here before the next. And the
//! templates of the old cluster are held off: they may have changed since the index was created
//! here, and a field that they add cannot be taken back.

use super::closed;
use super::phases::{Work, is_refusal};
use super::survey::{Survey, counterpart};
use crate::Method;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::Result;
use tandem_state::IndexMetadata;
use tandem_state::migration::{FENCE_RECORD, MigratedIndex};

/// Ends the creations that are done or in vain. What the latter have left counts as an index that
/// was deleted here.
pub(super) fn settle(work: &mut Work<'_>, old: &Survey) {
    let state = work.services.cluster.state();
    let migration = &mut *work.migration;
    for (name, uuid) in std::mem::take(&mut migration.ledger.creating) {
        if let Some(index) = state.indices.get(&name).filter(|index| index.uuid == uuid) {
            if !migration.has(index) {
                migration.ledger.creating.insert(name, uuid);
            }
        } else if let Some(there) = old.get(&name)
            && counterpart(old, migration, &name).is_none()
        {
            let fenced = there
                .target
                .settings_while_pushed(true)
                .0
                .into_iter()
                .chain(there.target.settings_that_stall().0);
            let former_settings = fenced.map(|(key, _)| (key, Value::Null)).collect();
            migration
                .ledger
                .old_uuids
                .insert(name.clone(), there.target.uuid.clone());
            migration.indices.insert(
                name,
                MigratedIndex {
                    uuid: Some(uuid),
                    former_settings,
                    ..MigratedIndex::default()
                },
            );
        }
    }
}

/// Announces those of the indices that are new and that the old cluster lacks, and returns their
/// names. They are created once that is committed.
pub(super) fn announce(
    work: &mut Work<'_>,
    old: &Survey,
    indices: &[Arc<IndexMetadata>],
) -> BTreeSet<String> {
    let mut announced = BTreeSet::new();
    for index in indices {
        let is_new = !work.migration.has(index)
            && !old.contains_key(&index.name)
            && !closed::waits(work, index);
        if is_new
            && work
                .migration
                .ledger
                .creating
                .insert(index.name.clone(), index.uuid.clone())
                .as_ref()
                != Some(&index.uuid)
        {
            announced.insert(index.name.clone());
        }
    }
    announced
}

/// Stores an empty template for this name that outranks all others. A server that refuses it
/// applies those.
#[tandem_common::boxed]
pub(super) async fn hold_templates_off(work: &Work<'_>, name: &str) -> Result<()> {
    let template = Value::from_iter([
        ("index_patterns", Value::from(vec![name])),
        ("priority", Value::from(i32::MAX)),
    ]);
    send_template(work, Method::PUT, Some(&template)).await
}

/// Deletes that template, if it exists.
#[tandem_common::boxed]
pub(super) async fn let_templates_rule(work: &Work<'_>) -> Result<()> {
    send_template(work, Method::DELETE, None).await
}

#[tandem_common::boxed]
async fn send_template(work: &Work<'_>, method: Method, body: Option<&Value>) -> Result<()> {
    let path = format!(
        "/_index_template/{FENCE_RECORD}{}",
        work.migration.started_millis
    );
    match work.connection.json(method, &path, body).await {
        Err(error) if !is_refusal(&error) => Err(error),
        _ => Ok(()),
    }
}
