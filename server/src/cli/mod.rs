//! The command line.
//!
//! - *What it is*: the options of a node, and the client commands.
//! - *Types to know*: [`Arguments`], [`Verb`].
//! - **Invariants**: a command reaches a running node only through the REST API. Results go to standard output, everything else to standard error.
//! - *How it fails*: a message on standard error and exit code 1.
//! - *How it is tested*: unit tests and process tests.

mod certs;
mod client;
mod config;
mod health;
mod remote;
mod req;
mod security;
mod stdin;
mod target;

use clap::{Args, Parser, Subcommand};
use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;
use tandem_common::Result;
use tandem_common::config::{Config, ConfigSources};
use tandem_common::tls::JoinToken;

/// The command line arguments.
#[derive(Debug, Parser)]
#[command(name = "tandem", version, about = "A search cluster with cross-cluster replication. Without a command it runs a node.")]
pub struct Arguments {
    #[command(flatten)]
    node: NodeArguments,
    /// What to do instead of running a node.
    #[command(subcommand)]
    pub verb: Option<Verb>,
}

#[derive(Debug, Args)]
struct NodeArguments {
    /// The configuration file; default: opensearch.yml in the working directory, if it exists
    #[arg(long, value_name = "FILE", global = true)]
    config: Option<PathBuf>,
    /// Sets one setting; may be given many times
    #[arg(short = 'E', value_name = "KEY=VALUE", global = true)]
    set: Vec<String>,
    /// Let a node without TLS and authentication listen beyond loopback
    #[arg(long, global = true)]
    insecure: bool,
    /// What `tandem certs token` has printed on a node of the secured cluster to join; also $TANDEM_JOIN_TOKEN
    #[arg(long, value_name = "TOKEN")]
    join_token: Option<String>,
}

/// A verb.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// Makes certificates and join tokens, and shows or renews those in use
    Certs(certs::Arguments),
    /// Shows every setting, its value and where it comes from
    Config,
    /// Shows the cluster health; exit code 0 when it is at least the requested status
    Health(health::Arguments),
    /// Connects and pairs clusters
    Remote(remote::Arguments),
    /// Sends one request and prints the response
    Req(req::Arguments),
    /// Imports and exports users and roles, hashes and resets passwords
    Security(security::Arguments),
}

impl Arguments {
    /// The configuration that the file, the environment and these arguments make.
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn config(&self) -> Result<Config> {
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let mut config = Config::load(&ConfigSources {
            file: self.node.config.clone().or_else(|| variable("TANDEM_CONFIG").map(PathBuf::from)),
            overrides: self.node.set.clone(),
            insecure: self.node.insecure || variable("TANDEM_INSECURE").is_some_and(|value| value == "true" || value == "1"),
            ..environment()
        })?;
        if let Some(token) = &self.node.join_token {
            config.join_token = Some(JoinToken::parse(token)?);
        }
        Ok(config)
    }

    /// Runs a verb.
    pub async fn run(&self, verb: &Verb) -> ExitCode {
        let outcome = match verb {
            Verb::Certs(arguments) => certs::run(arguments, &|| self.config()).await,
            Verb::Config => self.config().map(|config| config::run(&config)),
            Verb::Health(arguments) => health::run(arguments).await,
            Verb::Remote(arguments) => remote::run(arguments).await,
            Verb::Req(arguments) => req::run(arguments).await,
            Verb::Security(arguments) => security::run(arguments, &|| self.config()).await,
        };
        outcome.unwrap_or_else(|error| {
            complain(&error.to_string());
            ExitCode::FAILURE
        })
    }
}

/// The environment as the only source of settings.
fn environment() -> ConfigSources {
    let variables = std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    ConfigSources { environment: variables.collect(), ..ConfigSources::default() }
}

/// Writes to standard output. A closed pipe is not an error.
pub fn say(bytes: &[u8]) {
    let mut out = std::io::stdout().lock();
    let _ = out.write_all(bytes).and_then(|()| out.flush());
}

/// Writes one line to standard error.
pub fn complain(text: &str) {
    let _ = writeln!(std::io::stderr().lock(), "tandem: {text}");
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory as _;

    #[test]
    fn the_command_line_is_consistent() {
        Arguments::command().debug_assert();
        let arguments = Arguments::parse_from(["tandem", "-E", "cluster.name=a", "-E", "http.port=0", "--insecure"]);
        assert!(arguments.verb.is_none());
        let config = arguments.config().unwrap();
        assert_eq!((config.cluster_name().as_str(), config.insecure), ("a", true));
        let arguments = Arguments::parse_from(["tandem", "req", "POST", "/i/_bulk", "-", "--expect", "200"]);
        assert!(matches!(arguments.verb, Some(Verb::Req(_))));
    }
}
