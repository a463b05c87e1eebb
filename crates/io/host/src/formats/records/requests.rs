//! The access logs of nginx and Apache in their common formats, and that of Caddy.

use std::net::IpAddr;

use catalogue::table::timeline::Record;
use jiff::Timestamp;
use serde_json::Value;

/// The most bytes of a request that are kept.
const REQUEST_BYTES_MAX: usize = 1_000;

/// A request. It borrows from its line, because most are only tested for their time and address.
pub struct Request<'a> {
    pub time_ms: i64,
    pub client: IpAddr,
    request: std::borrow::Cow<'a, str>,
    status: u16,
}

/// Remembers the last time that it has parsed. A busy log has many lines with the same one.
#[derive(Default)]
pub struct Parser {
    last: (String, i64),
}

impl Parser {
    /// None: the line has another format.
    pub fn parse<'a>(&mut self, line: &'a str) -> Option<Request<'a>> {
        if line.starts_with('{') {
            return of_caddy(line);
        }
        // A client chooses its name, but servers escape the quotes in it.
        let (start, rest) = line.split_once("] \"")?;
        let (start, time) = start.rsplit_once('[')?;
        // Apache's `vhost_combined` begins with the site.
        let peer: IpAddr = start.split(' ').take(2).find_map(|word| word.parse().ok())?;
        let mut fields = quoted_fields(rest);
        let request = fields.next()?;
        let status = fields.next()?.split_whitespace().next()?.parse().ok()?;
        // A proxy of the same network adds the client to `X-Forwarded-For`, which some formats have after the browser.
        let forwarded = || fields.nth(4)?.rsplit(", ").next()?.parse().ok();
        let is_proxy = peer.is_loopback() || matches!(peer, IpAddr::V4(peer) if peer.is_private());
        if self.last.0 != time {
            let parsed = jiff::fmt::strtime::parse("%d/%b/%Y:%H:%M:%S %z", time).ok()?;
            self.last = (time.to_owned(), parsed.to_timestamp().ok()?.as_millisecond());
        }
        Some(Request {
            time_ms: self.last.1,
            client: is_proxy.then(forwarded).flatten().unwrap_or(peer).to_canonical(),
            request: request.into(),
            status,
        })
    }
}

impl Request<'_> {
    pub fn into_row(self) -> Record {
        let request = self
            .request
            .rsplit_once(" HTTP/")
            .map_or(&*self.request, |(start, _)| start);
        Record {
            kind: "request",
            time_ms: self.time_ms,
            remote_address: Some(self.client.to_string()),
            text: values::first_bytes(request, REQUEST_BYTES_MAX).to_owned(),
            status: Some(self.status.to_string()),
            ..Record::default()
        }
    }
}

/// The parts between the quotes that no backslash escapes.
fn quoted_fields(text: &str) -> impl Iterator<Item = &str> {
    let mut is_escaped = false;
    text.split(move |letter| {
        let is_end = letter == '"' && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        is_end
    })
}

fn of_caddy(line: &str) -> Option<Request<'static>> {
    let entry: Value = serde_json::from_str(line).ok()?;
    let text = |name: &str| entry["request"][name].as_str();
    let time_ms = match &entry["ts"] {
        Value::String(time) => time.parse::<Timestamp>().ok()?.as_millisecond(),
        seconds => (seconds.as_f64()? * 1000.0) as i64,
    };
    Some(Request {
        time_ms,
        client: text("client_ip")
            .or(text("remote_ip"))?
            .parse::<IpAddr>()
            .ok()?
            .to_canonical(),
        request: format!("{} {}", text("method")?, text("uri")?).into(),
        status: entry["status"].as_u64()?.try_into().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_has_the_client_and_the_time_that_its_server_wrote() {
        const TIME: &str = "[02/Jan/1970:01:00:00 +0100]";
        for line in [
            format!(r#"203.0.113.5 - - {TIME} "PUT /a HTTP/1.1" 201 0 "-" "10.0.0.1""#),
            format!(r#"shop:80 203.0.113.5 - - {TIME} "PUT /a HTTP/1.1" 201 0"#),
            format!(
                r#"203.0.113.5 - x [01/Jan/2000:00:00:00 +0000] \"GET /b\" {TIME} "PUT /a HTTP/1.1" 201 0"#
            ),
            format!(
                r#"10.0.0.2 - - {TIME} "PUT /a HTTP/1.1" 201 0 "-" "a\" \"1.1.1.1" "10.9.9.9, 203.0.113.5""#
            ),
            r#"{"ts":86400.0,"request":{"remote_ip":"203.0.113.5","method":"PUT","uri":"/a"},"status":201}"#
                .to_owned(),
        ] {
            let row = Parser::default().parse(&line).unwrap().into_row();
            let seen = (
                row.time_ms,
                row.remote_address.unwrap(),
                row.text,
                row.status.unwrap(),
            );
            assert_eq!(
                seen,
                (86_400_000, "203.0.113.5".into(), "PUT /a".into(), "201".into()),
                "{line}"
            );
        }
    }
}
