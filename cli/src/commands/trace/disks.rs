//! Lets the agent's program read the table `timeline` of a mounted disk.

use std::ffi::OsStr;
use std::net::IpAddr;
use std::path::PathBuf;

use catalogue::query::{READ_DISK, Rows};
use catalogue::table::Row;
use catalogue::table::timeline::{EventKind, Record};
use catalogue::trace::Question;
use serde_json::json;

use crate::commands::agent_child;
use crate::{
    args,
    error::{CliError, Result},
};

/// The folder in which a collection of UAC has the host's files.
const UAC_ROOT: &str = "[root]";

pub(super) struct Disk {
    pub name: String,
    pub address: Option<IpAddr>,
    root: PathBuf,
    /// The unpacked collection of UAC that `root` is a part of.
    collection: Option<PathBuf>,
}

/// A place that was not read, and the code of the reason.
type Gap = (String, String);

pub(super) fn open(given: &[args::Disk]) -> Result<Vec<Disk>> {
    let mut disks: Vec<Disk> = Vec::new();
    for args::Disk {
        name,
        address,
        folder,
    } in given.iter().cloned()
    {
        if disks.iter().any(|known| known.name == name) {
            return Err(CliError::invalid(format!("two disks have the name {name}")));
        }
        let collection = folder.join(UAC_ROOT).is_dir().then(|| folder.clone());
        let root = if collection.is_some() {
            folder.join(UAC_ROOT)
        } else {
            folder
        };
        agent_child::check_disk(&root)?;
        disks.push(Disk {
            name,
            address,
            root,
            collection,
        });
    }
    Ok(disks)
}

impl Disk {
    pub fn read(&self, question: &Question, repeats_max: Option<usize>) -> Result<(Vec<Record>, Vec<Gap>)> {
        let mut equals = question.equals.clone();
        // These would describe the computer that reads the disk.
        equals
            .entry("kind".to_owned())
            .or_default()
            .retain(|kind| !matches!(kind.parse(), Ok(EventKind::Process | EventKind::Clock)));
        let parameters = json!({
            "table": Record::TABLE.name, "changed_since": question.changed_since,
            "changed_before": question.changed_before, "equals": equals, "repeats_max": repeats_max,
        });
        let parameters = parameters.to_string();
        let arguments = READ_DISK
            .iter()
            .map(OsStr::new)
            .chain([self.root.as_os_str(), parameters.as_ref()])
            .chain(self.collection.iter().map(|folder| folder.as_os_str()));
        let answer: Rows = agent_child::run(arguments)?;
        let gaps = Vec::from_iter(answer.gaps.into_iter().map(|gap| (gap.path.path, gap.code)));
        Ok((answer.rows.iter().map(Record::from_json).collect(), gaps))
    }
}
