//! Tries the system's protections on objects of the agent's own, and withholds the actions that rest on a failed one.
//!
//! A call can report success and do nothing, so each test attempts what must be impossible.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context as _, bail, ensure};
use catalogue::Protection;
use certs::files::{SECRET_MODE, create_new, make_private_folder};
use confine::job;
use confine::sandbox::{self, Limits};
use host::confined::Fence;
use host::path::{bytes_of, path_of};

use crate::child::arguments::CHILD_ARGUMENT;
use crate::config::Config;
use crate::status::HostStatus;

/// The kind of the child that tries to exceed its limits.
pub(crate) const CHILD: &str = "self-test";

/// The problem in the host's status while actions are withheld.
const PROBLEM: &str = "self_test_failed";
const LIMITS: Limits = Limits {
    memory_bytes_max: 128 << 20,
    cpu_s_max: 10,
};

/// Each protection that was tried, and why it failed.
#[derive(Default)]
pub struct Results(pub BTreeMap<Protection, Result<(), String>>);

impl Results {
    /// Tries all protections in the state folder. It blocks. A test that cannot be set up has failed.
    pub fn of(state_dir: &Path) -> Results {
        let folder = state_dir.join(format!("self-test-{:08x}", rand::random::<u32>()));
        let run = |test: fn(&Path) -> anyhow::Result<()>| {
            make_private_folder(&folder).map_err(|error| error.to_string())?;
            test(&folder).map_err(|error| format!("{error:#}"))
        };
        let results = [
            (Protection::KeyAccess, run(try_key)),
            (Protection::Links, run(try_link)),
            (Protection::ScannerLimits, run(try_scanner)),
        ];
        if let Err(error) = std::fs::remove_dir_all(&folder) {
            tracing::warn!(%error, folder = %folder.display(), "cannot remove the files of the self-test");
        }
        Results(results.into())
    }

    /// The protections that failed, and that the configuration does not accept.
    pub fn lacking(&self, config: &Config) -> Vec<Protection> {
        let failed = self
            .0
            .iter()
            .filter(|(_, result)| result.is_err())
            .map(|(protection, _)| *protection);
        failed
            .filter(|protection| !config.accepted.contains(protection))
            .collect()
    }
}

/// Tests a host with Windows, and narrows its policy. On Linux, each action fails by itself without its protection.
pub(crate) fn enforce(config: &mut Config, status: &HostStatus) -> Results {
    let results = if cfg!(windows) {
        Results::of(&config.state_dir)
    } else {
        Results::default()
    };
    config.policy.lacking = results.lacking(config);
    match config.policy.lacking.as_slice() {
        [] => status.clear(PROBLEM),
        lacking => status.raise(
            PROBLEM,
            format!("actions are withheld, because {}", explain(lacking)),
        ),
    }
    results
}

/// What has failed, and what to do.
pub(crate) fn explain(lacking: &[Protection]) -> String {
    let names = Vec::from_iter(lacking.iter().map(|protection| protection.name()));
    format!(
        "the self-test of {} failed: `cordon-agent self-test` says why. To do without, write `accept = {names:?}` under [self_test] in agent.toml",
        names.join(" and ")
    )
}

fn try_key(folder: &Path) -> anyhow::Result<()> {
    let key = folder.join("key");
    create_new(&key, b"", SECRET_MODE)?;
    ensure!(
        os::keeps_others_out(&key)?,
        "an ordinary user could read a file that is protected like the key"
    );
    Ok(())
}

fn try_link(folder: &Path) -> anyhow::Result<()> {
    let (root, outside) = (folder.join("root"), folder.join("outside"));
    for side in [&root, &outside] {
        make_private_folder(side)?;
        create_new(&side.join("file"), b"", SECRET_MODE)?;
    }
    host::files::link(&outside, &root.join("link")).context("cannot make a link to try")?;
    let (fence, linked) = (
        Fence::new(std::slice::from_ref(&root)),
        root.join("link").join("file"),
    );
    ensure!(linked.exists(), "the link to try leads nowhere");
    if let Err(code) = fence.open_file(&root.join("file")) {
        bail!("a file within the root was refused ({code})");
    }
    ensure!(
        fence.open_through_links(&linked).is_err(),
        "a link led out of the root"
    );
    Ok(())
}

fn try_scanner(folder: &Path) -> anyhow::Result<()> {
    let (file, mut command) = (folder.join("written"), confine::child::command("cordon-scanner"));
    command.args([CHILD_ARGUMENT, CHILD]);
    let key = folder.join("unread");
    create_new(&key, b"", SECRET_MODE)?;
    let paths = [&file, &key].map(|path| bytes_of(path).into_owned());
    let answer = job::run_blocking(command, paths.into())
        .context("the confined child")?
        .concat();
    ensure!(
        answer.first() == Some(&0),
        "a confined child got more memory than its limit"
    );
    ensure!(!file.exists(), "a confined child wrote a file");
    ensure!(
        answer.get(1) == Some(&0),
        "a confined child could read a file that is protected like the key"
    );
    Ok(())
}

/// Tries to write the first file. Answers whether it got twice its memory, and whether it could read the second file.
pub(crate) fn child() -> ExitCode {
    job::serve(sandbox::enter(LIMITS), |input| {
        let [file, key] = &input[..] else {
            return Err(io::ErrorKind::InvalidInput.into());
        };
        // The parent looks whether the file is there.
        let _ = std::fs::write(path_of(file), "");
        let mut memory = Vec::<u8>::new();
        let has_memory = memory
            .try_reserve_exact(2 * LIMITS.memory_bytes_max as usize)
            .is_ok();
        std::hint::black_box(memory);
        Ok(vec![vec![
            has_memory.into(),
            std::fs::read(path_of(key)).is_ok().into(),
        ]])
    })
}
