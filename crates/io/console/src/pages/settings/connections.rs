//! The connections to other systems: their tests, and the forms that add, replace and remove one.
//!
//! No page has a secret in it, also not one that a refused form has just sent.

use adhoc::connections::{
    self, Draft, Form, Options, Outcome,
    form::{ALLOW_PLAIN, Input},
};
use axum::{
    Router,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse, Response},
    routing::{get, post},
};
use client::Api;
use maud::{Markup, html};
use proto::v1;

use super::Tab;
use crate::{
    error::{Error, Result},
    link,
    page::{Page, SeeOther},
    params::Params,
    state::Console,
    ui::{self, Tone, form},
};

pub(super) const PATH: &str = "connections";
/// It is not below [`PATH`], where any word may be the name of a connection.
const FORM_PATH: &str = "connection";
/// Keeps the controls of a connection's keys apart from the form's own.
const KEY_PREFIX: &str = "key.";

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/connections", get(list))
        .route("/connections/{name}", get(show))
        .route("/connections/{name}/test", post(test))
        .route("/connections/{name}/move", post(move_in))
        .route("/connections/{name}/remove", post(remove))
        .route("/connection", get(edit).post(save))
}

async fn list(State(console): State<Console>, query: Params) -> Result<Page> {
    let client = &mut *console.client();
    let listed = client
        .call(Api::list_connections, &v1::ListConnectionsRequest {})
        .await?;
    let (shown, links) = ui::window(&listed.connections, PATH, &query)?;
    let rows = html! {
        @for connection in shown {
            tr {
                td { strong { a href=(link::to(PATH, &connection.name)) { (connection.name) } } }
                td data-label="Kind" { (connection.kind) }
                td.wide {
                    @if connection.problem.is_empty() { (ui::short(&connection.summary, 200)) }
                    @else { (ui::badge(Tone::Bad, "problem")) " " (ui::short(&connection.problem, 200)) }
                }
                td data-label="Kept" { (place(connection, &listed.coordinator)) }
                td { (test_button(&connection.name)) }
            }
        }
    };
    let kinds = connections::kinds(client).await?;
    let kinds = Vec::from_iter(kinds.iter().map(|kind| (kind.as_str(), kind.as_str())));
    let body = html! {
        @if shown.is_empty() {
            (ui::empty("There is no connection yet.", html! { "Begin with your chat, such as " a href=(link::with(FORM_PATH, &[("kind", "slack")])) { "Slack" } "." }))
        } @else {
            div.wrapping { (ui::table(&["Connection", "Kind", "Summary", "Kept", "Test"], rows)) }
            (links)
        }
        (ui::card("Add a connection", html! {
            form.form method="get" action=(FORM_PATH) {
                (form::select("Kind", "kind", "slack", &kinds))
                button { "Continue" }
            }
        }))
    };
    Ok(super::page(
        &console,
        Tab::Connections,
        "Settings",
        "cordon connection list",
        body,
    )
    .await)
}

fn place(connection: &v1::ConfiguredConnection, coordinator: &str) -> String {
    match (connection.is_stored, connection.is_in_files) {
        (true, _) => "in the cluster".to_owned(),
        (false, true) => format!("in the files of {coordinator}"),
        (false, false) => "by Cordon".to_owned(),
    }
}

fn test_button(name: &str) -> Markup {
    form::button(&format!("{}/test", link::to(PATH, name)), "", "Test", &[])
}

async fn show(State(console): State<Console>, Path(name): Path<String>) -> Result<Page> {
    one(&console, &name, html! {}).await
}

/// The page of one connection, with the news of the form that has led to it.
async fn one(console: &Console, name: &str, news: Markup) -> Result<Page> {
    let listed = console
        .client()
        .call(Api::list_connections, &v1::ListConnectionsRequest {})
        .await?;
    let found = listed
        .connections
        .iter()
        .find(|connection| connection.name == name);
    let connection = found.ok_or_else(|| {
        Error::not_found(
            format!("there is no connection {name}"),
            "choose one under Settings",
        )
    })?;
    let path = link::to(PATH, name);
    let body = html! {
        (news)
        @if !connection.problem.is_empty() { (ui::notice(Tone::Bad, html! { p.any { (ui::sentence(&connection.problem)) } })) }
        (ui::card("This connection", ui::facts(&[
            ("Kind", html! { (connection.kind) }),
            ("Summary", html! { @if !connection.summary.is_empty() { span.any { (connection.summary) } } }),
            ("Kept", html! { (place(connection, &listed.coordinator)) }),
            ("Provides", html! { (connection.actions.join(", ")) }),
        ])))
        @if connection.is_stored {
            (ui::card("Remove it", form::post(&format!("{path}/remove"), html! {
                p { "Its secrets are lost. Pages and playbooks that use it will fail." }
                (form::required("Type its name", "confirm", ""))
                button.danger { "Remove the connection" }
            })))
        } @else if connection.is_in_files {
            (ui::card("Move it into the cluster", html! {
                p { "Every coordinator then has it, and you can change it here." }
                div.row { (form::button(&format!("{path}/move"), "", "Move it", &[])) }
            }))
        }
    };
    let announces = listed
        .approval_recipients
        .iter()
        .any(|to| to.split(':').next() == Some(name));
    let change = link::with(
        FORM_PATH,
        &[
            ("kind", &connection.kind),
            ("name", name),
            ("replace", "true"),
            ("approvals", if announces { "true" } else { "" }),
        ],
    );
    let actions =
        html! { (test_button(name)) @if connection.is_stored { a.button href=(change) { "Change" } } };
    let command = ui::shell(["cordon", "connection", "test", name]);
    Ok(super::page(console, Tab::Connections, name, &command, body)
        .await
        .actions(actions))
}

async fn test(State(console): State<Console>, Path(name): Path<String>) -> Result<Page> {
    let request = v1::TestConnectionRequest { name: name.clone() };
    let reply = console
        .client()
        .call_within(connections::TEST_TIMEOUT, Api::test_connection, &request)
        .await?;
    let (tone, words) = match reply.error_code.is_empty() {
        true => (Tone::Good, "It works"),
        false => (Tone::Bad, "It fails"),
    };
    let news = html! {
        p { strong { (words) " from the coordinator " (reply.coordinator) "." } }
        p.any { (ui::sentence(&ui::short(&reply.message, 2000))) }
    };
    one(&console, &name, ui::notice(tone, news)).await
}

async fn move_in(State(console): State<Console>, Path(name): Path<String>) -> Result<SeeOther> {
    connections::move_from_files(&mut console.client(), &name).await?;
    Ok(SeeOther(link::to(PATH, &name)))
}

async fn remove(State(console): State<Console>, Path(name): Path<String>, form: Params) -> Result<SeeOther> {
    if form.text("confirm") != name {
        return Err(Error::invalid(
            "nothing was removed",
            format!("go back and type `{name}`"),
        ));
    }
    connections::remove(&mut console.client(), &name).await?;
    Ok(SeeOther(PATH.to_owned()))
}

async fn edit(State(console): State<Console>, query: Params) -> Result<Page> {
    let kind = Form::of(Some(&mut console.client()), query.required("kind")?).await?;
    Ok(form_page(&console, &kind, &query, html! {}).await)
}

async fn save(State(console): State<Console>, form: Params) -> Result<Response> {
    let kind = Form::of(Some(&mut console.client()), form.required("kind")?).await?;
    let problem = match store(&console, &kind, &form).await {
        Ok(Outcome::Stored(verified)) => {
            let news = html! {
                p { strong { "Every coordinator has this connection now." } }
                p.any { (ui::sentence(verified.as_deref().unwrap_or("it was not tested"))) }
            };
            return Ok(one(&console, form.text("name"), ui::notice(Tone::Plain, news))
                .await
                .into_response());
        }
        Ok(Outcome::FailedTest(why)) => Error::invalid(
            format!("the test has failed, so nothing was changed: {why}"),
            "correct the form, and give its secrets again",
        ),
        Err(error) if error.0.approval_id.is_some() => return Err(error),
        Err(error) => error,
    };
    Ok((
        StatusCode::BAD_REQUEST,
        form_page(&console, &kind, &form, problem.notice()).await,
    )
        .into_response())
}

async fn store(console: &Console, kind: &Form, form: &Params) -> Result<Outcome> {
    let answer = |key: &str| form.text(&format!("{KEY_PREFIX}{key}"));
    let mut draft = Draft::from_answers(form.text("kind"), &kind.fields, answer)?;
    if form.has(ALLOW_PLAIN) {
        draft.set_value(ALLOW_PLAIN, "true", false);
    }
    let options = Options {
        may_replace: form.has("replace"),
        announces_approvals: form.has("approvals"),
        must_notify: false,
        skips_test: form.has("no_test"),
    };
    Ok(connections::store(&mut console.client(), form.required("name")?, &draft, options).await?)
}

/// `given` is the query of a new form, or the fields of one that was refused.
async fn form_page(console: &Console, kind: &Form, given: &Params, problem: Markup) -> Page {
    let (kind_name, is_replacing) = (given.text("kind"), given.has("replace"));
    let name = if given.has("name") {
        given.text("name")
    } else {
        kind_name
    };
    let controls = html! {
        (form::hidden("kind", kind_name))
        @if is_replacing {
            (form::hidden("name", name))
            (form::hidden("replace", "true"))
            p { "This replaces all keys of " strong { (name) } ". Give its secrets again: Cordon never shows them, and never sends a stored one to another address." }
        } @else {
            (form::text("Name", "name", name, "Contacts and playbooks use it."))
        }
        @for field in &kind.fields { (control(field, given)) }
        div {
            (form::checkbox("Announce approval requests over it", "approvals", given.has("approvals")))
            (form::checkbox("Allow unencrypted traffic, such as http:// (allow_plain)", ALLOW_PLAIN, given.has(ALLOW_PLAIN)))
            (form::checkbox("Save it without a test", "no_test", given.has("no_test")))
        }
        button.primary { "Test and save" }
    };
    let body = html! {
        (problem)
        div.columns {
            (ui::card("Keys", form::post(FORM_PATH, controls)))
            @if let Some(instructions) = kind.instructions() {
                (ui::card("What to prepare there", html! { p.lines.any { (ui::prose(instructions.trim())) } }))
            }
        }
    };
    let (title, flag) = if is_replacing {
        (format!("Change {name}"), " --replace")
    } else {
        (format!("Connect to {kind_name}"), "")
    };
    let command = ui::shell(["cordon", "connection", "add", kind_name, "--name", name]) + flag;
    super::page(console, Tab::Connections, &title, &command, body).await
}

fn control(field: &connections::form::Field, given: &Params) -> Markup {
    let (name, input) = (format!("{KEY_PREFIX}{}", field.key), Input::of(&field.key));
    let key = field
        .key
        .trim_start_matches("settings.")
        .trim_start_matches("secret_files.");
    let key = if input == Input::Text {
        key
    } else {
        key.trim_end_matches("_file")
    };
    let need = match field.only_with {
        Some(other) => format!(" (only with {})", other.trim_end_matches("_file")),
        None if field.is_required => String::new(),
        None => " (optional)".to_owned(),
    };
    let (label, hint) = (format!("{key}{need}"), ui::capital(&field.about));
    match input {
        Input::Text => form::text(
            &label,
            &name,
            given.all(&name).next().unwrap_or(&field.default),
            &hint,
        ),
        Input::Secret => form::field(
            &label,
            &hint,
            html! { input type="password" name=(name) autocomplete="new-password"; },
        ),
        Input::File => form::area(
            &label,
            &name,
            "",
            &format!("{}. Paste its text.", hint.trim_end_matches('.')),
        ),
    }
}
