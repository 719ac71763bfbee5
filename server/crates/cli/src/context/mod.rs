//! `tandem context`: saved addresses and credentials, as in kubectl.

mod store;

pub(crate) use store::{Contexts, SavedContext};

use crate::api::Api;
use crate::output::{Output, Page, Tone};
use crate::target::Target;
use serde::Serialize;
use std::io::{IsTerminal as _, Write as _};
use std::process::ExitCode;
use store::ClusterIdentity;
use tandem_common::{Error, Result};

#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Tries the connection options, and saves them under a name; asks for a password that they
    /// lack
    Set {
        /// The name; a context of that name is replaced, or without --url changed
        #[arg(value_parser = parse_context_name)]
        name: String,
        #[command(flatten)]
        target: Box<Target>,
    },
    /// Lists the contexts, without their secrets; the default
    List,
    /// Makes one the context of commands that name no node
    Use {
        /// Its name
        name: String,
    },
    /// Lets commands that name no node call this machine again
    Unset,
    /// Deletes one
    Delete {
        /// Its name
        name: String,
    },
}

/// What every verb prints as JSON.
#[derive(Serialize)]
struct ContextList<'a> {
    contexts: Vec<ListedContext<'a>>,
}

#[derive(Serialize)]
struct ListedContext<'a> {
    name: &'a str,
    current: bool,
    cluster_name: Option<&'a str>,
    url: &'a str,
    user: Option<&'a str>,
}

/// Returns the name of the saved context that reaches a cluster, for a command that is printed.
/// Names of clusters need not be unique.
pub(crate) fn find_for_uuid(uuid: &str) -> Option<String> {
    let mut all = Contexts::load().ok()?;
    all.contexts.retain(|_, saved| {
        saved
            .cluster
            .as_ref()
            .is_some_and(|cluster| cluster.cluster_uuid == uuid)
    });
    let cluster = all.contexts.values().next()?.cluster.as_ref()?;
    all.find_for_cluster(&cluster.cluster_name).cloned()
}

/// Runs the command.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let contexts = match &arguments.verb {
        None | Some(Verb::List) => Contexts::load()?,
        Some(Verb::Set { name, target }) => {
            let saved = sign_in(&with_base_context(name, target)?).await?;
            Contexts::update(|all| {
                all.contexts.insert(name.clone(), saved);
                Ok(())
            })
            .await?
        }
        Some(Verb::Use { name }) => {
            Contexts::update(|all| {
                all.get(name)?;
                all.current = Some(name.clone());
                Ok(())
            })
            .await?
        }
        Some(Verb::Unset) => {
            Contexts::update(|all| {
                all.current = None;
                Ok(())
            })
            .await?
        }
        Some(Verb::Delete { name }) => {
            Contexts::update(|all| {
                all.get(name)?;
                all.contexts.remove(name);
                all.current.take_if(|current| current == name);
                Ok(())
            })
            .await?
        }
    };
    print(&contexts, output);
    Ok(ExitCode::SUCCESS)
}

/// A name cannot be taken for an option, nor for an address with a port.
fn parse_context_name(text: &str) -> Result<String, String> {
    if text.starts_with(char::is_alphanumeric)
        && text
            .chars()
            .all(|letter| letter.is_alphanumeric() || "-_.@".contains(letter))
    {
        return Ok(text.to_owned());
    }
    Err("expected a letter or digit, followed by letters, digits and -_.@".to_owned())
}

/// Options that name no node change the context `name`. They never start from the current one,
/// which may be that of another cluster.
fn with_base_context(name: &str, target: &Target) -> Result<Target> {
    let mut target = target.clone();
    if target.context.is_none() && target.url.is_none() && target.data.is_none() {
        let all = Contexts::load()?;
        if all.contexts.contains_key(name) {
            target.context = Some(name.to_owned());
        } else if all.current.is_some() {
            return Err(Error::illegal_argument(
                "a new context needs --url, or --context to copy another one",
            ));
        }
    }
    Ok(target)
}

/// Returns the context for these options, once the node has accepted them.
async fn sign_in(target: &Target) -> Result<SavedContext> {
    if target.user.as_ref().is_some_and(|user| user.contains(':')) {
        return Err(Error::illegal_argument(
            "a password in --user stays in the history of the shell; type it when asked, or use --password-file",
        ));
    }
    match try_options(target).await {
        Err(error)
            if (error.status() == 401 || target.lacks_password())
                && std::io::stdin().is_terminal() =>
        {
            let user = target.user_name()?;
            let _ = write!(std::io::stderr(), "Password of {user}: ");
            let password = console::Term::stderr().read_secure_line()?;
            try_options(&Target {
                user: Some(format!("{user}:{password}")),
                ..target.clone()
            })
            .await
        }
        outcome => outcome,
    }
}

async fn try_options(target: &Target) -> Result<SavedContext> {
    let (url, access) = target.resolve_as_given()?;
    let mut saved = SavedContext {
        url: url.clone(),
        cluster: None,
        user: access
            .authorization
            .is_some()
            .then(|| target.user_name())
            .transpose()?,
        authorization: access.authorization.clone(),
        cacert: access
            .trusted
            .as_deref()
            .map(|pem| String::from_utf8_lossy(pem).into_owned()),
        cert: access
            .certificate
            .as_ref()
            .map(|issued| issued.certificate.clone()),
        key: access.certificate.as_ref().map(|issued| issued.key.clone()),
    };
    match Api::new(url, access).read::<ClusterIdentity>("/").await {
        Ok(cluster) => saved.cluster = Some(cluster),
        // An application's user is signed in, and may not monitor the cluster.
        Err(error) if error.status() == 403 => {}
        Err(error) => return Err(error),
    }
    Ok(saved)
}

fn print(all: &Contexts, output: Output) {
    let mut list = ContextList {
        contexts: Vec::new(),
    };
    let mut rows = Vec::new();
    for (name, saved) in &all.contexts {
        let current = all.current.as_ref() == Some(name);
        let cluster_name = saved
            .cluster
            .as_ref()
            .map(|cluster| cluster.cluster_name.as_str());
        let user = saved.user.as_deref();
        let cells = [
            name.as_str(),
            cluster_name.unwrap_or_default(),
            &saved.url,
            user.unwrap_or_default(),
            if current { "*" } else { "" },
        ];
        rows.push((Tone::Plain, cells.map(str::to_owned).to_vec()));
        list.contexts.push(ListedContext {
            name,
            current,
            cluster_name,
            url: &saved.url,
            user,
        });
    }
    let mut page = Page::default();
    page.table(&["CONTEXT", "CLUSTER", "URL", "USER", "CURRENT"], &rows);
    if rows.is_empty() {
        page.line("There are no contexts. To save one: tandem context set NAME --url URL");
    }
    output.print(&list, &page);
}
