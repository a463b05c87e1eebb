//! Retention times and legal holds, as docs/guides/retention.md describes them.

use serde_json::json;

use super::copies::store;
use crate::support::desk::Desk;
use crate::support::in_world;

/// Gives a command that waits for approvers, and has both approve it.
fn approved(admin: &Desk, approvers: &[Desk], line: &str) {
    admin.check(line, 6, "approval");
    let id = admin.json("approval list")[0]["id"].to_string();
    for approver in approvers {
        approver.ok(&format!("approval approve {id} --reason checked"));
    }
}

#[test]
fn retention_times_and_the_end_of_a_hold_wait_for_approvers() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let approvers = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
        let times = |desk: &Desk| {
            let policy = desk.json("policy show");
            json!(
                [
                    "evidence_retention_ms",
                    "archive_retention_ms",
                    "rollback_window_ms"
                ]
                .map(|key| &policy[key])
            )
        };
        assert_eq!(times(&admin), json!([null, null, 604_800_000]));
        admin.check("policy set --evidence-retention 0s --reason x", 2, "forever");
        let set = "policy set --evidence-retention 180d --archive-retention 730d --reason records";
        approved(&admin, &approvers, set);
        assert_eq!(
            times(&admin),
            json!([15_552_000_000u64, 63_072_000_000u64, 604_800_000])
        );
        approved(
            &admin,
            &approvers,
            "policy set --archive-retention forever --reason records",
        );
        admin.check("policy show", 0, "forever");

        let sha256 = store(&cluster, "a note").await?;
        admin.ok("incident open theft");
        admin.check("hold add --incident INC-2 --reason court", 3, "no incident");
        admin.check(
            &format!("hold add --file {} --reason court", "0".repeat(64)),
            3,
            "no evidence",
        );
        approvers[0].check("hold add --incident INC-1 --reason court", 5, "admin");
        admin.check(
            "hold add --incident INC-1 --reason court",
            0,
            "INC-1 is under legal hold",
        );
        admin.ok(&format!("hold add --file {} --reason court", &sha256[..12]));
        approved(&admin, &approvers, "hold remove --incident INC-1 --reason closed");
        let holds = approvers[0].json("hold list");
        assert_eq!((&holds[0]["id"], holds.get(1)), (&json!(sha256), None));
        Ok(cluster.shut_down().await?)
    });
}
