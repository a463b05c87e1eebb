//! The way to the identity provider and back: the authorization code flow with PKCE (RFC 7636).
//!
//! The browser keeps the verifier, and all else is derived from it. So logins that nobody finishes cost no memory.

use std::time::{Duration, Instant};

use aws_lc_rs::digest::{SHA256, digest};
use axum::http::HeaderMap;
use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use client::{
    ErrorKind,
    credentials::{CredentialApi, Issuers},
};
use futures::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use parking_lot::Mutex;
use proto::v1::{AuthorizationCode, BeginLoginRequest, begin_login_reply::Flow};
use url::Url;

use crate::{
    error::{Error, Result},
    guard,
    params::Params,
};

const COOKIE_PREFIX: &str = "__Host-cordon-login-";
/// How long the cluster's answer about its provider is kept, also a refusal. So visits do not become calls.
const PROVIDER_KEPT: Duration = Duration::from_secs(15);
/// Providers limit `state`. A login for a longer address leads to the first page.
const ADDRESS_BYTES_MAX: usize = 256;

type Answer = Shared<BoxFuture<'static, Result<Option<Url>>>>;

pub struct Logins {
    issuers: Issuers,
    provider: Mutex<Option<(Instant, Answer)>>,
}

impl Logins {
    pub fn new(issuers: Issuers) -> Logins {
        Logins {
            issuers,
            provider: Mutex::default(),
        }
    }

    /// Where browsers sign in. None: the cluster has no provider.
    pub fn provider(&self) -> Answer {
        let mut known = self.provider.lock();
        known.take_if(|(at, _)| at.elapsed() >= PROVIDER_KEPT);
        let ask = || {
            (
                Instant::now(),
                ask_for_provider(self.issuers.clone()).boxed().shared(),
            )
        };
        known.get_or_insert_with(ask).1.clone()
    }
}

async fn ask_for_provider(mut issuers: Issuers) -> Result<Option<Url>> {
    let flow = match issuers
        .call(CredentialApi::begin_login, &BeginLoginRequest::default())
        .await
    {
        Err(error) if error.code.as_deref() == Some("no_provider") => return Ok(None),
        begun => begun?.flow,
    };
    if let Some(Flow::Browser(login)) = flow
        && let Ok(url) = Url::parse(&login.authorization_url)
    {
        return Ok(Some(url));
    }
    Err(Error::new(
        ErrorKind::Internal,
        "the coordinator names no address to sign in at",
        "check its [login]",
    ))
}

/// The secret of a login. One that is under way is used again, so that cookies do not pile up.
pub fn verifier(earlier: Option<String>) -> String {
    let is_ours = |text: &String| hex::decode(text).is_ok_and(|bytes| bytes.len() == 32);
    earlier
        .filter(is_ours)
        .unwrap_or_else(|| guard::secret() + &guard::secret())
}

/// Tabs that begin at the same moment get different secrets, so each secret needs a cookie of its own.
pub fn cookie_name(verifier: &str) -> String {
    let hash = hex::encode(digest(&SHA256, verifier.as_bytes()));
    format!("{COOKIE_PREFIX}{hash:.8}")
}

/// The secrets of the logins that are under way in a browser.
pub fn verifiers(headers: &HeaderMap) -> Vec<String> {
    let ours = guard::all_cookies(headers).filter(|(name, _)| name.starts_with(COOKIE_PREFIX));
    ours.map(|(_, verifier)| verifier.to_owned()).collect()
}

/// The provider's page for one login, which leads to `address` afterwards.
pub fn url(mut provider: Url, origin: &str, verifier: &str, address: &str) -> Url {
    let hash = digest(&SHA256, verifier.as_bytes());
    provider
        .query_pairs_mut()
        .append_pair("redirect_uri", &format!("{origin}/callback"))
        .append_pair(
            "state",
            &state(verifier, if is_kept(address) { address } else { "" }),
        )
        .append_pair("nonce", &hex::encode(hash))
        .append_pair("code_challenge", &BASE64_URL_SAFE_NO_PAD.encode(hash))
        .append_pair("code_challenge_method", "S256");
    provider
}

/// The address that a callback asks to go on to. Anybody can write it, like the address of any link.
pub fn destination(query: &Params) -> Option<String> {
    let (_, text) = query.text("state").split_once('.')?;
    let address = String::from_utf8(BASE64_URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
    is_kept(&address).then_some(address)
}

/// The provider's code and the address to go on to, if this browser began the login.
pub fn read_callback(query: &Params, verifiers: &[String]) -> Result<(AuthorizationCode, String)> {
    let given = query.text("state");
    let login = destination(query).and_then(|address| {
        let verifier = verifiers
            .iter()
            .find(|verifier| guard::is_same(given, &state(verifier, &address)))?;
        Some((verifier.clone(), address))
    });
    let (verifier, address) = login.ok_or_else(|| {
        Error::invalid(
            "this login is over, or began in another browser",
            "open your link again",
        )
    })?;
    if !query.has("code") {
        let (error, why) = (query.text("error"), query.text("error_description"));
        let what = format!("the identity provider refused the login: {error:.80} {why:.300}");
        return Err(Error::new(
            ErrorKind::Denied,
            what,
            "ask its admin for access to Cordon",
        ));
    }
    let code = AuthorizationCode {
        code: query.text("code").to_owned(),
        verifier,
        ..AuthorizationCode::default()
    };
    Ok((code, address))
}

pub fn is_kept(address: &str) -> bool {
    address.len() <= ADDRESS_BYTES_MAX && address.bytes().all(|byte| byte.is_ascii_graphic())
}

fn state(verifier: &str, address: &str) -> String {
    use aws_lc_rs::hmac;
    let tag = hmac::sign(
        &hmac::Key::new(hmac::HMAC_SHA256, verifier.as_bytes()),
        address.as_bytes(),
    );
    format!(
        "{}.{}",
        BASE64_URL_SAFE_NO_PAD.encode(tag),
        BASE64_URL_SAFE_NO_PAD.encode(address)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn callback_counts_only_in_the_browser_that_began_the_login() {
        let own = verifier(None);
        let sent = url(
            "https://idp.test/?code=c".parse().unwrap(),
            "https://c.test",
            &own,
            "approvals/7",
        );
        assert!(!sent.as_str().contains(&own));
        let query = Params::parse(sent.query().unwrap().as_bytes());
        let tabs = [verifier(None), verifier(Some(own.clone()))];
        assert_ne!(cookie_name(&tabs[0]), cookie_name(&tabs[1]));
        let mut headers = HeaderMap::new();
        for tab in &tabs {
            headers.append("cookie", format!("{}={tab}", cookie_name(tab)).parse().unwrap());
        }
        let (code, address) = read_callback(&query, &verifiers(&headers)).unwrap();
        assert_eq!([code.code, code.verifier, address], ["c", &own, "approvals/7"]);
        assert!(read_callback(&query, &tabs[..1]).is_err());
        assert!(read_callback(&query, &[]).is_err());
    }
}
