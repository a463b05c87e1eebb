//! `cordon hunt` and `--input NAME=@FILE` against a real coordinator and real agents.

mod support;

use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use support::{Deployment, RUN_MAX, executable, in_real_world};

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

    /// Checks the exit code, and returns the answer and standard error.
    #[track_caller]
    fn run(&self, code: i32, line: &str) -> (Value, String) {
        let mut command = Command::new(executable());
        command
            .current_dir(&self.folder)
            .arg("--config")
            .arg(&self.config);
        let output = command
            .args(["-o", "json"])
            .args(line.split(' '))
            .output()
            .expect("it starts");
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(code), "{line}\n{answer:#}\n{errors}");
        (answer, errors)
    }
}

#[test]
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
                .run(7, &format!("{hunt} --host host-2,host-9"))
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
        bob.ended(&borrowed, RUN_MAX).await?;
        assert_eq!(
            shell.run(10, &format!("hunt --run {borrowed}")).0["hosts"][0]["coverage"],
            "none"
        );

        // With his own copy of the list, Bob hunts on his host.
        let config = deployment
            .cluster
            .birth()
            .with_file_name("people")
            .join("bob/config.toml");
        std::fs::copy(&shell.config, &config)?;
        let shell = Shell { config, ..shell };
        assert_eq!(shell.run(9, &hunt).0["hosts"], json!([found["hosts"][0]]));
        deployment.end().await
    });
}

#[test]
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
