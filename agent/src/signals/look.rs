//! Tests what has happened on the host since the last look.
//!
//! The rows come from `host.query`, so a look has the confined child and the policy of any task.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, Seek as _};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use catalogue::query::Rows;
use catalogue::recorder::{PLACE, State};
use catalogue::table::timeline::{self, Event, EventKind, RECORD, Record};
use catalogue::table::{Row as _, files};
use catalogue::{HOST_QUERY, Json};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use host::ActionError;
use host::threads::blocking;
use rulesets::signals::{FROM_LOGS, FROM_RECORD, Rules, Sighting, WITHOUT_RECORD};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::Found;
use super::gaps::Gaps;
use super::memory::{Memory, REMEMBERED_MS};
use crate::attempt::AttemptKey;
use crate::context::{Context, Environment, EvidenceSink, Receipt};
use crate::runner::Executor;

const QUERY_WITHIN: Duration = Duration::from_secs(300);
/// The distinct matches of one rule that a look keeps. The first look learns from a month of logins.
const MATCHES_OF_RULE_MAX: usize = 2_000;
const FOLDERS_WITHOUT_RECORD: [&str; 2] = ["/etc", "/var/spool/cron"];

/// The result of a look.
#[derive(Default)]
pub(super) struct Looked {
    /// Those that the host has not raised before.
    pub signals: Vec<Found>,
    /// What could not be read, and why.
    pub problem: Option<String>,
}

/// What a search has found.
#[derive(Default)]
struct Matches {
    /// By rule and key. Each says whether it is news, or only teaches what is usual.
    by_rule: BTreeMap<String, BTreeMap<u64, (Found, bool)>>,
    gaps: Gaps,
}

/// Tests rows with the rules of one look.
#[derive(Clone)]
struct Tester {
    rules: Arc<Rules>,
    now_ms: i64,
    news_since_ms: Option<i64>,
    watched_ms: i64,
    /// Set while rows stand in for the record. What the record has itself must not raise a second signal.
    only_within: Option<Gaps>,
}

/// Takes the rows that do not fit an answer, in place of the cluster.
#[derive(Default)]
struct LongAnswer(Mutex<Option<File>>);

pub(super) async fn look(
    executor: &Arc<dyn Executor>,
    environment: &Arc<Environment>,
    rules: Arc<Rules>,
    memory: &mut Memory,
) -> Looked {
    let now_ms = program::now_ms().cast_signed();
    let (news_since_ms, watched_ms) = (memory.news_since_ms(now_ms), memory.watched_ms(now_ms));
    let recording = (environment.record.status()).filter(|status| status.state == State::Recording);
    let (is_recording, record_since_ms) = (recording.is_some(), recording.and_then(|status| status.since_ms));
    let (mut looked, mut has_failed, mut all) = (Looked::default(), false, Vec::new());
    let has_record = is_recording || memory.recorder().was_on;
    let tester = Tester {
        rules: rules.clone(),
        now_ms,
        news_since_ms,
        watched_ms,
        only_within: None,
    };
    let mut answers = Vec::new();
    for parameters in queries(news_since_ms, now_ms, is_recording, has_record, record_since_ms) {
        answers.push(tester.search(executor, environment, parameters).await);
    }
    let gaps = Gaps::join(answers.iter().flatten().map(|(matches, _)| &matches.gaps));
    if let Some(since_ms) = news_since_ms.filter(|_| is_recording && gaps.needs_stand_in()) {
        let tester = Tester {
            only_within: Some(gaps.clone()),
            ..tester
        };
        for parameters in queries_without_record(since_ms, Vec::new()) {
            answers.push(tester.search(executor, environment, parameters).await);
        }
    }
    for answer in answers {
        match answer {
            Ok((matches, gap)) => {
                all.push(matches);
                looked.problem = looked.problem.or(gap);
            }
            Err(error) => {
                (looked.problem, has_failed) = (Some(format!("a query fails: {}", error.message)), true);
            }
        }
    }
    if is_recording {
        looked.problem = looked.problem.or_else(|| gaps.problem(now_ms));
    }
    #[cfg(target_os = "linux")]
    if let Some(since_ms) = news_since_ms.filter(|_| has_record) {
        let environment = environment.clone();
        match blocking(move || test_record(&environment, &rules, since_ms)).await {
            Ok(matches) => all.push(matches),
            Err(error) => (looked.problem, has_failed) = (Some(error.message), true),
        }
    }
    for (key, (found, is_news)) in all
        .into_iter()
        .flat_map(|matches| matches.by_rule.into_values().flatten())
    {
        if memory.insert(key, now_ms) && is_news {
            looked.signals.push(found);
        }
    }
    looked.signals.sort_by_key(|found| found.signal.time_ms);
    memory.make_room();
    // Logs that can never be read must not keep a host at its first look.
    if !has_failed || news_since_ms.is_none() {
        memory.advance(now_ms);
    }
    looked
}

/// The parameters of each `host.query`. A recorder that has just failed or was turned off has left its last events.
fn queries(
    news_since_ms: Option<i64>,
    now_ms: i64,
    is_recording: bool,
    has_record: bool,
    record_since_ms: Option<i64>,
) -> Vec<Value> {
    let since_ms = news_since_ms.unwrap_or(now_ms - REMEMBERED_MS);
    let mut kinds = FROM_LOGS.map(EventKind::as_str).to_vec();
    // The record lacks what began before it, or before the first look, and still runs.
    if is_recording
        && (news_since_ms.is_none() || record_since_ms.is_none_or(|began_ms| began_ms >= since_ms))
    {
        kinds.push("process");
    }
    let mut recorded = FROM_RECORD.map(EventKind::as_str).to_vec();
    recorded.push(EventKind::Gap.as_str());
    let of_record = query_of_timeline(since_ms, &json!({"kind": recorded, "source": [RECORD]}));
    let of_logs = query_of_timeline(since_ms, &json!({"kind": kinds}));
    match news_since_ms {
        None => vec![of_logs],
        Some(_) if is_recording => vec![of_logs, of_record],
        Some(_) => {
            let stand_ins = queries_without_record(since_ms, kinds).into_iter();
            stand_ins.chain(has_record.then_some(of_record)).collect()
        }
    }
}

/// What stands in for the record. `kinds` are further kinds of rows to read from the logs.
fn queries_without_record(since_ms: i64, mut kinds: Vec<&str>) -> [Value; 2] {
    kinds.extend(WITHOUT_RECORD.map(EventKind::as_str));
    let files = json!({
        "table": "files", "paths": FOLDERS_WITHOUT_RECORD, "depth": 4, "changed_since": time_as_text(since_ms),
        "include": ["hash"], "missing": "allow",
    });
    [query_of_timeline(since_ms, &json!({"kind": kinds})), files]
}

fn query_of_timeline(since_ms: i64, equals: &Value) -> Value {
    json!({"table": "timeline", "changed_since": time_as_text(since_ms), "repeats_max": 2, "equals": equals})
}

fn time_as_text(time_ms: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(time_ms);
    time.unwrap_or_default().to_string()
}

impl Tester {
    /// Tests the rows of one query. Also returns a gap that may hide any signal.
    async fn search(
        &self,
        executor: &Arc<dyn Executor>,
        environment: &Environment,
        parameters: Value,
    ) -> Result<(Matches, Option<String>), ActionError> {
        let (tester, is_of_files) = (self.clone(), parameters["table"] == "files");
        let test = move |cells: &Value, matches: &mut Matches| {
            let row = if is_of_files {
                change_of(cells)
            } else {
                Some(Record::from_json(cells))
            };
            if let Some(row) = row {
                tester.test(row, matches);
            }
        };
        query(executor, environment, parameters, test).await
    }

    fn test(&self, mut row: Record, matches: &mut Matches) {
        if let Event::Gap { ended_ms, code } = row.event {
            return matches.gaps.add(row.time_ms, ended_ms, code);
        }
        if (self.only_within.as_ref()).is_some_and(|gaps| !gaps.may_have_hidden(row.time_ms)) {
            return;
        }
        let is_news = match row.kind() {
            // An implant that was there before Cordon still runs.
            EventKind::Process => true,
            EventKind::AuthorizedKey => self.news_since_ms.is_some(),
            _ => self.news_since_ms.is_some_and(|since_ms| row.time_ms >= since_ms),
        };
        if row.kind().is_state() {
            row.time_ms = self.now_ms;
        }
        let sightings = self.rules.test_row(&row, self.watched_ms);
        matches.add(sightings, row.session.as_ref(), is_news);
    }
}

/// A row of the table `files` as one of `timeline`. None: it is a folder.
fn change_of(cells: &Value) -> Option<Record> {
    let file = files::File::from_json(cells);
    let content = file.sha256.or(file.target)?;
    let event = Event::FileChanged(timeline::File {
        path: file.path.clone(),
        mode: None,
        mtime: Some(file.mtime),
    });
    Some(Record {
        // Nothing says who wrote it, so only its content tells one change from another.
        text: content,
        source: file.path,
        ..Record::new(file.changed_ms, event)
    })
}

/// Gives each row to `test`. Also returns a gap that may hide any signal.
pub(super) async fn query<T: Default + Send + 'static>(
    executor: &Arc<dyn Executor>,
    environment: &Environment,
    parameters: Value,
    test: impl Fn(&Value, &mut T) + Send + 'static,
) -> Result<(T, Option<String>), ActionError> {
    let long_answer = Arc::new(LongAnswer::default());
    let context = Context {
        key: AttemptKey {
            run_id: "signals".to_owned(),
            step: String::new(),
            item: 0,
            attempt: 1,
            token: 0,
        },
        parameters,
        cancel: CancellationToken::new(),
        timeout: QUERY_WITHIN,
        is_undo: false,
        environment: Arc::new(Environment {
            evidence: long_answer.clone(),
            ..environment.clone()
        }),
    };
    let output = tokio::time::timeout(QUERY_WITHIN, executor.run(HOST_QUERY.name.to_owned(), context)).await;
    let output =
        output.map_err(|_| ActionError::new("timeout", format!("no answer within {QUERY_WITHIN:?}")))??;
    blocking(move || {
        let malformed =
            |why: String| ActionError::new("malformed", format!("its answer cannot be read: {why}"));
        let answer = Rows::from_json(&output).map_err(|error| malformed(error.to_string()))?;
        let mut matches = T::default();
        match long_answer
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
        {
            Some(mut file) => {
                file.rewind().map_err(|error| malformed(error.to_string()))?;
                for row in serde_json::Deserializer::from_reader(BufReader::new(file)).into_iter() {
                    test(&row.map_err(|error| malformed(error.to_string()))?, &mut matches);
                }
            }
            None => answer.rows.iter().for_each(|row| test(row, &mut matches)),
        }
        // A trace names the lesser gaps, such as one log of many.
        let gaps = output["gaps"].as_array().into_iter().flatten();
        let mut gaps = gaps.filter_map(|gap| gap["path"].as_str().zip(gap["code"].as_str()));
        let gap = gaps.find(|(place, code)| ["outside_policy", "too_many"].contains(code) || *place == PLACE);
        let describe = |(place, code): (&str, &str)| {
            format!(
                "{} is not fully read ({code})",
                if place.starts_with(PLACE) {
                    "the record"
                } else {
                    place
                }
            )
        };
        Ok((matches, gap.map(describe)))
    })
    .await
}

/// Published rules of Sigma's categories need fields that rows lack, such as the parent's command line.
#[cfg(target_os = "linux")]
fn test_record(environment: &Environment, rules: &Rules, since_ms: i64) -> Result<Matches, ActionError> {
    use crate::actions::record::{self, sigma};

    let (mut matches, filter) = (
        Matches::default(),
        sigma::filter(since_ms, |source| rules.has_rules_for(source)),
    );
    if filter.kinds.is_empty() {
        return Ok(matches);
    }
    let fence = host::confined::Fence::new(&environment.roots);
    let secrets = crate::guard::Secrets::find(environment.secret_paths.as_deref(), &fence);
    let reader = record::open(environment.record_folder(), &fence, &secrets);
    let reader =
        reader.map_err(|code| ActionError::new(code, format!("the record cannot be read ({code})")))?;
    let owners = host::owners::Owners::read();
    for reader in reader.iter() {
        // The query of the same record reports its gaps.
        record::search(reader, &filter, |recorded| {
            if let Some(event) = sigma::event_of(recorded, &owners) {
                matches.add(rules.test_event(&event), None, true);
            }
            std::ops::ControlFlow::Continue(())
        });
    }
    Ok(matches)
}

impl Matches {
    fn add(&mut self, sightings: Vec<Sighting>, session: Option<&String>, is_news: bool) {
        for Sighting { key, signal } in sightings {
            let of_rule = self.by_rule.entry(signal.rule.clone()).or_default();
            if of_rule.len() < MATCHES_OF_RULE_MAX {
                let session = session.cloned();
                of_rule.entry(key).or_insert((Found { signal, session }, is_news));
            }
        }
    }
}

impl EvidenceSink for LongAnswer {
    fn put(
        &self,
        _key: AttemptKey,
        file: File,
        _path: Vec<u8>,
        _size_bytes_max: u64,
        _cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Receipt, ActionError>> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(file);
        // Only the look reads the output that would name this evidence.
        let receipt = Receipt {
            sha256: "0".repeat(64),
            size_bytes: 0,
            copies: 0,
            changed_during_read: false,
            unpacked_bytes: None,
        };
        futures::future::ok(receipt).boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn look_reads_running_processes_unless_the_record_covers_its_whole_period() {
        for (news_since_ms, record_since_ms, expected) in
            [(None, 10, true), (Some(5), 10, true), (Some(20), 10, false)]
        {
            let all = queries(news_since_ms, 30, true, true, Some(record_since_ms));
            let kinds = all[0]["equals"]["kind"].as_array().unwrap();
            assert_eq!(kinds.contains(&json!("process")), expected, "{news_since_ms:?}");
        }
    }
}
