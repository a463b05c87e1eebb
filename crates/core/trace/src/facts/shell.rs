//! What a command line runs, reads and writes.
//!
//! sudo, auditd and `/proc` give a command without its quotes, so a shell's grammar does not apply. Quotes are ignored
//! here, which also finds the commands inside `sh -c '...'`.

use values::script::{Language, is_shell};

use super::files::{file_name, is_beneath, is_packaged};

/// These start the command that follows their options.
const WRAPPERS: [&str; 10] = [
    "doas", "env", "exec", "nice", "nohup", "setsid", "sshpass", "sudo", "time", "timeout",
];
/// These never show the content of a file that they name.
#[rustfmt::skip]
const LISTERS: [&str; 17] = [
    "cd", "df", "du", "echo", "file", "find", "journalctl", "ls", "lsattr", "lsof", "md5sum", "printf", "rm", "sha256sum",
    "stat", "test", "wc",
];
/// These read the files that they name, and write none.
#[rustfmt::skip]
const READERS: [&str; 15] = [
    "awk", "base64", "cat", "cut", "diff", "grep", "head", "hexdump", "less", "more", "strings", "tail", "view", "xxd", "zgrep",
];
/// These write their last argument.
const COPIERS: [&str; 6] = ["cp", "install", "ln", "mv", "rsync", "scp"];
/// These change a file that may have other content too.
const CHANGERS: [&str; 5] = ["chattr", "chmod", "chown", "sed", "truncate"];
/// These may run any code.
#[rustfmt::skip]
const BUILDERS: [&str; 13] = [
    "ansible-playbook", "ansible-pull", "apt", "apt-get", "certbot", "dnf", "dpkg", "git", "make", "npm", "pip", "run-parts", "yum",
];
const SSH_CLIENTS: [&str; 6] = ["autossh", "rsync", "scp", "sftp", "ssh", "ssh-copy-id"];
const NETWORK_CLIENTS: [&str; 8] = ["curl", "ftp", "nc", "ncat", "rclone", "socat", "telnet", "wget"];
pub const DATABASE_CLIENTS: [&str; 5] = ["mariadb", "mysql", "psql", "redis-cli", "sqlite3"];

/// One program of a command line.
pub struct Command<'a> {
    /// As it was written. Empty if the command only has a redirection.
    pub path: &'a str,
    pub name: &'a str,
    pub arguments: Vec<&'a str>,
    /// The files to which its output goes.
    redirections: Vec<&'a str>,
}

/// What a command does to a file that it names. The most definite comes last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Write {
    /// It is an editor, or a program that is not known here.
    Possibly,
    Changes,
    /// If the file is new, all its content comes from the command.
    Fills,
}

/// The words of a command line, without the shell's operators and quotes.
pub fn words(line: &str) -> impl Iterator<Item = &str> + Clone {
    let is_separator = |letter: char| {
        letter.is_whitespace()
            || matches!(
                letter,
                '\'' | '"' | '`' | ';' | '|' | '&' | '(' | ')' | '<' | '>' | '='
            )
    };
    line.split(is_separator).filter(|word| !word.is_empty())
}

pub fn commands(line: &str) -> Vec<Command<'_>> {
    line.split([';', '|', '&', '(', ')', '`', '\n'])
        .filter_map(Command::parse)
        .collect()
}

/// Whether a program installs or builds software.
pub fn is_builder(program: &str) -> bool {
    BUILDERS.contains(&file_name(program))
}

/// Whether a program shows or copies any file that it is given.
pub fn is_reader(program: &str) -> bool {
    let name = file_name(program);
    name == "tar" || READERS.contains(&name) || COPIERS.contains(&name)
}

/// Whether a command or a job can do things that its text does not show.
pub fn is_opaque(line: &str) -> bool {
    commands(line).iter().any(Command::is_opaque)
}

/// Whether a word is a file's path, or its end as a relative path.
pub fn names_file(word: &str, path: &str) -> bool {
    let relative = word
        .trim_start_matches("~/")
        .trim_start_matches('~')
        .trim_start_matches("./");
    word == path
        || (!relative.is_empty()
            && path
                .strip_suffix(relative)
                .is_some_and(|start| start.ends_with('/')))
}

/// Whether a command line shows or copies a file, or a folder that has it.
pub fn reads(line: &str, path: &str) -> bool {
    commands(line).iter().any(|command| command.reads(path))
}

/// Whether a command line tells a database to drop or to empty something.
pub fn destroys_database(line: &str) -> bool {
    let mut statements = words(line).skip_while(|word| !DATABASE_CLIENTS.contains(&file_name(word)));
    let is_destructive = |word: &str| {
        ["delete", "drop", "flushall", "flushdb", "truncate"]
            .iter()
            .any(|verb| word.eq_ignore_ascii_case(verb))
    };
    statements.any(is_destructive) || commands(line).iter().any(|command| command.name == "dropdb")
}

/// Whether a typed line has the command that sudo has logged. The shell has expanded patterns and variables in between.
pub fn is_same_command(typed: &str, logged: &str) -> bool {
    let mut logged = words(logged).map(|word| word.trim_matches('\\'));
    let program = logged.next().map_or("", file_name);
    let typed = Vec::from_iter(words(typed).skip_while(|word| *word != "sudo").skip(1));
    match typed.iter().position(|word| file_name(word) == program) {
        Some(at) => {
            typed[at..].iter().any(|word| word.contains(['*', '$', '~']))
                || logged.all(|word| typed[at..].contains(&word))
        }
        None => matches!(typed[..], ["-i" | "-s"]) && is_shell(program),
    }
}

impl<'a> Command<'a> {
    fn parse(text: &'a str) -> Option<Command<'a>> {
        let (mut all, mut redirections) = (Vec::new(), Vec::new());
        for (at, part) in text.split('>').enumerate() {
            let mut words = part
                .split(|letter: char| letter.is_ascii_whitespace() || matches!(letter, '\'' | '"' | '<'))
                .filter(|word| !word.is_empty());
            if at > 0 {
                redirections.extend(words.next());
            }
            all.extend(words);
        }
        let (mut rest, mut is_wrapped) = (&all[..], false);
        loop {
            rest = match rest {
                [shell, "-c" | "-ec" | "-lc", inner @ ..] if is_shell(shell) => inner,
                ["-u" | "-iu" | "-p", _, inner @ ..] if is_wrapped => inner,
                [option, inner @ ..]
                    if is_wrapped
                        && option.starts_with(|letter: char| letter == '-' || letter.is_ascii_digit()) =>
                {
                    inner
                }
                [word, inner @ ..] if word.contains('=') || WRAPPERS.contains(&file_name(word)) => inner,
                _ => break,
            };
            is_wrapped = true;
        }
        let path = rest.first().copied().unwrap_or_default();
        // The value of `--output=FILE` or `of=FILE` is what matters.
        let arguments = rest.iter().skip(1).flat_map(|word| word.splitn(2, '=')).collect();
        (!path.is_empty() || !redirections.is_empty()).then(|| Command {
            path,
            name: file_name(path),
            arguments,
            redirections,
        })
    }

    /// The arguments that are no options.
    pub fn operands(&self) -> impl DoubleEndedIterator<Item = &'a str> {
        self.arguments
            .iter()
            .copied()
            .filter(|word| !word.starts_with('-'))
    }

    /// The script that an interpreter runs.
    pub fn script(&self) -> Option<&'a str> {
        Language::of_interpreter(self.name).and_then(|_| self.operands().next())
    }

    /// Whether it is a shell that reads its commands from its input.
    pub fn is_interactive_shell(&self) -> bool {
        (is_shell(self.name) && self.script().is_none())
            || (self.name == "su" && !self.arguments.contains(&"-c"))
    }

    /// Whether a program that is meant for something else starts a shell. That is how a narrow rule of sudo is escaped.
    pub fn escapes_to_shell(&self) -> bool {
        let mut words = self
            .arguments
            .iter()
            .map(|word| word.rsplit(['!', '=']).next().unwrap_or(word))
            .skip_while(|word| !is_shell(word));
        let runs_programs = self
            .arguments
            .iter()
            .any(|word| matches!(*word, "-c" | "-exec" | "--checkpoint-action"));
        matches!(self.name, "find" | "tar" | "vi" | "vim")
            && runs_programs
            && words.next().is_some()
            && words.next() != Some("-c")
    }

    /// Whether it can do things that its command line does not show.
    pub fn is_opaque(&self) -> bool {
        Language::of_interpreter(self.name).is_some()
            || (self.path.contains('/') && !is_packaged(self.path))
            || BUILDERS.contains(&self.name)
            || self.arguments.iter().any(|word| matches!(*word, "-exec" | "*"))
    }

    pub fn is_ssh_client(&self) -> bool {
        SSH_CLIENTS.contains(&self.name)
    }

    /// Whether it is `systemctl enable` for this unit. systemd itself then makes the link that starts the unit at boot.
    pub fn enables(&self, unit: &str) -> bool {
        let is_unit = |word: &&str| *word == unit || unit.strip_suffix(".service") == Some(word);
        self.name == "systemctl" && self.arguments.contains(&"enable") && self.arguments.iter().any(is_unit)
    }

    pub fn is_network_client(&self) -> bool {
        self.is_ssh_client() || NETWORK_CLIENTS.contains(&self.name)
    }

    /// The files and folders that it may write.
    pub fn written_words(&self) -> Vec<(&'a str, Write)> {
        let has_option = |letter: char| {
            self.arguments
                .iter()
                .any(|word| word.starts_with('-') && word.contains(letter))
        };
        let all = |write| {
            Vec::from_iter(
                self.operands()
                    .filter(|word| Some(*word) != self.script())
                    .map(|word| (word, write)),
            )
        };
        let mut written = match self.name {
            name if LISTERS.contains(&name) || READERS.contains(&name) || name == "ssh" => Vec::new(),
            "sed" if !has_option('i') => Vec::new(),
            "systemctl" if !self.arguments.contains(&"enable") => Vec::new(),
            "crontab" if has_option('l') => Vec::new(),
            "at" | "crontab" => vec![("/var/spool/cron", Write::Changes)],
            "curl" | "wget" => {
                let outputs = self.arguments.windows(2).filter(|pair| {
                    pair[0].starts_with('-')
                        && (pair[0].ends_with(['o', 'O']) || pair[0].starts_with("--output"))
                });
                outputs.map(|pair| (pair[1], Write::Fills)).collect()
            }
            // A moved file keeps its content, which may be the team's.
            "mv" => Vec::from_iter(all(Write::Changes).pop()),
            name if COPIERS.contains(&name) => Vec::from_iter(all(Write::Fills).pop()),
            "dd" | "tee" | "touch" => all(Write::Fills),
            name if CHANGERS.contains(&name) => all(Write::Changes),
            _ => all(Write::Possibly),
        };
        written.extend(self.redirections.iter().map(|word| (*word, Write::Fills)));
        written
    }

    pub fn reads(&self, path: &str) -> bool {
        let takes_folders = matches!(self.name, "7z" | "cp" | "grep" | "rsync" | "scp" | "tar" | "zip");
        self.read_words().any(|word| {
            let is_pattern = word
                .strip_suffix('*')
                .is_some_and(|start| start.len() > 1 && path.starts_with(start));
            is_pattern
                || names_file(word, path)
                || (takes_folders && word.len() > 1 && is_beneath(path, word))
        })
    }

    /// Whether its user learns only about files, and not what is in them. `grep -l` reads each file, and prints only names.
    pub fn shows_no_content(&self) -> bool {
        let asks_for_names = |word: &&str| match word.strip_prefix("--") {
            Some(option) => option.starts_with("files-with"),
            // The text of `-e` may follow its letter.
            None => {
                word.starts_with('-')
                    && word
                        .split('e')
                        .next()
                        .is_some_and(|letters| letters.contains(['l', 'L']))
            }
        };
        LISTERS.contains(&self.name) || (self.name == "grep" && self.arguments.iter().any(asks_for_names))
    }

    /// The files and folders whose content it may read.
    pub fn read_words(&self) -> impl Iterator<Item = &'a str> {
        let written = self.written_words();
        self.operands()
            .filter(move |word| {
                !self.shows_no_content()
                    && !written
                        .iter()
                        .any(|(other, write)| other == word && *write != Write::Possibly)
            })
            // curl sends the file `@PATH`.
            .map(|word| word.trim_start_matches('@'))
    }
}
