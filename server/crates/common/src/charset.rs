//! Finds the encoding of a text file that does not name it.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// The bytes from which UTF-16 and binary files are told.
const HEAD_BYTES: usize = 2_048;
/// The bytes from which other encodings are told.
const SAMPLE_BYTES: usize = 64 << 10;

/// Returns the encoding that the beginning of a file shows: by a byte order mark, or by the zeros of UTF-16.
pub fn of_head(bytes: &[u8]) -> Option<&'static Encoding> {
    let head = &bytes[..bytes.len().min(HEAD_BYTES)];
    let [even, odd] = [0, 1].map(|first| head.iter().skip(first).step_by(2).filter(|byte| **byte == 0).count());
    let is_wide = even.max(odd) * 4 > head.len() && even.min(odd) * 16 < even.max(odd);
    Encoding::for_bom(bytes).map(|(encoding, _)| encoding).or(is_wide.then_some(if odd > even { UTF_16LE } else { UTF_16BE }))
}

/// Whether a file for which [`of_head`] finds nothing has too many control characters to be text.
pub fn is_binary(bytes: &[u8]) -> bool {
    let head = &bytes[..bytes.len().min(HEAD_BYTES)];
    head.iter().filter(|byte| matches!(byte, 0..=8 | 14..=26 | 28..=31)).count() > 2 + head.len() / 25
}

/// Guesses the encoding from the first bytes beyond ASCII; `None` if there are none. A few damaged bytes do not rule UTF-8 out.
pub fn guess(bytes: &[u8]) -> Option<&'static Encoding> {
    let ascii = Some(Encoding::ascii_valid_up_to(bytes)).filter(|ascii| *ascii < bytes.len())?;
    let sample = &bytes[ascii.saturating_sub(HEAD_BYTES)..bytes.len().min(ascii + SAMPLE_BYTES)];
    let (valid, invalid) = sample.utf8_chunks().fold((0, 0), |(valid, invalid), chunk| {
        (valid + chunk.valid().chars().filter(|letter| !letter.is_ascii()).count(), invalid + chunk.invalid().len())
    });
    if valid > invalid {
        return Some(UTF_8);
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(sample, false);
    Some(detector.guess(None, Utf8Detection::Deny))
}
