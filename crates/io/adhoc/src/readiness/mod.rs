//! Would we notice a break-in, could we trace it, and could we act?
//!
//! `observed` asks the cluster, and [`logs`] the hosts. `cluster` and `hosts` judge the answers without IO.
//! [`catalogue::readiness`] has the words and the fix of each kind of gap.

mod cluster;
mod hosts;
pub mod logs;
mod observed;
#[cfg(test)]
mod tests;

use std::time::Duration;

pub use catalogue::readiness::{Answer, Gap, Kind, Question};
use client::{Client, health::Health};
use serde::Serialize;

use self::observed::Observed;

/// People ask for the status when a cluster is in trouble, so it must not wait long for these calls.
const TIMEOUT: Duration = Duration::from_secs(10);
const WEEK_MS: u64 = 7 * 86_400_000;

/// The three answers, for the hosts in the caller's scope.
#[derive(Clone, Debug, Serialize)]
pub struct Readiness {
    pub notice: Answer,
    pub trace: Answer,
    pub act: Answer,
    /// The gravest first.
    pub gaps: Vec<Gap>,
    /// What the answers do not cover, in sentences.
    pub not_examined: Vec<String>,
}

/// What the cluster does not know by itself.
#[derive(Debug, Default)]
pub struct Survey {
    /// The names or addresses of the servers that should have an agent.
    pub inventory: Option<Vec<String>>,
    pub logs: Option<logs::Logs>,
}

/// Changes nothing and asks no host. If the cluster cannot be asked, all answers are unknown, and a gap says why.
pub async fn assess(client: &Client, health: &Health, survey: &Survey) -> Readiness {
    let unread = |why: &str| vec![Gap::new(Kind::NotAssessed).because(why)];
    // A call that is given up must leave nothing behind in the caller's client.
    let mut client = client.clone();
    let gaps = if health.status.leader_id.is_empty() {
        unread("the cluster has no leader")
    } else {
        match tokio::time::timeout(TIMEOUT, Box::pin(Observed::load(&mut client, health))).await {
            Ok(Ok(observed)) => find_gaps(&observed, survey),
            Ok(Err(error)) => unread(&error.message),
            Err(_) => unread(&format!("no answer within {TIMEOUT:?}")),
        }
    };
    Readiness::new(gaps, survey)
}

fn find_gaps(observed: &Observed, survey: &Survey) -> Vec<Gap> {
    [cluster::gaps(observed), hosts::gaps(observed, survey)].concat()
}

impl Readiness {
    fn new(mut gaps: Vec<Gap>, survey: &Survey) -> Readiness {
        gaps.sort_by_key(|gap| (gap.answer, gap.kind));
        let answer = |question| {
            let relevant = gaps.iter().filter(|gap| gap.questions.contains(&question));
            relevant.map(|gap| gap.answer).min().unwrap_or(Answer::Yes)
        };
        let not_examined = [
            survey.logs.is_none().then_some(
                "the hosts' logs, and logins from machines without an agent: `cordon status --ask-hosts`",
            ),
            survey
                .inventory
                .is_none()
                .then_some("whether each of your servers has an agent: `cordon status --inventory FILE`"),
        ];
        Readiness {
            notice: answer(Question::Notice),
            trace: answer(Question::Trace),
            act: answer(Question::Act),
            not_examined: not_examined.into_iter().flatten().map(str::to_owned).collect(),
            gaps,
        }
    }

    pub fn answers(&self) -> [(Question, Answer); 3] {
        [
            (Question::Notice, self.notice),
            (Question::Trace, self.trace),
            (Question::Act, self.act),
        ]
    }
}
