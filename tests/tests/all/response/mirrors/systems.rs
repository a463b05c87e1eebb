//! Mocks of PagerDuty, Jira and Slack that keep state, after the makers' descriptions of their APIs.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use futures::{SinkExt as _, StreamExt as _};
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use testbed::{Received, Receiver, World};
use tokio::net::{TcpListener, TcpStream};
use tokio_websockets::{Message, ServerBuilder, WebSocketStream};

const CHANNEL: &str = "C0SOC";
/// Cordon's own account at Jira.
const CORDON: &str = "cordon-account";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum System {
    Pager,
    Tickets,
    Chat,
}

/// An incident of PagerDuty.
pub struct Alert {
    key: String,
    pub summary: String,
    pub status: &'static str,
    pub notes: Vec<Value>,
    pub log: Vec<Value>,
}

/// An issue of Jira.
pub struct Issue {
    pub fields: Value,
    pub category: &'static str,
    pub resolution: Option<&'static str>,
    /// Its workflow has no way out of its status.
    pub is_final: bool,
    pub comments: Vec<Value>,
    pub histories: Vec<Value>,
}

#[derive(Default)]
pub struct Records {
    pub alerts: Vec<Alert>,
    pub issues: Vec<Issue>,
    /// Slack's messages, as they are now.
    pub messages: Vec<Value>,
    /// What only the person who has clicked sees.
    pub whispers: Vec<String>,
    /// Once this system has created something, it stops this process, which therefore never reads the answer.
    pub trap: Option<(System, Pid)>,
}

pub struct Systems {
    pub records: Arc<Mutex<Records>>,
    /// The connections to all three.
    pub config: String,
    sockets: TcpListener,
    _receiver: Receiver,
}

/// The socket on which Slack delivers clicks.
pub struct Socket(WebSocketStream<TcpStream>);

impl Systems {
    pub async fn start(world: &mut World) -> Result<Systems> {
        let sockets = TcpListener::bind((world.address(), 0)).await?;
        let socket_url = format!("ws://{}/link", sockets.local_addr()?);
        let records = Arc::<Mutex<Records>>::default();
        let shared = records.clone();
        let receiver = Receiver::answering(world.address(), move |request| {
            let (status, body) = shared.lock().answer(request, &socket_url);
            (
                status,
                if body.is_null() {
                    String::new()
                } else {
                    body.to_string()
                },
            )
        })
        .await?;
        let (url, key) = (receiver.url(), world.write("key", "made-up")?);
        let config = format!(
            "[connections.oncall]\nkind = 'pagerduty'\nurl = '{url}'\nurls.rest = '{url}'\ncalls_per_minute = 6000\n\
             secret_files = {{routing_key = {key:?}, api_key = {key:?}}}\n\
             [connections.jira]\nkind = 'jira'\nurl = '{url}'\nuser = 'cordon'\npassword_file = {key:?}\nsettings.project = 'SEC'\n\
             [connections.chat]\nkind = 'slack-app'\nurl = '{url}/api'\ntoken_file = {key:?}\ncalls_per_minute = 6000\n\
             secret_files = {{app_token = {key:?}}}\nsettings.to = '#soc'\n"
        );
        Ok(Systems {
            records,
            config,
            sockets,
            _receiver: receiver,
        })
    }

    pub async fn accept_socket(&self) -> Result<Socket> {
        let (stream, _) = self.sockets.accept().await?;
        let (_, mut socket) = ServerBuilder::new().accept(stream).await?;
        socket
            .send(Message::text(json!({"type": "hello"}).to_string()))
            .await?;
        Ok(Socket(socket))
    }
}

impl Socket {
    /// Delivers a click on a message, and waits until Cordon confirms it.
    pub async fn click(&mut self, user: &str, message: &Value, value: &str) -> Result<()> {
        let action = json!({"type": "button", "action_ts": "1767225600.1", "value": value});
        let payload = json!({
            "type": "block_actions", "user": {"id": user}, "channel": {"id": message["channel"]}, "message": message,
            "actions": [action],
        });
        let envelope = json!({"type": "interactive", "envelope_id": "e1", "payload": payload});
        self.0.send(Message::text(envelope.to_string())).await?;
        while self
            .0
            .next()
            .await
            .context("the socket has ended")??
            .as_text()
            .is_none()
        {}
        Ok(())
    }
}

impl Records {
    fn answer(&mut self, request: &Received, socket_url: &str) -> (u16, Value) {
        let url = reqwest::Url::parse(&format!("http://localhost{}", request.path)).unwrap();
        let (path, query) = (url.path(), BTreeMap::from_iter(url.query_pairs().into_owned()));
        let body = serde_json::from_str(&request.body).unwrap_or(Value::Null);
        match path.split('/').collect::<Vec<_>>()[1..] {
            ["api", "apps.connections.open"] => (200, json!({"ok": true, "url": socket_url})),
            ["api", method] => (200, self.slack(method, &query, body)),
            ["rest", "api", "2", ref rest @ ..] => self.jira(&request.method, rest, &query, body),
            ref segments => self.pagerduty(segments, &query, &body),
        }
    }

    fn has_created(&mut self, system: System) {
        if let Some((_, leader)) = self.trap.take_if(|(wanted, _)| *wanted == system) {
            kill_process(leader, Signal::STOP).unwrap();
        }
    }

    fn pagerduty(&mut self, path: &[&str], query: &BTreeMap<String, String>, event: &Value) -> (u16, Value) {
        let taken = (202, json!({"status": "success"}));
        match path {
            ["v2", "change", "enqueue"] => taken,
            ["v2", "enqueue"] => {
                let key = event["dedup_key"].as_str().unwrap();
                let open = self
                    .alerts
                    .iter_mut()
                    .find(|alert| alert.key == key && alert.status != "resolved");
                match (event["event_action"].as_str().unwrap(), open) {
                    ("acknowledge", Some(alert)) => alert.status = "acknowledged",
                    ("resolve", Some(alert)) => alert.status = "resolved",
                    ("trigger", None) => {
                        self.alerts.push(Alert {
                            key: key.to_owned(),
                            summary: event["payload"]["summary"].as_str().unwrap().to_owned(),
                            status: "triggered",
                            notes: Vec::new(),
                            log: Vec::new(),
                        });
                        self.has_created(System::Pager);
                    }
                    _ => {}
                }
                taken
            }
            ["incidents"] => {
                let named = (self.alerts.iter().enumerate())
                    .filter(|(_, alert)| query.get("incident_key") == Some(&alert.key));
                let listed = named.map(|(id, alert)| json!({"id": id.to_string(), "status": alert.status}));
                (200, json!({"incidents": Vec::from_iter(listed)}))
            }
            ["incidents", id, list] => {
                let alert = &self.alerts[id.parse::<usize>().unwrap()];
                (
                    200,
                    json!({*list: if *list == "notes" { &alert.notes } else { &alert.log }}),
                )
            }
            _ => (404, Value::Null),
        }
    }

    fn jira(
        &mut self,
        method: &str,
        path: &[&str],
        query: &BTreeMap<String, String>,
        mut body: Value,
    ) -> (u16, Value) {
        let (key, part) = match path {
            ["search", "jql"] => {
                let has_label = |issue: &Issue| query["jql"].contains(&issue.fields["labels"][0].to_string());
                let found = self
                    .issues
                    .iter()
                    .position(has_label)
                    .map(|at| json!({"key": format!("SEC-{at}")}));
                return (200, json!({"issues": Vec::from_iter(found)}));
            }
            ["issue"] => {
                self.issues.push(Issue {
                    fields: body["fields"].take(),
                    category: "new",
                    resolution: None,
                    is_final: false,
                    comments: Vec::new(),
                    histories: Vec::new(),
                });
                self.has_created(System::Tickets);
                return (201, json!({"key": format!("SEC-{}", self.issues.len() - 1)}));
            }
            ["issue", key, part @ ..] => (key, part),
            _ => return (404, Value::Null),
        };
        let Some(issue) = self.issues.get_mut(key["SEC-".len()..].parse::<usize>().unwrap()) else {
            return (404, json!({"errorMessages": ["Issue does not exist"]}));
        };
        match (method, part) {
            ("GET", ["comment"]) => (200, json!({"comments": issue.comments})),
            ("POST", ["comment"]) => (201, issue.comment(CORDON, body["body"].as_str().unwrap())),
            ("POST", ["transitions"]) => {
                issue.move_to(
                    CORDON,
                    if body["transition"]["id"] == "31" {
                        "done"
                    } else {
                        "new"
                    },
                );
                (204, Value::Null)
            }
            _ => {
                let transitions = [("11", "To Do", "new"), ("31", "Done", "done")].map(
                    |(id, name, to)| json!({"id": id, "name": name, "to": {"statusCategory": {"key": to}}}),
                );
                let transitions = if issue.is_final { &[][..] } else { &transitions };
                let fields = json!({
                    "status": {"statusCategory": {"key": issue.category}}, "creator": {"accountId": CORDON},
                    "resolution": issue.resolution.map(|name| json!({"name": name})),
                });
                (
                    200,
                    json!({"fields": fields, "transitions": transitions, "changelog": {"histories": issue.histories}}),
                )
            }
        }
    }

    fn slack(&mut self, method: &str, query: &BTreeMap<String, String>, mut body: Value) -> Value {
        match method {
            "users.conversations" => json!({"ok": true, "channels": [{"id": CHANNEL, "name": "soc"}]}),
            "conversations.open" => {
                json!({"ok": true, "channel": {"id": format!("D{}", body["users"].as_str().unwrap())}})
            }
            "conversations.history" | "conversations.replies" => {
                let is_listed = |one: &&Value| {
                    one["channel"] == query["channel"] && one["thread_ts"] == json!(query.get("ts"))
                };
                json!({"ok": true, "messages": Vec::from_iter(self.messages.iter().filter(is_listed))})
            }
            "chat.postMessage" => {
                let ts = format!("1767225600.{:06}", self.messages.len());
                (body["ts"], body["bot_id"]) = (json!(ts), json!("B1"));
                self.messages.push(body);
                self.has_created(System::Chat);
                json!({"ok": true, "ts": ts})
            }
            "chat.update" => {
                let message = self
                    .messages
                    .iter_mut()
                    .find(|one| one["ts"] == body["ts"])
                    .unwrap();
                (message["text"], message["blocks"]) = (body["text"].take(), body["blocks"].take());
                json!({"ok": true, "ts": message["ts"]})
            }
            "chat.postEphemeral" => {
                self.whispers.push(body["text"].as_str().unwrap().to_owned());
                json!({"ok": true})
            }
            _ => json!({"ok": false, "error": "unknown_method"}),
        }
    }
}

impl Issue {
    pub fn comment(&mut self, account: &str, text: &str) -> Value {
        let id = self.comments.len().to_string();
        let comment = json!({"id": id, "body": text, "author": {"accountId": account}, "created": "2026-01-01T00:00:00.000+0000"});
        self.comments.push(comment.clone());
        comment
    }

    pub fn move_to(&mut self, account: &str, category: &'static str) {
        self.category = category;
        let id = self.histories.len().to_string();
        self.histories
            .push(json!({"id": id, "author": {"accountId": account}, "items": [{"field": "status"}]}));
    }
}

impl Alert {
    pub fn resolve(&mut self, user: &str) {
        self.status = "resolved";
        self.log.push(
            json!({"id": "L1", "type": "resolve_log_entry", "agent": {"id": user, "type": "user_reference"}}),
        );
    }
}
