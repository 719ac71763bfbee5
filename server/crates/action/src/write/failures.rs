//! Bounds the memory that the failed items of a write request take until it is answered.
//!
//! A request that has begun to write cannot be stopped, and each of its items may fail with a text
//! that it did not bring: a name from the URL, the message of a processor, what a script has
//! thrown.

use crate::Services;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::Error;
use tandem_common::escape::cut;

/// The failures may take this part of a request's memory. Rendering copies them several times.
const PART_OF_REQUEST: u64 = 16;
/// What remains of a reason or a name beyond that. No valid name or id is longer.
const SHORT_BYTES: usize = 512;

/// The room for the failures of one request. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct FailureLimit {
    bytes_max: u64,
    used: Arc<AtomicU64>,
}

impl FailureLimit {
    pub(crate) fn new(services: &Services) -> Self {
        Self::share(services, 1)
    }

    /// Returns the room for one of this many equal parts of a request.
    pub(crate) fn share(services: &Services, parts: u32) -> Self {
        Self {
            bytes_max: services.background_limits().request / PART_OF_REQUEST / u64::from(parts),
            used: Arc::default(),
        }
    }

    /// Counts a failure with the names of its item. Beyond the limit, long ones are cut.
    pub(crate) fn admit(&self, index: &mut String, id: &mut Option<String>, error: &mut Error) {
        self.admit_error(error);
        if !self.has_room_for(index.len() + id.as_ref().map_or(0, String::len)) {
            std::iter::once(index)
                .chain(id)
                .for_each(|name| *name = cut(std::mem::take(name), SHORT_BYTES));
        }
    }

    /// Counts an error. Beyond the limit, a long one keeps only its type, its status and the start
    /// of its reason.
    pub(crate) fn admit_error(&self, error: &mut Error) {
        // Callers tell conflicts from other failures, and a conflict quotes only valid names.
        if matches!(error, Error::VersionConflict { .. }) {
            return;
        }
        let bytes = text_bytes(error);
        if !self.has_room_for(bytes) && bytes > SHORT_BYTES {
            *error = Error::named(
                error.type_name(),
                error.status(),
                cut(error.to_string(), SHORT_BYTES),
            );
        }
    }

    fn has_room_for(&self, bytes: usize) -> bool {
        self.used.fetch_add(bytes as u64, Ordering::Relaxed) + bytes as u64 <= self.bytes_max
    }
}

/// Returns the length of the reasons and details of an error and its causes.
fn text_bytes(error: &Error) -> usize {
    let own = |error: &Error| {
        error.to_string().len()
            + error
                .details()
                .iter()
                .filter_map(|(_, value)| value.as_str())
                .map(str::len)
                .sum::<usize>()
    };
    std::iter::successors(Some(error), |error| error.cause())
        .map(own)
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_whole_up_to_the_limit_and_cut_beyond_it() {
        let limit = FailureLimit {
            bytes_max: 10_000,
            used: Arc::default(),
        };
        let name = "é".repeat(1_000);
        let admitted = |mut error: Error| {
            let mut index = name.clone();
            let mut id = Some("1".to_owned());
            limit.admit(&mut index, &mut id, &mut error);
            (index, id, error)
        };
        let missing = Error::IndexNotFound {
            index: name.clone(),
        };
        assert_eq!(
            admitted(missing.clone()),
            (name.clone(), Some("1".to_owned()), missing.clone())
        );

        let (index, id, error) = admitted(missing);
        assert_eq!(
            (index, id.as_deref()),
            (format!("{}...", "é".repeat(256)), Some("1"))
        );
        assert_eq!(
            (error.type_name(), error.status()),
            ("index_not_found_exception", 404)
        );
        assert_eq!(
            error.to_string(),
            format!("no such index [{}...", "é".repeat(248))
        );

        let short = Error::IndexNotFound {
            index: "i".to_owned(),
        };
        assert_eq!(admitted(short.clone()).2, short);
    }
}
