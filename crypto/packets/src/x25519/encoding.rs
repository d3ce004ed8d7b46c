//! Numbers as bytes and as five limbs of 51 bits.

/// A u-coordinate and an integer below 2²⁵⁵, little-endian.
pub(super) type Factors<'f> = (&'f [u8; 32], &'f [u8; 32]);

/// (486662 + 2) / 4, which stands for the curve in the ladder's step.
pub(super) const CURVE: i64 = 121_666;

/// Bits of a limb.
pub(super) const LIMB_BITS: u32 = 51;
/// A limb's bits.
pub(super) const MASK: u64 = (1 << LIMB_BITS) - 1;

/// 51 bits of a number. As X25519 has it, the top bit does not count, and numbers need not be reduced.
pub(super) fn limb_of(number: &[u8; 32], limb: usize) -> i64 {
    let bit = 51 * limb;
    // The last limb's word would reach beyond the end.
    let byte = (bit / 8).min(24);
    let word = u64::from_le_bytes(*number[byte..].first_chunk().expect("eight bytes at least"));
    (word >> (bit - 8 * byte) & MASK).cast_signed()
}

/// The bytes of a number, reduced.
pub(super) fn canonical(limbs: [i64; 5]) -> [u8; 32] {
    let mut limbs = limbs.map(i64::cast_unsigned);
    for _ in 0..2 {
        let over = pass_on(&mut limbs);
        limbs[0] += 19 * over;
    }
    // Below 2²⁵⁵ now, and not below the prime exactly if adding 19 reaches 2²⁵⁵.
    let reaches = limbs.iter().fold(19, |over, limb| (limb + over) >> LIMB_BITS);
    limbs[0] += 19 * reaches;
    pass_on(&mut limbs);
    let words = [
        limbs[0] | limbs[1] << 51,
        limbs[1] >> 13 | limbs[2] << 38,
        limbs[2] >> 26 | limbs[3] << 25,
        limbs[3] >> 39 | limbs[4] << 12,
    ];
    std::array::from_fn(|byte| words[byte / 8].to_le_bytes()[byte % 8])
}

/// Leaves 51 bits in every limb and returns what is above the last.
fn pass_on(limbs: &mut [u64; 5]) -> u64 {
    limbs.iter_mut().fold(0, |over, limb| {
        let sum = *limb + over;
        *limb = sum & MASK;
        sum >> LIMB_BITS
    })
}

/// 64 bits of an integer.
pub(super) fn word_of(integer: &[u8; 32], word: usize) -> i64 {
    i64::from_le_bytes(*integer[8 * word..].first_chunk().expect("four words"))
}
