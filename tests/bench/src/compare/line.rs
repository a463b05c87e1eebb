//! One line of a comparison.

use anyhow::Context as _;
use serde_json::{Value, json};

/// A measurement, or why there is none.
pub type Measured = Result<Value, String>;

/// What is compared.
pub struct Row<'a> {
    pub work: &'a str,
    pub peer: &'a str,
    /// The field of both measurements that holds the figure. Its name ends in its unit.
    pub figure: &'a str,
}

impl Row<'_> {
    /// `ratio` is Cordon's figure divided by the peer's. Without a peer it is null, and `missing` says why.
    pub fn line(&self, cordon: &Value, peer: &Measured) -> anyhow::Result<Value> {
        let figure = |line: &Value| {
            let figure = line[self.figure].as_f64().filter(|figure| *figure > 0.0);
            figure.with_context(|| format!("{}: {line} has no {} above zero", self.work, self.figure))
        };
        let own = figure(cordon)?;
        let mut line = json!({
            "work": self.work, "peer": self.peer, "ratio": null, "figure": self.figure, "of_cordon": own,
        });
        match peer {
            Ok(peer) => {
                let other = figure(peer)?;
                line["ratio"] = json!((own / other * 100.0).round() / 100.0);
                line["of_peer"] = json!(other);
                if let (Some(own), Some(other)) = (cordon.get("processor_us"), peer.get("processor_us")) {
                    line["processor_us"] = json!({"cordon": own, "peer": other});
                }
            }
            Err(why) => line["missing"] = json!(why),
        }
        Ok(line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROW: Row<'_> = Row {
        work: "commits",
        peer: "etcd",
        figure: "per_s",
    };

    #[test]
    fn line_divides_cordon_by_peer() {
        let peer = Ok(json!({"per_s": 300, "processor_us": 9}));
        let line = ROW
            .line(&json!({"per_s": 1000, "processor_us": 2}), &peer)
            .unwrap();
        assert_eq!(line["ratio"], 3.33);
        assert_eq!(line["processor_us"], json!({"cordon": 2, "peer": 9}));
    }

    #[test]
    fn line_without_peer_has_no_ratio() {
        let line = ROW
            .line(&json!({"per_s": 1000}), &Err("install it".into()))
            .unwrap();
        assert_eq!(
            (&line["ratio"], &line["missing"]),
            (&Value::Null, &json!("install it"))
        );
    }

    #[test]
    fn line_refuses_peer_that_did_nothing() {
        assert!(
            ROW.line(&json!({"per_s": 1000}), &Ok(json!({"per_s": 0})))
                .is_err()
        );
    }
}
