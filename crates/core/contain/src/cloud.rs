//! The items that disable exposed access keys over a connection.

use catalogue::contain::{AccountAt, Change, Item};
use catalogue::trace::{Certainty, Exposure};

use crate::draft::{Draft, id};
use crate::grounds::Grounds;
use crate::providers::is_compromised;
use crate::short;

impl Draft<'_> {
    /// Whether the intruder has used the key, so that it gets its item together with its account.
    fn is_key_of_listed_account(&self, key: &String) -> bool {
        let mut users = self
            .story
            .accounts()
            .iter()
            .filter(|account| is_compromised(account) && account.keys.contains(key));
        users.any(|account| {
            let at = AccountAt {
                connection: account.connection.clone(),
                user: account.user.clone(),
            };
            self.survey.providers.access.get(&at).is_some_and(Result::is_ok)
        })
    }

    /// One item for each key and connection. Its hosts are those on which the key was exposed.
    pub(crate) fn disable_access_keys(&mut self) {
        let connections = &self.survey.access_key_connections;
        let exposed = self.story.credentials.iter();
        for (file, key) in
            exposed.flat_map(|file| file.access_keys.iter().flatten().map(move |key| (file, key)))
        {
            if self.is_key_of_listed_account(key) {
                continue;
            }
            let grounds = Grounds::of_credential(file);
            let (read, certainty) = match (file.exposure, grounds.last_link) {
                (Exposure::Readable, _) => ("could have read", Certainty::Inferred),
                (_, Certainty::Inferred) => ("probably read", Certainty::Inferred),
                // Nothing here says which of several accounts has the key.
                _ if connections.len() > 1 => ("read", Certainty::Inferred),
                _ => ("read", self.trusted(Certainty::Recorded)),
            };
            for connection in connections {
                let change = Change::AccessKeys {
                    connection: connection.clone(),
                    key_id: key.clone(),
                };
                let mut item = Item {
                    id: id(&change.parameters()),
                    change,
                    hosts: vec![file.host.clone()],
                    text: format!(
                        "Use the connection {connection} to disable the access key {key}, which was exposed"
                    ),
                    why: grounds.qualify(&format!(
                        "The intruder {read} {} on {}.",
                        short(&file.place),
                        file.host
                    )),
                    breaks: None,
                    by_default: None,
                    certainty,
                };
                if let Some(at) = self.items.iter().position(|known| known.id == item.id) {
                    let known = self.items.remove(at);
                    let hosts =
                        std::collections::BTreeSet::from_iter(known.hosts.iter().chain(&item.hosts).cloned());
                    item = Item {
                        hosts: Vec::from_iter(hosts),
                        ..std::cmp::max_by_key(item, known, |one| one.certainty)
                    };
                }
                self.add_traced(item);
            }
        }
    }
}
