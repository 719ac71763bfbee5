//! The ids of rows that have none of their own. They follow from the content of the file and the
//! line, so a load can be repeated, or go on after any failure, and no row is stored twice.
//!
//! Later releases must give the same ids.

use serde::{Deserialize, Serialize};
use tandem_common::{budget, hash};

/// The constants of FNV-1a with 128 bits. Its state is one number, which the console can keep
/// between the chunks of a file.
const OFFSET_BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;
const CREATE: &str = r#"{"create":{"#;
/// How the lines of a bulk request begin that may lack an id.
const ADDING_ACTIONS: [&str; 2] = [CREATE, r#"{"index":{"#];

/// A hash of the bytes of a file. It is kept as bytes, since JavaScript would round a number.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Fingerprint([u8; 16]);

impl Default for Fingerprint {
    fn default() -> Self {
        Self(OFFSET_BASIS.to_le_bytes())
    }
}

impl Fingerprint {
    pub(crate) fn add(&mut self, bytes: &[u8]) {
        budget::spend(bytes.len() / 64);
        let mut state = u128::from_le_bytes(self.0);
        for byte in bytes {
            state = (state ^ u128::from(*byte)).wrapping_mul(PRIME);
        }
        self.0 = state.to_le_bytes();
    }

    /// Returns the name of one part of the file, such as a sheet.
    pub(crate) fn of_part(mut self, part: &str) -> String {
        self.add(part.as_bytes());
        format!("{:016x}", hash::murmur3(&self.0))
    }
}

/// Counts the rows of a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RowIds {
    fingerprint: String,
    /// The line of the last row, and how many rows have begun in it before.
    line: u64,
    earlier: u64,
}

impl RowIds {
    pub(crate) fn new(fingerprint: String) -> Self {
        Self {
            fingerprint,
            line: 0,
            earlier: 0,
        }
    }

    /// Returns the id of the next row. Refused rows count too, so that an answer which lets them in
    /// changes no other id.
    pub(crate) fn advance(&mut self, line: u64) -> String {
        self.earlier = if line == self.line {
            self.earlier.saturating_add(1)
        } else {
            0
        };
        self.line = line;
        if self.earlier == 0 {
            format!("{}-{line}", self.fingerprint)
        } else {
            format!("{}-{line}-{}", self.fingerprint, self.earlier)
        }
    }
}

/// Puts an id into the lines of a bulk request that have none. Returns `false` if they add no
/// document.
///
/// The action becomes `create`, so that it never overwrites the row of an earlier load.
pub(crate) fn insert(bulk: &mut String, id: &str) -> bool {
    let Some(action) = ADDING_ACTIONS
        .into_iter()
        .find(|action| bulk.starts_with(action))
    else {
        return false;
    };
    let comma = if bulk[action.len()..].starts_with('}') {
        ""
    } else {
        ","
    };
    bulk.replace_range(..action.len(), &format!(r#"{CREATE}"_id":"{id}"{comma}"#));
    true
}

/// Takes out the id that [`insert`] has put in.
pub(crate) fn remove(bulk: &mut String, id: &str) {
    if let Some(rest) = bulk.strip_prefix(&format!(r#"{CREATE}"_id":"{id}""#)) {
        *bulk = format!("{CREATE}{}", rest.trim_start_matches(','));
    }
}
