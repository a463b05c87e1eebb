//! Finds and reads the access logs of web servers.

use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use catalogue::table::timeline::{EventKind, Record};
use values::{AddressKind, syslog};

use super::unread::Unread;
use super::{Selection, logs, output};
use crate::formats::records::requests::haproxy;
use crate::formats::records::server_config::{Directive, Parser};
use crate::formats::records::{mentions, requests};
use crate::table::system::disk::{self, TEXT_BYTES_MAX, present, shown};
use crate::table::system::text_log::Prefilter;
use crate::table::{Gaps, Query};

/// As rows of the kind `source` name it.
pub(super) const LOG_NAME: &str = "access log";
/// These are read whatever a configuration says today.
#[rustfmt::skip]
const USUAL_LOGS: [&str; 10] = [
    "var/log/nginx/*access*", "var/log/nginx/*/*access*", "var/log/apache2/*access*", "var/log/apache2/*/*access*",
    "var/log/httpd/*access*", "var/log/caddy/*access*", "var/www/*/log*/*access*", "var/log/traefik/*access*",
    HAPROXY_LOGS[0], HAPROXY_LOGS[1],
];
const HAPROXY_LOGS: [&str; 2] = ["var/log/haproxy*.log*", "var/log/haproxy/*"];
/// For each server: the folder of relative includes, its first files there, and the folder of relative logs.
#[rustfmt::skip]
const SERVERS: [(&str, &[&str], &str); 8] = [
    ("/etc/nginx", &["nginx.conf"], "/usr/share/nginx"),
    ("/opt/nginx/conf", &["nginx.conf"], "/opt/nginx"),
    ("/usr/local/nginx/conf", &["nginx.conf"], "/usr/local/nginx"),
    ("/usr/local/openresty/nginx/conf", &["nginx.conf"], "/usr/local/openresty/nginx"),
    ("/etc/apache2", &["envvars", "apache2.conf", "httpd.conf"], "/etc/apache2"),
    ("/etc/httpd", &["conf/httpd.conf"], "/etc/httpd"),
    ("/usr/local/apache2", &["conf/httpd.conf"], "/usr/local/apache2"),
    ("/etc/caddy", &["Caddyfile"], "/"),
];
/// The most files, includes and logs of one server's configuration.
const NAMED_MAX: usize = 5_000;

pub(super) fn read(selection: &mut Selection<'_>) {
    if !selection.wants_any(&[EventKind::LogCleared, EventKind::Request, EventKind::Source]) {
        return;
    }
    let (mut patterns, mut gaps) = (BTreeSet::from(USUAL_LOGS.map(str::to_owned)), Gaps::default());
    for (folder, first, log_folder) in SERVERS {
        for log in configured_logs(selection.query, folder.as_ref(), first, &mut gaps) {
            let log = Path::new(log_folder).join(log);
            let files = with_rotated(&log);
            if files
                .iter()
                .all(|pattern| disk::find(selection.query, "/".as_ref(), pattern, &mut gaps).is_empty())
            {
                gaps.add(log, "not_found");
            }
            patterns.extend(files);
        }
    }
    let is_wanted = selection.wants(EventKind::Request);
    if is_wanted {
        selection.gaps.all.append(&mut gaps.all);
    }
    let (terms, filter) = sought(selection);
    let (patterns, mut parser) = (
        Vec::from_iter(patterns.iter().map(String::as_str)),
        requests::Parser::default(),
    );
    let mut unread = Unread::new(selection);
    // Logs also have internal addresses as the site and as the upstream server.
    unread
        .addresses
        .retain(|address| is_wanted && !AddressKind::of(*address).is_internal());
    logs::read(
        selection,
        LOG_NAME,
        &patterns,
        &filter,
        |selection, line, source| {
            let Some(request) = parser
                .parse(line)
                .or_else(|| haproxy::parse(line, &selection.zone))
            else {
                // Caddy and HAProxy may write their other messages to the same file.
                let time_ms = time_of_haproxy(selection, line);
                let is_other = line.is_empty()
                    || (time_ms.is_some() && !line.contains(" HTTP/"))
                    || (line.starts_with(r#"{"level""#) && !line.contains("http.log.access"));
                if is_wanted && !is_other {
                    selection.gaps.add(source.0, "unsupported");
                } else if time_ms.is_none_or(|time_ms| selection.has_time(time_ms))
                    && unread.has_address(line)
                {
                    unread.count(source.0);
                }
                return time_ms;
            };
            let time_ms = request.time_ms;
            if is_wanted && !request.has_zone {
                selection.note_local_time();
            }
            if selection.has_time(time_ms) {
                let row = request.into_row();
                if terms
                    .as_ref()
                    .is_none_or(|terms| row.mentions.iter().any(|named| terms.contains(&named.as_str())))
                {
                    selection.add(source.of(row));
                } else if unread.has_address(line) {
                    unread.count(source.0);
                }
            }
            Some(time_ms)
        },
    );
    unread.finish(&mut selection.gaps);
    read_journal_of_haproxy(selection, &filter);
}

/// The addresses and scripts that a query searches for, and the lines of an access log that can have a wanted row.
pub(super) fn sought<'a>(selection: &Selection<'a>) -> (Option<Vec<&'a str>>, Prefilter) {
    let is_searchable = |term: &&str| {
        term.parse::<IpAddr>().is_ok() || (values::script::is_script(term) && !term.contains('/'))
    };
    let terms = (selection
        .sought("mentions")
        .or(selection.sought("remote_address")))
    .map(|terms| Vec::from_iter(terms.into_iter().filter(is_searchable)));
    let filter = match &terms {
        _ if !selection.wants(EventKind::Request) => Prefilter::Nothing,
        Some(terms) => Prefilter::any_of(terms.iter().copied().flat_map(mentions::spellings)),
        None => (selection.query.changed_before_ms)
            .and_then(|before_ms| requests::words_of_period(selection.since_ms(), before_ms))
            .map_or(Prefilter::All, Prefilter::any_of),
    };
    (terms, filter)
}

/// The time in the header of any message of HAProxy.
fn time_of_haproxy(selection: &Selection<'_>, line: &str) -> Option<i64> {
    let header = syslog::Line::parse(line).filter(|header| header.program == Some("haproxy"))?;
    let now = jiff::Timestamp::now().to_zoned_datetime(selection.zone.clone());
    Some(header.time?.resolve(&now)?.as_millisecond())
}

/// HAProxy writes no files itself. On a host without a syslog daemon, only the journal has its requests.
fn read_journal_of_haproxy(selection: &mut Selection<'_>, filter: &Prefilter) {
    let exists =
        |pattern| !disk::find(selection.query, "/".as_ref(), pattern, &mut Gaps::default()).is_empty();
    if matches!(filter, Prefilter::Nothing)
        || !exists("etc/haproxy/*")
        || HAPROXY_LOGS.into_iter().any(exists)
    {
        return;
    }
    output::visit(selection, &["haproxy.service"], filter, |selection, line| {
        if let Some(request) = haproxy::parse(&line.text, &selection.zone) {
            selection.note_local_time();
            selection.add(Record {
                source: line.source,
                ..request.into_row()
            });
        }
    });
}

/// The logs that these files name, and the files that they include.
fn configured_logs(query: &Query<'_>, folder: &Path, first: &[&str], gaps: &mut Gaps) -> BTreeSet<String> {
    let mut waiting = VecDeque::from_iter(first.iter().map(|name| folder.join(name)));
    let (mut parser, mut logs) = (Parser::default(), BTreeSet::new());
    let (mut included, mut seen) = (BTreeSet::new(), BTreeSet::<PathBuf>::new());
    while let Some(path) = waiting.pop_front() {
        let text = present(disk::read_text(query, &path, TEXT_BYTES_MAX), &path, gaps);
        for directive in parser.parse(&text.unwrap_or_default()) {
            match directive {
                _ if included.len() + seen.len() + logs.len() > NAMED_MAX => gaps.add(folder, "too_many"),
                Directive::Include(pattern) if !included.insert(pattern.clone()) => {}
                // Apache also includes whole folders.
                Directive::Include(pattern) => {
                    for pattern in [format!("{pattern}/*"), pattern] {
                        let found = disk::find(query, folder, &pattern, gaps).into_iter();
                        waiting.extend(
                            found
                                .map(|node| node.path)
                                .filter(|path| seen.insert(path.clone())),
                        );
                    }
                }
                Directive::Log(pattern) => logs.extend([pattern]),
                Directive::LogElsewhere => {
                    gaps.add(format!("an access log of {}", shown(&path)), "not_regular");
                }
            }
        }
    }
    logs
}

/// The patterns of a log and of its copies: `a.log.1`, `a.log-20300101`, and Caddy's `a-2030-01-01T00-00-00.000.log`.
fn with_rotated(log: &Path) -> [String; 4] {
    let (whole, stem) = (shown(log), shown(log.with_extension("")));
    [
        whole.clone(),
        format!("{whole}.*"),
        format!("{whole}-2*"),
        format!("{stem}-2*T*"),
    ]
}
