//! Packs numbers as tantivy reads them.

/// Appends numbers of up to 56 bits, lowest bit first.
pub(super) struct BitPacker<'a> {
    pub(super) bytes: &'a mut Vec<u8>,
    /// The bits that do not fill a byte yet.
    rest: u64,
    rest_bits: u8,
}

impl<'a> BitPacker<'a> {
    pub(super) fn new(bytes: &'a mut Vec<u8>) -> Self {
        BitPacker {
            bytes,
            rest: 0,
            rest_bits: 0,
        }
    }

    #[inline]
    pub(super) fn put(&mut self, number: usize, bits: u8) {
        self.rest |= (number as u64) << self.rest_bits;
        self.rest_bits += bits;
        while self.rest_bits >= 8 {
            self.bytes.push(self.rest as u8);
            self.rest >>= 8;
            self.rest_bits -= 8;
        }
    }

    /// Appends the last bits, padded to a byte.
    pub(super) fn finish(mut self) {
        self.put(0, 7);
    }
}
