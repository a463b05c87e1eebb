//! Where a value may come from.

use std::rc::Rc;

use serde_json::Value;

use crate::compile::bits::Bits;
use crate::manifest::{Step, Type};

/// Further origins of one value count as unknown. A chain of steps could otherwise double them in each step.
const ORIGINS_MAX: usize = 48;
/// A value within more lists and maps than this counts as unknown.
const NESTING_MAX: usize = 8;

/// A value that is read or written out, not computed.
#[derive(Clone)]
pub(super) enum Leaf<'a> {
    Unknown,
    /// One of these literals.
    Texts(Rc<[String]>),
    Inputs,
    /// An input or a field of a form, or a part of one.
    Declared(&'a Type),
    /// `target` or `agent`.
    Host,
    /// The `target` of a task of an earlier step.
    HostOfTask,
    Group,
    /// The event, or a field of it by its last name.
    Event(&'a str),
    Steps,
    Step(&'a Step),
    Task(&'a Step),
    /// The output of a step that is not an action.
    Output(&'a Step),
    /// The output of an action, or the part of it with this schema.
    Action {
        step: &'a Step,
        action: &'a str,
        schema: &'a Value,
    },
}

/// One level of a list or map that the playbook builds.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Part<'a> {
    Item,
    Field(&'a str),
}

#[derive(Clone)]
pub(super) struct Origin<'a> {
    pub leaf: Leaf<'a>,
    /// The lists and maps around the leaf, innermost first.
    pub within: Vec<Part<'a>>,
    /// The optional fields that a `filter` has asked for.
    pub present: Bits,
    /// The level of `within`, counted from 1, whose list has an item for each entry of a long list.
    pub long_level: Option<usize>,
}

impl<'a> Origin<'a> {
    /// The value one level further in.
    pub(crate) fn unwrapped(&self) -> Origins<'a> {
        let mut inner = self.clone();
        inner.within.pop();
        inner.long_level.take_if(|level| *level > inner.within.len());
        Origins(vec![inner])
    }

    fn items(&self) -> Origins<'a> {
        let leaf = match (self.within.last(), &self.leaf) {
            (Some(_), _) => return self.unwrapped(),
            (None, Leaf::Declared(Type::List(item) | Type::Map(item))) => Leaf::Declared(item),
            (None, Leaf::Event(name)) => Leaf::Event(name),
            (None, &Leaf::Action { step, action, schema }) => Leaf::Action {
                step,
                action,
                schema: &schema["items"],
            },
            _ => Leaf::Unknown,
        };
        Origins::from(leaf).with_present(&self.present)
    }

    pub fn is_list(&self) -> bool {
        match (self.within.last(), &self.leaf) {
            (Some(part), _) => *part == Part::Item,
            (None, Leaf::Declared(Type::List(_))) => true,
            (None, Leaf::Action { schema, .. }) => schema["type"] == "array",
            _ => false,
        }
    }
}

/// All possible origins of a value. The items of an empty list have none.
#[derive(Clone, Default)]
pub(super) struct Origins<'a>(pub Vec<Origin<'a>>);

impl<'a> Origins<'a> {
    pub(crate) fn of_literal(value: &'a Value) -> Origins<'a> {
        match value {
            Value::Null => Origins::default(),
            Value::String(text) => Leaf::Texts([text.clone()].into()).into(),
            Value::Array(items) if items.iter().all(Value::is_string) => {
                let texts = items.iter().filter_map(Value::as_str).map(str::to_owned);
                Origins::from(Leaf::Texts(texts.collect())).within(Part::Item)
            }
            Value::Array(items) => items
                .iter()
                .map(|item| Origins::of_literal(item).within(Part::Item))
                .collect(),
            Value::Object(fields) => fields
                .iter()
                .map(|(name, field)| Origins::of_literal(field).within(Part::Field(name)))
                .collect(),
            Value::Bool(_) | Value::Number(_) => Leaf::Unknown.into(),
        }
    }

    pub fn add(&mut self, more: Origins<'a>) {
        self.0.extend(more.0);
        if self.0.len() > ORIGINS_MAX {
            self.0.truncate(ORIGINS_MAX);
            self.0.extend(Origins::from(Leaf::Unknown).0);
        }
    }

    /// A list or map that contains this value.
    pub fn within(mut self, part: Part<'a>) -> Origins<'a> {
        if self.0.iter().any(|origin| origin.within.len() >= NESTING_MAX) {
            return Leaf::Unknown.into();
        }
        self.0.iter_mut().for_each(|origin| origin.within.push(part));
        self
    }

    pub(crate) fn with_present(mut self, fields: &Bits) -> Origins<'a> {
        for origin in &mut self.0 {
            origin.present.add(fields);
        }
        self
    }

    /// The items of a list, or the values of a map.
    pub fn items(&self) -> Origins<'a> {
        self.0.iter().map(Origin::items).collect()
    }

    /// The result of `flatten`.
    pub(crate) fn flattened(&self) -> Origins<'a> {
        let flat = |item: Origin<'a>| {
            if item.is_list() {
                item.items()
            } else {
                Origins(vec![item])
            }
        };
        self.items()
            .0
            .into_iter()
            .map(flat)
            .collect::<Origins<'a>>()
            .within(Part::Item)
            .long_if(self.may_be_long() || self.items().may_be_long())
    }

    /// The literals among the origins.
    pub fn texts(&self) -> impl Iterator<Item = &Rc<[String]>> {
        self.0.iter().filter_map(|origin| match &origin.leaf {
            Leaf::Texts(texts) if origin.within.is_empty() => Some(texts),
            _ => None,
        })
    }
}

impl<'a> From<Leaf<'a>> for Origins<'a> {
    fn from(leaf: Leaf<'a>) -> Origins<'a> {
        Origins(vec![Origin {
            leaf,
            within: Vec::new(),
            present: Bits::default(),
            long_level: None,
        }])
    }
}

impl<'a> FromIterator<Origins<'a>> for Origins<'a> {
    fn from_iter<I: IntoIterator<Item = Origins<'a>>>(alternatives: I) -> Origins<'a> {
        let mut alternatives = alternatives.into_iter();
        let mut all = alternatives.next().unwrap_or_default();
        alternatives.for_each(|more| all.add(more));
        all
    }
}
