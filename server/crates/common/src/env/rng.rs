//! Randomness.

use super::simulation;
use rand::Rng as _;

/// Fills `bytes` with random bytes.
pub fn fill(bytes: &mut [u8]) {
    match simulation::world() {
        Some(world) => world.fill(bytes),
        None => rand::rng().fill_bytes(bytes),
    }
}

/// A random number.
pub fn next_u64() -> u64 {
    if simulation::is_active() {
        let mut bytes = [0; 8];
        fill(&mut bytes);
        return u64::from_le_bytes(bytes);
    }
    rand::rng().next_u64()
}

/// A random number below `bound`; 0 when `bound` is 0.
pub fn below(bound: u64) -> u64 {
    if bound == 0 { 0 } else { next_u64() % bound }
}
