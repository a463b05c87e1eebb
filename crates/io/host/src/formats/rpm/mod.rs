//! The header of an installed rpm package: an index of tags, and their data.

pub mod stores;

use super::{MALFORMED, be_u32};
use crate::error::Refusal;

pub const NAME: u32 = 1000;
pub const VERSION: u32 = 1001;
pub const RELEASE: u32 = 1002;
pub const EPOCH: u32 = 1003;
pub const INSTALL_TIME: u32 = 1008;
pub const VENDOR: u32 = 1011;
pub const ARCH: u32 = 1022;
pub const SOURCE_RPM: u32 = 1044;
pub const MODULARITY_LABEL: u32 = 5096;
const FILE_STATES: u32 = 1029;
const FILE_MODES: u32 = 1030;
const FILE_DIGESTS: u32 = 1035;
const FILE_LINKS: u32 = 1036;
const FILE_FLAGS: u32 = 1037;
const FILE_USERS: u32 = 1039;
const FILE_GROUPS: u32 = 1040;
const FILE_VERIFY_FLAGS: u32 = 1045;
const FOLDER_INDEXES: u32 = 1116;
const BASE_NAMES: u32 = 1117;
const FOLDER_NAMES: u32 = 1118;
const DIGEST_ALGORITHM: u32 = 5011;

const IS_CONFIG: u32 = 1;
const MAY_BE_MISSING: u32 = 1 << 3;
const IS_GHOST: u32 = 1 << 6;

const VERIFY_DIGEST: u32 = 1;
const VERIFY_LINK: u32 = 1 << 2;
const VERIFY_USER: u32 = 1 << 3;
const VERIFY_GROUP: u32 = 1 << 4;
const VERIFY_MODE: u32 = 1 << 6;

const ENTRY_BYTES: usize = 16;

/// A parsed header.
pub struct Header<'a> {
    index: &'a [u8],
    data: &'a [u8],
}

/// A file that a package installed. A property is `None` if the package does not want it verified.
pub struct File<'a> {
    pub path: Vec<u8>,
    pub is_config: bool,
    pub may_be_missing: bool,
    /// In hex.
    pub digest: Option<&'a [u8]>,
    pub link: Option<&'a [u8]>,
    /// With the bits of the type.
    pub mode: Option<u32>,
    pub user: Option<&'a [u8]>,
    pub group: Option<&'a [u8]>,
}

impl<'a> Header<'a> {
    pub fn parse(bytes: &'a [u8]) -> Result<Self, Refusal> {
        let index_bytes = (be_u32(bytes, 0)? as usize).saturating_mul(ENTRY_BYTES);
        let parts = bytes.get(8..).and_then(|rest| rest.split_at_checked(index_bytes));
        let (index, data) = parts.ok_or(MALFORMED)?;
        Ok(Header { index, data })
    }

    pub fn text(&self, tag: u32) -> Option<String> {
        Some(String::from_utf8_lossy(self.texts(tag).first()?).into_owned())
    }

    pub fn number(&self, tag: u32) -> Option<u32> {
        self.numbers(tag, 4).first().copied()
    }

    /// The algorithm of the files' digests, numbered as in OpenPGP.
    pub fn digest_algorithm(&self) -> u32 {
        self.number(DIGEST_ALGORITHM).unwrap_or(1)
    }

    /// The files that were installed. Those that were left out or replaced are not among them. A ghost is a file that
    /// its package owns and does not ship, so it has only a path.
    pub fn files(&self) -> Result<Vec<File<'a>>, Refusal> {
        let (folders, indexes) = (self.texts(FOLDER_NAMES), self.numbers(FOLDER_INDEXES, 4));
        let (digests, links) = (self.texts(FILE_DIGESTS), self.texts(FILE_LINKS));
        let (users, groups) = (self.texts(FILE_USERS), self.texts(FILE_GROUPS));
        let (states, modes) = (self.numbers(FILE_STATES, 1), self.numbers(FILE_MODES, 2));
        let (flags, verify) = (self.numbers(FILE_FLAGS, 4), self.numbers(FILE_VERIFY_FLAGS, 4));
        let names = self.texts(BASE_NAMES);
        if [digests.len(), flags.len(), modes.len(), indexes.len()] != [names.len(); 4] {
            return Err(MALFORMED);
        }
        let mut files = Vec::new();
        for (at, name) in names.into_iter().enumerate() {
            if states.get(at).is_some_and(|state| *state != 0) {
                continue;
            }
            let folder = *folders.get(indexes[at] as usize).ok_or(MALFORMED)?;
            let is_ghost = flags[at] & IS_GHOST != 0;
            let is_wanted = |bit: u32| !is_ghost && verify.get(at).is_none_or(|bits| bits & bit != 0);
            let wanted = |texts: &[&'a [u8]], bit| {
                texts
                    .get(at)
                    .copied()
                    .filter(|text| !text.is_empty() && is_wanted(bit))
            };
            files.push(File {
                path: [folder, name].concat(),
                is_config: flags[at] & IS_CONFIG != 0,
                may_be_missing: is_ghost || flags[at] & MAY_BE_MISSING != 0,
                digest: wanted(&digests, VERIFY_DIGEST),
                link: wanted(&links, VERIFY_LINK),
                mode: is_wanted(VERIFY_MODE).then_some(modes[at]),
                user: wanted(&users, VERIFY_USER),
                group: wanted(&groups, VERIFY_GROUP),
            });
        }
        Ok(files)
    }

    /// The data from a tag's offset on, and the number of its values. An absent tag has none.
    fn entry(&self, tag: u32) -> (&'a [u8], usize) {
        let found = self
            .index
            .chunks(ENTRY_BYTES)
            .rfind(|entry| be_u32(entry, 0) == Ok(tag));
        let located = found.and_then(|entry| {
            let data = self.data.get(be_u32(entry, 8).ok()? as usize..)?;
            Some((data, be_u32(entry, 12).ok()? as usize))
        });
        located.unwrap_or_default()
    }

    fn texts(&self, tag: u32) -> Vec<&'a [u8]> {
        let (data, count) = self.entry(tag);
        data.split(|byte| *byte == 0).take(count).collect()
    }

    fn numbers(&self, tag: u32, width: usize) -> Vec<u32> {
        let (data, count) = self.entry(tag);
        let number = |bytes: &[u8]| {
            bytes
                .iter()
                .fold(0, |number, byte| (number << 8) | u32::from(*byte))
        };
        data.chunks_exact(width).take(count).map(number).collect()
    }
}
