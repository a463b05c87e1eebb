//! The button that removes what a finding or a row is about. It leads to the plan.

use adhoc::{job::Job, parameters};
use axum::extract::State;
use catalogue::{Json, findings::Remedy};
use maud::{Markup, html};

use crate::{
    error::{Error, Result},
    page::SeeOther,
    params::Params,
    start::{self, Proposal},
    state::Console,
    ui::{self, form},
};

/// The characters of a name on a button, and of the longer text that tells two buttons apart.
const NAME_CHARS_MAX: usize = 24;
const EXACT_CHARS_MAX: usize = 400;

pub(super) fn buttons<'a>(host: &str, remedies: impl IntoIterator<Item = &'a Remedy>) -> Markup {
    let remedies = Vec::from_iter(remedies);
    html! {
        @for remedy in &remedies {
            @let exact = values::escape::json(&remedy.to_json().to_string());
            (form::button("ask/remove", "long", &label(remedy, &remedies), &[("host", host), ("remedy", &exact)]))
        }
    }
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

/// Adds what sets a remedy apart from others with the same words. A unit and its link have the same name, for example.
fn label(remedy: &Remedy, all: &[&Remedy]) -> String {
    let words = words(remedy);
    let twins = Vec::from_iter(all.iter().filter(|other| self::words(other) == words));
    let fields: [fn(&Remedy) -> &Option<String>; 5] = [
        |one| &one.path,
        |one| &one.unit,
        |one| &one.user,
        |one| &one.text,
        |one| &one.fingerprint,
    ];
    let differences = fields
        .iter()
        .filter(|field| twins.iter().any(|twin| field(twin) != field(remedy)))
        .filter_map(|field| field(remedy).as_deref());
    differences.fold(words, |label, text| {
        format!("{label} ({})", ui::short(text, EXACT_CHARS_MAX))
    })
}

fn words(remedy: &Remedy) -> String {
    checks::remedy::words(remedy, |object| {
        ui::short(object.rsplit('/').next().unwrap_or(object), NAME_CHARS_MAX)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remove_labels_tell_all_buttons_apart() {
        let all: [Remedy; 5] = serde_json::from_value(serde_json::json!([
            {"action": "file.quarantine", "path": "/a/x"},
            {"action": "file.quarantine", "path": "/b/x"},
            {"action": "file.quarantine", "path": "/b/y"},
            {"action": "service.disable", "path": "/etc/crontab", "text": "one"},
            {"action": "service.disable", "path": "/etc/crontab", "text": "two"},
        ]))
        .unwrap();
        let all = all.each_ref();
        assert_eq!(
            all.map(|remedy| label(remedy, &all)),
            [
                "Quarantine x (/a/x)",
                "Quarantine x (/b/x)",
                "Quarantine y",
                "Take the line out of crontab (one)",
                "Take the line out of crontab (two)"
            ]
        );
    }

    #[test]
    fn remove_plans_only_a_removal_on_its_own_host() {
        let plan =
            |remedy: &str| proposal(&Params::parse(format!("host=web-1&remedy={remedy}").as_bytes())).ok();
        let planned = plan(r#"{"action":"account.disable","user":"toor","connection":"ldap"}"#).unwrap();
        assert_eq!(planned.title, "Disable toor on web-1");
        assert_eq!(planned.command, "cordon do account.disable web-1 -- user=toor");
        assert!(!planned.source.yaml().contains("ldap"));
        assert!(plan(r#"{"action":"host.run"}"#).is_none());
    }
}
