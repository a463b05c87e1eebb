//! Evidence in an S3 bucket, as docs/guides/sizing.md#evidence-in-s3 describes it.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::json;
use testbed::Cluster;
use testbed::servers::{Recipe, Server};

use crate::harness::{eventually, on_loopback};
use crate::support::desk::Desk;
use crate::support::evidence::{copy_on, store};

fn key_of(sha256: &str) -> String {
    format!("Bucket='evidence', Key='soc/sha256/{}/{sha256}'", &sha256[..2])
}

async fn python(server: &Server, code: &str) -> Result<String> {
    Ok(server.shell(&format!("\"$DIR/s3\" \"{code}\"")).await?)
}

/// Waits until `cordon status` says these words, or no longer does.
async fn status_has(admin: &Desk, words: &str, has: bool) -> Result<()> {
    eventually(words, async || {
        let status = String::from_utf8(admin.run("-o json status").stdout)?;
        ensure!(
            status.contains("cluster_id") && status.contains(words) == has,
            "{status}"
        );
        Ok(())
    })
    .await
}

async fn moved(cluster: &Cluster, admin: &Desk, sha256: &str) -> Result<()> {
    eventually("the move", async || {
        let copies = admin.run(&format!("-o json evidence verify {sha256}")).stdout;
        let copies = serde_json::from_slice::<serde_json::Value>(&copies)?["copies"].take();
        ensure!(
            copies == json!([{"node_id": "s3", "present": true, "verified": true, "problem": ""}]),
            "{copies}"
        );
        ensure!(cluster.nodes.iter().all(|node| !copy_on(node, sha256).exists()));
        Ok(())
    })
    .await
}

#[test]
fn s3_takes_evidence_from_the_disks_and_shows_what_it_refuses() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::S3).await?;
        let secret = world.write("s3-secret", "wrong")?;
        let toml = format!(
            "[evidence]\nscrub_every_ms = 1000\n[evidence.s3]\nurl = 'http://{}:9000'\nbucket = 'evidence'\n\
             prefix = 'soc'\naccess_key_id = '{}'\nsecret_access_key_file = {secret:?}\nmove_after_ms = 0",
            server.address(),
            fs::read_to_string(server.path("key-id"))?,
        );
        let (cluster, admin) = Desk::with_cluster(&mut world, 3, &toml).await?;
        // Otherwise the status would advise backups, and name S3 for that reason.
        admin.ok("cluster backup first.backup");

        // While the bucket refuses, uploads work and stay on the disks.
        let large = "0123456789".repeat(1_000_000);
        let (note, large_file) = (store(&cluster, "a note").await?, store(&cluster, &large).await?);
        let (empty, locked) = (store(&cluster, "").await?, store(&cluster, "locked").await?);
        status_has(&admin, "it cannot move evidence to S3", true).await?;
        assert!(copy_on(&cluster.nodes[0], &note).exists());
        fs::write(&secret, fs::read(server.path("secret"))?)?;
        for sha256 in [&note, &large_file, &empty, &locked] {
            moved(&cluster, &admin, sha256).await?;
        }
        status_has(&admin, "S3", false).await?;
        for node in &cluster.nodes {
            let read = cluster.operator_at(node)?.read_evidence(&large_file).await?;
            assert_eq!(read, (large_file.clone(), 10_000_000));
        }

        // The scrub finds a changed object, nobody gets it, and the file itself mends it.
        python(
            &server,
            &format!("s3.put_object({}, Body=b'forged note')", key_of(&note)),
        )
        .await?;
        status_has(&admin, "in S3 is damaged or missing", true).await?;
        admin.check(&format!("evidence verify {note}"), 1, "NOT every copy verifies");
        admin.check(&format!("evidence get {note} --to got"), 70, "is damaged");
        store(&cluster, "a note").await?;
        moved(&cluster, &admin, &note).await?;
        status_has(&admin, "S3", false).await?;

        let backup = admin.json("cluster backup all.backup");
        assert_eq!(
            (&backup["evidence"], &backup["evidence_in_bucket"]),
            (&json!(0), &json!(4))
        );

        let hold = |status| {
            format!(
                "s3.put_object_legal_hold({}, LegalHold=dict(Status='{status}'))",
                key_of(&locked)
            )
        };
        python(&server, &hold("ON")).await?;
        // A delete marker hides the older versions.
        python(
            &server,
            &format!(
                "s3.delete_object({0}); s3.put_object({0}, Body=b'a note')",
                key_of(&note)
            ),
        )
        .await?;
        let approvers = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
        for sha256 in [&note, &locked] {
            admin.approved_by(
                &approvers,
                &format!("evidence delete {sha256} --reason test --confirm"),
            );
        }
        let versions = "print(*(v['Key'] for v in s3.list_object_versions(Bucket='evidence')['Versions']))";
        let stored = async |gone: &str, there: &str| {
            eventually("the deletion of every version", async || {
                let keys = python(&server, versions).await?;
                ensure!(!keys.contains(gone) && keys.contains(there), "{keys}");
                Ok(())
            })
            .await
        };
        status_has(
            &admin,
            "S3 may still have 1 file of deleted evidence, perhaps under an object lock: the answer was 403",
            true,
        )
        .await?;
        stored(&note, &locked).await?;
        python(&server, &hold("OFF")).await?;
        stored(&locked, &large_file).await?;
        status_has(&admin, "S3", false).await?;

        // Without the service, uploads work, and nothing claims to have a copy there.
        server.stop().await?;
        let late = store(&cluster, "late").await?;
        status_has(&admin, "it cannot move evidence to S3", true).await?;
        assert!(
            cluster.nodes[..2]
                .iter()
                .all(|node| copy_on(node, &late).exists())
        );
        admin.ok(&format!("evidence get {late} --to late"));
        admin.check(
            &format!("evidence verify {large_file}"),
            1,
            "NOT every copy verifies",
        );
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn s3_takes_scheduled_backups_and_keeps_the_newest() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::S3).await?;
        let passphrase = world.write("backup-passphrase", "a long passphrase")?;
        let secret = world.write("s3-secret", &fs::read_to_string(server.path("secret"))?)?;
        let toml = format!(
            "[connections.backup]\nkind = 'backup'\nurl = 'http://{}:9000'\nbucket = 'evidence'\nprefix = 'backups'\n\
             access_key_id = '{}'\nsecret_access_key_file = {secret:?}\npassphrase_file = {passphrase:?}\nevery = '2s'\nkeep = 1",
            server.address(),
            fs::read_to_string(server.path("key-id"))?,
        );
        let (_cluster, admin) = Desk::with_cluster(&mut world, 1, &toml).await?;
        admin.ok("connection test backup");
        status_has(&admin, "no_backup", false).await?;
        let list = "print(*[o['Key'] for o in s3.list_objects_v2(Bucket='evidence', Prefix='backups/cordon-').get('Contents', [])])";
        let names = python(&server, list).await?;
        let first = names
            .split_whitespace()
            .next()
            .expect("a backup is in the bucket");
        eventually("a later backup replaces the first", async || {
            ensure!(!python(&server, list).await?.contains(first));
            Ok(())
        })
        .await?;

        let copy = admin.folder().join("copy.backup");
        eventually("a download of the newest", async || {
            let names = python(&server, list).await?;
            let newest = names.split_whitespace().last().unwrap_or_default();
            python(
                &server,
                &format!("s3.download_file('evidence', '{newest}', '{}')", copy.display()),
            )
            .await
        })
        .await?;
        admin.ok(&format!(
            "cluster restore copy.backup --from cluster --to restored --passphrase-file {}",
            passphrase.display()
        ));
        Ok(())
    });
}
