//! Requests that carry evidence, and answers that become evidence.

use anyhow::Result;
use serde_json::{Value, json};
use testbed::{Cluster, Receiver, World};

use crate::harness::{Cordon, on_loopback};
use crate::support::desk::Desk;
use crate::support::evidence::store;
use crate::support::replay_all;

const SAMPLE: &str = "MZ\0\r\n--sample";
const FLAWS: usize = 12_000;

/// Reads a large feed in later steps, and sends its evidence on.
const FEED: &str = r#"
playbook: feed
version: 1
steps:
  feed: {do: http.call, with: {connection: sandbox, method: GET, path: /feed}}
  lines: {do: http.call, with: {connection: sandbox, method: GET, path: /lines}}
  pause: {needs: [feed, lines], do: http.call, with: {connection: sandbox, method: GET, path: /ok}}
  last:
    needs: [pause, feed]
    foreach: {in: 'steps.feed.output.json.flaws.filter(f, f.id >= 11999)', as: flaw}
    do: http.call
    with: {connection: sandbox, method: POST, path: /tickets, form: {title: "${flaw.title}"}}
  archive:
    needs: [feed]
    do: http.call
    with: {connection: sandbox, method: PUT, path: /archive, file: "${steps.feed.output.whole_body.sha256}"}
outputs:
  flaws: ${size(steps.feed.output.json.flaws)}
  lines: ${size(steps.lines.output.text.split("\n"))}
  complete: ${steps.feed.coverage.complete && steps.lines.coverage.complete}
"#;

fn feed() -> String {
    let flaws = (0..FLAWS).map(|id| json!({"id": id, "title": format!("flaw & {id}")}));
    json!({"flaws": Vec::from_iter(flaws)}).to_string()
}

/// A service, and the configuration of a connection to it.
async fn sandbox(world: &mut World, keys: &str) -> Result<(Receiver, String)> {
    let service = Receiver::answering(world.address(), |request| {
        let body = match request.path.as_str() {
            "/feed" => feed(),
            "/lines" => "192.0.2.1\n".repeat(FLAWS),
            "/tasks" => json!({"id": 7}).to_string(),
            "/tasks/7" => json!({"state": "reported", "score": 9}).to_string(),
            "/tasks/7/report.pdf" => "%PDF-1.7".to_owned(),
            _ => "{}".to_owned(),
        };
        (200, body)
    })
    .await?;
    let config = format!("[connections.sandbox]\nurl = '{}'\n{keys}", service.url());
    Ok((service, config))
}

fn bodies_sent(service: &Receiver, path: &str) -> Vec<String> {
    let requests = service.requests().into_iter();
    requests
        .filter(|request| request.path == path)
        .map(|request| request.body)
        .collect()
}

#[test]
fn http_answer_of_any_size_is_read_whole_by_later_steps() {
    on_loopback(async |mut world| {
        let (service, config) = sandbox(&mut world, "").await?;
        let cordon = Cordon::start(&mut world, &config).await?;
        let finished = cordon.playbook(FEED, json!({})).await?;
        assert_eq!(finished.run.status, "succeeded", "{:?}", finished.run);
        let outputs: Value = serde_json::from_str(&finished.run.outputs_json)?;
        assert_eq!(
            outputs,
            json!({"flaws": FLAWS, "lines": FLAWS + 1, "complete": true})
        );
        assert_eq!(bodies_sent(&service, "/tickets"), ["title=flaw+%26+11999"]);
        assert!(bodies_sent(&service, "/archive") == [feed()]);
        let stored = finished.output("feed")?;
        assert_eq!(stored["whole_body"]["sha256"], stored["sha256"]);
        replay_all(&cordon.cluster)
    });
}

#[test]
fn http_answer_stays_cut_below_level_6() {
    on_loopback(async |mut world| {
        let (_service, config) = sandbox(&mut world, "").await?;
        let cluster = Cluster::prepare(&mut world, 1).await?;
        cluster.configure(&config)?;
        let file = cluster.nodes[0].home().join("coordinator.toml");
        let held = std::fs::read_to_string(&file)?.replacen("[node]\n", "[node]\nfeature_level_max = 5\n", 1);
        std::fs::write(file, held)?;
        cluster.launch().await?;
        let cordon = Cordon {
            operator: cluster.operator()?,
            cluster,
        };
        let mut with = json!({"connection": "sandbox", "method": "GET", "path": "/feed"});
        let output = cordon.action("http.call", with.clone()).await?;
        assert_eq!(
            (&output["truncated"], output.get("whole_body")),
            (&json!(true), None)
        );
        with["download"] = true.into();
        let refusal = format!("{:#}", cordon.action("http.call", with).await.unwrap_err());
        assert!(refusal.contains("needs a higher feature level"), "{refusal}");
        let file = world.write("sandbox.yaml", integration_of_the_manual())?;
        cordon.says(
            &format!("integration publish {}", file.display()),
            &["feature level 6"],
        )?;
        Ok(())
    });
}

#[test]
fn http_call_sends_evidence_and_downloads_it() {
    on_loopback(async |mut world| {
        let (service, config) = sandbox(&mut world, "").await?;
        let cordon = Cordon::start(&mut world, &config).await?;
        let sample = store(&cordon.cluster, SAMPLE).await?;
        let upload = |method: &str, artifact: &str| {
            let files = json!([{"name": "file", "artifact": artifact, "filename": "a.exe"}]);
            json!({"connection": "sandbox", "method": method, "path": "/tasks", "form": {"os": "win"}, "files": files})
        };
        assert_eq!(
            cordon.action("http.call", upload("POST", &sample)).await?["json"]["id"],
            7
        );
        let request = service.requests().pop().unwrap();
        let (_, boundary) = request.headers["content-type"].split_once("; boundary=").unwrap();
        assert!(request.body.contains("name=\"os\"\r\n\r\nwin\r\n"), "{request:?}");
        assert!(
            request
                .body
                .ends_with(&format!("\r\n\r\n{SAMPLE}\r\n--{boundary}--\r\n"))
        );

        let missing = cordon
            .failure("http.call", upload("POST", &"0".repeat(64)))
            .await?;
        assert_eq!(missing.error_code, "not_found");
        let refusal = cordon
            .action("http.call", upload("GET", &sample))
            .await
            .unwrap_err();
        assert!(
            format!("{refusal:#}").contains("cannot carry files"),
            "{refusal:#}"
        );
        // A method that is only known during the run must not get past that rule.
        let computed = json!({"playbook": "computed", "version": 1, "steps": {
            "first": {"do": "http.call", "with": {"connection": "sandbox", "method": "GET", "path": "/ok"}},
            "send": {"needs": ["first"], "do": "http.call", "with": upload("${steps.first.output.status == 200 ? 'GET' : 'PUT'}", &sample)},
        }});
        assert_eq!(
            cordon
                .playbook(&format!("{computed:#}"), json!({}))
                .await?
                .run
                .status,
            "failed"
        );
        assert_eq!(bodies_sent(&service, "/tasks").len(), 1);

        let with = json!({"connection": "sandbox", "method": "GET", "path": "/tasks/7/report.pdf", "download": true});
        let report = cordon.action("http.call", with).await?["whole_body"]["sha256"].clone();
        let with = json!({"connection": "sandbox", "method": "PUT", "path": "/copy", "file": report});
        cordon.action("http.call", with).await?;
        assert_eq!(bodies_sent(&service, "/copy"), ["%PDF-1.7"]);
        Ok(())
    });
}

fn integration_of_the_manual() -> &'static str {
    let page = include_str!("../../../../docs/reference/integrations.md");
    page[page.find("integration: sandbox").unwrap()..]
        .split("```")
        .next()
        .unwrap()
}

#[test]
fn http_integration_sends_only_the_files_of_its_parameters() {
    on_loopback(async |mut world| {
        let (service, config) = sandbox(&mut world, "kind = 'sandbox'").await?;
        let cordon = Cordon::start(&mut world, &config).await?;
        let publish = |text: &str| {
            let file = world.write("sandbox.yaml", text)?;
            cordon.cli(&[
                "integration",
                "publish",
                file.to_str().unwrap(),
                "--accept",
                "sandbox.detonate",
            ])
        };
        publish(integration_of_the_manual())?;
        let sample = store(&cordon.cluster, SAMPLE).await?;
        let with = json!({"sample": sample, "name": "a.exe"});
        let output = cordon.action("sandbox.detonate", with.clone()).await?;
        assert_eq!(output["score"], 9);
        assert!(bodies_sent(&service, "/tasks")[0].contains(SAMPLE));
        let copy =
            crate::support::evidence::copy_on(&cordon.cluster.nodes[0], output["report"].as_str().unwrap());
        assert!(copy.exists());

        let (without_examples, _) = integration_of_the_manual().split_once("examples:").unwrap();
        publish(&without_examples.replace("sample: {type: artifact", "sample: {type: sha256"))?;
        let refused = cordon.failure("sandbox.detonate", with).await?;
        assert!(
            refused.error_message.contains("of the type `artifact`"),
            "{refused:?}"
        );
        assert_eq!(bodies_sent(&service, "/tasks").len(), 1);
        Ok(())
    });
}

#[test]
fn http_call_keeps_evidence_within_the_scope() {
    on_loopback(async |mut world| {
        let (service, config) = sandbox(&mut world, "").await?;
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, &config).await?;
        let bob = admin.appoint("bob", "responder --scope site=berlin");
        let sample = store(&cluster, SAMPLE).await?;
        let playbook = |file: &str| {
            let get = json!({"connection": "sandbox", "method": "GET", "path": "/ok", "download": true});
            let put = json!({"connection": "sandbox", "method": "PUT", "path": "/copy", "file": file});
            let steps = json!({"get": {"do": "http.call", "with": get}, "put": {"needs": ["get"], "do": "http.call", "with": put}});
            format!("{:#}", json!({"playbook": "copy", "version": 1, "steps": steps}))
        };
        std::fs::write(bob.folder().join("other.yaml"), playbook(&sample))?;
        std::fs::write(
            bob.folder().join("own.yaml"),
            playbook("${steps.get.output.whole_body.sha256}"),
        )?;

        bob.check(
            "run start other.yaml --confirm --watch",
            1,
            &format!("evidence {sample}"),
        );
        assert!(bodies_sent(&service, "/copy").is_empty());
        bob.ok("run start own.yaml --confirm --watch");
        let of_admin = admin.json("run start other.yaml --confirm --watch")["id"].clone();
        assert_eq!(bodies_sent(&service, "/copy"), ["{}", SAMPLE]);
        let visible = bob.json("run list");
        let visible = Vec::from_iter(visible.as_array().unwrap().iter().map(|run| &run["id"]));
        assert!(visible.len() == 2 && !visible.contains(&&of_admin), "{visible:?}");
        Ok(())
    });
}
