//! Names that are not UTF-8, sparse files, growing files and large files.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use agent::evidence::content::Content;
use serde_json::{Value, json};

use crate::support::{context, environment, run, run_in};

/// A process that ends with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

/// Runs a copy of `cat` that is longer by `extra_bytes`.
fn start(program: &Path, extra_bytes: usize) -> Running {
    fs::copy("/bin/cat", program).unwrap();
    fs::write(
        program,
        [fs::read(program).unwrap(), vec![1; extra_bytes]].concat(),
    )
    .unwrap();
    let running = loop {
        match Command::new(program).stdin(Stdio::piped()).spawn() {
            // A child of another test may still have the copy open for writing.
            Err(error) if error.kind() == std::io::ErrorKind::ExecutableFileBusy => std::thread::yield_now(),
            started => break Running(started.unwrap()),
        }
    };
    wait::until_blocking("the exec of the program", || {
        fs::read_link(format!("/proc/{}/exe", running.0.id())).unwrap() == program
    });
    running
}

fn only(list: &Value) -> &Value {
    assert_eq!(list.as_array().map(Vec::len), Some(1), "{list}");
    &list[0]
}

#[tokio::test]
async fn a_name_passes_from_find_to_hash_collect_and_kill() {
    let folder = tempfile::tempdir().unwrap();
    let mut running = start(&folder.path().join(OsStr::from_bytes(b"min\xe9r")), 0);
    let found = run_in("file.find", &[], json!({"roots": [folder.path()], "hash": true})).await;
    let found = only(&found["matches"]);
    let file = json!({"path": found["path"], "path_base64": found["path_base64"]});
    // This program is displayed under the same name.
    let mut twin = start(&folder.path().join(r"min\xe9r"), 1);

    let hashed = run_in("file.hash", &[], json!({"paths": [file]})).await;
    assert_eq!(only(&hashed["files"])["sha256"], found["sha256"]);
    let collected = run_in("file.collect", &[], json!({"paths": [file], "max_bytes": "1GiB"})).await;
    assert_eq!(only(&collected["files"])["sha256"], found["sha256"]);
    let listed = run_in("process.list", &[], json!({"exe": file, "missing": "allow"})).await;
    let process = only(&listed["processes"]);
    assert_eq!(process["exe_base64"], found["path_base64"]);

    let kill = |exe: Value| {
        let process = json!({"pid": process["pid"], "start_ticks": process["start_ticks"], "exe": exe});
        let parameters = json!({"processes": [process], "signal": "KILL"});
        run(
            "process.kill",
            context(environment(&[], &Arc::default()), parameters),
        )
    };
    assert_eq!(
        kill(json!({"path": found["path"]})).await.unwrap_err().code,
        "other_program"
    );
    kill(file).await.unwrap();
    assert!(running.0.try_wait().unwrap().is_some());
    assert!(twin.0.try_wait().unwrap().is_none());
}

#[tokio::test]
async fn one_large_file_or_program_does_not_push_out_the_others() {
    let folder = tempfile::tempdir().unwrap();
    let paths = ["large", "small", "tiny"].map(|name| folder.path().join(name));
    let small_bytes = fs::read("/bin/cat").unwrap().len();
    let _running = [
        start(&paths[0], 2 * small_bytes),
        start(&paths[1], 1),
        start(&paths[2], 0),
    ];
    let mut processes = Vec::new();
    for path in &paths {
        let listed = run_in("process.list", &[], json!({"exe": path, "missing": "allow"})).await;
        let process = only(&listed["processes"]);
        processes.push(json!({"pid": process["pid"], "start_ticks": process["start_ticks"]}));
    }
    for mut parameters in [
        json!({"paths": paths}),
        json!({"processes": processes}),
        json!({"roots": [folder.path()], "globs": ["*"]}),
    ] {
        parameters["max_bytes"] = json!(3 * small_bytes);
        let output = run_in("file.collect", &[], parameters).await;
        assert_eq!(
            output["skipped"],
            json!([{"path": paths[0], "code": "over_limit"}])
        );
        assert_eq!(output["total_bytes"], 2 * small_bytes + 1);
        assert_eq!(output["truncated"], true);
    }
}

/// Measures a file, lets `change` alter it, and returns what the evidence restores to and whether it is whole.
fn restored(file: &File, bytes_max: u64, change: impl FnOnce()) -> (Vec<u8>, bool) {
    let metadata = file.metadata().unwrap();
    let content = Content::measure(file, metadata.len(), bytes_max).unwrap();
    change();
    // The name is too long for a plain tar header, and is not UTF-8.
    let name = b"l\xf6g".repeat(50);
    let path = [b"/var/", &name[..], b".tar"].concat();
    let mut evidence = Vec::new();
    let is_whole = content.write(file, &metadata, &path, &mut evidence).unwrap();
    assert!(evidence.len() as u64 <= bytes_max);
    if !content.is_archive() {
        return (evidence, is_whole);
    }
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("evidence"), evidence).unwrap();
    let unpacked = Command::new("tar")
        .args(["-xf", "evidence"])
        .current_dir(&folder)
        .status();
    assert!(unpacked.unwrap().success());
    (
        fs::read(folder.path().join(OsStr::from_bytes(&name))).unwrap(),
        is_whole,
    )
}

#[test]
fn a_growing_log_is_kept_up_to_its_size_at_opening() {
    // A log that was rotated by truncation begins with a hole.
    for hole_bytes in [0, 512 << 10, 8 << 20] {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(b"first\n", hole_bytes).unwrap();
        let grow = || file.write_all_at(&vec![b'x'; 1 << 20], hole_bytes + 6).unwrap();
        let expected = [vec![0; hole_bytes as usize], b"first\n".to_vec()].concat();
        assert!(
            restored(&file, 256 << 10, grow) == (expected, true),
            "{hole_bytes}"
        );
    }
}

#[test]
fn a_sparse_file_is_restored_with_any_number_of_extents() {
    // The first tar header lists 4 extents, and each further one 21.
    for count in [0, 1, 3, 4, 24, 25, 60] {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(16 << 20).unwrap();
        for number in 1..=count {
            file.as_file()
                .write_all_at(&[number], u64::from(number) << 18)
                .unwrap();
        }
        assert!(
            restored(file.as_file(), 8 << 20, || {}) == (fs::read(&file).unwrap(), true),
            "{count}"
        );
    }
}

#[test]
fn a_shrinking_file_is_not_whole() {
    for (hole_bytes, end) in [(0, &b"fi"[..]), (8 << 20, b"fi\0\0\0")] {
        let file = tempfile::tempfile().unwrap();
        file.write_all_at(b"first", hole_bytes).unwrap();
        assert!(Content::measure(&file, hole_bytes + 5, 4).is_none());
        let (bytes, is_whole) = restored(&file, 1 << 20, || file.set_len(hole_bytes + 2).unwrap());
        assert_eq!((&bytes[hole_bytes as usize..], is_whole), (end, false));
    }
}
