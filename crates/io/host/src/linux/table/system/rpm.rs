//! rpm's database, in whichever place and format the system has it.

use std::ops::ControlFlow;
use std::path::Path;

use catalogue::table::Row;
use catalogue::table::packages::Package;

use super::disk::{present, required, shown};
use super::installed::{Algorithm, Files, Shipped, Visit};
use crate::Refusal;
use crate::formats::MALFORMED;
use crate::formats::rpm::{self, Header, stores};
use crate::table::{Query, Rows, Stop};

/// A system that changed its place or format may still have the old database, so only the first of these counts.
const DATABASES: [&str; 7] = [
    "/usr/lib/sysimage/rpm/rpmdb.sqlite",
    "/usr/lib/sysimage/rpm/Packages.db",
    "/usr/lib/sysimage/rpm/Packages",
    "/var/lib/rpm/rpmdb.sqlite",
    "/var/lib/rpm/Packages.db",
    "/var/lib/rpm/Packages",
    "/usr/share/rpm/rpmdb.sqlite",
];

/// Visits each package.
pub fn each<R: Row>(
    query: &Query<'_>,
    rows: &mut Rows<'_, R>,
    files: Files,
    visit: Visit<'_, R>,
) -> Result<(), Stop> {
    let mut opened = DATABASES
        .into_iter()
        .map(|name| (name, query.open(name.as_ref())));
    let Some((name, opened)) =
        opened.find(|(_, opened)| !matches!(opened, Err("not_found" | "not_a_folder")))
    else {
        return Ok(());
    };
    let path = Path::new(name);
    let Some(opened) = required(opened, path, rows.gaps()) else {
        return Ok(());
    };
    let log_path = format!("{name}-wal");
    let log = present(query.open(log_path.as_ref()), log_path.as_ref(), rows.gaps());
    let mut visited = Ok(());
    let take = &mut |bytes: &[u8]| {
        if let Some((package, shipped)) = required(parse(bytes, path, files), path, rows.gaps()) {
            visited = visit(rows, package, shipped);
        }
        if visited.is_ok() {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    };
    let read = match name.rsplit_once('.') {
        Some((_, "sqlite")) => stores::sqlite(&opened.file, log.as_ref().map(|log| &log.file), take),
        Some(_) => stores::ndb(&opened.file, take),
        None => stores::berkeley(&opened.file, take),
    };
    required(read, path, rows.gaps());
    visited
}

fn parse<'a>(bytes: &'a [u8], path: &Path, files: Files) -> Result<(Package, Vec<Shipped<'a>>), Refusal> {
    let header = Header::parse(bytes)?;
    let text = |tag| header.text(tag).ok_or(MALFORMED);
    let epoch = header
        .number(rpm::EPOCH)
        .map(|epoch| format!("{epoch}:"))
        .unwrap_or_default();
    let package = Package {
        kind: "rpm",
        name: text(rpm::NAME)?,
        version: format!("{epoch}{}-{}", text(rpm::VERSION)?, text(rpm::RELEASE)?),
        arch: header.text(rpm::ARCH),
        source: header.text(rpm::SOURCE_RPM),
        source_version: None,
        module: header.text(rpm::MODULARITY_LABEL),
        vendor: header.text(rpm::VENDOR),
        status: None,
        sha256: None,
        installed_ms: header
            .number(rpm::INSTALL_TIME)
            .map(|seconds| i64::from(seconds) * 1000),
        path: shown(path),
    };
    if files == Files::Without {
        return Ok((package, Vec::new()));
    }
    let algorithm = match header.digest_algorithm() {
        1 => Algorithm::Md5,
        8 => Algorithm::Sha256,
        10 => Algorithm::Sha512,
        _ => return Err("unsupported"),
    };
    let shipped = header.files()?.into_iter().map(|file| Shipped {
        path: file.path.into(),
        diverted_from: None,
        is_config: file.is_config,
        may_be_missing: file.may_be_missing,
        needs_digest: false,
        digest: file.digest.map(|digest| (algorithm, digest)),
        link: file.link,
        mode: file.mode,
        overridden_mode: None,
        user: file.user,
        group: file.group,
    });
    Ok((package, shipped.collect()))
}
