//! Prints a 32-bit float as the JSON libraries of clients do.
//!
//! They agree on the digits: the fewest that read back as the same number, and of those the
//! nearest. They differ in where they begin to use an exponent. Stored sources depend on the
//! output, so that of a style must never change.

use smallvec::SmallVec;
use std::iter::repeat_n;
use std::ops::Range;

/// How many elements vote on the precision of a vector.
const VOTES: usize = 8;

/// The numbers are stored.
#[derive(Clone, Copy, Debug)]
pub(super) enum Notation {
    /// `1.0`, `0.0001`, `1e-05`, `1e+16`
    Python = 0,
    /// `1`, `0.000001`, `1e-7`, `1e+21`. Go has it too.
    JavaScript = 1,
    /// `1.0`, `0.001`, `1.0E-4`, `1.0E7`
    Java = 2,
    /// `1.0`, `0.00001`, `1e-6`, `1e+16`
    Rust = 3,
}

const NOTATIONS: [Notation; 4] = [
    Notation::Python,
    Notation::JavaScript,
    Notation::Java,
    Notation::Rust,
];

impl Notation {
    /// The powers of ten that are written without an exponent.
    fn plain_exponents(self) -> Range<i32> {
        match self {
            Notation::Python => -4..16,
            Notation::JavaScript => -6..21,
            Notation::Java => -3..7,
            Notation::Rust => -5..16,
        }
    }

    /// Appends an unsigned decimal number that is given in any notation.
    fn rewrite(self, number: &str, text: &mut Vec<u8>) {
        let (mantissa, exponent) = number.split_once('e').unwrap_or((number, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let padded: SmallVec<[u8; 32]> = whole.bytes().chain(fraction.bytes()).collect();
        let is_significant = |digit: &u8| *digit != b'0';
        let Some((first, last)) = padded
            .iter()
            .position(is_significant)
            .zip(padded.iter().rposition(is_significant))
        else {
            return self.print_plain(b"0", 0, text);
        };
        let exponent = exponent.parse::<i32>().unwrap_or(0) + whole.len() as i32 - 1 - first as i32;
        if self.plain_exponents().contains(&exponent) {
            self.print_plain(&padded[first..=last], exponent, text);
        } else {
            self.print_scientific(&padded[first..=last], exponent, text);
        }
    }

    fn print_plain(self, digits: &[u8], exponent: i32, text: &mut Vec<u8>) {
        let places = exponent.unsigned_abs() as usize;
        if exponent < 0 {
            text.extend_from_slice(b"0.");
            text.extend(repeat_n(b'0', places - 1));
            text.extend_from_slice(digits);
            return;
        }
        let (whole, fraction) = digits.split_at(digits.len().min(places + 1));
        text.extend_from_slice(whole);
        text.extend(repeat_n(b'0', places + 1 - whole.len()));
        print_fraction(
            fraction,
            if matches!(self, Notation::JavaScript) {
                ""
            } else {
                ".0"
            },
            text,
        );
    }

    fn print_scientific(self, digits: &[u8], exponent: i32, text: &mut Vec<u8>) {
        text.push(digits[0]);
        print_fraction(
            &digits[1..],
            if matches!(self, Notation::Java) {
                ".0"
            } else {
                ""
            },
            text,
        );
        let suffix = match self {
            Notation::Python => format!("e{exponent:+03}"),
            Notation::JavaScript | Notation::Rust => format!("e{exponent:+}"),
            Notation::Java => format!("E{exponent}"),
        };
        text.extend_from_slice(suffix.as_bytes());
    }
}

fn print_fraction(digits: &[u8], if_empty: &str, text: &mut Vec<u8>) {
    text.extend_from_slice(if digits.is_empty() { if_empty } else { "." }.as_bytes());
    text.extend_from_slice(digits);
}

/// Whether all notations agree on a float, as they do on most elements of an embedding.
fn is_ordinary(float: f32) -> bool {
    (0.001..1e6).contains(&float.abs()) && float as i32 as f32 != float
}

/// How the elements of one vector are printed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Style {
    pub(super) notation: Notation,
    /// Whether the client converted them to 64 bits first, which turns `0.1` into
    /// `0.10000000149011612`.
    pub(super) is_widened: bool,
}

impl Style {
    pub(super) fn code(self) -> u8 {
        self.notation as u8 * 2 + u8::from(self.is_widened)
    }

    pub(super) fn from_code(code: u8) -> Option<Self> {
        Some(Style {
            notation: *NOTATIONS.get(usize::from(code / 2))?,
            is_widened: code % 2 == 1,
        })
    }

    /// Guesses the style in which `floats` were printed as `numbers`. A wrong guess only costs
    /// space.
    pub(super) fn guess(floats: &[f32], numbers: &[&str]) -> Self {
        let mut printed = Vec::new();
        let mut fits = |style: Style, (float, number): (&f32, &&str)| {
            printed.clear();
            style.print(*float, &mut printed);
            printed == number.as_bytes()
        };
        let elements = || floats.iter().zip(numbers);
        let votes = elements().filter_map(|element| {
            let [narrow, wide] = [false, true].map(|is_widened| {
                NOTATIONS.into_iter().any(|notation| {
                    fits(
                        Style {
                            notation,
                            is_widened,
                        },
                        element,
                    )
                })
            });
            (!narrow || !wide).then_some(i32::from(wide) - i32::from(narrow))
        });
        let is_widened = votes.take(VOTES).sum::<i32>() > 0;
        let best = NOTATIONS.into_iter().max_by_key(|&notation| {
            elements()
                .filter(|element| {
                    !is_ordinary(*element.0)
                        && fits(
                            Style {
                                notation,
                                is_widened,
                            },
                            *element,
                        )
                })
                .count()
        });
        Style {
            notation: best.unwrap_or(Notation::Python),
            is_widened,
        }
    }

    pub(super) fn print(self, float: f32, text: &mut Vec<u8>) {
        let mut buffer = zmij::Buffer::new();
        let shortest = if self.is_widened {
            buffer.format(f64::from(float))
        } else {
            buffer.format(float)
        };
        if is_ordinary(float) {
            text.extend_from_slice(shortest.as_bytes());
            return;
        }
        if float.is_sign_negative() {
            text.push(b'-');
        }
        self.notation
            .rewrite(shortest.trim_start_matches('-'), text);
    }
}
