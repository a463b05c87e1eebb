//! The button that removes what a finding or a row is about. It leads to the plan.

use adhoc::{job::Job, parameters};
use axum::extract::State;
use catalogue::{
    Json,
    findings::{Remedy, Removal},
};
use maud::Markup;

use crate::{
    error::{Error, Result},
    page::SeeOther,
    params::Params,
    start::{self, Proposal},
    state::Console,
    ui::{self, form},
};

pub(super) fn button(host: &str, remedy: &Remedy) -> Markup {
    let exact = values::escape::json(&remedy.to_json().to_string());
    form::button(
        "ask/remove",
        "",
        &words(remedy),
        &[("host", host), ("remedy", &exact)],
    )
}

pub(super) async fn plan(State(console): State<Console>, form: Params) -> Result<SeeOther> {
    start::show(&console, proposal(&form)?).await
}

fn proposal(form: &Params) -> Result<Proposal> {
    let host = form.required("host")?;
    let remedy: Remedy = serde_json::from_str(form.required("remedy")?).map_err(|error| {
        Error::invalid(
            format!("the action cannot be read: {error}"),
            "load the page again",
        )
    })?;
    let action = parameters::action(remedy.action.as_str())?;
    let mut job = Job::action(
        &format!("do-{}", action.name),
        action,
        checks::remedy::parameters(&remedy),
    )?;
    job.set_hosts(vec![host.to_owned()]);
    Ok(Proposal::of_job(
        format!("{} on {host}", words(&remedy)),
        checks::remedy::command(host, &remedy),
        &job,
    ))
}

fn words(remedy: &Remedy) -> String {
    let file = remedy.path.as_deref().and_then(|path| path.rsplit('/').next());
    let name = ui::short(
        file.or(remedy.unit.as_deref())
            .or(remedy.user.as_deref())
            .unwrap_or_default(),
        24,
    );
    match remedy.action {
        Removal::RemoveKey => format!("Remove the key of {name}"),
        Removal::DisableService if remedy.text.is_some() => format!("Take the line out of {name}"),
        Removal::DisableService | Removal::DisableAccount => format!("Disable {name}"),
        Removal::Quarantine => match remedy.only {
            Some(which) => format!("Take {} from {name}", which.as_str()),
            None => format!("Quarantine {name}"),
        },
        Removal::Kill => format!("End process {}", remedy.pid.unwrap_or_default()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remove_plans_only_a_removal_on_its_own_host() {
        let plan =
            |remedy: &str| proposal(&Params::parse(format!("host=web-1&remedy={remedy}").as_bytes())).ok();
        let planned = plan(r#"{"action":"account.disable","user":"toor","connection":"ldap"}"#).unwrap();
        assert_eq!(planned.title, "Disable toor on web-1");
        assert_eq!(planned.command, "cordon do account.disable web-1 -- user=toor");
        assert!(!planned.playbook_yaml.contains("ldap"));
        assert!(plan(r#"{"action":"host.run"}"#).is_none());
    }
}
