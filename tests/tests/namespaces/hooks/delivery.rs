//! What becomes of a request, and what its sender is told.

use anyhow::ensure;
use serde_json::json;
use testbed::HookClient;

use super::{EVENT, SENDER, Site, alert, bearer, shell};
use crate::harness::{eventually, on_loopback};
use crate::needs::{Test, require_programs, tests};

pub const TESTS: &[Test] = tests![
    the_dry_run_and_the_answer_agree_on_each_event_and_each_run,
    retries_at_any_coordinator_start_nothing_twice_and_a_minority_accepts_nothing,
    each_bad_request_has_its_status_and_one_sender_does_not_throttle_another,
    the_mapping_of_the_manual_is_published_and_used,
    a_hooks_mapping_remembers_earlier_lines_after_a_restart
];

fn the_dry_run_and_the_answer_agree_on_each_event_and_each_run() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let token = bearer(&site.secret("hook create wazuh --mapping wazuh")?);
        // The last record is broken, and has a whole alert inside.
        let broken = format!("{{\"alerts\": [\n{}", alert(12, "192.0.2.9"));
        let body = [
            alert(12, "192.0.2.1"),
            alert(3, "192.0.2.2"),
            alert(12, "-"),
            "{}\n".into(),
            broken,
        ]
        .concat();
        site.write("alerts.json", &body)?;
        let (code, tested, _) = site.cli("event test @alerts.json --mapping wazuh")?;
        let trigger = |at: usize| &tested["events"][at]["triggers"][0];
        assert_eq!(
            json!([0, 1, 2].map(|at| &trigger(at)["outcome"])),
            json!(["runs", "no_match", "refused"]),
            "{tested}"
        );
        assert_eq!(trigger(0)["inputs"], json!({"ip": "192.0.2.1"}));
        assert_eq!((code, site.runs()?), (7, 0));

        let answer = eventually("the runs to be decided", async || {
            let answer = site.post("wazuh", &body, &token)?;
            ensure!(answer.body["runs"]["waiting"] == 0, "{answer:?}");
            Ok(answer)
        })
        .await?;
        let report = &answer.body;
        assert_eq!(
            json!([
                answer.status,
                report["accepted"],
                report["refused"],
                report["matched"]
            ]),
            json!([422, 3, 2, 2]),
            "{report}"
        );
        assert_eq!(
            json!([report["problems"][0]["line"], report["problems"][1]["line"]]),
            json!([4, 5])
        );
        let refused = json!({"line": 3, "trigger": trigger(2)["trigger"], "reason": trigger(2)["reason"], "dropped": false});
        assert_eq!(report["runs"]["not_started"], json!([refused]));
        assert_eq!(site.runs()?, 1);
        assert_eq!(
            site.post("wazuh", &body, &format!("{token} -H 'Idempotency-Key: 2'"))?
                .body["repeated"],
            0
        );
        Ok(())
    });
}

fn retries_at_any_coordinator_start_nothing_twice_and_a_minority_accepts_nothing() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 3).await?;
        let token = site.secret("hook create wazuh --mapping wazuh --rate 100000")?;
        let cluster = &site.cordon.cluster;
        let post = async |node, body: &str| HookClient::at(node, "wazuh", &token)?.post(body).await;
        // This takes two entries of the log, with a run in each.
        let body = (alert(12, "192.0.2.1") + &alert(3, "192.0.2.2").repeat(499)) + &alert(12, "192.0.2.3");
        let leader = cluster.leader(None).await?;
        let followers = Vec::from_iter(cluster.nodes.iter().filter(|node| node.name() != leader.name()));
        tokio::try_join!(post(leader, &body), post(followers[0], &body))?;
        leader.kill().await?;
        eventually("the retry to be answered", async || {
            let (status, answer) = post(followers[1], &body).await?;
            ensure!(
                status == 200 && answer["repeated"] == 501 && answer["runs"]["waiting"] == 0,
                "{answer}"
            );
            Ok(())
        })
        .await?;
        assert_eq!(site.runs()?, 2);
        assert_eq!(site.json("hook list")?[0]["events"], 501);
        followers[0].kill().await?;
        assert_eq!(post(followers[1], &alert(3, "192.0.2.4")).await?.0, 503);
        Ok(())
    });
}

fn each_bad_request_has_its_status_and_one_sender_does_not_throttle_another() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let slow = bearer(&site.secret("hook create slow --rate 1")?);
        assert_eq!(site.post("slow", EVENT.repeat(300), &slow)?.status, 200);
        let throttled = site.post("slow", EVENT, &slow)?;
        assert!(
            throttled.status == 503
                && throttled.body["code"] == "rate_limited"
                && throttled.retry_after.parse::<u32>()? > 100,
            "{throttled:?}"
        );

        let token = bearer(&site.secret("hook create edr")?);
        shell(
            &site.world,
            &format!("echo '{EVENT}' | gzip >event.gz; head -c 5M /dev/zero | gzip >large.gz"),
        )?;
        let file = |name| std::fs::read(site.world.folder().join(name));
        let gzip = "-H 'Content-Encoding: gzip'";
        for (body, options, status) in [
            (
                br#"[{"class_uid": 201001.0, "severity_id": 5.0, "device": null}]"#.to_vec(),
                "",
                200,
            ),
            (
                format!("\u{feff}{EVENT}\r\n")
                    .encode_utf16()
                    .flat_map(u16::to_le_bytes)
                    .collect(),
                "",
                200,
            ),
            (file("event.gz")?, gzip, 200),
            (file("large.gz")?, gzip, 413),
            (EVENT.into(), gzip, 400),
            (EVENT.into(), "-H 'Content-Encoding: br'", 415),
            (EVENT.into(), "-X PUT", 405),
            (Vec::new(), "", 400),
            (b"<html>".to_vec(), "", 422),
            ("{}\n".repeat(10_001).into(), "", 413),
            (
                vec![b' '; (4 << 20) + 1],
                "--http1.1 -H 'Transfer-Encoding: chunked'",
                413,
            ),
        ] {
            let answer = site.post("edr", body, &format!("{token} {options}"))?;
            assert_eq!(answer.status, status, "{options}: {answer:?}");
        }
        let latin1 = site.post("edr", b"{\"class_uid\": 2004, \"message\": \"men\xfc\"}", &token)?;
        assert!(
            latin1.body["accepted"] == 1 && latin1.body["notes"].to_string().contains("not UTF-8"),
            "{latin1:?}"
        );
        let ticket = bearer(&site.secret("hook create ticket --webhook ticket")?);
        assert_eq!(
            site.post("ticket", "{}", &ticket)?.status,
            409,
            "no trigger would keep it"
        );
        Ok(())
    });
}

fn the_mapping_of_the_manual_is_published_and_used() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let mut blocks = include_str!("../../../../docs/reference/mappings.md").split("```");
        let text = blocks.find_map(|block| block.strip_prefix("yaml\n")).unwrap();
        site.write("wrong.yaml", text.replace("severity_id: 5}", "severity_id: 4}"))?;
        assert_eq!(
            [
                site.cli("mapping test @wrong.yaml")?.0,
                site.cli("mapping publish @wrong.yaml")?.0
            ],
            [1, 7]
        );
        assert_eq!(site.cli("hook create canary --mapping canary")?.0, 3);
        site.write("canary.yaml", text)?;
        site.json("mapping publish @canary.yaml")?;
        assert_eq!(site.json("mapping show canary")?["text"], text);
        assert_eq!(site.json("mapping list")?[1]["name"], "canary");

        let token = bearer(&site.secret("hook create canary --mapping canary")?);
        let body = r#"{"kind": "heartbeat"} {"kind": "login", "node": "decoy-1", "from": "192.0.2.1"}"#;
        let report = site.post("canary", body, &token)?.body;
        assert_eq!(
            json!([report["ignored"], report["runs"]["triggered"]]),
            json!([1, 1])
        );
        let sent = site.json("event send @body --mapping canary")?;
        assert_eq!(json!([sent["ignored"], sent["fired"]]), json!([1, 1]));
        site.json("mapping remove canary")?;
        let answer = site.post("canary", body, &token)?;
        assert_eq!(
            (answer.status, &*answer.retry_after),
            (503, "1"),
            "the sender keeps its alerts"
        );
        for built_in in site.json("mapping list")?.as_array().unwrap() {
            site.json(&format!("mapping test {}", built_in["name"].as_str().unwrap()))?;
        }
        Ok(())
    });
}

fn a_hooks_mapping_remembers_earlier_lines_after_a_restart() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let token = bearer(&site.secret("hook create logins --mapping sshd")?);
        let accepted = async |message: &str| {
            let line = format!("Jan  1 00:00:00 web-1 sshd[7]: {message}\n");
            let post = async || {
                let answer = site.post("logins", &line, &token)?;
                ensure!(answer.status == 200, "{answer:?}");
                Ok(answer.body["accepted"].clone())
            };
            eventually("the hook to answer", post).await
        };
        assert_eq!(
            accepted("Failed password for bob from 192.0.2.9 port 22 ssh2").await?,
            1
        );
        site.cordon.cluster.nodes[0].kill().await?;
        site.cordon.cluster.launch().await?;
        for (port, events) in [(22, 0), (23, 1)] {
            let closed =
                format!("Connection closed by authenticating user bob 192.0.2.9 port {port} [preauth]");
            assert_eq!(accepted(&closed).await?, events);
        }
        Ok(())
    });
}
