//! Sends one batch of events, with retries while the cluster is full or unreachable.

use std::time::Duration;

use client::request_id;
use proto::v1::{EventTaken, SendEventsReply, SendEventsRequest};
use tokio::time::{Instant, sleep};

use super::runs::Runs;
use crate::{
    args::SendEvents,
    error::{CliError, Result},
    exit_codes,
    output::{clean, print_stderr},
};

/// The pause before events are sent again for which there was no room.
const FULL_PAUSE: Duration = Duration::from_millis(250);
/// How long to retry while the cluster is full.
const FULL_PATIENCE: Duration = Duration::from_secs(600);

/// Sends a batch, in halves if the cluster has no room or time for it. `all` sums the answers, also after an error.
///
/// A cluster that has `answered` before is waited for. Returns whether events were refused because of a full disk.
pub(super) async fn post(
    mut send: impl AsyncFnMut(SendEventsRequest) -> Result<SendEventsReply>,
    args: &SendEvents,
    batch: &[(u64, String)],
    answered: bool,
    all: &mut SendEventsReply,
    runs: &mut Runs,
) -> Result<bool> {
    let mut rest = batch;
    let mut is_disk_full = false;
    let mut many = batch.len();
    let mut id = request_id();
    let mut give_up = Instant::now() + FULL_PATIENCE;
    while !rest.is_empty() {
        let now = &rest[..many.min(rest.len())];
        let request = SendEventsRequest {
            events: now.iter().map(|(_, text)| text.clone()).collect(),
            class: args.class.clone().unwrap_or_default(),
            webhook: args.webhook.clone().unwrap_or_default(),
            request_id: id.clone(),
            wait_ms: Some(0),
        };
        match send(request).await {
            Ok(reply) => {
                all.fired += reply.fired;
                all.deduplicated += reply.deduplicated;
                all.heard += reply.heard;
                runs.follow(id, reply.runs, now);
                all.events.extend(reply.events);
                rest = &rest[now.len()..];
                (id, give_up) = (request_id(), Instant::now() + FULL_PATIENCE);
            }
            Err(error) => match error.server_code.as_deref() {
                Some("full") if Instant::now() < give_up => {
                    if now.len() > 1 {
                        (many, id) = (now.len().div_ceil(2), request_id());
                    }
                    sleep(FULL_PAUSE).await;
                }
                Some("too_costly" | "too_large") if now.len() > 1 => {
                    (many, id) = (now.len().div_ceil(2), request_id());
                }
                Some("too_costly" | "too_large") => {
                    all.events.push(EventTaken {
                        problem: error.what,
                        ..EventTaken::default()
                    });
                    rest = &rest[1..];
                    id = request_id();
                }
                // Waiting or ending here would hold back the critical alerts further on, which the cluster still takes.
                Some("disk_full") => {
                    let refused = EventTaken {
                        problem: error.what,
                        ..EventTaken::default()
                    };
                    all.events.extend(std::iter::repeat_n(refused, now.len()));
                    (rest, id, is_disk_full) = (&rest[now.len()..], request_id(), true);
                }
                // The id stays, so events whose answer was lost are not taken twice.
                _ if error.exit_code == exit_codes::CONNECTION
                    && (answered || !all.events.is_empty())
                    && Instant::now() < give_up =>
                {
                    print_stderr(format_args!("waiting for the cluster: {}", clean(&error.what)));
                    sleep(FULL_PAUSE).await;
                }
                _ => return Err(error),
            },
        }
    }
    Ok(is_disk_full)
}

/// Adds to an error the line from which to send again. `open` are the events without an answer.
pub(super) fn with_resume_line(error: CliError, open: &[(u64, String)], answered: bool) -> CliError {
    let (Some((first, _)), Some((last, _))) = (open.first(), open.last()) else {
        return error;
    };
    let before = match answered {
        true => format!(
            "events before line {first} were accepted; the outcome of lines {first} to {last} is unknown"
        ),
        false => "no event is known to have been accepted".to_owned(),
    };
    let what = format!("{}\n{before}: send again from line {first} on", error.what);
    CliError { what, ..error }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn full_disk_refuses_a_batch_without_ending_or_holding_up_the_input() {
        let (batch, mut tries) = ([(1, String::new()), (2, String::new())], 0);
        let send = async |_: SendEventsRequest| {
            tries += 1;
            assert_eq!(tries, 1);
            Err(CliError {
                server_code: Some("disk_full".to_owned()),
                ..CliError::new(exit_codes::CONNECTION, "no room")
            })
        };
        let (args, mut reply) = (SendEvents::default(), SendEventsReply::default());
        let posted = post(send, &args, &batch, true, &mut reply, &mut Runs::default()).await;
        assert!(posted.expect("the next batch may follow"));
        assert_eq!(
            Vec::from_iter(reply.events.iter().map(|event| event.problem.as_str())),
            ["no room"; 2]
        );
    }

    #[tokio::test]
    async fn what_takes_too_long_is_sent_in_halves_and_one_that_does_alone_is_reported() {
        let batch: Vec<_> = (1..=9).map(|line| (line, line.to_string())).collect();
        let mut ids = std::collections::BTreeSet::new();
        let send = async |request: SendEventsRequest| {
            assert!(
                ids.insert(request.request_id),
                "each request has an id of its own"
            );
            if request.events.len() > 3 || request.events.iter().any(|event| event == "5") {
                return Err(CliError {
                    server_code: Some("too_costly".to_owned()),
                    ..CliError::invalid("it takes too long")
                });
            }
            Ok(SendEventsReply {
                fired: request.events.len() as u32,
                events: vec![EventTaken::default(); request.events.len()],
                ..SendEventsReply::default()
            })
        };
        let (args, mut reply) = (SendEvents::default(), SendEventsReply::default());
        let posted = post(send, &args, &batch, false, &mut reply, &mut Runs::default()).await;
        posted.expect("sent");
        assert_eq!(reply.fired, 8);
        let told: Vec<_> = reply.events.iter().map(|event| event.problem.as_str()).collect();
        assert_eq!(told, ["", "", "", "", "it takes too long", "", "", "", ""]);
    }

    #[tokio::test]
    async fn a_cluster_that_is_away_is_waited_for_and_what_was_taken_is_known_when_it_ends() {
        let batch: Vec<_> = (1..=4).map(|line| (line, line.to_string())).collect();
        let mut ids = Vec::new();
        let send = async |request: SendEventsRequest| {
            ids.push(request.request_id);
            match ids.len() {
                1 => Err(CliError {
                    server_code: Some("full".to_owned()),
                    ..CliError::invalid("no room")
                }),
                3 => Err(CliError::new(exit_codes::CONNECTION, "it is away")),
                _ => Ok(SendEventsReply {
                    events: vec![EventTaken::default()],
                    ..SendEventsReply::default()
                }),
            }
        };
        let (args, mut reply) = (SendEvents::default(), SendEventsReply::default());
        let posted = post(send, &args, &batch[..2], false, &mut reply, &mut Runs::default()).await;
        posted.expect("sent");
        assert_eq!(reply.events.len(), 2);
        assert_eq!(ids[2], ids[3], "sent again under its id");
        assert_ne!(ids[1], ids[2]);

        let send = async |_: SendEventsRequest| Err(CliError::new(exit_codes::CONNECTION, "nobody is there"));
        let mut reply = SendEventsReply::default();
        let posted = post(send, &args, &batch, false, &mut reply, &mut Runs::default()).await;
        let error = posted.expect_err("nothing was ever taken: it is not waited for");
        let told = with_resume_line(error, &batch[reply.events.len() + 2..], true).what;
        assert!(
            told.contains("nobody is there") && told.contains("before line 3"),
            "{told}"
        );
    }
}
