//! Verifies the HMAC of a request, and the time at which it was signed.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::hmac;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use engine::command::HookSignature;
use http::{HeaderMap, HeaderName};

/// The length of a header's name, and of the template of the signed text.
const SETTING_BYTES_MAX: usize = 128;
/// A number from here on counts milliseconds. As seconds it would be in the year 5138.
const MILLISECONDS_FROM: u64 = 100_000_000_000;

/// Checks the settings of a new hook.
pub(crate) fn check(scheme: &HookSignature) -> Result<(), String> {
    algorithm(&scheme.algorithm)?;
    let is_name = |name: &String| name.len() <= SETTING_BYTES_MAX && HeaderName::try_from(name).is_ok();
    if !is_name(&scheme.header) || !scheme.timestamp_header.iter().all(is_name) {
        return Err("give the name of a header without its colon, such as X-Signature".to_owned());
    }
    if scheme.signed.len() > SETTING_BYTES_MAX || scheme.signed.matches("{body}").count() != 1 {
        return Err(format!(
            "the signed text must contain {{body}} once, and have at most {SETTING_BYTES_MAX} bytes"
        ));
    }
    if scheme.signed.contains("{timestamp}") != scheme.timestamp_header.is_some() {
        return Err("a timestamp header and {timestamp} in the signed text go together: anybody can change an unsigned time".to_owned());
    }
    Ok(())
}

pub(super) fn verify(
    scheme: &HookSignature,
    key: &[u8],
    headers: &HeaderMap,
    body: &[u8],
    now_ms: u64,
) -> Result<(), String> {
    let offered = header(headers, &scheme.header)?;
    let timestamp = timestamp(scheme, headers, now_ms)?;
    let (before, after) = scheme
        .signed
        .split_once("{body}")
        .ok_or("the signed text has no {body}")?;
    let mut context = hmac::Context::with_key(&hmac::Key::new(algorithm(&scheme.algorithm)?, key));
    context.update(before.replace("{timestamp}", timestamp).as_bytes());
    context.update(body);
    context.update(after.replace("{timestamp}", timestamp).as_bytes());
    let expected = context.sign();
    // Senders write hex or Base64, bare or after a label such as `sha256=`, and several while their key changes.
    let texts = offered
        .split([',', ';', ' '])
        .flat_map(|part| [part, part.split_once('=').map_or("", |(_, value)| value)]);
    let mut signatures =
        texts.filter_map(|text| hex::decode(text).or_else(|_| BASE64_STANDARD.decode(text)).ok());
    match signatures.any(|signature| verify_slices_are_equal(&signature, expected.as_ref()).is_ok()) {
        true => Ok(()),
        false => Err(format!(
            "{} is not the HMAC ({}) of `{}` with the hook's key",
            scheme.header, scheme.algorithm, scheme.signed
        )),
    }
}

/// The time as it was signed, if it is within the window. Empty for a scheme without one.
pub(super) fn timestamp<'a>(
    scheme: &HookSignature,
    headers: &'a HeaderMap,
    now_ms: u64,
) -> Result<&'a str, String> {
    let Some(name) = &scheme.timestamp_header else {
        return Ok("");
    };
    let value = header(headers, name)?;
    // Some senders put the time beside the signature: `t=1700000000,v1=...`.
    let text = value
        .split(',')
        .find_map(|part| part.trim().strip_prefix("t="))
        .unwrap_or(value);
    let signed_ms = match text.parse::<u64>() {
        Ok(seconds @ ..MILLISECONDS_FROM) => Some(seconds * 1_000),
        Ok(ms) => Some(ms),
        Err(_) => text
            .parse::<jiff::Timestamp>()
            .ok()
            .and_then(|time| time.as_millisecond().try_into().ok()),
    };
    let apart_ms = signed_ms
        .ok_or_else(|| format!("{name} is neither a Unix time nor an RFC 3339 time"))?
        .abs_diff(now_ms);
    if apart_ms > scheme.window_ms {
        let window = catalogue::format_duration(scheme.window_ms);
        return Err(format!(
            "{name} is {} s from the cluster's time, and the window is {window}",
            apart_ms / 1_000
        ));
    }
    Ok(text)
}

pub(super) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Result<&'a str, String> {
    headers
        .get(name)
        .and_then(|value| value.to_str().ok())
        .ok_or_else(|| format!("the header {name} is missing"))
}

fn algorithm(name: &str) -> Result<hmac::Algorithm, &'static str> {
    match name {
        "sha1" => Ok(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY),
        "sha256" => Ok(hmac::HMAC_SHA256),
        "sha384" => Ok(hmac::HMAC_SHA384),
        "sha512" => Ok(hmac::HMAC_SHA512),
        _ => Err("the algorithm must be sha1, sha256, sha384 or sha512"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// From `printf 'v0:1700000000:{}' | openssl dgst -sha256 -hmac key`.
    const HEX: &str = "fd9fa6c53274153a1b20c4777f83ea49e617d4b58da089ca0e8ae76300d03970";
    const NOW_MS: u64 = 1_700_000_000_000;

    fn is_valid(value: &str, body: &str, now_ms: u64) -> bool {
        let scheme = HookSignature {
            header: "X-Signature".into(),
            algorithm: "sha256".into(),
            signed: "v0:{timestamp}:{body}".into(),
            timestamp_header: Some("X-Signature".into()),
            window_ms: 300_000,
        };
        let headers =
            HeaderMap::from_iter([(HeaderName::from_static("x-signature"), value.parse().unwrap())]);
        verify(&scheme, b"key", &headers, body.as_bytes(), now_ms).is_ok()
    }

    #[test]
    fn a_signature_is_read_in_the_usual_spellings() {
        let base64 = BASE64_STANDARD.encode(hex::decode(HEX).unwrap());
        for signature in [
            HEX.to_uppercase(),
            format!("v1=00,v1={HEX}"),
            format!("sha256={base64}"),
            format!("HMAC {base64}"),
        ] {
            assert!(
                is_valid(&format!("t=1700000000,{signature}"), "{}", NOW_MS + 300_000),
                "{signature}"
            );
        }
    }

    #[test]
    fn a_changed_shortened_early_or_late_request_is_refused() {
        let good = format!("t=1700000000,v1={HEX}");
        assert!(!is_valid(&good, "{} ", NOW_MS));
        assert!(!is_valid(&good[..good.len() - 2], "{}", NOW_MS));
        assert!(!is_valid("t=1700000000,v1=", "{}", NOW_MS));
        assert!(!is_valid(&format!("t=1700000001,v1={HEX}"), "{}", NOW_MS));
        assert!(!is_valid(&good, "{}", NOW_MS + 300_001));
        assert!(!is_valid(&good, "{}", NOW_MS - 300_001));
    }
}
