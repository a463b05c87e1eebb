//! Reads the registry. A key that cannot be read is a gap, unless it does not exist.

use std::ffi::c_void;

use os::ffi::{Buffer, check_status, text};
use windows_registry::{LOCAL_MACHINE, Type, USERS, Value};
use windows_sys::Win32::Foundation::HANDLE;

use super::confined::code_of_io;
use crate::table::Gaps;

#[link(name = "ntdll")]
unsafe extern "system" {
    fn NtQueryKey(key: HANDLE, class: u32, answer: *mut c_void, size: u32, needed: *mut u32) -> i32;
}

const KEY_FULL_INFORMATION: u32 = 2;

/// The start of the answer of that class.
#[derive(Clone, Copy)]
#[repr(C)]
struct FullInformation {
    changed: i64,
    _class: [u32; 3],
    keys: u32,
    _longest: [u32; 2],
    values: u32,
}

/// A key with its values.
pub(crate) struct Key {
    /// It begins with `HKLM\` or `HKU\`.
    pub path: String,
    /// When one of its values last changed.
    pub changed_ms: i64,
    values: Vec<(String, Value)>,
    children: Vec<String>,
}

impl Key {
    pub fn read(path: &str, gaps: &mut Gaps) -> Option<Key> {
        Key::try_read(path)
            .map_err(|code| (code != "not_found").then(|| gaps.add(path, code)))
            .ok()
    }

    /// The keys in the key at this path.
    pub fn children(path: &str, gaps: &mut Gaps) -> Vec<Key> {
        let names = Key::read(path, gaps).into_iter().flat_map(|key| key.children);
        // A name that is listed and cannot be opened has a zero in it, which hides the key from most tools.
        names
            .map(|name| format!("{path}\\{name}"))
            .filter_map(|path| Key::try_read(&path).map_err(|code| gaps.add(&path, code)).ok())
            .collect()
    }

    pub fn name(&self) -> &str {
        self.path.rsplit('\\').next().unwrap_or_default()
    }

    /// The values that are text and not empty, with their names.
    pub fn texts(&self) -> impl Iterator<Item = (&str, String)> {
        let texts = self.values.iter().filter(|(_, value)| {
            !value.is_empty() && matches!(value.ty(), Type::String | Type::ExpandString)
        });
        texts
            .map(|(name, value)| (name.as_str(), text(value.as_wide())))
            .filter(|(_, text)| !text.is_empty())
    }

    pub fn text(&self, name: &str) -> Option<String> {
        self.texts()
            .find(|(own, _)| own.eq_ignore_ascii_case(name))
            .map(|(_, text)| text)
    }

    pub fn number(&self, name: &str) -> Option<u32> {
        let (_, value) = self
            .values
            .iter()
            .find(|(own, _)| own.eq_ignore_ascii_case(name))?;
        value.first_chunk().copied().map(u32::from_le_bytes)
    }

    fn try_read(path: &str) -> Result<Key, crate::Refusal> {
        let (hive, rest) = path
            .split_once('\\')
            .filter(|_| !path.contains('\0'))
            .ok_or("invalid_path")?;
        let opened = if hive == "HKU" { USERS } else { LOCAL_MACHINE }.open(rest);
        let read = opened.and_then(|key| Ok((key.values()?.collect(), key.keys()?.collect(), key)));
        // The lower half of an HRESULT is the code of Win32.
        let (values, children, key): (Vec<_>, Vec<_>, _) =
            read.map_err(|error| code_of_io(&std::io::Error::from_raw_os_error(error.code().0 & 0xffff)))?;
        // SAFETY: the buffer has this size, and the answer begins with these numbers.
        let about: FullInformation = unsafe {
            Buffer::fill(|buffer, size, needed| {
                check_status(NtQueryKey(
                    key.as_raw(),
                    KEY_FULL_INFORMATION,
                    buffer,
                    size,
                    needed,
                ))
            })
            .map_err(|error| code_of_io(&error))?
            .first()
        };
        // The lists end in silence at an entry that changes while they are read.
        if values.len() < about.values as usize || children.len() < about.keys as usize {
            return Err("busy");
        }
        Ok(Key {
            path: path.to_owned(),
            changed_ms: super::files::unix_ms(about.changed),
            values,
            children,
        })
    }
}
