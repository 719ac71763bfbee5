//! Checks of a whole configuration, beyond the type of each value. Each returns what must change.

use super::{Config, data_folder};
use std::net::IpAddr;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{
    CLUSTER_NAME, HTTP_CERTIFICATE, HTTP_KEY, HTTP_TLS, HTTP_TRUSTED, NODE_ROLES,
    SECURITY_DISABLED, SEED_HOSTS, TRANSPORT_CERTIFICATE, TRANSPORT_KEY, TRANSPORT_TRUSTED,
};
use tandem_common::settings::{self, Setting};
use tandem_tls::{Folder, Port};

const ROLES: [&str; 8] = [
    "cluster_manager",
    "data",
    "ingest",
    "master",
    "ml",
    "remote_cluster_client",
    "search",
    "warm",
];
/// The roles of features that Tandem lacks.
const IDLE_ROLES: [&str; 3] = ["ml", "search", "warm"];

/// The settings that name the PEM files of the two ports.
pub(crate) const PEM_FILES: [Setting<String>; 6] = [
    HTTP_CERTIFICATE,
    HTTP_KEY,
    HTTP_TRUSTED,
    TRANSPORT_CERTIFICATE,
    TRANSPORT_KEY,
    TRANSPORT_TRUSTED,
];

/// Values that have the right type and cannot work.
pub(crate) fn values(config: &Config) -> Vec<String> {
    let mut wrong = Vec::new();
    for role in config
        .node_roles()
        .iter()
        .filter(|role| !ROLES.contains(&role.as_str()))
    {
        let hint = settings::nearest(ROLES, role).map_or_else(
            || format!("the roles are {ROLES:?}"),
            |near| format!("did you mean [{near}]?"),
        );
        wrong.push(format!("unknown role [{role}] in [{NODE_ROLES}]; {hint}"));
    }
    if NODE_ROLES.explicit(config).is_some() {
        let legacy = super::LEGACY_ROLES
            .iter()
            .filter(|(setting, _)| setting.explicit(config).is_some());
        wrong.extend(legacy.map(|(setting, _)| {
            format!("[{setting}] cannot be used together with [{NODE_ROLES}]; remove it")
        }));
    }
    let name = config.cluster_name();
    if name.is_empty() || name.contains(':') {
        wrong.push(format!("[{CLUSTER_NAME}] must not be empty or contain ':'"));
    }
    let seeds = config
        .seed_hosts()
        .into_iter()
        .filter(|seed| !is_host_and_port(seed));
    wrong.extend(seeds.map(|seed| format!("[{SEED_HOSTS}] takes host or host:port, not [{seed}]")));
    wrong
}

/// Warnings about roles that change nothing.
pub(crate) fn idle_roles(config: &Config) -> impl Iterator<Item = String> + use<> {
    let idle = config
        .node_roles()
        .into_iter()
        .filter(|role| IDLE_ROLES.contains(&role.as_str()));
    idle.map(|role| {
        format!("the role [{role}] has no effect. Tandem lacks the feature that it is for.")
    })
}

fn is_host_and_port(seed: &str) -> bool {
    let has_no_port = seed.ends_with(']') || seed.parse::<IpAddr>().is_ok();
    let port = if has_no_port {
        None
    } else {
        seed.rsplit_once(':').map(|(_, port)| port)
    };
    !seed.contains(['/', ' ', '"', '\'', ','])
        && port.is_none_or(|port| port.parse::<u16>().is_ok())
}

/// What would stop a node with this configuration on this machine.
pub(crate) fn start(config: &Config) -> Vec<String> {
    let mut wrong = Vec::from_iter(
        data_folder::refuse_foreign(&config.data_path())
            .err()
            .map(|error| error.to_string()),
    );
    // An upgraded node fails only on the files that it reads.
    if SECURITY_DISABLED.explicit(config) != Some(true) && !config.is_upgraded {
        let is_used = |setting: &&Setting<String>| {
            HTTP_TLS.explicit(config) != Some(false) || !setting.key.contains(".http.")
        };
        let named = PEM_FILES.iter().filter(is_used).filter_map(|setting| {
            Some((
                setting,
                config
                    .folder()
                    .join(setting.explicit(config).filter(|name| !name.is_empty())?),
            ))
        });
        let missing = named.filter(|(_, path)| !fs::exists(path));
        wrong.extend(missing.map(|(setting, path)| {
            format!(
                "[{setting}] names [{}], which cannot be found",
                path.display()
            )
        }));
    }
    wrong
}

/// Says that `--insecure` is missing, where that is certain before the ports are bound.
pub(crate) fn open_beyond_loopback(config: &Config) -> Option<String> {
    let is_exposed = |host: &String| {
        host == "0" || host == "_site_" || host.parse::<IpAddr>().is_ok_and(|ip| !ip.is_loopback())
    };
    let is_open = SECURITY_DISABLED.explicit(config) == Some(true)
        && !config.insecure
        && !Folder::of(&config.data_path()).stays_open();
    (is_open && [Port::Http, Port::Transport].iter().any(|port| config.bind_hosts(*port).iter().any(is_exposed)))
        .then(|| format!("[{SECURITY_DISABLED}] is true beyond loopback: remove it or, if that network is trusted, start with --insecure"))
}
