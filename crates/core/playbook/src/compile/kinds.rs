//! The eight kinds of steps.

use std::collections::BTreeMap;

use expr::Place;
use expr::document::{ReadFields, ReadTemplates};
use expr::nearest;
use expr::yaml::{Data, Node};
use serde_json::Value;

use super::Compiler;
use super::action::with_defaults;
use super::fields::{self, Fields};
use super::template::Context;
use super::top::undeclared;
use crate::manifest::{DEPTH_MAX, Expression, Field, Kind, Rule, ScoreRule, Template};

/// The most rules in one table.
const RULES_MAX: usize = 1_000;
/// The default of `max_depth`.
const DEPTH_DEFAULT: u32 = 4;
/// The notification channels.
pub(super) const CHANNELS: &[&str] = &["log", "webhook", "email", "slack", "pagerduty", "teams"];

impl Compiler {
    pub(super) fn kind(
        &mut self,
        name: &str,
        place: Place,
        fields: &Fields<'_>,
        at: &Context,
    ) -> Option<Kind> {
        let given: Vec<(&str, &Node)> = fields::KINDS
            .iter()
            .filter_map(|kind| Some((*kind, *fields.get(kind)?)))
            .collect();
        let (kind, node) = match given.as_slice() {
            [one] => *one,
            [] => {
                self.problem(
                    "E0123",
                    place,
                    format!("step `{name}` does nothing"),
                    format!("add one of: {}", fields::KINDS.join(", ")),
                );
                return None;
            }
            [(first, _), (second, _), ..] => {
                self.problem(
                    "E0123",
                    place,
                    format!("step `{name}` has both `{first}` and `{second}`"),
                    "keep one of them, or make two steps",
                );
                return None;
            }
        };
        if let Some(with) = fields.get("with").filter(|_| !["do", "playbook"].contains(&kind)) {
            self.problem(
                "E0122",
                with.place,
                format!("a `{kind}` has no parameters"),
                "leave out `with`",
            );
        }
        let step = Context::Step(name.to_owned());
        Some(match kind {
            "do" => {
                let action = self.text(node, "`do`")?;
                let (mut with, places) = self.with(fields.get("with").copied(), at);
                self.action(&action, node.place, &mut with, &places);
                let with = with_defaults(self.actions.action(&action), with);
                Kind::Do { action, with }
            }
            "decide" => Kind::Decide {
                rules: self.rules(node, &step),
            },
            "score" => Kind::Score {
                rules: self.score(node, &step),
            },
            "ask" => self.ask(node, &step)?,
            "notify" => self.notify(node, at)?,
            "wait_event" => self.wait_event(node, name)?,
            "playbook" => {
                let (with, _) = self.with(fields.get("with").copied(), at);
                self.sub_playbook(node, with)?
            }
            // A `loop` was unrolled before its steps are compiled.
            _ => return None,
        })
    }

    /// The parameters and their places.
    pub(super) fn with(
        &mut self,
        node: Option<&Node>,
        at: &Context,
    ) -> (BTreeMap<String, Template>, BTreeMap<String, Place>) {
        let (mut with, mut places) = (BTreeMap::new(), BTreeMap::new());
        let Some(node) = node else { return (with, places) };
        for (key, value) in self.entries(node, "`with`") {
            places.insert(key.name.clone(), key.place);
            let template = match self.watch(|compiler| compiler.template(value, at)) {
                (Some(template), false) => template,
                // The parameter counts as given, with a value that no further check can judge.
                _ => Template::Expression(Expression("null".to_owned())),
            };
            with.insert(key.name.clone(), template);
        }
        (with, places)
    }

    fn rules(&mut self, node: &Node, at: &Context) -> Vec<Rule> {
        let Data::List(items) = &node.data else {
            self.problem(
                "E0124",
                node.place,
                "`decide` must be a list of rules",
                "- {when: condition, set: {name: value}}, last - {else: {...}}",
            );
            return Vec::new();
        };
        if self.are_too_many(items, node) {
            return Vec::new();
        }
        let mut rules = Vec::new();
        let mut is_known = true;
        let outer = self.assumed.len();
        for (number, item) in items.iter().enumerate() {
            let Some(fields) = self.fields(item, "a rule", fields::RULE) else {
                is_known = false;
                continue;
            };
            match (fields.get("when"), fields.get("set"), fields.get("else")) {
                (Some(when), Some(set), None) => {
                    let when = self.condition(when, at);
                    let asked = self.asked(when.as_ref());
                    self.assumed.push((asked, true));
                    let set = self.set(set, at);
                    // Later rules are evaluated only if this one is false.
                    self.assumed.pop();
                    self.assumed.push((asked, false));
                    rules.push(Rule { when, set });
                }
                (None, None, Some(set)) => {
                    if number + 1 < items.len() {
                        self.problem(
                            "E0125",
                            set.place,
                            "`else` must be the last rule: later rules never match",
                            "move it to the end",
                        );
                    }
                    let set = self.set(set, at);
                    rules.push(Rule { when: None, set });
                }
                _ => {
                    is_known = false;
                    self.problem(
                        "E0124",
                        item.place,
                        "a rule needs `when` and `set`; the last rule needs `else`",
                        "- {when: condition, set: {name: value}}",
                    );
                }
            }
        }
        self.assumed.truncate(outer);
        if items.iter().all(|item| item.get("else").is_none()) {
            self.problem(
                "E0126",
                node.place,
                "a `decide` needs an `else` for the case that no rule matches",
                "add `- {else: {...}}` as the last rule",
            );
        }
        if !is_known {
            // The step's output is then unknown.
            rules.clear();
        }
        rules
    }

    /// Reports a table with too many rules. People must read them, and each is checked against all earlier ones.
    fn are_too_many(&mut self, rules: &[Node], node: &Node) -> bool {
        let are_too_many = rules.len() > RULES_MAX;
        if are_too_many {
            self.problem(
                "E0003",
                node.place,
                format!("the table has {} rules; the limit is {RULES_MAX}", rules.len()),
                "look values up in a list, as in `x in config.known`, or split the table",
            );
        }
        are_too_many
    }

    fn set(&mut self, node: &Node, at: &Context) -> BTreeMap<String, Template> {
        let entries = self.entries(node, "`set`").iter();
        let set = entries.map(|(key, value)| {
            // A name is set also where its value did not compile.
            let value = self.template(value, at);
            (key.name.clone(), value.unwrap_or(Template::Literal(Value::Null)))
        });
        set.collect()
    }

    fn score(&mut self, node: &Node, at: &Context) -> Vec<ScoreRule> {
        let Data::List(items) = &node.data else {
            self.problem(
                "E0135",
                node.place,
                "`score` must be a list of rules",
                "- {add: 10, when: condition, note: why}",
            );
            return Vec::new();
        };
        if items.is_empty() {
            self.problem(
                "E0135",
                node.place,
                "a `score` without rules is always 0",
                "add a rule",
            );
        }
        if self.are_too_many(items, node) {
            return Vec::new();
        }
        let mut rules = Vec::new();
        for item in items {
            let Some(fields) = self.fields(item, "a rule", fields::SCORE_RULE) else {
                continue;
            };
            let add = match fields.get("add").map(|n| &n.data) {
                Some(Data::Int(add)) if i32::try_from(*add).is_ok() => Some(*add),
                _ => None,
            };
            let when = fields.get("when").and_then(|n| self.condition(n, at));
            let note = fields.get("note").and_then(|n| {
                self.refuse_references(n, "a note is fixed text: explain the rule without expressions");
                self.text(n, "`note`")
            });
            match (add, when, fields.contains_key("when")) {
                (Some(add), Some(when), _) => rules.push(ScoreRule { add, when, note }),
                (Some(_), None, true) => {}
                _ => self.problem(
                    "E0135",
                    item.place,
                    "a rule needs `add` (a whole number) and `when`",
                    "- {add: 10, when: condition, note: why}",
                ),
            }
        }
        rules
    }

    fn ask(&mut self, node: &Node, at: &Context) -> Option<Kind> {
        let fields = self.fields(node, "`ask`", fields::ASK)?;
        let roles = self.roles(fields.get("roles").copied(), node.place, "`ask`", "E0136");
        let expires_ms = self.expires(&fields, node.place, "`ask`", "E0136");
        let text = fields.get("text").and_then(|n| self.template(n, at));
        let mut form = BTreeMap::new();
        match fields.get("form") {
            None => self.problem(
                "E0136",
                node.place,
                "an `ask` needs a `form`",
                "form: {name: {type: string}}",
            ),
            Some(node) => {
                for (key, value) in self.entries(node, "`form`") {
                    self.identifier(&key.name, key.place, "a field");
                    let field = self.field(&key.name, value, at).unwrap_or_else(|| Field {
                        input: undeclared(),
                        default: None,
                    });
                    form.insert(key.name.clone(), field);
                }
            }
        }
        Some(Kind::Ask {
            roles: roles?,
            text,
            expires_ms: expires_ms?,
            form,
        })
    }

    fn field(&mut self, name: &str, node: &Node, at: &Context) -> Option<Field> {
        let fields = self.fields(node, "a field", fields::FIELD)?;
        let mut input = self.input_of(name, node.place, &fields)?;
        let default = match fields.get("default") {
            None => None,
            Some(node) => match self.template(node, at)? {
                optional @ Template::Literal(serde_json::Value::Null) => {
                    // Null has always been a valid value of the type `json`.
                    self.needs_level_5 |= crate::bind::check(&input, &serde_json::Value::Null).is_err();
                    Some(optional)
                }
                Template::Literal(value) => {
                    let value = self.default_of(name, &input, &value, node.place)?;
                    input.default = None;
                    Some(Template::Literal(value))
                }
                computed => Some(computed),
            },
        };
        Some(Field { input, default })
    }

    fn notify(&mut self, node: &Node, at: &Context) -> Option<Kind> {
        let fields = self.fields(node, "`notify`", fields::NOTIFY)?;
        let to = self.recipients(fields.get("to").copied(), node.place, at);
        let severity = fields.get("severity").and_then(|n| self.template(n, at));
        let Some(text) = fields.get("text") else {
            self.problem("E0137", node.place, "a `notify` needs `text`", "add `text:`");
            return None;
        };
        if matches!(text.data, Data::Null) {
            self.problem(
                "W0409",
                node.place,
                "`text` is empty, so the message says `null`",
                "write the message after `text:`",
            );
        }
        Some(Kind::Notify {
            to: to?,
            severity,
            text: self.template(text, at)?,
        })
    }

    /// Compiles `KIND:ADDRESS` recipients. The kind must be a literal, so that plans know it.
    pub(super) fn recipients(
        &mut self,
        node: Option<&Node>,
        place: Place,
        at: &Context,
    ) -> Option<Vec<Template>> {
        let Some(Data::List(items)) = node
            .map(|n| &n.data)
            .filter(|d| !matches!(d, Data::List(l) if l.is_empty()))
        else {
            self.problem(
                "E0137",
                node.map_or(place, |n| n.place),
                "the recipients must be a list",
                "to: [\"email:soc@example.org\", \"log:soc\"]",
            );
            return None;
        };
        let mut all = Vec::new();
        for item in items {
            let text = self.text(item, "a recipient")?;
            let kind = text.split(':').next().unwrap_or_default();
            if !CHANNELS.contains(&kind) || !text.contains(':') {
                let hint = match kind.starts_with("${") {
                    true => format!(
                        "write the kind before the expression, as in \"email:${{...}}\"; the kinds are: {}",
                        CHANNELS.join(", ")
                    ),
                    false => nearest::hint(kind, CHANNELS.iter().copied()),
                };
                self.problem(
                    "E0137",
                    item.place,
                    format!("`{text}` is not a valid recipient (KIND:ADDRESS)"),
                    hint,
                );
                continue;
            }
            all.push(self.template(item, at)?);
        }
        Some(all)
    }

    fn wait_event(&mut self, node: &Node, name: &str) -> Option<Kind> {
        let fields = self.fields(node, "`wait_event`", fields::WAIT_EVENT)?;
        let class = self.class(fields.get("event").copied(), node.place);
        let when = fields
            .get("when")
            .and_then(|n| self.condition(n, &Context::Event(name.to_owned())));
        let expires_ms = self.expires(&fields, node.place, "`wait_event`", "E0145");
        Some(Kind::WaitEvent {
            class: class?,
            when,
            expires_ms: expires_ms?,
        })
    }

    /// The name of an OCSF class.
    pub(super) fn class(&mut self, node: Option<&Node>, place: Place) -> Option<String> {
        let Some(node) = node else {
            self.problem(
                "E0145",
                place,
                "the event class is missing",
                "event: detection_finding",
            );
            return None;
        };
        let class = self.text(node, "a class of events")?;
        let known = || expr::ocsf::CLASSES.iter().map(|(_, name)| *name);
        let canonical = expr::ocsf::class_uid(&class).and_then(expr::ocsf::class_name);
        if canonical.is_none_or(|name| name != class) {
            let hint = match nearest::nearest(&class, known()) {
                Some(near) => format!("did you mean `{near}`?"),
                None => {
                    "the classes are on https://schema.ocsf.io, written like `detection_finding`".to_owned()
                }
            };
            self.problem("E0145", node.place, format!("OCSF has no class `{class}`"), hint);
            return None;
        }
        Some(class)
    }

    fn sub_playbook(&mut self, node: &Node, with: BTreeMap<String, Template>) -> Option<Kind> {
        let fields = self.fields(node, "`playbook`", fields::SUB_PLAYBOOK)?;
        let Some(name) = fields.get("name") else {
            self.problem(
                "E0144",
                node.place,
                "which playbook?",
                "playbook: {name: ..., version: 1}",
            );
            return None;
        };
        let place = name.place;
        let name = self.text(name, "the name of a playbook")?;
        if let Some(own) = name.strip_prefix(crate::library::PREFIX) {
            self.needs_level_4 = true;
            if crate::library::find(own).is_none() {
                let what = format!("the library has no playbook `{own}`");
                self.problem("E0108", place, what, "`cordon playbook list` names its playbooks");
            }
        } else if !super::top::is_playbook_name(&name) {
            self.problem(
                "E0108",
                place,
                format!("`{name}` is not a valid playbook name"),
                "use 1 to 63 characters of a-z, 0-9 and -",
            );
        }
        Some(Kind::Playbook {
            name,
            version: fields
                .get("version")
                .and_then(|n| self.count(n, "`version`", 1, u32::MAX)),
            wait: fields.get("wait").is_none_or(|n| self.flag(n, "`wait`")),
            depth_max: fields.get("max_depth").map_or(Some(DEPTH_DEFAULT), |n| {
                self.count(n, "`max_depth`", 1, DEPTH_MAX)
            })?,
            with,
        })
    }

    /// Names of roles.
    pub(super) fn roles(
        &mut self,
        node: Option<&Node>,
        place: Place,
        what: &str,
        code: &'static str,
    ) -> Option<Vec<String>> {
        let items = match node.map(|n| &n.data) {
            Some(Data::List(items)) if !items.is_empty() => items,
            _ => {
                self.problem(
                    code,
                    node.map_or(place, |n| n.place),
                    format!("{what} needs `roles`: a list of those who may answer"),
                    "roles: [soc-lead]",
                );
                return None;
            }
        };
        let mut roles = Vec::new();
        for item in items {
            let role = self.text(item, "a role")?;
            if !super::top::is_playbook_name(&role) {
                self.problem(
                    code,
                    item.place,
                    format!("`{role}` is not a valid role name"),
                    "use 1 to 63 characters of a-z, 0-9 and -",
                );
            }
            if !roles.contains(&role) {
                roles.push(role);
            }
        }
        Some(roles)
    }

    /// Reads `expires`, which is required for every wait on people or events.
    pub(super) fn expires(
        &mut self,
        fields: &Fields<'_>,
        place: Place,
        what: &str,
        code: &'static str,
    ) -> Option<u64> {
        match fields.get("expires") {
            Some(node) => self.deadline(node, "`expires`"),
            None => {
                self.problem(
                    code,
                    place,
                    format!("{what} without `expires` could wait for ever"),
                    "add `expires: 30m`",
                );
                None
            }
        }
    }
}
