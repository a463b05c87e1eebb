//! Paths beneath a connection's URL.

use percent_encoding::percent_decode_str;
use url::Url;

use crate::{CallError, codes};

/// Appends a path to the connection's base URL. Paths may contain untrusted values, so the result must stay on the same
/// host and under the base path.
pub(super) fn beneath(base: &Url, path: &str) -> Result<Url, CallError> {
    let invalid = |why| CallError::failed(codes::PARAMETERS, format!("the path {path:?} {why}"));
    if !path.starts_with('/') || path.starts_with("//") {
        return Err(invalid("does not begin with one /"));
    }
    if has_dot_segment(path) || path.contains(['?', '#', '\\']) {
        return Err(invalid("has a part that leads elsewhere"));
    }
    let mut url = base.clone();
    let whole = format!("{}{path}", base.path().trim_end_matches('/'));
    url.set_path(&whole);
    if url.origin() != base.origin() {
        return Err(invalid("leads to another host"));
    }
    Ok(url)
}

/// Whether the path has a `.` or `..` segment after any number of percent-decodings.
fn has_dot_segment(path: &str) -> bool {
    let mut plain = path.to_owned();
    loop {
        if plain.split(['/', '\\']).any(|part| matches!(part, "." | "..")) {
            return true;
        }
        let decoded = percent_decode_str(&plain).decode_utf8_lossy().into_owned();
        if decoded == plain {
            return false;
        }
        plain = decoded;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_stays_beneath_its_connection() {
        let base = Url::parse("https://switch.test:8443/api/v1/").unwrap();
        let at = |path: &str| beneath(&base, path).map(|url| url.to_string());
        assert_eq!(
            at("/hosts/a b").unwrap(),
            "https://switch.test:8443/api/v1/hosts/a%20b"
        );
        assert_eq!(
            at("/projects/group%2Fname").unwrap(),
            "https://switch.test:8443/api/v1/projects/group%2Fname"
        );
        for path in [
            "hosts",
            "//evil.test/x",
            "/../../admin",
            "/a/%2e%2E/b",
            "/a/./b",
            "/a?x=1",
            "/a#b",
            "/a\\..\\b",
            "/a%2f..%2f..%2f..%2fadmin",
            "/a%5C..%5cadmin",
            "/a%252f%252e%252e%252fadmin",
        ] {
            assert!(at(path).is_err(), "{path}");
        }
    }
}
