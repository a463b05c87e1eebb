//! Finds and reads the access logs of web servers.

use std::collections::{BTreeSet, VecDeque};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use catalogue::table::timeline::EventKind;

use super::{Selection, logs};
use crate::formats::records::server_config::{Directive, Parser};
use crate::formats::records::{mentions, requests};
use crate::table::system::disk::{self, TEXT_BYTES_MAX, present, shown};
use crate::table::system::text_log::Prefilter;
use crate::table::{Gaps, Query};

/// These are read whatever a configuration says today.
#[rustfmt::skip]
const USUAL_LOGS: [&str; 7] = [
    "var/log/nginx/*access*", "var/log/nginx/*/*access*", "var/log/apache2/*access*", "var/log/apache2/*/*access*",
    "var/log/httpd/*access*", "var/log/caddy/*access*", "var/www/*/log*/*access*",
];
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
    let clients = (selection
        .sought("mentions")
        .or(selection.sought("remote_address")))
    .map(|terms| BTreeSet::<IpAddr>::from_iter(terms.iter().filter_map(|term| term.parse().ok())));
    let filter = match &clients {
        _ if !is_wanted => Prefilter::Nothing,
        Some(clients) => Prefilter::any_of(
            clients
                .iter()
                .flat_map(|client| mentions::spellings(&client.to_string())),
        ),
        None => (selection.query.changed_before_ms)
            .and_then(|before_ms| requests::words_of_period(selection.since_ms(), before_ms))
            .map_or(Prefilter::All, Prefilter::any_of),
    };
    let (patterns, mut parser) = (
        Vec::from_iter(patterns.iter().map(String::as_str)),
        requests::Parser::default(),
    );
    logs::read(
        selection,
        "access log",
        &patterns,
        &filter,
        |selection, line, source| {
            let Some(request) = parser.parse(line) else {
                // Caddy may write its other messages to the same file.
                let is_other =
                    line.is_empty() || (line.starts_with(r#"{"level""#) && !line.contains("http.log.access"));
                if is_wanted && !is_other {
                    selection.gaps.add(source.0, "unsupported");
                }
                return None;
            };
            let time_ms = request.time_ms;
            if selection.has_time(time_ms) && clients.as_ref().is_none_or(|all| all.contains(&request.client))
            {
                selection.add(source.of(request.into_row()));
            }
            Some(time_ms)
        },
    );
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
