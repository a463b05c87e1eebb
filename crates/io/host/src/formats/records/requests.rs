//! The access logs of nginx and Apache in their common formats, and that of Caddy.

use std::net::IpAddr;

use catalogue::table::timeline::{Event, Record};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use values::AddressKind;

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
        let is_proxy = AddressKind::of(peer).is_internal();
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
        let event = Event::Request {
            client: self.client,
            status: self.status,
        };
        Record {
            text: values::first_bytes(request, REQUEST_BYTES_MAX).to_owned(),
            ..Record::new(self.time_ms, event)
        }
    }
}

/// Words of which each request of this period has one, in any time zone. None: the period is too long for that to help.
pub fn words_of_period(from_ms: i64, to_ms: i64) -> Option<Vec<String>> {
    const HOUR_MS: i64 = 3_600_000;
    const DAY_MS: i64 = 24 * HOUR_MS;
    let (first, last) = (
        from_ms.checked_sub(12 * HOUR_MS)? / DAY_MS,
        to_ms.checked_add(14 * HOUR_MS)? / DAY_MS,
    );
    let date = |day| {
        Some(
            Timestamp::from_millisecond(day * DAY_MS)
                .ok()?
                .strftime("[%d/%b/%Y:")
                .to_string(),
        )
    };
    let of_caddy = Some(r#""request""#.to_owned());
    (last - first < 16).then(|| (first..=last).map(date).chain([of_caddy]).collect())?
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

#[derive(Deserialize)]
struct CaddyEntry {
    ts: Value,
    request: CaddyRequest,
    status: u16,
}

#[derive(Deserialize)]
struct CaddyRequest {
    client_ip: Option<String>,
    remote_ip: Option<String>,
    method: String,
    uri: String,
}

fn of_caddy(line: &str) -> Option<Request<'static>> {
    let CaddyEntry { ts, request, status } = serde_json::from_str(line).ok()?;
    let time_ms = match ts {
        Value::String(time) => time.parse::<Timestamp>().ok()?.as_millisecond(),
        // `time_format` chooses seconds, milliseconds or nanoseconds.
        number => match number.as_f64()? {
            seconds @ ..1e11 => (seconds * 1e3) as i64,
            milliseconds @ ..1e14 => milliseconds as i64,
            nanoseconds => (nanoseconds / 1e6) as i64,
        },
    };
    Some(Request {
        time_ms,
        client: request
            .client_ip
            .or(request.remote_ip)?
            .parse::<IpAddr>()
            .ok()?
            .to_canonical(),
        request: format!("{} {}", request.method, request.uri).into(),
        status,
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
            format!(r#"100.64.0.2 - - {TIME} "PUT /a HTTP/1.1" 201 0 "-" "a" "203.0.113.5""#),
            format!(r#"fd00::2 - - {TIME} "PUT /a HTTP/1.1" 201 0 "-" "a" "203.0.113.5""#),
            format!(r#"203.0.113.5 - - {TIME} "PUT /a HTTP/1.1" 201 0 "-" "a" "192.0.2.1""#),
            r#"{"ts":86400.0,"request":{"remote_ip":"203.0.113.5","method":"PUT","uri":"/a"},"status":201}"#
                .to_owned(),
        ] {
            let row = Parser::default().parse(&line).unwrap().into_row();
            let event = Event::Request {
                client: [203, 0, 113, 5].into(),
                status: 201,
            };
            assert_eq!(
                (row.time_ms, row.event, row.text),
                (86_400_000, event, "PUT /a".into()),
                "{line}"
            );
        }
    }
}
