//! No coordinator runs on this system. `up::folder` says so before any of these is called.

use std::{
    fs,
    io::{self, ErrorKind::Unsupported},
    process::Command,
};

pub fn is_root() -> bool {
    false
}

pub fn is_own(_: &fs::Metadata) -> bool {
    false
}

pub fn is_same_file(_: &fs::Metadata, _: &fs::Metadata) -> bool {
    true
}

pub fn run_as_owner(_: &mut Command, _: &fs::Metadata) {}

pub fn detach(command: &mut Command) -> &mut Command {
    command
}

pub fn give_to_owner(_: &fs::File, _: &fs::Metadata) -> io::Result<()> {
    Err(Unsupported.into())
}

pub fn become_user(_: &fs::Metadata) -> io::Result<()> {
    Err(Unsupported.into())
}

pub fn ask_to_reload(_: i32) -> io::Result<()> {
    Err(Unsupported.into())
}

pub fn ask_to_stop(_: i32) -> io::Result<()> {
    Err(Unsupported.into())
}
