//! The links that only the recorder gives.

use catalogue::table::timeline::EventKind::*;
use catalogue::table::timeline::RECORD;

use super::*;

pub(super) const DROP: &str = "198.51.100.7";

/// A recorded process, as the cells that all its rows share.
#[derive(Clone)]
pub(super) struct Task(&'static str, Columns);

impl Site {
    pub(super) fn recording() -> Site {
        let mut site = Site::new();
        for (host, _) in ADDRESSES {
            site.add(host, -20 * 86_400, Source, "", RECORD);
        }
        site
    }

    /// A server that is older than the record, while it serves a client.
    pub(super) fn server(host: &'static str, unit: &str, user: &str, client: &str) -> Task {
        let program = format!("/usr/sbin/{}", unit.trim_end_matches(".service"));
        Task(
            host,
            Columns {
                user: Some(user.to_owned()),
                service: Some(unit.to_owned()),
                pid: Some(2),
                lineage: Some(vec!["2@0".to_owned(), "1@0".to_owned()]),
                programs: Some(vec![program, "/sbin/init".to_owned()]),
                client: Some(client.to_owned()),
                ..Columns::default()
            },
        )
    }

    /// The shell of a session.
    pub(super) fn shell(
        &mut self,
        host: &'static str,
        second: i64,
        user: &str,
        session: &str,
        address: &str,
    ) -> Task {
        let mut sshd = Site::server(host, "sshd.service", user, &format!("{address}:4000"));
        sshd.1.session = Some(session.to_owned());
        self.run(&sshd, second, "/bin/bash")
    }

    pub(super) fn run(&mut self, parent: &Task, second: i64, line: &str) -> Task {
        let (mut child, pid) = (parent.clone(), self.rows.len() as i32);
        let program = line.split(' ').next().unwrap();
        child
            .1
            .lineage
            .as_mut()
            .unwrap()
            .insert(0, format!("{pid}@{}", ALERT_MS + second * SECOND));
        child.1.programs.as_mut().unwrap().insert(0, program.to_owned());
        (child.1.pid, child.1.parent) = (Some(pid), parent.1.pid);
        self.act(&child, second, Command, line).path = Some(program.to_owned());
        child
    }

    pub(super) fn act(
        &mut self,
        Task(host, shared): &Task,
        second: i64,
        kind: EventKind,
        text: &str,
    ) -> &mut Columns {
        let row = self.add(host, second, kind, "", text);
        let Columns {
            time_ms,
            text,
            path,
            mentions,
            line,
            ..
        } = row.clone();
        *row = Columns {
            kind,
            time_ms,
            text,
            path,
            mentions,
            line,
            source: RECORD.to_owned(),
            first_seen_ms: Some(time_ms),
            ..shared.clone()
        };
        row
    }

    /// Both ports are 4000.
    fn socket(&mut self, task: &Task, second: i64, kind: EventKind, address: &str) {
        let row = self.act(task, second, kind, "");
        row.path = task.1.programs.as_ref().map(|programs| programs[0].clone());
        (row.remote_address, row.mentions) = (Some(address.to_owned()), Some(vec![address.to_owned()]));
        (row.remote_port, row.local_port) = (Some(4000), Some(4000));
    }

    /// A hidden program calls out, at the time of the alert.
    pub(super) fn implant(&mut self, parent: &Task) {
        let implant = self.run(parent, 0, "/tmp/.x");
        self.socket(&implant, 0, Connection, DROP);
    }
}

#[test]
fn served_client_is_the_entry_behind_a_proxy_and_among_customers() {
    let mut site = Site::recording();
    let proxy = Site::server("web", "nginx.service", "www", &format!("{STRANGER}:5000"));
    site.socket(&proxy, -3600, Connection, "10.0.0.12");
    site.request(-3600, CUSTOMER, "POST /save");
    site.request(-3600, STRANGER, "POST /save");
    let shell = site.run(
        &Site::server("app", "wiki.service", "wiki", "10.0.0.11:4000"),
        -3600,
        "/bin/sh",
    );
    site.implant(&shell);
    let traced = site.trace("app", DROP);
    assert_eq!(
        outcome(&traced),
        (Verdict::Intrusion, Some(STRANGER), "app".to_owned())
    );
    let step = traced
        .steps
        .iter()
        .find(|step| step.text == "ran `/bin/sh`")
        .unwrap();
    let tree = Vec::from_iter(
        step.processes
            .iter()
            .flatten()
            .map(|line| (line.depth, line.program.as_str(), line.is_actor)),
    );
    assert_eq!(
        tree,
        [
            (0, "/sbin/init", false),
            (1, "/usr/sbin/wiki", false),
            (2, "/bin/sh", true),
            (3, "/tmp/.x", false)
        ]
    );
}

#[test]
fn served_client_is_named_without_a_log_unless_it_only_looked_at_a_page() {
    let mut site = Site::recording();
    let server = Site::server("web", "shop.service", "www", &format!("{STRANGER}:4000"));
    site.socket(&server, 0, Incoming, STRANGER);
    site.implant(&server);
    assert_eq!(outcome(&site.trace("web", DROP)).1, Some(STRANGER));
    site.request(0, STRANGER, "GET /");
    assert_eq!(
        outcome(&site.trace("web", DROP)),
        (Verdict::Intrusion, None, "web".to_owned())
    );
}

#[test]
fn ports_join_a_hop_although_both_logins_were_erased() {
    let mut site = Site::recording();
    site.rows.retain(|(_, row)| row.text != "auth log");
    let first = site.shell("web", -60, "ann", "70", STRANGER);
    let client = site.run(&first, -30, "/usr/bin/ssh store");
    site.socket(&client, -30, Connection, "10.0.0.13");
    let second = site.shell("db", -29, "backup", "71", "10.0.0.11");
    site.implant(&second);
    let traced = site.trace("db", DROP);
    assert_eq!(
        outcome(&traced),
        (Verdict::Intrusion, Some(STRANGER), "web db".to_owned())
    );
    assert_eq!(traced.entry.unwrap().certainty, Certainty::Recorded);
}

#[test]
fn colleague_is_not_blamed_for_a_poisoned_installer_or_for_their_server() {
    for is_server in [false, true] {
        let mut site = Site::recording();
        let session = site.login("web", (-100, 100), "ann", LAPTOP, "ann");
        let shell = site.shell("web", -100, "ann", &session, LAPTOP);
        site.run(&shell, -50, "/usr/bin/uptime");
        let mut npm = site.run(&shell, -9, "/usr/bin/npm start");
        if is_server {
            npm.1.client = Some(format!("{STRANGER}:5000"));
        }
        site.implant(&npm);
        let traced = site.trace("web", DROP);
        assert_eq!(outcome(&traced), (Verdict::Intrusion, None, "web".to_owned()));
        assert!(
            !steps(&traced).concat().contains("uptime"),
            "{:#?}",
            steps(&traced)
        );
        assert_eq!(traced.entry.unwrap().text.contains("npm start"), !is_server);
    }
}

#[test]
fn habit_of_a_service_is_no_step() {
    let mut site = Site::recording();
    let server = Site::server("web", "shop.service", "www", "10.0.0.5:4000");
    site.implant(&server);
    site.run(&server, 5, "/usr/bin/curl rates");
    assert!(steps(&site.trace("web", DROP)).concat().contains("rates"));
    site.last().first_seen_ms = Some(ALERT_MS - 19 * DAY);
    assert!(!steps(&site.trace("web", DROP)).concat().contains("rates"));
}

#[test]
fn gap_or_edit_of_the_record_reaches_the_verdict() {
    let mut site = Site::recording();
    let session = site.login("web", (-100, 100), "ann", LAPTOP, "ann");
    let shell = site.shell("web", -100, "ann", &session, LAPTOP);
    let curl = site.run(&shell, -1, "/usr/bin/curl vendor");
    site.socket(&curl, -1, Connection, DROP);
    let gap = site.add("web", -86_400, Gap, "", "events were lost");
    (gap.status, gap.ended_ms) = (Some("lost_events".to_owned()), Some(gap.time_ms));
    assert_eq!(site.trace("web", DROP).verdict, Verdict::Explained);

    site.last().ended_ms = Some(ALERT_MS - MINUTE);
    let traced = site.trace("web", DROP);
    assert_eq!(
        (traced.verdict, traced.trail_ends[0].code.as_str()),
        (Verdict::Unknown, "lost_events")
    );

    site.rows.pop();
    site.add("web", -3 * 86_400, LogCleared, "", "a piece was edited")
        .source = RECORD.to_owned();
    let traced = site.trace("web", DROP);
    assert_eq!(
        (traced.verdict, traced.steps[0].clears_logs()),
        (Verdict::Unknown, true)
    );
}

#[test]
fn command_of_systemd_run_goes_back_to_its_caller() {
    let mut site = Site::recording();
    let session = site.login("web", (-100, 100), "ann", STRANGER, "ann");
    let shell = site.shell("web", -100, "ann", &session, STRANGER);
    site.run(&shell, -1, "/usr/bin/systemd-run --quiet /tmp/.x");
    site.implant(&Site::server("web", "systemd.service", "root", ""));
    assert_eq!(
        outcome(&site.trace("web", DROP)),
        (Verdict::Intrusion, Some(STRANGER), "web".to_owned())
    );
}

#[test]
fn earlier_work_of_a_service_and_of_the_team_is_not_the_entry() {
    let mut site = Site::recording();
    site.rows
        .iter_mut()
        .filter(|(_, row)| row.text == RECORD)
        .for_each(|(_, row)| row.time_ms = ALERT_MS - HOUR);
    let mut operator = Site::server("web", "", "root", "");
    operator.1.service = None;
    site.run(&operator, -90, "/tmp/.setup /etc/shadow");
    for (second, client) in [(-30, CUSTOMER), (0, STRANGER), (9, CUSTOMER)] {
        let server = Site::server("web", "shop.service", "www", &format!("{client}:4000"));
        site.socket(&server, second, Incoming, client);
        if client == STRANGER {
            site.implant(&server);
        } else {
            site.run(&server, second, "/usr/bin/curl rates");
        }
    }
    let traced = site.trace("web", DROP);
    assert_eq!(
        outcome(&traced),
        (Verdict::Intrusion, Some(STRANGER), "web".to_owned())
    );
    assert!(!steps(&traced).concat().contains("rates"));
    assert!(candidates(&traced).contains("the command of root"));
}

#[test]
fn login_with_a_key_that_the_intruder_has_read_is_theirs() {
    let mut site = Site::recording();
    site.add("web", -86_400, SecretFile, "ann", "/srv/key")
        .fingerprint = Some("SHA256:orders".to_owned());
    let session = site.login("web", (-100, 100), "ann", LAPTOP, "ann");
    let shell = site.shell("web", -100, "ann", &session, LAPTOP);
    site.implant(&shell);
    site.login("db", (50, 51), "orders", STRANGER, "orders");
    assert_eq!(outcome(&site.trace("web", DROP)).2, "web");
    site.act(&shell, 1, FileRead, "/srv/key");
    assert_eq!(outcome(&site.trace("web", DROP)).2, "web db");
}

#[test]
fn loop_is_one_step_and_a_copied_database_is_collected_data() {
    let mut site = Site::recording();
    let session = site.login("web", (-100, 100), "ann", STRANGER, "ann");
    let mut shell = site.shell("web", -100, "ann", &session, STRANGER);
    for number in 0..40 {
        site.run(&shell, -100, &format!("/bin/echo {number}"));
    }
    shell.1.user = Some("root".to_owned());
    site.act(&shell, -5, FileRead, "/srv/shop.db");
    site.implant(&shell);
    let traced = site.trace("web", DROP);
    assert_eq!(traced.steps.iter().find_map(|step| step.count), Some(40));
    let read = traced.steps.iter().find(|step| step.collects_data()).unwrap();
    assert_eq!(
        (read.text.as_str(), read.account.as_deref()),
        ("read `/srv/shop.db`", Some("root"))
    );
}

#[test]
fn update_that_the_team_asks_of_a_service_is_no_intrusion() {
    for (client, verdict) in [(LAPTOP, Verdict::Unknown), (STRANGER, Verdict::Intrusion)] {
        let mut site = Site::recording();
        let server = Site::server("web", "shop.service", "www", &format!("{client}:4000"));
        site.socket(&server, -1, Incoming, client);
        let update = site.run(&server, -1, "/tmp/update");
        site.act(&update, 0, FileCreated, "/var/spool/cron/www");
        let traced = site.trace_file("/var/spool/cron/www", 0);
        assert_eq!(
            (traced.verdict, traced.entry.is_some()),
            (verdict, client == STRANGER)
        );
    }
}

#[test]
fn login_that_tunnels_to_a_service_is_the_entry() {
    let mut site = Site::recording();
    let session = site.login("web", (-1, 5), "ann", STRANGER, "ann");
    let tunnel = site.shell("web", -1, "ann", &session, STRANGER);
    site.socket(&tunnel, 0, Connection, "10.0.0.12");
    site.implant(&Site::server("app", "wiki.service", "wiki", "10.0.0.11:4000"));
    let traced = site.trace("app", DROP);
    assert_eq!(traced.entry.unwrap().address.as_deref(), Some(STRANGER));
    assert_eq!(traced.hosts, ["web", "app"]);
}
