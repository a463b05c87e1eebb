//! The part of a story that is about accounts at providers.

use super::{Certainty, LISTED_MAX, Traced, sentence};
use crate::identity::LoggedAccess;
use crate::output::outputs;
use crate::parameters::choice;
use crate::schema::{TEXT_LENGTH_MAX, list, name, text, timestamp};

choice! {
    /// What has happened to an account. The gravest comes last.
    #[derive(PartialOrd, Ord)]
    pub enum Standing {
        Doubtful = "doubtful",
        Changed = "changed",
        Stolen = "stolen",
        Entered = "entered",
    }
}

outputs! {
    /// What a trace asks providers, or has found at them.
    #[derive(Default)]
    pub struct AtProviders {
        /// What to ask next, with `identity.activity`.
        questions: Vec<ProviderQuestion>,
        /// In the order in which the intruder reached them.
        accounts: Vec<TracedAccount>,
        /// Those who received a malicious mail. Later traces of the incident start from them too.
        recipients: Vec<Recipient>,
        /// When a trace can find more, because late records have arrived by then.
        again: Option<String> => timestamp(),
    }

    /// The parameters of `identity.activity`.
    #[derive(Default, Eq, PartialOrd, Ord)]
    pub struct ProviderQuestion {
        connection: String => name(),
        user: Option<String> => text(TEXT_LENGTH_MAX),
        key: Option<String> => text(TEXT_LENGTH_MAX),
        address: Option<String> => text(64),
        since: String => timestamp(),
        until: String => timestamp(),
    }

    /// A mailbox that received a malicious mail.
    pub struct Recipient {
        mailbox: String => text(320),
        received_at_ms: Option<u64>,
    }

    /// An account at one provider.
    pub struct TracedAccount {
        connection: String => name(),
        user: String => text(TEXT_LENGTH_MAX),
        /// `entered`: the intruder acted as it. `stolen`: its credential is reported as stolen or a stranger has given its password, and no record shows that a stranger got in. `changed`: the intruder created or changed it from another account. `doubtful`: it may have been the owner.
        standing: Standing,
        certainty: Certainty,
        /// Why it is in the story.
        why: String => sentence(),
        /// The first and the last record of the intruder.
        began: String => timestamp(),
        ended: String => timestamp(),
        /// Whether the intruder has given or set the password, and nobody else has changed the password since.
        has_password: bool,
        /// Whether the intruder has created it.
        is_created: bool,
        /// Whether the intruder came in through another identity provider, as with single sign-on into a shared role.
        is_federated: Option<bool>,
        /// The intruder's first addresses, sessions and keys.
        addresses: Vec<String> => names(),
        sessions: Vec<String> => names(),
        keys: Vec<String> => names(),
        /// The latest addresses of the owner.
        usual_addresses: Vec<String> => names(),
        /// What was added to it since `began`.
        added: Vec<Addition>,
        /// What was added to it during the intrusion by the intruder or by an owner. The log does not say by which.
        doubts: Option<Vec<DoubtfulAddition>>,
    }

    /// An addition that a suspected account has made from the provider's own address, from none, or from an unusual one.
    #[derive(Eq, PartialOrd, Ord)]
    pub struct DoubtfulAddition {
        time: String => timestamp(),
        /// The id of its step.
        step: String => text(16),
        /// The account that acted.
        user: String => text(TEXT_LENGTH_MAX),
        /// What that account did, without a subject.
        text: String => sentence(),
        access: LoggedAccess,
    }

    /// A factor, token, consent, mail rule, key or role that a log shows as added.
    #[derive(Eq, PartialOrd, Ord)]
    pub struct Addition {
        /// Whether it was added from one of the owner's usual addresses. Otherwise the intruder added it.
        is_owners: bool,
        time: String => timestamp(),
        access: LoggedAccess,
    }
}

impl Traced {
    /// The story's accounts at providers.
    pub fn accounts(&self) -> &[TracedAccount] {
        self.providers.as_ref().map_or(&[], |found| &found.accounts)
    }
}

impl AtProviders {
    /// Removes the fields that coordinators below [`crate::identity::DOUBTS_LEVEL`] do not know.
    pub fn leave_out_doubts(&mut self) {
        for account in &mut self.accounts {
            (account.is_federated, account.doubts) = (None, None);
        }
    }
}

impl TracedAccount {
    /// The field `doubts`, which stories of earlier versions lack.
    pub fn doubtful_additions(&self) -> &[DoubtfulAddition] {
        self.doubts.as_deref().unwrap_or_default()
    }

    /// `USER at CONNECTION`.
    pub fn in_words(&self) -> String {
        format!("{} at {}", values::shorten(&self.user, 100), self.connection)
    }
}

/// Whether a name means the same person at every provider, as a mail address does.
pub fn is_global_name(user: &str) -> bool {
    user.contains('@') && !user.contains('/')
}

fn names() -> serde_json::Value {
    list(text(TEXT_LENGTH_MAX), LISTED_MAX as u64)
}
