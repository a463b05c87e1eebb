//! `cordon hunt` and `--input NAME=@FILE` against a real coordinator and real agents.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::needs::{Test, tests};
use crate::support::{Deployment, executable, in_real_world};

pub const TESTS: &[Test] = tests![
    a_hunt_reports_matches_and_gaps_within_a_scope,
    inputs_come_from_files_and_are_refused_by_name,
    an_absent_host_holds_back_no_match,
    what_was_not_searched_for_is_never_not_found,
];

/// The MD5 of `abc` (RFC 1321).
const MD5: &str = "900150983cd24fb0d6963f7d28e17f72";

struct Shell {
    config: PathBuf,
    folder: tempfile::TempDir,
}

impl Shell {
    fn new(deployment: &Deployment) -> anyhow::Result<Shell> {
        Ok(Shell {
            config: deployment.cluster.operator_home().join("config.toml"),
            folder: tempfile::tempdir()?,
        })
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.folder.path().join(name), content).expect("written");
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(executable());
        command
            .current_dir(&self.folder)
            .arg("--config")
            .arg(&self.config)
            .args(line.split(' '));
        command
    }

    /// Checks the exit code, and returns the answer and standard error.
    #[track_caller]
    fn run(&self, code: i32, line: &str) -> (Value, String) {
        let output = self
            .command(&format!("-o json {line}"))
            .output()
            .expect("it starts");
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(code), "{line}\n{answer:#}\n{errors}");
        (answer, errors)
    }
}

fn a_hunt_reports_matches_and_gaps_within_a_scope() {
    in_real_world(async |world| {
        let deployment = Deployment::start(world, 1, 2).await?;
        let shell = Shell::new(&deployment)?;
        // More matches than an answer holds.
        for number in 0..600 {
            std::fs::write(deployment.agents[0].disk_outside.join(number.to_string()), "abc")?;
        }
        std::fs::write(deployment.agents[1].disk_outside.join("other"), "other")?;
        shell.write("iocs.csv", format!("type,value\nmd5,{}\n", MD5.to_uppercase()));
        let hunt = format!(
            "hunt iocs.csv --only files --root {}",
            deployment.world.disk().display()
        );

        let (found, notes) = shell.run(9, &hunt);
        assert!(notes.contains("1 md5") && !notes.contains("warning"), "{notes}");
        assert_eq!(found["hosts"][0]["matches"].as_array().map(Vec::len), Some(600));
        assert_eq!(found["hosts"][1]["found"], 0);
        let id = found["run_id"].as_str().expect("an id");
        assert_eq!(
            shell.run(9, &format!("hunt --run {id}")).0["hosts"],
            found["hosts"]
        );
        assert_eq!(
            shell.run(0, &format!("{hunt} --host HOST-2")).0["verdict"],
            "not_found"
        );
        let (partial, _) = shell.run(10, &format!("{hunt} --host host-2 --root /typo"));
        assert_eq!(partial["hosts"][0]["skipped"][0]["path"], "/typo");
        assert!(
            shell
                .run(3, &format!("{hunt} --host host-2,host-9"))
                .1
                .contains("host-9")
        );

        shell.run(3, &format!("{hunt} --label site=berlin"));

        let bob = deployment.cluster.person("bob")?;
        shell.run(0, "agent label host-1 site=berlin");
        shell.run(0, "user grant bob responder --scope site=berlin --new");
        let inputs: Value = serde_json::from_str(&deployment.operator.run(id).await?.inputs_json)?;
        let playbook = playbook::library::find("hunt").expect("in the library");
        let borrowed = bob.start_run(playbook, &inputs).await?.run_id;
        bob.ended(&borrowed).await?;
        assert_eq!(
            shell.run(10, &format!("hunt --run {borrowed}")).0["hosts"][0]["coverage"],
            "none"
        );

        // With his own copy of the list, Bob hunts on his host.
        let config = deployment
            .cluster
            .init_folder()
            .with_file_name("people")
            .join("bob/config.toml");
        std::fs::copy(&shell.config, &config)?;
        let shell = Shell { config, ..shell };
        assert_eq!(shell.run(9, &hunt).0["hosts"], json!([found["hosts"][0]]));
        deployment.end().await
    });
}

fn inputs_come_from_files_and_are_refused_by_name() {
    in_real_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let shell = Shell::new(&deployment)?;
        let utf16 = |text: &str| -> Vec<u8> {
            format!("\u{feff}{text}")
                .encode_utf16()
                .flat_map(u16::to_le_bytes)
                .collect()
        };
        shell.write(
            "p.yaml",
            utf16(
                "playbook: p\nversion: 1\nsteps: {a: {decide: [{else: {x: 1}}]}}\ninputs:\n  \
             hashes: {type: list<sha256>, default: []}\n  ips: {type: list<ip>, default: []}\n  \
             users: {type: list<string>, default: []}\n",
            ),
        );
        let hash = "ab".repeat(32);
        shell.write(
            "l.csv",
            format!("hash,src_ip,dst_ip\n{hash},192.0.2.1,192.0.2[.]2\n"),
        );
        shell.write("users.txt", "# staff\r\nann\r\n");
        let (plan, _) = shell.run(
            0,
            "playbook plan p.yaml -i hashes=@l.csv -i ips=@l.csv#dst_ip -i users=@users.txt -i users=@bob",
        );
        assert_eq!(
            plan["inputs"],
            json!({"hashes": [hash], "ips": ["192.0.2.2"], "users": ["ann", "@bob"]})
        );
        let summary = plan["input_notes"].to_string();
        assert!(summary.contains("left out: 2 ip"), "{summary}");

        shell.write("twice.json", utf16(r#"{"users": [], "users": ["a"]}"#));
        assert!(
            shell
                .run(7, "playbook plan p.yaml --inputs-file twice.json")
                .1
                .contains("twice")
        );

        shell.write(
            "big.txt",
            (1..40_000)
                .map(|number| format!("{number:064x}\n"))
                .collect::<String>(),
        );
        let (_, refusal) = shell.run(7, "playbook plan p.yaml -i hashes=@big.txt");
        assert!(
            refusal.contains("input `hashes`") && refusal.contains("cordon hunt"),
            "{refusal}"
        );
        let (plan, _) = shell.run(0, "playbook plan library:hunt -i indicators=@big.txt");
        assert!(
            plan["inputs"]["indicators"]
                .as_str()
                .is_some_and(|name| name.starts_with("sha256:"))
        );
        deployment.end().await
    });
}

fn an_absent_host_holds_back_no_match() {
    in_real_world(async |world| {
        let deployment = Deployment::start(world, 1, 2).await?;
        let shell = Shell::new(&deployment)?;
        std::fs::write(deployment.agents[0].disk_outside.join("plant"), "abc")?;
        deployment.agents[1].kill().await?;
        shell.write("iocs.txt", MD5);
        let playbook = playbook::library::find("hunt").expect("in the library");
        shell.write("patient.yaml", playbook.replace("queue: 1m", "queue: 10m"));
        let root = deployment.world.disk().display().to_string();
        let (started, _) = shell.run(
            0,
            &format!("run start patient.yaml -i indicators=@iocs.txt -i search=files -i roots={root}"),
        );
        let id = started["run_id"].as_str().expect("an id");

        let mut hunt = shell
            .command(&format!("hunt --run {id}"))
            .stdout(Stdio::piped())
            .spawn()?;
        let mut lines = BufReader::new(hunt.stdout.take().expect("a pipe")).lines();
        assert_eq!(lines.next().transpose()?.as_deref(), Some("host-1: 1 match"));
        let (so_far, _) = shell.run(9, &format!("hunt --run {id} --no-wait"));
        assert_eq!(
            so_far["hosts"][1]["not_searched"],
            json!(["everything: the host has not answered yet"])
        );

        shell.run(0, &format!("run cancel {id} --reason enough"));
        let rest = lines.collect::<Result<String, _>>()?;
        assert!(
            rest.contains("host-2: everything: the hunt was cancelled") && !rest.contains("host-1:"),
            "{rest}"
        );
        assert_eq!(hunt.wait()?.code(), Some(9));
        deployment.end().await
    });
}

fn what_was_not_searched_for_is_never_not_found() {
    in_real_world(async |world| {
        let deployment = Deployment::start(world, 1, 1).await?;
        let shell = Shell::new(&deployment)?;
        std::fs::write(deployment.agents[0].disk_outside.join("other"), "other")?;
        let hash = "a1".repeat(32);
        shell.write("iocs.txt", format!("{hash}\n{}\n", &"b2".repeat(32)[1..]));
        let root = deployment.world.disk().display().to_string();
        let hunt = format!("hunt iocs.txt --only files --root {root}");
        for (code, flag) in [(10, ""), (0, " --accept-unread")] {
            let (answer, _) = shell.run(code, &format!("{hunt}{flag}"));
            let id = answer["run_id"].as_str().expect("an id");
            assert_eq!(shell.run(code, &format!("hunt --run {id}")).0["unread"], 1);
        }
        assert!(
            shell
                .run(7, "hunt iocs.txt --root d")
                .1
                .contains("`--root` must be an absolute path")
        );

        let sweep = format!("run start library:ioc-sweep -i hosts=host-1 -i roots={root} --confirm --watch");
        let playbook = format!("run start library:hunt -i search=files -i roots={root} --watch");
        for (line, verdict) in [
            (format!("{sweep} -i sha256={hash}"), "not_found"),
            (format!("{sweep} -i sha256=@iocs.txt"), "incomplete"),
            (format!("{playbook} -i indicators=@iocs.txt"), "incomplete"),
        ] {
            let output = shell.command(&line).output()?;
            let text = String::from_utf8([output.stderr, output.stdout].concat())?;
            assert!(text.contains(&format!("\n  verdict: {verdict}\n")), "{text}");
            // Nothing is found, so the steps over the narrowed set are rightly skipped.
            let text = text.replace("skipped  its target set has no hosts", "skipped");
            assert!(
                !text.contains("would fail") && !text.contains("has no host"),
                "{text}"
            );
        }
        for rules in ["// none yet", ""] {
            shell.write("rules.yar", rules);
            assert!(
                shell
                    .run(7, &format!("{sweep} -i rules=@rules.yar"))
                    .1
                    .contains("has no")
            );
        }
        shell.write(
            "placeholder.yaml",
            "playbook: p\nversion: 1\ninputs: {rules: {type: string, default: '/* a */ // b'}}\n\
            targets: {all: {hosts: [host-1]}}\n\
            steps: {a: {targets: all, do: scan.yara, with: {rules: '${inputs.rules}', roots: [/srv]}}}\n",
        );
        shell.run(0, "playbook validate placeholder.yaml");
        deployment.end().await
    });
}
