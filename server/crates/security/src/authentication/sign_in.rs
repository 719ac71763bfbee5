//! The order of a sign-in: blocked addresses, admin certificate, API token, domains, anonymous
//! access, impersonation.

use super::basic::{Basic, Miss, internal_user};
use super::config::{Domain, Method};
use super::jwt::TokenUser;
use super::missing_roles::{MissingRolesLog, NoBackendRoles};
use super::{Authenticator, Compiled, Rejection, Request, SignedIn, credentials, token_hash};
use crate::access::AccessControl;
use crate::audit::{self, IMPERSONATED_BY};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::security::{User, UserKind};
use tandem_common::settings::catalogue::AUTHCZ_IMPERSONATION;
use tandem_common::{Action, Context, Subject, Tasks, feature_level, pattern};
use tandem_state::ClusterState;

/// How long a request waits for a starting node to join and to get the security document.
const START_WAIT: Duration = Duration::from_secs(3);
const IMPERSONATE_HEADER: &str = "opendistro_security_impersonate_as";
const FORBIDDEN_HEADERS: &str = "_opendistro_security_";

/// Who signed in, and how.
struct Identity<'a> {
    user: User,
    domain: &'a str,
    parameter: Option<String>,
    /// For a JWT: the log of its domain, and why it gives no backend roles if it gives none.
    missing_roles: Option<(&'a MissingRolesLog, Option<NoBackendRoles>)>,
}

impl<'a> Identity<'a> {
    fn new(user: User, domain: &'a str) -> Self {
        Self {
            user,
            domain,
            parameter: None,
            missing_roles: None,
        }
    }
}

/// A failed sign-in.
struct Failure {
    rejection: Rejection,
    /// The user name that was claimed.
    name: Option<String>,
    /// Why the credentials were rejected; `None` if none were checked.
    wrong: Option<String>,
    /// Whether the password was not checked because a directory is down.
    is_unchecked: bool,
}

impl Authenticator {
    /// Signs in the sender of a request.
    ///
    /// # Errors
    /// The request is rejected. The audit log has the reason.
    #[tandem_common::boxed]
    pub async fn sign_in(
        &self,
        access: &AccessControl,
        tasks: &Tasks,
        request: &dyn Request,
    ) -> Result<SignedIn, Rejection> {
        let cluster = &access.cluster;
        let mut state = cluster.state();
        if state.security.is_none() || !cluster.has_joined() {
            state = Box::pin(started(cluster)).await;
        }
        let compiled = state
            .security
            .as_ref()
            .map(|document| self.compiled(document));
        let peer = request.peer().map(|peer| peer.to_canonical());
        let forwarded = compiled
            .as_ref()
            .and_then(|compiled| compiled.config.proxies.as_ref()?.client(peer?, request));
        let line = request.line();
        let address = forwarded.or(peer);
        if !request.headers_below(FORBIDDEN_HEADERS).is_empty() {
            audit::bad_headers(&state, line, address);
            return Err(Rejection::Forbidden(format!(
                "Illegal parameter in http or transport request found: {FORBIDDEN_HEADERS}*"
            )));
        }
        if compiled
            .as_ref()
            .is_some_and(|compiled| compiled.config.listeners.blocks_address(address))
        {
            audit::failed_login(&state, line, address, None, "the address is blocked");
            return Err(Rejection::Failed);
        }
        let identity = if let Some(subject) = request
            .certificate()
            .filter(|subject| self.is_admin_dn(subject))
        {
            let user = User {
                name: subject.to_owned(),
                kind: UserKind::Admin,
                ..User::default()
            };
            Identity::new(user, "admin_certificate")
        } else {
            let compiled = compiled.as_deref().ok_or(Rejection::NotInitialized)?;
            match self
                .identify(
                    cluster,
                    tasks,
                    compiled,
                    request,
                    address,
                    forwarded.is_some(),
                )
                .await
            {
                Ok(identity) => identity,
                Err(failure) => return Err(failure.record(&state, compiled, request, address)),
            }
        };
        let mut user = User {
            address,
            ..identity.user
        };
        if let Some(compiled) = compiled.as_deref() {
            if let Some(target) = request.headers(IMPERSONATE_HEADER).first().copied() {
                user = self
                    .impersonate(compiled, &user, target)
                    .inspect_err(|_| audit::refused_impersonation(&state, line, &user, target))?;
            }
            if user.kind == UserKind::Mapped
                && identity.domain != "anonymous"
                && !compiled.config.role_sources.is_empty()
                && let Err(rejection) = self.add_directory_roles(access, compiled, &mut user).await
            {
                audit::failed_login(
                    &state,
                    line,
                    address,
                    Some(&user.name),
                    "the roles of the user cannot be read from LDAP",
                );
                return Err(rejection);
            }
        }
        if let Some(account) = &mut user.account {
            account.cluster.clone_from(&state.cluster_uuid);
        }
        if let Some((log, cause)) = identity.missing_roles
            && !user.attributes.contains_key(IMPERSONATED_BY)
        {
            log.check(access, identity.domain, &user, cause);
        }
        if self.begins_session(&user, identity.domain) {
            audit::authenticated(&state, line, &user, identity.domain);
        }
        Ok(SignedIn {
            user: Arc::new(user),
            parameter: identity.parameter,
        })
    }

    async fn identify<'a>(
        &self,
        cluster: &ClusterService,
        tasks: &Tasks,
        compiled: &'a Compiled,
        request: &dyn Request,
        address: Option<IpAddr>,
        is_forwarded: bool,
    ) -> Result<Identity<'a>, Failure> {
        let config = &compiled.config;
        let authorization = request.header("authorization").unwrap_or_default();
        let rejection = config
            .domains
            .iter()
            .find_map(Domain::challenge)
            .unwrap_or(Rejection::Failed);
        let mut failure = Failure {
            rejection,
            name: None,
            wrong: None,
            is_unchecked: false,
        };
        if let Some(token) = credentials(authorization, "ApiKey") {
            return match token_user(compiled, token) {
                Ok(user) => Ok(Identity::new(user, "api_token")),
                Err(reason) => Err(Failure {
                    wrong: Some(reason.to_owned()),
                    ..failure
                }),
            };
        }
        let basic = Basic::parse(authorization);
        let may_be_anonymous =
            config.allows_anonymous && request.headers("authorization").is_empty();
        for domain in &config.domains {
            let found = |user| Ok(Identity::new(user, domain.name.as_str()));
            match (&domain.method, &basic) {
                // The first of these domains has tried the password in all of them.
                (Method::Basic(_), Some(_)) if failure.name.is_some() => continue,
                (Method::Basic(_), Some(basic)) => {
                    failure.name = Some(basic.name.clone());
                    if config.listeners.blocks_name(&basic.name) {
                        return Err(Failure {
                            rejection: Rejection::Failed,
                            ..failure
                        });
                    }
                    match self
                        .check_password(cluster, tasks, compiled, basic, address)
                        .await
                    {
                        Ok(Ok((user, position))) => {
                            let domain = config.domains.get(position).unwrap_or(domain);
                            return Ok(Identity::new(user, domain.name.as_str()));
                        }
                        Ok(Err(Miss::Wrong)) => {
                            failure.wrong = Some("unknown user or wrong password".into())
                        }
                        Ok(Err(Miss::Unchecked)) => failure.is_unchecked = true,
                        Err(rejection) => {
                            return Err(Failure {
                                rejection,
                                ..failure
                            });
                        }
                    }
                    continue;
                }
                (Method::Basic(_), None) => {}
                (Method::Token(issuer), _) => {
                    if let Some((token, parameter)) = issuer.token(request) {
                        match Box::pin(issuer.user(token)).await {
                            Ok(TokenUser {
                                user,
                                no_backend_roles,
                                foreign_issuer,
                            }) => {
                                if let Some(foreign) = foreign_issuer {
                                    self.note_foreign_issuer(&domain.name, foreign);
                                    // Until then an older node would admit the token, and the
                                    // operator can still list its issuer.
                                    if cluster.state().feature_level
                                        >= feature_level::DISCOVERED_ISSUERS
                                    {
                                        let reason = "the token is not from the issuer of the discovery document";
                                        failure.wrong =
                                            Some(format!("[{}]: {reason}", domain.name));
                                        continue;
                                    }
                                }
                                let missing_roles = Some((&issuer.missing_roles, no_backend_roles));
                                return Ok(Identity {
                                    user,
                                    domain: domain.name.as_str(),
                                    parameter,
                                    missing_roles,
                                });
                            }
                            Err(reason) => {
                                failure.wrong = Some(format!("[{}]: {reason}", domain.name))
                            }
                        }
                        continue;
                    }
                }
                (Method::Certificate(users), _) => {
                    if let Some(user) = request
                        .certificate()
                        .and_then(|subject| users.user(subject))
                    {
                        return found(user);
                    }
                }
                (Method::Proxy(headers), _) => {
                    if is_forwarded && let Some(user) = headers.user(request) {
                        return found(user);
                    }
                }
            }
            // As in OpenSearch, a domain that challenges ends the search if the request has no
            // credentials of its kind.
            if !may_be_anonymous && let Some(rejection) = domain.challenge() {
                return Err(Failure {
                    rejection,
                    ..failure
                });
            }
        }
        if may_be_anonymous && failure.wrong.is_none() {
            let backend_roles = ["opendistro_security_anonymous_backendrole".to_owned()].into();
            let user = User {
                name: "opendistro_security_anonymous".into(),
                backend_roles,
                ..User::default()
            };
            return Ok(Identity::new(user, "anonymous"));
        }
        Err(failure)
    }

    fn impersonate(
        &self,
        compiled: &Compiled,
        user: &User,
        target: &str,
    ) -> Result<User, Rejection> {
        let allowed = AUTHCZ_IMPERSONATION
            .explicit_for(&user.name, &self.settings)
            .unwrap_or_default();
        if user.kind != UserKind::Mapped
            || target.is_empty()
            || !allowed
                .iter()
                .any(|allowed| pattern::matches(allowed, target))
        {
            return Err(Rejection::Forbidden(format!(
                "'{}' is not allowed to impersonate as '{target}'",
                user.name
            )));
        }
        let mut other = match compiled.document.users.get(target) {
            Some(internal) if internal.is_disabled() => {
                return Err(Rejection::Forbidden(format!("'{target}' is disabled")));
            }
            Some(internal) => internal_user(target, internal),
            None if compiled.config.has_external_users() => User {
                name: target.to_owned(),
                ..User::default()
            },
            None => return Err(Rejection::Forbidden(format!("No such user:{target}"))),
        };
        other.address = user.address;
        other
            .attributes
            .insert(IMPERSONATED_BY.to_owned(), user.name.clone());
        Ok(other)
    }
}

impl Failure {
    /// Reports a failure to the audit log and the failure listeners.
    fn record(
        self,
        state: &ClusterState,
        compiled: &Compiled,
        request: &dyn Request,
        address: Option<IpAddr>,
    ) -> Rejection {
        if self.wrong.is_some() {
            compiled
                .config
                .listeners
                .count(address, self.name.as_deref());
        }
        let reason = match (&self.wrong, &self.name) {
            (Some(wrong), _) => wrong.as_str(),
            (None, Some(_)) if self.rejection == Rejection::Busy => {
                "too many passwords wait to be checked"
            }
            (None, Some(_)) if self.is_unchecked => "the LDAP directory cannot be asked",
            (None, Some(_)) => "the user name is blocked",
            (None, None) => "no credentials",
        };
        audit::failed_login(state, request.line(), address, self.name.as_deref(), reason);
        self.rejection
    }
}

/// Waits briefly for a current cluster state. A node that has not joined a cluster uses its local
/// state, so operators can still diagnose it.
async fn started(cluster: &ClusterService) -> Arc<ClusterState> {
    let context = Context::with_timeout(
        Subject::Node,
        Action("internal:security/sign_in"),
        START_WAIT,
    );
    if cluster.has_joined() || cluster.joined_unless_isolated(&context).await.is_ok() {
        cluster
            .wait_until(&context, |state| state.security.is_some())
            .await;
    }
    cluster.state()
}

fn token_user(compiled: &Compiled, token: &str) -> Result<User, &'static str> {
    if !compiled.config.tokens.enabled {
        return Err("API tokens are not enabled");
    }
    let found = compiled
        .tokens
        .get(&token_hash(token))
        .and_then(|id| compiled.document.api_tokens.get_key_value(id));
    let (id, token) = found.ok_or("unknown API token")?;
    if token.expires_at_millis <= clock::wall_millis() {
        return Err("the API token has expired");
    }
    Ok(User {
        name: format!("token:{}", token.name),
        kind: UserKind::Token(id.clone()),
        ..User::default()
    })
}
