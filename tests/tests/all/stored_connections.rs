//! Connections that the cluster stores, and the backups that one of them schedules.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use testbed::Receiver;

use crate::harness::eventually;
use crate::signed::as_json;
use crate::support::{desk::Desk, on_loopback};
use crate::up::Computer;

#[test]
fn stored_connection_waits_for_approvers_and_then_works_on_every_coordinator() {
    on_loopback(async |mut world| {
        let (_cluster, admin) = Desk::with_cluster(&mut world, 3, "").await?;
        let approvers = ["bob", "carol"].map(|name| admin.appoint(name, "approver"));
        let receiver = Receiver::answering([127, 0, 0, 1].into(), |_| (200, "{}".to_owned())).await?;
        fs::write(admin.folder().join("token"), "very-secret")?;
        let add = format!(
            "connection add http --name tool --set url={}/v1 --set test_path=/me",
            receiver.url()
        );
        let with_token = format!("{add} --set token_file=token");
        approvers[0].check(&with_token, 5, "admin");
        admin.check(&with_token, 6, "waits for approval");
        let request = approvers[0].ok("-o json approval show 1");
        assert!(
            request.contains(&format!("to {},", receiver.url())) && !request.contains("very-secret"),
            "{request}"
        );
        assert!(
            receiver.requests().is_empty(),
            "it was called before the approval"
        );
        admin.check("connection test tool", 3, "tool");

        admin.approved_by(&approvers, &with_token);
        assert_eq!(
            admin.json("connection test tool")["coordinators"]
                .as_array()
                .map(Vec::len),
            Some(3)
        );
        let has_token = |path: &str| {
            let requests = receiver
                .requests()
                .into_iter()
                .filter(|request| request.path == path);
            BTreeSet::from_iter(
                requests.map(|request| format!("{:?}", request.headers).contains("very-secret")),
            )
        };
        assert_eq!(has_token("/v1/me"), [true].into());

        // The token does not follow the connection to its new address.
        admin.approved_by(&approvers, &format!("{} --replace", add.replace("/v1", "/v2")));
        eventually("every coordinator has the new address", async || {
            admin.ok("connection test tool");
            anyhow::ensure!(!has_token("/v2/me").is_empty());
            Ok(())
        })
        .await?;
        assert_eq!(has_token("/v2/me"), [false].into());

        admin.approved_by(&approvers, "connection remove tool");
        eventually("the removal", async || {
            anyhow::ensure!(admin.json("connection list") == serde_json::json!([]));
            Ok(())
        })
        .await
    });
}

fn backups_in(folder: &Path) -> BTreeSet<String> {
    let names = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    names.filter(|name| name.ends_with(".backup")).collect()
}

fn status(computer: &Computer) -> String {
    String::from_utf8(computer.run("-o json status").stdout).unwrap()
}

#[test]
fn scheduled_backup_is_restored_with_its_connections_and_a_failure_is_announced() {
    let computer = Computer::new();
    let (home, runtime) = (computer.home.path(), tokio::runtime::Runtime::new().unwrap());
    let chat = runtime
        .block_on(Receiver::answering([127, 0, 0, 1].into(), |_| {
            (200, "ok".to_owned())
        }))
        .unwrap();
    computer.up("");
    computer.ok(&format!(
        "connection add http --name chat --set url={}",
        chat.url()
    ));
    computer.ok("alert configure --contact webhook:chat");
    assert!(status(&computer).contains("no_backup"));

    let folder = home.join("backups");
    let add = format!(
        "connection add backup --set folder={} --set passphrase_file=passphrase --set keep=1",
        folder.display()
    );
    fs::write(home.join("passphrase"), "short").unwrap();
    computer.refused(&add, 7, "12 to 1024 bytes");
    fs::write(home.join("passphrase"), "\u{feff}a long passphrase\r\n").unwrap();
    computer.refused(&add, 1, "create it on each coordinator");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("by-hand.backup"), "").unwrap();
    computer.ok(&add);
    wait::until_blocking("the first backup", || !status(&computer).contains("no_backup"));
    let first = backups_in(&folder).pop_last().unwrap();
    fs::copy(folder.join(&first), home.join("saved")).unwrap();

    // A new passphrase opens no earlier backup, so it does not wait for the next day.
    fs::copy(home.join("passphrase"), home.join("first-passphrase")).unwrap();
    fs::write(home.join("passphrase"), "another long passphrase").unwrap();
    computer.ok(&format!("{add} --replace"));
    wait::until_blocking("a later backup replaces it", || {
        !backups_in(&folder).contains(&first)
    });
    assert!(backups_in(&folder).contains("by-hand.backup"));
    fs::rename(&folder, home.join("unmounted")).unwrap();
    computer.ok(&format!("{add} --set every=1s --replace --no-test"));
    let messages = || {
        chat.requests()
            .iter()
            .filter(|request| request.body.contains("backup has failed"))
            .count()
    };
    wait::until_blocking("the team hears of the failures", || messages() == 1);
    assert!(status(&computer).contains("the connection backup fails"));
    computer.ok("down");
    assert_eq!(messages(), 1);

    fs::rename(home.join(".local/share/cordon"), home.join("lost")).unwrap();
    computer.refused("cluster restore saved --from lost", 7, "encrypted");
    computer.ok("cluster restore saved --from lost --passphrase-file first-passphrase");
    computer.adapt(".local/share/cordon/coordinators/c1/coordinator.toml");
    computer.ok("up");
    assert_eq!(as_json(&computer, "connection test chat")["ok"], true);
}
