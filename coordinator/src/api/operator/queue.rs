//! People's changes to triage: its settings, mutes, and the regrouping of incidents.

use engine::command::incidents::{IncidentChange, IncidentId};
use engine::command::mirrors::{MirrorKind, MirrorTarget};
use engine::command::triage::{NewMute, SettingsChange, TriageCommand};
use engine::state::incidents::Mute;
use engine::{Reply, State};
use proto::v1;
use triage::Selector;

use super::alerts::selector;
use super::{Operators, not_found, parse};
use crate::error::{ApiError, invalid};

const PRIORITIES: [&str; 4] = ["P1", "P2", "P3", "P4"];
const MERGED_MAX: usize = 200;

impl Operators {
    pub(super) async fn get_triage(
        &self,
        _: String,
        _: v1::GetTriageRequest,
    ) -> Result<v1::TriageSettings, ApiError> {
        let settings = self
            .control
            .query(|state| state.triage().settings.clone())
            .await?;
        Ok(v1::TriageSettings {
            notices: Some(super::notices::settings_to_wire(settings.notices)),
            on: settings.is_on,
            threshold: settings.threshold,
            contacts: settings.contacts,
            mirrors: settings.mirrors.into_iter().map(mirror_name).collect(),
            acknowledge_ms: PRIORITIES
                .map(str::to_owned)
                .into_iter()
                .zip(settings.acknowledge_ms)
                .collect(),
        })
    }

    pub(super) async fn set_triage(
        &self,
        operator: String,
        asked: v1::SetTriageRequest,
    ) -> Result<v1::TriageSettings, ApiError> {
        if asked
            .acknowledge_ms
            .keys()
            .any(|name| !PRIORITIES.contains(&name.as_str()))
        {
            return Err(invalid("acknowledge_ms", "a priority is P1, P2, P3 or P4"));
        }
        for to in &asked.contacts {
            crate::actions::notify::route(&self.actions.connections(), to)
                .map_err(|error| invalid("contacts", error.message))?;
        }
        let notices = match asked.notices {
            Some(change) => Some(self.changed_notice_settings(change).await?),
            None => None,
        };
        let mirrors = asked.mirrors.iter().map(|name| self.mirror_target(name));
        let mirrors = mirrors.collect::<Result<Vec<_>, _>>()?;
        let change = SettingsChange {
            notices,
            mirrors: Some(mirrors).filter(|mirrors| asked.clear_mirrors || !mirrors.is_empty()),
            is_on: asked.on,
            threshold: asked.threshold,
            contacts: Some(asked.contacts).filter(|contacts| asked.clear_contacts || !contacts.is_empty()),
            acknowledge_ms: PRIORITIES.map(|name| asked.acknowledge_ms.get(name).copied()),
        };
        self.submit(
            operator.clone(),
            &asked.request_id,
            TriageCommand::Configure(change).into(),
        )
        .await?;
        self.get_triage(operator, v1::GetTriageRequest {}).await
    }

    fn mirror_target(&self, connection: &str) -> Result<MirrorTarget, ApiError> {
        if connection.contains(':') {
            let is_chat = |target: &MirrorTarget| {
                self.actions
                    .connections()
                    .provides(&target.connection, integration::mirrors::CONNECT)
            };
            let thread = crate::actions::incident::mirrors::target_of_contact(&self.actions, connection)
                .filter(is_chat);
            let why = format!(
                "{connection} cannot have threads: that needs `cordon connection add slack-app`. A pager is a `--contact`"
            );
            return thread.ok_or_else(|| invalid("mirrors", why));
        }
        let connector = self.actions.connections().get(connection);
        let connector = connector.map_err(|error| invalid("mirrors", error.message))?;
        let kind = if connector.provides(catalogue::INCIDENT_OPEN.name) {
            MirrorKind::Ticket
        } else if connector.provides(integration::mirrors::VERDICT) {
            MirrorKind::Alerts
        } else {
            let why = format!(
                "{connection} takes neither tickets nor verdicts. Name a chat as slack:#CHANNEL, and a pager with `--contact`"
            );
            return Err(invalid("mirrors", why));
        };
        Ok(MirrorTarget {
            kind,
            connection: connection.to_owned(),
            address: String::new(),
        })
    }

    pub(super) async fn add_mute(
        &self,
        operator: String,
        asked: v1::AddMuteRequest,
    ) -> Result<v1::Mute, ApiError> {
        let selector = selector(&self.history().current().await?, asked.selector);
        let command = TriageCommand::Mute(NewMute {
            selector,
            reason: asked.reason,
            duration_ms: asked.duration_ms,
            hides_critical: asked.hides_critical,
        });
        match self.submit(operator, &asked.request_id, command.into()).await? {
            Reply::Muted(id) => self.mute(id).await,
            other => Err(ApiError::Internal(format!(
                "unexpected reply to a mute: {other:?}"
            ))),
        }
    }

    pub(super) async fn end_mute(
        &self,
        operator: String,
        asked: v1::EndMuteRequest,
    ) -> Result<v1::Mute, ApiError> {
        self.submit(
            operator,
            &asked.request_id,
            TriageCommand::Unmute(asked.id).into(),
        )
        .await?;
        self.mute(asked.id).await
    }

    pub(super) async fn list_mutes(
        &self,
        operator: String,
        asked: v1::ListMutesRequest,
    ) -> Result<v1::ListMutesReply, ApiError> {
        let now = self.control.raft().now();
        let mutes = self.control.query(|state| {
            let is_wanted = |mute: &Mute| {
                (asked.include_ended || mute.until > now) && state.scope_of(&operator).includes(&mute.scope)
            };
            state
                .triage()
                .mutes
                .iter()
                .filter(|(_, mute)| is_wanted(mute))
                .map(|(id, mute)| to_wire(*id, mute))
                .collect()
        });
        Ok(v1::ListMutesReply { mutes: mutes.await? })
    }

    pub(super) async fn acknowledge_incident(
        &self,
        operator: String,
        asked: v1::AcknowledgeIncidentRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        let id = asked.id.parse()?;
        self.regroup(operator, &asked.request_id, id, TriageCommand::Acknowledge(id))
            .await
    }

    pub(super) async fn merge_incidents(
        &self,
        operator: String,
        asked: v1::MergeIncidentsRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        if !(1..=MERGED_MAX).contains(&asked.others.len()) {
            return Err(invalid(
                "others",
                format!("name 1 to {MERGED_MAX} incidents to merge"),
            ));
        }
        let id = asked.id.parse()?;
        let others: Vec<IncidentId> = asked
            .others
            .iter()
            .map(|id| id.parse())
            .collect::<Result<_, _>>()?;
        let readers = |state: &State| {
            let sees = |person: &&String| {
                others
                    .iter()
                    .chain([&id])
                    .any(|id| state.incident_in_queue_of(Some(person), *id).is_ok())
            };
            Vec::from_iter(
                state
                    .people_with_scopes()
                    .map(|(person, _)| person)
                    .filter(sees)
                    .cloned(),
            )
        };
        let before = readers(&self.history().current().await?);
        let mut reply = self
            .regroup(
                operator,
                &asked.request_id,
                id,
                TriageCommand::Merge(id, others.clone()),
            )
            .await?;
        let after = readers(&self.history().current().await?);
        let lost = before.iter().filter(|person| !after.contains(person));
        reply.warnings.extend(lost.map(|person| format!("{id} is now outside the scope of {person}, who could see a part of it: tell them, or split that part off")));
        Ok(reply)
    }

    pub(super) async fn split_incident(
        &self,
        operator: String,
        asked: v1::SplitIncidentRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        let id = asked.id.parse()?;
        let selector = selector(&self.history().current().await?, asked.selector);
        self.regroup(
            operator,
            &asked.request_id,
            id,
            TriageCommand::Split(id, selector),
        )
        .await
    }

    pub(super) async fn detach_run(
        &self,
        operator: String,
        asked: v1::DetachRunRequest,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        let (id, run) = (asked.id.parse()?, parse("run_id", &asked.run_id)?);
        self.regroup(operator, &asked.request_id, id, TriageCommand::Detach(id, run))
            .await
    }

    async fn regroup(
        &self,
        operator: String,
        request_id: &str,
        id: IncidentId,
        command: TriageCommand,
    ) -> Result<v1::ChangeIncidentReply, ApiError> {
        self.refuse_archived_incident(&operator, id).await?;
        let id = match self.submit(operator.clone(), request_id, command.into()).await? {
            Reply::IncidentOpened(new) => new,
            _ => id,
        };
        self.changed(&operator, &id.to_string(), &IncidentChange::default())
            .await
    }

    async fn mute(&self, id: u64) -> Result<v1::Mute, ApiError> {
        let mute = self
            .control
            .query(|state| state.triage().mutes.get(&id).map(|mute| to_wire(id, mute)));
        mute.await?.ok_or_else(|| not_found("mute", id))
    }
}

fn to_wire(id: u64, mute: &Mute) -> v1::Mute {
    let Selector {
        rule,
        product,
        host,
        address,
        account,
    } = mute.selector.clone();
    v1::Mute {
        id,
        selector: Some(v1::AlertSelector {
            rule,
            product,
            host,
            address,
            account,
        }),
        scope: mute.scope.to_string(),
        reason: mute.reason.clone(),
        by: mute.by.clone(),
        from_ms: mute.from.0,
        until_ms: mute.until.0,
        hidden: mute.hidden,
        spares_critical: mute.spares_critical,
    }
}

fn mirror_name(target: MirrorTarget) -> String {
    if target.address.is_empty() {
        target.connection
    } else {
        format!("{} ({})", target.connection, target.address)
    }
}
