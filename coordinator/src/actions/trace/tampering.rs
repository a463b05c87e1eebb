//! Compares the pieces of a host's record with the hashes that the cluster has kept.

use std::collections::{BTreeMap, BTreeSet};

use catalogue::Json as _;
use catalogue::recorder::{FACT, PLACE, USUAL_FOLDER};
use catalogue::table::timeline::{Event, EventKind, RECORD, Record};
use connect::CallError;
use engine::{State, Timestamp};
use serde_json::Value;

use crate::actions::Context;
use crate::actions::answers::{Answer, REST_OF_ANSWER};
use crate::events::pieces::{Content, KeptPiece};

/// A piece that is not as it was finished.
struct Change<'a> {
    name: &'a str,
    content: &'a Content,
    time_ms: i64,
}

/// Adds one row for a host's edited pieces and one for its deleted ones. Only hashes from before the start of the
/// trace count, so each round adds the same rows.
pub(super) async fn add_rows(
    context: &Context,
    state: &State,
    started: Timestamp,
    answers: &mut [Answer<'_, Record>],
) -> Result<(), CallError> {
    // After a downgrade, an agent cannot show the record that it still has.
    let knows_records = |answer: &Answer<'_, Record>| {
        let facts = state
            .agent(answer.host)
            .and_then(|agent| serde_json::from_str::<Value>(&agent.facts).ok());
        facts.is_some_and(|facts| facts.get(FACT).is_some())
    };
    let listings = Vec::from_iter(
        answers
            .iter_mut()
            .filter(|answer| lists_pieces(answer) && knows_records(answer)),
    );
    if listings.is_empty() {
        return Ok(());
    }
    let hosts = BTreeSet::from_iter(listings.iter().map(|answer| answer.host.to_string()));
    let mut kept = context.events.kept_pieces(state, hosts, started).await?;
    for answer in listings {
        if let Some(pieces) = kept.hosts.remove(answer.host) {
            compare(answer, &pieces);
        }
        if kept.is_cut {
            answer.gaps.push((
                "the oldest hashes of its record".to_owned(),
                "too_large".to_owned(),
            ));
        }
    }
    Ok(())
}

/// Whether the answer has a row for each piece, or says that the host has no record.
fn lists_pieces(answer: &Answer<'_, Record>) -> bool {
    let only_kinds = answer.parameters["equals"]
        .as_object()
        .filter(|columns| columns.len() == 1);
    let kinds = only_kinds.and_then(|columns| columns.get("kind")?.as_array());
    let (Some(kinds), Ok(rows)) = (kinds, &answer.rows) else {
        return false;
    };
    let has_record = || {
        rows.iter()
            .any(|row| row.kind() == EventKind::Source && row.text == RECORD)
    };
    kinds.contains(&EventKind::Piece.to_json())
        || (kinds.contains(&EventKind::Source.to_json()) && !has_record())
}

fn compare(answer: &mut Answer<'_, Record>, kept: &BTreeMap<String, KeptPiece>) {
    let Ok(rows) = &mut answer.rows else { return };
    // A piece that could not be listed is a gap, and no deletion.
    let is_whole = !answer
        .gaps
        .iter()
        .any(|(place, _)| ["", PLACE, REST_OF_ANSWER].contains(&place.as_str()));
    let present = BTreeMap::from_iter(rows.iter().filter_map(|row| match &row.event {
        Event::Piece {
            sha256, changed_s, ..
        } => Some((&row.text, (sha256, changed_s.saturating_mul(1_000)))),
        _ => None,
    }));
    let (mut edited, mut deleted) = (Vec::new(), Vec::new());
    for (name, KeptPiece { content, must_exist }) in kept {
        match present.get(name) {
            Some((sha256, changed_ms)) if **sha256 != content.sha256.to_string() => edited.push(Change {
                name,
                content,
                time_ms: *changed_ms,
            }),
            // A deletion leaves no time, but it came after the end of the piece.
            None if *must_exist && is_whole => deleted.push(Change {
                name,
                content,
                time_ms: content.to_ms,
            }),
            _ => {}
        }
    }
    rows.extend(row_for("edited", &edited));
    rows.extend(row_for("deleted", &deleted));
}

/// None: there is no piece.
fn row_for(change: &str, pieces: &[Change<'_>]) -> Option<Record> {
    let time = |ms: i64| Timestamp(ms.max(0).cast_unsigned());
    let from = time(pieces.iter().map(|piece| piece.content.from_ms).min()?);
    let to = time(pieces.iter().map(|piece| piece.content.to_ms).max()?);
    let subject = match pieces.len() {
        1 => "1 piece of Cordon's record was".to_owned(),
        count => format!("{count} pieces of Cordon's record were"),
    };
    let time_ms = pieces.iter().map(|piece| piece.time_ms).max()?;
    Some(Record {
        text: format!("{subject} {change}, with events from {from} to {to}"),
        source: RECORD.to_owned(),
        ..Record::new(
            time_ms,
            Event::LogCleared {
                path: Some(format!("{USUAL_FOLDER}/{}", pieces[0].name)),
            },
        )
    })
}

#[cfg(test)]
mod tests {
    use engine::id::Digest;
    use serde_json::json;

    use super::*;

    /// The times and the starts of the added rows. The pieces `a` and `b` are kept, and `evicted` was.
    fn check(kind: EventKind, rows: Vec<Record>, gap: Option<&str>) -> Vec<String> {
        let kept = BTreeMap::from([("a", 10), ("b", 20), ("evicted", 30)].map(|(name, to_ms)| {
            let content = Content {
                sha256: Digest([1; 32]),
                from_ms: 0,
                to_ms,
            };
            (
                name.to_owned(),
                KeptPiece {
                    content,
                    must_exist: name != "evicted",
                },
            )
        }));
        let (host, given) = ("web".parse().unwrap(), rows.len());
        let mut answer = Answer {
            host: &host,
            parameters: json!({"equals": {"kind": [kind.to_json()]}}),
            is_search: false,
            rows: Ok(rows),
            gaps: Vec::from_iter(gap.map(|place| (place.to_owned(), "denied".to_owned()))),
            period_ms: None,
        };
        if lists_pieces(&answer) {
            compare(&mut answer, &kept);
        }
        let added = answer.rows.unwrap().into_iter().skip(given);
        added
            .map(|row| format!("{}: {}", row.time_ms, row.text.split(',').next().unwrap()))
            .collect()
    }

    fn piece(name: &str, byte: u8) -> Record {
        let event = Event::Piece {
            ended_ms: 0,
            sha256: Digest([byte; 32]).to_string(),
            changed_s: 7,
        };
        Record {
            text: name.to_owned(),
            ..Record::new(0, event)
        }
    }

    #[test]
    fn tampering_is_an_edited_or_a_deleted_piece() {
        assert!(
            check(
                EventKind::Piece,
                vec![piece("a", 1), piece("b", 1), piece("new", 2)],
                None
            )
            .is_empty()
        );
        assert_eq!(
            check(EventKind::Piece, vec![piece("a", 2)], None),
            [
                "7000: 1 piece of Cordon's record was edited",
                "20: 1 piece of Cordon's record was deleted"
            ]
        );
        assert!(check(EventKind::Piece, vec![piece("a", 1)], Some("")).is_empty());
    }

    #[test]
    fn tampering_is_an_absent_record_but_not_an_unreadable_one() {
        assert_eq!(
            check(EventKind::Source, Vec::new(), Some("/var/log/auth.log")),
            ["20: 2 pieces of Cordon's record were deleted"]
        );
        assert!(check(EventKind::Source, Vec::new(), Some(PLACE)).is_empty());
        assert!(check(EventKind::Login, Vec::new(), None).is_empty());
    }
}
