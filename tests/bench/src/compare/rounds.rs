//! Alternating rounds, and the median and spread of what they measured.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

/// A measurement, or why there is none.
pub type Measured = Result<Value, String>;

/// The rows of a comparison, with the figures of the rounds so far.
#[derive(Default)]
pub struct Rounds {
    rows: Vec<Row>,
}

#[derive(Default)]
struct Row {
    work: String,
    peer: String,
    figure: String,
    /// Cordon's figures, and the peer's.
    figures: [Vec<f64>; 2],
    processor_us: [Vec<f64>; 2],
    /// The cores that a peer's single-threaded part used. Near one, that part was its limit.
    service_cores: Vec<f64>,
    missing: Option<String>,
}

impl Rounds {
    /// Repeats `round`, then prints a line for each row. A round measures each side once, so the sides alternate and
    /// the machine's noise hits them alike.
    pub async fn alternate(
        count: u16,
        mut round: impl AsyncFnMut(&mut Rounds) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut rounds = Rounds::default();
        for _ in 0..count {
            Box::pin(round(&mut rounds)).await?;
        }
        for row in &rounds.rows {
            println!("{}", row.line());
        }
        Ok(())
    }

    /// Adds one round to a row. `figure` is the field of both measurements that is compared; its name ends in its unit.
    pub fn record(
        &mut self,
        work: &str,
        peer: &str,
        figure: &str,
        ours: &Value,
        theirs: &Measured,
    ) -> anyhow::Result<()> {
        let is_same = |row: &Row| row.work == work && row.peer == peer && row.figure == figure;
        let place = self.rows.iter().position(is_same).unwrap_or_else(|| {
            self.rows.push(Row {
                work: work.to_owned(),
                peer: peer.to_owned(),
                figure: figure.to_owned(),
                ..Row::default()
            });
            self.rows.len() - 1
        });
        let row = &mut self.rows[place];
        for (side, line) in std::iter::once(ours).chain(theirs).enumerate() {
            let value = line[figure].as_f64();
            let value = value.with_context(|| format!("{work}: {line} has no {figure}"))?;
            ensure!(value > 0.0, "{work}: {figure} is not above zero in {line}");
            row.figures[side].push(value);
            row.processor_us[side].extend(line["processor_us"].as_f64());
            row.service_cores.extend(line["service_cores"].as_f64());
        }
        if let Err(why) = theirs {
            row.missing = Some(why.clone());
        }
        Ok(())
    }
}

impl Row {
    /// A round's ratio is Cordon's figure divided by the peer's. The line has medians, and `spread` has the least and the
    /// greatest of each. Without a peer `ratio` is null, and `missing` says why.
    fn line(&self) -> Value {
        let [ours, theirs] = &self.figures;
        let ratios = Vec::from_iter(ours.iter().zip(theirs).map(|(own, other)| own / other));
        let mut line = json!({
            "work": self.work, "peer": self.peer, "ratio": null, "figure": self.figure, "rounds": ours.len(),
        });
        for (name, values) in [("ratio", &ratios), ("of_cordon", ours), ("of_peer", theirs)] {
            if let Some([least, median, greatest]) = summarize(values) {
                line[name] = json!(median);
                line["spread"][name] = json!([least, greatest]);
            }
        }
        for (name, values) in ["cordon", "peer"].into_iter().zip(&self.processor_us) {
            if let Some([_, median, _]) = summarize(values) {
                line["processor_us"][name] = json!(median);
            }
        }
        if let Some([_, median, _]) = summarize(&self.service_cores) {
            line["service_cores"] = json!(median);
        }
        if let Some(why) = &self.missing {
            line["missing"] = json!(why);
        }
        line
    }
}

/// The least value, the median and the greatest, to three decimals.
fn summarize(values: &[f64]) -> Option<[f64; 3]> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let last = sorted.len().checked_sub(1)?;
    let median = sorted[last / 2].midpoint(sorted[last.div_ceil(2)]);
    Some([sorted[0], median, sorted[last]].map(|value| (value * 1e3).round() / 1e3))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(measured: &[(u32, Result<u32, &str>)]) -> anyhow::Result<Value> {
        let mut rounds = Rounds::default();
        for (ours, theirs) in measured {
            let ours = json!({"per_s": ours, "processor_us": 2});
            let theirs = theirs.map(|per_s| json!({"per_s": per_s, "processor_us": 9}));
            rounds.record("commits", "etcd", "per_s", &ours, &theirs.map_err(str::to_owned))?;
        }
        Ok(rounds.rows[0].line())
    }

    #[test]
    fn line_divides_cordon_by_peer_in_each_round() {
        let line = line(&[(1000, Ok(300)), (900, Ok(100)), (200, Ok(200))]).unwrap();
        assert_eq!(line["ratio"], 3.333);
        assert_eq!(line["of_cordon"], 900.0);
        assert_eq!(line["spread"]["ratio"], json!([1.0, 9.0]));
        assert_eq!(line["processor_us"], json!({"cordon": 2.0, "peer": 9.0}));
    }

    #[test]
    fn line_without_peer_has_no_ratio() {
        let line = line(&[(1000, Err("install it"))]).unwrap();
        assert_eq!(
            (&line["ratio"], &line["missing"]),
            (&Value::Null, &json!("install it"))
        );
    }

    #[test]
    fn line_refuses_peer_that_did_nothing() {
        assert!(line(&[(1000, Ok(0))]).is_err());
    }
}
