//! The version resource of a program, which keeps its original name when the file is renamed.

use std::path::Path;
use std::ptr::null_mut;

use os::ffi::{text, wide};
use windows_sys::Win32::Storage::FileSystem::{
    FILE_VER_GET_NEUTRAL, GetFileVersionInfoExW, GetFileVersionInfoSizeExW, VerQueryValueW,
};

/// Sysmon's names, and those of the resource.
const FIELDS: [(&str, &str); 5] = [
    ("OriginalFileName", "OriginalFilename"),
    ("Description", "FileDescription"),
    ("Product", "ProductName"),
    ("Company", "CompanyName"),
    ("FileVersion", "FileVersion"),
];

/// The fields by Sysmon's names. As there, one that the program lacks is `-`.
pub(super) fn fields(program: &Path) -> Vec<(&'static str, String)> {
    let resource = read(program);
    let value = |name: &str| {
        let resource = resource.as_deref()?;
        let [language, page] = find(resource, r"\VarFileInfo\Translation")?.first_chunk()?;
        find(
            resource,
            &format!(r"\StringFileInfo\{language:04x}{page:04x}\{name}"),
        )
        .map(text)
    };
    FIELDS
        .map(|(field, name)| (field, value(name).unwrap_or_else(|| "-".to_owned())))
        .into()
}

fn read(program: &Path) -> Option<Vec<u16>> {
    let path = wide(program);
    // SAFETY: the name ends with a zero, and the buffer has the given size.
    unsafe {
        let bytes = GetFileVersionInfoSizeExW(FILE_VER_GET_NEUTRAL, path.as_ptr(), &mut 0);
        let mut resource = vec![0u16; bytes.div_ceil(2) as usize];
        (bytes > 0
            && GetFileVersionInfoExW(
                FILE_VER_GET_NEUTRAL,
                path.as_ptr(),
                0,
                bytes,
                resource.as_mut_ptr().cast(),
            ) != 0)
            .then_some(resource)
    }
}

/// The resource from the start of a value on. The file states the value's length, so that is not relied on.
fn find<'a>(resource: &'a [u16], name: &str) -> Option<&'a [u16]> {
    let (mut start, mut length) = (null_mut(), 0);
    // SAFETY: the resource is as Windows gave it, and the name ends with a zero.
    let is_found = unsafe {
        VerQueryValueW(
            resource.as_ptr().cast(),
            wide(name).as_ptr(),
            &mut start,
            &mut length,
        )
    } != 0;
    resource
        .get(start.addr().checked_sub(resource.as_ptr().addr())? / 2..)
        .filter(|_| is_found && length > 0)
}
