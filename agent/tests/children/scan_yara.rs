//! `scan.yara` with its real child.

use std::os::fd::AsFd;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::sync::Arc;

use agent::context::{Context, Environment};
use confine::sandbox::{Limits, enter};
use host::ActionError;
use serde_json::{Value, json};

use crate::needs::{Test, tests};
use crate::support::{Shelf, context, environment, run};

pub const TESTS: &[Test] = tests![
    matches_are_reported_with_their_place,
    wrong_rules_are_reported_with_their_place,
    only_an_empty_folder_needs_no_scanned_file,
    files_that_do_not_fit_are_listed,
    a_limit_that_is_hit_is_named,
    rules_know_the_file,
    rules_that_are_evidence_are_fetched_once,
    the_memory_of_processes_is_scanned,
    one_file_that_kills_its_child_hides_no_other,
    a_cancelled_scan_ends_with_its_child,
    a_file_that_shrinks_is_scanned_again,
    the_sandbox_holds,
];

const MARKER_RULE: &str = r#"
rule cordon_marker : marker test {
  strings:
    $marker = "CORDON-TEST-MARKER"
  condition:
    $marker
}"#;

fn scan_with(roots: &[&Path], parameters: Value) -> Result<Value, ActionError> {
    scan_in(environment(roots, &Arc::new(Shelf::default())), parameters)
}

fn scan_in(environment: Environment, parameters: Value) -> Result<Value, ActionError> {
    scan(context(environment, parameters))
}

fn scan(context: Context) -> Result<Value, ActionError> {
    tokio::runtime::Runtime::new()
        .expect("a runtime")
        .block_on(run("scan.yara", context))
}

fn matches_are_reported_with_their_place() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("infected"), b"....CORDON-TEST-MARKER....").expect("written");
    std::fs::write(folder.path().join("clean"), b"nothing").expect("written");
    std::fs::write(folder.path().join("empty"), b"").expect("written");
    let output = scan_with(&[], json!({"rules": MARKER_RULE, "roots": [folder.path()]})).expect("scans");
    assert_eq!(
        (&output["scanned"], &output["skipped"], &output["truncated"]),
        (&json!(3), &json!([]), &json!(false))
    );
    assert_eq!(output["matches"].as_array().map(Vec::len), Some(1));
    let found = &output["matches"][0];
    assert_eq!(found["path"], json!(folder.path().join("infected")));
    assert_eq!(
        (&found["rule"], &found["tags"]),
        (&json!("cordon_marker"), &json!(["marker", "test"]))
    );
    assert_eq!(
        found["strings"],
        json!([{"identifier": "$marker", "offset": 4, "length": 18}])
    );
    assert_eq!(found["sha256"].as_str().map(str::len), Some(64));
}

fn wrong_rules_are_reported_with_their_place() {
    let rules = "rule a { condition: true }\nrule b { condition: unknown_thing }";
    let error = scan_with(&[], json!({"rules": rules, "roots": ["/tmp"]})).expect_err("do not compile");
    assert_eq!(error.code, "invalid_rules");
    assert!(
        error.message.contains("line 2, column 21") && error.message.contains("unknown_thing"),
        "{error}"
    );
    // Includes would read files of the host.
    let error = scan_with(
        &[],
        json!({"rules": "include \"/etc/passwd\"\n", "roots": ["/tmp"]}),
    )
    .expect_err("refused");
    assert_eq!(error.code, "invalid_rules");
}

fn only_an_empty_folder_needs_no_scanned_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let scan = |root: &Path| {
        scan_with(
            &[],
            json!({"rules": MARKER_RULE, "roots": [root], "globs": ["*.php"]}),
        )
    };
    assert_eq!(scan(folder.path()).expect("it is empty")["scanned"], 0);
    let error = scan(&folder.path().join("absent")).expect_err("it is not there");
    assert_eq!(error.code, "incomplete", "{error}");
    std::fs::write(folder.path().join("a.log"), "x").expect("written");
    let error = scan(folder.path()).expect_err("no file fits the glob");
    assert_eq!(error.code, "incomplete", "{error}");
}

fn files_that_do_not_fit_are_listed() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("large"), vec![0u8; 5000]).expect("written");
    let sparse = std::fs::File::create(folder.path().join("sparse")).expect("made");
    sparse.set_len(1 << 40).expect("set");
    std::os::unix::fs::symlink("large", folder.path().join("link")).expect("linked");
    let parameters = json!({"rules": MARKER_RULE, "roots": [folder.path()], "max_file_bytes": "1KiB"});
    let error = scan_with(&[], parameters).expect_err("nothing was scanned");
    assert_eq!(error.code, "incomplete", "{error}");
    let output = error.output;
    let codes: Vec<&str> = output["skipped"]
        .as_array()
        .expect("a list")
        .iter()
        .filter_map(|skipped| skipped["code"].as_str())
        .collect();
    assert_eq!(
        (codes, &output["scanned"]),
        (vec!["too_large", "too_large"], &json!(0))
    );
}

fn a_limit_that_is_hit_is_named() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("a-marked"), b"CORDON-TEST-MARKER").expect("written");
    let huge = std::fs::File::create(folder.path().join("huge")).expect("made");
    huge.set_len(200 << 20).expect("set");
    std::fs::write(folder.path().join("z-marked"), b"CORDON-TEST-MARKER").expect("written");
    let parameters = json!({
        "rules": MARKER_RULE, "roots": [folder.path()], "max_file_bytes": "1GiB", "memory_max": "64MiB",
    });
    let output = scan_with(&[], parameters).expect("scans");
    assert_eq!(
        output["skipped"],
        json!([{"path": folder.path().join("huge"), "code": "limit_memory"}])
    );
    assert_eq!(
        output["matches"].as_array().map(Vec::len),
        Some(2),
        "the others are scanned by a new child"
    );

    // Rules that look at every byte, over and over.
    let slow = r#"rule slow { condition: for all i in (0..2000000000) : (uint8(i % filesize) == 0) }"#;
    let parameters = json!({"rules": slow, "roots": [folder.path()], "globs": ["huge"], "max_file_bytes": "1GiB", "cpu_seconds_max": 1, "missing": "allow"});
    let output = scan_with(&[], parameters).expect("scans");
    assert_eq!(
        output["skipped"],
        json!([{"path": folder.path().join("huge"), "code": "limit_cpu"}])
    );
    assert_eq!(output["truncated"], true);
}

fn rules_know_the_file() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("Dropper.EXE"), b"MZ...").expect("written");
    std::fs::write(folder.path().join("other"), b"MZ...").expect("written");
    let rules = format!(
        r#"rule known {{ condition: filename == "Dropper.EXE" and filepath == "{}" and extension == ".exe" and filetype == "EXE" and owner != "" }}"#,
        folder.path().display(),
    );
    let output = scan_with(&[], json!({"rules": rules, "roots": [folder.path()]})).expect("scans");
    let matches = output["matches"].as_array().expect("a list");
    assert_eq!(matches.len(), 1, "{output}");
    assert_eq!(matches[0]["path"], json!(folder.path().join("Dropper.EXE")));
}

fn rules_that_are_evidence_are_fetched_once() {
    use sha2::{Digest, Sha256};
    let folder = tempfile::tempdir().expect("a folder");
    let state = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("infected"), b"CORDON-TEST-MARKER").expect("written");
    let sha256 = hex::encode(Sha256::digest(MARKER_RULE));
    let shelf = Arc::new(Shelf::default());
    shelf
        .named
        .lock()
        .expect("not poisoned")
        .push(MARKER_RULE.as_bytes().to_vec());
    for _ in 0..2 {
        let mut environment = environment(&[], &shelf);
        environment.state_dir = state.path().to_owned();
        let parameters = json!({"rules": format!("sha256:{sha256}"), "roots": [folder.path()]});
        let output = scan_in(environment, parameters).expect("scans");
        assert_eq!(output["matches"].as_array().map(Vec::len), Some(1));
        // The next task finds what this one kept.
        shelf.named.lock().expect("not poisoned").clear();
    }
    let parameters = json!({"rules": format!("sha256:{}", "0".repeat(64)), "roots": [folder.path()]});
    let error = scan_in(environment(&[], &shelf), parameters).expect_err("there is none");
    assert_eq!(error.code, "evidence");
}

/// A process whose memory has the marker, and no file that it was started from.
struct Sleeper(std::process::Child);

impl Drop for Sleeper {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn the_memory_of_processes_is_scanned() {
    let secret = "CORDON-TEST-MARKER";
    let sleeper = Sleeper(
        Command::new("sleep")
            .arg("60")
            .env("SECRET", secret)
            .spawn()
            .expect("starts"),
    );
    let pid = sleeper.0.id();
    let own = std::process::id();
    // Until it sleeps. The kernel names the new program before it moves the stack, with the secret, to its place.
    let stat = || std::fs::read_to_string(format!("/proc/{pid}/stat")).expect("it is not reaped");
    wait::until_blocking("the sleep of the process", || stat().contains("(sleep) S "));
    let rules = format!("rule secret {{ strings: $a = \"SECRET={secret}\" condition: $a }}");
    let parameters =
        json!({"rules": rules, "processes": [{"pid": pid}, {"pid": 1}, {"pid": own}, {"pid": 4_194_304}]});
    let output = scan_with(&[], parameters).expect("scans");
    let found = &output["processes"];
    assert_eq!(found["scanned"], 1, "{output}");
    assert_eq!(
        (&found["matches"][0]["pid"], &found["matches"][0]["rule"]),
        (&json!(pid), &json!("secret"))
    );
    let skipped: Vec<_> = found["skipped"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|one| (&one["pid"], &one["code"]))
        .collect();
    assert_eq!(
        skipped,
        [
            (&json!(1), &json!("protected")),
            (&json!(own), &json!("protected")),
            (&json!(4_194_304), &json!("gone")),
        ]
    );
    let parameters =
        json!({"rules": rules, "processes": [{"pid": pid, "start_ticks": 1}], "missing": "allow"});
    let output = scan_with(&[], parameters).expect("scans");
    assert_eq!(
        output["processes"]["skipped"][0]["code"], "gone",
        "its number is of another one"
    );
    // As `process.list` chooses them.
    let parameters = json!({"rules": rules, "processes": [{"name": "slee[p]"}]});
    let output = scan_with(&[], parameters).expect("scans");
    let matches = output["processes"]["matches"].as_array().expect("a list");
    assert!(
        matches.iter().any(|matched| matched["pid"] == json!(pid)),
        "{output}"
    );
    // A policy that confines actions on files holds here too.
    let parameters = json!({"rules": rules, "processes": [{"pid": pid}], "missing": "allow"});
    let output = scan_with(&[Path::new("/nonexistent")], parameters).expect("scans");
    assert_eq!(output["processes"]["skipped"][0]["code"], "outside_policy");
}

fn one_file_that_kills_its_child_hides_no_other() {
    let folder = tempfile::tempdir().expect("a folder");
    for number in 0..20 {
        std::fs::write(
            folder.path().join(format!("marked-{number:02}")),
            b"CORDON-TEST-MARKER",
        )
        .expect("written");
    }
    // As much memory as scanning takes is not there for this one alone.
    let heavy = std::fs::File::create(folder.path().join("heavy")).expect("made");
    heavy.set_len(60 << 20).expect("set");
    let parameters = json!({"rules": MARKER_RULE, "roots": [folder.path()], "memory_max": "48MiB"});
    let output = scan_with(&[], parameters).expect("scans");
    assert_eq!(output["matches"].as_array().map(Vec::len), Some(20), "{output}");
    assert_eq!(output["skipped"][0]["code"], "limit_memory");
}

fn a_cancelled_scan_ends_with_its_child() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("zeros"), vec![0u8; 1 << 20]).expect("written");
    let slow = r#"rule slow { condition: for all i in (0..2000000000) : (uint8(i % filesize) == 0) }"#;
    let parameters = json!({"rules": slow, "roots": [folder.path()]});
    let context = context(environment(&[], &Arc::new(Shelf::default())), parameters);
    let cancel = context.cancel.clone();
    let scan = std::thread::spawn(move || scan(context));
    wait::until_blocking("the child of the scan", || !children().is_empty());
    cancel.cancel();
    let error = scan.join().expect("did not panic").expect_err("cancelled");
    assert_eq!(error.code, "cancelled");
    assert_eq!(children(), Vec::<String>::new());
}

fn a_file_that_shrinks_is_scanned_again() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("shrinking");
    std::fs::write(&path, vec![1u8; 1 << 20]).expect("written");
    let rules =
        "rule r { condition: filesize == 5 or for all i in (0..2000000000) : (uint8(i % filesize) < 2) }";
    let parameters = json!({"rules": rules, "roots": [folder.path()]});
    let context = context(environment(&[], &Arc::new(Shelf::default())), parameters);
    let scan = std::thread::spawn(move || scan(context));
    // After a second of processor time, the child is in the rule's loop.
    let is_busy = |pid: &String| {
        let stat = procfs::process::Process::new(pid.parse().expect("an id")).and_then(|child| child.stat());
        stat.is_ok_and(|stat| stat.utime >= procfs::ticks_per_second())
    };
    wait::until_blocking("a busy child", || {
        scan.is_finished() || children().iter().any(is_busy)
    });
    let file = std::fs::File::options().write(true).open(&path).expect("opens");
    file.set_len(5).expect("shrinks");
    let output = scan.join().expect("did not panic").expect("scans");
    assert_eq!(output["matches"][0]["rule"], "r", "{output}");
}

/// The children of all threads of this process.
fn children() -> Vec<String> {
    let tasks = std::fs::read_dir("/proc/self/task").expect("reads").flatten();
    tasks
        .filter_map(|task| std::fs::read_to_string(task.path().join("children")).ok())
        .flat_map(|line| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
        .collect()
}

fn the_sandbox_holds() {
    let output = Command::new("/proc/self/exe")
        .arg("__try-sandbox")
        .output()
        .expect("starts");
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(said, "confined\n", "{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success());
}

/// Tries, confined, what a child must not be able to do.
pub fn try_sandbox() -> ExitCode {
    let mine = std::fs::File::open("/proc/self/exe").expect("opens before");
    enter(Limits {
        memory_bytes_max: 256 << 20,
        cpu_s_max: 60,
    })
    .expect("confined");
    let mut escapes = Vec::new();
    let mut attempt = |what: &str, escaped: bool| {
        if escaped {
            escapes.push(what.to_owned());
        }
    };
    attempt("read a file", std::fs::read("/etc/passwd").is_ok());
    attempt(
        "write a file",
        std::fs::write("/tmp/cordon-sandbox-escape", b"x").is_ok(),
    );
    attempt("list a folder", std::fs::read_dir("/").is_ok());
    attempt(
        "TCP",
        std::net::TcpStream::connect("127.0.0.1:9").is_err_and(|error| error.raw_os_error() != Some(1)),
    );
    attempt("UDP", std::net::UdpSocket::bind("127.0.0.1:0").is_ok());
    attempt("a Unix socket", std::os::unix::net::UnixStream::pair().is_ok());
    attempt("a program", Command::new("/bin/true").status().is_ok());
    let init = rustix::process::Pid::INIT;
    attempt("a signal", rustix::process::test_kill_process(init).is_ok());
    attempt(
        "a pidfd",
        rustix::process::pidfd_open(init, rustix::process::PidfdFlags::empty()).is_ok(),
    );
    let capabilities = rustix::thread::capabilities(None).expect("asks");
    attempt(
        "capabilities",
        !capabilities.effective.is_empty() || !capabilities.permitted.is_empty(),
    );
    // What it needs still works: threads, and what it was handed.
    let thread = std::thread::Builder::new()
        .spawn(|| 7)
        .map(|thread| thread.join().is_ok_and(|seven| seven == 7));
    attempt("no thread", !thread.is_ok_and(|works| works));
    attempt("no file in hand", rustix::fs::fstat(mine.as_fd()).is_err());
    if escapes.is_empty() {
        println!("confined");
        return ExitCode::SUCCESS;
    }
    println!("{escapes:?}");
    ExitCode::FAILURE
}
