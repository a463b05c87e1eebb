//! Checks an ID token that the provider's token endpoint has just sent (OpenID Connect Core, 3.1.3.7).
//!
//! TLS has authenticated that endpoint, which the standard accepts in the place of the token's signature. The keys for
//! the signature would come from the same server. Never pass a token from any other source.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde::Deserialize;

/// How far the provider's clock may be behind.
const CLOCK_SKEW_SECONDS: f64 = 300.0;

/// What a token must say.
#[derive(Clone, Copy)]
pub(super) struct Expected<'a> {
    pub issuer: &'a str,
    pub client_id: &'a str,
    /// None: the flow has no nonce.
    pub nonce: Option<&'a str>,
    pub now_ms: u64,
}

#[derive(Deserialize)]
struct Claims {
    iss: String,
    sub: String,
    aud: Audience,
    azp: Option<String>,
    exp: f64,
    nonce: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Audience {
    One(String),
    Several(Vec<String>),
}

/// The token's subject, or what is wrong with the token.
pub(super) fn subject(token: &str, expected: Expected<'_>) -> Result<String, String> {
    let [_header, payload, _signature] = token.split('.').collect::<Vec<_>>()[..] else {
        return Err("it is not a signed JWT; switch off the encryption of ID tokens".to_owned());
    };
    let payload = BASE64_URL_SAFE_NO_PAD
        .decode(payload)
        .map_err(|error| error.to_string())?;
    let claims: Claims = serde_json::from_slice(&payload).map_err(|error| error.to_string())?;
    let audiences = match claims.aud {
        Audience::One(one) => vec![one],
        Audience::Several(several) => several,
    };
    let is_for_us = audiences.iter().any(|audience| audience == expected.client_id)
        && claims
            .azp
            .map_or(audiences.len() == 1, |party| party == expected.client_id);
    // Google documents both spellings of its name.
    let is_google = expected.issuer == "https://accounts.google.com" && claims.iss == "accounts.google.com";
    if claims.iss != expected.issuer && !is_google {
        Err(format!(
            "its issuer is {:.200}, expected {}",
            claims.iss, expected.issuer
        ))
    } else if !is_for_us {
        Err("it is for another client".to_owned())
    } else if (claims.exp + CLOCK_SKEW_SECONDS) * 1_000.0 < expected.now_ms as f64 {
        Err("it has expired; compare the clocks".to_owned())
    } else if expected.nonce.is_some() && claims.nonce.as_deref() != expected.nonce {
        Err("it belongs to a login with another key".to_owned())
    } else if claims.sub.is_empty() {
        Err("it names no account".to_owned())
    } else {
        Ok(claims.sub)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const EXPECTED: Expected<'static> = Expected {
        issuer: "https://idp.test",
        client_id: "cordon",
        nonce: Some("key"),
        now_ms: 2_000_000,
    };

    fn with(claim: &str, value: Value) -> Result<String, String> {
        let mut claims =
            json!({"iss": "https://idp.test", "sub": "s1", "aud": "cordon", "exp": 2_000, "nonce": "key"});
        claims[claim] = value;
        subject(
            &format!("h.{}.s", BASE64_URL_SAFE_NO_PAD.encode(claims.to_string())),
            EXPECTED,
        )
    }

    #[test]
    fn id_token_gives_its_subject() {
        for (claim, value) in [
            ("aud", json!(["cordon"])),
            ("azp", json!("cordon")),
            ("exp", json!(1_800.5)),
        ] {
            assert_eq!(with(claim, value).as_deref(), Ok("s1"));
        }
    }

    #[test]
    fn id_token_may_lack_the_scheme_only_from_google() {
        let claims =
            json!({"iss": "accounts.google.com", "sub": "s1", "aud": "cordon", "exp": 2_000, "nonce": "key"});
        let token = format!("h.{}.s", BASE64_URL_SAFE_NO_PAD.encode(claims.to_string()));
        let issuer = "https://accounts.google.com";
        assert!(subject(&token, Expected { issuer, ..EXPECTED }).is_ok());
        assert!(subject(&token, EXPECTED).is_err());
        assert!(with("iss", json!("idp.test")).is_err());
    }

    #[test]
    fn id_token_with_any_wrong_claim_is_refused() {
        for (claim, value, why) in [
            ("iss", json!("https://idp.test/"), "its issuer"),
            ("aud", json!("wiki"), "another client"),
            ("aud", json!(["cordon", "wiki"]), "another client"),
            ("azp", json!("wiki"), "another client"),
            ("exp", json!(1_699), "expired"),
            ("exp", Value::Null, "invalid type"),
            ("nonce", json!("other"), "another key"),
            ("nonce", Value::Null, "another key"),
            ("sub", json!(""), "no account"),
        ] {
            let refusal = with(claim, value).unwrap_err();
            assert!(refusal.contains(why), "{claim}: {refusal}");
        }
        for token in ["", "a.b", "a.b.c.d.e", "a.!.c"] {
            assert!(subject(token, EXPECTED).is_err(), "{token}");
        }
    }
}
