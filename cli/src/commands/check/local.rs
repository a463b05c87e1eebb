//! `check --local` and `check --root`: the agent's program reads this computer or a disk, and the command judges it.

use std::ffi::OsStr;
use std::path::Path;

use catalogue::findings::HostGap;
use checks::Examined;
use checks::judge::{Host, Judge};

use super::show::{self, Source};
use crate::{
    args::Check,
    commands::agent_child,
    error::Result,
    output::{Output, clean, print_stderr},
};

const GAPS_NAMED_MAX: usize = 40;

pub(super) fn run(out: Output, args: &Check) -> Result<u8> {
    let root = args.root.as_deref();
    root.map(agent_child::check_disk).transpose()?;
    let (id, what) = match root {
        Some(root) => ("disk", root.display().to_string()),
        None => ("localhost", "this computer".to_owned()),
    };
    print_stderr(clean(&format!("Checking {what}. Nothing is changed.")));
    let Examined { inventory, gaps } = agent_child::run(
        Examined::ARGUMENTS
            .iter()
            .map(OsStr::new)
            .chain(root.map(Path::as_os_str)),
    )?;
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
