//! The recorder and auditd, each with its files in the current folder.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::ops::ControlFlow;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use recorder::Report;
use recording::{ActionKind, Filter, Gap, GapCause, Reader};
use serde_json::{Value, json};

use super::ROLE;
use super::work::shell;

const AUDIT_LOG: &str = "/var/log/audit/audit.log";

pub trait Watcher {
    /// Waits until all events are in their final form on disk, and returns their size in bytes.
    fn settle(&mut self) -> anyhow::Result<u64>;
    fn count(&self, kind: ActionKind) -> anyhow::Result<u32>;
}

pub struct Recorder {
    child: Child,
    reports: Lines<BufReader<ChildStdout>>,
}

impl Recorder {
    pub fn start() -> anyhow::Result<Recorder> {
        let mut child = Command::new(std::env::current_exe()?)
            .args([ROLE, "recorder", &std::process::id().to_string()])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let reports = BufReader::new(child.stdout.take().context("the output is piped")?).lines();
        let mut recorder = Recorder { child, reports };
        match recorder.report()? {
            Report::Started { missing, .. } if missing.is_empty() => Ok(recorder),
            report => bail!("the recorder does not work here: {report:?}"),
        }
    }

    pub fn stop(mut self) -> anyhow::Result<()> {
        ensure!(self.child.wait()?.success(), "the recorder failed");
        Ok(())
    }

    /// Its private memory and its maps and programs in the kernel. The executable's pages are shared with the agent.
    pub fn memory(&self) -> anyhow::Result<Value> {
        let status = procfs::process::Process::new(self.child.id().cast_signed())?.status()?;
        // Before Linux 6.4, only the number of entries shows the size of a ring.
        let size_of = |text: &String| number_in(text, "memlock:").max(number_in(text, "max_entries:"));
        let kernel_bytes = self.descriptors()?.iter().map(size_of).sum::<u64>() as f64;
        let mib = |kib: Option<u64>| {
            kib.map(|kib| kib as f64 / 1024.0)
                .context("the recorder has ended")
        };
        let (private, kernel) = (mib(status.rssanon)?, kernel_bytes / 1024.0 / 1024.0);
        Ok(json!({
            "mib": private + kernel, "private_mib": private, "kernel_mib": kernel,
            "resident_mib": mib(status.vmrss)?, "peak_resident_mib": mib(status.vmhwm)?,
        }))
    }

    /// How often the kernel has skipped a probe because a preempted task was in it. The record has a gap there.
    pub fn skipped_probes(&self) -> anyhow::Result<u64> {
        let descriptors = self.descriptors()?;
        let skips = descriptors
            .iter()
            .map(|text| number_in(text, "recursion_misses:"));
        Ok(skips.sum())
    }

    /// What the kernel says about each of its open files, maps and programs.
    fn descriptors(&self) -> anyhow::Result<Vec<String>> {
        let entries = fs::read_dir(format!("/proc/{}/fdinfo", self.child.id()))?;
        // A file of the record may have been closed meanwhile.
        entries
            .map(|entry| Ok(fs::read_to_string(entry?.path()).unwrap_or_default()))
            .collect()
    }

    fn report(&mut self) -> anyhow::Result<Report> {
        Ok(serde_json::from_str(
            &self.reports.next().context("the recorder has ended")??,
        )?)
    }
}

impl Watcher for Recorder {
    fn settle(&mut self) -> anyhow::Result<u64> {
        writeln!(self.child.stdin.as_ref().context("the input is piped")?)?;
        while self.report()? != Report::Flushed {}
        Ok(reader()?.pieces().iter().map(|piece| piece.size_bytes).sum())
    }

    fn count(&self, kind: ActionKind) -> anyhow::Result<u32> {
        let (filter, mut count) = (
            Filter {
                kinds: vec![kind],
                ..Filter::default()
            },
            0,
        );
        let gaps = reader()?.read(&filter, 0, &mut |event| {
            count += 1 + event.repeats;
            ControlFlow::Continue(())
        });
        let losses = gaps.iter().filter(|gap| gap.cause == GapCause::LostEvents);
        let is_expected = |gap: &Gap| matches!(gap.cause, GapCause::NotRunning | GapCause::LostEvents);
        ensure!(
            gaps.iter().all(is_expected) && losses.count() as u64 <= self.skipped_probes()?,
            "the record has gaps that no skipped probe explains: {gaps:?}"
        );
        Ok(count)
    }
}

/// The number after `name` in a file of /proc, or 0 if the file has no such line.
fn number_in(text: &str, name: &str) -> u64 {
    text.lines()
        .find_map(|line| line.strip_prefix(name)?.trim().parse().ok())
        .unwrap_or(0)
}

fn reader() -> anyhow::Result<Reader> {
    Ok(Reader::open(File::open(recording::FOLDER)?.into())?)
}

/// Only for the emulated machine, with which it ends.
pub struct Auditd(());

impl Auditd {
    /// With Debian's settings, apart from rotation, and the installer's rules.
    pub fn start() -> anyhow::Result<Auditd> {
        fs::write("audit.rules", include_str!("../../../../packaging/audit.rules"))?;
        shell(
            "mkdir -p /var/run /var/log/audit; sed -i 's/= ROTATE/= IGNORE/' /etc/audit/auditd.conf; auditd",
        )?;
        shell("auditctl -R /etc/audit/rules.d/audit.rules; auditctl -R audit.rules")?;
        Ok(Auditd(()))
    }
}

impl Watcher for Auditd {
    fn settle(&mut self) -> anyhow::Result<u64> {
        loop {
            let size_bytes = fs::metadata(AUDIT_LOG)?.len();
            std::thread::sleep(Duration::from_millis(200));
            if fs::metadata(AUDIT_LOG)?.len() == size_bytes {
                return Ok(size_bytes);
            }
        }
    }

    fn count(&self, kind: ActionKind) -> anyhow::Result<u32> {
        let record = match kind {
            ActionKind::Execute => "type=EXECVE",
            ActionKind::Connect => "type=SOCKADDR",
            _ => bail!("the audit rules do not cover {kind:?}"),
        };
        Ok(fs::read_to_string(AUDIT_LOG)?
            .matches(record)
            .count()
            .try_into()?)
    }
}
