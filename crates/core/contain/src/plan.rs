//! From a proposal to the inputs of the run that carries it out.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::contain::{HostFiles, Item, Proposal};
use catalogue::trace::{Exposure, IndicatorKind, Traced, TracedAccount};
use serde_json::{Value, json};

use crate::draft::id;
use crate::{host_of, short};

/// An older proposal says too little about the hosts as they are now.
pub const PROPOSAL_AGE_MS_MAX: u64 = 3_600_000;

/// Why the items that somebody names cannot be chosen.
#[derive(Debug, PartialEq, Eq)]
pub enum ChoiceError {
    /// The proposal has no item with this id.
    Unknown(String),
    /// The item with this id is both included and skipped.
    Contradictory(String),
}

/// Whether a proposal is too old to be carried out.
pub fn has_expired(proposal: &Proposal, now_ms: u64) -> bool {
    now_ms >= proposal.traced_at_ms.saturating_add(PROPOSAL_AGE_MS_MAX)
}

/// What a story has gained since a proposal was made for it, in words.
pub fn additions(proposal: &Proposal, story: &Traced) -> Vec<String> {
    let Some(known) = &proposal.entries else {
        return Vec::new();
    };
    let new = entries(story).into_iter().filter(|(id, _)| !known.contains(id));
    new.map(|(_, words)| words).collect()
}

/// The things of a story that a plan must answer, each in words and by an id. Processes come and go too fast to count.
pub(crate) fn entries(story: &Traced) -> BTreeMap<String, String> {
    let lasting = story.indicators.iter().filter(|one| one.marks_intruder());
    let objects = lasting.filter_map(|one| {
        let (value, host) = (short(&one.value), host_of(one));
        Some(match one.kind {
            IndicatorKind::Address => format!("the address {value}"),
            IndicatorKind::Key => format!("the key {value} on {host}"),
            IndicatorKind::Account | IndicatorKind::ChangedAccount => {
                format!("the account {value} on {host}")
            }
            IndicatorKind::File | IndicatorKind::ChangedFile => format!("{value} on {host}"),
            IndicatorKind::Process => return None,
        })
    });
    let stolen = story
        .credentials
        .iter()
        .filter(|one| one.exposure != Exposure::Readable);
    let credentials = stolen.map(|one| format!("{} on {}", short(&one.place), one.host));
    let hosts = story.hosts.iter().map(|host| format!("the host {host}"));
    let accounts = story.accounts().iter().map(TracedAccount::in_words);
    let all = objects.chain(credentials).chain(hosts).chain(accounts);
    all.map(|words| (id(&json!(words)), words)).collect()
}

/// The default items, with those to `include` and without those to `skip`.
///
/// # Errors
/// The proposal lacks one of these ids, or both lists have it.
pub fn choose<'a>(
    proposal: &'a Proposal,
    include: &[String],
    skip: &[String],
) -> Result<Vec<&'a Item>, ChoiceError> {
    let known = BTreeSet::from_iter(proposal.items.iter().map(|item| &item.id));
    let (include, skip) = (BTreeSet::from_iter(include), BTreeSet::from_iter(skip));
    if let Some(id) = include.union(&skip).find(|id| !known.contains(*id)) {
        return Err(ChoiceError::Unknown((*id).clone()));
    }
    if let Some(id) = include.intersection(&skip).next() {
        return Err(ChoiceError::Contradictory((*id).clone()));
    }
    let is_chosen = |item: &&Item| {
        let is_wanted = item.is_default() || include.contains(&item.id);
        is_wanted && !skip.contains(&item.id)
    };
    Ok(proposal.items.iter().filter(is_chosen).collect())
}

/// The inputs of the library's `contain`, for some items of the proposal that is stored as `sha256`. Without
/// `watch_ms`, the watch lasts as long as that playbook says.
pub fn inputs(
    incident: &str,
    sha256: &str,
    proposal: &Proposal,
    chosen: &[&Item],
    watch_ms: Option<u64>,
) -> Value {
    let items = chosen.iter().enumerate().map(|(number, item)| {
        // Approvers read this beside the task's parameters.
        let breaks = item.breaks.as_deref().unwrap_or_default();
        let why = format!("{}. {} {breaks}", item.text, item.why);
        json!({
            "number": number, "id": item.id, "step": item.change.step().name(), "hosts": item.hosts,
            "parameters": item.change.parameters(), "why": why.trim_end(),
        })
    });
    let mut hosts = BTreeSet::from_iter(chosen.iter().flat_map(|item| &item.hosts));
    hosts.extend(proposal.files.iter().map(|files| &files.host));
    hosts.extend(&proposal.hosts);
    let mut inputs = json!({
        "incident": incident, "proposal": sha256, "hosts": hosts, "items": Vec::from_iter(items),
        "log_hosts": proposal.hosts, "log_days": proposal.log_days,
        "files": files_where(proposal, |path| !is_secret(path)),
        "secret_files": files_where(proposal, is_secret),
    });
    if let Some(ms) = watch_ms {
        inputs["watch"] = catalogue::format_duration(ms).into();
    }
    inputs
}

/// Whether a host may hand this file out only against signatures.
fn is_secret(path: &str) -> bool {
    approval::secrets::is_secret(path.as_bytes(), &[])
}

/// Some of the files that become evidence, without the hosts that have none of them.
fn files_where(proposal: &Proposal, is_wanted: impl Fn(&str) -> bool) -> Vec<HostFiles> {
    let mut files = proposal.files.clone();
    for of_host in &mut files {
        of_host.paths.retain(|path| is_wanted(path));
    }
    files.retain(|of_host| !of_host.paths.is_empty());
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proposal() -> Proposal {
        let item = |id: &str, certainty: &str| {
            json!({
                "id": id, "step": "units", "action": "service.disable", "parameters": {"unit": "a.service"},
                "hosts": ["web"], "text": "Disable it", "why": "", "certainty": certainty,
            })
        };
        let proposal = json!({
            "traced_at_ms": 1_000, "items": [item("sure", "recorded"), item("guess", "inferred")],
            "files": [{"host": "db", "paths": ["/etc/shadow", "/tmp/implant"]}],
        });
        serde_json::from_value(proposal).unwrap()
    }

    #[test]
    fn choose_starts_from_the_default_items() {
        let ids = |include: &[&str], skip: &[&str]| {
            let owned = |ids: &[&str]| Vec::from_iter(ids.iter().map(|id| (*id).to_owned()));
            let proposal = proposal();
            let chosen = choose(&proposal, &owned(include), &owned(skip))?;
            Ok(Vec::from_iter(chosen.iter().map(|item| item.id.as_str())).join(" "))
        };
        assert_eq!(ids(&[], &[]), Ok("sure".to_owned()));
        assert_eq!(ids(&["guess"], &["sure"]), Ok("guess".to_owned()));
        assert_eq!(ids(&[], &["typo"]), Err(ChoiceError::Unknown("typo".into())));
        assert_eq!(
            ids(&["sure"], &["sure"]),
            Err(ChoiceError::Contradictory("sure".into()))
        );
    }

    #[test]
    fn inputs_keep_secret_files_apart() {
        let proposal = proposal();
        let inputs = inputs("INC-1", "00", &proposal, &[&proposal.items[0]], None);
        assert_eq!(inputs["hosts"], json!(["db", "web"]));
        assert_eq!(inputs["files"][0]["paths"], json!(["/tmp/implant"]));
        assert_eq!(inputs["secret_files"][0]["paths"], json!(["/etc/shadow"]));
    }
}
