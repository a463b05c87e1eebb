//! Whether the hosts are safe, in one answer.

use std::collections::BTreeMap;

use client::view::Agent;
use serde::Serialize;

use super::{Standing, Standings};
use crate::readiness::{Kind, Readiness};

/// For the hosts in one person's scope.
#[derive(Clone, Debug, Serialize)]
pub struct Safety {
    pub answer: Verdict,
    /// The ids of the hosts that are not revoked.
    pub by_verdict: BTreeMap<Standing, Vec<String>>,
    /// What keeps the answer from `nothing_found` besides the verdicts, for people.
    pub doubts: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// At least one host is.
    Compromised,
    /// A host is suspicious, or an incident is open.
    NeedsAttention,
    Unknown,
    /// Every host is online and has passed a recent check, noticing is on, and nothing is open or unread.
    NothingFound,
}

impl Safety {
    pub fn new(agents: &[Agent], standings: &Standings, readiness: &Readiness) -> Safety {
        let agents = Vec::from_iter(agents.iter().filter(|agent| !agent.revoked));
        let mut by_verdict = BTreeMap::<_, Vec<_>>::new();
        for agent in &agents {
            by_verdict
                .entry(standings.of(&agent.id))
                .or_default()
                .push(agent.id.clone());
        }
        let mut doubts = standings.gaps.clone();
        // A check of last week says little about a host that nothing has watched since.
        let blinding = [
            Kind::NotAssessed,
            Kind::NoHosts,
            Kind::Offline,
            Kind::NoAgent,
            Kind::Stopped,
            Kind::TriageOff,
            Kind::NoticingOff,
            Kind::IntrusionsMuted,
        ];
        let gaps = readiness.gaps.iter().filter(|gap| blinding.contains(&gap.kind));
        doubts.extend(gaps.map(|gap| gap.in_words()));
        let answer = match by_verdict.keys().next() {
            Some(Standing::Compromised) => Verdict::Compromised,
            Some(Standing::Suspicious | Standing::InIncident | Standing::Contained) => {
                Verdict::NeedsAttention
            }
            _ if !standings.incidents.is_empty() => Verdict::NeedsAttention,
            Some(Standing::NothingFound) if doubts.is_empty() => Verdict::NothingFound,
            _ => Verdict::Unknown,
        };
        Safety {
            answer,
            by_verdict,
            doubts,
        }
    }

    /// When not even the hosts could be listed.
    pub fn unknown(why: String) -> Safety {
        Safety {
            answer: Verdict::Unknown,
            by_verdict: BTreeMap::new(),
            doubts: vec![why],
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use catalogue::findings::HostVerdict::{self, Compromised, Incomplete, NothingFound, Suspicious};
    use proto::v1;

    use super::*;
    use crate::{readiness::Gap, standing::checks::Checked};

    fn answer(checks: &[Option<HostVerdict>], gap: Option<Kind>, has_incident: bool) -> Verdict {
        let agent = |at: usize| {
            Agent::new(&v1::Agent {
                id: at.to_string(),
                ..Default::default()
            })
        };
        let checked = |(at, verdict): (usize, &Option<HostVerdict>)| {
            let checked = Checked {
                verdict: (*verdict)?,
                reason: String::new(),
                run_id: String::new(),
                at_ms: 1,
            };
            Some((at.to_string(), checked))
        };
        let standings = Standings {
            checks: Arc::new(checks.iter().enumerate().filter_map(checked).collect()),
            incidents: Vec::from_iter(has_incident.then(v1::IncidentSummary::default)),
            ..Standings::default()
        };
        let readiness = Readiness::new(Vec::from_iter(gap.map(Gap::new)), Vec::new());
        Safety::new(
            &Vec::from_iter((0..checks.len()).map(agent)),
            &standings,
            &readiness,
        )
        .answer
    }

    #[test]
    fn safety_finds_nothing_only_if_nothing_is_unknown_or_open() {
        let clean = Some(NothingFound);
        assert_eq!(
            answer(&[clean, clean], Some(Kind::NoHeartbeat), false),
            Verdict::NothingFound
        );
        for checks in [&[][..], &[clean, None], &[clean, Some(Incomplete)]] {
            assert_eq!(answer(checks, None, false), Verdict::Unknown, "{checks:?}");
        }
        for gap in [Kind::Offline, Kind::NoAgent, Kind::NotAssessed, Kind::NoticingOff] {
            assert_eq!(answer(&[clean], Some(gap), false), Verdict::Unknown, "{gap:?}");
        }
        assert_eq!(answer(&[clean], None, true), Verdict::NeedsAttention);
        assert_eq!(
            answer(&[None, Some(Suspicious)], None, false),
            Verdict::NeedsAttention
        );
        assert_eq!(
            answer(&[None, Some(Compromised)], Some(Kind::Offline), true),
            Verdict::Compromised
        );
    }
}
