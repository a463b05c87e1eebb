//! `host.check` tests a host's tables with checks. `check.judge` compares the answers of many hosts, and ranks them.

use serde_json::Value;

use crate::container::{self, Described};
use crate::coverage::{self, Coverage, Covered, Ending};
use crate::declaration::*;
use crate::output::{Gap, WholeList, outputs};
use crate::parameters::{choice, parameters};
use crate::query::table_name;
use crate::removal::Trait;
use crate::schema::{
    boolean, code, filled_text, found_path, host, list, listing, name, or_empty, path_base64, pid, ruleset,
    sha256, text, truncated, whole_list,
};
use crate::table::TEXT_BYTES_MAX;

/// The action on hosts.
pub const CHECK: &str = "host.check";
/// The action of the coordinators.
pub const JUDGE: &str = "check.judge";
/// The name under which the playbook of the regular check is published.
pub const REGULAR_CHECK: &str = "regular-check";
/// The most characters of a text for people.
pub const TEXT_CHARS_MAX: usize = 400;
/// The most links, and the most remedies, of one match.
pub const PARTS_MAX: usize = 32;
/// The most places that are named for one application.
pub const EXAMPLES_MAX: usize = 3;

pub static HOST_CHECK: Action = Action {
    name: CHECK,
    summary: "Tests the tables of the host and of its containers for signs of an intruder. Runs no program of the host.",
    success: "Every check saw every row of its table, or `gaps` names what was left out.",
    example: r#"{"tables": ["startup", "processes"]}"#,
    levels: Levels {
        action: 3,
        parameters: &[("containers", 4)],
    },
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 1_800_000,
    runs_on: RunsOn::Agent,
    agent: Some(OnAgent {
        platforms: crate::PLATFORMS,
        consent: Consent::ByDefault,
        runs_in: RunsIn::Child(Reuse::Never),
        needs: &[Protection::KeyAccess, Protection::Links],
        sensitive: Sensitive::No,
    }),
    connections: Connections::None,
    parameters: Check::schema,
    check: None,
    output: returns::<Checked>(),
    schemas: OnceLock::new(),
};

pub static CHECK_JUDGE: Action = Action {
    name: JUDGE,
    summary: "Compares the answers to `host.check` with each other and with the baseline, and ranks the findings.",
    success: "Every host of the step was judged, or `gaps` says why not. With `alert`, the new findings are events.",
    example: r#"{"step": "check"}"#,
    levels: Levels::since(3),
    impact: Impact::Observe,
    impact_if: None,
    effect: Effect::Reads,
    reach: None,
    inverse: None,
    idempotent: true,
    urgent: false,
    default_timeout_ms: 1_800_000,
    runs_on: RunsOn::Coordinator,
    agent: None,
    connections: Connections::None,
    parameters: Judge::schema,
    check: None,
    output: returns::<Judged>(),
    schemas: OnceLock::new(),
};

choice! {
    /// How surely a finding means an intruder.
    #[derive(PartialOrd, Ord)]
    pub enum Severity { Low = "low", Medium = "medium", High = "high" }
}

choice! {
    /// What is known about a match besides its check.
    pub enum Signal { Provenance = "provenance", Rare = "rare", New = "new", Accepted = "accepted", Related = "related" }
}

choice! {
    /// The result of a check of hosts.
    pub enum Verdict { Found = "found", Incomplete = "incomplete", Clean = "clean" }
}

choice! {
    /// The result of a check for one host. The gravest comes first.
    #[derive(PartialOrd, Ord)]
    pub enum HostVerdict {
        Compromised = "compromised",
        Suspicious = "suspicious",
        Incomplete = "incomplete",
        NothingFound = "nothing_found",
    }
}

choice! {
    /// The actions that remove findings, in the order of use: a process is ended when nothing can start it again.
    #[derive(PartialOrd, Ord)]
    pub enum Removal {
        RemoveKey = "ssh_key.remove",
        DisableAccount = "account.disable",
        DisableService = "service.disable",
        Quarantine = "file.quarantine",
        Kill = "process.kill",
    }
}

parameters! {
    /// The parameters of `host.check`.
    pub struct Check {
        /// Your own checks, besides those of the library. One with the name of a library's check replaces it. Empty: none.
        checks: Option<String> = None => or_empty(ruleset()),
        /// Only the checks of these tables. Default: all.
        tables: Vec<String> = Vec::new() => list(table_name(), 64),
        /// Only these pods or containers. Default: the host, and all its containers.
        containers: Vec<String> = Vec::new() => list(crate::schema::container(), container::REPORTED_MAX as u64),
        /// Whether to store the evidence that `check.judge` needs. Default: true.
        inventory: bool = true => boolean(),
        /// Once the inventory is stored, `findings` repeats only the matches of high severity. Default: false.
        brief: bool = false => boolean(),
    }

    /// The parameters of `check.judge`.
    pub struct Judge {
        /// The step of this run that did `host.check`.
        step: String => filled_text(256),
        /// Hosts are of one kind if they have the same system and the same value of this label. Default: `role`.
        kind_label: String = "role".to_owned() => filled_text(256),
        /// Only what the baseline lacks. A host without a baseline is then a gap. Default: false.
        since_baseline: bool = false => boolean(),
        /// Raise each finding as a `detection_finding`, unless it was raised before. Default: false.
        alert: bool = false => boolean(),
    }
}

outputs! {
    /// The output of `host.check`.
    pub struct Checked {
        /// The matches that count without a comparison, the gravest first.
        findings: Vec<Match>,
        whole_list: Option<WholeList> => whole_list(),
        /// How many findings `brief` has left to the inventory, if any.
        unlisted: Option<u64>,
        /// How many rows were tested.
        rows: u64,
        /// The evidence with all matches, also those that count only if they are rare or new.
        inventory: Option<String> => sha256(),
        /// The processes of the inventory's matches. They stand here, so that a restart does not change the inventory.
        running: Option<Vec<Running>>,
        /// The folders of containers, snaps and snapshots that were not searched. `brief` leaves them to the inventory.
        not_searched: Option<Vec<String>> => listing(found_path()),
        /// What could not be read or tested, and why.
        gaps: Vec<Gap>,
        truncated: bool => truncated(),
    }

    /// The processes of one match.
    pub struct Running {
        /// The match's index in the inventory.
        index: u64,
        place: String => sentence(),
        pids: Vec<i32> => list(pid(), PARTS_MAX as u64),
        /// One for each of `pids`.
        start_ticks: Vec<u64>,
    }

    /// A thing on a host for which a check holds.
    pub struct Match {
        severity: Severity,
        check: String => name(),
        title: String => sentence(),
        /// The file with its line, the process, the account or the like.
        place: String => sentence(),
        /// What stands there.
        detail: String => sentence(),
        why: String => sentence(),
        /// In ATT&CK.
        technique: String => text(9),
        table: String => name(),
        /// Of the row's stable columns. The same thing has the same digest on every host.
        digest: String => digest(),
        provenance: Option<String> => code(),
        /// The package with this content, as `NAME=VERSION`.
        package: Option<String> => sentence(),
        /// It is a finding only with one of these signals.
        only_if: Option<Vec<Signal>>,
        /// Such as `file:PATH`, `pid:N` or `user:NAME`. Matches that share one are about one implant.
        links: Vec<String> => list(sentence(), PARTS_MAX as u64),
        /// The actions that remove it.
        remedies: Vec<Remedy> => list(<Remedy as crate::output::Schema>::schema(), PARTS_MAX as u64),
        /// If no action removes it: commands for a root shell on the host. The host wrote them, so run them nowhere else.
        on_host: Option<Vec<String>> => list(text(TEXT_BYTES_MAX as u64), PARTS_MAX as u64),
        /// Such a command that restores the file from its package.
        reinstall: Option<String> => text(TEXT_BYTES_MAX as u64),
        /// What else to know or to do.
        advice: Option<String> => sentence(),
        /// The container that has it. Missing on the host itself.
        container: Option<Described>,
    }

    /// An action with its parameters. A host proposes it, so it can name nothing beyond that host.
    pub struct Remedy {
        action: Removal,
        path: Option<String> => found_path(),
        path_base64: Option<String> => path_base64(),
        sha256: Option<String> => sha256(),
        target: Option<String> => found_path(),
        only: Option<Trait>,
        secrets: Option<bool>,
        unit: Option<String> => text(TEXT_BYTES_MAX as u64),
        text: Option<String> => text(TEXT_BYTES_MAX as u64),
        user: Option<String> => text(TEXT_BYTES_MAX as u64),
        fingerprint: Option<String> => text(64),
        pid: Option<i32> => pid(),
        start_ticks: Option<u64>,
    }

    /// The output of `check.judge`.
    pub struct Judged {
        /// The signs of an intruder, and what is new or rare. The gravest come first, and those of one `group` stand together.
        findings: Vec<Finding>,
        whole_list: Option<WholeList> => whole_list(),
        verdict: Verdict,
        /// The first hosts, ranked.
        hosts: Option<Vec<JudgedHost>>,
        /// The first of the applications that wait to be accepted. They are no findings.
        inventory: Option<Vec<Application>>,
        /// How many such applications there are.
        inventory_total: Option<u64>,
        /// How many hosts were judged.
        checked: u64,
        /// How many containers were examined on them, if any.
        containers: Option<u64>,
        /// True if only these were examined, and not the hosts themselves.
        only_containers: Option<bool>,
        /// How many of the hosts have a baseline.
        with_baseline: u64,
        /// How many of them had enough hosts of their kind for anything to be rare.
        with_peers: u64,
        /// How many matches are not listed because the baseline has them.
        accepted: u64,
        /// How many are not listed because people have dismissed them, if any.
        dismissed: Option<u64>,
        /// The first packages whose new version explains a change since the baseline.
        upgraded: Vec<String> => listing(sentence()),
        /// How many alerts were raised.
        raised: u64,
        /// The folders of containers, snaps and snapshots that were not searched. They are no gaps.
        not_searched: Vec<NotSearched>,
        /// Code and settings that something loads, and that no check has read. They are no gaps.
        not_watched: Option<Vec<NotSearched>>,
        /// The folders that the label `build-folders` names. Only signs of high severity count in them.
        build_folders: Option<Vec<NotSearched>>,
        /// The first of all that was not checked.
        gaps: Vec<HostGap>,
        gaps_total: u64,
        /// How many of the gaps are limits that no check can overcome, if any: what ran on a disk's computer, and the
        /// accounts and keys of a directory.
        limits: Option<u64>,
        truncated: bool => truncated(),
    }

    /// A match, judged.
    pub struct Finding {
        host: String => host(),
        severity: Severity,
        /// It stays the same while the thing is unchanged.
        id: String => digest(),
        /// The `id` of the gravest finding about the same implant.
        group: String => digest(),
        signals: Vec<Signal>,
        /// How many of `peers` have the same.
        hosts: u64,
        /// How many hosts of this kind were judged.
        peers: u64,
        r#match: Match,
        /// For something that may be the team's own: the actions that remove it, if a person finds that it is not.
        if_hostile: Option<Vec<Remedy>> => list(<Remedy as crate::output::Schema>::schema(), PARTS_MAX as u64),
    }

    /// A host with its verdict.
    pub struct JudgedHost {
        host: String => host(),
        verdict: HostVerdict,
        /// One line for people.
        reason: String => sentence(),
    }

    /// The items of the inventory that belong together, and that the baseline lacks.
    pub struct Application {
        /// Its folder, or words for a kind of items.
        name: String => sentence(),
        /// Whether its items are changes since the baseline that have reached all hosts of a kind.
        deployed: bool,
        /// The most items on one host.
        items: u64,
        /// How many hosts have it.
        hosts: u64,
        /// The places of some items.
        examples: Vec<String> => list(sentence(), EXAMPLES_MAX as u64),
    }

    /// A place that the checks left out, wholly or in part.
    pub struct NotSearched {
        /// A `*` stands for any name.
        place: String => sentence(),
        /// How many hosts have it.
        hosts: u64,
    }

    /// Something that was not checked on a host.
    pub struct HostGap {
        host: String => host(),
        /// Empty: the host as a whole.
        place: String => sentence(),
        code: String => sentence(),
    }
}

impl Remedy {
    /// An action that has no parameters yet.
    pub fn new(action: Removal) -> Remedy {
        Remedy {
            action,
            path: None,
            path_base64: None,
            sha256: None,
            target: None,
            only: None,
            secrets: None,
            unit: None,
            text: None,
            user: None,
            fingerprint: None,
            pid: None,
            start_ticks: None,
        }
    }
}

impl Covered for Judged {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(self.checked)
            .with(
                self.gaps.iter().map(|gap| {
                    coverage::Gap::at(format!("{} {}", gap.host, gap.place).trim_end(), &gap.code)
                }),
            )
            .out_of(self.gaps_total)
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

impl Covered for Checked {
    fn coverage(&self, _: Ending) -> Coverage {
        Coverage::new(self.rows)
            .paths(&self.gaps)
            .lists(self.truncated, &[self.whole_list.as_ref()])
    }
}

fn sentence() -> Value {
    text(TEXT_CHARS_MAX as u64)
}

fn digest() -> Value {
    text(32)
}
