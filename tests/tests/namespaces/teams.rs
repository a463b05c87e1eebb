//! The guides from `cordon init` to a released host, command by command, for teams of one, two and ten.
//!
//! The test reads the pages. It changes only what they leave to their reader: names, members, addresses and paths.

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use testbed::{COORDINATOR_ARGUMENT, Launch, Machine, Output, World, level};

use crate::needs::{Test, tests, unmet};
use crate::support::{executable, in_real_world};

pub const TESTS: &[Test] = tests![
    a_team_of_one_kills_and_releases_today_and_a_month_later,
    a_team_of_two_kills_and_releases_today_and_a_month_later,
    a_team_of_ten_kills_and_releases_today_and_a_month_later,
    a_team_of_two_breaks_the_glass_and_shrinks_to_one,
];

const GUIDES: &str = concat!(
    include_str!("../../../docs/guides/deployment.md"),
    include_str!("../../../docs/guides/access.md"),
    include_str!("../../../docs/guides/approvals.md"),
    include_str!("../../../docs/guides/isolation.md"),
);
const COLLEAGUES: [&str; 9] = [
    "bob", "carol", "dave", "erin", "frank", "grace", "heidi", "ivan", "judy",
];
const PORT: u16 = 8080;

fn a_team_of_one_kills_and_releases_today_and_a_month_later() {
    respond_twice(0, &["alice"]);
}

fn a_team_of_two_kills_and_releases_today_and_a_month_later() {
    respond_twice(1, &["bob"]);
}

fn a_team_of_ten_kills_and_releases_today_and_a_month_later() {
    respond_twice(2, &["carol", "frank"]);
}

fn respond_twice(approvers: u32, answering: &'static [&'static str]) {
    let faketime = faketime_library();
    in_real_world(async move |world| {
        let mut team = Team::found(world, approvers, "web-1").await?;
        team.respond(answering, "1").await?;
        team.server.kill("daemon").await?;
        team.host.kill("daemon").await?;
        team.faketime = Some(faketime);
        team.start_coordinator().await?;
        team.start_agent().await?;
        team.respond(answering, "2").await?;
        let [first, second] = [team.request("1").await?, team.request("2").await?]
            .map(|request| request["created_at_ms"].as_u64().expect("a time"));
        assert_eq!((second - first) / 86_400_000, 30, "days by the cluster's clock");
        Ok(())
    });
}

fn a_team_of_two_breaks_the_glass_and_shrinks_to_one() {
    in_real_world(async |world| {
        let team = Team::found(world, 1, "db-1").await?;
        team.ok("alice", "cordon agent label db-1 criticality=critical")
            .await?;
        let [allow, at_night] = [0, 1].map(|block| commands("When nobody answers", block)[0].0);
        team.refused("alice", at_night, "does not allow").await?;
        let tested = team
            .run("alice", &format!("cordon policy test alice {at_night}"))
            .await?;
        assert!(
            tested.stdout.starts_with("no: the policy does not allow"),
            "{tested:?}"
        );
        team.refused("alice", allow, "waits for approval 1").await?;
        team.ok("bob", "cordon approval approve 1 --reason agreed")
            .await?;

        team.ok("alice", at_night).await?;
        assert!(team.is_isolated().await?);
        let sentence =
            "alice broke the glass (bob does not answer) to run isolate on db-1; bob must review it.";
        assert!(team.ok("bob", "cordon status").await?.contains(sentence));
        team.announced(sentence).await?;
        team.refused(
            "alice",
            "cordon approval approve 2 --reason mine",
            "approval_requester",
        )
        .await?;
        team.ok("bob", "cordon approval approve 2 --reason right").await?;
        assert!(!team.ok("bob", "cordon status").await?.contains("NOT REVIEWED"));

        // Both ways to release the critical host ask the same person, and both can be withdrawn.
        let run = team.json("alice", "approval show 2").await?["run_id"].take();
        let rollback = format!("run rollback {}", run.as_str().context("a run")?);
        for (id, way) in [("3", rollback.as_str()), ("4", "agent release db-1")] {
            let command = format!("cordon {way} --reason 'it is clean' --confirm");
            team.office.spawn(id, team.launch("alice", &command)).await?;
            assert_eq!(team.request(id).await?["can_answer"], serde_json::json!(["bob"]));
            team.refused(
                "bob",
                &format!("cordon approval withdraw {id}"),
                "approval_not_own",
            )
            .await?;
            team.ok(
                "alice",
                &format!("cordon policy test alice approval withdraw {id}"),
            )
            .await?;
            team.ok("alice", &format!("cordon approval withdraw {id}"))
                .await?;
            team.office.wait(id).await?;
        }
        assert!(team.is_isolated().await?);

        team.ok("alice", "cordon operator revoke bob --reason 'has left'")
            .await?;
        assert!(
            team.ok("alice", "cordon status")
                .await?
                .contains("the policy cannot be met")
        );
        let foreign =
            "cordon init other; cordon policy sign other --approvers 0 --reason mine --to other.pem";
        team.ok("alice", foreign).await?;
        team.refused(
            "alice",
            "cordon policy apply other.pem",
            "not signed by this cluster",
        )
        .await?;
        team.follow("When the team changes", 0, &[]).await?;
        team.refused(
            "alice",
            "cordon policy apply policy-change.pem",
            "was applied before",
        )
        .await?;
        team.announced("signature of the offline CA: approvers from 1 to 0")
            .await?;
        assert!(
            team.ok("alice", "cordon audit list --action policy.override")
                .await?
                .contains("alice")
        );
        assert!(!team.ok("alice", "cordon status").await?.contains("cannot be met"));
        Ok(())
    });
}

/// A cluster with one host, and an office in which each person has a home folder.
struct Team {
    world: World,
    office: Machine,
    server: Machine,
    host: Machine,
    /// The library that moves the clocks 30 days ahead. None: it is today.
    faketime: Option<String>,
}

impl Team {
    /// Founds the cluster, enrols the host and adds the people.
    async fn found(mut world: World, approvers: u32, host: &str) -> anyhow::Result<Team> {
        let team = Team {
            office: world.machine("office").await?,
            server: world.machine("c1").await?,
            host: world.machine(host).await?,
            world,
            faketime: None,
        };
        team.office.listen(PORT).await?;
        let number = format!("--approvers {approvers}");
        let others = " --member c2=10.0.0.2 --member c3=10.0.0.3";
        team.follow(
            "1. Make the keys",
            0,
            &[("--approvers N", number.as_str()), (others, "")],
        )
        .await?;
        let config = team.path("secure/coordinators/c1/coordinator.toml");
        std::fs::write(
            &config,
            std::fs::read_to_string(&config)? + "[approvals]\nnotify = ['log:soc']\n",
        )?;
        testbed::allow_full_disk(&config)?;
        team.ok(
            "alice",
            "mkdir -p ~/.config; mv secure/operators/alice ~/.config/cordon",
        )
        .await?;
        team.start_coordinator().await?;
        team.enrol(host, approvers.max(1)).await?;

        let (colleagues, roles) = match approvers {
            0 => (0, None),
            1 => (1, Some("Roles for two")),
            _ => (9, Some("Roles for ten")),
        };
        for name in &COLLEAGUES[..colleagues] {
            team.follow("Add a person", 0, &[("NAME", name)]).await?;
        }
        if let Some(roles) = roles {
            assert!(
                team.ok("alice", "cordon status")
                    .await?
                    .contains("the policy cannot be met")
            );
            team.follow(roles, 0, &[]).await?;
        }
        team.follow("Check the policy", 0, &[]).await?;
        let policy = team.json("alice", "policy show").await?;
        assert_eq!(policy["approvers_needed"], approvers);
        assert_eq!(policy["team_warnings"], serde_json::json!([]));
        Ok(team)
    }

    /// Isolates the host, kills a process and releases the host. The request gets this id.
    async fn respond(&self, answering: &[&str], id: &str) -> anyhow::Result<()> {
        let miner = self.path("miner");
        std::fs::copy("/bin/sleep", &miner)?;
        self.host.spawn("miner", Launch::program(&miner, ["600"])).await?;
        self.follow(
            "What needs approval",
            0,
            &[("/srv/miner", &miner.to_string_lossy())],
        )
        .await?;
        assert!(self.is_isolated().await?);

        let sentence = self.request(id).await?["sentence"].to_string();
        assert!(
            sentence.contains("alice wants to run process.kill on web-1; "),
            "{sentence}"
        );
        for name in answering {
            assert_eq!(self.request(id).await?["status"], "waiting");
            self.follow(
                "Answer a request",
                0,
                &[("alice", name), (" 1", &format!(" {id}"))],
            )
            .await?;
        }
        assert_eq!(self.host.wait("miner").await?.signal, Some(9));

        self.follow("Release the host", 0, &[]).await?;
        assert!(!self.is_isolated().await?);
        Ok(())
    }

    /// Does what the installer does, without writing to `/etc`.
    async fn enrol(&self, host: &str, signatures: u32) -> anyhow::Result<()> {
        let token = self
            .ok("alice", &format!("cordon enroll-token create --agent-id {host}"))
            .await?;
        let command = token
            .lines()
            .find(|line| line.contains("--token"))
            .context("a command")?;
        let config = format!(
            "state_dir = 'agent'\n[signals]\nenabled = false\n[signatures]\nrequired = {signatures}\noperator_root = 'secure/ca/operator.crt'\n"
        );
        std::fs::write(self.path("agent.toml"), config)?;
        let command = command.replace("cordon-agent", "cordon __agent") + " --config agent.toml";
        self.host.stdout_of(self.launch("root", &command)).await?;
        self.start_agent().await
    }

    async fn start_coordinator(&self) -> anyhow::Result<()> {
        let config = self.path("secure/coordinators/c1/coordinator.toml");
        let launch = Launch::own([COORDINATOR_ARGUMENT, "--config", &config.to_string_lossy()]);
        self.server.spawn("daemon", self.with_clock(launch)).await?;
        self.until("cordon user list", "alice").await
    }

    async fn start_agent(&self) -> anyhow::Result<()> {
        let config = self.path("agent.toml");
        let launch = Launch::own(["__agent", "run", "--config", &config.to_string_lossy()]);
        self.host.spawn("daemon", self.with_clock(launch)).await?;
        self.until("cordon agent list --online", self.host.name()).await
    }

    /// Types a block of a guide.
    async fn follow(&self, heading: &str, block: usize, changes: &[(&str, &str)]) -> anyhow::Result<()> {
        let address = self.server.address().to_string();
        let fixed = [("/secure/cordon", "secure"), ("10.0.0.1", address.as_str())];
        let fill_in = |text: &str| {
            let all = changes.iter().chain(&fixed);
            all.fold(text.to_owned(), |text, (old, new)| text.replace(old, new))
        };
        for (command, person) in commands(heading, block) {
            self.ok(&fill_in(person), &fill_in(command)).await?;
        }
        Ok(())
    }

    async fn is_isolated(&self) -> anyhow::Result<bool> {
        let office = SocketAddr::new(self.office.address(), PORT);
        Ok(!self.host.probe(office).await?.reachable)
    }

    async fn request(&self, id: &str) -> anyhow::Result<Value> {
        self.until(&format!("cordon approval show {id}"), "Approval")
            .await?;
        self.json("alice", &format!("approval show {id}")).await
    }

    async fn announced(&self, text: &str) -> anyhow::Result<()> {
        let log = self.server.log_path("daemon");
        self.until(&format!("grep notify '{}'", log.display()), text)
            .await
    }

    async fn until(&self, command: &str, text: &str) -> anyhow::Result<()> {
        level(command, async || {
            let Output { stdout, stderr, .. } = self.run("alice", command).await?;
            Ok(if stdout.contains(text) {
                Ok(())
            } else {
                Err(stdout + &stderr)
            })
        })
        .await?;
        Ok(())
    }

    async fn json(&self, person: &str, command: &str) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(
            &self.ok(person, &format!("cordon -o json {command}")).await?,
        )?)
    }

    async fn ok(&self, person: &str, command: &str) -> anyhow::Result<String> {
        let Output { exit, stdout, stderr } = self.run(person, command).await?;
        ensure!(exit.code == Some(0), "{person}: {command}\n{stdout}{stderr}");
        Ok(stdout)
    }

    async fn refused(&self, person: &str, command: &str, words: &str) -> anyhow::Result<()> {
        let Output { exit, stdout, stderr } = self.run(person, command).await?;
        ensure!(
            exit.code != Some(0) && stderr.contains(words),
            "{person}: {command}\n{stdout}{stderr}"
        );
        Ok(())
    }

    async fn run(&self, person: &str, command: &str) -> Result<Output, testbed::WorldError> {
        self.office.run(self.launch(person, command)).await
    }

    fn launch(&self, person: &str, command: &str) -> Launch {
        let script = format!(
            "cd '{}'; unset XDG_CONFIG_HOME CORDON_CONFIG; cordon() {{ '{}' \"$@\"; }}; {command}",
            self.world.folder().display(),
            executable().display()
        );
        self.with_clock(Launch::shell(&script).with_env("HOME", self.path(person).to_string_lossy()))
    }

    fn with_clock(&self, launch: Launch) -> Launch {
        match &self.faketime {
            None => launch,
            Some(library) => launch
                .with_env("LD_PRELOAD", library)
                .with_env("FAKETIME", "+30d")
                .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.world.folder().join(name)
    }
}

/// The commands of a block under a heading, each with the person who types it: alice, unless a comment says otherwise.
fn commands(heading: &str, block: usize) -> Vec<(&'static str, &'static str)> {
    let (_, section) = GUIDES.split_once(&format!("# {heading}\n")).expect(heading);
    let block = section.split("```sh\n").nth(block + 1).expect("a block");
    let lines = block.lines().take_while(|line| *line != "```");
    lines
        .map(|line| line.rsplit_once(" # ").unwrap_or((line, "alice")))
        .collect()
}

fn faketime_library() -> String {
    let asked = std::process::Command::new("faketime")
        .args(["-m", "now", "printenv", "LD_PRELOAD"])
        .output();
    match asked {
        Ok(output) if output.status.success() => String::from_utf8_lossy(&output.stdout).trim().to_owned(),
        _ => unmet("faketime"),
    }
}
