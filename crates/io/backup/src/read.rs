//! Reads a backup from its beginning to its end, and checks it.

use std::fmt;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Read};
use std::path::Path;

use engine::id::Digest;

use crate::container::{Reader, Seal};
use crate::encryption::{INTRO, decrypt};
use crate::{Error, Passphrase, Summary};

/// The name of a part. No name from a file ever becomes a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    About,
    State,
    /// With the batch's number.
    Archive(u64),
    /// With the number of its newest block.
    Events(u64),
    Evidence(Digest),
    Contents,
}

impl Part {
    fn parse(name: &str) -> Option<Part> {
        match name.split_once('/') {
            Some(("archive", number)) => number.parse().ok().map(Part::Archive),
            Some(("events", number)) => number.parse().ok().map(Part::Events),
            Some(("evidence", sha256)) => sha256.parse().ok().map(Part::Evidence),
            _ => [Part::About, Part::State, Part::Contents]
                .into_iter()
                .find(|part| part.to_string() == name),
        }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Part::About => f.write_str("about"),
            Part::State => f.write_str("state"),
            Part::Archive(number) => write!(f, "archive/{number}"),
            Part::Events(number) => write!(f, "events/{number}"),
            Part::Evidence(sha256) => write!(f, "evidence/{sha256}"),
            Part::Contents => f.write_str("contents"),
        }
    }
}

pub(crate) type Parts = Reader<Box<dyn Read>>;

/// Reads a file, and hands each part with data to `take`, which must read it. `take` is given all but
/// [`Part::About`] and [`Part::Contents`]. What it has made of them is to be discarded after an error.
pub(crate) fn read(
    path: &Path,
    passphrase: Option<&Passphrase>,
    mut take: impl FnMut(Part, &mut Parts) -> Result<(), Error>,
) -> Result<(Summary, Seal), Error> {
    let mut parts = Reader::new(open(path, passphrase)?)?;
    let (mut about, mut contents, mut unknown) = (None, None, None);
    while let Some(name) = parts.next_part()? {
        match Part::parse(&name) {
            Some(Part::About) => about = Some(parts.bytes()?),
            Some(Part::Contents) => contents = Some(parts.bytes()?),
            Some(part) => take(part, &mut parts)?,
            None => {
                // Only the checksum tells a new kind of part from a damaged name.
                unknown = Some(name);
                break;
            }
        }
    }
    let seal = parts.finish()?;
    if let Some(name) = unknown {
        return Err(Error::Newer(format!(
            "it has the part {:?}",
            values::first_chars(&name, 80)
        )));
    }
    let (about, contents) = about
        .zip(contents)
        .ok_or_else(|| Error::damaged("a part is missing"))?;
    let summary = Summary {
        about: serde_json::from_slice(&about).map_err(Error::damaged)?,
        contents: serde_json::from_slice(&contents).map_err(Error::damaged)?,
        checksum: seal.checksum,
    };
    Ok((summary, seal))
}

fn open(path: &Path, passphrase: Option<&Passphrase>) -> Result<Box<dyn Read>, Error> {
    let mut file = BufReader::new(File::open(path).map_err(Error::file("open", path))?);
    let head = file.fill_buf().map_err(Error::file("read", path))?;
    if !head.starts_with(INTRO.as_bytes()) {
        return Ok(Box::new(file));
    }
    Ok(Box::new(decrypt(
        file,
        passphrase.ok_or(Error::NeedsPassphrase)?,
    )?))
}
