//! Plans and starts a run. The command, the console and the server for assistants all do that here.

use client::{Api, CALL_TIMEOUT, Client, Result, view};
use proto::v1::{
    ContainIncidentRequest, ContainmentChoice, ContinuedRun, PlanRunRequest, PublishedPlaybook,
    StartRunRequest,
};

/// What to run.
#[derive(Clone, Debug)]
pub enum Source {
    /// A playbook that the cluster does not have.
    Text(String),
    /// A playbook that the cluster has. It runs its own text of this name.
    Named {
        /// `library:NAME` or `published:NAME@VERSION`.
        name: String,
        /// It describes the inputs. A coordinator of 0.4.0 takes no names, and runs this text.
        yaml: String,
    },
    /// Some items of an incident's plan. The cluster fills in the inputs, and starts the run in that incident.
    Containment {
        incident_id: String,
        choice: ContainmentChoice,
    },
}

impl Default for Source {
    fn default() -> Source {
        Source::Text(String::new())
    }
}

impl Source {
    pub fn library(name: &str, yaml: String) -> Source {
        let name = format!("{}{name}", playbook::library::PREFIX);
        Source::Named { name, yaml }
    }

    pub fn published(playbook: PublishedPlaybook) -> Source {
        Source::Named {
            name: format!("published:{}@{}", playbook.name, playbook.version),
            yaml: playbook.playbook_yaml,
        }
    }

    /// The playbook's text. Empty for a containment.
    pub fn yaml(&self) -> &str {
        match self {
            Source::Text(yaml) | Source::Named { yaml, .. } => yaml,
            Source::Containment { .. } => "",
        }
    }

    fn name(&self) -> &str {
        match self {
            Source::Named { name, .. } => name,
            Source::Text(_) | Source::Containment { .. } => "",
        }
    }
}

/// A run that somebody asks for.
#[derive(Clone, Debug, Default)]
pub struct Request {
    pub source: Source,
    pub inputs_json: String,
    /// The reason to contain without approval.
    pub break_glass: Option<String>,
    /// The incident that the run starts in. Empty: none.
    pub incident_id: String,
    /// The EDR for hosts that need one and whose labels name none. Empty: the only connection that can isolate.
    pub edr_connection: String,
    /// How long each task waits for a host that is offline. None: as the playbook says.
    pub wait_offline_ms: Option<u64>,
    /// The failed run that it continues.
    pub continues: Option<ContinuedRun>,
}

impl Request {
    /// Asks the cluster what the run would do now.
    ///
    /// # Errors
    /// The cluster refuses the run.
    pub async fn plan(&self, client: &mut Client) -> Result<view::Plan> {
        if let Source::Containment { incident_id, choice } = &self.source {
            let planned = Box::pin(crate::contain::plan(
                client,
                incident_id,
                self.with_options(choice),
            ))
            .await?;
            return Ok(view::Plan::new(&planned.preview.unwrap_or_default()));
        }
        let request = PlanRunRequest {
            playbook: self.source.name().to_owned(),
            playbook_yaml: self.source.yaml().to_owned(),
            inputs_json: self.inputs_json.clone(),
            break_glass: self.break_glass.clone(),
            edr_connection: self.edr_connection.clone(),
            wait_offline_ms: self.wait_offline_ms.unwrap_or(0),
            continues: self.continues.clone(),
        };
        let plan = client.call(Api::plan_run, &request).await?;
        if self.continues.is_some() && plan.continues_run_id.is_empty() {
            return Err(crate::invalid(
                "the coordinators are too old to continue a run, and would repeat all of its steps",
                "upgrade them first",
            ));
        }
        Ok(view::Plan::new(&plan))
    }

    /// Starts the run, but only with the plan that has this hash. An empty hash takes any plan. A repeat with the same
    /// `request_id` starts no second run.
    ///
    /// # Errors
    /// The cluster refuses the run, or its plan has changed.
    pub async fn start(
        self,
        client: &mut Client,
        plan_sha256: String,
        request_id: String,
    ) -> Result<view::StartedRun> {
        if let Source::Containment { incident_id, choice } = &self.source {
            let request = ContainIncidentRequest {
                id: incident_id.clone(),
                choice: Some(self.with_options(choice)),
                plan_sha256,
                request_id,
            };
            let reply = Box::pin(client.call_current(CALL_TIMEOUT, Api::contain_incident, &request)).await?;
            return Ok(view::StartedRun::new(&reply));
        }
        let request = StartRunRequest {
            playbook: self.source.name().to_owned(),
            playbook_yaml: self.source.yaml().to_owned(),
            inputs_json: self.inputs_json,
            break_glass: self.break_glass,
            incident_id: self.incident_id,
            edr_connection: self.edr_connection,
            wait_offline_ms: self.wait_offline_ms.unwrap_or(0),
            continues: self.continues,
            plan_sha256,
            request_id,
        };
        Ok(view::StartedRun::new(
            &client.call(Api::start_run, &request).await?,
        ))
    }

    fn with_options(&self, choice: &ContainmentChoice) -> ContainmentChoice {
        ContainmentChoice {
            break_glass: self.break_glass.clone(),
            wait_offline_ms: self.wait_offline_ms.unwrap_or(choice.wait_offline_ms),
            ..choice.clone()
        }
    }
}
