//! The channel between a child and its parent: a socket, which is the child's standard input.

use std::fs::File;
use std::io::{Error, ErrorKind, IoSlice, IoSliceMut, Read, Result, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::process::{Child, ChildStdout, Command};

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags, recvmsg, sendmsg,
};
use tokio::io::BufReader;
use tokio::net::unix::pipe;

use crate::handover::FILES_MAX;

#[cfg(target_os = "linux")]
const FLAGS: (SendFlags, RecvFlags) = (SendFlags::NOSIGNAL, RecvFlags::CMSG_CLOEXEC);
#[cfg(target_os = "macos")]
const FLAGS: (SendFlags, RecvFlags) = (SendFlags::empty(), RecvFlags::empty());

/// One end of the channel.
pub type Socket = std::os::unix::net::UnixStream;

/// The parent's ends, for a runtime.
pub struct Pipes {
    pub input: tokio::net::UnixStream,
    /// The same socket, for the files that the child hands over. It does not block.
    pub socket: Socket,
    pub output: BufReader<pipe::Receiver>,
}

impl Pipes {
    pub fn new(socket: Socket, stdout: ChildStdout) -> Result<Pipes> {
        socket.set_nonblocking(true)?;
        Ok(Pipes {
            input: tokio::net::UnixStream::from_std(socket.try_clone()?)?,
            socket,
            output: BufReader::new(pipe::Receiver::from_owned_fd(stdout.into())?),
        })
    }

    /// Whether an idle child is still there.
    pub fn is_open(&self) -> bool {
        (&self.socket)
            .read(&mut [0])
            .is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }
}

/// The child's end. Take it once, before anything is read from standard input.
pub fn to_parent() -> Result<Socket> {
    Ok(std::io::stdin().as_fd().try_clone_to_owned()?.into())
}

pub(crate) fn spawn(command: &mut Command) -> Result<(Socket, Child)> {
    let (socket, theirs) = Socket::pair()?;
    Ok((socket, command.stdin(OwnedFd::from(theirs)).spawn()?))
}

pub(crate) fn send_with_files(mut socket: &Socket, message: &[u8], files: &[&File]) -> Result<()> {
    let files: Vec<BorrowedFd<'_>> = files.iter().map(|file| file.as_fd()).collect();
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(FILES_MAX))];
    let mut ancillary = SendAncillaryBuffer::new(&mut space);
    if !ancillary.push(SendAncillaryMessage::ScmRights(&files)) {
        return Err(Error::new(ErrorKind::InvalidInput, "too many files for one item"));
    }
    // The files travel with the first bytes. A long item may need further writes.
    let sent = sendmsg(socket, &[IoSlice::new(message)], &mut ancillary, FLAGS.0)?;
    socket.write_all(&message[sent..])
}

/// The first four bytes of a message, and its files. None: the other end is closed.
pub(crate) fn receive_with_files(socket: &Socket) -> Result<Option<([u8; 4], Vec<File>)>> {
    let mut length = [0u8; 4];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(FILES_MAX))];
    let mut ancillary = RecvAncillaryBuffer::new(&mut space);
    let received = recvmsg(
        socket,
        &mut [IoSliceMut::new(&mut length)],
        &mut ancillary,
        FLAGS.1,
    )?;
    if received.bytes == 0 {
        return Ok(None);
    }
    let mut files = Vec::new();
    for message in ancillary.drain() {
        if let RecvAncillaryMessage::ScmRights(received) = message {
            files.extend(received.map(File::from));
        }
    }
    match received.bytes {
        4 => Ok(Some((length, files))),
        _ => Err(Error::new(
            ErrorKind::InvalidData,
            "the message is not a valid item",
        )),
    }
}
