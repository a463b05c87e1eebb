//! Tests each running container as a system of its own. Its image takes the place of the packages.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use catalogue::container::{REPORTED_MAX, root_of};
use catalogue::findings::Match;
use checks::containers::{adopt, counts};
use checks::{Check, Source};
use host::containers::{self, Known, VolumeKind};
use host::table::{self, Query};
use host::{ActionError, CONTAINERS};
use serde_json::{Value, json};

use super::tester::{self, Part, Tested};
use crate::actions::own::Own;

/// The tables that say nothing about one container.
const OF_THE_HOST: [&str; 2] = ["kernel", "packages"];

struct Examiner<'a> {
    checks: &'a [Check],
    host: &'a Query<'a>,
    /// By the digest of an image: the matches among its files. So they are read once on a host.
    images: BTreeMap<&'a str, Vec<Match>>,
    tested: Tested,
    pids: BTreeSet<i64>,
}

/// Tests the containers with these names, or all. Also returns their processes, which the host's own test leaves out.
pub fn test(
    checks: &[Check],
    host: &Query<'_>,
    names: &[String],
) -> Result<(Tested, BTreeSet<i64>), ActionError> {
    let mut examiner = Examiner {
        checks,
        host,
        images: BTreeMap::new(),
        tested: Tested::default(),
        pids: BTreeSet::new(),
    };
    let gaps = &mut examiner.tested.gaps;
    let all = if host.fence.is_of_host() {
        host.fence.containers()
    } else {
        Ok(&[][..])
    };
    let all = all.map_err(|code| gaps.add(CONTAINERS, code)).unwrap_or_default();
    let mut chosen = Vec::from_iter(
        all.iter()
            .filter(|known| names.is_empty() && !known.is_own && !known.about.is_sandbox()),
    );
    for name in names {
        match containers::find(all, name) {
            found if found.is_empty() => gaps.add(root_of(name), "not_found"),
            found => chosen.extend(found),
        }
    }
    if chosen.len() > REPORTED_MAX {
        gaps.add(CONTAINERS, "too_many");
    }
    let rows = if chosen.is_empty() {
        Vec::new()
    } else {
        table::collect(table::containers::read, host)?.0
    };
    for known in chosen.into_iter().take(REPORTED_MAX) {
        match rows.iter().find(|row| row.id == known.container.id) {
            Some(row) => examiner.examine(known, json!(row))?,
            None if names.is_empty() => {}
            None => examiner.tested.gaps.add(root_of(&known.name()), "not_found"),
        }
    }
    Ok((examiner.tested, examiner.pids))
}

impl<'a> Examiner<'a> {
    fn examine(&mut self, known: &'a Known, row: Value) -> Result<(), ActionError> {
        let (described, root) = (known.described(), root_of(&known.name()));
        if !self.tested.inventory.containers.insert(described.clone()) {
            return Ok(());
        }
        let fence = match self.host.fence.examine(known) {
            Ok(fence) => fence,
            Err(code) => {
                self.tested.gaps.add(root, code);
                return Ok(());
            }
        };
        let (layers, has_own_files) = (
            fence.layers().filter(|_| known.access.has_own_files),
            known.access.has_own_files,
        );
        let applies = |check: &&Check| match check.table.name {
            "containers" => check.is_for_containers_only(),
            // Its files are the host's, and are tested there.
            table if !has_own_files => {
                matches!(table, "processes" | "sockets") && !check.is_for_containers_only()
            }
            table => !OF_THE_HOST.contains(&table) && (layers.is_some() || !check.is_for_containers_only()),
        };
        let image = Some(known.about.image_id.as_str()).filter(|id| !id.is_empty() && layers.is_some());
        let of_image = image.and_then(|id| self.images.get(id));
        let enters = |source: &Source, folder: &Path| {
            let is_of_host = known
                .access
                .volume_of(folder)
                .is_some_and(|volume| volume.kind == VolumeKind::Host);
            let wants_image = of_image.is_none()
                && source
                    .equals
                    .get("provenance")
                    .is_none_or(|wanted| wanted.contains(&"packaged".into()));
            !is_of_host && (wants_image || !layers.is_some_and(|layers| layers.is_untouched(folder)))
        };
        let query = Query {
            fence: fence.clone(),
            ..self.host.clone()
        };
        let part = Part {
            container: Some(row),
            enters: Some(&enters),
            ..Part::default()
        };
        let mut own = tester::test(
            &Vec::from_iter(self.checks.iter().filter(applies)),
            &query,
            &part,
            Own::default(),
            Vec::new(),
        )?;

        let is_of_image =
            |path: &str| layers.is_some_and(|layers| layers.provenance(path.as_ref()) == "packaged");
        let matches = &mut own.inventory.matches;
        matches.retain(|found| counts(found, is_of_image));
        let is_shared = |found: &&Match| found.table == "files" && is_of_image(&found.place);
        if let Some(of_image) = of_image {
            let missing = of_image
                .iter()
                .filter(is_shared)
                .filter(|found| !matches.contains(found));
            matches.extend(Vec::from_iter(missing.cloned()));
        } else if let Some(id) = image {
            self.images
                .insert(id, matches.iter().filter(is_shared).cloned().collect());
        }

        let inventory = &mut self.tested.inventory;
        inventory.matches.extend(
            own.inventory
                .matches
                .into_iter()
                .map(|found| adopt(found, &described)),
        );
        inventory.not_searched.extend(
            own.inventory
                .not_searched
                .iter()
                .map(|place| format!("{root}{place}")),
        );
        // Images lack most files of a system.
        for gap in own.gaps.all.into_iter().filter(|gap| gap.code != "not_found") {
            self.tested
                .gaps
                .add(known.path_of(&Path::new("/").join(gap.path)), gap.code);
        }
        if known.container.open().is_err() {
            self.tested.gaps.add(root, "gone");
        }
        self.tested.rows += own.rows;
        self.pids
            .extend(known.container.pids.iter().map(|pid| i64::from(*pid)));
        Ok(())
    }
}
