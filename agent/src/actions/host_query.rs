//! `host.query`: the rows of one table of [`host::table`].

use std::cell::LazyCell;
use std::path::Path;

use catalogue::Gap;
use catalogue::query::{PACKED_ROWS, Rows, Since};
use catalogue::schema::LISTING_LENGTH_MAX;
use host::ActionError;
use host::confined::{Fence, RegularFile};
use host::path::bytes_of;
use host::table::{Gaps, Query, SecretCheck, Sink, Tracer};
use host::threads::blocking;
use serde::Serialize;
use serde_json::Value;

use super::output::{ERRORS_BYTES_MAX, LISTS_BYTES_MAX, Listing};
use super::own::Own;
use super::whole_list::LongList;
use super::{missing, parameters};
use crate::context::Context;
use crate::guard::Secrets;

type Parameters = catalogue::query::Query<parameters::FilePath>;

/// Runs the action.
///
/// # Errors
/// `incomplete`, with the partial output, if something that the query names could not be read.
pub async fn run(context: Context) -> Result<Rows, ActionError> {
    let parameters: Parameters = parameters::parse(context.parameters.clone())?;
    let (table, missing, is_packed) = (parameters.table.clone(), parameters.missing, parameters.pack);
    let has_sought = parameters.sought.is_some();
    let (rows, gaps) = blocking({
        let context = context.clone();
        move || read(parameters, &context)
    })
    .await?;
    let mut named = Listing::of_problems();
    for gap in &gaps.all {
        named.push(Gap::new(&bytes_of(&gap.path), gap.code));
    }
    let name = if is_packed {
        PACKED_ROWS
    } else {
        "host.query/rows.jsonl"
    };
    let mut rows = rows.finish(&context, name, named.truncated()).await?;
    // The start of a long list would enter the log once for each host.
    if is_packed && rows.whole.is_some() {
        rows.items.clear();
    }
    let output = Rows {
        table,
        complete: gaps.all.is_empty() && !rows.is_incomplete(),
        truncated: rows.truncated,
        rows: rows.items,
        whole_list: rows.whole,
        gaps: named.into_items(),
        unfollowed_links: has_sought.then_some(gaps.unfollowed_links),
    };
    missing::end(missing, &gaps.missing, output)
}

fn read(parameters: Parameters, context: &Context) -> Result<(LongList<Value>, Gaps), ActionError> {
    let mut rows = LongList::new(LISTING_LENGTH_MAX as usize, LISTS_BYTES_MAX - ERRORS_BYTES_MAX);
    let fence = Fence::new(&context.environment.roots);
    let secret_paths = context.environment.secret_paths.as_deref();
    // Tables of the kernel open no file, and should not pay for the search.
    let secrets = LazyCell::new(|| Secrets::find(secret_paths, &fence));
    let check = |path: &[u8], opened: RegularFile| secrets.check(path, opened);
    let own = LazyCell::new(|| Own::find(&context.environment.state_dir));
    let is_own = |fence: &Fence, path: &Path, id| own.has_file(fence, path, id);
    let mut query = Query {
        fence: fence.clone(),
        include: parameters.include,
        paths: parameters.paths.into_iter().map(|path| path.0).collect(),
        depth: parameters.depth,
        enters: None,
        changed_since_ms: parameters.changed_since.map(time_ms).transpose()?,
        changed_before_ms: parameters.changed_before.map(time_ms).transpose()?,
        repeats_max: parameters.repeats_max,
        is_own: Some(&is_own),
        record: context.environment.record_folder(),
        equals: parameters.equals,
        sought: parameters.sought,
        secrets: secret_paths.map(|_| &check as SecretCheck<'_>),
        cancel: context.cancel.clone(),
    };
    // Without a place to search, `files` lists only the entries of `/`, and would deny that a file with this path exists.
    let has_no_place = parameters.table == "files"
        && query.paths.is_empty()
        && query.depth.is_none()
        && query.changed_since_ms.is_none();
    let exact = query.equals.get("path").filter(|_| has_no_place);
    let is_exact = exact.is_some();
    if let Some(paths) = exact {
        (query.paths, query.depth) = (
            paths.iter().filter_map(Value::as_str).map(Into::into).collect(),
            Some(0),
        );
    }
    let mut container_name = None;
    if let Some(name) = &parameters.container {
        match query.narrow_to_container(&parameters.table, name) {
            Ok(found) => container_name = found,
            Err(code) => {
                let mut gaps = Gaps::default();
                gaps.add_missing(catalogue::container::root_of(name), code);
                return Ok((rows, gaps));
            }
        }
    }
    #[cfg(target_os = "linux")]
    if !query.fence.is_of_host() {
        // A container could forge a record among its own files.
        query.record = None;
    }
    let mut sink = Named {
        rows: &mut rows,
        container_name,
    };
    let mut gaps = Tracer::default().read(&parameters.table, &query, &mut sink)?;
    if is_exact {
        // A condition that no file meets fails no task.
        gaps.missing = Default::default();
    }
    Ok((rows, gaps))
}

pub(crate) fn time_ms(since: Since) -> Result<i64, ActionError> {
    match since {
        Since::Ago(span) => Ok(program::now_ms().saturating_sub(span.as_millis() as u64) as i64),
        Since::At(time) => time
            .parse()
            .map(|time: jiff::Timestamp| time.as_millisecond())
            .map_err(|error| {
                ActionError::new(
                    "invalid_parameters",
                    format!("{time} is not a valid time: {error}"),
                )
            }),
    }
}

/// Takes rows. Those from the files of a container get its name.
struct Named<'a> {
    rows: &'a mut LongList<Value>,
    container_name: Option<String>,
}

impl Sink for Named<'_> {
    fn take(&mut self, row: &impl Serialize) -> bool {
        let Some(name) = &self.container_name else {
            return self.rows.push_as_json(row);
        };
        let mut row = serde_json::json!(row);
        row["container_name"] = name.as_str().into();
        self.rows.push_as_json(&row)
    }
}
