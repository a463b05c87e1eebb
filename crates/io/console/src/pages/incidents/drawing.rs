//! Draws what an incident's alerts name. A line joins two things that one rule names together.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use triage::{Entity, Story};

use crate::ui;

const PER_COLUMN: usize = 6;
const WIDTH: usize = 156;
const HEIGHT: usize = 42;
const STEP_X: usize = 188;
const STEP_Y: usize = 52;

pub(super) fn draw(story: &Story) -> Markup {
    let (mut columns, mut seen) = ([const { Vec::<&Entity>::new() }; 3], BTreeSet::new());
    let named = story
        .gravest_rows()
        .into_iter()
        .flat_map(|row| row.subject.iter().chain(&row.entities));
    for entity in named.filter(|entity| seen.insert(*entity)) {
        let column = &mut columns[match entity {
            Entity::Address(_) => 0,
            Entity::Host(_) => 1,
            Entity::Workload(_) | Entity::Container(_) => 1,
            Entity::Account(_) | Entity::Hash(_) | Entity::Image(_) => 2,
        }];
        column.extend((column.len() < PER_COLUMN).then_some(entity));
    }
    let columns = Vec::from_iter(columns.iter().filter(|column| !column.is_empty()));
    let Some(rows) = columns.iter().map(|column| column.len()).max() else {
        return html! {};
    };
    let mut places = BTreeMap::new();
    for (x, column) in columns.iter().enumerate() {
        let top = (rows - column.len()) * STEP_Y / 2;
        places.extend(
            column
                .iter()
                .enumerate()
                .map(|(y, entity)| (*entity, (1 + x * STEP_X, 1 + top + y * STEP_Y))),
        );
    }
    let pairs = story
        .rows
        .iter()
        .flat_map(|row| row.entities.iter().map(|other| (row.subject.as_ref(), other)));
    let lines = BTreeSet::from_iter(
        pairs.filter_map(|(one, other)| Some(line(*places.get(one?)?, *places.get(other)?))),
    );
    let (width, height) = (columns.len() * STEP_X - 12, rows * STEP_Y - 8);
    let label = Vec::from_iter(
        places
            .keys()
            .map(|entity| format!("{} {}", entity.kind(), ui::short(entity.name(), 80))),
    );
    let body = html! {
        div.graph.entities {
            svg width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) } role="img" aria-label=(label.join(", ")) {
                @for line in &lines { path d=(line) {} }
                @for (entity, (x, y)) in &places {
                    g class=(if matches!(entity, Entity::Host(_)) { "busy" } else { "plain" }) {
                        title { (ui::short(entity.name(), 80)) }
                        rect x=(x) y=(y) width=(WIDTH) height=(HEIGHT) rx="6" {}
                        text.name x=(x + 8) y=(y + 18) { (ui::short(entity.name(), 15)) }
                        text x=(x + 8) y=(y + 34) { (entity.kind()) }
                    }
                }
            }
        }
        @if seen.len() > places.len() { p.muted { (seen.len() - places.len()) " more are not drawn." } }
    };
    ui::card("Hosts, accounts and addresses", body)
}

/// A curve between two boxes. Within one column it bends out to the right.
fn line(one: (usize, usize), other: (usize, usize)) -> String {
    let (left, right) = (one.min(other), one.max(other));
    let (from_x, from_y, to_y) = (left.0 + WIDTH, left.1 + HEIGHT / 2, right.1 + HEIGHT / 2);
    let (bend, to_x) = (from_x + (STEP_X - WIDTH) / 2, right.0.max(from_x));
    format!("M{from_x} {from_y}C{bend} {from_y} {bend} {to_y} {to_x} {to_y}")
}
