//! Packs what a container has written into one tar archive. An unchanged container gives the same bytes.
//!
//! `container.json` describes the container. Its files are beneath `files/`, with their owners, modes and times. As in a
//! layer of an image, `.wh.NAME` marks a file of the image that was deleted.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read, Seek};
use std::path::{Path, PathBuf};

use catalogue::Json;
use host::confined::{Fence, RegularFile};
use host::containers::{Known, Layers};
use host::files::Stat;
use host::path::bytes_of;
use host::table::Gaps;
use host::{ActionError, Refusal};
use tar::{Builder, EntryType, Header};

use crate::guard::Secrets;

/// The archive is built in memory, because the host's disk is evidence too.
const BYTES_MAX: u64 = 256 << 20;
/// The most that an entry takes besides its content and its path.
const ENTRY_BYTES: u64 = 2048;
/// The bits of a mode that give the type, and those of a regular file, a folder and a link.
const TYPE_BITS: u32 = 0o170_000;
const REGULAR: u32 = 0o100_000;
const FOLDER: u32 = 0o040_000;
const LINK: u32 = 0o120_000;

/// Returns the archive with its name as evidence. What is left out becomes a gap.
pub(super) fn pack(
    known: &Known,
    fence: &Fence,
    secrets: &Secrets,
    bytes_max: u64,
    gaps: &mut Gaps,
) -> Result<(PathBuf, RegularFile), ActionError> {
    let mut own = Gaps::default();
    let mut entries = fence
        .layers()
        .map(|layers| layers.written(&mut own))
        .unwrap_or_default();
    if fence.layers().is_none() {
        own.add("/", "no_writable_layer");
    }
    // The smallest go first, so that one large file does not use up the limit.
    entries.sort_by_key(|(_, stat)| {
        if stat.st_mode & TYPE_BITS == FOLDER {
            0
        } else {
            stat.st_size
        }
    });
    let mut write = || {
        let mut archive = Builder::new(os::memory_file("cordon-container")?);
        let mut about = known.described().to_json();
        about["pod_uid"] = known.about.pod_uid.as_str().into();
        let (about, mut header) = (format!("{about:#}\n"), Header::new_gnu());
        header.set_size(about.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, "container.json", about.as_bytes())?;
        for (path, stat) in &entries {
            let end = archive.get_mut().stream_position()?
                + stat.st_size.unsigned_abs()
                + path.as_os_str().len() as u64;
            let open = || secrets.check(&bytes_of(&known.path_of(path)), fence.open_file(path)?);
            let added = match end + 2 * ENTRY_BYTES > bytes_max.min(BYTES_MAX) {
                true => Err("over_limit"),
                false => append(&mut archive, fence, path, stat, open)?,
            };
            added.unwrap_or_else(|code| own.add(path, code));
        }
        let mut file = archive.into_inner()?;
        file.rewind()?;
        RegularFile::of(file)
    };
    let packed = write().map_err(|error| ActionError::io("packing a container's files", &error))?;
    own.all
        .into_iter()
        .for_each(|gap| gaps.add(known.path_of(&gap.path), gap.code));
    Ok((known.path_of(Path::new("/writable-layer.tar")), packed))
}

/// The inner error is about this entry alone.
fn append(
    archive: &mut Builder<File>,
    fence: &Fence,
    path: &Path,
    stat: &Stat,
    open: impl Fn() -> Result<RegularFile, Refusal>,
) -> io::Result<Result<(), Refusal>> {
    let (mut name, mut header) = (
        Path::new("files").join(path.strip_prefix("/").unwrap_or(path)),
        Header::new_gnu(),
    );
    header.set_size(0);
    header.set_mode(stat.st_mode & !TYPE_BITS);
    header.set_uid(stat.st_uid.into());
    header.set_gid(stat.st_gid.into());
    header.set_mtime(stat.st_mtime.max(0).unsigned_abs());
    if let Some(gnu) = header.as_gnu_mut() {
        gnu.set_ctime(stat.st_ctime.unsigned_abs());
    }
    let written = match stat.st_mode & TYPE_BITS {
        REGULAR => open().map(|opened| {
            let size = stat.st_size.unsigned_abs();
            header.set_size(size);
            // A file that shrinks meanwhile must not shift the entries after it.
            archive.append_data(&mut header, &name, opened.file.chain(io::repeat(0)).take(size))
        }),
        LINK => fence.read_link(path).map(|target| {
            header.set_entry_type(EntryType::Symlink);
            archive.append_link(&mut header, &name, target)
        }),
        FOLDER => {
            header.set_entry_type(EntryType::Directory);
            Ok(archive.append_data(&mut header, &name, io::empty()))
        }
        _ if Layers::is_deletion(stat) => {
            name.set_file_name(OsString::from_iter([
                ".wh.".as_ref(),
                path.file_name().unwrap_or_default(),
            ]));
            Ok(archive.append_data(&mut header, &name, io::empty()))
        }
        // Devices, sockets and pipes have no content.
        _ => Ok(Ok(())),
    };
    written.map_or_else(|code| Ok(Err(code)), |written| written.map(Ok))
}
