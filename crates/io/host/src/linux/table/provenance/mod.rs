//! Provenance: what the package databases say about the files that rows name.
//!
//! No reader of a table knows of it. A [`Tracer`] fills these columns on a row's way out, if the query includes them.

mod code;
mod columns;
mod origins;

use std::collections::BTreeSet;

use catalogue::table::packages::Package;

pub(super) use self::code::{cell as behaviour_cell, of_content, of_startup};
use self::columns::Traced;
use self::origins::{Database, Origins};
use super::system::installed;
use super::system::owners::Owners;
use super::{Gaps, Query, Reader, Rows, Sink, Stop};
use crate::ActionError;

/// Reads tables of one system. It reads the package databases at most once.
#[derive(Default)]
pub struct Tracer {
    database: Option<Database>,
    /// Whether a file may belong to a package although it is `unowned`.
    pub lacks_owners: bool,
}

impl Tracer {
    /// The packages as `NAME=VERSION`, once a query has included provenance.
    pub fn packages(&self) -> &[String] {
        self.database.as_ref().map_or(&[], |database| &database.packages)
    }

    /// What the host loads, and no query of `files` with `code` has covered so far.
    pub fn not_watched(&self) -> BTreeSet<String> {
        (self.database.as_ref()).map_or_else(BTreeSet::new, |database| database.code.not_watched())
    }

    /// As [`super::each`], with the columns of provenance.
    pub(super) fn each<R: Traced>(
        &mut self,
        reader: Reader<R>,
        query: &Query<'_>,
        sink: &mut impl Sink,
    ) -> Result<Gaps, ActionError> {
        self.each_with_owners(|query, rows, _| reader(query, rows), query, sink)
    }

    /// For a reader that needs the package databases too. It gets them if the query includes provenance.
    pub(super) fn each_with_owners<R: Traced>(
        &mut self,
        reader: impl FnOnce(&Query<'_>, &mut Rows<'_, R>, Option<&Owners>) -> Result<(), Stop>,
        query: &Query<'_>,
        sink: &mut impl Sink,
    ) -> Result<Gaps, ActionError> {
        if !query.includes("provenance") && !query.includes("code") {
            return super::each(
                |query, rows| reader(query, rows, None),
                query,
                |row| sink.take(&row),
            );
        }
        let mut own_gaps = Gaps::default();
        let database = match &mut self.database {
            Some(database) => database,
            unread => unread.insert(read_database(query, &mut own_gaps)?),
        };
        self.lacks_owners |= own_gaps
            .all
            .iter()
            .any(|gap| gap.path.extension().is_none_or(|end| end != "md5sums"));
        let mut untraced = query.clone();
        (untraced.equals).retain(|column, _| !R::TABLE.includes_for(column).contains(&"provenance"));
        let owners = database.owners.clone();
        let reader = |query: &Query<'_>, rows: &mut Rows<'_, R>| reader(query, rows, Some(&owners));
        let mut origins = Origins {
            query,
            database,
            gaps: &mut own_gaps,
        };
        let mut gaps = super::each(reader, &untraced, |mut row| {
            row.trace(&mut origins);
            let mut wanted = query.equals.iter();
            !wanted.all(|(column, values)| values.iter().any(|value| row.has(column, value)))
                || sink.take(&row)
        })?;
        gaps.all.append(&mut own_gaps.all);
        Ok(gaps)
    }
}

fn read_database(query: &Query<'_>, gaps: &mut Gaps) -> Result<Database, ActionError> {
    // The image takes the place of the packages.
    if query.fence.layers().is_some() {
        return Ok(Database::new(Owners::default()));
    }
    let mut take = |_: Package| true;
    let mut rows = Rows::new(query, &mut take);
    let owners = Owners::read(query, &mut rows, &|_| true).map_err(|stop| match stop {
        Stop::Failed(error) => error,
        Stop::Full => unreachable!("no row is pushed"),
    })?;
    installed::name_others(query, &mut rows);
    if owners.packages.is_empty() {
        rows.gap("/var/lib", "no_package_database");
    }
    *gaps = rows.into_gaps();
    Ok(Database::new(owners))
}
