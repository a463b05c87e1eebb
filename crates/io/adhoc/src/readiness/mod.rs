//! Would we notice a break-in, could we trace it, and could we act?
//!
//! The cluster judges that. [`logs`] asks the hosts for what it does not know by itself, and [`inventory`] tells it
//! which servers there are.

pub mod inventory;
pub mod logs;

use std::time::Duration;

pub use catalogue::readiness::{Answer, Gap, Kind, Question, Readiness};
use client::{Api, Client, ErrorKind, health::Health};
use proto::v1;

/// People ask for the status when a cluster is in trouble, so it must not wait long for this call.
const TIMEOUT: Duration = Duration::from_secs(10);

/// What the cluster does not know by itself.
#[derive(Debug, Default)]
pub struct Survey {
    /// The names or addresses of the servers that should have an agent. None: those that the cluster remembers.
    pub inventory: Option<Vec<String>>,
    pub logs: Option<logs::Logs>,
}

/// Changes nothing and asks no host. If the cluster cannot be asked, all answers are unknown, and a gap says why.
pub async fn assess(client: &Client, health: &Health, survey: &Survey) -> Readiness {
    let unknown = |why: &str| Readiness::new(vec![Gap::new(Kind::NotAssessed).because(why)], Vec::new());
    if health.status.leader_id.is_empty() {
        return unknown("the cluster has no leader");
    }
    let request = v1::GetReadinessRequest {
        inventory: survey.inventory.clone().map(|servers| v1::Inventory { servers }),
        logs: survey.logs.as_ref().map(logs::Logs::to_survey),
    };
    // A call that is given up must leave nothing behind in the caller's client.
    let mut client = client.clone();
    let asking = Box::pin(client.call_current(TIMEOUT, Api::get_readiness, &request));
    match tokio::time::timeout(TIMEOUT, asking).await {
        Ok(Ok(reply)) => Readiness {
            notice: answer(reply.notice()),
            trace: answer(reply.trace()),
            act: answer(reply.act()),
            gaps: reply.gaps.into_iter().map(gap).collect(),
            not_examined: reply.not_examined,
        },
        // The cluster is too old, and the hint says how to go on.
        Ok(Err(error)) if error.kind == ErrorKind::Refused => {
            let gap = Gap {
                advice: error.hint.unwrap_or_default(),
                commands: vec!["cordon cluster status".to_owned()],
                ..Gap::new(Kind::NotAssessed).because(&error.message)
            };
            Readiness::new(vec![gap], Vec::new())
        }
        Ok(Err(error)) => unknown(&error.message),
        Err(_) => unknown(&format!("no answer within {TIMEOUT:?}")),
    }
}

fn gap(gap: v1::ReadinessGap) -> Gap {
    Gap {
        kind: gap.kind.parse().unwrap_or(Kind::Other),
        questions: gap.questions().filter_map(question).collect(),
        answer: answer(gap.answer()),
        problem: gap.problem,
        subjects: gap.subjects,
        advice: gap.advice,
        commands: gap.commands,
    }
}

fn question(question: v1::ReadinessQuestion) -> Option<Question> {
    match question {
        v1::ReadinessQuestion::Notice => Some(Question::Notice),
        v1::ReadinessQuestion::Trace => Some(Question::Trace),
        v1::ReadinessQuestion::Act => Some(Question::Act),
        v1::ReadinessQuestion::Unspecified => None,
    }
}

fn answer(answer: v1::ReadinessAnswer) -> Answer {
    match answer {
        v1::ReadinessAnswer::No => Answer::No,
        v1::ReadinessAnswer::Partly => Answer::Partly,
        v1::ReadinessAnswer::Unknown => Answer::Unknown,
        v1::ReadinessAnswer::Yes => Answer::Yes,
    }
}
