//! What people bring along from GitHub Actions and Ansible, and what to write instead.
//!
//! The habits within expressions, such as `and` or `${{ x }}`, are found when these are parsed.

use expr::document::{Habit, ReadFields};
use expr::yaml::{Data, Node};

use super::{Compiler, fields};

const LET: &str = "name the values in `let:` at the top of the playbook, and read them as `${NAME}`";
const FOREACH: &str = "write `foreach: {in: LIST, as: item}`, and read the item as `${item}`";
const TARGETS: &str = "declare a set at the top, as in `targets: {web: {hosts: [web-1]}}`, and write `targets: web` in each step";
/// The hint for `steps` as a list.
pub(super) const NAMED_STEPS: &str = "leave out the dashes, and write each step's name as its key: `scan: {do: ...}`; order steps with `needs`";

impl Compiler {
    /// Reports a whole file of another tool once, and not field by field. Returns whether it is one.
    pub(super) fn refuse_foreign_file(&mut self, root: &Node) -> bool {
        let is_play = |node: &Node| {
            node.get("playbook").is_none() && ["tasks", "roles"].iter().any(|name| node.get(name).is_some())
        };
        let (what, renamed) = match &root.data {
            Data::List(plays) if plays.iter().any(is_play) => (
                "an Ansible playbook",
                "`targets` for `hosts`, and `steps` for `tasks`",
            ),
            _ if root.get("playbook").is_none() && root.get("jobs").is_some() => (
                "a workflow of GitHub Actions",
                "`triggers` for `on`, and `steps` for `jobs`",
            ),
            _ => return false,
        };
        let hint = format!(
            "a playbook has `playbook: NAME`, `version: 1`, {renamed}; `cordon playbook new` writes one to start from"
        );
        self.problem(
            "E0332",
            root.place,
            format!("this looks like {what}, which Cordon cannot run"),
            hint,
        );
        true
    }

    /// See [`ReadFields::habit`].
    pub(super) fn find_habit(&mut self, map: &Node, what: &str, name: &str, value: &Node) -> Option<Habit> {
        let habit = match what {
            "a playbook" => of_playbook(name)?,
            "a step" => of_step(map, name, value)?,
            "an input" => of_input(name)?,
            _ if name == "if"
                && map.get("when").is_none()
                && ["a rule", "a step with a `loop`"].contains(&what) =>
            {
                Habit::Renamed("when")
            }
            _ => return None,
        };
        match (name, &value.data) {
            ("register", Data::Text(variable)) => self.excused.names.push(variable.clone()),
            ("env" | "vars" | "set_fact", Data::Map(entries)) => {
                self.excused.names.push(name.to_owned());
                self.excused
                    .names
                    .extend(entries.iter().map(|(key, _)| key.name.clone()));
            }
            ("hosts", _) if what == "a playbook" => self.not_maps.push("targets".to_owned()),
            _ => {}
        }
        Some(habit)
    }

    /// Warns of `{{ name }}` with the name of an input, an item or a named value. With a path, it is an error (E0206).
    pub(super) fn warn_braced_names(&mut self, root: &Node) {
        let keys = |section: &str| match root.get(section).map(|node| &node.data) {
            Some(Data::Map(entries)) => Vec::from_iter(entries.iter().map(|(key, _)| key.name.as_str())),
            _ => Vec::new(),
        };
        let inputs = keys("inputs").into_iter().map(|name| (name, "inputs."));
        let names = Vec::from_iter(inputs.chain(keys("let").into_iter().map(|name| (name, ""))));
        for section in ["targets", "steps", "finally", "outputs"]
            .iter()
            .filter_map(|name| root.get(name))
        {
            self.find_braced_names(section, &names);
        }
    }

    /// `names` has each name with the prefix by which expressions read it.
    fn find_braced_names<'a>(&mut self, node: &'a Node, names: &[(&'a str, &'a str)]) {
        match &node.data {
            // Detection rules search for such braces, and they have several lines.
            Data::Text(text) if !text.contains('\n') && !text.contains("${") => {
                for rest in text.split("{{").skip(1) {
                    let inner = rest
                        .split_once("}}")
                        .and_then(|(inner, _)| inner.split('|').next());
                    if let Some((name, prefix)) =
                        names.iter().rfind(|(name, _)| inner.map(str::trim) == Some(name))
                        && !self.has_error_at(node.place)
                    {
                        let message = format!("`{{{{ {name} }}}}` is literal text here and is not evaluated");
                        self.problem(
                            "W0421",
                            node.place,
                            message,
                            format!("write `${{{prefix}{name}}}`"),
                        );
                    }
                }
            }
            Data::List(items) => items.iter().for_each(|item| self.find_braced_names(item, names)),
            Data::Map(entries) => {
                let with_item;
                let names = match node
                    .get("foreach")
                    .and_then(|each| each.get("as"))
                    .map(|name| &name.data)
                {
                    Some(Data::Text(item)) => {
                        with_item = [names, &[(item.as_str(), "")]].concat();
                        &with_item
                    }
                    _ => names,
                };
                entries
                    .iter()
                    .for_each(|(_, value)| self.find_braced_names(value, names));
            }
            _ => {}
        }
    }
}

/// Whether a step's `loop` is Ansible's: the list of items.
pub(super) fn is_list_of_items(value: &Node) -> bool {
    matches!(value.data, Data::List(_) | Data::Text(_))
}

/// The hint for a name that the expressions of other tools have.
pub(super) fn instead_of_name(name: &str) -> Option<String> {
    let hint = match name {
        "env" | "vars" => LET,
        "item" | "matrix" => FOREACH,
        "needs" | "jobs" | "hostvars" => {
            "read an earlier step as `steps.NAME.output`, or on the same host as `steps.NAME.here.output`"
        }
        "github" => "what started the run is in `event`, `inputs` and `run`",
        "secrets" => "a playbook reads no secrets: name a connection, whose configuration has them",
        "inventory_hostname" | "ansible_hostname" => "write `target.id`",
        "ansible_facts" => "write `target.facts`",
        "True" | "False" | "None" => "write `true`, `false` or `null`",
        _ => return None,
    };
    Some(hint.to_owned())
}

fn of_playbook(name: &str) -> Option<Habit> {
    let hint = match name {
        "name" => return Some(Habit::Renamed("playbook")),
        "jobs" | "tasks" => return Some(Habit::Renamed("steps")),
        "env" | "vars" => LET,
        "hosts" => TARGETS,
        "on" => "write `triggers`, a list such as `[{schedule: \"0 6 * * *\"}]`",
        "description" => "write it under `info`",
        "concurrency" | "timeout" => "write it under `limits`",
        "become" | "gather_facts" | "permissions" => "leave it out",
        _ => return None,
    };
    Some(Habit::Ignored(hint.to_owned()))
}

fn of_input(name: &str) -> Option<Habit> {
    let hint = match name {
        "required" => "leave it out: an input is required unless it has a `default`",
        "options" | "choices" => "write `type: {enum: [a, b]}`",
        "description" => "write it as a comment",
        _ => return None,
    };
    Some(Habit::Ignored(hint.to_owned()))
}

fn of_step(step: &Node, name: &str, value: &Node) -> Option<Habit> {
    let ignored = |hint: &str| Some(Habit::Ignored(hint.to_owned()));
    let fatal = |hint: &str| Some(Habit::Fatal(hint.to_owned()));
    let action = match step.get("do").map(|action| &action.data) {
        Some(Data::Text(action)) => catalogue::find(action),
        _ => None,
    };
    match name {
        "loop" if is_list_of_items(value) => fatal(FOREACH),
        _ if fields::STEP.contains(&name) => None,
        "if" => Some(Habit::Renamed("when")),
        "uses" | "action" => fatal("write `do`, with an action from `cordon action list`"),
        "args" | "params" | "parameters" => Some(Habit::Renamed("with")),
        "depends_on" | "after" => Some(Habit::Renamed("needs")),
        "name" | "id" => ignored("leave it out: a step's key is its name"),
        _ if action.is_some_and(|action| action.parameters_schema()["properties"][name].is_object()) => {
            fatal("it is a parameter of the action: write it under `with`")
        }
        _ if catalogue::find(name).is_some() => {
            fatal(&format!("write `do: {name}`, and its parameters under `with`"))
        }
        "run" | "shell" | "command" | "script" => fatal(
            "there is no shell: choose an action from `cordon action list`; `host.run` runs a program where the host's policy allows it",
        ),
        "with_items" | "with_list" | "for_each" | "matrix" => fatal(FOREACH),
        "hosts" | "runs-on" | "delegate_to" => fatal(TARGETS),
        "steps" | "block" => {
            fatal("steps do not nest: write them all under `steps`, and order them with `needs`")
        }
        "set_fact" => fatal(LET),
        "env" | "vars" => ignored(LET),
        "register" => ignored(
            "leave it out: later steps read `steps.NAME.output`, or on the same host `steps.NAME.here.output`",
        ),
        "ignore_errors" | "continue-on-error" => ignored("write `on_failure: continue`"),
        "failed_when" => ignored("write `expect`, a condition on `output` that must be true"),
        "retries" | "until" => ignored("write `retry: {max: 3}`, and `expect` with a condition on `output`"),
        "timeout-minutes" => ignored("write `timeout: {total: 10m}`"),
        "become" => ignored("leave it out: the agent has the rights that its actions need"),
        _ => None,
    }
}
