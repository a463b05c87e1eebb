//! YAML in which every scalar stays as it was written: auditd's `a1: 0777` and `a0: 1e3` are not numbers.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle};

/// The largest document, with each alias counted as the text that it repeats.
const DOCUMENT_BYTES_MAX: usize = 1 << 20;
const DEPTH_MAX: usize = 16;
/// The lines of one document that are mended. Each costs another parse.
const REPAIRS_MAX: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Node {
    Null,
    Text(String),
    List(Vec<Node>),
    Map(Vec<(String, Node)>),
}

impl Node {
    /// The value of a key, or null.
    pub fn get(&self, key: &str) -> &Node {
        let entry = self.entries().iter().find(|(name, _)| name == key);
        entry.map_or(&Node::Null, |(_, value)| value)
    }

    pub fn text(&self) -> Option<&str> {
        match self {
            Node::Text(text) => Some(text),
            _ => None,
        }
    }

    pub fn entries(&self) -> &[(String, Node)] {
        match self {
            Node::Map(entries) => entries,
            _ => &[],
        }
    }

    /// The items of a list. Any other node counts as a list of itself.
    pub fn items(&self) -> &[Node] {
        match self {
            Node::List(items) => items,
            other => std::slice::from_ref(other),
        }
    }

    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.items().iter().filter_map(Node::text)
    }

    fn size_bytes(&self) -> usize {
        1 + match self {
            Node::Null => 0,
            Node::Text(text) => text.len(),
            Node::List(items) => items.iter().map(Node::size_bytes).sum(),
            Node::Map(entries) => entries
                .iter()
                .map(|(key, value)| key.len() + value.size_bytes())
                .sum(),
        }
    }
}

/// The documents that have content, each with the number of its first line.
pub(crate) fn documents(text: &str) -> Vec<(usize, &str)> {
    let mut documents = Vec::new();
    let (mut first_line, mut start, mut at, mut has_content) = (1, 0, 0, false);
    for (number, line) in (1..).zip(text.split_inclusive('\n')) {
        let mut content = line;
        let after_marker = line.strip_prefix("---");
        let after_marker = after_marker.filter(|rest| rest.chars().next().is_none_or(char::is_whitespace));
        // A directive stands before the marker of its document.
        if let Some(rest) = after_marker.or(line.starts_with("%YAML").then_some("")) {
            if has_content {
                documents.push((first_line, &text[start..at]));
            }
            (first_line, start, has_content, content) = (number, at, false, rest);
        }
        let content = content.trim();
        has_content |= !(content.is_empty() || content == "..." || content.starts_with('#'));
        at += line.len();
    }
    if has_content {
        documents.push((first_line, &text[start..]));
    }
    documents
}

/// Reads one document.
pub(crate) fn read(text: &str) -> Result<Node, String> {
    if text.len() > DOCUMENT_BYTES_MAX {
        return Err(too_large());
    }
    let mut text = Cow::Borrowed(text);
    let mut repairs = 0;
    loop {
        let error = match Parser::new_from_str(&text).collect::<Result<Vec<_>, _>>() {
            Ok(parsed) => return build(parsed.into_iter().map(|(event, _)| event), text.len()),
            Err(error) => error,
        };
        let line = error.marker().line();
        let repaired = space_after_key(&text, line).filter(|_| repairs < REPAIRS_MAX);
        let problem = || format!("line {line} of its document is not valid YAML: {}", error.info());
        text = repaired.ok_or_else(problem)?.into();
        repairs += 1;
    }
}

/// Mends `{paths:['/x']}` in a line that does not parse. Python reads it, and ForensicArtifacts has it.
fn space_after_key(text: &str, line: usize) -> Option<String> {
    let mut lines = text.split_inclusive('\n');
    let start: usize = lines.by_ref().take(line.checked_sub(1)?).map(str::len).sum();
    let (before, _) = lines.next()?.split_once(":[")?;
    let (head, tail) = text.split_at(start + before.len() + 1);
    (!before.contains(['\'', '"'])).then(|| format!("{head} {tail}"))
}

fn build<'a>(events: impl Iterator<Item = Event<'a>>, size_bytes: usize) -> Result<Node, String> {
    let is_content =
        |event: &Event<'_>| event.is_node() || matches!(event, Event::SequenceEnd | Event::MappingEnd);
    let events: Vec<_> = events.filter(is_content).collect();
    let mut reader = Reader {
        events: events.into_iter(),
        anchors: BTreeMap::new(),
        size_bytes,
    };
    let node = reader.node(0)?.unwrap_or(Node::Null);
    match reader.events.next() {
        None => Ok(node),
        Some(_) => Err("another document follows without a line `---`".to_owned()),
    }
}

fn too_large() -> String {
    format!("it is larger than {} MiB", DOCUMENT_BYTES_MAX >> 20)
}

struct Reader<'a> {
    events: std::vec::IntoIter<Event<'a>>,
    anchors: BTreeMap<usize, Node>,
    size_bytes: usize,
}

impl Reader<'_> {
    /// None at the end of a list or a map.
    fn node(&mut self, depth: usize) -> Result<Option<Node>, String> {
        if depth > DEPTH_MAX {
            return Err(format!("it is nested deeper than {DEPTH_MAX} levels"));
        }
        let (node, anchor) = match self.events.next() {
            Some(Event::Scalar(text, ScalarStyle::Plain, anchor, _))
                if matches!(&*text, "" | "~" | "null" | "Null" | "NULL") =>
            {
                (Node::Null, anchor)
            }
            Some(Event::Scalar(text, _, anchor, _)) => (Node::Text(text.into_owned()), anchor),
            Some(Event::SequenceStart(_, anchor, _)) => (Node::List(self.items(depth)?), anchor),
            Some(Event::MappingStart(_, anchor, _)) => (pair_up(self.items(depth)?)?, anchor),
            Some(Event::Alias(anchor)) => {
                let node = self.anchors.get(&anchor).ok_or("an alias contains itself")?;
                self.size_bytes += node.size_bytes();
                if self.size_bytes > DOCUMENT_BYTES_MAX {
                    return Err(too_large());
                }
                (node.clone(), 0)
            }
            _ => return Ok(None),
        };
        if anchor != 0 {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(Some(node))
    }

    fn items(&mut self, depth: usize) -> Result<Vec<Node>, String> {
        let mut items = Vec::new();
        while let Some(item) = self.node(depth + 1)? {
            items.push(item);
        }
        Ok(items)
    }
}

/// Makes a map of keys and values that alternate.
fn pair_up(items: Vec<Node>) -> Result<Node, String> {
    let (mut entries, mut keys) = (Vec::new(), BTreeSet::new());
    let mut items = items.into_iter();
    while let (Some(key), Some(value)) = (items.next(), items.next()) {
        let Node::Text(key) = key else {
            return Err("a key is not text".to_owned());
        };
        if key == "<<" {
            return Err("merge keys (`<<`) are not supported: repeat the entries".to_owned());
        }
        if !keys.insert(key.clone()) {
            return Err(format!("the key `{key}` appears twice in one map"));
        }
        entries.push((key, value));
    }
    Ok(Node::Map(entries))
}
