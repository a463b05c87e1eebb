//! An agent that records. It has a PID namespace and a root folder of its own, so it sees nothing of this computer.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use testbed::{AgentProcess, Launch, World};

use crate::harness::{Cordon, eventually};
use crate::needs::{self, Test, tests};
use crate::support::in_real_world;

pub const TESTS: &[Test] = tests![
    recorder_serves_the_commands_and_shows_its_death_and_an_edit,
    job_that_was_added_during_a_gap_of_the_record_is_noticed,
];

const HOST: &str = "web-1";
const BTF: &str = "/sys/kernel/btf";

struct Site {
    cordon: Cordon,
    agent: AgentProcess,
    folder: PathBuf,
}

fn recorder_serves_the_commands_and_shows_its_death_and_an_edit() {
    needs::require(rustix::process::geteuid().is_root(), "root");
    needs::require(Path::new(BTF).join("vmlinux").exists(), "a kernel with BTF");
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, "").await?;
        let program = site.run_and_find("first.elf").await?;
        site.check_hunt()?;
        site.check_probes_are_no_finding().await?;
        site.kill_recorder().await?;
        site.run_and_find("second.elf").await?;
        site.check_evidence(&program).await?;
        site.check_edit_is_a_step(&program).await?;
        site.turn_off().await?;
        site.check_deletion_is_a_step(&program)
    });
}

fn job_that_was_added_during_a_gap_of_the_record_is_noticed() {
    needs::require(rustix::process::geteuid().is_root(), "root");
    needs::require(Path::new(BTF).join("vmlinux").exists(), "a kernel with BTF");
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, "[signals]\n").await?;
        site.cordon.cli(&["notice", "configure", "--on"])?;
        site.agent.await_first_look().await?;
        site.agent
            .machine
            .signal("agent", rustix::process::Signal::TERM)
            .await?;
        site.agent.exited().await?;
        std::fs::create_dir_all(site.on_disk("/etc/cron.d"))?;
        std::fs::write(site.on_disk("/etc/cron.d/unseen"), "0 3 * * * root true\n")?;
        site.agent.restart_in_own_root().await?;
        site.await_state("recording; the record reaches back to").await?;
        eventually("the signal", async || {
            site.cordon
                .says("-o json notice list --all", &["/etc/cron.d/unseen"])
                .map(drop)
        })
        .await
    });
}

impl Site {
    /// The host lacks the types of its kernel at first, and records after a reload. `config` is added to `agent.toml`.
    async fn start(world: &mut World, config: &str) -> Result<Site> {
        let cordon = Cordon::start_with(world, 3, "").await?;
        let config = format!("{config}[recorder]\nenabled = true\n");
        let agent = AgentProcess::prepare(world, &cordon.cluster, HOST, &config).await?;
        agent.enroll(&cordon.cluster, &cordon.operator).await?;
        let site = Site {
            cordon,
            agent,
            folder: world.folder().to_owned(),
        };
        for folder in [BTF, "/etc", "/tmp", "/var/log"] {
            std::fs::create_dir_all(site.on_disk(folder))?;
        }
        std::fs::write(site.on_disk("/etc/passwd"), "root:x:0:0::/root:/bin/sh\n")?;
        site.agent.start_in_own_root(world).await?;
        site.await_state("REFUSED").await?;
        site.agent.machine.bind(BTF.as_ref(), &site.on_disk(BTF)).await?;
        site.agent
            .machine
            .signal("agent", rustix::process::Signal::HUP)
            .await?;
        site.await_state("recording; the record reaches back to").await?;
        Ok(site)
    }

    fn on_disk(&self, path: &str) -> PathBuf {
        self.agent.disk_outside.join(path.trim_start_matches('/'))
    }

    async fn await_state(&self, words: &str) -> Result<()> {
        eventually(words, async || {
            self.cordon
                .says(&format!("agent show {HOST}"), &[words])
                .map(drop)
        })
        .await
    }

    /// Runs a command in the host's PID namespace, and returns its output.
    async fn run(&self, program: &str, arguments: &[&str]) -> Result<String> {
        let launch = Launch::program(program, arguments.iter().copied());
        let output = self.agent.machine.run(launch).await?;
        ensure!(output.exit.code == Some(0), "{program}: {}", output.stderr);
        Ok(output.stdout)
    }

    /// Runs a program that leaves no file and no log, until the timeline has it. Returns its path.
    async fn run_and_find(&self, name: &str) -> Result<String> {
        let path = self.folder.join(name).display().to_string();
        self.run("/bin/cp", &["/bin/true", &path]).await?;
        let rows = eventually(name, async || {
            self.run(&path, &["--password=hunter2"]).await?;
            self.cordon.says(
                &format!("-o json timeline {HOST} --kind command"),
                &[&format!("{name} --password")],
            )
        })
        .await?;
        ensure!(!rows.contains("hunter2"), "a secret was recorded: {rows}");
        ensure!(
            !rows.contains("--kind"),
            "a command outside of the host was recorded: {rows}"
        );
        std::fs::remove_file(&path)?;
        Ok(path)
    }

    fn check_hunt(&self) -> Result<()> {
        let list = self.folder.join("list.txt");
        std::fs::write(&list, "first.elf\n")?;
        let expected = ["log:record", "Records: on 1 of 1 host, back to", "FOUND on 1"];
        self.cordon
            .says(&format!("hunt {} --only logs --all", list.display()), &expected)
            .map(drop)
    }

    async fn rows(&self, table: &str, equals: Value) -> Result<Vec<Value>> {
        let with = json!({"table": table, "equals": equals});
        let mut output = self.cordon.action_on(HOST, "host.query", with).await?;
        Ok(serde_json::from_value(output["rows"].take())?)
    }

    /// All hosts on this computer share its kernel, which may have the BPF programs of others.
    async fn check_probes_are_no_finding(&self) -> Result<()> {
        let file = self.agent.config().with_file_name("state/recorder-probes.json");
        let stored: Value = serde_json::from_slice(&std::fs::read(&file)?)?;
        let ids = stored["program_ids"].as_array().context("no ids")?;
        // The commands of a finding quote the id of its program.
        let names_probe = |text: &str| {
            text.split('\'')
                .any(|word| word.parse::<u64>().is_ok_and(|id| ids.contains(&id.into())))
        };
        let reports_probe = async || {
            let checked = self
                .cordon
                .action_on(HOST, "host.check", json!({"tables": ["kernel"]}))
                .await?;
            anyhow::Ok(names_probe(&checked.to_string()))
        };
        std::fs::create_dir(self.on_disk("/etc/cordon"))?;
        std::fs::copy(
            self.on_disk(&self.agent.config().to_string_lossy()),
            self.on_disk("/etc/cordon/agent.toml"),
        )?;
        let root = self.agent.disk_outside.to_string_lossy();
        let local = self
            .run(
                "/usr/sbin/chroot",
                &[&root, "/usr/local/bin/cordon-agent", "__agent-child", "check"],
            )
            .await?;
        ensure!(!names_probe(&local), "`check --local` reports the recorder");
        ensure!(!reports_probe().await?, "a check reports the recorder");
        // The same programs are reported once the agent no longer knows their ids.
        std::fs::remove_file(file.with_file_name("copy-of-recorder-probes.json"))?;
        std::fs::remove_file(file)?;
        ensure!(reports_probe().await?, "a check overlooks unknown probes");
        Ok(())
    }

    async fn kill_recorder(&self) -> Result<()> {
        let children = self
            .rows("processes", json!({"parent": [self.agent.pid()]}))
            .await?;
        let recorder = children
            .iter()
            .find(|row| row["cmdline"].to_string().contains("child recorder"));
        let pid = &recorder.with_context(|| format!("no recorder in {children:#?}"))?["pid"];
        self.run("/bin/sh", &["-c", &format!("kill -KILL {pid}")]).await?;
        let line = format!(r#"-o json query timeline {HOST} --where kind=="gap""#);
        eventually("the gap", async || {
            self.cordon.says(&line, &["not_running"]).map(drop)
        })
        .await
    }

    async fn check_evidence(&self, program: &str) -> Result<()> {
        let with = json!({"logs": ["record"], "max_bytes": "10MiB"});
        let collected = self.cordon.action_on(HOST, "host.collect", with).await?;
        let sha256 = collected["logs"][0]["sha256"].as_str().context("no archive")?;
        let [archive, disk] =
            ["record.tar", "unpacked"].map(|name| self.folder.join(name).display().to_string());
        self.cordon.cli(&["evidence", "get", sha256, "--to", &archive])?;
        std::fs::create_dir(&disk)?;
        ensure!(
            Command::new("tar")
                .args(["-xf", &archive, "-C", &disk])
                .status()?
                .success()
        );
        self.cordon
            .says(&format!("-o json timeline --root {HOST}={disk}"), &[program])
            .map(drop)
    }

    /// The collection has finished the open pieces.
    async fn check_edit_is_a_step(&self, program: &str) -> Result<()> {
        let trace = format!("-o json trace {HOST} --path {program}");
        let untouched = self.cordon.says(&trace, &["verdict"])?;
        ensure!(!untouched.contains("of Cordon's record"), "{untouched}");
        self.cordon.replace_leader().await?;

        let pieces = self.rows("timeline", json!({"kind": ["piece"]})).await?;
        let name = pieces
            .last()
            .and_then(|piece| piece["text"].as_str())
            .context("no finished piece")?;
        let piece = self.agent.config().with_file_name("state/record").join(name);
        std::fs::write(&piece, [std::fs::read(&piece)?, vec![0]].concat())?;
        eventually("the step", async || {
            let story: Value =
                serde_json::from_slice(&self.cordon.try_cli(&Vec::from_iter(trace.split(' ')))?.stdout)?;
            ensure!(
                story["steps"]
                    .to_string()
                    .contains("1 piece of Cordon's record was edited"),
                "{story:#}"
            );
            Ok(())
        })
        .await
    }

    fn check_deletion_is_a_step(&self, program: &str) -> Result<()> {
        std::fs::remove_dir_all(self.agent.config().with_file_name("state/record"))?;
        self.cordon
            .says(
                &format!("-o json trace {HOST} --path {program}"),
                &["deleted, with events from"],
            )
            .map(drop)
    }

    async fn turn_off(&self) -> Result<()> {
        let config = self.on_disk(&self.agent.config().to_string_lossy());
        std::fs::write(
            &config,
            std::fs::read_to_string(&config)?.replace("enabled = true", "enabled = false"),
        )?;
        self.agent
            .machine
            .signal("agent", rustix::process::Signal::HUP)
            .await?;
        self.await_state("off; [recorder]").await
    }
}
