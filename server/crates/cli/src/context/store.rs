//! The file of saved contexts. It holds secrets, so only its owner may read it.

use crate::client::{Access, split_url};
use base64::Engine as _;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::{Error, Result, wait_until};
use tandem_tls::Issued;

/// How long a change waits for that of another process.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);
const LOCK_INTERVAL: Duration = Duration::from_millis(20);

/// The contents of the file.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Contexts {
    /// The context of commands that name no node.
    pub(crate) current: Option<String>,
    pub(crate) contexts: BTreeMap<String, SavedContext>,
}

/// A node, and the credentials for it. Certificates are copied in PEM, so the context works from
/// any folder.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SavedContext {
    pub(crate) url: String,
    /// `None` if the user may not ask for it.
    pub(super) cluster: Option<ClusterIdentity>,
    pub(crate) user: Option<String>,
    /// The value of the header.
    pub(super) authorization: Option<String>,
    pub(super) cacert: Option<String>,
    pub(super) cert: Option<String>,
    pub(super) key: Option<String>,
}

/// The cluster that answered when the context was saved.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct ClusterIdentity {
    pub(super) cluster_name: String,
    pub(super) cluster_uuid: String,
}

impl SavedContext {
    /// The UUID of the cluster that answered when it was saved.
    pub(crate) fn cluster_uuid(&self) -> Option<&str> {
        Some(&self.cluster.as_ref()?.cluster_uuid)
    }

    /// Whether it signs in with the same user name and the same certificate as `access`.
    pub(crate) fn has_user_of(&self, access: &Access) -> bool {
        let user = access.authorization.as_deref().map(|header| {
            let pair = header
                .strip_prefix("Basic ")
                .and_then(|text| base64::engine::general_purpose::STANDARD.decode(text).ok());
            String::from_utf8_lossy(&pair.unwrap_or_default())
                .split(':')
                .next()
                .unwrap_or_default()
                .to_owned()
        });
        self.user == user
            && self.cert.as_ref()
                == access
                    .certificate
                    .as_ref()
                    .map(|issued| &issued.certificate)
    }

    pub(crate) fn access(&self) -> Access {
        Access {
            trusted: self.cacert.clone().map(String::into_bytes),
            certificate: self
                .cert
                .clone()
                .zip(self.key.clone())
                .map(|(certificate, key)| Issued { certificate, key }),
            authorization: self.authorization.clone(),
        }
    }
}

fn folder() -> Option<PathBuf> {
    let variable = |name: &str| {
        std::env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    Some(
        variable("XDG_CONFIG_HOME")
            .or_else(|| Some(variable("HOME")?.join(".config")))?
            .join("tandem"),
    )
}

impl Contexts {
    const FILE: &str = "contexts.json";

    /// Reads the file. Without one there are no contexts.
    pub(crate) fn load() -> Result<Self> {
        let Some(path) = folder()
            .map(|folder| folder.join(Self::FILE))
            .filter(|path| fs::exists(path))
        else {
            return Ok(Self::default());
        };
        // The parser's message could quote a secret.
        serde_json::from_slice(&fs::read(&path)?).map_err(|error| {
            Error::illegal_argument(format!(
                "{} is damaged in line {}; correct or remove it",
                path.display(),
                error.line()
            ))
        })
    }

    /// Changes the file under a lock, and replaces it atomically.
    pub(super) async fn update(change: impl FnOnce(&mut Self) -> Result<()>) -> Result<Self> {
        let folder = folder()
            .ok_or_else(|| Error::illegal_argument("contexts need $HOME or $XDG_CONFIG_HOME"))?;
        fs::create_folders(&folder)?;
        let lock = fs::File::create(&folder.join("contexts.lock"))?;
        if !wait_until(LOCK_INTERVAL, LOCK_TIMEOUT, || {
            lock.try_lock().unwrap_or(false)
        })
        .await
        {
            return Err(Error::Timeout {
                reason: format!("cannot lock {}", lock.path().display()),
            });
        }
        let mut contexts = Self::load()?;
        change(&mut contexts)?;
        let temporary = folder.join("contexts.tmp");
        fs::remove_file_if_exists(&temporary)?;
        let mut file = fs::File::create_secret(&temporary)?;
        file.write_all(&serde_json::to_vec_pretty(&contexts).map_err(std::io::Error::from)?)?;
        file.sync_all()?;
        fs::rename(&temporary, &folder.join(Self::FILE))?;
        fs::sync_folder(&folder)?;
        Ok(contexts)
    }

    pub(crate) fn get(&self, name: &str) -> Result<&SavedContext> {
        self.contexts
            .get(name)
            .ok_or_else(|| Error::ResourceNotFound {
                reason: format!(
                    "there is no context [{name}]; `tandem context list` shows the saved ones"
                ),
            })
    }

    /// Returns the context that was saved for a URL: the current one, or else that named after its
    /// cluster, or an administrator's.
    pub(crate) fn find_for_url(&self, url: &str) -> Option<(&String, &SavedContext)> {
        let place = |url: &str| Some((url.starts_with("https://"), split_url(url).ok()?));
        let wanted = place(url)?;
        let rank = |(name, saved): &(&String, &SavedContext)| {
            let is_named_after_cluster = saved
                .cluster
                .as_ref()
                .is_some_and(|cluster| cluster.cluster_name == **name);
            (
                self.current.as_ref() != Some(*name),
                !is_named_after_cluster,
                saved.user.as_deref() != Some("admin"),
            )
        };
        self.contexts
            .iter()
            .filter(|(_, saved)| place(&saved.url).as_ref() == Some(&wanted))
            .min_by_key(rank)
    }

    /// Returns the context for a cluster: that of the same name, or else an administrator's. There
    /// is none if two clusters have the name, because a printed command must not reach the wrong
    /// one.
    pub(super) fn find_for_cluster(&self, cluster_name: &str) -> Option<&String> {
        let candidates: Vec<_> = self
            .contexts
            .iter()
            .filter(|(_, saved)| {
                saved
                    .cluster
                    .as_ref()
                    .is_some_and(|cluster| cluster.cluster_name == cluster_name)
            })
            .collect();
        let (name, best) = candidates.iter().min_by_key(|(name, saved)| {
            (
                *name != cluster_name,
                saved.user.as_deref() != Some("admin"),
            )
        })?;
        candidates
            .iter()
            .all(|(_, saved)| saved.cluster == best.cluster)
            .then_some(*name)
    }
}
