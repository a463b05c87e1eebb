//! The logs of dpkg, dnf and yum.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// The time of a line, and its text if it records a change of a package.
pub fn parse<'a>(line: &'a str, zone: &TimeZone) -> Option<(i64, Option<&'a str>)> {
    let (first, rest) = line.split_once(' ')?;
    if let Ok(time) = first.parse::<Timestamp>() {
        let (_level, text) = rest.split_once(' ')?;
        let verbs = ["Installed:", "Upgrade:", "Downgrade:", "Reinstall:", "Erase:"];
        let is_change = verbs.iter().any(|verb| text.starts_with(verb));
        return Some((time.as_millisecond(), is_change.then_some(text)));
    }
    let (time, text) = line.split_at_checked(first.len() + 9)?;
    let time = zone.to_timestamp(time.parse::<DateTime>().ok()?).ok()?;
    let is_change = [" install ", " upgrade ", " remove "]
        .iter()
        .any(|verb| text.starts_with(verb));
    Some((time.as_millisecond(), is_change.then(|| text.trim_start())))
}

/// The change that a line of yum records. Its time is in the classic form of syslog.
pub fn change_of_yum(line: &str) -> Option<&str> {
    let text = line.get("Jan 02 03:04:05 ".len()..)?;
    ["Installed: ", "Updated: ", "Erased: "]
        .iter()
        .any(|verb| text.starts_with(verb))
        .then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_of_both_families_have_their_time() {
        for (line, text) in [
            (
                "1970-01-01 00:00:01 install nmap:amd64 <none> 7",
                Some("install nmap:amd64 <none> 7"),
            ),
            ("1970-01-01 00:00:01 status installed nmap:amd64 7", None),
            (
                "1970-01-01T01:00:01+0100 SUBDEBUG Installed: nmap-7",
                Some("Installed: nmap-7"),
            ),
        ] {
            assert_eq!(parse(line, &TimeZone::UTC), Some((1000, text)));
        }
    }
}
