//! Turns repeats into counts. Events with different commands, paths or addresses are never folded, so a flood hides none.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, Hash as _, Hasher as _};

use recording::{Action, Event};

/// How long repeats are counted before the count is stored.
const WINDOW_MS: u64 = 60_000;
/// So many equal executions or connections in a window keep their own process and ports, by which a trace joins them.
const EXACT_MAX: u32 = 48;
/// With so many groups, a window ends early.
const GROUPS_MAX: usize = 2048;

#[derive(Default)]
pub(crate) struct Folding {
    began_ms: i64,
    groups: HashMap<u64, Group, foldhash::quality::RandomState>,
}

#[derive(Default)]
struct Group {
    exact: u32,
    /// The latest repeat, which stands for the earlier ones.
    held: Option<Event>,
}

impl Folding {
    /// Returns the event if it must be stored now.
    pub fn admit(&mut self, mut event: Event) -> Option<Event> {
        let (process, mut key) = (&event.process, self.groups.hasher().build_hasher());
        let exact_max = match &event.action {
            Action::Connect(_) | Action::Accept(_) if event.is_of_login() => return Some(event),
            Action::Execute => {
                (
                    &process.arguments,
                    process.parent.as_ref().map(|parent| &parent.program),
                )
                    .hash(&mut key);
                EXACT_MAX
            }
            Action::Connect(connection) => {
                (connection.protocol, connection.remote).hash(&mut key);
                EXACT_MAX
            }
            Action::Accept(connection) => {
                (connection.local, connection.remote.ip()).hash(&mut key);
                EXACT_MAX
            }
            on_file => {
                (on_file, process.pid, process.start_ms).hash(&mut key);
                1
            }
        };
        (event.action.kind(), event.client.map(|client| client.ip())).hash(&mut key);
        (
            &process.cgroup,
            process.session,
            process.uid,
            &process.program,
            &process.script,
        )
            .hash(&mut key);
        let group = self.groups.entry(key.finish()).or_default();
        if group.exact < exact_max {
            group.exact += 1;
            return Some(event);
        }
        event.repeats = group
            .held
            .as_ref()
            .map_or(0, |held| held.repeats.saturating_add(1));
        group.held = Some(event);
        None
    }

    pub fn is_due(&self, now_ms: i64) -> bool {
        self.groups.len() >= GROUPS_MAX || now_ms.abs_diff(self.began_ms) >= WINDOW_MS
    }

    /// Begins a new window, and returns the repeats of the old one.
    pub fn release(&mut self, now_ms: i64) -> Vec<Event> {
        self.began_ms = now_ms;
        self.groups.drain().filter_map(|(_, group)| group.held).collect()
    }
}
