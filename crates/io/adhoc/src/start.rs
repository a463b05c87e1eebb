//! Plans and starts a run. The command, the console and the server for assistants all do that here.

use client::{Api, Client, Result, view};
use proto::v1::{PlanRunRequest, StartRunRequest};

/// A run that somebody asks for.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// That of a [`crate::job::Job`], or what [`crate::library::text_for`] returned.
    pub playbook_yaml: String,
    pub inputs_json: String,
    /// The reason to contain without approval.
    pub break_glass: Option<String>,
    /// The incident that the run starts in. Empty: none.
    pub incident_id: String,
    /// The EDR for hosts that need one and whose labels name none. Empty: the only connection that can isolate.
    pub edr_connection: String,
    /// How long each task waits for a host that is offline. None: as the playbook says.
    pub wait_offline_ms: Option<u64>,
}

/// A run that has started.
pub struct Started {
    pub run: view::StartedRun,
    /// Set if the run is not in the incident that was asked for.
    pub warning: Option<String>,
}

impl Request {
    /// Asks the cluster what the run would do now.
    ///
    /// # Errors
    /// The cluster refuses the run.
    pub async fn plan(&self, client: &mut Client) -> Result<view::Plan> {
        let request = PlanRunRequest {
            playbook_yaml: self.playbook_yaml.clone(),
            inputs_json: self.inputs_json.clone(),
            break_glass: self.break_glass.clone(),
            edr_connection: self.edr_connection.clone(),
            wait_offline_ms: self.wait_offline_ms.unwrap_or(0),
        };
        Ok(view::Plan::new(&client.call(Api::plan_run, &request).await?))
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
    ) -> Result<Started> {
        let request = StartRunRequest {
            playbook_yaml: self.playbook_yaml,
            inputs_json: self.inputs_json,
            break_glass: self.break_glass,
            incident_id: self.incident_id,
            edr_connection: self.edr_connection,
            wait_offline_ms: self.wait_offline_ms.unwrap_or(0),
            plan_sha256,
            request_id,
        };
        let reply = client.call(Api::start_run, &request).await?;
        let (run, incident) = (&reply.run_id, &request.incident_id);
        let warning = (reply.incident_id.is_empty() && !incident.is_empty()).then(|| format!(
            "this coordinator is too old to start a run in an incident: after its upgrade, run `cordon incident attach {incident} {run}`"
        ));
        Ok(Started {
            run: view::StartedRun::new(&reply),
            warning,
        })
    }
}
