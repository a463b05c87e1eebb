//! Searches in other systems. They narrow the search as far as they can, and the whole condition is checked here.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use catalogue::Json;
use catalogue::events::Found;
use connect::{Call, CallError, Connections, codes};
use expr::eval::Requirement;
use expr::ocsf;
use serde::Serialize;
use serde_json::{Value, json};

use super::search::{Criteria, FOUND_BYTES_MAX, FOUND_EVENTS_MAX, Findings, unavailable};
use super::time_ms;
use super::variants::{self, VARIANTS_MAX};

/// A comparison with more values is not passed on.
const FILTER_VALUES_MAX: usize = 100;
/// The same for host names. Each agent has up to five.
const FILTER_HOST_NAMES_MAX: usize = 5 * FILTER_VALUES_MAX;
/// The search reaches this far into the future, because the clock of an event's producer may be ahead.
const CLOCK_SKEW_MS: u64 = 300_000;

/// The field equals one of the values.
#[derive(Serialize)]
pub(super) struct Comparison {
    pub field: String,
    pub values: Vec<Value>,
}

/// Searches all connections at once. It fails if any of them does.
pub(super) async fn search(
    criteria: &Arc<Criteria>,
    names: &[String],
    connections: &Connections,
) -> Result<Findings, CallError> {
    let mut searches = Vec::new();
    for name in BTreeSet::from_iter(names) {
        searches.push(search_one(criteria, name, connections));
    }
    let mut all = Findings::default();
    for findings in futures::future::try_join_all(searches).await? {
        all.events.extend(findings.events);
        all.searched += findings.searched;
        all.truncated |= findings.truncated;
        all.incomplete = all.incomplete.or(findings.incomplete);
    }
    all.events.sort_by_cached_key(|event| Reverse(time_ms(event)));
    let mut bytes = 0;
    let fitting = all.events.iter().take(criteria.limit).take_while(|event| {
        bytes += event.to_string().len();
        bytes <= FOUND_BYTES_MAX
    });
    let fitting = fitting.count();
    all.truncated |= fitting < all.events.len();
    all.events.truncate(fitting);
    Ok(all)
}

/// Asks for ten times as many events while too few of them match.
async fn search_one(
    criteria: &Arc<Criteria>,
    name: &str,
    connections: &Connections,
) -> Result<Findings, CallError> {
    let (since, until) = (criteria.since, criteria.until.plus_ms(CLOCK_SKEW_MS));
    let filter = comparisons(criteria.condition.requirement());
    let mut limit = criteria.limit;
    loop {
        let parameters = json!({
            "class": ocsf::class_name(criteria.class), "class_uid": criteria.class, "limit": limit, "filter": filter,
            "since": since.to_string(), "since_ms": since.0, "until": until.to_string(), "until_ms": until.0,
        });
        let key = uuid::Uuid::now_v7().to_string();
        let call = Call {
            action: catalogue::EVENTS_SEARCH.name,
            parameters: &parameters,
            idempotency_key: &key,
            read_deadline: connect::ReadDeadline::default(),
            evidence: None,
        };
        let (answer, shared) = (connections.call(name, &call).await?, criteria.clone());
        let checked = tokio::task::spawn_blocking(move || check(answer, &shared))
            .await
            .map_err(unavailable)?;
        let mut findings =
            checked.map_err(|problem| CallError::failed(codes::BAD_ANSWER, format!("{name}: {problem}")))?;
        if !findings.truncated || findings.events.len() >= criteria.limit {
            return Ok(findings);
        }
        // Unread records count against the other system's limit too.
        let has_no_more = findings.searched < limit as u64 && findings.incomplete.is_none();
        if limit == FOUND_EVENTS_MAX || has_no_more {
            let unread = findings
                .incomplete
                .map_or(String::new(), |why| format!("; {why}"));
            findings.incomplete = Some(format!(
                "only the newest {} events of {name} were checked: search a shorter time, or compare a field with `==`{unread}",
                findings.searched
            ));
            return Ok(findings);
        }
        limit = (limit * 10).min(FOUND_EVENTS_MAX);
    }
}

fn check(answer: Value, criteria: &Criteria) -> Result<Findings, &'static str> {
    let Found {
        events,
        truncated,
        incomplete,
        ..
    } = Found::from_json(&answer).map_err(|_| "the output needs `events` and `truncated`")?;
    let mut findings = Findings {
        searched: events.len() as u64,
        truncated,
        incomplete: incomplete.map(|why| values::first_chars(&why, 1_000).to_owned()),
        ..Findings::default()
    };
    let filter = comparisons(criteria.condition.requirement());
    for mut event in events {
        ocsf::normalize(&mut event);
        let (class, time_ms) = event["class_uid"]
            .as_u64()
            .zip(time_ms(&event))
            .ok_or("an event lacks `class_uid` or `time`")?;
        if class != criteria.class || time_ms < criteria.since.0 {
            continue;
        }
        let variants = variants::of(event, &filter);
        let is_cut = variants.len() > VARIANTS_MAX;
        let found = variants.take(VARIANTS_MAX).find_map(|mut variant| {
            ocsf::canonicalize(&mut variant);
            criteria.matches(&variant).then_some(variant)
        });
        if is_cut && found.is_none() {
            findings.incomplete.get_or_insert_with(|| {
                format!(
                    "a row has more than {VARIANTS_MAX} combinations of values, and only these were checked"
                )
            });
        }
        findings.events.extend(found);
    }
    Ok(findings)
}

/// The comparisons that hold for every matching event. Their field names are safe in any query language.
pub(super) fn comparisons(requirement: Requirement<'_>) -> Vec<Comparison> {
    let is_plain =
        |name: &String| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    match requirement {
        Requirement::All(parts) => parts.into_iter().flat_map(comparisons).collect(),
        Requirement::Field(test) if test.path.iter().all(is_plain) => {
            let values_max = match test.path == ["device", "hostname"] {
                true => FILTER_HOST_NAMES_MAX,
                false => FILTER_VALUES_MAX,
            };
            let values = test
                .values()
                .filter(|values| (1..=values_max).contains(&values.len()));
            Vec::from_iter(values.map(|values| Comparison {
                field: test.path.join("."),
                values,
            }))
        }
        Requirement::Field(_) | Requirement::Any(_) => Vec::new(),
    }
}
