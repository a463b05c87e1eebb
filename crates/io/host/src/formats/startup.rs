//! Finds the commands in files that start programs.

use super::authorized_keys;
use super::lines::{
    self, Joining, Line, before_lone_backslash, first_word, is_hash_comment, setting, split_unquoted,
};

const SHELL: Joining = Joining {
    is_comment: is_hash_comment,
    continued: |line| before_lone_backslash(line).filter(|line| !line.contains(" #")),
    is_blank: true,
    skips_comments: false,
};
const SYSTEMD: Joining = Joining {
    is_comment: |line| line.starts_with(['#', ';']) && !has_odd_break(line),
    continued: |line| before_lone_backslash(line.strip_suffix('\r').unwrap_or(line)),
    is_blank: true,
    skips_comments: true,
};
const UDEV: Joining = Joining {
    is_comment: |line| is_hash_comment(line) && !has_odd_break(line),
    continued: |line| line.strip_suffix('\r').unwrap_or(line).strip_suffix('\\'),
    is_blank: false,
    skips_comments: true,
};
const MODPROBE: Joining = Joining {
    is_comment: is_hash_comment,
    continued: before_lone_backslash,
    is_blank: false,
    skips_comments: false,
};
const PAM: Joining = Joining {
    is_comment: |line| line.is_empty() || is_hash_comment(line),
    continued: |line| {
        let part = line.trim_ascii_end().strip_suffix('\\');
        part.filter(|part| !part.contains(['#', '\0']))
    },
    is_blank: true,
    skips_comments: true,
};

/// How a file names its commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// The file is only listed.
    Listed,
    /// The file is not opened: it has hashes of passwords, or is very large.
    Unopened,
    /// The file is itself what is run or loaded.
    Program,
    /// A shell script that people edit. Each line is a command.
    Script,
    /// Each line names something that is run or loaded.
    Lines,
    /// A crontab with a column for the user.
    SystemCron,
    /// A crontab that is named after its user.
    UserCron,
    Anacron,
    At,
    Unit,
    Udev,
    Modprobe,
    Apt,
    Pam,
    Logrotate,
    AuthorizedKeys,
    /// Docker's `hostconfig.json` of one container.
    Docker,
    /// The values of these keys are commands.
    Settings(&'static [&'static str]),
    /// As `Settings`, in the syntax of OpenSSH.
    SshSettings(&'static [&'static str]),
    /// Lines that contain this text are commands.
    Containing(&'static str),
}

/// A line that starts something, or sets up what is started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Entry {
    pub line: u32,
    pub text: String,
    pub command: Option<String>,
    pub schedule: Option<String>,
    pub user: Option<String>,
    /// The line does not fit the format.
    pub is_malformed: bool,
}

/// The entries of a file, found one at a time.
pub(crate) type Entries<'a> = Box<dyn Iterator<Item = Entry> + 'a>;

impl Format {
    /// Whether the file is a text with commands.
    pub fn is_parsed(self) -> bool {
        !matches!(self, Format::Listed | Format::Unopened | Format::Program)
    }

    pub fn parse(self, text: &str) -> Entries<'_> {
        let (plain, joined) = (lines::plain(text), |joining| lines::joined(text, joining));
        match self {
            Format::Listed | Format::Unopened | Format::Program => Box::new(std::iter::empty()),
            Format::Script => Box::new(
                joined(SHELL)
                    .filter(|line| !is_shell_keyword(&line.content))
                    .map(whole),
            ),
            Format::Lines => Box::new(plain.map(whole)),
            Format::SystemCron => Box::new(plain.map(|line| cron(&line, true))),
            Format::UserCron => Box::new(plain.map(|line| cron(&line, false))),
            Format::Anacron => Box::new(joined(SHELL).map(|line| anacron(&line))),
            Format::At => Box::new(plain.filter(|line| !is_preamble_of_at(&line.content)).map(whole)),
            Format::Unit => unit(text),
            Format::Udev => Box::new(joined(UDEV).filter_map(|line| udev(&line))),
            Format::Modprobe => Box::new(joined(MODPROBE).filter_map(|line| modprobe(&line))),
            Format::Apt => Box::new(apt(text)),
            Format::Pam => Box::new(joined(PAM).map(|line| pam(&line))),
            Format::Logrotate => Box::new(logrotate(plain)),
            Format::AuthorizedKeys => Box::new(plain.filter_map(|line| {
                let key = authorized_keys::parse(&line.content)?;
                Some(entry(&line, Some(authorized_keys::forced_command(key.options)?)))
            })),
            Format::Docker => Box::new(docker(text).into_iter()),
            Format::Settings(keys) => Box::new(plain.filter_map(move |line| {
                let (key, value) = setting(line.content.trim_start_matches('-'));
                is_among(keys, key).then(|| entry(&line, Some(value)))
            })),
            Format::SshSettings(keys) => Box::new(plain.filter_map(move |line| {
                let (key, value) = lines::ssh_setting(&line.content);
                is_among(keys, &key).then(|| entry(&line, Some(value)))
            })),
            Format::Containing(mark) => {
                Box::new(plain.filter(move |line| line.content.contains(mark)).map(whole))
            }
        }
    }
}

/// The value that a unit file gives a key last.
pub(crate) fn unit_setting(text: &str, wanted: &str) -> Option<String> {
    let values = unit_lines(text).filter_map(|line| {
        let (key, value) = setting(&line.content);
        (key == wanted).then(|| value.to_owned())
    });
    values.last()
}

fn entry(line: &Line<'_>, command: Option<&str>) -> Entry {
    Entry {
        line: line.number,
        text: line.written.to_owned(),
        command: command.filter(|command| !command.is_empty()).map(str::to_owned),
        ..Entry::default()
    }
}

fn is_among(keys: &[&str], key: &str) -> bool {
    keys.iter().any(|known| known.eq_ignore_ascii_case(key))
}

fn whole(line: Line<'_>) -> Entry {
    entry(&line, Some(&line.content))
}

fn is_shell_keyword(line: &str) -> bool {
    matches!(
        line,
        "then" | "else" | "fi" | "do" | "done" | "esac" | "end" | "endif" | ";;" | "{" | "}"
    )
}

/// `at` writes its caller's whole environment before the job, and that may hold secrets.
fn is_preamble_of_at(line: &str) -> bool {
    let is_variable = line.rsplit_once("; export ").is_some_and(|(assignment, name)| {
        let value = assignment
            .strip_prefix(name)
            .and_then(|rest| rest.strip_prefix('='));
        // `at` escapes each of these letters. Without the escape they could run a command.
        let is_literal = |value: &str| {
            let mut is_escaped = false;
            value.chars().all(|letter| {
                let is_plain = is_escaped || !" \t;&|`$(<>".contains(letter);
                is_escaped = !is_escaped && letter == '\\';
                is_plain
            })
        };
        value.is_some_and(is_literal) && is_literal(name)
    });
    let is_umask = line
        .strip_prefix("umask ")
        .is_some_and(|mask| mask.parse::<u16>().is_ok());
    is_variable
        || is_umask
        || matches!(
            line,
            "echo 'Execution directory inaccessible' >&2" | "exit 1" | "}"
        )
}

fn cron(line: &Line<'_>, has_user: bool) -> Entry {
    let count = if line.content.starts_with('@') { 1 } else { 5 };
    job(line, count, has_user)
}

/// The period, the delay and the job's name stand before the command.
fn anacron(line: &Line<'_>) -> Entry {
    job(line, 3, false)
}

/// A variable such as `SHELL` or `LD_PRELOAD` changes what the jobs run, so it is an entry without a command.
fn job(line: &Line<'_>, schedule_words: usize, has_user: bool) -> Entry {
    let content = &*line.content;
    if content[setting(content).0.len()..]
        .trim_ascii_start()
        .starts_with('=')
    {
        return entry(line, None);
    }
    let rest = (0..schedule_words).fold(content, |rest, _| first_word(rest).1);
    let (user, command) = if has_user { first_word(rest) } else { ("", rest) };
    if command.is_empty() {
        return Entry {
            is_malformed: true,
            ..entry(line, None)
        };
    }
    Entry {
        schedule: Some(content[..content.len() - rest.len()].trim_ascii().to_owned()),
        user: has_user.then(|| user.to_owned()),
        ..entry(line, Some(command))
    }
}

/// systemd and udev also end a line at a carriage return or a zero byte, where editors do not. Such a line is kept
/// whole, as a malformed entry.
fn has_odd_break(line: &str) -> bool {
    line.contains(['\r', '\0'])
}

pub(super) fn unit_lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    lines::joined(text.strip_prefix('\u{feff}').unwrap_or(text), SYSTEMD)
}

fn unit(text: &str) -> Entries<'_> {
    const TRIGGERS: [&str; 11] = [
        "OnCalendar",
        "OnActiveSec",
        "OnBootSec",
        "OnStartupSec",
        "OnUnitActiveSec",
        "OnUnitInactiveSec",
        "PathExists",
        "PathExistsGlob",
        "PathChanged",
        "PathModified",
        "DirectoryNotEmpty",
    ];
    let user = unit_setting(text, "User").filter(|user| !user.is_empty());
    Box::new(unit_lines(text).filter_map(move |line| {
        let (key, value) = setting(&line.content);
        let mut found = entry(&line, None);
        if has_odd_break(&line.content) {
            found.is_malformed = true;
        } else if value.is_empty() {
            return None;
        } else if TRIGGERS.contains(&key) || key.starts_with("Listen") {
            found.schedule = Some(format!("{key}={value}"));
        } else if key.starts_with("Exec") && !matches!(key, "ExecPaths" | "ExecSearchPath") {
            found.command = Some(value.to_owned());
        } else if !(key == "Environment" && value.contains("LD_")) {
            // Other variables often hold passwords.
            return None;
        }
        found.user.clone_from(&user);
        Some(found)
    }))
}

/// A rule is one entry, however many programs it runs.
fn udev(line: &Line<'_>) -> Option<Entry> {
    if has_odd_break(&line.content) {
        return Some(Entry {
            is_malformed: true,
            ..entry(line, None)
        });
    }
    let mut commands = Vec::new();
    let mut rest = &*line.content;
    while let Some((key, after)) = rest.split_once('=') {
        let key = key.trim_matches([',', ' ', '\t', '+', ':', '!']);
        let value;
        (value, rest) = split_unquoted(after.trim_start_matches(['=', ' ', '\t']), &[',', ' ', '\t']);
        if matches!(
            key,
            "RUN" | "RUN{program}" | "PROGRAM" | "IMPORT{program}" | "ENV{REMOVE_CMD}"
        ) {
            let quoted = value.split_once('"').map_or(value, |(_, quoted)| quoted);
            commands.push(quoted.strip_suffix('"').unwrap_or(quoted));
        }
    }
    (!commands.is_empty()).then(|| entry(line, Some(&commands.join("; "))))
}

/// The restart policy is the schedule. The rest of the file may hold passwords.
fn docker(text: &str) -> Option<Entry> {
    let first = Entry {
        line: 1,
        ..Entry::default()
    };
    let Ok(settings) = serde_json::from_str::<serde_json::Value>(text) else {
        return (!text.is_empty()).then_some(Entry {
            is_malformed: true,
            ..first
        });
    };
    let policy = &settings["RestartPolicy"];
    let name = policy["Name"]
        .as_str()
        .filter(|name| !matches!(*name, "" | "no"))?;
    Some(Entry {
        text: policy.to_string(),
        schedule: Some(format!("restart={name}")),
        ..first
    })
}

fn modprobe(line: &Line<'_>) -> Option<Entry> {
    let (verb, rest) = first_word(&line.content);
    // modprobe drops a backslash before any letter.
    let is_command = matches!(&*verb.replace('\\', ""), "install" | "remove");
    is_command.then(|| entry(line, Some(first_word(rest).1)))
}

/// The command is the module with its arguments, or the file that is included.
fn pam(line: &Line<'_>) -> Entry {
    let (kind, rest) = first_word(&line.content);
    let module = match rest.strip_prefix('[') {
        Some(control) => control
            .split_once(']')
            .map_or("", |(_, module)| module.trim_ascii()),
        None if kind == "@include" => rest,
        None => first_word(rest).1,
    };
    Entry {
        is_malformed: module.is_empty(),
        ..entry(line, Some(module))
    }
}

fn logrotate<'a>(lines: impl Iterator<Item = Line<'a>>) -> impl Iterator<Item = Entry> {
    let mut is_script = false;
    lines.filter_map(move |line| match setting(&line.content) {
        ("prerotate" | "postrotate" | "firstaction" | "lastaction" | "preremove" | "endscript", _) => {
            is_script = !line.content.starts_with("endscript");
            None
        }
        _ if is_script => Some(entry(&line, Some(&line.content))),
        ("compresscmd" | "uncompresscmd", command) => Some(entry(&line, Some(command))),
        _ => None,
    })
}

/// apt.conf(5) has nested scopes, and its lists may span lines. A value is a command by the names around it.
fn apt(text: &str) -> impl Iterator<Item = Entry> {
    const HOOKS: [&str; 6] = [
        "invoke",
        "pre-install-pkgs",
        "hooks",
        "auto-detect",
        "autodetect",
        "bin",
    ];
    let is_hook = |name: &str| {
        let name = name.to_ascii_lowercase();
        name.split("::").any(|part| {
            HOOKS
                .iter()
                .any(|hook| part.ends_with(hook) || part.contains("invoke"))
        })
    };
    // For each open scope: whether it is within a hook.
    let mut scopes: Vec<bool> = Vec::new();
    let (mut is_named_hook, mut is_comment) = (false, false);
    text.split('\n').zip(1..).filter_map(move |(written, number)| {
        let (mut rest, mut commands) = (written, Vec::new());
        while !rest.is_empty() {
            let is_in_hook = is_named_hook || scopes.last() == Some(&true);
            if is_comment {
                let end = rest.split_once("*/");
                (is_comment, rest) = (end.is_none(), end.map_or("", |(_, after)| after));
            } else if let Some(after) = rest.strip_prefix("/*") {
                (is_comment, rest) = (true, after);
            } else if let Some(after) = rest.strip_prefix("#include") {
                // As for PAM, the command is the file that is included.
                (is_named_hook, rest) = (true, after);
            } else if let Some(after) = rest.strip_prefix("#clear") {
                rest = after.split_once(';').map_or("", |(_, after)| after);
            } else if rest.starts_with("//") || rest.starts_with('#') {
                break;
            } else if let Some(after) = rest.strip_prefix('"') {
                let value;
                (value, rest) = after.split_once('"').unwrap_or((after, ""));
                commands.extend(is_in_hook.then_some(value));
                // A name may be quoted too.
                is_named_hook |= !value.contains([' ', '/']) && value.contains("::") && is_hook(value);
            } else {
                let end = rest
                    .find(['"', '{', '}', ';', ' ', '\t', '\r'])
                    .unwrap_or(rest.len());
                let word;
                (word, rest) = rest.split_at(end.max(1));
                match word {
                    "{" => scopes.push(is_in_hook),
                    "}" => scopes.truncate(scopes.len().saturating_sub(1)),
                    // A value needs no quotes.
                    _ if is_in_hook && end > 0 => commands.push(word),
                    _ => is_named_hook |= is_hook(word),
                }
                is_named_hook &= !matches!(word, "{" | "}" | ";");
            }
        }
        let line = Line {
            number,
            written,
            content: "".into(),
        };
        (!commands.is_empty()).then(|| entry(&line, Some(&commands.join("; "))))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each entry as `line|schedule|user|command`, with `!` if it is malformed.
    #[track_caller]
    fn check(format: Format, text: &str, expected: &[&str]) {
        let shown = |entry: Entry| {
            let cells = [entry.schedule, entry.user, entry.command].map(Option::unwrap_or_default);
            let mark = if entry.is_malformed { "!" } else { "" };
            format!("{}|{}{mark}", entry.line, cells.join("|"))
        };
        assert_eq!(format.parse(text).map(shown).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn cron_has_jobs_variables_and_broken_lines() {
        let text = "# c\nSHELL = /x\n*/5 *\t* * *  ann  A=1 run it\n@reboot root b\n* * *\n";
        let expected = [
            "2|||",
            "3|*/5 *\t* * *|ann|A=1 run it",
            "4|@reboot|root|b",
            "5|||!",
        ];
        check(Format::SystemCron, text, &expected);
        check(Format::UserCron, "@daily a b\r\n", &["1|@daily||a b"]);
        check(
            Format::Anacron,
            "1 5 daily run \\\n parts",
            &["1|1 5 daily||run parts"],
        );
    }

    #[test]
    fn at_hides_the_environment_and_no_command() {
        let text = "#!/bin/sh\numask 22\nKEY=a\\ b\\;c; export KEY\nA=$(run); export A\n/opt/job\n";
        check(Format::At, text, &["4|||A=$(run); export A", "5|||/opt/job"]);
    }

    #[test]
    fn unit_has_commands_triggers_and_preloads() {
        let text = "[Service]\n;ExecStart=no\nExecStart=\nExecStart = -/a \\\n b\nUser=ann\n\
                    Environment=TOKEN=x\nEnvironment=LD_PRELOAD=/l\nOnCalendar=daily\n#\rExecStop=/hidden\n";
        let expected = ["4||ann|-/a b", "8||ann|", "9|OnCalendar=daily|ann|", "10||ann|!"];
        check(Format::Unit, text, &expected);
    }

    #[test]
    fn lines_are_joined_only_where_their_program_joins_them() {
        let unit = "A=x\\\\\nExecStart=/a\nB=x\\ \nExecStop=/b \\\r\n# c\r\n d\r\n";
        check(Format::Unit, unit, &["2|||/a", "4|||/b d"]);
        let rules = "RU\\\n# c\n N+=\"/a\"\n#\rRUN+=\"/hidden\"\n";
        check(Format::Udev, rules, &["1|||/a", "4|||!"]);
        let pam = "auth optional a.so # c \\\nauth optional \\ \n\n# c\n b.so";
        check(Format::Pam, pam, &["1|||a.so # c \\", "2|||b.so"]);
        let modprobe = "options a b\\\\\nin\\st\\\nall usb /x";
        check(Format::Modprobe, modprobe, &["2|||/x"]);
        check(Format::Script, "a # c \\\nb", &["1|||a # c \\", "2|||b"]);
    }

    #[test]
    fn odd_keywords_hide_no_command() {
        let sshd = "\"ForceCommand\" /a\n=Force\"command\"/b\nForceCommand\r/c";
        let expected = ["1|||/a", "2|||/b", "3|||/c"];
        check(Format::SshSettings(&["ForceCommand"]), sshd, &expected);
        let apt = "#include \"/a\";\n#clear A; DPkg::Pre-Invoke {\"/b\";};\n# DPkg::Pre-Invoke {\"no\";};";
        check(Format::Apt, apt, &["1|||/a", "2|||/b"]);
    }

    #[test]
    fn apt_finds_hooks_in_scopes_and_lists() {
        let text = "APT::Get::Yes \"1\"; // DPkg::Pre-Invoke {\"no\";};\nDPkg {\n Post-Invoke {\n  \"a // b\";\n };\n \
                    Options {\"x\";};\n};\n/* DPkg::Pre-Invoke\n\"no\"; */ apt::update::pre-invoke:: \"c\";\n\
                    Dir::Bin::dpkg /é;\nA \"b\";";
        check(Format::Apt, text, &["4|||a // b", "9|||c", "10|||/é"]);
    }

    #[test]
    fn other_formats_give_their_commands() {
        let rule =
            "A==\"x,RUN=y\", RUN{builtin}+=\"k\"\nACTION==\"add\" RUN += \"/a \\\"b\\\"\",PROGRAM==\"c\"";
        check(Format::Udev, rule, &["2|||/a \\\"b\\\"; c"]);
        check(Format::Modprobe, "options a b\ninstall usb /x y", &["2|||/x y"]);
        let pam = "auth [success=1 default=ignore] pam_exec.so /x\n@include common\nauth required";
        check(Format::Pam, pam, &["1|||pam_exec.so /x", "2|||common", "3|||!"]);
        check(
            Format::Logrotate,
            "/l {\n daily\n postrotate\n  a\n endscript\n}",
            &["4|||a"],
        );
        check(Format::Settings(&["Exec"]), "TryExec=a\nexec = b c", &["2|||b c"]);
        check(
            Format::Docker,
            r#"{"RestartPolicy":{"Name":"always"}}"#,
            &["1|restart=always||"],
        );
        check(Format::Docker, r#"{"RestartPolicy":{"Name":"no"}}"#, &[]);
        check(Format::Docker, "{", &["1|||!"]);
        check(Format::Script, "if a\nthen\n b\nfi", &["1|||if a", "3|||b"]);
    }
}
