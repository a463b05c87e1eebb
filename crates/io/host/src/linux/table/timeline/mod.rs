//! The table `timeline`.
//!
//! | module | reads |
//! |---|---|
//! | `record` | what the host's recorder saw |
//! | `sandboxes` | where the host has the files of a service that has its own root folder or `/tmp` |
//! | `messages` | the journal and the logs of syslog |
//! | `senders` | tells forged messages from genuine ones |
//! | `calendar` | finds the year and the hour of classic lines of syslog |
//! | `unread` | counts the lines that a search has found and not understood |
//! | `output` | what units have printed |
//! | `logins` | joins the logins of messages with those of wtmp and auditd, and notices a journal that was deleted |
//! | `wtmp` | notices a wtmp that was emptied and written again |
//! | `requests`, `audit`, `packages`, `histories` | the logs of web servers, auditd and package managers, and shell histories |
//! | `logs` | chooses the files and lines of a text log that a query needs |
//! | `files` | the times of files, and where secrets lie |
//! | `contents` | what changed scripts and startup files do and name |
//! | `configured` | which shell lines of services stand in root's configuration |
//! | `containers` | the same for containers |
//! | `container_output` | the requests that containers have logged to standard output |
//! | `processes` | processes, with their sessions and connections |
//! | `state` | authorised keys and the names of other hosts |
//! | `selection` | keeps the rows that the query wants, within a limit |

mod audit;
mod calendar;
mod configured;
mod container_output;
mod containers;
mod contents;
mod files;
mod histories;
mod logins;
mod logs;
mod messages;
mod output;
mod packages;
mod processes;
mod record;
mod requests;
mod sandboxes;
mod selection;
mod senders;
mod state;
mod unread;
mod wtmp;

use catalogue::table::timeline::{Event, RECORD, Record};

use self::selection::Selection;
use super::{Query, Rows, Stop};
use crate::confined::Fence;

/// Reads the table.
///
/// # Errors
/// See [`Stop`].
pub fn read(query: &Query<'_>, rows: &mut Rows<'_, Record>) -> Result<(), Stop> {
    read_disk(query, rows, None)
}

/// As [`read`]. With `collection`, the query's files are copies in this unpacked collection of UAC, whose body file has
/// their true times.
///
/// # Errors
/// See [`Stop`].
pub fn read_disk(
    query: &Query<'_>,
    rows: &mut Rows<'_, Record>,
    collection: Option<&Fence>,
) -> Result<(), Stop> {
    let began_ms = jiff::Timestamp::now().as_millisecond();
    let mut selection = Selection::new(query, collection);
    record::read(&mut selection, began_ms);
    if selection
        .sought("source")
        .is_some_and(|sources| sources == [RECORD])
    {
        return selection.finish(rows);
    }
    processes::read(&mut selection)?;
    state::read(&mut selection)?;
    containers::read(&mut selection);
    if containers::are_named(query) {
        return selection.finish(rows);
    }
    let logged = messages::read(&mut selection);
    let audited = audit::read(&mut selection);
    logins::read(&mut selection, logged, audited)?;
    requests::read(&mut selection);
    packages::read(&mut selection);
    output::read(&mut selection);
    histories::read(&mut selection);
    files::read(&mut selection, rows)?;
    let ended_ms = jiff::Timestamp::now().as_millisecond();
    selection.add(Record::new(began_ms, Event::Clock { ended_ms }));
    selection.finish(rows)
}
