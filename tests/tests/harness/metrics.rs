//! Scrapes and probes coordinators.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use testbed::Node;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// The section that opens the listener on every coordinator.
pub const LISTENER: &str = "[metrics]\nlisten = '{address}:7405'\n";

/// One answer of `/metrics`.
pub struct Scrape {
    pub text: String,
    /// By the series, as the text spells it.
    samples: BTreeMap<String, f64>,
}

/// `host:port` of a node's listener.
pub fn endpoint(node: &Node) -> String {
    node.member.endpoint(7405)
}

/// The status and the body of the answer.
pub async fn get(endpoint: &str, path: &str) -> Result<(u16, String)> {
    let (mut stream, mut answer) = (TcpStream::connect(endpoint).await?, String::new());
    let request = format!("GET {path} HTTP/1.0\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    stream.read_to_string(&mut answer).await?;
    let (head, body) = answer.split_once("\r\n\r\n").context("no head")?;
    let status = head.split(' ').nth(1).context("no status")?;
    Ok((status.parse()?, body.to_owned()))
}

impl Scrape {
    /// Scrapes the nodes, and sums each series over them.
    pub async fn of(nodes: impl IntoIterator<Item = &Node>) -> Result<Scrape> {
        let (mut all, mut samples) = (String::new(), BTreeMap::new());
        for node in nodes {
            let (status, text) = get(&endpoint(node), "/metrics").await?;
            ensure!(status == 200, "{status}: {text}");
            for line in text.lines().filter(|line| !line.starts_with('#')) {
                let (series, value) = line.rsplit_once(' ').context("no value")?;
                *samples.entry(series.to_owned()).or_default() += value.parse::<f64>()?;
            }
            all += &text;
        }
        Ok(Scrape { text: all, samples })
    }

    /// The value of a series, given without `cordon_` and without quotes.
    pub fn get(&self, series: &str) -> Option<f64> {
        let is_it = |name: &str| name.replace('"', "").strip_prefix("cordon_") == Some(series);
        let found = self.samples.iter().find(|(name, _)| is_it(name));
        found.map(|(_, value)| *value)
    }

    /// Fails unless each series has its value.
    pub fn check(&self, expected: &[(&str, u32)]) -> Result<()> {
        for (series, value) in expected {
            let found = self.get(series);
            ensure!(
                found == Some(f64::from(*value)),
                "{series} is {found:?}, not {value}"
            );
        }
        Ok(())
    }
}
