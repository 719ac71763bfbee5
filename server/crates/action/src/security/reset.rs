//! Resets a lost admin password. Write access to a node's data directory implies control of the
//! cluster, so a file there authorizes the reset.

use super::Refusal;
use super::bootstrap::{ADMIN, ADMIN_LEVEL_ROLE, data_path};
use super::edit::{Edited, Mode, edit};
use crate::Services;
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, fs};
use tandem_common::{Action, Context, blocking, log};
use tandem_security::authentication::config::{INTERNAL_DOMAIN, SignInConfig, default_config};
use tandem_security::authentication::passwords;
use tandem_state::security::SecurityDocument;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Carries out the requests that appear in the data directory.
pub(super) async fn watch(services: &Services) {
    loop {
        let pause = match carry_out(services).await {
            Ok(()) => POLL_INTERVAL,
            Err(error) => {
                log::warn!(%error, file = passwords::RESET_FILE, "the password of admin was not reset");
                RETRY_PAUSE
            }
        };
        clock::sleep(pause).await;
    }
}

async fn carry_out(services: &Services) -> Result<(), Refusal> {
    let path = data_path(&services.settings).join(passwords::RESET_FILE);
    let read = path.clone();
    let Some(bytes) = blocking::run(move || Ok(fs::read_if_exists(&read)?)).await? else {
        return Ok(());
    };
    let hash = String::from_utf8_lossy(&bytes).trim().to_owned();
    passwords::check_hash(&hash).map_err(Refusal::bad)?;
    let editor = move |document: &mut SecurityDocument| -> Result<Edited, Refusal> {
        restore_admin(document, &hash);
        Ok(Edited::default())
    };
    edit(
        services,
        &Context::background(Action("internal:security/reset_admin")),
        Mode::Trusted,
        Arc::new(editor),
    )
    .await?;
    log::warn!("the password of admin was reset from the data directory");
    Ok(blocking::run(move || Ok(fs::remove_file_if_exists(&path)?)).await?)
}

/// Resets the password, and also undoes the other ways to lock `admin` out: deleting it, removing
/// its roles, and removing the authentication domain of internal users.
fn restore_admin(document: &mut SecurityDocument, hash: &str) {
    let admin = document.users.entry(ADMIN.to_owned()).or_default();
    hash.clone_into(&mut admin.hash);
    admin.flags.reserved = true;
    admin.enable();
    for role in ["all_access", ADMIN_LEVEL_ROLE] {
        if !admin.roles.iter().any(|held| held == role) {
            admin.roles.push(role.to_owned());
        }
    }
    // The configuration of a standby is its leader's, and does not apply to `admin`.
    if !document.admits_own_administrator
        && !SignInConfig::parse(&document.config, Path::new("")).lets_internal_users_in()
    {
        // Add the domain first in order and without a challenge, so that the other domains work as
        // before.
        let mut domain = default_config()["authc"][INTERNAL_DOMAIN].take();
        domain["order"] = json!(i32::MIN);
        domain["http_authenticator"]["challenge"] = json!(false);
        document.config["authc"]["reset_admin_domain"] = domain;
    }
}
