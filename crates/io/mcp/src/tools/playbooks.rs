//! Playbooks, and the actions that they are written with.

use adhoc::start;
use client::{Api, ErrorKind, Result, view};
use playbook::{Compiled, Problem, Problems};
use proto::v1;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Session, Tool, invalid, refusal};

/// `library:NAME`, `published:NAME`, `published:NAME@VERSION`, or the YAML text of a playbook. Not a file's path.
#[derive(Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct Source(String);

impl Source {
    pub async fn text(self, session: &mut Session) -> Result<String> {
        if let Some(name) = self.0.trim().strip_prefix(playbook::library::PREFIX) {
            return adhoc::library::text(&mut session.client, name).await;
        }
        Ok(self.resolve(session).await?.yaml().to_owned())
    }

    pub async fn resolve(self, session: &mut Session) -> Result<start::Source> {
        let given = self.0.trim();
        if let Some(name) = given.strip_prefix(playbook::library::PREFIX) {
            return adhoc::library::source(&mut session.client, name).await;
        }
        if let Some(name) = given.strip_prefix("published:") {
            let (name, version) = match name.split_once('@') {
                None => (name, 0),
                Some((name, version)) => match version.parse() {
                    Ok(number @ 1..) => (name, number),
                    _ => return Err(invalid(format!("`{version}` is not a version of {name}"))),
                },
            };
            let name = name.to_owned();
            let request = v1::GetPlaybookRequest { name, version };
            let published = session.client.call(Api::get_playbook, &request).await?;
            return Ok(start::Source::published(published));
        }
        match given.contains(':') {
            true => Ok(start::Source::Text(self.0)),
            false => Err(invalid(
                "`playbook` must be library:NAME, published:NAME or the text of a playbook",
            )),
        }
    }
}

pub async fn compile(session: &mut Session, yaml: &str) -> Result<std::result::Result<Compiled, Problems>> {
    let actions = adhoc::custom_actions::for_playbook(&mut session.client, yaml).await?;
    (session.compile)(yaml, &actions).map_err(|reason| refusal(ErrorKind::Internal, reason))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListPlaybooks {}

impl Tool for ListPlaybooks {
    const NAME: &str = "list_playbooks";
    const ABOUT: &str = "Lists the playbooks that the team has published, and those of Cordon's library.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let reply = adhoc::library::list(&mut session.client).await?;
        let published: Vec<view::Playbook> = view::list(&reply.playbooks);
        let library = Vec::from_iter(reply.library.iter().map(|playbook| &playbook.name));
        Ok(json!({"published": published, "library": library}))
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GetPlaybook {
    playbook: Source,
}

impl Tool for GetPlaybook {
    const NAME: &str = "get_playbook";
    const ABOUT: &str = "Shows the text of a playbook, which declares its inputs.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        Ok(json!({"playbook_yaml": self.playbook.text(session).await?}))
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DescribeActions {
    /// An action, such as `host.query`. Without it, all actions are listed in brief.
    name: Option<String>,
}

impl Tool for DescribeActions {
    const NAME: &str = "describe_actions";
    const ABOUT: &str =
        "Lists the actions that a playbook's steps can do, or shows the parameters and output of one.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let actions = adhoc::custom_actions::published(&mut session.client).await?;
        let brief = |action: &catalogue::Action| {
            json!({
                "name": action.name, "summary": action.summary, "impact": action.impact.as_str(),
                "runs_on": action.runs_on.as_str(), "inverse": action.inverse,
            })
        };
        let Some(name) = self.name else {
            return Ok(actions.with_built_in().into_iter().map(brief).collect());
        };
        let action = actions
            .action(&name)
            .ok_or_else(|| refusal(ErrorKind::NotFound, format!("there is no action `{name}`")))?;
        let mut described = brief(action);
        described["parameters_schema"] = action.parameters_schema().clone();
        described["output_schema"] = action.output_schema().clone();
        Ok(described)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ValidatePlaybook {
    playbook: Source,
}

impl Tool for ValidatePlaybook {
    const NAME: &str = "validate_playbook";
    const ABOUT: &str = "Checks a playbook, and lists its problems and warnings with their lines. A small playbook: \
        {playbook: look, version: 1, targets: {web: {hosts: [web-1]}}, steps: {info: {do: host.info, targets: web}}}";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let yaml = self.playbook.text(session).await?;
        let found = match compile(session, &yaml)
            .await?
            .and_then(|compiled| compiled.validated(&yaml))
        {
            Ok(compiled) => compiled.warnings,
            Err(problems) => problems.list,
        };
        let (warnings, problems): (Vec<_>, Vec<_>) = found.into_iter().partition(Problem::is_warning);
        let placed = view::list::<Problem, Placed>;
        Ok(json!({"ok": problems.is_empty(), "problems": placed(&problems), "warnings": placed(&warnings)}))
    }
}

client::view! {
    struct Placed(problem: &Problem) {
        code: &'static str, line: u32 = problem.place.line, column: u32 = problem.place.column,
        message: String, hint: String,
    }
}
