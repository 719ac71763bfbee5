//! Reads a term dictionary of tantivy, and verifies each node and entry before it uses it.
//!
//! The dictionary has a transducer from terms to ordinals, the entries of the terms, and a footer.
//! The entries are in blocks of 256. The header of a block has its first entry in full, and the
//! others are bit-packed, with offsets from those of the first.

use super::TermVisitor;
use crate::columns::bits_at;
use crate::verified::LazyBytes;
use std::io;
use std::ops::ControlFlow;
use tantivy::directory::OwnedBytes;
use tantivy::postings::TermInfo;
use tantivy_fst::Automaton;
use tantivy_fst::raw::{CompiledAddr, Fst, Node};

/// The footer has the length of the entries (8 bytes), the version of the format and the kind of
/// dictionary (4 each).
const FOOTER_BYTES: usize = 16;
/// A transducer begins and ends with two numbers of 8 bytes, and so do the entries begin.
const PAIR_BYTES: usize = 16;
/// A node ends at its address. It has at most 256 transitions of 17 bytes, a table of 256 bytes, an
/// output, and 3 bytes of sizes.
const NODE_BYTES_MAX: usize = 256 * 17 + 256 + 8 + 3;
/// The entries in a block.
const BLOCK_TERMS: usize = 256;
/// A header has the offset of the packed entries (8 bytes), the first entry (28), and three bit
/// widths.
const HEADER_BYTES: usize = 39;

pub(crate) struct LazyDictionary {
    pub(super) whole: LazyBytes,
    pub(super) transducer: Fst<OwnedBytes>,
    pub(super) root: CompiledAddr,
    headers: LazyBytes,
    packed: LazyBytes,
}

fn malformed() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "a term dictionary is malformed")
}

/// Takes a little-endian number of `N` bytes from the front.
fn take<const N: usize>(bytes: &mut &[u8]) -> io::Result<usize> {
    let (number, rest) = bytes.split_first_chunk::<N>().ok_or_else(malformed)?;
    *bytes = rest;
    Ok(number
        .iter()
        .rev()
        .fold(0, |sum, byte| sum << 8 | usize::from(*byte)))
}

/// A node on the path of a search.
struct Frame<'d, S> {
    node: Node<'d>,
    next_transition: usize,
    /// The ordinal of the first term that passes the node.
    ordinal: u64,
    state: S,
    /// Whether the path to the node is a prefix of the search's lower bound.
    is_on_bound: bool,
}

impl LazyDictionary {
    /// Verifies all that tantivy reads when it opens the same dictionary.
    pub(crate) fn open(whole: LazyBytes) -> io::Result<Self> {
        let entries_bytes = take::<8>(&mut whole.read_last::<FOOTER_BYTES>()?.as_slice())?;
        let end = whole.len() - FOOTER_BYTES;
        let entries_start = end
            .checked_sub(entries_bytes)
            .filter(|start| *start >= 2 * PAIR_BYTES)
            .ok_or_else(malformed)?;

        whole.verify(0..PAIR_BYTES)?;
        let root = take::<8>(&mut whole.read(entries_start - 8..entries_start)?)?;
        whole.verify(entries_start - PAIR_BYTES..entries_start)?;
        let transducer =
            Fst::new(whole.unverified().slice(0..entries_start)).map_err(|_| malformed())?;

        let headers_start = entries_start + PAIR_BYTES;
        let headers_bytes = take::<8>(&mut whole.read(entries_start..headers_start)?)?;
        let headers_end = headers_start
            .checked_add(headers_bytes)
            .filter(|headers_end| *headers_end <= end)
            .ok_or_else(malformed)?;
        let headers = whole.slice(headers_start..headers_end);
        let packed = whole.slice(headers_end..end);
        Ok(LazyDictionary {
            whole,
            transducer,
            root,
            headers,
            packed,
        })
    }

    pub(super) fn verify_whole(&self) -> io::Result<()> {
        self.whole.read_all()?;
        Ok(())
    }

    #[inline]
    fn node(&self, address: CompiledAddr) -> io::Result<Node<'_>> {
        self.whole
            .verify(address.saturating_sub(NODE_BYTES_MAX)..address + 1)?;
        Ok(self.transducer.node(address))
    }

    pub(super) fn get(&self, key: &[u8]) -> io::Result<Option<TermInfo>> {
        let mut node = self.node(self.root)?;
        let mut ordinal = 0;
        for byte in key {
            let Some(at) = node.find_input(*byte) else {
                return Ok(None);
            };
            let transition = node.transition(at);
            ordinal += transition.out.value();
            node = self.node(transition.addr)?;
        }
        if node.is_final() {
            self.entry(ordinal + node.final_output().value()).map(Some)
        } else {
            Ok(None)
        }
    }

    /// See [`super::InvertedIndex::search`].
    pub(super) fn search<A: Automaton>(
        &self,
        automaton: &A,
        from: &[u8],
        visit: &mut TermVisitor<'_>,
    ) -> io::Result<()> {
        self.walk(automaton, from, |term, ordinal| {
            visit(term, &self.entry(ordinal)?)
        })
    }

    /// As [`Self::search`], with the ordinal of each term instead of its entry. It reads no node
    /// from which the automaton cannot reach a match.
    pub(super) fn walk<A: Automaton>(
        &self,
        automaton: &A,
        from: &[u8],
        mut visit: impl FnMut(&[u8], u64) -> io::Result<ControlFlow<()>>,
    ) -> io::Result<()> {
        let mut term = Vec::new();
        let mut path = Vec::new();
        let mut entered = Some((self.root, 0, automaton.start(), true));
        loop {
            if let Some((address, ordinal, state, is_on_bound)) = entered.take() {
                let node = self.node(address)?;
                let is_in_range = !is_on_bound || term.len() >= from.len();
                let is_match = is_in_range && node.is_final() && automaton.is_match(&state);
                if is_match && visit(&term, ordinal + node.final_output().value())?.is_break() {
                    return Ok(());
                }
                path.push(Frame {
                    node,
                    next_transition: 0,
                    ordinal,
                    state,
                    is_on_bound,
                });
            }

            let Some(frame) = path.last_mut() else {
                return Ok(());
            };
            if frame.next_transition == frame.node.len() {
                path.pop();
                term.pop();
                continue;
            }
            let transition = frame.node.transition(frame.next_transition);
            frame.next_transition += 1;

            let bound = if frame.is_on_bound {
                from.get(term.len()).copied()
            } else {
                None
            };
            if bound.is_some_and(|bound| transition.inp < bound) {
                continue;
            }
            let state = automaton.accept(&frame.state, transition.inp);
            if automaton.can_match(&state) {
                term.push(transition.inp);
                entered = Some((
                    transition.addr,
                    frame.ordinal + transition.out.value(),
                    state,
                    bound == Some(transition.inp),
                ));
            }
        }
    }

    pub(super) fn entry(&self, ordinal: u64) -> io::Result<TermInfo> {
        let header_start = ordinal as usize / BLOCK_TERMS * HEADER_BYTES;
        let mut header = self
            .headers
            .read(header_start..header_start + HEADER_BYTES)?;
        let offset = take::<8>(&mut header)?;
        let doc_freq = take::<4>(&mut header)? as u32;
        let postings = take::<8>(&mut header)?;
        let postings_bytes = take::<4>(&mut header)?;
        let positions = take::<8>(&mut header)?;
        let positions_bytes = take::<4>(&mut header)?;
        let &[doc_freq_bits, postings_bits, positions_bits] = header else {
            return Err(malformed());
        };
        let Some(row) = (ordinal as usize % BLOCK_TERMS).checked_sub(1) else {
            let postings_range = postings..postings + postings_bytes;
            return Ok(TermInfo {
                doc_freq,
                postings_range,
                positions_range: positions..positions + positions_bytes,
            });
        };

        // A row has the starts of the postings and positions, and the frequency. The next row's
        // starts are this one's ends.
        let starts_bits = usize::from(postings_bits) + usize::from(positions_bits);
        let row_bits = starts_bits + usize::from(doc_freq_bits);
        let first_bit = row * row_bits;
        let bytes = self.packed.read(
            offset + first_bit / 8..offset + (first_bit + row_bits + starts_bits).div_ceil(8),
        )?;
        let number = |bit: usize, bits: u8| bits_at(bytes, first_bit % 8 + bit, bits) as usize;
        let range = |first: usize, bit: usize, bits: u8| {
            first + number(bit, bits)..first + number(bit + row_bits, bits)
        };
        Ok(TermInfo {
            doc_freq: number(starts_bits, doc_freq_bits) as u32,
            postings_range: range(postings, 0, postings_bits),
            positions_range: range(positions, usize::from(postings_bits), positions_bits),
        })
    }
}
