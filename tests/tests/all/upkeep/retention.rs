//! Retention times, legal holds and deletion, as docs/guides/sizing.md#retention-times describes them.

use std::cell::Cell;
use std::os::unix::fs::MetadataExt as _;

use rustix::process::Signal;
use serde_json::json;
use testbed::{Node, level};

use super::{MINUTE, status_shows};
use crate::support::desk::Desk;
use crate::support::evidence::{copy_on, store, store_as};
use crate::support::{in_world, same_state_everywhere};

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
        admin.approved_by(&approvers, set);
        assert_eq!(
            times(&admin),
            json!([15_552_000_000u64, 63_072_000_000u64, 604_800_000])
        );
        admin.approved_by(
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
        admin.approved_by(&approvers, "hold remove --incident INC-1 --reason closed");
        let holds = approvers[0].json("hold list");
        assert_eq!((&holds[0]["id"], holds.get(1)), (&json!(sha256), None));
        Ok(cluster.shut_down().await?)
    });
}

async fn removed_from(nodes: &[Node], sha256: &str) -> anyhow::Result<()> {
    level("no copy", async || {
        let left = nodes
            .iter()
            .map(|node| copy_on(node, sha256))
            .find(|copy| copy.exists());
        Ok(left.map_or(Ok(()), |copy| Err(format!("{} exists", copy.display()))))
    })
    .await?;
    Ok(())
}

#[test]
fn deleted_evidence_leaves_every_disk_and_can_be_stored_again() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 3, "[evidence]\nscrub_every_ms = 1000").await?;
        let approvers = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
        let (sha256, kept) = (
            store(&cluster, "private").await?,
            store(&cluster, "a note").await?,
        );
        let (delete, away) = (
            format!("evidence delete {sha256} --reason private"),
            &cluster.nodes[1],
        );
        admin.check(&delete, 6, "add --confirm");
        admin.ok(&format!("hold add --file {kept} --reason court"));
        admin.check(
            &format!("evidence delete {kept} --reason x --confirm"),
            6,
            "legal hold",
        );

        away.stop().await?;
        admin.approved_by(&approvers, &format!("{delete} --confirm"));
        removed_from(&cluster.nodes[..1], &sha256).await?;
        admin.check(&format!("evidence get {sha256} --to got"), 3, "was deleted at");
        let audit = admin.json("audit list --action evidence.delete --newest --limit 1");
        assert_eq!(
            (&audit[0]["detail"]["sha256"], &audit[0]["detail"]["file"]),
            (&json!(sha256), &json!("sample"))
        );
        admin.check(
            "cluster status",
            0,
            "c2: it may still have copies of 1 deleted file",
        );
        assert!(copy_on(away, &sha256).exists());

        away.start().await?;
        away.ready().await?;
        removed_from(&cluster.nodes, &sha256).await?;
        status_shows(&cluster, "problems", &[]).await?;
        assert_eq!(admin.json("cluster backup all.backup")["evidence"], 1);

        store(&cluster, "private").await?;
        for sha256 in [&sha256, &kept] {
            admin.check(&format!("evidence verify {sha256}"), 0, "Every copy verifies");
        }
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn upload_that_races_a_deletion_keeps_two_good_copies() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 3, "").await?;
        let [ann, ben] = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
        let sha256 = store(&cluster, "twice").await?;
        admin.approved_by(
            &[ann],
            &format!("evidence delete {sha256} --reason test --confirm"),
        );
        let approve = format!(
            "approval approve {} --reason checked",
            admin.json("approval list")[0]["id"]
        );

        // The upload publishes its copy on c1, and then waits for c2.
        let (copy, paused) = (copy_on(&cluster.nodes[0], &sha256), &cluster.nodes[1]);
        let inode = || copy.metadata().map(|file| file.ino()).ok();
        let earlier = inode();
        paused.machine.signal(paused.name(), Signal::STOP).await?;
        cluster.leader(Some("c2")).await?;
        let is_stored = Cell::new(false);
        let upload = async {
            store_as(&cluster, "again", "twice").await?;
            is_stored.set(true);
            Ok(())
        };
        let deletion = async {
            let is_published = async || Ok((inode() != earlier).then_some(()).ok_or(String::new()));
            level("the new copy", is_published).await?;
            let published = inode();
            tokio::task::spawn_blocking(move || ben.ok(&approve)).await?;
            // On a slow machine the upload turns to c3 first, and its record cancels the deletion.
            let is_decided = async || {
                Ok((inode() != published || is_stored.get())
                    .then_some(())
                    .ok_or(String::new()))
            };
            level("the removal", is_decided).await?;
            anyhow::Ok(paused.machine.signal(paused.name(), Signal::CONT).await?)
        };
        futures::try_join!(upload, deletion)?;

        same_state_everywhere(&cluster).await?;
        admin.check(&format!("evidence verify {sha256}"), 0, "Every copy verifies");
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn retention_deletes_old_evidence_that_is_not_held() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let approvers = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
        admin.approved_by(&approvers, "policy set --evidence-retention 1m --reason test");
        let (held, free) = (store(&cluster, "held").await?, store(&cluster, "free").await?);
        admin.ok(&format!("hold add --file {held} --reason court"));
        cluster.skip_time(MINUTE).await?;
        removed_from(&cluster.nodes, &free).await?;
        admin.check(&format!("evidence get {free} --to got"), 3, "by retention");
        admin.ok(&format!("evidence get {held} --to got"));
        Ok(cluster.shut_down().await?)
    });
}
