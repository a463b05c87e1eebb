//! Who may ask a person's own console.
//!
//! Other users of this computer can reach the port, and any web site can make the browser send requests to it.
//!
//! - The `Host` must be on a list, so that a name which is pointed at 127.0.0.1 gets nothing.
//! - A token from the terminal opens one session, once.
//! - A browser sends its cookies to every port of a host. So the cookie is limited to a secret path, which another
//!   server on this computer cannot name.
//! - A request that changes something must name the console as its `Origin`.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::http::{HeaderMap, HeaderValue, Method, Request, header};
use parking_lot::Mutex;

use crate::params::Params;

const COOKIE: &str = "cordon";
const TOKEN_LIFE: Duration = Duration::from_secs(10 * 60);
/// A further token replaces the oldest unused one.
const TOKENS_MAX: usize = 16;
const LOOPBACK: [&str; 3] = ["127.0.0.1", "localhost", "[::1]"];

const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                      form-action 'self'; base-uri 'self'; frame-ancestors 'none'";

pub struct Guard {
    /// Names without a port: a forwarded port may have another number.
    hosts: Vec<String>,
    /// The secret prefix, between slashes.
    pub base: String,
    session: String,
    tokens: Mutex<VecDeque<(String, Instant)>>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Verdict {
    /// A file that is the same for everybody.
    Asset,
    /// The token was good, and is used up. This is the `Set-Cookie`.
    SignIn(String),
    /// The address below the prefix, with the query.
    Inside(String),
    Refused(Refusal),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    Host,
    Origin,
    Token,
    Session,
}

impl Guard {
    pub fn new(further_hosts: &[String]) -> Guard {
        let hosts = LOOPBACK
            .into_iter()
            .chain(further_hosts.iter().map(String::as_str));
        Guard {
            hosts: hosts.map(|host| without_port(host).to_owned()).collect(),
            base: format!("/{}/", secret()),
            session: secret(),
            tokens: Mutex::default(),
        }
    }

    pub fn new_token(&self, now: Instant) -> String {
        let mut tokens = self.tokens.lock();
        if tokens.len() >= TOKENS_MAX {
            tokens.pop_front();
        }
        let token = secret();
        tokens.push_back((token.clone(), now + TOKEN_LIFE));
        token
    }

    pub fn judge<B>(&self, request: &Request<B>, now: Instant) -> Verdict {
        let headers = request.headers();
        let text = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or("?"));
        let host = text("host").unwrap_or_default();
        let is_known = |known: &String| known.eq_ignore_ascii_case(without_port(host));
        if !self.hosts.iter().any(is_known) {
            return Verdict::Refused(Refusal::Host);
        }
        let is_reading = matches!(*request.method(), Method::GET | Method::HEAD);
        let is_own = |origin: &str| origin.split_once("://").is_some_and(|(_, from)| from == host);
        if !text("origin").map_or(is_reading, is_own) {
            return Verdict::Refused(Refusal::Origin);
        }
        let uri = request.uri();
        if is_reading && uri.path().starts_with("/assets/") {
            return Verdict::Asset;
        }
        let query = Params::parse(uri.query().unwrap_or_default().as_bytes());
        if request.method() == Method::GET && uri.path() == "/" && query.has("token") {
            return self.sign_in(query.text("token"), now);
        }
        let whole = uri.path_and_query().map_or("", |whole| whole.as_str());
        match whole.split_at_checked(self.base.len()) {
            Some((base, address)) if is_same(base, &self.base) && self.has_session(headers) => {
                Verdict::Inside(address.to_owned())
            }
            _ => Verdict::Refused(Refusal::Session),
        }
    }

    fn sign_in(&self, given: &str, now: Instant) -> Verdict {
        let mut tokens = self.tokens.lock();
        tokens.retain(|(_, until)| now < *until);
        let Some(at) = tokens.iter().position(|(token, _)| is_same(token, given)) else {
            return Verdict::Refused(Refusal::Token);
        };
        tokens.remove(at);
        let Guard { session, base, .. } = self;
        Verdict::SignIn(format!(
            "{COOKIE}={session}; Path={base}; HttpOnly; SameSite=Strict"
        ))
    }

    /// Another server of this host may have set a cookie of the same name, so each is tried.
    fn has_session(&self, headers: &HeaderMap) -> bool {
        cookies(headers, COOKIE).any(|value| is_same(value, &self.session))
    }
}

/// The values of all cookies of this name.
pub fn cookies<'a>(headers: &'a HeaderMap, name: &'a str) -> impl Iterator<Item = &'a str> {
    all_cookies(headers).filter_map(move |(own, value)| (own == name).then_some(value))
}

/// The name and the value of each cookie.
pub fn all_cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    let lines = headers.get_all(header::COOKIE).iter();
    let all = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    all.filter_map(|cookie| str::from_utf8(cookie.trim_ascii()).ok()?.split_once('='))
}

/// Adds the headers of every answer. A handler that serves a document of its own may have set another policy.
pub fn protect(headers: &mut HeaderMap) {
    for (name, value) in [
        ("content-security-policy", POLICY),
        ("cache-control", "no-store"),
        ("x-content-type-options", "nosniff"),
        ("x-frame-options", "DENY"),
        // With `no-referrer`, a browser would send the origin of our own forms as `null`.
        ("referrer-policy", "same-origin"),
        ("cross-origin-opener-policy", "same-origin"),
        ("cross-origin-resource-policy", "same-origin"),
    ] {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    }
}

/// 128 random bits.
pub fn secret() -> String {
    hex::encode(rand::random::<[u8; 16]>())
}

pub fn is_same(one: &str, other: &str) -> bool {
    verify_slices_are_equal(one.as_bytes(), other.as_bytes()).is_ok()
}

fn without_port(host: &str) -> &str {
    match host.rsplit_once(':') {
        Some((name, port)) if port.parse::<u16>().is_ok() => name,
        _ => host,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: (&str, &str) = ("host", "127.0.0.1:7410");

    fn judge(guard: &Guard, method: &str, uri: &str, headers: &[(&str, &str)]) -> Verdict {
        let mut request = Request::builder().method(method).uri(uri);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        guard.judge(&request.body(()).unwrap(), Instant::now())
    }

    #[test]
    fn token_opens_one_session_whose_cookie_stays_below_the_secret_path() {
        let guard = Guard::new(&[]);
        let link = format!("/?token={}", guard.new_token(Instant::now()));
        let refused = Verdict::Refused(Refusal::Token);
        assert_eq!(judge(&guard, "GET", "/?token=0", &[HOST]), refused);
        let Verdict::SignIn(cookie) = judge(&guard, "GET", &link, &[HOST]) else {
            panic!("the token is good");
        };
        assert!(cookie.ends_with(&format!("; Path={}; HttpOnly; SameSite=Strict", guard.base)));
        assert_eq!(judge(&guard, "GET", &link, &[HOST]), refused);
    }

    #[test]
    fn token_expires() {
        let (guard, now) = (Guard::new(&[]), Instant::now());
        let token = guard.new_token(now);
        assert_eq!(
            guard.sign_in(&token, now + TOKEN_LIFE),
            Verdict::Refused(Refusal::Token)
        );
    }

    #[test]
    fn page_needs_both_the_prefix_and_the_cookie() {
        let guard = Guard::new(&[]);
        let page = format!("{}runs?status=failed", guard.base);
        let cookies = format!("cordon=other; é=é; cordon={}", guard.session);
        let cookie = ("cookie", cookies.as_str());
        let inside = Verdict::Inside("runs?status=failed".into());
        assert_eq!(judge(&guard, "GET", &page, &[HOST, cookie]), inside);
        let refused = Verdict::Refused(Refusal::Session);
        assert_eq!(judge(&guard, "GET", &page, &[HOST]), refused);
        assert_eq!(
            judge(&guard, "GET", &page, &[HOST, ("cookie", "cordon=")]),
            refused
        );
        assert_eq!(judge(&guard, "GET", "/runs", &[HOST, cookie]), refused);
    }

    #[test]
    fn host_must_be_on_the_list() {
        let guard = Guard::new(&["console.example".into()]);
        let asset = |host| judge(&guard, "GET", "/assets/console.css", &[("host", host)]);
        for host in [
            "localhost:9",
            "[::1]:9",
            "[::1]",
            "127.0.0.1",
            "Console.example:443",
        ] {
            assert_eq!(asset(host), Verdict::Asset, "{host}");
        }
        for host in ["", "other.example", "localhost.other.example:7410", "localhost:x"] {
            assert_eq!(asset(host), Verdict::Refused(Refusal::Host), "{host}");
        }
    }

    #[test]
    fn change_must_come_from_the_own_origin() {
        let guard = Guard::new(&[]);
        let (form, cookie) = (format!("{}stop", guard.base), format!("cordon={}", guard.session));
        let cookie = ("cookie", cookie.as_str());
        let post = |origin| judge(&guard, "POST", &form, &[HOST, cookie, ("origin", origin)]);
        assert_eq!(post("http://127.0.0.1:7410"), Verdict::Inside("stop".into()));
        let refused = Verdict::Refused(Refusal::Origin);
        for origin in ["http://127.0.0.1:7411", "http://other.example", "null", ""] {
            assert_eq!(post(origin), refused, "{origin}");
        }
        assert_eq!(judge(&guard, "POST", &form, &[HOST, cookie]), refused);
    }
}
