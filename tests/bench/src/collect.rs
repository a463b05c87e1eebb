//! One file from each of several agents into evidence, beside writing and hashing the same bytes on this disk.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context as _, ensure};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use testbed::{AgentProcess, all_online};

use crate::deployment::{self, Deployment};

const PLAYBOOK: &str = r#"
playbook: bench-collect
version: 1
inputs:
  folder: {type: path}
targets:
  all: {select: agent.online}
steps:
  collect:
    targets: all
    do: file.collect
    with: {paths: ["${inputs.folder + '/' + target.id}"], max_bytes: 2GiB}
"#;
/// The coordinators that must have a copy before a file counts as collected.
const COPIES: usize = 2;
const MIB: usize = 1 << 20;

/// Prints two lines for the disk, and one for the cluster.
pub async fn run(hosts: usize, mib: usize) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let mut deployment = Deployment::start().await?;
    let (mut agents, mut files) = (Vec::new(), Vec::new());
    for number in 0..hosts {
        let id = format!("host-{number}");
        files.push(random_file(folder.path(), &id, mib)?);
        let agent = AgentProcess::prepare(&mut deployment.world, &deployment.cluster, &id, "").await?;
        crate::scan::allow(agent.config(), folder.path())?;
        agent.enroll(&deployment.cluster, &deployment.operator).await?;
        agent.start().await?;
        agents.push(agent);
    }
    all_online(&deployment.operator, &agents).await?;
    let line_of = |by: &str, began: Instant| {
        let mib_per_s = ((hosts * mib) as f64 / began.elapsed().as_secs_f64()).round();
        json!({"bench": "collect", "by": by, "hosts": hosts, "mib": mib, "mib_per_s": mib_per_s})
    };

    let began = Instant::now();
    let mut expected = copy_all(&files, 1)?;
    println!("{}", line_of("disk", began));
    let began = Instant::now();
    copy_all(&files, COPIES)?;
    println!("{}", line_of("disk, two copies", began));

    let mut api = deployment.api(0).await?;
    let began = Instant::now();
    let run = deployment::start(&mut api, PLAYBOOK, &json!({"folder": folder.path()})).await?;
    deployment::succeeded(&mut api, &run).await?;
    let line = line_of("cluster", began);
    let records = deployment.operator.evidence(&run).await?;
    let kept = records.into_iter().filter(|record| record.nodes.len() >= COPIES);
    let mut kept: Vec<String> = kept.map(|record| record.sha256).collect();
    kept.sort_unstable();
    expected.sort_unstable();
    ensure!(
        kept == expected,
        "{COPIES} coordinators each have {kept:?}, expected {expected:?}"
    );
    println!("{line}");
    for agent in agents {
        agent.shut_down().await?;
    }
    deployment.stop().await
}

fn random_file(folder: &Path, name: &str, mib: usize) -> anyhow::Result<PathBuf> {
    let path = folder.join(name);
    let mut file = File::create(&path)?;
    let mut block = vec![0; MIB];
    for _ in 0..mib {
        aws_lc_rs::rand::fill(&mut block)
            .ok()
            .context("no random bytes")?;
        file.write_all(&block)?;
    }
    file.sync_all()?;
    Ok(path)
}

/// Makes this many new copies of each file, all at once.
fn copy_all(files: &[PathBuf], count: usize) -> anyhow::Result<Vec<String>> {
    std::thread::scope(|scope| {
        let all = files.iter().flat_map(|file| {
            (0..count).map(move |number| (file, file.with_extension(format!("{number}-of-{count}"))))
        });
        let copies = Vec::from_iter(all.map(|(from, to)| scope.spawn(move || copy(from, &to))));
        let ended = copies.into_iter().map(|copy| copy.join());
        ended
            .map(|hash| hash.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    })
}

/// Writes one durable copy, and returns its SHA-256.
fn copy(from: &Path, to: &Path) -> anyhow::Result<String> {
    let (mut from, mut to) = (File::open(from)?, File::create(to)?);
    let (mut block, mut hash) = (vec![0; MIB], Sha256::new());
    loop {
        let length = from.read(&mut block)?;
        if length == 0 {
            to.sync_all()?;
            return Ok(hex::encode(hash.finalize()));
        }
        hash.update(&block[..length]);
        to.write_all(&block[..length])?;
    }
}
