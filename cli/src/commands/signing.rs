//! Signs an approval for the hosts that demand it. See docs/guides/security.md.
//!
//! The coordinator may be stolen. So this shows everything that it signs, hashes it by itself, and takes the time from
//! this computer.

use approval::{PAYLOAD_TYPE, Statement, Task, Tree, VALIDITY_MS, Work};
use certs::Identity;
use client::view;
use proto::v1::SignedApproval;

use super::confirm::{ask, can_ask};
use crate::{
    error::{CliError, Result},
    exit_codes,
    output::{clean, moment, plural, print_stderr},
};

/// The hash that `approve --digest` takes. None: no host waits for a signature of this request.
pub(super) fn digest(request: &view::Approval, signer: &Identity) -> Option<String> {
    (request.signatures > 0 && request.status == "waiting")
        .then(|| hex::encode(Statement::digest(work(request, signer), &root(request))))
}

/// Shows the tasks of a whole request, and signs them. `seen` is the digest of the tasks that the person has read
/// before. None: no host waits for a signature, or this person's would not count.
pub(super) fn sign(
    request: &view::Approval,
    signer: &Identity,
    seen: Option<&str>,
) -> Result<Option<SignedApproval>> {
    let (id, digest) = (request.id, digest(request, signer));
    let refused = |why: String| CliError::new(exit_codes::REFUSED, format!("nothing was signed: {why}"));
    let is_other = |seen: &str| {
        digest
            .as_ref()
            .is_none_or(|digest| !digest.eq_ignore_ascii_case(seen.trim()))
    };
    if seen.is_some_and(is_other) {
        return Err(refused(format!(
            "approval {id} does not wait for the tasks with that digest"
        ))
        .with_hint(format!("read it again with `cordon approval show {id}`")));
    }
    if digest.is_none() || !signer.leaf().is_approver {
        return Ok(None);
    }
    let not_after_ms = (program::now_ms() + VALIDITY_MS).min(program::unix_ms(signer.not_after()));
    print_stderr(in_words(request, not_after_ms));
    if seen.is_none()
        && can_ask()
        && !["y", "yes"].contains(&ask("Sign this? [y/N] ")?.to_lowercase().as_str())
    {
        return Err(refused(format!("approval {id} still waits for your answer")));
    }
    let certificate = signer.chain_der().next().unwrap_or_default();
    let envelope = Statement::new(work(request, signer), &root(request), not_after_ms)
        .seal(certificate, |bytes| certs::approver::sign(signer, bytes))
        .map_err(|error| CliError::new(exit_codes::INTERNAL, error.to_string()))?;
    Ok(Some(SignedApproval {
        payload_type: PAYLOAD_TYPE.to_owned(),
        payload: envelope.payload,
        signature: envelope.signature.into(),
        certificate_der: envelope.certificate.into(),
        path: Vec::new(),
    }))
}

/// Tells the person if the answers so far are not enough for the hosts.
pub(super) fn warn_if_unsigned(answered: &view::Approval, signer: &Identity) {
    let signed = answered.answers.iter().filter(|answer| answer.signed).count() as u32;
    if signed >= answered.signatures {
        return;
    }
    let demand = plural(answered.signatures, "signature");
    if !signer.leaf().is_approver {
        super::warn(&[format!(
            "your approval counts, but hosts of this request demand {demand}, and your certificate cannot sign: ask \
             for one from `cordon operator sign --approver`"
        )]);
    }
    if answered.status == "approved" {
        super::warn(&[format!(
            "hosts of this request demand {demand}, and it has {signed}: their tasks wait in a new request, which \
             `cordon approval list` shows"
        )]);
    }
}

fn work<'a>(request: &'a view::Approval, signer: &'a Identity) -> Work<'a> {
    Work {
        cluster: signer.spiffe().trust_domain(),
        run: &request.run_id,
        step: &request.step,
        action: &request.action,
    }
}

fn root(request: &view::Approval) -> approval::Hash {
    let tasks = request.tasks.iter().map(|task| Task {
        agent: &task.agent_id,
        item: task.item,
        attempt: task.attempt,
        parameters: &task.parameters.text,
    });
    Tree::of(tasks).root()
}

/// Only what the signature binds, with the parameters byte for byte. A coordinator's own words are left out.
fn in_words(request: &view::Approval, not_after_ms: u64) -> String {
    let mut text = format!(
        "You sign {} of run {}, step {}, until {}:\n",
        plural(request.tasks.len() as u32, "task"),
        clean(&request.run_id),
        clean(&request.step),
        moment(not_after_ms)
    );
    for alike in request
        .tasks
        .chunk_by(|one, next| one.parameters == next.parameters)
    {
        let hosts: Vec<&str> = alike.iter().map(|task| task.agent_id.as_str()).collect();
        text += &format!(
            "  {} on {}\n     with {}\n",
            clean(&request.action),
            clean(&hosts.join(", ")),
            clean(&alike[0].parameters.text)
        );
    }
    text.trim_end().to_owned()
}
