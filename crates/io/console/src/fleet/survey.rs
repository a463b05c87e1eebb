//! The facts about the whole fleet that are slow to read. Live pages share one reading, and never wait long for it.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use adhoc::{
    readiness,
    standing::checks::{self, Verdicts},
};
use client::{Api, Client, health};
use proto::v1;
use tokio::{
    task::JoinHandle,
    time::{Instant, timeout_at},
};

use super::coverage::Coverage;
use crate::{error::Result, state::Console};

/// The days of incidents that are read.
pub const DAYS: u64 = 28;
const INCIDENTS_MAX: usize = 5_000;
const INCIDENTS_PER_CALL: u32 = 250;
/// How long a page waits for a reading.
const PATIENCE: Duration = Duration::from_secs(3);
/// A reading is used for twenty times as long as it took, within these bounds.
const FRESH_MIN: Duration = Duration::from_secs(3);
const FRESH_MAX: Duration = Duration::from_secs(120);
/// An older one is not shown, even while the next is on its way.
const AGE_MAX: Duration = Duration::from_secs(300);

pub struct Survey {
    /// Without revoked ones.
    pub hosts: BTreeSet<String>,
    pub coverage: Coverage,
    pub checks: client::Result<Arc<Verdicts>>,
    pub history: Result<History>,
}

/// The incidents of the last [`DAYS`], and perhaps older ones.
pub struct History {
    pub incidents: Vec<v1::IncidentSummary>,
    /// Whether the oldest of these days lack incidents.
    pub is_cut: bool,
}

#[derive(Default)]
pub struct KeptSurvey {
    last: Option<Reading>,
    next: Option<JoinHandle<Reading>>,
}

struct Reading {
    survey: Result<Arc<Survey>>,
    began: Instant,
    took: Duration,
}

/// None: the fleet is still being read.
pub async fn recent(console: &Console) -> Option<Result<Arc<Survey>>> {
    let give_up = Instant::now() + PATIENCE;
    let mut kept = timeout_at(give_up, console.survey.lock()).await.ok()?;
    let is_fresh = |last: &Reading| last.began.elapsed() < (last.took * 20).clamp(FRESH_MIN, FRESH_MAX);
    if !kept.last.as_ref().is_some_and(is_fresh) {
        // A task of its own goes on when the page stops waiting.
        let next = kept
            .next
            .get_or_insert_with(|| tokio::spawn(read(console.clone())));
        if let Ok(ended) = timeout_at(give_up, next).await {
            kept.next = None;
            kept.last = Some(ended.expect("reading the fleet does not panic"));
        }
    }
    let last = kept
        .last
        .as_ref()
        .filter(|last| last.began.elapsed() <= AGE_MAX)?;
    Some(last.survey.clone())
}

async fn read(console: Console) -> Reading {
    let began = Instant::now();
    let survey = Box::pin(load(&console)).await.map(Arc::new);
    Reading {
        survey,
        began,
        took: began.elapsed(),
    }
}

async fn load(console: &Console) -> Result<Survey> {
    let client = &mut *console.client();
    let health = health::check(client).await?;
    let agents = adhoc::hosts::agents(client, false, false).await?.into_iter();
    Ok(Survey {
        hosts: agents
            .filter(|agent| !agent.revoked)
            .map(|agent| agent.id)
            .collect(),
        coverage: Coverage::new(readiness::assess(client, &health, &readiness::Survey::default()).await),
        checks: checks::newest(client, &console.checks, None).await.map(Arc::new),
        history: history(client).await,
    })
}

async fn history(client: &mut Client) -> Result<History> {
    let since_ms = program::now_ms().saturating_sub(DAYS * 86_400_000);
    let mut request = v1::ListIncidentsRequest {
        include_closed: true,
        limit: INCIDENTS_PER_CALL,
        ..v1::ListIncidentsRequest::default()
    };
    let mut incidents = Vec::new();
    loop {
        let page = client.call(Api::list_incidents, &request).await?;
        incidents.extend(page.incidents);
        match incidents
            .last()
            .filter(|last| page.more && last.opened_at_ms >= since_ms)
        {
            Some(last) if incidents.len() < INCIDENTS_MAX => request.before.clone_from(&last.id),
            last => {
                let is_cut = last.is_some();
                return Ok(History { incidents, is_cut });
            }
        }
    }
}
