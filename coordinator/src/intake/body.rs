//! Turns the body of a request into events.

use std::ops::ControlFlow;
use std::sync::Arc;

use engine::command::HookFormat;
use engine::events::{Event, EventProblem, Source, from_value, read, read_any};
use expr::eval::steps_taken;
use mapping::records::{self, Framing, ParsedRecord};
use mapping::{Mapping, Received, Recent};

use super::Intake;
use super::media::Media;
use crate::error::ApiError;

/// The size of all events of one body. A mapping can make them larger than the body.
const BODY_EVENTS_BYTES_MAX: usize = 16 << 20;
/// The steps of expressions for one body. They are counted, not timed: a busy machine must not refuse a body for good.
const BODY_STEPS_MAX: u64 = 20_000_000;

/// How a body becomes events.
pub(crate) enum Format {
    /// With the class of objects that name none.
    Ocsf(Option<String>),
    Webhook(String),
    Mapping(Arc<Mapping>),
}

/// What a record of a body has become.
pub(crate) enum Entry {
    Event(Event),
    Ignored,
    Refused(String),
}

/// An entry with its line, or with its number in a list.
pub(crate) type Line = (u64, Entry);

impl From<Result<Event, EventProblem>> for Entry {
    fn from(read: Result<Event, EventProblem>) -> Entry {
        read.map_or_else(|problem| Entry::Refused(problem.to_string()), Entry::Event)
    }
}

impl Intake {
    pub(crate) async fn format(&self, format: HookFormat) -> Result<Format, ApiError> {
        Ok(match format {
            HookFormat::Ocsf(class) => Format::Ocsf(class),
            HookFormat::Webhook(name) => Format::Webhook(name),
            HookFormat::Mapping(name) => Format::Mapping(self.mapping(&name).await?),
        })
    }
}

impl Format {
    /// Reads a whole body. The error names the limit that it exceeds.
    pub(crate) fn read(
        &self,
        mut body: &[u8],
        media: &Media,
        received: Received,
        recent: &mut Recent,
        entries_max: usize,
    ) -> Result<Vec<Line>, String> {
        let (mut lines, mut size_bytes, mut exceeded) = (Vec::new(), 0, None);
        let steps_before = steps_taken();
        let mut add = |line, entry| {
            if let Entry::Event(event) = &entry {
                size_bytes += event.text.len();
            }
            lines.push((line, entry));
            exceeded = if lines.len() > entries_max {
                Some(format!("it has more than {entries_max} events"))
            } else if size_bytes > BODY_EVENTS_BYTES_MAX {
                Some(format!("its events have more than {BODY_EVENTS_BYTES_MAX} bytes"))
            } else if steps_taken() - steps_before > BODY_STEPS_MAX {
                Some(format!("mapping it takes more than {BODY_STEPS_MAX} steps"))
            } else {
                return ControlFlow::Continue(());
            };
            ControlFlow::Break(())
        };
        let framing = match self {
            Format::Mapping(mapping) => mapping.framing(),
            Format::Ocsf(_) | Format::Webhook(_) => Framing::Json,
        };
        let mut add_record = |(line, record): ParsedRecord| match (record, self) {
            (Err(problem), _) => add(line, Entry::Refused(problem)),
            (Ok(text), Format::Ocsf(class)) => add(line, read(&text, class.as_deref()).into()),
            (Ok(text), Format::Webhook(name)) => {
                add(line, read_any(&text, Source::Webhook(name.clone())).into())
            }
            (Ok(text), Format::Mapping(mapping)) => {
                mapping.for_each_after(recent, &text, received, &mut |mapped| match mapped {
                    Ok(Some(event)) => add(line, from_value(event).into()),
                    Ok(None) => add(line, Entry::Ignored),
                    Err(problem) => add(line, Entry::Refused(problem.to_string())),
                })
            }
        };
        let object = if self.takes(media) {
            media.to_object(body)
        } else {
            None
        };
        match object {
            // It is the only record, so there is nothing to stop.
            Some(object) => _ = add_record((1, object.map(|object| object.to_string()))),
            None => records::read(&mut body, framing, false, &mut add_record),
        }
        exceeded.map_or(Ok(lines), |limit| Err(format!("{limit}: send fewer at once")))
    }

    /// Whether a body of this type can become one object. A mapping reads text by its own rules, and OCSF is always JSON.
    fn takes(&self, media: &Media) -> bool {
        match self {
            Format::Webhook(_) | Format::Ocsf(Some(_)) => true,
            Format::Mapping(mapping) => mapping.framing() == Framing::Json && *media != Media::Text,
            Format::Ocsf(None) => false,
        }
    }
}
