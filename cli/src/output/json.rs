//! Writes JSON in parts, because the groups of a large fleet name millions of hosts.

use std::io::{self, Write};

use serde::Serialize;

use crate::error::Result;

const PART_BYTES: usize = 64 << 10;

struct Parts<'a> {
    unprinted: Vec<u8>,
    print: &'a mut dyn FnMut(&str) -> Result<()>,
    /// Nothing is printed after the first failure.
    result: Result<()>,
}

/// Prints JSON and a line feed, safely for a terminal. Control characters that serde leaves unescaped become `\uXXXX`.
pub(super) fn write(
    value: &impl Serialize,
    pretty: bool,
    print: &mut dyn FnMut(&str) -> Result<()>,
) -> Result<()> {
    let mut parts = Parts {
        unprinted: Vec::new(),
        print,
        result: Ok(()),
    };
    let written = match pretty {
        true => serde_json::to_writer_pretty(&mut parts, value),
        false => serde_json::to_writer(&mut parts, value),
    };
    written.map_err(super::not_json)?;
    parts.unprinted.push(b'\n');
    parts.print();
    parts.result
}

impl Parts<'_> {
    /// serde writes whole characters, so a part never ends within one.
    fn print(&mut self) {
        if self.result.is_ok() {
            self.result = (self.print)(&values::escape::json(&String::from_utf8_lossy(&self.unprinted)));
        }
        self.unprinted.clear();
    }
}

impl Write for Parts<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.unprinted.extend_from_slice(bytes);
        if self.unprinted.len() >= PART_BYTES {
            self.print();
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.print();
        Ok(())
    }
}
