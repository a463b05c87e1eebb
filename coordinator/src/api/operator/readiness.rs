//! The readiness of the fleet, and of the armed playbooks.

use catalogue::readiness::{Answer, Gap, Question};
use proto::v1;

use super::Operators;
use crate::actions::readiness::{self, Logs, Survey};
use crate::error::{ApiError, invalid};

impl Operators {
    pub(super) async fn get_readiness(
        &self,
        operator: String,
        asked: v1::GetReadinessRequest,
    ) -> Result<v1::Readiness, ApiError> {
        let survey = Survey {
            inventory: asked.inventory.map(|inventory| inventory.servers),
            logs: asked.logs.map(logs).transpose()?,
        };
        let readiness = readiness::assess(&self.actions, &operator, survey).await?;
        Ok(v1::Readiness {
            notice: answer(readiness.notice).into(),
            trace: answer(readiness.trace).into(),
            act: answer(readiness.act).into(),
            gaps: readiness.gaps.into_iter().map(gap).collect(),
            not_examined: readiness.not_examined,
        })
    }

    pub(super) async fn check_playbooks(
        &self,
        operator: String,
        _: v1::CheckPlaybooksRequest,
    ) -> Result<v1::CheckPlaybooksReply, ApiError> {
        let unready = readiness::unready_playbooks(&self.actions, &operator).await?;
        let playbooks = unready.into_iter().map(|playbook| v1::UnreadyPlaybook {
            name: playbook.name,
            version: playbook.version,
            lacks: playbook.lacks,
        });
        Ok(v1::CheckPlaybooksReply {
            playbooks: playbooks.collect(),
        })
    }
}

fn logs(survey: v1::LogSurvey) -> Result<Logs, ApiError> {
    let mut logs = Logs::default();
    for host in survey.hosts {
        logs.logins_since_ms.insert(host.agent_id, host.logins_since_ms);
    }
    for origin in survey.internal_origins {
        let address = origin.parse::<std::net::IpAddr>();
        let address =
            address.map_err(|_| invalid("internal_origins", format!("{origin:.80} is not an IP address")))?;
        logs.internal_origins.insert(address.to_canonical());
    }
    Ok(logs)
}

fn gap(gap: Gap) -> v1::ReadinessGap {
    v1::ReadinessGap {
        kind: <&str>::from(gap.kind).to_owned(),
        questions: gap
            .questions
            .into_iter()
            .map(|asked| question(asked).into())
            .collect(),
        answer: answer(gap.answer).into(),
        problem: gap.problem,
        subjects: gap.subjects,
        advice: gap.advice,
        commands: gap.commands,
    }
}

fn question(question: Question) -> v1::ReadinessQuestion {
    match question {
        Question::Notice => v1::ReadinessQuestion::Notice,
        Question::Trace => v1::ReadinessQuestion::Trace,
        Question::Act => v1::ReadinessQuestion::Act,
    }
}

fn answer(answer: Answer) -> v1::ReadinessAnswer {
    match answer {
        Answer::No => v1::ReadinessAnswer::No,
        Answer::Partly => v1::ReadinessAnswer::Partly,
        Answer::Unknown => v1::ReadinessAnswer::Unknown,
        Answer::Yes => v1::ReadinessAnswer::Yes,
    }
}
