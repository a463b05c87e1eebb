//! What speaks for an intruder, and how much.

use std::collections::BTreeMap;

use catalogue::table::timeline::{Event, EventKind, File, Method, ProgramState};
use strum::{EnumString, IntoStaticStr};
use values::path::is_temporary;
use values::roles::{self, is_package_manager};
use values::script::{Language, is_shell};

use super::files::{self, file_name};
use super::shell::{self, Command, DATABASE_CLIENTS, Write};
use super::{ALWAYS, Fact, Facts, WRITES};
use crate::{DAY, HOUR, Lead, SECOND};

/// So many wrong passwords in the hour before a login are more than typing errors, and so many are guessing.
const FAILURES_MIN: u64 = 6;
const GUESSES_MIN: u64 = 15;
/// How far most files of a package are from its line in the log.
const UPGRADE_MS: i64 = 5 * SECOND;
const DUMPERS: [&str; 7] = [
    "7z",
    "mariadb-dump",
    "mongodump",
    "mysqldump",
    "pg_dump",
    "pg_dumpall",
    "zip",
];

/// The names are a part of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Sign {
    GuessesPassword,
    RunsImplant,
    LeavesContainer,
    ControlsService,
    ClearsLogs,
    Hides,
    StealsCredentials,
    RunsTemporary,
    RunsDownload,
    PlantsBackdoor,
    EscapesSudo,
    GainsRoot,
    FailsToLogIn,
    MisusesAccount,
    MisusesService,
    IsFoundByCheck,
    BringsProgram,
    CallsHome,
    DeletesBackups,
    BorrowsAccount,
    OpensSharedAccount,
    UsesIdleAccount,
    UsesSeveralAccounts,
    IsInTwoPlaces,
    AddsAccess,
    AddsStartup,
    ReadsSecrets,
    CollectsData,
    SendsFiles,
    CallsOutside,
}

/// The ways in which a deed can be grave.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    Control,
    Hiding,
    Theft,
    Damage,
}

impl Sign {
    /// 0: the daily work of admins, which counts only if several kinds meet. 1: a circumstance. 2: admins rarely do it.
    /// More: hardly anybody but an intruder does it.
    pub fn weight(self) -> usize {
        self.describe().0
    }

    pub fn is_hostile(self) -> bool {
        self.weight() >= 2
    }

    /// Whether it gets or keeps control of a host in a way that the team has no need of.
    pub fn takes_control(self) -> bool {
        self.weight() > 2
            || matches!(
                self,
                Sign::EscapesSudo | Sign::GainsRoot | Sign::PlantsBackdoor | Sign::RunsDownload
            )
    }

    /// None: the deed alone is not grave, whoever does it.
    pub fn harm(self) -> Option<Harm> {
        match self {
            Sign::ClearsLogs | Sign::Hides => Some(Harm::Hiding),
            Sign::CollectsData | Sign::SendsFiles | Sign::StealsCredentials => Some(Harm::Theft),
            Sign::DeletesBackups => Some(Harm::Damage),
            _ if self.takes_control() => Some(Harm::Control),
            _ => None,
        }
    }

    /// Whether data may have left. Admins do these things daily, but of an intruder they are the worst news.
    pub fn takes_data(self) -> bool {
        matches!(self, Sign::CollectsData | Sign::SendsFiles)
    }

    /// What somebody did, to follow "they".
    pub fn words(self) -> &'static str {
        self.describe().1
    }

    fn describe(self) -> (usize, &'static str) {
        match self {
            Sign::GuessesPassword => (5, "guessed a password"),
            Sign::RunsImplant => (4, "ran or left an implant"),
            Sign::LeavesContainer => (3, "left a container for its host"),
            Sign::ControlsService => (3, "made a service run their commands"),
            Sign::ClearsLogs => (2, "cleared a log or stopped a protection"),
            Sign::Hides => (2, "hid a file or a command"),
            Sign::StealsCredentials => (2, "went for password hashes or private keys"),
            Sign::RunsTemporary => (2, "ran a program from a temporary folder"),
            Sign::RunsDownload => (2, "made a download run unattended"),
            Sign::PlantsBackdoor => (2, "left a backdoor"),
            Sign::EscapesSudo => (2, "got a shell out of a command of sudo"),
            Sign::GainsRoot => (2, "became root without sudo or su"),
            Sign::FailsToLogIn => (2, "tried several passwords"),
            Sign::MisusesAccount => (2, "used the account of a program for other work"),
            Sign::MisusesService => (2, "used a service for other work"),
            Sign::IsFoundByCheck => (1, "wrote a file that a check has reported"),
            Sign::BringsProgram => (1, "added or changed a program in a container or a system folder"),
            Sign::CallsHome => (1, "left code that calls an outside address"),
            Sign::DeletesBackups => (1, "deleted backups"),
            Sign::BorrowsAccount => (1, "used the account of a program by hand or for its data"),
            Sign::OpensSharedAccount => (1, "changed the keys of root or of a program's account"),
            Sign::UsesIdleAccount => (1, "came from the internet to an account that nobody uses"),
            Sign::UsesSeveralAccounts => (1, "logged in to several accounts"),
            Sign::IsInTwoPlaces => (1, "used an account while its owner worked elsewhere"),
            Sign::AddsAccess => (0, "added an account, a key or a privilege"),
            Sign::AddsStartup => (0, "made something start by itself"),
            Sign::ReadsSecrets => (0, "read secrets"),
            Sign::CollectsData => (0, "packed files or dumped a database"),
            Sign::SendsFiles => (0, "sent files away"),
            Sign::CallsOutside => (0, "used an outside address"),
        }
    }
}

/// Gives each fact the signs that it has by itself.
pub(super) fn note(facts: &mut Facts) {
    let (mut all, mut known) = (Vec::new(), BTreeMap::new());
    for fact in &facts.all {
        let mut signs = Vec::from_iter(fact.behaviour.iter().filter_map(|name| of_behaviour(fact, name)));
        match &fact.event {
            Event::Account { .. } => {
                signs.push(Sign::AddsAccess);
                signs.extend(
                    fact.new_account()
                        .is_some_and(|account| account.is_root)
                        .then_some(Sign::PlantsBackdoor),
                );
            }
            Event::FileChanged(file) | Event::FileCreated(file) => signs.extend(of_file(facts, fact, file)),
            Event::FileRead(_) => signs.extend(of_read(facts, fact)),
            Event::LogCleared { .. } => signs.push(Sign::ClearsLogs),
            Event::Login(_) => signs.extend(of_login(facts, fact)),
            _ => signs.extend(of_execution(facts, fact)),
        }

        if let Some(line) = fact.command_line() {
            let of_line = || {
                Vec::from_iter(
                    shell::commands(line)
                        .iter()
                        .flat_map(|command| of_command(facts, fact, command)),
                )
            };
            // Most of a host's commands repeat.
            signs.extend(
                &*known
                    .entry((fact.host, fact.kind, line, &fact.mentions))
                    .or_insert_with(of_line),
            );
        }
        // Packages run their scripts from temporary folders, and fill the folders of the system.
        let is_of_package = || {
            fact.processes()
                .iter()
                .any(|process| is_package_manager(&process.program))
        };
        if fact.kind != EventKind::Connection && is_of_package() {
            signs.retain(|sign| !matches!(sign, Sign::BringsProgram | Sign::RunsTemporary));
        }
        signs.sort();
        signs.dedup();
        all.push(signs);
    }
    for (fact, signs) in facts.all.iter_mut().zip(all) {
        fact.signs = signs;
    }
}

/// Marks the steps that have blinded Cordon. Only the agent knows that a `kill` or an edit had this effect.
pub(super) fn note_tampering(facts: &mut Facts, leads: &[Lead]) {
    for lead in leads.iter().filter(|lead| lead.is_tampering) {
        let host = lead.host.as_deref().and_then(|name| facts.host_named(name));
        let Some((host, time_ms)) = host.zip(lead.time_ms) else {
            continue;
        };
        let period = time_ms - DAY..=time_ms + 3 * SECOND + facts.hosts[host].clock_offset_ms.abs();
        let is_named = |fact: &Fact| match lead.pid {
            Some(pid) => fact.pid == Some(pid) && fact.kind.has_command_line(),
            None => {
                (WRITES.contains(&fact.kind) || fact.kind == EventKind::FileDeleted)
                    && (lead.path.as_deref())
                        .is_some_and(|path| fact.text == path || files::is_beneath(&fact.text, path))
            }
        };
        let last = (facts.all.iter_mut())
            .rfind(|fact| fact.host == host && period.contains(&fact.time_ms) && is_named(fact));
        if let Some(fact) = last
            && let Err(place) = fact.signs.binary_search(&Sign::ClearsLogs)
        {
            fact.signs.insert(place, Sign::ClearsLogs);
        }
    }
}

impl Facts {
    /// The failed logins from the same address in the hour before a login.
    pub fn failures_before<'a>(&'a self, login: &'a Fact) -> impl Iterator<Item = &'a Fact> + Clone {
        // sshd notes the end of a failed connection besides each wrong password.
        self.on(login.host, EventKind::FailedLogin, login.around(HOUR, 0))
            .filter(|failure| {
                failure.peer == login.peer && !failure.is_unconfirmed && !failure.has_given_up()
            })
    }

    /// The outside addresses that a fact names.
    pub fn outside_addresses<'a>(&'a self, fact: &'a Fact) -> impl Iterator<Item = &'a str> {
        fact.mentions
            .iter()
            .map(String::as_str)
            .filter(|word| self.is_outside(word))
    }
}

fn of_behaviour(fact: &Fact, name: &str) -> Option<Sign> {
    let file = fact.written_file();
    let is_unattended = fact.kind == EventKind::Job || file.is_some_and(|file| files::is_startup(&file.path));
    Some(match name {
        "miner" | "remote_shell" | "runs_impostor" | "runs_request" => Sign::RunsImplant,
        "obfuscated" | "runs_data" | "runs_encoded" => Sign::Hides,
        "hidden_file" | "runs_hidden" if is_unattended => Sign::Hides,
        "runs_temporary" if is_unattended => Sign::RunsTemporary,
        "runs_download" if is_unattended => Sign::RunsDownload,
        "tunnel" if is_unattended => Sign::PlantsBackdoor,
        "alters_pages" | "calls_address" if file.is_some() => Sign::CallsHome,
        "runs_download" | "tunnel" => Sign::CallsOutside,
        "covers_tracks" | "weakens_defence" => Sign::ClearsLogs,
        "steals_secrets" => Sign::StealsCredentials,
        "grants_access" => Sign::AddsAccess,
        "installs_startup" => Sign::AddsStartup,
        _ => return None,
    })
}

fn of_login(facts: &Facts, login: &Fact) -> Option<Sign> {
    if login.is_usual() || login.login_method() == Some(&Method::PublicKey) {
        return None;
    }
    // Colleagues share the address of their office, and each of them makes typing errors.
    let is_alone = login.is_new() && !facts.is_of_team(login.peer.as_deref()?);
    let failures = facts
        .failures_before(login)
        .filter(|failure| is_alone || failure.user == login.user);
    // The owner of an account knows its name, so failures count twice for whoever has tried other names.
    let has_tried_others = failures
        .clone()
        .filter(|failure| failure.user != login.user)
        .count()
        > 1;
    match failures.map(Fact::occurrences).sum::<u64>() * if has_tried_others { 2 } else { 1 } {
        GUESSES_MIN.. => Some(Sign::GuessesPassword),
        FAILURES_MIN.. => Some(Sign::FailsToLogIn),
        _ => None,
    }
}

fn of_file(facts: &Facts, fact: &Fact, file: &File) -> Vec<Sign> {
    let path = file.path.as_str();
    let host = &facts.hosts[fact.host];
    let is_superseded = || {
        facts
            .on(fact.host, EventKind::FileChanged, fact.time_ms + 1..=i64::MAX)
            .any(|change| change.text == path)
    };
    let finding = host
        .findings
        .get(path)
        .filter(|_| !is_superseded() && !files::is_modified_after(file, fact.time_ms + host.clock_offset_ms))
        .filter(|_| !is_later_edit_of_colleague(facts, fact));
    let calls_outside = facts.outside_addresses(fact).next().is_some();
    let is_shared = || {
        path.strip_prefix("/home/")
            .and_then(|rest| rest.split('/').next())
            .is_none_or(|owner| facts.is_program_account(fact.host, owner))
    };
    // Servers keep locks and sockets under hidden names in temporary folders. They make these files themselves.
    let is_by_server = || {
        let is_of_unit =
            fact.session.is_none() && fact.processes().get(1).is_some_and(|parent| parent.key.pid == 1);
        !fact.is_recorded() || (is_of_unit && !fact.is_by_shell())
    };
    holding([
        (Sign::AddsAccess, files::grants_access(path)),
        (Sign::AddsStartup, files::is_startup(path)),
        (
            Sign::BringsProgram,
            files::is_program(file)
                && (fact.container.is_some()
                    || (files::is_packaged(path) && !is_during_upgrade(facts, fact))),
        ),
        (Sign::CallsHome, calls_outside),
        (Sign::CallsOutside, calls_outside),
        (
            Sign::Hides,
            files::is_hidden_temporary(path) && (files::is_code(file) || !is_by_server()),
        ),
        (Sign::IsFoundByCheck, finding == Some(&false)),
        (
            Sign::OpensSharedAccount,
            path.contains("/authorized_keys") && is_shared(),
        ),
        (
            Sign::PlantsBackdoor,
            file.mode.is_some_and(|mode| mode & 0o4000 != 0) && !files::is_packaged(path),
        ),
        (
            Sign::PlantsBackdoor,
            path == "/etc/ld.so.preload"
                || (files::is_startup(path) && fact.mentions.iter().any(|started| is_temporary(started))),
        ),
        (Sign::RunsImplant, finding == Some(&true)),
    ])
}

/// A check sees only what a file contains now. If a usual login has edited the file after somebody else, the finding may be
/// about the earlier edit, and says nothing against that login.
fn is_later_edit_of_colleague(facts: &Facts, write: &Fact) -> bool {
    let mut logins = facts.logins_at(write.host, write.time_ms);
    let is_in_usual_login =
        write.session.is_some() && logins.any(|login| login.session == write.session && login.is_usual());
    let is_by_somebody_else = |earlier: &&Fact| {
        earlier.is_recorded() && earlier.text == write.text && earlier.session != write.session
    };
    is_in_usual_login
        && facts
            .timed(write.host, &WRITES, i64::MIN..=write.time_ms)
            .iter()
            .any(is_by_somebody_else)
}

/// A server reads its own settings and data, and a client of SSH its own key.
fn of_read(facts: &Facts, read: &Fact) -> Option<Sign> {
    let [reader, ancestors @ ..] = read.processes() else {
        return None;
    };
    let is_by_hand = read.session.is_some()
        || ancestors.first().is_some_and(|parent| {
            is_shell(&parent.program) && (read.is_by_shell() || shell::is_reader(&reader.program))
        });
    let Some(secret) = facts.secret_of(read) else {
        let is_copied = read.is_by_shell()
            || shell::is_reader(&reader.program)
            || matches!(file_name(&reader.program), "curl" | "gzip" | "sftp-server");
        return (is_by_hand && is_copied && files::is_database(&read.text)).then_some(Sign::CollectsData);
    };
    match secret.event.fingerprint() {
        _ if file_name(&reader.program).starts_with("ssh") => None,
        Some(_) if read.session.is_none() && read.served().is_some() => Some(Sign::StealsCredentials),
        _ => is_by_hand.then_some(Sign::ReadsSecrets),
    }
}

fn of_execution(facts: &Facts, fact: &Fact) -> Vec<Sign> {
    let Some(execution) = fact.execution() else {
        return Vec::new();
    };
    let program = execution.program.as_deref().unwrap_or_default();
    let (state, has_escaped) = match &fact.event {
        Event::Process {
            program_state,
            has_escaped,
            ..
        } => (program_state.as_ref(), *has_escaped),
        _ => (None, false),
    };
    let is_connected = fact.kind != EventKind::Command && facts.outside_addresses(fact).next().is_some();
    // An admin tries a port with `/dev/tcp` in the shell of their login.
    let is_shell = || {
        !(fact.is_recorded() && fact.session.is_some())
            && crate::only(shell::commands(&fact.text)).is_some_and(|command| command.is_interactive_shell())
    };
    let is_in_memory = program.starts_with("/memfd:");
    // People delete their temporary files, so it is no second sign if such a program is gone.
    let is_volatile = is_temporary(program) || is_in_memory;
    // Version managers and editors keep interpreters and folders named `bin` in hidden places.
    let is_hidden = file_name(program).starts_with('.')
        || (program.contains("/.")
            && !program.contains("/bin/")
            && Language::of_interpreter(program).is_none());
    let is_fresh = || {
        facts
            .on(
                fact.host,
                EventKind::FileCreated,
                fact.around(5 * SECOND, 2 * SECOND),
            )
            .any(|file| file.text == program)
    };
    let is_found = facts.hosts[fact.host].findings.get(program) == Some(&true);
    holding([
        (
            Sign::BringsProgram,
            fact.container.is_some() && state == Some(&ProgramState::NotInImage),
        ),
        (
            Sign::CallsHome,
            is_connected && (is_volatile || is_hidden || is_fresh()),
        ),
        (Sign::CallsOutside, is_connected),
        (
            Sign::Hides,
            files::is_hidden_temporary(program)
                || (is_hidden && is_connected)
                || (is_in_memory && state == Some(&ProgramState::Deleted)),
        ),
        (Sign::LeavesContainer, has_escaped),
        (Sign::RunsImplant, is_found || (is_connected && is_shell())),
        (Sign::RunsTemporary, is_volatile),
    ])
}

fn of_command(facts: &Facts, fact: &Fact, command: &Command<'_>) -> Vec<Sign> {
    let has = |words: &[&str]| command.arguments.iter().any(|word| words.contains(word));
    let written = command.written_words();
    let writes = |is_wanted: fn(&str) -> bool| {
        written
            .iter()
            .any(|(word, write)| *write != Write::Possibly && is_wanted(word))
    };
    let is_key = |word: &str| file_name(word).starts_with("id_") && !word.ends_with(".pub");
    let is_known_key = |word: &str| {
        shell::is_reader(command.name)
            && facts
                .on(fact.host, EventKind::SecretFile, ALWAYS)
                .any(|secret| secret.event.fingerprint().is_some() && shell::names_file(word, &secret.text))
    };
    let steals = match command.name {
        "shred" => false,
        "find" | "locate" => command.operands().any(is_key),
        name if name.starts_with("ssh") || command.is_ssh_client() => false,
        _ => command.read_words().any(|word| {
            word.ends_with("/etc/shadow") || (word.contains(".ssh/") && (is_key(word) || is_known_key(word)))
        }),
    };
    let packs = command.name == "tar"
        && command.arguments.iter().take(3).any(|word| {
            *word == "--create"
                || (word.len() < 7
                    && word.trim_start_matches('-').starts_with(['c', 'z'])
                    && word.contains('c'))
        });
    let mut secrets = facts.on(fact.host, EventKind::SecretFile, ALWAYS);
    let sends = match command.name {
        "curl" | "wget" => {
            has(&["-T", "--upload-file", "--post-file"])
                || command.operands().any(|word| word.starts_with('@'))
        }
        "rsync" | "scp" => command
            .operands()
            .next_back()
            .is_some_and(|target| target.contains(':')),
        _ => false,
    };
    let gives_root = match command.name {
        "useradd" | "usermod" => command
            .arguments
            .windows(2)
            .any(|pair| matches!(pair, ["-u" | "-ou" | "--uid", "0"])),
        "chmod" => command.operands().next().is_some_and(|mode| {
            matches!(mode, "+s" | "u+s") || (mode.len() == 4 && mode.starts_with(['4', '6']))
        }),
        _ => false,
    };
    let dumps = DUMPERS.contains(&command.name)
        || (DATABASE_CLIENTS.contains(&command.name) && has(&[".backup", ".dump", "*", "\\copy", "COPY"]));
    // Responders search logs for the intruder's address, and block it. That is no connection.
    let connects = command.is_network_client() || command.is_opaque() || fact.text.contains("/dev/tcp/");
    holding([
        (
            Sign::AddsAccess,
            writes(files::grants_access)
                || matches!(command.name, "adduser" | "chpasswd" | "useradd" | "usermod"),
        ),
        (Sign::AddsStartup, writes(files::is_startup)),
        (
            Sign::CallsOutside,
            connects && facts.outside_addresses(fact).next().is_some(),
        ),
        (Sign::CollectsData, packs || dumps),
        (
            Sign::DeletesBackups,
            matches!(command.name, "rm" | "shred")
                && has(&["-r", "-rf", "-fr", "-u"])
                && command.operands().any(roles::is_backup),
        ),
        (
            Sign::Hides,
            writes(files::is_hidden_temporary) || (command.name == "touch" && has(&["-d", "-r", "-t"])),
        ),
        (
            Sign::Hides,
            (packs || dumps || command.is_network_client())
                && command.operands().any(files::is_hidden_temporary),
        ),
        (
            Sign::ReadsSecrets,
            steals || (fact.kind != EventKind::Process && secrets.any(|secret| command.reads(&secret.text))),
        ),
        (
            Sign::SendsFiles,
            sends && facts.outside_addresses(fact).next().is_some(),
        ),
        (
            Sign::EscapesSudo,
            fact.kind == EventKind::Sudo && command.escapes_to_shell(),
        ),
        (Sign::PlantsBackdoor, gives_root),
        (Sign::StealsCredentials, steals),
    ])
}

fn is_during_upgrade(facts: &Facts, fact: &Fact) -> bool {
    facts
        .on(fact.host, EventKind::Package, fact.around(UPGRADE_MS, UPGRADE_MS))
        .next()
        .is_some()
}

fn holding<const N: usize>(tests: [(Sign, bool); N]) -> Vec<Sign> {
    tests
        .into_iter()
        .filter_map(|(sign, holds)| holds.then_some(sign))
        .collect()
}
