//! A user's own account.

use super::caller::Caller;
use super::edit::{Edited, Mode, edit};
use super::entries::hash_of;
use super::shape::{self, Shape};
use super::{Kind, Refusal, Reply, document};
use crate::Services;
use serde_json::Value;
use std::sync::Arc;
use tandem_common::Context;
use tandem_common::security::{User, UserKind};
use tandem_security::authentication::passwords;
use tandem_state::security::{Flags, SecurityDocument};

/// Returns the flags of the internal user of this name, if there is one.
pub fn internal_flags(services: &Services, user: &User) -> Option<Flags> {
    if user.kind != UserKind::Mapped {
        return None;
    }
    let document = document(services).ok()?;
    document
        .users
        .get(&user.name)
        .map(|user| user.flags.clone())
}

/// Changes the caller's password, and nothing else.
///
/// # Errors
/// The caller is not an internal user or is reserved, the current password is wrong, or the new one
/// is refused.
#[tandem_common::boxed]
pub async fn change_password(
    services: &Services,
    context: &Context,
    body: Value,
) -> Result<Reply, Refusal> {
    // `hash` is not accepted: it would bypass the password rules, and let any user choose the
    // hashing cost of a sign-in.
    shape::check(
        &body,
        &[("current_password", Shape::Text), ("password", Shape::Text)],
        &["current_password", "password"],
    )?;
    let caller = Caller::of(services, context)?;
    let name = caller.user.name.clone();
    let flags =
        internal_flags(services, &caller.user).ok_or_else(|| Kind::Users.not_found(&name))?;
    if (flags.reserved || flags.hidden) && !caller.is_admin(services, context, Kind::Users.name()) {
        return Err(Refusal::Status(
            403,
            format!("Resource '{name}' is reserved."),
        ));
    }
    let wrong = || Refusal::bad("Could not validate your current password.");
    let checked = document(services)?
        .users
        .get(&name)
        .map(|user| user.hash.clone())
        .unwrap_or_default();
    let current = shape::text(&body["current_password"]);
    match services
        .authenticator
        .confirm_password(
            &services.tasks,
            &caller.user,
            current.clone(),
            checked.clone(),
        )
        .await
    {
        Some(true) => {}
        Some(false) => return Err(wrong()),
        None => {
            return Err(Refusal::Status(
                429,
                "Too many passwords wait to be checked.".into(),
            ));
        }
    }
    let reply = Reply::ok(format!("'{name}' updated."));
    let settings = Arc::clone(&services.settings);
    let editor = move |document: &mut SecurityDocument| -> Result<Edited, Refusal> {
        let user = document
            .users
            .get_mut(&name)
            .ok_or_else(|| Kind::Users.not_found(&name))?;
        if user.hash != checked && !passwords::verify(&current, &user.hash) {
            return Err(wrong());
        }
        user.hash = hash_of(&settings, &name, &body, None)?;
        Ok(Edited::default())
    };
    edit(services, context, Mode::Trusted, Arc::new(editor)).await?;
    Ok(reply)
}
