//! Compiles the custom actions that run a program of a host.

use catalogue::custom::program::{PARAMETER, Program, placeholder};
use expr::document::Fields;
use expr::yaml::Node;
use serde_json::Value;

use super::{Compiler, schema};

/// The fields of a custom action that are about requests, or about a thing in another system.
const OF_REQUESTS: [&str; 6] = ["steps", "output", "acts_on", "inverse", "already_done", "warning"];

impl Compiler {
    /// Adds the program to `parameters`, and returns its hosts. Without `returns`, `output` becomes that of `host.run`.
    pub(super) fn program(
        &mut self,
        action: &Fields<'_>,
        node: &Node,
        parameters: &mut Value,
        output: &mut Value,
    ) -> Option<Vec<String>> {
        for (name, other) in OF_REQUESTS
            .iter()
            .filter_map(|name| Some((name, action.get(name)?)))
        {
            let hint = "leave it out; a playbook can undo the action with `compensate`";
            self.reader.invalid(
                other.place,
                format!("an action with a `program` cannot have `{name}`"),
                hint,
            );
        }
        let is_unsupported = |schema: &Value| {
            catalogue::can_name_evidence(schema) || catalogue::secret::can_hold_secret(schema)
        };
        if is_unsupported(parameters)
            || is_unsupported(output)
            || parameters["properties"].get(PARAMETER).is_some()
        {
            let message =
                "a program cannot have the types `artifact` and `secret`, or a parameter named `program`";
            self.reader
                .invalid(node.place, message, "keep its files and credentials on its host");
        }
        let fields = self.reader.fields(node, "`program`", schema::PROGRAM)?;
        let hosts = self.required_texts(&fields, "hosts")?;
        let command = self.required_texts(&fields, "command")?;
        self.check_command(fields.get("command")?, &command, parameters);
        let accept = self.items(&fields, "accept").iter();
        let mut accept = Vec::from_iter(
            accept
                .filter_map(|code| self.reader.count(code, "an exit code", 0, 255))
                .map(u32::cast_signed),
        );
        if accept.is_empty() {
            accept.push(0);
        }
        let declared = output["properties"].as_object().into_iter().flatten();
        let returns = Vec::from_iter(declared.map(|(name, _)| name.clone()));
        if returns.is_empty() {
            *output = catalogue::HOST_RUN.output_schema().clone();
        }
        parameters["properties"][PARAMETER] = Program {
            command,
            accept,
            returns,
        }
        .schema();
        Some(hosts)
    }

    /// A required list of at least one text.
    fn required_texts(&mut self, fields: &Fields<'_>, name: &str) -> Option<Vec<String>> {
        let (node, what) = (self.reader.required(fields, name)?, format!("`{name}`"));
        let items = self.reader.items(node, &what);
        if items.is_empty() {
            self.reader
                .invalid(node.place, format!("{what} needs at least one entry"), "");
            return None;
        }
        items.iter().map(|item| self.reader.text(item, &what)).collect()
    }

    fn check_command(&mut self, node: &Node, command: &[String], parameters: &Value) {
        if !command[0].starts_with('/') || command[0].contains([' ', '$']) {
            let hint = "write its absolute path and then each argument, such as [/usr/bin/dig, +short]";
            self.reader.invalid(
                node.place,
                format!("`{}` is not the path of a program", command[0]),
                hint,
            );
        }
        for argument in command[1..].iter().filter(|argument| argument.contains("${")) {
            if placeholder(argument).is_none_or(|name| parameters["properties"].get(name).is_none()) {
                let hint = "an argument is a fixed text, or exactly `${with.NAME}` with one of `parameters`";
                self.reader.invalid(
                    node.place,
                    format!("`{argument}` is not a parameter of the action"),
                    hint,
                );
            }
        }
    }
}
