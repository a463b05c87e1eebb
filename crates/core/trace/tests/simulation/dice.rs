//! The only source of chance.

use std::ops::Range;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng as _, SeedableRng};

pub struct Dice(ChaCha8Rng);

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice(ChaCha8Rng::seed_from_u64(seed))
    }

    pub fn roll(&mut self, range: Range<i64>) -> i64 {
        range.start + (self.0.next_u64() % range.end.abs_diff(range.start)).cast_signed()
    }

    pub fn one_in(&mut self, count: i64) -> bool {
        self.roll(0..count) == 0
    }

    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.roll(0..choices.len() as i64) as usize].clone()
    }
}
