//! Definitions of ForensicArtifacts, by that project's "Artifact definition format and style guide".

use std::collections::{BTreeMap, BTreeSet};

use crate::yaml::Node;
use crate::{Refused, short_name};

/// The definitions of one text.
#[derive(Debug)]
pub struct Set {
    definitions: Vec<Definition>,
    /// The place of each definition, by its name and by its aliases.
    names: BTreeMap<String, usize>,
    /// The definitions that cannot be used.
    pub refused: Vec<Refused>,
}

#[derive(Debug)]
struct Definition {
    name: String,
    /// Only those for the chosen system.
    sources: Vec<Source>,
}

/// A part of an artifact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// A pattern of files, whose content is wanted.
    File(String),
    /// A pattern of files and folders, whose names are wanted.
    Path(String),
    /// A command line.
    Command(String),
    /// Another artifact. [`Set::resolve`] returns it only if the set lacks it.
    Member(String),
    /// A source of another type, such as `WMI`.
    Other(String),
}

impl Set {
    /// Loads all definitions, and keeps their sources for this operating system.
    pub fn load(text: &str, os: &str) -> Set {
        let (mut definitions, mut names) = (Vec::new(), BTreeMap::new());
        let mut aliases = Vec::new();
        let refused = crate::load_each(text, "name", |node| {
            let definition = Definition::read(node, os)?;
            if names.contains_key(&definition.name) {
                return Err("an earlier definition has this name".to_owned());
            }
            let place = definitions.len();
            names.insert(definition.name.clone(), place);
            aliases.extend(node.get("aliases").texts().map(|alias| (alias.to_owned(), place)));
            definitions.push(definition);
            Ok(())
        });
        for (alias, place) in aliases {
            names.entry(alias).or_insert(place);
        }
        Set {
            definitions,
            names,
            refused,
        }
    }

    /// The number of definitions.
    pub fn count(&self) -> usize {
        self.definitions.len()
    }

    /// The sources of an artifact and of all its members, each with the name of the artifact that has it.
    ///
    /// # Errors
    /// The set has no such artifact. The message names similar ones.
    pub fn resolve(&self, name: &str) -> Result<Vec<(&str, &Source)>, String> {
        let first = *self.names.get(name).ok_or_else(|| self.explain_missing(name))?;
        let (mut left, mut seen, mut found) = (vec![first], BTreeSet::from([first]), Vec::new());
        while let Some(definition) = left.pop().map(|place| &self.definitions[place]) {
            for source in &definition.sources {
                match source {
                    Source::Member(member) if self.names.contains_key(member) => {
                        left.extend(self.names.get(member).filter(|place| seen.insert(**place)));
                    }
                    _ => found.push((definition.name.as_str(), source)),
                }
            }
        }
        Ok(found)
    }

    fn explain_missing(&self, name: &str) -> String {
        if let Some(refused) = self.refused.iter().find(|refused| refused.name == name) {
            return format!("the artifact `{name}` cannot be used: {}", refused.reason);
        }
        let wanted = name.to_lowercase();
        let usable = self.definitions.iter().filter(|known| !known.sources.is_empty());
        let names = usable.map(|known| known.name.as_str());
        let similar: Vec<_> = names
            .filter(|known| known.to_lowercase().contains(&wanted))
            .take(5)
            .collect();
        match similar.is_empty() {
            true => format!("there is no artifact `{name}`"),
            false => format!("there is no artifact `{name}`; similar: {}", similar.join(", ")),
        }
    }
}

impl Definition {
    fn read(node: &Node, os: &str) -> Result<Definition, String> {
        let name = node.get("name").text().ok_or("it has no `name`")?;
        let Node::List(written) = node.get("sources") else {
            return Err("it has no list of `sources`".to_owned());
        };
        let mut sources = Vec::new();
        for source in written {
            let read = read_source(source)?;
            if is_for(node, os) && is_for(source, os) {
                sources.extend(read);
            }
        }
        Ok(Definition {
            name: short_name(name),
            sources,
        })
    }
}

/// What names no system is for all of them.
fn is_for(node: &Node, os: &str) -> bool {
    let mut systems = node.get("supported_os").texts().peekable();
    systems.peek().is_none() || systems.any(|system| system.eq_ignore_ascii_case(os))
}

fn read_source(node: &Node) -> Result<Vec<Source>, String> {
    let kind = node.get("type").text().ok_or("a source has no `type`")?;
    let attributes = node.get("attributes");
    let separator = attributes
        .get("separator")
        .text()
        .filter(|text| !text.is_empty())
        .unwrap_or("/");
    let each = |key: &str, source: fn(String) -> Source| {
        let sources: Vec<_> = attributes
            .get(key)
            .texts()
            .map(|text| source(text.replace(separator, "/")))
            .collect();
        match sources.is_empty() {
            true => Err(format!("a source of the type {kind} has no `{key}`")),
            false => Ok(sources),
        }
    };
    match kind {
        "FILE" => each("paths", Source::File),
        "PATH" | "DIRECTORY" => each("paths", Source::Path),
        "ARTIFACT_GROUP" => each("names", Source::Member),
        "COMMAND" => {
            let words = attributes
                .get("cmd")
                .texts()
                .chain(attributes.get("args").texts());
            Ok(vec![Source::Command(words.collect::<Vec<_>>().join(" "))])
        }
        _ => Ok(vec![Source::Other(kind.to_owned())]),
    }
}
