//! Lines in the formats of other programs: blocklists, virus scanners and `certutil`.

use super::classify::Hint;
use super::suspects::SuspicionLevel;
use super::{Line, NAME_BESIDE_HASH};
use crate::collector::Collector;

/// Reads the rules of dnsmasq, Adblock and DNS zones that do not begin with a blocked name. False: it is another line.
pub(super) fn read_blocklist_rule(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
    let dnsmasq = ["address=/", "server=/", "local=/"]
        .iter()
        .find_map(|start| line.strip_prefix(start)?.rsplit_once('/'));
    let is_zone_header = line.starts_with("$ORIGIN")
        || line.split_whitespace().any(|word| word == "SOA")
        || (line.ends_with('.') && line.split_whitespace().nth_back(1) == Some("NS"));
    if let Some((names, _)) = dnsmasq {
        names
            .split('/')
            .for_each(|name| out.take(&place, name, Hint::Network));
    } else if line.starts_with("@@|") || line.contains("rpz-passthru") {
        out.leave_out(&place, line, "an exception of the blocklist");
    } else if let Some((reversed, _)) = line.split_once(".rpz-ip") {
        let (length, address) = reversed.split_once('.').unwrap_or_default();
        let octets: Vec<_> = address.rsplit('.').collect();
        out.take(&place, &format!("{}/{length}", octets.join(".")), Hint::Network);
    } else if is_zone_header {
        out.skip(
            &place,
            line,
            SuspicionLevel::Unmistakable,
            "the header of a DNS zone",
        );
    } else {
        return false;
    }
    true
}

/// Reads `PATH: VERDICT` of `clamscan`, and takes the infected files. False: it is another line.
pub(super) fn read_clamav_verdict(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
    let Some((path, verdict)) = line.rsplit_once(": ") else {
        return false;
    };
    // The daemon's log begins each line with the time.
    let path = path.rsplit(" -> ").next().unwrap_or(path);
    let is_path = path.starts_with(['/', '.']);
    let signature = verdict.strip_suffix(" FOUND");
    if signature.is_some_and(|name| !name.contains(' ') && (is_path || name.contains('.'))) {
        out.take(&place, path, Hint::File);
    } else if is_path && matches!(verdict, "OK" | "Empty file" | "Symbolic link" | "Excluded") {
        out.leave_out(&place, line, "the scanner found nothing in it");
    } else if is_path && (verdict.ends_with(" ERROR") || verdict == "Access denied") {
        out.leave_out(&place, line, "the scanner could not read it");
    } else {
        return false;
    }
    true
}

/// Skips the lines that `certutil -hashfile` writes around a hash. False: it is another line.
pub(super) fn skip_certutil_text(line: &str, out: &mut Collector<'_>) -> bool {
    let is_heading = |algorithm: &&str| {
        line.strip_prefix(algorithm)
            .is_some_and(|rest| rest.starts_with(" hash of "))
    };
    if ["MD5", "SHA1", "SHA256"].iter().any(is_heading) && line.ends_with(':') {
        out.note(NAME_BESIDE_HASH);
        return true;
    }
    line == "CertUtil: -hashfile command completed successfully."
}
