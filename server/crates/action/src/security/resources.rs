//! GET, PUT, DELETE and PATCH of users, roles, role mappings, action groups, tenants and node
//! subjects.

use super::caller::Caller;
use super::edit::{Edited, Mode, edit};
use super::entries::{FORMER_USERS, OWN_FIELDS};
use super::shape::{invalid, texts};
use super::{Kind, LiveTokens, Refusal, Reply, document, service_accounts};
use crate::Services;
use json_patch::PatchOperation;
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::settings::catalogue::RESTAPI_NODES_DN_ENABLED;
use tandem_common::{Context, Settings};
use tandem_state::security::SecurityDocument;

/// The maximum number of operations in one patch.
const OPERATIONS_MAX: usize = 1_000;

/// The entries of one kind, as one caller may see and change them.
struct View {
    kind: Kind,
    is_admin: bool,
    settings: Arc<Settings>,
}

/// Returns one entry or, without a name, all that the caller may see, by name.
///
/// # Errors
/// The entry does not exist or is hidden.
pub fn get(
    services: &Services,
    context: &Context,
    kind: Kind,
    name: Option<&str>,
) -> Result<Map<String, Value>, Refusal> {
    let view = View::of(services, context, kind)?;
    let document = document(services)?;
    match name {
        Some(name) => Ok(Map::from_iter([(
            name.to_owned(),
            view.existing(&document, kind, name)?,
        )])),
        None => Ok(view.all(&document)),
    }
}

/// Creates or replaces an entry.
///
/// # Errors
/// The body is invalid, or the caller may not change the entry.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    kind: Kind,
    name: &str,
    body: Value,
) -> Result<Reply, Refusal> {
    let view = View::of(services, context, kind)?;
    let own = name.to_owned();
    let editor = move |document: &mut SecurityDocument| {
        Ok(Edited {
            created: view.put(document, &own, body.clone())?,
            ..Edited::default()
        })
    };
    let edited = edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    Ok(if edited.created {
        Reply {
            status: 201,
            message: format!("'{name}' created."),
        }
    } else {
        Reply::ok(format!("'{name}' updated."))
    })
}

/// Deletes an entry.
///
/// # Errors
/// It does not exist, the caller may not change it, or it is a user whose `tokens` are in the way.
#[tandem_common::boxed]
pub async fn delete(
    services: &Services,
    context: &Context,
    kind: Kind,
    name: &str,
    tokens: LiveTokens,
) -> Result<Reply, Refusal> {
    let view = View::of(services, context, kind)?;
    let own = name.to_owned();
    let editor = move |document: &mut SecurityDocument| {
        view.delete(document, &own, tokens)
            .map(|()| Edited::default())
    };
    edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    Ok(Reply::ok(format!("'{name}' deleted.")))
}

/// Applies a JSON patch to one entry or, without a name, to all. Either every change is made or
/// none.
///
/// # Errors
/// The patch does not apply, or a changed entry is refused as by [`put`] and [`delete`].
#[tandem_common::boxed]
pub async fn patch(
    services: &Services,
    context: &Context,
    kind: Kind,
    name: Option<String>,
    body: Value,
    tokens: LiveTokens,
) -> Result<Reply, Refusal> {
    let view = View::of(services, context, kind)?;
    let operations = Patch::parse(body)?;
    let message = name.as_ref().map_or_else(
        || "Resource updated.".to_owned(),
        |name| format!("'{name}' updated."),
    );
    let editor = move |document: &mut SecurityDocument| {
        view.patch(document, name.as_deref(), &operations, tokens)
            .map(|()| Edited::default())
    };
    let edited = edit(services, context, Mode::Guarded, Arc::new(editor)).await?;
    Ok(patched(&edited, message))
}

/// Requires that an entry exists, and that the caller may change it.
pub(super) fn require_changeable(
    services: &Services,
    context: &Context,
    kind: Kind,
    name: &str,
) -> Result<(), Refusal> {
    let view = View::of(services, context, kind)?;
    let document = document(services)?;
    if view.changeable(&document, kind, name)?.is_none() {
        return Err(kind.not_found(name));
    }
    Ok(())
}

/// Returns the reply to a patch.
pub(super) fn patched(edited: &Edited, message: String) -> Reply {
    if edited.changes.is_empty() {
        Reply::ok("No updates required")
    } else {
        Reply::ok(message)
    }
}

impl View {
    fn of(services: &Services, context: &Context, kind: Kind) -> Result<Self, Refusal> {
        let is_admin = Caller::of(services, context)?.is_admin(services, context, kind.name());
        if kind == Kind::NodesDn && !RESTAPI_NODES_DN_ENABLED.get(&services.settings) {
            return Err(Refusal::bad(format!(
                "[{RESTAPI_NODES_DN_ENABLED}] is false."
            )));
        }
        if kind == Kind::NodesDn && !is_admin {
            return Err(Refusal::denied());
        }
        Ok(Self {
            kind,
            is_admin,
            settings: Arc::clone(&services.settings),
        })
    }

    fn all(&self, document: &SecurityDocument) -> Map<String, Value> {
        let entries = self
            .kind
            .names(document)
            .into_iter()
            .filter_map(|name| self.kind.get(document, &name).map(|entry| (name, entry)));
        entries
            .filter(|(_, entry)| self.is_admin || entry["hidden"] != true)
            .collect()
    }

    fn visible(
        &self,
        document: &SecurityDocument,
        kind: Kind,
        name: &str,
    ) -> Result<Option<Value>, Refusal> {
        match kind.get(document, name) {
            Some(entry) if entry["hidden"] == true && !self.is_admin => Err(Refusal::Status(
                404,
                format!("Resource '{name}' is not available."),
            )),
            entry => Ok(entry),
        }
    }

    fn existing(
        &self,
        document: &SecurityDocument,
        kind: Kind,
        name: &str,
    ) -> Result<Value, Refusal> {
        self.visible(document, kind, name)?
            .ok_or_else(|| kind.not_found(name))
    }

    fn changeable(
        &self,
        document: &SecurityDocument,
        kind: Kind,
        name: &str,
    ) -> Result<Option<Value>, Refusal> {
        match self.visible(document, kind, name)? {
            Some(entry) if entry["static"] == true => Err(Refusal::Status(
                403,
                format!("Resource '{name}' is static."),
            )),
            Some(entry) if entry["reserved"] == true && !self.is_admin => Err(Refusal::Status(
                403,
                format!("Resource '{name}' is reserved."),
            )),
            entry => Ok(entry),
        }
    }

    /// Returns whether the entry is new.
    fn put(
        &self,
        document: &mut SecurityDocument,
        name: &str,
        mut body: Value,
    ) -> Result<bool, Refusal> {
        let before = self
            .changeable(document, self.kind, name)?
            .unwrap_or_default();
        let Some(fields) = body.as_object_mut() else {
            return Err(Refusal::body("Could not parse content of request."));
        };
        // An absent flag keeps its value, and an unchanged one is accepted, so that a GET response
        // can be sent back.
        for flag in ["reserved", "hidden", "static"] {
            let was = before[flag] == true;
            if *fields.entry(flag).or_insert(Value::Bool(was)) != was
                && (flag == "static" || !self.is_admin)
            {
                return Err(invalid(&[("invalid_keys", [flag].as_slice())]));
            }
        }
        if self.kind == Kind::Users {
            service_accounts::refuse_credentials(name, &body)?;
        }
        let is_new = before.is_null() || self.kind.is_default(document, name);
        self.kind.put(document, &self.settings, name, &body)?;
        self.check_references(document, name, &before, &body)?;
        Ok(is_new)
    }

    fn check_references(
        &self,
        document: &SecurityDocument,
        name: &str,
        before: &Value,
        body: &Value,
    ) -> Result<(), Refusal> {
        const LISTS: [&str; 4] = ["backend_roles", "and_backend_roles", "hosts", "users"];
        match self.kind {
            Kind::Users => {
                let had = texts(&before["opendistro_security_roles"]);
                for role in texts(&body["opendistro_security_roles"])
                    .iter()
                    .filter(|role| !had.contains(role))
                {
                    self.existing(document, Kind::Roles, role)?;
                    self.changeable(document, Kind::RoleMappings, role)?;
                }
                Ok(())
            }
            Kind::RoleMappings if LISTS.iter().all(|list| body[*list].is_null()) => {
                Err(invalid(&[("specify_one_of", LISTS.as_slice())]))
            }
            Kind::RoleMappings => self.existing(document, Kind::Roles, name).map(|_| ()),
            Kind::ActionGroups if before.is_null() && Kind::Roles.get(document, name).is_some() => {
                Err(Refusal::bad(format!(
                    "{name} is an existing role. A action group cannot be named with an existing role name."
                )))
            }
            Kind::ActionGroups | Kind::Roles | Kind::Tenants | Kind::NodesDn => Ok(()),
        }
    }

    fn delete(
        &self,
        document: &mut SecurityDocument,
        name: &str,
        tokens: LiveTokens,
    ) -> Result<(), Refusal> {
        self.changeable(document, self.kind, name)?
            .ok_or_else(|| self.kind.not_found(name))?;
        if self.kind.is_default(document, name) {
            return Err(Refusal::Status(
                403,
                format!("Resource '{name}' is built in."),
            ));
        }
        self.kind.remove(document, name, tokens)?;
        self.kind.check_removed(document, name)
    }

    fn patch(
        &self,
        document: &mut SecurityDocument,
        name: Option<&str>,
        patch: &Patch,
        tokens: LiveTokens,
    ) -> Result<(), Refusal> {
        if let Some(name) = name {
            let before = self
                .changeable(document, self.kind, name)?
                .ok_or_else(|| self.kind.not_found(name))?;
            let mut after = patch.apply(before.clone())?;
            enable_if_removed(&before, &mut after);
            patch.renew_listed_users(None, &mut after);
            return self.put(document, name, after).map(|_| ());
        }
        let before = self.all(document);
        let mut after = patch.apply(Value::Object(before.clone()))?;
        for name in before
            .keys()
            .filter(|name| after.get(name.as_str()).is_none())
        {
            self.delete(document, name, tokens)?;
        }
        for (name, entry) in after.as_object_mut().into_iter().flatten() {
            patch.renew_listed_users(Some(name), entry);
            if let Some(former) = before.get(name.as_str()) {
                enable_if_removed(former, entry);
            }
            if before.get(name.as_str()) != Some(&*entry) {
                self.put(document, name, entry.clone())?;
            }
        }
        Ok(())
    }
}

/// A patch that removes the attribute `enabled` of a disabled person means to enable them, unlike a
/// save that merely omits it.
fn enable_if_removed(before: &Value, after: &mut Value) {
    let has = |attribute: &str, value: &str| {
        let text = before["attributes"][attribute].as_str().unwrap_or_default();
        text.eq_ignore_ascii_case(value)
    };
    if !has("enabled", "false") || has("service", "true") {
        return;
    }

    if let Some(attributes) = after.get_mut("attributes").and_then(Value::as_object_mut) {
        attributes.entry("enabled").or_insert("true".into());
    }
}

/// A JSON patch with the operations that OpenSearch allows.
pub(super) struct Patch(json_patch::Patch);

impl Patch {
    pub(super) fn parse(mut body: Value) -> Result<Self, Refusal> {
        let operations = body
            .as_array_mut()
            .ok_or_else(|| Refusal::bad("Wrong request body"))?;
        if operations.len() > OPERATIONS_MAX {
            return Err(Refusal::bad(format!(
                "A patch may have at most {OPERATIONS_MAX} operations."
            )));
        }
        for operation in operations {
            let kind = operation["op"].as_str().unwrap_or_default();
            let path = operation["path"].as_str().unwrap_or_default();
            if !matches!(kind, "add" | "replace" | "remove") {
                return Err(Refusal::bad(format!("Unsupported patch operation: {kind}")));
            }
            // Each operation could nest the value further, and a deep value overflows the stack.
            if !path.starts_with('/') || path.matches('/').count() > 12 {
                return Err(Refusal::bad(
                    "The path of a patch operation must start with / and have at most 12 parts.",
                ));
            }
            // A password is never shown, so there is none to replace.
            if kind == "replace" && path.ends_with("/password") {
                operation["op"] = Value::from("add");
            }
        }
        // The library's message could quote a value, which may be a password.
        serde_json::from_value(body)
            .map(Self)
            .map_err(|_| Refusal::bad("Wrong request body"))
    }

    /// Takes the users whom the patch lists anew in a role mapping out of its former users, unless
    /// it sets those itself. `name` is that of the entry, in a patch of the whole collection.
    fn renew_listed_users(&self, name: Option<&str>, entry: &mut Value) {
        let Some(former) = entry
            .get_mut(OWN_FIELDS)
            .and_then(|own| own.get_mut(FORMER_USERS))
            .and_then(Value::as_array_mut)
        else {
            return;
        };

        let mut listed: Vec<&Value> = Vec::new();
        for operation in &self.0.0 {
            let (path, value) = match operation {
                PatchOperation::Add(add) => (&add.path, &add.value),
                PatchOperation::Replace(replace) => (&replace.path, &replace.value),
                _ => continue,
            };
            let mut parts = path.tokens().map(|token| token.decoded().into_owned());
            if name.is_some() && parts.next().as_deref() != name {
                continue;
            }
            match parts.next().as_deref() {
                // A whole list may only repeat the name, beside that of somebody else.
                Some("users") => listed.push(value),
                Some(OWN_FIELDS) => return,
                _ => {}
            }
        }
        former.retain(|user| !listed.contains(&user));
    }

    pub(super) fn apply(&self, mut value: Value) -> Result<Value, Refusal> {
        json_patch::patch_unsafe(&mut value, &self.0)
            .map_err(|error| Refusal::bad(error.to_string()))?;
        Ok(value)
    }
}
