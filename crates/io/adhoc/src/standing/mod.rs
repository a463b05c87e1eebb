//! One verdict for a host, from its open incidents, its unexplained notices and its last check.

pub mod checks;
mod fleet;

use std::{collections::BTreeMap, sync::Arc};

use catalogue::findings::HostVerdict;
use client::{Api, Client, Result};
use proto::v1;
use serde::Serialize;

use self::checks::{Checked, KeptChecks, Verdicts};
pub use self::fleet::{Safety, Verdict};

/// The containment of an incident whose intruder is confirmed to be out, as the API spells it.
const CONTAINED: &str = "contained";
/// The most open incidents and notices that are read.
const READ_MAX: u32 = 500;

/// The gravest comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    /// A trace shows an intruder on it, or a check has found a sign of high severity.
    Compromised,
    Suspicious,
    InIncident,
    /// An intruder was on it, and is out. The incident is still open.
    Contained,
    Incomplete,
    Unknown,
    NothingFound,
}

impl Standing {
    pub const ALL: [Standing; 7] = [
        Standing::Compromised,
        Standing::Suspicious,
        Standing::InIncident,
        Standing::Contained,
        Standing::Incomplete,
        Standing::Unknown,
        Standing::NothingFound,
    ];

    /// Its name for programs, and its words.
    fn describe(self) -> (&'static str, &'static str) {
        match self {
            Standing::Compromised => ("compromised", "compromised"),
            Standing::Suspicious => ("suspicious", "suspicious"),
            Standing::InIncident => ("in_incident", "in an incident"),
            Standing::Contained => ("contained", "contained"),
            Standing::Incomplete => ("incomplete", "check incomplete"),
            Standing::Unknown => ("unknown", "unknown"),
            Standing::NothingFound => ("nothing_found", "nothing found"),
        }
    }

    pub fn as_str(self) -> &'static str {
        self.describe().0
    }

    pub fn words(self) -> &'static str {
        self.describe().1
    }
}

/// What is open about the fleet now.
#[derive(Default)]
pub struct Standings {
    /// The most urgent first.
    pub incidents: Vec<v1::IncidentSummary>,
    pub has_more_incidents: bool,
    /// Those that nobody has explained.
    pub notices: Vec<v1::Notice>,
    pub checks: Arc<Verdicts>,
    /// What could not be read. While there is any, no host counts as clean.
    pub gaps: Vec<String>,
    /// For each host: places in `incidents`, each with whether the intruder reached the host.
    by_host: BTreeMap<String, BTreeMap<usize, bool>>,
}

impl Standings {
    /// Reads the checks too: those of one host, or of all. What cannot be read becomes a gap.
    pub async fn load(client: &mut Client, kept: &KeptChecks, host: Option<&str>) -> Standings {
        let mut other = client.clone();
        let (open, checks) = tokio::join!(
            Standings::load_open(client),
            Box::pin(checks::newest(&mut other, kept, host))
        );
        let mut standings = open.unwrap_or_else(|error| Standings {
            gaps: vec![format!("cannot read the open incidents: {}", error.message)],
            ..Standings::default()
        });
        standings.set_checks(checks.map(Arc::new));
        standings
    }

    /// Without the checks.
    pub async fn load_open(client: &mut Client) -> Result<Standings> {
        let request = v1::ListIncidentsRequest {
            limit: READ_MAX,
            by_priority: true,
            ..v1::ListIncidentsRequest::default()
        };
        let mut standings = Standings::new(client.call(Api::list_incidents, &request).await?);
        let request = v1::ListNoticesRequest {
            limit: READ_MAX,
            ..v1::ListNoticesRequest::default()
        };
        match client.call(Api::list_notices, &request).await {
            Ok(reply) => {
                let gap = reply
                    .more
                    .then(|| format!("only the {READ_MAX} gravest notices were read"));
                standings.gaps.extend(gap);
                standings.notices = reply.notices;
            }
            Err(error) => standings
                .gaps
                .push(format!("cannot read the notices: {}", error.message)),
        }
        Ok(standings)
    }

    fn new(open: v1::ListIncidentsReply) -> Standings {
        let (mut by_host, mut gaps) = (BTreeMap::<_, BTreeMap<_, _>>::new(), Vec::new());
        for (at, incident) in open.incidents.iter().enumerate() {
            let Some(hosts) = &incident.hosts else {
                gaps.push("upgrade the coordinators to see the hosts of incidents".to_owned());
                break;
            };
            for (ids, is_reached) in [(&hosts.affected, false), (&hosts.reached, true)] {
                for id in ids {
                    by_host.entry(id.clone()).or_default().insert(at, is_reached);
                }
            }
            gaps.extend(
                hosts
                    .truncated
                    .then(|| format!("{} has more hosts than were read", incident.id)),
            );
        }
        gaps.extend(open.more.then(|| {
            format!(
                "only the {} most urgent incidents were read",
                open.incidents.len()
            )
        }));
        Standings {
            incidents: open.incidents,
            has_more_incidents: open.more,
            gaps,
            by_host,
            ..Standings::default()
        }
    }

    pub fn set_checks(&mut self, checks: Result<Arc<Verdicts>>) {
        match checks {
            Ok(checks) => self.checks = checks,
            Err(error) => self
                .gaps
                .push(format!("cannot read the checks: {}", error.message)),
        }
    }

    pub fn of(&self, host: &str) -> Standing {
        let of_incidents =
            self.incidents_of(host)
                .map(|(incident, is_reached)| match incident.containment.as_deref() {
                    _ if !is_reached => Standing::InIncident,
                    Some(CONTAINED) => Standing::Contained,
                    _ => Standing::Compromised,
                });
        let of_check = match self.check_of(host).map(|checked| checked.verdict) {
            Some(HostVerdict::Compromised) => Standing::Compromised,
            Some(HostVerdict::Suspicious) => Standing::Suspicious,
            Some(HostVerdict::Incomplete) => Standing::Incomplete,
            Some(HostVerdict::NothingFound) if self.gaps.is_empty() => Standing::NothingFound,
            Some(HostVerdict::NothingFound) | None => Standing::Unknown,
        };
        let of_notices = self.notices_of(host).map(|_| Standing::Suspicious);
        of_incidents.chain(of_notices).fold(of_check, Standing::min)
    }

    /// Each with whether its intruder reached the host.
    pub fn incidents_of(&self, host: &str) -> impl Iterator<Item = (&v1::IncidentSummary, bool)> {
        let places = self.by_host.get(host).into_iter().flatten();
        places.map(|(at, is_reached)| (&self.incidents[*at], *is_reached))
    }

    pub fn notices_of(&self, host: &str) -> impl Iterator<Item = &v1::Notice> {
        self.notices.iter().filter(move |notice| notice.host == host)
    }

    pub fn check_of(&self, host: &str) -> Option<&Checked> {
        self.checks.get(host)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The standings of three hosts on which a check has found nothing, and of one without a check.
    fn standings(hosts: Option<v1::IncidentHosts>, containment: &str) -> [Standing; 4] {
        let incident = v1::IncidentSummary {
            hosts,
            containment: Some(containment.to_owned()),
            ..Default::default()
        };
        let mut all = Standings::new(v1::ListIncidentsReply {
            incidents: vec![incident],
            ..Default::default()
        });
        let clean = Checked {
            verdict: HostVerdict::NothingFound,
            reason: String::new(),
            run_id: String::new(),
            at_ms: 1,
        };
        let checks = ["reached", "named", "other"].map(|host| (host.to_owned(), clean.clone()));
        all.set_checks(Ok(Arc::new(checks.into())));
        ["reached", "named", "other", "unchecked"].map(|host| all.of(host))
    }

    #[test]
    fn standing_is_clean_only_after_a_check_and_outside_all_incidents() {
        use Standing::{Compromised, Contained, InIncident, NothingFound, Unknown};
        let hosts = Some(v1::IncidentHosts {
            affected: vec!["reached".into(), "named".into()],
            reached: vec!["reached".into()],
            ..Default::default()
        });
        assert_eq!(
            standings(hosts.clone(), "unconfirmed"),
            [Compromised, InIncident, NothingFound, Unknown]
        );
        assert_eq!(standings(hosts, CONTAINED)[0], Contained);
    }

    #[test]
    fn standing_is_unknown_if_the_coordinator_does_not_name_the_hosts_of_an_incident() {
        assert_eq!(standings(None, "not_contained"), [Standing::Unknown; 4]);
    }
}
