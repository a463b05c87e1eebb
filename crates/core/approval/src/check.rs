//! Decides whether the signatures of an order meet a host's demand.

use std::collections::BTreeSet;

use crate::statement::{Envelope, Statement, Work};
use crate::tree::{Hash, Task, root_from};
use crate::{SIGNATURES_MAX, VALIDITY_MS_MAX};

/// No step has as many tasks as a longer path needs.
const PATH_LENGTH_MAX: usize = 32;

/// What a host was told to do.
#[derive(Clone, Copy, Debug)]
pub struct Order<'a> {
    /// The cluster is the host's own.
    pub work: Work<'a>,
    /// The agent is the host's own.
    pub task: Task<'a>,
}

/// A signature, and the path from one task to the root that it signs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    /// The signed statement.
    pub envelope: Envelope,
    /// See [`crate::Tree::path`].
    pub path: Vec<Hash>,
}

/// What a host asks for.
#[derive(Clone, Copy, Debug)]
pub struct Demand<'a> {
    /// How many different people must sign, from 1.
    pub signatures: u32,
    /// Ids of people and fingerprints of keys that no longer count.
    pub revoked: &'a [String],
    /// Whether the signature of a passkey counts.
    pub accepts_passkeys: bool,
}

/// A marked approver whose signature was verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signer {
    /// The person's id.
    pub id: String,
    /// The fingerprint of the key, in lower-case hex.
    pub key_sha256: String,
    /// The key is a passkey, which signs what a console shows it.
    pub is_passkey: bool,
}

/// An order that may be carried out once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Permit {
    /// Names the order, whoever signed it. The host records it before it acts.
    pub id: Hash,
    /// The ids of those whose signatures counted.
    pub signers: Vec<String>,
    /// When the first of those signatures expires.
    pub not_after_ms: u64,
}

/// Why an order is not carried out. Later variants are graver.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Refusal {
    /// Too few signatures came.
    #[error("this host demands the signatures of {demanded} approver(s), and the order has {counted}")]
    TooFew {
        /// The host's number.
        demanded: u32,
        /// The signatures that count.
        counted: u32,
    },
    /// The host's configuration lists this signer as revoked.
    #[error("the signature of {0} does not count: this host's agent.toml lists it under `revoked`")]
    Revoked(String),
    /// The host's configuration does not accept passkeys.
    #[error(
        "the signature of {0} does not count: a passkey made it, and this host's agent.toml lacks `passkeys = true`"
    )]
    Passkey(String),
    /// A signature's time is over.
    #[error("a signature has expired, or this host's clock is ahead")]
    Expired,
    /// A signature would last longer than [`VALIDITY_MS_MAX`].
    #[error("a signature would last more than 24 hours, or this host's clock is behind")]
    TooLong,
    /// No honest coordinator of the host's cluster sends this.
    #[error("a signature is not valid: {0}")]
    Bad(String),
}

impl Refusal {
    /// The task's error code.
    pub fn code(&self) -> &'static str {
        match self {
            Refusal::TooFew { .. } | Refusal::Revoked(_) | Refusal::Passkey(_) => "unsigned",
            Refusal::Expired | Refusal::TooLong => "signature_expired",
            Refusal::Bad(_) => "bad_signature",
        }
    }
}

/// Counts the different people who signed exactly this order.
///
/// `verify` checks an envelope's signature, and that its certificate is a marked approver's at the given time. That
/// time is the statement's expiry, so no signature outlasts its certificate.
///
/// # Errors
/// Too few signatures count. The refusal is the gravest reason why one did not.
pub fn check(
    order: Order<'_>,
    proofs: &[Proof],
    demand: Demand<'_>,
    now_ms: u64,
    verify: impl Fn(&Envelope, u64) -> Result<Signer, String>,
) -> Result<Permit, Refusal> {
    if proofs.len() > SIGNATURES_MAX as usize {
        return Err(Refusal::Bad(format!("the order has more than {SIGNATURES_MAX}")));
    }
    let leaf = order.task.leaf();
    let mut permit = Permit {
        id: Statement::digest(order.work, &leaf),
        signers: Vec::new(),
        not_after_ms: u64::MAX,
    };
    // One key under two names is one person too.
    let mut keys = BTreeSet::new();
    let mut gravest = None;
    for proof in proofs {
        let counts = expiry(order.work, leaf, proof, now_ms).and_then(|not_after_ms| {
            let Signer {
                id,
                key_sha256,
                is_passkey,
            } = verify(&proof.envelope, not_after_ms).map_err(Refusal::Bad)?;
            if demand.revoked.contains(&id) || demand.revoked.contains(&key_sha256) {
                return Err(Refusal::Revoked(id));
            }
            if is_passkey && !demand.accepts_passkeys {
                return Err(Refusal::Passkey(id));
            }
            if permit.signers.contains(&id) || !keys.insert(key_sha256) {
                return Err(Refusal::Bad(format!("{id} has signed twice")));
            }
            Ok((id, not_after_ms))
        });
        match counts {
            Ok((id, not_after_ms)) => {
                permit.signers.push(id);
                permit.not_after_ms = permit.not_after_ms.min(not_after_ms);
                if permit.signers.len() as u32 >= demand.signatures {
                    return Ok(permit);
                }
            }
            Err(refusal) => gravest = gravest.max(Some(refusal)),
        }
    }
    Err(gravest.unwrap_or(Refusal::TooFew {
        demanded: demand.signatures,
        counted: permit.signers.len() as u32,
    }))
}

/// When the proof's statement expires, if it is about this task and in force.
fn expiry(work: Work<'_>, leaf: Hash, proof: &Proof, now_ms: u64) -> Result<u64, Refusal> {
    let bad = |why: &str| Refusal::Bad(why.to_owned());
    let statement = proof
        .envelope
        .statement()
        .ok_or_else(|| bad("it signs no approval"))?;
    if proof.path.len() > PATH_LENGTH_MAX || !statement.is_about(work, &root_from(leaf, &proof.path)) {
        return Err(bad("it is for another task, host or cluster"));
    }
    match statement.not_after_ms.checked_sub(now_ms) {
        None => Err(Refusal::Expired),
        Some(left_ms) if left_ms > VALIDITY_MS_MAX => Err(Refusal::TooLong),
        Some(_) => Ok(statement.not_after_ms),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Tree;

    const NOW_MS: u64 = 1_000;
    const ORDER: Order<'static> = Order {
        work: Work {
            cluster: "cordon.test",
            run: "r",
            step: "kill",
            action: "process.kill",
        },
        task: Task {
            agent: "web-1",
            item: 0,
            attempt: 1,
            parameters: r#"{"pid":7}"#,
        },
    };

    /// The certificate is `ID KEY`, and the signature is the signed bytes.
    fn proof(certificate: &str, not_after_ms: u64) -> Proof {
        let other = Task {
            agent: "web-2",
            ..ORDER.task
        };
        let tree = Tree::of([other, ORDER.task]);
        let statement = Statement::new(ORDER.work, &tree.root(), not_after_ms);
        let envelope = statement.seal(certificate.as_bytes(), |bytes| Ok::<_, ()>(bytes.to_vec()));
        Proof {
            envelope: envelope.unwrap(),
            path: tree.path(1),
        }
    }

    fn two(order: Order<'_>, proofs: &[Proof]) -> Result<Permit, Refusal> {
        let demand = Demand {
            signatures: 2,
            revoked: &["eve".to_owned(), "lost".to_owned()],
            accepts_passkeys: false,
        };
        check(order, proofs, demand, NOW_MS, |envelope, _| {
            let (id, key) = str::from_utf8(&envelope.certificate)
                .unwrap()
                .split_once(' ')
                .unwrap();
            let signer = Signer {
                id: id.to_owned(),
                key_sha256: key.to_owned(),
                is_passkey: key == "passkey",
            };
            (envelope.signature == envelope.signed_bytes())
                .then_some(signer)
                .ok_or_else(|| "forged".to_owned())
        })
    }

    #[test]
    fn check_permits_with_enough_people_whatever_else_came() {
        let proofs = [
            proof("eve e", 5_000),
            proof("ann a", 3_000),
            proof("ben b", NOW_MS),
        ];
        let permit = two(ORDER, &proofs).unwrap();
        assert_eq!(
            (permit.signers.join(" "), permit.not_after_ms),
            ("ann ben".into(), NOW_MS)
        );
        let others = two(ORDER, &[proof("cy c", 9_000), proof("di d", 9_000)]).unwrap();
        assert_eq!(others.id, permit.id, "other signatures are no second permit");
    }

    #[test]
    fn check_counts_no_signature_that_is_wrong() {
        let mut extended = proof("ben b", 0);
        extended.envelope.payload = proof("ben b", 5_000).envelope.payload;
        for (second, code) in [
            (proof("ann other", 5_000), "bad_signature"),
            (proof("alias a", 5_000), "bad_signature"),
            (extended, "bad_signature"),
            (proof("eve e", 5_000), "unsigned"),
            (proof("ben lost", 5_000), "unsigned"),
            (proof("ben passkey", 5_000), "unsigned"),
            (proof("ben b", NOW_MS - 1), "signature_expired"),
            (proof("ben b", NOW_MS + VALIDITY_MS_MAX + 1), "signature_expired"),
        ] {
            let refusal = two(ORDER, &[proof("ann a", 5_000), second]).unwrap_err();
            assert_eq!(refusal.code(), code, "{refusal}");
        }
        assert_eq!(two(ORDER, &[]).unwrap_err().code(), "unsigned");
        assert_eq!(
            two(ORDER, &[proof("ann a", 5_000)]).unwrap_err().code(),
            "unsigned"
        );
        let crowd: Vec<_> = (0..=SIGNATURES_MAX)
            .map(|n| proof(&format!("p{n} k{n}"), 5_000))
            .collect();
        assert_eq!(two(ORDER, &crowd).unwrap_err().code(), "bad_signature");
    }

    #[test]
    fn check_binds_every_field() {
        let changes: [fn(&mut Order<'static>); 8] = [
            |order| order.work.cluster = "other",
            |order| order.work.run = "other",
            |order| order.work.step = "other",
            |order| order.work.action = "other",
            |order| order.task.agent = "web-2",
            |order| order.task.item = 1,
            |order| order.task.attempt = 2,
            |order| order.task.parameters = r#"{"pid": 7}"#,
        ];
        for change in changes {
            let mut order = ORDER;
            change(&mut order);
            let refusal = two(order, &[proof("ann a", 5_000), proof("ben b", 5_000)]).unwrap_err();
            assert_eq!(refusal.code(), "bad_signature", "{order:?}");
        }
    }
}
