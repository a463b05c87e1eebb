//! `auth request`, `operator sign` and `auth install`.

use std::fs;

use super::*;

const REQUEST: &str = "auth request --to request.pem";
const SIGN: &str = "operator sign fleet bob request.pem --to signed.pem";
const INSTALL: &str = "auth install signed.pem";

async fn bob(cluster: &Cluster, command: &str) -> Output {
    cluster.cordon_with("bob/config.toml", command.split(' ')).await
}

async fn cluster_with_bob() -> Cluster {
    let cluster = Cluster::start(vec![Script::default()]).await;
    for command in [REQUEST, SIGN, INSTALL, "status"] {
        check(&bob(&cluster, command).await, 0, "");
    }
    cluster
}

fn key(cluster: &Cluster) -> String {
    hex::encode(
        Identity::load(&cluster.path("bob/identity"))
            .unwrap()
            .key_sha256(),
    )
}

#[tokio::test]
async fn a_renewal_changes_the_key_and_interrupts_nothing() {
    let cluster = cluster_with_bob().await;
    let first = key(&cluster);
    for command in [REQUEST, SIGN, REQUEST, INSTALL, INSTALL] {
        check(&bob(&cluster, command).await, 0, "");
        check(&bob(&cluster, "status").await, 0, "");
    }
    assert_ne!(key(&cluster), first);
    assert_eq!(fs::read_dir(cluster.path("bob/identity")).unwrap().count(), 2);
    assert!(!cluster.path("fleet/operators/bob").exists());
}

#[tokio::test]
async fn files_survive_mail() {
    let cluster = cluster_with_bob().await;
    for (file, command) in [("request.pem", SIGN), ("signed.pem", INSTALL)] {
        let text = fs::read_to_string(cluster.path(file)).unwrap();
        let mail = format!(
            "\u{feff}Grüße\r\n-----Original Message-----\r\n> {}\r\n-- \r\nBob",
            text.replace('\n', " \r\n> ")
        );
        let wide = mail.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [mail.into_bytes(), wide, text.repeat(2).into_bytes()] {
            fs::write(cluster.path(file), bytes).unwrap();
            check(&bob(&cluster, command).await, 0, &key(&cluster));
        }
    }
}

#[tokio::test]
async fn a_wrong_answer_leaves_the_identity_alone() {
    let cluster = cluster_with_bob().await;
    let chain = || fs::read(cluster.path("bob/identity/chain.pem")).unwrap();
    let before = chain();

    let mut damaged = fs::read(cluster.path("signed.pem")).unwrap();
    // A character of the serial number.
    damaged[56] = if damaged[56] == b'A' { b'B' } else { b'A' };
    fs::write(cluster.path("damaged.pem"), damaged).unwrap();
    check(&bob(&cluster, "auth install damaged.pem").await, 7, "damaged");

    check(&cluster.cordon("init other").await, 0, "");
    check(&cluster.cordon("auth request --to ada.pem").await, 0, "");
    for (signed, says) in [
        ("fleet eve request.pem", "belongs to bob"),
        ("other bob request.pem", "another cluster"),
        ("fleet bob ada.pem", "which is not in"),
    ] {
        check(
            &cluster
                .cordon(&format!("operator sign {signed} --to signed.pem"))
                .await,
            0,
            "",
        );
        check(&bob(&cluster, INSTALL).await, 6, says);
    }
    check(
        &bob(&cluster, &format!("{SIGN} --key {}", "0".repeat(64))).await,
        6,
        "nothing was signed",
    );
    check(
        &bob(&cluster, "auth request --to bob/identity/chain.pem").await,
        6,
        "exists",
    );
    assert_eq!(chain(), before);
}

#[tokio::test]
async fn a_second_context_leaves_the_first_alone() {
    let cluster = cluster_with_bob().await;
    let first = key(&cluster);
    for command in [REQUEST, SIGN, INSTALL, "status"] {
        check(&bob(&cluster, &format!("{command} --context lab")).await, 0, "");
    }
    check(&bob(&cluster, "status").await, 0, "");
    assert_eq!(key(&cluster), first);
}
