//! HTTP basic authentication: checks credentials against the internal users or LDAP, and caches the
//! result.
//!
//! The cache is keyed by a keyed hash of the credentials and the address. Without the address,
//! anybody could try passwords against the cache at full speed, past the throttle.

use super::config::{Backend, Method};
use super::ldap::Verdict;
use super::throttle::{Throttle, Turn};
use super::{Authenticator, Compiled, ENTRIES_MAX, Rejection, credentials, passwords};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use lru::LruCache;
use parking_lot::Mutex;
use ring::hmac;
use std::net::IpAddr;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::rng;
use tandem_common::security::{Account, INTERNAL_ATTRIBUTES, User};
use tandem_common::settings::catalogue::SIGN_IN_BACKOFF_MAX;
use tandem_common::{Action, Context, Settings, Tasks, log};
use tandem_state::command::Command;
use tandem_state::command::security::SecurityCommand;
use tandem_state::security::{InternalUser, SecurityDocument};
use tandem_state::standby::OWN_ADMINISTRATOR;

/// Longer credentials are rejected without a check.
const CREDENTIALS_BYTES_MAX: usize = 2_048;

/// The credentials of HTTP basic authentication.
pub(super) struct Basic {
    pub(super) name: String,
    password: String,
}

impl Basic {
    /// Parses an `Authorization` header.
    pub(super) fn parse(header: &str) -> Option<Self> {
        let encoded = credentials(header, "Basic")
            .filter(|encoded| encoded.len() <= CREDENTIALS_BYTES_MAX)?;
        let bytes = STANDARD
            .decode(encoded)
            .or_else(|_| STANDARD_NO_PAD.decode(encoded))
            .ok()?;
        // Some clients, Python's among them, encode in Latin-1.
        let text = String::from_utf8(bytes)
            .unwrap_or_else(|error| error.as_bytes().iter().copied().map(char::from).collect());
        let (name, password) = text.split_once(':')?;
        (!name.is_empty()).then(|| Self {
            name: name.to_owned(),
            password: password.to_owned(),
        })
    }
}

/// Why a password signs nobody in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Miss {
    /// The user is unknown, or has another password.
    Wrong,
    /// A directory is down, and no other domain knows the user. It is no guess, so it does not
    /// count towards a block.
    Unchecked,
}

type Key = [u8; 32];

/// The cache of checked passwords, and the throttle in front of the checks.
pub(super) struct Passwords {
    secret: hmac::Key,
    proofs: Mutex<LruCache<Key, Arc<Proof>>>,
    throttle: Throttle,
}

/// The outcome of a successful check.
struct Proof {
    name: String,
    /// The position of the domain in the configuration.
    domain: usize,
    /// The id of that configuration.
    config: u64,
    checked: Instant,
    source: Source,
}

enum Source {
    /// Valid while the user has one of these hashes. Everything else is read from the current
    /// document, so changes need no cache flush.
    Internal(Vec<String>),
    Directory(User),
}

impl Passwords {
    pub(super) fn new(settings: &Settings) -> Self {
        let mut secret = [0; 32];
        rng::fill(&mut secret);
        Self {
            secret: hmac::Key::new(hmac::HMAC_SHA256, &secret),
            proofs: Mutex::new(LruCache::sparse(ENTRIES_MAX)),
            throttle: Throttle::new(SIGN_IN_BACKOFF_MAX.get(settings).unwrap_or_default()),
        }
    }

    pub(super) fn flush(&self, name: Option<&str>) {
        let mut proofs = self.proofs.lock();
        let is_meant = |proof: &Proof| {
            name.is_none_or(|name| {
                proof.name == name
                    || matches!(&proof.source, Source::Directory(user) if user.name == name)
            })
        };
        let keys: Vec<Key> = proofs
            .iter()
            .filter(|(_, proof)| is_meant(proof))
            .map(|(key, _)| *key)
            .collect();
        for key in keys {
            proofs.pop(&key);
        }
    }

    fn key(&self, basic: &Basic, address: Option<IpAddr>) -> Key {
        let mut context = hmac::Context::with_key(&self.secret);
        context.update(&match address {
            Some(IpAddr::V4(address)) => address.to_ipv6_mapped().octets(),
            Some(IpAddr::V6(address)) => address.octets(),
            None => [0xff; 16],
        });
        for part in [basic.name.as_str(), ":", basic.password.as_str()] {
            context.update(part.as_bytes());
        }
        let mut key = [0; 32];
        key.copy_from_slice(context.sign().as_ref());
        key
    }
}

impl Proof {
    fn user(&self, document: &SecurityDocument) -> Option<User> {
        match &self.source {
            Source::Internal(hashes) => {
                let user = document
                    .users
                    .get(&self.name)
                    .filter(|user| hashes.contains(&user.hash) && !user.is_disabled());
                user.map(|user| internal_user(&self.name, user))
            }
            Source::Directory(user) => Some(user.clone()),
        }
    }
}

impl Authenticator {
    /// Tries the password in every domain that takes passwords. Returns the user and the position
    /// of the domain.
    pub(super) async fn check_password(
        &self,
        cluster: &ClusterService,
        tasks: &Tasks,
        compiled: &Compiled,
        basic: &Basic,
        address: Option<IpAddr>,
    ) -> Result<Result<(User, usize), Miss>, Rejection> {
        // LDAP treats an empty password as an anonymous bind, which succeeds.
        if basic.password.is_empty() {
            return Ok(Err(Miss::Wrong));
        }
        let here = self.passwords.key(basic, address);
        if let Some((user, proof)) = self.remembered(compiled, &here) {
            return Ok(Ok((user, proof.domain)));
        }
        let throttle = &self.passwords.throttle;
        let Some(turn) = throttle.turn(address, &basic.name).await else {
            throttle.refuse().await;
            return Err(Rejection::Busy);
        };
        let anywhere = self.passwords.key(basic, None);
        let proof = match self.remembered(compiled, &anywhere) {
            Some((_, proof)) => Ok(proof),
            None => Box::pin(self.try_domains(cluster, tasks, compiled, basic, &turn))
                .await?
                .map(Arc::new),
        };
        let proof = match proof {
            Ok(proof) => proof,
            // The pause is the same for both, so that it does not tell which names are those of
            // internal users.
            Err(miss) => {
                throttle.fail(turn, tasks).await;
                return Ok(Err(miss));
            }
        };
        let mut proofs = self.passwords.proofs.lock();
        for key in [here, anywhere] {
            proofs.put(key, Arc::clone(&proof));
        }
        Ok(proof
            .user(&compiled.document)
            .map(|user| (user, proof.domain))
            .ok_or(Miss::Wrong))
    }

    /// Checks the password of an internal user who is already signed in, under the same throttle.
    /// Returns `None` if too many checks are waiting.
    pub async fn confirm_password(
        &self,
        tasks: &Tasks,
        user: &User,
        password: String,
        hash: String,
    ) -> Option<bool> {
        let throttle = &self.passwords.throttle;
        let turn = throttle.turn(user.address, &user.name).await?;
        let is_right = throttle
            .hash(&turn, move || passwords::verify(&password, &hash))
            .await?;
        if !is_right {
            throttle.fail(turn, tasks).await;
        }
        Some(is_right)
    }

    fn remembered(&self, compiled: &Compiled, key: &Key) -> Option<(User, Arc<Proof>)> {
        let proof = Arc::clone(self.passwords.proofs.lock().get(key)?);
        if proof.config != compiled.config.id
            || clock::now().saturating_duration_since(proof.checked) >= self.cache_time
        {
            return None;
        }
        Some((proof.user(&compiled.document)?, proof))
    }

    async fn try_domains(
        &self,
        cluster: &ClusterService,
        tasks: &Tasks,
        compiled: &Compiled,
        basic: &Basic,
        turn: &Turn,
    ) -> Result<Result<Proof, Miss>, Rejection> {
        let mut is_known = false;
        let mut is_down = false;
        for (position, domain) in compiled.config.domains.iter().enumerate() {
            let Method::Basic(backend) = &domain.method else {
                continue;
            };
            let source = match backend {
                Backend::OwnAdministrator if basic.name != OWN_ADMINISTRATOR => None,
                Backend::Internal | Backend::OwnAdministrator => {
                    is_known |= compiled.document.users.contains_key(&basic.name);
                    let hashes = self.matching_hashes(compiled, basic, turn).await?;
                    if let [old, new] = hashes.as_slice() {
                        rehash(
                            cluster,
                            tasks,
                            SecurityCommand::Rehash {
                                user: basic.name.clone(),
                                old: old.clone(),
                                new: new.clone(),
                            },
                        );
                    }
                    (!hashes.is_empty()).then_some(Source::Internal(hashes))
                }
                Backend::Ldap(directory) => {
                    let verdict = directory.sign_in(&basic.name, &basic.password).await;
                    is_known |= matches!(verdict, Verdict::WrongPassword);
                    is_down |= matches!(verdict, Verdict::Unavailable);
                    if let Verdict::Accepted(user) = verdict {
                        Some(Source::Directory(user))
                    } else {
                        None
                    }
                }
            };
            if let Some(source) = source {
                let name = basic.name.clone();
                return Ok(Ok(Proof {
                    name,
                    domain: position,
                    config: compiled.config.id,
                    checked: clock::now(),
                    source,
                }));
            }
        }
        Ok(Err(if is_down && !is_known {
            Miss::Unchecked
        } else {
            Miss::Wrong
        }))
    }

    /// Returns the user's hash, and a new hash if it needs rehashing. Returns an empty list if the
    /// password is wrong.
    async fn matching_hashes(
        &self,
        compiled: &Compiled,
        basic: &Basic,
        turn: &Turn,
    ) -> Result<Vec<String>, Rejection> {
        let hash = compiled
            .document
            .users
            .get(&basic.name)
            .filter(|user| !user.is_disabled())
            .map(|user| user.hash.clone());
        let password = basic.password.clone();
        let decoys = compiled.decoys.clone();
        let work = move || {
            let is_right = passwords::verify_at_constant_cost(&password, hash.as_deref(), &decoys);
            if !is_right {
                return Vec::new();
            }
            let Some(hash) = hash else { return Vec::new() };
            let new = if passwords::needs_rehash(&password, &hash) {
                passwords::rehash(&password, &hash).ok()
            } else {
                None
            };
            std::iter::once(hash).chain(new).collect::<Vec<String>>()
        };
        self.passwords
            .throttle
            .hash(turn, work)
            .await
            .ok_or(Rejection::Busy)
    }
}

fn rehash(cluster: &ClusterService, tasks: &Tasks, command: SecurityCommand) {
    let cluster = cluster.clone();
    tasks.spawn("rehash-password", async move {
        let context = Context::background(Action("internal:security/rehash"));
        if let Err(error) = cluster
            .submit(&context, Command::Security(Box::new(command)))
            .await
        {
            log::debug!(%error, "a bcrypt hash was not replaced; a later sign-in tries again");
        }
    });
}

/// Returns the signed-in form of an internal user.
pub fn internal_user(name: &str, user: &InternalUser) -> User {
    User {
        name: name.to_owned(),
        backend_roles: user.backend_roles.iter().cloned().collect(),
        roles: user.roles.iter().cloned().collect(),
        attributes: user
            .attributes
            .iter()
            .map(|(key, value)| (format!("{INTERNAL_ATTRIBUTES}{key}"), value.clone()))
            .collect(),
        account: Some(Box::new(Account {
            cluster: String::new(),
            backend_roles: user.backend_roles.iter().cloned().collect(),
        })),
        ..User::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_may_hold_colons_and_come_in_either_encoding() {
        let parse = |bytes: &[u8]| {
            Basic::parse(&format!("basic  {}", STANDARD.encode(bytes)))
                .map(|basic| (basic.name, basic.password))
        };
        assert_eq!(parse(b"a:b:c"), Some(("a".into(), "b:c".into())));
        assert_eq!(parse("a:ü".as_bytes()), parse(b"a:\xfc"));
        assert_eq!((parse(b"nothing"), parse(b":b")), (None, None));
        assert!(
            ["Basic", "Basic !", "Bearer YTpi", ""]
                .iter()
                .all(|header| Basic::parse(header).is_none())
        );
    }
}
