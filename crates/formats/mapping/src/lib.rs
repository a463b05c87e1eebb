//! Turns the alerts and log lines of other products into OCSF events, by rules that are written in YAML.
//!
//! | module | job |
//! |---|---|
//! | [`records`] | splits a stream or a request into records |
//! | `repair` | mends the strings of JSON that a strict parser refuses |
//! | `compile` | reads a mapping's text |
//! | `apply` | applies the rules to a record |
//! | `refusal` | says what a record lacks to fit a rule |
//! | `indexer` | takes the documents out of an export of an indexer |
//! | `attack` | finds techniques and tactics among tags |
//! | `syslog` | reads the headers of log lines |
//! | `event` | adds the attributes that every event has, and bounds its size |
//! | `evidence` | gives `evidences` one form, and notes what cannot be read |
//! | `recent` | what a mapping remembers of earlier lines |
//! | `examples` | runs a mapping's tests |
//! | [`library`] | the built-in mappings |
//!
//! The crate is pure: callers bring the bytes and the time. The engine validates the events.

mod apply;
mod attack;
mod compile;
mod event;
mod evidence;
mod examples;
mod indexer;
pub mod library;
mod recent;
pub mod records;
mod refusal;
mod repair;
mod syslog;

#[cfg(test)]
#[path = "../../../../library/embed/mod.rs"]
mod embedded_library;

use expr::{Expression, Template};
use regex::Regex;

pub use apply::{LINE_EVENTS_MAX, MapError, Mapped};
pub use event::note_unread;
pub use examples::{Admit, ExampleResult};
pub use recent::Recent;

/// A compiled mapping.
#[derive(Debug)]
pub struct Mapping {
    /// The name by which hooks and log sources use it.
    pub name: String,
    /// What it reads, in one line.
    pub summary: String,
    /// Its records can be about other hosts than the one that writes them, as those of a sensor or a manager are.
    pub is_relayed: bool,
    format: Format,
    expands_dots: bool,
    lowers_initials: bool,
    /// Its records may come within an export of an indexer.
    is_indexed: bool,
    /// Of two fields with one name the last counts. Otherwise the record is refused.
    allows_repeated_names: bool,
    /// Gives the items of a record that holds several.
    each: Option<Expression>,
    /// Gives a sentence if the record says that it lacks items, and otherwise null.
    incomplete: Option<Expression>,
    bindings: Bindings,
    /// The first rule that fits decides.
    rules: Vec<Rule>,
    examples: Vec<examples::Example>,
}

/// When and where a record was received. It completes times that lack a year or a zone, or are missing.
#[derive(Clone, Copy, Debug, Default)]
pub struct Received {
    /// Milliseconds since 1970.
    pub at_ms: i64,
    /// The offset of the writer's time zone.
    pub utc_offset_seconds: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Json,
    Syslog,
    Text,
}

/// The variables of a `let`, in order.
type Bindings = Vec<(String, Expression)>;

#[derive(Debug)]
struct Rule {
    when: Option<Expression>,
    /// If there are any, one must match the message.
    patterns: Vec<Regex>,
    /// None: the record is ignored.
    output: Option<Output>,
}

#[derive(Debug)]
struct Output {
    /// Built-in mappings by name, each with the alert of its product that the record may wrap.
    inner: Vec<(String, Expression)>,
    bindings: Bindings,
    class_uid: u64,
    techniques: Option<Expression>,
    evidences: Option<Template>,
    /// The key under which the event is remembered.
    remember: Option<Expression>,
    /// There is no event if this key is remembered.
    unless_remembered: Option<Expression>,
    /// Without `unmapped`.
    event: Template,
    unmapped: Option<Template>,
}

impl Mapping {
    /// Whether one of its rules makes events of this OCSF class.
    pub fn makes(&self, class_uid: u64) -> bool {
        let mut outputs = self.rules.iter().filter_map(|rule| rule.output.as_ref());
        outputs.any(|output| output.class_uid == class_uid)
    }

    /// How its records are delimited.
    pub fn framing(&self) -> records::Framing {
        match self.format {
            Format::Json => records::Framing::Json,
            Format::Syslog | Format::Text => records::Framing::Lines,
        }
    }
}
