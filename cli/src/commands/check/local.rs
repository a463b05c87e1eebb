//! `check --local` and `check --root`: the agent's program reads this computer or a disk, and the command judges it.

use std::ffi::OsStr;
use std::path::Path;

use catalogue::findings::{HostGap, Judged};
use checks::judge::{Host, Judge, NOT_LISTED};
use checks::{Dismissal, Examined, Inventory};

use super::dismiss;
use super::show::{self, Source};
use crate::{
    args::Check,
    commands::{agent_child, hosts},
    error::Result,
    output::{Output, clean, print_stderr},
};

const GAPS_NAMED_MAX: usize = 40;

pub(super) fn run(out: Output, args: &Check) -> Result<u8> {
    let root = args.root.as_deref();
    root.map(agent_child::check_disk).transpose()?;
    let (file, is_dismissing) = (
        args.decision.dismissed.as_deref(),
        args.decision.dismiss.is_some(),
    );
    let mut dismissals = match file {
        Some(path) => dismiss::read_file(path, is_dismissing)?,
        None if is_dismissing => {
            return Err(
                hosts::usage("without a cluster, `--dismiss` needs a file for the decision")
                    .with_hint("add `--dismissed FILE`, and give that file to later checks too"),
            );
        }
        None => Vec::new(),
    };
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
    if let Some(path) = file.filter(|_| is_dismissing) {
        let judged = judge(id, inventory.clone(), &gaps, &dismissals);
        dismissals = dismiss::add_to_file(path, &judged, &args.decision)?;
    }
    show::show(
        out,
        root.map_or(Source::Local, Source::Disk),
        judge(id, inventory, &gaps, &dismissals),
        args,
    )
}

fn judge(id: &str, mut inventory: Inventory, gaps: &[(String, String)], dismissals: &[Dismissal]) -> Judged {
    let host = Host {
        id: id.to_owned(),
        ..Host::default()
    };
    let mut judge = Judge::default();
    for (place, code) in gaps {
        judge.add_gap(id, place, code);
    }
    judge.count(&host, &inventory);
    judge.add_dismissed(inventory.dismiss(dismissals));
    judge.judge(&host, inventory);
    let mut judged = judge.finish(0);
    // No run keeps the gaps that the judge leaves out.
    let gap = |(place, code)| HostGap {
        host: id.to_owned(),
        place,
        code,
    };
    let of_judge = judged.gaps.into_iter().filter(|gap| gap.code == NOT_LISTED);
    judged.gaps = gaps
        .iter()
        .take(GAPS_NAMED_MAX)
        .cloned()
        .map(gap)
        .chain(of_judge)
        .collect();
    judged
}
