//! The routes of the security API that require an authorized role. They share one handler, so that
//! none can omit the check.

use super::{App, Call, Response, Route, body, both, enter, message, render, replied};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use serde_json::{Value, json};
use tandem_action::Services;
use tandem_action::security::configs::{self, Config};
use tandem_action::security::transfer::{self, Run, Unlisted};
use tandem_action::security::{
    Kind, LiveTokens, Refusal, flush_cache, resources, service_accounts, tenancy, tokens,
};
use tandem_common::{Action, Error, Result};

const GET: &[Method] = &[Method::GET];
const PUT: &[Method] = &[Method::PUT];
const POST: &[Method] = &[Method::POST];
const DELETE: &[Method] = &[Method::DELETE];
const PATCH: &[Method] = &[Method::PATCH];

/// A change always waits for the nodes, so `wait_for_completion` has no effect.
const PARAMS: &[&[&str]] = &[&["wait_for_completion"]];
const USERS_PARAMS: &[&[&str]] = &[&["wait_for_completion", "filterBy"]];
/// For the requests that can delete a user.
const REMOVAL_PARAMS: &[&[&str]] = &[&["wait_for_completion", "filterBy", "api_tokens"]];
const IMPORT_PARAMS: &[&[&str]] = &[&["dry_run", "replace", "api_tokens", "timeout"]];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Endpoint {
    Entries(Kind),
    Config(Config),
    Listeners,
    Tenancy,
    AuthToken,
    Tokens,
    Cache,
    Import,
    Export,
}

impl Endpoint {
    /// Returns its name in `plugins.security.restapi.endpoints_disabled`, and its action.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Endpoint::Entries(Kind::Users) => ("INTERNALUSERS", "security:api/internalusers"),
            Endpoint::Entries(Kind::Roles) => ("ROLES", "security:api/roles"),
            Endpoint::Entries(Kind::RoleMappings) => ("ROLESMAPPING", "security:api/rolesmapping"),
            Endpoint::Entries(Kind::ActionGroups) => ("ACTIONGROUPS", "security:api/actiongroups"),
            Endpoint::Entries(Kind::Tenants) => ("TENANTS", "security:api/tenants"),
            Endpoint::Entries(Kind::NodesDn) => ("NODESDN", "security:api/nodesdn"),
            Endpoint::Config(Config::SignIn) => ("CONFIG", "security:api/securityconfig"),
            Endpoint::Config(Config::Audit) => ("AUDIT", "security:api/audit"),
            Endpoint::Listeners => ("RATELIMITERS", "security:api/authfailurelisteners"),
            Endpoint::Tenancy => ("TENANTS", "security:api/tenancy"),
            Endpoint::AuthToken => ("INTERNALUSERS", "security:api/internalusers"),
            Endpoint::Tokens => ("APITOKENS", "security:api/apitokens"),
            Endpoint::Cache => ("CACHE", "security:api/cache"),
            Endpoint::Import => ("CONFIG", "security:api/import"),
            Endpoint::Export => ("CONFIG", "security:api/export"),
        }
    }
}

/// Returns the paths of a collection and of its entries.
macro_rules! collection {
    ($name:literal) => {
        (both!("api/", $name), both!("api/", $name, "/{name}"))
    };
}

pub(super) fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    let mut add = |endpoint: Endpoint,
                   paths: [&'static str; 2],
                   all_methods: &[&'static [Method]]| {
        for path in paths {
            for &methods in all_methods {
                let params = match endpoint {
                    Endpoint::Import => IMPORT_PARAMS,
                    Endpoint::Entries(Kind::Users) if methods == DELETE || methods == PATCH => {
                        REMOVAL_PARAMS
                    }
                    Endpoint::Entries(Kind::Users) => USERS_PARAMS,
                    _ => PARAMS,
                };
                let handler =
                    move |app: App, call: Call| handle(app, call, endpoint, methods[0].as_str());
                routes.push(Route::new(
                    methods,
                    path,
                    Action(endpoint.names().1),
                    params,
                    handler,
                ));
            }
        }
    };
    for (kind, (all, one)) in [
        (Kind::Users, collection!("internalusers")),
        (Kind::Users, collection!("user")),
        (Kind::Roles, collection!("roles")),
        (Kind::RoleMappings, collection!("rolesmapping")),
        (Kind::ActionGroups, collection!("actiongroups")),
        (Kind::ActionGroups, collection!("actiongroup")),
        (Kind::Tenants, collection!("tenants")),
        (Kind::NodesDn, collection!("nodesdn")),
    ] {
        add(Endpoint::Entries(kind), all, &[GET, PATCH]);
        add(Endpoint::Entries(kind), one, &[GET, PUT, DELETE, PATCH]);
    }
    add(
        Endpoint::Config(Config::SignIn),
        both!("api/securityconfig"),
        &[GET, PATCH],
    );
    add(
        Endpoint::Config(Config::SignIn),
        both!("api/securityconfig/config"),
        &[PUT],
    );
    add(
        Endpoint::Config(Config::Audit),
        both!("api/audit"),
        &[GET, PATCH],
    );
    add(
        Endpoint::Config(Config::Audit),
        both!("api/audit/config"),
        &[PUT],
    );
    add(
        Endpoint::Listeners,
        both!("api/authfailurelisteners"),
        &[GET],
    );
    add(
        Endpoint::Listeners,
        both!("api/authfailurelisteners/{name}"),
        &[PUT, DELETE],
    );
    add(Endpoint::Tenancy, both!("api/tenancy/config"), &[GET, PUT]);
    add(
        Endpoint::AuthToken,
        both!("api/internalusers/{name}/authtoken"),
        &[POST],
    );
    add(
        Endpoint::AuthToken,
        both!("api/user/{name}/authtoken"),
        &[POST],
    );
    add(Endpoint::Tokens, both!("api/apitokens"), &[GET, POST]);
    add(Endpoint::Tokens, both!("api/apitokens/{name}"), &[DELETE]);
    add(
        Endpoint::Cache,
        both!("api/cache"),
        &[DELETE, GET, PUT, POST],
    );
    add(Endpoint::Cache, both!("api/cache/user/{name}"), &[DELETE]);
    add(Endpoint::Import, both!("api/import"), &[POST]);
    add(Endpoint::Export, both!("api/export"), &[POST]);
    routes
}

async fn handle(
    app: App,
    call: Call,
    endpoint: Endpoint,
    method: &'static str,
) -> Result<Response> {
    if let Some(refusal) = enter(&app, &call, endpoint.names().0, method)? {
        return Ok(refusal);
    }
    let outcome = serve(&app.services, &call, endpoint, method).await;
    render(&app, &call, outcome)
}

async fn serve(
    services: &Services,
    call: &Call,
    endpoint: Endpoint,
    method: &str,
) -> Result<Response, Refusal> {
    let context = &call.context;
    let name = call.value("name");
    let named = call.values.get("name").cloned();
    let shown = |body: Value| -> Result<Response, Refusal> { Ok(Response::ok(&body)?) };
    let live_tokens = LiveTokens::parse(call.params.get("api_tokens"))?;
    match (endpoint, method) {
        (Endpoint::Entries(kind), "GET") => {
            let mut entries = resources::get(services, context, kind, named.as_deref())?;
            service_accounts::filter(
                &mut entries,
                call.params.get("filterBy").unwrap_or_default(),
            );
            shown(entries.into())
        }
        (Endpoint::Entries(kind), "PUT") => {
            replied(resources::put(services, context, kind, name, body(call)?).await?)
        }
        (Endpoint::Entries(kind), "DELETE") => {
            replied(resources::delete(services, context, kind, name, live_tokens).await?)
        }
        (Endpoint::Entries(kind), "PATCH") => replied(
            resources::patch(services, context, kind, named, body(call)?, live_tokens).await?,
        ),
        (Endpoint::Config(Config::Audit), "GET") => shown(
            json!({"_readonly": [], "config": configs::get(services, Config::Audit)?["config"]}),
        ),
        (Endpoint::Config(Config::SignIn), "GET") => {
            let mut config = configs::get(services, Config::SignIn)?;
            let foreign = configs::foreign_issuers(services, context).await;
            if !foreign.is_empty() {
                config["tandem"]["foreign_issuers"] = serde_json::to_value(foreign)
                    .map_err(|error| Error::internal(error.to_string()))?;
            }
            shown(config)
        }
        (Endpoint::Config(config), "PUT") => {
            replied(configs::put(services, context, config, body(call)?).await?)
        }
        (Endpoint::Config(config), "PATCH") => {
            replied(configs::patch(services, context, config, body(call)?).await?)
        }
        (Endpoint::Listeners, "GET") => shown(configs::listeners(services)?),
        (Endpoint::Listeners, "PUT") => {
            replied(configs::set_listener(services, context, name, Some(body(call)?)).await?)
        }
        (Endpoint::Listeners, "DELETE") => {
            replied(configs::set_listener(services, context, name, None).await?)
        }
        (Endpoint::Tenancy, "GET") => shown(tenancy::get(services)?),
        (Endpoint::Tenancy, "PUT") => shown(tenancy::put(services, context, body(call)?).await?),
        (Endpoint::AuthToken, "POST") => {
            let password = service_accounts::issue_password(services, context, name).await?;
            let text = format!(
                "'{name}' authtoken generated Basic auth token with user={name}, password={password}"
            );
            let authorization = format!("Basic {}", STANDARD.encode(format!("{name}:{password}")));
            shown(json!({"status": "OK", "message": text, "authorization": authorization}))
        }
        (Endpoint::Tokens, "GET") => shown(tokens::list(services)?.into()),
        (Endpoint::Tokens, "POST") => {
            let (id, token) = tokens::create(services, context, body(call)?).await?;
            shown(json!({"id": id, "token": token}))
        }
        (Endpoint::Tokens, "DELETE") => replied(tokens::revoke(services, context, name).await?),
        (Endpoint::Cache, "DELETE") => {
            let text = if named.is_some() {
                format!("Cache invalidated for user: {name}")
            } else {
                "Cache flushed successfully.".to_owned()
            };
            flush_cache(services, context, named).await?;
            Ok(message(200, &text)?)
        }
        (Endpoint::Import, "POST") => {
            let Value::Object(contents) = body(call)? else {
                return Err(Refusal::body("Could not parse content of request."));
            };
            let run = if call.params.bool("dry_run", false)? {
                Run::Dry
            } else {
                Run::Real
            };
            let unlisted = if call.params.bool("replace", false)? {
                Unlisted::Delete(live_tokens)
            } else {
                Unlisted::Keep
            };
            let imported = transfer::import(services, context, contents, unlisted, run).await?;
            let changes =
                imported.changes.iter().map(|(operation, kind, name)| json!({"operation": operation, "type": kind, "name": name}));
            shown(
                json!({"applied": run == Run::Real, "changes": changes.collect::<Vec<_>>(), "notes": imported.notes}),
            )
        }
        (Endpoint::Export, "POST") => shown(transfer::export(services, context)?.into()),
        _ => Err(Refusal::Status(
            501,
            format!("Method {method} not supported for this action."),
        )),
    }
}
