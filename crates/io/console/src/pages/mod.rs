//! The pages. Each file has a function `routes`, and handlers that return a [`Page`](crate::page::Page).

mod active;
mod alerts;
mod approval;
mod approvals;
mod ask;
mod audit;
mod evidence;
mod home;
mod hosts;
mod incidents;
mod playbooks;
mod readiness;
mod run;
mod runs;
mod search;
mod settings;
mod stores;

pub use ask::LastAnswers;
use axum::Router;

use crate::state::Console;

pub fn routes() -> Router<Console> {
    Router::new()
        .merge(active::routes())
        .merge(alerts::routes())
        .merge(approval::routes())
        .merge(approvals::routes())
        .merge(ask::routes())
        .merge(audit::routes())
        .merge(evidence::routes())
        .merge(home::routes())
        .merge(hosts::routes())
        .merge(incidents::routes())
        .merge(playbooks::routes())
        .merge(readiness::routes())
        .merge(run::routes())
        .merge(runs::routes())
        .merge(search::routes())
        .merge(settings::routes())
        .merge(stores::routes())
}
