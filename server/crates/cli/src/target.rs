//! The node that a client command calls, and the credentials for it.
//!
//! On the machine of a secured node no options are needed: its data directory has the certificate
//! authority and the initial password. But a context that was saved for a given URL takes the place
//! of the default directory, even if it is stale.

use super::api::Api;
use super::client::{Access, Failure, Request, Response, send, split_url};
use super::context::{Contexts, SavedContext};
use super::words::quoted;
use base64::Engine as _;
use serde_json::Value;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::escape::escaped;
use tandem_common::settings::catalogue::{HTTP_TLS, SECURITY_DISABLED};
use tandem_common::{Error, Result};
use tandem_config::{Config, ConfigSources};
use tandem_tls::{Folder, Issued};

/// The response timeout of [`Target::json`].
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(120);
const HEADING: &str = "Connection";
const LEADER_HEADING: &str = "Connection to the leader";

/// The options of every command that calls a node.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Target {
    /// A context that `tandem context set` has saved; the other options override its parts
    #[arg(long, value_name = "NAME", global = true, help_heading = HEADING, conflicts_with = "data")]
    pub(crate) context: Option<String>,
    /// The URL of a node; default: $TANDEM_URL, the current context, or port 9200 of this machine
    #[arg(long, global = true, help_heading = HEADING)]
    pub(crate) url: Option<String>,
    /// The certificate authorities to trust, in PEM; default: $TANDEM_CACERT, the local node's, or
    /// the system's
    #[arg(long, value_name = "FILE", global = true, help_heading = HEADING)]
    pub(crate) cacert: Option<PathBuf>,
    /// Who signs in; default: $TANDEM_USER, or admin. The password may also be in $TANDEM_PASSWORD
    #[arg(long, short, value_name = "NAME[:PASSWORD]", global = true, help_heading = HEADING)]
    pub(crate) user: Option<String>,
    /// A file with the password
    #[arg(long, value_name = "FILE", global = true, help_heading = HEADING)]
    pub(crate) password_file: Option<PathBuf>,
    /// A client certificate, in PEM
    #[arg(long, value_name = "FILE", requires = "key", global = true, help_heading = HEADING)]
    pub(crate) cert: Option<PathBuf>,
    /// Its key
    #[arg(long, value_name = "FILE", requires = "cert", global = true, help_heading = HEADING)]
    pub(crate) key: Option<PathBuf>,
    /// The data directory of a node on this machine, for its CA and first password; default:
    /// path.data
    #[arg(long, value_name = "FOLDER", global = true, help_heading = HEADING)]
    pub(crate) data: Option<PathBuf>,
}

/// Whether a loopback URL gets the CA and the first password of `path.data`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DefaultFolder {
    Used,
    Ignored,
}

/// The options of a command that also calls the leader's cluster.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct LeaderTarget {
    /// The context or the URL of the cluster that leads now, to allow the switchover there if it is
    /// secured
    #[arg(long, value_name = "URL", help_heading = LEADER_HEADING)]
    leader_url: Option<String>,
    /// As --cacert, which is the default
    #[arg(long, value_name = "FILE", help_heading = LEADER_HEADING)]
    leader_cacert: Option<PathBuf>,
    /// As --user, which is the default
    #[arg(long, value_name = "NAME[:PASSWORD]", help_heading = LEADER_HEADING)]
    leader_user: Option<String>,
    /// As --password-file, which is the default
    #[arg(long, value_name = "FILE", help_heading = LEADER_HEADING)]
    leader_password_file: Option<PathBuf>,
    /// As --cert, which is the default
    #[arg(long, value_name = "FILE", requires = "leader_key", help_heading = LEADER_HEADING)]
    leader_cert: Option<PathBuf>,
    /// Its key
    #[arg(long, value_name = "FILE", requires = "leader_cert", help_heading = LEADER_HEADING)]
    leader_key: Option<PathBuf>,
    /// As --data
    #[arg(long, value_name = "FOLDER", help_heading = LEADER_HEADING)]
    leader_data: Option<PathBuf>,
}

impl LeaderTarget {
    /// The API of the leader's cluster, if its URL is given. Credentials are those of `own` unless
    /// any are given for the leader.
    ///
    /// # Errors
    /// As [`Target::resolve`].
    pub(crate) fn api(&self, own: &Target) -> Result<Option<Api>> {
        let Some(url) = &self.leader_url else {
            return Ok(None);
        };
        // A data folder has its own CA.
        let own_cacert = if self.leader_data.is_none() {
            own.cacert.clone()
        } else {
            None
        };
        let mut target = Target {
            cacert: self.leader_cacert.clone().or(own_cacert),
            user: self.leader_user.clone(),
            password_file: self.leader_password_file.clone(),
            cert: self.leader_cert.clone(),
            key: self.leader_key.clone(),
            data: self.leader_data.clone(),
            ..Target::named(url)?
        };
        if target.context.is_some() {
            return Target {
                cacert: self.leader_cacert.clone(),
                ..target
            }
            .api()
            .map(Some);
        }
        if target.password_file.is_some() && target.user.is_none() {
            target.user = own
                .user
                .as_deref()
                .and_then(|user| user.split(':').next())
                .map(str::to_owned);
        } else if target.user.is_none() && target.cert.is_none() && target.data.is_none() {
            (target.user, target.password_file) = (own.user.clone(), own.password_file.clone());
            (target.cert, target.key) = (own.cert.clone(), own.key.clone());
        }
        target.api().map(Some)
    }
}

impl Target {
    /// Returns the target for an argument that is the name of a context, or else an address.
    pub(crate) fn named(argument: &str) -> Result<Self> {
        if !argument.contains(':') {
            let saved = Contexts::load()?.contexts;
            if saved.contains_key(argument) {
                return Ok(Self {
                    context: Some(argument.to_owned()),
                    ..Self::default()
                });
            }
            // A mistyped context must not become a host that gets credentials without TLS.
            if !saved.is_empty() && !argument.contains('.') && argument != "localhost" {
                let names = Vec::from_iter(saved.into_keys()).join(", ");
                return Err(Error::illegal_argument(format!(
                    "[{argument}] is neither a URL nor one of the contexts {names}"
                )));
            }
        }
        Ok(Self {
            url: Some(argument.to_owned()),
            ..Self::default()
        })
    }

    /// Returns the context in effect, with its name. The current one applies only if nothing names
    /// a node, so that its credentials go to no other address.
    fn saved_context(&self) -> Result<Option<(String, SavedContext)>> {
        if self.context.is_none()
            && (self.url.is_some() || self.data.is_some() || variable("TANDEM_URL").is_some())
        {
            return Ok(None);
        }
        let all = Contexts::load()?;
        let Some(name) = self.context.as_ref().or(all.current.as_ref()) else {
            return Ok(None);
        };
        Ok(Some((name.clone(), all.get(name)?.clone())))
    }

    /// Applies the options to a context. Any credential among them replaces all the saved ones.
    fn resolve_context(&self, saved: &SavedContext) -> Result<(String, Access)> {
        let url = self.url.clone().unwrap_or_else(|| saved.url.clone());
        if saved.url.starts_with("https://") && !url.starts_with("https://") {
            return Err(Error::illegal_argument(
                "the context uses TLS, so --url must begin with https://",
            ));
        }
        let mut access = saved.access();
        if let Some(path) = &self.cacert {
            access.trusted = Some(fs::read(path)?);
        }
        if self.user.is_some() || self.password_file.is_some() {
            let user = self.user.clone().or_else(|| saved.user.clone());
            access.authorization = Self {
                user,
                ..self.clone()
            }
            .authorization(None)?;
            access.certificate = self.certificate()?;
        } else if self.cert.is_some() {
            access.authorization = None;
            access.certificate = self.certificate()?;
        }
        Ok((url, access))
    }

    fn certificate(&self) -> Result<Option<Issued>> {
        let Some((certificate, key)) = self.cert.as_ref().zip(self.key.as_ref()) else {
            return Ok(None);
        };
        Ok(Some(Issued {
            certificate: text(certificate)?,
            key: text(key)?,
        }))
    }

    /// The name of the user who signs in with a password.
    pub(crate) fn user_name(&self) -> Result<String> {
        let saved = self.saved_context()?.and_then(|(_, saved)| saved.user);
        let user = self
            .user
            .clone()
            .or(saved)
            .or_else(|| variable("TANDEM_USER"));
        Ok(user
            .as_deref()
            .and_then(|user| user.split(':').next())
            .unwrap_or("admin")
            .to_owned())
    }

    /// Whether a user is named without a password.
    pub(crate) fn lacks_password(&self) -> bool {
        self.password_file.is_none() && self.authorization(None).is_err()
    }

    /// Whether an option or the environment names a node or a user. The command must then go
    /// nowhere else.
    pub(crate) fn is_explicit(&self) -> bool {
        let has_credentials =
            self.user.is_some() || self.password_file.is_some() || self.cert.is_some();
        let has_variable = ["TANDEM_URL", "TANDEM_USER", "TANDEM_PASSWORD"]
            .into_iter()
            .any(|name| variable(name).is_some());
        self.context.is_some()
            || self.url.is_some()
            || self.data.is_some()
            || has_credentials
            || has_variable
    }

    /// Returns the URL to call, and the TLS settings and credentials for it. What nothing else
    /// provides comes from the context that was saved for this very URL.
    ///
    /// # Errors
    /// A file cannot be read; a user has no password.
    pub(crate) fn resolve(&self) -> Result<(String, Access)> {
        if let Some((_, saved)) = self.saved_context()? {
            return self.resolve_context(&saved);
        }

        // A command that has all it needs must not fail for a damaged file.
        let all = Contexts::load().unwrap_or_default();
        // Either may be of another cluster than the URL leads to now. The user has saved the
        // context, so it wins, and a failure names it.
        let is_saved = self
            .named_url()
            .is_some_and(|url| all.find_for_url(&url).is_some());
        let (url, mut access) = self.resolve_options(if is_saved {
            DefaultFolder::Ignored
        } else {
            DefaultFolder::Used
        })?;
        // Another authority means another cluster, as behind a port that is forwarded anew.
        let saved = all.find_for_url(&url).map(|(_, saved)| saved.access());
        if let Some(saved) =
            saved.filter(|saved| access.trusted.is_none() || access.trusted == saved.trusted)
        {
            access.trusted = saved.trusted;
            if access.authorization.is_none() && access.certificate.is_none() {
                (access.authorization, access.certificate) =
                    (saved.authorization, saved.certificate);
            }
        }
        Ok((url, access))
    }

    /// As [`Self::resolve`], without a context that merely has the same URL.
    pub(crate) fn resolve_as_given(&self) -> Result<(String, Access)> {
        if let Some((_, saved)) = self.saved_context()? {
            return self.resolve_context(&saved);
        }
        self.resolve_options(DefaultFolder::Used)
    }

    /// Returns the end of the message of a failed sign-in, if a context applies that the user has
    /// not chosen.
    fn stale_context_advice(&self) -> String {
        if self.context.is_some() || self.data.is_some() {
            return String::new();
        }
        let all = Contexts::load().unwrap_or_default();
        let Some((name, _)) = self.named_url().and_then(|url| all.find_for_url(&url)) else {
            return String::new();
        };
        format!(
            ". The context {name} was saved for this URL; if it is stale, give --data, or run: tandem context delete {}",
            quoted(name)
        )
    }

    fn named_url(&self) -> Option<String> {
        self.url.clone().or_else(|| variable("TANDEM_URL"))
    }

    fn resolve_options(&self, default_folder: DefaultFolder) -> Result<(String, Access)> {
        let config = Config::load(&ConfigSources {
            file: variable("TANDEM_CONFIG").map(PathBuf::from),
            ..super::environment()
        });
        // A client command must work even if the node configuration is invalid.
        let config = config.unwrap_or_default();
        let folder = Folder::of(&self.data.clone().unwrap_or_else(|| config.data_path()));
        let is_plain = HTTP_TLS.explicit(&config) == Some(false)
            || SECURITY_DISABLED.explicit(&config) == Some(true);
        let scheme = if folder.is_secured() && !is_plain {
            "https"
        } else {
            "http"
        };
        let url = self
            .named_url()
            .unwrap_or_else(|| format!("{scheme}://127.0.0.1:9200"));
        let given = self
            .cacert
            .clone()
            .or_else(|| variable("TANDEM_CACERT").map(PathBuf::from));
        let is_local = self.data.is_some()
            || (is_loopback(&split_url(&url)?.0) && default_folder == DefaultFolder::Used);
        let is_own = url.starts_with("https://")
            && is_local
            && given.is_none()
            && fs::exists(&folder.authority_file());
        let trusted = given
            .or_else(|| is_own.then(|| folder.authority_file()))
            .map(|path| fs::read(&path))
            .transpose()?;
        let certificate = self.certificate()?;
        // The initial password is sent only to a server that is verified to belong to the same
        // cluster.
        let first_password = (is_own && certificate.is_none())
            .then(|| text(&folder.password_file()).ok())
            .flatten();
        Ok((
            url,
            Access {
                trusted,
                certificate,
                authorization: self.authorization(first_password)?,
            },
        ))
    }

    /// The API of the node.
    ///
    /// # Errors
    /// As [`Self::resolve`].
    pub(crate) fn api(&self) -> Result<Api> {
        let (url, access) = self.resolve()?;
        let path = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let options = [
            ("--context", self.saved_context()?.map(|(name, _)| name)),
            ("--url", self.url.clone()),
            ("--cacert", path(&self.cacert)),
            // The password is never included.
            (
                "--user",
                self.user
                    .as_deref()
                    .and_then(|user| user.split(':').next())
                    .map(str::to_owned),
            ),
            ("--password-file", path(&self.password_file)),
            ("--cert", path(&self.cert)),
            ("--key", path(&self.key)),
            ("--data", path(&self.data)),
        ];
        Ok(Api::new(url, access)
            .with_sign_in_advice(self.stale_context_advice())
            .reached_by(
                &options
                    .into_iter()
                    .filter_map(|(name, value)| Some((name, value?)))
                    .collect::<Vec<_>>(),
            ))
    }

    fn authorization(&self, first_password: Option<String>) -> Result<Option<String>> {
        let user = self.user.clone().or_else(|| variable("TANDEM_USER"));
        let (name, typed) = match user.as_deref().map(|user| (user, user.split_once(':'))) {
            Some((_, Some((name, password)))) => (name, Some(password.to_owned())),
            Some((name, None)) => (name, None),
            None => ("admin", None),
        };
        let from_file = self.password_file.as_deref().map(text).transpose()?;
        let mut password = typed.or(from_file).or_else(|| variable("TANDEM_PASSWORD"));
        if password.is_none() && name == "admin" {
            password = first_password;
        }
        match password {
            Some(password) => {
                let pair = format!("{name}:{}", password.trim_end_matches(['\r', '\n']));
                Ok(Some(format!(
                    "Basic {}",
                    base64::engine::general_purpose::STANDARD.encode(pair)
                )))
            }
            None if user.is_some() => Err(Error::illegal_argument(format!(
                "[{name}] needs --password-file or $TANDEM_PASSWORD"
            ))),
            None => Ok(None),
        }
    }

    /// Sends a request whose `url` this target fills in.
    ///
    /// # Errors
    /// As [`Self::resolve`]; no response within `limit`.
    pub(crate) async fn send(&self, request: Request, limit: Duration) -> Result<Response> {
        let (url, access) = self.resolve()?;
        send(&Request { url, ..request }, &access, limit)
            .await
            .map_err(|failure| match failure {
                Failure::Other(error) if !matches!(error, Error::Timeout { .. }) => {
                    match self.stale_context_advice() {
                        advice if advice.is_empty() => error,
                        advice => Error::unreachable(format!("{error}{advice}")),
                    }
                }
                other => other.into(),
            })
    }

    /// Sends a request with an optional JSON body, and returns the status and the response. A
    /// response that is not JSON becomes a string.
    ///
    /// # Errors
    /// As [`Self::send`].
    pub(crate) async fn json(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(u16, Value)> {
        let request = Request {
            method: method.to_owned(),
            path: path.to_owned(),
            body: body
                .map(|body| body.to_string().into_bytes())
                .unwrap_or_default(),
            content_type: "application/json".to_owned(),
            ..Request::default()
        };
        let response = self.send(request, ANSWER_WAIT_MAX).await?;
        let answer = serde_json::from_slice(&response.body)
            .unwrap_or_else(|_| Value::from(String::from_utf8_lossy(&response.body)));
        Ok((response.status, answer))
    }
}

/// Returns the response of a successful request, or else the server's reason as an error.
pub(crate) fn succeeded((status, response): (u16, Value)) -> Result<Value> {
    if status < 400 {
        return Ok(response);
    }
    let reason = [
        &response["error"]["reason"],
        &response["error"],
        &response["message"],
        &response,
    ]
    .into_iter()
    .find_map(Value::as_str);
    let reason = escaped(
        &reason.map_or_else(|| response.to_string(), str::to_owned),
        &[],
    );
    Err(Error::named(
        response["error"]["type"].as_str().unwrap_or("exception"),
        status,
        format!("status {status}: {reason}"),
    ))
}

fn is_loopback(authority: &str) -> bool {
    let host = authority
        .rsplit_once(':')
        .map_or(authority, |(host, _)| host)
        .trim_matches(['[', ']']);
    host == "localhost"
        || host
            .parse::<IpAddr>()
            .is_ok_and(|address| address.is_loopback())
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn text(path: &Path) -> Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(path)?).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suggested_command_reaches_the_same_node_and_has_no_password() {
        let target = Target {
            url: Some("http://a:1".to_owned()),
            user: Some("joe:secret".to_owned()),
            ..Target::default()
        };
        assert_eq!(
            target.api().unwrap().command("doctor"),
            "tandem doctor --url http://a:1 --user joe"
        );
    }
}
