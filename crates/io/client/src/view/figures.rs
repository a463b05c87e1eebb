//! The figures of playbooks, and backtests.

use proto::v1;

use super::{Json, present};

crate::view! {
    pub struct FiguresReport(reply: &v1::GetPlaybookFiguresReply) {
        until_ms: u64, playbooks: Vec<PlaybookFigures>, left_out: Vec<String>,
    }

    pub struct PlaybookFigures(row: &v1::PlaybookFigures) {
        playbook: String,
        total: RunFigures = RunFigures::new(&row.total.unwrap_or_default()),
        slowest_steps: Vec<StepTimes>, failures: Vec<StepFailures>, verdicts: Vec<VerdictCount>,
        days: Vec<DayFigures>, versions: Vec<VersionFigures>, advice: Vec<Advice>, to_judge: Vec<RunToJudge>,
    }

    pub struct RunToJudge(row: &v1::RunToJudge) { run_id: String, at_ms: u64, subject: String, verdict: String }

    pub struct Advice(row: &v1::Advice) { kind: String, step: String, count: u64, of: u64, text: String }

    pub struct DayFigures(row: &v1::DayFigures) {
        day_ms: u64,
        figures: RunFigures = RunFigures::new(&row.figures.unwrap_or_default()),
    }

    pub struct VersionFigures(row: &v1::VersionFigures) {
        version: u32,
        figures: RunFigures = RunFigures::new(&row.figures.unwrap_or_default()),
    }

    pub struct RunFigures(row: &v1::RunFigures) {
        runs: u64, active: u64, succeeded: u64, failed: u64, cancelled: u64, duration: Option<Durations>,
        time_to_contain: Option<Durations>, agreed: u64, disagreed: u64, host_cost: Option<HostCost>,
        retried: u64, unattended: u64, saved_minutes: u64,
        /// The share of `agreed` among the verdicts that could be compared.
        agreement: Option<f64> = present(&(row.agreed + row.disagreed)).map(|all| row.agreed as f64 / all as f64),
    }

    pub struct HostCost(cost: &v1::HostCost) { tasks: u64, time_ms: u64, changes: u64 }

    pub struct Durations(times: &v1::Durations) { count: u64, median_ms: u64, p95_ms: u64, max_ms: u64 }

    pub struct StepTimes(row: &v1::StepTimes) {
        step: String,
        duration: Durations = Durations::new(&row.duration.unwrap_or_default()),
        total_ms: u64, people_ms: u64, queue_ms: u64,
    }

    pub struct StepFailures(row: &v1::StepFailures) {
        step: String, runs: u64, last_reason: String, last_run_id: String,
    }

    pub struct VerdictCount(row: &v1::VerdictCount) {
        verdict: String, closed_as: String, runs: u64, agrees: Option<bool>,
    }

    pub struct Backtest(reply: &v1::BacktestPlaybookReply) {
        playbook: String, since_ms: u64, until_ms: u64, events: u64,
        complete: bool = reply.left_out.is_empty() && reply.replays.iter().all(|replay| replay.unknown == 0),
        left_out: Vec<String>,
        file: BacktestedVersion = BacktestedVersion::new(&reply.file.clone().unwrap_or_default()),
        published: Option<BacktestedVersion>, runs_added: u64, runs_removed: u64, runs: Vec<BacktestedRun>,
        runs_unlisted: u64, replays: Vec<ReplayedRuns>,
        #[serde(skip)] has_tested_events: bool = reply.file.is_some(),
    }

    pub struct ReplayedRuns(row: &v1::Replay) {
        value: Json = Json::new(&row.value_json),
        same: u64, different: u64, failing: u64, unknown: u64,
        before: JudgedCases = JudgedCases::new(&row.before.unwrap_or_default()),
        after: JudgedCases = JudgedCases::new(&row.after.unwrap_or_default()),
        runs: Vec<ReplayedRun>,
    }

    pub struct JudgedCases(row: &v1::JudgedCases) { right: u64, false_alarms: u64, missed: u64, undecided: u64 }

    pub struct ReplayedRun(row: &v1::ReplayedRun) {
        run_id: String, at_ms: u64, is_unknown: bool, step: String, before: String, after: String,
        unanswered_step: Option<String> = present(&row.unanswered_step),
        judged_as: Option<String> = present(&row.judged_as),
    }

    pub struct BacktestedVersion(row: &v1::BacktestedVersion) {
        version: u32, runs: u64, triggers: Vec<BacktestedTrigger>,
    }

    pub struct BacktestedTrigger(row: &v1::BacktestedTrigger) {
        trigger: String, matched: u64, runs: u64, deduplicated: u64, refused: u64, errors: u64,
        problem: Option<String> = present(&row.problem),
    }

    pub struct BacktestedRun(run: &v1::BacktestedRun) {
        at_ms: u64, started_by: String, trigger: String,
        inputs: Json = Json::new(&run.inputs_json),
        key: Json = Json::new(&run.key_json),
        events: u64,
    }
}

impl RunFigures {
    /// The accuracy with the number of cases that it rests on.
    pub fn accuracy_in_words(&self) -> String {
        match self.agreed + self.disagreed {
            0 => "-".to_owned(),
            cases => format!("{} of {cases}", self.agreed),
        }
    }
}
