//! Looks at services, and changes whether they start and run.

use std::io;
use std::ptr::{null, null_mut};

use os::ffi::{Buffer, check, text_at, wide};
use windows_sys::Win32::Foundation::{ERROR_SERVICE_ALREADY_RUNNING, ERROR_SERVICE_DOES_NOT_EXIST};
use windows_sys::Win32::System::Services::*;

/// The type of start of a service that cannot be started.
pub const DISABLED: u32 = SERVICE_DISABLED;

/// The most that Windows lists in one call.
const LIST_BYTES_MAX: usize = 256 << 10;

/// An open service, or their manager.
pub struct Service(SC_HANDLE);

/// A service at one moment.
pub struct State {
    /// When it starts, as Windows numbers that.
    pub start: u32,
    /// It runs, or is about to start or to stop.
    pub is_active: bool,
    pub is_driver: bool,
    pub pid: u32,
}

impl Service {
    /// None: there is no service of this name.
    pub fn open(name: &str) -> io::Result<Option<Service>> {
        let (manager, rights) = (
            Service::manager()?,
            SERVICE_QUERY_CONFIG
                | SERVICE_QUERY_STATUS
                | SERVICE_CHANGE_CONFIG
                | SERVICE_START
                | SERVICE_STOP,
        );
        // SAFETY: the name ends with a zero.
        match Service::own(unsafe { OpenServiceW(manager.0, wide(name).as_ptr(), rights) }) {
            Err(error) if error.raw_os_error() == Some(ERROR_SERVICE_DOES_NOT_EXIST as i32) => Ok(None),
            opened => opened.map(Some),
        }
    }

    pub fn state(&self) -> io::Result<State> {
        // SAFETY: each buffer has its size, and begins with the structure of its call.
        unsafe {
            let config = Buffer::fill(|buffer, size, needed| {
                check(QueryServiceConfigW(self.0, buffer.cast(), size, needed))
            })?;
            let status = Buffer::fill(|buffer, size, needed| {
                check(QueryServiceStatusEx(
                    self.0,
                    SC_STATUS_PROCESS_INFO,
                    buffer.cast(),
                    size,
                    needed,
                ))
            })?;
            let (config, status) = (
                config.first::<QUERY_SERVICE_CONFIGW>(),
                status.first::<SERVICE_STATUS_PROCESS>(),
            );
            Ok(State {
                start: config.dwStartType,
                is_active: status.dwCurrentState != SERVICE_STOPPED,
                is_driver: config.dwServiceType & SERVICE_DRIVER != 0,
                pid: status.dwProcessId,
            })
        }
    }

    /// Changes when it starts, and nothing else.
    pub fn set_start(&self, start: u32) -> io::Result<()> {
        // SAFETY: a null pointer leaves its setting as it is.
        check(unsafe {
            ChangeServiceConfigW(
                self.0,
                SERVICE_NO_CHANGE,
                start,
                SERVICE_NO_CHANGE,
                null(),
                null(),
                null_mut(),
                null(),
                null(),
                null(),
                null(),
            )
        })
    }

    /// Asks it to stop.
    pub fn stop(&self) -> io::Result<()> {
        // SAFETY: the result has a place.
        check(unsafe { ControlService(self.0, SERVICE_CONTROL_STOP, &mut SERVICE_STATUS::default()) })
    }

    /// Starts it, unless it runs.
    pub fn start(&self) -> io::Result<()> {
        // SAFETY: there are no arguments.
        match check(unsafe { StartServiceW(self.0, 0, null()) }) {
            Err(error) if error.raw_os_error() == Some(ERROR_SERVICE_ALREADY_RUNNING as i32) => Ok(()),
            started => started,
        }
    }

    fn manager() -> io::Result<Service> {
        // SAFETY: null pointers name this host's own database.
        Service::own(unsafe {
            OpenSCManagerW(null(), null(), SC_MANAGER_CONNECT | SC_MANAGER_ENUMERATE_SERVICE)
        })
    }

    fn own(handle: SC_HANDLE) -> io::Result<Service> {
        check((!handle.is_null()).into()).map(|()| Service(handle))
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        // SAFETY: the handle is open, and has no other owner.
        unsafe { CloseServiceHandle(self.0) };
    }
}

/// Whether a service is disabled after the next boot too. Until then, its manager may miss a change in the registry.
pub fn stays_disabled(name: &str) -> bool {
    let key = windows_registry::LOCAL_MACHINE.open(format!(r"System\CurrentControlSet\Services\{name}"));
    key.and_then(|key| key.get_u32("Start"))
        .is_ok_and(|start| start == DISABLED)
}

/// The names of the services that run in a process.
pub fn of_process(pid: i32) -> io::Result<Vec<String>> {
    let (manager, mut count) = (Service::manager()?, 0);
    let mut answer = vec![
        ENUM_SERVICE_STATUS_PROCESSW::default();
        LIST_BYTES_MAX / size_of::<ENUM_SERVICE_STATUS_PROCESSW>()
    ];
    let size = size_of_val(&answer[..]) as u32;
    // SAFETY: the buffer has this size. The names are at its end, each with a zero.
    unsafe {
        check(EnumServicesStatusExW(
            manager.0,
            SC_ENUM_PROCESS_INFO,
            SERVICE_WIN32,
            SERVICE_ACTIVE,
            answer.as_mut_ptr().cast(),
            size,
            &mut 0,
            &mut count,
            null_mut(),
            null(),
        ))?;
        let inside = answer[..count as usize]
            .iter()
            .filter(|service| service.ServiceStatusProcess.dwProcessId == pid as u32);
        Ok(inside.map(|service| text_at(service.lpServiceName)).collect())
    }
}
