//! `add_regex_start_end_anchors` of Wikimedia's plugin, which every index of CirrusSearch names:
//! marks both ends of a text.

use super::{CharFilter, Corrections, Filtered};
use crate::chain::utf16_length;

#[derive(Debug)]
pub(super) struct Anchors;

impl CharFilter for Anchors {
    fn apply(&self, text: &str) -> Filtered {
        let mut corrections = Corrections::default();
        corrections.add(1, -1);
        corrections.add(utf16_length(text) + 2, -2);
        Filtered {
            text: format!("\u{FDD0}{text}\u{FDD1}"),
            corrections,
        }
    }

    fn growth(&self) -> f64 {
        7.0
    }
}
