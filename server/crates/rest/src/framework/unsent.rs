//! Counts the large responses that clients have not read yet. A response takes memory until its last byte is sent.

use bytes::Bytes;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::{Result, budget};

/// Smaller responses fit into the buffer of a socket, even if its client takes nothing.
const COUNTED_FROM_BYTES: usize = 16 << 10;

static UNSENT_BYTES: AtomicU64 = AtomicU64::new(0);

struct Unsent(Vec<u8>);

impl AsRef<[u8]> for Unsent {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Unsent {
    fn drop(&mut self) {
        UNSENT_BYTES.fetch_sub(self.0.len() as u64, Ordering::Relaxed);
    }
}

/// Checks that there is room for a response of `bytes`. One response alone always has room.
///
/// # Errors
/// `circuit_breaking_exception`
pub(crate) fn check(bytes: usize) -> Result<()> {
    let others = UNSENT_BYTES.load(Ordering::Relaxed);
    if bytes < COUNTED_FROM_BYTES || others == 0 {
        return Ok(());
    }
    budget::limits().map_or(Ok(()), |limits| limits.check_unsent(others + bytes as u64))
}

/// Returns a body that counts until the connection has dropped it.
pub(crate) fn counted(mut body: Vec<u8>) -> Bytes {
    if body.len() < COUNTED_FROM_BYTES {
        return body.into();
    }
    body.shrink_to_fit();
    UNSENT_BYTES.fetch_add(body.len() as u64, Ordering::Relaxed);
    Bytes::from_owner(Unsent(body))
}
