//! Hashes as OpenSearch computes them, where responses or stored data depend on them.

/// Mixes the bits of an integer with David Stafford's variant 9, as the HPPC library does.
#[inline]
pub fn mix64(value: u64) -> u64 {
    let value = (value ^ (value >> 32)).wrapping_mul(0x4cd6_944c_5cc2_0b6d);
    let value = (value ^ (value >> 29)).wrapping_mul(0xfc12_c5b1_9d32_59e9);
    value ^ (value >> 32)
}

const C1: u64 = 0x87c3_7b91_1142_53d5;
const C2: u64 = 0x4cf5_ad43_2745_937f;

fn mix_first(value: u64) -> u64 {
    value.wrapping_mul(C1).rotate_left(31).wrapping_mul(C2)
}

fn mix_second(value: u64) -> u64 {
    value.wrapping_mul(C2).rotate_left(33).wrapping_mul(C1)
}

fn finish(value: u64) -> u64 {
    let value = (value ^ (value >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
    let value = (value ^ (value >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    value ^ (value >> 33)
}

/// The low half of [`murmur3_128`].
pub fn murmur3(bytes: &[u8]) -> u64 {
    murmur3_128(bytes).1
}

/// MurmurHash3 x64 128 with the seed 0, high half first. The algorithm is Austin Appleby's, in the
/// public domain.
pub fn murmur3_128(bytes: &[u8]) -> (u64, u64) {
    let word = |bytes: &[u8]| {
        let mut word = [0; 8];
        word.iter_mut()
            .zip(bytes)
            .for_each(|(to, from)| *to = *from);
        u64::from_le_bytes(word)
    };
    let mut first = 0_u64;
    let mut second = 0_u64;
    let (blocks, rest) = bytes.as_chunks::<16>();
    for block in blocks {
        let (low, high) = block.split_at(8);
        first ^= mix_first(word(low));
        first = first
            .rotate_left(27)
            .wrapping_add(second)
            .wrapping_mul(5)
            .wrapping_add(0x52dc_e729);
        second ^= mix_second(word(high));
        second = second
            .rotate_left(31)
            .wrapping_add(first)
            .wrapping_mul(5)
            .wrapping_add(0x3849_5ab5);
    }
    if rest.len() > 8 {
        second ^= mix_second(word(rest.get(8..).unwrap_or_default()));
    }
    if !rest.is_empty() {
        first ^= mix_first(word(rest.get(..rest.len().min(8)).unwrap_or_default()));
    }
    first ^= bytes.len() as u64;
    second ^= bytes.len() as u64;
    first = first.wrapping_add(second);
    second = second.wrapping_add(first);
    second = finish(second);
    first = finish(first).wrapping_add(second);
    (second.wrapping_add(first), first)
}

/// MurmurHash3 x86 32.
pub fn murmur3_32(bytes: &[u8], seed: u32) -> u32 {
    let mixed = |word: u32| {
        word.wrapping_mul(0xcc9e_2d51)
            .rotate_left(15)
            .wrapping_mul(0x1b87_3593)
    };
    let (blocks, rest) = bytes.as_chunks::<4>();
    let mut hash = seed;
    for block in blocks {
        hash = (hash ^ mixed(u32::from_le_bytes(*block)))
            .rotate_left(13)
            .wrapping_mul(5)
            .wrapping_add(0xe654_6b64);
    }
    if !rest.is_empty() {
        let mut last = [0; 4];
        last.iter_mut().zip(rest).for_each(|(to, from)| *to = *from);
        hash ^= mixed(u32::from_le_bytes(last));
    }
    hash ^= bytes.len() as u32;
    hash = (hash ^ (hash >> 16)).wrapping_mul(0x85eb_ca6b);
    hash = (hash ^ (hash >> 13)).wrapping_mul(0xc2b2_ae35);
    hash ^ (hash >> 16)
}

/// Java's `String.hashCode`.
pub fn java_hash(text: &str) -> i32 {
    text.encode_utf16().fold(0, |hash: i32, unit| {
        hash.wrapping_mul(31).wrapping_add(unit.into())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_hash_as_the_reference_does() {
        for (text, hash) in [
            ("", 0),
            ("hello", 0xcbd8_a7b3_41bd_9b02),
            ("hello, world", 0x342f_ac62_3a5e_bc8e),
        ] {
            assert_eq!(murmur3(text.as_bytes()), hash, "{text}");
        }
        assert_eq!(
            (murmur3_32(b"", 0), murmur3_32(b"hello", 0)),
            (0, 0x248b_fa47)
        );
        assert_eq!(
            (murmur3_128(b"hello").0, java_hash("hello")),
            (0x5b1e_906a_48ae_1d19, 99_162_322)
        );
    }
}
