//! OASIS CACAO 2.0 (<https://docs.oasis-open.org/cacao/security-playbooks/v2.0/security-playbooks-v2.0.html>).
//!
//! - [`check()`]: whether a document keeps the standard's rules, all violations at once.
//! - [`import()`]: a document as a playbook in our language, for people to review. Nothing of it is carried out.
//! - [`export()`]: a playbook of ours as a document, which carries the text and is imported as it was.
//! - [`signatures`]: what the signatures of a document were made over. `certs` verifies them.
//! - [`CODES`]: what the code of a violation means.
//!
//! The crate is pure. The rules come from the standard's text. Its JSON schema accepts dangling references and branches without an end.

mod cel;
mod check;
mod codes;
mod condition;
mod embedded_source;
mod encoded;
mod export;
mod flow;
mod id;
mod import;
mod jcs;
mod json;
mod repair;
mod signature;
mod stix;
mod violation;
mod vocabulary;
mod yaml;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

use flow::Layout;

pub use codes::ALL as CODES;
pub use export::{Origin, export};
pub use import::{Mapped, Note, Ruleset};
pub use json::DOCUMENT_BYTES_MAX;
pub use repair::Repair;
pub use signature::{Key, Message, Signature, signatures};
pub use stix::{Embedded, embedded};
pub use violation::{Violation, Violations};

/// Everything that a document violates, warnings included; empty: it is a CACAO 2.0 playbook.
pub fn check(text: &str) -> Vec<Violation> {
    match json::read(text) {
        Ok(document) => check::check(&document, Layout::Nested),
        Err(violation) => vec![*violation],
    }
}

/// How strictly a document is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Every rule holds.
    Strict,
    /// Faults that need no guess are repaired and reported.
    Lenient,
}

/// A document as a playbook in our language.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Imported {
    /// The playbook.
    pub mapped: Mapped,
    /// What was repaired first.
    pub repairs: Vec<Repair>,
    /// Warnings for the reviewer.
    pub warnings: Vec<Violation>,
    /// Whether the document is a Cordon export, and the playbook is its embedded source.
    pub carried: bool,
    /// A login of the document has a secret in clear text. The playbook does not have it; do not copy the document.
    pub has_secret: bool,
    /// When the document expires.
    pub valid_until: Option<jiff::Timestamp>,
}

impl Imported {
    /// Adds the warnings that depend on the time.
    #[must_use]
    pub fn at(mut self, now: jiff::Timestamp) -> Imported {
        if let Some(until) = self.valid_until.filter(|until| *until <= now) {
            self.warnings.push(Violation {
                code: "C0905",
                missing: None,
                path: "$.valid_until".to_owned(),
                message: format!("this playbook was valid until {until}"),
                hint: "ask the author what replaces it".to_owned(),
            });
        }
        self
    }
}

/// A document as a playbook in our language.
///
/// # Errors
/// The document violates the standard, or uses something that Cordon's language cannot express.
pub fn import(text: &str, mode: Mode) -> Result<Imported, Violations> {
    let mut document = json::read(text).map_err(|violation| Violations::from(*violation))?;
    let mut repairs = match mode {
        Mode::Lenient if check::too_many_steps(&document).is_none() => repair::repair(&mut document),
        _ => Vec::new(),
    };
    let mut layout = Layout::Nested;
    let mut found = check::check(&document, layout);
    let has_secret = found.iter().any(repair::is_login_secret);
    if mode == Mode::Lenient {
        for join in found.iter().filter(|violation| violation.code == "C0308") {
            layout = Layout::Flowchart;
            repairs.push(Repair {
                path: join.path.clone(),
                message: "branches join here: the step runs once, after all branches that reach it"
                    .to_owned(),
            });
        }
        if layout == Layout::Flowchart {
            found = check::check(&document, layout);
        }
        repairs.extend(repair::tolerate(&mut found));
    }
    let (warnings, list): (Vec<_>, Vec<_>) = found.into_iter().partition(Violation::is_warning);
    let Some(root) = document.as_object().filter(|_| list.is_empty()) else {
        return Err(Violations { list });
    };
    let carried = embedded_source::carried(root)?;
    Ok(Imported {
        carried: carried.is_some(),
        mapped: match carried {
            Some(carried) => carried,
            None => import::map(root, layout)?,
        },
        repairs,
        warnings,
        has_secret,
        valid_until: root
            .get("valid_until")
            .and_then(|until| until.as_str()?.parse().ok()),
    })
}
