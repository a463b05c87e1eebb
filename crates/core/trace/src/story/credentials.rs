//! Names the keys and secrets that the intruder has had within reach.

use std::collections::BTreeSet;

use catalogue::table::timeline::{Event, EventKind, Method};
use catalogue::trace::Certainty::{self, Inferred, Recorded};
use catalogue::trace::{Credential, Exposure, LISTED_MAX, becomes_root};
use values::script::Language;

use super::{Actor, Story, recorded_if, sentence};
use crate::facts::{ALWAYS, Fact, Sign, files, shell};
use crate::links::{Node, Reason, Role, Service};

/// The most accounts that are named for one key.
const OPENED_MAX: usize = 20;

impl<'a> Story<'_, 'a> {
    /// The gravest first.
    pub(super) fn credentials(&self) -> Vec<Credential> {
        let mut all = Vec::new();
        for actor in &self.actors {
            let secrets = self
                .facts
                .on(actor.node.host(), EventKind::SecretFile, ALWAYS)
                .filter_map(|secret| self.exposed(actor, secret));
            for credential in self
                .typed_passwords(actor)
                .chain(secrets)
                .chain(self.environment(actor))
            {
                add_credential(&mut all, credential);
            }
        }
        // The intruder's own keys need no replacement.
        let planted = self
            .trail
            .facts()
            .flat_map(|fact| self.planted_keys(fact))
            .filter(|key| key.last_link == Some(Recorded));
        let known = BTreeSet::from_iter(
            all.iter()
                .filter_map(|found| found.fingerprint.clone())
                .chain(planted.map(|key| key.value)),
        );
        for brought in self.logins().flat_map(|login| self.brought_to(login)) {
            if brought
                .fingerprint
                .as_ref()
                .is_none_or(|key| !known.contains(key))
            {
                add_credential(&mut all, brought);
            }
        }
        all.sort_by_key(|credential| (credential.exposure, credential.fingerprint.is_none()));
        for credential in all.iter_mut().take(LISTED_MAX) {
            self.add_uses(credential);
        }
        all
    }

    /// Those that the intruder has made.
    fn logins(&self) -> impl Iterator<Item = &'a Fact> {
        let all = self.actors.iter().filter_map(|actor| actor.node.login());
        all.filter(|login| !self.is_of_victim(login))
    }

    /// su asks everybody but root for the password of the other account. After sudo, root may have run it.
    fn typed_passwords(&self, actor: &Actor<'a>) -> impl Iterator<Item = Credential> {
        let before_sudo = actor
            .facts
            .iter()
            .take_while(|fact| fact.kind != EventKind::Sudo || fact.is_refused());
        let switches =
            before_sudo.filter(|fact| fact.kind == EventKind::Su && fact.user.as_deref() != Some("root"));
        switches.filter_map(|su| {
            let account = su.acts_as()?;
            Some(Credential {
                account: Some(sentence(account)),
                ..self.used(su, &format!("the password of {account}"), None, Recorded)
            })
        })
    }

    /// Services get their passwords and tokens in variables, which each of their commands can print.
    fn environment(&self, actor: &Actor<'a>) -> Option<Credential> {
        let prints_it = |fact: &&'a Fact| {
            fact.kind == EventKind::Command
                && (matches!(files::file_name(&fact.text), "env" | "printenv")
                    || fact.text.contains("/environ"))
                && self.is_intruders_work(fact)
        };
        let command = actor
            .facts
            .iter()
            .copied()
            .find(prints_it)
            .filter(|_| actor.node.is_service())?;
        let place = format!("the environment of {}", self.name(actor.node));
        Some(Credential {
            exposure: Exposure::Read,
            ..self.used(command, &place, None, Recorded)
        })
    }

    /// Whether the intruder had a file read, and not a program for its own needs. sudo reads the hashes of passwords, and an
    /// application its settings, whoever calls them.
    fn is_own_read(&self, read: &'a Fact) -> bool {
        let Some(reader) = read.processes().first() else {
            return true;
        };
        let command = self.graph.commands_above(read).next();
        let is_only_searched = command.is_some_and(|command| {
            (shell::commands(&command.text).first()).is_some_and(|first| {
                first.name == files::file_name(&reader.program) && first.shows_no_content()
            })
        });
        if is_only_searched {
            return false;
        }
        let name = files::file_name(&read.text);
        let request = self
            .graph
            .cause(read, Role::Request)
            .and_then(|link| link.cause.fact());
        let is_asked_for = request.is_some_and(|request| {
            request.text.contains(name) || self.graph.cause(request, Role::Means).is_some()
        });
        let is_system_tool =
            files::is_packaged(&reader.program) && Language::of_interpreter(&reader.program).is_none();
        let is_by_own_program =
            self.is_intruders_work(read) && !(is_system_tool && files::lists_accounts(&read.text));
        !read.signs.is_empty() || is_asked_for || is_by_own_program
    }

    /// How far an actor got with a secret of its host. None: it was out of reach.
    fn exposed(&self, actor: &Actor<'a>, secret: &'a Fact) -> Option<Credential> {
        let Event::SecretFile {
            fingerprint,
            service_account,
            is_world_readable,
            ..
        } = &secret.event
        else {
            return None;
        };
        let own = actor
            .facts
            .iter()
            .copied()
            .filter(|fact| fact.host == secret.host);
        // A container has its own secrets. It gets at those of its host only once it has left.
        let is_within_reach = match actor.node {
            Node::Service(_, Service::Container(name))
                if secret
                    .container
                    .as_ref()
                    .is_some_and(|container| container.name == name) =>
            {
                true
            }
            Node::Service(_, Service::Container(_))
                if !own
                    .clone()
                    .any(|fact| fact.signs.contains(&Sign::LeavesContainer)) =>
            {
                false
            }
            _ => {
                *is_world_readable
                    || actor.account() == secret.user
                    || own.clone().any(|fact| {
                        becomes_root(fact).is_some()
                            || [Some("root"), secret.user.as_deref()].contains(&fact.acts_as())
                    })
            }
        };
        let place = match service_account {
            Some(account) => format!("the token of the service account {account} ({})", secret.text),
            None => secret.text.clone(),
        };
        // A login with a certificate also mentions the key of its authority.
        let login = self
            .logins()
            .filter(|login| {
                fingerprint
                    .as_ref()
                    .is_some_and(|key| login.mentions.contains(key))
            })
            .max_by_key(|login| self.certainty(*login));
        let read = own
            .filter(|fact| {
                (!fact.is_refused()
                    && fact
                        .command_line()
                        .is_some_and(|line| shell::reads(line, &secret.text)))
                    || (fact.kind == EventKind::FileRead
                        && fact.host_path() == secret.event.path()
                        && !files::is_host_key(&secret.text)
                        && (fact.is_recorded() || !files::lists_accounts(&secret.text))
                        && self.is_own_read(fact))
            })
            .max_by_key(|fact| self.is_logged(fact));
        let is_reader_known =
            (self.graph.cause(secret, Role::Actor)).is_some_and(|link| link.reason == Reason::Process);
        let (exposure, proof, last_link) = match (login, read) {
            (Some(login), _) => (Exposure::Used, login, Recorded),
            _ if !is_within_reach => return None,
            (_, Some(command)) => (Exposure::Read, command, recorded_if(self.is_logged(command))),
            _ if files::is_host_key(&secret.text) => return None,
            // Where the recorder saw the reader, the time of access adds nothing.
            _ if self.trail.has(secret) && !is_reader_known => (Exposure::Read, secret, Inferred),
            _ => (Exposure::Readable, secret, Inferred),
        };
        Some(Credential {
            exposure,
            host: self.host_name(secret),
            access_keys: access_keys_of(secret),
            ..self.used(proof, &place, fingerprint.as_deref(), last_link)
        })
    }

    /// What a login was made with. If that is not recorded, it may be the password or any key of the account.
    fn brought_to(&self, login: &'a Fact) -> Vec<Credential> {
        let (user, fingerprint) = (
            login.user.as_deref().unwrap_or_default(),
            login.event.fingerprint(),
        );
        let keys = self
            .facts
            .on(login.host, EventKind::AuthorizedKey, ALWAYS)
            .filter(|key| key.user == login.user);
        let key = |fingerprint: &str, last_link| {
            let named = keys
                .clone()
                .find(|key| key.event.fingerprint() == Some(fingerprint) && !key.text.is_empty());
            let place = named.map_or(format!("a key of {user}"), |key| {
                format!("the key {} of {user}", key.text)
            });
            self.used(login, &place, Some(fingerprint), last_link)
        };
        let password = |last_link| self.used(login, &format!("the password of {user}"), None, last_link);
        let any_key = keys
            .clone()
            .filter_map(|known| Some(key(known.event.fingerprint()?, Inferred)));
        let authority = login
            .mentions
            .iter()
            .find(|word| word.starts_with("SHA256:") && fingerprint != Some(word));
        let all = match (fingerprint, authority, login.login_method()) {
            (Some(_), Some(authority), _) => vec![self.used(
                login,
                &format!("a certificate for {user}, or its authority {authority}"),
                fingerprint,
                Recorded,
            )],
            (Some(fingerprint), None, _) => vec![key(fingerprint, Recorded)],
            (None, _, Some(Method::PublicKey)) => any_key.collect(),
            (None, _, Some(_)) => vec![password(Recorded)],
            (None, _, None) => any_key.chain([password(Inferred)]).collect(),
        };
        all.into_iter()
            .map(|credential| Credential {
                account: Some(sentence(user)),
                ..credential
            })
            .collect()
    }

    /// A credential whose use the fact `proof` shows.
    fn used(
        &self,
        proof: &'a Fact,
        place: &str,
        fingerprint: Option<&str>,
        last_link: Certainty,
    ) -> Credential {
        // A usual login may be in the story by a wrong inference, and a plan would then lock a colleague out.
        let is_of_colleague =
            proof.is_usual() && self.facts.source_of(proof).is_none() && self.certainty(proof) == Inferred;
        let last_link = last_link.min(recorded_if(!proof.is_unconfirmed && !is_of_colleague));
        Credential {
            exposure: Exposure::Used,
            certainty: last_link.min(self.certainty(proof)),
            last_link: Some(last_link),
            account: None,
            host: self.host_name(proof),
            place: sentence(place),
            fingerprint: fingerprint.filter(|text| text.len() <= 64).map(str::to_owned),
            access_keys: None,
            opens: Vec::new(),
            logins_since: None,
        }
    }

    /// Adds the accounts that a key opens, and its logins since the intrusion began.
    fn add_uses(&self, key: &mut Credential) {
        let Some((fingerprint, first)) = key.fingerprint.as_deref().zip(self.actors.first()) else {
            return;
        };
        let with_key = |kind| {
            self.facts
                .mentioning(fingerprint)
                .filter(move |fact| fact.kind == kind)
        };
        let opens = with_key(EventKind::AuthorizedKey).map(|key| {
            sentence(&format!(
                "{}@{}",
                key.user.as_deref().unwrap_or("*"),
                self.host_name(key)
            ))
        });
        key.opens = BTreeSet::from_iter(opens).into_iter().take(OPENED_MAX).collect();
        key.logins_since = Some(
            with_key(EventKind::Login)
                .filter(|login| login.time_ms >= first.facts[0].time_ms)
                .map(Fact::occurrences)
                .sum(),
        );
    }
}

/// Adds a credential to a list, or makes the list's entry for it graver.
pub(super) fn add_credential(all: &mut Vec<Credential>, new: Credential) {
    let is_same = |known: &&mut Credential| match (&known.account, &new.account, &new.fingerprint) {
        // A key that the intruder has brought along has no place on a host.
        (Some(_), Some(_), Some(_)) => known.fingerprint == new.fingerprint,
        _ => (&known.host, &known.place, &known.fingerprint) == (&new.host, &new.place, &new.fingerprint),
    };
    match all.iter_mut().find(is_same) {
        Some(known) => {
            known.exposure = known.exposure.min(new.exposure);
            known.certainty = known.certainty.max(new.certainty);
            known.last_link = known.last_link.max(new.last_link);
            known.access_keys = known.access_keys.take().or(new.access_keys);
        }
        None => all.push(new),
    }
}

/// A host may have written anything here.
fn access_keys_of(secret: &Fact) -> Option<Vec<String>> {
    let is_id =
        |word: &&str| word.len() == 20 && word.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit());
    let ids = Vec::from_iter(
        secret
            .mentions
            .iter()
            .map(String::as_str)
            .filter(is_id)
            .take(OPENED_MAX)
            .map(str::to_owned),
    );
    (!ids.is_empty()).then_some(ids)
}
