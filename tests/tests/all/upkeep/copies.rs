//! Copies of evidence that are damaged, missing or out of reach.

use std::fs;

use futures::future::try_join_all;
use testbed::{Node, level};

use super::{json, reconfigure, status_shows};
use crate::support::desk::Desk;
use crate::support::evidence::{copy_on, store};
use crate::support::in_world;

async fn restored(node: &Node, sha256: &str, content: &str) -> anyhow::Result<()> {
    level("a good copy", async || {
        Ok(match fs::read_to_string(copy_on(node, sha256)) {
            Ok(found) if found == content => Ok(()),
            other => Err(format!("{other:?}")),
        })
    })
    .await?;
    Ok(())
}

#[test]
fn scrub_replaces_damaged_and_missing_copies_that_nobody_reads() {
    in_world(async |mut world| {
        let (cluster, _) = Desk::with_cluster(&mut world, 3, "[evidence]\nscrub_every_ms = 1000").await?;
        let contents = Vec::from_iter((0..70).map(|number| format!("file {number}")));
        let mut files = Vec::new();
        for some in contents.chunks(10) {
            let stored = try_join_all(some.iter().map(|content| store(&cluster, content))).await?;
            files.extend(stored.into_iter().zip(some));
        }
        let node = &cluster.nodes[1];
        for (number, (sha256, content)) in files.iter().enumerate() {
            match number % 3 {
                0 => fs::remove_file(copy_on(node, sha256))?,
                1 => fs::write(copy_on(node, sha256), content.to_uppercase())?,
                _ => fs::write(copy_on(node, sha256), "")?,
            }
        }
        for (sha256, content) in &files {
            restored(node, sha256, content).await?;
        }
        status_shows(&cluster, "problems", &[]).await?;
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn reading_uses_a_good_copy_and_has_the_bad_one_replaced() {
    in_world(async |mut world| {
        let (cluster, _) = Desk::with_cluster(&mut world, 3, "").await?;
        let (sha256, first) = (store(&cluster, "a note").await?, &cluster.nodes[0]);
        // The third has no copy, and asks the first before the second.
        for reader in [first, &cluster.nodes[2]] {
            fs::write(copy_on(first, &sha256), "a nose")?;
            let read = cluster.operator_at(reader)?.read_evidence(&sha256).await?;
            assert_eq!(read, (sha256.clone(), 6));
            restored(first, &sha256, "a note").await?;
        }

        // A damaged copy does not count as the second one of a new upload.
        fs::write(copy_on(&cluster.nodes[1], &sha256), "a nose")?;
        store(&cluster, "a note").await?;
        assert_eq!(fs::read_to_string(copy_on(&cluster.nodes[1], &sha256))?, "a note");
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn status_and_verify_report_evidence_with_too_few_good_copies() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 3, "").await?;
        let sha256 = store(&cluster, "a note").await?;
        let [first, second, _] = &cluster.nodes[..] else {
            panic!("three nodes");
        };
        let verify = format!("evidence verify {sha256}");
        second.stop().await?;
        let short = "too few copies of 1 file of evidence";
        status_shows(&cluster, "problems", &["c2: it cannot be reached", short]).await?;
        assert_eq!(json(&cluster, "cluster status")["short_evidence"][0], sha256);

        // With no good copy left, the damaged ones stay.
        fs::write(copy_on(first, &sha256), "a nose")?;
        fs::write(copy_on(second, &sha256), "a vote")?;
        second.start().await?;
        second.ready().await?;
        cluster.operator_at(second)?.verify_evidence(&sha256).await?;
        admin.check(&verify, 1, "NOT every copy verifies");
        admin.check(&format!("evidence get {sha256} --to got"), 70, "is damaged");
        let damaged = ["c1", "c2"].map(|name| format!("{name}: its copy of 1 file of evidence is damaged"));
        status_shows(&cluster, "problems", &[&damaged[0], &damaged[1]]).await?;
        assert_eq!(fs::read_to_string(copy_on(first, &sha256))?, "a nose");

        // One good copy, such as from a backup, is enough.
        fs::write(copy_on(second, &sha256), "a note")?;
        status_shows(&cluster, "problems", &[]).await?;
        admin.check(&verify, 0, "Every copy verifies");
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn verify_fails_while_no_member_has_room_for_the_second_copy() {
    in_world(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 3, "").await?;
        let (sha256, full) = (store(&cluster, "a note").await?, &cluster.nodes[2]);
        full.stop().await?;
        reconfigure(
            full,
            "evidence_free_percent_min = 0",
            "evidence_free_percent_min = 100",
        )?;
        full.start().await?;
        let refuses = "c3: it refuses evidence";
        status_shows(&cluster, "problems", &[refuses]).await?;
        admin.ok("cluster remove 2 --confirm");
        status_shows(&cluster, "problems", &[refuses, "too few copies of 1 file"]).await?;
        admin.check(&format!("evidence verify {sha256}"), 1, "TOO FEW copies: 1 of 2");
        Ok(())
    });
}
