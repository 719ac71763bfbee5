//! `tandem remote`: connects and pairs clusters.

use super::target::{Target, succeeded};
use super::{complain, say};
use clap::Subcommand;
use serde_json::{Value, json};
use std::io::IsTerminal as _;
use std::process::ExitCode;
use tandem_common::{Result, blocking};

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Prints a code with which one other cluster pairs with this one
    Invite {
        /// How long the code is valid
        #[arg(long, default_value = "15m", value_name = "TIME")]
        valid_for: String,
        /// A role that the other cluster gets here; default: the role to follow every index
        #[arg(long = "role", value_name = "ROLE")]
        roles: Vec<String>,
        #[command(flatten)]
        target: Target,
    },
    /// Connects this cluster to another, and pairs the two if they are secured
    Add(Add),
}

#[derive(Debug, clap::Args)]
struct Add {
    /// What this cluster calls the other
    alias: String,
    /// The transport addresses of some of its nodes
    #[arg(required = true, value_name = "HOST:PORT")]
    addresses: Vec<String>,
    /// The code that `tandem remote invite` has shown there; asked for when it is needed
    #[arg(long)]
    code: Option<String>,
    /// The one address is a proxy, through which every call goes
    #[arg(long)]
    proxy: bool,
    /// The name that the proxy routes by
    #[arg(long, value_name = "NAME", requires = "proxy")]
    server_name: Option<String>,
    /// A role that the other cluster gets here; default: the role to follow every index
    #[arg(long = "role", value_name = "ROLE", requires = "code")]
    roles: Vec<String>,
    #[command(flatten)]
    target: Target,
}

/// Runs the command.
pub(super) async fn run(arguments: &Arguments) -> Result<ExitCode> {
    match &arguments.verb {
        Verb::Invite { valid_for, roles, target } => {
            let body = json!({"valid_for": valid_for, "roles": given(roles)});
            let answer = succeeded(target.json("POST", "/_plugins/_security/api/remote_clusters/_invite", Some(&body)).await?)?;
            complain(&format!("valid once, for {valid_for}. At the other cluster: tandem remote add ALIAS HOST:9300"));
            say(format!("{}\n", answer["code"].as_str().unwrap_or_default()).as_bytes());
        }
        Verb::Add(arguments) => add(arguments).await?,
    }
    Ok(ExitCode::SUCCESS)
}

fn given(roles: &[String]) -> Value {
    if roles.is_empty() { Value::Null } else { json!(roles) }
}

async fn add(arguments: &Add) -> Result<()> {
    let mut outcome = request(arguments, arguments.code.as_deref()).await?;
    if outcome.1["error"]["type"] == "pairing_required_exception" && std::io::stdin().is_terminal() {
        complain("run `tandem remote invite` at the other cluster, and type its code:");
        let code = blocking::run(|| Ok(std::io::stdin().lines().next().transpose()?.unwrap_or_default())).await?;
        outcome = request(arguments, Some(&code)).await?;
    }
    let answer = succeeded(outcome)?;
    say(format!("{} is connected: the cluster {} with the UUID {}\n", arguments.alias, answer["cluster_name"], answer["cluster_uuid"])
        .as_bytes());
    Ok(())
}

async fn request(arguments: &Add, code: Option<&str>) -> Result<(u16, Value)> {
    let mut body = json!({"alias": arguments.alias, "code": code, "server_name": arguments.server_name, "roles": given(&arguments.roles)});
    if arguments.proxy {
        body["proxy_address"] = arguments.addresses.join(",").into();
    } else {
        body["seeds"] = json!(arguments.addresses);
    }
    arguments.target.json("POST", "/_remote/_add", Some(&body)).await
}
