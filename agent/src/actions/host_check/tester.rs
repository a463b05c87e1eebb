//! Reads each source once, and shows its rows to all checks that ask for it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use catalogue::findings::Match;
use checks::{Check, Installer, Inventory, Search, Snaps, Source, Survey, Trees};
use host::table::{Gaps, Query, Sink, Tracer};
use host::{ActionError, Refusal};
use serde::Serialize;
use serde_json::{Value, json};

use super::{content, secrets};
use crate::actions::own::Own;

/// The most matches of one check.
const MATCHES_MAX: usize = 10_000;

/// What the checks saw.
#[derive(Default)]
pub struct Tested {
    pub inventory: Inventory,
    pub rows: u64,
    pub gaps: Gaps,
}

/// The part of a system that is tested. By default, all of it.
#[derive(Default)]
pub struct Part<'a> {
    /// The processes that are tested with their containers.
    pub skipped_pids: BTreeSet<i64>,
    /// For a container: its row of the table `containers`.
    pub container: Option<Value>,
    /// For a container: whether a read enters a folder.
    pub enters: Option<FolderChoice<'a>>,
}

type FolderChoice<'a> = &'a dyn Fn(&Source, &Path) -> bool;

struct Tester<'a> {
    part: &'a Part<'a>,
    query: &'a Query<'a>,
    own: Own,
    /// The accounts that Cordon has disabled. They count as removed.
    disabled: Vec<String>,
    installer: Option<&'static Installer>,
    /// The checks of the source that is being read.
    checks: Vec<&'a Check>,
    /// By check and digest.
    matches: BTreeMap<&'a str, BTreeMap<String, Match>>,
    /// By check: the matches among the files of applications.
    trees: BTreeMap<&'a str, Trees>,
    survey: Survey,
    snaps: Snaps,
    tested: Tested,
}

/// Tests the system that `base` reads. A table that fails is a gap.
pub fn test(
    checks: &[&Check],
    base: &Query<'_>,
    part: &Part<'_>,
    own: Own,
    disabled: Vec<String>,
) -> Result<Tested, ActionError> {
    let mut tracer = Tracer::default();
    let mut tester = Tester {
        part,
        query: base,
        disabled,
        own,
        installer: content::installer(base),
        checks: Vec::new(),
        matches: BTreeMap::new(),
        trees: BTreeMap::new(),
        survey: Survey::default(),
        snaps: Snaps::default(),
        tested: Tested::default(),
    };
    let runtimes = host::layout::container_stores(&base.fence);
    let runtimes = Vec::from_iter(
        runtimes
            .iter()
            .filter_map(|folder| base.fence.resolve(folder).ok()),
    );
    for (table, source, checks) in reads(checks) {
        let include = BTreeSet::from_iter(checks.iter().flat_map(|check| check.include()));
        let search = RefCell::new(Search::new(runtimes.clone()));
        let is_chosen = |folder: &Path, _: u64| part.enters.is_none_or(|enters| enters(source, folder));
        let enters = |folder: &Path, entries| {
            let is_system_root = || host::layout::is_system_root(&base.fence, folder);
            is_chosen(folder, entries) && search.borrow_mut().enters(folder, entries, is_system_root)
        };
        let mut query = Query {
            include: include.into_iter().map(str::to_owned).collect(),
            paths: source.paths.iter().map(PathBuf::from).collect(),
            depth: source.depth,
            equals: source.equals.clone(),
            ..base.clone()
        };
        if table == "files" && query.paths.is_empty() {
            query.paths = Search::paths();
            query.depth.get_or_insert(usize::MAX);
            query.enters = Some(&enters);
        } else if table == "files" && part.enters.is_some() {
            query.enters = Some(&is_chosen);
        }
        tester.checks = checks;
        if let Some(row) = &part.container {
            if table == "containers" {
                tester.take(row);
                continue;
            }
            // An image also has the application, whose changed files are read like new ones.
            if let Some(wanted) = query
                .equals
                .get_mut("provenance")
                .filter(|wanted| wanted.contains(&"unowned".into()))
            {
                wanted.push("modified".into());
            }
        }
        match tracer.read(table, &query, &mut tester) {
            // A folder or a list of accounts that does not exist hides nothing.
            Ok(gaps) => (tester.tested.gaps.all).extend(
                gaps.all
                    .into_iter()
                    .filter(|gap| !matches!((table, gap.code), ("accounts" | "files", "not_found"))),
            ),
            Err(error) if error.code == "cancelled" => return Err(error),
            Err(error) => tester.tested.gaps.add(format!("table {table}"), error.code),
        }
        let search = search.take();
        tester.tested.inventory.not_searched.extend(search.not_searched);
        for (folder, code) in search.gaps {
            tester.tested.gaps.add(folder, code);
        }
    }
    for check in checks {
        let mut combined = tester
            .trees
            .remove(check.name())
            .unwrap_or_default()
            .finish(check);
        if combined.len() > MATCHES_MAX {
            combined.truncate(MATCHES_MAX);
            tester
                .tested
                .gaps
                .add(format!("check {}", check.name()), "too_many");
        }
        let matches = tester.matches.entry(check.name()).or_default();
        matches.extend(combined.into_iter().map(|found| (found.digest.clone(), found)));
    }
    let unread = tester.tested.gaps.all.iter().map(|gap| gap.path.as_path());
    let unread = Vec::from_iter(unread.chain(tester.tested.inventory.not_searched.iter().map(Path::new)));
    let originals = tester
        .survey
        .finish(&unread, |path| content::read_whole(base, path), content::locate);
    tester.tested.inventory = Inventory {
        originals,
        not_watched: tracer.not_watched(),
        packages: tracer.packages().iter().cloned().collect(),
        matches: tester
            .matches
            .into_values()
            .flat_map(BTreeMap::into_values)
            .collect(),
        ..tester.tested.inventory
    };
    tester.snaps.attribute(&mut tester.tested.inventory);
    if tracer.lacks_owners {
        let Inventory {
            matches,
            if_confirmed,
            ..
        } = &mut tester.tested.inventory;
        matches
            .iter_mut()
            .chain(if_confirmed)
            .for_each(checks::remedy::withhold_from_system);
    }
    Ok(tester.tested)
}

/// Each table and source with its checks. What is gone soonest comes first.
fn reads<'a>(checks: &[&'a Check]) -> Vec<(&'static str, &'a Source, Vec<&'a Check>)> {
    let mut reads: Vec<(&str, &Source, Vec<&Check>)> = Vec::new();
    for check in checks {
        let source = check.source();
        match reads
            .iter_mut()
            .find(|(table, known, _)| (*table, known) == (check.table.name, &source))
        {
            Some((_, _, checks)) => checks.push(check),
            None => reads.push((check.table.name, source, vec![check])),
        }
    }
    reads.sort_by_key(|(table, ..)| !matches!(*table, "processes" | "sockets"));
    reads
}

impl Sink for Tester<'_> {
    fn take(&mut self, row: &impl Serialize) -> bool {
        let mut row = json!(row);
        let is_of_process = self
            .checks
            .first()
            .is_some_and(|check| matches!(check.table.name, "processes" | "sockets"));
        if is_of_process
            && row["pid"]
                .as_i64()
                .is_some_and(|pid| self.part.skipped_pids.contains(&pid))
        {
            return true;
        }
        self.tested.rows += 1;
        if let Some(folder) = row["application"].as_str()
            && row["role"] == "code"
            && row["path"] != folder
            && !self.tested.inventory.applications.contains(folder)
        {
            self.tested.inventory.applications.insert(folder.to_owned());
        }
        if !self.own.has_row(&self.query.fence, &row) {
            for at in 0..self.checks.len() {
                let check = self.checks[at];
                if let Err(code) = self.test(check, &mut row) {
                    self.tested.gaps.add(format!("check {}", check.name()), code);
                }
            }
            self.survey.add(&row);
            self.snaps.add(&row);
        }
        true
    }
}

impl<'a> Tester<'a> {
    fn test(&mut self, check: &'a Check, row: &mut Value) -> Result<(), Refusal> {
        let is_disabled = self
            .disabled
            .iter()
            .any(|name| row["kind"] == "user" && row["username"] == *name);
        if (is_disabled && check.removes()) || !check.holds(row).map_err(|_| "condition_failed")? {
            return Ok(());
        }
        if self
            .matches
            .get(check.name())
            .is_some_and(|matches| matches.len() == MATCHES_MAX)
        {
            return Err("too_many");
        }
        let matched = match check.table.name {
            "files" => content::examine(self.query, check, row, &mut self.tested.gaps),
            _ => Some(content::Matched::default()),
        };
        let Some(matched) = matched else {
            return Ok(());
        };
        let describe = || {
            let mut found = check.describe_with(row, matched.excerpt.as_ref(), self.installer);
            secrets::hide(check, &mut found);
            found
        };
        if Trees::takes(check, row) {
            self.trees.entry(check.name()).or_default().add(row, describe);
            return Ok(());
        }
        let (mut found, matches) = (describe(), self.matches.entry(check.name()).or_default());
        let mut hostile = check.describe_if_hostile(row, matched.excerpt.as_ref());
        if let Some(hostile) = &mut hostile {
            secrets::hide(check, hostile);
            self.survey.add_sign(check, row, hostile);
        }
        // In a container, a file that differs from the image is evidence enough.
        if let Some(doubted) = check
            .doubted(row, &found)
            .filter(|_| self.part.container.is_none())
        {
            let full = std::mem::replace(&mut found, doubted);
            if !matches.contains_key(&found.digest) {
                self.tested.inventory.if_confirmed.push(full);
            }
        }
        if let Some(same) = matches.get_mut(&found.digest) {
            checks::merge(same, found);
        } else {
            if let Some(hostile) = hostile.filter(|_| found.remedies.is_empty()) {
                self.tested
                    .inventory
                    .if_hostile
                    .insert(hostile.digest, hostile.remedies);
            }
            matches.insert(found.digest.clone(), found);
        }
        Ok(())
    }
}
