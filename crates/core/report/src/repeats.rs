//! Tells each act of the intruder once, although several logs have a record of it.

use catalogue::table::timeline::EventKind;
use catalogue::trace::Step;

use crate::Attack;

/// The most by which two logs differ about the time of one act. Some have only whole seconds.
const SAME_MOMENT_MS: u64 = 2_000;

impl Attack {
    /// [`Attack::steps`] without those that repeat another.
    pub fn distinct_steps(&self) -> Vec<(u64, &Step)> {
        let mut told: Vec<(u64, &Step)> = Vec::new();
        for (at_ms, step) in self.steps() {
            let mut recent = told
                .iter_mut()
                .rev()
                .take_while(|(earlier_ms, _)| at_ms - earlier_ms <= SAME_MOMENT_MS);
            match recent.find(|(_, earlier)| are_one_act(earlier, step)) {
                Some((_, earlier)) if detail(step) > detail(earlier) => *earlier = step,
                Some(_) => {}
                None => told.push((at_ms, step)),
            }
        }
        told
    }
}

fn are_one_act(one: &Step, other: &Step) -> bool {
    let is_same_login = [one, other]
        .iter()
        .all(|step| step.kind == Some(EventKind::Login))
        && one.address.is_some()
        && (&one.account, &one.address) == (&other.account, &other.address);
    let is_same_command = starts(one, other) || starts(other, one);
    one.host == other.host && (one.id == other.id || is_same_login || is_same_command)
}

/// Whether `process` is what `sudo` has started. The log of sudo has the whole path of the program.
fn starts(sudo: &Step, process: &Step) -> bool {
    sudo.kind == Some(EventKind::Sudo)
        && process.kind != sudo.kind
        && sudo
            .command
            .as_deref()
            .zip(process.command.as_deref())
            .is_some_and(|(asked, ran)| {
                asked.strip_suffix(ran).is_some_and(|folder| {
                    folder.is_empty() || (folder.ends_with('/') && !folder.contains(' '))
                })
            })
}

/// Of two records of one act, the one that says more stays. That of sudo names the person's own account.
fn detail(step: &Step) -> (usize, bool, usize) {
    (
        step.signs.len(),
        step.kind == Some(EventKind::Sudo),
        step.text.len(),
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_act_with_two_records_is_told_once() {
        let steps = [
            ("a", 0, "login", "ann", "", "logged in"),
            ("b", 0, "login", "ann", "", "logged in with a key"),
            (
                "c",
                5,
                "sudo",
                "ann",
                "/usr/bin/cat /etc/shadow",
                "ran cat as root",
            ),
            ("d", 5, "process", "root", "cat /etc/shadow", "ran cat"),
            ("e", 6, "process", "root", "etc/shadow", "ran something else"),
            ("f", 9, "login", "ann", "", "logged in again"),
        ];
        let added = steps.map(|(id, second, kind, account, command, text)| {
            json!({
                "id": id, "time": format!("2026-01-01T00:00:0{second}Z"), "host": "web-1", "account": account,
                "text": text, "certainty": "recorded", "source": "", "record": "", "signs": [], "kind": kind,
                "address": (kind == "login").then_some("203.0.113.9"), "command": (!command.is_empty()).then_some(command),
            })
        });
        let attack: Attack = serde_json::from_value(json!({"added": added})).unwrap();
        let told = Vec::from_iter(
            attack
                .distinct_steps()
                .into_iter()
                .map(|(_, step)| step.id.as_str()),
        );
        assert_eq!(told, ["b", "c", "e", "f"]);
    }
}
