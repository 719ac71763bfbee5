//! Finds the encoding of a text file that does not name it. `chardetng` decides alone, and a caller
//! shows its guess to the user.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::Encoding;

/// The bytes from which binary files are told.
const HEAD_BYTES: usize = 2_048;
/// The bytes from which an encoding is guessed.
const SAMPLE_BYTES: usize = 64 << 10;

/// Returns the encoding that a byte order mark at the beginning of a file names.
pub fn of_head(bytes: &[u8]) -> Option<&'static Encoding> {
    Encoding::for_bom(bytes).map(|(encoding, _)| encoding)
}

/// Whether a file for which [`of_head`] finds nothing has too many control characters to be text.
pub fn is_binary(bytes: &[u8]) -> bool {
    let head = &bytes[..bytes.len().min(HEAD_BYTES)];
    head.iter()
        .filter(|byte| matches!(byte, 0..=8 | 14..=26 | 28..=31))
        .count()
        > 2 + head.len() / 25
}

/// Guesses the encoding from the first bytes beyond ASCII; `None` if there are none. `bytes` must
/// not end within a character.
pub fn guess(bytes: &[u8]) -> Option<&'static Encoding> {
    let ascii_length = Encoding::ascii_valid_up_to(bytes);
    if ascii_length == bytes.len() {
        return None;
    }
    let start = ascii_length.saturating_sub(HEAD_BYTES);
    let end = bytes.len().min(ascii_length + SAMPLE_BYTES);

    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&bytes[start..end], end == bytes.len());
    Some(detector.guess(None, Utf8Detection::Allow))
}
