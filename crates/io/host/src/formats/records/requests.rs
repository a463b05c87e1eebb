//! Access logs: the common format of nginx, Apache and Traefik, JSON, and HAProxy's.

pub mod haproxy;
mod json;

use std::net::{IpAddr, SocketAddr};

use catalogue::table::timeline::{Event, Record};
use jiff::Timestamp;
use values::AddressKind;

/// The most bytes of a request that are kept.
const REQUEST_BYTES_MAX: usize = 1_000;
/// The most addresses of a chain, from its end. A client can put any number before them.
const CHAIN_MAX: usize = 16;

/// A request. It borrows from its line, because most are only tested for their time and address.
pub struct Request<'a> {
    pub time_ms: i64,
    /// False: the time was read in the host's zone.
    pub has_zone: bool,
    peer: IpAddr,
    /// The addresses before the peer, the farthest first.
    forwarded: Vec<IpAddr>,
    /// In the common format, all that follows the request. It is only parsed for a row.
    last_fields: &'a str,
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
            return json::parse(line);
        }
        // A client chooses its name, but servers escape the quotes in it.
        let (start, rest) = line.split_once("] \"")?;
        let (start, time) = start.rsplit_once('[')?;
        // Apache's `vhost_combined` begins with the site. Other formats have a whole chain in place of the peer.
        let mut words = start.split(' ');
        let begins_with_address = |word: &&str| {
            word.split(',')
                .next()
                .is_some_and(|first| first.parse::<IpAddr>().is_ok())
        };
        let (mut word, mut forwarded) = (words.by_ref().take(2).find(begins_with_address)?, Vec::new());
        while let Some((earlier, last)) = word.rsplit_once(',') {
            forwarded.extend(parse_forwarded(earlier));
            word = if last.is_empty() { words.next()? } else { last };
        }
        let request = quoted_fields(rest).next()?;
        let last_fields = rest.get(request.len() + 1..)?;
        if self.last.0 != time {
            self.last = (time.to_owned(), parse_time(time)?);
        }
        Some(Request {
            time_ms: self.last.1,
            has_zone: true,
            peer: word.parse().ok()?,
            forwarded,
            last_fields,
            request: request.into(),
            status: last_fields.split_whitespace().next()?.parse().ok()?,
        })
    }
}

impl Request<'_> {
    pub fn into_row(self) -> Record {
        // Some formats have `X-Forwarded-For` after the browser.
        let header = quoted_fields(self.last_fields).nth(5).unwrap_or_default();
        let chain = parse_forwarded(header).chain(self.forwarded).chain([self.peer]);
        let chain = Vec::from_iter(chain.map(|address| address.to_canonical()));
        let chain = &chain[chain.len().saturating_sub(CHAIN_MAX)..];
        // Only a proxy of the same network is trusted to name its client.
        let outside = chain
            .iter()
            .rfind(|address| !AddressKind::of(**address).is_internal());
        let request = self
            .request
            .rsplit_once(" HTTP/")
            .map_or(&*self.request, |(start, _)| start);
        let event = Event::Request {
            client: *outside.unwrap_or(&chain[0]),
            status: self.status,
        };
        let request = values::first_bytes(request, REQUEST_BYTES_MAX);
        let path = request.split([' ', '?']).nth(1).unwrap_or_default();
        let script = path
            .split(['/', ';'])
            .find(|name| values::script::is_script(name));
        Record {
            mentions: chain
                .iter()
                .map(IpAddr::to_string)
                .chain(script.map(str::to_owned))
                .collect(),
            text: request.to_owned(),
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
    // Every line in JSON passes, because its time may have any form.
    let of_json = [r#"{""#, r#"{ "#].map(|start| Some(start.to_owned()));
    (last - first < 16).then(|| (first..=last).map(date).chain(of_json).collect())?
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

fn parse_time(text: &str) -> Option<i64> {
    let parsed = jiff::fmt::strtime::parse("%d/%b/%Y:%H:%M:%S %z", text).ok()?;
    Some(parsed.to_timestamp().ok()?.as_millisecond())
}

/// An address, with or without a port.
fn parse_address(text: &str) -> Option<IpAddr> {
    text.parse()
        .or_else(|_| text.parse().map(|socket: SocketAddr| socket.ip()))
        .ok()
}

/// The addresses of `X-Forwarded-For`. Some load balancers add the client's port. An internal address with a port is
/// left out, because other formats have the upstream server in the same place.
fn parse_forwarded(list: &str) -> impl Iterator<Item = IpAddr> {
    list.split(',').map(str::trim).filter_map(|word| {
        let with_port = || parse_address(word).filter(|address| !AddressKind::of(*address).is_internal());
        word.parse().ok().or_else(with_port)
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
