//! `tandem security`: imports and exports OpenSearch's security files, hashes passwords, and resets
//! the admin password.

mod password;
mod security_admin;
mod transfer;

use super::output::Output;
use std::process::ExitCode;
use tandem_common::Result;
use tandem_config::Config;

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Merges YAML files into the cluster's users, roles and sign-in configuration, after showing
    /// the changes
    Import(transfer::Import),
    /// Writes them as YAML files, with hashes and keys
    Export(transfer::Export),
    /// Replaces or exports them with the options of securityadmin.sh: -cd, -f, -t, -backup, -h, -p,
    /// -cacert, -cert, -key; also --api-tokens
    #[command(disable_help_flag = true, arg = clap::Arg::new("help").long("help").action(clap::ArgAction::Help).help("Print help"))]
    Admin {
        #[arg(
            trailing_var_arg = true,
            allow_hyphen_values = true,
            required = true,
            value_name = "OPTION"
        )]
        options: Vec<String>,
    },
    /// Prints the hash of a password, for internal_users.yml
    Hash(password::Hash),
    /// Gives the user admin a new password; run it on the machine of a node
    ResetPassword(password::Reset),
}

/// Runs the command. `config` loads the configuration of the node on this machine.
pub(crate) async fn run(
    arguments: &Arguments,
    config: &(dyn Fn() -> Result<Config> + Sync),
    output: Output,
) -> Result<ExitCode> {
    match &arguments.verb {
        Verb::Import(import) => import.run(output).await,
        Verb::Export(export) => export.run(output).await,
        Verb::Admin { options } => match security_admin::translate(options)? {
            security_admin::Translated::Import(import) => import.run(output).await,
            security_admin::Translated::Export(export) => export.run(output).await,
        },
        Verb::Hash(hash) => hash.run(output),
        Verb::ResetPassword(reset) => reset.run(config, output).await,
    }
}
