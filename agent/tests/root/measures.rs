//! Every measure can be ended, and gives everything back. `CORDON_SEED` chooses another sequence.

use std::time::Duration;

use catalogue::measure::Kind;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rustix::process::Signal;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::common::MEMBER_ADDRESS;
use crate::needs::{Test, tests};
use crate::own_root::{Host, configure, shell, until_succeeds, with_host};

pub const TESTS: &[Test] = tests![
    random_measures_undos_and_restarts_leave_the_host_as_it_was,
    random_measures_are_undone_exactly_after_bits_have_flipped_in_every_file,
    lost_ledgers_prevent_no_containment_and_no_undo_claims_success,
    root_lists_and_lifts_every_kind_without_the_cluster,
    rules_admit_a_new_coordinator_whose_name_the_host_cannot_resolve,
];

const ROUNDS: usize = 4;
const STEPS: usize = 30;

const KEYS: [&str; 2] = [
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
    "no-pty ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB b",
];
const CRONTAB: &str = "A=1\n@daily root one\n@daily root two\n# note\n@daily root one\n@daily root three";

const FURNISH: &str = r"mkdir -p /srv /etc/cron.d /etc/systemd/system /home/ann/.ssh
    printf 'ann:x:1000:0::/home/ann:/bin/sh\nbo:x:1001:0::/:/bin/sh\ntoor:$6$a$b:0:0::/:\n' >>/etc/passwd
    printf 'ann:$6$a$b:19000:0:99999:7::40000:\nbo:!$6$a$b:19000:::::2:\n' >>/etc/shadow
    for file in /srv/a /srv/b /etc/systemd/system/x.service; do printf x >$file; done
    chown 1000:7 /srv/a; chmod 4750 /srv/a; ln /srv/b /srv/twin; ln -s a /srv/link
    nft 'add table inet own; add chain inet own input { type filter hook input priority 0; }'";

const LOOK: &str = r"all='/srv /home /etc/cron.d /etc/systemd /etc/passwd /etc/shadow'
    find $all -printf '%p %y %m %U:%G %n %l\n' | sort; find /srv/* -printf '%p %T@\n'; find /etc -name '.cordon*'
    find $all -type f -exec sha256sum {} + | sort; cat /etc/passwd /etc/shadow /etc/cron.d/jobs; nft list ruleset";

/// What there is to act on.
struct Things {
    process: tokio::process::Child,
    measures: Vec<(&'static str, Value)>,
}

impl Things {
    fn new() -> Things {
        shell(FURNISH);
        std::fs::write("/etc/cron.d/jobs", CRONTAB).unwrap();
        std::fs::write("/home/ann/.ssh/authorized_keys", KEYS.join("\n")).unwrap();
        let process = tokio::process::Command::new("sleep")
            .arg("3600")
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let seen = host::process::read(process.id().unwrap() as i32).unwrap();
        let mut measures = vec![
            ("host.isolate", json!({"ttl": "1h"})),
            (
                "process.pause",
                json!({"processes": [{"pid": seen.pid, "start_ticks": seen.start_ticks}]}),
            ),
            ("service.disable", json!({"unit": "x.service"})),
            ("file.quarantine", json!({"path": "/srv/link", "target": "a"})),
        ];
        let sha256 = hex::encode(Sha256::digest("x"));
        for path in ["/srv/a", "/srv/b", "/srv/twin", "/etc/systemd/system/x.service"] {
            measures.push(("file.quarantine", json!({"path": path, "sha256": sha256})));
        }
        for user in ["ann", "bo", "toor"] {
            measures.push(("account.disable", json!({"user": user})));
        }
        for address in ["203.0.113.0/24", "203.0.113.9", "2001:db8::1"] {
            measures.push(("net.block", json!({"address": address, "ttl": "1h"})));
        }
        for job in ["one", "two", "three"] {
            let text = format!("@daily root {job}");
            measures.push((
                "service.disable",
                json!({"path": "/etc/cron.d/jobs", "text": text}),
            ));
        }
        for key in KEYS {
            let fingerprint = host::table::ssh_keys::fingerprint_of(key.as_bytes()).unwrap();
            measures.push((
                "ssh_key.remove",
                json!({"user": "ann", "fingerprint": fingerprint}),
            ));
        }
        Things { process, measures }
    }

    /// The files, accounts, rules and measures, and whether the process is stopped.
    fn look(&self) -> (String, String, bool) {
        let is_stopped = host::process::is_stopped(self.process.id().unwrap() as i32);
        (shell(LOOK), shell("/cordon-agent active"), is_stopped)
    }
}

/// Carries out a task, sometimes with a restart in its midst. Returns whether it has surely ended as it should.
async fn attempt(host: &mut Host, random: &mut StdRng, run: &str, action: &str, with: &Value) -> bool {
    let order = host.assign(run, action, with).await;
    let signal = [Signal::KILL, Signal::KILL, Signal::TERM]
        .get(random.random_range(0..12))
        .copied();
    if let Some(signal) = signal {
        tokio::time::sleep(Duration::from_millis(random.random_range(0..15))).await;
        host.restart(signal).await;
    }
    let ended = host.outcome(order).await;
    let is_expected = match (ended.status.as_str(), ended.error_code.as_str()) {
        ("succeeded", _) => return true,
        // The unit's file is in quarantine.
        ("failed", "not_found") => action == "service.disable" && with["unit"].is_string(),
        ("failed", "interrupted") => signal.is_some(),
        ("unknown", "interrupted") => signal == Some(Signal::KILL),
        _ => false,
    };
    assert!(is_expected, "{action} {with} with {signal:?}: {ended:?}");
    false
}

fn seed() -> u64 {
    let seed = std::env::var("CORDON_SEED").map_or(1, |seed| seed.parse().expect("CORDON_SEED is a number"));
    eprintln!("measures: CORDON_SEED={seed}");
    seed
}

fn random_measures_undos_and_restarts_leave_the_host_as_it_was() {
    let seed = seed();
    with_host(async |host| {
        let (random, things) = (&mut StdRng::seed_from_u64(seed), Things::new());
        let before = things.look();
        for round in 0..ROUNDS {
            // In every other round, root lifts what is left.
            let (mut undos, by_root) = (Vec::new(), round % 2 == 1);
            for step in 0.. {
                if step >= STEPS && (by_root || undos.is_empty()) {
                    break;
                }
                if step < STEPS && (undos.is_empty() || random.random_ratio(2, 3)) {
                    let run = ["a", "b", "c"][random.random_range(0..3)];
                    let (action, with) = &things.measures[random.random_range(0..things.measures.len())];
                    attempt(host, random, run, action, with).await;
                    let kind = Kind::of_action(action).unwrap().0;
                    undos.push((run, kind.inverse().unwrap().name, kind.inverse_parameters(with)));
                } else {
                    let (run, action, with) = undos.swap_remove(random.random_range(0..undos.len()));
                    // Whether a crash hits the undo is not up to the seed, so its repeats draw from another generator.
                    let random = &mut StdRng::seed_from_u64(random.random());
                    while !attempt(host, random, run, action, &with).await {}
                }
            }
            if by_root {
                shell("/cordon-agent lift --all");
            }
            assert_eq!(things.look(), before, "round {round} of the seed {seed}");
        }
    });
}

/// Flips one bit in each file of the state that passes these tests of `find`.
fn flip_bits(random: &mut StdRng, tests: &str) {
    let files = shell(&format!(
        "find /state -type f -size +0 ! -path '/state/room/*' {tests} | sort"
    ));
    assert!(!files.is_empty(), "{tests}");
    for file in files.lines() {
        let mut bytes = std::fs::read(file).unwrap();
        // The journal ends in zeros.
        let last = bytes.iter().rposition(|byte| *byte != 0).unwrap();
        bytes[random.random_range(0..=last)] ^= 1 << random.random_range(0..8);
        std::fs::write(file, bytes).unwrap();
    }
}

/// Returns the status and the error's code.
async fn undo(host: &mut Host, action: &str, with: &Value) -> String {
    let kind = Kind::of_action(action).unwrap().0;
    let order = host
        .assign(
            "run",
            kind.inverse().unwrap().name,
            &kind.inverse_parameters(with),
        )
        .await;
    let ended = host.outcome(order).await;
    format!("{} {}", ended.status, ended.error_code)
        .trim_end()
        .to_owned()
}

fn random_measures_are_undone_exactly_after_bits_have_flipped_in_every_file() {
    const QUARANTINED: &str = "-regex '/state/quarantine/[0-9a-f]*-[0-9a-f]*\\(.link\\)?'";
    with_host(async |host| {
        let (random, things) = (&mut StdRng::seed_from_u64(seed()), Things::new());
        let before = things.look();
        for half in ["! -name 'copy-of-*'", "-name 'copy-of-*'"] {
            for (action, with) in &things.measures {
                host.succeeds(action, with).await;
            }
            host.stop(Signal::KILL).await;
            shell("find /state -name 'damaged-*' -delete");
            flip_bits(random, &format!("{half} ! {QUARANTINED}"));
            host.start().await;
            until_succeeds("/cordon-agent check 2>&1 | grep -q 'quarantine/ledger.json was damaged'").await;
            for (action, with) in things.measures.iter().rev() {
                assert_eq!(undo(host, action, with).await, "succeeded", "{action} {with}");
            }
            assert_eq!(things.look(), before);
        }
        // The other copy of a quarantined file is the cluster's evidence.
        let with = json!({"path": "/srv/a", "sha256": hex::encode(Sha256::digest("x"))});
        host.succeeds("file.quarantine", &with).await;
        flip_bits(random, QUARANTINED);
        assert_eq!(undo(host, "file.quarantine", &with).await, "failed damaged");
        shell("test ! -e /srv/a");
        shell("/cordon-agent check 2>&1 | grep -q 'take the file from the evidence'");
    });
}

fn lost_ledgers_prevent_no_containment_and_no_undo_claims_success() {
    with_host(async |host| {
        let things = Things::new();
        let is_lost = |action: &str, with: &Value| {
            !["host.isolate", "net.block"].contains(&action) && with["user"] != "toor"
        };
        for (action, with) in &things.measures {
            host.succeeds(action, with).await;
        }
        host.stop(Signal::KILL).await;
        flip_bits(
            &mut StdRng::seed_from_u64(seed()),
            "-name '*.json' ! -path '/state/blocks/*'",
        );
        host.start().await;
        for (action, with) in things
            .measures
            .iter()
            .filter(|(action, with)| is_lost(action, with))
        {
            assert_eq!(
                undo(host, action, with).await,
                "failed damaged",
                "{action} {with}"
            );
        }
        shell("ln -s a /srv/new");
        host.succeeds("file.quarantine", &json!({"path": "/srv/new", "target": "a"}))
            .await;
        host.stop(Signal::KILL).await;
        assert_eq!(shell("/cordon-agent check || echo $?"), "5\n");
        let said = shell("! /cordon-agent lift --all 2>&1");
        assert!(said.contains("further measures may be in force"), "{said}");
        assert_eq!(shell("test -L /srv/new; nft list tables"), "table inet own\n");
    });
}

fn root_lists_and_lifts_every_kind_without_the_cluster() {
    with_host(async |host| {
        let things = Things::new();
        let before = things.look();
        for (action, with) in &things.measures {
            host.succeeds(action, with).await;
        }
        host.stop(Signal::KILL).await;
        host.node.kill();
        let in_force = || {
            shell("/cordon-agent active")
                .matches(r#""in_force":true"#)
                .count()
        };
        assert_eq!(in_force(), things.measures.len());
        assert_eq!(
            shell("getent passwd toor"),
            "toor:!cordon!$6$a$b:0:0::/:/dev/null/cordon\n"
        );
        shell("echo 'damaged [' >>/etc/cordon/agent.toml; ! /cordon-agent lift file");
        shell("/cordon-agent lift file /srv/a; test -f /srv/a");
        assert_eq!(in_force(), things.measures.len() - 1);
        shell("/cordon-agent lift --all");
        assert_eq!(things.look(), before);
    });
}

fn rules_admit_a_new_coordinator_whose_name_the_host_cannot_resolve() {
    with_host(async |host| {
        host.succeeds("host.isolate", &json!({"ttl": "1h"})).await;
        host.succeeds("net.block", &json!({"address": "192.0.2.0/24", "ttl": "1h"}))
            .await;
        configure(&[host.node.addr.to_string(), "c2.invalid:7401".to_owned()]);
        host.restart(Signal::TERM).await;
        for table in ["cordon", "cordon_block"] {
            until_succeeds(&format!(
                "nft list table inet {table} | grep -q '{MEMBER_ADDRESS}.*7401'"
            ))
            .await;
        }
        host.succeeds("net.block", &json!({"address": "203.0.113.9", "ttl": "1h"}))
            .await;
        shell("! grep disturbances /state/isolation.json");
    });
}
