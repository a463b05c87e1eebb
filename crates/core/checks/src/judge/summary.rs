//! The team's own software that waits to be accepted, summarised by application.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use catalogue::findings::{Application, EXAMPLES_MAX, Match};

use crate::applications::{is_root_service, name_of};

/// The most applications that one host adds. Its further items count under `OTHERS`.
const OF_A_HOST_MAX: usize = 100;
const OTHERS: &str = "others";
/// The characters of a name or an example.
const CHARS_MAX: usize = 100;

/// By whether it is a deployment, and by name. Each comes with whether it is a service of root.
#[derive(Default)]
pub struct Summary(BTreeMap<(bool, String), (Application, bool)>);

impl Summary {
    /// Adds the items of one host.
    pub fn add<'a>(
        &mut self,
        items: impl Iterator<Item = &'a Match>,
        applications: &BTreeSet<String>,
        deployed: bool,
    ) {
        let cut = |text: &str| values::shorten(text, CHARS_MAX).to_string();
        let mut of_host: BTreeMap<String, Vec<&Match>> = BTreeMap::new();
        for found in items {
            let name = Some(cut(&name_of(applications, found)));
            let name = name.filter(|name| of_host.len() < OF_A_HOST_MAX || of_host.contains_key(name));
            of_host
                .entry(name.unwrap_or_else(|| OTHERS.to_owned()))
                .or_default()
                .push(found);
        }
        for (name, mut items) in of_host {
            // What starts an application says more about it than its files do.
            items.sort_by_key(|found| (found.table == "files", found.place.len()));
            let entry = self.0.entry((deployed, name.clone()));
            let first = Application {
                name,
                deployed,
                items: 0,
                hosts: 0,
                examples: items
                    .iter()
                    .take(EXAMPLES_MAX)
                    .map(|found| cut(&found.place))
                    .collect(),
            };
            let (application, _) = entry.or_insert((first, is_root_service(items[0])));
            application.hosts += 1;
            application.items = application.items.max(items.len() as u64);
        }
    }

    /// Deployments come first, then services of root, then what the most hosts have, and then the largest.
    pub fn ranked(self) -> Vec<Application> {
        let mut all = Vec::from_iter(self.0.into_values());
        all.sort_by_key(|(one, is_of_root)| Reverse((one.deployed, *is_of_root, one.hosts, one.items)));
        all.into_iter().map(|(one, _)| one).collect()
    }
}
