//! Measures how long a client's writes paused.

use crate::history::Micros;
use std::ops::Range;

/// Returns the longest part of `period` without an acknowledgement. `acknowledged` is in ascending
/// order.
pub fn longest_pause(acknowledged: &[Micros], period: Range<Micros>) -> Range<Micros> {
    let mut longest = period.start..period.start;
    let mut previous = period.start;
    for time in acknowledged
        .iter()
        .copied()
        .filter(|time| period.contains(time))
        .chain([period.end])
    {
        if time - previous > longest.end - longest.start {
            longest = previous..time;
        }
        previous = time;
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_counts_wherever_it_lies_in_the_period() {
        assert_eq!(longest_pause(&[], 10..50), 10..50);
        assert_eq!(longest_pause(&[1, 40, 45], 10..50), 10..40);
        assert_eq!(longest_pause(&[11, 12, 45], 10..50), 12..45);
        assert_eq!(longest_pause(&[11, 12, 99], 10..50), 12..50);
    }
}
