//! `check --local` and `check --root`: the agent's program reads this computer or a disk, and the command judges it.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use catalogue::findings::HostGap;
use checks::Examined;
use checks::judge::{Host, Judge};

use super::show::{self, Source};
use crate::{
    args::Check,
    error::{CliError, Result},
    output::{Output, clean, print_stderr},
};

const GAPS_NAMED_MAX: usize = 40;

pub(super) fn run(out: Output, args: &Check) -> Result<u8> {
    if !cfg!(target_os = "linux") {
        return Err(CliError::invalid("a check without a cluster works only on Linux")
            .with_hint("give the computer an agent, and run `cordon check HOST`"));
    }
    let root = args.root.as_deref();
    if let Some(root) = root.filter(|root| !root.join("etc").is_dir()) {
        return Err(CliError::invalid(format!(
            "{} has no folder `etc` that you can read",
            root.display()
        ))
        .with_hint("give the folder in which the disk's root is mounted, and run this as root"));
    }
    let (id, what) = match root {
        Some(root) => ("disk", root.display().to_string()),
        None => ("localhost", "this computer".to_owned()),
    };
    print_stderr(clean(&format!("Checking {what}. Nothing is changed.")));
    let Examined { inventory, gaps } = examine(root)?;
    if gaps.iter().any(|(_, code)| code == "denied") {
        print_stderr("Some files could not be read. Run this as root to check them too.");
    }
    if args.inventory {
        return super::inventory::show(out, &[(id.to_owned(), inventory)], &[]);
    }
    let host = Host {
        id: id.to_owned(),
        ..Host::default()
    };
    let mut judge = Judge::default();
    for (place, code) in &gaps {
        judge.add_gap(id, place, code);
    }
    judge.count(&host, &inventory);
    judge.judge(&host, inventory);
    let mut judged = judge.finish(0);
    // No run keeps the gaps that the judge leaves out.
    let gap = |(place, code)| HostGap {
        host: id.to_owned(),
        place,
        code,
    };
    let of_judge = judged.gaps.into_iter().filter(|gap| gap.code == "not_listed");
    judged.gaps = gaps
        .into_iter()
        .take(GAPS_NAMED_MAX)
        .map(gap)
        .chain(of_judge)
        .collect();
    show::show(
        out,
        root.map_or(Source::Local, Source::Disk),
        judged,
        &args.suspect,
    )
}

fn examine(root: Option<&Path>) -> Result<Examined> {
    let program = agent_program()?;
    let failed = |why: &dyn std::fmt::Display| {
        CliError::invalid(format!("cannot check with {}: {why}", program.display())).with_hint(
            "install the `cordon-agent` of this version beside `cordon`; it need not be enrolled or run",
        )
    };
    let ended = (Command::new(&program).args(Examined::ARGUMENTS).args(root))
        .stdin(Stdio::null())
        .output()
        .map_err(|error| failed(&error))?;
    if !ended.status.success() {
        let said = String::from_utf8_lossy(&ended.stderr);
        return Err(failed(&format!("{} ({})", said.trim(), ended.status)));
    }
    serde_json::from_slice(&ended.stdout).map_err(|error| failed(&error))
}

/// A build with the demo has the agent in it.
fn agent_program() -> Result<PathBuf> {
    let own = std::env::current_exe()
        .map_err(|error| CliError::invalid(format!("cannot find this program: {error}")))?;
    Ok(match cfg!(feature = "demo") {
        true => own,
        false => own.with_file_name("cordon-agent"),
    })
}
