//! The demo, as anyone runs it, and its document.

use std::process::{Command, Stdio};

use serde_json::Value;

/// Runs the demo to its end and returns its document; a failure shows the whole story.
fn demo(arguments: &[&str]) -> Value {
    let output = Command::new(crate::support::executable())
        .arg("demo")
        .arg("--json")
        .args(arguments)
        .stdin(Stdio::null())
        .output()
        .expect("the executable can be started");
    let story = String::from_utf8_lossy(&output.stderr);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "the demo failed:\n{story}\n{text}");
    assert_eq!(text.lines().count(), 1, "one document on one line:\n{text}");
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("no JSON ({error}): {text}"))
}

fn check(document: &Value, agents: usize) {
    assert_eq!(document["ok"], true);
    assert_eq!(document["run"]["status"], "succeeded");
    assert_eq!(document["tasks"]["unknown"], 0);
    let count = |name: &str| document["tasks"][name].as_u64().unwrap_or_default();
    assert_eq!(
        count("total"),
        count("succeeded") + count("skipped") + count("failed")
    );
    assert_eq!(document["chaos"]["duplicates"], 0);
    assert_eq!(document["chaos"]["lost"], 0);

    let probes = document["isolation"]["probes"].as_array().expect("probes");
    let when = |when: &str| probes.iter().filter(|probe| probe["when"] == when).count();
    assert_eq!(when("before"), 2 * agents);
    assert_eq!(when("after"), 2 * agents);
    if document["isolation"]["real"] == true {
        assert_eq!(count("failed"), 0);
        let cut: Vec<&Value> = probes
            .iter()
            .filter(|probe| probe["reachable"] == false)
            .collect();
        assert_eq!(
            cut.len(),
            2,
            "exactly the two infected hosts lose the other server: {cut:?}"
        );
        assert!(
            cut.iter()
                .all(|probe| probe["when"] == "during" && probe["target"] == "other")
        );
    } else {
        let is_required = crate::support::needs::all_are_required();
        assert!(!is_required, "real isolation needs namespaces and nft");
        assert!(
            probes.iter().all(|probe| probe["reachable"] == true),
            "{probes:?}"
        );
    }
    let evidence = document["evidence"].as_array().expect("evidence");
    assert!(!evidence.is_empty());
    for piece in evidence {
        assert_eq!(piece["verified"], true, "{piece}");
        assert!(piece["copies"].as_u64() >= Some(2), "{piece}");
    }
}

#[test]
fn the_demo_holds() {
    let document = demo(&[]);
    check(&document, 5);
    assert_eq!(document["chaos"]["leader_killed"], false);
}

#[test]
fn the_demo_holds_when_its_leader_is_killed() {
    let document = demo(&["--chaos", "--agents", "4"]);
    check(&document, 4);
    assert_eq!(document["chaos"]["leader_killed"], true);
    assert!(document["chaos"]["failover_ms"].as_u64() > Some(0));
}

#[test]
fn demo_without_isolation_says_not_applied_and_fits_a_screen() {
    let output = Command::new(crate::support::executable())
        .args(["demo", "--no-isolation"])
        .output()
        .expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout);
    let problems = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{text}{problems}");
    let row = text.lines().find(|line| line.starts_with("host-1")).expect(&text);
    assert_eq!(row.matches("not applied").count(), 2, "{text}");
    assert!(text.contains("no host was isolated"), "{text}");
    assert!(text.lines().count() <= 24, "{text}");
}

#[test]
fn too_few_agents_are_refused() {
    let output = Command::new(crate::support::executable())
        .args(["demo", "--agents", "2"])
        .output()
        .expect("it starts");
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("3..=50"));
}
