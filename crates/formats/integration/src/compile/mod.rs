//! Text to an [`Integration`]. Every problem is reported, not only the first.

mod alerts;
mod custom;
mod example;
mod field;
mod program;
mod read_back;
mod schema;
mod step;

use expr::document::{Fields, Reader, Variables};
use expr::yaml::{Data, Key, Node};
use expr::{Problems, nearest};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::call::SESSION;
use crate::contract::{Contract, Effect, PREFLIGHT, count, object, required_fields, text};
use crate::definition::{Action, Integration, Setting};

pub use schema::schema;

/// The steps of one action.
const ACTION_STEPS_MAX: usize = 64;

/// Compiles an integration.
///
/// # Errors
/// All problems of the text; their display shows each with its line.
pub fn compile(text: &str) -> Result<Integration, Problems> {
    let (reader, root) = Reader::open(text, "an integration")?;
    let mut compiler = Compiler {
        reader,
        secrets: Value::Null,
    };
    let integration = compiler.integration(&root, &hex::encode(Sha256::digest(text)));
    compiler.reader.finish(integration)
}

struct Compiler {
    reader: Reader,
    /// The schema of `secrets`.
    secrets: Value,
}

impl Compiler {
    fn integration(&mut self, root: &Node, text_sha256: &str) -> Option<Integration> {
        let fields = self.reader.fields(root, "an integration", schema::TOP)?;
        let name = self
            .reader
            .required(&fields, "integration")
            .and_then(|node| self.reader.name(node, "the name"));
        let summary = self.required_text(&fields, "summary");

        let mut settings = Vec::new();
        let schema = self.settings(fields.get("settings"), false, &mut settings);
        self.secrets = self.settings(fields.get("secrets"), true, &mut settings);
        let call = object(
            json!({"key": text(), "now": text(), "now_ms": count(), "origin": text(), "secrets": {"type": "array", "items": text()}}),
            &[],
        );
        let variables = Variables::default()
            .with_schema("settings", schema)
            .with_schema("call", call);

        let login = fields
            .get("login")
            .and_then(|node| self.session_step("login", node, &variables));
        match (fields.get("login"), fields.get("logout")) {
            (Some(_), _) => self.secrets["properties"][SESSION] = text(),
            (None, Some(logout)) => {
                self.reader
                    .invalid(logout.place, "`logout` requires `login`", "add `login`");
            }
            (None, None) => {}
        }
        let with_response = step::with_response(&variables);
        let (mut actions, examples) = (self.actions(&fields, &variables), self.examples(&fields));
        let origin = custom::Origin {
            integration: name.as_deref().unwrap_or_default(),
            text_sha256,
            examples: &examples,
        };
        let declared = self.custom_actions(&fields, &origin, &variables, &mut actions);
        self.read_backs(&fields, &declared, &variables, &mut actions);
        Some(Integration {
            declared,
            alerts: self.alert_sources(&fields, &variables, &mut actions),
            devices: fields
                .get("devices")
                .and_then(|node| Some(self.reader.pattern(node, "`devices`")?.to_string())),
            tried_against: self.optional_text(&fields, "tried_against"),
            instructions: self.optional_text(&fields, "instructions"),
            calls_per_minute: fields.get("calls_per_minute").and_then(|node| {
                self.reader
                    .count(node, "`calls_per_minute`", 1, schema::CALLS_PER_MINUTE_MAX)
            }),
            settings,
            connection: self
                .entries(&fields, "connection")
                .iter()
                .filter_map(|(key, node)| {
                    self.setting(key, node, "a key of the connection", key.name.ends_with("_file"))
                })
                .collect(),
            headers: self.headers(&fields, &self.with_secrets(&variables)),
            errors: self.rules(&fields, &with_response),
            error_message: self.template(&fields, "error_message", &with_response),
            login,
            logout: fields
                .get("logout")
                .and_then(|node| self.session_step("logout", node, &variables)),
            actions,
            examples,
            name: name?,
            summary: summary?,
        })
    }

    /// Appends the declared settings or secrets to `all`, and returns their schema.
    fn settings(&mut self, node: Option<&Node>, is_secret: bool, all: &mut Vec<Setting>) -> Value {
        let (table, what) = match is_secret {
            true => ("`secrets`", "a secret"),
            false => ("`settings`", "a setting"),
        };
        let mut properties = json!({});
        for (key, node) in node.map_or(&[][..], |node| self.reader.entries(node, table)) {
            self.reader.identifier(key, what);
            if key.name == SESSION || all.iter().any(|setting| setting.name == key.name) {
                self.reader.invalid(
                    key.place,
                    format!("the name `{}` is taken", key.name),
                    "choose another one",
                );
            }
            properties[&key.name] = if is_secret { text() } else { json!({}) };
            all.extend(self.setting(key, node, what, is_secret));
        }
        object(properties, &[])
    }

    fn setting(&mut self, key: &Key, node: &Node, what: &'static str, is_secret: bool) -> Option<Setting> {
        let known = if is_secret {
            schema::SECRET
        } else {
            schema::SETTING
        };
        let fields = self.reader.fields(node, what, known)?;
        let default = fields.get("default").map(Node::to_json);
        Some(Setting {
            name: key.name.clone(),
            about: self.required_text(&fields, "about").unwrap_or_default(),
            is_secret,
            is_required: !self.flag(&fields, "optional") && default.is_none(),
            default: default.filter(|default| !default.is_null()),
        })
    }

    fn actions(&mut self, fields: &Fields<'_>, variables: &Variables) -> Vec<Action> {
        let mut actions = Vec::new();
        if fields.get("alerts").is_none() {
            self.reader.required(fields, "actions");
        }
        if let Some(node) = fields.get("actions") {
            if matches!(&node.data, Data::Map(entries) if entries.is_empty()) {
                self.reader
                    .invalid(node.place, "the integration provides no action", "add one");
            }
            for (key, node) in self
                .reader
                .entries(node, "`actions`")
                .iter()
                .filter(|(_, node)| !custom::is_declaration(node))
            {
                actions.extend(
                    self.contract(key)
                        .and_then(|contract| self.provided(contract.clone(), node, variables)),
                );
            }
        }
        if let (Some(node), Some(contract)) = (fields.get(PREFLIGHT), Contract::find(PREFLIGHT)) {
            actions.extend(self.provided(contract.clone(), node, variables));
        }
        actions
    }

    fn contract(&mut self, key: &Key) -> Option<&'static Contract> {
        let providable = Contract::all()
            .iter()
            .filter(|contract| contract.name != PREFLIGHT);
        let contract = providable.clone().find(|contract| contract.name == key.name);
        if contract.is_none() {
            let hint = match key.name.as_str() {
                PREFLIGHT => "write it beside `actions`".to_owned(),
                name => {
                    let known = nearest::hint(name, providable.map(|contract| contract.name.as_str()));
                    format!(
                        "to declare a custom action, give it a `summary` and an `impact`; otherwise: {known}"
                    )
                }
            };
            self.reader.problem(
                "E0130",
                key.place,
                format!("an integration cannot provide `{}`", key.name),
                hint,
            );
        }
        contract
    }

    /// Compiles an action whose contract Cordon sets.
    fn provided(&mut self, contract: Contract, node: &Node, variables: &Variables) -> Option<Action> {
        let fields = self
            .reader
            .fields(node, &format!("`{}`", contract.name), schema::ACTION)?;
        self.action(contract, node, &fields, variables)
    }

    fn action(
        &mut self,
        contract: Contract,
        node: &Node,
        fields: &Fields<'_>,
        variables: &Variables,
    ) -> Option<Action> {
        let steps_node = self.reader.required(fields, "steps")?;
        let entries = self.reader.entries(steps_node, "`steps`");
        if !matches!(steps_node.data, Data::Map(_)) {
            return None;
        }
        if entries.is_empty() || entries.len() > ACTION_STEPS_MAX {
            self.reader.invalid(
                steps_node.place,
                format!("an action must have 1 to {ACTION_STEPS_MAX} steps"),
                "",
            );
            return None;
        }
        let mut earlier = object(json!({}), &[]);
        let mut variables = variables
            .clone()
            .with_schema("with", contract.parameters.clone())
            .with_schema("steps", earlier.clone());
        let mut steps = Vec::new();
        for (key, node) in entries {
            self.reader.identifier(key, "a step");
            steps.extend(self.step(&key.name, node, &variables, contract.effect == Effect::Reads));
            earlier["properties"][&key.name] = json!({});
            variables = variables.with_schema("steps", earlier.clone());
        }
        self.check_output_fields(&contract, node);
        let output = self.template(fields, "output", &variables);
        let calls_per_day = fields.get("calls_per_day").and_then(|node| {
            if contract.name != catalogue::IDENTITY_ACTIVITY.name {
                let problem = "only `identity.activity` can have `calls_per_day`";
                self.reader
                    .invalid(node.place, problem, "set it in the connection");
            }
            self.reader
                .count(node, "`calls_per_day`", 1, schema::CALLS_PER_DAY_MAX)
        });
        Some(Action {
            contract,
            calls_per_day,
            warning: self.optional_text(fields, "warning"),
            steps,
            output,
        })
    }

    /// Checks the names in an output that is written as a map. Each call checks the values.
    fn check_output_fields(&mut self, contract: &Contract, action: &Node) {
        let (place, entries) = match action.get("output") {
            Some(Node {
                place,
                data: Data::Map(entries),
            }) => (*place, entries.as_slice()),
            Some(_) => return,
            None => (action.place, &[][..]),
        };
        let known = contract.output["properties"].as_object().into_iter().flatten();
        let known: Vec<&str> = known.map(|(name, _)| name.as_str()).collect();
        for (key, _) in entries
            .iter()
            .filter(|(key, _)| !known.contains(&key.name.as_str()))
        {
            let message = format!("the output of `{}` has no field `{}`", contract.name, key.name);
            self.reader.problem(
                "E0102",
                key.place,
                message,
                nearest::hint(&key.name, known.iter().copied()),
            );
        }
        for name in required_fields(&contract.output) {
            if !contract.output_defaults.contains_key(name) && entries.iter().all(|(key, _)| key.name != name)
            {
                let message = format!("the output of `{}` needs `{name}`", contract.name);
                self.reader.problem("E0150", place, message, "add it to `output`");
            }
        }
    }

    fn with_secrets(&self, variables: &Variables) -> Variables {
        variables.clone().with_schema("secrets", self.secrets.clone())
    }

    fn required_text(&mut self, fields: &Fields<'_>, name: &str) -> Option<String> {
        let node = self.reader.required(fields, name)?;
        self.reader.text(node, &format!("`{name}`"))
    }

    fn optional_text(&mut self, fields: &Fields<'_>, name: &str) -> Option<String> {
        self.reader.text(fields.get(name)?, &format!("`{name}`"))
    }

    /// A duration of at least a second.
    fn duration_ms(&mut self, fields: &Fields<'_>, name: &str) -> Option<u64> {
        let node = fields.get(name)?;
        let ms = self.reader.duration(node, &format!("`{name}`"))?;
        if ms < 1_000 {
            self.reader
                .problem("E0106", node.place, format!("`{name}` must be at least 1s"), "");
        }
        Some(ms)
    }

    fn flag(&mut self, fields: &Fields<'_>, name: &str) -> bool {
        fields
            .get(name)
            .is_some_and(|node| self.reader.flag(node, &format!("`{name}`")))
    }

    fn entries<'a>(&mut self, fields: &Fields<'a>, name: &str) -> &'a [(Key, Node)] {
        fields
            .get(name)
            .map_or(&[], |node| self.reader.entries(node, &format!("`{name}`")))
    }

    fn items<'a>(&mut self, fields: &Fields<'a>, name: &str) -> &'a [Node] {
        fields
            .get(name)
            .map_or(&[], |node| self.reader.items(node, &format!("`{name}`")))
    }

    fn at_most_one(&mut self, fields: &Fields<'_>, names: &[&str]) {
        let mut given = names.iter().filter_map(|name| Some((name, fields.get(name)?)));
        if let (Some((first, _)), Some((second, node))) = (given.next(), given.next()) {
            self.reader.invalid(
                node.place,
                format!("`{first}` and `{second}` exclude each other"),
                "keep one",
            );
        }
    }
}
