//! HAProxy's `option httplog`: `CLIENT:PORT [TIME] FRONTEND BACKEND TIMERS STATUS ... {HEADERS} "REQUEST"`.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

use super::{Request, parse_forwarded};

/// The line may have a header of syslog. HAProxy's own time has no zone, so it takes that of the header, or `zone`.
pub fn parse<'a>(line: &'a str, zone: &TimeZone) -> Option<Request<'a>> {
    let (start, rest) = line.split_once(" [")?;
    let (peer, _port) = start.rsplit(' ').next()?.rsplit_once(':')?;
    let (time, rest) = rest.split_once("] ")?;
    // HAProxy escapes the quotes and braces that a client sends.
    let (fields, request) = rest.split_once(" \"")?;
    let status: i32 = fields.split(' ').nth(3)?.parse().ok()?;
    let headers = fields.split(['{', '}']).nth(1).unwrap_or_default();
    // Captured headers have no names. If several look like addresses, a client may have chosen any of them.
    let lists = headers
        .split('|')
        .map(|header| Vec::from_iter(parse_forwarded(header)));
    let mut lists = lists.filter(|list| !list.is_empty());
    let local = jiff::fmt::strtime::parse("%d/%b/%Y:%H:%M:%S%.f", time)
        .ok()?
        .to_datetime()
        .ok()?;
    let offset_ms = offset_ms(start);
    Some(Request {
        time_ms: match offset_ms {
            Some(offset_ms) => in_zone(local, &TimeZone::UTC)? - offset_ms,
            None => in_zone(local, zone)?,
        },
        has_zone: offset_ms.is_some(),
        peer: peer.parse().ok()?,
        forwarded: lists
            .next()
            .filter(|_| lists.next().is_none())
            .unwrap_or_default(),
        last_fields: "",
        request: request.split('"').next()?.into(),
        // A request without an answer has -1.
        status: status.try_into().unwrap_or(0),
    })
}

fn offset_ms(header: &str) -> Option<i64> {
    let time = header.split(' ').next()?;
    let local = time.get(.."2030-01-02T03:04:05".len())?.parse().ok()?;
    Some(in_zone(local, &TimeZone::UTC)? - time.parse::<Timestamp>().ok()?.as_second() * 1000)
}

fn in_zone(local: DateTime, zone: &TimeZone) -> Option<i64> {
    Some(zone.to_timestamp(local).ok()?.as_millisecond())
}
