//! What released versions stored opens whole: a cluster starts from their data, shows everything that it
//! showed before, and goes on.
//!
//! `data/released-COMMIT.tar.zst` holds the folders of an example cluster and its hosts, with keys of their
//! own, and in `expected/` what the commands of that version printed.
//!
//! The coordinators run at a fixed date, so that no test depends on the day or the hour at which it runs.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use certs::{Identity, IssuingCa, Role, SpiffeId, Validity};
use jiff::Timestamp;
use serde_json::{Value, json};
use testbed::{AGENT_ARGUMENT, COORDINATOR_ARGUMENT, Launch, Machine, World, level};
use tokio::sync::{Mutex, MutexGuard};

/// All archives use the same ports, and without namespaces all worlds share them.
static PORTS: Mutex<()> = Mutex::const_new(());

/// Shortly after the newest recording. The schedules in the data are next due at 18:00 and at 03:00.
const SOON: &str = "2027-01-05T13:00:00Z";
/// Every watch, mute and session in the data has ended by then.
const YEARS_LATER: &str = "2030-06-01T13:00:00Z";
/// The certificates are valid between these dates. TLS checks them by the real clock, and coordinators by theirs, which
/// must stay in the first half of this time: a coordinator would otherwise renew its certificate. The oldest CA ends in
/// December 2036.
const CERTIFICATES_VALID: [&str; 2] = ["2027-01-01T00:00:00Z", "2036-12-01T00:00:00Z"];

/// What a released version has left.
struct Data {
    archive: &'static [u8],
    /// The commands of recorded answers that this release has alone, or recorded with other arguments.
    own_questions: Questions,
}

/// A released version's data on a machine of its own.
struct Release {
    machine: Machine,
    folder: PathBuf,
    date: &'static str,
    own_questions: Questions,
    _ports: Option<MutexGuard<'static, ()>>,
}

/// The names of recorded answers, each with its command.
type Questions = &'static [(&'static str, &'static str)];

const DATA_11CF871: Data = Data {
    archive: include_bytes!("../data/released-11cf871.tar.zst"),
    own_questions: &[],
};

const DATA_C711C8D: Data = Data {
    archive: include_bytes!("../data/released-c711c8d.tar.zst"),
    own_questions: &[],
};

const DATA_39196341: Data = Data {
    archive: include_bytes!("../data/released-39196341.tar.zst"),
    own_questions: &[],
};

const DATA_B814E615: Data = Data {
    archive: include_bytes!("../data/released-b814e615.tar.zst"),
    own_questions: &[
        ("alerts", "alert list --since 2026-01-01"),
        ("audit", "audit list --limit 1000"),
        // The baseline decides what is new.
        ("check", "check --run 01a2c9aa-953d-709f-8a3a-191144734f3f"),
        ("connection", "connection list"),
        // The index of the stored events leads to this one among 17,000.
        (
            "events",
            "event search authentication --within 3650d --where event.src_endpoint.ip=='198.51.100.250'",
        ),
        // The rows of the 20 hosts are in packs.
        (
            "groups",
            "results 01a2c9aa-8da7-708e-895b-13044ac6fd6a --group-by name,version",
        ),
        ("incident-closed", "incident show INC-5"),
        ("incident-set", "incident show INC-2"),
        ("incidents", "incident list --all"),
        ("mutes", "alert mutes --all"),
        ("regular", "trigger list"),
        ("regular-text", "playbook show regular-check"),
        ("settings", "alert settings"),
    ],
};

const DATA_C055666D: Data = Data {
    archive: include_bytes!("../data/released-c055666d.tar.zst"),
    own_questions: &[
        ("action", "action describe badge.suspend"),
        // A poll brought this alert.
        ("alerts", "alert list --since 2026-01-01"),
        ("audit", "audit list --limit 1000"),
        ("incident", "incident show INC-1"),
        // With the plan that was carried out, and its watch.
        ("story", "incident story INC-1"),
    ],
};

const DATA_3530231F: Data = Data {
    archive: include_bytes!("../data/released-3530231f.tar.zst"),
    own_questions: &[
        ("audit", "audit list --limit 200"),
        ("incident", "incident show INC-1"),
        ("mutes", "alert mutes --all"),
        ("notice-1", "notice show 1"),
        ("notice-2", "notice show 2"),
        ("notice-settings", "notice settings"),
        ("story", "incident story INC-1"),
    ],
};

#[test]
fn released_11cf871_opens_whole() {
    crate::support::in_world(async |mut world| {
        let release = Release::open(&mut world, &DATA_11CF871, SOON).await?;

        // Its operators keep their rights until somebody grants the first role.
        assert_eq!(release.ask(&["status"]).await?["roles_off"], true);
        release
            .ask(&["user", "grant", "auditor", "viewer", "--new"])
            .await?;
        assert_eq!(release.ask(&["auth", "whoami"]).await?["roles_off"], false);
        release.ask(&["enroll-token", "list"]).await?;

        for approver in ["bob", "carol"] {
            release.ask(&["user", "grant", approver, "approver"]).await?;
        }
        release.check_archiving().await
    });
}

#[test]
fn released_c711c8d_opens_whole() {
    crate::support::in_world(async |mut world| {
        let release = Release::open(&mut world, &DATA_C711C8D, SOON).await?;

        // It keeps its behaviour, and says so.
        let uncapped = json!(["accounts", "mailboxes", "addresses"]);
        assert_eq!(release.ask(&["status"]).await?["uncapped"], uncapped);

        // The host has sent the two lines of its log.
        let source = release.ask(&["source", "show", "logins"]).await?;
        let position = json!({"host": "h1", "lines": 2, "events": 2, "losses": 0, "updated_at_ms": 1_798_285_102_998_u64});
        assert_shows("source", &json!({"hosts": [position]}), &source);

        // This version makes the decisions that the log records.
        for run in release.ask(&["run", "list"]).await?.as_array().expect("a list") {
            let replay = release
                .ask(&["run", "replay", run["id"].as_str().expect("an id")])
                .await?;
            assert_eq!(replay["same"], true, "{replay}");
        }
        release.check_archiving().await
    });
}

#[test]
fn released_39196341_opens_whole() {
    crate::support::in_world(async |mut world| {
        let release = Release::open(&mut world, &DATA_39196341, SOON).await?;

        // The records of its archive and those of this version are one chain.
        let audit = release.path("audit-now.jsonl");
        release.ask(&["audit", "export", "--to", &audit]).await?;
        let verified = release.ask(&["audit", "verify", &audit]).await?;
        assert_eq!(verified["first_sequence"], 1);
        assert_eq!(verified["heads_matched"], verified["heads_known"]);
        Ok(())
    });
}

#[test]
fn released_b814e615_opens_whole() {
    crate::support::in_world(async |mut world| {
        let release = Release::open(&mut world, &DATA_B814E615, SOON).await?;

        // The paired phone is still listed.
        let sessions: Value = serde_json::from_slice(&std::fs::read(release.path("sessions"))?)?;
        let shown = release.ask(&["session", "list"]).await?;
        assert_shows("sessions", &sessions, &shown);

        // Its backup becomes a cluster with the same history.
        release.restore_backup().await?;
        let kinds = [
            "alerts", "check", "events", "incident", "mutes", "playbook", "ruleset", "runs", "settings",
        ];
        release
            .check_answers(|name| kinds.iter().any(|kind| name.starts_with(kind)))
            .await?;
        release.fetch_evidence().await
    });
}

#[test]
fn released_c055666d_opens_whole() {
    crate::support::in_world(async |mut world| {
        let release = Release::open(&mut world, &DATA_C055666D, SOON).await?;

        let plan = std::fs::read_to_string(release.path("plan-run"))?;
        let replay = release.ask(&["run", "replay", plan.trim()]).await?;
        assert_eq!(replay["same"], true, "{replay}");

        release.restore_backup().await?;
        let kinds = ["action", "alerts", "incident", "playbook", "run", "story"];
        release
            .check_answers(|name| kinds.iter().any(|kind| name.starts_with(kind)))
            .await?;
        release.fetch_evidence().await
    });
}

#[test]
fn released_3530231f_opens_whole() {
    crate::support::in_world(async |mut world| {
        let release = Release::open(&mut world, &DATA_3530231F, SOON).await?;

        let plan = std::fs::read_to_string(release.path("plan-run"))?;
        let replay = release.ask(&["run", "replay", plan.trim()]).await?;
        assert_eq!(replay["same"], true, "{replay}");

        release.restore_backup().await?;
        let kinds = ["incident", "mutes", "notice", "playbook", "run", "story"];
        release
            .check_answers(|name| kinds.iter().any(|kind| name.starts_with(kind)))
            .await?;
        release.fetch_evidence().await
    });
}

#[test]
fn released_11cf871_opens_years_later() {
    open_years_later(&DATA_11CF871);
}

#[test]
fn released_c711c8d_opens_years_later() {
    open_years_later(&DATA_C711C8D);
}

#[test]
fn released_39196341_opens_years_later() {
    open_years_later(&DATA_39196341);
}

#[test]
fn released_b814e615_opens_years_later() {
    open_years_later(&DATA_B814E615);
}

#[test]
fn released_c055666d_opens_years_later() {
    open_years_later(&DATA_C055666D);
}

#[test]
fn released_3530231f_opens_years_later() {
    open_years_later(&DATA_3530231F);
}

fn open_years_later(data: &'static Data) {
    crate::support::in_world(async |mut world| Release::open(&mut world, data, YEARS_LATER).await.map(drop));
}

impl Release {
    /// Starts a cluster from an archive at this date, and checks all that the archive records.
    async fn open(world: &mut World, data: &Data, date: &'static str) -> anyhow::Result<Release> {
        let folder = world.folder().join("released");
        unpack(data.archive, &folder)?;
        testbed::set_clock(&folder.join("clock"), date.parse()?)?;
        let machine = world.machine("all").await?;
        let _ports = match world.isolation_support().is_real() {
            true => None,
            false => Some(PORTS.lock().await),
        };
        let release = Release {
            machine,
            folder,
            date,
            own_questions: data.own_questions,
            _ports,
        };
        release.start().await?;

        release.check_answers(|_| true).await?;
        release.fetch_evidence().await?;
        for host in std::fs::read_dir(release.folder.join("hosts"))? {
            // From b814e615 on, a host's folder is its root.
            let host = host?.path();
            let mut configs = ["agent.toml", "cordon/agent.toml"]
                .map(|name| host.join(name))
                .into_iter();
            let config = configs.find(|file| file.exists()).expect("each host has one");
            let config = config.to_string_lossy();
            let launch = Launch::own([AGENT_ARGUMENT, "journal", "--config", &config, "--json"]);
            let journal = release.machine.run(launch).await?;
            assert_eq!(journal.exit.code, Some(0), "{}", journal.stderr);
            let has_step = ["scan", "check"].iter().any(|step| journal.stdout.contains(step));
            assert!(has_step, "{}", journal.stdout);
        }

        // It is a cluster that works, not only one that can be read.
        release
            .ask(&["constant", "set", "opened_by", "\"a newer version\""])
            .await?;
        Ok(release)
    }

    /// Replaces the cluster by one that is restored from the recorded backup.
    async fn restore_backup(&self) -> anyhow::Result<()> {
        let [backup, from, to] = ["plain.backup", "cluster", "restored"].map(|name| self.path(name));
        self.ask(&["cluster", "restore", &backup, "--from", &from, "--to", &to])
            .await?;
        for member in ["c1", "c2", "c3"] {
            self.machine.kill(member).await?;
        }
        std::fs::rename(&from, self.path("before"))?;
        std::fs::rename(&to, &from)?;
        self.start().await
    }

    /// Asks the wanted ones of the recorded questions.
    async fn check_answers(&self, is_wanted: impl Fn(&str) -> bool) -> anyhow::Result<()> {
        for (name, arguments) in self.questions()?.iter().filter(|(name, _)| is_wanted(name)) {
            let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
            let mut expected: Value = serde_json::from_slice(&std::fs::read(self.expected(name))?)?;
            if self.date == YEARS_LATER {
                end_watch(name, &mut expected);
            }
            let mut shown = self.ask(&arguments).await?;
            // Some answers were recorded in part, or in another order.
            match (name.as_str(), &mut shown) {
                ("events", _) if expected.is_array() => shown = shown["events"].take(),
                ("audit-head", _) => shown = shown[0].take(),
                ("alerts", Value::Array(all)) => all.reverse(),
                ("incidents", Value::Array(all)) => all.sort_by_key(|incident| incident["id"].to_string()),
                // A schedule or a watch may have started more runs since.
                ("runs", Value::Array(all)) => {
                    let recorded = expected.as_array().expect("a list of runs");
                    all.retain(|run| recorded.iter().any(|known| known["id"] == run["id"]));
                }
                _ if expected.get("rows").is_some() => shown["rows"] = shown["story"]["rows"].take(),
                _ => {}
            }
            assert_shows(name, &expected, &shown);
        }
        Ok(())
    }

    /// Shortens the rollback window. The history then moves to the archive, and reads as before.
    async fn check_archiving(&self) -> anyhow::Result<()> {
        let shorten = ["policy", "set", "--rollback-window", "1m", "--reason", "test"];
        self.until_refused(&shorten, "approval").await?;
        let id = self.ask(&["approval", "list"]).await?[0]["id"].to_string();
        for approver in ["bob", "carol"] {
            self.cordon_as(approver, &["approval", "approve", &id, "--reason", "test"])
                .await?;
        }
        let runs = self.ask(&["run", "list"]).await?;
        let sweep = runs
            .as_array()
            .into_iter()
            .flatten()
            .find(|run| run["playbook"] == "sweep");
        let sweep = sweep
            .and_then(|run| run["id"].as_str())
            .expect("each release has run it");
        self.until_refused(
            &["run", "pause", sweep, "--reason", "test"],
            "has moved to the archive",
        )
        .await?;
        let is_history = |name: &str| {
            ["run", "incident", "audit", "evidence"]
                .iter()
                .any(|kind| name.starts_with(kind))
        };
        self.check_answers(is_history).await
    }

    async fn until_refused(&self, arguments: &[&str], words: &str) -> anyhow::Result<()> {
        level(words, async || {
            Ok(match self.cordon(arguments).await {
                Err(error) if error.to_string().contains(words) => Ok(()),
                other => Err(format!("{other:?}")),
            })
        })
        .await?;
        Ok(())
    }

    /// Issues new certificates, because the old ones have expired, and starts all coordinators.
    async fn start(&self) -> anyhow::Result<()> {
        let init_folder = self.folder.join("cluster");
        let cluster = certs::init::load(&init_folder)?;
        let validity = Validity {
            not_before: system_time(CERTIFICATES_VALID[0])?,
            not_after: system_time(CERTIFICATES_VALID[1])?,
        };
        let certify = |role, name: &str, home: &Path| {
            let ca = IssuingCa::load(&init_folder.join("ca"), role)?;
            let (key, request) = certs::new_key_and_csr()?;
            let name = SpiffeId::new(&cluster.trust_domain, role, name)?;
            Identity::new(key, ca.issue_from_csr(&request, &name, validity)?)?
                .save(&home.join("identity"))?;
            anyhow::Ok(())
        };
        for person in ["alice", "bob", "carol"] {
            let (home, _) = certs::init::issue_operator(&init_folder, &cluster, person)?;
            certify(Role::Operator, person, &home)?;
        }
        for member in &cluster.members {
            let home = init_folder.join("coordinators").join(&member.name);
            certify(Role::Coordinator, &member.name, &home)?;
            let config = home.join("coordinator.toml");
            testbed::lengthen_election_timeout(&config)?;
            testbed::allow_full_disk(&config)?;
            let launch = Launch::own([COORDINATOR_ARGUMENT, "--config", &config.to_string_lossy()]);
            let launch = launch.with_clock(&self.folder.join("clock"));
            self.machine.spawn(&member.name, launch).await?;
        }
        for member in &cluster.members {
            self.machine.ready(&member.name).await?;
        }
        level("a leader", async || {
            let status = self.ask(&["status"]).await;
            Ok(match status {
                Ok(status)
                    if status["leader_id"]
                        .as_str()
                        .is_some_and(|leader| !leader.is_empty()) =>
                {
                    Ok(())
                }
                Ok(status) => Err(status.to_string()),
                Err(error) => Err(error.to_string()),
            })
        })
        .await?;
        // The leader raises the feature level by itself. On a busy machine, one command gives up waiting for that.
        level("the upgrade", async || {
            let listed = self.cordon(&["incident", "list", "--all"]).await;
            Ok(listed.map_err(|error| error.to_string()))
        })
        .await?;
        Ok(())
    }

    fn path(&self, name: &str) -> String {
        self.folder.join(name).to_string_lossy().into_owned()
    }

    fn expected(&self, name: &str) -> PathBuf {
        self.folder.join("expected").join(name)
    }

    /// The recorded answers, each with the command that gives it.
    fn questions(&self) -> anyhow::Result<Vec<(String, Vec<String>)>> {
        let mut questions = Vec::new();
        for file in std::fs::read_dir(self.folder.join("expected"))? {
            let name = file?.file_name().to_string_lossy().into_owned();
            let own = self.own_questions.iter().find(|(known, _)| *known == name);
            let command = match name.as_str() {
                _ if let Some((_, command)) = own => command,
                "active" => "active",
                "agents" => "agent list",
                "allowlist" => "allowlist list",
                "approval" => "approval list --all",
                "audit" => "audit list",
                "audit-head" => "audit list --after 10677 --limit 1",
                "audit-verify" => "--config ./auditor/config.toml audit verify ./audit.jsonl",
                "constant" => "constant list",
                "deletions" => "audit list --action evidence.delete",
                "enroll-token" => "enroll-token list",
                "events" => "event search authentication --within 3650d",
                "evidence" => "evidence list",
                "export" => "evidence export --incident INC-1 --to ./export.zip",
                "hold" => "hold list",
                "hook" => "hook list",
                "incident" => "incident list",
                "incidents-all" => "incident list --all",
                "mapping" => "mapping show badge",
                "playbook" => "playbook list",
                "policy" => "policy show",
                "restore-encrypted" => {
                    "cluster restore ./encrypted.backup --from ./cluster --to ./a --passphrase-file ./passphrase.txt"
                }
                "restore-plain" => "cluster restore ./plain.backup --from ./cluster --to ./b",
                "revocations" => "auth revocations",
                "role" => "role list",
                "ruleset" => "ruleset list",
                "runs" => "run list",
                "source" => "source list",
                "text" => "playbook show sweep",
                "trigger" => "trigger list",
                "user" => "user list",
                other if other.starts_with("incident-") => &other.replace("incident-", "incident show "),
                other if other.starts_with("run-") => &other.replace("run-", "run show --tasks "),
                other if other.starts_with("signed-") => &other.replace("signed-", "approval show "),
                other if other.starts_with("timeline-") => &other.replace("timeline-", "run timeline "),
                other if other.starts_with("bytes-") => continue,
                other => anyhow::bail!("no command is known for the recorded answer `{other}`"),
            };
            let in_folder = |word: &str| {
                word.strip_prefix("./")
                    .map_or(word.to_owned(), |file| self.path(file))
            };
            let arguments = command.split(' ').map(in_folder).collect();
            questions.push((name, arguments));
        }
        Ok(questions)
    }

    /// Asks as an operator, and gives the JSON that the command prints.
    async fn ask(&self, arguments: &[&str]) -> anyhow::Result<Value> {
        let printed = self.cordon(arguments).await?;
        // The answers were recorded within the folder, with relative paths.
        Ok(serde_json::from_str(&printed.replace(&self.path(""), ""))?)
    }

    async fn cordon(&self, arguments: &[&str]) -> anyhow::Result<String> {
        self.cordon_as("alice", arguments).await
    }

    async fn cordon_as(&self, person: &str, arguments: &[&str]) -> anyhow::Result<String> {
        let config = self
            .folder
            .join(format!("cluster/operators/{person}/config.toml"));
        let config = config.to_string_lossy();
        let launch = Launch::own([&["-o", "json"], arguments].concat()).with_env("CORDON_CONFIG", config);
        let output = self
            .machine
            .run(launch.with_clock(&self.folder.join("clock")))
            .await?;
        // The recorded check has findings.
        let expected_code = if arguments[0] == "check" { 9 } else { 0 };
        anyhow::ensure!(
            output.exit.code == Some(expected_code),
            "cordon {arguments:?}: {} {}",
            output.stderr,
            output.stdout
        );
        Ok(output.stdout)
    }

    /// Every recorded file of evidence comes back as it was.
    async fn fetch_evidence(&self) -> anyhow::Result<()> {
        let mut fetched = 0;
        for file in std::fs::read_dir(self.folder.join("expected"))? {
            let name = file?.file_name().to_string_lossy().into_owned();
            let Some(sha256) = name.strip_prefix("bytes-") else {
                continue;
            };
            let copy = self.folder.join(sha256);
            self.cordon(&["evidence", "get", sha256, "--to", &copy.to_string_lossy()])
                .await?;
            assert_eq!(
                std::fs::read(&copy)?,
                std::fs::read(self.expected(&name))?,
                "{sha256}"
            );
            std::fs::remove_file(copy)?;
            fetched += 1;
        }
        assert!(fetched > 0, "no evidence was recorded");
        Ok(())
    }
}

/// Changes a recorded answer as the end of its incident's watch does.
fn end_watch(name: &str, expected: &mut Value) {
    match (name, expected) {
        ("story", story) => story["response"]["watch_until_ms"] = Value::Null,
        // A measure names its incident until the plan's run has moved to the archive.
        ("active", Value::Array(measures)) => {
            for measure in measures.iter_mut().filter_map(Value::as_object_mut) {
                measure.remove("incidents");
            }
        }
        _ => {}
    }
}

/// What differs because no agent is there and hours or years have passed.
const CHANGES_WITH_TIME: &[&str] = &["online", "node_id", "tasks_open", "now_ms", "looked_at_ms"];

/// What also differs of a run, a step, a task or an approval that had not ended: its time ran out since.
const CHANGES_WHILE_OPEN: &[&str] = &[
    "can_answer",
    "ended_at_ms",
    "error",
    "missing",
    "outputs",
    "reason",
    "revision",
    "sentence",
    "started_at_ms",
    "status",
    "tasks",
    "waits",
];

/// What differs of a schedule: it has missed its times since, or caught up with them.
const CHANGES_IN_A_SCHEDULE: &[&str] = &[
    "fired",
    "last_run_id",
    "matched",
    "missed",
    "next_at_ms",
    "problem",
    "problem_at_ms",
    "waiting",
];

#[track_caller]
fn assert_shows(name: &str, expected: &Value, shown: &Value) {
    let mut differences = Vec::new();
    compare(name, expected, shown, &mut differences);
    assert!(
        differences.is_empty(),
        "what is shown differs:\n{}",
        differences.join("\n")
    );
}

/// Notes each recorded field that is missing or has another value. New fields are no difference.
fn compare(path: &str, expected: &Value, shown: &Value, differences: &mut Vec<String>) {
    match (expected, shown) {
        (Value::Object(expected), Value::Object(shown)) => {
            let is_open = matches!(
                expected.get("status").and_then(Value::as_str),
                Some("running" | "waiting" | "gated")
            );
            let is_schedule = expected.get("on").is_some_and(|on| on == "schedule");
            for (name, value) in expected {
                let name = name.as_str();
                // A run lists all its tasks. Steps count theirs, and approvals list only those that wait.
                let is_task_list = name == "tasks" && expected.contains_key("steps");
                if CHANGES_WITH_TIME.contains(&name)
                    || (is_open && CHANGES_WHILE_OPEN.contains(&name) && !is_task_list)
                    || (is_schedule && CHANGES_IN_A_SCHEDULE.contains(&name))
                {
                    continue;
                }
                // A hook's URL has the port of the coordinator that answers.
                if name == "url" && path.starts_with("hook") {
                    continue;
                }
                // The recorded hour is over.
                let is_hourly = path == "policy.used" && name.ends_with("per_hour");
                let value = if is_hourly { &json!(0) } else { value };
                let path = format!("{path}.{name}");
                match shown.get(name) {
                    Some(shown) => compare(&path, value, shown, differences),
                    None => differences.push(format!("{path} is missing")),
                }
            }
        }
        (Value::Array(expected), Value::Array(shown)) => {
            // What happened since stands behind what is recorded.
            if shown.len() < expected.len() {
                differences.push(format!("{path}: {} items of {}", shown.len(), expected.len()));
            }
            for (index, (expected, shown)) in expected.iter().zip(shown).enumerate() {
                compare(&format!("{path}[{index}]"), expected, shown, differences);
            }
        }
        _ if expected == shown => {}
        _ => differences.push(format!("{path}: {expected} became {shown}")),
    }
}

fn system_time(date: &str) -> anyhow::Result<SystemTime> {
    let seconds = date.parse::<Timestamp>()?.as_second().try_into()?;
    Ok(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))
}

fn unpack(archive: &[u8], folder: &Path) -> anyhow::Result<()> {
    let decoder = ruzstd::decoding::StreamingDecoder::new(archive)?;
    let mut archive = tar::Archive::new(decoder);
    archive.set_preserve_permissions(true);
    archive.unpack(folder)?;
    Ok(())
}
