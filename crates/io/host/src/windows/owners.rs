//! The names and the profiles of users.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;

use os::token::Sid;

use super::confined::RegularFile;
use super::registry::Key;
use crate::process::{self, ANSWER_WITHIN};
use crate::table::Gaps;
use crate::threads::Threads;

/// A domain controller that does not answer must not use up the threads for files.
static LOOKUPS: Threads = Threads::new("accounts", 4);

/// The names that were looked up so far.
#[derive(Debug, Default)]
pub struct Owners(RefCell<BTreeMap<Sid, String>>);

/// A user who has logged in on this host.
pub(crate) struct Profile {
    pub user: Sid,
    pub folder: PathBuf,
}

impl Owners {
    pub fn read() -> Owners {
        Owners::default()
    }

    /// None: no user of this host has a number that a log of Linux could mean.
    pub fn names(&self) -> BTreeMap<u32, String> {
        BTreeMap::new()
    }

    /// The name of the user that a process acts as.
    pub fn of_process(&self, pid: i32) -> Option<String> {
        Some(self.name(&process::token(pid).ok()?.user().ok()?))
    }

    /// The name of a file's owner. Empty if its file system has none.
    pub fn of_file(&self, opened: &RegularFile) -> String {
        os::owners(&opened.file)
            .map(|(user, _)| self.name(&user))
            .unwrap_or_default()
    }

    /// `DOMAIN\name`, or the SID if the name is not found in time.
    pub(crate) fn name(&self, user: &Sid) -> String {
        let wanted = user.clone();
        let look_up = || {
            LOOKUPS
                .run_within(ANSWER_WITHIN, move || wanted.name().ok())
                .flatten()
                .unwrap_or_else(|| user.0.clone())
        };
        self.0
            .borrow_mut()
            .entry(user.clone())
            .or_insert_with(look_up)
            .clone()
    }
}

impl Profile {
    /// The user's part of the registry. Windows loads it only while the user is logged in, so otherwise it is a gap.
    pub fn hive(&self, gaps: &mut Gaps) -> Option<String> {
        let hive = Key::read(&format!("HKU\\{}", self.user.0), gaps);
        if hive.is_none() {
            gaps.add(self.folder.join("NTUSER.DAT"), "not_loaded");
        }
        hive.map(|key| key.path)
    }
}

pub(crate) fn profiles(gaps: &mut Gaps) -> Vec<Profile> {
    let keys = Key::children(
        r"HKLM\Software\Microsoft\Windows NT\CurrentVersion\ProfileList",
        gaps,
    );
    keys.iter()
        .filter_map(|key| {
            Some(Profile {
                user: Sid(key.name().to_owned()),
                folder: super::layout::folder(&key.text("ProfileImagePath")?),
            })
        })
        .collect()
}
