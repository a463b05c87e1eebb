//! `trace.follow` reads what hosts have recorded, and says what to ask them next or how an intrusion went.
//! `trace.keep` gives that story to an incident.

mod accounts;
pub mod arguments;
mod authority;
pub mod derived;
mod released;

use std::collections::BTreeMap;

use serde_json::Value;

pub use self::accounts::*;
pub use self::authority::*;
use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{Schema as _, WholeList, outputs};
use crate::parameters::{Span, choice, parameters};
use crate::schema::{
    boolean, code, duration, filled_text, host, list, listing, map, name, or_empty, pid, sha256, some, text,
    timestamp, truncated, whole_list,
};
use crate::table::timeline::{Event, EventKind, Record};

/// The action of the coordinators.
pub const FOLLOW: &str = "trace.follow";
/// The most characters of a text for people.
pub const TEXT_CHARS_MAX: usize = 400;
/// The most entries of each list besides the steps.
pub const LISTED_MAX: usize = 50;
/// From this feature level on, a story has the fields that [`Traced::leave_out_typed_fields`] removes.
pub const TYPED_STEPS_LEVEL: u32 = 5;
/// From this feature level on, a story lists all that the intruder left or destroyed, and a plan has the steps for that.
pub const DETAILS_LEVEL: u32 = 6;
/// The sign of a step that erases a log or a shell history.
pub const CLEARS_LOGS: &str = "clears_logs";
/// The sign of a step that packs files or dumps a database.
pub const COLLECTS_DATA: &str = "collects_data";
/// The sign of a step that uploads or copies files to another machine.
pub const SENDS_FILES: &str = "sends_files";
/// The sign of a step that deletes backups or snapshots.
pub const DELETES_BACKUPS: &str = "deletes_backups";
/// The sign of a step that drops or empties a database.
pub const DESTROYS_DATA: &str = "destroys_data";
/// The signs of steps that change something else than access, read data or send mail at a provider.
pub const CHANGES_SETTINGS: &str = "changes_settings";
pub const READS_DATA: &str = "reads_data";
pub const SENDS_MAIL: &str = "sends_mail";
/// The code of a trail's end that lists those who were there at the time, and whom nothing else ties to the story.
pub const CANDIDATES: &str = "candidates";

const ROOT: &str = "root";

pub static TRACE_FOLLOW: Action = Action {
    name: FOLLOW,
    summary: "Follows an intrusion through the rows of `timeline` and the records of providers that this run has read. Gives the next questions, or the story.",
    success: "All answers so far were read. With `done`, `trail_ends` names what the story lacks.",
    example: r#"{"incident": "INC-7"}"#,
    levels: Levels {
        action: 4,
        parameters: &[
            ("key", crate::identity::LEVEL),
            ("recipients", crate::identity::LEVEL),
            ("signals", AUTHORITY_LEVEL),
        ],
    },
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: Some(Reach::Fleet),
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 600_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Follow::schema,
    check: None,
    output: returns::<Traced>(),
    schemas: OnceLock::new(),
};

pub static TRACE_KEEP: Action = Action {
    name: "trace.keep",
    summary: "Gives the story of a trace to an incident. An intrusion adds its hosts, raises the score, and joins incidents.",
    success: "The incident's story has all that this trace has found.",
    example: r#"{"incident": "INC-7", "step": "story"}"#,
    levels: Levels::since(4),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 60_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Keep::schema,
    check: None,
    output: returns_without_gaps::<Kept>(),
    schemas: OnceLock::new(),
};

choice! {
    /// What an indicator is.
    #[derive(PartialOrd, Ord)]
    pub enum IndicatorKind {
        Address = "address",
        Key = "key",
        Account = "account",
        ChangedAccount = "changed_account",
        File = "file",
        ChangedFile = "changed_file",
        Process = "process",
    }
}

choice! {
    /// What the intruder did to a file or an account, where its kind does not say enough.
    #[derive(PartialOrd, Ord)]
    pub enum Detail {
        Harmless = "harmless",
        Moved = "moved",
        Destroyed = "destroyed",
        NewPassword = "new_password",
    }
}

choice! {
    /// How the intruder came onto a host.
    #[derive(PartialOrd, Ord)]
    pub enum Access { Login = "login", Request = "request", Job = "job", Service = "service" }
}

choice! {
    /// What a trace has found.
    pub enum Verdict { Intrusion = "intrusion", Explained = "explained", Unknown = "unknown" }
}

choice! {
    /// Whether identifiers in records tie a step to the story, or circumstances that fit nobody else.
    #[derive(PartialOrd, Ord)]
    pub enum Certainty { Inferred = "inferred", Recorded = "recorded" }
}

choice! {
    /// How far the intruder got with a credential. The gravest comes first.
    #[derive(PartialOrd, Ord)]
    pub enum Exposure { Used = "used", Read = "read", Readable = "readable" }
}

parameters! {
    /// The parameters of `trace.follow`. They say where the trace starts, and must be the same in each round.
    pub struct Follow {
        /// An incident, whose alerts are the start. Empty: none.
        incident: Option<String> = None => or_empty(text(32)),
        /// The host of `pid`, `path`, `account` or `at`. Empty: none.
        host: Option<String> = None => or_empty(text(253)),
        /// A container on `host`, as `NAMESPACE/POD[/CONTAINER]` or by its name. Empty: none.
        container: Option<String> = None => or_empty(text(crate::container::NAME_CHARS_MAX as u64)),
        /// A process. 0: none.
        pid: i32 = 0 => pid(),
        /// A file. Empty: none.
        path: Option<String> = None => or_empty(text(4_096)),
        /// An account. Without `host`, the providers are asked for it. Empty: none.
        account: Option<String> = None => or_empty(text(256)),
        /// The id of an access key or an API token, for which the providers are asked. Empty: none.
        key: Option<String> = None => or_empty(text(256)),
        /// The mailboxes that received a malicious mail, each with `mailbox` and `received_at_ms`. The first 100 are traced.
        recipients: Vec<Recipient> = Vec::new() => listing(Recipient::schema()),
        /// An address. Without `host`, all hosts and providers are asked for it. Empty: none.
        address: Option<String> = None => or_empty(text(64)),
        /// When something happened on `host`, in RFC 3339. Empty: not known.
        at: Option<String> = None => or_empty(text(64)),
        /// Signals of `host`, as `cordon notice replay` gives them. The trace then starts from these alone, and is judged as a notice is.
        signals: Vec<GivenSignal> = Vec::new() => list(GivenSignal::schema(), crate::signal::SIGNALS_MAX as u64),
        /// How far back hosts are asked. Default: 30d.
        since: Span = Span(std::time::Duration::from_secs(30 * 86_400)) => duration(),
        /// Tell the story, also if questions are left. Default: false.
        finish: bool = false => boolean(),
    }

    /// The parameters of `trace.keep`.
    pub struct Keep {
        /// The incident that was traced.
        incident: String => filled_text(32),
        /// The step of this run in which `trace.follow` told the story.
        step: String => filled_text(256),
    }
}

outputs! {
    /// The output of `trace.follow`.
    pub struct Traced {
        /// What the intruder did, in order. For `explained`, the ordinary activity.
        steps: Vec<Step>,
        whole_list: Option<WholeList> => whole_list(),
        /// Whether this is the story. Otherwise only `questions` and `search` count.
        done: bool,
        /// What to ask single hosts next, with `host.query`.
        questions: Vec<Question>,
        /// What to ask all hosts next.
        search: Option<Question>,
        verdict: Verdict,
        /// The reason for the verdict.
        summary: String => sentence(),
        /// The earliest known way in.
        entry: Option<Step>,
        /// The hosts that the intruder reached, in that order.
        hosts: Vec<String> => list(host(), LISTED_MAX as u64),
        /// The first of the intruder's ways into these hosts, in order.
        visits: Vec<Visit>,
        /// The first of the intruder's outside addresses, and of the things that they have added, changed or started.
        indicators: Vec<Indicator>,
        /// The keys and secrets to replace, the gravest first.
        credentials: Vec<Credential>,
        /// Where and why the trace could not go on, and what it did not read.
        trail_ends: Vec<TrailEnd>,
        /// How far back the logs of the story's hosts reach.
        sources: Vec<Source>,
        /// Missing if no account at a provider is concerned.
        providers: Option<AtProviders>,
        /// Only in the trace of a notice: on whose authority its signals were caused, the most urgent first.
        attributions: Option<Vec<Attribution>> => list(Attribution::schema(), ATTRIBUTIONS_MAX as u64),
        truncated: bool => truncated(),
    }

    /// The output of `trace.keep`.
    pub struct Kept {
        /// The evidence that has the incident's story, with what earlier traces have found.
        story: String => sha256(),
    }

    /// The intruder's time on one host, as one account and from one place.
    pub struct Visit {
        host: String => host(),
        account: Option<String> => sentence(),
        access: Access,
        /// The unit of systemd whose service they took over, if it is known.
        unit: Option<String> => sentence(),
        /// The address that they came from. Missing for a job or a service.
        address: Option<String> => sentence(),
        /// The host that they came from, if it is one of the fleet.
        from_host: Option<String> => host(),
        began: String => timestamp(),
        /// For a session that still lasts, the time of the trace.
        ended: String => timestamp(),
        certainty: Certainty,
    }

    /// An address of the intruder, or something that they made, changed or started. A plan has an answer to each.
    #[derive(Eq, PartialOrd, Ord)]
    pub struct Indicator {
        kind: IndicatorKind,
        /// Of a key, its fingerprint. Of a process, its id.
        value: String => sentence(),
        /// Missing for an address.
        host: Option<String> => host(),
        /// The account that a key opens, or that runs a process.
        account: Option<String> => sentence(),
        /// When a process started, or when the recorder saw the intruder create or edit a file. In seconds since 1970, by its host's clock.
        start_time: Option<u64>,
        /// `harmless`: they created the file, and it neither runs nor gives access. `moved`: it is the team's file under a new name. `destroyed`: they deleted or overwrote the team's data. `new_password`: they set the account's password.
        detail: Option<Detail>,
        /// Of a file that was `moved`: where it belongs.
        moved_from: Option<String> => sentence(),
        /// Whether records show that it is the intruder's, all the way from the alert.
        certainty: Certainty,
        /// Whether a record ties it to one of the intruder's visits, however certain that visit is. Missing in stories of earlier versions.
        last_link: Option<Certainty>,
    }

    /// The parameters of a query of `timeline`.
    pub struct Question {
        /// Missing in a question to all hosts.
        host: Option<String> => host(),
        changed_since: String => timestamp(),
        changed_before: String => timestamp(),
        equals: BTreeMap<String, Vec<String>> => map(some(text(4_096))),
    }

    /// One thing that happened.
    pub struct Step {
        /// It stays the same in later traces.
        id: String => text(16),
        /// By the cluster's clock. For a line of a shell history without a time, the earliest time that fits.
        time: String => timestamp(),
        host: String => host(),
        /// Set if it happened at a provider. `host` is then this name too, with `-` in place of `_` and `.`.
        connection: Option<String> => name(),
        account: Option<String> => sentence(),
        /// In plain words. A part of it comes from a log that an intruder may have written.
        text: String => sentence(),
        certainty: Certainty,
        /// The file that has the record, with its line.
        source: String => sentence(),
        /// What that record says, without passwords.
        record: String => sentence(),
        /// The address that a login or a request came from.
        address: Option<String> => sentence(),
        /// What speaks for an intruder in it, such as `reads_secrets`, `collects_data` or `calls_outside`.
        signs: Vec<String> => list(code(), 16),
        /// The `kind` of its row of `timeline`. Missing for an alert, and in stories of earlier versions.
        kind: Option<EventKind>,
        /// Set if the step became root with sudo or su, or ran as root beneath a command of another account. It is `inferred` if only a shell history says so.
        root: Option<Certainty>,
        /// The command line that the step ran, without the passwords that can be recognised.
        command: Option<String> => sentence(),
        /// How many equal steps this one stands for, if more than one. `time` is that of the first.
        count: Option<u64>,
        /// Why the step is in the story: the links that lead from the alert to it, each with its certainty. They quote no arguments.
        why: Option<Vec<String>> => list(sentence(), LISTED_MAX as u64),
        /// The processes behind the step, if the recorder saw it: the ancestors, the process itself, and then the first that it started.
        processes: Option<Vec<TreeProcess>>,
    }

    /// One line of the tree of processes behind a step. It has no arguments.
    pub struct TreeProcess {
        /// 0 for the oldest ancestor. The parent of a process is the last one before it with a smaller depth.
        depth: u64,
        pid: i32 => pid(),
        program: String => sentence(),
        /// Whether this process made the step.
        is_actor: bool,
    }

    /// A key, a password or a file of secrets that the intruder has had within reach.
    pub struct Credential {
        exposure: Exposure,
        /// Whether records show this exposure, all the way from the alert.
        certainty: Certainty,
        /// Whether a record ties this exposure to one of the intruder's visits, however certain that visit is. Missing in stories of earlier versions.
        last_link: Option<Certainty>,
        /// The account that the intruder has logged in to with it, if they brought it along.
        account: Option<String> => sentence(),
        host: String => host(),
        /// Its file, or words for it.
        place: String => sentence(),
        /// Of an SSH key.
        fingerprint: Option<String> => text(64),
        /// The ids of the cloud access keys in its file.
        access_keys: Option<Vec<String>> => list(text(128), LISTED_MAX as u64),
        /// The first accounts that the key opens, as `ACCOUNT@HOST`.
        opens: Vec<String> => list(sentence(), LISTED_MAX as u64),
        /// How many logins the key has made since the intrusion began, by anybody.
        logins_since: Option<u64>,
    }

    /// Something that the story lacks.
    pub struct TrailEnd {
        /// Missing if it concerns several hosts, or the trace itself.
        host: Option<String> => host(),
        code: String => code(),
        text: String => sentence(),
    }

    /// A log of a host.
    pub struct Source {
        host: String => host(),
        name: String => sentence(),
        /// The time of its oldest record.
        since: String => timestamp(),
    }
}

impl Traced {
    /// Whom to disturb about the story of a notice. None: it has no attributions, so only its verdict counts.
    pub fn response(&self) -> Option<Response> {
        Some(self.attributions.as_ref()?.first()?.response)
    }

    /// Removes the fields that coordinators below [`TYPED_STEPS_LEVEL`] refuse.
    pub fn leave_out_typed_fields(&mut self) {
        for step in self.steps.iter_mut().chain(&mut self.entry) {
            (
                step.kind,
                step.root,
                step.command,
                step.count,
                step.why,
                step.processes,
            ) = Default::default();
        }
        for visit in &mut self.visits {
            visit.unit = None;
        }
        for indicator in &mut self.indicators {
            indicator.last_link = None;
        }
        for credential in &mut self.credentials {
            credential.last_link = None;
        }
    }

    /// Removes what coordinators below [`DETAILS_LEVEL`] refuse, or would take for an implant.
    pub fn leave_out_details(&mut self) {
        self.indicators.retain(Indicator::marks_intruder);
        for indicator in &mut self.indicators {
            indicator.detail = None;
        }
    }
}

impl Indicator {
    /// An indicator that belongs to no host, and of which nothing further is known.
    pub fn new(kind: IndicatorKind, value: String, certainty: Certainty) -> Indicator {
        Indicator {
            kind,
            value,
            host: None,
            account: None,
            start_time: None,
            detail: None,
            moved_from: None,
            certainty,
            last_link: Some(certainty),
        }
    }

    /// Whether the intruder can be recognised by it. The team's own files and harmless leftovers are no such marks.
    pub fn marks_intruder(&self) -> bool {
        matches!(self.detail, None | Some(Detail::NewPassword))
    }
}

impl Step {
    /// The field `kind`, also for a story of an earlier version.
    pub fn row_kind(&self) -> Option<EventKind> {
        self.kind.or_else(|| Some(released::row_of(self)?.kind))
    }

    /// The field `root`, also for a story of an earlier version.
    pub fn as_root(&self) -> Option<Certainty> {
        match self.kind {
            Some(_) => self.root,
            None => becomes_root(&released::row_of(self)?.into()),
        }
    }

    /// Whether the step erases a log or a shell history.
    pub fn clears_logs(&self) -> bool {
        self.signs.iter().any(|sign| sign == CLEARS_LOGS)
    }

    /// Whether the step deletes backups, or drops or empties a database.
    pub fn destroys_data(&self) -> bool {
        let mut signs = self.signs.iter();
        signs.any(|sign| sign == DELETES_BACKUPS || sign == DESTROYS_DATA)
    }

    /// Whether the step packs files or dumps a database.
    pub fn collects_data(&self) -> bool {
        self.signs.iter().any(|sign| sign == COLLECTS_DATA)
    }
}

/// How certain it is that a row's account became root. None: the row does not suggest it.
pub fn becomes_root(row: &Record) -> Option<Certainty> {
    match &row.event {
        Event::Su { target, .. }
        | Event::Sudo {
            target: Some(target),
            is_refused: false,
            ..
        } => (target == ROOT).then_some(Certainty::Recorded),
        // A history does not say whether sudo or su refused the command.
        Event::History { .. } => {
            let asks_for_root = match row.text.split_whitespace().collect::<Vec<_>>()[..] {
                ["sudo", "-i" | "-s"] => true,
                ["sudo", program, ..] => !program.starts_with('-'),
                ["su", ref rest @ ..] => rest
                    .iter()
                    .all(|word| ["-", "-l", "--login", ROOT].contains(word)),
                _ => false,
            };
            asks_for_root.then_some(Certainty::Inferred)
        }
        _ => None,
    }
}

impl Covered for Traced {
    fn coverage(&self, _: Ending) -> Coverage {
        let gap = |end: &TrailEnd| coverage::Gap::at(end.host.as_deref().unwrap_or_default(), &end.code);
        Coverage::new(self.steps.len() as u64)
            .with(self.trail_ends.iter().map(gap))
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

fn sentence() -> Value {
    text(TEXT_CHARS_MAX as u64)
}
