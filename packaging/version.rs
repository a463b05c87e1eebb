//! The build script of the three programs. It sets `CORDON_VERSION`, which tells builds apart: `0.2.0+1a2b3c4d`, or
//! `0.2.0+1a2b3c4d.unoptimised`.
//!
//! A source archive has no commit. Set `CORDON_COMMIT` there.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() -> Result<(), env::VarError> {
    println!("cargo::rerun-if-env-changed=CORDON_COMMIT");
    let commit = env::var("CORDON_COMMIT").ok().or_else(commit);
    let unoptimised = (env::var("OPT_LEVEL")? == "0").then(|| "unoptimised".to_owned());
    let build: Vec<String> = commit.into_iter().chain(unoptimised).collect();
    let mut version = env::var("CARGO_PKG_VERSION")?;
    if !build.is_empty() {
        version = format!("{version}+{}", build.join("."));
    }
    println!("cargo::rustc-env=CORDON_VERSION={version}");
    Ok(())
}

fn commit() -> Option<String> {
    // An archive may be unpacked inside another repository, whose commit says nothing about Cordon.
    if !Path::new("../.git").exists() {
        return None;
    }
    // The log of HEAD grows with every commit and checkout. Cargo would rebuild every time for a missing file.
    if let Some(log) = git(&["rev-parse", "--git-path", "logs/HEAD"]).filter(|log| Path::new(log).exists()) {
        println!("cargo::rerun-if-changed={log}");
    }
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
