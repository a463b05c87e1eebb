//! Shows a plan, then starts exactly that plan.

use axum::Router;

use crate::{error::Result, page::SeeOther, state::Console};

/// A run that somebody may want to start.
#[derive(Clone, Debug, Default)]
pub struct Proposal {
    /// What it does, as the page's title: "Isolate web-1".
    pub title: String,
    pub playbook_yaml: String,
    pub inputs: serde_json::Map<String, serde_json::Value>,
    /// The incident that it starts in. Empty: none.
    pub incident_id: String,
    /// The command that does the same.
    pub command: String,
    /// Shown above the plan's own warnings.
    pub warnings: Vec<String>,
    /// The address that follows the start, with `{run}` in place of the run's id. Empty: the run's page.
    pub then: String,
}

impl Proposal {
    pub fn of_job(title: impl Into<String>, command: impl Into<String>, job: &adhoc::job::Job) -> Proposal {
        Proposal {
            title: title.into(),
            playbook_yaml: job.yaml(),
            inputs: job.inputs.clone(),
            command: command.into(),
            warnings: job.warnings.clone(),
            ..Proposal::default()
        }
    }
}

/// Plans the run, and leads to the page that shows the plan and starts it.
pub async fn show(console: &Console, proposal: Proposal) -> Result<SeeOther>;

/// Like [`show`], but a plan that only observes starts at once, as in the command.
pub async fn observe(console: &Console, proposal: Proposal) -> Result<SeeOther>;
