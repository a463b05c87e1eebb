//! The readiness, as a cluster judges it.

use serde_json::json;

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
