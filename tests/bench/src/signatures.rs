//! What it costs an agent to verify a signed order, beside the bare signature checks in it.

use std::hint::black_box;
use std::time::{Duration, Instant};

use agent::attempt::AttemptKey;
use agent::guard::{SignatureGuard, SignaturePolicy};
use agent::session::event::Assignment;
use agent::status::HostStatus;
use anyhow::{Context as _, anyhow, ensure};
use approval::{Proof, Statement, Task, Tree, VALIDITY_MS, Work};
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair as _, UnparsedPublicKey,
};
use certs::{Identity, IssuingCa, Role, SpiffeId};
use serde_json::json;

use crate::percentile;

const DAY: Duration = Duration::from_secs(86_400);
const HOST: &str = "web-1";
const PARAMETERS: &str = r#"{"processes":[{"pid":4242,"start_ticks":1234567}],"signal":"KILL"}"#;
const WORK: Work<'static> = Work {
    cluster: "cordon.test",
    run: "01926b7e-3c1a-7c3e-8f21-0a1b2c3d4e5f",
    step: "kill",
    action: "process.kill",
};

/// Prints one line for one signature, and one for two. The request has `tasks` tasks.
pub async fn run(tasks: u32, rounds: u32) -> anyhow::Result<()> {
    ensure!(
        rounds <= tasks,
        "each round uses up a task: give at least as many tasks as rounds"
    );
    let ca = IssuingCa::create(Role::Operator, WORK.cluster, DAY)?;
    let people = [approver(&ca, "ann")?, approver(&ca, "ben")?];
    let tree = Tree::of((0..tasks).map(|item| Task {
        agent: HOST,
        item,
        attempt: 1,
        parameters: PARAMETERS,
    }));
    let now_ms = program::now_ms();
    let statement = Statement::new(WORK, &tree.root(), now_ms + VALIDITY_MS);
    let seal = |person: &Identity| {
        let certificate = person.chain_der().next().unwrap_or_default();
        statement.seal(certificate, |bytes| certs::approver::sign(person, bytes))
    };
    let envelopes = [seal(&people[0])?, seal(&people[1])?];
    let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_ASN1_SIGNING, people[0].secret_key_der())?;
    let bare_key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, key.public_key().as_ref());
    let message = envelopes[0].signed_bytes();

    for required in 1..=2 {
        let policy = SignaturePolicy {
            required,
            roots: ca.roots()?,
            revoked: Vec::new(),
            secret_paths: Vec::new(),
        };
        let folder = tempfile::tempdir()?;
        let guard = SignatureGuard::new(
            Some(&policy),
            (WORK.cluster, HOST),
            folder.path().into(),
            &HostStatus::default(),
        );
        let guard = guard.context("the policy demands signatures")?;
        let (mut verify_us, mut bare_us, mut record_us) = (Vec::new(), Vec::new(), Vec::new());
        for item in 0..rounds {
            let proofs = envelopes.iter().take(required as usize).map(|envelope| Proof {
                envelope: envelope.clone(),
                path: tree.path(item as usize),
            });
            let order = order(item, proofs.collect());

            let began = Instant::now();
            let permit = guard.admit(&order, HOST, now_ms);
            verify_us.push(began.elapsed().as_micros() as u64);
            let permit = permit
                .map_err(|failure| anyhow!(failure.message))?
                .context("a kill needs a permit")?;

            // Each signer has two: the CA's on the certificate, and the signer's own.
            let began = Instant::now();
            for _ in 0..2 * required {
                bare_key.verify(black_box(&message), &envelopes[0].signature)?;
            }
            bare_us.push(began.elapsed().as_micros() as u64);

            let began = Instant::now();
            let spent = guard.spend(&order, &permit, now_ms).await;
            record_us.push(began.elapsed().as_micros() as u64);
            spent.map_err(|outcome| anyhow!("{outcome:?}"))?;
        }
        for measured in [&mut verify_us, &mut bare_us, &mut record_us] {
            measured.sort_unstable();
        }
        let line = json!({
            "bench": "signatures",
            "signatures": required,
            "tasks": tasks,
            "verify_p50_us": percentile(&verify_us, 50),
            "verify_p99_us": percentile(&verify_us, 99),
            "bare_ecdsa_p50_us": percentile(&bare_us, 50),
            "record_on_disk_p50_us": percentile(&record_us, 50),
            "n": rounds,
        });
        println!("{line}");
    }
    Ok(())
}

fn approver(ca: &IssuingCa, name: &str) -> anyhow::Result<Identity> {
    let (key, csr) = certs::new_key_and_csr()?;
    let name = SpiffeId::new(WORK.cluster, Role::Operator, name)?;
    Ok(Identity::new(key, ca.issue_to_person(&csr, &name, DAY, true)?)?)
}

fn order(item: u32, signatures: Vec<Proof>) -> Assignment {
    Assignment {
        key: AttemptKey {
            run_id: WORK.run.to_owned(),
            step: WORK.step.to_owned(),
            item,
            attempt: 1,
            token: 1,
        },
        action: WORK.action.to_owned(),
        parameters_json: PARAMETERS.to_owned(),
        impact: catalogue::Impact::Destroy,
        urgent: true,
        timeout_ms: 60_000,
        start_within_ms: 0,
        is_undo: false,
        first_attempt: Some(1),
        signatures,
        refusal: None,
    }
}
