//! Reads the events of a file or of standard input, through a mapping if there is one.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::ops::ControlFlow;
use std::path::Path;

use mapping::records::{self, Framing, ParsedRecord};
use mapping::{Mapping, Received, Recent};

use crate::error::{CliError, Result};
use crate::output::print_stderr;

/// The capacity of a pipe.
const BUFFER_BYTES: usize = 64 << 10;

/// `-` is standard input.
pub(crate) fn open(path: &Path) -> Result<File> {
    let input = match path.as_os_str() == "-" {
        true => os::stdin(),
        false => File::open(path),
    };
    input.map_err(|error| CliError::file("read", path, &error))
}

/// Reads until the input ends or `found` breaks. Returns the number of records that the mapping ignored.
pub(crate) fn read(
    input: File,
    mapping: Option<&Mapping>,
    found: &mut dyn FnMut(ParsedRecord) -> ControlFlow<()>,
) -> u64 {
    let is_live = !input.metadata().is_ok_and(|meta| meta.is_file());
    let mut input = BufReader::with_capacity(BUFFER_BYTES, input);
    if input.fill_buf().is_ok_and(records::is_utf16) {
        print_stderr("note: the input was read as UTF-16");
    }
    let (mut ignored, mut recent) = (0, Recent::default());
    let framing = mapping.map_or(Framing::Json, Mapping::framing);
    records::read(
        &mut input,
        framing,
        is_live,
        &mut |(line, record)| match (mapping, record) {
            (Some(mapping), Ok(text)) => {
                mapping.for_each_after(&mut recent, &text, received_now(), &mut |mapped| match mapped {
                    Ok(Some(event)) => found((line, Ok(event.to_string()))),
                    Ok(None) => {
                        ignored += 1;
                        ControlFlow::Continue(())
                    }
                    Err(problem) => found((line, Err(problem.to_string()))),
                })
            }
            (_, record) => found((line, record)),
        },
    );
    ignored
}

/// Times without a zone are in the zone of this computer.
pub(super) fn received_now() -> Received {
    let now = jiff::ZonedDateTime::now();
    Received {
        at_ms: now.timestamp().as_millisecond(),
        utc_offset_seconds: now.offset().seconds(),
    }
}
