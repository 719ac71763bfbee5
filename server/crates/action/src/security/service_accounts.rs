//! Service accounts: internal users with the attribute `service`, whose passwords only the cluster
//! generates.

use super::edit::{Edited, Mode, edit};
use super::{Kind, Refusal, resources};
use crate::Services;
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::Context;
use tandem_security::authentication::passwords;
use tandem_state::security::SecurityDocument;

/// Whether the JSON of an internal user describes a service account.
pub(super) fn is_service(user: &Value) -> bool {
    super::shape::text(&user["attributes"]["service"]).eq_ignore_ascii_case("true")
}

/// Refuses a service account that comes with a password or a hash.
pub(super) fn refuse_credentials(name: &str, user: &Value) -> Result<(), Refusal> {
    let has =
        |key: &str| is_service(user) && user[key].as_str().is_some_and(|text| !text.is_empty());
    let reason = match (has("password"), has("hash")) {
        (true, _) => "A password cannot be provided for a service account.",
        (_, true) => "A password hash cannot be provided for service account.",
        _ => return Ok(()),
    };
    Err(Refusal::bad(format!(
        "{reason} Failed to register service account: {name}"
    )))
}

/// Keeps the users that `filterBy` asks for: `service`, `internal`, or else all.
pub fn filter(users: &mut Map<String, Value>, wanted: &str) {
    users.retain(|_, user| match wanted {
        "service" => is_service(user),
        "internal" => !is_service(user),
        _ => true,
    });
}

/// Gives a service account a new password in the place of its last one, and returns it.
///
/// # Errors
/// The user is missing or reserved, or is no enabled service account.
#[tandem_common::boxed]
pub async fn issue_password(
    services: &Services,
    context: &Context,
    name: &str,
) -> Result<String, Refusal> {
    resources::require_changeable(services, context, Kind::Users, name)?;
    let password = passwords::generate();
    let own_name = name.to_owned();
    let own_password = password.clone();
    let editor = move |document: &mut SecurityDocument| -> Result<Edited, Refusal> {
        let account = document
            .users
            .get_mut(&own_name)
            .filter(|user| user.is_enabled_service());
        let account = account.ok_or_else(|| {
            Refusal::bad("An auth token could not be generated for the specified account.")
        })?;
        account.hash = passwords::hash(&own_password)?;
        Ok(Edited::default())
    };
    edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    Ok(password)
}
