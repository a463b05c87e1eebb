//! What the intruder has destroyed or changed of the team's own.

use std::collections::BTreeSet;

use catalogue::trace::{Certainty, Detail, Indicator, IndicatorKind, Traced};

use crate::text::{Text, list_of, name, say, say_if_any};

/// Empty if no record shows any damage.
pub(crate) fn describe(story: &Traced) -> Text {
    let wiping = story.steps.iter().filter(|step| step.destroys_data());
    let wiped = BTreeSet::from_iter(wiping.map(|step| step.host.clone()));
    let mut text = say_if_any(
        "They deleted backups or the content of a database on {}. ",
        &wiped,
    );
    for (detail, template) in [
        (Some(Detail::Destroyed), "They deleted or overwrote {}. "),
        (Some(Detail::Moved), "They moved {} away. "),
        (None, "They edited {}. "),
    ] {
        let is_wanted = |file: &&Indicator| {
            (file.kind, file.detail, file.last_link)
                == (IndicatorKind::ChangedFile, detail, Some(Certainty::Recorded))
        };
        let files = story.indicators.iter().filter(is_wanted);
        let named = files.clone().map(|file| {
            let path = file.moved_from.as_ref().unwrap_or(&file.value);
            say(
                "{} on {}",
                [name(path), name(file.host.as_deref().unwrap_or_default())],
            )
        });
        if let total @ 1.. = files.count() {
            text += say(template, [list_of(total, named)]);
        }
    }
    text.trimmed()
}
