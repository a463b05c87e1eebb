//! `scan.yara`: looks inside files and the memory of processes with YARA rules, in a child that can do nothing else.
//!
//! This side walks, opens beneath the policy's roots and hands each file over ([`queue`]); the child ([`yara::scan`]) sees
//! the content alone. Processes ([`processes`]) are handed over as their open memory.

mod processes;
mod queue;
pub(super) mod whole_host;

use std::ops::ControlFlow;

use catalogue::Gap;
use catalogue::scan::{FileMatch, ProcessMatch, Scanned, ScannedProcesses, SkippedProcess, StringMatch};
use host::confined::{Fence, RegularFile};
use host::owners::Owners;
use host::process::Process;
use host::threads::blocking;
use host::walk::Step;
use host::{ActionError, ExactPath, MissingTargets};
use serde::Serialize;
use tokio_util::sync::CancellationToken;
use yara::scan::{Item, Killer, Limits, Match, Request};

use self::processes::Processes;
use self::queue::{Queue, ScanSettings, Subject, Verdict};
use super::filter::Filter;
use super::missing;
use super::output::{ERRORS_BYTES_MAX, LISTS_BYTES_MAX, Listing};
use super::pace::Pace;
use super::whole_list::LongList;
use super::{parameters, rules};
use crate::context::Context;
use crate::guard::Secrets;

/// Below this a child cannot even start.
const MEMORY_BYTES_MIN: u64 = 32 << 20;

/// One file may take this long.
const FILE_TIMEOUT_S: u64 = 60;

/// Files and processes that are scanned at once, at most.
const THREADS_MAX: usize = 4;

type Parameters = catalogue::scan::Yara<parameters::FilePath>;

/// Describes a rule that matched the file with this path and SHA-256. `scan.yara` and `host.scan` differ in that.
type Describe<M> = fn(ExactPath, String, Match) -> M;

/// Runs the action.
///
/// # Errors
/// `invalid_rules` with the position of the first error; `limit_memory` or `limit_cpu` if the rules alone exceed a
/// limit; `incomplete`, with the partial output, if a root was unreadable, or none of its files was scanned; `cancelled`,
/// also at the deadline.
pub async fn run(mut context: Context) -> Result<Scanned, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.take())?;
    let missing = parameters.missing;
    let results = Results::new(
        parameters.max_matches,
        !parameters.processes.is_empty(),
        0,
        file_match,
    );
    let (results, unseen) = search(&context, parameters, None, results).await?;
    missing::end(missing, &unseen, results.into_output(&context).await?)
}

/// Adds to `results`. With `cpu_percent`, the scan uses only this share of one processor.
async fn search<M: Serialize + Send + 'static>(
    context: &Context,
    mut parameters: Parameters,
    cpu_percent: Option<u32>,
    results: Results<M>,
) -> Result<(Results<M>, MissingTargets), ActionError> {
    parameters.rules = rules::text(context, std::mem::take(&mut parameters.rules)).await?;
    let fence = Fence::new(&context.environment.roots);
    let killer = Killer::default();
    let work = blocking({
        let (killer, cancel) = (killer.clone(), context.cancel.clone());
        let environment = context.environment.clone();
        move || {
            // A rule can ask for a file's bytes one by one, so a scan reveals as much as a copy.
            let secrets = Secrets::find(environment.secret_paths.as_deref(), &fence);
            scan(
                parameters,
                cpu_percent,
                results,
                &fence,
                &secrets,
                &killer,
                &cancel,
            )
        }
    });
    let mut work = std::pin::pin!(work);
    tokio::select! {
        done = &mut work => done,
        () = context.cancel.cancelled() => {
            // The scan cannot check for cancellation while it waits for its child.
            killer.kill();
            work.await
        }
    }
}

fn scan<M: Serialize>(
    parameters: Parameters,
    cpu_percent: Option<u32>,
    mut results: Results<M>,
    fence: &Fence,
    secrets: &Secrets,
    killer: &Killer,
    cancel: &CancellationToken,
) -> Result<(Results<M>, MissingTargets), ActionError> {
    let filter = Filter::matching(&parameters.globs)?;
    let file_bytes_max = parameters.max_file_bytes.0;
    let threads = std::thread::available_parallelism().map_or(1, |threads| threads.get().min(THREADS_MAX));
    let mut pace = cpu_percent.map(Pace::new);
    let request = Request {
        limits: Limits {
            memory_bytes_max: parameters.memory_max.0.max(MEMORY_BYTES_MIN),
            cpu_s_max: parameters.cpu_seconds_max.max(1),
        },
        threads: if pace.is_some() { 1 } else { threads },
        file_bytes_max,
        maps_files: true,
        page_bytes: host::scanned_memory::page_bytes() as usize,
    };
    let order = ScanSettings {
        request,
        rules: &parameters.rules,
        killer,
        cancel,
    };
    let owners = Owners::read();
    let mut queue = Queue::start(order)?;
    // The error that aborted the walk, if any.
    let mut failure = None;
    let mut hand_over = |queue: &mut Queue<'_>, subject, results: &mut Results<M>| {
        let mut sink = |subject, verdict| results.take(subject, verdict);
        let mut pushed = queue.push(subject, &mut sink);
        if let (Some(pace), Ok(ControlFlow::Continue(()))) = (&mut pace, &pushed)
            && pace.is_pause_due()
        {
            pushed = queue.finish(&mut sink);
            pace.pause(cancel);
        }
        pushed.unwrap_or_else(|error| {
            failure = Some(error);
            ControlFlow::Break(())
        })
    };
    let mut stopped = false;
    let mut unseen = MissingTargets::default();
    let mut expects_files = !parameters.roots.is_empty();
    let processes = Processes::new(fence, &owners);
    for (pid, wanted) in processes.choose(parameters.processes)? {
        if cancel.is_cancelled() {
            return Err(ActionError::cancelled());
        }
        match processes.open(pid, &wanted, cancel) {
            Ok(subject) => {
                #[cfg(windows)]
                if host::scanned_memory::has_unreadable_pages(pid) {
                    results.skip_process(pid, "unreadable_pages");
                }
                stopped = hand_over(&mut queue, subject, &mut results).is_break();
            }
            Err(code) => results.skip_process(pid, code),
        }
        if stopped {
            break;
        }
    }
    if !stopped {
        let walked = filter.walk(fence, &parameters.roots, cancel, |step| {
            let entry = match step {
                Step::File(entry) => entry,
                Step::Problem(path, refusal) => {
                    results.skipped.push(Gap::new(path, refusal));
                    return ControlFlow::Continue(());
                }
            };
            let opened = match entry
                .open()
                .and_then(|opened| secrets.check(entry.absolute, opened))
            {
                Ok(RegularFile { stat, .. }) if u64::try_from(stat.st_size).unwrap_or(0) > file_bytes_max => {
                    Err("too_large")
                }
                opened => opened,
            };
            let opened = match opened {
                Ok(opened) => opened,
                Err(refusal) => {
                    results.skipped.push(Gap::new(entry.absolute, refusal));
                    return ControlFlow::Continue(());
                }
            };
            let item = Item {
                path: entry.absolute.to_vec(),
                owner: owners.of_file(&opened),
                timeout_s: FILE_TIMEOUT_S,
                memory: None,
            };
            let subject = Subject {
                item,
                files: vec![opened.file],
                size_bytes: Some(u64::try_from(opened.stat.st_size).unwrap_or(0)),
                process: None,
            };
            hand_over(&mut queue, subject, &mut results)
        });
        let walked = walked?;
        stopped = walked.stopped;
        // Nothing can be overlooked in a folder that was read and has no entry.
        expects_files = walked.visited > 0 || !results.skipped.items().is_empty();
        unseen = walked.unseen;
    }
    if let Some(failure) = failure {
        return Err(failure);
    }
    stopped |= queue
        .finish(&mut |subject, verdict| results.take(subject, verdict))?
        .is_break();
    if expects_files && results.files_scanned == 0 {
        unseen.add("no file was scanned");
    }
    if results.with_processes && results.processes_scanned == 0 {
        unseen.add("no process was scanned");
    }
    results.truncated |= stopped;
    Ok((results, unseen))
}

/// The results so far, within the output limits.
struct Results<M> {
    files: LongList<M>,
    files_scanned: u64,
    skipped: Listing<Gap>,
    processes: LongList<ProcessMatch>,
    processes_scanned: u64,
    processes_skipped: Listing<SkippedProcess>,
    with_processes: bool,
    describe: Describe<M>,
    truncated: bool,
}

impl<M: Serialize> Results<M> {
    /// `reserved_bytes` is the part of the answer that other lists take.
    fn new(matches_max: usize, with_processes: bool, reserved_bytes: usize, describe: Describe<M>) -> Self {
        // Files and processes share the room when both are looked at.
        let shares = 1 + usize::from(with_processes);
        let bytes_max = (LISTS_BYTES_MAX - reserved_bytes - ERRORS_BYTES_MAX * shares) / shares;
        Results {
            files: LongList::new(matches_max, bytes_max),
            files_scanned: 0,
            skipped: Listing::of_problems(),
            processes: LongList::new(matches_max, bytes_max),
            processes_scanned: 0,
            processes_skipped: Listing::of_problems(),
            with_processes,
            describe,
            truncated: false,
        }
    }

    /// Breaks when a list of matches is full.
    fn take(&mut self, subject: Subject, verdict: Verdict) -> ControlFlow<()> {
        let found = match (verdict, &subject.process) {
            (Ok(found), _) => found,
            (Err(code), None) => {
                self.skipped.push(Gap::new(&subject.item.path, code));
                return ControlFlow::Continue(());
            }
            (Err(code), Some(process)) => {
                self.skip_process(process.pid, code);
                return ControlFlow::Continue(());
            }
        };
        self.truncated |= found.truncated;
        let path = ExactPath::new(&subject.item.path);
        match subject.process {
            None => {
                self.files_scanned += 1;
                let mut matches = found.matches.into_iter();
                flow(matches.all(|matched| {
                    self.files
                        .push((self.describe)(path.clone(), found.sha256.clone(), matched))
                }))
            }
            Some(process) => {
                self.processes_scanned += 1;
                let mut matches = found.matches.into_iter();
                flow(matches.all(|matched| self.processes.push(process_match(&process, &path, matched))))
            }
        }
    }

    fn skip_process(&mut self, pid: i32, code: &'static str) {
        let name = host::process::read(pid)
            .map(|process| process.name)
            .unwrap_or_default();
        self.processes_skipped.push(SkippedProcess {
            pid,
            name,
            code: code.to_owned(),
        });
    }

    /// Whether something was left out, besides matches that did not fit their list.
    fn is_incomplete(&self) -> bool {
        self.truncated || self.skipped.truncated() || self.processes_skipped.truncated()
    }
}

impl Results<FileMatch> {
    async fn into_output(self, context: &Context) -> Result<Scanned, ActionError> {
        let (name, is_incomplete) = ("scan.yara/matches.jsonl", self.is_incomplete());
        let mut files = self.files.finish(context, name, is_incomplete).await?;
        let name = "scan.yara/processes.jsonl";
        let processes = self
            .processes
            .finish(context, name, files.is_incomplete())
            .await?;
        if processes.is_incomplete() {
            files.set_incomplete();
        }
        Ok(Scanned {
            matches: files.items,
            whole_list: files.whole,
            scanned: self.files_scanned,
            skipped: self.skipped.into_items(),
            truncated: files.truncated || processes.truncated,
            processes: self.with_processes.then(|| ScannedProcesses {
                matches: processes.items,
                whole_list: processes.whole,
                scanned: self.processes_scanned,
                skipped: self.processes_skipped.into_items(),
            }),
        })
    }
}

fn flow(goes_on: bool) -> ControlFlow<()> {
    match goes_on {
        true => ControlFlow::Continue(()),
        false => ControlFlow::Break(()),
    }
}

fn file_match(path: ExactPath, sha256: String, matched: Match) -> FileMatch {
    FileMatch {
        path,
        sha256,
        strings: strings_of(&matched),
        rule: matched.rule,
        namespace: matched.namespace,
        tags: matched.tags,
    }
}

fn process_match(process: &Process, exe: &ExactPath, matched: Match) -> ProcessMatch {
    ProcessMatch {
        pid: process.pid,
        start_ticks: process.start_ticks,
        name: process.name.clone(),
        exe: exe.path.clone(),
        strings: strings_of(&matched),
        rule: matched.rule,
        namespace: matched.namespace,
        tags: matched.tags,
    }
}

fn strings_of(matched: &Match) -> Vec<StringMatch> {
    let strings = matched.strings.iter().map(|string| StringMatch {
        identifier: string.identifier.clone(),
        offset: string.offset,
        length: string.length,
    });
    strings.collect()
}
