//! Reads documents whose expressions see a fixed set of names.

use std::borrow::Cow;
use std::collections::BTreeMap;

use regex::{Regex, RegexBuilder};
use serde_json::Value;
use values::shorten;

use super::{ExpectedType, FieldNodes, QUOTED_CHARS_MAX, ReadFields, ReadTemplates, Source, find_secrets};
use crate::eval::{self, Parsed, Read};
use crate::yaml::{Data, Key, Node};
use crate::{Expression, Place, Problem, Problems, Template, nearest};

/// The memory that one compiled pattern may take.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// The names that an expression may read, each with its JSON Schema if that is known.
#[derive(Clone, Debug, Default)]
pub struct Variables(BTreeMap<String, Option<Value>>);

impl Variables {
    /// Adds a name whose value can be anything.
    #[must_use]
    pub fn with(mut self, name: &str) -> Variables {
        self.0.insert(name.to_owned(), None);
        self
    }

    /// Adds a name whose fields and types are checked against a schema.
    #[must_use]
    pub fn with_schema(mut self, name: &str, schema: Value) -> Variables {
        self.0.insert(name.to_owned(), Some(schema));
        self
    }

    /// Whether the name is taken.
    pub fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    fn read(&self, path: &[String]) -> Read<'_> {
        let schema = self.0.get(&path[0]).and_then(Option::as_ref);
        eval::follow(schema.map(Cow::Borrowed), path, 1)
    }
}

/// The known fields of a map.
#[derive(Debug)]
pub struct Fields<'a> {
    what: String,
    place: Place,
    nodes: FieldNodes<'a>,
}

impl<'a> Fields<'a> {
    /// The value of an optional field.
    pub fn get(&self, name: &str) -> Option<&'a Node> {
        self.nodes.get(name).copied()
    }
}

/// Collects all problems of one document. A method that returns nothing has recorded why.
///
/// `what` names the value in messages, as in "a rule" or "`name`".
pub struct Reader {
    compiler: Compiler,
}

impl Reader {
    /// Parses a document. `what` is its kind, as in "a mapping".
    ///
    /// # Errors
    /// The text is too long or not YAML.
    pub fn open(text: &str, what: &str) -> Result<(Reader, Node), Problems> {
        let text = values::text::skip_bom(text);
        let (source, root) = Source::parse(text, what, "split it into several files")?;
        let compiler = Compiler {
            source,
            found: Vec::new(),
        };
        Ok((Reader { compiler }, root))
    }

    /// Returns the document that was read.
    ///
    /// # Errors
    /// All recorded problems.
    pub fn finish<T>(mut self, document: Option<T>) -> Result<T, Problems> {
        if self.compiler.found.is_empty() {
            match document {
                Some(document) => return Ok(document),
                None => self.invalid(Place::default(), "the document is not complete", ""),
            }
        }
        Err(self.compiler.source.quote(self.compiler.found))
    }

    /// Records a problem. `cordon explain` must know its code.
    pub fn problem(
        &mut self,
        code: &'static str,
        place: Place,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) {
        self.compiler.problem(code, place, message, hint);
    }

    /// Records a violation of a rule of this kind of document.
    pub fn invalid(&mut self, place: Place, message: impl Into<String>, hint: impl Into<String>) {
        self.problem("E0151", place, message, hint);
    }

    /// Reads a map with fixed fields, and reports unknown ones.
    pub fn fields<'a>(
        &mut self,
        node: &'a Node,
        what: &str,
        known: &'static [&'static str],
    ) -> Option<Fields<'a>> {
        Some(Fields {
            nodes: self.compiler.fields(node, what, known)?,
            what: what.to_owned(),
            place: node.place,
        })
    }

    /// The value of a field that must be there.
    pub fn required<'a>(&mut self, fields: &Fields<'a>, name: &str) -> Option<&'a Node> {
        let node = fields.get(name);
        if node.is_none() {
            let message = format!("{} needs `{name}`", fields.what);
            self.problem("E0150", fields.place, message, format!("add `{name}: ...`"));
        }
        node
    }

    /// Reads a map with free names.
    pub fn entries<'a>(&mut self, node: &'a Node, what: &str) -> &'a [(Key, Node)] {
        if let Data::Map(entries) = &node.data {
            return entries;
        }
        let message = format!("{what} must be a map, found {}", node.kind());
        self.problem("E0101", node.place, message, "write `name: value` lines");
        &[]
    }

    /// Reads a list.
    pub fn items<'a>(&mut self, node: &'a Node, what: &str) -> &'a [Node] {
        if let Data::List(items) = &node.data {
            return items;
        }
        let message = format!("{what} must be a list, found {}", node.kind());
        self.problem(
            "E0104",
            node.place,
            message,
            "write `[a, b]`, or lines that begin with `- `",
        );
        &[]
    }

    /// Reads a text.
    pub fn text(&mut self, node: &Node, what: &str) -> Option<String> {
        self.compiler.text(node, what)
    }

    /// Reads true or false.
    pub fn flag(&mut self, node: &Node, what: &str) -> bool {
        self.compiler.flag(node, what)
    }

    /// Reads an integer from `min` to `max`.
    pub fn count(&mut self, node: &Node, what: &str, min: u32, max: u32) -> Option<u32> {
        self.compiler.count(node, what, min, max)
    }

    /// Reads a duration, in milliseconds.
    pub fn duration(&mut self, node: &Node, what: &str) -> Option<u64> {
        self.compiler.duration(node, what)
    }

    /// Reads a size, in bytes.
    pub fn size(&mut self, node: &Node, what: &str) -> Option<u64> {
        self.compiler.size(node, what)
    }

    /// Reads one of some words, in any case.
    pub fn one_of(&mut self, node: &Node, what: &str, words: &[&'static str]) -> Option<&'static str> {
        let text = self.text(node, what)?;
        let word = words
            .iter()
            .copied()
            .find(|word| word.eq_ignore_ascii_case(&text));
        if word.is_none() {
            let hint = nearest::hint(&text, words.iter().copied());
            self.problem("E0104", node.place, format!("{what} cannot be `{text}`"), hint);
        }
        word
    }

    /// Reads the name of a document.
    pub fn name(&mut self, node: &Node, what: &str) -> Option<String> {
        let name = self.text(node, what)?;
        let is_valid = name.len() <= 63
            && name.starts_with(|c: char| c.is_ascii_lowercase())
            && name
                .chars()
                .all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-' | '_'));
        if !is_valid {
            let hint = "use 1 to 63 characters of a-z, 0-9, - and _, starting with a letter";
            self.problem("E0107", node.place, format!("{what} cannot be `{name}`"), hint);
        }
        is_valid.then_some(name)
    }

    /// Checks that expressions can use a key as a name.
    pub fn identifier(&mut self, key: &Key, what: &str) -> bool {
        self.compiler.identifier(&key.name, key.place, what)
    }

    /// Reads a regular expression in the syntax of RE2.
    pub fn pattern(&mut self, node: &Node, what: &str) -> Option<Regex> {
        let source = eval::from_re2(&self.text(node, what)?);
        match RegexBuilder::new(&source).size_limit(PATTERN_BYTES_MAX).build() {
            Ok(pattern) => Some(pattern),
            Err(error) => {
                let error = error.to_string();
                let reason = error.lines().last().unwrap_or_default();
                let message = format!("{what} is not a valid regular expression: {reason}");
                self.problem("E0111", node.place, message, "use RE2 syntax");
                None
            }
        }
    }

    /// Compiles a value that may contain `${expressions}`.
    pub fn template(&mut self, node: &Node, variables: &Variables) -> Option<Template> {
        let template = self.compiler.template(node, variables);
        self.refuse_braces(node, variables);
        template
    }

    /// Compiles a bare expression.
    pub fn expression(&mut self, node: &Node, variables: &Variables) -> Option<Expression> {
        self.compiler.expression(node, variables, None)
    }

    /// Compiles a bare expression that is true or false.
    pub fn condition(&mut self, node: &Node, variables: &Variables) -> Option<Expression> {
        self.compiler
            .expression(node, variables, Some(ExpectedType::Condition))
    }

    /// Compiles a bare expression that gives a list.
    pub fn list_expression(&mut self, node: &Node, variables: &Variables) -> Option<Expression> {
        self.compiler
            .expression(node, variables, Some(ExpectedType::List))
    }

    /// Reports secrets that stand in the text. Documents are published, so this refuses them.
    pub fn refuse_secrets(&mut self, node: &Node, hint: &str) {
        for place in find_secrets(node) {
            self.compiler.source.hide_from(place);
            self.invalid(
                place,
                "this looks like a secret, and every operator can read a published file",
                hint,
            );
        }
    }

    /// Reports `{{ name.field }}`, the syntax of other tools.
    fn refuse_braces(&mut self, node: &Node, variables: &Variables) {
        match &node.data {
            Data::Text(text) if !text.contains("${") => {
                for found in eval::braced(text).filter(|found| variables.contains(found.name)) {
                    let message = format!(
                        "`{{{{ {} }}}}` is literal text here and is not evaluated",
                        found.read
                    );
                    self.problem(
                        "E0206",
                        node.place,
                        message,
                        format!("write `${{{}}}`", found.read),
                    );
                }
            }
            Data::List(items) => items.iter().for_each(|item| self.refuse_braces(item, variables)),
            Data::Map(entries) => entries
                .iter()
                .for_each(|(_, value)| self.refuse_braces(value, variables)),
            _ => {}
        }
    }
}

/// Checks each expression against its variables as soon as it is found.
struct Compiler {
    source: Source,
    found: Vec<Problem>,
}

impl ReadFields for Compiler {
    fn problem(
        &mut self,
        code: &'static str,
        place: Place,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) {
        self.found.push(Problem {
            code,
            place: self.source.place_of(place),
            message: message.into(),
            hint: hint.into(),
        });
    }
}

impl ReadTemplates for Compiler {
    type Context = Variables;

    fn source(&self) -> &Source {
        &self.source
    }

    fn compile_expression(
        &mut self,
        source: &str,
        place: Place,
        variables: &Variables,
        wanted: Option<ExpectedType>,
    ) -> Option<Expression> {
        let parsed = self.parse_source(source, place)?;
        self.check_paths(source, place, &parsed, variables);
        let (gives, mistakes) = eval::form_of(&parsed, &|path| match variables.read(path) {
            Read::Known(schema) => schema,
            Read::Missing(..) => None,
        });
        self.report_mistakes(place, mistakes);
        if let (Some(gives), Some(wanted)) = (gives, wanted) {
            self.check_wanted(source, place, wanted, &gives);
        }
        Some(Expression(source.to_owned()))
    }

    fn note_plain(&mut self, text: &str, place: Place, variables: &Variables) {
        let path: Vec<String> = text.split('.').take(2).map(str::to_owned).collect();
        // Only declared fields count: `event.code` may be the name of a field of another system.
        if matches!(variables.read(&path), Read::Known(Some(_))) {
            let message = format!("`{text}` is literal text here and is not evaluated");
            self.problem("E0206", place, message, format!("write \"${{{text}}}\""));
        }
    }
}

impl Compiler {
    fn check_paths(&mut self, source: &str, place: Place, parsed: &Parsed, variables: &Variables) {
        for path in &parsed.paths {
            self.source.focus_on(place, source, path.join("."));
            let name = &path[0];
            if !variables.contains(name) {
                let message = eval::type_as_value(name).unwrap_or_else(|| {
                    format!("there is no `{name}` in `{}`", shorten(source, QUOTED_CHARS_MAX))
                });
                let hint = nearest::hint(name, variables.0.keys().map(String::as_str));
                self.problem("E0306", place, message, hint);
            } else if let Read::Missing(at, fields) = variables.read(path) {
                let (message, hint) = eval::missing(path, at, &fields);
                self.problem("E0313", place, message, hint);
            }
        }
        self.source.clear_focus();
    }
}

/// Removes the fields that are null from all maps in a value.
pub fn drop_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(drop_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(drop_nulls),
        _ => {}
    }
}
