//! Runs, and what people do to them.

use std::fmt::Write as _;

use engine::Command;
use engine::command::{Continues, Rollback, StartRun};
use engine::id::RunId;
use engine::planner::undo_plan;
use engine::state::runs::claims::Claims;
use serde_json::json;

use super::{Words, World, agent, uuid};

impl World {
    /// Whether the verb was one of these.
    pub(super) fn runs(&mut self, words: &Words<'_>) -> bool {
        let &Words {
            verb,
            ref plain,
            ref named,
            ..
        } = words;
        match verb {
            // run RUN PLAYBOOK [on=HOST,HOST] [incident=N] [continues=RUN [unknown=1]]
            "run" => {
                let manifest = self.playbooks[plain[1]].clone();
                let hosts = named.get("on").copied().unwrap_or("");
                let mut hosts: Vec<_> = hosts.split(',').filter(|h| !h.is_empty()).map(agent).collect();
                if hosts.is_empty() && !named.contains_key("empty") {
                    hosts = self
                        .state
                        .agents()
                        .filter(|a| a.revoked.is_none())
                        .map(|a| a.id.clone())
                        .collect();
                }
                hosts.sort();
                let targets = self.targets(&manifest, hosts);
                let start = StartRun {
                    publishers: Default::default(),
                    continues: named.get("continues").map(|run| Continues {
                        run: RunId(uuid(run)),
                        repeats_unknown: named.contains_key("unknown"),
                    }),
                    break_glass: None,
                    incident: named.get("incident").map(|id| id.parse().expect("a number")),
                    run: RunId(uuid(plain[0])),
                    manifest_hash: manifest.sha256().parse().expect("a hash"),
                    manifest: Some(manifest.into()),
                    inputs: self.inputs.clone(),
                    targets,
                    config: json!({}),
                    plan_metadata: None,
                    event: self.event.clone(),
                    group: self.group.clone(),
                    claims: Claims::default(),
                    inputs_hash: None,
                    fired: None,
                    left_out: Vec::new(),
                    undecided: Default::default(),
                    label_rule: Default::default(),
                    fleet_sets: None,
                    guards_reach: false,
                };
                self.ask(self.actor.clone(), Command::StartRun(Box::new(start)));
            }
            // plan PLAYBOOK: what a run of it would do. start RUN PLAYBOOK [expected=1]: as planned now, and with
            // `expected` only if that is the plan that was last shown. With `glass=REASON` it breaks the glass.
            "plan" => self.show_plan(plain[0]),
            "start" => self.start_planned(
                plain[0],
                plain[1],
                named.contains_key("expected"),
                named.get("glass").copied(),
            ),
            "cancel" => self.ask(
                self.actor.clone(),
                Command::CancelRun {
                    run: RunId(uuid(plain[0])),
                    reason: "enough".into(),
                    rollback: None,
                },
            ),
            // cancel-rollback RUN [shown=STEP,STEP]: whatever has begun, unless it is said what was shown.
            "cancel-rollback" => {
                let (run, reason) = (RunId(uuid(plain[0])), "enough".to_owned());
                let number = |name| self.state.step_number(&run, name).expect("a step");
                let rollback = Some(match named.get("shown") {
                    Some(names) => Rollback::IfShown(names.split(',').map(number).collect()),
                    None => Rollback::Everything,
                });
                let command = Command::CancelRun {
                    run,
                    reason,
                    rollback,
                };
                self.ask(self.actor.clone(), command);
            }
            // rollback RUN [revision=N]: as it is now, unless a revision is given.
            "rollback" => {
                let run = RunId(uuid(plain[0]));
                let now = self.state.run(&run).map_or(0, |run| run.revision);
                let revision = named
                    .get("revision")
                    .map_or(now, |text| text.parse().expect("a number"));
                let reason = "mistaken".into();
                self.ask(
                    self.actor.clone(),
                    Command::RollbackRun {
                        run,
                        reason,
                        revision,
                    },
                );
            }
            // undo-plan RUN: what a rollback would do.
            "undo-plan" => {
                let run = self.state.run(&RunId(uuid(plain[0]))).expect("a run");
                for view in undo_plan(&self.state, run) {
                    let by = view.action.as_deref().unwrap_or("nothing");
                    let roles = view.roles.iter().map(|role| format!(" if {role} agrees"));
                    let _ = writeln!(self.out, "  {} by {by}{}", view.step, roles.collect::<String>());
                    for task in view.tasks {
                        let agent = task.agent.map_or("-".into(), |agent| agent.to_string());
                        let unknown = if task.unknown { " unknown" } else { "" };
                        let goes_on = if task.goes_on { " goes on" } else { "" };
                        let waits = if task.waits { " waits" } else { "" };
                        let with = task
                            .parameters
                            .unwrap_or_else(|why| format!("{}: {}", why.code, why.message));
                        let _ = writeln!(
                            self.out,
                            "    {} {agent} {with}{unknown}{goes_on}{waits}",
                            task.item
                        );
                    }
                    if view.to_come > 0 {
                        let _ = writeln!(self.out, "    {} to come", view.to_come);
                    }
                }
            }
            // undone RUN: how far that is, and the tasks that do it.
            "undone" => {
                let run = self.state.run(&RunId(uuid(plain[0]))).expect("a run");
                let (word, left) = (run.rollback_status(), run.not_undone().join(" "));
                let _ = writeln!(self.out, "  {} rollback={word} left=[{left}]", run.status_name());
                for number in run.manifest().step_count()..run.steps.len() as u16 {
                    let step = &run.steps[usize::from(number)];
                    let (name, status) = (&run.declared(number).name, step.status.as_str());
                    let _ = writeln!(self.out, "    {name} {status} {}", step.reason);
                    for task in run.tasks(number, 0) {
                        let agent = task.agent.map_or("-", |agent| agent.as_str());
                        let with = task.task.parameters.as_deref().unwrap_or("-");
                        let item = task.item_json().unwrap_or("-");
                        let status = task.status();
                        let _ = writeln!(
                            self.out,
                            "      {} {agent} {status} attempts={} item={item} with {with}",
                            task.item,
                            task.attempts()
                        );
                    }
                }
            }
            "pause" => self.ask(
                self.actor.clone(),
                Command::PauseRun {
                    run: RunId(uuid(plain[0])),
                    reason: "wait".into(),
                },
            ),
            "resume" => self.ask(
                self.actor.clone(),
                Command::ResumeRun {
                    run: RunId(uuid(plain[0])),
                },
            ),
            // retry RUN [STEP] [unknown=1]
            "retry" => {
                let run = RunId(uuid(plain[0]));
                let step = plain
                    .get(1)
                    .map(|name| self.state.step_number(&run, name).expect("a step"));
                let unknown = named.contains_key("unknown");
                self.ask(self.actor.clone(), Command::RetryRun { run, step, unknown });
            }
            // not-in-force RUN: the steps that the preview of a continuing run warns of.
            "not-in-force" => {
                let steps = self.state.steps_no_longer_in_force(RunId(uuid(plain[0])));
                let _ = writeln!(self.out, "  {steps:?}");
            }
            // judge RUN VERDICT: shows the verdict that counts afterwards.
            "judge" => {
                let run = RunId(uuid(plain[0]));
                let command = Command::JudgeRun {
                    run,
                    verdict: serde_json::from_value(json!(plain[1])).expect("a verdict"),
                    reason: "seen".into(),
                };
                self.ask(self.actor.clone(), command);
                let _ = writeln!(self.out, "  {:?}", self.state.verdict_on_run(run));
            }
            // settle RUN/STEP/ITEM succeeded|failed
            "settle" => {
                let command = Command::SettleTask {
                    task: self.key(plain[0]).task,
                    succeeded: plain[1] == "succeeded",
                    reason: "seen".into(),
                };
                self.ask(self.actor.clone(), command);
            }
            _ => return false,
        }
        true
    }
}
