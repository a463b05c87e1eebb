//! The functions on the entries of results: which hosts they are from, and which files or processes they name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use super::lists::distinct;
use super::meter::{Fault, Meter};
use super::value::Cel;

/// The code of a gap that nobody can accept: the host gave no complete answer.
const NO_ANSWER: &str = "no_answer";

type Fields = BTreeMap<Arc<str>, Cel>;

/// A parameter that takes the entries of a result as they are, and keeps only what identifies each.
#[derive(Clone, Copy)]
pub enum EntryParameter<'a> {
    /// Files or folders.
    Paths,
    /// Processes, with the schemas of the fields that the parameter has for one.
    Processes(&'a Value),
}

impl<'a> EntryParameter<'a> {
    /// Recognises such a parameter by its JSON Schema, or by the schema of its items.
    pub fn of(schema: &'a Value) -> Option<EntryParameter<'a>> {
        let item = schema.get("items").unwrap_or(schema);
        let fields = &item["properties"];
        if fields.get("start_ticks").is_some() {
            return Some(EntryParameter::Processes(fields));
        }
        (item["title"] == "path" && fields.get("path").is_some()).then_some(EntryParameter::Paths)
    }

    /// The field that an entry must have.
    pub fn required_field(self) -> &'static str {
        match self {
            EntryParameter::Paths => "path",
            EntryParameter::Processes(_) => "pid",
        }
    }

    /// Reduces an entry, or each entry of a list. `host`: the host of the task, if the expressions know it.
    pub(super) fn reduce(self, value: Cel, host: Option<&Cel>, meter: &mut Meter) -> Result<Cel, Fault> {
        let Cel::List(items) = &value else {
            return Ok(self.reduce_one(&value, host)?.unwrap_or(value));
        };
        let (mut reduced, mut is_changed) = (Vec::with_capacity(items.len()), false);
        for item in items.iter() {
            let short = self.reduce_one(item, host)?;
            is_changed |= short.is_some();
            reduced.push(short.unwrap_or_else(|| item.clone()));
        }
        // A scan lists a file once for each rule that matched.
        if is_changed {
            distinct(&reduced, meter)
        } else {
            Ok(value)
        }
    }

    /// None: the value is no entry of a result, and stays as it is for the check of the parameters.
    fn reduce_one(self, value: &Cel, host: Option<&Cel>) -> Result<Option<Cel>, Fault> {
        let is_own = |name: &str| match self {
            EntryParameter::Paths => name == "path" || name == "path_base64",
            EntryParameter::Processes(fields) => fields.get(name).is_some(),
        };
        let Cel::Map(entry) = value else { return Ok(None) };
        if !entry.contains_key(self.required_field()) || entry.keys().all(|name| is_own(name)) {
            return Ok(None);
        }
        if let Some(from @ Cel::Text(name)) = entry.get("host")
            && !host.is_some_and(|host| host.equals(from, &mut 0))
        {
            return Err(Fault::error(format!(
                "an entry is from {name}, and would also be used on other hosts; read `steps.NAME.here`, \
                 or keep the host's own entries with `.filter(e, e.host == target.id)`"
            )));
        }
        Ok(match self {
            EntryParameter::Paths => file(entry, "path", "path_base64"),
            EntryParameter::Processes(fields) => {
                let ids = ["pid", "start_ticks"].map(|name| Some((name, entry.get(name)?.clone())));
                // Where `exe` takes no file, it is a pattern.
                let exe =
                    file(entry, "exe", "exe_base64").filter(|_| fields["exe"]["properties"].is_object());
                Some(Cel::map(
                    ids.into_iter().chain([exe.map(|exe| ("exe", exe))]).flatten(),
                ))
            }
        })
    }
}

/// A file as parameters name it: by its path, or with its exact bytes too if the name is not UTF-8.
fn file(entry: &Fields, text: &str, bytes: &str) -> Option<Cel> {
    let path = entry
        .get(text)
        .filter(|path| matches!(path, Cel::Text(path) if !path.is_empty()))?;
    Some(match entry.get(bytes) {
        Some(exact @ Cel::Text(_)) => {
            Cel::map([("path", path.clone()), ("path_base64", exact.clone())].into_iter())
        }
        _ => path.clone(),
    })
}

/// `list.paths()`: the files that entries name, each once. An entry without a path names none.
pub(super) fn paths(items: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    meter.steps(items.len() as u64)?;
    let files = items.iter().filter_map(|item| match item {
        Cel::Map(entry) => file(entry, "path", "path_base64"),
        other => Some(other.clone()),
    });
    distinct(&files.collect::<Vec<_>>(), meter)
}

/// `list.pick(names)`: each entry with only these of its fields.
pub(super) fn pick(items: &[Cel], names: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    meter.steps((items.len() * names.len()) as u64)?;
    meter.items(2 * (items.len() * names.len()) as u64)?;
    let picked = items.iter().map(|item| {
        let mut fields = Fields::new();
        for name in names {
            let (Cel::Map(entry), Cel::Text(name)) = (item, name) else {
                return Err(Fault::error(
                    "`pick` takes a list of maps, and a list of the names of fields",
                ));
            };
            fields.extend(entry.get(name).map(|value| (name.clone(), value.clone())));
        }
        Ok(Cel::Map(Arc::new(fields)))
    });
    meter.list(picked.collect::<Result<_, _>>()?)
}

/// `list.hosts()`: the ids of the hosts of tasks or entries, each once. An id stands for itself. They are sorted, because
/// the order of tasks depends on which host answered first.
pub(super) fn hosts(items: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    meter.steps(items.len() as u64)?;
    let id = |(at, item): (usize, &Cel)| {
        let id = field(item, "host").or_else(|| field(field(item, "target")?, "id"));
        match id.unwrap_or(item) {
            Cel::Text(id) => Ok(id.clone()),
            other => Err(Fault::error(format!(
                "item {at} is {} that names no host; expected a host's id, a task, or an entry with `host`",
                other.kind()
            ))),
        }
    };
    let ids: BTreeSet<Arc<str>> = items.iter().enumerate().map(id).collect::<Result<_, _>>()?;
    meter.list(ids.into_iter().map(Cel::Text).collect())
}

/// `missed`: the sorted ids of the hosts with a gap that is not accepted. `steps` has the `gaps` of each step.
pub(super) fn missed(steps: &[Cel], accepted: &[Cel], meter: &mut Meter) -> Result<Cel, Fault> {
    let mut hosts = BTreeSet::new();
    for gaps in steps {
        let Cel::List(gaps) = gaps else {
            return Err(Fault::error("`missed` takes steps that run on hosts"));
        };
        meter.steps(gaps.len() as u64 * (1 + accepted.len() as u64 / 16))?;
        for gap in gaps.iter() {
            let is_accepted = field(gap, "code").is_some_and(|code| {
                !matches!(code, Cel::Text(code) if code.as_ref() == NO_ANSWER)
                    && accepted.iter().any(|accepted| accepted.equals(code, &mut 0))
            });
            if let (Some(Cel::Text(host)), false) = (field(gap, "host"), is_accepted) {
                hosts.insert(host.clone());
            }
        }
    }
    meter.list(hosts.into_iter().map(Cel::Text).collect())
}

fn field<'a>(value: &'a Cel, name: &str) -> Option<&'a Cel> {
    match value {
        Cel::Map(fields) => fields.get(name),
        _ => None,
    }
}
