//! The security files of a node, in the folder `tls` of its data directory. A node is secured if
//! that folder exists, and open otherwise.
//!
//! A join token is stored in a file on the node that created it, not in the cluster state, because
//! nodes need tokens before their cluster has a quorum.

use super::{Authority, Issued, JoinToken, sha256};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::env::{clock, fs, user};
use tandem_common::{Error, Result};

/// The file with the initial password of `admin`, relative to the data directory.
pub const PASSWORD_FILE: &str = "security/admin-password";
/// A marker file next to the `tls` folder. It lets an open node listen on non-loopback addresses,
/// as `--insecure` does.
const STAYS_OPEN: &str = "stays-open";
/// A marker file next to the `tls` folder, from before an open node gets that folder until its dual
/// mode is stored.
const WAS_OPEN: &str = "was-open";
const DUAL_MODE: &str = "dual-mode";
/// The key and the certificates of the authority in one file, while `ca.key` and `ca.pem` are
/// replaced one after the other.
const PENDING_AUTHORITY: &str = "ca.pending";
/// The fingerprints of the authorities that rotations have replaced, one on each line.
const FORMER_AUTHORITIES: &str = "former-cas";
const TOKEN_PREFIX: &str = "token-";

/// The security files of one data directory. Every method blocks.
#[derive(Clone, Debug)]
pub struct Folder {
    data: PathBuf,
}

impl Folder {
    /// The files of the data directory `data`.
    pub fn of(data: &Path) -> Self {
        Self {
            data: data.to_owned(),
        }
    }

    /// The folder `tls`.
    pub fn path(&self) -> PathBuf {
        self.data.join("tls")
    }

    /// The certificate of the authority, which clients need.
    pub fn authority_file(&self) -> PathBuf {
        self.path().join("ca.pem")
    }

    /// The file with the initial password of `admin`.
    pub fn password_file(&self) -> PathBuf {
        self.data.join(PASSWORD_FILE)
    }

    /// Whether a node has run on this directory.
    pub fn is_used(&self) -> bool {
        fs::exists(&self.data.join("raft/log"))
    }

    /// Whether the directory is that of a secured node.
    pub fn is_secured(&self) -> bool {
        fs::exists(&self.path())
    }

    /// Whether `tandem certs init` has left the directory open.
    pub fn stays_open(&self) -> bool {
        fs::exists(&self.data.join(STAYS_OPEN))
    }

    /// Lets an open node on this directory listen on non-loopback addresses.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn keep_open(&self) -> Result<()> {
        Ok(fs::write_durably(
            &self.data.join(STAYS_OPEN),
            b"`tandem certs init --used secure` turns security on.\n",
        )?)
    }

    /// Marks the directory as secured. If an open node has run on it, this also starts dual mode
    /// (TLS and plain connections), because the other nodes are still open.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn secure(&self) -> Result<()> {
        let was_open = self.data.join(WAS_OPEN);
        if self.is_used() && !self.is_secured() {
            fs::write_durably(&was_open, b"")?;
        }
        self.mark_secured()?;
        if fs::exists(&was_open) {
            self.remember_dual_mode("true")?;
            fs::remove_file(&was_open)?;
            fs::sync_folder(&self.data)?;
        }
        Ok(())
    }

    /// Marks the directory as secured without starting dual mode, for a node that has no peers.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn secure_alone(&self) -> Result<()> {
        // A killed start may have left the marker. It would begin dual mode when this node gets
        // peers.
        let was_open = self.data.join(WAS_OPEN);
        if fs::exists(&was_open) {
            fs::remove_file(&was_open)?;
            fs::sync_folder(&self.data)?;
        }
        self.mark_secured()
    }

    fn mark_secured(&self) -> Result<()> {
        fs::create_folders(&self.path())?;
        Ok(fs::remove_file_if_exists(&self.data.join(STAYS_OPEN))?)
    }

    /// Whether dual mode has started (`true`) or ended (`false`) on this node. The node needs this
    /// before it can reach its cluster.
    pub(crate) fn dual_mode(&self) -> Result<Option<bool>> {
        Ok(fs::read_if_exists(&self.path().join(DUAL_MODE))?.map(|text| text == b"true"))
    }

    pub(crate) fn remember_dual_mode(&self, text: &str) -> Result<()> {
        Ok(fs::write_durably(
            &self.path().join(DUAL_MODE),
            text.as_bytes(),
        )?)
    }

    /// Deletes the stored dual mode state, so that only the settings decide it the next time
    /// security is turned on.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn forget_dual_mode(&self) -> Result<()> {
        Ok(fs::remove_file_if_exists(&self.path().join(DUAL_MODE))?)
    }

    /// Reads the authority, if there is one.
    ///
    /// # Errors
    /// Its files are damaged, or the key is missing.
    pub fn authority(&self) -> Result<Option<Authority>> {
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        let own = if let Some(pending) = fs::read_if_exists(&self.path().join(PENDING_AUTHORITY))? {
            let mut key = text(pending);
            let certificate = key.split_off(key.find("-----BEGIN CERTIFICATE-----").unwrap_or(0));
            Issued { certificate, key }
        } else {
            let Some(certificate) = fs::read_if_exists(&self.authority_file())? else {
                return Ok(None);
            };
            Issued {
                certificate: text(certificate),
                key: text(fs::read(&self.path().join("ca.key"))?),
            }
        };
        Authority::of(own)
            .map(Some)
            .map_err(|error| Error::Settings {
                reason: format!("[{}]: {error}", self.path().display()),
            })
    }

    /// Stores the authority in a directory that is marked as secured.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn store(&self, authority: &Authority) -> Result<()> {
        let Issued { certificate, key } = authority.own();
        let pending = self.path().join(PENDING_AUTHORITY);
        let replaces = fs::exists(&self.authority_file()) || fs::exists(&pending);
        if replaces {
            user::write_secret(&pending, format!("{key}{certificate}").as_bytes())?;
        }
        // Write the key first, so that the presence of the certificate implies that both files
        // exist.
        user::write_secret(&self.path().join("ca.key"), key.as_bytes())?;
        fs::write_durably(&self.authority_file(), certificate.as_bytes())?;
        if replaces {
            fs::remove_file(&pending)?;
            fs::sync_folder(&self.path())?;
        }
        Ok(())
    }

    /// Returns the fingerprints of the authorities that rotations have replaced.
    ///
    /// # Errors
    /// The directory cannot be read.
    pub fn former_authorities(&self) -> Result<Vec<String>> {
        let bytes = fs::read_if_exists(&self.path().join(FORMER_AUTHORITIES))?.unwrap_or_default();
        Ok(String::from_utf8_lossy(&bytes)
            .lines()
            .map(str::to_owned)
            .collect())
    }

    pub(crate) fn add_former_authority(&self, fingerprint: &str) -> Result<()> {
        let mut all = self.former_authorities()?;
        all.push(fingerprint.to_owned());
        all.dedup();
        Ok(fs::write_durably(
            &self.path().join(FORMER_AUTHORITIES),
            all.join("\n").as_bytes(),
        )?)
    }

    /// Creates a single-use join token that this directory's node accepts within `lifetime`. Only
    /// its hash is stored.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn new_token(&self, authority: &Authority, lifetime: Duration) -> Result<JoinToken> {
        for name in fs::list(&self.path())?
            .iter()
            .filter(|name| name.starts_with(TOKEN_PREFIX))
        {
            let path = self.path().join(name);
            if !is_valid(&path)? {
                fs::remove_file_if_exists(&path)?;
            }
        }
        let token = JoinToken::generate(authority.fingerprint());
        let expires = clock::wall_millis()
            .saturating_add(i64::try_from(lifetime.as_millis()).unwrap_or(i64::MAX));
        let path = self.token_file(&token.secret);
        fs::write_durably(&path, expires.to_string().as_bytes())?;
        // Root may have created the token for a node that runs as another user.
        user::set_mode(&path, 0o644)?;
        Ok(token)
    }

    /// Consumes a token. Returns whether it was valid.
    pub(crate) fn redeem(&self, secret: &str) -> Result<bool> {
        let path = self.token_file(secret);
        // If two callers race with the same token, only one succeeds in removing the file.
        if !is_valid(&path)? || fs::remove_file(&path).is_err() {
            return Ok(false);
        }
        fs::sync_folder(&self.path())?;
        Ok(true)
    }

    fn token_file(&self, secret: &str) -> PathBuf {
        self.path()
            .join(format!("{TOKEN_PREFIX}{}", sha256(secret.as_bytes())))
    }
}

fn is_valid(token: &Path) -> Result<bool> {
    let expires = fs::read_if_exists(token)?
        .and_then(|text| String::from_utf8_lossy(&text).parse::<i64>().ok());
    Ok(expires.is_some_and(|expires| clock::wall_millis() < expires))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use tandem_common::env::disk::{TestDisk, Variant};

    #[test]
    fn a_token_is_single_use_and_expires() {
        let data = tempfile::tempdir().unwrap();
        let folder = Folder::of(data.path());
        let authority = Authority::generate().unwrap();
        folder.secure().unwrap();
        let token = folder
            .new_token(&authority, Duration::from_secs(600))
            .unwrap();
        let expired = folder.new_token(&authority, Duration::ZERO).unwrap();
        assert_eq!(JoinToken::parse(&token.text()).unwrap(), token);
        let redeemed = [
            expired.secret.as_str(),
            "../ca.pem",
            &token.secret,
            &token.secret,
        ]
        .map(|secret| folder.redeem(secret).unwrap());
        assert_eq!(redeemed, [false, false, true, false]);
    }

    #[test]
    fn dual_mode_begins_only_where_an_open_node_has_run() {
        let new = tempfile::tempdir().unwrap();
        let used = tempfile::tempdir().unwrap();
        fs::create_folders(&used.path().join("raft/log")).unwrap();
        for (data, expected) in [(new, None), (used, Some(true))] {
            let folder = Folder::of(data.path());
            folder.secure().unwrap();
            assert_eq!(folder.dual_mode().unwrap(), expected);
        }
    }

    #[test]
    fn a_crash_at_any_file_operation_leaves_an_open_node_that_can_be_secured_with_dual_mode() {
        let data = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(data.path()).unwrap();
        fs::create_folders(&data.path().join("raft/log")).unwrap();
        let folder = Folder::of(data.path());
        let authority = Authority::generate().unwrap();
        let is_used = disk.position();
        folder.secure().unwrap();
        folder.store(&authority).unwrap();
        let has_authority = disk.position();
        let token = folder
            .new_token(&authority, Duration::from_secs(600))
            .unwrap();
        let has_token = disk.position();
        let mut replay = disk.replay();
        let mut states = BTreeMap::new();
        for position in 0..=replay.len() {
            replay.advance(position);
            for variant in Variant::all(position as u64) {
                let state = replay.state(variant);
                states.insert(state.digest(), (state, position));
            }
        }
        for (state, position) in states.into_values() {
            let crashed = tempfile::tempdir().unwrap();
            let what = replay.describe(position);
            state.write_to(crashed.path()).unwrap();
            let _unsynced = TestDisk::install(crashed.path()).unwrap();
            let folder = Folder::of(crashed.path());
            folder
                .secure()
                .unwrap_or_else(|error| panic!("{what}: {error}"));
            assert!(
                folder.dual_mode().unwrap() == Some(true) || position < is_used,
                "{what}"
            );
            let found = folder
                .authority()
                .unwrap_or_else(|error| panic!("{what}: {error}"));
            assert!(found.is_some() || position < has_authority, "{what}");
            assert!(
                folder.redeem(&token.secret).unwrap() || position < has_token,
                "{what}"
            );
        }
    }

    #[test]
    fn a_crash_while_the_authority_is_replaced_leaves_the_old_or_the_new_one() {
        let data = tempfile::tempdir().unwrap();
        let disk = TestDisk::install(data.path()).unwrap();
        let folder = Folder::of(data.path());
        let old = Authority::generate().unwrap();
        let new = Authority::generate().unwrap();
        folder.secure().unwrap();
        folder.store(&old).unwrap();
        let has_old = disk.position();
        folder.store(&new).unwrap();
        let mut replay = disk.replay();
        for position in has_old..=replay.len() {
            replay.advance(position);
            for variant in Variant::all(position as u64) {
                let crashed = tempfile::tempdir().unwrap();
                replay.state(variant).write_to(crashed.path()).unwrap();
                let found = Folder::of(crashed.path()).authority().unwrap().unwrap();
                assert!(
                    [old.own(), new.own()].contains(&found.own()),
                    "{}",
                    replay.describe(position)
                );
            }
        }
    }

    #[test]
    fn a_start_without_peers_forgets_that_the_node_was_open() {
        let data = tempfile::tempdir().unwrap();
        fs::create_folders(&data.path().join("raft/log")).unwrap();
        fs::write_durably(&data.path().join(WAS_OPEN), b"").unwrap();
        let folder = Folder::of(data.path());
        folder.secure_alone().unwrap();
        folder.secure().unwrap();
        assert_eq!(folder.dual_mode().unwrap(), None);
    }
}
