//! Actions on kernels, and in services, that lack system calls: they work in another safe way, or say so.
//!
//! Each test starts itself again as a child, which has a filter answer the calls as such a kernel does.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::process::Command;
use std::sync::Arc;

use seccompiler::{BpfProgram, SeccompAction, SeccompFilter, TargetArch};
use serde_json::{Value, json};

use crate::support::{Shelf, context, environment, run, run_in};

/// In the child: how the calls are answered.
const ERRNO: &str = "CORDON_TEST_ERRNO";

/// Runs `work` in a child for each of these answers to `call`.
fn without(test: &str, call: i64, answers: &[i32], work: impl AsyncFn()) {
    if let Ok(errno) = std::env::var(ERRNO) {
        let errno = SeccompAction::Errno(errno.parse().expect("a number"));
        let arch = TargetArch::try_from(std::env::consts::ARCH).expect("known");
        let filter = SeccompFilter::new(
            BTreeMap::from([(call, Vec::new())]),
            SeccompAction::Allow,
            errno,
            arch,
        );
        let program = BpfProgram::try_from(filter.expect("a filter")).expect("compiles");
        rustix::thread::set_no_new_privs(true).expect("allowed");
        seccompiler::apply_filter(&program).expect("installed");
        // Its threads have the filter as well.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("a runtime").block_on(work());
        return;
    }
    for errno in answers {
        let child = Command::new(std::env::current_exe().expect("known"))
            .args(["--exact", &format!("old_kernels::{test}"), "--nocapture"])
            .env(ERRNO, errno.to_string())
            .output()
            .expect("starts");
        let said = String::from_utf8_lossy(&child.stdout);
        assert!(
            child.status.success() && said.contains("1 passed"),
            "{errno}: {said}{}",
            String::from_utf8_lossy(&child.stderr)
        );
    }
}

fn codes(list: &Value) -> Vec<&str> {
    let list = list.as_array().expect("a list");
    list.iter().filter_map(|item| item["code"].as_str()).collect()
}

#[test]
fn files_are_found_and_fenced_without_openat2() {
    without(
        "files_are_found_and_fenced_without_openat2",
        libc::SYS_openat2,
        &[libc::ENOSYS, libc::EPERM],
        async || {
            let folder = tempfile::tempdir().expect("a folder");
            let root = folder.path().join("root");
            std::fs::create_dir_all(root.join("a/b")).expect("made");
            std::fs::write(root.join("a/b/file"), b"abc").expect("written");
            std::fs::write(folder.path().join("secret"), b"abc").expect("written");
            symlink("../secret", root.join("link")).expect("linked");
            symlink(folder.path(), root.join("up")).expect("linked");

            let found = run_in("file.find", &[&root], json!({"roots": [root], "hash": true})).await;
            assert_eq!(found["matches"].as_array().map(Vec::len), Some(1), "{found}");
            assert_eq!(found["matches"][0]["path"], json!(root.join("a/b/file")));
            assert_eq!(found["matches"][0]["sha256"].as_str().map(str::len), Some(64));

            let paths = ["a/b/file", "link", "up/secret", "a/b/file/c"].map(|path| root.join(path));
            let hashed = run_in("file.hash", &[&root], json!({"paths": paths, "missing": "allow"})).await;
            assert_eq!(hashed["files"].as_array().map(Vec::len), Some(1), "{hashed}");
            assert_eq!(codes(&hashed["errors"]), ["symlink", "symlink", "not_a_folder"]);

            let mounts = json!({"roots": ["/"], "exclude": ["/[!dp]*", "/dev/[!p]*"]});
            let found = run_in("file.find", &[], mounts).await;
            assert!(codes(&found["errors"]).contains(&"other_mount"), "{found}");
        },
    );
}

#[test]
fn nothing_is_said_to_be_killed_without_pidfd_open() {
    without(
        "nothing_is_said_to_be_killed_without_pidfd_open",
        libc::SYS_pidfd_open,
        &[libc::ENOSYS, libc::EPERM],
        async || {
            let mut sleeper = Command::new("/bin/sleep").arg("600").spawn().expect("starts");
            let listed = run_in("process.list", &[], json!({"name": "sleep"})).await;
            let processes = listed["processes"].as_array().expect("a list");
            let process = processes.iter().find(|process| process["pid"] == sleeper.id());
            let start_ticks = process.map_or(json!(0), |process| process["start_ticks"].clone());
            let order = json!({
                "processes": [{"pid": sleeper.id(), "start_ticks": start_ticks}], "signal": "KILL",
            });
            let surroundings = environment(&[], &Arc::new(Shelf::default()));
            let error = run("process.kill", context(surroundings, order))
                .await
                .expect_err("nothing was killed");
            assert_eq!((error.code, error.uncertain), ("unsupported", false));
            assert_eq!(codes(&error.output["refused"]), ["unsupported"]);
            assert!(sleeper.try_wait().expect("asks").is_none(), "it lives");
            sleeper.kill().and_then(|()| sleeper.wait()).expect("ends");
        },
    );
}
