//! Access logs in JSON. Caddy and Traefik have fixed names for their fields. For nginx and Apache an admin chooses them.

use jiff::Timestamp;
use serde_json::Value;

use super::{Request, parse_address, parse_forwarded, parse_time};

#[rustfmt::skip]
const TIMES: &[&str] = &["ts", "StartUTC", "msec", "time_iso8601", "time_local", "time", "timestamp", "@timestamp"];
/// Caddy's `client_ip` comes first, because Caddy has checked it against its trusted proxies.
#[rustfmt::skip]
const PEERS: &[&str] = &[
    "client_ip", "remote_ip", "remote_addr", "ClientAddr", "ClientHost", "remote_address", "remoteIP", "clientip", "client",
    "remote", "src_ip", "ip",
];
#[rustfmt::skip]
const FORWARDED: &[&str] = &[
    "http_x_forwarded_for", "x_forwarded_for", "X-Forwarded-For", "request_X-Forwarded-For", "forwarded_for", "forwarded",
    "xff", "http_cf_connecting_ip", "http_x_real_ip", "ClientHost",
];
const METHODS: &[&str] = &["method", "request_method", "RequestMethod", "http_method"];
const TARGETS: &[&str] = &["request_uri", "RequestPath", "uri", "url", "path", "request"];
const STATUSES: &[&str] = &["status", "DownstreamStatus", "status_code", "response_status"];

pub(super) fn parse(line: &str) -> Option<Request<'static>> {
    let entry: Value = serde_json::from_str(line).ok()?;
    let texts = |names| fields(&entry, names).filter_map(Value::as_str);
    let request = match texts(&["request", "req"]).find(|whole| whole.contains(' ')) {
        Some(whole) => whole.to_owned(),
        None => format!("{} {}", texts(METHODS).next()?, texts(TARGETS).next()?),
    };
    let of_caddy = entry["request"]["headers"]["X-Forwarded-For"]
        .as_array()
        .into_iter()
        .flatten();
    let header = texts(FORWARDED).find(|list| parse_forwarded(list).next().is_some());
    let lists = of_caddy
        .filter_map(Value::as_str)
        .chain(header)
        .chain(texts(&["remote_ip", "remote_addr"]));
    Some(Request {
        time_ms: fields(&entry, TIMES).find_map(time_ms)?,
        has_zone: true,
        peer: texts(PEERS).find_map(parse_address)?,
        forwarded: lists.flat_map(parse_forwarded).collect(),
        last_fields: "",
        request: request.into(),
        status: fields(&entry, STATUSES).find_map(number)? as u16,
    })
}

/// The values that have one of these names, in the order of the names.
fn fields<'a>(entry: &'a Value, names: &'static [&str]) -> impl Iterator<Item = &'a Value> {
    names
        .iter()
        .filter_map(|name| entry.get(name).or_else(|| entry["request"].get(name)))
}

fn number(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| value.as_str()?.parse().ok())
}

fn time_ms(value: &Value) -> Option<i64> {
    match number(value) {
        Some(seconds @ ..1e11) => Some((seconds * 1e3) as i64),
        Some(milliseconds @ ..1e14) => Some(milliseconds as i64),
        Some(nanoseconds) => Some((nanoseconds / 1e6) as i64),
        None => {
            let text = value.as_str()?.trim_matches(['[', ']']);
            text.parse::<Timestamp>()
                .ok()
                .map(|time| time.as_millisecond())
                .or_else(|| parse_time(text))
        }
    }
}
