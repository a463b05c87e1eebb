//! Handing work to a child over one socket: a request, a long text, then items that come with open files.

use std::fs::File;
use std::io::{Error, ErrorKind, IoSlice, IoSliceMut, Read, Result, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags, recvmsg, sendmsg,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A request or an item, at most.
const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// A long text, at most.
const TEXT_BYTES_MAX: usize = 16 << 20;

/// Open files that come with an item, at most. A child may have 64, and works on up to four items at once.
pub const FILES_MAX: usize = 12;

/// Sends the request that a child starts with.
pub fn send_request(socket: &UnixStream, request: &impl Serialize) -> Result<()> {
    send_bounded(socket, &serde_json::to_vec(request)?, MESSAGE_BYTES_MAX)
}

/// Receives the request.
pub fn receive_request<T: DeserializeOwned>(socket: &UnixStream) -> Result<T> {
    Ok(serde_json::from_slice(&receive_bounded(
        socket,
        MESSAGE_BYTES_MAX,
    )?)?)
}

/// Sends a text as it is.
pub fn send_text(socket: &UnixStream, text: &str) -> Result<()> {
    send_bounded(socket, text.as_bytes(), TEXT_BYTES_MAX)
}

/// Receives a text.
pub fn receive_text(socket: &UnixStream) -> Result<String> {
    String::from_utf8(receive_bounded(socket, TEXT_BYTES_MAX)?)
        .map_err(|error| Error::new(ErrorKind::InvalidData, error))
}

/// Hands over an item with its open files.
pub fn send_item(mut socket: &UnixStream, item: &impl Serialize, files: &[&File]) -> Result<()> {
    let json = serde_json::to_vec(item)?;
    let length = length_of(&json, MESSAGE_BYTES_MAX)?;
    let files: Vec<BorrowedFd<'_>> = files.iter().map(|file| file.as_fd()).collect();
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(FILES_MAX))];
    let mut ancillary = SendAncillaryBuffer::new(&mut space);
    if !ancillary.push(SendAncillaryMessage::ScmRights(&files)) {
        return Err(Error::new(ErrorKind::InvalidInput, "too many files for one item"));
    }
    // The files travel with the first bytes. A long item may need further writes.
    let message = [&length[..], &json].concat();
    let sent = sendmsg(
        socket,
        &[IoSlice::new(&message)],
        &mut ancillary,
        SendFlags::NOSIGNAL,
    )?;
    socket.write_all(&message[sent..])
}

/// Receives the next item with its files. None: there are no more.
pub fn receive_item<T: DeserializeOwned>(mut socket: &UnixStream) -> Result<Option<(T, Vec<File>)>> {
    let mut length = [0u8; 4];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(FILES_MAX))];
    let mut ancillary = RecvAncillaryBuffer::new(&mut space);
    let received = recvmsg(
        socket,
        &mut [IoSliceMut::new(&mut length)],
        &mut ancillary,
        RecvFlags::CMSG_CLOEXEC,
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
    let length = u32::from_be_bytes(length) as usize;
    if received.bytes != 4 || length > MESSAGE_BYTES_MAX {
        return Err(Error::new(
            ErrorKind::InvalidData,
            "the message is not a valid item",
        ));
    }
    let mut json = vec![0u8; length];
    socket.read_exact(&mut json)?;
    Ok(Some((serde_json::from_slice(&json)?, files)))
}

fn send_bounded(mut socket: &UnixStream, bytes: &[u8], most: usize) -> Result<()> {
    socket.write_all(&length_of(bytes, most)?)?;
    socket.write_all(bytes)
}

fn receive_bounded(mut socket: &UnixStream, most: usize) -> Result<Vec<u8>> {
    let mut length = [0u8; 4];
    socket.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > most {
        return Err(Error::new(ErrorKind::InvalidData, "the message is too long"));
    }
    let mut bytes = vec![0u8; length];
    socket.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn length_of(bytes: &[u8], most: usize) -> Result<[u8; 4]> {
    let length = u32::try_from(bytes.len()).ok().filter(|_| bytes.len() <= most);
    length
        .map(u32::to_be_bytes)
        .ok_or_else(|| Error::new(ErrorKind::InvalidInput, "the message is too long"))
}
