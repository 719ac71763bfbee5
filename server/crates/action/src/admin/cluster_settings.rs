//! `cluster:admin/settings/update`, `cluster:monitor/settings`.

use crate::monitor::nodes::without_secrets;
use crate::security::caller::require_full_admin;
use crate::{Services, certificates};
use serde_json::Value;
use tandem_cluster::transport::{check_remotes, check_rest_remotes};
use tandem_common::settings::catalogue::{
    CLUSTER_READ_ONLY, CLUSTER_READ_ONLY_ALLOW_DELETE, DEFAULT_KEEP_ALIVE, MAX_KEEP_ALIVE,
    STANDBY_ALLOWED_CLUSTERS, all, scope_of, warnings,
};
use tandem_common::settings::{SettingScope, SettingValue};
use tandem_common::units::format_time;
use tandem_common::{Context, Error, Result, Settings};
use tandem_state::command::{Command, UpdateClusterSettings};
use tandem_state::resolve;
use tandem_state::settings::{check_backpressure, check_cluster};

/// The settings of the cluster.
#[derive(Clone, Debug)]
pub struct ClusterSettingsResponse {
    /// Settings that survive a full cluster restart.
    pub persistent: Settings,
    /// Settings that a full cluster restart clears.
    pub transient: Settings,
    /// The defaults of unset settings, for `include_defaults`.
    pub defaults: Settings,
}

/// Returns the current cluster settings.
///
/// # Errors
/// Never fails.
#[tandem_common::boxed]
pub async fn get(services: &Services, _context: &Context) -> Result<ClusterSettingsResponse> {
    let state = services.cluster.state();
    let mut configured = without_secrets(&services.settings);
    configured.apply(&without_secrets(&state.configured));
    let defaults = super::defaults::of(
        all().filter(|setting| !setting.scope.is_index()),
        configured,
        &[&state.persistent, &state.transient],
    );
    Ok(ClusterSettingsResponse {
        persistent: state.persistent.clone(),
        transient: state.transient.clone(),
        defaults,
    })
}

/// Updates settings from `{"persistent": {…}, "transient": {…}}`. The response contains only the
/// changed settings.
///
/// # Errors
/// Unknown settings, invalid values, a remote connection to a REST port, or an empty update.
#[tandem_common::boxed]
pub async fn update(
    services: &Services,
    context: &Context,
    body: Value,
) -> Result<ClusterSettingsResponse> {
    change(services, context, body, Origin::Request).await
}

/// As [`update`], also in a read-only cluster, and for the connections of a pair.
///
/// # Errors
/// As [`update`].
pub async fn update_despite_block(
    services: &Services,
    context: &Context,
    body: Value,
) -> Result<ClusterSettingsResponse> {
    change(services, context, body, Origin::Protect).await
}

/// Who changes the settings.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    Request,
    /// The set-up of a pair.
    Protect,
}

#[tandem_common::boxed]
async fn change(
    services: &Services,
    context: &Context,
    body: Value,
    origin: Origin,
) -> Result<ClusterSettingsResponse> {
    let section = |name: &str| -> Result<Settings> {
        match body.get(name) {
            Some(value) => Settings::from_json(value),
            None => Ok(Settings::new()),
        }
    };
    let persistent = section("persistent")?;
    let transient = section("transient")?;
    if persistent.is_empty() && transient.is_empty() {
        return Err(Error::invalid_request("no settings to update"));
    }
    // A read-only cluster accepts only an update that changes a single read-only setting.
    let blocks = [CLUSTER_READ_ONLY.key, CLUSTER_READ_ONLY_ALLOW_DELETE.key];
    let lifts = persistent.len() + transient.len() == 1
        && persistent
            .iter()
            .chain(transient.iter())
            .all(|(key, _)| blocks.contains(&key));
    if origin == Origin::Request && !lifts {
        resolve::refuse_read_only(&services.cluster.state())?;
    }
    for (settings, name) in [(&persistent, "persistent"), (&transient, "transient")] {
        refuse_static(settings, name)?;
        check_backpressure(settings)?;
        check_cluster(settings, name)?;
        context.warnings.extend(warnings(settings));
    }
    // The persistent and the transient remote cluster settings must each be valid on their own.
    let state = services.cluster.state();
    let mut proposed = Settings::new();
    let mut effective = state.configured.clone();
    for (changes, now) in [
        (&persistent, &state.persistent),
        (&transient, &state.transient),
    ] {
        let mut settings = Settings::clone(now);
        settings.apply(changes);
        check_rest_remotes(changes, &services.settings)?;
        check_remotes(&settings)?;
        proposed.apply(&settings.under("cluster.remote."));
        effective.apply(&settings);
    }
    if persistent
        .iter()
        .chain(transient.iter())
        .any(|(key, _)| [DEFAULT_KEEP_ALIVE.key, MAX_KEEP_ALIVE.key].contains(&key))
    {
        check_keep_alive(&effective)?;
    }
    if STANDBY_ALLOWED_CLUSTERS.get(&effective) != STANDBY_ALLOWED_CLUSTERS.get(&*state)
        || [&persistent, &transient]
            .iter()
            .any(|changes| changes.get(STANDBY_ALLOWED_CLUSTERS.key).is_some())
    {
        require_full_admin(
            services,
            context,
            &format!("changing [{STANDBY_ALLOWED_CLUSTERS}]"),
        )?;
    }
    services.remotes.test_changed(&state, &proposed).await?;
    if origin == Origin::Request {
        super::pair_connections::check(services, &state, &proposed).await?;
    }
    certificates::check_settings(services, context, &effective).await?;
    let command = UpdateClusterSettings {
        persistent: persistent.clone(),
        transient: transient.clone(),
    };
    services
        .cluster
        .submit(context, Command::UpdateClusterSettings(command))
        .await?;
    let changed = |settings: Settings| {
        settings
            .iter()
            .filter(|(_, v)| **v != SettingValue::Null)
            .map(|(k, v)| (k.to_owned(), v.clone()))
            .collect()
    };
    Ok(ClusterSettingsResponse {
        persistent: changed(persistent),
        transient: changed(transient),
        defaults: Settings::new(),
    })
}

fn check_keep_alive(settings: &Settings) -> Result<()> {
    match (
        DEFAULT_KEEP_ALIVE.get(settings),
        MAX_KEEP_ALIVE.get(settings),
    ) {
        (Some(default), Some(longest)) if default > longest => {
            Err(Error::illegal_argument(format!(
                "Default keep alive setting for request [{}] should be smaller than max keep alive [{}], was ({} > {})",
                DEFAULT_KEEP_ALIVE.key,
                MAX_KEEP_ALIVE.key,
                format_time(default),
                format_time(longest)
            )))
        }
        _ => Ok(()),
    }
}

fn refuse_static(settings: &Settings, section: &str) -> Result<()> {
    for (key, _) in settings.iter().filter(|(key, _)| !key.contains('*')) {
        if scope_of(key) == Some(SettingScope::Node) {
            return Err(Error::Settings {
                reason: format!("{section} setting [{key}], not dynamically updateable"),
            });
        }
    }
    Ok(())
}
