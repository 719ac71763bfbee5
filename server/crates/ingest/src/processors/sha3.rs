//! SHA3-256 as in FIPS 202, for fingerprints. It protects no secret, and the code is too short to justify a dependency.

const RATE_BYTES: usize = 136;

pub(super) fn sha3_256(bytes: &[u8]) -> Vec<u8> {
    let (blocks, rest) = bytes.split_at(bytes.len() - bytes.len() % RATE_BYTES);
    let mut last = [0_u8; RATE_BYTES];
    last[..rest.len()].copy_from_slice(rest);
    last[rest.len()] ^= 0x06;
    last[RATE_BYTES - 1] ^= 0x80;
    let mut lanes = [0_u64; 25];
    for block in blocks.chunks(RATE_BYTES).chain([last.as_slice()]) {
        for (at, byte) in block.iter().enumerate() {
            lanes[at / 8] ^= u64::from(*byte) << (8 * (at % 8));
        }
        permute(&mut lanes);
    }
    lanes[..4].iter().flat_map(|lane| lane.to_le_bytes()).collect()
}

/// Keccak-f with the lane `(x, y)` at `x + 5y`.
fn permute(lanes: &mut [u64; 25]) {
    let mut register = 1_u8;
    for _ in 0..24 {
        let parity: [u64; 5] = std::array::from_fn(|x| (0..5).fold(0, |sum, y| sum ^ lanes[x + 5 * y]));
        for (at, lane) in lanes.iter_mut().enumerate() {
            *lane ^= parity[(at + 4) % 5] ^ parity[(at + 1) % 5].rotate_left(1);
        }
        let (mut x, mut y, mut moving) = (1_usize, 0_usize, lanes[1]);
        for step in 1..=24_u32 {
            (x, y) = (y, (2 * x + 3 * y) % 5);
            moving = std::mem::replace(&mut lanes[x + 5 * y], moving.rotate_left(step * (step + 1) / 2 % 64));
        }
        let before = *lanes;
        for (at, lane) in lanes.iter_mut().enumerate() {
            let row = at - at % 5;
            *lane ^= !before[row + (at + 1) % 5] & before[row + (at + 2) % 5];
        }
        for bit in 0..7 {
            lanes[0] ^= u64::from(register & 1) << ((1_u32 << bit) - 1);
            register = (register << 1) ^ ((register >> 7) * 0x71);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_match_the_standard() {
        let hex = |bytes: &[u8]| sha3_256(bytes).iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat();
        assert_eq!(hex(b""), "a7ffc6f8bf1ed76651c14756a061d662f580ff4de43b49fa82d80a4b80f8434a");
        assert_eq!(hex(&[0xa3; 200]), "79f38adec5c20307a98ef76e8324afbfd46cfd81b22e3973c65fa1bd9de31787");
    }
}
