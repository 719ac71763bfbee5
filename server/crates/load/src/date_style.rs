//! How dates of three numbers are written. A date says something about the order of another only if
//! both are written alike.

use serde::{Deserialize, Serialize};

const MARKS: u16 = 0b1111;
/// The bits for the marks, the length of the year, and the leading zero in the first and in the
/// second place.
const TRAITS: [u16; 4] = [MARKS, 0b11 << 4, 0b11 << 6, 0b11 << 8];

/// A bit for each way of writing that some dates show.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Style(u16);

impl Style {
    pub(crate) fn of(mark: &str, [first, second, third]: [&str; 3]) -> Self {
        let mark = ["/", "-", "."]
            .iter()
            .position(|known| mark.starts_with(known))
            .unwrap_or(3);
        let zero =
            |part: &str| u16::from(part.len() == 1) | (u16::from(part.starts_with('0')) << 1);
        Self(
            (1 << mark)
                | (1 << (4 + usize::from(third.len() == 4)))
                | (zero(first) << 6)
                | (zero(second) << 8),
        )
    }

    pub(crate) fn with(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(crate) fn marks(self) -> Self {
        Self(self.0 & MARKS)
    }

    /// Whether the other dates are written as these are, as far as these show it: `25/12/2024` says
    /// nothing about leading zeros.
    pub(crate) fn covers(self, other: Self) -> bool {
        TRAITS
            .iter()
            .all(|bits| self.0 & bits == 0 || other.0 & bits & !self.0 == 0)
    }
}
