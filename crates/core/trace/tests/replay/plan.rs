//! Makes the plan of a story from the tables of its scene, as the playbook `contain-propose` does from the hosts' answers.

use catalogue::Json as _;
use catalogue::contain::Proposal;
use catalogue::findings::Finding;
use catalogue::table::Row;
use catalogue::table::ssh_keys::SshKey;
use catalogue::table::timeline::{EventKind, Record};
use catalogue::trace::Traced;
use contain::{Rows, Survey};
use serde_json::Value;

use crate::scene::{DAY, Scene};

/// The proposal for a story that has paged.
pub fn propose(scene: &Scene, story: &Traced) -> Proposal {
    let asked = contain::questions(story, std::iter::empty());
    let is_affected = |host: &str, _: &Value| asked.hosts.iter().any(|own| own == host);
    let is_written = |host: &str, row: &Value| {
        let own = asked.files.iter().filter(|files| files.host == host);
        own.flat_map(|files| &files.paths)
            .any(|path| row["path"] == **path)
    };
    let keys = table::<SshKey>(scene, |_, row| {
        asked.keys.iter().any(|key| row["fingerprint"] == **key)
    });
    let opened = |host: &str| keys.get(host).into_iter().flatten();
    let is_examined = |host: &str, row: &Value| is_affected(host, row) || opened(host).next().is_some();
    let is_use = |_: &str, row: &Record| {
        let kinds = [
            EventKind::Login,
            EventKind::Request,
            EventKind::Connection,
            EventKind::Incoming,
        ];
        let mut marks = asked.keys.iter().chain(&asked.addresses);
        kinds.contains(&row.kind()) && marks.any(|mark| row.mentions.contains(mark))
    };
    let is_login_to_opened_account = |host: &str, row: &Record| {
        [EventKind::Login, EventKind::FailedLogin].contains(&row.kind())
            && row.time_ms >= scene.ended_ms - 7 * DAY
            && opened(host).any(|key| key.user == row.user)
    };
    let findings = scene.findings.as_array().into_iter().flatten();
    let findings = findings.map(|finding| Finding::from_json(finding).unwrap());
    let survey = Survey {
        findings: findings
            .filter(|finding| asked.hosts.contains(&finding.host))
            .collect(),
        with_narrow_measures: scene.hosts.iter().map(|host| host.name.clone()).collect(),
        accounts: table(scene, is_examined),
        all_keys: table(scene, is_examined),
        files: table(scene, is_written),
        startup: table(scene, is_written),
        processes: table(scene, is_affected),
        resolvers: table(scene, is_affected),
        sockets: table(scene, |host, row| {
            is_affected(host, row)
                && asked
                    .addresses
                    .iter()
                    .any(|address| row["remote_address"] == **address)
        }),
        uses: timeline(scene, is_use),
        logins: timeline(scene, is_login_to_opened_account),
        with_whole_logs: scene.hosts.iter().map(|host| host.name.clone()).collect(),
        can_isolate: true,
        hosts: asked.hosts.clone(),
        keys,
        ..Survey::default()
    };
    contain::propose(story, &survey, scene.ended_ms.cast_unsigned())
}

fn table<R: Row>(scene: &Scene, is_wanted: impl Fn(&str, &Value) -> bool) -> Rows<R> {
    let mut all = Rows::new();
    for host in &scene.hosts {
        let rows = host.tables[R::TABLE.name].as_array().into_iter().flatten();
        let wanted = rows.filter(|row| is_wanted(&host.name, row));
        all.insert(host.name.clone(), wanted.map(R::from_json).collect());
    }
    all
}

fn timeline(scene: &Scene, is_wanted: impl Fn(&str, &Record) -> bool) -> Rows<Record> {
    let mut all = Rows::new();
    for host in &scene.hosts {
        let wanted = host.rows.iter().filter(|row| is_wanted(&host.name, row));
        all.insert(host.name.clone(), wanted.cloned().collect());
    }
    all
}
