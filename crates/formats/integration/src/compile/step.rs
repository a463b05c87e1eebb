//! Compiles steps: requests, pages, polling and error rules.

use expr::document::{Fields, Variables};
use expr::yaml::{Key, Node};
use expr::{Expression, Template, TextPart};
use serde_json::{Value, json};

use super::Compiler;
use super::schema::{
    ANSWERS, FAIL, FOREACH, METHODS, PAGES, PAGES_MAX, POLL, RECORDS, RULE, SESSION_STEP, STEP,
};
use crate::contract::{count, object, text};
use crate::definition::{
    Answer, Body, DeclaredFailure, Exchange, ForEach, NamedTemplates, Pages, Poll, Records, Repeat, Rule,
    Step, Work,
};

const PAGES_DEFAULT: u32 = 100;
const POLL_EVERY_MS_DEFAULT: u64 = 5_000;
const POLL_TIMEOUT_MS_DEFAULT: u64 = 600_000;

/// Headers that would change where a request goes or where it ends.
const RESERVED_HEADERS: &[&str] = &[
    "host",
    "content-length",
    "transfer-encoding",
    "connection",
    "upgrade",
];
const SECRET_HINT: &str = "declare it under `secrets`, and write \"${secrets.NAME}\"";

pub(super) fn with_response(variables: &Variables) -> Variables {
    let texts = json!({"type": "object", "additionalProperties": text()});
    let fields = json!({"status": count(), "json": {}, "text": text(), "headers": texts, "cookies": texts, "links": texts});
    variables.clone().with_schema("response", object(fields, &[]))
}

impl Compiler {
    pub(super) fn step(
        &mut self,
        name: &str,
        node: &Node,
        variables: &Variables,
        only_reads: bool,
    ) -> Option<Step> {
        let fields = self.reader.fields(node, "a step", STEP)?;
        let when = self.condition(&fields, "when", variables);
        let mut variables = variables.clone();
        let foreach = match fields.get("foreach") {
            Some(node) => {
                let fields = self.reader.fields(node, "`foreach`", FOREACH)?;
                Some(self.foreach(&fields, &mut variables)?)
            }
            None => None,
        };
        let has_only = |own: &str| {
            let mut given = STEP.iter().filter(|name| fields.get(name).is_some());
            fields.get(own).is_some() && given.all(|name| ["when", "foreach", own].contains(name))
        };
        let work = if let Some(node) = fields.get("fail") {
            if !has_only("fail") {
                let message = "a step with `fail` makes no request and has no result";
                self.reader.invalid(
                    node.place,
                    message,
                    "use `errors` to turn a response into a failure",
                );
            }
            let fields = self.reader.fields(node, "`fail`", FAIL)?;
            self.reader.required(&fields, "message");
            Work::Fail(self.raise(&fields, &variables)?)
        } else if has_only("result") {
            Work::Compute(self.template(&fields, "result", &variables)?)
        } else {
            Work::Exchange(self.exchange(&fields, &variables, only_reads)?)
        };
        Some(Step {
            name: name.to_owned(),
            when,
            foreach,
            failed_item: self.failed_item(&fields, &variables),
            work,
        })
    }

    fn failed_item(&mut self, fields: &Fields<'_>, variables: &Variables) -> Option<Template> {
        let node = fields.get("failed_item")?;
        if fields.get("foreach").is_none() {
            self.reader.invalid(
                node.place,
                "`failed_item` needs `foreach`",
                "`accept` lets a single response pass",
            );
        }
        let error = object(json!({"code": text(), "unknown": {"type": "boolean"}}), &[]);
        self.reader
            .template(node, &variables.clone().with_schema("error", error))
    }

    /// Compiles `login` or `logout`.
    pub(super) fn session_step(
        &mut self,
        name: &str,
        node: &Node,
        variables: &Variables,
    ) -> Option<Box<Exchange>> {
        let fields = self.reader.fields(node, &format!("`{name}`"), SESSION_STEP)?;
        if name == "login" {
            self.reader.required(&fields, "result");
        }
        let exchange = self.exchange(&fields, variables, true)?;
        if exchange.answer == Answer::File {
            let message = format!("the answer of `{name}` cannot be a file");
            self.reader
                .invalid(node.place, message, "use `json`, `text` or `xml`");
        }
        Some(exchange)
    }

    /// Compiles `in` and `as`, and adds the item to the variables.
    fn foreach(&mut self, fields: &Fields<'_>, variables: &mut Variables) -> Option<ForEach> {
        let list = self
            .reader
            .required(fields, "in")
            .and_then(|node| self.reader.list_expression(node, variables));
        let key = Key {
            name: self.required_text(fields, "as")?,
            place: fields.get("as")?.place,
        };
        self.reader.identifier(&key, "an item");
        if variables.contains(&key.name) || ["secrets", "response", "pages"].contains(&key.name.as_str()) {
            self.reader.problem(
                "E0128",
                key.place,
                format!("the name `{}` is already in use", key.name),
                "choose another name",
            );
        }
        *variables = variables.clone().with(&key.name);
        Some(ForEach {
            list: list?,
            variable: key.name,
        })
    }

    /// Compiles `records`, and adds the record and its event to the variables of `result`.
    fn records(&mut self, node: &Node, variables: &mut Variables) -> Option<Box<Records>> {
        let fields = self.reader.fields(node, "`records`", RECORDS)?;
        let each = self.foreach(&fields, variables);
        if variables.contains("event") {
            let hint = "choose another name after `as`";
            self.reader
                .problem("E0128", node.place, "the name `event` is already in use", hint);
        }
        *variables = variables.clone().with("event");
        let mapping = self.reader.required(&fields, "mapping")?;
        Some(Box::new(Records {
            mapping: self.reader.name(mapping, "the mapping")?,
            each: each?,
        }))
    }

    fn exchange(
        &mut self,
        fields: &Fields<'_>,
        variables: &Variables,
        only_reads: bool,
    ) -> Option<Box<Exchange>> {
        let (sending, receiving) = (self.with_secrets(variables), with_response(variables));
        let method = self
            .reader
            .required(fields, "method")
            .and_then(|node| self.reader.one_of(node, "`method`", METHODS));
        let only_reads = match fields.get("read_only") {
            Some(_) => self.flag(fields, "read_only"),
            None => only_reads || matches!(method, Some("GET" | "HEAD")),
        };
        for node in ["query", "json", "form", "files"]
            .iter()
            .filter_map(|name| fields.get(name))
        {
            self.reader.refuse_secrets(node, SECRET_HINT);
        }
        self.at_most_one(fields, &["pages", "poll"]);
        if let Some(poll) = fields.get("poll").filter(|_| !only_reads) {
            let hint = "poll in a step of its own; add `read_only: true` if this request changes nothing";
            self.reader.invalid(
                poll.place,
                "`poll` would repeat a request that changes something",
                hint,
            );
        }
        let pages = fields
            .get("pages")
            .and_then(|node| self.pages(node, fields, &receiving));
        let poll = fields.get("poll").and_then(|node| self.poll(node, &receiving));
        let answer = fields
            .get("answer")
            .and_then(|node| self.reader.one_of(node, "`answer`", ANSWERS));
        if let Some(node) = fields
            .get("pages")
            .or(fields.get("poll"))
            .filter(|_| answer == Some("file"))
        {
            let hint = "repeat in a step of its own, and download the file in the next step";
            self.reader.invalid(
                node.place,
                "a request with `answer: file` is sent only once",
                hint,
            );
        }
        // These methods count as reads, so they need no approval. Evidence must not leave that way.
        if let Some(node) = fields
            .get("file")
            .or(fields.get("files"))
            .filter(|_| matches!(method, Some("GET" | "HEAD")))
        {
            self.reader
                .invalid(node.place, "GET and HEAD cannot carry files", "use POST or PUT");
        }
        let mut reading = match pages {
            Some(_) => receiving
                .clone()
                .with_schema("pages", object(json!({"count": count()}), &[])),
            None => receiving.clone(),
        };
        let records = fields
            .get("records")
            .and_then(|node| self.records(node, &mut reading));
        Some(Box::new(Exchange {
            path: fields.get("path").and_then(|node| self.path(node, &sending)),
            query: self.named(fields, "query", &sending),
            headers: self.headers(fields, &sending),
            body: self.body(fields, &sending),
            only_reads,
            api: fields.get("api").and_then(|node| self.reader.name(node, "`api`")),
            as_user: self.template(fields, "as_user", variables),
            answer: match (answer, method) {
                (Some("text"), _) | (_, Some("HEAD")) => Answer::Text,
                (Some("xml"), _) => Answer::Xml,
                (Some("file"), _) => Answer::File,
                _ => Answer::Json,
            },
            accept: self.condition(fields, "accept", &receiving),
            errors: self.rules(fields, &receiving),
            repeat: pages.or(poll),
            records,
            result: self.template(fields, "result", &reading),
            method: method?,
        }))
    }

    fn path(&mut self, node: &Node, variables: &Variables) -> Option<Template> {
        let template = self.reader.template(node, variables)?;
        let written: String = match &template {
            Template::Literal(Value::String(text)) => text.clone(),
            Template::Text(parts) => parts
                .iter()
                .map(|part| match part {
                    TextPart::Text(text) => text.as_str(),
                    TextPart::Expression(_) => "x",
                })
                .collect(),
            _ => String::new(),
        };
        let (message, hint) = if !written.starts_with('/') {
            (
                "a path must begin with `/`",
                "it is appended to the connection's `url`",
            )
        } else if written.contains(['?', '#']) {
            (
                "a path cannot contain `?` or `#`",
                "write parameters under `query`",
            )
        } else if !crate::call::is_plain_path(&written) {
            (
                "a path must be ASCII without spaces, `\\`, and the segments `.` and `..`",
                "percent-encode other characters",
            )
        } else {
            return Some(template);
        };
        self.reader.invalid(node.place, message, hint);
        None
    }

    pub(super) fn headers(&mut self, fields: &Fields<'_>, variables: &Variables) -> NamedTemplates {
        if let Some(node) = fields.get("headers") {
            self.reader.refuse_secrets(node, SECRET_HINT);
        }
        let mut headers = NamedTemplates::new();
        for (key, node) in self.entries(fields, "headers") {
            let name = key.name.to_ascii_lowercase();
            let is_token = !name.is_empty()
                && name
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
            if !is_token || RESERVED_HEADERS.contains(&name.as_str()) {
                let hint = format!(
                    "use letters, digits and `-`; Cordon itself sets {}",
                    RESERVED_HEADERS.join(", ")
                );
                self.reader.invalid(
                    key.place,
                    format!("the header `{}` cannot be set", key.name),
                    hint,
                );
            }
            headers.extend(self.reader.template(node, variables).map(|value| (name, value)));
        }
        headers
    }

    fn body(&mut self, fields: &Fields<'_>, variables: &Variables) -> Option<Body> {
        self.at_most_one(fields, &["json", "form", "body", "file"]);
        if fields.get("files").is_some() {
            self.at_most_one(fields, &["json", "files", "body", "file"]);
            return Some(Body::Multipart {
                form: self.named(fields, "form", variables),
                files: self.template(fields, "files", variables)?,
            });
        }
        let json = self.template(fields, "json", variables).map(Body::Json);
        let form = fields
            .get("form")
            .map(|_| Body::Form(self.named(fields, "form", variables)));
        json.or(form)
            .or(self.template(fields, "body", variables).map(Body::Text))
            .or(self.template(fields, "file", variables).map(Body::File))
    }

    fn pages(&mut self, node: &Node, step: &Fields<'_>, variables: &Variables) -> Option<Repeat> {
        const CHANGES: &[&str] = &["url", "query", "json"];
        let fields = self.reader.fields(node, "`pages`", PAGES)?;
        let variables = variables
            .clone()
            .with_schema("pages", object(json!({"count": count(), "items": count()}), &[]));
        self.at_most_one(&fields, CHANGES);
        if CHANGES.iter().all(|name| fields.get(name).is_none()) {
            self.reader.invalid(
                node.place,
                "`pages` does not say how to ask for the next page",
                "add `url`, `query` or `json`",
            );
        }
        if let (Some(json), None) = (fields.get("json"), step.get("json")) {
            self.reader
                .invalid(json.place, "the request has no `json` to change", "use `query`");
        }
        self.reader.required(&fields, "while");
        let max = fields
            .get("max")
            .and_then(|node| self.reader.count(node, "`max`", 1, PAGES_MAX));
        Some(Repeat::Pages(Box::new(Pages {
            url: self.template(&fields, "url", &variables),
            query: self.named(&fields, "query", &variables),
            json: self.named(&fields, "json", &variables),
            after: self.template(&fields, "after", &variables),
            max: max.unwrap_or(PAGES_DEFAULT),
            has_more: self.condition(&fields, "while", &variables)?,
        })))
    }

    fn poll(&mut self, node: &Node, variables: &Variables) -> Option<Repeat> {
        let fields = self.reader.fields(node, "`poll`", POLL)?;
        self.reader.required(&fields, "until");
        let mut duration = |name: &str| {
            let node = fields.get(name)?;
            let ms = self.reader.duration(node, &format!("`{name}`"))?;
            if ms < 100 {
                self.reader.problem(
                    "E0106",
                    node.place,
                    format!("`{name}` must be at least 100ms"),
                    "",
                );
            }
            Some(ms)
        };
        Some(Repeat::Poll(Poll {
            every_ms: duration("every").unwrap_or(POLL_EVERY_MS_DEFAULT),
            timeout_ms: duration("timeout").unwrap_or(POLL_TIMEOUT_MS_DEFAULT),
            until: self.condition(&fields, "until", variables)?,
        }))
    }

    pub(super) fn rules(&mut self, fields: &Fields<'_>, variables: &Variables) -> Vec<Rule> {
        let nodes = self.items(fields, "errors").iter();
        nodes.filter_map(|node| self.rule(node, variables)).collect()
    }

    fn rule(&mut self, node: &Node, variables: &Variables) -> Option<Rule> {
        let fields = self.reader.fields(node, "an error rule", RULE)?;
        self.reader.required(&fields, "when");
        let when = self.condition(&fields, "when", variables);
        Some(Rule {
            raise: self.raise(&fields, variables)?,
            when: when?,
        })
    }

    fn raise(&mut self, fields: &Fields<'_>, variables: &Variables) -> Option<DeclaredFailure> {
        let code = Key {
            name: self.required_text(fields, "code")?,
            place: fields.get("code")?.place,
        };
        self.reader.identifier(&code, "an error code");
        let retry_after = self.template(fields, "retry_after", variables);
        if let Some(Template::Literal(_)) = retry_after {
            self.reader.duration(fields.get("retry_after")?, "`retry_after`");
        }
        Some(DeclaredFailure {
            code: code.name,
            message: self.template(fields, "message", variables),
            retry_after,
            is_effect_unknown: self.flag(fields, "unknown"),
        })
    }

    fn named(&mut self, fields: &Fields<'_>, name: &str, variables: &Variables) -> NamedTemplates {
        let entries = self.entries(fields, name).iter();
        entries
            .filter_map(|(key, node)| Some((key.name.clone(), self.reader.template(node, variables)?)))
            .collect()
    }

    pub(super) fn template(
        &mut self,
        fields: &Fields<'_>,
        name: &str,
        variables: &Variables,
    ) -> Option<Template> {
        self.reader.template(fields.get(name)?, variables)
    }

    fn condition(&mut self, fields: &Fields<'_>, name: &str, variables: &Variables) -> Option<Expression> {
        self.reader.condition(fields.get(name)?, variables)
    }
}
