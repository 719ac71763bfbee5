//! Switches the tenants of Dashboards on and off, and lists their indices.

use super::edit::{Edited, Mode, edit};
use super::shape::Shape::{Flag, Text, Texts};
use super::shape::{self, Fields, texts};
use super::{Refusal, document};
use crate::Services;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::Context;
use tandem_state::security::SecurityDocument;
use tandem_state::security::tenancy::{self, GLOBAL_TENANT, Tenancy, alias_of, owner_of};

const CONFIG: Fields = &[
    ("multitenancy_enabled", Flag),
    ("private_tenant_enabled", Flag),
    ("default_tenant", Text),
    ("sign_in_options", Texts),
];
const SIGN_IN_OPTIONS: [&str; 4] = ["BASIC", "SAML", "OPENID", "ANONYMOUS"];

/// Returns the configuration of tenants.
///
/// # Errors
/// There is no security document yet.
pub fn get(services: &Services) -> Result<Value, Refusal> {
    let document = document(services)?;
    let tenancy = Tenancy::of(&document.config);
    Ok(json!({
        "default_tenant": tenancy.default_tenant(),
        "private_tenant_enabled": tenancy.has_private_tenants(),
        "multitenancy_enabled": tenancy.is_on(),
        "sign_in_options": tenancy.sign_in_options(),
    }))
}

/// Changes the keys that the body has, and returns the configuration.
///
/// # Errors
/// The body is invalid, or the default tenant does not exist.
#[tandem_common::boxed]
pub async fn put(services: &Services, context: &Context, body: Value) -> Result<Value, Refusal> {
    shape::check(&body, CONFIG, &[])?;
    if let Some(option) = texts(&body["sign_in_options"])
        .iter()
        .find(|option| !SIGN_IN_OPTIONS.contains(&option.as_str()))
    {
        return Err(Refusal::bad(format!("Invalid sign-in option: {option}")));
    }
    let editor = move |document: &mut SecurityDocument| {
        for (key, value) in body
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(_, value)| !value.is_null())
        {
            document.config["kibana"][key] = value.clone();
        }
        match body["multitenancy_enabled"].as_bool() {
            Some(true) => tenancy::switch_on(&mut document.config),
            Some(false) => tenancy::switch_off(&mut document.config),
            None => {}
        }
        check_default(document).map(|()| Edited::default())
    };
    edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    get(services)
}

fn check_default(document: &SecurityDocument) -> Result<(), Refusal> {
    let tenancy = Tenancy::of(&document.config);
    match tenancy.default_tenant().to_lowercase().as_str() {
        "private" | "__user__" if !tenancy.has_private_tenants() => Err(Refusal::bad(
            "Private tenant can not be disabled if it is the default tenant.",
        )),
        "" | "global" | GLOBAL_TENANT | "private" | "__user__" => Ok(()),
        _ if document.tenants.contains_key(tenancy.default_tenant()) => Ok(()),
        _ => Err(Refusal::bad(
            "Default tenant should be selected from one of the available tenants.",
        )),
    }
}

/// Gives a sign-in configuration that replaces `old` its state of tenants. Only a change of
/// `multitenancy_enabled` changes that state, so that an upgraded cluster is not switched by a tool
/// that sends the same file again. Returns a note if the value is not in effect.
pub(super) fn carry_over(old: &Value, new: &mut Value) -> Option<String> {
    let old = Tenancy::of(old);
    let written = Tenancy::of(new).written();
    let changed = if written == old.written() {
        None
    } else {
        written
    };
    if changed.unwrap_or_else(|| old.is_on()) {
        tenancy::switch_on(new);
        return None;
    }
    tenancy::switch_off(new);
    let note = "[kibana.multitenancy_enabled] is from an earlier release and not in effect; api/tenancy/config switches tenants on";
    (written == Some(true)).then(|| note.to_owned())
}

/// Returns the tenant of each tenant's alias, or of an index of such a name. Dashboards migrates
/// them when it starts.
pub fn indices(cluster: &ClusterService) -> BTreeMap<String, String> {
    let state = cluster.state();
    let Some(document) = &state.security else {
        return BTreeMap::new();
    };
    let prefix = Tenancy::of(&document.config).index();
    let defined: BTreeMap<String, &str> = document
        .tenants
        .keys()
        .map(String::as_str)
        .chain([GLOBAL_TENANT])
        .map(|name| (alias_of(prefix, name), name))
        .collect();
    let names = state
        .indices
        .values()
        .flat_map(|index| index.aliases.keys().chain([&index.name]));
    let aliases =
        names.filter(|name| *name != prefix && owner_of(prefix, name) == Some(name.as_str()));
    aliases
        .map(|alias| {
            (
                alias.clone(),
                defined
                    .get(alias)
                    .copied()
                    .unwrap_or("__private__")
                    .to_owned(),
            )
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_changed_value_switches_tenants() {
        let config = |written: Option<bool>| json!({"kibana": {"multitenancy_enabled": written}});
        for (was_on, before, after, expected) in [
            (false, Some(true), Some(true), false),
            (false, None, Some(true), true),
            (false, None, None, false),
            (true, None, None, true),
            (true, Some(true), None, true),
            (true, None, Some(false), false),
        ] {
            let mut old = config(before);
            let mut new = config(after);
            if was_on {
                tenancy::switch_on(&mut old);
            }
            carry_over(&old, &mut new);
            assert_eq!(
                Tenancy::of(&new).is_on(),
                expected,
                "{was_on} {before:?} {after:?}"
            );
        }
    }
}
