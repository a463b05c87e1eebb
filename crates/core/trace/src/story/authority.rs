//! Puts attributions into words.

use catalogue::trace::{Attribution, PASSWORD, Response, Verdict};

use crate::facts::Sign;

/// The most deeds that a summary names.
const DEEDS_MAX: usize = 4;

/// Such as `read secrets; sent files away`, the gravest first. A name that this version does not know stays as it is.
pub fn deeds_in_words<'a>(deeds: impl IntoIterator<Item = &'a String>, count_max: usize) -> String {
    let mut deeds = Vec::from_iter(
        deeds
            .into_iter()
            .map(|name| (name.parse::<Sign>().ok(), name.as_str())),
    );
    deeds.sort_by_key(|(sign, _)| (sign.and_then(Sign::harm).is_none(), *sign));
    let words = deeds
        .into_iter()
        .map(|(sign, name)| sign.map_or(name, |sign| sign.words()));
    Vec::from_iter(words.take(count_max)).join("; ")
}

/// The summary of a notice that has an owner or a precedent. None: the verdict says it better.
pub(super) fn summary(verdict: Verdict, attributions: &[Attribution]) -> Option<String> {
    let first = attributions.first().filter(|_| verdict == Verdict::Unknown)?;
    let Some(origin) = &first.origin else {
        let known = attributions.get(1)?.owner.as_ref()?;
        return Some(format!(
            "A part of it is the work of {known}. The rest was not found or not read, or has blinded Cordon."
        ));
    };
    if let Some(number) = first.precedent {
        return Some(format!("Precedent {number} covers it: it comes from {origin}."));
    }
    let (owner, host) = (first.owner.as_ref()?, &first.host);
    let account = origin.account.as_ref().unwrap_or(owner);
    let from = origin.address.as_ref().map(|address| format!(" from {address}"));
    let login = format!("{host} as {account}{}", from.unwrap_or_default());
    let deeds = match deeds_in_words(&first.deeds, DEEDS_MAX) {
        words if words.is_empty() => String::new(),
        words => format!(" They {words}."),
    };
    let kind = match origin.credential.as_deref() {
        Some(PASSWORD) => "a password",
        Some(_) => "a key",
        None => "a credential",
    };
    // The owner of another account's credential may only have added it for a colleague.
    let is_own_account = account == owner;
    let credential = if is_own_account {
        format!("{kind} of {owner}")
    } else {
        format!("{kind} that {owner} uses or has set up")
    };
    if first.doubts.is_empty() {
        return Some(if is_own_account {
            format!("It is the work of {owner}, who logged in to {login}.{deeds}")
        } else {
            format!("Somebody logged in to {login} with {credential}.{deeds}")
        });
    }
    let doubts = Vec::from_iter(first.doubts.iter().map(|doubt| doubt.words())).join(", and ");
    let end = if first.response == Response::Keep {
        " Nothing that they did is grave."
    } else {
        ""
    };
    Some(format!(
        "Somebody logged in to {login} with {credential}, but {doubts}.{deeds}{end}"
    ))
}
