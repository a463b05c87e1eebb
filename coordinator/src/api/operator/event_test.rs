//! Says what events would do, and changes nothing.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use engine::State;
use engine::access::Denial;
use engine::events::Source;
use engine::id::TriggerId;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderName};
use mapping::Received;
use proto::v1;

use super::hooks::format;
use super::{Operators, not_found};
use crate::cpu::CpuPermit;
use crate::error::{ApiError, invalid};
use crate::hooks::Hook;
use crate::hooks::credentials::Proof;
use crate::intake::body::{Entry, Format, Line};
use crate::intake::media::Media;
use crate::intake::preview::{Outcome, Preview};

/// Events, ignored and refused ones included, in one test.
const TESTED_EVENTS_MAX: usize = 1_000;
/// The time for planning the runs of one test.
const TEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Hosts that are named for one run.
const HOSTS_LISTED_MAX: usize = 100;
/// Headers in one test.
const HEADERS_MAX: usize = 100;

/// Triggered runs may reach any host, and the answer to a test names them.
pub(super) fn check_may_test(state: &State, operator: &str) -> Result<(), Denial> {
    let view = state.view_of(operator);
    match view.is_whole_fleet() {
        true => Ok(()),
        false => Err(view.deny("a test of triggers".to_owned(), None)),
    }
}

impl Operators {
    pub(super) async fn test_events(
        &self,
        operator: String,
        asked: v1::TestEventsRequest,
    ) -> Result<v1::TestEventsReply, ApiError> {
        self.control
            .query(|state| check_may_test(state, &operator))
            .await??;
        let headers = parse_headers(&asked.headers).map_err(|why| invalid("headers", why))?;
        let format = self.tested_format(&asked, &headers).await?;
        // Like a replay, a test takes a core and a second copy of the state.
        let permit = CpuPermit::acquire(&self.replaying).await?;
        let (control, now) = (self.control.clone(), self.control.raft().now());
        let received = Received {
            at_ms: now.0 as i64,
            utc_offset_seconds: asked.utc_offset_seconds,
        };
        let test = move || {
            let lines = format
                .read(
                    &asked.body,
                    &Media::of(&headers),
                    received,
                    &mut mapping::Recent::default(),
                    TESTED_EVENTS_MAX,
                )
                .map_err(|limit| invalid("the input", limit))?;
            let mut preview = Preview {
                state: control.local(State::clone),
                now,
            };
            let deadline = Instant::now() + TEST_TIMEOUT;
            let test_line = |line| match Instant::now() < deadline {
                true => tested(&mut preview, line),
                false => Err(invalid(
                    "the input",
                    "planning its runs takes too long: test fewer events at once",
                )),
            };
            lines.into_iter().map(test_line).collect()
        };
        Ok(v1::TestEventsReply {
            events: permit.run(test).await?,
        })
    }

    async fn tested_format(
        &self,
        asked: &v1::TestEventsRequest,
        headers: &HeaderMap,
    ) -> Result<Format, ApiError> {
        if !asked.mapping_text.is_empty() {
            return Ok(Format::Mapping(
                self.intake.compile(asked.mapping_text.as_str().into()).await?,
            ));
        }
        if asked.hook.is_empty() {
            return self
                .intake
                .format(format("", &asked.class, &asked.webhook)?)
                .await;
        }
        let now = self.control.raft().now();
        let hook = self.control.local(|state| Hook::find(state, &asked.hook, now));
        let hook = hook.ok_or_else(|| not_found("hook", &asked.hook))?;
        if headers.keys().any(|name| name != CONTENT_TYPE) {
            let proof = Proof {
                headers,
                url_secret: None,
                chain: &[],
                body: &asked.body,
            };
            hook.authenticate(&self.hooks.sealer, &proof)
                .map_err(|reason| invalid("headers", reason))?;
        }
        self.intake.format(hook.settings.format).await
    }
}

fn parse_headers(lines: &[String]) -> Result<HeaderMap, String> {
    if lines.len() > HEADERS_MAX {
        return Err(format!("there are {}; give at most {HEADERS_MAX}", lines.len()));
    }
    let header = |line: &String| {
        let (name, value) = line.split_once(':')?;
        Some((
            HeaderName::try_from(name.trim()).ok()?,
            value.trim().parse().ok()?,
        ))
    };
    let numbered = (1..).zip(lines);
    numbered
        .map(|(number, line)| header(line).ok_or_else(|| format!("header {number} is not `Name: value`")))
        .collect()
}

fn tested(preview: &mut Preview, (line, entry): Line) -> Result<v1::TestedEvent, ApiError> {
    let mut tested = v1::TestedEvent {
        line,
        ..Default::default()
    };
    match entry {
        Entry::Ignored => {}
        Entry::Refused(problem) => tested.problem = problem,
        Entry::Event(event) => {
            let (matched, outcomes) = preview.send(&event)?;
            tested.triggers = outcomes.into_iter().map(tested_trigger).collect();
            (tested.waits, tested.notes) = (matched.waits, matched.into_notes());
            tested.event_json = event.text.to_string();
            tested.kind = match event.source {
                Source::Class(name) => name,
                Source::Webhook(name) => format!("webhook {name}"),
                Source::Submission(name) => format!("submission {name}"),
            };
        }
    }
    Ok(tested)
}

fn tested_trigger((trigger, outcome): (TriggerId, Outcome)) -> v1::TestedTrigger {
    let mut tested = v1::TestedTrigger::default();
    let (outcome, reason) = match outcome {
        Outcome::Runs(start) => {
            let hosts: BTreeSet<_> = start.targets.values().flatten().collect();
            let steps = start
                .manifest
                .iter()
                .flat_map(|manifest| manifest.steps.iter().chain(&manifest.finally));
            tested.inputs_json = start.inputs.to_string();
            tested.host_count = hosts.len() as u32;
            tested.hosts = hosts
                .iter()
                .take(HOSTS_LISTED_MAX)
                .map(ToString::to_string)
                .collect();
            tested.steps = steps.map(|step| step.name.clone()).collect();
            ("runs", String::new())
        }
        Outcome::Refused(reason) => ("refused", reason),
        Outcome::Dropped(reason) => ("dropped", reason),
        Outcome::Waits(reason) => ("waits", reason),
        Outcome::Counted(reason) => ("counted", reason),
        Outcome::Deduplicated => (
            "deduplicated",
            "its key was seen within the window of `dedupe`".to_owned(),
        ),
        Outcome::NoMatch(reason) => ("no_match", reason),
        Outcome::Disabled(reason) => ("disabled", reason),
    };
    v1::TestedTrigger {
        trigger: trigger.to_string(),
        outcome: outcome.to_owned(),
        reason,
        ..tested
    }
}
