//! The installed deb and rpm packages, and what they say about their files.

use std::borrow::Cow;

use catalogue::table::Row;
use catalogue::table::packages::Package;
use sha2::Digest as _;

use super::{dpkg, rpm};
use crate::table::{Query, Rows, Stop};

/// A file as its package installed it. A property is `None` if the database does not record it.
#[derive(Default)]
pub struct Shipped<'a> {
    pub path: Cow<'a, [u8]>,
    /// Where the package would have put it, if a diversion has moved it.
    pub diverted_from: Option<Cow<'a, [u8]>>,
    pub is_config: bool,
    pub may_be_missing: bool,
    /// Whether the database is meant to have a digest, if this is a regular file.
    pub needs_digest: bool,
    /// The digest is in hex.
    pub digest: Option<(Algorithm, &'a [u8])>,
    pub link: Option<&'a [u8]>,
    /// With the bits of the type.
    pub mode: Option<u32>,
    /// The permissions that `dpkg-statoverride` has recorded.
    pub overridden_mode: Option<u32>,
    pub user: Option<&'a [u8]>,
    pub group: Option<&'a [u8]>,
}

/// The algorithm of a digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Algorithm {
    Md5,
    Sha256,
    Sha512,
}

/// A digest that is being computed.
#[derive(Clone)]
pub enum Hasher {
    Md5(md5::Md5),
    Sha256(sha2::Sha256),
    Sha512(sha2::Sha512),
}

/// Takes a package with its files.
pub type Visit<'a, R> = &'a mut dyn FnMut(&mut Rows<'_, R>, Package, Vec<Shipped<'_>>) -> Result<(), Stop>;

/// Whether the files of packages are read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Files {
    With,
    Without,
}

/// Visits each package.
pub fn each<R: Row>(
    query: &Query<'_>,
    rows: &mut Rows<'_, R>,
    files: Files,
    visit: Visit<'_, R>,
) -> Result<(), Stop> {
    dpkg::each(query, rows, files, visit)?;
    rpm::each(query, rows, files, visit)
}

/// Names the databases of other package managers as gaps.
pub fn name_others<R: Row>(query: &Query<'_>, rows: &mut Rows<'_, R>) {
    for database in ["/lib/apk/db", "/var/lib/pacman/local", "/var/db/pkg"] {
        if super::disk::Folder::open(query, database.as_ref()).is_ok() {
            rows.gap(database, "unsupported");
        }
    }
}

impl Algorithm {
    pub fn hasher(self) -> Hasher {
        match self {
            Algorithm::Md5 => Hasher::Md5(md5::Md5::default()),
            Algorithm::Sha256 => Hasher::Sha256(sha2::Sha256::default()),
            Algorithm::Sha512 => Hasher::Sha512(sha2::Sha512::default()),
        }
    }
}

impl Hasher {
    pub fn update(&mut self, bytes: &[u8]) {
        match self {
            Hasher::Md5(hasher) => md5::Digest::update(hasher, bytes),
            Hasher::Sha256(hasher) => hasher.update(bytes),
            Hasher::Sha512(hasher) => hasher.update(bytes),
        }
    }

    /// Whether the bytes so far have this digest, which is in hex.
    pub fn matches(self, expected: &[u8]) -> bool {
        self.finish().as_bytes().eq_ignore_ascii_case(expected)
    }

    /// The digest in hex.
    pub fn finish(self) -> String {
        match self {
            Hasher::Md5(hasher) => hex::encode(md5::Digest::finalize(hasher)),
            Hasher::Sha256(hasher) => hex::encode(hasher.finalize()),
            Hasher::Sha512(hasher) => hex::encode(hasher.finalize()),
        }
    }
}

impl std::io::Write for Hasher {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
