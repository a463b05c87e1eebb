//! The readiness, as a cluster judges it.

use serde_json::json;

use crate::signed::{as_json, cluster};
use crate::support::desk::Desk;
use crate::support::on_loopback;

#[test]
fn readiness_names_each_mute_that_hides_noticed_intrusions() {
    on_loopback(async |mut world| {
        let (_cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let mute = |flags: &str| desk.ok(&format!("alert mute {flags} --for 1d --reason test --confirm"));
        // Where the policy has approvers, this mute lets critical alerts pass.
        mute("--rule noticed-intrusion");
        desk.ok("policy sign cluster --approvers 0 --reason alone");
        desk.ok("policy apply policy-change.pem");
        mute("--product Cordon --rule noticed-intrusion --host web-1");
        mute("--product Wazuh --host web-1");
        mute("--rule 5710");
        mute("--host web-2");
        let muted = || {
            let status = desk.json("status");
            let mut gaps = status["readiness"]["gaps"].as_array().unwrap().iter();
            gaps.find(|gap| gap["kind"] == "intrusions_muted").cloned()
        };
        let gap = muted().expect("there is a gap");
        assert_eq!(gap["subjects"], json!(["mute 2", "mute 5"]));
        assert_eq!(gap["questions"], json!(["notice"]));

        desk.ok("alert unmute 2");
        desk.ok("alert unmute 5");
        assert_eq!(muted(), None);
        Ok(())
    });
}

#[test]
fn readiness_remembers_the_inventory_until_it_is_replaced_or_forgotten() {
    let computer = cluster(0);
    let write = |name: &str, text: &str| std::fs::write(computer.home.path().join(name), text).unwrap();
    let missing = |line: &str| {
        let status = as_json(&computer, line);
        let mut gaps = status["readiness"]["gaps"].as_array().unwrap().iter();
        gaps.find(|gap| gap["kind"] == "no_agent")
            .map(|gap| gap["subjects"].clone())
    };
    write(
        "vms.csv",
        "Name,State,Host\ndb-1,Powered On,web-1\nmail-1,Powered On,web-1\n",
    );
    let refused = computer.command("status --inventory vms.csv").output().unwrap();
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(
        !refused.status.success() && said.contains("`Host` (web-1)") && said.contains("vms.csv#Name"),
        "{said}"
    );
    assert_eq!(
        missing("status --inventory vms.csv#Name"),
        Some(json!(["db-1", "mail-1"]))
    );
    assert_eq!(missing("status"), Some(json!(["db-1", "mail-1"])));

    write("hosts.ini", "[web]\nshop ansible_host=web-1\ndb-[2:3]\n");
    computer.ok("status --inventory hosts.ini");
    assert_eq!(missing("status"), Some(json!(["db-2", "db-3"])));
    let text = computer.ok("status");
    assert!(text.starts_with("UNKNOWN: "), "{text}");

    computer.ok("operator issue .local/share/cordon vic");
    computer.ok("user grant vic viewer --new");
    let viewer = "--config .local/share/cordon/operators/vic/config.toml status";
    assert_eq!(
        missing(&format!("{viewer} --inventory vms.csv#Name")),
        Some(json!(["db-1", "mail-1"]))
    );
    assert_eq!(missing(viewer), Some(json!(["db-2", "db-3"])));
    computer.ok("user scope vic role=web");
    assert_eq!(missing(viewer), None);

    computer.ok("status --forget-inventory");
    assert_eq!(missing("status"), None);
}
