//! Where each output names what its action left out.

use super::{Coverage, Ending, Gap, KIND_NOT_SEARCHED, NOT_LISTED};
use crate::{Output, WholeList, backup, indicators, intel, output, scan};

/// The codes of places without content, in which a search can overlook nothing.
const NOTHING_THERE: [&str; 3] = ["not_found", "gone", "not_regular"];
const UNANSWERED: &str = "unanswered";
/// The code of a gap for which the answer gives no code.
const INCOMPLETE: &str = "incomplete";

pub(super) fn derive(output: &Output, ending: Ending) -> Coverage {
    match output {
        Output::BackupPlan(plan) => listed(&plan.snapshots).with(plan.skipped.iter().map(outdated)),
        Output::BackupRestore(done) => {
            Coverage::new(done.restored_files.unwrap_or(0)).with(done.skipped.iter().flatten().map(outdated))
        }
        Output::CheckJudge(judged) => Coverage::new(judged.checked)
            .with(
                judged
                    .gaps
                    .iter()
                    .map(|gap| Gap::at(format!("{} {}", gap.host, gap.place).trim_end(), &gap.code)),
            )
            .out_of(judged.gaps_total)
            .lists(judged.truncated, &[judged.whole_list.as_ref()]),
        Output::EmailParse(mail) => Coverage::new(1).cut(mail.truncated == Some(true)),
        Output::EventsSearch(found) => Coverage::new(found.searched.unwrap_or(found.events.len() as u64))
            .with(found.incomplete.iter().map(|why| Gap::of_all(INCOMPLETE, why)))
            .lists(found.truncated, &[found.whole_list.as_ref()]),
        Output::FileCollect(kept) => listed(&kept.files)
            .paths(&kept.skipped)
            .lists(kept.truncated, &[kept.whole_list.as_ref()]),
        Output::FileFind(found) => Coverage::new(found.visited)
            .paths(&found.errors)
            .lists(found.truncated, &[found.whole_list.as_ref()])
            .of_search(ending),
        Output::FileHash(hashed) => listed(&hashed.files)
            .paths(&hashed.errors)
            .lists(hashed.truncated, &[hashed.whole_list.as_ref()]),
        Output::FileScan(scan) => {
            Coverage::new(1).with(scan.unanswered.iter().map(|name| Gap::at(name, UNANSWERED)))
        }
        Output::HostCheck(checked) => Coverage::new(checked.rows)
            .paths(&checked.gaps)
            .lists(checked.truncated, &[checked.whole_list.as_ref()]),
        Output::HostCollect(kept) => Coverage::new((kept.files.len() + kept.logs.len()) as u64)
            .paths(&kept.skipped)
            .lists(kept.truncated, &[kept.whole_list.as_ref()]),
        Output::HostInfo(info) => Coverage::new(1)
            .paths(info.errors.as_deref().unwrap_or_default())
            .cut(info.truncated == Some(true)),
        Output::HostIsolate(done) => done.cut.as_ref().map_or(Coverage::new(0), |cut| {
            listed(&cut.connections).lists(cut.truncated, &[cut.whole_list.as_ref()])
        }),
        Output::HostQuery(table) => {
            let packed = table.whole_list.as_ref().filter(|_| table.rows.is_empty());
            let coverage = Coverage::new(packed.map_or(table.rows.len() as u64, |list| list.entries))
                .paths(&table.gaps)
                .lists(table.truncated, &[table.whole_list.as_ref()])
                .claimed(table.complete);
            // In other tables the missing file is a source of rows, such as the history of logins.
            match table.table == "files" {
                true => coverage.without_empty_places(ending),
                false => coverage,
            }
        }
        Output::HostRun(exited) => Coverage::new(1).cut(exited.truncated),
        Output::HostScan(scan) => {
            let rules = scan.sigma.as_ref().and_then(|sigma| sigma.whole_list.as_ref());
            let unjudged = scan.sigma.iter().flat_map(|sigma| &sigma.not_evaluated);
            Coverage::new(scan.scanned.saturating_add(scan.records.unwrap_or(0)))
                .paths(&scan.skipped)
                .with(unjudged.map(|one| Gap::at(format!("rule {}", one.rule), "not_evaluated")))
                .lists(scan.truncated, &[scan.whole_list.as_ref(), rules])
        }
        Output::HttpCall(response) => Coverage::new(1).cut(response.truncated == Some(true)),
        Output::IntelLookup(finding) => of_lookup(finding),
        Output::InventoryFind(found) => listed(&found.hosts).cut(found.truncated),
        Output::MailSearch(found) => {
            let unsearched = found.unsearched.iter().flatten().map(|one| match &one.folder {
                Some(folder) => Gap::at(format!("{}/{folder}", one.mailbox), &one.code),
                None => Gap::at(&one.mailbox, &one.code),
            });
            listed(&found.messages)
                .with(unsearched)
                .out_of(found.unsearched_count.unwrap_or(0))
                .lists(found.truncated, &[found.whole_list.as_ref()])
        }
        Output::ProcessDump(dump) => Coverage::new(1).paths(&dump.skipped).cut(dump.truncated),
        Output::ProcessList(list) => {
            let unseen = list.unseen.filter(|count| *count > 0);
            let why = unseen.map(|count| format!("the programs of {count} processes could not be seen"));
            listed(&list.processes)
                .with(why.map(|why| Gap::of_all("unseen", why)))
                .lists(list.truncated, &[list.whole_list.as_ref()])
        }
        Output::ScanIndicators(scan) => of_hunt(scan),
        Output::ScanYara(scan) => of_yara(scan).of_search(ending),
        Output::AccountDisable(_)
        | Output::AccountEnable(_)
        | Output::Artifact(_)
        | Output::EmailAuthenticate(_)
        | Output::FileQuarantine(_)
        | Output::HostRelease(_)
        | Output::IdentityRevokeSessions(_)
        | Output::AlertRaise(_)
        | Output::IncidentOpen(_)
        | Output::IncidentReport(_)
        | Output::IncidentUpdate(_)
        | Output::MailMove(_)
        | Output::NetBlock(_)
        | Output::NetUnblock(_)
        | Output::ProcessKill(_)
        | Output::ProcessPause(_)
        | Output::Restore(_)
        | Output::ServiceDisable(_)
        | Output::SshKeyRemove(_) => Coverage::new(0),
    }
}

impl intel::Answer {
    /// Whether the provider failed or is stale. One that does not know this type of value owes no answer.
    pub fn is_missing(&self) -> bool {
        self.stale == Some(true) || self.error.as_ref().is_some_and(|code| code != "unsupported")
    }
}

fn of_lookup(finding: &intel::Finding) -> Coverage {
    let answers = finding.answers.as_deref().unwrap_or_default();
    let silent = answers.iter().filter(|answer| answer.is_missing());
    listed(answers)
        .with(silent.map(|answer| Gap::at(&answer.provider, UNANSWERED)))
        .claimed(finding.complete != Some(false))
}

fn of_hunt(scan: &indicators::Scanned) -> Coverage {
    let unlisted = !scan.stopped && is_cut(scan.truncated, &[scan.whole_list.as_ref()]);
    let counts = &scan.searched;
    let counts = [counts.files, counts.processes, counts.sockets, counts.logs];
    Coverage::new(counts.into_iter().fold(0, u64::saturating_add))
        .paths(&scan.skipped)
        .out_of(scan.skipped_total)
        .with(
            scan.kinds_not_searched
                .iter()
                .map(|kind| Gap::at(kind, KIND_NOT_SEARCHED)),
        )
        .cut(scan.stopped)
        .claimed(scan.complete)
        .with(unlisted.then(|| Gap::of_all(NOT_LISTED, "some matches were only counted; ask for less")))
}

fn of_yara(scan: &scan::Scanned) -> Coverage {
    let processes = scan.processes.as_ref();
    let skipped = processes.into_iter().flat_map(|processes| &processes.skipped);
    let in_memory = processes.and_then(|processes| processes.whole_list.as_ref());
    Coverage::new(
        scan.scanned
            .saturating_add(processes.map_or(0, |processes| processes.scanned)),
    )
    .paths(&scan.skipped)
    .with(skipped.map(|one| Gap::at(format!("process {} ({})", one.pid, one.name), &one.code)))
    .lists(scan.truncated, &[scan.whole_list.as_ref(), in_memory])
}

/// An answer with a long list is always `truncated`, so the list's own flag decides. Older agents send none.
fn is_cut(truncated: bool, long: &[Option<&WholeList>]) -> bool {
    let flags = long.iter().flatten().map(|list| list.truncated != Some(false));
    flags.max().unwrap_or(truncated)
}

fn listed<T>(entries: &[T]) -> Coverage {
    Coverage::new(entries.len() as u64)
}

fn outdated(snapshot: &backup::Snapshot) -> Gap {
    Gap::at(format!("snapshot {}", snapshot.id), "skipped")
}

impl Coverage {
    fn paths(self, paths: &[output::Gap]) -> Coverage {
        self.with(paths.iter().map(|one| Gap::at(&one.path.path, &one.code)))
    }

    /// The gaps so far are the first of `total`.
    fn out_of(self, total: u64) -> Coverage {
        let more = total.saturating_sub(self.gaps.len() as u64);
        self.with((more > 0).then(|| Gap::of_all(INCOMPLETE, format!("{more} further places"))))
    }

    fn lists(self, truncated: bool, long: &[Option<&WholeList>]) -> Coverage {
        self.cut(is_cut(truncated, long))
    }

    /// An answer that calls itself incomplete has a gap, even if it names none.
    fn claimed(self, is_complete: bool) -> Coverage {
        let is_unexplained = self.complete && !is_complete;
        self.with(is_unexplained.then(|| Gap::of_all(INCOMPLETE, "the answer says that it is not complete")))
    }

    /// A search that read nothing keeps all its gaps: they say why, such as a mistyped root.
    fn of_search(self, ending: Ending) -> Coverage {
        match self.read {
            0 => self,
            _ => self.without_empty_places(ending),
        }
    }

    /// For a search that fails over a missing root, unless the playbook allows that.
    fn without_empty_places(self, ending: Ending) -> Coverage {
        let counts = |gap: &Gap| ending == Ending::Unfinished || !NOTHING_THERE.contains(&gap.code.as_str());
        Coverage::new(self.read).with(self.gaps.into_iter().filter(counts))
    }
}
