//! The measures in force.

use catalogue::measure::{Kind, RUNS_MAX};
use engine::State;
use engine::active::consequences::{Consequence, of_lift};
use engine::active::{Filter, Key, Measure, Observation, Place, active, forgotten_runs};
use engine::id::RunId;
use engine::state::measures::Progress;
use engine::state::people::access::View;
use proto::v1;

use super::hosts::LookupPurpose;
use super::{Operators, not_found, parse};
use crate::error::ApiError;

/// The most measures in one reply.
const MEASURES_MAX: usize = 10_000;
/// Their size. Hosts choose the subjects, and must not be able to push the reply over its limit.
const MEASURES_BYTES_MAX: usize = 12 << 20;
const REASON_BYTES_MAX: usize = 200;

impl Operators {
    pub(super) async fn list_active(
        &self,
        operator: String,
        asked: v1::ListActiveRequest,
    ) -> Result<v1::ListActiveReply, ApiError> {
        let host = match asked.host.as_str() {
            "" => None,
            name => Some(self.agent_named(name, LookupPurpose::Looking).await?),
        };
        let run: Option<RunId> = match asked.run_id.as_str() {
            "" => None,
            id => Some(parse("run_id", id)?),
        };
        let kinds = asked
            .kinds
            .iter()
            .map(|name| kind(name))
            .collect::<Result<Vec<_>, _>>()?;
        let is_wanted = |(_, measure): &(Key, Measure)| {
            run.is_none_or(|run| {
                measure.asked.contains_key(&run) || measure.observed_runs.contains(&run.to_string())
            })
        };
        let limit = match asked.limit {
            0 => usize::MAX,
            limit => limit as usize,
        };
        let now = self.control.raft().now();
        let list = |state: &State| {
            let view = state.view_of(&operator);
            let host = host
                .as_ref()
                .map(|id| state.agent(id).ok_or_else(|| not_found("agent", id)));
            let filter = Filter {
                kinds: &kinds,
                host: host.transpose()?,
            };
            let mut reply = v1::ListActiveReply {
                forgotten_runs: forgotten_runs(state, view) as u32,
                now_ms: now.0,
                ..Default::default()
            };
            let mut bytes = 0;
            let mut wanted = active(state, view, filter, now).filter(is_wanted);
            let sorted = match asked.lost_first {
                true => sort_lost_first(&mut wanted, limit),
                false => Vec::new(),
            };
            for (key, measure) in sorted.into_iter().chain(wanted).take(limit) {
                bytes += 512
                    + 2 * key.subject.len()
                    + measure.inverse.len()
                    + (256 + REASON_BYTES_MAX) * measure.asked.len().min(RUNS_MAX);
                bytes += measure
                    .observed_runs
                    .iter()
                    .take(RUNS_MAX)
                    .map(String::len)
                    .sum::<usize>();
                match reply.measures.len() < MEASURES_MAX && bytes <= MEASURES_BYTES_MAX {
                    true => reply.measures.push(convert(state, view, key, measure)),
                    false => reply.left_out += 1,
                }
            }
            Ok(reply)
        };
        self.control.query(list).await?
    }
}

/// Reads all measures, and keeps up to `limit` lost ones, followed by as many others.
fn sort_lost_first<K>(measures: impl Iterator<Item = (K, Measure)>, limit: usize) -> Vec<(K, Measure)> {
    let (mut lost, mut others) = (Vec::new(), Vec::new());
    for (key, measure) in measures {
        let list = match measure.observed {
            Observation::Absent => &mut lost,
            Observation::InForce | Observation::Unknown => &mut others,
        };
        if list.len() < limit {
            list.push((key, measure));
        }
    }
    lost.append(&mut others);
    lost
}

fn kind(name: &str) -> Result<Kind, ApiError> {
    Kind::named(name).ok_or_else(|| ApiError::Invalid {
        field: "kinds",
        problem: format!(
            "{name:?} is not one of {}",
            Kind::ALL.map(Kind::as_str).join(", ")
        ),
    })
}

pub(super) fn consequence(Consequence { text, is_warning }: Consequence) -> v1::Consequence {
    v1::Consequence { text, is_warning }
}

fn convert(state: &State, view: View<'_>, key: Key, measure: Measure) -> v1::ActiveMeasure {
    let if_lifted = Some(consequence(of_lift(state, view, &key)));
    let (online, host, connection) = match key.place {
        Place::Host(host) => {
            let online = state.agent(&host).is_some_and(|agent| agent.is_online());
            (online, host.to_string(), String::new())
        }
        Place::Connection(name) => (false, String::new(), name),
    };
    let asked = measure.asked.iter().rev().take(RUNS_MAX).map(|(id, order)| {
        let run = state.run(id).filter(|run| view.has_run(run));
        let reason = run.and_then(|run| run.inputs["reason"].as_str());
        v1::AskedMeasure {
            run_id: id.to_string(),
            at_ms: order.at.0,
            until_ms: order.until.map_or(0, |until| until.0),
            in_doubt: order.progress != Progress::Done,
            pending: matches!(order.progress, Progress::Pending | Progress::Owed),
            requester: run.map(|run| run.requester.clone()).unwrap_or_default(),
            playbook: run.map(|run| run.manifest().playbook.clone()).unwrap_or_default(),
            reason: values::first_bytes(reason.unwrap_or_default(), REASON_BYTES_MAX).to_owned(),
        }
    });
    v1::ActiveMeasure {
        id: measure.id,
        incidents: measure.incidents.iter().map(ToString::to_string).collect(),
        if_lifted,
        kind: key.kind.as_str().to_owned(),
        host,
        connection,
        subject: key.subject,
        custom_inverse_json: measure
            .custom_inverse(state)
            .map(catalogue::custom::Custom::to_json)
            .unwrap_or_default(),
        inverse_json: measure.inverse,
        asked: asked.collect(),
        observed: Some(v1::ObservedMeasure {
            state: measure.observed.as_str().to_owned(),
            online,
            until_ms: measure.observed_until.map_or(0, |until| until.0),
            run_ids: measure.observed_runs.into_iter().rev().take(RUNS_MAX).collect(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_measure_beyond_the_limit_comes_first() {
        let mut measures = vec![Measure::default(); 5];
        measures[4].observed = Observation::Absent;
        let sorted = sort_lost_first(measures.into_iter().enumerate(), 2);
        assert_eq!(Vec::from_iter(sorted.iter().map(|(at, _)| *at)), [4, 0, 1]);
    }
}
