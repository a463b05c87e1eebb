//! The incidents of the last weeks, by day and by how they ended.

use engine::command::incidents::IncidentVerdict;
use maud::{Markup, html};
use proto::v1::IncidentSummary;

use crate::{
    error::Result,
    fleet::survey::{DAYS, History},
    ui::{self, Tone, chart},
};

const DAY_MS: u64 = 86_400_000;
const SERIES: [(&str, Tone); 4] = [
    ("true positive", Tone::Bad),
    ("still open", Tone::Warn),
    ("inconclusive", Tone::Busy),
    ("false or benign", Tone::Plain),
];

pub(super) fn card(history: &Result<History>) -> Markup {
    let body = match history {
        Ok(history) => draw(history),
        Err(error) => error.notice(),
    };
    let title = format!("Incidents of the last {} weeks", DAYS / 7);
    ui::card_with(
        &title,
        html! { a href="incidents?all=true" { "See them all" } },
        body,
    )
}

fn draw(history: &History) -> Markup {
    let first_day = (program::now_ms() / DAY_MS + 1).saturating_sub(DAYS);
    let days = count(&history.incidents, first_day);
    if days.iter().flatten().all(|count| *count == 0) {
        return html! { p.muted { "No incident was opened." } };
    }
    let names =
        [0, 1, 2, 3].map(|at| format!("{} {}", days.iter().map(|day| day[at]).sum::<u32>(), SERIES[at].0));
    let columns = (first_day..)
        .zip(&days)
        .map(|(day, counts)| (ui::day(day * DAY_MS), counts.map(f64::from).to_vec()));
    let chart = chart::Columns {
        title: "Incidents by day",
        series: &SERIES,
        columns: columns.collect(),
        top: None,
        words: |count| count.to_string(),
    };
    html! {
        @if history.is_cut { p.muted { "Only the newest " (history.incidents.len()) " incidents are counted." } }
        (chart.draw_with_legend(&names))
    }
}

/// For each day, the counts of the [`SERIES`]. A duplicate is counted in the incident that took it in.
fn count(incidents: &[IncidentSummary], first_day: u64) -> Vec<[u32; 4]> {
    let mut days = vec![[0; 4]; DAYS as usize];
    for incident in incidents {
        let series = match incident
            .verdict
            .as_deref()
            .map(|name| serde_json::from_value(name.into()))
        {
            Some(Ok(IncidentVerdict::TruePositive)) => 0,
            None => 1,
            Some(Ok(IncidentVerdict::Inconclusive) | Err(_)) => 2,
            Some(Ok(IncidentVerdict::FalsePositive | IncidentVerdict::Benign)) => 3,
            Some(Ok(IncidentVerdict::Duplicate)) => continue,
        };
        // The cluster's clock may be ahead of this computer's.
        if let Some(day) = (incident.opened_at_ms / DAY_MS).checked_sub(first_day) {
            days[day.min(DAYS - 1) as usize][series] += 1;
        }
    }
    days
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weeks_count_each_incident_once_on_its_day() {
        let incidents = [
            (9, Some("benign")),
            (10, Some("true_positive")),
            (10, Some("duplicate")),
            (10, Some("false_positive")),
            (37, None),
        ];
        let incidents = incidents.map(|(day, verdict)| IncidentSummary {
            opened_at_ms: day * DAY_MS + 1,
            verdict: verdict.map(str::to_owned),
            ..Default::default()
        });
        let days = count(&incidents, 10);
        assert_eq!((days[0], days[27]), ([1, 0, 0, 1], [0, 1, 0, 0]));
        assert_eq!(days.iter().flatten().sum::<u32>(), 3);
    }
}
