//! Finds the techniques and tactics of MITRE ATT&CK among a product's tags.

use serde_json::{Value, json};

/// The tactics of the Enterprise matrix.
const TACTICS: [(&str, &str); 14] = [
    ("TA0001", "Initial Access"),
    ("TA0002", "Execution"),
    ("TA0003", "Persistence"),
    ("TA0004", "Privilege Escalation"),
    ("TA0005", "Defense Evasion"),
    ("TA0006", "Credential Access"),
    ("TA0007", "Discovery"),
    ("TA0008", "Lateral Movement"),
    ("TA0009", "Collection"),
    ("TA0010", "Exfiltration"),
    ("TA0011", "Command and Control"),
    ("TA0040", "Impact"),
    ("TA0042", "Resource Development"),
    ("TA0043", "Reconnaissance"),
];
/// The tactics of one list of tags. Each technique may repeat them.
const TACTICS_MAX: usize = 20;

/// OCSF's `attacks` for one tag or a list of tags. The tags of an inner list belong together.
///
/// Playbooks read `technique` of every entry, so a tactic stands alone only if there is no technique at all.
pub(crate) fn from_tags(tags: &Value) -> Vec<Value> {
    let (mut attacks, mut tactics) = (Vec::new(), Vec::new());
    for tag in tags.as_array().map_or(std::slice::from_ref(tags), Vec::as_slice) {
        let found = match tag {
            Value::Array(_) => from_tags(tag),
            Value::String(text) => Vec::from_iter(parse(text)),
            _ => continue,
        };
        for mut entry in found {
            if entry["technique"].is_object() {
                attacks.push(entry);
            } else if tactics.len() < TACTICS_MAX && !tactics.contains(&entry["tactic"]) {
                tactics.push(entry["tactic"].take());
            }
        }
    }
    let with = |mut attack: Value, name: &str, value: Value| {
        attack[name] = value;
        attack
    };
    let is_paired = attacks.iter().any(|attack| attack["tactic"].is_object());
    match (attacks.len(), tactics.len()) {
        (_, 0) => attacks,
        (0, _) => tactics.iter().map(|tactic| json!({"tactic": tactic})).collect(),
        (1, _) | (_, 1) if !is_paired => attacks
            .iter()
            .flat_map(|attack| {
                tactics
                    .iter()
                    .map(move |tactic| with(attack.clone(), "tactic", tactic.clone()))
            })
            .collect(),
        // The product does not say which tactic goes with which technique.
        _ => attacks
            .into_iter()
            .map(|attack| with(attack, "tactics", json!(tactics)))
            .collect(),
    }
}

/// Sigma writes `attack.t1110`, and Falco `mitre_credential_access`.
fn parse(tag: &str) -> Option<Value> {
    let tag = tag.trim().to_ascii_uppercase();
    let tag = tag.trim_start_matches("ATTACK.").trim_start_matches("MITRE_");
    technique(tag).or_else(|| Some(json!({"tactic": tactic(tag)?})))
}

/// A sub-technique also names its technique.
fn technique(tag: &str) -> Option<Value> {
    let id = tag.strip_prefix('T')?;
    let (main, sub) = id.split_once(['.', '_']).unwrap_or((id, ""));
    let mut attack = is_number(main, 4).then(|| json!({"technique": {"uid": format!("T{main}")}}))?;
    if is_number(sub, 3) {
        attack["sub_technique"] = json!({"uid": format!("T{main}.{sub}")});
    }
    Some(attack)
}

fn tactic(tag: &str) -> Option<Value> {
    fn letters(text: &str) -> impl Iterator<Item = u8> {
        text.bytes()
            .filter(u8::is_ascii_alphanumeric)
            .map(|byte| byte.to_ascii_uppercase())
    }
    match TACTICS
        .iter()
        .find(|(uid, name)| *uid == tag || letters(name).eq(letters(tag)))
    {
        Some((uid, name)) => Some(json!({"uid": uid, "name": name})),
        None => is_number(tag.strip_prefix("TA")?, 4).then(|| json!({"uid": tag})),
    }
}

fn is_number(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|byte| byte.is_ascii_digit())
}
