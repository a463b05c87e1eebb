//! What looks at a host does it in a process of its own, and no network share whose server is gone holds it up: the share
//! is left out and named.
//!
//! The share is a FUSE mount that this test serves for as long as it takes to start a program from it.

use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::{Arc, Mutex};

use agent::runner::{Actions, Executor};
use host::ActionError;
use rustix::fs::OFlags;
use rustix::mount::{MountFlags, mount};
use serde_json::{Value, json};

use crate::mounts::with_own_mounts;
use crate::needs::{Test, require, tests};
use crate::support::{Shelf, context, environment};

pub const TESTS: &[Test] = tests![
    a_dead_share_holds_up_no_action,
    a_mount_that_never_answers_holds_up_no_walk,
    a_long_list_becomes_evidence,
];

fn a_dead_share_holds_up_no_action() {
    with_fuse(look_at_a_dead_share);
}

/// No program serves this mount, so every access to it blocks forever.
fn a_mount_that_never_answers_holds_up_no_walk() {
    with_fuse(|root| {
        let share = root.join("share");
        let _device = mount_fuse(&share);
        std::fs::write(root.join("file"), b"x").expect("written");
        symlink(share.join("data"), root.join("link")).expect("linked");
        symlink("link", root.join("link2")).expect("linked");
        let runtime = tokio::runtime::Runtime::new().expect("a runtime");
        let output = runtime
            .block_on(act("file.find", json!({"roots": [root]})))
            .expect("finds");
        assert_eq!(output["matches"].as_array().map(Vec::len), Some(1), "{output:#}");
        assert_eq!(output["errors"], json!([{"path": share, "code": "other_mount"}]));
    });
}

/// Runs `test` with a folder in which it can mount.
fn with_fuse(test: fn(&Path)) {
    require(
        File::options().write(true).open("/dev/fuse").is_ok(),
        "root and /dev/fuse",
    );
    let folder = tempfile::tempdir().expect("a folder");
    with_own_mounts(|| test(folder.path()));
}

fn look_at_a_dead_share(folder: &Path) {
    let root = folder.join("work");
    let share = Share::mount(&root.join("our share"));
    std::fs::write(root.join("note.txt"), b"x").expect("written");
    std::fs::create_dir(root.join("links")).expect("made");
    symlink("../our share/deep/down", root.join("links/into")).expect("linked");
    let mut sleeper = Command::new(share.path.join("sleep"))
        .arg("600")
        .spawn()
        .expect("starts");
    share.die();
    tokio::runtime::Runtime::new()
        .expect("a runtime")
        .block_on(look_and_kill(&root, &share.path, &mut sleeper));
}

async fn look_and_kill(root: &Path, share: &Path, sleeper: &mut Child) {
    let output = act("host.info", json!({})).await.expect("looks");
    assert_eq!(code_of(&output, share), "remote_mount");
    assert!(!output["disks"].to_string().contains("our share"));

    // Beneath a root it is not entered, nor is what a link leads to; named as a root it is asked, and not for long.
    let output = act(
        "file.find",
        json!({"roots": [root, share], "globs": ["*.txt"], "missing": "allow"}),
    )
    .await
    .expect("finds");
    assert_eq!(output["matches"][0]["path"], json!(root.join("note.txt")));
    let said: Vec<&Value> = problems(&output)
        .filter(|problem| problem["path"] == json!(share))
        .collect();
    assert_eq!(
        (&said[0]["code"], &said[1]["code"]),
        (&json!("other_mount"), &json!("not_responding"))
    );
    let output = act("file.find", json!({"roots": [root.join("links")]}))
        .await
        .expect("finds");
    assert_eq!(code_of(&output, &root.join("links/into")), "link_outside");
    let output = act(
        "file.hash",
        json!({"paths": [share.join("sleep")], "missing": "allow"}),
    )
    .await
    .expect("hashes");
    assert_eq!(code_of(&output, &share.join("sleep")), "not_responding");

    let output = act(
        "process.list",
        json!({"exe": share.join("sleep"), "with_hash": true}),
    )
    .await
    .expect("lists");
    let process = &output["processes"][0];
    assert_eq!(
        (&process["pid"], &process["exe_sha256"]),
        (&json!(sleeper.id()), &Value::Null)
    );
    let mut target =
        json!({"pid": process["pid"], "start_ticks": process["start_ticks"], "exe": process["exe"]});
    target["exe_sha256"] = json!("0".repeat(64));
    let kill = |target: &Value| act("process.kill", json!({"processes": [target], "signal": "KILL"}));
    let refused = kill(&target).await.expect_err("it cannot be compared");
    assert_eq!(refused.code, "not_responding");
    target.as_object_mut().expect("an object").remove("exe_sha256");
    let output = kill(&target).await.expect("kills");
    assert_eq!(output["killed"][0]["pid"], json!(sleeper.id()));
    sleeper.wait().expect("is reaped");
}

fn a_long_list_becomes_evidence() {
    let folder = tempfile::tempdir().expect("a folder");
    for number in 0..600 {
        let name = format!("{number}-{}", "long".repeat(50));
        std::fs::write(folder.path().join(name), b"").expect("written");
    }
    let shelf = Arc::new(Shelf::default());
    let context = context(environment(&[], &shelf), json!({"roots": [folder.path()]}));
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let output = runtime
        .block_on(Actions::default().run("file.find".to_owned(), context))
        .expect("finds");
    assert_eq!(output["whole_list"]["entries"], 600);
    let taken = shelf.taken.lock().expect("not poisoned");
    assert_eq!(taken[0].1.iter().filter(|byte| **byte == b'\n').count(), 600);
}

/// As the agent does it: in a process of its own where it only looks.
async fn act(action: &str, parameters: Value) -> Result<Value, ActionError> {
    let described = catalogue::find(action).expect("in the catalogue");
    assert_eq!(described.check_parameters(&parameters), Vec::<String>::new());
    let context = context(environment(&[], &Arc::new(Shelf::default())), parameters);
    let output = Actions::default().run(action.to_owned(), context).await?;
    assert_eq!(
        described.check_output(&output),
        Vec::<String>::new(),
        "{output:#}"
    );
    Ok(output)
}

fn problems(output: &Value) -> impl Iterator<Item = &Value> {
    output["errors"].as_array().expect("a list").iter()
}

fn code_of(output: &Value, path: &Path) -> String {
    let problem = problems(output).find(|problem| problem["path"] == json!(path));
    let problem = problem.unwrap_or_else(|| panic!("{} is not named in {output:#}", path.display()));
    problem["code"].as_str().expect("a code").to_owned()
}

/// Returns the device from which a server would read the requests.
fn mount_fuse(path: &Path) -> File {
    std::fs::create_dir_all(path).expect("made");
    let device = File::options()
        .read(true)
        .write(true)
        .custom_flags(OFlags::NONBLOCK.bits() as i32)
        .open("/dev/fuse")
        .expect("FUSE");
    let options = format!(
        "fd={},rootmode=40000,user_id=0,group_id=0,allow_other",
        device.as_raw_fd()
    );
    let options = std::ffi::CString::new(options).expect("no zero");
    mount(
        "files:/export",
        path,
        "fuse.sshfs",
        MountFlags::empty(),
        options.as_c_str(),
    )
    .expect("mounted");
    device
}

/// A share with one file, `sleep`. Its answers may not be kept by the kernel, so that it asks each time.
struct Share {
    path: PathBuf,
    is_dead: Arc<Mutex<bool>>,
    // Closed, the kernel would answer in place of the server.
    _device: File,
}

impl Share {
    fn mount(path: &Path) -> Share {
        let device = mount_fuse(path);
        let is_dead = Arc::new(Mutex::new(false));
        let server = Server {
            device: device.try_clone().expect("cloned"),
            content: std::fs::read("/bin/sleep").expect("reads"),
            is_dead: is_dead.clone(),
        };
        std::thread::spawn(move || server.serve());
        Share {
            path: path.to_owned(),
            is_dead,
            _device: device,
        }
    }

    /// From now on no request is read: what waits for an answer can still be killed.
    fn die(&self) {
        *self.is_dead.lock().expect("not poisoned") = true;
    }
}

/// As much of the protocol (linux/fuse.h, version 7.31) as it takes to run a program.
struct Server {
    device: File,
    content: Vec<u8>,
    is_dead: Arc<Mutex<bool>>,
}

impl Server {
    fn serve(mut self) {
        let mut request = vec![0; 1 << 20];
        let is_dead = self.is_dead.clone();
        loop {
            let is_dead = is_dead.lock().expect("not poisoned");
            if *is_dead {
                return;
            }
            let Ok(length) = self.device.read(&mut request) else {
                // There is no request yet.
                std::thread::yield_now();
                continue;
            };
            let (header, body) = request[..length].split_at(40);
            let number =
                |bytes: &[u8], at: usize| u64::from_ne_bytes(bytes[at..at + 8].try_into().expect("8"));
            let operation = u32::from_ne_bytes(header[4..8].try_into().expect("4"));
            let node = number(header, 16);
            let answer = match operation {
                // LOOKUP: node, generation, how long name and attributes hold.
                1 if body == b"sleep\0" => Ok([words(&[2, 0, 0, 0, 0]), self.attributes(2)].concat()),
                1 => Err(2),
                // FORGET takes no answer.
                2 | 42 => continue,
                // GETATTR.
                3 => Ok([words(&[0, 0]), self.attributes(node)].concat()),
                // OPEN.
                14 => Ok(words(&[0, 0])),
                // READ: from an offset, so many bytes.
                15 => {
                    let from = self.content.len().min(number(body, 8) as usize);
                    let size = u32::from_ne_bytes(body[16..20].try_into().expect("4")) as usize;
                    Ok(self.content[from..self.content.len().min(from + size)].to_vec())
                }
                // RELEASE, FLUSH.
                18 | 25 => Ok(Vec::new()),
                // INIT: version, read-ahead, no flags; background requests and the greatest write.
                26 => {
                    let mut answer = Vec::new();
                    for half in [7u32, 31, 1 << 17, 0, 0, 1 << 17, 1] {
                        answer.extend(half.to_ne_bytes());
                    }
                    answer.resize(64, 0);
                    Ok(answer)
                }
                // Not implemented.
                _ => Err(38),
            };
            let (error, data) = match answer {
                Ok(data) => (0i32, data),
                Err(error) => (-error, Vec::new()),
            };
            let mut reply = (16 + data.len() as u32).to_ne_bytes().to_vec();
            reply.extend(error.to_ne_bytes());
            reply.extend(&header[8..16]);
            reply.extend(data);
            // A request that was interrupted wants no answer.
            let _ = self.device.write(&reply);
        }
    }

    /// `struct fuse_attr`.
    fn attributes(&self, node: u64) -> Vec<u8> {
        let (mode, size) = match node {
            1 => (0o040_755u32, 0),
            _ => (0o100_755, self.content.len() as u64),
        };
        let mut attributes = words(&[node, size, size.div_ceil(512), 0, 0, 0]);
        for half in [0u32, 0, 0, mode, 1, 0, 0, 0, 4096, 0] {
            attributes.extend(half.to_ne_bytes());
        }
        attributes
    }
}

fn words(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_ne_bytes()).collect()
}
