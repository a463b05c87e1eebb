//! Compiles the declarations of custom actions, and pairs each with its inverse.

use catalogue::custom::{ActsOn, Declaration, Object, types};
use catalogue::secret::with_sealed_values;
use catalogue::{Asset, Impact};
use expr::document::{Fields, Variables};
use expr::nearest;
use expr::yaml::{Data, Key, Node};
use serde_json::Value;

use super::{Compiler, schema};
use crate::contract::{Contract, Effect, required_fields};
use crate::definition::Action;
use crate::example::Example;

/// The custom actions of one file.
const CUSTOM_ACTIONS_MAX: usize = 100;
/// `cordon do` names its playbook after the action, and that name is limited.
const NAME_LENGTH_MAX: usize = 56;
const TIMEOUT_MS_DEFAULT: u64 = 120_000;
const OBJECTS: [(&str, Object); 5] = [
    ("host", Object::Host),
    ("account", Object::Asset(Asset::Account)),
    ("mailbox", Object::Asset(Asset::Mailbox)),
    ("address", Object::Asset(Asset::Address)),
    ("resource", Object::Resource),
];

/// What a declaration takes from the rest of its file.
pub(super) struct Origin<'a> {
    pub integration: &'a str,
    pub text_sha256: &'a str,
    pub examples: &'a [Example],
}

/// A declaration that is not yet paired with its inverse.
struct Unpaired<'a> {
    declaration: Declaration,
    key: &'a Key,
    inverse: Option<&'a Node>,
    may_write: bool,
}

/// Whether an entry of `actions` declares an action, rather than providing one of Cordon's.
pub(super) fn is_declaration(action: &Node) -> bool {
    action.get("impact").or(action.get("summary")).is_some()
}

impl Compiler {
    /// Adds their steps to `actions`.
    pub(super) fn custom_actions(
        &mut self,
        top: &Fields<'_>,
        origin: &Origin<'_>,
        variables: &Variables,
        actions: &mut Vec<Action>,
    ) -> Vec<Declaration> {
        let Some(Node {
            data: Data::Map(entries),
            place,
        }) = top.get("actions")
        else {
            return Vec::new();
        };
        let entries = Vec::from_iter(entries.iter().filter(|(_, node)| is_declaration(node)));
        if entries.len() > CUSTOM_ACTIONS_MAX {
            let message = format!("an integration can declare at most {CUSTOM_ACTIONS_MAX} actions");
            self.reader.invalid(*place, message, "split the file");
            return Vec::new();
        }
        let mut all = Vec::new();
        for (key, node) in &entries {
            if let Some((declaration, action)) = self.custom_action(key, node, origin, variables) {
                all.push(Unpaired {
                    declaration,
                    key,
                    inverse: node.get("inverse"),
                    may_write: action.as_ref().is_some_and(Action::may_write),
                });
                actions.extend(action);
            }
        }
        // An action that has not compiled would be reported again, as a missing inverse.
        if all.len() == entries.len() {
            self.pair_all(&mut all);
        }
        all.into_iter().map(|one| one.declaration).collect()
    }

    /// A program has no steps.
    fn custom_action(
        &mut self,
        key: &Key,
        node: &Node,
        origin: &Origin<'_>,
        variables: &Variables,
    ) -> Option<(Declaration, Option<Action>)> {
        self.check_custom_name(key);
        let fields = self
            .reader
            .fields(node, &format!("`{}`", key.name), schema::CUSTOM_ACTION)?;
        let mut parameters = self.object_schema(&fields, "parameters");
        let mut output = self.object_schema(&fields, "returns");
        let acts_on = fields
            .get("acts_on")
            .and_then(|node| self.acts_on(node, &mut parameters));
        let already_done = self.optional_text(&fields, "already_done");
        if already_done
            .as_ref()
            .is_some_and(|name| output["properties"][name]["type"] != "boolean")
        {
            let hint = "declare it under `returns`, with `type: bool`";
            self.reader.invalid(
                fields.get("already_done")?.place,
                "`already_done` must name a bool of the output",
                hint,
            );
        }
        let impact = self
            .reader
            .required(&fields, "impact")
            .and_then(|node| self.reader.one_of(node, "`impact`", schema::IMPACTS));
        let summary = self.required_text(&fields, "summary");
        let (action, hosts) = if let Some(program) = fields.get("program") {
            (
                None,
                self.program(&fields, program, &mut parameters, &mut output)?,
            )
        } else {
            let contract = Contract::new(&key.name, Effect::Changes, parameters.clone(), output.clone());
            let mut action = self.action(contract, node, &fields, variables)?;
            if action.exchanges().all(|exchange| exchange.only_reads) {
                action.contract.effect = Effect::Reads;
            }
            parameters = types::with_connection(with_sealed_values(parameters), origin.integration);
            output = types::with_whole_list(without_requiring(
                with_sealed_values(output),
                already_done.as_deref(),
            ));
            (Some(action), Vec::new())
        };
        let success = match action {
            Some(_) => "Each of its requests has succeeded.",
            None => "Its program has ended by itself, with an exit code that means success.",
        };
        // Nothing tells what a program does when it runs twice.
        let is_idempotent_by_default = action.is_some() || matches!(impact, Some("observe" | "collect"));
        let example = origin.examples.iter().find(|example| example.action == key.name);
        let declaration = Declaration {
            name: key.name.clone(),
            integration: origin.integration.to_owned(),
            text_sha256: origin.text_sha256.to_owned(),
            summary: summary?,
            success: self
                .optional_text(&fields, "success")
                .unwrap_or_else(|| success.to_owned()),
            example: example.map_or("{}".to_owned(), |example| example.parameters.to_string()),
            parameters,
            output,
            hosts,
            impact: serde_json::from_value(impact?.into()).ok()?,
            lowered_from: None,
            acts_on,
            inverse: None,
            undoes: None,
            already_done,
            idempotent: fields
                .get("idempotent")
                .map_or(is_idempotent_by_default, |_| self.flag(&fields, "idempotent")),
            default_timeout_ms: self.duration_ms(&fields, "timeout").unwrap_or(TIMEOUT_MS_DEFAULT),
        };
        Some((declaration, action))
    }

    fn check_custom_name(&mut self, Key { name, place }: &Key) {
        let is_word = |word: &str| {
            word.starts_with(|c: char| c.is_ascii_lowercase())
                && word
                    .chars()
                    .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        };
        if catalogue::find(name).is_some() || Contract::find(name).is_some() {
            let hint = "choose another name; to provide Cordon's action, give only its `steps` and `output`";
            self.reader.invalid(
                *place,
                format!("`{name}` is built in, so a file cannot declare it"),
                hint,
            );
        } else if name.len() > NAME_LENGTH_MAX
            || !name
                .split_once('.')
                .is_some_and(|(noun, verb)| is_word(noun) && is_word(verb))
        {
            let hint = format!(
                "write two words of a-z, 0-9 and `_` with a dot between them, as in `token.revoke`, in at most {NAME_LENGTH_MAX} characters"
            );
            self.reader
                .invalid(*place, format!("`{name}` is not a name for an action"), hint);
        }
    }

    /// Also keeps the parameters that it names from being empty.
    fn acts_on(&mut self, node: &Node, parameters: &mut Value) -> Option<ActsOn> {
        let fields = self.reader.fields(node, "`acts_on`", schema::ACTS_ON)?;
        self.at_most_one(&fields, schema::ACTS_ON);
        let (kind, named) = OBJECTS
            .iter()
            .find_map(|(name, kind)| Some((*kind, fields.get(name)?)))?;
        let nodes = match &named.data {
            Data::Text(_) => std::slice::from_ref(named),
            _ => self.reader.items(named, "`acts_on`"),
        };
        let mut names = Vec::new();
        for node in nodes {
            let name = self.reader.text(node, "the name of a parameter")?;
            let of_type = &parameters["properties"][&name]["type"];
            let may_be_number = kind == Object::Resource || !names.is_empty();
            if !is_always_given(parameters, &name)
                || !(of_type == "string" || (of_type == "integer" && may_be_number))
            {
                let message = format!("`{name}` must be a parameter that always has one text as its value");
                self.reader.invalid(
                    node.place,
                    message,
                    "declare it under `parameters`, without `optional`",
                );
            } else if of_type == "string" {
                parameters["properties"][&name]["minLength"] = 1.into();
            }
            names.push(name);
        }
        (!names.is_empty()).then_some(ActsOn {
            kind,
            parameters: names,
        })
    }

    fn pair_all(&mut self, all: &mut [Unpaired<'_>]) {
        for at in 0..all.len() {
            let Some(node) = all[at].inverse else { continue };
            if let Some(name) = self.reader.text(node, "`inverse`")
                && let Err((message, hint)) = pair(all, at, &name)
            {
                return self.reader.invalid(node.place, message, hint);
            }
        }
        for Unpaired { declaration, key, .. } in all {
            if declaration.impact > Impact::Collect
                && declaration.acts_on.is_none()
                && declaration.undoes.is_none()
                && !declaration.is_program()
            {
                let hint = "add `acts_on`, as in `{account: user}` or `{resource: [project, token]}`";
                self.reader.invalid(
                    key.place,
                    format!("`{}` does not say what it acts on", key.name),
                    hint,
                );
            }
        }
    }
}

/// Makes the action with this name the inverse of the one at `at`. The error is a message with its hint.
fn pair(all: &mut [Unpaired<'_>], at: usize, name: &str) -> Result<(), (String, String)> {
    let Some(other) = all.iter().position(|one| one.key.name == name) else {
        return Err((
            format!("this file declares no action `{name}`"),
            nearest::hint(name, all.iter().map(|one| one.key.name.as_str())),
        ));
    };
    let (action, inverse) = (&all[at].declaration, &all[other].declaration);
    let refuse = |why: &str, hint: &str| {
        Err((
            format!("`{name}` cannot undo `{}`: {why}", action.name),
            hint.to_owned(),
        ))
    };
    if all[other].inverse.is_some() || inverse.undoes.is_some() {
        return refuse(
            "it has an inverse itself, or undoes another action",
            "give each action its own inverse, and write `inverse` only on the action",
        );
    }
    if !all[other].may_write || action.impact.min(inverse.impact) <= Impact::Collect {
        return refuse(
            "one of them only reads",
            "both need at least `impact: contain`, and the inverse needs a request that writes",
        );
    }
    let mut acts_on = action.acts_on.clone();
    // Two calls on one object may make two things, and each needs its own undo.
    if let Some(acts_on) = &mut acts_on {
        let from_output =
            required_fields(&inverse.parameters).filter(|name| !is_always_given(&action.parameters, name));
        acts_on.parameters.extend(from_output.map(str::to_owned));
    }
    if ![&None, &action.acts_on, &acts_on].contains(&&inverse.acts_on) {
        return refuse("it acts on something else", "leave its `acts_on` out");
    }
    let mut naming = action.acts_on.iter().flat_map(|acts_on| &acts_on.parameters);
    if let Some(missing) = naming.find(|name| !is_always_given(&inverse.parameters, name)) {
        return refuse(
            &format!("it lacks the parameter `{missing}` of `acts_on`"),
            "declare it there too, without `optional`",
        );
    }
    for needed in required_fields(&inverse.parameters) {
        let type_in = |object: &Value| object["properties"][needed]["type"].clone();
        let source = [&action.parameters, &action.output]
            .into_iter()
            .find(|object| is_always_given(object, needed));
        if source.map(type_in) != Some(type_in(&inverse.parameters)) {
            return refuse(
                &format!("nothing gives its parameter `{needed}`"),
                "the action needs a parameter or a field in `returns` with that name and type, without `optional`",
            );
        }
    }
    let undoes = Some(action.name.clone());
    let inverse = &mut all[other].declaration;
    (inverse.undoes, inverse.acts_on) = (undoes, acts_on);
    all[at].declaration.inverse = Some(Box::new(inverse.clone()));
    Ok(())
}

fn is_always_given(object: &Value, name: &str) -> bool {
    required_fields(object).any(|required| required == name)
        || object["properties"][name].get("default").is_some()
}

/// After a change of leader, nobody knows whether the work was done before, and the output loses that field.
fn without_requiring(mut output: Value, already_done: Option<&str>) -> Value {
    output["required"] = required_fields(&output)
        .filter(|name| Some(*name) != already_done)
        .collect();
    output
}
