//! Signals about somebody who blinds Cordon on this host, and who that is.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use catalogue::recorder::State;
use catalogue::signal::{Level, RECORD_DELETED, RECORDER_OFF, Signal};
use catalogue::table::Row as _;
use catalogue::table::timeline::{RECORD, Record};
use host::ActionError;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Found;
use super::look::query;
use crate::context::Environment;
use crate::runner::Executor;

/// How far back the login behind a signal is searched.
const LOGINS_MS: i64 = 7 * 86_400_000;
/// Some logs have only whole seconds.
const PRECISION_MS: i64 = 1_000;

/// What the last look has seen of the recorder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecorderSeen {
    pub was_on: bool,
    /// The name and the beginning of a piece that only an eviction may remove.
    oldest_piece: Option<(String, i64)>,
}

impl Found {
    /// A high signal that the agent raises by itself, now.
    pub(crate) fn tampering(rule: &str, title: String) -> Found {
        let signal = Signal {
            rule: rule.to_owned(),
            title,
            level: Level::High,
            time_ms: Some(program::now_ms().cast_signed()),
            account: None,
            address: None,
            path: None,
            pid: None,
            container: None,
            likeness: rulesets::signals::hash([rule]),
        };
        Found {
            signal,
            session: None,
        }
    }
}

impl RecorderSeen {
    /// Raises a signal if the recorder was turned off, or its record deleted, since the last call. It blocks.
    pub fn compare(
        &mut self,
        state: State,
        state_dir: &Path,
        now_ms: i64,
    ) -> Result<Vec<Found>, ActionError> {
        let about = |path: &Path, rule, title: &str| {
            let mut found = Found::tampering(rule, title.to_owned());
            found.signal.path = Some(path.display().to_string());
            found
        };
        let mut all = Vec::new();
        if self.has_lost_record(state_dir, now_ms)? {
            let folder = crate::record::folder_in(state_dir);
            all.push(about(&folder, RECORD_DELETED, "Cordon's record was deleted"));
        }
        match state {
            State::Off if std::mem::take(&mut self.was_on) => {
                let config = host::layout::agent_config();
                all.push(about(&config, RECORDER_OFF, "Cordon's recorder was turned off"));
            }
            State::Recording => self.was_on = true,
            State::Off | State::Starting | State::Refused | State::Failed => {}
        }
        Ok(all)
    }

    /// The events of a deletion are lost with the record, so no rule can find them.
    #[cfg(target_os = "linux")]
    fn has_lost_record(&mut self, state_dir: &Path, now_ms: i64) -> Result<bool, ActionError> {
        /// A power cut can take a younger piece.
        const DURABLE_AFTER_MS: i64 = 60_000;

        let folder = crate::record::folder_in(state_dir);
        if (self.oldest_piece.as_ref()).is_some_and(|(name, _)| folder.join(name).exists()) {
            return Ok(false);
        }
        let reader = crate::record::files::open(state_dir)
            .map_err(|error| ActionError::new("io", error.to_string()))?;
        let gaps = Vec::from_iter(reader.iter().flat_map(|reader| reader.gaps(now_ms)));
        let is_evicted = |from_ms| {
            (gaps.iter()).any(|gap| gap.cause == recording::GapCause::Evicted && gap.to_ms >= from_ms)
        };
        let oldest = reader.iter().find_map(|reader| reader.pieces().first());
        let oldest = oldest.filter(|piece| now_ms - piece.from_ms >= DURABLE_AFTER_MS);
        let missing = std::mem::replace(
            &mut self.oldest_piece,
            oldest.map(|piece| (piece.name.clone(), piece.from_ms)),
        );
        Ok(missing.is_some_and(|(_, from_ms)| !is_evicted(from_ms)))
    }

    #[cfg(windows)]
    fn has_lost_record(&mut self, _: &Path, _: i64) -> Result<bool, ActionError> {
        Ok(false)
    }
}

/// Gives each signal of tampering the account and the address of its login. The host may not answer a trace afterwards.
pub(super) async fn name_logins(
    executor: &Arc<dyn Executor>,
    environment: &Environment,
    all: &mut [Found],
) -> Result<(), ActionError> {
    let rows = async |equals: Value| {
        let since = jiff::Timestamp::from_millisecond(program::now_ms().cast_signed() - LOGINS_MS);
        let since = since.unwrap_or_default().to_string();
        let parameters = json!({"table": "timeline", "changed_since": since, "equals": equals});
        let keep = |cells: &Value, rows: &mut Vec<Record>| rows.push(Record::from_json(cells));
        (query(executor, environment, parameters, keep).await).map(|(rows, _gap)| rows)
    };
    if let Some(found) = all.iter_mut().find(|found| found.signal.rule == RECORDER_OFF) {
        let kinds = ["file_changed", "file_created"];
        let writes = rows(json!({"kind": kinds, "source": [RECORD], "path": [found.signal.path]})).await?;
        if let Some(write) = writes.into_iter().max_by_key(|row| row.time_ms) {
            (found.signal.account, found.session) = (write.user, write.session);
        }
    }
    let is_unnamed = |found: &&mut Found| {
        found.signal.is_tampering() && found.signal.account.is_some() && found.signal.address.is_none()
    };
    let unnamed = Vec::from_iter(all.iter_mut().filter(is_unnamed));
    if !unnamed.is_empty() {
        let logins = rows(json!({"kind": ["login"]})).await?;
        for found in unnamed {
            if let Some(login) = login_of(found, &logins) {
                found.signal.account.clone_from(&login.user);
                found.signal.address = login.event.peer().map(|peer| peer.to_string());
            }
        }
    }
    Ok(())
}

/// The login of the signal's session. sudo logs no session, so there it is a login of the account, unless that account
/// is logged in from several places.
fn login_of<'a>(Found { signal, session }: &Found, logins: &'a [Record]) -> Option<&'a Record> {
    let time_ms = signal.time_ms?;
    let earlier = logins
        .iter()
        .filter(|login| login.time_ms <= time_ms + PRECISION_MS);
    if session.is_some() {
        // The numbers of sessions begin again at each boot.
        return (earlier.filter(|login| login.session == *session)).max_by_key(|login| login.time_ms);
    }
    // A process without a session belongs to no login.
    if signal.rule != catalogue::signal::AGENT_TAMPERING || signal.path.is_some() {
        return None;
    }
    let is_open =
        |login: &&Record| (login.event.ended_ms()).is_none_or(|ended_ms| time_ms <= ended_ms + PRECISION_MS);
    let open = Vec::from_iter(
        earlier
            .filter(|login| login.user == signal.account)
            .filter(is_open),
    );
    let places = BTreeSet::from_iter(
        open.iter()
            .map(|login| login.event.peer().map(|peer| peer.to_string())),
    );
    open.first().copied().filter(|_| places.len() == 1)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use catalogue::signal::{AGENT_STOPPED, AGENT_TAMPERING};
    use recording::{Action, Event, Process, Writer};

    use super::*;

    const MINUTE_MS: i64 = 60_000;

    fn write_pieces(state_dir: &Path, times_ms: std::ops::Range<i64>) {
        for time_ms in times_ms {
            // Each writer has new allowances, so all pieces are in one lane.
            let mut writer = Writer::open(crate::record::folder_in(state_dir), 0, time_ms).unwrap();
            let process = Process {
                pid: 7,
                start_ms: 1,
                parent: None,
                program: "/bin/id".into(),
                script: None,
                arguments: "id".into(),
                uid: 0,
                session: None,
                cgroup: "/".into(),
            };
            let event = Event {
                time_ms,
                process: process.into(),
                action: Action::Execute,
                client: None,
                first_seen_ms: 1,
                repeats: 0,
            };
            writer.add(&event).unwrap();
            writer.finish(time_ms).unwrap();
        }
    }

    #[test]
    fn tampering_with_the_recorder_is_raised_once_and_an_eviction_is_none() {
        let (folder, mut seen) = (tempfile::tempdir().unwrap(), RecorderSeen::default());
        let mut compare = |state| {
            let all = seen.compare(state, folder.path(), 10 * MINUTE_MS).unwrap();
            Vec::from_iter(all.into_iter().map(|found| found.signal.rule)).join(" ")
        };
        assert_eq!(compare(State::Off), "");
        write_pieces(folder.path(), 1..2);
        assert_eq!(compare(State::Recording), "");

        write_pieces(folder.path(), 2..50);
        let reach_ms = crate::record::files::open(folder.path())
            .unwrap()
            .unwrap()
            .reach_ms();
        assert!(reach_ms > Some(1), "the first piece is evicted");
        assert_eq!([State::Recording, State::Failed].map(&mut compare), ["", ""]);

        assert_eq!([State::Off; 2].map(&mut compare), [RECORDER_OFF, ""]);
        std::fs::remove_dir_all(crate::record::folder_in(folder.path())).unwrap();
        assert_eq!([State::Off; 2].map(&mut compare), [RECORD_DELETED, ""]);
    }

    #[test]
    fn tampering_is_tied_to_a_login_only_if_no_other_can_have_done_it() {
        let login = |user: &str, from: &str, session: &str, time_ms: i64, ended_ms: Option<i64>| {
            Record::from_json(&json!({
                "kind": "login", "text": "", "source": "log", "user": user, "remote_address": from, "session": session,
                "time_ms": time_ms, "ended_ms": ended_ms,
            }))
        };
        let logins = [
            login("ann", "192.0.2.1", "4", 0, Some(MINUTE_MS)),
            login("ann", "192.0.2.2", "4", 2 * MINUTE_MS, None),
            login("root", "192.0.2.3", "5", 0, None),
            login("root", "192.0.2.4", "6", 0, None),
        ];
        for (rule, account, session, expected) in [
            (AGENT_STOPPED, "root", Some("4"), Some("192.0.2.2")),
            (AGENT_STOPPED, "ann", None, None),
            (AGENT_TAMPERING, "ann", None, Some("192.0.2.2")),
            (AGENT_TAMPERING, "root", None, None),
        ] {
            let mut found = Found::tampering(rule, String::new());
            (found.signal.account, found.signal.time_ms) = (Some(account.to_owned()), Some(3 * MINUTE_MS));
            found.session = session.map(str::to_owned);
            let from = login_of(&found, &logins).and_then(|login| login.event.peer());
            assert_eq!(
                from.map(|peer| peer.to_string()).as_deref(),
                expected,
                "{rule} {account}"
            );
        }
    }
}
