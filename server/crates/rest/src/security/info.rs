//! The routes about the caller and about security itself, which need no role.

use super::sign_in::Connection;
use super::{App, Call, Response, Route, body, both, render, replied};
use http::Method;
use serde_json::{Value, json};
use tandem_action::security::caller::{Caller, audit_refusal};
use tandem_action::security::{account, tenancy};
use tandem_common::security::User;
use tandem_common::settings::catalogue::{RESTAPI_PASSWORD_MESSAGE, RESTAPI_PASSWORD_REGEX};
use tandem_common::{Action, Result};
use tandem_state::ClusterState;
use tandem_state::security::tenancy::Tenancy;

const GET: &[Method] = &[Method::GET];
const READ: &[Method] = &[Method::GET, Method::POST];

pub(super) fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    let dashboards = [
        "/_plugins/_security/dashboardsinfo",
        "/_opendistro/_security/kibanainfo",
    ];
    routes.extend(both!("authinfo").map(|path| {
        Route::new(
            READ,
            path,
            Action("security:self/authinfo"),
            &[&["verbose", "auth_type"]],
            auth_info,
        )
    }));
    routes.extend(dashboards.map(|path| {
        Route::new(
            READ,
            path,
            Action("security:self/dashboardsinfo"),
            &[],
            dashboards_info,
        )
    }));
    routes.extend(
        both!("api/account")
            .map(|path| Route::new(GET, path, Action("security:self/account"), &[], get_account)),
    );
    routes.extend(both!("api/account").map(|path| {
        Route::new(
            &[Method::PUT],
            path,
            Action("security:self/account"),
            &[],
            put_account,
        )
    }));
    routes.extend(both!("api/permissionsinfo").map(|path| {
        Route::new(
            GET,
            path,
            Action("security:self/permissionsinfo"),
            &[],
            permissions,
        )
    }));
    routes.extend(both!("tenantinfo").map(|path| {
        Route::new(
            READ,
            path,
            Action("security:api/tenantinfo"),
            &[],
            tenant_info,
        )
    }));
    routes.extend(both!("health").map(|path| {
        Route::new(
            READ,
            path,
            Action("security:open/health"),
            &[&["mode"]],
            health,
        )
    }));
    routes.extend(
        both!("whoami")
            .map(|path| Route::new(READ, path, Action("security:open/whoami"), &[], who_am_i)),
    );
    routes
}

async fn auth_info(app: App, call: Call) -> Result<Response> {
    let caller = Caller::of(&app.services, &call.context)?;
    let connection = Connection::current();
    let Caller { user, roles } = &caller;
    Response::ok(&json!({
        "user": described(user, &connection),
        "user_name": user.name,
        "user_requested_tenant": connection.tenant,
        "remote_address": user.address.map(|address| std::net::SocketAddr::new(address, connection.port).to_string()),
        "backend_roles": user.backend_roles,
        "custom_attribute_names": user.attributes.keys().collect::<Vec<_>>(),
        "roles": roles,
        "tenants": caller.tenants(&app.services),
        "principal": connection.certificate,
        "peer_certificates": if connection.certificate.is_some() { "1" } else { "0" },
        "sso_logout_url": null,
    }))
}

async fn get_account(app: App, call: Call) -> Result<Response> {
    let caller = Caller::of(&app.services, &call.context)?;
    let Caller { user, roles } = &caller;
    let flags = account::internal_flags(&app.services, user);
    Response::ok(&json!({
        "user_name": user.name,
        "is_reserved": flags.as_ref().is_some_and(|flags| flags.reserved),
        "is_hidden": flags.as_ref().is_some_and(|flags| flags.hidden),
        "is_internal_user": flags.is_some(),
        "user_requested_tenant": Connection::current().tenant,
        "backend_roles": user.backend_roles,
        "custom_attribute_names": user.attributes.keys().collect::<Vec<_>>(),
        "tenants": caller.tenants(&app.services),
        "roles": roles,
    }))
}

async fn put_account(app: App, call: Call) -> Result<Response> {
    let outcome = match body(&call) {
        Ok(body) => account::change_password(&app.services, &call.context, body)
            .await
            .and_then(replied),
        Err(refusal) => Err(refusal),
    };
    render(&app, &call, outcome)
}

async fn permissions(app: App, call: Call) -> Result<Response> {
    let caller = Caller::of(&app.services, &call.context)?;
    let settings = &app.services.settings;
    let has_access = caller.has_api_access(settings);
    Response::ok(&json!({
        "user": described(&caller.user, &Connection::current()),
        "user_name": caller.user.name,
        "has_api_access": has_access,
        "disabled_endpoints": if has_access { json!(caller.disabled_endpoints(settings)) } else { json!({}) },
    }))
}

async fn dashboards_info(app: App, call: Call) -> Result<Response> {
    let caller = Caller::of(&app.services, &call.context)?;
    let settings = &app.services.settings;
    let state = app.services.cluster.state();
    let tenancy = tenancy_of(&state);
    let rule = "Password should be at least 12 characters long, or 8 with three of lower case, upper case, digits and signs.";
    Response::ok(&json!({
        "user_name": caller.user.name,
        "not_fail_on_forbidden_enabled": true,
        "opensearch_dashboards_mt_enabled": tenancy.is_on(),
        "opensearch_dashboards_index": tenancy.index(),
        "opensearch_dashboards_server_user": tenancy.server_user(),
        "multitenancy_enabled": tenancy.is_on(),
        "preferred_tenants": [],
        "private_tenant_enabled": tenancy.has_private_tenants(),
        "default_tenant": tenancy.default_tenant(),
        "sign_in_options": tenancy.sign_in_options(),
        "password_validation_error_message": RESTAPI_PASSWORD_MESSAGE.explicit(settings).unwrap_or_else(|| rule.to_owned()),
        "password_validation_regex": RESTAPI_PASSWORD_REGEX.explicit(settings).unwrap_or_else(|| ".{8,}".to_owned()),
        "resource_sharing_enabled": false,
        "api_tokens_enabled": configured(&app, "/api_tokens/enabled", json!(false)),
        "max_duration_seconds": configured(&app, "/api_tokens/max_duration_seconds", json!(7_776_000)),
    }))
}

async fn tenant_info(app: App, call: Call) -> Result<Response> {
    let caller = Caller::of(&app.services, &call.context)?;
    let is_dashboards = tenancy_of(&app.services.cluster.state()).server_user() == caller.user.name;
    if is_dashboards || caller.has_api_access(&app.services.settings) {
        return Response::ok(&tenancy::indices(&app.services.cluster));
    }
    audit_refusal(&app.services.cluster, &call.context);
    Ok(Response::plain(403, ""))
}

async fn health(app: App, call: Call) -> Result<Response> {
    let mode = if call.params.get("mode") == Some("lenient") {
        "lenient"
    } else {
        "strict"
    };
    let is_down = mode == "strict" && app.services.cluster.state().security.is_none();
    let (status, name, text) = if is_down {
        (503, "DOWN", Some("Not initialized"))
    } else {
        (200, "UP", None)
    };
    let minutes = tandem_common::settings::catalogue::SIGN_IN_CACHE_MINUTES;
    let settings = json!({minutes.key: minutes.get(&app.services.settings)});
    Response::json(
        status,
        &json!({"message": text, "mode": mode, "status": name, "settings": settings}),
    )
}

async fn who_am_i(app: App, _call: Call) -> Result<Response> {
    let subject = Connection::current().certificate;
    let is_admin = subject
        .as_ref()
        .is_some_and(|subject| app.services.authenticator.is_admin_dn(subject));
    // On the REST port, a node's certificate has no special status.
    Response::ok(
        &json!({"dn": subject, "is_admin": is_admin, "is_node_certificate_request": false}),
    )
}

fn described(user: &User, connection: &Connection) -> String {
    let roles = user
        .backend_roles
        .iter()
        .map(String::as_str)
        .collect::<Vec<_>>()
        .join(", ");
    format!(
        "User [name={}, backend_roles=[{roles}], requestedTenant={}]",
        user.name,
        connection.tenant.as_deref().unwrap_or("null")
    )
}

fn tenancy_of(state: &ClusterState) -> Tenancy<'_> {
    Tenancy::of(
        state
            .security
            .as_ref()
            .map_or(&Value::Null, |document| &document.config),
    )
}

/// Returns a value of the sign-in configuration.
fn configured(app: &App, pointer: &str, default: Value) -> Value {
    app.services
        .cluster
        .state()
        .security
        .as_ref()
        .and_then(|document| document.config.pointer(pointer).cloned())
        .unwrap_or(default)
}
