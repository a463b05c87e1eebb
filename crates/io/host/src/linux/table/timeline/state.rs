//! The rows about the present that a trace needs: authorised keys, and the names of other hosts.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use catalogue::table::timeline::{Event, EventKind, Record};

use super::Selection;
use crate::table::system::disk::{self, TEXT_BYTES_MAX, present};
use crate::table::{Query, Stop, each, ssh_keys};

/// The most names that are read from `/etc/hosts`. Lists that block advertising have many thousands.
const NAMES_MAX: usize = 1_000;

pub(super) fn read(selection: &mut Selection<'_>) -> Result<(), Stop> {
    let all = Query {
        equals: BTreeMap::new(),
        changed_since_ms: None,
        ..selection.query.clone()
    };
    if selection.wants(EventKind::AuthorizedKey) {
        let mut gaps = each(ssh_keys::read, &all, |key| {
            let event = Event::AuthorizedKey {
                fingerprint: key.fingerprint,
                path: Some(key.path.clone()),
            };
            selection.add(Record {
                user: key.user,
                text: key.comment,
                source: key.path,
                line: Some(key.line),
                ..Record::new(key.changed_ms, event)
            });
            true
        })?;
        selection.gaps.all.append(&mut gaps.all);
    }
    if selection.wants(EventKind::Address) {
        const PATH: &str = "/etc/hosts";
        let content = present(
            disk::read_text(&all, Path::new(PATH), TEXT_BYTES_MAX),
            PATH.as_ref(),
            &mut selection.gaps,
        );
        let pairs = content
            .iter()
            .flat_map(|content| content.lines())
            .flat_map(|line| {
                let mut words = line.split('#').next().unwrap_or(line).split_whitespace();
                let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
                let address = address.filter(|address| !address.is_loopback() && !address.is_unspecified());
                words.filter_map(move |name| Some((address?, name)))
            });
        for (address, name) in pairs.take(NAMES_MAX) {
            selection.add(Record {
                text: name.to_ascii_lowercase(),
                source: PATH.to_owned(),
                ..Record::new(0, Event::Address(address))
            });
        }
    }
    Ok(())
}
