//! A list of files in the body format of The Sleuth Kit, as UAC writes it:
//! `MD5|name|inode|mode|UID|GID|size|atime|mtime|ctime|birth`.

/// What a file system records about a regular file or a link.
#[derive(Debug, PartialEq)]
pub struct Inode {
    pub uid: u32,
    /// None: it is a link.
    pub permissions: Option<u32>,
    pub size_bytes: u64,
    pub read_ms: i64,
    /// In seconds.
    pub mtime: i64,
    pub changed_ms: i64,
    pub born_ms: Option<i64>,
}

/// The path, and its inode if it is a regular file or a link. None: the line has another format.
pub fn parse(line: &str) -> Option<(&str, Option<Inode>)> {
    // A name may contain the separator, so the other fields are counted from the end.
    let fields = Vec::from_iter(line.split_once('|')?.1.rsplitn(10, '|'));
    let [born, ctime, mtime, atime, size, _gid, uid, mode, _inode, name] = fields[..] else {
        return None;
    };
    let (path, permissions) = match mode.as_bytes() {
        [b'l', ..] => (name.split(" -> ").next()?, None),
        [b'-', letters @ ..] => (name, Some(permissions(letters.first_chunk()?))),
        _ => return Some((name, None)),
    };
    // The end of the second, so that no change seems to come before its cause.
    let to_ms = |seconds: &str| seconds.parse::<i64>().ok()?.checked_mul(1000)?.checked_add(999);
    let inode = Inode {
        uid: uid.parse().ok()?,
        permissions,
        size_bytes: size.parse().ok()?,
        read_ms: to_ms(atime)?,
        mtime: mtime.parse().ok()?,
        changed_ms: to_ms(ctime)?,
        born_ms: to_ms(born).filter(|_| born != "0"),
    };
    Some((path, Some(inode)))
}

/// `rwsr-xr-x` as a number.
fn permissions(letters: &[u8; 9]) -> u32 {
    letters.iter().enumerate().fold(0, |bits, (at, letter)| {
        let plain = u32::from(letter.is_ascii_lowercase()) << (8 - at);
        let special = u32::from(b"sStT".contains(letter)) << (11 - at / 3);
        bits | plain | special
    })
}
