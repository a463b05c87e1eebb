//! Follows a run and survives the loss of any node. A terminal shows live progress; other output gets a line per
//! change.

use std::{collections::HashMap, io::IsTerminal, ops::ControlFlow, time::Duration};

use client::{
    Api, Client,
    view::{Approval, LeftOut, RollbackStatus, Run, RunStatus, Step, StepStatus},
};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use proto::v1::WatchRunRequest;
use serde_json::Value;
use tokio::time::{Instant, sleep, sleep_until};

use super::run::{gap_lines, is_left_undone, rollback_text};
use crate::{
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, moment, plural, print_stderr},
};

/// How long to look for a reachable node before the watch fails. The run is not affected.
const PATIENCE: Duration = Duration::from_secs(120);
/// The most hosts named for one reason to leave them out. `-o json` has more.
const NAMED_MAX: usize = 10;
const PAUSE: Duration = Duration::from_millis(300);
/// The shortest pause between two calls of `on_tick`.
const TICK: Duration = Duration::from_secs(1);
/// A longer output is named, but not shown.
const OUTPUT_BYTES_MAX: usize = 200;

/// Follows a run until it ends. Returns 0 if the run and any rollback succeeded, and 1 otherwise.
///
/// # Errors
/// When there is no such run, or no node answers for two minutes.
pub async fn watch(out: Output, client: &mut Client, run_id: &str) -> Result<u8> {
    Ok(show_to_end(out, client, run_id).await?.0)
}

/// As [`watch`], but a run that succeeded has the exit code of its results.
pub(super) async fn watch_strictly(out: Output, client: &mut Client, run_id: &str) -> Result<u8> {
    let (code, run) = show_to_end(out, client, run_id).await?;
    if code != exit_codes::OK {
        return Ok(code);
    }
    let results = adhoc::results::Results::load(client, run, None, &adhoc::view::View::default()).await?;
    Ok(exit_codes::of_results(results.verdict()))
}

/// As [`watch`], but only the rollback counts: the run itself may have failed.
pub(super) async fn watch_rollback(out: Output, client: &mut Client, run_id: &str) -> Result<u8> {
    let (code, run) = show_to_end(out, client, run_id).await?;
    Ok(match run.rollback {
        RollbackStatus::Succeeded => exit_codes::OK,
        _ => code,
    })
}

async fn show_to_end(out: Output, client: &mut Client, run_id: &str) -> Result<(u8, Run)> {
    let mut view = View::new(out);
    let run = follow(&mut view, client, run_id, async |_, _, _| {
        Ok(ControlFlow::Continue(()))
    })
    .await?;
    Ok((view.finish(&run)?, run))
}

/// Waits until a run has ended or is being cancelled. Progress, pauses and approvals go to standard error.
///
/// `on_tick` is called regularly with the latest state, and may end the wait. It must suspend the bar to print.
pub(super) async fn wait(
    out: Output,
    client: &mut Client,
    run_id: &str,
    on_tick: impl AsyncFnMut(&mut Client, &Run, &ProgressBar) -> Result<ControlFlow<()>>,
) -> Result<Run> {
    let mut view = View {
        is_quiet: true,
        ..View::new(out)
    };
    let run = follow(&mut view, client, run_id, on_tick).await;
    view.bar.finish_and_clear();
    run
}

/// Starts a run whose plan nobody needs to read, and waits for its end.
pub(super) async fn start_and_wait(
    out: Output,
    client: &mut Client,
    source: adhoc::start::Source,
    inputs: serde_json::Value,
) -> Result<Run> {
    let request = adhoc::start::Request {
        source,
        inputs_json: inputs.to_string(),
        ..Default::default()
    };
    let started = request.start(client, String::new(), client::request_id()).await?;
    wait(out, client, &started.run_id, async |_, _, _| {
        Ok(ControlFlow::Continue(()))
    })
    .await
}

async fn follow(
    view: &mut View,
    client: &mut Client,
    run_id: &str,
    mut on_tick: impl AsyncFnMut(&mut Client, &Run, &ProgressBar) -> Result<ControlFlow<()>>,
) -> Result<Run> {
    let (mut latest, mut tick_at) = (None, Instant::now() + TICK);
    let mut after_revision = 0;
    let mut give_up = Instant::now() + PATIENCE;
    loop {
        let request = WatchRunRequest {
            run_id: run_id.to_owned(),
            after_revision,
        };
        let broken: CliError = match client.open(Api::watch_run, request).await {
            Err(error) => error.into(),
            Ok(mut stream) => loop {
                let message = tokio::select! {
                    message = client.receive(&mut stream) => message,
                    () = sleep_until(tick_at) => {
                        let began = Instant::now();
                        if let Some(run) = &latest {
                            match on_tick(client, run, &view.bar).await {
                                Ok(ControlFlow::Continue(())) => {}
                                Ok(ControlFlow::Break(())) => return Ok(Run::clone(run)),
                                Err(error) => break error,
                            }
                        }
                        // Slow calls, as in a large fleet, are made less often.
                        tick_at = Instant::now() + TICK + began.elapsed() * 4;
                        continue;
                    }
                };
                match message {
                    Ok(event) => {
                        give_up = Instant::now() + PATIENCE;
                        let Some(mut run) = event.run.as_ref().map(Run::new) else {
                            continue;
                        };
                        after_revision = run.revision;
                        if run.status.is_end() && !view.is_quiet {
                            adhoc::gaps::add_to_run(client, &mut run).await;
                        }
                        view.show(&run)?;
                        if run.status.is_end() || (view.is_quiet && run.status == RunStatus::Cancelling) {
                            return Ok(run);
                        }
                        latest = Some(run);
                    }
                    Err(error) => break error.into(),
                }
            },
        };
        if broken.exit_code != exit_codes::CONNECTION {
            return Err(broken);
        }
        if Instant::now() >= give_up {
            return Err(broken.with_hint(format!(
                "the run goes on; look again with `cordon run watch {run_id}`"
            )));
        }
        view.moving(client.endpoint());
        client.move_on();
        sleep(PAUSE).await;
    }
}

/// The display state of a watch.
struct View {
    out: Output,
    /// The status that was last shown of each step and each approval.
    shown: HashMap<String, String>,
    is_paused: bool,
    bar: ProgressBar,
    /// Standard output is left to the caller, and steps are not shown.
    is_quiet: bool,
}

impl View {
    fn new(out: Output) -> View {
        let live = out.format == Format::Table && out.terminal && std::io::stderr().is_terminal();
        let bar = ProgressBar::new(0);
        bar.set_draw_target(if live {
            ProgressDrawTarget::stderr()
        } else {
            ProgressDrawTarget::hidden()
        });
        // The template is a constant; were it ever wrong, the default bar serves as well.
        if let Ok(style) =
            ProgressStyle::with_template("{spinner} {elapsed} [{bar:30}] {pos}/{len} tasks {wide_msg}")
        {
            bar.set_style(style);
        }
        bar.enable_steady_tick(Duration::from_millis(120));
        View {
            out,
            shown: HashMap::new(),
            is_paused: false,
            bar,
            is_quiet: false,
        }
    }

    fn show(&mut self, run: &Run) -> Result<()> {
        if self.out.format == Format::Jsonl && !self.is_quiet {
            self.out.one("", run)?;
        }
        let is_paused = run.status == RunStatus::Paused;
        let was_paused = std::mem::replace(&mut self.is_paused, is_paused);
        if is_paused && !was_paused {
            self.line(&format!(
                "run {id} is paused: nothing more is started until `cordon run resume {id}`, \
                 or `cordon stop --lift` if the cluster is stopped",
                id = run.id
            ))?;
        } else if was_paused && !is_paused && !run.status.is_end() {
            self.line(&format!("run {} goes on", run.id))?;
        }
        let (mut total, mut open) = (0, 0);
        let mut running = Vec::new();
        for step in &run.steps {
            let counts = &step.tasks;
            total += counts.total;
            open += counts.waiting + counts.gated + counts.running;
            if step.status == StepStatus::Running {
                running.push(clean(&step.name));
            }
            if self.is_quiet
                || self.shown.get(&step.name) == Some(&step.status.to_string())
                || step.status == StepStatus::Waiting
            {
                continue;
            }
            self.shown.insert(step.name.clone(), step.status.to_string());
            let at = if step.ended_at_ms == 0 {
                step.started_at_ms
            } else {
                step.ended_at_ms
            };
            self.line(&format!(
                "{}  {}  {}{}",
                moment(at),
                step.name,
                step.status,
                counts_text(step)
            ))?;
        }
        for approval in &run.waits {
            let key = format!("approval {}", approval.id);
            let mark = format!("{} {}", approval.missing, approval.roles.join(" "));
            if self.shown.get(&key) != Some(&mark) {
                let is_new = self.shown.insert(key, mark).is_none();
                self.line(&format!(
                    "{}  {}",
                    moment(approval.created_at_ms),
                    super::run::line_within(run, approval)
                ))?;
                if is_new {
                    self.say_what_to_do(approval)?;
                }
            }
        }
        self.bar.set_length(total.into());
        self.bar.set_position((total - open.min(total)).into());
        self.bar.set_message(match is_paused {
            true => "paused".to_owned(),
            false if !run.waits.is_empty() => "waiting for people".to_owned(),
            false => running.join(", "),
        });
        Ok(())
    }

    /// Says how to get a request approved. With JSON it goes to standard error, and only if the policy requires the
    /// approval, which the playbook does not show.
    fn say_what_to_do(&self, approval: &Approval) -> Result<()> {
        let by_policy = approval.needs.iter().any(|need| need.source == "policy");
        if approval.kind == "question" || !(by_policy || self.out.format == Format::Table) {
            return Ok(());
        }
        let Approval { id, requester, .. } = approval;
        let held = by_policy.then(|| {
            format!(
                "  NOT DONE YET: the cluster's policy holds back step {}: {}",
                approval.step, approval.note
            )
        });
        let commands =
            format!("`cordon approval show {id}`, then `cordon approval approve {id} --reason ...`");
        let next = match approval.can_answer.contains(requester) {
            true => format!(
                "  As {requester}, in another terminal or after Ctrl-C (the run goes on), type {commands}"
            ),
            false => format!("  Ask the approvers to run {commands}"),
        };
        for text in held.into_iter().chain([next]) {
            match self.out.format {
                Format::Table => self.line(&text)?,
                Format::Csv | Format::Json | Format::Jsonl => print_stderr(clean(&text)),
            }
        }
        Ok(())
    }

    fn line(&self, text: &str) -> Result<()> {
        if self.is_quiet {
            self.bar.suspend(|| print_stderr(clean(text)));
            return Ok(());
        }
        if self.out.format != Format::Table {
            return Ok(());
        }
        self.bar.suspend(|| self.out.line(&clean(text)))
    }

    /// Reports a change of coordinator on standard error.
    fn moving(&self, from: &str) {
        self.bar.suspend(|| {
            print_stderr(format_args!(
                "{from} is unreachable or stopped; switching to the next coordinator"
            ));
        });
    }

    fn finish(&self, run: &Run) -> Result<u8> {
        self.bar.finish_and_clear();
        match self.out.format {
            Format::Table => {
                output_lines(run)
                    .iter()
                    .chain(&gap_lines(run))
                    .try_for_each(|line| self.line(line))?;
                let reason = if run.reason.is_empty() {
                    String::new()
                } else {
                    format!(": {}", run.reason)
                };
                self.line(&format!(
                    "{}  run {} {}{}{reason}",
                    moment(run.ended_at_ms),
                    run.id,
                    run.status,
                    rollback_text(run)
                ))?;
            }
            Format::Csv | Format::Json => self.out.one("", run)?,
            Format::Jsonl => {}
        }
        // A failed rollback fails the command, even after a successful run.
        Ok(if run.status == RunStatus::Succeeded && !is_left_undone(run) {
            exit_codes::OK
        } else {
            exit_codes::FAILED
        })
    }
}

/// The outputs that are not empty. A run that succeeded may still have the verdict `incomplete`.
fn output_lines(run: &Run) -> Vec<String> {
    let (mut lines, mut warning) = (Vec::new(), None);
    let outputs = run.outputs.value();
    for (name, value) in outputs.as_object().into_iter().flatten() {
        let text = match value {
            Value::String(text) => text.clone(),
            other => other.to_string(),
        };
        if name == "_truncated" {
            warning = Some(format!("  INCOMPLETE: {text} cover only the start of long lists"));
        } else if text.len() > OUTPUT_BYTES_MAX {
            lines.push(format!("  {name}: (long; see `cordon run show`)"));
        } else if !["", "null", "[]", "{}"].contains(&text.as_str()) {
            lines.push(format!("  {name}: {text}"));
        }
    }
    lines.extend(warning);
    if !lines.is_empty() {
        let heading = if run.rollback == RollbackStatus::NotAsked {
            "outputs:"
        } else {
            "outputs before the rollback:"
        };
        lines.insert(0, heading.to_owned());
    }
    lines
}

/// How a fan-out went, and why a step failed.
pub(crate) fn counts_text(step: &Step) -> String {
    let counts = &step.tasks;
    let parts: Vec<String> = [
        (counts.waiting, "waiting"),
        (counts.gated, "waiting for approval"),
        (counts.running, "running"),
        (counts.succeeded, "succeeded"),
        (counts.failed, "failed"),
        (counts.skipped, "skipped"),
        (counts.cancelled, "cancelled"),
        (counts.expired, "expired"),
        (counts.unknown, "unknown"),
    ]
    .into_iter()
    .filter(|(count, _)| *count > 0)
    .map(|(count, word)| format!("{count} {word}"))
    .collect();
    let counts = if parts.is_empty() {
        String::new()
    } else {
        format!("  ({}: {})", plural(counts.total, "task"), parts.join(", "))
    };
    let reason = if step.reason.is_empty() {
        String::new()
    } else {
        format!("  {}", step.reason)
    };
    format!("{counts}{reason}{}", left_out_text(&step.left_out))
}

/// The hosts that a step leaves out, with the reasons.
pub(crate) fn left_out_text(left_out: &[LeftOut]) -> String {
    let texts = left_out.iter().map(|left_out| {
        let named: Vec<&str> = left_out
            .agent_ids
            .iter()
            .take(NAMED_MAX)
            .map(String::as_str)
            .collect();
        let more = if left_out.hosts as usize > named.len() {
            ", ..."
        } else {
            ""
        };
        format!(
            "  {} left out: {} ({}{more})",
            left_out.hosts,
            left_out.reason,
            named.join(", ")
        )
    });
    texts.collect()
}
