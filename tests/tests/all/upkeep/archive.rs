//! The archive in a cluster, as docs/guides/sizing.md#the-archive describes it.

use std::fs;

use serde_json::Value;
use testbed::{AgentProcess, Cluster, World, all_online, level};

use super::{MINUTE, status_shows};
use crate::support::desk::Desk;
use crate::support::in_world;

/// Three coordinators whose rollback window is one minute, and one host.
async fn cluster_with_host(world: &mut World) -> anyhow::Result<(Cluster, Desk, [Desk; 2], AgentProcess)> {
    let (cluster, admin) = Desk::with_cluster(world, 3, "").await?;
    let approvers = ["ann", "ben"].map(|name| admin.appoint(name, "approver"));
    admin.approved_by(&approvers, "policy set --rollback-window 1m --reason test");
    let operator = cluster.operator()?;
    let host = AgentProcess::prepare(world, &cluster, "host-1", "").await?;
    host.enroll(&cluster, &operator).await?;
    host.start().await?;
    all_online(&operator, std::slice::from_ref(&host)).await?;
    admin.ok("agent label host-1 site=berlin");
    Ok((cluster, admin, approvers, host))
}

/// Carries out a playbook that looks at the host, and returns the run's id.
fn look(admin: &Desk, flags: &str) -> anyhow::Result<String> {
    let playbook = "playbook: look\nversion: 1\ntargets: {one: {hosts: [host-1]}}\nsteps: {info: {do: host.info, targets: one}}";
    fs::write(admin.folder().join("look.yaml"), playbook)?;
    admin.ok(&format!("run start look.yaml --watch {flags}"));
    Ok(admin.json("run list")[0]["id"].as_str().unwrap().to_owned())
}

/// Damages the runs and custody records in a member's archive, and leaves the incidents.
fn damage_paths(node: &testbed::Node) -> std::io::Result<()> {
    use std::{io::Read as _, os::unix::fs::FileExt as _};

    let mut file = fs::File::options()
        .read(true)
        .write(true)
        .open(node.home().join("data/raft/archive.redb"))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let mut places = (0..).zip(bytes.windows(4)).filter(|(_, word)| *word == b"path");
    places.try_for_each(|(at, _)| file.write_all_at(b"q", at))
}

async fn until_says(desk: &Desk, line: &str, words: &str) -> anyhow::Result<()> {
    level(&format!("`{line}` says {words}"), async || {
        let output = desk.run(line);
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        Ok(if text.contains(words) { Ok(()) } else { Err(text) })
    })
    .await?;
    Ok(())
}

/// Lets the rollback window pass, and waits until these runs are in the archive.
async fn archive(cluster: &Cluster, admin: &Desk, runs: &[&str]) -> anyhow::Result<()> {
    cluster.skip_time(MINUTE).await?;
    for run in runs {
        let pause = format!("run pause {run} --reason x");
        until_says(admin, &pause, "has moved to the archive").await?;
    }
    Ok(())
}

/// An answer without the fields that say when it was given, and without the runs that could still be attached.
fn timeless(mut value: Value) -> Value {
    const CHANGING: [&str; 6] = [
        "now_ms",
        "until_ms",
        "at_ms",
        "sentence",
        "offered",
        "offered_total",
    ];
    match &mut value {
        Value::Object(fields) => {
            fields.retain(|name, _| !CHANGING.contains(&name.as_str()));
            fields
                .values_mut()
                .for_each(|field| *field = timeless(field.take()));
        }
        Value::Array(items) => items.iter_mut().for_each(|item| *item = timeless(item.take())),
        _ => {}
    }
    value
}

#[test]
fn archived_history_reads_as_before_also_on_a_member_that_lost_its_copy() {
    in_world(async |mut world| {
        let (cluster, admin, _, _host) = cluster_with_host(&mut world).await?;
        let near = admin.appoint("sam", "responder --scope site=berlin");
        let far = admin.appoint("tom", "responder --scope site=paris");
        admin.ok("incident open theft");
        let (member, alone) = (look(&admin, "--incident INC-1")?, look(&admin, "")?);
        admin.ok("incident close INC-1 --verdict benign");
        let questions = [
            "run list".to_owned(),
            "run list --host host-1 --status succeeded --limit 1".to_owned(),
            format!("run show {alone} --tasks"),
            format!("run show {}", &member[member.len() - 8..]),
            "run show last".to_owned(),
            format!("run explain {alone}"),
            format!("audit list --run {alone} --action run.start"),
            "incident list --all".to_owned(),
            "incident show INC-1".to_owned(),
            "report playbooks --since 1d".to_owned(),
        ];
        let answers = |desk: &Desk| questions.each_ref().map(|line| timeless(desk.json(line)));
        let before = answers(&admin);
        let near_before = near.json("run list");

        // The oldest records of the audit leave too.
        let mut shell = admin.shell()?;
        for part in 0..28 {
            let values = Vec::from_iter((0..400).map(|number| format!("h{number}.example.org")));
            let verb = if part % 2 == 0 {
                "add --reason ours"
            } else {
                "remove"
            };
            let changed = shell.run(&format!("allowlist {verb} {}", values.join(" ")))?;
            assert!(changed.status.success(), "{changed:?}");
        }
        archive(&cluster, &admin, &[&alone, &member]).await?;
        admin.check(
            &format!("run rollback {alone} --reason x"),
            6,
            "rollback window is 1m",
        );
        admin.check("incident note INC-1 more", 6, "has moved to the archive");
        assert_eq!(answers(&admin), before);
        assert_eq!(admin.json(&format!("run replay {alone}"))["same"], true);
        admin.check("incident report INC-1", 0, "look");
        assert_eq!(near.json("run list"), near_before);
        near.ok(&format!("run watch {alone}"));
        far.check(&format!("run show {alone}"), 5, "scope");
        far.check(&format!("run watch {alone}"), 5, "scope");
        assert_eq!(far.json("run list"), Value::Array(Vec::new()));

        // The command asks the first member.
        let first = &cluster.nodes[0];
        first.stop().await?;
        fs::remove_file(first.home().join("data/raft/archive.redb"))?;
        first.start().await?;
        first.ready().await?;
        assert_eq!(answers(&admin), before);
        status_shows(&cluster, "problems", &[]).await?;
        let export = admin.json("audit export --to audit.jsonl");
        assert!(export["records"].as_u64() > Some(11_000), "{export}");
        admin.check("audit verify audit.jsonl", 0, "unbroken from record 1");
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn retention_deletes_archived_runs_that_are_not_held_and_keeps_the_audit() {
    in_world(async |mut world| {
        let (cluster, admin, approvers, _host) = cluster_with_host(&mut world).await?;
        admin.approved_by(&approvers, "policy set --archive-retention 1m --reason test");
        let (held, free) = (look(&admin, "")?, look(&admin, "")?);
        archive(&cluster, &admin, &[&held, &free]).await?;
        admin.ok(&format!("hold add --run {held} --reason court"));

        cluster.skip_time(MINUTE).await?;
        until_says(&admin, &format!("run show {free}"), "no run").await?;
        assert_eq!(admin.json("run list")[0]["id"], held);
        admin.check(&format!("audit list --run {free}"), 0, "run.start");
        admin.check("audit list --action archive.expire", 0, "archive.expire");
        admin.approved_by(&approvers, &format!("hold remove --run {held} --reason closed"));
        admin.check(&format!("run show {held}"), 3, "no run");
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn archived_custody_reads_as_before_is_deleted_and_expires() {
    in_world(async |mut world| {
        let (cluster, admin, approvers, host) = cluster_with_host(&mut world).await?;
        let near = admin.appoint("sam", "responder --scope site=berlin");
        let far = admin.appoint("tom", "responder --scope site=paris");
        // More than one part of the archive holds.
        let folder = host.disk_outside.join("notes");
        fs::create_dir(&folder)?;
        let names = (0..70).map(|number| format!("notes/{number}"));
        let paths = Vec::from_iter(names.map(|name| host.disk.join(name)));
        for number in 0..paths.len() {
            fs::write(folder.join(number.to_string()), number.to_string())?;
        }
        let playbook = serde_json::json!({
            "playbook": "take", "version": 1, "targets": {"one": {"hosts": ["host-1"]}},
            "steps": {"take": {"do": "file.collect", "targets": "one", "with": {"paths": paths, "max_bytes": 9999}}},
        });
        fs::write(admin.folder().join("take.yaml"), playbook.to_string())?;
        admin.ok("run start take.yaml --watch --confirm");
        let run = admin.json("run list")[0]["id"].as_str().unwrap().to_owned();
        let lists =
            ["", &format!("--run {run}"), "--host host-1"].map(|flags| format!("evidence list {flags}"));
        let answers = |desk: &Desk| lists.each_ref().map(|line| desk.json(line));
        let before = answers(&admin);
        let count = before[0].as_array().unwrap().len();
        assert!(count >= 70, "{}", before[0]);
        let [private, held] = [0, 1].map(|at| before[0][at]["sha256"].as_str().unwrap().to_owned());

        archive(&cluster, &admin, &[&run]).await?;
        assert_eq!(answers(&admin), before);
        assert_eq!(answers(&near), before);
        assert_eq!(far.json("evidence list"), Value::Array(Vec::new()));
        near.ok(&format!("evidence get {} --to got", &held[..12]));
        far.check(&format!("evidence get {held} --to far"), 5, "scope");
        admin.ok(&format!("evidence export --run {run} --to all.tar"));

        admin.approved_by(
            &approvers,
            &format!("evidence delete {private} --reason private --confirm"),
        );
        admin.check(&format!("evidence get {private} --to gone"), 3, "was deleted at");
        near.check(
            &format!("evidence export --run {run} --to rest.tar"),
            1,
            &format!("deleted files of run {run}: 1."),
        );
        let deleted = admin.json(&format!("audit list --run {run} --action evidence.delete"));
        assert_eq!(deleted[0]["detail"]["sha256"], private);
        assert_eq!(admin.json("evidence list").as_array().unwrap().len(), count - 1);

        admin.ok(&format!("hold add --file {held} --reason court"));
        admin.approved_by(&approvers, "policy set --evidence-retention 1m --reason test");
        cluster.skip_time(MINUTE).await?;
        level("only the held file", async || {
            let left = admin.json("evidence list");
            Ok(if left.get(1).is_none() {
                Ok(())
            } else {
                Err(left.to_string())
            })
        })
        .await?;
        admin.ok(&format!("evidence verify {held}"));
        let audit = admin.json("audit list --action evidence.delete --newest --limit 1");
        assert_eq!(audit[0]["detail"]["agent"], "host-1", "{audit}");
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn an_archived_submission_reads_as_before_and_is_deleted() {
    in_world(async |mut world| {
        let (cluster, admin, approvers, _host) = cluster_with_host(&mut world).await?;
        let [sender, other] = ["sam", "tom"].map(|name| admin.appoint(name, "responder"));
        // A run names the file, so only the run's record leads a report to it.
        let playbook = "playbook: mail\nversion: 1\ntriggers: [{submission: mail}]\n\
                        steps: {read: {do: email.parse, with: {message: '${event.raw.sha256}'}}}";
        fs::write(admin.folder().join("mail.yaml"), playbook)?;
        admin.ok("playbook publish mail.yaml");
        fs::write(
            sender.folder().join("a.eml"),
            "From: a@example.org\r\nSubject: x\r\n\r\nHello\r\n",
        )?;
        sender.ok("event send --submission mail --file a.eml");
        until_says(&admin, "run list", "succeeded").await?;
        let run = admin.json("run list")[0]["id"].as_str().unwrap().to_owned();
        let before = admin.json("evidence list");
        let file = before[0]["sha256"].as_str().unwrap().to_owned();
        assert_eq!(before[0]["operator"], "sam");
        for name in ["sam", "tom"] {
            admin.ok(&format!("user scope {name} site=berlin"));
        }

        // The record is older than the run, so it leaves no later.
        archive(&cluster, &admin, &[&run]).await?;
        assert_eq!(
            [&admin, &sender].map(|desk| desk.json("evidence list")),
            [before.clone(), before]
        );
        assert_eq!(other.json("evidence list"), Value::Array(Vec::new()));
        sender.ok("evidence get last --to got");
        other.check(&format!("evidence get {file} --to other"), 5, "scope");
        admin.ok(&format!("evidence export --run {run} --to all.tar"));
        let export = fs::read(admin.folder().join("all.tar"))?;
        assert!(String::from_utf8_lossy(&export).contains("Subject: x\r\n\r\nHello"));

        admin.approved_by(
            &approvers,
            &format!("evidence delete {file} --reason private --confirm"),
        );
        admin.check(&format!("evidence get {file} --to gone"), 3, "was deleted at");
        admin.check(
            &format!("evidence export --run {run} --to rest.tar"),
            1,
            &format!("{file} was deleted at"),
        );
        Ok(cluster.shut_down().await?)
    });
}

#[test]
fn a_lost_archive_is_a_problem_and_no_export_or_deletion_hides_it() {
    in_world(async |mut world| {
        let (cluster, admin, _, host) = cluster_with_host(&mut world).await?;
        fs::write(host.disk_outside.join("note"), "a note")?;
        let path = host.disk.join("note");
        let playbook = serde_json::json!({
            "playbook": "take", "version": 1, "targets": {"one": {"hosts": ["host-1"]}},
            "steps": {"take": {"do": "file.collect", "targets": "one", "with": {"paths": [path], "max_bytes": 99}}},
        });
        fs::write(admin.folder().join("take.yaml"), playbook.to_string())?;
        admin.ok("incident open theft");
        admin.ok("run start take.yaml --watch --confirm --incident INC-1");
        admin.ok("incident close INC-1 --verdict benign");
        let record = admin.json("evidence list --host host-1")[0].take();
        let [run, sha256] = ["run_id", "sha256"].map(|field| record[field].as_str().unwrap());
        archive(&cluster, &admin, &[run]).await?;

        for node in &cluster.nodes {
            // A batch that is only in memory would be made again from the log.
            level("the batch is on the disk", async || {
                let bytes = fs::read(node.home().join("data/raft/archive.redb")).unwrap();
                let is_there = bytes.windows(4).any(|word| word == b"path");
                Ok(if is_there {
                    Ok(())
                } else {
                    Err(node.name().to_owned())
                })
            })
            .await?;
        }
        // A restart would make the batch again from the log, so the damage comes while they run. A member that has not
        // noticed it yet would repair the others from its cache. So a folder is in the way of each rebuild until all have.
        let rebuilt_file = |node: &testbed::Node| node.home().join("data/raft/archive.new");
        for node in &cluster.nodes {
            fs::create_dir(rebuilt_file(node))?;
        }
        level("all members notice the damage", async || {
            cluster.nodes.iter().try_for_each(damage_paths).unwrap();
            let unaware = cluster.nodes.iter().find(|node| {
                let log = fs::read_to_string(node.machine.log_path(node.name())).unwrap();
                !log.contains("the archive is damaged")
            });
            Ok(unaware.map_or(Ok(()), |node| Err(node.name().to_owned())))
        })
        .await?;
        for node in &cluster.nodes {
            fs::remove_dir(rebuilt_file(node))?;
        }
        until_says(&admin, "status", "damaged or missing on every coordinator").await?;
        admin.check("evidence export --incident INC-1", 1, "INCOMPLETE");
        for line in [
            "retention show",
            "run list",
            "evidence list",
            "incident show INC-1",
            "incident report INC-1",
        ] {
            admin.check(line, 10, "the answer may be incomplete");
        }
        admin.check(&format!("run show {run}"), 3, "missing on every coordinator");
        admin.check("incident report INC-1", 10, "this report may be incomplete");
        admin.ok("incident open later");
        admin.ok("incident show INC-2");
        admin.check(
            &format!("evidence delete {sha256} --reason x --confirm"),
            6,
            "cannot be read",
        );
        Ok(cluster.shut_down().await?)
    });
}
