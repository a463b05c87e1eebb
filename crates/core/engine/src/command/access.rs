//! Commands about people, the policy and the emergency stop, and the permission that each command requires.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Command;
use crate::access::{
    Account, Certificate, Invitation, LinkedAccount, Passkey, Permission, PolicyChange, Revocation, Scope,
};
use crate::id::{AgentId, ApprovalId, Digest};
use crate::time::Timestamp;

/// A command about access.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessCommand {
    /// A coordinator has seen a person use this certificate for the first time.
    Introduce(Certificate),
    /// Gives a person roles. Where roles are off, it turns them on, with the actor as admin.
    Grant {
        /// The operator's id.
        operator: String,
        /// The roles to grant, at least one.
        roles: Vec<String>,
        /// None: the scope stays.
        scope: Option<Scope>,
        /// Accepts a person who is not known.
        is_new: bool,
    },
    /// Takes roles from a person.
    Withdraw {
        /// The operator's id.
        operator: String,
        /// Empty: all.
        roles: Vec<String>,
    },
    /// Replaces a person's scope.
    SetScope {
        /// The operator's id.
        operator: String,
        /// The new scope.
        scope: Scope,
    },
    /// A command about logins and programs.
    Credential(CredentialCommand),
    /// A command about the sessions of the team's console.
    Session(SessionCommand),
    /// Changes the policy, or asks approvers to.
    SetPolicy {
        /// The new values.
        change: PolicyChange,
        /// Why, for approvers and the audit.
        reason: String,
    },
    /// Changes the policy without approvers. The receiving node has verified the offline CA's signature.
    SetSignedPolicy(SignedPolicyChange),
    /// The requester takes an open approval request back.
    WithdrawRequest {
        /// The request.
        approval: ApprovalId,
        /// Why; may be empty.
        reason: String,
    },
    /// Adds an entry to the denylist.
    Revoke {
        /// The entry.
        revocation: Revocation,
        /// Accepts an id, a key or a serial number that is not known.
        is_new: bool,
    },
    /// Halts all runs.
    StopAll {
        /// The reason for the stop.
        reason: String,
    },
    /// Lifts the emergency stop.
    LiftStop {
        /// Why; may be empty.
        reason: String,
    },
    /// The actor is about to read evidence. No byte is sent before this is committed.
    ReadEvidence {
        /// The hash of the evidence.
        sha256: Digest,
    },
    /// Like `ReadEvidence`, for many lists at once.
    ReadLists(Vec<Digest>),
    /// The actor is about to read a backup. No byte is sent before this is committed.
    ReadBackup,
    /// A coordinator refused calls before they became commands.
    Refused(Vec<RefusedCall>),
}

/// A change of the policy that the offline CA has signed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedPolicyChange {
    /// SHA-256 of the signed bytes. Each is applied once.
    pub sha256: Digest,
    /// The cluster for which it was signed.
    pub cluster: uuid::Uuid,
    /// From then on it is refused.
    pub expires_at: Timestamp,
    /// The new values.
    pub change: PolicyChange,
    /// The signer's reason.
    pub reason: String,
}

/// A command about the certificates that the cluster issues. A coordinator issues one only after the commit.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CredentialCommand {
    /// Lets an account sign in as a person, or asks approvers to.
    Link {
        /// The person's id.
        operator: String,
        /// The account at the provider.
        account: Account,
        /// Accepts a person who is not known.
        is_new: bool,
    },
    /// Ends a person's logins.
    Unlink {
        /// The person's id.
        operator: String,
    },
    /// The provider has told a coordinator that the holder of a key signed in.
    Login {
        /// The person to whom the account must be linked.
        operator: String,
        /// The account that signed in.
        account: Account,
        /// SHA-256 of the key.
        key: Digest,
    },
    /// Lets an account at a connection act as a person, or asks approvers to.
    LinkAccount {
        account: LinkedAccount,
        /// Accepts a person who is not known.
        is_new: bool,
    },
    /// Ends the link of a person's account at a connection.
    UnlinkAccount { person: String, connection: String },
    /// Makes a program's identity.
    AddProgram {
        /// The program's id.
        program: String,
        /// SHA-256 of its key.
        key: Digest,
        /// The program exists, and gets this key in the place of its own.
        replaces: bool,
    },
    /// Lets whoever has a code act as a person, or asks approvers to.
    Invite {
        invitation: Invitation,
        /// The person has connected before.
        replaces: bool,
    },
    /// The holder of a key has shown the code of an invitation to a coordinator.
    AcceptInvitation {
        /// SHA-256 of the code.
        code: Digest,
        /// SHA-256 of the key.
        key: Digest,
    },
    /// A program or an invited person has proved the key of a certificate to a coordinator, and asks for the next one.
    RenewProgram {
        /// The certificate whose key was proved.
        current: Certificate,
        /// SHA-256 of the next key.
        next: Digest,
    },
}

impl CredentialCommand {
    fn name_and_subject(&self) -> (&'static str, String) {
        match self {
            CredentialCommand::Link { operator, .. } => ("user.link", operator.clone()),
            CredentialCommand::Unlink { operator } => ("user.unlink", operator.clone()),
            CredentialCommand::LinkAccount { account, .. } => ("user.link", account.person.clone()),
            CredentialCommand::UnlinkAccount { person, .. } => ("user.unlink", person.clone()),
            CredentialCommand::Login { operator, .. } => ("user.login", operator.clone()),
            CredentialCommand::AddProgram { program, .. } => ("user.program", program.clone()),
            CredentialCommand::Invite { invitation, .. } => ("user.invite", invitation.person.clone()),
            CredentialCommand::AcceptInvitation { .. } => ("user.join", String::new()),
            CredentialCommand::RenewProgram { current, .. } => ("user.renew", current.id.clone()),
        }
    }
}

/// A command about the sessions of the team's console.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SessionCommand {
    /// The actor offers a session to the device that shows a code.
    Pair {
        /// The actor's name for the device.
        device: String,
        /// SHA-256 of the code.
        code: Digest,
        /// How long the session lasts, from now.
        valid_ms: u64,
    },
    /// The holder of a key has shown a pairing code to a coordinator.
    Redeem {
        /// SHA-256 of the code.
        code: Digest,
        /// SHA-256 of the key.
        key: Digest,
    },
    /// The provider has told a coordinator that the holder of a key signed in.
    Login {
        /// The account that signed in.
        account: Account,
        /// SHA-256 of the key.
        key: Digest,
        /// How long the session lasts.
        valid_ms: u64,
    },
    /// Ends sessions that the actor may see.
    End {
        /// None: all of them.
        id: Option<u64>,
        /// The session ends itself, so nobody suspects a theft.
        is_sign_out: bool,
    },
    /// A command about passkeys.
    Passkey(PasskeyCommand),
}

/// A command about passkeys. The receiving coordinator has verified the cryptography.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PasskeyCommand {
    /// A browser has shown a pairing code together with a new passkey, which takes the pairing's place.
    Add {
        /// SHA-256 of the code.
        code: Digest,
        passkey: Passkey,
        /// SHA-256 of the key of the browser's first session.
        key: Digest,
        /// How long that session lasts.
        valid_ms: u64,
    },
    /// The holder of a key has signed in with the passkey that has this id.
    Login { id: u64, key: Digest, valid_ms: u64 },
    /// The offline CA has certified the passkey with this id.
    Certify {
        id: u64,
        certificate_der: Vec<u8>,
        not_after: Timestamp,
    },
}

impl SessionCommand {
    fn name_and_subject(&self) -> (&'static str, String) {
        let verb = match self {
            SessionCommand::Pair { .. } => "session.pair",
            SessionCommand::Redeem { .. } | SessionCommand::Login { .. } => "session.open",
            SessionCommand::End { .. } => "session.end",
            SessionCommand::Passkey(PasskeyCommand::Add { .. }) => "passkey.add",
            SessionCommand::Passkey(PasskeyCommand::Login { .. }) => "session.open",
            SessionCommand::Passkey(PasskeyCommand::Certify { .. }) => "passkey.certify",
        };
        (verb, String::new())
    }
}

/// Calls of one kind that a coordinator refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedCall {
    /// `operator/ID` or `coordinator/NAME`.
    pub caller: String,
    /// The RPC's name, or `connect` for a handshake.
    pub call: String,
    /// The last error returned to the caller.
    pub why: String,
    /// Hosts that the calls named.
    pub hosts: BTreeSet<AgentId>,
    /// How many calls.
    pub count: u32,
}

impl AccessCommand {
    /// The audit's verb and subject.
    pub(crate) fn name_and_subject(&self) -> (&'static str, String) {
        match self {
            AccessCommand::Introduce(certificate) => ("user.introduce", certificate.id.clone()),
            AccessCommand::Grant { operator, .. } => ("role.grant", operator.clone()),
            AccessCommand::Withdraw { operator, .. } => ("role.revoke", operator.clone()),
            AccessCommand::SetScope { operator, .. } => ("user.scope", operator.clone()),
            AccessCommand::Credential(command) => command.name_and_subject(),
            AccessCommand::Session(command) => command.name_and_subject(),
            AccessCommand::SetPolicy { .. } => ("policy.set", "policy".to_owned()),
            AccessCommand::SetSignedPolicy(_) => ("policy.override", "policy".to_owned()),
            AccessCommand::WithdrawRequest { approval, .. } => ("approval.withdraw", approval.to_string()),
            AccessCommand::Revoke { revocation, .. } => ("certificate.revoke", revocation.id.clone()),
            AccessCommand::StopAll { .. } => ("cluster.stop", String::new()),
            AccessCommand::LiftStop { .. } => ("cluster.lift", String::new()),
            AccessCommand::ReadLists(_) => ("evidence.read", String::new()),
            AccessCommand::ReadEvidence { sha256 } => ("evidence.read", sha256.to_string()),
            AccessCommand::ReadBackup => ("cluster.backup", String::new()),
            AccessCommand::Refused(_) => ("refused", String::new()),
        }
    }

    fn permission(&self) -> Permission {
        match self {
            AccessCommand::Session(
                SessionCommand::Pair { .. } | SessionCommand::Passkey(PasskeyCommand::Certify { .. }),
            ) => Permission::View,
            AccessCommand::Session(SessionCommand::End { .. }) => Permission::Connect,
            AccessCommand::StopAll { .. } => Permission::Stop,
            AccessCommand::LiftStop { .. } => Permission::Lift,
            AccessCommand::WithdrawRequest { .. } => Permission::Answer,
            AccessCommand::ReadEvidence { .. } | AccessCommand::ReadLists(_) => Permission::Respond,
            _ => Permission::Administer,
        }
    }
}

impl Command {
    /// What a person needs for this command. The coordinator has checked the call already. `apply` checks again,
    /// because the person may have lost the role in between. A command that is not listed needs an admin.
    pub(crate) fn permission(&self) -> Permission {
        match self {
            Command::Access(command) => command.permission(),
            Command::Answer(_) => Permission::Answer,
            Command::Incident(command) => command.permission(),
            Command::Store(command) => command.permission(),
            Command::StartRun(_)
            | Command::CancelRun { .. }
            | Command::RollbackRun { .. }
            | Command::PauseRun { .. }
            | Command::ResumeRun { .. }
            | Command::RetryRun { .. }
            | Command::JudgeRun { .. }
            | Command::SettleTask { .. }
            | Command::SubmitEvidence(_) => Permission::Respond,
            Command::Failure(_) => Permission::Automate,
            Command::Publish(_) | Command::Events(_) | Command::SetTrigger { .. } => Permission::Automate,
            _ => Permission::Administer,
        }
    }

    /// Whether it starts work, which an emergency stop forbids.
    pub(crate) fn starts_work(&self) -> bool {
        matches!(
            self,
            Command::StartRun(_)
                | Command::Firings(_)
                | Command::ResumeRun { .. }
                | Command::RetryRun { .. }
                | Command::RollbackRun { .. }
        )
    }
}
