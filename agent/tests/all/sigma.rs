//! `host.scan` with Sigma rules, on real files and processes.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use agent::context::Environment;
use flate2::write::GzEncoder;
use host::ActionError;
use serde_json::{Value, json};

use crate::support::{Shelf, context, environment, run};

fn rule(title: &str, logsource: &str, selection: &str) -> String {
    format!(
        "---\ntitle: {title}\nlogsource: {{product: linux, {logsource}}}\ndetection: {{a: {selection}, condition: a}}\n"
    )
}

/// Searches a folder of logs, in which `vault` is secret.
async fn scan(folder: &Path, rules: &str, mut with: Value) -> Result<Value, ActionError> {
    let (shelf, state) = (Arc::new(Shelf::default()), tempfile::tempdir().unwrap());
    (with["sigma"], with["logs"], with["max_cpu"]) = (shelf.publish(rules), json!([folder]), "100%".into());
    let environment = Environment {
        state_dir: state.path().to_owned(),
        secret_paths: Some(vec!["vault".to_owned()]),
        ..environment(&[folder], &shelf)
    };
    run("host.scan", context(environment, with)).await
}

/// Two fields of each entry, with paths from the folder on.
fn pairs(list: &Value, fields: [&str; 2], folder: &Path) -> Vec<String> {
    let pair = |entry: &Value| fields.map(|field| entry[field].as_str().unwrap()).join(" ");
    let pairs = list.as_array().unwrap().iter().map(pair);
    let mut pairs: Vec<_> = pairs
        .map(|pair| pair.replace(&format!("{}/", folder.display()), ""))
        .collect();
    pairs.sort();
    pairs
}

#[tokio::test]
async fn sigma_searches_logs_and_names_what_it_could_not_test() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, now) = (folder.path(), jiff::Timestamp::now());
    let write = |name: &str, content: &[u8]| fs::write(folder.join(name), content).unwrap();
    let line = |at: &str, program: &str| format!("{at} web {program}[7]: bad key\n");
    let recent = line(&now.to_string(), "sshd");
    let others = line("2020-01-01T00:00:00Z", "sshd") + &line(&now.to_string(), "other");
    write("auth.log", format!("\0\0{recent}{others}").as_bytes());
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(recent.as_bytes()).unwrap();
    write("auth.log.2.gz", &gzip.finish().unwrap());
    write("auth.log.3.xz", b"\xfd7zXZ\0");
    std::os::unix::fs::symlink("/etc/passwd", folder.join("moved.log")).unwrap();
    write("vault", recent.as_bytes());
    let stamp = format!("msg=audit({}.000:1):", now.as_second());
    let audit = format!(
        "type=SYSCALL {stamp} pid=5 exe=\"/bin/cp\"\ntype=PATH {stamp} name=\"/etc/cron.d/x\" nametype=CREATE\n"
    );
    write("audit.log", audit.as_bytes());
    let rules = [
        rule("Key", "service: sshd", "[BAD KEY]"),
        rule(
            "Cron",
            "category: file_event",
            "{TargetFilename|startswith: /etc/cron}",
        ),
        rule("Quiet", "service: auditd", "{type: PATH, name: /etc/shadow}"),
        rule("Started", "service: auditd", "{type: EXECVE}"),
        rule("Ftp", "service: vsftpd", "[bad key]"),
        rule("Odd", "service: sshd", "{F|expand: x}"),
    ];

    let output = scan(folder, &rules.concat(), json!({})).await.unwrap();
    assert_eq!(
        pairs(&output["matches"], ["rule", "path"], folder),
        ["Cron audit.log", "Key auth.log", "Key auth.log.2.gz"]
    );
    assert_eq!(output["sigma"]["evaluated"], 3);
    assert_eq!(
        pairs(&output["sigma"]["not_evaluated"], ["rule", "code"], folder),
        ["Ftp no_log", "Odd refused", "Started no_such_records"]
    );
    assert_eq!(
        pairs(&output["skipped"], ["path", "code"], folder),
        [
            "auth.log.3.xz compressed",
            "moved.log link_outside",
            "sigma:auditd no_such_records",
            "sigma:rules refused",
            "sigma:vsftpd no_log",
            "vault secret",
        ]
    );

    let error = scan(folder, &rules[4], json!({})).await.unwrap_err();
    assert_eq!(error.code, "incomplete");
    assert_eq!(error.output["sigma"]["not_evaluated"][0]["rule"], "Ftp");
    let error = scan(folder, "rule a { condition: true }", json!({})).await;
    assert_eq!(error.unwrap_err().code, "invalid_rules");
}

#[tokio::test]
async fn sigma_finds_a_running_process_by_its_whole_command_line() {
    let folder = tempfile::tempdir().unwrap();
    let mark = folder.path().display().to_string();
    let mut shell = Command::new("sh");
    shell.args(["-c", "read line", &"x".repeat(5_000), &mark]);
    let mut shell = shell.stdin(Stdio::piped()).spawn().unwrap();
    let parent = std::env::current_exe().unwrap();
    let selection = format!("{{Image|endswith: sh, CommandLine|endswith: {mark}, ParentImage: {parent:?}}}");
    let rules = rule("Shell", "category: process_creation", &selection);
    let output = scan(folder.path(), &rules, json!({})).await.unwrap();
    shell.wait().unwrap();
    assert_eq!(output["matches"].as_array().unwrap().len(), 1, "{output:#}");
    assert_eq!(output["matches"][0]["pid"], shell.id());
    assert_eq!(
        output["skipped"][0],
        json!({"path": "sigma:process_creation", "code": "only_running"})
    );
}

#[tokio::test]
async fn sigma_keeps_a_rare_match_beside_a_noisy_rule() {
    let folder = tempfile::tempdir().unwrap();
    let log = format!("{}rare\n", format!("noise {}\n", "x".repeat(3_000)).repeat(200));
    fs::write(folder.path().join("app.log"), log).unwrap();
    let mut rules = rule("Noise", "", "[noise]") + &rule("Rare", "", "[rare]") + "level: critical\n";
    for number in 0..400 {
        rules += &rule(&format!("Absent {number}"), "service: absent", "[x]");
    }
    let output = scan(folder.path(), &rules, json!({"max_matches": 50}))
        .await
        .unwrap();
    assert_eq!(output["matches"][0]["rule"], "Rare");
    assert_eq!(output["whole_list"]["entries"], 50);
    assert_eq!(output["whole_list"]["truncated"], true);
    assert_eq!(output["sigma"]["whole_list"]["entries"], 400);
}

#[tokio::test]
async fn sigma_finds_a_parent_across_a_rotation_or_does_not_count_the_rule() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, now) = (folder.path(), jiff::Timestamp::now().as_second());
    let write = |name: &str, pid: u32, program: &str| {
        let (at, parent) = (format!("msg=audit({now}.000:{pid}):"), pid - 1);
        let log = format!(
            "type=SYSCALL {at} ppid={parent} pid={pid} exe=\"{program}\"\ntype=EXECVE {at} a0=\"x\"\n"
        );
        fs::write(folder.join(name), log).unwrap();
    };
    write("audit.log.1", 7, "/webd");
    write("audit.log", 8, "/child");
    let rules = rule(
        "Shell",
        "category: process_creation",
        "{ParentImage: /webd, Image: /child}",
    );
    let output = scan(folder, &rules, json!({})).await.unwrap();
    assert_eq!(
        pairs(&output["matches"], ["rule", "path"], folder),
        ["Shell audit.log"]
    );

    fs::remove_file(folder.join("audit.log.1")).unwrap();
    let output = scan(folder, &rules, json!({})).await.unwrap();
    assert_eq!(output["sigma"]["evaluated"], 0);
    assert_eq!(output["sigma"]["not_evaluated"][0]["rule"], "Shell");
    assert_eq!(
        output["skipped"][0],
        json!({"path": "sigma:process_creation", "code": "missing_fields"})
    );
}
