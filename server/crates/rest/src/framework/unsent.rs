//! Counts the large responses that clients have not read yet. A response outlives the budget of its
//! request, until its last byte is sent.

use bytes::Bytes;
use std::sync::{Arc, LazyLock};
use tandem_common::Result;
use tandem_common::budget::{self, Breaker, Reservation};
use tandem_common::settings::catalogue::TOTAL_BREAKER_LIMIT;

/// Smaller responses fit into the buffer of a socket, even if its client takes nothing.
const COUNTED_FROM_BYTES: usize = 16 << 10;

static UNSENT: LazyLock<Arc<Breaker>> = LazyLock::new(Arc::default);

struct Unsent {
    body: Vec<u8>,
    _memory: Reservation,
}

impl AsRef<[u8]> for Unsent {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}

/// Returns the limit for a response that may be refused: half of the heap's. One response alone
/// always has room.
pub(crate) fn limit() -> u64 {
    if UNSENT.used() == 0 {
        return u64::MAX;
    }
    budget::limits().map_or(u64::MAX, |limits| limits.total / 2)
}

/// Returns a body that counts until the connection has dropped it.
///
/// # Errors
/// `circuit_breaking_exception`, if the unsent responses would exceed `limit`.
pub(crate) fn counted(mut body: Vec<u8>, limit: u64) -> Result<Bytes> {
    if body.len() < COUNTED_FROM_BYTES {
        return Ok(body.into());
    }
    let memory = Reservation::new(&UNSENT);
    memory.grow(body.len() as u64, limit).map_err(|excess| {
        excess.error(
            "unsent_responses",
            "http_request",
            Some(TOTAL_BREAKER_LIMIT.key),
        )
    })?;
    body.shrink_to_fit();
    Ok(Bytes::from_owner(Unsent {
        body,
        _memory: memory,
    }))
}
