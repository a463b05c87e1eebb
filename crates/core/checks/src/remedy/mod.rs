//! The actions that remove what a row is about.

use approval::secrets::covers;
use catalogue::Json;
use catalogue::findings::{Finding, Match, Remedy, Removal};
use catalogue::removal::{COMMAND_FILES, SETTING_FILES, Trait};
use serde_json::{Map, Value, json};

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
/// systemd deletes these files when their unit is disabled. It leaves the file of a transient unit.
const GENERATED: &[&str] = &["/run/systemd/generator*"];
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

/// The actions for a row. Empty: none is safe, or the row lacks a cell that makes it exact.
pub fn of_row(table: &str, row: &Value) -> Vec<Remedy> {
    let remedy = |action: Removal, fields: &[(&str, &str)]| {
        let mut remedy = json!({"action": action, "path_base64": row["path_base64"]});
        remedy["secrets"] = (row["secret"] == true).then_some(true).into();
        for (field, column) in fields {
            remedy[field] = row.get(column).filter(|cell| !cell.is_null())?.clone();
        }
        Remedy::from_json(&remedy).ok()
    };
    let path = row["path"].as_str().unwrap_or_default().as_bytes();
    let is_among = |patterns: &[&str]| patterns.iter().any(|pattern| covers(pattern, path));
    let is_shared = is_shared(row);
    let quarantine = || {
        let content = if row["target"].is_string() {
            "target"
        } else {
            "sha256"
        };
        remedy(Removal::Quarantine, &[("path", "path"), (content, content)]).filter(|_| !is_shared)
    };
    let disable_unit = || remedy(Removal::DisableService, &[("unit", "name")]);
    let text = spare_text(row).filter(|_| is_among(COMMAND_FILES) || is_among(SETTING_FILES));
    let line = || {
        let remedy = remedy(Removal::DisableService, &[("path", "path")]);
        vec![remedy.map(|remedy| Remedy {
            text: text.map(str::to_owned),
            ..remedy
        })]
    };
    let remedies = match (table, row["kind"].as_str().unwrap_or_default()) {
        ("accounts", "user") if row["username"] != "root" => {
            vec![remedy(Removal::DisableAccount, &[("user", "username")])]
        }
        ("ssh_keys", "key") => vec![remedy(
            Removal::RemoveKey,
            &[("user", "user"), ("fingerprint", "fingerprint")],
        )],
        ("processes" | "sockets" | "kernel", _) if row["pid"] != 1 && row["kernel_thread"] != true => {
            vec![remedy(
                Removal::Kill,
                &[("pid", "pid"), ("start_ticks", "start_ticks")],
            )]
        }
        ("startup", "cron") | ("accounts", "sudo") | ("network", "host") if text.is_some() => line(),
        ("startup", _) if is_shared && text.is_some() => line(),
        ("startup", "systemd_unit" | "systemd_timer") if row["per_user"] == false && can_be_stopped(row) => {
            vec![disable_unit(), quarantine().filter(|_| !is_among(GENERATED))]
        }
        ("startup", "systemd_link") if is_among(GENERATED) && can_be_stopped(row) => {
            vec![disable_unit()]
        }
        ("startup", "windows_service") => {
            let unit = row["name"].as_str().map(catalogue::removal::unit_of_service);
            vec![Remedy::from_json(&json!({"action": Removal::DisableService, "unit": unit})).ok()]
        }
        // Agents on Windows quarantine nothing.
        ("startup" | "files", _) if !values::path::has_drive(path) => vec![quarantine()],
        _ => Vec::new(),
    };
    remedies.into_iter().flatten().collect()
}

/// Whether the row's file must stay, because a package, the host or a server needs the rest of it.
pub(crate) fn is_shared(row: &Value) -> bool {
    matches!(row["provenance"].as_str(), Some("packaged" | "modified"))
        || row["package_name"].is_string()
        || row["path"].as_str().is_some_and(is_vital)
        || row["added"].is_boolean()
        || (row["kind"] == "server_module" && row["target"].is_null())
}

/// The row's line, or its block of lines, if the file works without it.
pub(crate) fn spare_text(row: &Value) -> Option<&str> {
    let (text, block) = (row["text"].as_str()?, row["added_block"].as_str());
    let is_needed = match row["kind"].as_str() {
        Some("shell" | "rc" | "sshrc") => block.is_none() && is_part_of_block(text),
        // A key has an action of its own.
        Some("bootloader" | "ssh_key") => true,
        _ => is_needed_by_pam(row),
    };
    (!is_needed).then(|| block.unwrap_or(text).trim())
}

/// Whether a shell's line seems to open, continue or close a command of several lines. Without it, the rest may not parse.
fn is_part_of_block(line: &str) -> bool {
    let code = line.split(" #").next().unwrap_or(line).trim_end();
    let words = Vec::from_iter(code.split([' ', '\t', ';', '&', '(', ')']));
    let count = |wanted: &[&str]| words.iter().filter(|word| wanted.contains(word)).count();
    let opened = count(&["if", "case", "for", "while", "until", "{"]);
    line.starts_with([' ', '\t'])
        || opened != count(&["fi", "esac", "done", "}"])
        || (opened == 0 && count(&["then", "else", "elif", "do"]) > 0)
        || ["\\", "|", "&&", "(", "()", ";;"]
            .iter()
            .any(|end| code.ends_with(end))
        || code.contains("<<")
}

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

/// Without one of its ordinary lines, PAM may let in anybody or nobody.
fn is_needed_by_pam(row: &Value) -> bool {
    let (module, text) = (
        row["command"].as_str().unwrap_or_default(),
        row["text"].as_str().unwrap_or_default(),
    );
    let is_extra = ["pam_exec.so", "pam_script.so", "pam_python.so", "/"]
        .iter()
        .any(|start| module.starts_with(start));
    let is_bypass = (module.contains("pam_permit.so") || module.starts_with("pam_succeed_if"))
        && (text.contains("sufficient") || text.contains("success=done"));
    row["kind"] == "pam" && row["added"] != true && !is_extra && !is_bypass
}

fn can_be_stopped(unit: &Value) -> bool {
    let name = unit["name"].as_str().and_then(|name| name.rsplit_once('.'));
    name.is_some_and(|(stem, suffix)| {
        !stem.ends_with('@') && matches!(suffix, "service" | "timer" | "socket" | "path")
    })
}

pub(crate) fn is_vital(path: &str) -> bool {
    VITAL.iter().any(|pattern| covers(pattern, path.as_bytes()))
}

/// The actions that take these traits from a row's file, as far as it has them.
pub(crate) fn of_traits(row: &Value, traits: &[Trait]) -> Vec<Remedy> {
    let path = row["path"].as_str().unwrap_or_default().as_bytes();
    // The agent could not safely give a privilege back to a file that its owner can change.
    let is_refused = traits.contains(&Trait::Setuid) && row["uid"].as_u64() > Some(0);
    if is_refused || PROTECTED.iter().any(|pattern| covers(pattern, path)) {
        return Vec::new();
    }
    let present = row["traits"].as_array().into_iter().flatten();
    let remedies = present
        .filter(|name| row["sha256"].is_string() && traits.iter().any(|one| *name == one.as_str()))
        .map(|only| {
            json!({
                "action": Removal::Quarantine, "only": only, "secrets": (row["secret"] == true).then_some(true),
                "path": row["path"], "path_base64": row["path_base64"], "sha256": row["sha256"],
            })
        });
    remedies
        .filter_map(|remedy| Remedy::from_json(&remedy).ok())
        .collect()
}

/// The remedies of findings about one implant, each once, in the order of use.
pub fn of_group(group: &[Finding]) -> Vec<&Remedy> {
    let mut all: Vec<&Remedy> = Vec::new();
    for remedy in group.iter().flat_map(|finding| &finding.r#match.remedies) {
        if !all.contains(&remedy) {
            all.push(remedy);
        }
    }
    // A file that loses a line has other lines that should stay, and a new hash.
    let edited = Vec::from_iter(
        all.iter()
            .filter(|remedy| remedy.text.is_some())
            .map(|remedy| &remedy.path),
    );
    let takes_file = |remedy: &Remedy| remedy.action == Removal::Quarantine && remedy.only.is_none();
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
    let path = remedy.path.as_deref().unwrap_or_default().as_bytes();
    if remedy.text.is_some() && SETTING_FILES.iter().any(|pattern| covers(pattern, path)) {
        with["secrets"] = true.into();
    }
    let mut with = with.as_object().cloned().unwrap_or_default();
    with.retain(|key, _| key != "action" && key != "path_base64");
    with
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
        let commands = of_row(table, &row).into_iter().map(|remedy| {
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
        let remedies = of_traits(&row, &[Trait::Immutable, Trait::AppendOnly]);
        assert_eq!(
            Vec::from_iter(remedies.iter().map(|remedy| remedy.only)),
            [Some(Trait::Immutable)]
        );
    }

    #[test]
    fn remedy_takes_no_line_out_of_a_block_of_a_shell() {
        let count = |text: &str| {
            of_row(
                "startup",
                &json!({"kind": "shell", "path": "/root/.profile", "added": true, "text": text}),
            )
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
