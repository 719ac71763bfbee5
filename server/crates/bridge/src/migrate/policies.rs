//! Takes back the lifecycle policies that have changed here since the cut-over, and which index has
//! which.
//!
//! A policy would act on a fenced index too. So it is sent only by a rollback, and an index gets it
//! only once the old cluster is open.

use super::definitions::POLICY;
use super::phases::{Work, failed, is_refusal};
use super::way_back::present;
use crate::follower::lists;
use crate::{Connection, Method, encode};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::{Error, ErrorClass, Result, poll_until};
use tandem_following::drain::Drain;
use tandem_state::migration::{Ledger, Migration, selects};
use tandem_state::{ClusterState, IndexMetadata};
use tandem_tls::sha256;

const API: &str = "/_plugins/_ism";
/// How long a busy old cluster is asked to give its indices their policies, and the pause between
/// two attempts.
const ATTACH_LIMIT: Duration = Duration::from_secs(20);
const ATTACH_PAUSE: Duration = Duration::from_millis(500);

/// Null stands for a policy that does not exist.
fn digest(policy: &Value) -> String {
    sha256(policy.to_string().as_bytes())
}

/// Returns the policy that manages an index here, or is about to. Pure.
fn policy_of<'a>(state: &'a ClusterState, index: &IndexMetadata) -> Option<&'a String> {
    let managed = state.lifecycle.managed.get(&index.uuid)?;
    Some(
        managed
            .change
            .as_ref()
            .map_or(&managed.policy.id, |change| &change.policy.id),
    )
}

/// Returns the policies that the old cluster does not have as they are here; null for a deleted
/// one. One that this cluster had of its own counts only if an index of the migration has it. Pure.
fn changes(state: &ClusterState, migration: &Migration) -> BTreeMap<String, Value> {
    let none = BTreeMap::new();
    let indices = present(state, migration);
    let sent = migration
        .ledger
        .digests
        .as_ref()
        .and_then(|digests| digests.get(POLICY))
        .unwrap_or(&none);
    let mut ids: BTreeSet<&String> = indices
        .iter()
        .filter_map(|index| policy_of(state, index))
        .collect();
    ids.extend(migration.policies.keys().chain(sent.keys()));
    let since_millis = migration
        .ledger
        .cutover_millis
        .unwrap_or(migration.started_millis);
    for (id, policy) in &state.lifecycle.policies {
        let is_new = policy.definition["last_updated_time"]
            .as_i64()
            .is_some_and(|millis| millis >= since_millis);
        if is_new && selects(&migration.definitions, id) {
            ids.insert(id);
        }
    }
    let mut changes = BTreeMap::new();
    for id in ids {
        let ours = state
            .lifecycle
            .policies
            .get(id)
            .map(|policy| policy.definition.clone())
            .unwrap_or_default();
        let theirs = sent
            .get(id)
            .cloned()
            .unwrap_or_else(|| digest(migration.policies.get(id).unwrap_or(&Value::Null)));
        if digest(&ours) != theirs {
            changes.insert(id.clone(), ours);
        }
    }
    changes
}

/// Whether the policy with this id in the old cluster is one that has moved here, or was sent from
/// here. Pure.
fn is_shared(migration: &Migration, id: &str) -> bool {
    let sent = migration
        .ledger
        .digests
        .as_ref()
        .and_then(|digests| digests.get(POLICY));
    migration.policies.contains_key(id) || sent.is_some_and(|sent| sent.contains_key(id))
}

/// Notes which policy the old cluster has; `None` for the one that it had at the cut-over.
fn note_digest(ledger: &mut Ledger, id: &str, digest: Option<String>) {
    let digests = ledger
        .digests
        .get_or_insert_default()
        .entry(POLICY.to_owned())
        .or_default();
    match digest {
        Some(digest) => digests.insert(id.to_owned(), digest),
        None => digests.remove(id),
    };
}

/// Stores and deletes policies in the old cluster. What it refuses is noted.
#[tandem_common::boxed]
pub(super) async fn send(work: &mut Work<'_>) -> Result<()> {
    let mut refused = BTreeMap::new();
    for (id, policy) in changes(&work.services.cluster.state(), work.migration) {
        match send_undoably(work, &id, &policy).await {
            Ok(()) => note_digest(&mut work.migration.ledger, &id, Some(digest(&policy))),
            Err(error) if is_refusal(&error) => {
                _ = refused.insert(format!("{POLICY} [{id}]"), error.to_string())
            }
            Err(error) => return Err(error),
        }
    }
    work.migration
        .ledger
        .refused
        .retain(|subject, _| !subject.starts_with(POLICY));
    work.migration.ledger.refused.extend(refused);
    Ok(())
}

/// Notes what the old cluster has, for [`take_back`], and then replaces it. A policy that is only
/// the old cluster's stays.
#[tandem_common::boxed]
async fn send_undoably(work: &mut Work<'_>, id: &str, policy: &Value) -> Result<()> {
    let theirs = match work
        .connection
        .fetch(&format!("{API}/policies/{}", encode(id)))
        .await
    {
        Ok(found) => found["policy"].clone(),
        Err(error) if error.class() == ErrorClass::NotFound => Value::Null,
        Err(error) => return Err(error),
    };
    if !theirs.is_null() && !is_shared(work.migration, id) {
        return Err(failed(
            "it has a policy of that name which has not moved, and is not overwritten".to_owned(),
        ));
    }
    let ledger = &mut work.migration.ledger;
    let noted = ledger
        .digests
        .as_ref()
        .and_then(|digests| digests.get(POLICY)?.get(id))
        .cloned();
    ledger
        .replaced_policies
        .entry(id.to_owned())
        .or_insert((theirs, noted.clone()));
    // Until the answer has come, it is not known which of the two the old cluster has.
    note_digest(ledger, id, Some(String::new()));
    work.commit_now().await?;
    let sent = send_one(&work.connection, id, policy).await;
    if sent.as_ref().is_err_and(is_refusal) {
        note_digest(&mut work.migration.ledger, id, noted);
    }
    sent
}

/// Gives the old cluster the policies back that a rollback has replaced before it was given up.
/// They would take over new indices there.
#[tandem_common::boxed]
pub(super) async fn take_back(work: &mut Work<'_>) -> Result<()> {
    for (id, (theirs, noted)) in work.migration.ledger.replaced_policies.clone() {
        // Until the answer has come, it is not known which of the two the old cluster has.
        note_digest(&mut work.migration.ledger, &id, Some(String::new()));
        match send_one(&work.connection, &id, &theirs).await {
            Err(error) if is_refusal(&error) => continue,
            sent => sent?,
        }
        note_digest(&mut work.migration.ledger, &id, noted);
        work.migration.ledger.replaced_policies.remove(&id);
    }
    Ok(())
}

#[tandem_common::boxed]
async fn send_one(connection: &Connection, id: &str, policy: &Value) -> Result<()> {
    let mut path = format!("{API}/policies/{}", encode(id));
    match connection.fetch(&path).await {
        Ok(_) if policy.is_null() => {
            connection.json(Method::DELETE, &path, None).await?;
            return Ok(());
        }
        Ok(found) => {
            path = format!(
                "{path}?if_seq_no={}&if_primary_term={}",
                found["_seq_no"], found["_primary_term"]
            )
        }
        Err(error) if error.class() != ErrorClass::NotFound => return Err(error),
        Err(_) if policy.is_null() => return Ok(()),
        Err(_) => {}
    }
    connection
        .json(
            Method::PUT,
            &path,
            Some(&Value::from_iter([("policy", policy.clone())])),
        )
        .await?;
    Ok(())
}

/// Gives the old indices the policies that the indices here have got or lost. The writes have moved
/// back, so a refusal is only noted, as is a failure that outlasts [`ATTACH_LIMIT`].
#[tandem_common::boxed]
pub(super) async fn attach(work: &mut Work<'_>) {
    let state = work.services.cluster.state();
    let mut wanted = BTreeMap::<Option<String>, BTreeSet<String>>::new();
    for index in present(&state, work.migration) {
        // One that has not moved still manages the old index.
        let moved = work.migration.indices[&index.name]
            .policy
            .as_ref()
            .filter(|id| work.migration.policies.contains_key(*id));
        let ours = policy_of(&state, &index);
        // The old cluster may have quite another policy of that name.
        let is_refused = |id: &String| {
            !is_shared(work.migration, id)
                && work
                    .migration
                    .ledger
                    .refused
                    .contains_key(&format!("{POLICY} [{id}]"))
        };
        let is_due = ours != moved && !ours.is_some_and(is_refused);
        if is_due && let Some(push) = state.pushes.get(&index.uuid) {
            wanted
                .entry(ours.cloned())
                .or_default()
                .insert(push.target.clone());
        }
    }
    let connection = &work.connection;
    let time = Drain::within(ATTACH_LIMIT);
    for (policy, names) in wanted {
        let attempt = || replace(connection, &names, policy.as_deref());
        let outcome = poll_until(ATTACH_PAUSE, time.left(), attempt, |seen| {
            seen.as_ref().err().is_none_or(is_refusal)
        })
        .await;
        let subject = format!("the policy of [{}]", Vec::from_iter(names).join(", "));
        match outcome {
            Ok(()) => work.migration.ledger.refused.remove(&subject),
            Err(error) => work.migration.ledger.refused.insert(
                subject,
                format!("{error}; the former policy may be gone, so set it there"),
            ),
        };
    }
}

#[tandem_common::boxed]
async fn replace(
    connection: &Connection,
    names: &BTreeSet<String>,
    policy: Option<&str>,
) -> Result<()> {
    for list in lists(names) {
        // It reports an index that has no policy as a failure.
        connection
            .json(Method::POST, &format!("{API}/remove/{list}"), None)
            .await?;
        let Some(policy) = policy else { continue };
        let added = connection
            .json(
                Method::POST,
                &format!("{API}/add/{list}"),
                Some(&Value::from_iter([("policy_id", policy)])),
            )
            .await?;
        if added["failures"] == true {
            return Err(Error::illegal_argument(format!(
                "not every index has got [{policy}]: {}",
                added["failed_indices"]
            )));
        }
    }
    Ok(())
}
