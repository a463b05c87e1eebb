//! `intel.lookup` over lists that nginx serves, and the allow list.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use testbed::servers::{Recipe, Server};

use crate::harness::{Cordon, eventually, on_loopback};

const LISTS: [(&str, &str); 5] = [
    ("ips", "lists/ips.txt"),
    ("urls", "lists/urls.csv"),
    ("misp", "misp/manifest.json"),
    ("busy", "busy/"),
    ("slow", "slow/large.txt"),
];

#[test]
fn lists_are_refreshed_and_say_when_they_are_stale() {
    on_loopback(async |mut world| {
        let nginx = Server::start(&mut world, Recipe::Intel).await?;
        std::fs::write(nginx.path("www/large.txt"), "192.0.2.1\n".repeat(10_000))?;
        let (address, ca) = (nginx.address(), nginx.path("ca.pem"));
        let toml = LISTS.map(|(name, path)| {
            format!("[connections.{name}]\nkind = \"list\"\nurl = \"https://{address}/{path}\"\nca_file = {ca:?}\nrefresh = \"1s\"\n")
        });
        let cordon = Cordon::start(&mut world, &toml.concat()).await?;
        check_formats(&cordon).await?;
        check_failing_providers(&cordon).await?;
        check_allow_list(&cordon).await?;
        check_refresh(&cordon, &nginx).await?;
        nginx.stop().await?;
        answer_when(&cordon, "127.0.68.1", true).await?;
        Ok(())
    });
}

async fn lookup(cordon: &Cordon, kind: &str, value: &str, provider: &str) -> Result<Value> {
    cordon
        .action(
            "intel.lookup",
            json!({"type": kind, "value": value, "providers": [provider]}),
        )
        .await
}

async fn check_formats(cordon: &Cordon) -> Result<()> {
    let listed = lookup(cordon, "ip", "127.0.67.200", "ips").await?;
    assert_eq!(
        listed["answers"],
        json!([{"provider": "ips", "verdict": "malicious", "score": 100, "matched": "127.0.67.0/24",
            "message": "warning: the entry 127.0.67.0/24 includes private addresses, which your own hosts may have"}])
    );
    let unlisted = lookup(cordon, "ip", "127.0.68.1", "ips").await?;
    assert!(
        unlisted["verdict"] == "unknown" && unlisted["complete"] == true,
        "{unlisted}"
    );
    assert_eq!(
        lookup(cordon, "url", "hxxps://LOGIN.example[.]org", "urls").await?["score"],
        100
    );
    let hash = lookup(cordon, "sha256", &"AB".repeat(32), "misp").await?;
    assert_eq!(hash["answers"][0]["tags"], json!(["Phishing of December"]));
    Ok(())
}

async fn check_failing_providers(cordon: &Cordon) -> Result<()> {
    let playbook = "{playbook: p, version: 1, steps: {ask: {do: intel.lookup, timeout: {attempt: 3s, queue: 1s}, \
                    with: {type: ip, value: 127.0.66.6, providers: [ips, busy, slow, absent]}}}}";
    let found = cordon.playbook(playbook, json!({})).await?.output("ask")?;
    assert!(
        found["verdict"] == "malicious" && found["complete"] == false,
        "{found}"
    );
    assert_eq!(
        [1, 2, 3].map(|at| &found["answers"][at]["error"]),
        ["rate_limited", "timeout", "not_configured"]
    );
    let with = json!({"type": "ip", "value": "127.0.66.6", "providers": ["busy", "absent"]});
    assert_eq!(
        cordon.failure("intel.lookup", with).await?.error_code,
        "rate_limited"
    );
    Ok(())
}

async fn check_allow_list(cordon: &Cordon) -> Result<()> {
    let added = cordon.json(&[
        "allowlist",
        "add",
        "127.0.67.9/29",
        "*.Own.example[.]org",
        "--reason",
        "ours",
    ])?;
    assert_eq!(added["added"], json!(["*.own.example.org", "127.0.67.8/29"]));
    for (kind, value, provider, verdict) in [
        ("ip", "127.0.67.10", "ips", "benign"),
        ("url", "https://a.own.example.org/x", "misp", "benign"),
        (
            "url",
            "https://a.own.example.org@example.org/",
            "misp",
            "malicious",
        ),
        (
            "url",
            "https://example.org\\@a.own.example.org/",
            "misp",
            "malicious",
        ),
        ("email", "pay@a.own.example.org", "misp", "malicious"),
    ] {
        assert_eq!(
            lookup(cordon, kind, value, provider).await?["verdict"],
            verdict,
            "{value}"
        );
    }
    for wrong in ["0.0.0.0/0", "192.0.2.256", "192.0.2.1:22", "abc", "*.org"] {
        assert_eq!(
            cordon
                .try_cli(&["allowlist", "add", wrong, "--reason", "x"])?
                .status
                .code(),
            Some(7),
            "{wrong}"
        );
    }
    cordon.cli(&["allowlist", "remove", "127.0.67.8/29", "*.own.example.org"])?;
    assert_eq!(cordon.json(&["allowlist", "list"])?, json!([]));
    Ok(())
}

async fn check_refresh(cordon: &Cordon, nginx: &Server) -> Result<()> {
    eventually("conditional requests", async || {
        let log = std::fs::read_to_string(nginx.path("access.log"))?;
        let count = |path: &str, status: &str| {
            log.lines()
                .filter(|line| line.contains(path) && line.contains(status))
                .count()
        };
        ensure!(
            count("ips.txt", "\" 304 ") > 0 && count("manifest.json", "\" 304 ") > 0,
            "{log}"
        );
        assert_eq!(
            (count("ips.txt", "\" 200 "), count("/misp/", "\" 200 ")),
            (1, 2),
            "{log}"
        );
        Ok(())
    })
    .await?;
    let file = nginx.path("www/lists/ips.txt");
    std::fs::write(&file, "<html><body>Access denied for 127.0.68.1</body></html>")?;
    let stale = answer_when(cordon, "127.0.66.6", true).await?;
    assert!(stale["message"].to_string().contains("stale since"), "{stale}");
    assert_eq!(
        lookup(cordon, "ip", "127.0.68.1", "ips").await?["verdict"],
        "unknown"
    );
    assert_eq!(
        cordon.try_cli(&["connection", "test", "ips"])?.status.code(),
        Some(1)
    );

    std::fs::write(&file, "127.0.68.1\n")?;
    answer_when(cordon, "127.0.68.1", false).await?;
    assert_eq!(
        lookup(cordon, "ip", "127.0.66.6", "ips").await?["verdict"],
        "unknown"
    );
    Ok(())
}

/// Waits until the list `ips` has an address, and is stale or not.
async fn answer_when(cordon: &Cordon, address: &str, is_stale: bool) -> Result<Value> {
    eventually("the refresh", async || {
        let found = lookup(cordon, "ip", address, "ips").await?;
        ensure!(
            found["verdict"] == "malicious" && found["complete"] == !is_stale,
            "{found}"
        );
        Ok(found["answers"][0].clone())
    })
    .await
}
