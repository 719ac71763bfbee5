//! The 14 fonts that every reader of PDF has, so that a file need not give their widths. Without
//! them, narrow letters would hide the gap after a word, and wide ones would open gaps within it.

use std::collections::HashMap;
use std::sync::LazyLock;

const COURIER_WIDTH: f64 = 0.6;

/// The numbers of each line, by its kind and its first number.
static METRICS: LazyLock<HashMap<(&str, u32), Vec<u16>>> = LazyLock::new(|| {
    let row = |line: &'static str| {
        let mut words = line.split(' ');
        let key = (
            words.next().filter(|kind| *kind != "#")?,
            words.next()?.parse::<u32>().ok()?,
        );
        Some((
            key,
            words
                .filter_map(|word| word.parse().ok())
                .collect::<Vec<u16>>(),
        ))
    };
    include_str!("standard_fonts.txt")
        .lines()
        .filter_map(row)
        .collect()
});

#[derive(Clone, Copy)]
pub(super) enum StandardFont {
    /// Helvetica or Times, with its column in the table.
    Latin(usize),
    Courier,
    /// Symbol or ZapfDingbats, with the kind of its lines in the table.
    Signs(&'static str),
}

impl StandardFont {
    /// Also knows the names of Windows, such as `Arial,Bold`, which viewers take for these fonts.
    pub(super) fn named(name: &[u8]) -> Option<Self> {
        let name = std::str::from_utf8(name).ok()?.to_ascii_lowercase();
        let bold = usize::from(name.contains("bold"));
        let italic = usize::from(name.contains("italic"));
        Some(match name.as_str() {
            "symbol" => Self::Signs("S"),
            "zapfdingbats" => Self::Signs("Z"),
            _ if name.starts_with("helvetica") || name.starts_with("arial") => Self::Latin(bold),
            _ if name.starts_with("times") => Self::Latin(2 + bold + 2 * italic),
            _ if name.starts_with("courier") => Self::Courier,
            _ => return None,
        })
    }

    /// Returns the UTF-16 unit of a code in a font that has an encoding of its own. An ornament is
    /// a space.
    pub(super) fn own_letter(self, code: u8) -> Option<u16> {
        let Self::Signs(kind) = self else { return None };
        number(kind, code.into(), 0)
    }

    /// Returns the width of a glyph, as a part of the font size.
    pub(super) fn width(self, code: u8, letter: Option<char>) -> Option<f64> {
        let thousandths = match self {
            Self::Latin(column) => number("L", letter?.into(), column),
            Self::Courier => return Some(COURIER_WIDTH),
            Self::Signs(kind) => number(kind, code.into(), 1),
        };
        Some(f64::from(thousandths?) / 1_000.0)
    }
}

fn number(kind: &'static str, key: u32, column: usize) -> Option<u16> {
    METRICS.get(&(kind, key))?.get(column).copied()
}
