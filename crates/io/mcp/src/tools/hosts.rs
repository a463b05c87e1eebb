//! Hosts, and the measures in force.

use adhoc::hosts::LabelTest;
use client::{Api, Result, view};
use proto::v1;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Limit, PAGE_MAX, Session, Tool, cursor};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ListHosts {
    /// Only hosts with these labels, such as `site=berlin,role!=db`.
    select: Option<String>,
    online_only: bool,
    isolated_only: bool,
    limit: Limit,
    /// The `next` of the previous page.
    after: String,
}

client::view! {
    struct Host(agent: &view::Agent) {
        id: String, online: bool,
        labels: view::Labels = agent.labels.clone(),
        isolated: bool = agent.isolation.is_some(),
        problems: usize = agent.problems.len(),
        alarm: String, revoked: bool, unconfirmed: bool, last_attached_ms: u64,
    }
}

impl Tool for ListHosts {
    const NAME: &str = "list_hosts";
    const ABOUT: &str = "Lists hosts with their labels and states. If `next` is not null, there may be more.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let tests = self.select.as_deref().map(LabelTest::parse_all).transpose()?;
        let mut request = v1::ListAgentsRequest {
            after_id: self.after,
            limit: PAGE_MAX,
            online_only: self.online_only,
            isolated_only: self.isolated_only,
            search: None,
        };
        let mut hosts: Vec<Host> = Vec::new();
        loop {
            let page = session.client.call(Api::list_agents, &request).await?;
            for agent in page.agents.iter().map(view::Agent::new) {
                if !tests.iter().flatten().all(|test| test.passes(&agent.labels)) {
                    continue;
                }
                if hosts.len() == self.limit.0 as usize {
                    return Ok(json!({"hosts": hosts, "next": hosts.last().map(|host| &host.id)}));
                }
                hosts.push(Host::new(&agent));
            }
            match cursor(page.next_after_id) {
                Some(next) => request.after_id = next,
                None => return Ok(json!({"hosts": hosts, "next": null})),
            }
        }
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GetHost {
    id: String,
}

impl Tool for GetHost {
    const NAME: &str = "get_host";
    const ABOUT: &str =
        "Shows one host: the facts that it reports, its labels, its isolation and its problems.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let request = v1::GetAgentRequest { id: self.id };
        let agent = session.client.call(Api::get_agent, &request).await?;
        Ok(json!(view::Agent::new(&agent)))
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ListInForce {
    /// Only the measures on this host.
    host: String,
    /// Only the measures of this run.
    run_id: String,
}

impl Tool for ListInForce {
    const NAME: &str = "list_in_force";
    const ABOUT: &str = "Lists what is isolated, blocked, disabled or quarantined now, with the time left.";

    async fn call(self, session: &mut Session) -> Result<Value> {
        let request = v1::ListActiveRequest {
            host: self.host,
            run_id: self.run_id,
            kinds: Vec::new(),
            limit: 0,
            lost_first: false,
        };
        let reply = session.client.call(Api::list_active, &request).await?;
        Ok(json!(view::Active::new(&reply)))
    }
}
