//! Names the keys and secrets that the intruder has had within reach.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::table::timeline::Record;
use catalogue::trace::{Credential, Exposure, LISTED_MAX};

use crate::SECOND;
use crate::actors::{Actor, COMMANDS, Who};
use crate::erased::is_erased;
use crate::fleet::Fleet;
use crate::host::{RowId, file_name, mentions, names_file, words};
use crate::spread::Intrusion;
use crate::story::sentence;

/// The programs that read all files of a folder.
const COPIERS: [&str; 7] = ["7z", "cp", "grep", "rsync", "scp", "tar", "zip"];
/// The most accounts that are named for one key.
const OPENED_MAX: usize = 20;

impl Fleet {
    /// The gravest first.
    pub(crate) fn credentials(&self, intrusion: &Intrusion) -> Vec<Credential> {
        let logins = Vec::from_iter(intrusion.actors.keys().filter_map(|actor| match actor.who {
            Who::Session(login) => Some((actor.host, &self.hosts[actor.host].rows[login])),
            _ => None,
        }));
        let is_used = |fingerprint: &Option<String>| {
            // A login with a certificate also mentions the key of its authority.
            (logins.iter()).any(|(_, login)| mentions(login).any(|word| fingerprint.as_deref() == Some(word)))
        };
        let mut all = BTreeMap::new();
        for actor in intrusion.actors.keys() {
            let (host, accounts, deeds) = (
                &self.hosts[actor.host],
                self.accounts_of(actor),
                self.deeds(actor),
            );
            // su asks everybody but root for the password of the other account.
            let switches = deeds.iter().map(|id| &host.rows[*id]);
            let switches = switches.filter(|row| row.kind == "su" && !self.follows_sudo(actor, row));
            for target in switches
                .filter(|row| row.user.as_deref() != Some("root"))
                .filter_map(|row| row.target.as_ref())
            {
                all.insert(
                    (actor.host, format!("the password of {target}"), None),
                    Exposure::Used,
                );
            }
            let read = self.secrets_read(actor);
            for (id, secret) in host
                .all("secret_file")
                .filter(|(_, secret)| may_read(&accounts, secret))
            {
                let is_named = deeds
                    .iter()
                    .map(|deed| &host.rows[*deed])
                    .any(|deed| !deed.kind.starts_with("file_") && reads(&deed.text, &secret.text));
                if is_host_key(secret) && !is_named {
                    continue;
                }
                let exposure = match is_named || read.contains(&id) {
                    _ if is_used(&secret.fingerprint) => Exposure::Used,
                    true => Exposure::Read,
                    false => Exposure::Readable,
                };
                let known = all
                    .entry((actor.host, secret.text.clone(), secret.fingerprint.clone()))
                    .or_insert(exposure);
                *known = exposure.min(*known);
            }
        }
        // What they have brought with them.
        for (id, login) in logins.into_iter().filter(|(_, login)| !is_erased(login)) {
            let (host, user) = (&self.hosts[id], login.user.as_deref().unwrap_or_default());
            let mut keys = host
                .all("authorized_key")
                .map(|(_, key)| key)
                .filter(|key| key.user == login.user);
            let authority = mentions(login)
                .find(|word| word.starts_with("SHA256:") && login.fingerprint.as_deref() != Some(word));
            let place = match (&login.fingerprint, login.status.as_deref()) {
                (Some(_), _) if let Some(authority) = authority => {
                    format!("a certificate for {user}, or its authority {authority}")
                }
                (Some(_), _) if all.keys().any(|(.., known)| *known == login.fingerprint) => continue,
                (Some(_), _) => {
                    match keys.find(|key| key.fingerprint == login.fingerprint && !key.text.is_empty()) {
                        Some(key) => format!("the key {} of {user}", key.text),
                        None => format!("a key of {user}"),
                    }
                }
                (None, None) => match keys.next() {
                    Some(key) => format!("the password of {user}, or a key in {}", key.source),
                    None => format!("the password of {user}"),
                },
                (None, Some(_)) => format!("the password of {user}"),
            };
            all.insert((id, place, login.fingerprint.clone()), Exposure::Used);
        }
        let began_ms = self.began_ms(intrusion);
        let mut all = Vec::from_iter(all.into_iter().map(|((host, place, fingerprint), exposure)| {
            let with_key = |kind| {
                self.everywhere(kind)
                    .filter(|(.., row)| fingerprint.is_some() && row.fingerprint == fingerprint)
            };
            let opens = with_key("authorized_key").map(|(host, _, key)| {
                sentence(&format!(
                    "{}@{}",
                    key.user.as_deref().unwrap_or("*"),
                    self.hosts[host].id
                ))
            });
            let uses = with_key("login").filter(|(.., login)| login.time_ms >= began_ms);
            Credential {
                exposure,
                host: self.hosts[host].id.clone(),
                place: sentence(&place),
                opens: BTreeSet::from_iter(opens).into_iter().take(OPENED_MAX).collect(),
                logins_since: fingerprint.as_ref().map(|_| {
                    uses.map(|(.., login)| 1 + u64::from(login.count.unwrap_or(0)))
                        .sum()
                }),
                fingerprint: fingerprint.clone().filter(|text| text.len() <= 64),
            }
        }));
        all.sort_by_key(|one| (one.exposure, one.fingerprint.is_none()));
        for fingerprint in all
            .iter()
            .take(LISTED_MAX)
            .filter_map(|one| one.fingerprint.as_ref())
        {
            self.search(fingerprint);
        }
        all
    }

    /// The secret files whose time of access lies within an actor's visit, and that nobody else has asked for then.
    pub(crate) fn secrets_read(&self, actor: &Actor) -> Vec<RowId> {
        let (host, (from_ms, to_ms), accounts) =
            (&self.hosts[actor.host], self.span(actor), self.accounts_of(actor));
        let is_of_others = |time_ms: i64| {
            // A login reads the password file, and a job may read its key.
            let near = host.timed(
                &[&COMMANDS[..], &["login"]].concat(),
                time_ms - 2 * SECOND,
                time_ms + SECOND,
            );
            near.iter().any(|(id, _)| {
                self.author(actor.host, *id)
                    .is_none_or(|tie| tie.who != actor.who)
            })
        };
        let read = host
            .between("secret_file", from_ms, to_ms + 5 * SECOND)
            .filter(|(_, secret)| {
                secret.untimed.is_none()
                    && secret.text != "/etc/shadow"
                    && !is_host_key(secret)
                    && may_read(&accounts, secret)
                    && !is_of_others(secret.time_ms)
            });
        read.filter(|_| !matches!(actor.who, Who::Job(_)))
            .map(|(id, _)| id)
            .collect()
    }

    /// Whether the actor has used sudo before. su then logs the name of the login, although root may have run it.
    fn follows_sudo(&self, actor: &Actor, row: &Record) -> bool {
        let mut deeds = self
            .deeds(actor)
            .into_iter()
            .map(|id| &self.hosts[actor.host].rows[id]);
        deeds.any(|deed| deed.kind == "sudo" && deed.status.is_none() && deed.time_ms <= row.time_ms)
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
            "su" | "sudo" => deed.target.as_deref().filter(|_| deed.status.is_none()),
            // Its records of sudo may be gone.
            "history" if deed.text.starts_with("sudo ") => Some("root"),
            _ => deed.user.as_deref().filter(|_| own.is_none()),
        });
        own.into_iter().chain(gained).collect()
    }
}

/// sshd reads these at each login, and they open no account.
fn is_host_key(secret: &Record) -> bool {
    file_name(&secret.text).starts_with("ssh_host_")
}

fn may_read(accounts: &BTreeSet<&str>, secret: &Record) -> bool {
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
