//! The command line.
//!
//! - *What it is*: the options of a node, and the client commands.
//! - *Types to know*: [`Arguments`], [`Verb`]. Internally, [`api::Api`] calls a node,
//!   [`output::Page`] holds text output, and [`plan::Plan`] asks for confirmation.
//! - **Invariants**: a command reaches a running node only through the REST API. Results go to
//!   standard output, everything else to standard error. Text from a node is escaped before it is
//!   printed. A command that can lose data needs its plan confirmed first.
//! - *How it fails*: a message on standard error and exit code 1; docs/reference/cli.md has the
//!   other codes.
//! - *How it is tested*: unit tests and process tests.
#![warn(missing_docs)]

mod alter;
mod api;
mod archive;
mod cat;
mod certs;
mod client;
mod config;
mod context;
mod demo;
mod doctor;
mod dr;
mod examples;
mod export;
mod health;
mod help;
mod hidden_arguments;
mod interruption;
mod leader;
mod load;
mod manual;
mod migrate;
mod node;
mod output;
mod plan;
mod progress;
mod protect;
mod remote;
mod replication;
mod req;
mod security;
mod snapshot;
mod status;
mod stdin;
mod target;
mod witness;
mod words;

pub use examples::command;

use clap::{ArgMatches, Args, FromArgMatches as _, Parser, Subcommand};
use help::NODE_HEADING;
use output::Output;
use std::ffi::OsString;
use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::LazyLock;
use tandem_api::untyped as answer;
use tandem_common::escape::escaped;
use tandem_common::settings::catalogue::NEW_IDENTITY;
use tandem_common::{Error, ErrorKind, Result, build, wording};
use tandem_config::{Config, ConfigSources};
use tandem_tls::JoinToken;

/// The end of `tandem --help`.
const EXIT_CODES: &str = "\
Exit codes:
  0  done, or nothing is wrong
  1  failed, wholly or in part
  2  the command line is wrong
  3  status, doctor, replication status, remote test, a dry run, or a check of migrate or archive has found something wrong
  4  the plan was not confirmed, and nothing was changed

To see it all at work: tandem demo";

/// The command line arguments.
#[derive(Debug, Parser)]
#[command(name = "tandem", version = full_version())]
#[command(
    about = "A search cluster with cross-cluster replication. Without a command it runs a node."
)]
#[command(after_help = EXIT_CODES)]
pub struct Arguments {
    #[command(flatten)]
    node: NodeArguments,
    /// Print the result of a command as JSON
    #[arg(long, global = true, display_order = 100)]
    json: bool,
    /// What to do instead of running a node.
    #[command(subcommand)]
    pub verb: Option<Verb>,
}

#[derive(Debug, Args)]
struct NodeArguments {
    /// The configuration file; default: opensearch.yml in $OPENSEARCH_PATH_CONF or in the working
    /// directory
    #[arg(long, value_name = "FILE", help_heading = NODE_HEADING)]
    config: Option<PathBuf>,
    /// Sets one setting; may be given many times
    #[arg(short = 'E', value_name = "KEY=VALUE", help_heading = NODE_HEADING)]
    set: Vec<String>,
    /// Let a node without TLS and authentication listen beyond loopback
    #[arg(long, help_heading = NODE_HEADING)]
    insecure: bool,
    /// The token that `tandem certs token` printed on a node of the secured cluster to join; also
    /// $TANDEM_JOIN_TOKEN
    #[arg(long, value_name = "TOKEN", help_heading = NODE_HEADING)]
    join_token: Option<String>,
    /// Run a copied data folder as a cluster of its own, without connections, policies or
    /// notifications; the same name on each node
    #[arg(long, value_name = "NAME", help_heading = NODE_HEADING)]
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    new_identity: Option<String>,
}

/// A verb.
#[derive(Debug, Subcommand)]
pub enum Verb {
    /// Runs two clusters with sample data and replication on this machine
    Demo(demo::Arguments),
    /// Shows a cluster on one screen: health, nodes, connections, replication
    Status(status::Arguments),
    /// Finds what is wrong with a cluster, and says what to do
    Doctor(doctor::Arguments),
    /// Shows the cluster health; exit code 0 when it is at least the requested status
    Health(health::Arguments),
    /// Shows a table of indices, shards, nodes and so on
    Cat(cat::Arguments),
    /// Sends one request and prints the response
    Req(req::Arguments),
    /// Loads CSV, JSON and bulk files into an index
    Load(Box<load::Arguments>),
    /// Writes the documents of an index to a file that `load` reads back
    Export(Box<export::Arguments>),
    /// Changes the mapping, analyzers or shards of an index while it takes writes
    Alter(Box<alter::Arguments>),
    /// Gives a cluster a standby, an archive or both, and waits until they are ready
    Protect(Box<protect::Arguments>),
    /// Operates a protected pair, at the address of either cluster
    Dr(Box<dr::Arguments>),
    /// Starts, watches and pauses replication, and fails over and back
    Replication(Box<replication::Arguments>),
    /// Moves from OpenSearch or Elasticsearch while it takes writes, and back
    Migrate(Box<migrate::Arguments>),
    /// Connects and pairs clusters, and tests their connections
    Remote(remote::Arguments),
    /// Takes, lists and restores snapshots
    Snapshot(snapshot::Arguments),
    /// Writes a cluster to a repository continuously, and restores it to a time
    Archive(Box<archive::Arguments>),
    /// Makes certificates and join tokens, and shows or renews those in use
    Certs(certs::Arguments),
    /// Imports and exports users and roles, hashes and resets passwords
    Security(security::Arguments),
    /// Saves the address and the credentials of a cluster under a name, for --context
    Context(Box<context::Arguments>),
    /// Revives a cluster that has lost its majority, from the data folders of its stopped nodes
    Node(node::Arguments),
    /// Runs a node without data that only votes on automatic failover
    Witness,
    /// Shows every setting, its value and where it comes from
    Config,
    /// Prints the script that completes these commands in a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Prints the manual page, or writes those of all commands into a folder
    Man {
        /// The folder for tandem.1, tandem-demo.1 and so on
        folder: Option<PathBuf>,
    },
}

impl Arguments {
    /// Parses the arguments of this process. Exits after printing the help or a usage error.
    pub fn from_command_line() -> Self {
        let (arguments, matches) = Self::from_words(hidden_arguments::typed_arguments())
            .unwrap_or_else(|error| error.exit());
        hidden_arguments::hide_passwords(&matches);
        arguments
    }

    fn from_words(words: Vec<OsString>) -> Result<(Self, ArgMatches), clap::Error> {
        let mut command = command();
        let matches = command.try_get_matches_from_mut(words)?;
        help::refuse_unused_node_settings(&mut command, &matches)?;
        Ok((Self::from_arg_matches(&matches)?, matches))
    }

    /// Loads the configuration from the file, the environment and these arguments.
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn config(&self) -> Result<Config> {
        if self.json && self.command_verb().is_none() {
            return Err(Error::illegal_argument(
                "--json is for commands; a node logs in JSON with -E log.format=json",
            ));
        }
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let load = if matches!(self.verb, Some(Verb::Witness)) {
            witness::load
        } else {
            Config::load
        };
        let mut config = load(&ConfigSources {
            file: self
                .node
                .config
                .clone()
                .or_else(|| variable("TANDEM_CONFIG").map(PathBuf::from)),
            overrides: self
                .node
                .set
                .iter()
                .cloned()
                .chain(
                    self.node
                        .new_identity
                        .iter()
                        .map(|name| format!("{NEW_IDENTITY}={name}")),
                )
                .collect(),
            insecure: self.node.insecure
                || variable("TANDEM_INSECURE").is_some_and(|value| value == "true" || value == "1"),
            starts_node: self.command_verb().is_none(),
            ..environment()
        })?;
        if let Some(token) = &self.node.join_token {
            config.join_token = Some(JoinToken::parse(token)?);
        }
        Ok(config)
    }

    /// The command to run instead of a node, if any.
    pub fn command_verb(&self) -> Option<&Verb> {
        self.verb
            .as_ref()
            .filter(|verb| !matches!(verb, Verb::Witness))
    }

    /// Runs a verb.
    pub async fn run(&self, verb: &Verb) -> ExitCode {
        let output = if self.json {
            Output::Json
        } else {
            Output::Text
        };
        let config = || self.config();
        // The futures are boxed, so that this one is not as large as the largest of them.
        let outcome = match verb {
            Verb::Alter(arguments) => Box::pin(alter::run(arguments, output)).await,
            Verb::Archive(arguments) => Box::pin(archive::run(arguments, output)).await,
            Verb::Cat(arguments) => Box::pin(cat::run(arguments, output)).await,
            Verb::Certs(arguments) => Box::pin(certs::run(arguments, &config, output)).await,
            Verb::Completions { shell } => Ok(manual::completions(*shell, output)),
            Verb::Config => config().map(|config| config::run(&config, output)),
            Verb::Context(arguments) => Box::pin(context::run(arguments, output)).await,
            Verb::Demo(arguments) => Box::pin(demo::run(arguments, &self.node, output)).await,
            Verb::Doctor(arguments) => Box::pin(doctor::run(arguments, output)).await,
            Verb::Dr(arguments) => Box::pin(dr::run(arguments, output)).await,
            Verb::Export(arguments) => Box::pin(export::run(arguments, output)).await,
            Verb::Health(arguments) => Box::pin(health::run(arguments, output)).await,
            Verb::Load(arguments) => Box::pin(load::run(arguments, output)).await,
            Verb::Man { folder } => manual::man(folder.as_deref(), output),
            Verb::Migrate(arguments) => Box::pin(migrate::run(arguments, output)).await,
            Verb::Node(arguments) => {
                config().and_then(|config| node::run(arguments, &config, output))
            }
            Verb::Protect(arguments) => Box::pin(protect::run(arguments, output)).await,
            Verb::Remote(arguments) => Box::pin(remote::run(arguments, output)).await,
            Verb::Replication(arguments) => Box::pin(replication::run(arguments, output)).await,
            Verb::Req(arguments) => Box::pin(req::run(arguments, output)).await,
            Verb::Security(arguments) => Box::pin(security::run(arguments, &config, output)).await,
            Verb::Snapshot(arguments) => Box::pin(snapshot::run(arguments, output)).await,
            Verb::Status(arguments) => Box::pin(status::run(arguments, output)).await,
            Verb::Witness => Err(Error::internal("a witness is run as a node")),
        };
        outcome.unwrap_or_else(|error| {
            complain(&error.to_string());
            if output == Output::Json {
                output::print_json(&error_json(&error));
            }
            if error.is(ErrorKind::NotConfirmed) {
                ExitCode::from(output::NOT_CONFIRMED)
            } else {
                ExitCode::FAILURE
            }
        })
    }
}

/// Renders an error in the format of the REST API.
fn error_json(error: &Error) -> serde_json::Value {
    serde_json::json!({"error": {"type": error.type_name(), "reason": error.to_string()}})
}

/// The environment as the only source of settings.
fn environment() -> ConfigSources {
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    ConfigSources {
        environment: variables.collect(),
        ..ConfigSources::default()
    }
}

/// Writes to standard output; for a terminal, with control characters escaped. A closed pipe is not
/// an error.
pub fn say(bytes: &[u8]) {
    if std::io::stdout().is_terminal() {
        output::write(escaped(&String::from_utf8_lossy(bytes), &['\n', '\t']).as_bytes());
    } else {
        output::write(bytes);
    }
}

/// Writes one line to standard error, with control characters escaped.
pub fn complain(text: &str) {
    let _ = writeln!(
        std::io::stderr().lock(),
        "tandem: {}",
        escaped(&wording::plain(text), &['\n', '\t'])
    );
}

/// Returns the version with its commit.
fn full_version() -> &'static str {
    static TEXT: LazyLock<String> =
        LazyLock::new(|| format!("{} ({})", build::VERSION, build::commit()));
    &TEXT
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory as _;

    #[test]
    fn the_command_line_is_consistent() {
        Arguments::command().debug_assert();
        let arguments = Arguments::parse_from([
            "tandem",
            "-E",
            "cluster.name=a",
            "-E",
            "http.port=0",
            "--insecure",
        ]);
        assert!(arguments.verb.is_none());
        let config = arguments.config().unwrap();
        assert_eq!(
            (config.cluster_name().as_str(), config.insecure),
            ("a", true)
        );
        let arguments =
            Arguments::parse_from(["tandem", "req", "POST", "/i/_bulk", "-", "--expect", "200"]);
        assert!(matches!(arguments.verb, Some(Verb::Req(_))));
    }
}
