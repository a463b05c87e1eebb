//! The channel between a child and its parent: the child's standard input, and a pipe back.
//!
//! An open file travels as the number of its handle in the child. The parent copies it in or out, so the child needs no
//! right over its parent.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Result, Write};
use std::net::Shutdown;
use std::os::windows::io::{AsHandle as _, AsRawHandle as _, OwnedHandle};
use std::process::{Child, ChildStdout, Command};
use std::ptr::null_mut;
use std::sync::{Arc, Mutex, PoisonError};

use os::ffi::{check, own};
use tokio::io::BufReader;
use windows_sys::Win32::Foundation::*;
use windows_sys::Win32::System::JobObjects::{
    JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE, JOBOBJECT_EXTENDED_LIMIT_INFORMATION,
};
use windows_sys::Win32::System::Pipes::PeekNamedPipe;
use windows_sys::Win32::System::Threading::GetCurrentProcess;

use crate::handover::FILES_MAX;

/// The variable with the child's handle of the pipe back.
const WAY_BACK: &str = "CORDON_PIPE_TO_PARENT";

/// One end of the channel. The parent's reads do not block.
pub struct Socket(Arc<End>);

struct End {
    reader: File,
    /// None after a shutdown.
    writer: Mutex<Option<Arc<File>>>,
    /// In the parent: the child, and the job that ends it with the parent.
    child: Option<(OwnedHandle, OwnedHandle)>,
}

/// The parent's ends, for a runtime.
pub struct Pipes {
    pub input: tokio::fs::File,
    /// For the files that the child hands over.
    pub socket: Socket,
    pub output: BufReader<tokio::process::ChildStdout>,
}

impl Pipes {
    pub fn new(socket: Socket, stdout: ChildStdout) -> Result<Pipes> {
        Ok(Pipes {
            input: socket.writer()?.try_clone()?.into(),
            socket,
            output: BufReader::new(tokio::process::ChildStdout::from_std(stdout)?),
        })
    }

    /// Whether an idle child is still there.
    pub fn is_open(&self) -> bool {
        self.socket.waiting_bytes().is_ok_and(|count| count == 0)
    }
}

impl Socket {
    pub fn try_clone(&self) -> Result<Socket> {
        Ok(Socket(self.0.clone()))
    }

    /// Ends the other side's input.
    pub(crate) fn shutdown(&self, _: Shutdown) -> Result<()> {
        *self.0.writer.lock().unwrap_or_else(PoisonError::into_inner) = None;
        Ok(())
    }

    fn new(reader: OwnedHandle, writer: OwnedHandle, child: Option<(OwnedHandle, OwnedHandle)>) -> Socket {
        Socket(Arc::new(End {
            reader: reader.into(),
            writer: Mutex::new(Some(Arc::new(writer.into()))),
            child,
        }))
    }

    fn writer(&self) -> Result<Arc<File>> {
        let writer = self.0.writer.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(writer.clone().ok_or(ErrorKind::BrokenPipe)?)
    }

    fn waiting_bytes(&self) -> Result<u32> {
        let mut count = 0;
        // SAFETY: only the count is asked for.
        check(unsafe {
            PeekNamedPipe(
                self.0.reader.as_raw_handle(),
                null_mut(),
                0,
                null_mut(),
                &mut count,
                null_mut(),
            )
        })
        .map(|()| count)
    }

    /// This process and the child. In the child, they are the same.
    fn processes(&self) -> (HANDLE, HANDLE) {
        // SAFETY: the call has no arguments.
        let this = unsafe { GetCurrentProcess() };
        (
            this,
            self.0
                .child
                .as_ref()
                .map_or(this, |(child, _)| child.as_raw_handle()),
        )
    }
}

impl Read for &Socket {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        if self.0.child.is_some() && self.waiting_bytes()? == 0 {
            return Err(ErrorKind::WouldBlock.into());
        }
        (&self.0.reader).read(buffer)
    }
}

impl Write for &Socket {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.writer()?.write(bytes)
    }

    fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

/// The child's end. Take it once, before anything is read from standard input.
pub fn to_parent() -> Result<Socket> {
    let number: usize = std::env::var(WAY_BACK)
        .ok()
        .and_then(|text| text.parse().ok())
        .ok_or(ErrorKind::NotConnected)?;
    // SAFETY: the parent has passed this handle on for this one use.
    let writer = unsafe { own(number as HANDLE) }?;
    Ok(Socket::new(
        io::stdin().as_handle().try_clone_to_owned()?,
        writer,
        None,
    ))
}

pub(crate) fn spawn(command: &mut Command) -> Result<(Socket, Child)> {
    // A child that started meanwhile would inherit this one's pipe.
    static ALONE: Mutex<()> = Mutex::new(());
    let _alone = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    let ((input, writer), (reader, way_back)) = (io::pipe()?, io::pipe()?);
    // SAFETY: the handle is open.
    check(unsafe {
        SetHandleInformation(way_back.as_raw_handle(), HANDLE_FLAG_INHERIT, HANDLE_FLAG_INHERIT)
    })?;
    // After an error below, the child ends because its input does.
    let child = command
        .stdin(input)
        .env(WAY_BACK, (way_back.as_raw_handle() as usize).to_string())
        .spawn()?;
    let mut limits = JOBOBJECT_EXTENDED_LIMIT_INFORMATION::default();
    limits.BasicLimitInformation.LimitFlags = JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE;
    let handles = (
        child.as_handle().try_clone_to_owned()?,
        super::limit(child.as_raw_handle(), &limits)?,
    );
    Ok((Socket::new(reader.into(), writer.into(), Some(handles)), child))
}

pub(crate) fn send_with_files(mut socket: &Socket, message: &[u8], files: &[&File]) -> Result<()> {
    if files.len() > FILES_MAX {
        return Err(io::Error::new(
            ErrorKind::InvalidInput,
            "too many files for one item",
        ));
    }
    let ((this, child), mut bytes) = (socket.processes(), vec![files.len() as u8]);
    for file in files {
        let mut copy = null_mut();
        // SAFETY: the file is open. The receiver owns the copy.
        check(unsafe {
            DuplicateHandle(
                this,
                file.as_raw_handle(),
                child,
                &mut copy,
                0,
                0,
                DUPLICATE_SAME_ACCESS,
            )
        })?;
        bytes.extend((copy as usize).to_be_bytes());
    }
    bytes.extend(message);
    socket.write_all(&bytes)
}

/// The first four bytes of a message, and its files. None: the other end is closed.
pub(crate) fn receive_with_files(mut socket: &Socket) -> Result<Option<([u8; 4], Vec<File>)>> {
    let (mut count, mut start, mut files) = ([0], [0; 4], Vec::new());
    if socket.read(&mut count)? == 0 {
        return Ok(None);
    }
    let (this, child) = socket.processes();
    for _ in 0..count[0] {
        let (mut number, mut moved) = ([0; size_of::<usize>()], null_mut());
        socket.read_exact(&mut number)?;
        // SAFETY: a false number of the child closes only a handle of the child. The new handle has no other owner.
        unsafe {
            check(DuplicateHandle(
                child,
                usize::from_be_bytes(number) as HANDLE,
                this,
                &mut moved,
                0,
                0,
                DUPLICATE_SAME_ACCESS | DUPLICATE_CLOSE_SOURCE,
            ))?;
            files.push(own(moved)?.into());
        }
    }
    socket.read_exact(&mut start)?;
    Ok(Some((start, files)))
}
