//! `scan.yara`: looks inside files and the memory of processes with YARA rules, in a child that can do nothing else.
//!
//! This side walks, opens beneath the policy's roots and hands each file over ([`queue`]); the child ([`yara::scan`]) sees
//! the content alone. Processes ([`processes`]) are handed over as their open memory.

mod processes;
mod queue;
pub(super) mod whole_host;

use std::ops::ControlFlow;

use host::confined::{Fence, RegularFile};
use host::owners::Owners;
use host::process::Process;
use host::threads::blocking;
use host::walk::{Step, walk};
use host::{ActionError, ExactPath, MissingTargets};
use serde::Serialize;
use serde_json::Value;
use tokio_util::sync::CancellationToken;
use yara::scan::{ChildKiller, Item, Limits, Match, Request, StringMatch};

use self::processes::Processes;
use self::queue::{Queue, ScanSettings, Subject, Verdict};
use super::filter::Filter;
use super::missing;
use super::output::{ERRORS_BYTES_MAX, FileProblem, LISTS_BYTES_MAX, Listing};
use super::pace::Pace;
use super::whole_list::{LongList, WholeList};
use super::{parameters, rules, scan_sigma};
use crate::context::Context;
use crate::guard::Secrets;

/// Below this a child cannot even start.
const MEMORY_BYTES_MIN: u64 = 32 << 20;

/// One file may take this long.
const FILE_TIMEOUT_S: u64 = 60;

/// Files and processes that are scanned at once, at most.
const THREADS_MAX: usize = 4;

type Parameters = catalogue::scan::Yara<parameters::FilePath>;

/// The action whose schema the output follows.
#[derive(Clone, Copy, Debug)]
enum Form {
    ScanYara,
    /// It uses only this share of one processor.
    HostScan {
        cpu_percent: u32,
        /// The part of the answer that other lists take.
        reserved_bytes: usize,
    },
}

#[derive(Debug, Serialize)]
struct Output {
    matches: Vec<AnyMatch>,
    #[serde(skip_serializing_if = "Option::is_none")]
    whole_list: Option<WholeList>,
    scanned: u64,
    skipped: Vec<FileProblem>,
    #[serde(skip_serializing_if = "Option::is_none")]
    processes: Option<ProcessOutput>,
    truncated: bool,
}

#[derive(Debug, Serialize)]
struct ProcessOutput {
    matches: Vec<ProcessMatch>,
    #[serde(skip_serializing_if = "Option::is_none")]
    whole_list: Option<WholeList>,
    scanned: u64,
    skipped: Vec<ProcessProblem>,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum AnyMatch {
    Yara(FileMatch),
    Sigma(scan_sigma::Match),
}

#[derive(Debug, Serialize)]
struct FileMatch {
    #[serde(flatten)]
    path: ExactPath,
    rule: String,
    tags: Vec<String>,
    sha256: String,
    #[serde(flatten)]
    detail: Detail,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Detail {
    ScanYara {
        namespace: String,
        strings: Vec<StringMatch>,
    },
    HostScan {
        by: &'static str,
    },
}

#[derive(Debug, Serialize)]
struct ProcessMatch {
    pid: i32,
    start_ticks: u64,
    name: String,
    exe: String,
    rule: String,
    namespace: String,
    tags: Vec<String>,
    strings: Vec<StringMatch>,
}

#[derive(Debug, Serialize)]
struct ProcessProblem {
    pid: i32,
    name: String,
    code: &'static str,
}

/// Runs the action.
///
/// # Errors
/// `invalid_rules` with the position of the first error; `limit_memory` or `limit_cpu` if the rules alone exceed a
/// limit; `incomplete`, with the partial output, if a root was unreadable, or none of its files was scanned; `cancelled`,
/// also at the deadline.
pub async fn run(mut context: Context) -> Result<Value, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.take())?;
    let missing = parameters.missing;
    let (results, unseen) = search(&context, parameters, Form::ScanYara).await?;
    missing::end(missing, &unseen, results.into_output(&context).await?)
}

async fn search(
    context: &Context,
    mut parameters: Parameters,
    form: Form,
) -> Result<(Results, MissingTargets), ActionError> {
    parameters.rules = rules::text(context, std::mem::take(&mut parameters.rules)).await?;
    let fence = Fence::new(&context.environment.roots);
    let killer = ChildKiller::default();
    let work = blocking({
        let (killer, cancel) = (killer.clone(), context.cancel.clone());
        let environment = context.environment.clone();
        move || {
            // A rule can ask for a file's bytes one by one, so a scan reveals as much as a copy.
            let secrets = Secrets::find(environment.secret_paths.as_deref(), &fence);
            scan(parameters, form, &fence, &secrets, &killer, &cancel)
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

fn scan(
    parameters: Parameters,
    form: Form,
    fence: &Fence,
    secrets: &Secrets,
    killer: &ChildKiller,
    cancel: &CancellationToken,
) -> Result<(Results, MissingTargets), ActionError> {
    let filter = Filter::matching(&parameters.globs)?;
    let file_bytes_max = parameters.max_file_bytes.0;
    let threads = std::thread::available_parallelism().map_or(1, |threads| threads.get().min(THREADS_MAX));
    let mut pace = match form {
        Form::ScanYara => None,
        Form::HostScan { cpu_percent, .. } => Some(Pace::new(cpu_percent)),
    };
    let request = Request {
        limits: Limits {
            memory_bytes_max: parameters.memory_max.0.max(MEMORY_BYTES_MIN),
            cpu_s_max: parameters.cpu_seconds_max.max(1),
        },
        threads: if pace.is_some() { 1 } else { threads },
        file_bytes_max,
        maps_files: true,
        page_bytes: procfs::page_size() as usize,
    };
    let order = ScanSettings {
        request,
        rules: &parameters.rules,
        killer,
        cancel,
    };
    let owners = Owners::read();
    let mut queue = Queue::start(order)?;
    let mut results = Results::new(parameters.max_matches, !parameters.processes.is_empty(), form);
    // The error that aborted the walk, if any.
    let mut failure = None;
    let mut hand_over = |queue: &mut Queue<'_>, subject, results: &mut Results| {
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
            Ok(subject) => stopped = hand_over(&mut queue, subject, &mut results).is_break(),
            Err(code) => results.skip_process(pid, code),
        }
        if stopped {
            break;
        }
    }
    if !stopped {
        let walked = walk(fence, &parameters.roots, &filter.exclude, cancel, |step| {
            let entry = match step {
                Step::File(entry) if filter.admits(entry.relative, entry.absolute, entry.stat) => entry,
                Step::File(_) => return ControlFlow::Continue(()),
                Step::Problem(path, refusal) => {
                    results.skipped.push(FileProblem::new(path, refusal));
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
            let RegularFile { file, stat } = match opened {
                Ok(opened) => opened,
                Err(refusal) => {
                    results.skipped.push(FileProblem::new(entry.absolute, refusal));
                    return ControlFlow::Continue(());
                }
            };
            let item = Item {
                path: entry.absolute.to_vec(),
                owner: owners.name(stat.st_uid),
                timeout_s: FILE_TIMEOUT_S,
                memory: None,
            };
            let subject = Subject {
                item,
                files: vec![file],
                size_bytes: Some(u64::try_from(stat.st_size).unwrap_or(0)),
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
struct Results {
    files: LongList<AnyMatch>,
    files_scanned: u64,
    skipped: Listing<FileProblem>,
    processes: LongList<ProcessMatch>,
    processes_scanned: u64,
    processes_skipped: Listing<ProcessProblem>,
    with_processes: bool,
    form: Form,
    truncated: bool,
}

impl Results {
    fn new(matches_max: usize, with_processes: bool, form: Form) -> Results {
        // Files and processes share the room when both are looked at.
        let shares = 1 + usize::from(with_processes);
        let reserved_bytes = match form {
            Form::ScanYara => 0,
            Form::HostScan { reserved_bytes, .. } => reserved_bytes,
        };
        let bytes_max = (LISTS_BYTES_MAX - reserved_bytes - ERRORS_BYTES_MAX * shares) / shares;
        Results {
            files: LongList::new(matches_max, bytes_max),
            files_scanned: 0,
            skipped: Listing::of_problems(),
            processes: LongList::new(matches_max, bytes_max),
            processes_scanned: 0,
            processes_skipped: Listing::of_problems(),
            with_processes,
            form,
            truncated: false,
        }
    }

    /// Breaks when a list of matches is full.
    fn take(&mut self, subject: Subject, verdict: Verdict) -> ControlFlow<()> {
        let found = match (verdict, &subject.process) {
            (Ok(found), _) => found,
            (Err(code), None) => {
                self.skipped.push(FileProblem::new(&subject.item.path, code));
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
                    self.files.push(AnyMatch::Yara(FileMatch::new(
                        &path,
                        &found.sha256,
                        matched,
                        self.form,
                    )))
                }))
            }
            Some(process) => {
                self.processes_scanned += 1;
                let mut matches = found.matches.into_iter();
                flow(matches.all(|matched| self.processes.push(ProcessMatch::new(&process, &path, matched))))
            }
        }
    }

    fn skip_process(&mut self, pid: i32, code: &'static str) {
        let name = host::process::read(pid)
            .map(|process| process.name)
            .unwrap_or_default();
        self.processes_skipped.push(ProcessProblem { pid, name, code });
    }

    async fn into_output(self, context: &Context) -> Result<Output, ActionError> {
        let is_incomplete = self.truncated || self.skipped.truncated() || self.processes_skipped.truncated();
        let name = match self.form {
            Form::ScanYara => "scan.yara/matches.jsonl",
            Form::HostScan { .. } => "host.scan/matches.jsonl",
        };
        let mut files = self.files.finish(context, name, is_incomplete).await?;
        let name = "scan.yara/processes.jsonl";
        let processes = self
            .processes
            .finish(context, name, files.is_incomplete())
            .await?;
        if processes.is_incomplete() {
            files.set_incomplete();
        }
        Ok(Output {
            matches: files.items,
            whole_list: files.whole,
            scanned: self.files_scanned,
            skipped: self.skipped.into_items(),
            truncated: files.truncated || processes.truncated,
            processes: self.with_processes.then(|| ProcessOutput {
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

impl FileMatch {
    fn new(path: &ExactPath, sha256: &str, matched: Match, form: Form) -> FileMatch {
        FileMatch {
            path: path.clone(),
            rule: matched.rule,
            tags: matched.tags,
            sha256: sha256.to_owned(),
            detail: match form {
                Form::ScanYara => Detail::ScanYara {
                    namespace: matched.namespace,
                    strings: matched.strings,
                },
                Form::HostScan { .. } => Detail::HostScan { by: "yara" },
            },
        }
    }
}

impl ProcessMatch {
    fn new(process: &Process, exe: &ExactPath, matched: Match) -> ProcessMatch {
        ProcessMatch {
            pid: process.pid,
            start_ticks: process.start_ticks,
            name: process.name.clone(),
            exe: exe.path.clone(),
            rule: matched.rule,
            namespace: matched.namespace,
            tags: matched.tags,
            strings: matched.strings,
        }
    }
}
