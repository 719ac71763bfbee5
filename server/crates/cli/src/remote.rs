//! `tandem remote`: the connections to other clusters.

use super::answer::{entries, text};
use super::api::Api;
use super::output::{Output, Page, Tone, trouble_if};
use super::plan::{Consent, Plan};
use super::replication::{Follower, RULES};
use super::target::{Target, succeeded};
use super::words::listed;
use super::{complain, progress};
use clap::Subcommand;
use serde_json::{Map, Value, json};
use std::io::IsTerminal as _;
use std::process::ExitCode;
pub(crate) use tandem_api::remotes::{addresses, failure};
use tandem_api::replication::RulesJson;
use tandem_common::{Error, Result, blocking};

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
    /// Lists the connections of this cluster
    List(Target),
    /// Calls other clusters now, and says why one does not answer; exit code 3 then
    Test {
        /// The connections to test; default: all
        #[arg(value_name = "ALIAS")]
        aliases: Vec<String>,
        #[command(flatten)]
        target: Target,
    },
    /// Removes a connection; a paired cluster stays trusted
    Remove {
        /// What this cluster calls the other
        alias: String,
        #[command(flatten)]
        consent: Consent,
        #[command(flatten)]
        target: Target,
    },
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
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    match &arguments.verb {
        Verb::Invite {
            valid_for,
            roles,
            target,
        } => {
            let body = json!({"valid_for": valid_for, "roles": roles_or_null(roles)});
            let response = succeeded(
                target
                    .json(
                        "POST",
                        "/_plugins/_security/api/remote_clusters/_invite",
                        Some(&body),
                    )
                    .await?,
            )?;
            complain(&format!(
                "valid once, for {valid_for}. At the other cluster: tandem remote add ALIAS HOST:9300"
            ));
            output.print_line(&response, text(&response["code"]));
        }
        Verb::Add(arguments) => add(arguments, output).await?,
        Verb::List(target) => {
            let remotes = info(&target.api()?).await?;
            let mut page = Page::default();
            add_table(&mut page, &remotes);
            if entries(&remotes).next().is_none() {
                page.line("This cluster has no connections. To make one: tandem remote add ALIAS HOST:9300");
            }
            output.print(&remotes, &page);
        }
        Verb::Test { aliases, target } => return test(&target.api()?, aliases, output).await,
        Verb::Remove {
            alias,
            consent,
            target,
        } => remove(&target.api()?, alias, consent, output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

fn roles_or_null(roles: &[String]) -> Value {
    if roles.is_empty() {
        Value::Null
    } else {
        json!(roles)
    }
}

async fn add(arguments: &Add, output: Output) -> Result<()> {
    let mut outcome = request(arguments, arguments.code.as_deref()).await?;
    if outcome.1["error"]["type"] == "pairing_required_exception" && std::io::stdin().is_terminal()
    {
        complain("run `tandem remote invite` at the other cluster, and type its code:");
        let code = blocking::run(|| {
            Ok(std::io::stdin()
                .lines()
                .next()
                .transpose()?
                .unwrap_or_default())
        })
        .await?;
        outcome = request(arguments, Some(&code)).await?;
    }
    let response = succeeded(outcome)?;
    let line = format!(
        "{} is connected: the cluster {} with the UUID {}",
        arguments.alias, response["cluster_name"], response["cluster_uuid"]
    );
    output.print_line(&response, &line);
    Ok(())
}

async fn request(arguments: &Add, code: Option<&str>) -> Result<(u16, Value)> {
    let mut body = json!({"alias": arguments.alias, "code": code, "server_name": arguments.server_name, "roles": roles_or_null(&arguments.roles)});
    if arguments.proxy {
        body["proxy_address"] = arguments.addresses.join(",").into();
    } else {
        body["seeds"] = json!(arguments.addresses);
    }
    arguments
        .target
        .json("POST", "/_remote/_add", Some(&body))
        .await
}

/// Fetches `_remote/info`, which makes the node call each remote cluster.
async fn info(api: &Api) -> Result<Value> {
    progress::during("calling the other clusters", api.get("/_remote/info")).await
}

fn round_trip(remote: &Value) -> String {
    if remote["connected"] != true {
        return String::new();
    }
    let millis = remote["tandem"]["round_trip_millis"].as_f64();
    millis
        .map(|millis| format!("{millis:.1}ms"))
        .unwrap_or_default()
}

/// Adds a table for the response of `_remote/info`.
pub(crate) fn add_table(page: &mut Page, remotes: &Value) {
    let row = |(alias, remote): (&str, &Value)| {
        let (tone, state) = if remote["connected"] == true {
            (Tone::Plain, "connected")
        } else {
            (Tone::Bad, "unreachable")
        };
        (
            tone,
            vec![
                alias.to_owned(),
                state.to_owned(),
                round_trip(remote),
                text(&remote["mode"]).to_owned(),
                addresses(remote).join(","),
            ],
        )
    };
    page.table(
        &["REMOTE", "STATE", ">ROUND TRIP", "MODE", "ADDRESSES"],
        &entries(remotes).map(row).collect::<Vec<_>>(),
    );
}

/// Returns the error for an alias that is not in the response of `_remote/info`.
fn unknown(alias: &str, remotes: &Value) -> Error {
    let known: Vec<&str> = entries(remotes).map(|(alias, _)| alias).collect();
    let others = if known.is_empty() {
        "it has none".to_owned()
    } else {
        format!("it has {}", listed(&known))
    };
    Error::named(
        "no_such_remote_cluster_exception",
        404,
        format!("the cluster has no connection [{alias}]; {others}"),
    )
}

async fn test(api: &Api, aliases: &[String], output: Output) -> Result<ExitCode> {
    let remotes = info(api).await?;
    if let Some(alias) = aliases
        .iter()
        .find(|alias| remotes[alias.as_str()].is_null())
    {
        return Err(unknown(alias, &remotes));
    }
    let mut page = Page::default();
    let mut tested = Map::new();
    for (alias, remote) in entries(&remotes)
        .filter(|(alias, _)| aliases.is_empty() || aliases.iter().any(|asked| asked == alias))
    {
        if remote["connected"] == true {
            page.toned(
                Tone::Good,
                &format!("{alias} answers in {}", round_trip(remote)),
            );
        } else {
            page.toned(
                Tone::Bad,
                &format!("{alias} does not answer: {}", failure(remote)),
            );
            page.line(&format!(
                "  Check that it runs, and that {} is its transport port, open to every node here.",
                addresses(remote).join(" or ")
            ));
        }
        tested.insert(alias.to_owned(), remote.clone());
    }
    if tested.is_empty() {
        page.line("This cluster has no connections.");
    }
    let is_wrong = tested.values().any(|remote| remote["connected"] != true);
    output.print(&Value::Object(tested), &page);
    Ok(trouble_if(is_wrong))
}

async fn remove(api: &Api, alias: &str, consent: &Consent, output: Output) -> Result<()> {
    let settings = api.get("/_cluster/settings?flat_settings=true").await?;
    let prefix = format!("cluster.remote.{alias}.");
    let keys = |kind: &str| -> Map<String, Value> {
        entries(&settings[kind])
            .filter(|(key, _)| key.starts_with(&prefix))
            .map(|(key, _)| (key.to_owned(), Value::Null))
            .collect()
    };
    let persistent = keys("persistent");
    let transient = keys("transient");
    if persistent.is_empty() && transient.is_empty() || alias.contains('.') {
        let remotes = info(api).await?;
        let in_file = || {
            Error::illegal_argument(format!(
                "[{alias}] is set in the configuration of the nodes; remove it there"
            ))
        };
        return Err(if remotes[alias].is_null() {
            unknown(alias, &remotes)
        } else {
            in_file()
        });
    }
    let followers = Follower::all(api).await?;
    let indices: Vec<&str> = followers
        .iter()
        .filter(|follower| follower.alias() == alias)
        .map(|follower| follower.index.as_str())
        .collect();
    let rules: RulesJson = api.read(RULES).await?;
    let rules: Vec<&str> = rules
        .rules
        .iter()
        .filter(|rule| rule.leader_alias == alias)
        .map(|rule| rule.name.as_str())
        .collect();
    let mut plan = Plan {
        fields: json!({"indices": indices, "rules": rules}),
        ..Plan::default()
    };
    plan.steps.push(format!("Remove the connection {alias}."));
    if !indices.is_empty() {
        plan.warnings.push(format!(
            "These followers use it, and will be paused: {}.",
            listed(&indices)
        ));
    }
    if !rules.is_empty() {
        plan.warnings.push(format!(
            "These auto-follow rules use it, and will start nothing: {}.",
            listed(&rules)
        ));
    }
    // An unused connection is removed without confirmation.
    if (consent.dry_run || !plan.warnings.is_empty()) && !consent.is_given(&plan, output)? {
        return Ok(());
    }
    api.call(
        "PUT",
        "/_cluster/settings",
        Some(&json!({"persistent": persistent, "transient": transient})),
    )
    .await?;
    output.print_line(
        &json!({"acknowledged": true}),
        &format!("{alias} is removed"),
    );
    Ok(())
}
