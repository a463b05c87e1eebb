//! Accounts in OpenLDAP and Active Directory. Each change is verified by a login.

use anyhow::Result;
use connect::{Call, Connections};
use serde_json::{Value, json};
use testbed::World;
use testbed::servers::{Recipe, Server};

use crate::harness::{Cordon, eventually, on_loopback};

const BASE: &str = "dc=corp,dc=example";
const ALICE: &str = "uid=alice,ou=people,dc=corp,dc=example";
const MANAGER: &str = "cn=admin,dc=corp,dc=example";

#[test]
fn openldap_locks_an_account_and_a_rollback_unlocks_it() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Slapd).await?;
        let keys = keys(&world, &server, "ldap", MANAGER, "admin")?;
        let cordon = Cordon::start(&mut world, &format!("[connections.dir]\n{keys}")).await?;
        assert_eq!(cordon.json(&["connection", "test", "dir"])?["ok"], true);
        log_in(&server, ALICE, "correct-horse").await?;
        let playbook = "{playbook: p, version: 1, steps: {lock: {do: account.disable, with: {connection: dir, user: ALICE@corp.example}}}}";
        let finished = cordon.playbook(playbook, json!({})).await?;
        assert_eq!(finished.output("lock")?["user_id"], ALICE);
        assert!(log_in(&server, ALICE, "correct-horse").await.is_err());
        cordon.cli(&[
            "run",
            "rollback",
            &finished.run.id,
            "--confirm",
            "--reason",
            "false alarm",
        ])?;
        eventually("the account", async || {
            log_in(&server, ALICE, "correct-horse").await
        })
        .await?;
        Ok(())
    });
}

#[test]
fn openldap_never_reports_a_lock_that_does_not_hold() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Slapd).await?;
        let manager = keys(&world, &server, "ldap", MANAGER, "admin")?;
        let disable = async |keys: &str, user| call(keys, "account.disable", user, "key").await;
        let replace = async |dn: &str, name: &str, value: &str| {
            let change = format!("dn: {dn}\nchangetype: modify\nreplace: {name}\n{name}: {value}");
            server
                .shell(&format!(
                    "echo '{change}' | ldapmodify -x -H ldap://$ADDRESS -D {MANAGER} -w admin"
                ))
                .await
        };
        for name in ["nobody", "al*", "x)(uid=alice"] {
            assert_eq!(disable(&manager, name).await, "not_found");
        }
        replace(ALICE, "mail", "bob@corp.example").await?;
        assert_eq!(disable(&manager, "bob@corp.example").await, "refused");
        assert_eq!(
            disable(&keys(&world, &server, "ldap", MANAGER, "wrong")?, "bob").await,
            "unauthorized"
        );

        let reader = keys(&world, &server, "ldap", ALICE, "correct-horse")?;
        assert_eq!(disable(&reader, "alice").await, "refused");
        assert_eq!(disable(&reader, "bob").await, "unsupported");
        let reader = format!("{reader}default_policy = 'cn=default,{BASE}'");
        assert_eq!(disable(&reader, "bob").await, "denied");
        let tested = connections(&reader).get("dir")?.preflight().await;
        assert_eq!(tested.unwrap_err().code, "denied");
        // Her address is now that of bob, so only her qualified name and her DN find her.
        for name in ["alice@corp.example", "corp.example\\alice", ALICE] {
            assert_eq!(
                call(&manager, "account.enable", name, "key").await["user_id"],
                ALICE
            );
        }
        assert_eq!(disable(&manager, "alice@other.example").await, "not_found");

        replace(ALICE, "pwdAccountLockedTime", "20200101000000Z").await?;
        assert_eq!(
            disable(&manager, "alice").await["was_disabled"],
            false,
            "a lockout can end by itself"
        );
        replace(&format!("cn=default,{BASE}"), "pwdLockout", "FALSE").await?;
        log_in(&server, ALICE, "correct-horse").await?;
        for (keys, user) in [(&manager, "alice"), (&manager, "bob"), (&reader, "bob")] {
            assert_eq!(disable(keys, user).await, "unsupported");
        }

        // With grace logins, an expired password works although the server calls the account unusable.
        let bob = ALICE.replace("alice", "bob");
        replace(&bob, "userPassword", "battery-staple").await?;
        replace(&format!("cn=default,{BASE}"), "pwdGraceAuthNLimit", "50").await?;
        replace(&format!("cn=default,{BASE}"), "pwdMaxAge", "1").await?;
        tokio::time::sleep(std::time::Duration::from_millis(2_100)).await;
        assert_eq!(disable(&manager, "bob").await, "unsupported");
        Ok(())
    });
}

#[test]
fn active_directory_disables_an_account_and_a_repeat_knows_its_own_work() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::ActiveDirectory).await?;
        let password = "Correct-Horse-1";
        let keys = keys(
            &world,
            &server,
            "active-directory",
            "Administrator@corp.example",
            password,
        )?;
        let keys =
            keys.replace("ldap://", "ldaps://") + "domain = 'CORP'\nnote_attribute = 'adminDescription'";
        connections(&keys).get("dir")?.preflight().await?;
        let disable = async |user, key| call(&keys, "account.disable", user, key).await;
        assert_eq!(disable("OTHER\\alice", "first").await, "not_found");
        assert_eq!(disable("DC1$", "first").await, "not_found");
        assert_eq!(disable("administrator", "first").await, "refused");
        assert_eq!(disable("corp\\alice", "first").await["was_disabled"], false);
        assert_eq!(disable("alice", "first").await["was_disabled"], false);
        assert_eq!(
            disable("alice@corp.example", "second").await["was_disabled"],
            true
        );
        assert!(log_in(&server, "alice@corp.example", password).await.is_err());
        assert_eq!(
            call(&keys, "account.enable", "alice", "third").await["enabled"],
            true
        );
        log_in(&server, "alice@corp.example", password).await?;
        Ok(())
    });
}

#[test]
fn active_directory_finds_every_name_that_logs_in_and_tests_the_right_to_write() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::ActiveDirectory).await?;
        let password = "Correct-Horse-1";
        let keys_of = |user| {
            let keys = keys(&world, &server, "active-directory", user, password);
            keys.map(|keys| keys.replace("ldap://", "ldaps://"))
        };
        let admin = keys_of("Administrator@corp.example")?;
        let apply = async |ldif: &str| {
            let command = format!(
                "echo '{ldif}' | LDAPTLS_CACERT=$DIR/ca.pem ldapmodify -x -H ldaps://$ADDRESS -D Administrator@corp.example -w {password}"
            );
            server.shell(&command).await
        };
        let add = async |name: &str, more: &str| {
            apply(&format!("dn: CN={name},CN=Users,{BASE}\nchangetype: add\nobjectClass: user\nsAMAccountName: {name}\n{more}")).await
        };
        add("jdoe", "userPrincipalName: john.doe@example.com").await?;
        apply(&format!("dn: CN=Partitions,CN=Configuration,{BASE}\nchangetype: modify\nadd: uPNSuffixes\nuPNSuffixes: example.com")).await?;
        let dn = "CN=jdoe,CN=Users,DC=corp,DC=example";
        let find = async |name| call(&admin, "account.disable", name, "key").await;
        for name in [
            "john.doe@example.com",
            "jdoe@CORP.example",
            "jdoe@example.com",
            "jdoe@corp",
            "CORP\\jdoe",
            "corp.example\\jdoe",
            dn,
        ] {
            assert_eq!(find(name).await["user_id"], dn, "{name}");
        }
        assert_eq!(find("jdoe@other.example").await, "not_found");
        add("jane", "mail: jdoe@corp.example").await?;
        assert_eq!(find("jdoe@corp.example").await, "refused");

        let tested = connections(&keys_of("alice@corp.example")?)
            .get("dir")?
            .preflight()
            .await;
        assert_eq!(tested.unwrap_err().code, "denied");
        Ok(())
    });
}

/// The keys of a connection with StartTLS.
fn keys(world: &World, server: &Server, kind: &str, user: &str, password: &str) -> Result<String> {
    let (address, ca) = (server.address(), server.path("ca.pem"));
    let file = world.write(&format!("{password}.password"), password)?;
    Ok(format!(
        "kind = '{kind}'\nurl = 'ldap://{address}'\nca_file = {ca:?}\nbase = '{BASE}'\nuser = '{user}'\npassword_file = {file:?}\n"
    ))
}

fn connections(keys: &str) -> Connections {
    Connections::from_toml(".".as_ref(), &format!("[dir]\n{keys}")).unwrap()
}

/// The output, or the error's code.
async fn call(keys: &str, action: &str, user: &str, idempotency_key: &str) -> Value {
    let call = Call {
        action,
        parameters: &json!({"user": user}),
        idempotency_key,
        read_deadline: connect::ReadDeadline::default(),
        evidence: None,
    };
    connections(keys)
        .call("dir", &call)
        .await
        .unwrap_or_else(|error| {
            eprintln!("{action} {user}: {error}");
            error.code.into()
        })
}

async fn log_in(server: &Server, name: &str, password: &str) -> Result<String> {
    let command = format!(
        "LDAPTLS_CACERT=$DIR/ca.pem ldapsearch -x -H ldaps://$ADDRESS -D {name} -w {password} -s base -b '' dn"
    );
    Ok(server.shell(&command).await?)
}
