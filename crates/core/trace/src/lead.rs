//! Where a trace starts.

use std::collections::BTreeSet;
use std::net::IpAddr;

use catalogue::signal::Signal;
use catalogue::trace::{Follow, GivenSignal, IndicatorKind, Traced, Verdict};

use crate::facts::shell::words;
use crate::{AccountLead, MINUTE, moment};

/// How long after its cause an alert usually comes.
pub(crate) const DELAY_MS: i64 = 10 * MINUTE;
/// In a story, the account of a container is its name after this.
pub(crate) const CONTAINER_ACCOUNT: &str = "container ";
/// The most files of one lead.
const PATHS_MAX: usize = 3;

/// Where a trace starts: an alert, or what a person has seen.
#[derive(Clone, Debug, Default)]
pub struct Lead {
    pub host: Option<String>,
    pub time_ms: Option<i64>,
    /// An alert's title.
    pub title: Option<String>,
    pub addresses: Vec<String>,
    pub accounts: Vec<String>,
    /// Pods as `NAMESPACE/NAME`, or containers.
    pub containers: Vec<String>,
    pub pid: Option<i32>,
    pub path: Option<String>,
    /// The alert could not be read, so its file and its process are missing here.
    pub is_partial: bool,
    /// It is a signal, so it may be innocent although another lead of the same trace shows an intruder.
    pub is_signal: bool,
    /// It says that its process, or the last change of its file, has blinded Cordon on the host.
    pub is_tampering: bool,
    pub at_provider: Option<AccountLead>,
}

impl Lead {
    /// What the parameters of `trace.follow` name besides an incident. None: nothing.
    ///
    /// # Errors
    /// A sentence that says which parameter is wrong.
    pub fn from_parameters(parameters: &Follow) -> Result<Option<Lead>, String> {
        let time = |text: &String| {
            text.parse::<jiff::Timestamp>()
                .map_err(|_| format!("`at`: {text} is not a time in RFC 3339"))
        };
        let address = |text: &String| {
            text.parse::<IpAddr>()
                .map_err(|_| format!("`address`: {text} is not a valid address"))
        };
        let address = parameters.address.as_ref().map(address).transpose()?;
        let user = parameters.account.clone().filter(|_| parameters.host.is_none());
        let lead = Lead {
            at_provider: (user.is_some() || parameters.key.is_some()).then(|| AccountLead {
                user,
                key: parameters.key.clone(),
                ..AccountLead::default()
            }),
            host: parameters.host.clone(),
            time_ms: parameters
                .at
                .as_ref()
                .map(time)
                .transpose()?
                .map(jiff::Timestamp::as_millisecond),
            title: None,
            addresses: Vec::from_iter(address.map(|address| address.to_canonical().to_string())),
            accounts: Vec::from_iter(parameters.account.clone()),
            containers: Vec::from_iter(parameters.container.clone()),
            pid: Some(parameters.pid).filter(|pid| *pid > 0),
            path: parameters.path.clone(),
            is_partial: false,
            is_signal: false,
            is_tampering: false,
        };
        match &lead.host {
            None if lead.pid.is_some() || lead.path.is_some() => {
                Err("`pid` and `path` need a `host`".to_owned())
            }
            None if !lead.containers.is_empty() => Err("`container` needs a `host`".to_owned()),
            None if lead.addresses.is_empty() && lead.at_provider.is_none() => Ok(None),
            _ => Ok(Some(lead)),
        }
    }

    pub fn of_signal(host: &str, signal: &Signal) -> Lead {
        Lead::of_given_signal(host, &signal.into())
    }

    pub fn of_given_signal(host: &str, signal: &GivenSignal) -> Lead {
        Lead {
            host: Some(host.to_owned()),
            time_ms: signal.time_ms.map(u64::cast_signed),
            addresses: Vec::from_iter(signal.address.clone()),
            // An account finds a login. A file or a process is found without it.
            accounts: Vec::from_iter(signal.account.clone().filter(|_| signal.path.is_none())),
            containers: Vec::from_iter(signal.container.clone()),
            pid: signal.pid,
            path: signal.path.clone(),
            is_signal: true,
            is_tampering: signal.is_tampering,
            ..Lead::default()
        }
    }

    /// Whether a person asks what an address did anywhere.
    pub(crate) fn is_given_address(&self) -> bool {
        self.host.is_none() && self.title.is_none() && !self.addresses.is_empty()
    }

    /// The files that it names. Many products name a file only in an alert's title.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        let in_title = words(
            self.title
                .as_deref()
                .filter(|_| self.path.is_none())
                .unwrap_or_default(),
        )
        .map(|word| word.trim_end_matches(['.', ',', ':']))
        .filter(|word| word.starts_with('/') && word.rfind('/') > Some(0));
        self.path.as_deref().into_iter().chain(in_title).take(PATHS_MAX)
    }
}

/// Whether the alerts of another incident are about the same intrusion. All must be about hosts or accounts that the intruder has
/// reached, so that a scan of the whole fleet stays apart. One must name the intruder's address, or follow a step.
pub fn accounts_for(story: &Traced, alerts: &[Lead]) -> bool {
    let is_reached = |alert: &Lead| match &alert.host {
        Some(host) => story.hosts.contains(host),
        None => story.accounts().iter().any(|taken| {
            alert
                .accounts
                .iter()
                .any(|name| name.eq_ignore_ascii_case(&taken.user))
        }),
    };
    let names_intruder = |alert: &Lead| {
        (story.indicators.iter())
            .any(|one| one.kind == IndicatorKind::Address && alert.addresses.contains(&one.value))
    };
    let follows_step = |alert: &Lead| {
        alert.time_ms.is_some_and(|time_ms| {
            let before = moment(time_ms - DELAY_MS)..=moment(time_ms + 5 * crate::SECOND);
            (story.steps.iter())
                .any(|step| alert.host.as_ref() == Some(&step.host) && before.contains(&step.time))
        })
    };
    story.verdict == Verdict::Intrusion
        && alerts.iter().all(is_reached)
        && alerts
            .iter()
            .any(|alert| names_intruder(alert) || follows_step(alert))
}

/// The namespace and the name of the pod in which all of a story's visits to a host took place.
pub fn only_pod<'a>(story: &'a Traced, host: &str) -> Option<(&'a str, &'a str)> {
    let pods = story
        .visits
        .iter()
        .filter(|visit| visit.host == host)
        .map(|visit| {
            let mut parts = visit
                .account
                .as_ref()?
                .strip_prefix(CONTAINER_ACCOUNT)?
                .split('/');
            parts.next().zip(parts.next())
        });
    crate::only(BTreeSet::from_iter(pods))?
}
