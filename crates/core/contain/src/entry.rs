//! Offers to stop the service through which the intruder came, or to isolate its host.

use std::collections::BTreeSet;

use catalogue::contain::{Change, Item};
use catalogue::trace::Certainty::Inferred;
use catalogue::trace::{Access, Verdict, Visit};

use crate::draft::{Draft, item_on};
use crate::{rows_on, short};

/// An entry that stays open after the intruder's credentials and implants are gone.
pub(crate) struct OpenEntry<'a> {
    pub host: &'a str,
    pub text: String,
    /// Each of them closes it.
    pub offers: Vec<Item>,
}

impl<'a> Draft<'a> {
    pub(crate) fn offer_to_close_entry(&mut self) {
        for offer in self.open_entries().into_iter().flat_map(|entry| entry.offers) {
            self.add(offer);
        }
    }

    pub(crate) fn open_entries(&self) -> Vec<OpenEntry<'a>> {
        let story = self.story;
        match (story.verdict, &story.entry, story.visits.first()) {
            (Verdict::Explained, ..) => Vec::new(),
            // Credentials are the only entry at a provider, and each is a way back of its own.
            (_, Some(entry), None) if entry.connection.is_some() => Vec::new(),
            (Verdict::Intrusion, Some(entry), Some(visit)) if visit.host == entry.host => {
                let is_by_credential = visit.access == Access::Login
                    && (story.credentials.iter()).any(|one| match &one.account {
                        Some(_) => one.account == visit.account,
                        None => visit
                            .account
                            .iter()
                            .any(|account| one.opens.contains(&format!("{account}@{}", visit.host))),
                    });
                Vec::from_iter((!is_by_credential).then(|| self.open_entry(&visit.host, self.unit_of(visit))))
            }
            (Verdict::Intrusion, Some(entry), _) if entry.connection.is_none() => {
                vec![self.open_entry(&entry.host, None)]
            }
            _ => Vec::from_iter(self.survey.hosts.iter().map(|host| self.open_entry(host, None))),
        }
    }

    fn open_entry(&self, host: &'a str, unit: Option<&str>) -> OpenEntry<'a> {
        let (text, why) = match unit.map(short) {
            Some(unit) => (
                format!("The flaw in {unit} through which the intruder came"),
                format!("The intruder can come through {unit} again until its flaw is fixed."),
            ),
            None => (
                "The entry, whose cause Cordon does not know".to_owned(),
                "Cordon does not know what would keep an intruder from coming the same way again.".to_owned(),
            ),
        };
        let stop = unit.map(|unit| {
            (
                Change::Units {
                    unit: unit.to_owned(),
                },
                format!("Stop the service {}", short(unit)),
            )
        });
        let isolate =
            (self.survey.can_isolate).then(|| (Change::Isolations {}, "Isolate the host".to_owned()));
        let offers = stop
            .into_iter()
            .chain(isolate)
            .filter(|_| self.survey.hosts.iter().any(|one| one == host));
        OpenEntry {
            host,
            text,
            offers: offers
                .map(|(change, text)| item_on(host, change, text, &why, Inferred))
                .collect(),
        }
    }

    /// Logs may name only a service's account. Then its unit is known if the account has just one.
    fn unit_of(&self, visit: &'a Visit) -> Option<&'a str> {
        let processes = rows_on(&self.survey.processes, &visit.host)
            .iter()
            .filter(|process| {
                visit.access == Access::Request && visit.account.as_ref() == Some(&process.user)
            });
        let groups = processes.filter_map(|process| process.cgroup_path.strip_prefix("/system.slice/"));
        let units = BTreeSet::from_iter(groups.filter_map(|group| group.rsplit('/').next()));
        let only = units.first().copied().filter(|_| units.len() == 1);
        visit
            .unit
            .as_deref()
            .or(only)
            .filter(|unit| unit.ends_with(".service"))
    }
}
