//! Repeats a comparison that found nothing, with the other spellings of its operands. See [`crate::eval::typed`].

use std::collections::BTreeSet;

use super::Machine;
use crate::eval::aliases::{Host, ValueSource};
use crate::eval::meter::Fault;
use crate::eval::typed::respelled;
use crate::eval::value::Cel;

impl<'s> Machine<'_, 's> {
    pub(super) fn equal_respelled(&mut self, id: u64, left: &Cel, right: &Cel) -> Result<bool, Fault> {
        if self.is_same_host(id, left, right)? {
            return Ok(true);
        }
        let Some(&[read_left, read_right]) = self.program.typed.get(&id) else {
            return Ok(false);
        };
        let new_left = respelled(left, read_left, &mut self.meter)?;
        let new_right = respelled(right, read_right, &mut self.meter)?;
        let sides = (
            new_left.as_ref().unwrap_or(left),
            new_right.as_ref().unwrap_or(right),
        );
        let mut steps = 0;
        let is_equal = (new_left.is_some() || new_right.is_some()) && sides.0.equals(sides.1, &mut steps);
        self.meter.steps(steps)?;
        Ok(is_equal)
    }

    /// The entry of a map whose key is another spelling of `key`.
    pub(super) fn entry_respelled(&mut self, id: u64, map: &Cel, key: &Cel) -> Result<Option<Cel>, Fault> {
        if let Some(found) = self.entry_of_host(id, map, key)? {
            return Ok(Some(found));
        }
        let Some(&[read_map, read_key]) = self.program.typed.get(&id) else {
            return Ok(None);
        };
        let new_key = respelled(key, read_key, &mut self.meter)?;
        if let (Cel::Map(entries), Some(Cel::Text(key))) = (map, &new_key)
            && let Some(found) = entries.get(key)
        {
            return Ok(Some(found.clone()));
        }
        let key = new_key.as_ref().unwrap_or(key);
        self.lookups.find(id, map, read_map, key, &mut self.meter)
    }

    pub(super) fn contains_respelled(&mut self, id: u64, item: &Cel, container: &Cel) -> Result<bool, Fault> {
        if self.contains_host(id, item, container)? {
            return Ok(true);
        }
        let Some(&[read_item, read_container]) = self.program.typed.get(&id) else {
            return Ok(false);
        };
        let new_item = respelled(item, read_item, &mut self.meter)?;
        if let Some(item) = &new_item
            && self.contains(item, container)?
        {
            return Ok(true);
        }
        let item = new_item.as_ref().unwrap_or(item);
        Ok(self
            .lookups
            .find(id, container, read_container, item, &mut self.meter)?
            .is_some())
    }

    /// The address in `Name <address>`, if the call tests a mail field that has this form.
    pub(super) fn tested_address(&mut self, id: u64, text: Option<&Cel>) -> Result<Option<Cel>, Fault> {
        match (text, self.program.typed.get(&id)) {
            (Some(text @ Cel::Text(_)), Some([read, _])) => respelled(text, *read, &mut self.meter),
            _ => Ok(None),
        }
    }

    /// A list without the items that repeat an earlier one in another spelling. Any other value stays as it is.
    pub(super) fn without_respelled_repeats(&mut self, id: u64, list: Cel) -> Result<Cel, Fault> {
        let read = self.program.typed.get(&id).and_then(|[read, _]| *read);
        let source = self
            .device_operands(id)
            .map_or(ValueSource::Configured, |[list, _]| list);
        let has_spellings = read.is_some() || source != ValueSource::Configured;
        let (Cel::List(items), true) = (&list, has_spellings) else {
            return Ok(list);
        };
        let (mut seen, mut kept) = (BTreeSet::new(), Vec::new());
        for item in items.iter() {
            let canonical = match self.host(item).filter(|host| host.can_use_id(source)) {
                Some(host) => Cel::text(host.id),
                None => respelled(item, read, &mut self.meter)?.unwrap_or_else(|| item.clone()),
            };
            let is_repeat = match canonical {
                Cel::Text(text) => !seen.insert(text),
                _ => false,
            };
            if !is_repeat {
                kept.push(item.clone());
            }
        }
        self.meter.list(kept)
    }

    fn host(&self, name: &Cel) -> Option<Host<'s>> {
        match name {
            Cel::Text(name) => self.scope.host(name),
            _ => None,
        }
    }

    /// How a call's operands relate to devices. None: it cannot be about the name of an agent.
    fn device_operands(&self, id: u64) -> Option<[ValueSource; 2]> {
        self.scope
            .has_aliases()
            .then(|| self.program.device_comparisons.get(&id).copied())?
    }

    /// Whether two texts name the same agent, or two lists do so item by item.
    fn is_same_host(&mut self, id: u64, left: &Cel, right: &Cel) -> Result<bool, Fault> {
        let Some(operands) = self.device_operands(id) else {
            return Ok(false);
        };
        let is_same = |left, right| {
            let hosts = self.host(left).zip(self.host(right));
            hosts.is_some_and(|(left, right)| left.is_same(right, operands))
        };
        let (Cel::List(left), Cel::List(right)) = (left, right) else {
            return Ok(is_same(left, right));
        };
        let mut steps = 0;
        let mut pairs = left.iter().zip(right.iter());
        let is_equal = left.len() == right.len()
            && pairs.all(|(left, right)| left.equals(right, &mut steps) || is_same(left, right));
        self.meter.steps(steps)?;
        Ok(is_equal)
    }

    /// Whether an item of a list, or a key of a map, names the same agent as `name`.
    fn contains_host(&mut self, id: u64, name: &Cel, container: &Cel) -> Result<bool, Fault> {
        let Some((operands, wanted)) = self
            .device_operands(id)
            .and_then(|operands| Some((operands, self.host(name)?)))
        else {
            return Ok(false);
        };
        let is_wanted = |host: Option<Host<'_>>| host.is_some_and(|host| wanted.is_same(host, operands));
        let (length, is_found) = match container {
            Cel::List(items) => (items.len(), items.iter().any(|item| is_wanted(self.host(item)))),
            Cel::Map(entries) => (
                entries.len(),
                entries.keys().any(|key| is_wanted(self.scope.host(key))),
            ),
            _ => (0, false),
        };
        self.meter.steps(length as u64 / 4)?;
        Ok(is_found)
    }

    /// The value under the key of a map that names the same agent as `name`.
    fn entry_of_host(&mut self, id: u64, map: &Cel, name: &Cel) -> Result<Option<Cel>, Fault> {
        let (Some([of_map, of_name]), Cel::Map(entries)) = (self.device_operands(id), map) else {
            return Ok(None);
        };
        let Some(wanted) = self.host(name) else {
            return Ok(None);
        };
        self.meter.steps(entries.len() as u64 / 4)?;
        let (certain, assumed): (Vec<_>, Vec<_>) = entries
            .iter()
            .filter_map(|(key, value)| Some((self.scope.host(key)?, key, value)))
            .filter(|(host, ..)| host.is_same(wanted, [of_map, of_name]))
            .partition(|(host, ..)| host.is_certain);
        match (certain.as_slice(), assumed.as_slice()) {
            ([(.., value), ..], _) | ([], [(.., value)]) => Ok(Some((*value).clone())),
            ([], [(_, one, _), (_, other, _), ..]) => Err(Fault::error(format!(
                "{} may be `{one}` or `{other}`, because its domain is not known; use its id as the key",
                wanted.id
            ))),
            ([], []) => Ok(None),
        }
    }
}
