//! Temporary folders, and paths of Windows.
//!
//! People write `C:\Users`. Between programs that is `/C:/Users`, so that every path begins with `/`.

use std::borrow::Cow;

/// The folders of Linux that anybody can write to, with the usual links to them.
pub const TEMPORARY_FOLDERS: [&str; 8] = [
    "/tmp",
    "/var/tmp",
    "/dev/shm",
    "/dev/mqueue",
    "/run/shm",
    "/run/lock",
    "/var/run/lock",
    "/var/lock",
];

/// Whether a path is one of the [`TEMPORARY_FOLDERS`], or lies below one.
pub fn is_temporary(mut path: &str) -> bool {
    while path.starts_with("//") {
        path = &path[1..];
    }
    let mut rests = TEMPORARY_FOLDERS
        .iter()
        .filter_map(|folder| path.strip_prefix(folder));
    rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Whether a path begins with a drive as people write it: `C:\` or `C:/`.
pub fn has_drive(path: &[u8]) -> bool {
    matches!(path, [letter, b':', b'\\' | b'/', ..] if letter.is_ascii_alphabetic())
}

/// Whether a canonical path is on a drive.
pub fn is_on_drive(path: &[u8]) -> bool {
    matches!(path, [b'/', letter, b':'] | [b'/', letter, b':', b'/', ..] if letter.is_ascii_alphabetic())
}

/// The spelling between programs. Text that does not begin with a drive stays as it is.
pub fn canonical(text: &str) -> Cow<'_, str> {
    let path = text.strip_prefix(r"\\?\").unwrap_or(text);
    match has_drive(path.as_bytes()) {
        true => format!(
            "/{}{}",
            path[..1].to_ascii_uppercase(),
            path[1..].replace('\\', "/")
        )
        .into(),
        false => text.into(),
    }
}

/// The spelling for people. Text that is no canonical path on a drive stays as it is.
pub fn for_people(text: &str) -> Cow<'_, str> {
    match is_on_drive(text.as_bytes()) && !text.contains('\\') {
        true => format!(
            "{}\\{}",
            &text[1..3],
            text.get(4..).unwrap_or_default().replace('/', "\\")
        )
        .into(),
        false => text.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_of_windows_have_one_canonical_spelling() {
        for written in [
            r"C:\Users\é b",
            r"c:/Users\é b",
            r"\\?\C:\Users\é b",
            "/C:/Users/é b",
        ] {
            assert_eq!(canonical(written), "/C:/Users/é b");
        }
        assert_eq!(for_people("/C:/Users/é b"), r"C:\Users\é b");
        assert_eq!(for_people("/C:"), r"C:\");
        for other in [
            r"/tmp/a\b",
            "C:relative",
            r"\\server\share",
            r"/C:/a\b",
            "é:/x",
            "",
        ] {
            assert_eq!((&*canonical(other), &*for_people(other)), (other, other));
        }
    }
}
