//! What the tasks of a run answered, and who did not answer.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use catalogue::{
    Action, Output,
    coverage::{self, Coverage, Gap},
    table::Table,
};
use client::{
    Api, Client, ErrorKind, Result,
    view::{Run, RunStatus, Step, Task, TaskStatus},
};
use expr::nearest;
use proto::v1::ListTasksRequest;
use serde::Serialize;
use serde_json::Value;

use crate::{
    Row,
    columns::{AGENT, Columns},
    file_query::{sought_by, warn_of_links},
    groups::{Group, group},
    hosts, invalid,
    job::VIEW_INPUT,
    output,
    packed::PackedRows,
    refusal,
    unchecked_places::UncheckedPlaces,
    view::{Filter, View},
};

/// The most rows of a step that are kept in memory. Further ones are a gap.
pub const RESULT_ROWS_MAX: usize = 1_000_000;
/// Tasks per page.
const PAGE: u32 = 1_000;

/// The result of a run so far.
#[derive(Debug)]
pub struct Results {
    pub run: Run,
    /// The view that was applied, with the one that the run was started with.
    pub view: View,
    pub steps: Vec<StepResult>,
    /// What is missing besides the answers of tasks, in sentences.
    pub gaps: Vec<String>,
}

/// The result of one step.
#[derive(Debug)]
pub struct StepResult {
    pub name: String,
    pub action: String,
    pub has_inverse: bool,
    pub columns: Columns,
    /// The rows of all answers that fit the view, but for those that stay packed.
    pub rows: Vec<Row>,
    /// Rows stay packed if the view has groups, and after [`Results::load_for_pages`].
    packed: PackedRows,
    pub answers: Vec<Answer>,
    warnings: Vec<String>,
    /// What no host has searched. [`Results::gaps`] has these too.
    gaps: Vec<String>,
}

/// What the caller does with the rows.
#[derive(Clone, Copy, PartialEq)]
enum Purpose {
    /// It shows the view: all rows, or all groups.
    View,
    /// It chooses groups and pages of rows later.
    Pages,
}

/// What became of one task.
#[derive(Clone, Debug, Serialize)]
pub struct Answer {
    pub step: String,
    pub item: u32,
    /// Empty: the coordinators had the task.
    pub agent_id: String,
    pub outcome: Outcome,
    /// Why it is not done. Empty if it is.
    pub problem: String,
    pub gaps: Vec<Gap>,
    /// The output, without the list that became rows.
    pub output: Value,
    /// Whether the task does more than read.
    #[serde(skip)]
    pub is_change: bool,
    /// Whether the task failed with the code `timeout`.
    #[serde(skip)]
    pub has_timed_out: bool,
}

/// The state of a task, as far as it matters for the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Nobody knows whether it was done.
    Unknown,
    Failed,
    /// It ended without an answer.
    Silent,
    /// It may still answer.
    Pending,
    /// It answered, with gaps.
    Partial,
    Done,
    /// The playbook left it out.
    Skipped,
}

/// How far a result can be trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Complete,
    /// An answer has gaps, is missing, or has not come yet.
    Incomplete,
    /// A task failed, or a change was not made.
    Failed,
}

impl Results {
    /// Reads the tasks of a run, or of one step, with their long lists. `view` narrows the run's own view.
    ///
    /// # Errors
    /// An unknown step or column, a wrong condition, or a call that failed.
    pub async fn load(client: &mut Client, run: Run, only: Option<&str>, view: &View) -> Result<Results> {
        Box::pin(Results::load_for(Purpose::View, client, run, only, view)).await
    }

    /// As [`Results::load`], for [`StepResult::page`] and for groups by any columns.
    ///
    /// # Errors
    /// Those of [`Results::load`].
    pub async fn load_for_pages(
        client: &mut Client,
        run: Run,
        only: Option<&str>,
        view: &View,
    ) -> Result<Results> {
        Box::pin(Results::load_for(Purpose::Pages, client, run, only, view)).await
    }

    async fn load_for(
        purpose: Purpose,
        client: &mut Client,
        run: Run,
        only: Option<&str>,
        view: &View,
    ) -> Result<Results> {
        let inputs = run.inputs.value();
        let steps = chosen_steps(&run, only)?;
        if steps.len() > 1 && *view != View::default() {
            let names: Vec<&str> = steps.iter().map(|step| step.name.as_str()).collect();
            let what = "conditions, groups and columns apply to one step, and the run has several";
            return Err(invalid(what, format!("name one of them: {}", names.join(", "))));
        }
        let view = match &run.steps[..] {
            [step] if step.action == catalogue::HOST_QUERY.name => narrowed(&inputs[VIEW_INPUT], view),
            _ => view.clone(),
        };
        let is_waiting = steps.iter().any(|step| step.tasks.waiting > 0);
        let online = if is_waiting {
            online(client).await?
        } else {
            BTreeSet::new()
        };
        let mut gaps: Vec<String> = run
            .left_out
            .iter()
            .map(|hosts| format!("left out: {hosts}"))
            .collect();
        let mut results = Vec::new();
        for step in steps {
            let tasks = tasks(client, &run.id, &step.name).await?;
            if tasks.len() < step.tasks.total as usize {
                gaps.push(format!(
                    "the cluster no longer keeps the tasks of step {}",
                    step.name
                ));
            }
            results.push(StepResult::load(client, step, &tasks, &inputs, &view, &online, purpose).await?);
        }
        note_unlisted_findings(&mut results);
        // A playbook can see what no single task can, such as a folder that no host has.
        if only.is_none()
            && run.status == RunStatus::Succeeded
            && run.outputs.value()["verdict"] == "incomplete"
        {
            gaps.push("the playbook's verdict is `incomplete`; `cordon run show` has its outputs".to_owned());
        }
        let has_first_step = only.is_none_or(|name| run.steps.first().is_some_and(|step| step.name == name));
        if run.status != RunStatus::Succeeded && has_first_step && gaps.is_empty() {
            add_unasked(&run, &mut results);
        }
        gaps.extend(results.iter().flat_map(|step| step.gaps.clone()));
        Ok(Results {
            run,
            view,
            steps: results,
            gaps,
        })
    }

    /// The answers of all steps.
    pub fn answers(&self) -> impl Iterator<Item = &Answer> {
        self.steps.iter().flat_map(|step| &step.answers)
    }

    /// What may be missing, although it is no gap.
    pub fn warnings(&self) -> Vec<String> {
        self.steps.iter().flat_map(|step| step.warnings.clone()).collect()
    }

    /// The worst that can be said of the answers and of the run.
    pub fn verdict(&self) -> Verdict {
        let of_answers = self.answers().map(|answer| match answer.outcome {
            Outcome::Unknown | Outcome::Failed => Verdict::Failed,
            Outcome::Silent if answer.is_change => Verdict::Failed,
            Outcome::Silent | Outcome::Pending | Outcome::Partial => Verdict::Incomplete,
            Outcome::Done | Outcome::Skipped => Verdict::Complete,
        });
        match (of_answers.max().unwrap_or(Verdict::Complete), &self.run.status) {
            (Verdict::Complete, RunStatus::Succeeded) if self.gaps.is_empty() => Verdict::Complete,
            (Verdict::Complete, RunStatus::Failed | RunStatus::Cancelled) => Verdict::Failed,
            (Verdict::Complete, _) => Verdict::Incomplete,
            (worse, _) => worse,
        }
    }
}

impl StepResult {
    /// The rows of one host of a query that is still running, and the columns of its view. None: no host has rows yet.
    ///
    /// # Errors
    /// A call failed.
    pub async fn first_rows(client: &mut Client, run: &Run) -> Result<Option<(Vec<String>, Vec<Row>)>> {
        let Some(step) = run.steps.first().filter(|step| step.tasks.succeeded > 0) else {
            return Ok(None);
        };
        let request = ListTasksRequest {
            run_id: run.id.clone(),
            step: step.name.clone(),
            after: 0,
            limit: PAGE,
        };
        let page = client.call(Api::list_tasks, &request).await?;
        let has_rows = |task: &Task| matches!(Output::read(&step.action, &task.output.value()), Ok(Output::HostQuery(table)) if !table.rows.is_empty() || table.whole_list.is_some());
        let tasks = Vec::from_iter(page.tasks.iter().map(Task::new).find(has_rows));
        if tasks.is_empty() {
            return Ok(None);
        }
        let inputs = run.inputs.value();
        let mut view = narrowed(&inputs[VIEW_INPUT], &View::default());
        view.columns.append(&mut view.group_by);
        let first = StepResult::load(
            client,
            step,
            &tasks,
            &inputs,
            &view,
            &BTreeSet::new(),
            Purpose::View,
        )
        .await?;
        if view.columns.is_empty() {
            view.columns = first.columns.shown(&first.rows, false);
        }
        Ok(Some((view.columns, first.rows)))
    }

    /// How many rows fit the view.
    pub fn row_count(&self) -> usize {
        self.rows.len() + self.packed.count()
    }

    /// The groups by these columns, the rarest first. After [`Results::load`], the view must name the columns.
    pub fn groups(&self, by: &[String]) -> Vec<Group> {
        group(&self.rows, &self.packed, by)
    }

    /// Stands for all rows where only their columns matter: one row with every column that some row has.
    pub fn outline(&self) -> Option<Row> {
        let names = BTreeSet::from_iter(
            self.rows
                .iter()
                .chain([self.packed.columns()])
                .flat_map(Row::keys),
        );
        (self.row_count() > 0).then(|| {
            names
                .into_iter()
                .map(|name| (name.clone(), Value::Null))
                .collect()
        })
    }

    /// A range of all rows, or of those of one group. It needs [`Results::load_for_pages`].
    pub fn page(&self, only: Option<&Group>, range: Range<usize>) -> Vec<Row> {
        let is_wanted = |row: &Row| only.is_none_or(|group| group.has(row));
        let mut places = 0..;
        let mut is_shown = || places.next().is_some_and(|place| range.contains(&place));
        let mut rows = Vec::from_iter(
            self.rows
                .iter()
                .filter(|row| is_wanted(row) && is_shown())
                .cloned(),
        );
        let columns = Vec::from_iter(only.into_iter().flat_map(|group| group.values.keys().cloned()));
        self.packed.scan(&columns, is_wanted, |_, row, is_wanted| {
            if *is_wanted && is_shown() {
                rows.push(row.parse().expect("the loader has checked each row"));
            }
        });
        rows
    }

    /// The further lists of the outputs, each with the rows of all answers.
    pub fn details(&self) -> BTreeMap<String, Vec<Row>> {
        let mut details: BTreeMap<String, Vec<Row>> = BTreeMap::new();
        for answer in &self.answers {
            for (name, entries) in output::tables(&answer.output) {
                let rows = entries
                    .iter()
                    .map(|entry| output::row(&answer.agent_id, entry.clone()));
                details.entry(name).or_default().extend(rows);
            }
        }
        details
    }

    async fn load(
        client: &mut Client,
        step: &Step,
        tasks: &[Task],
        inputs: &Value,
        view: &View,
        online: &BTreeSet<String>,
        purpose: Purpose,
    ) -> Result<StepResult> {
        let action = catalogue::custom::or_built_in(step.custom_action, &step.action);
        let mut answers: Vec<Answer> = tasks.iter().map(|task| Answer::new(task, online)).collect();
        if tasks.is_empty() && !step.output.value().is_null() {
            answers.push(Answer {
                output: step.output.value(),
                ..Answer::without_task(&step.name, "", Outcome::Done, "")
            });
        }
        let (columns, filter) = columns_and_filter(action, &answers, inputs, view)?;
        let is_listed = purpose == Purpose::View && view.group_by.is_empty();
        let needs_numbers = |name: &str| {
            name == AGENT
                || columns
                    .schema(name)
                    .is_none_or(|schema| schema["type"] != "string")
        };
        let with_numbers = is_listed || purpose == Purpose::Pages || filter.columns().any(needs_numbers);
        let by = match purpose == Purpose::Pages && view.group_by.is_empty() {
            true => columns.comparable(&[]),
            false => view.group_by.clone(),
        };
        let packed = PackedRows::load(client, &mut answers, &filter, &by, with_numbers).await?;
        let mut rows = Vec::new();
        for (at, answer) in answers.iter_mut().enumerate() {
            match (packed.list_of_answer(at), action) {
                (Some(list), _) if is_listed => answer.note_lost_rows(match packed.unpack(list, &mut rows) {
                    Ok(is_whole) => (!is_whole).then(too_many_rows),
                    Err(error) => Some(error.to_string()),
                }),
                (None, Some(action)) => answer
                    .gaps
                    .extend(output::load_lists(client, action, &mut answer.output).await),
                _ => {}
            }
            answer.move_rows(action.and_then(output::row_list), &filter, &mut rows);
            if answer.outcome == Outcome::Done && !answer.gaps.is_empty() {
                answer.outcome = Outcome::Partial;
            }
        }
        let (gaps, warning) = filter
            .unchecked_places
            .map(|places| (places.gaps(), Some(places.warning())))
            .unwrap_or_default();
        let warnings = warning
            .into_iter()
            .chain(warn_of_links(&answers))
            .chain(crate::containers::warn_of_probes(&answers))
            .collect();
        let mut result = StepResult {
            name: step.name.clone(),
            action: step.action.clone(),
            has_inverse: action.is_some_and(|action| action.inverse.is_some()),
            columns,
            rows,
            packed: if is_listed { PackedRows::default() } else { packed },
            answers,
            warnings,
            gaps,
        };
        result.columns.extend_from(&result.rows);
        result
            .columns
            .extend_from(std::slice::from_ref(result.packed.columns()));
        Ok(result)
    }
}

impl Answer {
    fn new(task: &Task, online: &BTreeSet<String>) -> Answer {
        let is_change = !["", "observe", "collect"].contains(&task.impact.as_str());
        let (code, error) = match &task.error {
            Some(error) => (error.code.as_str(), format!("{} ({})", error.message, error.code)),
            None => ("", format!("the task ended as {}", task.status)),
        };
        let output = task.output.value();
        let is_offline = !task.agent_id.is_empty() && !online.contains(&task.agent_id);
        let (outcome, problem) = match &task.status {
            TaskStatus::Succeeded => (Outcome::Done, ""),
            TaskStatus::Skipped => (Outcome::Skipped, ""),
            TaskStatus::Waiting if is_offline => (
                Outcome::Pending,
                "offline; it is asked if it comes online in time",
            ),
            TaskStatus::Gated => (Outcome::Pending, "it waits for approval"),
            TaskStatus::Waiting | TaskStatus::Assigned | TaskStatus::Running => {
                (Outcome::Pending, "it has not answered yet")
            }
            TaskStatus::Expired => (Outcome::Silent, "it was offline or busy until the time was over"),
            TaskStatus::Cancelled => (Outcome::Silent, "its task was cancelled"),
            TaskStatus::Failed if !is_change && code == "heartbeat" => {
                (Outcome::Silent, "it went offline while it worked")
            }
            TaskStatus::Failed if !is_change && code == "incomplete" && !output.is_null() => {
                (Outcome::Partial, error.as_str())
            }
            TaskStatus::Failed => (Outcome::Failed, error.as_str()),
            _ => (Outcome::Unknown, error.as_str()),
        };
        // The problem says better why there is no answer.
        let gaps = task.coverage.iter().flat_map(Coverage::gaps);
        let gaps = gaps.filter(|gap| problem.is_empty() || gap.code != coverage::NO_ANSWER);
        Answer {
            gaps: gaps.cloned().collect(),
            item: task.item,
            output,
            is_change,
            has_timed_out: !problem.is_empty() && code == "timeout",
            ..Answer::without_task(&task.step, &task.agent_id, outcome, problem)
        }
    }

    pub(crate) fn without_task(step: &str, agent_id: &str, outcome: Outcome, problem: &str) -> Answer {
        Answer {
            step: step.to_owned(),
            item: 0,
            agent_id: agent_id.to_owned(),
            outcome,
            problem: problem.to_owned(),
            gaps: Vec::new(),
            output: Value::Null,
            is_change: false,
            has_timed_out: false,
        }
    }

    /// Adds the rows that fit the filter to `rows`. A row that is lost on the way is a gap.
    fn move_rows(&mut self, list: Option<&str>, filter: &Filter, rows: &mut Vec<Row>) {
        let taken = list.and_then(|list| self.output.as_object_mut()?.shift_remove(list));
        let own: Vec<Row> = match taken {
            Some(Value::Array(entries)) => {
                let entries = entries.into_iter();
                entries.map(|entry| output::row(&self.agent_id, entry)).collect()
            }
            _ => Vec::from_iter(output::summary(&self.agent_id, &self.output)),
        };
        let mut lost = None;
        for row in own {
            match filter.holds(&row) {
                Ok(false) => {}
                Ok(true) if rows.len() < RESULT_ROWS_MAX => rows.push(row),
                Ok(true) => lost = Some(too_many_rows()),
                Err(why) => lost = Some(condition_failed(&why)),
            }
        }
        self.note_lost_rows(lost);
    }

    /// Adds a gap, if there is a reason why rows are missing.
    pub(crate) fn note_lost_rows(&mut self, why: Option<String>) {
        self.gaps
            .extend(why.map(|why| Gap::of_all(coverage::TRUNCATED, why)));
    }
}

pub(crate) fn too_many_rows() -> String {
    format!("a result has at most {RESULT_ROWS_MAX} rows; add a condition")
}

pub(crate) fn condition_failed(why: &str) -> String {
    format!("the condition failed for some rows: {why}")
}

/// A brief check leaves its lesser findings to the judgement. Without one, they are missing from the result.
fn note_unlisted_findings(steps: &mut [StepResult]) {
    let judges = steps
        .iter()
        .filter(|step| step.action == catalogue::findings::JUDGE);
    if judges
        .flat_map(|step| &step.answers)
        .any(|answer| answer.outcome >= Outcome::Partial && !answer.output.is_null())
    {
        return;
    }
    let checks = steps
        .iter_mut()
        .filter(|step| step.action == catalogue::findings::CHECK);
    for answer in checks.flat_map(|step| &mut step.answers) {
        if answer.output["unlisted"].is_u64() {
            answer.note_lost_rows(Some(
                "findings below high severity are not listed; see `cordon check --run`".to_owned(),
            ));
            answer.outcome = answer.outcome.min(Outcome::Partial);
        }
    }
}

/// The named step, or those that do something or have an output.
fn chosen_steps<'a>(run: &'a Run, only: Option<&str>) -> Result<Vec<&'a Step>> {
    let Some(name) = only else {
        let has_result =
            |step: &&Step| step.kind == "do" || step.tasks.total > 0 || !step.output.value().is_null();
        let steps = run
            .steps
            .iter()
            .filter(|step| !crate::compat::is_extra(run, step));
        return Ok(steps.filter(has_result).collect());
    };
    let step = run.steps.iter().find(|step| step.name == name);
    step.map(|step| vec![step]).ok_or_else(|| {
        let hint = nearest::hint(name, run.steps.iter().map(|step| step.name.as_str()));
        refusal(ErrorKind::NotFound, format!("the run has no step `{name}`"), hint)
    })
}

/// The saved conditions always apply, because hosts left out rows by them.
fn narrowed(saved: &Value, asked: &View) -> View {
    let mut view: View = serde_json::from_value(saved.clone()).unwrap_or_default();
    view.conditions.extend(asked.conditions.iter().cloned());
    if !asked.group_by.is_empty() || !asked.columns.is_empty() {
        view.group_by.clone_from(&asked.group_by);
        view.columns.clone_from(&asked.columns);
    }
    view
}

fn columns_and_filter(
    action: Option<&Action>,
    answers: &[Answer],
    inputs: &Value,
    view: &View,
) -> Result<(Columns, Filter)> {
    let included = inputs["include"].as_array().map_or(&[][..], Vec::as_slice);
    let table = action.and_then(|action| queried_table(action, answers, inputs));
    let columns = match (table, action) {
        (Some(table), _) if inputs[crate::containers::INPUT].is_array() => {
            Columns::of_table(table, included).with_container(table)
        }
        (Some(table), _) => Columns::of_table(table, included),
        (None, Some(action)) => Columns::of_action(action),
        (None, None) => {
            let rows = answers
                .iter()
                .filter_map(|answer| output::summary("", &answer.output));
            Columns::of_rows(&Vec::from_iter(rows))
        }
    };
    let mut filter = Filter::new(view, &columns)?;
    if table.is_some() && inputs["table"] == "files" {
        filter.unchecked_places =
            sought_by(&filter).and_then(|sought| UncheckedPlaces::new(sought, inputs, answers));
    }
    if let Some(table) = table {
        // A run stays readable, whatever condition an earlier version has saved with it.
        let saved = narrowed(&inputs[VIEW_INPUT], &View::default());
        let mut asked = view.clone();
        asked
            .conditions
            .retain(|condition| !saved.conditions.contains(condition));
        Filter::new(&asked, &columns)?.check_values(table)?;
    }
    // Only the inputs of a job tell what the hosts were asked for.
    if let Some(table) = table.filter(|table| inputs["table"] == table.name) {
        for column in filter.columns() {
            if table
                .includes_for(column)
                .into_iter()
                .any(|needed| !included.iter().any(|one| one == needed))
            {
                let what = format!("the hosts were not asked for the column `{column}`");
                return Err(invalid(what, "name it in a new query"));
            }
        }
    }
    Ok((columns, filter))
}

/// The table of a step of `host.query`, if all its tasks read the same one.
fn queried_table(action: &Action, answers: &[Answer], inputs: &Value) -> Option<&'static Table> {
    if action.name != catalogue::HOST_QUERY.name {
        return None;
    }
    let table_of = |answer: &Answer| match Output::read(action.name, &answer.output) {
        Ok(Output::HostQuery(rows)) => Some(rows.table),
        _ => None,
    };
    let named: BTreeSet<String> = answers.iter().filter_map(table_of).collect();
    let name = match named.len() {
        0 => inputs["table"].as_str(),
        1 => named.first().map(String::as_str),
        _ => None,
    };
    catalogue::table::find(name?)
}

/// Names the targets that no step has a task for, as in a run that was cancelled or has only just begun.
fn add_unasked(run: &Run, steps: &mut [StepResult]) {
    let answers = steps.iter().flat_map(|step| &step.answers);
    let asked: BTreeSet<String> = answers.map(|answer| answer.agent_id.clone()).collect();
    let targets: BTreeSet<&String> = run.targets.iter().flat_map(|set| &set.agent_ids).collect();
    let (outcome, problem) = match run.ended_at_ms {
        0 => (Outcome::Pending, "it has not been asked yet"),
        _ => (Outcome::Silent, "the run ended before it was asked"),
    };
    let Some(first) = steps.first_mut() else { return };
    let is_change =
        catalogue::find(&first.action).is_some_and(|action| action.impact > catalogue::Impact::Collect);
    for id in targets.into_iter().filter(|id| !asked.contains(*id)) {
        first.answers.push(Answer {
            is_change,
            ..Answer::without_task(&first.name, id, outcome, problem)
        });
    }
}

/// Whether nothing more will happen in a run until an offline host comes online.
///
/// # Errors
/// A call failed.
pub async fn waits_only_for_offline_hosts(client: &mut Client, run: &Run) -> Result<bool> {
    let is_busy = |step: &Step| step.tasks.running + step.tasks.gated > 0;
    let waiting: Vec<&Step> = run.steps.iter().filter(|step| step.tasks.waiting > 0).collect();
    if run.status != RunStatus::Running || waiting.is_empty() || run.steps.iter().any(is_busy) {
        return Ok(false);
    }
    let online = online(client).await?;
    let can_go_on = |task: &Task| match &task.status {
        TaskStatus::Waiting => task.agent_id.is_empty() || online.contains(&task.agent_id),
        status => status.is_open(),
    };
    for step in waiting {
        if tasks(client, &run.id, &step.name).await?.iter().any(can_go_on) {
            return Ok(false);
        }
    }
    Ok(true)
}

async fn online(client: &mut Client) -> Result<BTreeSet<String>> {
    let agents = hosts::agents(client, true, false).await?;
    Ok(agents.into_iter().map(|agent| agent.id).collect())
}

/// All tasks of a step.
///
/// # Errors
/// There is no such run or step, or a call failed.
pub async fn tasks(client: &mut Client, run_id: &str, step: &str) -> Result<Vec<Task>> {
    let mut tasks = Vec::new();
    let mut after = 0;
    loop {
        let request = ListTasksRequest {
            run_id: run_id.to_owned(),
            step: step.to_owned(),
            after,
            limit: PAGE,
        };
        let page = client.call(Api::list_tasks, &request).await?;
        tasks.extend(page.tasks.iter().map(Task::new));
        if page.next_after <= after {
            return Ok(tasks);
        }
        after = page.next_after;
    }
}
