//! The groups of kinds of rows, and a kind in JSON.

use serde_json::Value;
use strum::{VariantArray, VariantNames};

use super::EventKind;
use crate::output::declare::serde_through_json;
use crate::output::{Json, ReadError, Schema};
use crate::table::{Cell, Kind};

impl EventKind {
    /// The values of the column `kind`.
    pub(super) const NAMES: &[&str] = <Self as VariantNames>::VARIANTS
        .split_at(Self::Unknown as usize)
        .0;

    /// All kinds that are [activity](Self::is_activity).
    pub fn activities() -> impl Iterator<Item = EventKind> {
        <Self as VariantArray>::VARIANTS
            .iter()
            .copied()
            .filter(|kind| kind.is_activity())
    }

    /// The name, as in JSON and playbooks.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Whether such rows say what happened at their time.
    pub fn is_activity(self) -> bool {
        !self.is_state() && !matches!(self, Self::Source | Self::Unknown)
    }

    /// Whether such rows say how the host is now. A query gets them only if `equals` names their kind.
    pub fn is_state(self) -> bool {
        matches!(
            self,
            Self::Address
                | Self::AuthorizedKey
                | Self::Clock
                | Self::Gap
                | Self::Piece
                | Self::Process
                | Self::SecretFile
        )
    }

    /// Whether such rows come from the times of a file.
    pub fn is_file_activity(self) -> bool {
        matches!(self, Self::FileChanged | Self::FileCreated | Self::FileRead)
    }

    /// The place of the gap in an answer that has left out the older rows of this kind.
    pub fn older_rows(self) -> String {
        format!("older rows of the kind {self}")
    }

    /// Whether the `text` of such rows is a command line.
    pub fn has_command_line(self) -> bool {
        matches!(
            self,
            Self::Command | Self::History | Self::Job | Self::Process | Self::Sudo
        )
    }
}

impl Schema for EventKind {
    fn schema() -> Value {
        crate::schema::one_of(Self::NAMES)
    }
}

impl Json for EventKind {
    fn to_json(&self) -> Value {
        self.as_str().into()
    }

    fn from_json(json: &Value) -> Result<Self, ReadError> {
        let name = json.as_str().ok_or_else(|| ReadError::expected("text"))?;
        Ok(name.parse().unwrap_or(Self::Unknown))
    }
}

serde_through_json!(EventKind);

impl Cell for EventKind {
    const KIND: Kind = Kind::Text;

    fn read(value: &Value, _: &[&'static str]) -> Option<Self> {
        Self::from_json(value).ok()
    }

    fn has(&self, value: &Value) -> bool {
        value == self.as_str()
    }
}
