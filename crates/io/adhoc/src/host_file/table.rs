//! Turns the rows of a table into servers.

use super::columns::{self, Columns};
use super::{Entry, HostFile, Unread, cells, left_out, quote};
use crate::invalid;

/// The types in Proxmox's list of resources that are not machines.
const PROXMOX_OTHERS: &[&str] = &["storage", "pool", "sdn", "network"];

#[derive(Debug, Default)]
pub(super) struct Table {
    pub header: Vec<String>,
    /// Each has as many cells as the header.
    pub rows: Vec<Vec<String>>,
    pub notes: Vec<String>,
}

impl Table {
    pub(super) fn read(mut self, column: Option<&str>) -> Result<HostFile, Unread> {
        self.keep_machines();
        if self.rows.is_empty() {
            return Ok(HostFile::default());
        }
        let columns = columns::choose(&self, column)?;
        let mut entries = Vec::new();
        for row in &self.rows {
            let found = entries_of(row, &columns);
            if found.is_empty() {
                let what = format!(
                    "the row {} has no {}",
                    quote(&row.join(",")),
                    quote(&self.header[columns.names[0]])
                );
                return Err(invalid(what, "fill in the cell, or remove the row").into());
            }
            entries.extend(found);
        }
        Ok(HostFile {
            entries,
            column: (self.header.len() > 1).then(|| self.header.swap_remove(columns.names[0])),
            notes: self.notes,
        })
    }

    /// The first column with this header, which is in the form of [`columns::plain`].
    pub(super) fn find(&self, header: &str) -> Option<usize> {
        self.header.iter().position(|own| columns::plain(own) == header)
    }

    /// The cells of a column that have a value.
    pub(super) fn values(&self, at: usize) -> impl Iterator<Item = &str> {
        let all = self.rows.iter().map(move |row| row[at].as_str());
        all.filter(|cell| !cells::is_empty(cell))
    }

    /// Removes the rows that can never have an agent. A machine that is only switched off stays.
    fn keep_machines(&mut self) {
        let is_one_of = |cell: &str, words: &[&str]| words.iter().any(|word| cell.eq_ignore_ascii_case(word));
        if let Some(at) = self.find("template") {
            self.remove("as templates", |row| is_one_of(&row[at], &["true", "1"]));
        }
        let state = self.find("instancestate").or(self.find("state"));
        if let Some(at) = state.filter(|_| self.find("instanceid").is_some()) {
            self.remove("as terminated instances", |row| {
                is_one_of(&row[at], &["terminated"])
            });
        }
        if let [Some(kind), Some(node), Some(name), Some(_)] =
            ["type", "node", "name", "vmid"].map(|header| self.find(header))
        {
            self.remove("as resources that are not machines", |row| {
                is_one_of(&row[kind], PROXMOX_OTHERS)
            });
            for row in self.rows.iter_mut().filter(|row| row[kind] == "node") {
                row[name] = row[node].clone();
            }
        }
    }

    fn remove(&mut self, reason: &str, is_removed: impl Fn(&[String]) -> bool) {
        let labels = Vec::from_iter(
            ["vm", "name", "instanceid", "id"]
                .iter()
                .filter_map(|header| self.find(header)),
        );
        let removed = self.rows.extract_if(.., |row| is_removed(row)).map(|row| {
            let label = labels
                .iter()
                .map(|at| &row[*at])
                .find(|cell| !cells::is_empty(cell));
            label.cloned().unwrap_or_else(|| row.join(","))
        });
        let note = left_out(reason, &Vec::from_iter(removed));
        self.notes.extend(note);
    }
}

/// Empty: nothing in the row says which server it is about.
fn entries_of(row: &[String], columns: &Columns) -> Vec<Entry> {
    let value = |at: &usize| Some(row[*at].as_str()).filter(|cell| !cells::is_empty(cell));
    let addresses = columns
        .addresses
        .iter()
        .filter_map(|at| cells::first_address(&row[*at]));
    let dns_names = columns
        .dns_names
        .iter()
        .filter_map(value)
        .filter(|cell| cells::is_name(cell));
    let aliases = Vec::from_iter(dns_names.chain(addresses).map(str::to_owned));
    let id = columns.id.as_ref().and_then(value).unwrap_or_default().to_owned();
    let name = match columns.addresses.contains(&columns.names[0]) {
        true => cells::first_address(&row[columns.names[0]]).or_else(|| value(&columns.names[0])),
        false => columns.names.iter().find_map(value),
    };
    let Some(cell) = name else {
        // Its id is what a person can look up at the cloud.
        let stand_in = Some(&id).filter(|id| cells::can_name(id)).or(aliases.first());
        let name = stand_in
            .cloned()
            .or_else(|| (!id.is_empty()).then(|| format!("id {id}")));
        return Vec::from_iter(name.map(|name| Entry {
            name,
            is_unnamed: true,
            id,
            aliases,
        }));
    };
    let named = |name: &str| Entry {
        name: name.to_owned(),
        ..Entry::default()
    };
    let parts = Vec::from_iter(
        cell.split([',', '\n'])
            .map(str::trim)
            .filter(|part| !part.is_empty()),
    );
    if parts.len() > 1 && parts.iter().all(|part| cells::is_name(part)) {
        return parts.into_iter().map(named).collect();
    }
    let name = Vec::from_iter(cell.split_whitespace()).join(" ");
    vec![Entry {
        id,
        aliases,
        ..named(&name)
    }]
}
