//! Names the keys and secrets that the intruder has had within reach.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Columns, EventKind};
use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::{Credential, Exposure, LISTED_MAX};

use crate::SECOND;
use crate::actors::{Actor, COMMANDS, Who};
use crate::erased::is_erased;
use crate::fleet::{Fleet, HostId};
use crate::host::{RowId, file_name, mentions, names_file, words};
use crate::indicators::certain_if;
use crate::spread::Intrusion;
use crate::story::sentence;

/// The programs that read all files of a folder.
const COPIERS: [&str; 7] = ["7z", "cp", "grep", "rsync", "scp", "tar", "zip"];
/// The most accounts that are named for one key.
const OPENED_MAX: usize = 20;

impl Fleet {
    /// The gravest first.
    pub(crate) fn credentials(&self, intrusion: &Intrusion) -> Vec<Credential> {
        let logins = Vec::from_iter(intrusion.actors.iter().filter_map(
            |(actor, certainty)| match actor.who {
                Who::Session(login) => Some((actor.host, &self.hosts[actor.host].rows[login], *certainty)),
                _ => None,
            },
        ));
        let mut all = Vec::new();
        for (actor, certainty) in &intrusion.actors {
            for mut found in self.found_by(actor) {
                // A login with a certificate also mentions the key of its authority.
                let uses = (logins.iter()).filter(|(_, login, _)| {
                    mentions(login).any(|word| found.fingerprint.as_deref() == Some(word))
                });
                match uses.map(|(.., certainty)| *certainty).max() {
                    Some(of_login) => (found.exposure, found.certainty) = (Exposure::Used, of_login),
                    None => found.certainty = found.certainty.min(*certainty),
                }
                add_credential(&mut all, found);
            }
        }
        // The intruder's own keys need no replacement.
        let planted = intrusion.actors.keys().flat_map(|actor| self.planted_keys(actor));
        let planted = planted
            .filter(|key| key.certainty == Recorded)
            .map(|key| key.value);
        let known = BTreeSet::from_iter(
            all.iter()
                .filter_map(|one| one.fingerprint.clone())
                .chain(planted),
        );
        for (host, login, certainty) in logins.into_iter().filter(|(_, login, _)| !is_erased(login)) {
            for mut brought in self.brought_to(host, login) {
                brought.certainty = brought.certainty.min(certainty);
                if brought
                    .fingerprint
                    .as_ref()
                    .is_none_or(|key| !known.contains(key))
                {
                    add_credential(&mut all, brought);
                }
            }
        }
        all.sort_by_key(|one| (one.exposure, one.fingerprint.is_none()));
        let began_ms = self.began_ms(intrusion);
        for credential in all.iter_mut().take(LISTED_MAX) {
            self.add_uses(credential, began_ms);
        }
        all
    }

    /// What an actor could get at on its host.
    fn found_by(&self, actor: &Actor) -> Vec<Credential> {
        let (host, accounts, deeds) = (
            &self.hosts[actor.host],
            self.accounts_of(actor),
            self.deeds(actor),
        );
        // su asks everybody but root for the password of the other account.
        let switches = deeds.iter().map(|id| &host.rows[*id]);
        let switches = switches.filter(|row| {
            row.kind == EventKind::Su && row.user.as_deref() != Some("root") && !self.follows_sudo(actor, row)
        });
        let targets = switches.filter_map(|row| row.target.as_ref());
        let mut all = Vec::from_iter(
            targets.map(|target| self.credential(actor.host, &format!("the password of {target}"), None)),
        );
        let read = self.secrets_read(actor);
        for (id, secret) in host
            .all(EventKind::SecretFile)
            .filter(|(_, secret)| self.may_read(actor, &accounts, secret))
        {
            let naming = deeds.iter().filter(|deed| {
                let deed = &host.rows[**deed];
                !deed.kind.is_file_activity() && reads(&deed.text, &secret.text)
            });
            let named = naming
                .map(|deed| certain_if(self.is_recorded(actor, *deed)))
                .max();
            if named.is_some() || !is_host_key(secret) {
                all.push(Credential {
                    exposure: if named.is_some() || read.contains(&id) {
                        Exposure::Read
                    } else {
                        Exposure::Readable
                    },
                    certainty: named.unwrap_or(Inferred),
                    access_keys: access_keys_of(secret),
                    ..self.credential(actor.host, &place_of(secret), secret.fingerprint.as_ref())
                });
            }
        }
        all
    }

    /// What a login was made with. If its method is not recorded, that is the password or any key of the account.
    fn brought_to(&self, host: HostId, login: &Columns) -> Vec<Credential> {
        let user = login.user.as_deref().unwrap_or_default();
        let keys = self.hosts[host].all(EventKind::AuthorizedKey).map(|(_, key)| key);
        let keys = keys.filter(|key| key.user == login.user);
        let key = |fingerprint: &String| {
            let named = (keys.clone())
                .find(|key| key.fingerprint.as_ref() == Some(fingerprint) && !key.text.is_empty());
            let place = named.map_or(format!("a key of {user}"), |key| {
                format!("the key {} of {user}", key.text)
            });
            self.credential(host, &place, Some(fingerprint))
        };
        let password = self.credential(host, &format!("the password of {user}"), None);
        let authority = mentions(login)
            .find(|word| word.starts_with("SHA256:") && login.fingerprint.as_deref() != Some(word));
        let all = match (&login.fingerprint, authority, &login.status) {
            (Some(fingerprint), Some(authority), _) => {
                let place = format!("a certificate for {user}, or its authority {authority}");
                vec![self.credential(host, &place, Some(fingerprint))]
            }
            (Some(fingerprint), None, _) => vec![key(fingerprint)],
            (None, _, Some(_)) => vec![password],
            (None, _, None) => (keys.clone().filter_map(|one| one.fingerprint.as_ref()).map(key))
                .chain([password])
                .collect(),
        };
        let certainty = certain_if(login.fingerprint.is_some() || login.status.is_some());
        let of_login = |one| Credential {
            certainty,
            account: Some(sentence(user)),
            ..one
        };
        all.into_iter().map(of_login).collect()
    }

    /// A credential whose use is recorded.
    fn credential(&self, host: HostId, place: &str, fingerprint: Option<&String>) -> Credential {
        Credential {
            exposure: Exposure::Used,
            certainty: Recorded,
            account: None,
            host: self.hosts[host].id.clone(),
            place: sentence(place),
            fingerprint: fingerprint.filter(|text| text.len() <= 64).cloned(),
            access_keys: None,
            last_link: None,
            opens: Vec::new(),
            logins_since: None,
        }
    }

    /// Adds the accounts that a key opens, and its logins since a time.
    fn add_uses(&self, key: &mut Credential, since_ms: i64) {
        let Some(fingerprint) = &key.fingerprint else {
            return;
        };
        self.search(fingerprint);
        let with_key =
            |kind| (self.everywhere(kind)).filter(|(.., row)| row.fingerprint.as_ref() == Some(fingerprint));
        let opens = with_key(EventKind::AuthorizedKey).map(|(host, _, row)| {
            sentence(&format!(
                "{}@{}",
                row.user.as_deref().unwrap_or("*"),
                self.hosts[host].id
            ))
        });
        let uses = with_key(EventKind::Login).filter(|(.., login)| login.time_ms >= since_ms);
        key.opens = BTreeSet::from_iter(opens).into_iter().take(OPENED_MAX).collect();
        key.logins_since = Some(
            uses.map(|(.., login)| 1 + u64::from(login.count.unwrap_or(0)))
                .sum(),
        );
    }

    /// The secret files whose time of access lies within an actor's visit, and that nobody else has asked for then.
    pub(crate) fn secrets_read(&self, actor: &Actor) -> Vec<RowId> {
        let (host, (from_ms, to_ms), accounts) =
            (&self.hosts[actor.host], self.span(actor), self.accounts_of(actor));
        let is_of_others = |time_ms: i64| {
            // A login reads the password file, and a job may read its key.
            let near = host.timed(
                &[&COMMANDS[..], &[EventKind::Login]].concat(),
                time_ms - 2 * SECOND,
                time_ms + SECOND,
            );
            near.iter().any(|(id, _)| {
                self.author(actor.host, *id)
                    .is_none_or(|tie| tie.who != actor.who)
            })
        };
        let read = host
            .between(EventKind::SecretFile, from_ms, to_ms + 5 * SECOND)
            .filter(|(_, secret)| {
                secret.untimed.is_none()
                    && secret.text != "/etc/shadow"
                    && !is_host_key(secret)
                    && self.may_read(actor, &accounts, secret)
                    && !is_of_others(secret.time_ms)
            });
        read.filter(|(id, _)| !matches!(actor.who, Who::Job(_)) && !host.innocent.contains(id))
            .map(|(id, _)| id)
            .collect()
    }

    /// A container has its own secrets. It gets at those of its host only once it has left.
    fn may_read(&self, actor: &Actor, accounts: &BTreeSet<&str>, secret: &Columns) -> bool {
        match actor.container() {
            Some(name) if secret.container_name.as_deref() == Some(name) => true,
            Some(_) if self.escapes(actor).next().is_none() => false,
            _ => has_permission(accounts, secret),
        }
    }

    /// Whether the actor has used sudo before. su then logs the name of the login, although root may have run it.
    fn follows_sudo(&self, actor: &Actor, row: &Columns) -> bool {
        let mut deeds = self
            .deeds(actor)
            .into_iter()
            .map(|id| &self.hosts[actor.host].rows[id]);
        deeds.any(|deed| deed.kind == EventKind::Sudo && deed.status.is_none() && deed.time_ms <= row.time_ms)
    }

    /// The accounts as which an actor has acted.
    fn accounts_of(&self, actor: &Actor) -> BTreeSet<&str> {
        let rows = &self.hosts[actor.host].rows;
        let own = match actor.who {
            Who::Session(id) | Who::Job(id) => rows[id].user.as_deref(),
            Who::Client(_) | Who::Service(_) => None,
        };
        let deeds = self.deeds(actor).into_iter().map(|id| &rows[id]);
        let gained = deeds.filter_map(|deed| match deed.kind {
            EventKind::Su | EventKind::Sudo => deed.target.as_deref().filter(|_| deed.status.is_none()),
            // Its records of sudo may be gone.
            EventKind::History if deed.text.starts_with("sudo ") => Some("root"),
            _ => deed.user.as_deref().filter(|_| own.is_none()),
        });
        own.into_iter().chain(gained).collect()
    }
}

/// Adds a credential to a list, or makes the list's entry for it graver.
pub(crate) fn add_credential(all: &mut Vec<Credential>, new: Credential) {
    let is_same = |known: &&mut Credential| match (&known.account, &new.account, &new.fingerprint) {
        // A key that the intruder has brought along has no place on a host.
        (Some(_), Some(_), Some(_)) => known.fingerprint == new.fingerprint,
        _ => (&known.host, &known.place, &known.fingerprint) == (&new.host, &new.place, &new.fingerprint),
    };
    match all.iter_mut().find(is_same) {
        Some(known) => {
            known.exposure = known.exposure.min(new.exposure);
            known.certainty = known.certainty.max(new.certainty);
            known.access_keys = known.access_keys.take().or(new.access_keys);
        }
        None => all.push(new),
    }
}

/// sshd reads these at each login, and they open no account.
fn is_host_key(secret: &Columns) -> bool {
    file_name(&secret.text).starts_with("ssh_host_")
}

/// A host may have written anything here.
fn access_keys_of(secret: &Columns) -> Option<Vec<String>> {
    let is_id =
        |word: &&str| word.len() == 20 && word.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit());
    let ids = Vec::from_iter(mentions(secret).filter(is_id).take(OPENED_MAX).map(str::to_owned));
    (!ids.is_empty()).then_some(ids)
}

fn place_of(secret: &Columns) -> String {
    match &secret.target {
        Some(account) => format!("the token of the service account {account} ({})", secret.text),
        None => secret.text.clone(),
    }
}

fn has_permission(accounts: &BTreeSet<&str>, secret: &Columns) -> bool {
    let is_owner = secret
        .user
        .as_deref()
        .is_some_and(|owner| accounts.contains(owner));
    accounts.contains("root") || is_owner || (secret.status.is_some() && !accounts.is_empty())
}

/// Whether a command names a file, or copies a folder that has it.
pub(crate) fn reads(command: &str, path: &str) -> bool {
    let copies = || words(command).any(|word| COPIERS.contains(&file_name(word)));
    let is_folder = |word: &str| {
        word.len() > 1
            && path
                .strip_prefix(word.trim_end_matches(['/', '*']))
                .is_some_and(|rest| rest.starts_with('/'))
    };
    names_file(command, path)
        || (words(command).any(|word| word.starts_with('/') && is_folder(word)) && copies())
}
