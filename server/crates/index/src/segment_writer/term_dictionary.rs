//! Writes the term dictionary of a field: a [`Transducer`] from terms to ordinals, and the
//! locations of their postings.
//!
//! The locations are stored in blocks. The header of a block has its first term in full. Its other
//! terms are bit-packed, with offsets from those of the first.

use super::bit_packer::BitPacker;
use super::transducer::Transducer;
use std::io::{self, Write};
use tantivy::postings::TermInfo;

/// The number of terms in a block.
const BLOCK_TERMS: usize = 256;

/// The version of the format, and the code of dictionaries with a transducer.
const FOOTER: [u32; 2] = [1, 1];

pub(super) struct TermDictionary<'f> {
    file: &'f mut dyn Write,
    transducer: Transducer,
    terms: u64,
    block: Vec<TermInfo>,
    headers: Vec<u8>,
    packed: Vec<u8>,
}

impl<'f> TermDictionary<'f> {
    pub(super) fn new(file: &'f mut dyn Write) -> Self {
        TermDictionary {
            file,
            transducer: Transducer::new(),
            terms: 0,
            block: Vec::new(),
            headers: Vec::new(),
            packed: Vec::new(),
        }
    }

    /// Adds the next term in order. Its postings and positions must follow those of the one before.
    pub(super) fn add(&mut self, term: &[u8], info: TermInfo) -> io::Result<()> {
        self.transducer.add(term, self.file)?;
        self.terms += 1;
        self.block.push(info);
        if self.block.len() == BLOCK_TERMS {
            self.end_block();
        }
        Ok(())
    }

    fn end_block(&mut self) {
        let (Some((first, others)), Some(last)) = (self.block.split_first(), self.block.last())
        else {
            return;
        };
        let postings = first.postings_range.start;
        let positions = first.positions_range.start;
        let postings_bytes = last.postings_range.end - postings;
        let positions_bytes = last.positions_range.end - positions;
        let documents_max = others
            .iter()
            .map(|info| info.doc_freq as usize)
            .max()
            .unwrap_or(0);
        let [documents_bits, postings_bits, positions_bits] =
            [documents_max, postings_bytes, positions_bytes].map(bits_of);
        self.headers
            .extend((self.packed.len() as u64).to_le_bytes());
        self.headers.extend(first.doc_freq.to_le_bytes());
        for range in [&first.postings_range, &first.positions_range] {
            self.headers.extend((range.start as u64).to_le_bytes());
            self.headers.extend((range.len() as u32).to_le_bytes());
        }
        self.headers
            .extend([documents_bits, postings_bits, positions_bits]);
        let mut packer = BitPacker::new(&mut self.packed);
        for info in others {
            packer.put(info.postings_range.start - postings, postings_bits);
            packer.put(info.positions_range.start - positions, positions_bits);
            packer.put(info.doc_freq as usize, documents_bits);
        }
        packer.put(postings_bytes, postings_bits);
        packer.put(positions_bytes, positions_bits);
        packer.finish();
        self.block.clear();
    }

    pub(super) fn close(mut self) -> io::Result<()> {
        self.end_block();
        self.transducer.finish(self.file)?;
        let counts = [self.headers.len() as u64, self.terms].map(u64::to_le_bytes);
        let parts = [counts.as_flattened(), &self.headers, &self.packed];
        parts
            .iter()
            .try_for_each(|part| self.file.write_all(part))?;
        self.file.write_all(
            &parts
                .iter()
                .map(|part| part.len() as u64)
                .sum::<u64>()
                .to_le_bytes(),
        )?;
        self.file
            .write_all(FOOTER.map(u32::to_le_bytes).as_flattened())
    }
}

fn bits_of(number: usize) -> u8 {
    (usize::BITS - number.leading_zeros()) as u8
}
