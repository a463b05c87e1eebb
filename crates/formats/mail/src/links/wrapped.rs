//! Links that a mail gateway or a search engine has wrapped in its own. Nothing is requested to unwrap them.

use base64::Engine as _;
use base64::alphabet::URL_SAFE;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use percent_encoding::percent_decode_str;
use url::Url;

/// Wrappers around one link.
const WRAPPERS_MAX: usize = 8;

/// Where the link leads.
pub(super) fn target(mut url: Url) -> Url {
    for _ in 0..WRAPPERS_MAX {
        match unwrap(&url).and_then(|inner| Url::parse(&inner).ok()) {
            Some(inner) if inner.has_host() => url = inner,
            _ => break,
        }
    }
    url
}

/// Only known hosts count. Otherwise any site could hide behind a harmless parameter.
fn unwrap(url: &Url) -> Option<String> {
    let parameter = |wanted: &str| Some(url.query_pairs().find(|(name, _)| name == wanted)?.1.into_owned());
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    match (url.host_str()?, url.path()) {
        (host, _) if host.ends_with(".safelinks.protection.outlook.com") => parameter("url"),
        ("www.google.com" | "google.com", "/url") => parameter("q")
            .filter(|q| q.contains("://"))
            .or_else(|| parameter("url")),
        ("www.google.com" | "google.com", path) => {
            let link = path.strip_prefix("/amp/")?;
            let (scheme, link) = link
                .strip_prefix("s/")
                .map_or(("http", link), |link| ("https", link));
            Some(format!("{scheme}://{link}"))
        }
        ("linkprotect.cudasvc.com", "/url") => parameter("a"),
        ("secure-web.cisco.com", path) => Some(decoded(path.rsplit('/').next()?)),
        ("urldefense.proofpoint.com" | "urldefense.com" | "urldefense.us", path) => match path {
            "/v1/url" => parameter("u"),
            "/v2/url" => Some(decoded(&parameter("u")?.replace('-', "%").replace('_', "/"))),
            _ => proofpoint_v3(url.as_str()),
        },
        _ => None,
    }
}

/// `/v3/__LINK__;BASE64!`: each `*` in the link stands for one character of the Base64 text, and `**A` for two or more.
fn proofpoint_v3(url: &str) -> Option<String> {
    let (link, rest) = url.split_once("/v3/__")?.1.rsplit_once("__;")?;
    let removed = URL_SAFE_NO_PAD.decode(rest.split(['!', '=']).next()?).ok()?;
    let mut removed = str::from_utf8(&removed).ok()?.chars();
    let (mut target, mut link) = (String::new(), link.chars().peekable());
    while let Some(character) = link.next() {
        match character {
            '*' if link.next_if_eq(&'*').is_some() => {
                target.extend(removed.by_ref().take(URL_SAFE.as_str().find(link.next()?)? + 2));
            }
            '*' => target.push(removed.next()?),
            _ => target.push(character),
        }
    }
    Some(target)
}
