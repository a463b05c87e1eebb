//! Handing work to a child over one socket: a request, a long text, then items that come with open files.

use std::fs::File;
use std::io::{Error, ErrorKind, Read, Result, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::channel::{self, Socket};

/// A request or an item, at most.
const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// A long text, at most.
const TEXT_BYTES_MAX: usize = 16 << 20;

/// Open files that come with an item, at most. A child may have 64, and works on up to four items at once.
pub const FILES_MAX: usize = 12;

/// Sends the request that a child starts with.
pub fn send_request(socket: &Socket, request: &impl Serialize) -> Result<()> {
    send_bounded(socket, &serde_json::to_vec(request)?, MESSAGE_BYTES_MAX)
}

/// Receives the request.
pub fn receive_request<T: DeserializeOwned>(socket: &Socket) -> Result<T> {
    Ok(serde_json::from_slice(&receive_bounded(
        socket,
        MESSAGE_BYTES_MAX,
    )?)?)
}

/// Sends a text as it is.
pub fn send_text(socket: &Socket, text: &str) -> Result<()> {
    send_bounded(socket, text.as_bytes(), TEXT_BYTES_MAX)
}

/// Receives a text.
pub fn receive_text(socket: &Socket) -> Result<String> {
    String::from_utf8(receive_bounded(socket, TEXT_BYTES_MAX)?)
        .map_err(|error| Error::new(ErrorKind::InvalidData, error))
}

/// Hands over an item with its open files.
pub fn send_item(socket: &Socket, item: &impl Serialize, files: &[&File]) -> Result<()> {
    let json = serde_json::to_vec(item)?;
    let length = length_of(&json, MESSAGE_BYTES_MAX)?;
    channel::send_with_files(socket, &[&length[..], &json].concat(), files)
}

/// Receives the next item with its files. None: there are no more.
pub fn receive_item<T: DeserializeOwned>(mut socket: &Socket) -> Result<Option<(T, Vec<File>)>> {
    let Some((length, files)) = channel::receive_with_files(socket)? else {
        return Ok(None);
    };
    let length = u32::from_be_bytes(length) as usize;
    if length > MESSAGE_BYTES_MAX {
        return Err(Error::new(
            ErrorKind::InvalidData,
            "the message is not a valid item",
        ));
    }
    let mut json = vec![0u8; length];
    socket.read_exact(&mut json)?;
    Ok(Some((serde_json::from_slice(&json)?, files)))
}

fn send_bounded(mut socket: &Socket, bytes: &[u8], most: usize) -> Result<()> {
    socket.write_all(&length_of(bytes, most)?)?;
    socket.write_all(bytes)
}

fn receive_bounded(mut socket: &Socket, most: usize) -> Result<Vec<u8>> {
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
