//! How tests and the demo wait.
//!
//! - [`until`] and [`until_blocking`] poll for a state, and panic if it does not come. [`try_until`] returns the error.
//! - [`limit`] bounds every wait for something that must happen, such as a message or the end of a process.
//! - [`silence`] is how long a test listens for something that must not happen.
//!
//! The environment variable `CORDON_TEST_TIME_SCALE` multiplies all of these times, for slow machines.
//!
//! No wait has a limit of its own, on purpose. A wait ends as soon as its state is reached, so a generous limit costs a
//! passing test nothing.

use std::fmt;
use std::num::NonZeroU32;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

/// The election timeout of test clusters, in ticks of 50 ms. It is four times the product's default, so that a busy
/// machine causes no election. It is not scaled: a failover must end within the five seconds for which queries and
/// agents wait for a leader.
pub const ELECTION_TICKS: usize = 40;

const SCALE_VARIABLE: &str = "CORDON_TEST_TIME_SCALE";
const LIMIT: Duration = Duration::from_secs(300);
/// TCP repeats a lost SYN after one second, which this covers.
const SILENCE: Duration = Duration::from_millis(1_500);
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);

/// The result of one look at a state: a `bool`, an `Option`, or a `Result` whose error describes what was seen instead.
pub trait Look {
    type Found;

    /// The awaited value, or a description of the current state.
    fn found(self) -> Result<Self::Found, String>;
}

/// A state did not come within [`limit`].
#[derive(Debug)]
pub struct TimedOut {
    what: String,
    last_seen: String,
}

/// How long something that must happen may take.
pub fn limit() -> Duration {
    scaled(LIMIT)
}

/// How long a test listens before it concludes that no answer comes.
pub fn silence() -> Duration {
    scaled(SILENCE)
}

/// Stretches a timer that a test sets in the product, and that must not expire before the test is ready.
///
/// # Panics
/// The environment variable is not a positive whole number.
pub fn scaled(time: Duration) -> Duration {
    static SCALE: LazyLock<NonZeroU32> = LazyLock::new(|| {
        let Some(text) = std::env::var_os(SCALE_VARIABLE) else {
            return NonZeroU32::MIN;
        };
        let scale = text.to_string_lossy().parse();
        scale.unwrap_or_else(|_| panic!("{SCALE_VARIABLE} must be a positive whole number, not {text:?}"))
    });
    time * SCALE.get()
}

/// Repeats `look` until it finds a value.
///
/// # Errors
/// [`limit`] has passed.
pub async fn try_until<L: Look>(what: &str, mut look: impl AsyncFnMut() -> L) -> Result<L::Found, TimedOut> {
    let began = Instant::now();
    loop {
        let seen = match look().await.found() {
            Ok(found) => return Ok(found),
            Err(seen) => seen,
        };
        tokio::time::sleep(next_pause(what, began.elapsed(), seen)?).await;
    }
}

/// Repeats `look` until it finds a value.
///
/// # Panics
/// [`limit`] has passed.
pub async fn until<L: Look>(what: &str, look: impl AsyncFnMut() -> L) -> L::Found {
    match try_until(what, look).await {
        Ok(found) => found,
        Err(timed_out) => panic!("{timed_out}"),
    }
}

/// Like [`until`], for a test without an async runtime.
#[track_caller]
pub fn until_blocking<L: Look>(what: &str, mut look: impl FnMut() -> L) -> L::Found {
    let began = Instant::now();
    loop {
        let seen = match look().found() {
            Ok(found) => return found,
            Err(seen) => seen,
        };
        match next_pause(what, began.elapsed(), seen) {
            Ok(pause) => std::thread::sleep(pause),
            Err(timed_out) => panic!("{timed_out}"),
        }
    }
}

/// A look often starts a process, so the pause grows with the wait, and leaves the cores to other tests.
fn next_pause(what: &str, waited: Duration, last_seen: String) -> Result<Duration, TimedOut> {
    if waited >= limit() {
        return Err(TimedOut::new(what, last_seen));
    }
    Ok((waited / 8).clamp(PAUSE_MIN, PAUSE_MAX))
}

impl Look for bool {
    type Found = ();

    fn found(self) -> Result<(), String> {
        if self { Ok(()) } else { Err("false".to_owned()) }
    }
}

impl<T> Look for Option<T> {
    type Found = T;

    fn found(self) -> Result<T, String> {
        self.ok_or_else(|| "nothing".to_owned())
    }
}

impl<T, E: fmt::Display> Look for Result<T, E> {
    type Found = T;

    fn found(self) -> Result<T, String> {
        // The alternate form of an `anyhow` error includes its causes.
        self.map_err(|error| format!("{error:#}"))
    }
}

impl TimedOut {
    pub fn new(what: &str, last_seen: String) -> TimedOut {
        TimedOut {
            what: what.to_owned(),
            last_seen,
        }
    }
}

impl fmt::Display for TimedOut {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "waited {} s in vain for {}; on a slow machine, raise {SCALE_VARIABLE}. Last seen: {}",
            limit().as_secs(),
            self.what,
            self.last_seen
        )
    }
}

impl std::error::Error for TimedOut {}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn until_returns_the_first_value_found() {
        let mut looks = [None, None, Some(7), Some(8)].into_iter();
        assert_eq!(until("a number", async || looks.next().flatten()).await, 7);
        assert_eq!(until_blocking("a number", || looks.next().flatten()), 8);
    }

    #[test]
    fn wait_ends_at_the_limit_with_the_last_state() {
        let pause = |waited| next_pause("a leader", waited, "term 3".to_owned());
        assert_eq!(pause(limit() / 2).unwrap(), PAUSE_MAX);
        let message = pause(limit()).unwrap_err().to_string();
        assert!(
            message.contains("a leader") && message.ends_with("term 3"),
            "{message}"
        );
    }
}
