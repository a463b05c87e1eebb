//! The library's signals, and published rules beside them.

use catalogue::signal::Level;
use catalogue::table::Row as _;
use catalogue::table::timeline::Record;
use rulesets::sigma::{Event, PROCESS_CREATION};
use rulesets::signals::{Rules, Sighting, combine, documents, mistakes};
use serde_json::{Value, json};
use values::roles::{ACCESS_FILES, CRON_TABLES, STARTUP_FILES};
use values::script::PHP_EXTENSIONS;

const DAY_MS: i64 = 86_400_000;
const NOW_MS: i64 = 100 * DAY_MS;

fn rules(published: &str) -> Rules {
    let (text, left_out) = combine(documents(published).iter());
    assert_eq!(left_out, 0);
    Rules::load(&text)
}

fn test(rules: &Rules, parts: &[&Value], watched_days: i64) -> Vec<Sighting> {
    let mut row = json!({"time_ms": NOW_MS, "text": "", "source": "record"});
    for (name, cell) in parts.iter().flat_map(|part| part.as_object().unwrap()) {
        row[name] = cell.clone();
    }
    rules.test_row(&Record::from_json(&row), watched_days * DAY_MS)
}

/// The cells of a row of the recorder. The process comes first, and then its ancestors.
fn by(user: &str, programs: &[&str], more: Value) -> Value {
    let lineage = Vec::from_iter(programs.iter().map(|_| "7@1"));
    let mut cells =
        json!({"user": user, "pid": 7, "programs": programs, "lineage": lineage, "first_seen_ms": NOW_MS});
    cells
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    cells
}

#[test]
fn library_signals_fire_for_their_acts_and_not_for_ordinary_work() {
    let admin = by(
        "ann",
        &["/usr/bin/cat", "/usr/sbin/sshd"],
        json!({"session": "3"}),
    );
    let remover = by("ann", &["/usr/bin/rm", "/usr/sbin/sshd"], json!({"session": "3"}));
    let package = by(
        "root",
        &["/usr/bin/dash", "/usr/bin/dpkg"],
        json!({"session": "3"}),
    );
    let job = by(
        "www-data",
        &["/usr/bin/dash", "/usr/sbin/cron"],
        json!({"service": "cron.service"}),
    );
    let system = by(
        "root",
        &["/usr/bin/dash"],
        json!({"service": "logrotate.service"}),
    );
    let web = by(
        "www-data",
        &["/usr/sbin/php-fpm"],
        json!({"service": "php-fpm.service", "client": "203.0.113.9:4"}),
    );
    let (logs, routine) = (
        json!({"user": "ann"}),
        json!({"first_seen_ms": NOW_MS - 2 * DAY_MS}),
    );
    let runs = |path: &str| json!({"kind": "command", "path": path});
    let does = |behaviour: &str| json!({"kind": "command", "path": "/usr/bin/x", "behaviour": [behaviour]});
    let weakens = |kind: &str, text: &str| json!({"kind": kind, "path": "/usr/bin/x", "text": text, "behaviour": ["weakens_defence"]});
    let file = |kind: &str, path: &str| json!({"kind": kind, "path": path});
    let calls = |path: &str, to: &str| json!({"kind": "connection", "path": path, "remote_address": to});
    let rules = rules("");
    #[rustfmt::skip]
    let cases = [
        (&logs, json!({"kind": "login", "remote_address": "203.0.113.9"}), "new-login"),
        (&logs, json!({"kind": "authorized_key", "fingerprint": "SHA256:a"}), "new-key"),
        (&logs, json!({"kind": "log_cleared"}), "wiped-log"),
        (&logs, json!({"kind": "sudo", "target": "root", "text": "/usr/bin/cat /etc/shadow"}), "secret-read"),
        (&logs, json!({"kind": "process", "path": "/tmp/x", "mentions": ["203.0.113.9"]}), "temporary-program-connects temporary-program"),
        (&web, runs("/usr/bin/id"), "service-runs-tool"),
        (&web, runs("/usr/bin/convert"), ""),
        (&web, calls("/usr/bin/bash", "203.0.113.9"), "service-shell-connected"),
        (&web, calls("/usr/bin/bash", "127.0.0.1"), ""),
        (&web, file("file_created", "/var/www/uploads/a.php"), "service-writes-page"),
        (&web, file("file_created", "/var/www/var/cache/a.php"), "service-writes-page"),
        (&job, runs("/usr/bin/curl"), ""),
        (&system, runs("/usr/bin/dash"), ""),
        (&admin, file("file_created", "/etc/cron.d/job"), "new-startup"),
        (&admin, file("file_created", "/etc/cron.d/.job.swp"), "new-startup"),
        (&package, file("file_created", "/etc/cron.d/job"), ""),
        (&admin, file("file_changed", "/root/.ssh/authorized_keys"), "changed-access"),
        (&admin, file("file_read", "/root/.ssh/id_rsa"), "secret-read"),
        (&admin, file("file_read", "/root/.ssh/id_rsa.pub"), ""),
        (&remover, file("file_deleted", "/var/log/auth.log"), "wiped-log"),
        (&admin, does("remote_shell"), "hostile-command"),
        (&admin, weakens("command", "systemctl stop auditd"), "hostile-command"),
        (&logs, weakens("sudo", "/usr/bin/systemctl stop cordon-agent"), "agent-tampering"),
        (&package, weakens("command", "systemctl disable --now cordon-agent.service"), "agent-tampering"),
        (&remover, file("file_deleted", "/var/lib/cordon/record/1-rare-a.piece"), "record-deleted"),
        (&admin, does("runs_download"), "risky-command"),
        (&admin, calls("/usr/bin/curl", "203.0.113.9"), "login-calls-internet"),
        (&admin, calls("/usr/bin/curl", "10.0.0.9"), ""),
    ];
    let ids = |parts: &[&Value], days| {
        Vec::from_iter(
            test(&rules, parts, days)
                .into_iter()
                .map(|found| found.signal.rule),
        )
        .join(" ")
    };
    for (actor, act, expected) in &cases {
        assert_eq!(ids(&[actor, act], 0), *expected, "{actor} {act}");
    }
    assert_eq!(ids(&[&web, &runs("/usr/bin/convert")], 3), "service-new-child");
    assert_eq!(ids(&[&web, &runs("/usr/bin/id"), &routine], 3), "");
}

#[test]
fn library_signals_know_each_startup_file_and_page_that_traces_know() {
    let (rules, web) = (rules(""), json!({"service": "php-fpm.service"}));
    let web = by("www-data", &["/usr/sbin/php-fpm"], web);
    let startups = CRON_TABLES.iter().chain(&STARTUP_FILES).map(|part| {
        let folder = match part {
            _ if part.starts_with("/.") => "/home/ann",
            _ if part.starts_with("/systemd/") => "/etc",
            _ => "",
        };
        let name = if part.ends_with('/') { "a" } else { "" };
        (format!("{folder}{part}{name}"), "new-startup")
    });
    let pages = PHP_EXTENSIONS.map(|extension| (format!("/var/www/a.{extension}"), "service-writes-page"));
    let access = ACCESS_FILES.map(|part| match part {
        _ if part.ends_with('/') => (format!("{part}a"), "changed-access"),
        _ if part.starts_with("/etc/") => (part.to_owned(), "changed-access"),
        _ => (format!("/root/.ssh{part}"), "changed-access"),
    });
    for (path, rule) in startups.chain(pages).chain(access) {
        let found = test(&rules, &[&web, &json!({"kind": "file_created", "path": path})], 0);
        assert!(found.iter().any(|found| found.signal.rule == rule), "{path}");
    }
}

#[test]
fn signals_of_one_deployment_are_alike_and_each_login_raises_its_own() {
    let sighting = |session: &str, client: &str| {
        let actor = by(
            "root",
            &["/usr/bin/tee"],
            json!({"session": session, "client": client}),
        );
        let act = json!({"kind": "file_changed", "path": "/etc/cron.d/job", "text": "/etc/cron.d/job"});
        test(&rules(""), &[&actor, &act], 0).remove(0)
    };
    let [first, second, stranger] = [("3", "10.0.0.6:1"), ("4", "10.0.0.6:2"), ("3", "203.0.113.9:1")]
        .map(|(session, client)| sighting(session, client));
    assert_ne!(first.key, second.key);
    assert_eq!(first.signal.likeness, second.signal.likeness);
    assert_ne!(first.signal.likeness, stranger.signal.likeness);
}

#[test]
fn published_rules_add_signals_and_turn_those_of_the_library_off() {
    let rule = |id: &str, level: &str, source: &str| {
        format!(
            "---\ntitle: T\nauthor: A\nid: {id}\nlevel: {level}\nlogsource: {{{source}}}\ndetection: {{s: {{ParentCommandLine|contains: java}}, condition: s}}\n"
        )
    };
    let category = "product: linux, category: process_creation";
    let published = [
        rule("new-login", "informational", "product: linux, service: timeline"),
        rule("for-searches", "low", category),
        rule(
            "for-windows",
            "high",
            "product: windows, category: process_creation",
        ),
        rule("java-child", "critical", category),
    ];
    let rules = rules(&published.concat());
    assert!(test(&rules, &[&json!({"kind": "login", "user": "ann"})], 0).is_empty());
    let fields = [
        ("ParentCommandLine", "java -jar".to_owned()),
        ("ProcessId", "7".to_owned()),
    ];
    let found = rules.test_event(&Event::of_fields(PROCESS_CREATION, Some(1), &fields));
    let found = Vec::from_iter(found.iter().map(|found| {
        (
            &*found.signal.rule,
            &*found.signal.title,
            found.signal.level,
            found.signal.pid,
        )
    }));
    assert_eq!(found, [("java-child", "T (rule by A)", Level::High, Some(7))]);
}

#[test]
fn mistakes_are_unknown_fields_and_services_in_rules_about_the_timeline() {
    assert_eq!(mistakes(&combine(std::iter::empty()).0), []);
    for (service, detection, fields, expected) in [
        ("timeline", "{kind: login, by: login}", "[actor]", None),
        (
            "timeline",
            "{kind: login, pth|contains: a}",
            "[]",
            Some("no field `pth`"),
        ),
        ("timeline", "{kind: login}", "[acter]", Some("no field `acter`")),
        (
            "timelime",
            "{kind: login}",
            "[]",
            Some("write `service: timeline`"),
        ),
        ("timeline", "{kind: sduo}", "[]", Some("its `kind`")),
        (
            "timelime",
            "{kind: sudo, txet: a}",
            "[]",
            Some("write `service: timeline`"),
        ),
        ("sshd", "[Failed password]", "[]", None),
        ("sudo", "{USER: root}", "[]", None),
        ("auditd", "{pid: 1}", "[]", None),
    ] {
        let rule = format!(
            "title: T\nlogsource: {{product: linux, service: {service}}}\ndetection: {{s: {detection}, condition: s}}\nfields: {fields}\n"
        );
        let found = mistakes(&rule).pop().map(|refused| refused.reason);
        match expected {
            Some(words) => assert!(
                found.as_ref().is_some_and(|why| why.contains(words)),
                "{rule}{found:?}"
            ),
            None => assert_eq!(found, None, "{rule}"),
        }
    }
}

#[test]
fn window_of_tmux_or_screen_is_no_new_login() {
    for (from, signals) in [("tmux(394).%0", 0), (":pts/1:S.0", 0), ("203.0.113.9", 1)] {
        let login = json!({"kind": "login", "user": "ann", "remote_address": from});
        assert_eq!(test(&rules(""), &[&login], 0).len(), signals, "{from}");
    }
}
