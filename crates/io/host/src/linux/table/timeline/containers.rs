//! The rows of containers: the files that they have written, and the secrets that they were given.

use std::collections::BTreeSet;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use catalogue::table::timeline::{Container, Event, EventKind, File, Record};
use rustix::fs::FileType;
use serde_json::Value;

use super::{Selection, container_output, contents, histories, packages, requests};
use crate::containers::{Known, Layers, Likeness, VolumeKind};
use crate::table::system::disk::{self, shown};
use crate::table::{Gaps, Query};
use crate::times::changed_ms;

const TOKEN_BYTES_MAX: u64 = 16 << 10;

/// Whether the query asks about containers alone.
pub(super) fn are_named(query: &Query<'_>) -> bool {
    query.equals.contains_key("container") || query.equals.contains_key("container_name")
}

pub(super) fn read(selection: &mut Selection<'_>) {
    let query = selection.query;
    let wants_files = selection.wants_any(&[
        EventKind::FileChanged,
        EventKind::FileCreated,
        EventKind::SecretFile,
    ]) && !query.equals.contains_key("mentions");
    let enters = wants_files || are_named(query);
    if !query.fence.is_of_host() || !(enters || selection.wants(EventKind::Request)) {
        return;
    }
    let all = query
        .fence
        .containers()
        .map_err(|code| selection.gaps.add(crate::CONTAINERS, code));
    for known in all.unwrap_or_default() {
        let is_wanted = query.wants("container", known.summary.id.as_str())
            && query.wants("container_name", known.name());
        if !is_wanted || !known.access.has_own_files || known.about.is_sandbox() {
            continue;
        }
        let container = Container {
            id: known.summary.id.clone(),
            name: known.name(),
        };
        container_output::read(selection, known, &container);
        if !enters {
            continue;
        }
        let mut gaps = Gaps::default();
        match query.fence.examine(known) {
            Ok(fence) => {
                let mut within = Query {
                    fence,
                    ..query.clone()
                };
                within.equals.retain(|column, _| column == "kind");
                for row in rows(&within, known, are_named(query), &mut gaps) {
                    selection.add(Record {
                        container: Some(container.clone()),
                        source: shown(known.path_of(row.source.as_ref())),
                        ..row
                    });
                }
            }
            // It has ended meanwhile.
            Err("not_found") if !are_named(query) => {}
            Err(code) => gaps.add("/", code),
        }
        gaps.all.into_iter().for_each(|gap| {
            selection
                .gaps
                .add(known.path_of(&Path::new("/").join(gap.path)), gap.code);
        });
    }
}

/// `is_named` also reads the container's persistent volumes, and the logs and shell histories in its own files.
fn rows(query: &Query<'_>, known: &Known, is_named: bool, gaps: &mut Gaps) -> Vec<Record> {
    let row = |event, time_ms, file: &Path| Record {
        text: shown(known.path_of(file)),
        source: shown(file),
        ..Record::new(time_ms, event)
    };
    let mut all = Vec::new();
    if let Some(layers) = query.fence.layers() {
        let mut entries = layers.written(gaps);
        if is_named {
            // A volume is full of data, and only its code matters here.
            let changed = layers.changed_in_volumes(gaps).into_iter();
            entries.extend(changed.filter(|(file, _)| values::script::is_script(&shown(file))));
        }
        entries.retain(|(_, stat)| disk::is_recent(query, changed_ms(stat)));
        for (file, stat) in entries {
            let kind = FileType::from_raw_mode(stat.st_mode);
            // The runtime fills `/dev` with links.
            if kind.is_file()
                || (kind.is_symlink() && !file.starts_with("/dev"))
                || Layers::is_deletion(&stat)
            {
                let written = File {
                    path: shown(known.path_of(&file)),
                    mode: kind.is_file().then_some(stat.st_mode & 0o7777),
                    mtime: Some(stat.st_mtime),
                };
                let event = match layers.changes(&file, &stat) {
                    Some(changes) if changes.is_empty() => continue,
                    Some(_) => Event::FileChanged(written),
                    None => match layers.likeness(&file) {
                        Some(Likeness::Same) => continue,
                        Some(Likeness::Changed) => Event::FileChanged(written),
                        None => Event::FileCreated(written),
                    },
                };
                all.push(Record {
                    user: Some(stat.st_uid.to_string()),
                    ..row(event, changed_ms(&stat), &file)
                });
            }
        }
    } else {
        gaps.add("/", "no_writable_layer");
    }
    let wanted = all.iter_mut().filter(|row| query.wants("kind", row.kind_name()));
    contents::describe(query, wanted, BTreeSet::new(), gaps);
    let secret = |file: &Path, account| {
        let event = Event::SecretFile {
            file: File {
                path: shown(known.path_of(file)),
                mode: None,
                mtime: None,
            },
            fingerprint: None,
            service_account: account,
            is_world_readable: false,
            was_read: false,
        };
        row(event, 0, file)
    };
    for volume in &known.access.volumes {
        if known
            .access
            .volume_of(&volume.point)
            .is_some_and(|outer| outer.kind == VolumeKind::Secret)
        {
            let token = volume.point.join("token");
            let account = service_account(query, &token);
            let file = if account.is_some() { &token } else { &volume.point };
            all.push(secret(file, account));
        }
    }
    let variables = &known.about.secrets;
    if !variables.names.is_empty() {
        let names = Vec::from_iter(variables.names.iter().map(String::as_str)).join(", ");
        all.push(Record {
            text: format!("the environment of {} ({names})", known.name()),
            mentions: variables.access_keys.iter().cloned().collect(),
            ..secret("/proc/1/environ".as_ref(), None)
        });
    }
    if is_named {
        let mut own = Selection::new(query, None);
        requests::read(&mut own);
        // Images make their logs links to standard output, which is read from the host.
        own.gaps.all.retain(|gap| {
            !query
                .fence
                .read_link(&gap.path)
                .is_ok_and(|target| Path::new(&target).starts_with("/dev"))
        });
        packages::read(&mut own);
        histories::read(&mut own);
        gaps.all.append(&mut own.gaps.all);
        all.extend(own.into_rows());
    }
    all
}

/// The account of a token, as `NAMESPACE/NAME`. Only that name leaves the host, so the guard for secrets does not apply.
fn service_account(query: &Query<'_>, token: &Path) -> Option<String> {
    let token = disk::content(&query.open_unshown(token).ok()?, TOKEN_BYTES_MAX).ok()?;
    let claims = URL_SAFE_NO_PAD
        .decode(token.split(|byte| *byte == b'.').nth(1)?)
        .ok()?;
    let claims: Value = serde_json::from_slice(&claims).ok()?;
    Some(
        claims["sub"]
            .as_str()?
            .strip_prefix("system:serviceaccount:")?
            .replace(':', "/"),
    )
}

/// Whether a process of this container runs a program that is not as its image has it.
pub(super) fn runs_new_program(query: &Query<'_>, container: &str, program: &str) -> bool {
    let fence = query
        .fence
        .container_with_id(container)
        .and_then(|known| query.fence.examine(known).ok());
    let layers = fence.as_ref().and_then(|fence| fence.layers());
    layers.is_some_and(|layers| matches!(layers.provenance(program.as_ref()), "unowned" | "modified"))
}
