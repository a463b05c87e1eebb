//! Prints groups of alerts.

use triage::{Entity, Story};

use crate::{
    error::Result,
    output::{Output, clean, column, moment},
};

pub(super) fn list(out: Output, stories: &[Story]) -> Result<()> {
    let text = column::text;
    let columns = [
        column::name("group"),
        text("priority"),
        text("score"),
        text("alerts"),
        column::time("began"),
        text("category").extra(),
        text("title"),
    ];
    out.list(stories, columns, |story| {
        [
            story.group.clone(),
            story.priority.clone(),
            story.score.to_string(),
            story.alerts.to_string(),
            moment(story.first_ms),
            story.category.clone(),
            story.title.clone(),
        ]
    })
}

pub(super) fn with_title(out: Output, story: &Story) -> String {
    format!(
        "{}, score {}: {}\n{}",
        clean(&story.group),
        story.score,
        clean(&story.title),
        describe(out, story)
    )
}

/// Why it ranks where it does, and its alerts by rule and time.
pub(in crate::commands) fn describe(out: Output, story: &Story) -> String {
    let reasons = out.wrapped(&story.reasons, ["points", "why"], |reason| {
        [reason.points.to_string(), reason.text.clone()]
    });
    let text = column::text;
    let columns = [
        column::time("first"),
        column::time("last").extra(),
        text("alerts"),
        text("severity"),
        text("about"),
        text("rule"),
        text("names").extra(),
    ];
    let rows = out.rows(&story.rows, columns, |row| {
        let names = Vec::from_iter(row.entities.iter().map(Entity::name)).join(",");
        [
            moment(row.first_ms),
            moment(row.last_ms),
            row.alerts.to_string(),
            row.severity.clone(),
            row.place.clone(),
            row.title.clone(),
            names,
        ]
    });
    format!("\n{reasons}\n{rows}")
}
