//! The files that Cordon's own measures have removed, changed or put back.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::FilePath;
use catalogue::measure::Kind;
use catalogue::removal::KeyRemoved;
use engine::state::TaskStatus;
use engine::state::people::access::View;
use engine::{State, Timestamp};
use serde::Deserialize;
use trace::Removal;

/// The files that locking an account rewrites, with their backups.
const ACCOUNT_FILES: [&str; 4] = ["/etc/passwd", "/etc/passwd-", "/etc/shadow", "/etc/shadow-"];

/// The parameters that name what a measure or its inverse changes.
#[derive(Deserialize)]
struct Subject {
    path: Option<FilePath>,
    to: Option<FilePath>,
    unit: Option<String>,
    user: Option<String>,
}

/// The key files of one host from which keys were removed, by account. The output of a restore does not name them.
type KeyFiles = BTreeMap<Option<String>, BTreeSet<String>>;

/// Only tasks that ended by `until` count, so that all rounds of a trace get the same files.
pub(super) fn of_measures(state: &State, view: &View<'_>, until: Timestamp) -> Vec<Removal> {
    let (mut removals, mut key_files) = (Vec::new(), BTreeMap::<_, KeyFiles>::new());
    for run in Vec::from_iter(state.runs_newest_first()).into_iter().rev() {
        for step in 0..run.steps.len() as u16 {
            let Some(kind) = run.kind(step).1.and_then(kind_of) else {
                continue;
            };
            for task in state.tasks(&run.id, step, 0) {
                if let Some(host) = task.agent.filter(|host| view.has_host(host))
                    && task.task.status == TaskStatus::Succeeded
                    && let Some(ended) = task.task.ended_at
                    && ended <= until
                    && let Some(subject) = super::parameters_of(run, &task)
                {
                    let output = task.output().unwrap_or_default();
                    let paths = changed_files(kind, subject, output, key_files.entry(host).or_default());
                    removals.extend(paths.into_iter().map(|path| Removal {
                        host: host.to_string(),
                        path,
                        period_ms: (task.task.queued_at.0.cast_signed(), ended.0.cast_signed()),
                    }));
                }
            }
        }
    }
    removals
}

/// The measure that an action begins or ends, if that changes files.
fn kind_of(action: &str) -> Option<Kind> {
    let measures = [
        (
            Kind::Account,
            &catalogue::ACCOUNT_DISABLE,
            &catalogue::ACCOUNT_ENABLE,
        ),
        (Kind::File, &catalogue::FILE_QUARANTINE, &catalogue::FILE_RESTORE),
        (Kind::Key, &catalogue::SSH_KEY_REMOVE, &catalogue::SSH_KEY_RESTORE),
        (
            Kind::Service,
            &catalogue::SERVICE_DISABLE,
            &catalogue::SERVICE_ENABLE,
        ),
    ];
    (measures.into_iter())
        .find_map(|(kind, begin, end)| [begin.name, end.name].contains(&action).then_some(kind))
}

fn changed_files(kind: Kind, subject: Subject, output: &str, key_files: &mut KeyFiles) -> Vec<String> {
    match (kind, subject.path) {
        (Kind::Account, _) => ACCOUNT_FILES.map(str::to_owned).into(),
        (Kind::Key, _) => {
            let known = key_files.entry(subject.user).or_default();
            if let Ok(removed) = serde_json::from_str::<KeyRemoved>(output) {
                known.extend(removed.lines.into_iter().map(|line| line.path.path));
            }
            known.iter().cloned().collect()
        }
        (_, Some(path)) => {
            let paths = [path].into_iter().chain(subject.to);
            paths.map(|path| path.as_text().to_owned()).collect()
        }
        // The link that masks the unit.
        (_, None) => Vec::from_iter(
            subject
                .unit
                .map(|unit| format!("/etc/systemd/system.control/{unit}")),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restored_key_changes_the_file_that_it_was_removed_from() {
        let mut key_files = KeyFiles::new();
        let removed =
            r#"{"lines": [{"path": "/keys", "line": 1, "modified_at_ms": 0}], "was_removed": false}"#;
        for (action, output) in [
            ("ssh_key.remove", removed),
            ("ssh_key.restore", r#"{"restored": true}"#),
        ] {
            let subject = serde_json::from_str(r#"{"user": "deploy"}"#).unwrap();
            assert_eq!(
                changed_files(kind_of(action).unwrap(), subject, output, &mut key_files),
                ["/keys"]
            );
        }
    }
}
