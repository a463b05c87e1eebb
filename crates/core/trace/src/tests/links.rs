//! One test for each rule that links a fact to its cause.

use catalogue::table::timeline::EventKind::*;
use catalogue::trace::Certainty::{Inferred, Recorded};

use super::*;
use crate::facts::Facts;
use crate::links::{Graph, Node, Reason, Role, Service as Runner};

const WEB: &str = "10.0.0.11";
const JOB: &str = "/etc/cron.d/sync";

/// Checks the followed link of the row that was added last. A cause is named by its address, or else by its text.
#[track_caller]
fn check(site: &Site, role: Role, expected: Option<(Reason, Certainty, &str)>) {
    let mut fleet = Fleet::new(ALERT_MS - 30 * DAY, ALERT_MS + HOUR);
    let everything = Question {
        host: None,
        changed_since: moment(0),
        changed_before: moment(ALERT_MS + DAY),
        equals: BTreeMap::new(),
    };
    for (host, address) in ADDRESSES {
        fleet.add_host(host, [address.to_owned()]);
        fleet.add_answer(host, site.answer(host, &everything));
    }
    let facts = Facts::new(fleet, &[]);
    let last = facts.all.iter().max_by_key(|fact| fact.line).unwrap();
    let found = Graph::new(&facts).cause(last, role).map(|link| {
        let cause = match link.cause {
            Node::Fact(fact) => fact.peer.as_deref().unwrap_or(&fact.text),
            Node::Service(_, Runner::Unit(name) | Runner::Account(name) | Runner::Container(name)) => name,
        };
        (link.reason, link.certainty.unwrap(), cause)
    });
    assert_eq!(found, expected);
}

#[test]
fn command_belongs_to_its_session_or_terminal_and_not_to_its_account() {
    let mut site = Site::new();
    let session = site.login("web", (-60, 60), "ann", STRANGER, "ann");
    site.login("web", (-50, -10), "ann", LAPTOP, "ann");
    site.sudo("web", -20, "ann", &session, "/usr/bin/id");
    check(&site, Role::Actor, Some((Reason::Session, Recorded, STRANGER)));
    (site.last().session, site.last().tty) = (None, Some(format!("pts/{session}")));
    check(&site, Role::Actor, Some((Reason::Terminal, Recorded, STRANGER)));
    site.last().tty = Some("pts/999".to_owned());
    check(&site, Role::Actor, None);
    site.last().time_ms = ALERT_MS;
    check(
        &site,
        Role::Actor,
        Some((Reason::OnlyOneAble, Inferred, STRANGER)),
    );
}

#[test]
fn sudo_in_a_text_log_belongs_to_its_call_in_the_audit_log() {
    let mut site = Site::new();
    site.add("web", 0, Command, "ann", "sudo id -u");
    site.add("web", 0, Sudo, "ann", "/usr/bin/id -u");
    check(
        &site,
        Role::Actor,
        Some((Reason::SameCommand, Recorded, "sudo id -u")),
    );
}

#[test]
fn process_belongs_to_its_parent_unless_that_is_a_server() {
    for (program, cause) in [("/usr/bin/sh", "/usr/bin/sh"), ("/usr/bin/java", "wiki.service")] {
        let mut site = Site::new();
        let parent = site.process(-3_600, "wiki", "wiki.service", program).pid;
        site.process(0, "wiki", "wiki.service", "/usr/bin/curl").parent = parent;
        check(&site, Role::Actor, Some((Reason::Parent, Recorded, cause)));
    }
}

#[test]
fn process_without_a_parent_belongs_to_its_unit_or_container() {
    let mut site = Site::new();
    site.process(0, "root", "cache.service", "/tmp/a");
    check(
        &site,
        Role::Actor,
        Some((Reason::Cgroup, Recorded, "cache.service")),
    );
    (site.last().container, site.last().container_name) = (Some("0a".to_owned()), Some("shop".to_owned()));
    check(&site, Role::Actor, Some((Reason::Cgroup, Recorded, "shop")));
}

#[test]
fn file_belongs_to_the_command_that_writes_it_and_not_to_one_that_reads_it() {
    for (program, certainty) in [
        ("tee", Some(Recorded)),
        ("vim", Some(Inferred)),
        ("cat", None),
        ("sed -n p", None),
    ] {
        let (mut site, command) = (Site::new(), format!("/usr/bin/{program} {JOB}"));
        let session = site.login("web", (-60, 60), "ann", LAPTOP, "ann");
        site.sudo("web", 0, "ann", &session, &command);
        site.add("web", 0, FileCreated, "root", JOB);
        check(
            &site,
            Role::Actor,
            certainty.map(|certainty| (Reason::NamesIt, certainty, &*command)),
        );
    }
}

#[test]
fn account_belongs_to_its_tool_and_brings_its_files() {
    let mut site = Site::new();
    site.sudo("web", 0, "ann", "1", "/usr/sbin/useradd -m sam");
    site.add("web", 0, Account, "", "new user: name=sam").target = Some("sam".to_owned());
    check(
        &site,
        Role::Actor,
        Some((Reason::NamesIt, Inferred, "/usr/sbin/useradd -m sam")),
    );
    site.add("web", 0, FileCreated, "sam", "/home/sam/.profile");
    check(
        &site,
        Role::Actor,
        Some((Reason::PartOfChange, Inferred, "new user: name=sam")),
    );
}

#[test]
fn package_belongs_to_the_automatic_upgrade() {
    let mut site = Site::new();
    site.add("web", 90, Service, "", "upgrade").service = Some("apt-daily-upgrade.service".to_owned());
    site.add("web", 0, Package, "", "curl");
    check(
        &site,
        Role::Actor,
        Some((Reason::OnlyOneAble, Inferred, "upgrade")),
    );
}

#[test]
fn temporary_program_belongs_to_whoever_starts_it_at_once() {
    let mut site = Site::new();
    site.process(1, "root", "cache.service", "/tmp/a");
    site.add("web", 0, FileCreated, "root", "/tmp/a");
    check(
        &site,
        Role::Actor,
        Some((Reason::StartsIt, Inferred, "cache.service")),
    );
}

#[test]
fn root_shell_of_a_colleague_is_only_a_candidate_for_a_file() {
    for (address, expected) in [
        (STRANGER, Some((Reason::OnlyOneAble, Inferred, STRANGER))),
        (LAPTOP, None),
    ] {
        let mut site = Site::new();
        let session = site.login("web", (-60, 60), "ann", address, "ann");
        site.sudo("web", -50, "ann", &session, "/bin/bash");
        site.add("web", 0, FileCreated, "root", JOB);
        check(&site, Role::Actor, expected);
    }
}

#[test]
fn read_of_a_secret_belongs_to_the_command_that_names_it() {
    let mut site = Site::new();
    site.sudo("web", 0, "ann", "1", "/usr/bin/tar c /etc/shop");
    site.add("web", 0, SecretFile, "root", "/etc/shop/app.env");
    check(
        &site,
        Role::Actor,
        Some((Reason::NamesIt, Inferred, "/usr/bin/tar c /etc/shop")),
    );
}

#[test]
fn hop_is_recorded_only_if_one_command_fits_it_at_once() {
    let command = "/usr/bin/ssh ops@db";
    for (second, account, expected) in [
        (1, "ops", Some((Reason::BothEnds, Recorded, command))),
        (60, "ops", Some((Reason::NamesHost, Inferred, command))),
        (1, "sam", None),
    ] {
        let mut site = Site::new();
        site.sudo("web", 0, "ann", "1", command);
        site.login("db", (second, 90), account, WEB, "ops");
        check(&site, Role::Actor, expected);
    }
}

#[test]
fn hop_belongs_to_a_typed_line_or_to_the_login_with_its_key() {
    let mut site = Site::new();
    site.login("web", (-60, 60), "ann", LAPTOP, "ann");
    site.login("db", (0, 9), "ann", WEB, "ann");
    check(&site, Role::Actor, Some((Reason::SameKey, Inferred, LAPTOP)));
    site.history("web", 60, "ann", &["ssh ops@db", "exit"]);
    site.login("db", (20, 29), "ops", WEB, "ops");
    check(
        &site,
        Role::Actor,
        Some((Reason::NamesHost, Inferred, "ssh ops@db")),
    );
}

#[test]
fn hop_with_the_key_of_a_backup_is_the_intruders_only_outside_its_schedule() {
    let mut site = Site::new();
    site.add("web", -10 * 86_400, Source, "", "syslog");
    site.process(-600, "root", "cache.service", "/tmp/a");
    for second in (-10..=0).map(|day| day * 86_400) {
        site.add("web", second, Job, "root", "ssh backup@db");
        site.batch_login("db", (second, second + 9), "backup", WEB);
    }
    check(
        &site,
        Role::Actor,
        Some((Reason::BothEnds, Recorded, "ssh backup@db")),
    );
    site.batch_login("db", (-300, -290), "backup", WEB);
    check(
        &site,
        Role::Actor,
        Some((Reason::OnlyOddOne, Inferred, "cache.service")),
    );
}

#[test]
fn request_goes_back_through_a_proxy_unless_two_clients_fit() {
    for (other_page, expected) in [
        ("POST /cart", Some((Reason::Proxied, Inferred, STRANGER))),
        ("POST /import", None),
    ] {
        let mut site = Site::new();
        site.request(0, STRANGER, "POST /import");
        site.request(0, CUSTOMER, other_page);
        site.request_on("app", 0, WEB, "POST /import");
        check(&site, Role::Actor, expected);
    }
}

#[test]
fn request_causes_a_file_only_with_a_second_circumstance() {
    let cases: [(&[_], _); 6] = [
        (&[(0, STRANGER, "POST /import")], None),
        (&[(0, STRANGER, "PUT /a.php")], Some(Reason::Uploads)),
        (&[(0, STRANGER, "GET /?q=${run}")], Some(Reason::LooksLikeExploit)),
        (
            &[(0, STRANGER, "POST /import"), (9, STRANGER, "GET /a.php")],
            Some(Reason::CallsItFirst),
        ),
        (
            &[(0, STRANGER, "POST /import"), (9, "203.0.113.67", "GET /a.php")],
            Some(Reason::OnlyRequest),
        ),
        (
            &[
                (0, STRANGER, "POST /import"),
                (60, STRANGER, "POST /import"),
                (120, STRANGER, "POST /import"),
            ],
            Some(Reason::Recurs),
        ),
    ];
    for (requests, reason) in cases {
        let mut site = Site::new();
        site.request(0, CUSTOMER, "GET /");
        for (second, client, text) in requests {
            site.request(*second, client, text);
        }
        for (second, path) in [(120, "/tmp/c.sh"), (60, "/tmp/b.sh"), (0, "/srv/a.php")] {
            site.add("web", second, FileCreated, "www-data", path);
        }
        check(
            &site,
            Role::Request,
            reason.map(|reason| (reason, Inferred, STRANGER)),
        );
    }
}

#[test]
fn output_of_a_unit_names_the_client_whom_an_implant_calls() {
    let mut site = Site::new();
    site.add("web", 0, Service, "", &format!("Accepted {STRANGER}"))
        .status = Some("output".to_owned());
    site.process(0, "cache", "cache.service", "/tmp/a").mentions = Some(vec![STRANGER.to_owned()]);
    check(
        &site,
        Role::Request,
        Some((Reason::KnownClient, Inferred, STRANGER)),
    );
}

#[test]
fn program_or_account_leads_to_its_author_unless_that_is_a_colleague() {
    for (address, is_followed) in [(STRANGER, true), (LAPTOP, false)] {
        let mut site = Site::new();
        let session = site.login("web", (-600, -500), "ann", address, "ann");
        site.sudo("web", -590, "ann", &session, "/usr/bin/tee /opt/run");
        site.add("web", -590, FileChanged, "root", "/opt/run");
        site.add("web", 0, Job, "root", "/opt/run");
        check(
            &site,
            Role::Means,
            is_followed.then_some((Reason::RunsIt, Inferred, "/opt/run")),
        );
        let account = site.add("web", -550, Account, "", "new user: name=sam");
        (account.target, account.session) = (Some("sam".to_owned()), Some(session));
        site.login("web", (0, 9), "sam", "203.0.113.67", "sam");
        check(
            &site,
            Role::Means,
            is_followed.then_some((Reason::OpensIt, Inferred, "new user: name=sam")),
        );
    }
}

#[test]
fn hop_with_a_forwarded_key_is_not_its_owners_if_their_history_lacks_it() {
    let mut site = Site::new();
    site.login("web", (-60, 60), "ann", LAPTOP, "ann");
    site.history("web", 60, "ann", &["uptime", "exit"]);
    site.login("db", (0, 9), "ann", WEB, "ann");
    check(&site, Role::Actor, None);
}

#[test]
fn table_of_cron_does_not_belong_to_the_crontab_of_another_user() {
    let mut site = Site::new();
    site.add("web", -3, Command, "sam", "crontab job");
    site.add("web", 0, Command, "ann", "crontab -");
    site.add("web", 0, FileCreated, "sam", "/var/spool/cron/crontabs/sam");
    check(
        &site,
        Role::Actor,
        Some((Reason::NamesIt, Inferred, "crontab job")),
    );
}

#[test]
fn system_program_belongs_to_a_package_only_while_its_installer_is_there() {
    for (second, expected) in [(1, Some((Reason::PartOfChange, Inferred, "tool"))), (50, None)] {
        let mut site = Site::new();
        let session = site.login("web", (-9, 9), "ann", LAPTOP, "ann");
        site.sudo("web", 0, "ann", &session, "/usr/bin/dpkg -i tool.deb");
        site.add("web", 0, Package, "", "tool");
        site.add("web", second, FileCreated, "root", "/usr/bin/ssh");
        check(&site, Role::Actor, expected);
    }
}
