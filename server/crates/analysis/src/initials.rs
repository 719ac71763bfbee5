//! The first letters of the terms that a caller looks for, by which a tokenizer skips other tokens
//! before any filter sees them.

/// The first bytes of the tokens that may become one of some terms. It only ever rules out ASCII
/// letters and digits.
#[derive(Clone, Debug)]
pub struct Initials([bool; 256]);

impl Initials {
    /// Admits the tokens that start like one of `terms`, in either case.
    pub fn new<'t>(terms: impl Iterator<Item = &'t str>) -> Self {
        let mut admitted: [bool; 256] =
            std::array::from_fn(|byte| !(byte as u8).is_ascii_alphanumeric());
        for first in terms.filter_map(|term| term.bytes().next()) {
            admitted[usize::from(first.to_ascii_lowercase())] = true;
            admitted[usize::from(first.to_ascii_uppercase())] = true;
        }
        Initials(admitted)
    }

    pub(crate) fn admits(&self, first: u8) -> bool {
        self.0[usize::from(first)]
    }
}
