//! Gives join tokens to the initial nodes of a new cluster that know its first password, as the
//! services of a Compose file do.
//!
//! A password may be guessable, so it is proven by SPAKE2: an eavesdropper learns nothing, and an
//! impostor can test one guess per call. The token is sealed with the agreed key. Only the process
//! that made the certificate authority invites, and only until its cluster is complete.

use crate::security::{ENROLMENT_PAUSE, ENROLMENT_WAIT};
use futures::FutureExt as _;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use spake2::{Ed25519Group, Identity, Password, Spake2};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tandem_cluster::transport::{enrolment, with_port};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Backoff, Error, Result, blocking, retry};
use tandem_config::Config;
use tandem_proto::cluster as wire;
use tandem_state::ClusterState;
use tandem_tls::{Authority, Folder, JoinToken};
use tokio::sync::watch;

/// How long after its start a node invites.
const OPEN_FOR: Duration = Duration::from_secs(3_600);
/// How many calls it answers, and so how many passwords can be guessed.
const CALLS_MAX: u32 = 20;
const TOKEN_LIFETIME: Duration = Duration::from_secs(120);

/// The side of the node that begins the cluster.
pub(crate) struct Inviter {
    password: String,
    cluster_name: String,
    initial_nodes: usize,
    folder: Folder,
    authority: Authority,
    closes: Instant,
    calls: AtomicU32,
}

impl Inviter {
    pub(crate) fn new(config: &Config, password: String, authority: Authority) -> Self {
        Self {
            password,
            cluster_name: config.cluster_name(),
            initial_nodes: config.initial_cluster_manager_nodes().len(),
            folder: Folder::of(&config.data_path()),
            authority,
            closes: clock::now() + OPEN_FOR,
            calls: AtomicU32::new(0),
        }
    }

    /// Returns a token that the caller can read only if it has the same password.
    pub(crate) async fn answer(
        &self,
        request: wire::InviteRequest,
    ) -> Result<wire::InviteResponse> {
        let counted = self
            .calls
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |calls| {
                (calls < CALLS_MAX).then_some(calls + 1)
            });
        if counted.is_err() || clock::now() >= self.closes {
            return Err(closed());
        }
        let identity = Identity::new(self.cluster_name.as_bytes());
        let (exchange, spake2) =
            Spake2::<Ed25519Group>::start_b(&Password::new(&self.password), &identity, &identity);
        let key = agreed_key(exchange, &request.spake2)?;
        let folder = self.folder.clone();
        let authority = self.authority.clone();
        let mut sealed_token = blocking::run(move || folder.new_token(&authority, TOKEN_LIFETIME))
            .await?
            .text()
            .into_bytes();
        key.seal_in_place_append_tag(only_nonce(), Aad::empty(), &mut sealed_token)
            .map_err(|_| Error::internal("sealing has failed"))?;
        Ok(wire::InviteResponse {
            spake2: spake2.into(),
            sealed_token: sealed_token.into(),
        })
    }

    /// Stops inviting once all initial nodes have joined.
    pub(crate) async fn close_when_complete(&self, mut states: watch::Receiver<Arc<ClusterState>>) {
        if states
            .wait_for(|state| state.nodes.len() >= self.initial_nodes)
            .await
            .is_ok()
        {
            self.calls.store(CALLS_MAX, Ordering::Relaxed);
        }
    }
}

/// The error of a node that does not invite.
pub(crate) fn closed() -> Error {
    Error::named(
        "security_exception",
        403,
        "this node gives out no join tokens for a password",
    )
}

/// Asks all seed hosts for a join token until one gives it.
///
/// # Errors
/// None does in time, or it has another password.
pub(crate) async fn ask(config: &Config, password: &str) -> Result<JoinToken> {
    let identity = Identity::new(config.cluster_name().as_bytes());
    let deadline = clock::now() + ENROLMENT_WAIT;
    let attempts: Vec<_> = config
        .seed_hosts()
        .iter()
        .map(|host| ask_one(with_port(host), password, &identity, deadline).boxed())
        .collect();
    if attempts.is_empty() {
        return Err(Error::illegal_argument("there are no seed hosts"));
    }
    futures::future::select_ok(attempts)
        .await
        .map(|(first, _)| first)?
}

/// The outer error is that of a node that does not invite.
async fn ask_one(
    address: String,
    password: &str,
    identity: &Identity,
    deadline: Instant,
) -> Result<Result<JoinToken>> {
    let ask = || async {
        let (exchange, spake2) =
            Spake2::<Ed25519Group>::start_a(&Password::new(password), identity, identity);
        enrolment::invite(
            &address,
            wire::InviteRequest {
                spake2: spake2.into(),
            },
        )
        .await
        .map(|response| open(exchange, &response, &address))
    };
    retry(Backoff::constant(ENROLMENT_PAUSE), ask, |_| {
        clock::now() < deadline
    })
    .await
}

fn open(
    exchange: Spake2<Ed25519Group>,
    response: &wire::InviteResponse,
    address: &str,
) -> Result<JoinToken> {
    let mut sealed = response.sealed_token.to_vec();
    let opened = agreed_key(exchange, &response.spake2)?.open_in_place(
        only_nonce(),
        Aad::empty(),
        &mut sealed,
    );
    let text = opened.map_err(|_| {
        Error::illegal_argument(format!(
            "[{address}] has another first password or cluster name"
        ))
    })?;
    JoinToken::parse(&String::from_utf8_lossy(text))
}

fn agreed_key(exchange: Spake2<Ed25519Group>, theirs: &[u8]) -> Result<LessSafeKey> {
    let key = exchange
        .finish(theirs)
        .ok()
        .and_then(|key| UnboundKey::new(&CHACHA20_POLY1305, &key).ok());
    key.map(LessSafeKey::new)
        .ok_or_else(|| Error::illegal_argument("the SPAKE2 message is malformed"))
}

/// Each key seals one message.
fn only_nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}
