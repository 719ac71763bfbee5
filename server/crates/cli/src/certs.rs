//! `tandem certs`: the certificate authority of a cluster, join tokens, and the certificates of
//! nodes and clients.

use super::output::{Output, print_json, to_json};
use super::target::{Target, succeeded};
use super::{complain, say};
use clap::{Subcommand, ValueEnum};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::env::user::{self, User};
use tandem_common::settings::catalogue::RUN_AS;
use tandem_common::{Error, Result, units};
use tandem_config::Config;
use tandem_security::authentication::passwords;
use tandem_tls::{Authority, Folder};

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, Subcommand)]
enum Verb {
    /// Creates one certificate authority and first password for the data directories of a cluster;
    /// overwrites nothing
    Init {
        /// The data directories; default: path.data
        folders: Vec<PathBuf>,
        /// What to do if an open cluster has used them
        #[arg(long, value_enum, default_value = "refuse")]
        used: Used,
    },
    /// Prints a token with which one more node joins; run it on a secured node that is among the
    /// new node's seed hosts
    Token {
        /// How long the token is valid
        #[arg(long, default_value = "1h", value_name = "TIME")]
        valid_for: String,
    },
    /// Writes NAME.pem and NAME.key, a certificate for a REST client; run it on a secured node
    Client {
        /// The common name
        name: String,
        /// The folder to write to
        #[arg(long, default_value = ".", value_name = "FOLDER")]
        out: PathBuf,
        /// How long the certificate is valid
        #[arg(long, default_value = "365d", value_name = "TIME")]
        valid_for: String,
    },
    /// Shows the certificates of every node
    List(Target),
    /// Makes a node issue new certificates, or read its PEM files again
    Renew(Target),
    /// Replaces the generated CA of a running cluster, in three steps
    Rotate {
        #[command(flatten)]
        request: RotationRequest,
        /// Write the CAs that clients should trust to this file
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
        #[command(flatten)]
        target: Target,
    },
}

#[derive(Debug, Serialize, clap::Args)]
struct RotationRequest {
    /// The step to take
    #[arg(value_enum)]
    step: RotationStep,
    /// Switch although other clusters have not confirmed the new CA
    #[arg(long)]
    force: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
enum RotationStep {
    /// Generate a new CA, and trust both
    Start,
    /// Issue certificates from the new CA
    Switch,
    /// Stop trusting the old CA
    Finish,
}

#[derive(Serialize, Deserialize)]
struct RotationResponse {
    step: RotationStep,
    trusted_cas: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Used {
    /// Fail
    Refuse,
    /// Leave the cluster open, and let its nodes listen beyond loopback
    Open,
    /// Turn security on; each node begins in dual mode at its next start
    Secure,
}

/// Runs the command. Only the subcommands that work on a data directory read `config`.
pub(crate) async fn run(
    arguments: &Arguments,
    config: &dyn Fn() -> Result<Config>,
    output: Output,
) -> Result<ExitCode> {
    match &arguments.verb {
        Verb::Init { folders, used } => init(&config()?, folders, *used, output)?,
        Verb::Token { valid_for } => {
            let (folder, authority) = own_authority(&config()?)?;
            let token = folder.new_token(&authority, time(valid_for)?)?.text();
            output.print_line(&json!({"token": token}), &token);
        }
        Verb::Client {
            name,
            out,
            valid_for,
        } => client(
            &own_authority(&config()?)?.1,
            name,
            out,
            time(valid_for)?,
            output,
        )?,
        Verb::List(target) => list(target, output).await?,
        Verb::Renew(target) => renew(target, output).await?,
        Verb::Rotate {
            request,
            out,
            target,
        } => rotate(target, request, out.as_deref(), output).await?,
    }
    Ok(ExitCode::SUCCESS)
}

fn time(text: &str) -> Result<Duration> {
    units::parse_time(text, "--valid-for")?
        .ok_or_else(|| Error::illegal_argument("--valid-for takes a time such as 1h"))
}

fn own_authority(config: &Config) -> Result<(Folder, Authority)> {
    let folder = Folder::of(&config.data_path());
    let missing = || {
        Error::illegal_argument(format!(
            "[{}] has no certificate authority; -E path.data names another",
            folder.path().display()
        ))
    };
    let authority = folder.authority()?.ok_or_else(missing)?;
    Ok((folder, authority))
}

fn init(config: &Config, paths: &[PathBuf], used: Used, output: Output) -> Result<()> {
    let paths = if paths.is_empty() {
        vec![config.data_path()]
    } else {
        paths.to_vec()
    };
    paths
        .iter()
        .try_for_each(|path| tandem_config::data_folder::refuse_foreign(path))?;
    paths.iter().try_for_each(|path| fs::create_folders(path))?;
    let folders: Vec<Folder> = paths.iter().map(|path| Folder::of(path)).collect();
    // If any directory is in use, a new one belongs to a new node of that open cluster.
    let is_open = folders.iter().any(Folder::is_used) && !folders.iter().any(Folder::is_secured);
    match used {
        Used::Refuse if is_open => {
            return Err(Error::illegal_argument(
                "an open cluster has used this data; say --used secure or --used open",
            ));
        }
        Used::Open if is_open => {
            folders.iter().try_for_each(Folder::keep_open)?;
            complain(
                "an open cluster has used this data, and it stays open: whoever reaches it may do everything",
            );
            if output == Output::Json {
                print_json(&json!({"secured": false}));
            }
        }
        Used::Refuse | Used::Open | Used::Secure => secure(&folders, output)?,
    }
    if user::is_root()
        && let Some(owner) = User::parse(&RUN_AS.get(config))
    {
        paths.iter().try_for_each(|path| owner.own(path))?;
    }
    Ok(())
}

fn secure(folders: &[Folder], output: Output) -> Result<()> {
    let found = folders
        .iter()
        .map(Folder::authority)
        .collect::<Result<Vec<_>>>()?;
    let is_new = found.iter().all(Option::is_none);
    if is_new
        && folders
            .iter()
            .any(|folder| folder.is_secured() && folder.is_used())
    {
        return Err(Error::illegal_argument(
            "this data is of a secured cluster whose CA is missing, or that uses PEM files",
        ));
    }
    let authority = found
        .iter()
        .flatten()
        .next()
        .cloned()
        .map_or_else(Authority::generate, Ok)?;
    if found
        .iter()
        .flatten()
        .any(|other| other.fingerprint() != authority.fingerprint())
    {
        return Err(Error::illegal_argument(
            "these data directories have different CAs, so they are not of one cluster",
        ));
    }
    let kept = folders
        .iter()
        .find_map(|folder| fs::read(&folder.password_file()).ok());
    let password =
        kept.or_else(|| is_new.then(|| format!("{}\n", passwords::generate()).into_bytes()));
    for (folder, _) in folders.iter().zip(&found).filter(|(_, own)| own.is_none()) {
        if let Some(password) = &password {
            user::write_secret(&folder.password_file(), password)?;
        }
        folder.secure()?;
        folder.store(&authority)?;
    }
    let (certificate, password) = folders
        .first()
        .map(|first| (first.authority_file(), first.password_file()))
        .unwrap_or_default();
    let certificate = certificate.display().to_string();
    let fingerprint = authority.fingerprint();
    let password = password.display().to_string();
    match output {
        Output::Text => say(format!(
            "authority  {certificate}\nSHA-256    {fingerprint}\npassword   {password}\n"
        )
        .as_bytes()),
        Output::Json => print_json(
            &json!({"secured": true, "authority": certificate, "sha256": fingerprint, "password_file": password}),
        ),
    }
    Ok(())
}

fn client(
    authority: &Authority,
    name: &str,
    out: &Path,
    lifetime: Duration,
    output: Output,
) -> Result<()> {
    if name.is_empty() || name.contains('/') {
        return Err(Error::illegal_argument(
            "the name becomes that of two files, so it cannot be empty or hold a slash",
        ));
    }
    let issued = authority.issue_client(name, lifetime)?;
    user::write_secret(&out.join(format!("{name}.key")), issued.key.as_bytes())?;
    user::write_secret(
        &out.join(format!("{name}.pem")),
        issued.certificate.as_bytes(),
    )?;
    let subject = format!("CN={name},OU=client,O=Tandem");
    output.print_line(&json!({"subject_dn": subject}), &subject);
    Ok(())
}

async fn list(target: &Target, output: Output) -> Result<()> {
    let response = succeeded(
        target
            .json("GET", "/_plugins/_security/api/certificates", None)
            .await?,
    )?;
    if output == Output::Json {
        print_json(&response);
        return Ok(());
    }
    let mut text = format!(
        "{:<16} {:<9} {:<24} {:<64} subject\n",
        "node", "port", "valid until", "SHA-256"
    );
    for node in response["nodes"]
        .as_object()
        .into_iter()
        .flat_map(|nodes| nodes.values())
    {
        for (port, all) in node["certificates"].as_object().into_iter().flatten() {
            for one in all.as_array().into_iter().flatten() {
                let [name, until, fingerprint, subject] = [
                    &node["name"],
                    &one["not_after"],
                    &one["fingerprint"],
                    &one["subject_dn"],
                ]
                .map(|value| value.as_str().unwrap_or_default());
                text.push_str(&format!(
                    "{name:<16} {port:<9} {until:<24} {fingerprint} {subject}\n"
                ));
            }
        }
    }
    say(text.as_bytes());
    Ok(())
}

async fn renew(target: &Target, output: Output) -> Result<()> {
    let is_https = target.resolve()?.0.starts_with("https://");
    let ports: &[&str] = if is_https {
        &["transport", "http"]
    } else {
        &["transport"]
    };
    for port in ports {
        succeeded(
            target
                .json(
                    "PUT",
                    &format!("/_plugins/_security/api/ssl/{port}/reloadcerts"),
                    None,
                )
                .await?,
        )?;
        if output == Output::Text {
            say(format!("the {port} port has a new certificate\n").as_bytes());
        }
    }
    if output == Output::Json {
        print_json(&json!({"renewed": ports}));
    }
    Ok(())
}

async fn rotate(
    target: &Target,
    request: &RotationRequest,
    out: Option<&Path>,
    output: Output,
) -> Result<()> {
    let response = succeeded(
        target
            .json(
                "POST",
                "/_plugins/_security/api/ssl/_rotate_ca",
                Some(&to_json(request)),
            )
            .await?,
    )?;
    let response: RotationResponse = serde_json::from_value(response)
        .map_err(|error| Error::internal(format!("the response cannot be read: {error}")))?;
    if let Some(path) = out {
        fs::write_durably(&std::path::absolute(path)?, response.trusted_cas.as_bytes())?;
    }
    let text = match response.step {
        RotationStep::Start => {
            "All nodes trust the old and the new CA, and have both in tls/ca.pem.\n\
             Give both to every client, or the next step locks it out. `--out FILE` saves them.\n\
             A context keeps its own copy: repeat its `tandem context set` with `--cacert FILE`.\n\
             Then repeat this command with `switch`."
        }
        RotationStep::Switch => {
            "All nodes have certificates from the new CA.\n\
             Replace any client certificates with `tandem certs client`. Then repeat this command with `finish`."
        }
        RotationStep::Finish => {
            "All nodes have dropped the old CA. Remove it from your clients.\n\
             Remove it from any http.pemtrustedcas_filepath too, in both regions: until then its client certificates work there."
        }
    };
    match output {
        Output::Text => say(format!("{text}\n").as_bytes()),
        Output::Json => print_json(&to_json(&response)),
    }
    Ok(())
}
