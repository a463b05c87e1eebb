//! Hides arguments in an incident, in the records of its runs, and in its report.

use std::sync::Arc;

use catalogue::contain::{Change, Proposal};
use catalogue::trace::Step;

use super::json::{hide_in_json, hide_in_value};
use super::{hide_in_item, hide_in_line, hide_in_measure, hide_in_sentence};
use crate::overview::TimelineLine;
use crate::{Attack, Overview, Report, RunRecord};

impl Report {
    /// Call it before the first run is added. It also covers the runs and the story that are added later.
    pub fn hide_arguments(&mut self) {
        self.hides_arguments = true;
        let tables = self.tables.iter_mut().chain([&mut self.events]);
        let rows = tables.flat_map(|table| &mut table.rows);
        rows.chain([&mut self.finding]).for_each(hide_in_value);
    }
}

impl Overview {
    /// Call it after the story and the proposal were added.
    pub fn hide_arguments(&mut self) {
        hide_in_attack(&mut self.attack);
        let tasks = self.tasks.iter_mut().map(|task| &mut task.text);
        hide_in_sentences(tasks.chain([&mut self.description]));
        self.timeline.iter_mut().for_each(hide_in_entry);
        for measure in &mut self.measures {
            measure.subject = hide_in_measure(measure.kind, &measure.subject);
        }
    }
}

impl RunRecord {
    pub(crate) fn without_arguments(&self) -> RunRecord {
        let mut run = self.clone();
        let values = [&mut run.inputs, &mut run.event, &mut run.group].into_iter();
        values
            .chain(&mut run.outputs)
            .map(Arc::make_mut)
            .for_each(hide_in_value);
        for step in &mut run.steps {
            let of_tasks = (step.tasks.iter_mut())
                .flat_map(|task| [&mut task.item, &mut task.parameters, &mut task.output]);
            for json in of_tasks.chain([&mut step.parameters, &mut step.output]).flatten() {
                *json = hide_in_json(json).into();
            }
        }
        run
    }
}

fn hide_in_attack(attack: &mut Attack) {
    attack.data_sent_to = Some(attack.destinations_of_data());
    if let Some(story) = &mut attack.story {
        story
            .steps
            .iter_mut()
            .chain(&mut story.entry)
            .for_each(hide_in_step);
        let ends = story.trail_ends.iter_mut().map(|end| &mut end.text);
        hide_in_sentences(ends.chain([&mut story.summary]));
    }
    attack.added.iter_mut().for_each(hide_in_step);
    hide_in_sentences(attack.innocent.values_mut());
    for way in &mut attack.ways_back {
        // Below feature level 5, the text of an item was stored with the line that it removes.
        let mut items = attack.response.iter().flat_map(|response| &response.ways);
        if let Some(item) = items.find(|item| item.id == way.id) {
            way.text = way.text.replace(&item.text, &item.text_without_arguments());
        }
    }
    if let Some(proposal) = &mut attack.proposal {
        hide_in_proposal(proposal);
    }
    if let Some(response) = &mut attack.response {
        hide_in_sentences(&mut response.gaps);
        for way in &mut response.ways {
            way.text = way.text_without_arguments();
            if let Some((kind, subject)) = &mut way.measure {
                *subject = hide_in_measure(*kind, subject);
            }
        }
    }
}

fn hide_in_step(step: &mut Step) {
    // A story of an earlier version has these facts only in `record`.
    (step.kind, step.root) = (step.row_kind(), step.as_root());
    step.record = hide_in_line(&step.record);
    step.command = step.command.as_deref().map(hide_in_line);
    hide_in_sentences(step.why.iter_mut().flatten().chain([&mut step.text]));
}

fn hide_in_proposal(proposal: &mut Proposal) {
    hide_in_sentences(proposal.tasks.iter_mut().chain(&mut proposal.gaps));

    for item in &mut proposal.items {
        item.text = hide_in_item(item);
        if let Change::Lines { text, .. } = &mut item.change {
            *text = hide_in_line(text);
        }
    }
}

/// An entry's note is found by its length.
fn hide_in_entry(entry: &mut TimelineLine) {
    let (change, note) = entry
        .text
        .split_at(entry.text.len() - entry.note().map_or(0, str::len));
    let note = hide_in_sentence(note);
    entry.text = hide_in_sentence(change) + &note;
    if let Some(facts) = &mut entry.facts {
        facts.note_bytes = facts.note_bytes.map(|_| note.len());
    }
}

fn hide_in_sentences<'a>(sentences: impl IntoIterator<Item = &'a mut String>) {
    for sentence in sentences {
        *sentence = hide_in_sentence(sentence);
    }
}
