//! The table `timeline`.
//!
//! | module | reads |
//! |---|---|
//! | `messages` | the journal and the logs of syslog |
//! | `logins` | joins their logins with those of wtmp, and notices a journal that was deleted |
//! | `logs` | the logs of web servers, auditd and package managers, and shell histories |
//! | `files` | the times of files, and where secrets lie |
//! | `state` | processes, authorised keys and the names of other hosts |
//! | `selection` | keeps the rows that the query wants, within a limit |

mod files;
mod logins;
mod logs;
mod messages;
mod selection;
mod state;

use catalogue::table::timeline::Record;

use self::selection::Selection;
use super::{Query, Rows, Stop};

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Record>) -> Result<(), Stop> {
    let began_ms = jiff::Timestamp::now().as_millisecond();
    let mut selection = Selection::new(query);
    state::read(&mut selection)?;
    let logged = messages::read(&mut selection);
    logins::read(&mut selection, logged)?;
    logs::read(&mut selection);
    files::read(&mut selection, rows)?;
    selection.add(Record {
        kind: "clock",
        time_ms: began_ms,
        ended_ms: Some(jiff::Timestamp::now().as_millisecond()),
        ..Record::default()
    });
    selection.finish(rows)
}
