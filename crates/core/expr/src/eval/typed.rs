//! Comparisons in which one side may be another spelling of a typed value.
//!
//! The compiler respells literals, but it never sees constants and labels, and stored triggers are not compiled again.
//! So these rules depend only on the text of the expression, and apply when an exact comparison finds nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use cel::common::ast::{CallExpr, Expr, IdedExpr, operators};
use values::Kind;

use super::aliases::ValueSource;
use super::meter::{Fault, Meter};
use super::shape::Shape;
use super::value::Cel;

/// The types that a text shows by its form alone.
const EVIDENT: [Kind; 7] = [
    Kind::Sha256,
    Kind::Sha1,
    Kind::Md5,
    Kind::Ip,
    Kind::Cidr,
    Kind::Url,
    Kind::Email,
];

/// How an operand is read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ReadAs {
    Kind(Kind),
    /// As the first type that its form fits.
    Evident,
    /// Like `Evident`, or else as a host.
    Observable,
    /// A field of an event that keeps its display name, and is compared by its address.
    Mailbox,
}

/// How each operand of a call is read. None: as it is written.
pub type Operands = [Option<ReadAs>; 2];

/// The variables of the enclosing comprehensions, each with the names that lead to its list.
pub(super) type Variables = [(String, Vec<String>)];

/// The names that lead to a value, through indexes, filters and variables. Empty: the value is computed.
pub(super) fn names_of(node: &IdedExpr, variables: &Variables) -> Vec<String> {
    let (mut node, mut fields) = (node, Vec::new());
    loop {
        node = match &node.expr {
            Expr::Ident(name) => {
                let bound = variables.iter().rev().find(|(variable, _)| variable == name);
                let mut names = bound.map_or_else(|| vec![name.clone()], |(_, names)| names.clone());
                names.extend(fields.into_iter().rev());
                return names;
            }
            Expr::Select(select) => {
                fields.push(select.field.clone());
                &select.operand
            }
            Expr::Call(call) if call.func_name == operators::INDEX => &call.args[0],
            // `has(config.x) ? config.x : []`
            Expr::Call(call) if call.func_name == operators::CONDITIONAL => &call.args[1],
            Expr::Comprehension(each) => {
                let Shape::Append { item, .. } = Shape::of(each) else {
                    return Vec::new();
                };
                match super::program::path_of(item) {
                    Some((_, path)) if path[0] == each.iter_var => {
                        fields.extend(path.into_iter().skip(1).rev());
                    }
                    _ => return Vec::new(),
                }
                &each.iter_range
            }
            _ => return Vec::new(),
        };
    }
}

/// The names that lead to the items of a comprehension's list. A computed list has one empty name.
pub(super) fn names_of_items(list: &IdedExpr, variables: &Variables) -> Vec<String> {
    let names = match &list.expr {
        Expr::Call(call) if matches!(call.func_name.as_str(), "distinct" | "sort") => operands_of(call)
            .next()
            .map(|inner| names_of_items(inner, variables)),
        Expr::List(list) if let [only] = list.elements.as_slice() => Some(names_of(only, variables)),
        _ => Some(names_of(list, variables)),
    };
    names
        .filter(|names| !names.is_empty())
        .unwrap_or_else(|| vec![String::new()])
}

/// How the operands of a call are read, if either may have another spelling.
pub(super) fn operands(call: &CallExpr, variables: &Variables) -> Option<Operands> {
    let nodes = || operands_of(call);
    let mut names = nodes().map(|node| names_of(node, variables));
    let mailbox = |position| {
        nodes()
            .nth(position)
            .filter(|node| is_mailbox(node, variables))
            .map(|_| ReadAs::Mailbox)
    };
    let operands = match call.func_name.as_str() {
        operators::EQUALS | operators::NOT_EQUALS | operators::IN | operators::INDEX => {
            let (left, right) = (names.next()?, names.next()?);
            [(&left, &right, 0), (&right, &left, 1)].map(|(own, other, position)| {
                let may_differ = is_constant(own) || is_label(own) || is_label(other);
                let host = (is_constant(own) && is_host_id(other)).then_some(ReadAs::Kind(Kind::Host));
                type_of(other)
                    .or(host)
                    .or(may_differ.then_some(ReadAs::Evident))
                    .or_else(|| mailbox(position))
            })
        }
        "contains" | "startsWith" | "endsWith" | "matches" => {
            let is_lower_case = |read: &ReadAs| !matches!(read, ReadAs::Kind(Kind::Url | Kind::Timestamp));
            // Case may count in the key of a group and in a `string` input. The compiler handles typed inputs.
            let text = names.next()?;
            if text == ["group", "key"] || text.first().is_some_and(|root| root == "inputs") {
                return None;
            }
            [mailbox(0), type_of(&text).filter(is_lower_case)]
        }
        "distinct" => [mailbox(0), None],
        _ => return None,
    };
    (operands != [None, None]).then_some(operands)
}

/// The sources of a comparison's operands. None: neither can be the host name of a device.
pub(super) fn device_operands(call: &CallExpr, variables: &Variables) -> Option<[ValueSource; 2]> {
    let is_comparison = matches!(
        call.func_name.as_str(),
        operators::EQUALS | operators::NOT_EQUALS | operators::IN | operators::INDEX | "distinct"
    );
    if !is_comparison {
        return None;
    }
    let mut operands = operands_of(call).map(|operand| source_of(operand, variables));
    let both = [
        operands.next()?,
        operands.next().unwrap_or(ValueSource::Configured),
    ];
    (both.contains(&ValueSource::Device) || both.contains(&ValueSource::Computed)).then_some(both)
}

/// Where the value of a node comes from, or the items of its list.
pub(super) fn source_of(node: &IdedExpr, variables: &Variables) -> ValueSource {
    let of_field = |names: &[String]| match Vec::from_iter(names.iter().map(String::as_str))[..] {
        [.., "device", "hostname"] => ValueSource::Device,
        ["group", "key"] => ValueSource::Computed,
        ["event" | "group", ..] => ValueSource::EventField,
        ["config" | "target" | "agent" | "run", ..] => ValueSource::Configured,
        // Values that the playbook names itself, and the name of a device that is an item.
        [] | [_] | ["inputs", _] | ["steps", _, "output", _] | [_, "hostname"] => ValueSource::Computed,
        _ => ValueSource::EventField,
    };
    [
        ValueSource::Device,
        ValueSource::Computed,
        ValueSource::EventField,
    ]
    .into_iter()
    .find(|wanted| may_give(node, variables, &|names| of_field(names) == *wanted))
    .unwrap_or(ValueSource::Configured)
}

fn operands_of(call: &CallExpr) -> impl Iterator<Item = &IdedExpr> {
    call.target.as_deref().into_iter().chain(&call.args)
}

/// Whether a node gives mail addresses of an event, one or a list of them.
pub(super) fn is_mailbox(node: &IdedExpr, variables: &Variables) -> bool {
    may_give(node, variables, &|names| {
        type_of(names) == Some(ReadAs::Kind(Kind::Email))
    })
}

/// Whether a node passes on a field whose names `is_wanted` accepts, alone or in a list.
fn may_give(node: &IdedExpr, variables: &Variables, is_wanted: &dyn Fn(&[String]) -> bool) -> bool {
    let may_give = |inner| may_give(inner, variables, is_wanted);
    match &node.expr {
        Expr::Call(call)
            if matches!(
                call.func_name.as_str(),
                operators::ADD | "coalesce" | "distinct" | "lowerAscii" | "sort" | "string"
            ) =>
        {
            operands_of(call).any(may_give)
        }
        Expr::List(list) => list.elements.iter().any(may_give),
        Expr::Literal(_) | Expr::Map(_) => false,
        _ => is_wanted(&names_of(node, variables)),
    }
}

fn type_of(names: &[String]) -> Option<ReadAs> {
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    match names.as_slice() {
        [.., "sha256" | "exe_sha256"] => Some(ReadAs::Kind(Kind::Sha256)),
        ["group", "key"] => Some(ReadAs::Evident),
        ["event" | "group", .., "observables", "value"] => Some(ReadAs::Observable),
        ["event" | "group", .., object, "value"]
            if object.contains("hash") || object.starts_with("fingerprint") =>
        {
            Some(ReadAs::Evident)
        }
        ["event" | "group", .., field] => crate::ocsf::kind_of_field(field).map(ReadAs::Kind),
        _ => None,
    }
}

fn is_constant(names: &[String]) -> bool {
    matches!(names, [root, _, ..] if root == "config")
}

fn is_host_id(names: &[String]) -> bool {
    matches!(names, [root, field] if (root == "target" || root == "agent") && field == "id")
}

fn is_label(names: &[String]) -> bool {
    matches!(names, [root, field, ..] if (root == "target" || root == "agent") && field == "labels")
}

/// The canonical spelling of a text, if it differs.
fn respell(text: &str, read: ReadAs, meter: &mut Meter) -> Result<Option<String>, Fault> {
    // Most hashes, IPv4 addresses and names need no parsing.
    let is_plain = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-' | b'_' | b'@');
    meter.steps(text.len() as u64 / 128)?;
    if text.bytes().all(is_plain) && !text.ends_with('.') && !text.starts_with("0x") {
        return Ok(None);
    }
    meter.steps(4 + text.len() as u64 / 16)?;
    let parse = |kind| values::parse(kind, text).ok();
    let parsed = match read {
        ReadAs::Kind(Kind::Email) if let Some(address) = crate::ocsf::bare_address(text) => {
            return Ok(Some(address));
        }
        ReadAs::Kind(kind) => parse(kind),
        ReadAs::Mailbox => return Ok(crate::ocsf::bare_address(text)),
        // Words such as the label `Production` have no type.
        ReadAs::Evident if text.len() < 32 && !text.contains(['.', ':', '(', '[']) => None,
        ReadAs::Evident => EVIDENT.into_iter().find_map(parse),
        // A command line may end like a mail address with a display name.
        ReadAs::Observable if text.contains(' ') && crate::ocsf::has_display_name(text) => None,
        ReadAs::Observable => EVIDENT.into_iter().chain([Kind::Host]).find_map(parse),
    };
    Ok(parsed
        .map(|parsed| parsed.text)
        .filter(|canonical| canonical != text))
}

/// The value in its canonical spelling, if it is text and that spelling differs, or a list of mail addresses.
pub(super) fn respelled(value: &Cel, read: Option<ReadAs>, meter: &mut Meter) -> Result<Option<Cel>, Fault> {
    match (value, read) {
        (Cel::Text(text), Some(read)) => Ok(respell(text, read, meter)?.map(Cel::text)),
        (Cel::List(items), Some(ReadAs::Mailbox)) => {
            let bare = |item: &Cel| Ok(respelled(item, read, meter)?.unwrap_or_else(|| item.clone()));
            let items = items.iter().map(bare).collect::<Result<_, Fault>>()?;
            meter.list(items).map(Some)
        }
        _ => Ok(None),
    }
}

/// For each call, its last list or map, and those entries of it that have another canonical spelling.
///
/// A comprehension looks into the same list for each of its items, and so parses the list only once.
#[derive(Default)]
pub(super) struct Lookups(BTreeMap<u64, (Cel, BTreeMap<String, Cel>)>);

impl Lookups {
    /// The item of a list, or the value under the key of a map, that is another spelling of `wanted`.
    pub fn find(
        &mut self,
        call: u64,
        container: &Cel,
        read: Option<ReadAs>,
        wanted: &Cel,
        meter: &mut Meter,
    ) -> Result<Option<Cel>, Fault> {
        let (Some(read), Cel::Text(wanted)) = (read, wanted) else {
            return Ok(None);
        };
        let is_cached = match (self.0.get(&call), container) {
            (Some((Cel::List(last), _)), Cel::List(list)) => Arc::ptr_eq(last, list),
            (Some((Cel::Map(last), _)), Cel::Map(map)) => Arc::ptr_eq(last, map),
            _ => false,
        };
        if !is_cached {
            self.0
                .insert(call, (container.clone(), index(container, read, meter)?));
        }
        Ok(self.0[&call].1.get(wanted.as_ref()).cloned())
    }
}

fn index(container: &Cel, read: ReadAs, meter: &mut Meter) -> Result<BTreeMap<String, Cel>, Fault> {
    let mut index = BTreeMap::new();
    match container {
        Cel::List(items) => {
            for item in items.iter() {
                if let Cel::Text(text) = item {
                    index.extend(respell(text, read, meter)?.map(|text| (text, item.clone())));
                }
            }
        }
        Cel::Map(entries) => {
            meter.steps(entries.len() as u64 / 16)?;
            for (key, value) in entries.iter() {
                index.extend(respell(key, read, meter)?.map(|key| (key, value.clone())));
            }
        }
        _ => {}
    }
    meter.bytes(index.keys().map(|text| text.len() as u64).sum())?;
    Ok(index)
}
