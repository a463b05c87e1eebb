//! The signals and the users of a coordinator on this computer.

use std::{
    fs, io,
    os::unix::{fs::MetadataExt as _, process::CommandExt as _},
    process::Command,
};

use rustix::process::{Pid, Signal, geteuid, kill_process};

pub fn is_root() -> bool {
    geteuid().is_root()
}

pub fn is_own(file: &fs::Metadata) -> bool {
    file.uid() == geteuid().as_raw()
}

pub fn is_same_file(one: &fs::Metadata, other: &fs::Metadata) -> bool {
    (one.dev(), one.ino()) == (other.dev(), other.ino())
}

pub fn run_as_owner(command: &mut Command, of: &fs::Metadata) {
    if !is_own(of) {
        command.uid(of.uid()).gid(of.gid());
    }
}

pub fn give_to_owner(file: &fs::File, of: &fs::Metadata) -> io::Result<()> {
    std::os::unix::fs::fchown(file, Some(of.uid()), Some(of.gid()))
}

/// Changes the user of this thread only, for good.
pub fn become_user(owner: &fs::Metadata) -> io::Result<()> {
    use rustix::thread::{Gid, Uid, set_thread_gid, set_thread_groups, set_thread_uid};
    set_thread_groups(&[])?;
    set_thread_gid(Gid::from_raw(owner.gid()))?;
    Ok(set_thread_uid(Uid::from_raw(owner.uid()))?)
}

/// Ctrl-C in this terminal will not reach the command.
pub fn detach(command: &mut Command) -> &mut Command {
    command.process_group(0)
}

pub fn ask_to_reload(pid: i32) -> io::Result<()> {
    send(pid, Signal::HUP)
}

pub fn ask_to_stop(pid: i32) -> io::Result<()> {
    // A process that was paused ends only when it continues.
    send(pid, Signal::CONT).and_then(|()| send(pid, Signal::TERM))
}

fn send(pid: i32, signal: Signal) -> io::Result<()> {
    Ok(kill_process(
        Pid::from_raw(pid).ok_or(io::ErrorKind::NotFound)?,
        signal,
    )?)
}
