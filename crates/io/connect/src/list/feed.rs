//! The files of a MISP feed, as a confined child reads them.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use values::text::decode_lossy;

use super::content::{Content, ReadList};
use crate::parser::{Files, Job, only};

/// The index of a MISP feed.
pub(super) const MANIFEST: &str = "manifest.json";

/// The entry of an event in the manifest.
#[derive(Serialize, Deserialize)]
pub(crate) struct Listing {
    pub info: Option<String>,
    /// Changes with the event. MISP writes it as a number or as text.
    pub timestamp: Value,
}

/// Gives each name in the manifest with its entry, if that is valid.
#[derive(Serialize, Deserialize)]
pub(crate) struct ReadManifest;

impl Job for ReadManifest {
    const NAME: &'static str = "manifest";
    type Output = Result<BTreeMap<String, Option<Listing>>, String>;

    fn run(self, files: &[Vec<u8>], _: &mut Files) -> Self::Output {
        let listed: BTreeMap<String, Value> = serde_json::from_str(&decode_lossy(only(files)))
            .map_err(|error| format!("{MANIFEST} does not list the events of a MISP feed: {error}"))?;
        let listed = listed.into_iter();
        Ok(listed
            .map(|(uuid, entry)| (uuid, Listing::deserialize(entry).ok()))
            .collect())
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct ReadEvent {
    pub now: Timestamp,
}

impl Job for ReadEvent {
    const NAME: &'static str = "event";
    type Output = Result<Content, String>;

    fn run(self, files: &[Vec<u8>], made: &mut Files) -> Self::Output {
        #[derive(Deserialize)]
        #[serde(rename_all = "PascalCase")]
        struct File {
            event: Event,
        }
        #[derive(Default, Deserialize)]
        #[serde(default, rename_all = "PascalCase")]
        struct Event {
            attribute: Vec<IgnoredAny>,
            object: Vec<IgnoredAny>,
        }
        let (columns, now) = (Vec::new(), self.now);
        match serde_json::from_str(&decode_lossy(only(files))) {
            Ok(File { event }) if event.attribute.is_empty() && event.object.is_empty() => {
                Ok(Content::default())
            }
            Ok(_) => ReadList { columns, now }.run(files, made),
            Err(error) => Err(format!("it is not a MISP event: {error}")),
        }
    }
}
