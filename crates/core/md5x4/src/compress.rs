//! MD5's compression function (RFC 1321, 3.4), written once for one lane and for four.
//!
//! [`one`] and [`four`] are neither generic nor inlined, so they are built with this crate's optimisation level.

use std::array::from_fn;
use std::hint::black_box;
use std::num::Wrapping;
use std::ops::{Add, BitAnd, BitOr, BitXor, Not};

use wide::u32x4;

use crate::{Digest, LANES};

pub const BLOCK_BYTES: usize = 64;
pub const INITIAL: State = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476];

/// For each step from 1 to 64, the whole part of `2^32 * abs(sin(step))`.
#[rustfmt::skip]
static SINES: [u32; 64] = [
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
];
/// For each round, the rotations that its steps use in turn.
const ROTATIONS: [[u32; 4]; 4] = [[7, 12, 17, 22], [5, 9, 14, 20], [4, 11, 16, 23], [6, 10, 15, 21]];

pub type Block = [u8; BLOCK_BYTES];
/// The words A, B, C and D.
pub type State = [u32; 4];

/// The state of a stream after these blocks.
#[inline(never)]
pub fn one(state: State, blocks: &[Block]) -> State {
    let mut state = state.map(Wrapping);
    for block in blocks {
        state = compress(state, &from_fn(|at| Wrapping(word(block, at))));
    }
    state.map(|word| word.0)
}

/// The states of four streams after these blocks. Each stream has the same number of blocks.
#[inline(never)]
pub fn four(states: [State; LANES], blocks: [&[Block]; LANES]) -> [State; LANES] {
    let mut state = from_fn(|at| u32x4::from(states.map(|state| state[at])));
    let [first, second, third, fourth] = blocks;
    for (((first, second), third), fourth) in first.iter().zip(second).zip(third).zip(fourth) {
        let words = |at| {
            [
                word(first, at),
                word(second, at),
                word(third, at),
                word(fourth, at),
            ]
        };
        state = compress(state, &from_fn(|at| u32x4::from(words(at))));
    }
    from_fn(|lane| state.map(|words| words.to_array()[lane]))
}

/// The digest of a stream whose last block, with the padding, has led to this state.
pub fn digest(state: State) -> Digest {
    from_fn(|at| state[at / 4].to_le_bytes()[at % 4])
}

#[inline(always)]
fn word(block: &Block, at: usize) -> u32 {
    u32::from_le_bytes(block.as_chunks().0[at])
}

#[inline(always)]
fn compress<W: Word>(before: [W; 4], words: &[W; 16]) -> [W; 4] {
    // The compiler adds a known constant last, where the next step must wait for it. Hiding the constants avoids that.
    let sines = black_box(&SINES);
    let mut state = before;
    // The compiler does not unroll a loop of this size, and a step is only fast if its number is a constant.
    macro_rules! steps {
        ($($number:literal)*) => { $(state = step($number, state, words, sines);)* };
    }
    steps!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15);
    steps!(16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31);
    steps!(32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47);
    steps!(48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63);
    from_fn(|at| before[at] + state[at])
}

/// The RFC's functions F, G, H and I are rearranged to use `b` late, because `b` is the result of the step before.
#[inline(always)]
fn step<W: Word>(number: usize, [a, b, c, d]: [W; 4], words: &[W; 16], sines: &[u32; 64]) -> [W; 4] {
    let round = number / 16;
    let at = [number, 5 * number + 1, 3 * number + 5, 7 * number][round] % 16;
    let sum = a + words[at] + W::splat(sines[number]);
    let sum = match round {
        0 => sum + (d ^ (b & (c ^ d))),
        1 => sum + (c & !d) + (b & d),
        2 => sum + (b ^ (c ^ d)),
        _ => sum + (c ^ (b | !d)),
    };
    [d, b + sum.rotate(ROTATIONS[round][number % 4]), b, c]
}

/// 32 bits in each lane. Addition wraps.
trait Word:
    Copy
    + Add<Output = Self>
    + BitAnd<Output = Self>
    + BitOr<Output = Self>
    + BitXor<Output = Self>
    + Not<Output = Self>
{
    /// The same value in each lane.
    fn splat(value: u32) -> Self;
    /// Rotates each lane to the left, by 1 to 31 bits.
    fn rotate(self, bits: u32) -> Self;
}

impl Word for Wrapping<u32> {
    #[inline(always)]
    fn splat(value: u32) -> Self {
        Wrapping(value)
    }

    #[inline(always)]
    fn rotate(self, bits: u32) -> Self {
        Wrapping(self.0.rotate_left(bits))
    }
}

impl Word for u32x4 {
    #[inline(always)]
    fn splat(value: u32) -> Self {
        u32x4::splat(value)
    }

    #[inline(always)]
    fn rotate(self, bits: u32) -> Self {
        (self << bits) | (self >> (32 - bits))
    }
}
