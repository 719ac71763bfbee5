//! The TLS state of a running node: its current certificates, their renewal, dual mode, and the
//! verification of node certificates.

use super::certificate::{REGISTERED_ID, to_pem};
use super::options::ClientAuth;
use super::port::{self, Loaded};
use super::{
    Authority, Chain, Description, Folder, Options, Port, RemoteCertificates, read_certificates,
};
use arc_swap::{ArcSwap, ArcSwapOption};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::NODES_DN;
use tandem_common::{Error, Result, log, outside};

/// How often certificate files are checked for changes, and generated certificates for expiry.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// How long before its expiry a certificate that is not renewed automatically causes a warning.
const WARNING_MILLIS: i64 = 30 * 24 * 3_600_000;
/// The least time between two log lines about refused nodes, which are dialled again and again.
const REFUSAL_PAUSE_MILLIS: u64 = 10_000;

/// The TLS state of one node.
#[derive(Debug)]
pub struct Tls {
    pub(crate) options: Options,
    pub(crate) transport: ArcSwap<Loaded>,
    /// `None` when REST is plain.
    pub(crate) http: Option<ArcSwap<Loaded>>,
    /// Shared with the plain connections, which close when it becomes false.
    pub(crate) dual_mode: Arc<AtomicBool>,
    authority: ArcSwapOption<Authority>,
    folder: Folder,
    /// The hashes of each port's files, taken before they were first loaded.
    first_stamps: Vec<(Port, String)>,
    /// When a refused node was last logged, in epoch milliseconds.
    refusal_logged: AtomicI64,
    transport_reloads: AtomicU64,
}

impl Tls {
    /// Loads or issues the certificates. Blocks.
    ///
    /// # Errors
    /// A file is missing or invalid, or a certificate has expired or does not match its key or the
    /// trusted authorities.
    pub fn open(options: Options, folder: Folder, authority: Option<Authority>) -> Result<Self> {
        let ports = [Port::Transport, Port::Http]
            .into_iter()
            .filter(|port| *port == Port::Transport || options.is_https);
        let first_stamps = ports
            .map(|port| (port, port::stamp(port, &options)))
            .collect();
        let load = |port| port::load(port, &options, authority.as_ref()).map(ArcSwap::from_pointee);
        let transport = load(Port::Transport)?;
        let http = options.is_https.then(|| load(Port::Http)).transpose()?;
        let dual_mode = match folder.dual_mode()? {
            // The cluster has ended dual mode. A leftover setting must not allow plain connections
            // again at each restart.
            Some(false) => false,
            remembered => options.dual_mode.or(remembered).unwrap_or(false),
        };
        let dual_mode = Arc::new(AtomicBool::new(dual_mode));
        let authority = ArcSwapOption::new(authority.map(Arc::new));
        Ok(Self {
            options,
            transport,
            http,
            dual_mode,
            authority,
            folder,
            first_stamps,
            refusal_logged: AtomicI64::new(0),
            transport_reloads: AtomicU64::new(0),
        })
    }

    /// Whether the REST port uses TLS.
    pub fn is_https(&self) -> bool {
        self.http.is_some()
    }

    /// The authority of the cluster, unless the node's certificates come from files.
    pub fn authority(&self) -> Option<Arc<Authority>> {
        self.authority.load_full()
    }

    /// Stores the authority of a step of a rotation, and reloads both ports. Blocks.
    ///
    /// It does nothing unless the present authority shares a certificate with it, so files that an
    /// operator has put in place since stay.
    ///
    /// # Errors
    /// The data directory cannot be written, or as [`Self::reload`]. The call can be repeated.
    pub fn rotate_authority(&self, next: Authority) -> Result<()> {
        let Some(present) = self.authority() else {
            return Ok(());
        };
        let trusted = present.trusted_fingerprints();
        if !next
            .trusted_fingerprints()
            .iter()
            .any(|fingerprint| trusted.contains(fingerprint))
        {
            return Ok(());
        }
        if present.fingerprint() != next.fingerprint() {
            self.folder.add_former_authority(present.fingerprint())?;
        }
        self.folder.store(&next)?;
        self.authority.store(Some(Arc::new(next)));
        if self.is_https() {
            self.reload(Port::Http)?;
        }
        // Last, because the rotation takes the certificates of this port as proof of the whole
        // step.
        self.reload(Port::Transport)
    }

    /// Describes the CAs whose client certificates the REST port accepts.
    pub fn client_cas(&self) -> Vec<Description> {
        if matches!(self.options.client_auth, ClientAuth::None) {
            return Vec::new();
        }
        let Some(loaded) = self.slot(Port::Http).map(|slot| slot.load_full()) else {
            return Vec::new();
        };
        loaded
            .trusted
            .iter()
            .filter_map(|certificate| Description::of(certificate).ok())
            .collect()
    }

    /// Whether the REST port refuses clients without a certificate.
    pub fn requires_client_certificates(&self) -> bool {
        matches!(self.options.client_auth, ClientAuth::Require)
    }

    /// The certificate of the authority that REST clients trust, in PEM, if the node issues the
    /// certificate of that port itself.
    pub fn authority_for_clients(&self) -> Option<String> {
        if !self.is_https() || self.options.http_files.is_some() {
            return None;
        }
        Some(self.authority()?.own().certificate.clone())
    }

    /// Consumes a join token, and returns the authority if the token was valid. Blocks.
    ///
    /// # Errors
    /// The data directory cannot be read.
    pub fn redeem(&self, secret: &str) -> Result<Option<Arc<Authority>>> {
        Ok(if self.folder.redeem(secret)? {
            self.authority()
        } else {
            None
        })
    }

    /// Whether the transport port also accepts and opens connections without TLS.
    pub fn is_dual_mode(&self) -> bool {
        self.dual_mode.load(Ordering::Relaxed)
    }

    /// Turns dual mode on until the node stops or [`Self::end_dual_mode`] is called.
    pub fn begin_dual_mode(&self) {
        self.dual_mode.store(true, Ordering::Relaxed);
    }

    /// Ends dual mode and closes every plain connection. The mode stays off after a restart.
    /// Blocks.
    ///
    /// # Errors
    /// The data directory cannot be written. The mode has ended regardless.
    pub fn end_dual_mode(&self) -> Result<()> {
        self.dual_mode.store(false, Ordering::Relaxed);
        self.folder.remember_dual_mode("false")
    }

    fn slot(&self, port: Port) -> Option<&ArcSwap<Loaded>> {
        match port {
            Port::Http => self.http.as_ref(),
            Port::Transport => Some(&self.transport),
        }
    }

    fn is_generated(&self, port: Port) -> bool {
        self.options.files_of(port).0.is_none()
    }

    /// Reads the files of `port` again, or issues a new certificate for it. Blocks.
    ///
    /// # Errors
    /// As [`Self::open`]; the old certificates stay in use.
    pub fn reload(&self, port: Port) -> Result<()> {
        let slot = self
            .slot(port)
            .ok_or_else(|| Error::illegal_argument("SSL for HTTP is disabled"))?;
        // If another reload ends meanwhile, it may have had a newer authority, so this one starts
        // again.
        let loaded = loop {
            let before = slot.load_full();
            let loaded = Arc::new(port::load(
                port,
                &self.options,
                self.authority().as_deref(),
            )?);
            if Arc::ptr_eq(
                &slot.compare_and_swap(&before, Arc::clone(&loaded)),
                &before,
            ) {
                before.successor.get_or_init(|| Arc::clone(&loaded));
                break loaded;
            }
        };
        if port == Port::Transport {
            self.transport_reloads.fetch_add(1, Ordering::Release);
        }
        let until = tandem_common::units::iso_time(loaded.leaf.not_after_millis);
        log::info!(
            port = port.as_str(),
            subject = loaded.leaf.subject_dn,
            until,
            "a new certificate is in use"
        );
        Ok(())
    }

    /// How often the certificates of the transport port have changed. A caller then opens new
    /// connections, because its peers close the old ones once they no longer trust their CA.
    pub fn transport_reloads(&self) -> u64 {
        self.transport_reloads.load(Ordering::Acquire)
    }

    /// Reloads changed files, and renews a generated certificate when a third of its lifetime is
    /// left. Never ends.
    #[tandem_common::boxed]
    pub async fn maintain(self: Arc<Self>) {
        let mut stamps = self.first_stamps.clone();
        loop {
            clock::sleep(WATCH_INTERVAL).await;
            for (port, known) in &mut stamps {
                let tls = Arc::clone(&self);
                let port = *port;
                let before = known.clone();
                let target = format!("the certificates of {}", port.as_str());
                if let Ok(now) =
                    outside::read_files(&target, move || Ok(tls.reload_if_needed(port, before)))
                        .await
                {
                    *known = now;
                }
            }
        }
    }

    /// Reloads the certificate if its files changed or its renewal is due, and returns the hash of
    /// the files. Invalid files are retried only when they change or become valid, so the error is
    /// logged once.
    fn reload_if_needed(&self, port: Port, before: String) -> String {
        let now = if self.options.watches_files {
            port::stamp(port, &self.options)
        } else {
            before.clone()
        };
        let left = self.slot(port).map_or(i64::MAX, |slot| {
            slot.load().leaf.not_after_millis - clock::wall_millis()
        });
        let is_due = self.is_generated(port)
            && u128::try_from(left).unwrap_or(0) < self.options.lifetime.as_millis() / 3;
        if (is_due || now != before)
            && let Err(error) = self.reload(port)
        {
            log::warn!(port = port.as_str(), %error, "the old certificate stays in use");
        }
        now
    }

    /// Describes the certificates of `port`: the node's own first, then its issuers and the trusted
    /// authorities.
    pub fn certificates(&self, port: Port) -> Vec<Description> {
        let Some(loaded) = self.slot(port).map(|slot| slot.load_full()) else {
            return Vec::new();
        };
        let trusted = loaded
            .trusted
            .iter()
            .filter(|authority| !loaded.own.cert.contains(authority));
        loaded
            .own
            .cert
            .iter()
            .chain(trusted)
            .filter_map(|certificate| Description::of(certificate).ok())
            .collect()
    }

    /// When the certificate of `port` expires, in epoch milliseconds.
    pub fn expires_millis(&self, port: Port) -> Option<i64> {
        self.slot(port)
            .map(|slot| slot.load().leaf.not_after_millis)
    }

    /// Returns a warning for each certificate that an operator must replace soon.
    pub fn expiry_warnings(&self) -> Vec<String> {
        let soon = clock::wall_millis() + WARNING_MILLIS;
        let mut warnings = Vec::new();
        for port in [Port::Http, Port::Transport] {
            let watched = self
                .certificates(port)
                .into_iter()
                .skip(usize::from(self.is_generated(port)));
            warnings.extend(
                watched
                    .filter(|one| one.not_after_millis < soon)
                    .map(|one| {
                        let until = tandem_common::units::iso_time(one.not_after_millis);
                        format!(
                            "the {} certificate [{}] is valid only until {until}",
                            port.as_str(),
                            one.name()
                        )
                    }),
            );
        }
        warnings
    }

    /// How another cluster recognizes the nodes of this one.
    pub fn own_certificates(&self) -> RemoteCertificates {
        let loaded = self.transport.load();
        let mut nodes_dn = self.options.nodes_dn.clone();
        if !loaded.leaf.is_among(&nodes_dn) {
            // The `*` of a wildcard certificate is meant literally.
            let literal = |subject: String| {
                if subject.contains('*') {
                    format!("/{}/", regex::escape(&subject))
                } else {
                    subject
                }
            };
            nodes_dn.extend(loaded.leaf.subjects().into_iter().map(literal));
        }
        RemoteCertificates {
            trusted_cas: to_pem(&loaded.trusted),
            nodes_dn,
        }
    }

    /// Checks that `chain` belongs to a node of this cluster.
    ///
    /// # Errors
    /// The reason why the chain is rejected.
    pub fn check_node(&self, chain: &Chain) -> std::result::Result<(), String> {
        let loaded = self.transport.load();
        chain.check_issuer(&loaded.trusted)?;
        let is_marked = chain
            .leaf
            .names_of(REGISTERED_ID)
            .any(|id| id == self.options.node_oid);
        let own = loaded.leaf.subjects();
        // A user who happens to be called like a node's host is no node.
        let is_alike = chain.subject_dn().is_empty() == loaded.leaf.subject_dn.is_empty();
        let theirs = chain.leaf.subjects();
        let shared = theirs
            .iter()
            .filter(|subject| own.contains(subject))
            .count();
        // Where `nodes_dn` says who is a node, one common name is not enough: another service may
        // have it too.
        let is_own = is_alike
            && shared > 0
            && (self.options.nodes_dn.is_empty()
                || (shared == theirs.len() && shared == own.len()));
        if is_marked || is_own || chain.leaf.is_among(&self.options.nodes_dn) {
            return Ok(());
        }
        let what = if chain.subject_dn().is_empty() {
            "it has no subject, and no CN=<DNS name> of it is"
        } else {
            "its subject is not"
        };
        Err(format!(
            "the certificate [{}] is not that of a node: {what} among [{NODES_DN}]",
            chain.leaf.name()
        ))
    }

    /// Logs why this node does not talk to another. Its callers see only a lost connection.
    pub(crate) fn log_refusal(&self, address: &str, reason: &str) {
        let now = clock::wall_millis();
        if now.abs_diff(self.refusal_logged.load(Ordering::Relaxed)) >= REFUSAL_PAUSE_MILLIS {
            self.refusal_logged.store(now, Ordering::Relaxed);
            log::warn!(address, reason, "the certificate of a node is refused");
        }
    }

    /// Whether `chain` belongs to a node of the cluster that `remote` describes.
    pub fn is_of_remote(&self, chain: &Chain, remote: &RemoteCertificates) -> bool {
        if !chain.leaf.is_among(&remote.nodes_dn) {
            return false;
        }
        if remote.trusted_cas.is_empty() {
            return chain.check_issuer(&self.transport.load().trusted).is_ok();
        }
        read_certificates(remote.trusted_cas.as_bytes())
            .is_ok_and(|authorities| chain.check_issuer(&authorities).is_ok())
    }
}
