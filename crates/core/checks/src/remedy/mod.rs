//! The actions that remove what a row is about.

mod choice;
mod line;

use std::collections::BTreeMap;

use approval::secrets::covers;
use catalogue::Json;
use catalogue::findings::{Finding, Match, Remedy, Removal};
use catalogue::removal::{COMMAND_FILES, Trait};
use serde_json::{Map, Value, json};

pub use self::choice::Row;
pub use self::line::{Excerpt, LINES_MAX};

/// Files that often belong to no package, and without which a host does not boot or lets nobody in.
const VITAL: &[&str] = &[
    "/boot/*cmdline.txt",
    "/boot/firmware",
    "/boot/grub*",
    "/boot/init*",
    "/boot/loader",
    "/boot/vmlinu*",
    "/etc/*shadow",
    "/etc/apt/sources.list",
    "/etc/crypttab",
    "/etc/default/grub",
    "/etc/fstab",
    "/etc/group",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/kernel/cmdline",
    "/etc/machine-id",
    "/etc/netplan",
    "/etc/network/interfaces",
    "/etc/NetworkManager/system-connections",
    "/etc/nsswitch.conf",
    "/etc/pam.d/*-auth",
    "/etc/pam.d/common-*",
    "/etc/passwd",
    "/etc/profile",
    "/etc/selinux",
    "/etc/ssh/ssh_host_*",
    "/etc/ssh/sshd_config",
    "/etc/sudoers",
    "/etc/sysconfig/network*/ifcfg-*",
    "/etc/systemd/network",
    ".ssh/authorized_keys*",
    "pg_hba.conf",
    "postgresql*.conf",
];

/// The agent changes nothing of these files by a path, not even their mode.
const PROTECTED: &[&str] = &[
    "/etc/*shadow",
    "/etc/fstab",
    "/etc/group",
    "/etc/nsswitch.conf",
    "/etc/passwd",
];
/// Where packages put what runs.
const PACKAGES_PLACES: &[&str] = &[
    "/bin",
    "/boot",
    "/etc",
    "/lib*",
    "/opt",
    "/sbin",
    "/usr",
    "/var/lib/dpkg",
];

/// For a host whose package database is damaged. Its own files then seem to come from no package. The match stays,
/// because an intruder can do that damage.
pub fn withhold_from_system(found: &mut Match) {
    let mut files = found.links.iter().filter_map(|link| link.strip_prefix("file:"));
    if found.provenance.is_some()
        && files.any(|path| PACKAGES_PLACES.iter().any(|place| covers(place, path.as_bytes())))
    {
        if found.provenance.as_deref() == Some("unowned") {
            found.provenance = Some("unknown".to_owned());
        }
        found.remedies.clear();
        (found.on_host, found.reinstall) = (None, None);
        found.advice = Some("The package database was not read whole, so this may be a part of the system. Mend what the gaps name, and check again.".to_owned());
    }
}

fn is_protected(path: &str) -> bool {
    PROTECTED.iter().any(|pattern| covers(pattern, path.as_bytes()))
}

/// Whether a remedy takes a line out of a file other than a crontab or a shell's profile.
pub(crate) fn edits_settings_or_code(remedy: &Remedy) -> bool {
    let path = remedy.path.as_deref().unwrap_or_default().as_bytes();
    remedy.text.is_some() && !COMMAND_FILES.iter().any(|pattern| covers(pattern, path))
}

pub(crate) fn is_vital(path: &str) -> bool {
    VITAL.iter().any(|pattern| covers(pattern, path.as_bytes()))
}

/// The remedies of findings about one implant, each once, in the order of use.
pub fn of_group(group: &[Finding]) -> Vec<&Remedy> {
    let mut all: Vec<&Remedy> = Vec::new();
    for remedy in group.iter().flat_map(|finding| &finding.r#match.remedies) {
        if !all.contains(&remedy) {
            all.push(remedy);
        }
    }
    let takes_file = |remedy: &Remedy| remedy.action == Removal::Quarantine && remedy.only.is_none();
    // A file that loses a line has other lines that should stay, unless the file itself is a sign.
    let signs = (group.iter().map(|finding| &finding.r#match))
        .filter(|found| found.table == "files" && found.only_if.is_none());
    let hostile = Vec::from_iter(
        signs
            .flat_map(|found| &found.remedies)
            .filter(|remedy| takes_file(remedy)),
    );
    all.retain(|remedy| remedy.text.is_none() || hostile.iter().all(|file| file.path != remedy.path));
    let edited = Vec::from_iter(
        all.iter()
            .filter(|remedy| remedy.text.is_some())
            .map(|remedy| &remedy.path),
    );
    all.retain(|remedy| !takes_file(remedy) || !edited.contains(&&remedy.path));
    let taken = Vec::from_iter(
        all.iter()
            .filter(|remedy| takes_file(remedy))
            .map(|remedy| &remedy.path),
    );
    all.retain(|remedy| remedy.only.is_none() || !taken.contains(&&remedy.path));
    // Traits go while the hash still fits. A privilege is only taken from a file that others cannot write.
    all.sort_by_key(|remedy| {
        (
            remedy.only.is_none(),
            remedy.only != Some(Trait::WorldWritable),
            remedy.action,
            // Rollbacks go in reverse, and systemd starts no socket or timer whose service is masked.
            remedy
                .unit
                .as_ref()
                .is_some_and(|unit| unit.ends_with(".service")),
        )
    });
    all
}

/// Drops the quarantine of each file that loses a line in another group. After that edit, its hash would not fit.
pub fn keep_edited_files(findings: &mut [Finding]) {
    let mut editors = BTreeMap::new();
    for finding in &*findings {
        let edits = finding
            .r#match
            .remedies
            .iter()
            .filter(|remedy| remedy.text.is_some());
        editors.extend(edits.map(|edit| ((finding.host.clone(), edit.path.clone()), finding.group.clone())));
    }
    for Finding {
        host, group, r#match, ..
    } in findings
    {
        r#match.remedies.retain(|remedy| {
            let editor = editors.get(&(host.clone(), remedy.path.clone()));
            remedy.action != Removal::Quarantine
                || remedy.only.is_some()
                || editor.is_none_or(|one| one == group)
        });
    }
}

/// Whether the action of a remedy needs `secrets: true`.
pub fn needs_secrets(remedy: &Remedy) -> bool {
    remedy.secrets == Some(true) || edits_settings_or_code(remedy)
}

/// The parameters of a remedy's action.
pub fn parameters(remedy: &Remedy) -> Map<String, Value> {
    let mut with = match remedy.action {
        Removal::Kill => {
            json!({"signal": "KILL", "processes": [{"pid": remedy.pid, "start_ticks": remedy.start_ticks}]})
        }
        _ => remedy.to_json(),
    };
    if let (Some(path), Some(bytes)) = (&remedy.path, &remedy.path_base64) {
        with["path"] = json!({"path": path, "path_base64": bytes});
    }
    if needs_secrets(remedy) {
        with["secrets"] = true.into();
    }
    let mut with = with.as_object().cloned().unwrap_or_default();
    with.retain(|key, _| key != "action" && key != "path_base64");
    with
}

/// A remedy in a few words. `name` shortens what it acts on.
pub fn words(remedy: &Remedy, name: impl Fn(&str) -> String) -> String {
    let object = (remedy.path.as_deref())
        .or(remedy.unit.as_deref())
        .or(remedy.user.as_deref());
    let name = name(object.unwrap_or_default());
    match remedy.action {
        Removal::RemoveKey => format!("Remove the key of {name}"),
        Removal::DisableService if remedy.text.is_some() => format!("Take the line out of {name}"),
        Removal::DisableService | Removal::DisableAccount => format!("Disable {name}"),
        Removal::Quarantine => match remedy.only {
            Some(which) => format!("Take {} from {name}", which.as_str()),
            None => format!("Quarantine {name}"),
        },
        Removal::Kill => format!("End process {}", remedy.pid.unwrap_or_default()),
    }
}

/// The command that carries out a remedy on a host, quoted for a shell.
pub fn command(host: &str, remedy: &Remedy) -> String {
    let pairs = parameters(remedy).into_iter().map(|(key, value)| match value {
        Value::String(text) => format!("{key}={text}"),
        other => format!("{key}={other}"),
    });
    let words = ["cordon", "do", remedy.action.as_str(), host, "--"].map(str::to_owned);
    values::escape::shell(words.into_iter().chain(pairs))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(table: &str, mut row: Value, expected: &[&str]) {
        let sha256 = "a".repeat(64);
        row["sha256"] = sha256.clone().into();
        let commands = Row::read(table, &row).remedies().into_iter().map(|remedy| {
            let action = catalogue::find(remedy.action.as_str()).unwrap();
            assert_eq!(action.check_parameters(&parameters(&remedy).into()), [""; 0]);
            command("h", &remedy)
                .replace(&sha256, "HASH")
                .replace("cordon do ", "")
        });
        assert_eq!(Vec::from_iter(commands), expected);
    }

    #[test]
    fn remedy_fits_its_action_and_quotes_the_text_of_hosts() {
        let row = json!({"kind": "cron", "path": "/etc/crontab", "text": "@reboot\ta '$(b)'"});
        check(
            "startup",
            row,
            &[r"service.disable h -- path=/etc/crontab $'text=@reboot\011a \047$(b)\047'"],
        );
        let row = json!({"kind": "systemd_unit", "path": "/a;b", "name": "a.service", "per_user": false});
        check(
            "startup",
            row,
            &[
                "service.disable h -- unit=a.service",
                "file.quarantine h -- 'path=/a;b' sha256=HASH",
            ],
        );
        let row = json!({"path": "/\\xff", "path_base64": "L/8=", "target": "/b"});
        check(
            "files",
            row,
            &[r#"file.quarantine h -- 'path={"path":"/\\xff","path_base64":"L/8="}' target=/b"#],
        );
        let row = json!({"pid": 7, "start_ticks": 9});
        check(
            "sockets",
            row,
            &[r#"process.kill h -- signal=KILL 'processes=[{"pid":7,"start_ticks":9}]'"#],
        );
    }

    #[test]
    fn remedy_asks_for_signatures_for_a_line_of_settings() {
        for (table, kind, path) in [
            ("startup", "pam", "/etc/pam.d/common-auth"),
            ("accounts", "sudo", "/etc/sudoers"),
            ("network", "host", "/etc/hosts"),
        ] {
            let row = json!({"kind": kind, "path": path, "text": "a", "command": "pam_exec.so"});
            check(
                table,
                row,
                &[&format!("service.disable h -- path={path} text=a secrets=true")],
            );
        }
    }

    #[test]
    fn remedy_takes_only_the_traits_that_its_check_names() {
        let row = json!({"path": "/usr/bin/su", "sha256": "a".repeat(64), "traits": ["setuid", "immutable"]});
        let remedies = Row::read("files", &row).remedies_for(&[Trait::Immutable, Trait::AppendOnly]);
        assert_eq!(
            Vec::from_iter(remedies.iter().map(|remedy| remedy.only)),
            [Some(Trait::Immutable)]
        );
    }

    #[test]
    fn remedy_takes_no_line_out_of_a_block_of_a_shell() {
        let count = |text: &str| {
            Row::read(
                "startup",
                &json!({"kind": "shell", "path": "/root/.profile", "added": true, "text": text}),
            )
            .remedies()
            .len()
        };
        assert_eq!(
            ["if a; then", "  b", "else", "fi # c", "sudo(){", "}", "a |"].map(count),
            [0; 7]
        );
        assert_eq!(["a &", "if a; then b; fi", "sudo() { ${a}; }"].map(count), [1; 3]);
    }

    #[test]
    fn remedy_takes_an_added_block_whole() {
        let row = json!({"kind": "shell", "path": "/root/.profile", "added": true, "text": " b", "added_block": "if a; then\n b\nfi"});
        check(
            "startup",
            row,
            &[r"service.disable h -- path=/root/.profile $'text=if a; then\012 b\012fi'"],
        );
    }

    #[test]
    fn remedy_quarantines_a_transient_unit_and_no_generated_one() {
        let row = |kind: &str, folder: &str| {
            let path = format!("/run/systemd/{folder}/a.service");
            json!({"kind": kind, "path": path, "name": "a.service", "per_user": false})
        };
        let disable = "service.disable h -- unit=a.service";
        let quarantine = "file.quarantine h -- path=/run/systemd/transient/a.service sha256=HASH";
        check(
            "startup",
            row("systemd_unit", "transient"),
            &[disable, quarantine],
        );
        check("startup", row("systemd_unit", "generator.late"), &[disable]);
        check(
            "startup",
            row("systemd_link", "generator/b.target.wants"),
            &[disable],
        );
    }

    #[test]
    fn remedy_takes_an_added_line_and_leaves_its_file() {
        for (kind, path, text) in [
            ("environment", "/etc/shop/shop.env", "LD_PRELOAD=/a.so"),
            (
                "systemd_unit",
                "/etc/systemd/system/shop.service",
                "ExecStartPre=/tmp/a",
            ),
            ("motd", "/etc/update-motd.d/20-company", "/tmp/a"),
        ] {
            let row =
                json!({"kind": kind, "path": path, "text": text, "name": "shop.service", "per_user": false});
            check(
                "startup",
                row,
                &[&format!(
                    "service.disable h -- path={path} text={text} secrets=true"
                )],
            );
        }
        let row = json!({"kind": "systemd_dropin", "path": "/a.conf", "text": "ExecStart=/tmp/a"});
        check("startup", row, &["file.quarantine h -- path=/a.conf sha256=HASH"]);
    }

    #[test]
    fn remedy_takes_a_directive_and_never_the_site() {
        let texts = |text: &str| {
            let row = json!({"kind": "server_setting", "path": "/etc/nginx/a", "target": "b", "text": text});
            Vec::from_iter(
                Row::read("startup", &row)
                    .remedies()
                    .into_iter()
                    .map(|remedy| remedy.text),
            )
        };
        assert_eq!(texts("    alias /;"), [Some("alias /;".to_owned())]);
        for text in [
            "  location /a { alias /;",
            "sub_filter a",
            "  '$request_body';",
            "log_format a $b;",
        ] {
            assert!(texts(text).is_empty(), "{text}");
        }
    }

    #[test]
    fn remedy_leaves_what_the_host_needs() {
        check(
            "startup",
            json!({"kind": "pam", "path": "/etc/pam.d/common-auth", "text": "a"}),
            &[],
        );
        check(
            "files",
            json!({"path": "/usr/bin/find", "provenance": "packaged"}),
            &[],
        );
        check("accounts", json!({"kind": "user", "username": "root"}), &[]);
        check("sockets", json!({"pid": 1, "start_ticks": 9}), &[]);
    }
}
