//! Indicators of compromise, from the lists that people have to the set that agents match against.
//!
//! - [`List`] reads text, tables, documents, JSON, XML, STIX and MISP, and reports what it took and what it left out.
//! - [`packages`] reads lists of packages and OSV records.
//! - [`Set`] is the compact form that travels as evidence.
//! - [`Set::find_in_text`] finds addresses, domains, URLs and email addresses in logs and command lines.
//!
//! # Invariants
//! - Indicators are in the canonical form of `values`, so equal lists give the same set, byte for byte.
//! - References and comments never become indicators.
//! - A value that looks like an indicator is taken, left out on purpose, or counted by [`List::unread`]. So is one
//!   that could never match as it is written.
//! - The crate is pure: it opens no file.

mod collector;
mod list;
pub mod packages;
mod private;
mod read;
mod set;
mod text;

pub use list::{LeftOut, List, ReadError, Report, Unpack};
pub use private::is_private;
pub use set::{InvalidSet, Set};

/// The most indicators in one set.
pub const INDICATORS_MAX: usize = 1_000_000;
/// The largest set, which is the largest file that the cluster takes.
pub const SET_BYTES_MAX: usize = 100 << 20;
/// The most bytes that are unpacked from one file.
pub const UNPACKED_BYTES_MAX: usize = 512 << 20;
/// A path that begins with this stands for the same path in the profile of each user of Windows.
pub const ANY_PROFILE: &str = r"C:\Users\*";
/// The longest indicator.
pub(crate) const INDICATOR_BYTES_MAX: usize = 4096;

/// The kind of an indicator. The order is part of the format of a [`Set`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Sha256,
    Sha1,
    Md5,
    Ip,
    Cidr,
    Domain,
    Url,
    Email,
    /// An absolute path.
    Path,
    /// The name of a file in any folder.
    Filename,
}

impl Kind {
    /// Every kind, in order.
    pub const ALL: [Kind; 10] = [
        Kind::Sha256,
        Kind::Sha1,
        Kind::Md5,
        Kind::Ip,
        Kind::Cidr,
        Kind::Domain,
        Kind::Url,
        Kind::Email,
        Kind::Path,
        Kind::Filename,
    ];

    /// The name in outputs.
    pub fn name(self) -> &'static str {
        match self {
            Kind::Sha256 => "sha256",
            Kind::Sha1 => "sha1",
            Kind::Md5 => "md5",
            Kind::Ip => "ip",
            Kind::Cidr => "cidr",
            Kind::Domain => "domain",
            Kind::Url => "url",
            Kind::Email => "email",
            Kind::Path => "path",
            Kind::Filename => "filename",
        }
    }

    /// Whether it is a hash of a file.
    pub fn is_hash(self) -> bool {
        matches!(self, Kind::Sha256 | Kind::Sha1 | Kind::Md5)
    }

    /// Whether it is an IP address or network.
    pub fn is_address(self) -> bool {
        matches!(self, Kind::Ip | Kind::Cidr)
    }

    /// Whether it is the path or the name of a file.
    pub(crate) fn names_file(self) -> bool {
        matches!(self, Kind::Path | Kind::Filename)
    }

    /// Whether [`Set::find_in_text`] finds it.
    pub fn occurs_in_text(self) -> bool {
        !self.is_hash() && !self.names_file()
    }
}

/// An indicator in its canonical form.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Indicator {
    pub kind: Kind,
    pub value: String,
}
