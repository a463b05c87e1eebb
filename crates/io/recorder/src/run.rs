//! The recorder's start and its loop.

use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd as _;
use std::time::Duration;

use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use recording::{Action, ActionKind, Change, Event, GapCause, Protocol, Writer};

use crate::clock::Now;
use crate::folding::Folding;
use crate::message::Message;
use crate::patterns::{self, Patterns};
use crate::probes::Probes;
use crate::processes::Processes;
use crate::self_test::Tested;
use crate::{Error, Report, Settings, channel, failed, files, rights, self_test};

/// How often the ring is read, unless it fills sooner.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// How long the recorder sleeps on a host where nothing happens. Readers take a much longer silence for a gap.
const SLEEP_MAX: Duration = Duration::from_secs(4);
/// With [`LOOK_EVERY`], this makes an event readable within a second.
const FLUSH_EVERY_MS: u64 = 500;
const SWEEP_EVERY_MS: u64 = 10_000;

/// Records until standard input ends or SIGTERM arrives, and writes [`Report`]s to standard output. A line on standard
/// input finishes the open pieces.
///
/// The process must have one thread. Afterwards it has no rights left, and can only exit.
///
/// # Errors
/// The kernel refuses the probes, which is also reported, or the record cannot be written. A full disk is only a gap.
pub fn run(settings: Settings) -> Result<(), Error> {
    channel::open().map_err(failed("prepare standard input and output"))?;
    let started = Recorder::start(&settings);
    if let Err(Error::Refused(reason)) = &started {
        channel::report(&Report::Refused {
            reason: reason.clone(),
        });
    }
    started?.record().map_err(failed("write the record"))
}

struct Recorder {
    probes: Probes,
    poll: Poll,
    processes: Processes,
    folding: Folding,
    patterns: Patterns,
    writer: Writer,
    /// The kinds of which no event has arrived yet, not even in the self-test.
    missing: Vec<ActionKind>,
    /// The kernel's count of lost events at the last flush.
    losses: u64,
    flushed_ms: i64,
    /// Whether a message has arrived since the last flush, whether an event was stored, and whether one of a login was.
    has_message: bool,
    has_event: bool,
    has_login_event: bool,
    /// Whether the probes wake the recorder with their next message.
    is_asleep: bool,
}

impl Recorder {
    fn start(settings: &Settings) -> Result<Recorder, Error> {
        let Tested {
            mut probes,
            hooks,
            missing,
        } = self_test::load_tested_probes(settings)?;
        let mut patterns = Patterns::open(&settings.folder).map_err(failed("open the record's patterns"))?;
        let losses = probes.lost();
        let program_ids = probes.start().map_err(failed("start the probes"))?;
        let now = Now::read();
        let boot_id = procfs::sys::kernel::random::boot_id().map_err(failed("read the boot's id"))?;
        let boot_ms = patterns.boot_ms(&boot_id, now.time_ms_at(0));
        let processes = Processes::seed(boot_ms, settings.redact).map_err(failed("list the processes"))?;

        let budget_bytes = settings.budget_bytes.saturating_sub(patterns::FILE_BYTES);
        let mut writer =
            Writer::open(&settings.folder, budget_bytes, now.time_ms).map_err(failed("open the record"))?;
        writer.listen(|change| {
            channel::report(&match change {
                Change::Finished {
                    name,
                    from_ms,
                    to_ms,
                    sha256,
                } => Report::Finished {
                    name,
                    from_ms,
                    to_ms,
                    sha256: hex::encode(sha256),
                },
                Change::Evicted { name } => Report::Evicted { name },
            });
        });
        let poll = Poll::new().map_err(failed("watch the ring"))?;
        for descriptor in [probes.ring.as_raw_fd(), io::stdin().as_raw_fd()] {
            poll.registry()
                .register(&mut SourceFd(&descriptor), Token(0), Interest::READABLE)
                .map_err(failed("watch the ring and standard input"))?;
        }
        // The kernel's types took tens of megabytes in small pieces.
        os::release_free_memory();
        rights::give_up(&settings.folder).map_err(failed("give up the recorder's rights"))?;
        channel::report(&Report::Started {
            missing: missing.clone(),
            hooks,
            program_ids,
        });
        Ok(Recorder {
            probes,
            poll,
            processes,
            folding: Folding::default(),
            patterns,
            writer,
            missing,
            losses,
            flushed_ms: now.time_ms,
            has_message: false,
            has_event: false,
            has_login_event: false,
            is_asleep: false,
        })
    }

    fn record(mut self) -> io::Result<()> {
        let (mut wakeups, mut swept_ms) = (Events::with_capacity(2), self.flushed_ms);
        loop {
            let (requests, now) = (channel::receive(), Now::read());
            let is_behind = self.read_ring(now)?;
            let pause = if is_behind {
                Duration::ZERO
            } else {
                self.choose_pause()
            };
            let is_asked = requests.must_stop || requests.flushes > 0;
            if is_asked || self.folding.is_due(now.time_ms) {
                self.store_repeats(now)?;
            }
            if is_asked || now.time_ms.abs_diff(self.flushed_ms) >= FLUSH_EVERY_MS {
                self.flush(now)?;
            }
            for _ in 0..requests.flushes {
                self.writer.finish(now.time_ms)?;
                channel::report(&Report::Flushed);
            }
            if requests.must_stop {
                return Ok(());
            }
            if now.time_ms.abs_diff(swept_ms) >= SWEEP_EVERY_MS {
                self.processes.sweep();
                swept_ms = now.time_ms;
            }
            match self.poll.poll(&mut wakeups, Some(pause)) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                result => result?,
            }
        }
    }

    /// The recorder sleeps only after a whole pause in which the probes would have woken it. So it cannot sleep over a
    /// message that was on its way when it told them.
    fn choose_pause(&mut self) -> Duration {
        let is_quiet = !self.has_message && !self.has_event;
        let was_asleep = std::mem::replace(&mut self.is_asleep, is_quiet);
        self.probes.set_asleep(is_quiet);
        if is_quiet && was_asleep {
            SLEEP_MAX
        } else {
            LOOK_EVERY
        }
    }

    /// Handles at least the messages up to `now`. Returns whether it left any, so that a flood cannot delay a flush.
    fn read_ring(&mut self, now: Now) -> io::Result<bool> {
        let mut events = Vec::new();
        while let Some(parsed) = self.probes.ring.next().map(|bytes| Message::parse(&bytes)) {
            self.has_message = true;
            let time_ms = now.time_ms_at(parsed.as_ref().map_or(now.uptime_ns, |message| message.uptime_ns));
            if parsed.is_none_or(|message| self.processes.apply(message, time_ms, &mut events).is_err()) {
                self.writer
                    .add_gap(GapCause::LostEvents.between(self.flushed_ms, time_ms));
            }
            for event in events.drain(..) {
                self.missing.retain(|kind| *kind != event.action.kind());
                if self.folding.is_due(now.time_ms) {
                    self.store_repeats(now)?;
                }
                if is_worth_storing(&event.action)
                    && let Some(event) = self.folding.admit(event)
                {
                    self.store(event)?;
                }
            }
            if time_ms > now.time_ms + LOOK_EVERY.as_millis() as i64 {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn store(&mut self, mut event: Event) -> io::Result<()> {
        event.first_seen_ms = self.patterns.first_seen_ms(&event);
        self.has_event = true;
        self.has_login_event |= event.is_of_login();
        self.writer.add(&event)
    }

    fn store_repeats(&mut self, now: Now) -> io::Result<()> {
        self.folding
            .release(now.time_ms)
            .into_iter()
            .try_for_each(|event| self.store(event))
    }

    fn flush(&mut self, now: Now) -> io::Result<()> {
        let losses = self.probes.lost() + self.probes.skipped()?;
        if std::mem::replace(&mut self.losses, losses) != losses {
            // The count includes losses after `now`, while the ring was read.
            self.writer
                .add_gap(GapCause::LostEvents.between(self.flushed_ms, Now::read().time_ms));
        }
        for kind in &self.missing {
            self.writer
                .add_gap(GapCause::Refused(*kind).between(self.flushed_ms, now.time_ms));
        }
        self.flushed_ms = now.time_ms;
        channel::retry();
        self.patterns.save()?;
        self.writer.flush(now.time_ms)?;
        self.has_message = false;
        if std::mem::take(&mut self.has_event) {
            let has_login_event = std::mem::take(&mut self.has_login_event);
            channel::report(&Report::Recorded { has_login_event });
        }
        Ok(())
    }
}

fn is_worth_storing(action: &Action) -> bool {
    match action {
        Action::Execute | Action::Accept(_) => true,
        // These ask the local resolver, or only look up a route and send nothing.
        Action::Connect(connection) => {
            connection.protocol == Protocol::Tcp || !connection.remote.ip().is_loopback()
        }
        Action::Write { path, .. } | Action::Rename { to: path, .. } | Action::Delete { path } => {
            files::is_stored(path)
        }
        Action::Read { path } => files::can_hold_secrets(path),
    }
}
