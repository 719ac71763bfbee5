//! Ends an accepted connection once its port no longer trusts the CA of the client's certificate.
//! The CA's key may have been stolen.

use super::Chain;
use super::port::Loaded;
use std::sync::Arc;

/// The certificate of a client, and the certificates of the port that it was last compared with.
pub(crate) struct Admission {
    chain: Chain,
    loaded: Arc<Loaded>,
    is_withdrawn: bool,
}

impl Admission {
    /// `loaded` is what the port had at the handshake.
    pub(crate) fn new(chain: Chain, loaded: Arc<Loaded>) -> Self {
        Self {
            chain,
            loaded,
            is_withdrawn: false,
        }
    }

    /// Whether a reload has removed the CA that had issued the certificate. It costs one atomic
    /// read unless there was a reload.
    pub(crate) fn is_withdrawn(&mut self) -> bool {
        while let Some(next) = self.loaded.successor.get().cloned() {
            // The CAs of other clusters are not among those of the port. Each of their calls is
            // checked instead.
            let is_issued_by = |loaded: &Loaded| self.chain.check_issuer(&loaded.trusted).is_ok();
            self.is_withdrawn |= self.loaded.trusted != next.trusted
                && is_issued_by(&self.loaded)
                && !is_issued_by(&next);
            self.loaded = next;
        }
        self.is_withdrawn
    }
}
