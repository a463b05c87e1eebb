//! Lets a session sign with its person's passkeys. One answer of the device covers all statements of a page.

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use certs::{Identity, Leaf, passkey};
use client::{
    Api, Client,
    approvals::signing::{self, Unsigned},
    view,
};
use proto::v1::{self, ListSessionsRequest, SignedApproval};
use serde::{Deserialize, Serialize};

use crate::{
    error::{Error, Result},
    params::Params,
    state::Console,
};

/// The end of a signature moves in such steps, so that a live page does not change at each look.
const END_STEP_MS: u64 = 600_000;

/// The passkeys of the session's person that the operators' CA has marked as an approver's.
pub struct Passkeys {
    all: Vec<v1::Passkey>,
    not_after_ms: u64,
}

/// What the script needs to ask the device.
pub struct Question {
    pub challenge: String,
    pub credential_ids: String,
    /// An [`Asked`], which comes back with the answer.
    pub state: String,
}

/// The browser can change this, but the signature then fits no statement.
#[derive(Serialize, Deserialize)]
struct Asked {
    digests: Vec<String>,
    not_after_ms: u64,
}

/// A passkey's answer to a [`Question`].
pub struct Answer {
    certificate_der: Vec<u8>,
    signature: Vec<u8>,
    not_after_ms: u64,
}

impl Passkeys {
    /// None: there is none, or the console has the person's own key.
    pub async fn read(console: &Console, client: &mut Client) -> Result<Option<Passkeys>> {
        if console.session_id.is_none() {
            return Ok(None);
        }
        let sessions = client
            .call(Api::list_sessions, &ListSessionsRequest {})
            .await?
            .sessions;
        let own = sessions
            .into_iter()
            .filter(|session| session.person == client.identity().spiffe().id());
        let (mut all, mut ends) = (Vec::new(), Vec::new());
        for passkey in own.filter_map(|session| session.passkey) {
            if let Ok(leaf) = Leaf::parse(&passkey.certificate_der.to_vec().into())
                && leaf.is_approver
            {
                ends.push(signing::latest_end_ms(leaf.not_after));
                all.push(passkey);
            }
        }
        let end = ends.into_iter().min();
        Ok(end.map(|end| Passkeys {
            all,
            not_after_ms: end - end % END_STEP_MS,
        }))
    }

    /// The question that has these statements signed.
    pub fn question(&self, statements: &[&Unsigned<'_>]) -> Question {
        let digests = Vec::from_iter(
            statements
                .iter()
                .map(|statement| passkey::digest(&statement.message())),
        );
        let ids = self
            .all
            .iter()
            .map(|passkey| BASE64_URL_SAFE_NO_PAD.encode(&passkey.credential_id));
        Question {
            challenge: BASE64_URL_SAFE_NO_PAD.encode(passkey::challenge_to_sign(&digests)),
            credential_ids: Vec::from_iter(ids).join(" "),
            state: serde_json::json!(Asked {
                digests,
                not_after_ms: self.not_after_ms
            })
            .to_string(),
        }
    }
}

/// What the person can sign of a request, with their own key or with a passkey. See [`signing::prepare`].
pub fn prepare<'a>(
    request: &'a view::Approval,
    identity: &'a Identity,
    passkeys: Option<&Passkeys>,
    seen: Option<&str>,
) -> Result<Option<Unsigned<'a>>> {
    Ok(
        match passkeys.filter(|_| request.hosts_refusing_passkeys.is_empty()) {
            Some(passkeys) => signing::prepare_until(request, identity, seen, passkeys.not_after_ms)?,
            None => signing::prepare(request, identity, seen)?,
        },
    )
}

impl Answer {
    /// None: the form has no answer of a passkey.
    pub async fn read(console: &Console, client: &mut Client, form: &Params) -> Result<Option<Answer>> {
        if !form.has("passkey") {
            return Ok(None);
        }
        let unusable =
            |why: String| Error::invalid(format!("nothing was signed: {why}"), "load the page again");
        let credential_json = form.text("passkey").to_owned();
        let id = passkey::credential_id(&credential_json).map_err(|error| unusable(error.to_string()))?;
        let Asked {
            digests,
            not_after_ms,
        } = serde_json::from_str(form.text("passkey_state")).map_err(|error| unusable(error.to_string()))?;
        let mut own = Passkeys::read(console, client)
            .await?
            .into_iter()
            .flat_map(|passkeys| passkeys.all);
        let used = own.find(|passkey| passkey.credential_id == id);
        let used = used.ok_or_else(|| unusable("this passkey has no approver's certificate".to_owned()))?;
        Ok(Some(Answer {
            certificate_der: used.certificate_der.to_vec(),
            signature: passkey::Signature {
                digests,
                credential_json,
            }
            .to_bytes(),
            not_after_ms,
        }))
    }

    /// The signed approval of a whole request, if its tasks have the digest that the page showed.
    pub fn sign(
        &self,
        request: &view::Approval,
        identity: &Identity,
        seen: &str,
    ) -> Result<Option<SignedApproval>> {
        let statement = signing::prepare_until(request, identity, Some(seen), self.not_after_ms)?;
        let accepted = statement.filter(|_| request.hosts_refusing_passkeys.is_empty());
        Ok(accepted.map(|statement| statement.with_signature(&self.certificate_der, &self.signature)))
    }
}
