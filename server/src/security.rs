//! Decides whether a node is open or secured, and obtains the certificates of a secured node.

use crate::addresses::PortAddresses;
use crate::invitation::{self, Inviter};
use futures::stream::{FuturesUnordered, StreamExt as _};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::security::given_password;
use tandem_cluster::transport::{enrolment, with_port};
use tandem_common::env::{clock, net};
use tandem_common::settings::catalogue::{DUAL_MODE, HTTP_TLS, SECURITY_DISABLED, SSL_ONLY};
use tandem_common::{Backoff, Error, Result, blocking, log, retry};
use tandem_config::Config;
use tandem_tls::{Authority, Folder, JoinToken, Options, Port, Tls};

/// How long a node with a join token waits for the node that issued the token.
pub(crate) const ENROLMENT_WAIT: Duration = Duration::from_secs(60);
pub(crate) const ENROLMENT_PAUSE: Duration = Duration::from_millis(500);

/// The inputs of the decision.
#[derive(Clone, Copy, Debug, Default)]
struct Facts {
    /// `plugins.security.disabled`, if it is set.
    disabled: Option<bool>,
    /// A setting, a join token or the data directory asks for security.
    is_asked_for: bool,
    /// A port is bound beyond loopback.
    is_exposed: bool,
    /// `--insecure`, or a volume that `tandem certs init` has left open.
    may_be_open: bool,
    /// A node has run on the data directory.
    is_used: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decision {
    Open,
    Secured,
    /// The node would be open beyond loopback without `--insecure`.
    Refused,
}

fn decide(facts: Facts) -> Decision {
    match facts.disabled {
        Some(false) => Decision::Secured,
        None if facts.is_asked_for => Decision::Secured,
        _ if !facts.is_exposed || facts.may_be_open => Decision::Open,
        // A used directory may belong to a cluster of open nodes, so only a new one is secured
        // automatically.
        None if !facts.is_used => Decision::Secured,
        None | Some(true) => Decision::Refused,
    }
}

/// Returns the configuration to open the node with. For a secured node it includes TLS and requires
/// sign-in. A node that begins a cluster may also invite the others.
///
/// # Errors
/// The node would be open beyond loopback without `--insecure`; its certificates are missing or
/// invalid.
pub(crate) async fn prepare(
    mut config: Config,
    http: &PortAddresses,
    transport: &PortAddresses,
) -> Result<(Config, Option<Arc<Inviter>>)> {
    let bound = [http.bound, transport.bound];
    let folder = Folder::of(&config.data_path());
    let exposed = bound.iter().find(|address| !address.ip().is_loopback());
    // Only a new node looks at the first password here. A refused one stops the start where it is
    // needed.
    let password = if folder.is_used() {
        Ok(None)
    } else {
        given_password(&config.settings())
    };
    // Here `--insecure` allows the plain HTTP that the configuration asks for. It must not also
    // take away the password.
    let has_plain_password = exposed.is_some()
        && HTTP_TLS.explicit(&config) == Some(false)
        && !matches!(password, Ok(None));
    let facts = Facts {
        disabled: SECURITY_DISABLED.explicit(&config),
        is_asked_for: has_plain_password
            || SSL_ONLY.get(&config)
            || Options::are_given(&config.settings())
            || config.join_token.is_some()
            || folder.is_secured(),
        is_exposed: exposed.is_some(),
        may_be_open: config.insecure || folder.stays_open(),
        is_used: folder.is_used(),
    };
    match decide(facts) {
        Decision::Refused => {
            return Err(Error::IllegalState {
                reason: format!(
                    "[{}] can be reached from other machines, and this node is open: whoever reaches it may do everything. Turn security on \
                     with -E {SECURITY_DISABLED}=false; or, if that network is trusted, start with --insecure",
                    exposed.unwrap_or(&bound[0])
                ),
            });
        }
        Decision::Open => {
            stay_open(&config, &folder, facts)?;
            return Ok((config, None));
        }
        Decision::Secured => {}
    }
    let mut options = Options::of(&config.settings(), &config.folder())?;
    if !options.is_https && !bound[0].ip().is_loopback() && !config.insecure {
        let reason = format!(
            "passwords would reach [{}] without TLS. Set [{HTTP_TLS}] to true, or start with --insecure and [{SECURITY_DISABLED}] set to false",
            bound[0]
        );
        return Err(Error::IllegalState { reason });
    }
    options.hosts.extend(own_hosts(&config, [http, transport]));
    options.hosts.sort();
    options.hosts.dedup();
    let (authority, inviter) = match options.needs_authority() {
        true => authority(&config, &folder, &transport.published, password)
            .await
            .map(|(authority, inviter)| (Some(authority), inviter))?,
        false => (None, None),
    };
    let is_alone = config.is_single_node();
    let tls = blocking::run(move || {
        // This comes first, so that a start that fails on its certificates leaves the directory
        // unchanged.
        Tls::open(options.clone(), folder.clone(), authority.clone())?;
        if is_alone {
            folder.secure_alone()?;
        } else {
            folder.secure()?;
        }
        if let Some(authority) = authority.as_ref().filter(|new| {
            folder
                .authority()
                .ok()
                .flatten()
                .is_none_or(|old| old.own() != new.own())
        }) {
            folder.store(authority)?;
        }
        Tls::open(options, folder, authority)
    })
    .await?;
    for warning in tls.expiry_warnings() {
        log::warn!("{warning}");
    }
    if tls.is_dual_mode() {
        log::warn!(
            "dual mode is on: anybody who reaches the transport port may do everything, until [{DUAL_MODE}] is set to false"
        );
    }
    config.tls = Some(Arc::new(tls));
    if SSL_ONLY.get(&config) {
        config.without_sign_in();
    } else {
        config.require_sign_in();
    }
    Ok((config, inviter))
}

fn stay_open(config: &Config, folder: &Folder, facts: Facts) -> Result<()> {
    for name in &config.security_variables {
        log::warn!(
            "the variable {name} has no effect: this node is open, and whoever reaches it may do everything"
        );
    }
    if facts.is_asked_for {
        log::warn!("[{SECURITY_DISABLED}] is true, so this node has neither TLS nor users");
        folder.forget_dual_mode()?;
    } else if facts.is_exposed && !config.insecure {
        log::warn!(
            "this node is open, as its volume was before: whoever reaches it may do everything. docs/reference/deployment/containers.md \
             says how to secure it"
        );
    }
    Ok(())
}

/// The names and addresses under which a client may call this node.
fn own_hosts(config: &Config, addresses: [&PortAddresses; 2]) -> Vec<String> {
    let mut hosts = ["localhost", "127.0.0.1", "::1"]
        .map(str::to_owned)
        .to_vec();
    hosts.extend(net::host_name());
    hosts.extend(
        [Port::Http, Port::Transport]
            .into_iter()
            .flat_map(|port| [config.bind_hosts(port), config.publish_hosts(port)])
            .flatten(),
    );
    // In Compose and Kubernetes a node is usually called by its name.
    hosts.extend(config.node_name());
    hosts.extend(
        addresses
            .iter()
            .flat_map(|port| &port.ips)
            .map(|ip| ip.to_string()),
    );
    let is_host = |host: &str| {
        host.bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b".-:".contains(&byte))
    };
    hosts.retain(|host| is_host(host) && !["", "0", "0.0.0.0", "::"].contains(&host.as_str()));
    hosts
}

/// Reads, fetches or creates the certificate authority of the cluster. An inviter hands it to nodes
/// that know the first password.
async fn authority(
    config: &Config,
    folder: &Folder,
    address: &str,
    password: Result<Option<String>>,
) -> Result<(Authority, Option<Arc<Inviter>>)> {
    let reader = folder.clone();
    let (stored, former) =
        blocking::run(move || Ok((reader.authority()?, reader.former_authorities()?))).await?;
    let token = config
        .join_token
        .as_ref()
        .filter(|token| !former.contains(&token.fingerprint));
    // A token for the stored authority, or for a former one, was already used, and is only left
    // over in the environment.
    if let Some(stored) =
        stored.filter(|stored| token.is_none_or(|token| token.fingerprint == stored.fingerprint()))
    {
        return Ok((stored, None));
    }
    if let Some(token) = token {
        return Ok((enrol(config, token).await?, None));
    }
    let advice = "Run `tandem certs token` on a secured node of its cluster, and start this one with --join-token";
    let initial_nodes = config.initial_cluster_manager_nodes();
    let name = config.node_name().unwrap_or_default();
    let begins = tandem_cluster::is_first_initial_node(&initial_nodes, &name, address).await;
    let is_forming = !folder.is_used() && !config.is_single_node() && initial_nodes.len() > 1;
    let password = if is_forming { password? } else { None };
    let reason = match (folder.is_used(), folder.is_secured()) {
        (true, true) => format!(
            "this node is secured, but [{}] is missing. {advice}",
            folder.authority_file().display()
        ),
        _ if config.is_single_node() => return Ok((Authority::generate()?, None)),
        (true, false) => {
            format!(
                "this node has no certificates. {advice}; on the first node run `tandem certs init --used secure` instead"
            )
        }
        (false, _) if begins => {
            let authority = Authority::generate()?;
            let inviter = password
                .map(|password| Arc::new(Inviter::new(config, password, authority.clone())));
            return Ok((authority, inviter));
        }
        (false, _) if let Some(password) = &password => {
            log::info!(
                "asking the node that begins the cluster for a join token, with the first password"
            );
            match invitation::ask(config, password).await {
                Ok(token) => return Ok((enrol(config, &token).await?, None)),
                Err(error) => format!(
                    "this node has no certificates, and got none for the first password: {error}. {advice}"
                ),
            }
        }
        (false, _) => format!(
            "this node has no certificates. {advice}; or, to join an open cluster, start it with --insecure. The first of \
             [cluster.initial_cluster_manager_nodes] makes the certificates of a new cluster. For Compose, see \
             docs/reference/deployment/containers.md"
        ),
    };
    Err(Error::IllegalState { reason })
}

/// Only the node that issued the token accepts it, so every seed host is tried.
async fn enrol(config: &Config, token: &JoinToken) -> Result<Authority> {
    let addresses: Vec<String> = config
        .seed_hosts()
        .iter()
        .map(|host| with_port(host))
        .collect();
    if addresses.is_empty() {
        return Err(Error::Settings {
            reason: "a join token needs [discovery.seed_hosts] with the node that made it".into(),
        });
    }
    let deadline = clock::now() + ENROLMENT_WAIT;
    let mut is_told = false;
    let ask_all = || async {
        let mut attempts: FuturesUnordered<_> = addresses
            .iter()
            .map(|address| enrolment::enrol(address, token))
            .collect();
        let mut failures = Vec::new();
        while let Some(outcome) = attempts.next().await {
            match outcome {
                Ok(authority) if authority.fingerprint() == token.fingerprint => {
                    return Ok(authority);
                }
                Ok(_) => failures.push(Error::illegal_argument(
                    "a node has sent another CA than the token names",
                )),
                Err(error) => failures.push(error),
            }
        }
        let reasons: Vec<String> = failures
            .iter()
            .map(|error| error.cause().unwrap_or(error).to_string())
            .collect();
        Err((
            reasons.join("; "),
            failures.iter().any(|error| error.status() == 403),
        ))
    };
    let should_retry = |(reason, is_refused): &(String, bool)| {
        let again = !is_refused && clock::now() < deadline;
        if again && !std::mem::replace(&mut is_told, true) {
            log::warn!(reason, "waiting for the node that made the join token");
        }
        again
    };
    let enrolled = retry(Backoff::constant(ENROLMENT_PAUSE), ask_all, should_retry).await;
    enrolled.map_err(|(reason, _)| Error::IllegalState {
        reason: format!("no seed host has taken the join token: {reason}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_node_beyond_loopback_is_secured_by_default() {
        let exposed = Facts {
            is_exposed: true,
            ..Facts::default()
        };
        for (facts, expected) in [
            (Facts::default(), Decision::Open),
            (
                Facts {
                    disabled: Some(false),
                    ..Facts::default()
                },
                Decision::Secured,
            ),
            (exposed, Decision::Secured),
            (
                Facts {
                    may_be_open: true,
                    ..exposed
                },
                Decision::Open,
            ),
            (
                Facts {
                    is_used: true,
                    ..exposed
                },
                Decision::Refused,
            ),
            (
                Facts {
                    is_used: true,
                    is_asked_for: true,
                    may_be_open: true,
                    ..exposed
                },
                Decision::Secured,
            ),
            (
                Facts {
                    disabled: Some(true),
                    ..exposed
                },
                Decision::Refused,
            ),
            (
                Facts {
                    disabled: Some(true),
                    is_asked_for: true,
                    may_be_open: true,
                    ..exposed
                },
                Decision::Open,
            ),
        ] {
            assert_eq!(decide(facts), expected, "{facts:?}");
        }
    }
}
