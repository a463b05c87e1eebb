//! What a column holds, and so how a terminal may shorten it. A plain `&str` is a column of [`text`].

use engine::id::{Digest, RunId};

/// The digits of a hash that a list shows.
const HASH_DIGITS: usize = 12;

#[derive(Clone, Copy, Debug)]
pub struct Column<'a> {
    pub name: &'a str,
    pub(super) kind: Kind,
    pub(super) is_extra: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Text,
    Name,
    Id,
    Hash,
    Time,
    Status,
}

/// Text whose end may be cut.
pub fn text(name: &str) -> Column<'_> {
    Column::new(name, Kind::Text)
}

/// Names that people type into other commands. They are never cut.
pub fn name(name: &str) -> Column<'_> {
    Column::new(name, Kind::Name)
}

/// Ids of runs and hashes of evidence, shown as their [`short_id`].
pub fn id(name: &str) -> Column<'_> {
    Column::new(name, Kind::Id)
}

/// Hashes that the cluster may not know, such as those of a host's files. Their short form shows that it is cut.
pub fn hash(name: &str) -> Column<'_> {
    Column::new(name, Kind::Hash)
}

/// Cells from [`moment`](super::moment), shown as `5m ago` or `in 2h`.
pub fn time(name: &str) -> Column<'_> {
    Column::new(name, Kind::Time)
}

/// States such as `failed`, shown in colour. They are cut only after all text.
pub fn status(name: &str) -> Column<'_> {
    Column::new(name, Kind::Status)
}

impl<'a> Column<'a> {
    fn new(name: &'a str, kind: Kind) -> Column<'a> {
        Column {
            name,
            kind,
            is_extra: false,
        }
    }

    /// A terminal shows this column only if there is room to spare.
    pub fn extra(self) -> Column<'a> {
        Column {
            is_extra: true,
            ..self
        }
    }

    /// A cell in its short form.
    pub(super) fn shorten(self, cell: &str, now_ms: u64) -> String {
        match self.kind {
            Kind::Id => short_id(cell),
            Kind::Hash if cell.parse::<Digest>().is_ok() => short_id(cell) + "…",
            Kind::Time => relative(cell, now_ms).unwrap_or_else(|| cell.to_owned()),
            Kind::Text | Kind::Name | Kind::Hash | Kind::Status => cell.to_owned(),
        }
    }
}

impl<'a> From<&'a str> for Column<'a> {
    fn from(name: &'a str) -> Column<'a> {
        text(name)
    }
}

/// The end of a run's id, or the beginning of a hash. Commands take both. Other text stays as it is.
pub fn short_id(id: &str) -> String {
    match (id.parse::<RunId>(), id.parse::<Digest>()) {
        (Ok(run), _) => hex::encode(run.short()),
        (_, Ok(_)) => values::first_chars(id, HASH_DIGITS).to_owned(),
        _ => id.to_owned(),
    }
}

fn relative(moment: &str, now_ms: u64) -> Option<String> {
    let ago = (now_ms / 1_000) as i64 - moment.parse::<jiff::Timestamp>().ok()?.as_second();
    let span = match ago.unsigned_abs() {
        0 => return Some("now".to_owned()),
        seconds @ ..120 => format!("{seconds}s"),
        seconds @ ..7_200 => format!("{}m", seconds / 60),
        seconds @ ..172_800 => format!("{}h", seconds / 3_600),
        seconds => format!("{}d", seconds / 86_400),
    };
    Some(match ago > 0 {
        true => format!("{span} ago"),
        false => format!("in {span}"),
    })
}
