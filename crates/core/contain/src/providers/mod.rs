//! The items, ways back and tasks for accounts at providers.

mod access;
mod doubts;
mod matching;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::{AccountAt, AccountHabits, Change, Item, ProposedWay, WatchedAccounts, WayKind};
use catalogue::identity::AccessList;
use catalogue::trace::Certainty::{Inferred, Recorded};
use catalogue::trace::{
    CHANGES_SETTINGS, READS_DATA, SENDS_MAIL, Standing, Traced, TracedAccount, is_global_name,
};
use serde_json::json;

use crate::draft::{Draft, id};
use crate::{named, short};

/// What the providers have answered, and what they can do.
#[derive(Default)]
pub struct ProviderSurvey {
    /// The error's code, if the provider has not answered. An account that is missing here was not asked for.
    pub access: BTreeMap<AccountAt, Result<AccessList, String>>,
    /// The connections that provide `identity.revoke_sessions`.
    pub ending_sessions: Vec<String>,
    /// The connections that provide `account.disable`.
    pub disabling: Vec<String>,
    /// The keys, clients and users with which Cordon signs in, each with its connection.
    pub own_credentials: BTreeMap<String, String>,
    /// Whether a plan of the incident has run. The lists lack what it has turned off.
    pub has_acted: bool,
}

/// One way back at a provider, and the change that closes it.
struct Remedy<'a> {
    at: &'a AccountAt,
    kind: WayKind,
    /// The way back, without an article.
    object: String,
    /// None: only a person can close it.
    change: Option<Change>,
    why: String,
    breaks: Option<&'static str>,
    is_default: bool,
    /// The connection that would stop working.
    own: Option<&'a String>,
}

/// The accounts of a story, and their namesakes at the other connections that can list access.
pub fn accounts_to_list(story: &Traced, connections: &[String]) -> Vec<AccountAt> {
    let all = story.accounts().iter().flat_map(|account| {
        let others = connections.iter().filter(|_| is_global_name(&account.user));
        others.chain([&account.connection]).map(|connection| AccountAt {
            connection: connection.clone(),
            user: account.user.clone(),
        })
    });
    Vec::from_iter(BTreeSet::from_iter(all))
}

impl<'a> Draft<'a> {
    pub(crate) fn close_accounts(&mut self) {
        let accounts = self.story.accounts();
        for (at, answer) in &self.survey.providers.access {
            let namesakes = accounts.iter().filter(|account| account.user == at.user);
            let Some(account) =
                namesakes.max_by_key(|account| (account.connection == at.connection, account.standing))
            else {
                continue;
            };
            let (list, is_traced) = (answer.as_ref().ok(), account.connection == at.connection);
            if list.map_or(!is_traced, |list| list.user.is_none()) {
                continue;
            }
            let mut remedies = Vec::from_iter(
                list.into_iter()
                    .flat_map(|list| self.remove_access(at, account, list)),
            );
            let own = self.survey.providers.own_credentials.get(&at.user).or(list
                .filter(|list| list.is_own == Some(true))
                .map(|_| &at.connection));
            remedies.extend(
                self.lock_account(at, account, list)
                    .filter(|_| self.directories_of(account).contains(&&at.connection))
                    .map(|remedy| Remedy { own, ..remedy }),
            );
            remedies.extend(
                self.lock_shared_account(at, account, list)
                    .filter(|_| is_traced)
                    .map(|remedy| Remedy { own, ..remedy }),
            );
            // A connection's token or key outlasts the sessions of its account, so the intruder's must not be spared for it.
            remedies.extend(self.end_sessions(at, account).map(|remedy| Remedy {
                breaks: own.and(Some("All who use the account must sign in again. That includes one of Cordon's connections, which may fail until it has.")).or(remedy.breaks),
                ..remedy
            }));
            remedies
                .into_iter()
                .for_each(|remedy| self.add_remedy_at_provider(account, remedy));
            if let Some(list) = list.filter(|_| is_traced) {
                self.list_additions_without_id(at, account, list);
            }
            for doubt in account.doubtful_additions().iter().filter(|_| is_traced) {
                self.list_doubt(at, account, doubt, list);
            }
        }
        accounts
            .iter()
            .for_each(|account| self.list_other_changes(account));
        self.add_tasks_for_accounts();
    }

    /// Any change of a policy, a bucket or a setting may be a way back, and only people can judge and revert it.
    fn list_other_changes(&mut self, account: &TracedAccount) {
        let changes = self.story.steps.iter().filter(|step| {
            step.connection.as_ref() == Some(&account.connection)
                && step.account.as_ref() == Some(&account.user)
                && step.signs.iter().any(|sign| sign == CHANGES_SETTINGS)
        });
        let changes = BTreeSet::from_iter(changes.map(|step| &step.text));
        if changes.is_empty() {
            return;
        }
        self.add_task(format!(
            "Review the other changes that were made as {} during the intrusion, and revert the intruder's. The story lists them.",
            account.in_words()
        ));
        self.provider_ways.push(ProposedWay {
            // An acceptance must not cover a change that is found later.
            id: id(&json!([account.connection, account.user, changes])),
            kind: WayKind::Implant,
            text: format!(
                "The other changes of {}: {}",
                short(&account.user),
                named(&changes)
            ),
            hosts: Vec::new(),
            connection: Some(account.connection.clone()),
            closed_by: Vec::new(),
            measure: None,
        });
    }

    /// Where the password of an account is. A mail system has none of its own, and uses that of its directory.
    fn directories_of(&self, account: &'a TracedAccount) -> Vec<&'a String> {
        let providers = &self.survey.providers;
        let namesakes = providers.access.iter().filter(|(at, list)| {
            at.user == account.user
                && providers.disabling.contains(&at.connection)
                && list.as_ref().is_ok_and(|list| list.user.is_some())
        });
        let others = Vec::from_iter(namesakes.map(|(at, _)| &at.connection));
        match providers.disabling.contains(&account.connection) || others.is_empty() {
            true => vec![&account.connection],
            false => others,
        }
    }

    fn can_disable(&self, at: &AccountAt, list: Option<&AccessList>) -> bool {
        self.survey.providers.disabling.contains(&at.connection)
            && list.is_none_or(|list| list.is_disabled.is_some())
    }

    /// The credential behind a federated sign-in is at another provider. Disabling the shared account would lock out
    /// everybody who uses it, so that is only offered.
    fn lock_shared_account(
        &self,
        at: &'a AccountAt,
        account: &TracedAccount,
        list: Option<&AccessList>,
    ) -> Option<Remedy<'a>> {
        let is_disabled = list.and_then(|list| list.is_disabled) == Some(true);
        let is_locked_anyway = account.has_password || account.is_created;
        (account.is_federated == Some(true) && !is_disabled && !is_locked_anyway).then(|| Remedy {
            at,
            kind: WayKind::Credential,
            object: format!("single sign-on into {}", short(&at.user)),
            change: self
                .can_disable(at, list)
                .then(|| Change::ProviderAccounts(at.clone())),
            why: reason(account),
            breaks: Some("Nobody can use this shared account until you enable it again."),
            is_default: false,
            own: None,
        })
    }

    /// Cordon cannot hand the owner a new password, so the account stays disabled until people have done that.
    fn lock_account(
        &self,
        at: &'a AccountAt,
        account: &TracedAccount,
        list: Option<&AccessList>,
    ) -> Option<Remedy<'a>> {
        let is_disabled = list.and_then(|list| list.is_disabled) == Some(true);
        ((account.has_password || account.is_created) && !is_disabled).then(|| Remedy {
            at,
            kind: WayKind::Credential,
            object: format!(
                "{} {}",
                if account.is_created {
                    "new account"
                } else {
                    "password of"
                },
                short(&at.user)
            ),
            change: self
                .can_disable(at, list)
                .then(|| Change::ProviderAccounts(at.clone())),
            why: if account.is_created {
                format!("{} created it.", actor(account))
            } else {
                reason(account)
            },
            breaks: (!account.is_created).then_some(
                "Its owner cannot work until you have reset the password and enabled the account again.",
            ),
            is_default: is_compromised(account),
            own: None,
        })
    }

    /// Single sign-on opens sessions at the person's other providers, so those end too.
    fn end_sessions(&self, at: &'a AccountAt, account: &TracedAccount) -> Option<Remedy<'a>> {
        let providers = &self.survey.providers;
        let can_end = |at: &AccountAt| providers.ending_sessions.contains(&at.connection);
        // A mail system has no sessions of its own, but uses those of its directory.
        let ends_elsewhere = providers.access.iter().any(|(other, list)| {
            other.user == at.user && can_end(other) && list.as_ref().is_ok_and(|list| list.user.is_some())
        });
        let is_needed = can_end(at) || (account.connection == at.connection && !ends_elsewhere);
        let is_only_changed = match account.standing {
            Standing::Changed => true,
            Standing::Doubtful => account.doubts.is_some() && account.addresses.is_empty(),
            Standing::Stolen | Standing::Entered => false,
        };
        (is_needed && (!is_only_changed || account.has_password)).then(|| Remedy {
            at,
            kind: WayKind::Credential,
            object: format!("sessions of {}", short(&at.user)),
            change: can_end(at).then(|| Change::Sessions(at.clone())),
            why: match account.connection == at.connection {
                true => reason(account),
                false => format!(
                    "It belongs to the same person as the account at {}.",
                    account.connection
                ),
            },
            breaks: Some("All who use the account must sign in again."),
            is_default: account.standing != Standing::Doubtful,
            own: None,
        })
    }

    fn add_remedy_at_provider(&mut self, account: &TracedAccount, remedy: Remedy<'_>) {
        let Remedy { at, object, why, .. } = &remedy;
        let mut way = ProposedWay {
            id: id(&json!([at.connection, object])),
            kind: remedy.kind,
            text: format!("The {object}"),
            hosts: Vec::new(),
            connection: Some(at.connection.clone()),
            closed_by: Vec::new(),
            measure: None,
        };
        if let Some(change) = remedy.change.clone() {
            // A key that was exposed on a host has its item and its way already.
            if self.items.iter().any(|item| item.change == change) {
                return;
            }
            way.id = item_id(&change);
            way.closed_by.push(vec![way.id.clone()]);
            self.items.push(Item {
                id: way.id.clone(),
                text: match &change {
                    Change::ProviderAccounts(_) => format!("Disable the account {}", short(&at.user)),
                    Change::Sessions(_) => format!("End the {object}"),
                    Change::DeletedAccess(_) => format!("Delete the {object}"),
                    _ => format!("Turn off the {object}"),
                },
                why: match &change {
                    Change::DeletedAccess(_) => format!("{why} Its deletion cannot be undone."),
                    _ => why.clone(),
                },
                change,
                hosts: Vec::new(),
                breaks: remedy
                    .own
                    .map(|connection| locks_cordon_out(connection))
                    .or(remedy.breaks.map(str::to_owned)),
                certainty: if remedy.is_default {
                    account.certainty
                } else {
                    Inferred
                },
                by_default: Some(remedy.is_default && remedy.own.is_none()),
            });
        } else if remedy.is_default {
            self.add_task(format!(
                "Revoke the {object} at {} by hand, because that connection cannot, and then accept that way back. {why}",
                at.connection
            ));
        }
        self.provider_ways.push(way);
    }

    fn add_tasks_for_accounts(&mut self) {
        let story = self.story;
        for account in story.accounts().iter().filter(|account| !is_compromised(account)) {
            if account.standing == Standing::Stolen && account.has_password {
                self.add_task(format!(
                    "Reset the password of {}, unless its owner says that those tries were their own.",
                    account.in_words()
                ));
            }
            for address in &account.addresses {
                self.add_task(format!("Ask {} about the steps from {address}. If that is not their address, run: cordon incident story INCIDENT --intruder {address}", short(&account.user)));
            }
        }
        for account in story.accounts().iter().filter(|account| is_compromised(account)) {
            let name = account.in_words();
            if account.is_created {
                self.add_task(format!("Delete the account {name}, which the intruder created, once you need it no longer as evidence."));
            } else if account.has_password {
                self.add_task(format!("Reset the password of {name}, and wherever else it is used. Then enable the account again with `cordon lift`, and make a new plan to confirm that."));
            } else if account.is_federated == Some(true) {
                self.add_task(format!("The intruder entered {name} by single sign-on. Contain the person's account at the identity provider, and then accept that way back. The story names the session."));
            } else if account.standing >= Standing::Stolen
                && story.hosts.is_empty()
                && story.accounts().first() == Some(account)
                && !account.keys.is_empty()
            {
                self.add_task(format!(
                    "Find out how the key of {name} leaked, and give the programs that need it a new one."
                ));
            }
        }
        for (sign, task) in [
            (
                READS_DATA,
                "Find out which data the intruder read and who must be told, and replace the secrets among it",
            ),
            (SENDS_MAIL, "Warn those who got mail from the intruder"),
        ] {
            let steps = story
                .steps
                .iter()
                .filter(|step| step.connection.is_some() && step.signs.iter().any(|own| own == sign));
            let users = BTreeSet::from_iter(steps.filter_map(|step| step.account.as_ref()));
            if !users.is_empty() && story.accounts().iter().any(is_compromised) {
                self.add_task(format!("{task}. They acted as {}.", named(&users)));
            }
        }
    }

    /// What the providers did not list, in sentences.
    pub(crate) fn gaps_of_providers(&self) -> BTreeSet<String> {
        let (answers, mut gaps) = (&self.survey.providers.access, BTreeSet::new());
        let unread = |at: &AccountAt, code: &str| {
            format!(
                "Not fully read at {}: what gives access to {} ({code}).",
                at.connection,
                short(&at.user)
            )
        };
        for (at, answer) in answers {
            gaps.extend(answer.as_ref().err().map(|code| unread(at, code)));
            gaps.extend(
                answer
                    .iter()
                    .filter(|list| list.truncated)
                    .map(|_| unread(at, "too_many")),
            );
            gaps.extend(
                answer
                    .iter()
                    .flat_map(|list| list.gaps.iter().flatten())
                    .map(|gap| gap.at(&at.connection)),
            );
        }
        for at in accounts_to_list(self.story, &[]) {
            match answers.get(&at) {
                None => gaps.extend([unread(&at, "not_asked")]),
                // It may have been deleted, but an intruder can also rename an account.
                Some(Ok(AccessList { user: None, .. })) => gaps.extend([unread(&at, "not_found")]),
                Some(_) => {}
            }
        }
        gaps
    }

    pub(crate) fn accounts_to_watch(&self) -> WatchedAccounts {
        let mut all = WatchedAccounts::new();
        for (at, answer) in &self.survey.providers.access {
            let exists = answer.as_ref().is_ok_and(|list| list.user.is_some());
            let namesakes =
                self.story.accounts().iter().filter(|account| {
                    account.user == at.user && (exists || account.connection == at.connection)
                });
            for account in namesakes {
                let AccountHabits { usual, compromised } = all
                    .entry(at.connection.clone())
                    .or_default()
                    .entry(at.user.clone())
                    .or_default();
                usual.extend(account.usual_addresses.iter().cloned());
                let added = account
                    .added
                    .iter()
                    .filter(|added| !added.is_owners)
                    .filter_map(|added| added.access.id.as_ref());
                compromised.extend(
                    added
                        .chain(&account.sessions)
                        .chain(&account.keys)
                        .filter(|_| is_compromised(account))
                        .cloned(),
                );
            }
        }
        all
    }
}

/// Whether the plan acts on the account without being asked to.
pub(crate) fn is_compromised(account: &TracedAccount) -> bool {
    match account.standing {
        Standing::Entered | Standing::Changed => true,
        // Otherwise a statement may be about a namesake at another provider, and a refused try may be the owner's.
        Standing::Stolen => account.certainty == Recorded,
        Standing::Doubtful => false,
    }
}

/// The warning about a credential with which a connection signs in.
pub fn locks_cordon_out(connection: &str) -> String {
    format!(
        "Cordon's own connection {connection} works with it. That connection would fail, and could not undo this. Give it another credential first."
    )
}

fn item_id(change: &Change) -> String {
    id(&json!([change.step().name(), change.parameters()]))
}

fn actor(account: &TracedAccount) -> &'static str {
    match (account.standing, account.certainty) {
        (Standing::Doubtful, _) => "The owner or an intruder",
        (_, Inferred) => "The probable intruder",
        (_, Recorded) => "The intruder",
    }
}

fn reason(account: &TracedAccount) -> String {
    let is = match (account.standing, account.certainty) {
        (Standing::Doubtful, _) => "may be",
        (_, Inferred) => "is probably",
        (_, Recorded) => "is",
    };
    format!("The account {is} compromised: {}.", account.why)
}
