//! How long certificates last, keys with a passphrase, and the identities of programs. Logins are tested in `servers`.

use std::fs;
use std::process::Stdio;
use std::time::{Duration, SystemTime};

use anyhow::{Result, ensure};
use certs::{Identity, IssuingCa, Role, SpiffeId, Validity, passphrase, person};
use testbed::Cluster;

use crate::harness::eventually;
use crate::support::{desk::Desk, on_loopback};

const DAY: Duration = Duration::from_secs(24 * 3_600);
const WARNING: &str = "warning: your certificate expires";

#[test]
fn certificate_lasts_as_long_as_the_signer_says() {
    on_loopback(async |mut world| {
        let (_cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let bob = admin.appoint("bob", "viewer");
        assert_eq!([admin.hours_left(), bob.hours_left()], [90 * 24; 2]);
        let sign = |valid| format!("operator sign cluster bob request.pem --to signed.pem --valid {valid}");
        for (valid, days, warns) in [("365d", 365, false), ("15d", 15, false), ("13d", 13, true)] {
            admin.ok(&sign(valid));
            bob.ok("auth install signed.pem");
            assert_eq!(bob.hours_left(), days * 24);
            assert_eq!(bob.ok("run list").contains(WARNING), warns, "{valid}");
        }
        assert_eq!(bob.json("auth whoami")["id"], "bob", "the warning spoils no JSON");
        for valid in ["366d", "0s"] {
            admin.check(&sign(valid), 7, "to 365 days");
        }
        admin.check("operator issue cluster eve --valid 366d", 7, "to 365 days");

        let serial = bob.json("auth whoami")["serial"].as_str().unwrap().to_owned();
        admin.check(
            &format!("operator revoke bob --serial {serial} --reason lost"),
            0,
            "can still connect",
        );
        bob.check("run list", 5, "revoked");
        Ok(())
    });
}

#[test]
fn passphrase_protects_a_key_and_its_successors() {
    on_loopback(async |mut world| {
        let (_cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let bare = admin.beside("bob");
        let bob = bare.with("CORDON_PASSPHRASE", "zwölf Boxkämpfer ");
        bare.check("auth request --passphrase", 7, "no terminal");
        for flag in ["--passphrase", ""] {
            bob.ok(&format!("auth request --to request.pem {flag}"));
            admin.ok("operator sign cluster bob request.pem --to signed.pem");
            bare.check("auth install signed.pem", 7, "has a passphrase");
            bob.ok("auth install signed.pem");
            bob.ok("status");
            bare.check("status", 7, "CORDON_PASSPHRASE_FILE");
        }
        bare.with("CORDON_PASSPHRASE", "zwölf Boxkämpfer")
            .check("status", 7, "the passphrase is wrong");

        fs::write(bare.folder().join("new.txt"), "\u{feff}another one\r\n")?;
        fs::write(bare.folder().join("empty.txt"), "\n")?;
        bob.check("auth passphrase", 7, "--new-file");
        bob.check("auth passphrase --new-file empty.txt", 7, "is empty");
        bob.ok("auth passphrase --new-file new.txt");
        bob.check("status", 7, "the passphrase is wrong");
        bare.with("CORDON_PASSPHRASE", "another one").ok("status");
        bare.with("CORDON_PASSPHRASE_FILE", "new.txt")
            .ok("auth passphrase --remove");
        bare.ok("status");
        Ok(())
    });
}

#[test]
fn program_has_a_role_and_a_scope_and_never_approves() {
    on_loopback(async |mut world| {
        let (_cluster, admin) = Desk::with_cluster(&mut world, 3, "").await?;
        let bot = admin.add_program("bot", "responder --scope site=berlin");
        assert_eq!(bot.hours_left(), 7 * 24);
        assert_eq!(bot.json("auth whoami")["program_added_by"], "demo");
        assert!(!bot.ok("run list").contains(WARNING));
        bot.check("agent show web-1", 5, "out_of_scope");
        admin.check("user grant bot approver", 7, "is a program");
        admin.ok("user scope bot --clear");
        admin.check(
            "policy set --fleet-percent 50 --reason more",
            6,
            "approval_needed",
        );
        bot.check("approval approve 1 --reason yes", 5, "programs cannot approve");
        admin.check("program add demo request.pem", 6, "exists already");
        admin.check("auth renew", 6, "only programs");
        admin.appoint("adam", "admin").check(
            "operator revoke demo --reason left",
            0,
            "keys of programs (bot)",
        );
        Ok(())
    });
}

#[test]
fn program_renews_itself_also_after_its_certificate_has_expired() {
    on_loopback(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let bot = admin.add_program("bot", "viewer");
        let key = || person::certificate(&bot.identity()).unwrap().unwrap().key_sha256;
        let first = key();
        bot.check("auth renew", 0, "needs no renewal");
        for days in [4, 30] {
            let before = key();
            age(&cluster, &bot, days)?;
            // Several commands at once must agree on one key.
            let running = [(); 3].map(|()| {
                bot.command("run list")
                    .stdout(Stdio::null())
                    .stderr(Stdio::piped())
                    .spawn()
            });
            for command in running {
                let output = command?.wait_with_output()?;
                assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
            }
            assert_eq!((bot.hours_left(), key() == before), (7 * 24, false));
        }
        assert_ne!(key(), first);
        assert_eq!(
            admin
                .json("audit list --action user.renew")
                .as_array()
                .unwrap()
                .len(),
            2
        );

        let locked = bot.with("CORDON_PASSPHRASE", "secret");
        locked.ok("auth passphrase");
        locked.check("auth renew --force", 0, "Renewed");
        bot.check("run list", 7, "has a passphrase");
        locked.ok("auth passphrase --remove");

        age(&cluster, &bot, 100)?;
        bot.check("run list", 6, "--replace");
        bot.ok("auth request --to request.pem");
        admin.ok("program add bot request.pem --replace --to signed.pem");
        bot.ok("auth install signed.pem");
        bot.ok("run list");
        Ok(())
    });
}

#[test]
fn program_is_cut_by_revocation_and_a_copy_by_renewal() {
    on_loopback(async |mut world| {
        let (_cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let bot = admin.add_program("bot", "viewer");
        let old = Identity::load(&bot.identity())?;
        bot.ok("auth renew --force");
        let new = Identity::load(&bot.identity())?;
        old.save(&bot.identity())?;
        bot.ok("run list");
        bot.check("auth renew --force", 6, "has a newer key");
        eventually("the audit of the refused renewal", async || {
            ensure!(
                admin
                    .ok("-o json audit list --person bot --action refused")
                    .contains("has a newer key")
            );
            Ok(())
        })
        .await?;
        new.save(&bot.identity())?;
        bot.ok("auth renew --force");
        let newest = Identity::load(&bot.identity())?;
        old.save(&bot.identity())?;
        bot.check("run list", 5, "key_replaced");

        newest.save(&bot.identity())?;
        let watch = bot
            .command("approval watch")
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()?;
        bot.ok("run list");
        admin.ok("operator revoke bot --issued-before now --reason stolen");
        assert_eq!(watch.wait_with_output()?.status.code(), Some(5));
        bot.check("run list", 5, "revoked");
        bot.check("auth renew --force", 5, "revoked");
        Ok(())
    });
}

#[test]
fn invitation_waits_for_approvers_works_once_and_its_key_renews() {
    on_loopback(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let approvers = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
        admin.check("user invite ann --role admin", 6, "exists already");
        assert_eq!(
            approvers[0].json("auth whoami")["roles"],
            serde_json::json!(["approver"])
        );

        let text = admin.check("user invite bob --role responder", 6, "approval approve 1");
        let line = crate::up::printed(&text, "cordon ", "--invitation");
        let bob = admin.beside("bob");
        bob.check(line, 6, "waits for approvers");
        for approver in &approvers {
            approver.ok("approval approve 1 --reason yes");
        }
        bob.check(&line[..line.len() - 1], 2, "incomplete");
        admin.check(line, 6, "the invitation is unused");
        bob.check(line, 0, "You are bob");
        admin.beside("eve").check(line, 6, "was used");
        assert_eq!(bob.json("auth whoami")["roles"], serde_json::json!(["responder"]));
        assert!(!person::certificate(&bob.identity())?.unwrap().is_approver);

        age(&cluster, &bob, 30)?;
        bob.ok("run list");
        assert_eq!(bob.hours_left(), 7 * 24);
        admin.ok("operator revoke bob --reason left");
        bob.check("auth renew --force", 5, "revoked");
        Ok(())
    });
}

#[test]
fn coordinators_folder_alone_makes_no_certificate_that_works() {
    on_loopback(async |mut world| {
        let (cluster, admin) = Desk::with_cluster(&mut world, 1, "").await?;
        let desk = admin.add_program("bot", "viewer");
        for (role, id) in [
            (Role::Login, "demo"),
            (Role::Program, "demo"),
            (Role::Program, "bot"),
        ] {
            let (key, csr) = certs::new_key_and_csr()?;
            let chain = issue(&cluster, role, id, &csr, role.validity().into())?;
            Identity::new(key, chain)?.save(&desk.identity())?;
            for line in ["status", "auth whoami", "run list"] {
                desk.check(line, 5, "key_replaced");
            }
        }
        desk.check("auth renew --force", 6, "has a newer key");
        Ok(())
    });
}

/// Gives a program the certificate that it would have if its key had been issued so many days ago.
fn age(cluster: &Cluster, program: &Desk, days: u32) -> Result<()> {
    let identity = Identity::load(&program.identity())?;
    // A request for the key in use is made from a copy that waits.
    let waiting = program.identity().join("requested-key.pem");
    fs::copy(program.identity().join("key.pem"), &waiting)?;
    let request = person::request(&program.identity(), None, &passphrase::none)?;
    fs::remove_file(waiting)?;
    let validity = Validity::lasting_from(SystemTime::now() - days * DAY, Role::Program.validity());
    let chain = issue(
        cluster,
        Role::Program,
        identity.spiffe().id(),
        request.der(),
        validity,
    )?;
    let key = certs::PrivateKey::from_der(identity.secret_key_der().to_vec());
    Ok(Identity::new(key, chain)?.save(&program.identity())?)
}

fn issue(cluster: &Cluster, role: Role, id: &str, csr: &[u8], validity: Validity) -> Result<Vec<Vec<u8>>> {
    let ca = IssuingCa::load(&cluster.nodes[0].home().join("issuers"), Role::Coordinator)?.derive(role)?;
    Ok(ca.issue_from_csr(csr, &SpiffeId::new(ca.trust_domain(), role, id)?, validity)?)
}
