//! The rule sets that people publish as YAML.
//!
//! | module | purpose |
//! |---|---|
//! | [`sigma`] | loads Sigma rules, and tests events with them |
//! | [`signals`] | chooses the Sigma rules that hosts test by themselves, and turns their matches into signals |
//! | [`logs`] | turns text logs, the journal, auditd's records and Sysmon's into such events |
//! | [`artifacts`] | loads the definitions of ForensicArtifacts, and resolves a name to its sources |
//!
//! A set is a text of YAML documents. Each is read by itself, so a wrong one is [`Refused`] and the others load.
//!
//! Deliberately absent: files, processes and the clock. The agent reads the host.

pub mod artifacts;
pub mod logs;
pub mod sigma;
pub mod signals;
mod yaml;

use std::fmt;

use checks::{Baseline, Check};

/// What the text of a rule set holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// YARA rules, which this crate does not read.
    Yara,
    /// Sigma rules.
    Sigma,
    /// Definitions of ForensicArtifacts.
    Artifacts,
    /// Checks of the tables of hosts.
    Checks,
    /// What people have accepted of the results of checks.
    Baseline,
}

/// A rule or a definition that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// Its title or name. Without one, its line.
    pub name: String,
    /// The line of the set at which its document begins, counted from 1.
    pub line: usize,
    /// What is wrong.
    pub reason: String,
}

/// How much of a set can be used.
#[derive(Debug)]
pub struct Checked {
    /// The number of rules or definitions that load.
    pub loaded: usize,
    /// The others.
    pub refused: Vec<Refused>,
}

/// The most checks of a set. With those of the library, their conditions fit the cache of compiled expressions.
const CHECKS_MAX: usize = 500;
/// The longest title or name that is kept.
const NAME_CHARS_MAX: usize = 200;

impl Kind {
    /// Tells the kinds apart by their first line that is not a comment. No YARA file begins like YAML.
    pub fn of(text: &str) -> Kind {
        let mut lines = text.lines().map(str::trim);
        let first = lines.find(|line| !line.is_empty() && !line.starts_with('#'));
        let is_key = |key: &str| key.chars().all(|c| c.is_alphanumeric() || "_-".contains(c));
        let is_yaml = first.is_some_and(|line| {
            line.starts_with(['-', '%', '{']) || line.split_once(':').is_some_and(|(key, _)| is_key(key))
        });
        let has = |key: &str| text.lines().any(|line| line.starts_with(key));
        match is_yaml {
            false => Kind::Yara,
            true if text.starts_with(Baseline::MARK) => Kind::Baseline,
            true if has("check:") && !has("detection:") => Kind::Checks,
            true if has("sources:") && !has("detection:") => Kind::Artifacts,
            true => Kind::Sigma,
        }
    }

    /// Loads a set of this kind, and keeps only the verdict. None for YARA.
    pub fn check(self, text: &str) -> Option<Checked> {
        let (loaded, refused) = match self {
            Kind::Yara => return None,
            Kind::Sigma => {
                let set = sigma::Set::load(text);
                (set.rules.len(), set.refused)
            }
            Kind::Checks => {
                let (checks, refused) = load_checks(text);
                (checks.len(), refused)
            }
            Kind::Baseline => {
                let refused = load_texts(text, "baseline", |text| Baseline::read(text.as_bytes()).map(drop));
                (usize::from(refused.is_empty()), refused)
            }
            Kind::Artifacts => {
                // The verdict is the same for each system.
                let set = artifacts::Set::load(text, "linux");
                (set.count(), set.refused)
            }
        };
        Some(Checked { loaded, refused })
    }

    /// One member of such a set, for messages.
    pub fn noun(self) -> &'static str {
        match self {
            Kind::Yara => "YARA rule",
            Kind::Sigma => "Sigma rule",
            Kind::Artifacts => "artifact definition",
            Kind::Checks => "check",
            Kind::Baseline => "baseline",
        }
    }
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.reason)
    }
}

/// Loads a set of checks. Returns those that can be used, and the others.
pub fn load_checks(text: &str) -> (Vec<Check>, Vec<Refused>) {
    let mut checks: Vec<Check> = Vec::new();
    let refused = load_texts(text, "check", |document| {
        if checks.len() == CHECKS_MAX {
            return Err(format!("a set has at most {CHECKS_MAX} checks"));
        }
        let check = Check::parse(document)?;
        if checks.iter().any(|other| other.name() == check.name()) {
            return Err("an earlier check has the same name".to_owned());
        }
        checks.push(check);
        Ok(())
    });
    (checks, refused)
}

/// Reads each document with `read`, and returns those that it refuses. `name_key` is the key that names a document.
fn load_each(
    text: &str,
    name_key: &str,
    mut read: impl FnMut(&yaml::Node) -> Result<(), String>,
) -> Vec<Refused> {
    load_texts(text, name_key, |document| read(&yaml::read(document)?))
}

/// As [`load_each`], with the text of each document.
fn load_texts(text: &str, name_key: &str, mut read: impl FnMut(&str) -> Result<(), String>) -> Vec<Refused> {
    let mut refused = Vec::new();
    for (line, document) in yaml::documents(text) {
        let Err(reason) = read(document) else {
            continue;
        };
        // The name is taken from the text, because the YAML may be what is wrong.
        let name = document
            .lines()
            .find_map(|line| line.strip_prefix(name_key)?.strip_prefix(':'))
            .map(|name| name.trim().trim_matches(['"', '\'']))
            .filter(|name| !name.is_empty());
        refused.push(Refused {
            name: name.map_or_else(|| format!("the document at line {line}"), short_name),
            line,
            reason: values::shorten(&reason, 300).into_owned(),
        });
    }
    refused
}

fn short_name(name: &str) -> String {
    values::first_chars(name.trim(), NAME_CHARS_MAX).to_owned()
}
