//! `evidence export`, checked as the archive's own README says.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::harness::{Cordon, on_loopback};
use crate::needs::{Test, require_programs, tests};

pub const TESTS: &[Test] = tests![export_holds_odd_files_and_verifies_with_ordinary_tools];

const COLLECT: &str = r#"
playbook: collect
version: 1
inputs: {root: {type: path}, sample: {type: artifact}}
targets: {all: {hosts: [web-1]}}
steps:
  copy: {do: host.collect, targets: all, with: {roots: ["${inputs.root}"], files: ["**/*"], logs: [], max_bytes: 1MiB, chain_of_custody: true}}
  hold: {needs: [copy], do: artifact.quarantine, with: {artifact: "${inputs.sample}"}}
"#;

fn sha256(content: impl AsRef<[u8]>) -> String {
    hex::encode(Sha256::digest(content))
}

fn unpack(archive: &Path, name: &str) -> Result<PathBuf> {
    let folder = archive.with_extension("unpacked");
    fs::create_dir(&folder)?;
    let tar = Command::new("tar")
        .arg("-xf")
        .arg(archive)
        .current_dir(&folder)
        .output()?;
    assert!(tar.status.success() && tar.stderr.is_empty(), "{tar:?}");
    assert_eq!(fs::read_dir(&folder)?.count(), 1);
    Ok(folder.join(name))
}

/// Runs the README's script, and returns what it printed if it succeeded.
fn verify(folder: &Path) -> Result<Result<String, String>> {
    let readme = fs::read_to_string(folder.join("README.md"))?;
    let script = readme.split("```").nth(1).unwrap().strip_prefix("sh\n").unwrap();
    let output = Command::new("sh")
        .args(["-c", script])
        .current_dir(folder)
        .output()?;
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.success(), said.contains("VERIFIED"), "{said}");
    Ok(if output.status.success() {
        Ok(said)
    } else {
        Err(said)
    })
}

fn manifest(folder: &Path) -> Result<Vec<Value>> {
    let mut manifest: Value = serde_json::from_slice(&fs::read(folder.join("manifest.json"))?)?;
    Ok(serde_json::from_value(manifest["evidence"].take())?)
}

fn export_holds_odd_files_and_verifies_with_ordinary_tools() {
    require_programs(&["openssl", "unzip"]);
    on_loopback(async |mut world| {
        let cordon = Cordon::start(&mut world, "").await?;
        let agent = cordon.agent(&mut world, "web-1", "").await?;
        let disk = &agent.disk_outside;
        let names: [&[u8]; 6] = [
            b"note",
            b"NOTE",
            b"a\nb\\ $(c)\xff",
            b"-rf",
            &[0xfe; 255],
            b"sample",
        ];
        for name in names {
            fs::write(disk.join(OsStr::from_bytes(name)), name)?;
        }
        fs::set_permissions(disk.join("-rf"), fs::Permissions::from_mode(0o4750))?;
        let modified_s = fs::metadata(disk.join("-rf"))?.mtime();
        let inputs = json!({"root": agent.disk, "sample": sha256("sample")});
        let first = cordon.playbook(COLLECT, inputs.clone()).await?;
        first.output("hold")?;
        // One file gets a second version, and another becomes a folder.
        fs::write(disk.join("note"), "later")?;
        fs::remove_file(disk.join("NOTE"))?;
        fs::create_dir(disk.join("NOTE"))?;
        fs::write(disk.join("NOTE/inner"), "inner")?;
        let second = cordon.playbook(COLLECT, inputs).await?;
        cordon.cli(&["incident", "open", "An intruder"])?;
        cordon.cli(&["incident", "attach", &first.run.id, &second.run.id])?;

        let export = |flag: &str, id: &str, name: &str| {
            let to = world.folder().join(name);
            let arguments = [
                "-o",
                "json",
                "evidence",
                "export",
                flag,
                id,
                "--to",
                to.to_str().unwrap(),
            ];
            (cordon.try_cli(&arguments).unwrap(), to)
        };
        let (output, archive) = export("--incident", "1", "all.tar");
        assert!(output.status.success(), "{output:?}");
        let said: Value = serde_json::from_slice(&output.stdout)?;
        assert_eq!(said["sha256"], sha256(fs::read(&archive)?));
        assert_eq!(export("--incident", "1", "all.tar").0.status.code(), Some(6));
        assert_eq!(export("--incident", "9", "none.tar").0.status.code(), Some(3));

        let folder = unpack(&archive, "INC-1")?;
        let verified = verify(&folder)?.unwrap();
        assert_eq!(verified.matches("/agent/web-1").count(), 2, "{verified}");
        assert!(fs::read_to_string(folder.join("report.md"))?.contains("An intruder"));
        let entries = manifest(&folder)?;
        let entry = |content: &[u8]| {
            entries
                .iter()
                .find(|entry| entry["sha256"] == sha256(content))
                .unwrap()
        };
        let file = |content: &[u8]| folder.join(entry(content)["file"].as_str().unwrap());
        for content in names[..5].iter().chain(&[&b"later"[..], b"inner"]) {
            assert!(file(content).starts_with(folder.join("hosts/web-1/files")));
            assert_eq!(fs::read(file(content))?, *content);
        }
        assert!(file(b"sample").ends_with("sample.zip"));
        assert_eq!(entry(b"-rf")["metadata"]["mode"], "4750");
        let unpacked = fs::metadata(file(b"-rf"))?;
        assert_eq!((unpacked.mode() & 0o7777, unpacked.mtime()), (0o600, modified_s));

        fs::write(folder.join("added"), "")?;
        verify(&folder)?.unwrap_err();
        fs::remove_file(folder.join("added"))?;
        fs::write(file(b"later"), "forged")?;
        verify(&folder)?.unwrap_err();
        let sums = fs::read_to_string(folder.join("SHA256SUMS"))?;
        fs::write(
            folder.join("SHA256SUMS"),
            sums.replace(&sha256("later"), &sha256("forged")),
        )?;
        verify(&folder)?.unwrap_err();

        // The cluster loses a file of the second run.
        let mut lose = Command::new("find");
        lose.arg(world.folder())
            .args(["-type", "f", "-name", &sha256("inner"), "-print", "-delete"]);
        assert!(!lose.output()?.stdout.is_empty());
        let (output, archive) = export("--run", &first.run.id, "first.tar");
        assert!(output.status.success(), "{output:?}");
        verify(&unpack(&archive, &format!("run-{}", first.run.id))?)?.unwrap();
        let (output, archive) = export("--run", &second.run.id, "second.tar");
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        let folder = unpack(&archive, &format!("run-{}", second.run.id))?;
        let mut missing = manifest(&folder)?;
        missing.retain(|entry| entry["file"].is_null());
        assert!(
            matches!(&missing[..], [one] if one["sha256"] == sha256("inner") && one["problem"].is_string())
        );
        verify(&folder)?.unwrap_err();
        Ok(())
    });
}
