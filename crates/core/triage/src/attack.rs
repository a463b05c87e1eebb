//! The tactics of MITRE ATT&CK for Enterprise.

use serde_json::Value;

use crate::alert::LIST_MAX;
use crate::{CRITICAL, extend_distinct};

/// In the order of an attack: the id, the name, and common techniques that mainly serve the tactic.
#[rustfmt::skip]
const TACTICS: [(&str, &str, &[u16]); 14] = [
    ("TA0043", "reconnaissance", &[1589, 1590, 1591, 1592, 1593, 1594, 1595, 1596, 1598]),
    ("TA0042", "resource_development", &[1583, 1584, 1585, 1586, 1587, 1588, 1608]),
    ("TA0001", "initial_access", &[1078, 1091, 1133, 1189, 1190, 1195, 1199, 1200, 1566]),
    ("TA0002", "execution", &[1047, 1059, 1106, 1129, 1203, 1204, 1559, 1569, 1609, 1610]),
    ("TA0003", "persistence", &[1037, 1053, 1098, 1136, 1505, 1542, 1543, 1546, 1547, 1554, 1574]),
    ("TA0004", "privilege_escalation", &[1068, 1134, 1484, 1548, 1611]),
    ("TA0005", "defense_evasion", &[1014, 1027, 1036, 1055, 1070, 1112, 1140, 1218, 1222, 1562, 1564, 1620]),
    ("TA0006", "credential_access", &[1003, 1040, 1110, 1212, 1528, 1539, 1552, 1555, 1556, 1557, 1558, 1621]),
    ("TA0007", "discovery", &[1016, 1018, 1033, 1046, 1049, 1057, 1069, 1082, 1083, 1087, 1135, 1518]),
    ("TA0008", "lateral_movement", &[1021, 1080, 1210, 1534, 1550, 1563, 1570]),
    ("TA0009", "collection", &[1005, 1039, 1056, 1074, 1113, 1114, 1119, 1213, 1530, 1560]),
    ("TA0011", "command_and_control", &[1001, 1071, 1090, 1095, 1102, 1105, 1132, 1219, 1568, 1571, 1572, 1573]),
    ("TA0010", "exfiltration", &[1020, 1030, 1041, 1048, 1052, 1537, 1567]),
    ("TA0040", "impact", &[1485, 1486, 1489, 1490, 1491, 1496, 1498, 1499, 1529, 1531, 1561, 1565]),
];

/// The tactics by how much harm they show, the least first.
#[rustfmt::skip]
const BY_HARM: [&str; 14] = [
    "resource_development", RECONNAISSANCE, "discovery", INITIAL_ACCESS, "defense_evasion", "collection", "execution",
    "persistence", "command_and_control", "lateral_movement", "credential_access", "privilege_escalation", "exfiltration",
    "impact",
];

pub(crate) const RECONNAISSANCE: &str = "reconnaissance";
pub(crate) const INITIAL_ACCESS: &str = "initial_access";
pub(crate) const BRUTE_FORCE: &str = "brute_force";
/// In `finding_info.types`: a provider or the user states that somebody else has a password, a key or a session. It is also the
/// category of such an alert.
pub const STOLEN_CREDENTIAL: &str = "stolen_credential";
/// Techniques that people know under a name of their own.
const CATEGORIES: [(u16, &str); 4] = [
    (1110, BRUTE_FORCE),
    (1486, "ransomware"),
    (1496, "cryptomining"),
    (1566, "phishing"),
];
/// Besides reconnaissance: scans of services, guessed passwords, and exploits. Their rules fire on failures too.
const PROBES: [u16; 4] = [1046, 1110, 1190, 1210];
const SCAN_WORDS: [&str; 5] = ["scan", "scans", "scanner", "scanning", "portscan"];
const SUCCESS_WORDS: [&str; 4] = ["success", "successful", "successfully", "succeeded"];
/// A title with one of these denies the success, or reports that of a defence.
const DENIAL_WORDS: [&str; 7] = [
    "no",
    "not",
    "without",
    "blocked",
    "prevented",
    "denied",
    "mitigated",
];
/// A title with one of these is about a scan of files.
#[rustfmt::skip]
const MALWARE_WORDS: [&str; 12] = [
    "virus", "malware", "trojan", "ransom", "rootkit", "backdoor", "threat", "infect", "yara", "found", "file", "memory",
];

/// What an alert says about the attacker's method.
pub(crate) struct Technique {
    pub tactics: Vec<String>,
    pub category: Option<String>,
    pub is_probe: bool,
}

impl Technique {
    /// Reads OCSF's `attacks`. A technique counts for one tactic, though a product may list all that it can serve: a
    /// single login must not look like four stages of an attack.
    pub fn read<'a>(attacks: impl Iterator<Item = &'a Value>, title: &str, severity: u8) -> Technique {
        let (mut known, mut given, mut category, mut is_probe) = (Vec::new(), Vec::new(), None, false);
        for attack in attacks {
            let uid = attack["technique"]["uid"]
                .as_str()
                .or(attack["sub_technique"]["uid"].as_str());
            let technique = uid.and_then(|uid| uid.get(1..5)?.parse().ok()).unwrap_or(0);
            category = category.or(CATEGORIES.iter().find(|one| one.0 == technique).map(|one| one.1));
            is_probe |= PROBES.contains(&technique);
            known.extend(
                TACTICS
                    .iter()
                    .find(|one| one.2.contains(&technique))
                    .map(|one| one.1),
            );
            given.extend(given_tactic(attack));
        }
        let mut tactics = Vec::new();
        extend_distinct(
            &mut tactics,
            if known.is_empty() { &given } else { &known },
            LIST_MAX,
        );
        // Products tag a scan with the service that it touched, or not at all.
        let is_untagged = category.is_none() && tactics.iter().all(|tactic| *tactic == "lateral_movement");
        if is_untagged && severity < CRITICAL && names_network_scan(title) {
            tactics = vec![RECONNAISSANCE];
        }
        let least = tactics.iter().copied().min_by_key(|tactic| harm(tactic));
        Technique {
            category: category.or(least).map(str::to_owned),
            is_probe: is_probe || least == Some(RECONNAISSANCE),
            tactics: tactics.into_iter().map(str::to_owned).collect(),
        }
    }

    /// A theft is no mere attempt, whichever technique has led to it.
    pub fn mark_as_theft(&mut self) {
        self.category = Some(STOLEN_CREDENTIAL.to_owned());
        self.is_probe = false;
        if self.tactics.is_empty() {
            self.tactics.push("credential_access".to_owned());
        }
    }
}

fn given_tactic(attack: &Value) -> Option<&'static str> {
    let tactic = attack.get("tactic").unwrap_or(&attack["tactics"][0]);
    let name = tactic["name"]
        .as_str()
        .unwrap_or_default()
        .to_lowercase()
        .replace([' ', '-'], "_");
    let found = TACTICS.iter().find(|one| tactic["uid"] == one.0 || name == one.1);
    found.map(|one| one.1)
}

fn names_network_scan(title: &str) -> bool {
    let title = title.to_ascii_lowercase();
    has_word(&title, &SCAN_WORDS) && !MALWARE_WORDS.iter().any(|word| title.contains(word))
}

/// Whether a title says that an attempt worked. OCSF's findings have no field for that, and a status of 200 alone does
/// not show it: servers give that answer to most exploits that they ignore.
pub(crate) fn names_success(title: &str) -> bool {
    has_word(title, &SUCCESS_WORDS) && !has_word(title, &DENIAL_WORDS)
}

fn has_word(title: &str, words: &[&str]) -> bool {
    let mut all = title.split(|c: char| !c.is_ascii_alphanumeric());
    all.any(|one| words.iter().any(|word| word.eq_ignore_ascii_case(one)))
}

/// Whether alerts of this category fire also when the attacker fails.
pub(crate) fn is_attempt(category: &str) -> bool {
    [
        "resource_development",
        RECONNAISSANCE,
        INITIAL_ACCESS,
        BRUTE_FORCE,
    ]
    .contains(&category)
}

/// How much harm a tactic shows, from 1.
pub(crate) fn harm(tactic: &str) -> usize {
    BY_HARM
        .iter()
        .position(|one| *one == tactic)
        .map_or(0, |at| at + 1)
}

/// How far into an attack a tactic is, from 0.
pub(crate) fn stage(tactic: &str) -> usize {
    TACTICS.iter().position(|one| one.1 == tactic).unwrap_or(0)
}
