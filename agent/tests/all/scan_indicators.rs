//! `scan.indicators` on real files, processes, sockets and logs.

use std::io::{Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use host::ActionError;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::support::{Shelf, context, environment, run};

/// The SHA-256, SHA-1 and MD5 of `abc` (FIPS 180-2, RFC 1321).
const ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad\n\
    a9993e364706816aba3e25717850c26c9cd0d89d\n900150983cd24fb0d6963f7d28e17f72\n";

async fn scan(text: &str, policy: &Path, mut parameters: Value) -> Result<Value, ActionError> {
    let mut list = indicators::List::default();
    list.read(text.as_bytes(), &[]).expect("a list");
    let set = list.encode().expect("a set");
    parameters["indicators"] = format!("sha256:{}", hex::encode(Sha256::digest(&set))).into();
    let shelf = Arc::new(Shelf::default());
    shelf.named.lock().expect("not poisoned").push(set);
    run(
        "scan.indicators",
        context(environment(&[policy], &shelf), parameters),
    )
    .await
}

/// One field of every item, sorted.
fn column(items: &Value, field: &str) -> String {
    let items = items.as_array().expect("a list").iter();
    let mut values: Vec<_> = items
        .map(|item| item[field].to_string().replace('"', ""))
        .collect();
    values.sort();
    values.join(" ")
}

#[tokio::test]
async fn files_match_by_every_hash_by_name_and_by_path() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path();
    std::fs::create_dir(root.join("bin"))?;
    std::os::unix::fs::symlink("bin", root.join("link"))?;
    std::fs::write(root.join("bin/evil.elf"), "abc")?;
    std::fs::write(root.join("other"), "abcd")?;
    let list = format!("{ABC}evil.elf\n{0}/link/evil.elf\n{0}/absent\n", root.display());
    let output = scan(
        &list,
        root,
        json!({"search": ["files"], "roots": [root, root.join("bin")]}),
    )
    .await?;
    assert_eq!(
        column(&output["matches"], "kind"),
        "filename md5 path sha1 sha256"
    );

    let parameters = json!({"search": ["files"], "roots": [root, root.join("typo")], "max_file_bytes": 3});
    let error = scan(&format!("{ABC}/outside/x\n192.0.2.1"), root, parameters)
        .await
        .expect_err("gaps");
    assert_eq!((error.code, &error.output["found"]), ("incomplete", &json!(3)));
    assert_eq!(
        column(&error.output["skipped"], "code"),
        "not_found outside_policy too_large"
    );
    assert_eq!(error.output["kinds_not_searched"], json!(["ip"]));

    let parameters = json!({"search": ["files"], "roots": [root], "max_matches": 1});
    assert_eq!(
        scan(ABC, root, parameters).await.expect_err("a limit").output["stopped"],
        true
    );
    Ok(())
}

#[tokio::test]
async fn linked_files_are_searched_once_or_are_gaps() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let (allowed, root) = (folder.path(), folder.path().join("root"));
    std::fs::create_dir(&root)?;
    for number in 0..60 {
        let target = allowed.join(format!("file-{}", number / 2));
        std::fs::write(&target, "abc")?;
        std::os::unix::fs::symlink(target, root.join(format!("link-{number}")))?;
    }
    std::os::unix::fs::symlink("/etc/passwd", root.join("forbidden"))?;
    let parameters = json!({"search": ["files"], "roots": [root], "missing": "allow"});
    let output = scan(&ABC[..64], allowed, parameters).await?;
    assert_eq!(output["found"], 30);
    assert_eq!(
        output["skipped"],
        json!([{"path": root.join("forbidden"), "code": "link_outside"}])
    );
    Ok(())
}

#[tokio::test]
async fn logs_that_are_links_to_elsewhere_are_gaps() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path();
    std::fs::write(root.join("log"), "a line")?;
    for (link, target) in [
        ("moved", "/etc/passwd"),
        ("README", "/etc/passwd"),
        ("latest", "log"),
    ] {
        std::os::unix::fs::symlink(target, root.join(link))?;
    }
    let parameters = json!({"search": ["logs"], "logs": [root], "missing": "allow"});
    let output = scan("192.0.2.1", root, parameters).await?;
    assert_eq!(
        output["skipped"],
        json!([{"path": root.join("moved"), "code": "link_outside"}])
    );
    Ok(())
}

#[tokio::test]
async fn logs_are_read_with_long_lines_and_gzip() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path();
    // The address crosses the end of the first piece of its line.
    std::fs::write(
        root.join("log"),
        format!("192.0.2.10\n{}192.0.2.1\n192.0.2.1", " ".repeat(65_532)),
    )?;
    let mut rotated = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    rotated.write_all(b"\xff query a.evil.example\n")?;
    std::fs::write(root.join("log.1.gz"), rotated.finish()?)?;
    std::fs::write(root.join("log.2.xz"), b"\xfd7zXZ\0")?;
    let list = "192.0.2.1\nevil.example";
    let output = scan(
        list,
        root,
        json!({"search": ["logs"], "logs": [root], "missing": "allow"}),
    )
    .await?;
    assert_eq!(column(&output["matches"], "indicator"), "192.0.2.1 evil.example");
    assert_eq!(
        (column(&output["skipped"], "code").as_str(), &output["complete"]),
        ("compressed", &json!(false))
    );
    let output = scan(
        list,
        root,
        json!({"search": ["logs"], "logs": [root.join("log")]}),
    )
    .await?;
    assert_eq!(
        ["line", "times"].map(|field| column(&output["matches"], field)),
        ["2", "2"]
    );
    Ok(())
}

#[tokio::test]
async fn a_process_matches_by_program_command_line_and_socket() -> anyhow::Result<()> {
    let listener = std::net::TcpListener::bind("127.0.77.1:0")?;
    let _connection = std::net::TcpStream::connect(listener.local_addr()?)?;
    let mut child = Command::new("/bin/sh")
        .args(["-c", "echo; read line", "c2.evil.example"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    child.stdout.take().expect("a pipe").read_exact(&mut [0])?;
    let list = format!(
        "{}\nevil.example\n127.0.77.0/24",
        hex::encode(Sha256::digest(std::fs::read("/bin/sh")?))
    );
    let parameters =
        json!({"search": ["processes", "sockets"], "max_file_bytes": "4MiB", "missing": "allow"});
    let output = scan(&list, Path::new("/nonexistent"), parameters).await;
    child.wait()?;
    let output = output?;
    let of = |pid: u32| -> Value {
        output["matches"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|found| found["pid"] == pid)
            .cloned()
            .collect()
    };
    assert_eq!(column(&of(child.id()), "found_in"), "command_line process");
    let sockets = column(&of(std::process::id()), "socket");
    assert!(
        sockets.contains(&format!("-> {}", listener.local_addr()?)),
        "{output:#}"
    );
    Ok(())
}

#[tokio::test]
async fn a_frequent_indicator_does_not_hide_a_rare_one() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path();
    for number in 0..20 {
        std::fs::write(root.join(number.to_string()), "abc")?;
    }
    // Logs are searched after files.
    std::fs::write(root.join("log"), "192.0.2.1")?;
    let parameters = json!({"search": ["files", "logs"], "roots": [root], "logs": [root], "max_matches": 10});
    let output = scan(&format!("{ABC}192.0.2.1"), root, parameters).await?;
    assert!(column(&output["matches"], "indicator").contains("192.0.2.1"));
    assert_eq!(
        json!([output["found"], output["complete"], output["truncated"]]),
        json!([61, true, true])
    );
    Ok(())
}

/// A file of journald with these fields, each behind its flag of compression.
fn journal(fields: &[(u8, &[u8])]) -> Vec<u8> {
    let mut file = b"LPKSHHRH".to_vec();
    file.resize(240, 0);
    file[88] = 240;
    for (compression, field) in fields {
        let at = file.len();
        file[136..144].copy_from_slice(&(at as u64).to_le_bytes());
        file.extend([1, *compression, 0, 0, 0, 0, 0, 0]);
        file.extend((64 + field.len() as u64).to_le_bytes());
        file.resize(at + 64, 0);
        file.extend(*field);
        file.resize(file.len().next_multiple_of(8), 0);
    }
    file
}

#[tokio::test]
async fn a_journal_that_is_not_read_whole_is_a_gap() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path();
    let plain = (0, b"MESSAGE=from 192.0.2.1".as_slice());
    // A frame with two blocks, so that the address is whole only after decoding.
    let zstd = b"\x28\xb5\x2f\xfd\x20\x09\x20\0\x00192.\x29\0\x000.2.1";
    for (content, gap) in [
        (journal(&[(4, zstd)]), ""),
        (journal(&[plain]), ""),
        (journal(&[(2, b"lz4"), plain]), "journal_compressed"),
        (journal(&[(4, b"not zstd"), plain]), "journal_compressed"),
        (journal(&[plain, plain])[..350].to_vec(), "journal_damaged"),
    ] {
        std::fs::write(root.join("system.journal"), content)?;
        let output = scan(
            "192.0.2.1",
            root,
            json!({"search": ["logs"], "logs": [root], "missing": "allow"}),
        )
        .await?;
        assert_eq!(column(&output["skipped"], "code"), gap);
        assert_eq!(output["found"], 1);
        assert_eq!(output["complete"], gap.is_empty());
    }
    Ok(())
}
