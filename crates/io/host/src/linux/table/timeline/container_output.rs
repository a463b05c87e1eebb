//! The requests that a container has logged to standard output. Its runtime keeps that in files of the host.

use std::borrow::Cow;

use catalogue::table::timeline::{Container, Event, EventKind, Record};
use serde_json::Value;

use super::logs::Source;
use super::{Selection, containers, requests};
use crate::containers::Known;
use crate::formats::records::requests::Parser;
use crate::table::logins;
use crate::table::system::disk::{present, shown};
use crate::table::system::text_log::{self, Prefilter};

/// Output has all kinds of messages, so a line that is no request is no gap.
pub(super) fn read(selection: &mut Selection<'_>, known: &Known, container: &Container) {
    let (query, (_, filter)) = (selection.query, requests::sought(selection));
    // To find the first request, all lines before it are parsed. That would cost too much for a whole node.
    let mut wants_reach = selection.wants(EventKind::Source) && containers::are_named(query);
    if !wants_reach && matches!(filter, Prefilter::Nothing) {
        return;
    }
    let Some(folder) = &known.about.logs else { return };
    let mut files = logins::histories(
        query,
        &[&format!("{}/*.log*", shown(folder))],
        &mut selection.gaps,
    );
    if files.is_empty() && containers::are_named(query) {
        selection
            .gaps
            .add(format!("the standard output of {}", container.name), "not_found");
    }
    files.sort_by_key(|(_, opened)| opened.stat.st_mtime);
    let mut parser = Parser::default();
    for (path, opened) in files {
        if !wants_reach && selection.changed_ms(&opened.stat) < selection.since_ms() {
            continue;
        }
        let read = text_log::lines(query, &opened, |line, number| {
            if let Some(message) = message_of(&String::from_utf8_lossy(line))
                && let Some(request) = parser.parse(&message)
            {
                let reach = std::mem::take(&mut wants_reach).then(|| Record {
                    text: requests::LOG_NAME.to_owned(),
                    ..Record::new(request.time_ms, Event::Source)
                });
                for row in reach.into_iter().chain([request.into_row()]) {
                    selection.add(Record {
                        container: Some(container.clone()),
                        ..Source(&path, number).of(row)
                    });
                }
            }
            if wants_reach { &Prefilter::All } else { &filter }
        });
        present(read, &path, &mut selection.gaps);
    }
}

/// Docker wraps a message in JSON. The other runtimes write `TIME STREAM TAGS MESSAGE`.
fn message_of(line: &str) -> Option<Cow<'_, str>> {
    if line.starts_with('{') {
        let wrapped: Value = serde_json::from_str(line).ok()?;
        return Some(wrapped["log"].as_str()?.trim_end().to_owned().into());
    }
    line.splitn(4, ' ').nth(3).map(Cow::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn container_output_is_unwrapped_for_each_runtime() {
        for line in [
            r#"2026-03-02T09:00:00.1Z stdout F a "b c""#,
            r#"{"log":"a \"b c\"\n","stream":"stdout"}"#,
        ] {
            assert_eq!(message_of(line).as_deref(), Some(r#"a "b c""#));
        }
        assert_eq!(message_of(r#"{"log":"cut o"#), None);
    }
}
