//! Charts as inline SVG. Their places are percentages, so they fit any width and their text keeps its size.

use maud::{Markup, html};

use super::Tone;

/// The pixels above and below the columns, and their greatest height.
const TOP: f64 = 20.0;
const BOTTOM: f64 = 22.0;
const HEIGHT: f64 = 120.0;
/// The least height of a part.
const STROKE: f64 = 1.5;
/// From so many columns on, the middle one is named too.
const MIDDLE_FROM: usize = 14;

/// Columns side by side. The series of one column are stacked.
pub struct Columns<'a> {
    pub title: &'a str,
    pub series: &'a [(&'a str, Tone)],
    /// The name of each column, with a value for each series. A column without values is a gap.
    pub columns: Vec<(String, Vec<f64>)>,
    /// The top of the scale. None: the highest column.
    pub top: Option<f64>,
    /// A value in words.
    pub words: fn(f64) -> String,
}

impl Columns<'_> {
    pub fn draw(&self) -> Markup {
        self.draw_with_legend(&Vec::from_iter(
            self.series.iter().map(|(name, _)| (*name).to_owned()),
        ))
    }

    /// `legend` has words for each series.
    pub fn draw_with_legend(&self, legend: &[String]) -> Markup {
        let highest = self.columns.iter().map(|(_, values)| values.iter().sum::<f64>());
        let top = self.top.unwrap_or_else(|| highest.fold(1.0, f64::max));
        let width = 100.0 / self.columns.len().max(1) as f64;
        let ground = TOP + HEIGHT;
        let filled = || {
            self.columns
                .iter()
                .enumerate()
                .filter(|(_, (_, values))| !values.is_empty())
        };
        let newest = filled().next_back().map(|(_, column)| self.describe(column));
        html! {
            svg.chart role="img" width="100%" height=(ground + BOTTOM)
                aria-label={ (self.title) ". Last: " (newest.unwrap_or_default()) } {
                text x="0" y=(TOP - 6.0) { ((self.words)(top)) }
                @for y in [TOP, TOP + HEIGHT / 2.0, ground] { line x1="0" x2="100%" y1=(y) y2=(y) {} }
                @for (at, column) in filled() {
                    g {
                        title { (self.describe(column)) }
                        @for (tone, y, height) in self.stack(&column.1, top) {
                            rect class=(tone.class()) x=(percent((at as f64 + 0.15) * width)) width=(percent(0.7 * width))
                                y=(format!("{y:.1}")) height=(format!("{height:.1}")) {}
                        }
                    }
                }
                @if let (Some(first), Some(last)) = (self.columns.first(), self.columns.last()) {
                    text x="0" y=(ground + 16.0) { (first.0) }
                    @if self.columns.len() >= MIDDLE_FROM {
                        @let middle = self.columns.len() / 2;
                        text x=(percent((middle as f64 + 0.5) * width)) y=(ground + 16.0) text-anchor="middle" { (self.columns[middle].0) }
                    }
                    text x="100%" y=(ground + 16.0) text-anchor="end" { (last.0) }
                }
            }
            div.row { @for ((_, tone), words) in self.series.iter().zip(legend) { (super::badge(*tone, words)) } }
        }
    }

    /// The tone, the top and the height of each part. A column of zeros is a stroke, so that it differs from a gap.
    fn stack(&self, values: &[f64], top: f64) -> Vec<(Tone, f64, f64)> {
        let is_zero = values.iter().all(|value| *value == 0.0);
        let mut y = TOP + HEIGHT;
        if is_zero {
            return vec![(Tone::Plain, y - STROKE, STROKE)];
        }
        let parts = self.series.iter().zip(values).filter(|(_, value)| **value > 0.0);
        let parts = parts.map(|((_, tone), value)| {
            let height = (value / top * HEIGHT).max(STROKE);
            y -= height;
            (*tone, y, height)
        });
        parts.collect()
    }

    fn describe(&self, (name, values): &(String, Vec<f64>)) -> String {
        let parts = self.series.iter().zip(values);
        let parts = parts.map(|((series, _), value)| format!("{series} {}", (self.words)(*value)));
        format!("{name}: {}", Vec::from_iter(parts).join(", "))
    }
}

/// A bar for a cell, beside its number.
pub fn bar(tone: Tone, part: u64, whole: u64) -> Markup {
    let share = 100.0 * part as f64 / whole.max(1) as f64;
    html! {
        svg.chart.share aria-hidden="true" width="100%" height="8" {
            rect class=(tone.class()) width=(percent(share.max(1.0))) height="8" rx="2" {}
        }
    }
}

/// One bar of several parts, beside their numbers. The smallest part stays visible.
pub fn shares(parts: &[(Tone, u64)]) -> Markup {
    let least = parts.iter().map(|(_, count)| *count as f64).sum::<f64>() / 100.0;
    let weight = |count: u64| (count as f64).max(least);
    let whole: f64 = parts.iter().map(|(_, count)| weight(*count)).sum();
    let placed = parts.iter().scan(0.0, |end, (tone, count)| {
        let width = 100.0 * weight(*count) / whole;
        *end += width;
        Some((tone, *end - width, width))
    });
    html! {
        svg.chart.shares aria-hidden="true" width="100%" height="10" {
            @for (tone, x, width) in placed { rect class=(tone.class()) x=(percent(x)) width=(percent(width)) height="10" {} }
        }
    }
}

fn percent(value: f64) -> String {
    format!("{value:.2}%")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_stacked_to_scale_and_a_gap_has_none() {
        let chart = Columns {
            title: "Runs",
            series: &[("good", Tone::Good), ("bad", Tone::Bad)],
            columns: vec![
                ("a".into(), vec![3.0, 1.0]),
                ("b".into(), vec![]),
                ("c".into(), vec![2.0, 0.0]),
            ],
            top: None,
            words: |count| count.to_string(),
        };
        let svg = chart.draw().0;
        assert_eq!(svg.matches("<rect").count(), 3, "{svg}");
        for part in [
            r#"y="50.0" height="90.0""#,
            r#"y="20.0" height="30.0""#,
            "Last: c: good 2, bad 0",
        ] {
            assert!(svg.contains(part), "{part}: {svg}");
        }
    }
}
