//! Floating-point numbers whose bits are the same on every architecture.

/// Replaces every NaN with the positive one, as Java's `doubleToLongBits` does. Call it before a
/// computed number is hashed or put in a total order: arithmetic gives NaN a sign on x86, where it
/// would sort first, and none on ARM, where it sorts last.
#[inline]
pub fn canonical(number: f64) -> f64 {
    if number.is_nan() { f64::NAN } else { number }
}
