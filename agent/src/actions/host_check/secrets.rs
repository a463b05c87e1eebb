//! Keeps passwords out of matches. Whoever may see a run reads them, and an inventory is stored for a long time.

use behaviour::{redact_variable, shell};
use catalogue::findings::Match;
use checks::Check;
use values::{HIDDEN, redact};

const BY_HAND: &str = "The line holds a password, so no command repeats it. Edit the file on the host.";

/// Hides the secrets in a match's texts, and drops the commands that would have to repeat one.
pub(super) fn hide(check: &Check, found: &mut Match) {
    // The value of a variable is shown only if it is the sign.
    let is_sign = !check.lists_inventory() && !check.needs_comparison();
    // A unit's setting looks like an assignment. The table has hidden its variables, except those beside one for the loader.
    let is_of_unit =
        found.place.contains("/systemd/") && !(found.detail.contains("LD_") && found.detail.contains(' '));
    let is_command = found.detail.starts_with("Exec") || is_of_unit;
    let shown =
        match found.table == "startup" && !is_sign && !is_command && shell::only_assigns(&found.detail) {
            true => redact_variable(&found.detail),
            false => redact(&found.detail),
        };
    let is_hidden = shown != found.detail;
    found.detail = shown.into_owned();
    // A line that its table has redacted is not the line of the file.
    let has_secret = |text: &str| is_hidden || text.contains(HIDDEN) || redact(text) != text;
    let commands = found.remedies.len() + usize::from(found.on_host.is_some());
    (found.remedies).retain(|remedy| !remedy.text.as_deref().is_some_and(has_secret));
    (found.on_host).take_if(|all| {
        all.iter()
            .any(|command| command.contains("sed -i") && has_secret(command))
    });
    if found.remedies.len() + usize::from(found.on_host.is_some()) < commands {
        found.advice = Some(BY_HAND.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn secrets_reach_neither_the_detail_nor_a_command() {
        let cron = include_str!("../../../../library/checks/cron-job.yaml");
        let line = include_str!("../../../../library/checks/other-startup-line.yaml");
        for (check, kind, path, text, keeps_command) in [
            (
                cron,
                "cron",
                "/etc/crontab",
                "@daily root mysqldump -uroot -phunter2 shop",
                false,
            ),
            (line, "environment", "/etc/environment", "DATABASE=hunter2", false),
            (
                line,
                "systemd_dropin",
                "/etc/systemd/system/a.d/b",
                "Environment=LD_PRELOAD=/a.so",
                true,
            ),
            (
                line,
                "systemd_dropin",
                "/etc/systemd/system/a.d/b",
                "Environment=LD_PRELOAD=/a.so DB=hunter2",
                false,
            ),
            (cron, "cron", "/etc/crontab", "@daily root mkdir -p /srv/a", true),
        ] {
            let row = json!({"kind": kind, "path": path, "line": 1, "text": text, "provenance": "modified"});
            let check = Check::parse(check).unwrap();
            let mut found = check.describe(&row, None);
            assert_eq!(found.remedies.len(), 1, "{text}");
            hide(&check, &mut found);
            assert!(!format!("{found:?}").contains("hunter2"), "{found:?}");
            assert_eq!(found.remedies.len(), usize::from(keeps_command), "{text}");
        }
    }
}
