//! The factors, tokens, consents, mail rules, keys and roles that must go.

use catalogue::contain::{AccessAt, AccountAt, Change, ProposedWay, WayKind};
use catalogue::identity::{AccessEntry, AccessKind, AccessList, Removal};
use catalogue::trace::TracedAccount;
use serde_json::json;

use super::matching::{Author, author_of, fits};
use super::{Remedy, actor, is_compromised, item_id, reason};
use crate::draft::{Draft, id};
use crate::{short, time_ms};

impl<'a> Draft<'a> {
    /// What a log names without an id may have been renamed, or be of a sort that no list has, such as the forwarding of
    /// a whole mailbox. So its absence proves nothing: the record is the way back, until an item or a person closes it.
    pub(super) fn list_additions_without_id(
        &mut self,
        at: &AccountAt,
        account: &TracedAccount,
        list: &AccessList,
    ) {
        for added in account
            .added
            .iter()
            .filter(|added| !added.is_owners && added.access.id.is_none())
        {
            let found = Vec::from_iter(list.access.iter().filter(|entry| {
                fits(added, entry)
                    && matches!(
                        author_of(
                            entry,
                            &list.access,
                            &account.added,
                            self.survey.providers.has_acted
                        ),
                        Author::Intruder(_)
                    )
            }));
            let items: Option<Vec<_>> = found
                .iter()
                .map(|entry| Some(item_id(&self.removal_of(at, entry)?)))
                .collect();
            // An entry that only people can remove has its way already.
            let Some(items) = items else { continue };
            let (kind, name) = (added.access.kind, added.access.name.as_ref());
            let quoted = String::from_iter(name.map(|name| format!(" {:?}", short(name))));
            let doubt = if items.is_empty() {
                ", and that Cordon cannot find"
            } else {
                ""
            };
            self.provider_ways.retain(|way| !items.contains(&way.id));
            self.provider_ways.push(ProposedWay {
                id: id(&json!([at, kind, name.unwrap_or(&added.time)])),
                kind: way_kind(kind),
                text: format!(
                    "The {}{quoted} of {} that was added at {}{doubt}",
                    kind.in_words(),
                    short(&at.user),
                    minute(&added.time)
                ),
                hosts: Vec::new(),
                connection: Some(at.connection.clone()),
                closed_by: Vec::from_iter(Some(items).filter(|items| !items.is_empty())),
                measure: None,
            });
        }
    }

    pub(super) fn remove_access(
        &self,
        at: &'a AccountAt,
        account: &TracedAccount,
        list: &'a AccessList,
    ) -> Vec<Remedy<'a>> {
        let is_traced = account.connection == at.connection;
        let added = if is_traced { &account.added[..] } else { &[] };
        let remedies = list.access.iter().filter_map(|entry| {
            let is_used = is_traced
                && matches!(entry.kind, AccessKind::Key | AccessKind::Token)
                && account.keys.contains(&entry.id);
            let is_new = entry
                .created
                .as_deref()
                .map(|created| time_ms(created) >= time_ms(&account.began));
            let (why, is_sure, breaks) =
                match author_of(entry, &list.access, added, self.survey.providers.has_acted) {
                    Author::Intruder(added) => (
                        format!("{} added it at {}.", actor(account), minute(&added.time)),
                        true,
                        None,
                    ),
                    _ if is_used => (reason(account), true, Some("All that uses it will fail.")),
                    Author::Owner => return None,
                    Author::Either => (
                        format!(
                            "{} added such a thing, but this may be the owner's.",
                            actor(account)
                        ),
                        false,
                        None,
                    ),
                    _ if is_new == Some(true) => (
                        "It was added during the intrusion, and no record says that the owner did that."
                            .to_owned(),
                        false,
                        None,
                    ),
                    _ if is_new.is_none()
                        && entry.kind == AccessKind::MailRule
                        && entry.is_dangerous == Some(true) =>
                    {
                        (
                            "It forwards or deletes mail, and no record says who added it.".to_owned(),
                            false,
                            None,
                        )
                    }
                    _ => return None,
                };
            Some(Remedy {
                at,
                kind: if is_sure {
                    way_kind(entry.kind)
                } else {
                    WayKind::Sign
                },
                object: describe(entry, &at.user),
                change: self.removal_of(at, entry),
                why,
                breaks,
                is_default: is_sure && is_compromised(account),
                own: self.connection_that_uses(at, entry),
            })
        });
        remedies.collect()
    }

    /// The connection of Cordon's that works with an entry.
    pub(super) fn connection_that_uses(&self, at: &'a AccountAt, entry: &AccessEntry) -> Option<&'a String> {
        let named = self.survey.providers.own_credentials.get(&entry.id);
        named.or((entry.is_own == Some(true)).then_some(&at.connection))
    }

    pub(super) fn removal_of(&self, at: &AccountAt, entry: &AccessEntry) -> Option<Change> {
        let (connection, id) = (at.connection.clone(), entry.id.clone());
        // Other playbooks disable such a key with the same action, and so share its measure.
        if entry.kind == AccessKind::Key
            && entry.removal == Removal::Disable
            && self.survey.access_key_connections.contains(&connection)
        {
            return Some(Change::AccessKeys {
                connection,
                key_id: id,
            });
        }
        let access = AccessAt {
            connection,
            user: at.user.clone(),
            kind: entry.kind,
            id,
        };
        match entry.removal {
            Removal::Disable => Some(Change::DisabledAccess(access)),
            Removal::Delete => Some(Change::DeletedAccess(access)),
            Removal::Manual => None,
        }
    }
}

pub(super) fn way_kind(kind: AccessKind) -> WayKind {
    if kind == AccessKind::MailRule {
        WayKind::Implant
    } else {
        WayKind::Credential
    }
}

pub(super) fn minute(time: &str) -> String {
    values::first_chars(time, 16).replace('T', " ") + " UTC"
}

pub(super) fn describe(entry: &AccessEntry, user: &str) -> String {
    let (kind, id, user) = (entry.kind.in_words(), short(&entry.id), short(user));
    match entry.name.as_deref().filter(|name| *name != entry.id) {
        Some(name) => format!("{kind} {:?} ({id}) of {user}", short(name)),
        None => format!("{kind} {id} of {user}"),
    }
}
