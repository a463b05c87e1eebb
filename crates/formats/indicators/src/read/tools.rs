//! Lines in the formats of other programs: hash programs, blocklists, virus scanners and chats.

use super::classify::{Hint, classify};
use super::suspects::{self, SuspicionLevel};
use super::{Line, NAME_BESIDE_HASH};
use crate::Kind;
use crate::collector::Collector;

/// False: the line is in none of these formats.
pub(super) fn read(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
    [
        read_checksum,
        read_hosts_entry,
        read_blocklist_rule,
        read_clamav_verdict,
        skip_chat_header,
    ]
    .iter()
    .any(|read| read(place, line, out))
}

/// Reads the output of `sha256sum`, BSD, OpenSSL and `certutil`.
fn read_checksum(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
    let name = line.trim_start_matches(|c: char| c.is_ascii_hexdigit() || c == '\\');
    let digits = &line[..line.len() - name.len()];
    let has_algorithm = line.starts_with("SHA") || line.starts_with("MD5");
    if digits.len() >= 32 && (name.starts_with("  ") || name.starts_with(" *")) {
        // In a table that is aligned with spaces, other values may follow.
        let is_other = |word: &str| classify(word, Hint::Any).is_ok_and(|word| !word.may_name_file());
        if name.split(' ').any(is_other) {
            return false;
        }
        out.take(&place, digits, Hint::Hash);
    } else if let Some((_, digits)) = line.rsplit_once(")= ").or(line.rsplit_once(") = "))
        && has_algorithm
    {
        out.take(&place, digits, Hint::Hash);
    } else if !(has_algorithm && line.contains(" hash of ") && line.ends_with(':')) {
        return line == "CertUtil: -hashfile command completed successfully.";
    }
    out.note(NAME_BESIDE_HASH);
    true
}

fn read_hosts_entry(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
    let mut words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
    let (Some(address), Some(name)) = (words.next(), words.next()) else {
        return false;
    };
    let is_own = ["localhost", "localhost.localdomain", "local", "broadcasthost"].contains(&name);
    let is_local = ["127.", "255.", "0.", "::", "fe", "ff"]
        .iter()
        .any(|start| address.starts_with(start));
    if (is_own || name.starts_with("ip6-")) && is_local && address.contains(['.', ':']) {
        out.leave_out(&place, line, "a standard entry of a hosts file");
    } else if ["0.0.0.0", "127.0.0.1", "::", "::1"].contains(&address) && name.contains('.') {
        let names = [name].into_iter().chain(words);
        names.for_each(|name| out.take(&place, name, Hint::Network));
    } else {
        return false;
    }
    true
}

/// Reads the rules of dnsmasq, Adblock and DNS zones that do not begin with a blocked name.
fn read_blocklist_rule(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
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
        let reason = "the header of a DNS zone";
        out.skip(&place, line, SuspicionLevel::Unmistakable, reason);
    } else {
        return false;
    }
    true
}

/// Reads `PATH: VERDICT` of `clamscan`, and takes the infected files.
fn read_clamav_verdict(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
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

/// Skips `sam.lee  [10:44 AM]`, whose name has the form of a domain.
fn skip_chat_header(place: Line, line: &str, out: &mut Collector<'_>) -> bool {
    let (author, time) = line.split_once(' ').unwrap_or_default();
    let time = time.trim_matches([' ', '[', ']', 'A', 'P', 'M']).split_once(':');
    let is_header = time.is_some_and(|(hour, minute)| hour.parse::<u8>().and(minute.parse::<u8>()).is_ok())
        && classify(author, Hint::Any).is_ok_and(|name| {
            let is_value =
                name.was_defanged || name.may_name_file() || suspects::is_plausible_site(author, &name);
            name.kind == Kind::Domain && !is_value
        });
    if is_header {
        out.leave_out(&place, line, "the author and time of a message");
    }
    is_header
}
