//! A task that nobody has signed gets no secret file, by whatever name it reaches one.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::sync::Arc;

use agent::context::Environment;
use serde_json::{Value, json};

use crate::support::{Shelf, context, environment, run};

/// A folder in which `vault` is secret by the host's own pattern.
struct Disk {
    folder: tempfile::TempDir,
    shelf: Arc<Shelf>,
}

impl Disk {
    fn new() -> Disk {
        let disk = Disk {
            folder: tempfile::tempdir().unwrap(),
            shelf: Arc::default(),
        };
        for folder in ["vault", "etc", "home/.ssh", "elsewhere"] {
            fs::create_dir_all(disk.path(folder)).unwrap();
        }
        for secret in ["vault/token", "etc/shadow", "home/.ssh/work", "elsewhere/target"] {
            fs::write(disk.path(secret), "secret.example.com\n").unwrap();
        }
        fs::write(disk.path("home/.ssh/authorized_keys"), "public").unwrap();
        fs::hard_link(disk.path("vault/token"), disk.path("home/notes")).unwrap();
        symlink("../elsewhere/target", disk.path("vault/link")).unwrap();
        symlink("etc", disk.path("alias")).unwrap();
        disk
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// The names of the files that the action has skipped as secret.
    async fn withheld(&self, action: &str, policy_root: &str, parameters: Value) -> Vec<String> {
        let guarded = Environment {
            secret_paths: Some(vec![self.path("vault")]),
            ..environment(&[Path::new(&self.path(policy_root))], &self.shelf)
        };
        let output = run(action, context(guarded, parameters)).await;
        let output = output.unwrap_or_else(|error| error.output);
        let skipped = output["skipped"].as_array().expect("an output").iter();
        let secret = skipped.filter(|problem| problem["code"] == "secret");
        let mut names: Vec<_> = secret
            .map(|problem| problem["path"].as_str().unwrap().replace(&self.path(""), ""))
            .collect();
        names.sort();
        names
    }
}

const SECRET: [&str; 5] = [
    "elsewhere/target",
    "etc/shadow",
    "home/.ssh/work",
    "home/notes",
    "vault/token",
];

#[tokio::test]
async fn secrets_are_not_collected_by_folders_patterns_or_links() {
    let disk = Disk::new();
    let all = json!({"roots": [disk.path("")], "globs": ["*"], "max_bytes": "1MiB"});
    assert_eq!(disk.withheld("file.collect", "", all).await, SECRET);
    let named = json!({"paths": SECRET.map(|name| disk.path(name)), "max_bytes": "1MiB"});
    assert_eq!(disk.withheld("file.collect", "", named).await, SECRET);
    // A root of the host's policy may be a link.
    let by_alias = json!({"paths": [disk.path("alias/shadow")], "max_bytes": "1MiB"});
    assert_eq!(
        disk.withheld("file.collect", "alias", by_alias).await,
        ["alias/shadow"]
    );
    let taken = disk.shelf.taken.lock().unwrap();
    assert_eq!(
        taken.iter().map(|(_, content)| &content[..]).collect::<Vec<_>>(),
        [b"public"]
    );
}

#[tokio::test]
async fn secrets_are_not_searched_as_logs() {
    let disk = Disk::new();
    let mut list = indicators::List::default();
    list.read(b"secret.example.com", &[]).unwrap();
    let set = list.encode().unwrap();
    let name = format!(
        "sha256:{}",
        hex::encode(<sha2::Sha256 as sha2::Digest>::digest(&set))
    );
    disk.shelf.named.lock().unwrap().push(set);
    let search = json!({"indicators": name, "search": ["logs"], "logs": [disk.path("")]});
    assert_eq!(disk.withheld("scan.indicators", "", search).await, SECRET);
}
