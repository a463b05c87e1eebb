//! A company's Okta and Microsoft 365, as far as a takeover needs them. Model-written after Okta's OpenAPI description and
//! the reference of Microsoft Graph. A request that they do not describe fails the test.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use testbed::Received;

#[derive(Default)]
pub struct User {
    pub is_suspended: bool,
    pub sessions: usize,
    pub factors: Vec<Value>,
    pub rules: Vec<Value>,
    pub has_mail: bool,
}

#[derive(Default)]
pub struct Tenant {
    /// By login.
    pub users: BTreeMap<String, User>,
    pub tokens: Vec<Value>,
    system_log: Vec<Value>,
    audit_log: Vec<Value>,
    searches: Vec<Value>,
    /// Searches of the audit log do not end, and a rule that was turned off still shows as on.
    pub is_slow: bool,
    /// Whether a caller is waiting because of that.
    pub has_delayed: bool,
    pub unexpected: Vec<String>,
}

type Query = BTreeMap<String, String>;

fn ago(minutes: i64) -> String {
    format!("{:.3}", Timestamp::now() - SignedDuration::from_mins(minutes))
}

fn okta_id(login: &str) -> String {
    format!("00u{}", login.replace(['@', '.'], ""))
}

impl Tenant {
    pub fn user(&mut self, login: &str) -> &mut User {
        self.users.entry(login.to_owned()).or_default()
    }

    pub fn log(&mut self, minutes: i64, login: &str, address: &str, event: &str) -> &mut Value {
        let event = json!({
            "uuid": format!("e{}", self.system_log.len()), "published": ago(minutes), "eventType": event, "outcome": {"result": "SUCCESS"},
            "actor": {"id": okta_id(login), "type": "User", "alternateId": login}, "client": {"ipAddress": address},
            "authenticationContext": {"externalSessionId": format!("idx{address}")}, "target": null,
        });
        self.system_log.push_mut(event)
    }

    pub fn sign_in(&mut self, minutes: i64, login: &str, address: &str) {
        self.log(minutes, login, address, "user.session.start");
        self.user(login).sessions += 1;
    }

    pub fn add_factor(&mut self, minutes: i64, login: &str, address: &str, id: &str) {
        self.log(minutes, login, address, "user.mfa.factor.activate");
        self.user(login).factors.push(json!({"id": id, "factorType": "token:software:totp", "status": "ACTIVE", "created": ago(minutes + 1)}));
    }

    pub fn add_token(&mut self, minutes: i64, login: &str, address: &str, id: &str) {
        self.log(minutes, login, address, "system.api_token.create")["target"] =
            json!([{"type": "Token", "id": id, "displayName": "sync"}]);
        self.tokens
            .push(json!({"id": id, "name": "sync", "userId": okta_id(login), "created": ago(minutes)}));
    }

    pub fn audit(&mut self, minutes: i64, login: &str, address: &str, operation: &str, mut data: Value) {
        data["ClientIP"] = format!("{address}:50412").into();
        self.audit_log.push(json!({
            "id": format!("a{}", self.audit_log.len()), "createdDateTime": ago(minutes), "operation": operation,
            "userPrincipalName": login, "clientIp": address, "auditData": data,
        }));
    }

    pub fn add_rule(&mut self, minutes: i64, login: &str, address: &str, name: &str, to: &str) {
        let data =
            json!({"Parameters": [{"Name": "Name", "Value": name}, {"Name": "ForwardTo", "Value": to}]});
        self.audit(minutes, login, address, "New-InboxRule", data);
        let actions = json!({"forwardTo": [{"emailAddress": {"address": to}}]});
        self.user(login).rules.push(
            json!({"id": format!("AQ{minutes}"), "displayName": name, "isEnabled": true, "actions": actions}),
        );
    }

    pub fn answer(&mut self, request: &Received) -> (u16, String) {
        let body = serde_json::from_str(&request.body).unwrap_or_default();
        let (status, body) = self.route(&request.method, &request.path, &body);
        (
            status,
            if body.is_null() {
                String::new()
            } else {
                body.to_string()
            },
        )
    }

    fn route(&mut self, method: &str, target: &str, body: &Value) -> (u16, Value) {
        let url = reqwest::Url::parse(&format!("http://tenant{}", target.replace("%40", "@"))).unwrap();
        let query = url.query_pairs().into_owned().collect();
        let answer = match &Vec::from_iter(url.path().split('/'))[1..] {
            ["api", "v1", path @ ..] => self.okta(method, path, &query),
            ["v1.0", path @ ..] => self.graph(method, path, &query, body),
            _ => None,
        };
        answer.unwrap_or_else(|| {
            self.unexpected.push(format!("{method} {target}"));
            (400, Value::Null)
        })
    }

    fn okta(&mut self, method: &str, path: &[&str], query: &Query) -> Option<(u16, Value)> {
        Some(match (method, path) {
            ("GET", ["logs"]) => {
                let matches = |event: &&Value| {
                    let time = event["published"].as_str().unwrap();
                    let mut terms = query["filter"]
                        .split(" or ")
                        .map(|term| term.split_once(" eq ").unwrap());
                    (&*query["since"]..&*query["until"]).contains(&time)
                        && terms.any(|(field, value)| {
                            let found = field
                                .split('.')
                                .fold(*event, |part, name| &part.get(0).unwrap_or(part)[name]);
                            found == value.trim_matches('"')
                        })
                };
                (
                    200,
                    self.system_log.iter().rev().filter(matches).cloned().collect(),
                )
            }
            ("GET", ["users"]) => (200, json!([])),
            ("GET", ["users", "me"]) => (
                200,
                json!({"id": "00u1", "profile": {"login": "cordon@corp.example"}}),
            ),
            ("GET", ["api-tokens"]) => (200, json!(self.tokens)),
            (_, ["api-tokens", id]) => read_or_delete(method, &mut self.tokens, id)?,
            (_, ["users", name, rest @ ..]) => {
                let Some((login, user)) = self
                    .users
                    .iter_mut()
                    .find(|(login, _)| login == name || okta_id(login) == *name)
                else {
                    return Some((404, json!({"errorCode": "E0000007"})));
                };
                match (method, rest) {
                    ("GET", []) => {
                        let status = if user.is_suspended { "SUSPENDED" } else { "ACTIVE" };
                        (
                            200,
                            json!({"id": okta_id(login), "status": status, "profile": {"login": login, "email": login}}),
                        )
                    }
                    ("GET", ["factors"]) => (200, json!(user.factors)),
                    (_, ["factors", id]) => read_or_delete(method, &mut user.factors, id)?,
                    ("GET", ["roles" | "groups" | "grants" | "devices"]) => (200, json!([])),
                    ("DELETE", ["sessions"]) => {
                        user.sessions = 0;
                        (204, Value::Null)
                    }
                    ("POST", ["lifecycle", change])
                        if *change == if user.is_suspended { "unsuspend" } else { "suspend" } =>
                    {
                        user.is_suspended = !user.is_suspended;
                        (200, json!({}))
                    }
                    _ => return None,
                }
            }
            _ => return None,
        })
    }

    fn graph(&mut self, method: &str, path: &[&str], query: &Query, body: &Value) -> Option<(u16, Value)> {
        let page = |all: Vec<Value>| (200, json!({"value": all}));
        Some(match (method, path) {
            ("POST", ["$batch"]) => {
                let responses = body["requests"].as_array()?.iter().map(|one| {
                    let (status, body) = self.route(
                        one["method"].as_str()?,
                        &format!("/v1.0{}", one["url"].as_str()?),
                        &one["body"],
                    );
                    Some(json!({"id": one["id"], "status": status, "body": body}))
                });
                (200, json!({"responses": responses.collect::<Option<Vec<_>>>()?}))
            }
            ("GET", ["users"]) => {
                let named = self.users.keys().filter(|login| {
                    query
                        .get("$filter")
                        .is_none_or(|filter| filter.contains(&format!("'{login}'")))
                });
                page(
                    named
                        .map(|login| json!({"userPrincipalName": login, "mail": login}))
                        .collect(),
                )
            }
            ("GET", ["users", login, "messages"]) => {
                let copy = json!({"id": "m1", "parentFolderId": "inbox", "isRead": true, "receivedDateTime": ago(super::MAIL_AGE_MINUTES)});
                page(Vec::from_iter(self.users.get(*login)?.has_mail.then_some(copy)))
            }
            ("POST", ["users", login, "messages", "m1", "move"]) => {
                self.users.get_mut(*login)?.has_mail = body["destinationId"] == "inbox";
                (201, json!({"id": "m1"}))
            }
            ("PATCH", ["users", _, "messages", _]) => (404, json!({"error": {"code": "ErrorItemNotFound"}})),
            ("GET", ["users", login, "mailFolders", "inbox", "messageRules"]) => {
                page(self.users.get(*login)?.rules.clone())
            }
            ("GET" | "PATCH", ["users", login, "mailFolders", "inbox", "messageRules", id]) => {
                let rule = self
                    .users
                    .get_mut(*login)?
                    .rules
                    .iter_mut()
                    .find(|rule| rule["id"] == *id)?;
                if method == "PATCH" {
                    (rule["isEnabled"], self.has_delayed) = (body["isEnabled"].clone(), self.is_slow);
                }
                (
                    200,
                    json!({"id": id, "isEnabled": rule["isEnabled"] == true || self.is_slow}),
                )
            }
            ("GET", ["security", "auditLog", "queries"]) => page(self.searches.clone()),
            ("POST", ["security", "auditLog", "queries"]) => {
                let mut search = body.clone();
                (search["id"], search["status"]) = (self.searches.len().to_string().into(), "running".into());
                (201, self.searches.push_mut(search).clone())
            }
            ("GET", ["security", "auditLog", "queries", id]) => {
                let search = self.searches.get_mut(id.parse::<usize>().ok()?)?;
                search["status"] = if self.is_slow { "running" } else { "succeeded" }.into();
                self.has_delayed = self.is_slow;
                (200, search.clone())
            }
            ("GET", ["security", "auditLog", "queries", id, "records"]) => {
                let search = self.searches.get(id.parse::<usize>().ok()?)?;
                let found = self.audit_log.iter().filter(|record| {
                    search["userPrincipalNameFilters"][0] == record["userPrincipalName"]
                        || search["ipAddressFilters"][0] == record["clientIp"]
                });
                page(found.cloned().collect())
            }
            _ => return None,
        })
    }
}

fn read_or_delete(method: &str, all: &mut Vec<Value>, id: &str) -> Option<(u16, Value)> {
    match (method, all.iter().position(|one| one["id"] == id)) {
        (_, None) => Some((404, json!({"errorCode": "E0000007"}))),
        ("GET", Some(at)) => Some((200, all[at].clone())),
        ("DELETE", Some(at)) => {
            all.remove(at);
            Some((204, Value::Null))
        }
        _ => None,
    }
}
