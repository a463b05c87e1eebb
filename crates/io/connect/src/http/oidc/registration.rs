//! The cluster as a client of the provider, and how it authenticates.
//!
//! The metadata lists what the provider can do, but not what one client is registered for, and endpoints differ. So each
//! [`Method`] is tried until the client is accepted. A refused client has not used up its code.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use reqwest::Client;
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE};
use serde_json::Value;
use url::form_urlencoded::{Serializer, byte_serialize};
use values::Redactor;

use super::{Endpoints, bad_answer, secure_url, send};
use crate::http::auth::basic;
use crate::http::call::FORM;
use crate::redact::hide_in_error;
use crate::{CallError, SecretFile, codes};

/// OAuth's errors about the grant. A provider gives them only to a client that it has accepted.
const GRANT_ERRORS: [&str; 3] = ["invalid_grant", "access_denied", "expired_token"];
/// Entra ID's errors for a secret in a flow that it takes as public: device codes, and redirects to a desktop.
const SECRET_UNWANTED: [&str; 2] = ["AADSTS700025", "AADSTS90023"];

#[derive(Debug)]
pub(super) struct Registration {
    pub id: String,
    secret: Option<SecretFile>,
    /// The method that each endpoint last accepted, by its URL.
    accepted: Mutex<BTreeMap<String, Method>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Method {
    /// `client_secret_basic`. Okta takes an id in the form for a second credential.
    Header,
    /// `client_secret_post`. The device endpoints of Google and Entra ID read only the form.
    Form,
    /// For a provider that wants the header, but finds the client by the form.
    HeaderAndId,
    Public,
}

impl Registration {
    pub fn new(id: String, secret: Option<SecretFile>) -> Registration {
        Registration {
            id,
            secret,
            accepted: Mutex::default(),
        }
    }

    /// Sends a form with the client's credentials. If no method is accepted, the error has each different refusal.
    pub async fn post(
        &self,
        client: &Client,
        endpoints: &Endpoints,
        url: &str,
        fields: &[(&str, &str)],
    ) -> Result<Value, CallError> {
        let offered = endpoints.token_endpoint_auth_methods_supported.as_ref();
        let has_basic =
            offered.is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic"));
        let mut methods = match &self.secret {
            None => return self.post_by(Method::Public, client, url, fields).await,
            Some(_) if has_basic => vec![Method::Header, Method::Form, Method::HeaderAndId, Method::Public],
            Some(_) => vec![Method::Form, Method::Public],
        };
        let accepted = self.accepted.lock().get(url).copied();
        methods.sort_by_key(|method| Some(*method) != accepted);
        let mut refusals: Vec<String> = Vec::new();
        for method in methods {
            let is_public = accepted == Some(Method::Public)
                || refusals.iter().any(|why| mentions(why, &SECRET_UNWANTED));
            if method == Method::Public && !is_public {
                continue;
            }
            match self.post_by(method, client, url, fields).await {
                Err(error) if may_refuse_client(&error) => {
                    if !refusals.contains(&error.message) {
                        refusals.push(error.message);
                    }
                }
                answer => {
                    self.accepted.lock().insert(url.to_owned(), method);
                    return answer;
                }
            }
        }
        Err(CallError::failed(codes::UNAUTHORIZED, refusals.join("; ")))
    }

    async fn post_by(
        &self,
        method: Method,
        client: &Client,
        url: &str,
        fields: &[(&str, &str)],
    ) -> Result<Value, CallError> {
        let mut redactor = Redactor::default();
        let mut request = client.post(secure_url(url).map_err(bad_answer)?);
        let mut fields = fields.to_vec();
        if method != Method::Header {
            fields.push(("client_id", &self.id));
        }
        let secret = self.secret.as_ref().map(SecretFile::read_token).transpose()?;
        if let Some(secret) = &secret {
            redactor.add(secret);
            match method {
                Method::Header | Method::HeaderAndId => {
                    let encode = |text: &str| byte_serialize(text.as_bytes()).collect::<String>();
                    let credentials = basic(&encode(&self.id), &encode(secret), &mut redactor);
                    request = request.header(AUTHORIZATION, format!("Basic {credentials}"));
                }
                Method::Form => fields.push(("client_secret", secret)),
                Method::Public => {}
            }
        }
        let form = Serializer::new(String::new()).extend_pairs(fields).finish();
        let answer = send(request.header(CONTENT_TYPE, FORM).body(form)).await;
        answer.map_err(|error| hide_in_error(&redactor, error))
    }
}

/// Providers name that error in many ways, and some send only a status.
fn may_refuse_client(error: &CallError) -> bool {
    matches!(error.code.as_str(), codes::UNAUTHORIZED | codes::REFUSED)
        && !mentions(&error.message, &GRANT_ERRORS)
}

fn mentions(message: &str, errors: &[&str]) -> bool {
    errors.iter().any(|error| message.contains(error))
}

/// The answers are model-written, after public reports of these providers' errors.
#[cfg(test)]
mod tests {
    use std::time::Instant;

    use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
    use serde_json::json;
    use sha2::{Digest as _, Sha256};

    use super::super::{Config, Grant, Provider, Redeemed};
    use super::*;
    use crate::http::tests::mock::{Mock, answer, ok};

    fn refusal(error: &str, why: &str) -> String {
        answer(
            400,
            &[],
            &json!({"error": error, "error_description": why}).to_string(),
        )
    }

    fn code() -> String {
        ok(
            json!({"device_code": "d1", "user_code": "U", "verification_url": "https://idp.test", "expires_in": 60}),
        )
    }

    fn token(client: &str) -> String {
        let claims = json!({"iss": "https://idp.test", "sub": "bob", "aud": client, "exp": 1});
        ok(json!({"id_token": format!("h.{}.s", BASE64_URL_SAFE_NO_PAD.encode(claims.to_string()))}))
    }

    /// Signs in with a device code. Returns the outcome, and the requests that the provider got.
    async fn sign_in(
        change: fn(&mut Config),
        answers: &[String],
    ) -> (Result<Redeemed, CallError>, Vec<String>) {
        let (mock, folder) = (Mock::start(answers).await, tempfile::tempdir().unwrap());
        let home = folder.path().join("home");
        certs::files::make_private_folder(&home).unwrap();
        certs::files::replace(&home.join("secret"), b"correct-horse", 0o600).unwrap();
        let mut config = Config {
            issuer: "https://idp.test".to_owned(),
            client_id: "cordon".to_owned(),
            client_secret_file: Some("secret".into()),
            ..Config::default()
        };
        change(&mut config);
        let provider = Provider::open(&home, config).unwrap();
        let endpoints = json!({
            "issuer": provider.issuer, "authorization_endpoint": mock.url,
            "token_endpoint": format!("{}/token", mock.url), "device_authorization_endpoint": mock.url,
        });
        *provider.discovered.lock() = Some((Instant::now(), serde_json::from_value(endpoints).unwrap()));
        let login = provider.begin_device_login().await.unwrap();
        loop {
            match provider.redeem(Grant::Device(&login.device_code), 0).await {
                Ok(Redeemed::Pending) => {}
                outcome => return (outcome, mock.requests()),
            }
        }
    }

    fn has_secret(request: &str) -> bool {
        mentions(request, &["Basic ", "client_secret"])
    }

    #[tokio::test]
    async fn okta_gets_one_credential() {
        let (outcome, requests) = sign_in(|_| {}, &[code(), token("cordon")]).await;
        assert_eq!(outcome.unwrap(), Redeemed::Account("bob".to_owned()));
        assert!(
            requests
                .iter()
                .all(|sent| sent.contains("Basic ") && !sent.contains("client_id"))
        );
    }

    #[tokio::test]
    async fn keycloak_gets_pkce_with_a_device_code() {
        let answers = [
            refusal("invalid_request", "Missing parameter: code_challenge_method"),
            code(),
            token("cordon"),
        ];
        let (outcome, requests) = sign_in(|config| config.client_secret_file = None, &answers).await;
        assert!(outcome.is_ok(), "{outcome:?}");
        let (_, verifier) = requests[2].split_once("device_code=d1&code_verifier=").unwrap();
        let challenge = BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(verifier.split('&').next().unwrap()));
        assert!(requests[1].contains(&format!("code_challenge={challenge}&")));
    }

    #[tokio::test]
    async fn entra_gets_no_secret_in_a_public_flow() {
        let public = || refusal("invalid_client", "AADSTS700025: Client is public");
        let answers = [
            code(),
            public(),
            public(),
            public(),
            refusal("authorization_pending", ""),
            token("cordon"),
        ];
        let (outcome, requests) = sign_in(|_| {}, &answers).await;
        assert!(outcome.is_ok(), "{outcome:?}");
        assert!(
            !has_secret(&requests[4]) && !has_secret(&requests[5]),
            "{requests:?}"
        );
    }

    #[tokio::test]
    async fn google_gets_its_client_for_devices_in_the_form() {
        let second_client = |config: &mut Config| {
            config.device_client_id = Some("tv".to_owned());
            config.device_client_secret_file = Some("secret".into());
        };
        let (outcome, requests) = sign_in(
            second_client,
            &[refusal("invalid_request", ""), code(), token("tv")],
        )
        .await;
        assert!(outcome.is_ok(), "{outcome:?}");
        assert!(requests[1].contains("client_id=tv&client_secret="));
    }

    #[tokio::test]
    async fn refusal_neither_drops_the_secret_nor_repeats_a_bad_code() {
        for (error, tries) in [("invalid_client", 3), ("invalid_grant", 1)] {
            let (outcome, requests) = sign_in(|_| {}, &[code(), refusal(error, "correct-horse")]).await;
            assert_eq!(
                outcome.unwrap_err().message,
                format!("it answers {error} ([secret])")
            );
            assert_eq!(requests.len(), 1 + tries);
            assert!(requests.iter().all(|sent| has_secret(sent)));
        }
    }
}
