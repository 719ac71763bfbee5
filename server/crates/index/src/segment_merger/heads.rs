//! Orders the sources of a merge by their current terms.
//!
//! A heap would be slower than this list: there are few sources, and one with ascending ids stays
//! the least for long.

/// A source that has further terms.
struct Head {
    /// The first bytes of its current term, which decide most comparisons.
    prefix: u64,
    source: usize,
}

/// In descending order of term and source. All methods take a function that gives the current term
/// of a source.
#[derive(Default)]
pub(super) struct Heads(Vec<Head>);

impl Heads {
    /// Adds a source that has moved to its next term.
    #[inline]
    pub(super) fn insert<'t>(&mut self, source: usize, term_of: impl Fn(usize) -> &'t [u8]) {
        let term = term_of(source);
        let mut first = [0; size_of::<u64>()];
        match term.first_chunk() {
            Some(bytes) => first = *bytes,
            None => first[..term.len()].copy_from_slice(term),
        }
        let prefix = u64::from_be_bytes(first);

        let is_greater = |head: &Head| {
            head.prefix > prefix
                || (head.prefix == prefix && (term_of(head.source), head.source) > (term, source))
        };
        let place = self.0.iter().rposition(is_greater).map_or(0, |at| at + 1);
        self.0.insert(place, Head { prefix, source });
    }

    /// Moves the sources that have the least term to `sources`, in ascending order, and returns
    /// that term.
    #[inline]
    pub(super) fn take_least<'t>(
        &mut self,
        sources: &mut Vec<usize>,
        term_of: impl Fn(usize) -> &'t [u8],
    ) -> Option<&'t [u8]> {
        let least = self.0.pop()?;
        let term = term_of(least.source);
        sources.push(least.source);
        while let Some(equal) = self
            .0
            .pop_if(|head| head.prefix == least.prefix && term_of(head.source) == term)
        {
            sources.push(equal.source);
        }
        Some(term)
    }
}
