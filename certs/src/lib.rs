//! Certificate authorities, certificates with SPIFFE names, and TLS with one role for each listener.
//!
//! | module | noun |
//! |---|---|
//! | `spiffe` | [`SpiffeId`], [`Role`]: whom a certificate identifies |
//! | `leaf` | [`Leaf`]: the contents of an end-entity certificate, with all our rules checked |
//! | `csr` | certificate requests, which only prove that the sender has a key |
//! | `expired_renewal` | renewal of an expired certificate, proved by its key |
//! | `issue` | [`IssuingCa`]: one for each role; it sets everything in a certificate except the key |
//! | `identity` | [`Identity`]: a key and its chain, in memory and in a folder |
//! | `passphrase` | private keys that are encrypted on disk |
//! | `roots` | [`Roots`]: the CAs that somebody trusts |
//! | `approver` | the mark of an approver in a certificate, and the signatures of such people |
//! | `document` | signatures of documents by foreign keys |
//! | `files` | key files with mode 0600 in folders with mode 0700, replaced in one step |
//! | `init` | creates a cluster's keys offline, which is the only way to make the first operator |
//! | `rotation` | the files with which a coordinator changes to new CAs |
//! | `person` | an operator's key, which stays on that person's machine: its request, and the signer's answer |
//! | `policy_change` | a change of the cluster's policy, signed by the operators' offline CA |
//! | `self_signed` | the first certificate of a console |
//! | `tls` | TLS 1.3, both sides |
//!
//! Invariants: every key is ECDSA P-256. A certificate identifies by exactly one URI of a strict grammar. Its other
//! names are never read. Nobody is trusted on first use. No setting makes the checks weaker.
//!
//! Deliberately absent: CRLs and OCSP (the cluster replicates a list of revoked identities, checked through
//! [`tls::DenialHook`]); session resumption; other key types; an RPC or a default that
//! creates an operator's certificate. Coordinators issue for logins and programs under other roles and other roots.

pub mod approver;
mod compat;
pub mod csr;
pub mod document;
pub mod expired_renewal;
pub mod files;
pub mod identity;
pub mod init;
pub mod issue;
pub mod leaf;
pub mod passkey;
pub mod passphrase;
pub mod person;
pub mod policy_change;
pub mod roots;
pub mod rotation;
pub mod self_signed;
pub mod spiffe;
pub mod text;
pub mod tls;

pub use self::{
    csr::{CsrError, PrivateKey, key_sha256_of_csr, new_key_and_csr},
    files::FileError,
    identity::{Identity, IdentityError},
    issue::{
        AGENT_VALIDITY, CA_VALIDITY, COORDINATOR_VALIDITY, IssueError, IssuingCa, OPERATOR_VALIDITY,
        OPERATOR_VALIDITY_MAX, Validity,
    },
    leaf::{Leaf, LeafError, Serial},
    passphrase::Passphrase,
    roots::{Roots, RootsError},
    spiffe::{Role, SpiffeError, SpiffeId},
};
