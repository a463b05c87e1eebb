//! Restores by restic from a REST server.

use rustix::process::Signal;
use serde_json::json;
use testbed::servers::{Recipe, Server};

use super::Host;
use crate::support::in_real_world;

const FILES: &str = "mkdir -p /home/data/{'a [1]',docs,gone,disk} /home/elsewhere; cd /home/data
    mount -t tmpfs tmpfs disk
    for file in report 'a [1]/one' docs/two gone/three disk/four; do echo good >\"$file\"; done
    ln -s report link; chown -R alice docs; echo private >/home/elsewhere/two";

/// Besides ruining files, it plants links through which a restore as root could overwrite others.
const DAMAGE: &str = "cd /home/data; echo bad | tee 'a [1]/one' disk/four NOTE; rm -r gone docs report
    ln -s /home/elsewhere docs; ln /home/elsewhere/two report; chmod 777 'a [1]'";

const LISTING: &str =
    "cd /home; find data elsewhere ! -name NOTE -printf '%p %M %u %l\\n' -type f -exec sha256sum {} + | sort";

#[test]
fn an_isolated_host_gets_back_the_last_snapshot_before_the_point() {
    in_real_world(async |mut world| {
        let server = Server::start(&mut world, Recipe::Restic).await?;
        let address = format!("{}:8000", server.address());
        let url = format!("rest:http://host:pw@{address}/web-1/");
        let password = world.write("restic-password", "\u{feff}swordfish\r\n")?;
        let section = |name, url: &str| {
            format!("[backup.{name}]\nrepository = {url:?}\npassword_file = {password:?}\n")
        };
        let config = section("main", &url)
            + &section("wrong", &url.replace(":pw@", ":hunter2@"))
            + "[policy]\nroots = [\"/home/data\"]\n";
        let host = Host::start(&mut world, &config).await?;
        let restic = format!("TZ=UTC RESTIC_PASSWORD=swordfish restic --no-cache -r {url}");
        let backup =
            |day| format!("{restic} backup --time '2026-01-0{day} 03:00:00' /home/data /home/elsewhere");
        host.shell(&format!("{FILES}; {restic} init; {}", backup(2)))
            .await?;
        let good = host.shell(LISTING).await?;
        host.shell(&format!("{DAMAGE}; {}; {} --host other", backup(5), backup(3)))
            .await?;
        let damaged = host.shell(LISTING).await?;
        host.output("host.isolate", json!({"ttl": "1h", "allow": [address]}))
            .await?;

        let with = |repository, day, paths: &[&str]| json!({"repository": repository, "point": format!("2026-01-0{day}T12:00:00+01:00"), "paths": paths});
        for (parameters, code) in [
            (with("main", 1, &["/home/data"]), "not_found"),
            (
                with("main", 4, &["/home/data/report", "/home/data/typo"]),
                "not_found",
            ),
            (with("main", 4, &["/home/elsewhere"]), "denied"),
            (with("wrong", 4, &["/home/data"]), "refused"),
            (with("other", 4, &["/home/data"]), "no_repository"),
        ] {
            let message = host.fails("backup.restore", parameters, code).await?;
            assert!(!message.contains("hunter2"), "{message}");
        }
        assert_eq!(host.shell(LISTING).await?, damaged);

        let one = host
            .output("backup.restore", with("main", 4, &["/home/data/a [1]/one"]))
            .await?;
        assert_eq!(one["restored_files"], 1);
        let all = host
            .output("backup.restore", with("main", 4, &["/home/data"]))
            .await?;
        assert_eq!(all["restored_from"], "2026-01-02T03:00:00Z");
        assert_eq!([&all["restored_files"], &all["restored_bytes"]], [5, 25]);
        assert_eq!(host.shell(LISTING).await?, good);
        host.shell("test -e /home/data/NOTE").await?;
        Ok(())
    });
}

#[test]
fn a_restore_leaves_the_agents_journal_and_policy_alone() {
    in_real_world(async |mut world| {
        let password = world.write("restic-password", "swordfish")?;
        let config = format!("[backup.disk]\nrepository = \"/home/backup\"\npassword_file = {password:?}\n");
        let host = Host::start(&mut world, &config).await?;
        let enter = format!("cd \"$(dirname {:?})\"", host.agent.config());
        let restic = "RESTIC_PASSWORD=swordfish restic --no-cache -r /home/backup";
        let files = "agent.toml state/mark other";
        host.shell(&format!(
            "{enter}; touch {files}; {restic} init; {restic} backup \"$PWD\"; echo '# new' | tee -a {files}"
        ))
        .await?;
        host.output("backup.restore", json!({"point": "2099-01-01T00:00:00Z"}))
            .await?;
        let kept = host.shell(&format!("{enter}; grep -l '# new' {files}")).await?;
        assert_eq!(kept.trim(), "agent.toml\nstate/mark");
        Ok(())
    });
}

#[test]
fn a_snapshot_with_only_the_mount_point_restores_nothing_and_fails() {
    in_real_world(async |mut world| {
        let password = world.write("restic-password", "swordfish")?;
        let config = format!("[backup.disk]\nrepository = \"/home/backup\"\npassword_file = {password:?}\n");
        let host = Host::start(&mut world, &config).await?;
        let restic = "RESTIC_PASSWORD=swordfish restic --no-cache -r /home/backup";
        host.shell(&format!(
            "mkdir -p /home/data/srv; mount -t tmpfs srv /home/data/srv; touch /home/data/a /home/data/srv/b; \
             {restic} init; {restic} backup --one-file-system /home/data"
        ))
        .await?;
        let with = json!({"point": "2099-01-01T00:00:00Z", "paths": ["/home/data/a", "/home/data/srv"]});
        let error = host.output("backup.restore", with).await.unwrap_err();
        assert!(error.to_string().contains("empty mount point"), "{error}");
        Ok(())
    });
}

#[test]
fn a_damaged_snapshot_does_not_give_way_to_an_older_one() {
    in_real_world(async |mut world| {
        let password = world.write("restic-password", "swordfish")?;
        let config = format!("[backup.disk]\nrepository = \"/home/backup\"\npassword_file = {password:?}\n");
        let host = Host::start(&mut world, &config).await?;
        let restic = "RESTIC_PASSWORD=swordfish restic --no-cache -r /home/backup";
        host.shell(&format!(
            "mkdir /home/data; touch /home/data/a; {restic} init; {restic} backup /home/data; {restic} backup /home/data; \
             cd /home/backup/snapshots; echo >>\"$(ls -t | head -1)\""
        ))
        .await?;
        let with = json!({"point": "2099-01-01T00:00:00Z"});
        let error = host.output("backup.restore", with).await.unwrap_err();
        assert!(error.to_string().contains("restic check"), "{error}");
        Ok(())
    });
}

const RESTIC: &str = "export TZ=UTC RESTIC_PASSWORD=swordfish RESTIC_REPOSITORY=/home/backup
    backup() { restic --no-cache backup --time \"2026-$1 03:00:00\" \"${@:2}\"; }";

async fn with_local_repository(world: &mut testbed::World) -> anyhow::Result<Host> {
    let password = world.write("restic-password", "swordfish")?;
    let config = format!("[backup.disk]\nrepository = \"/home/backup\"\npassword_file = {password:?}\n");
    let host = Host::start(world, &config).await?;
    host.shell(&format!("{RESTIC}; restic --no-cache init")).await?;
    Ok(host)
}

#[test]
fn each_path_comes_from_the_newest_snapshot_of_any_job() {
    in_real_world(async |mut world| {
        let host = with_local_repository(&mut world).await?;
        let jobs = "mkdir -p /home/data/{www/shop,db,mail}; cd /home/data; chown alice mail
            echo 1 | tee www/shop/{orders,deleted} www/index db/table mail/box
            backup 03-01 $PWD/db; backup 03-02 $PWD --exclude $PWD/db
            rm www/shop/deleted; echo 3 | tee www/shop/orders; truncate -s 8M www/shop/image; backup 03-03 $PWD/www/shop
            echo 4 | backup 03-04 --stdin --stdin-filename $PWD/mail/dump
            echo ruined | tee www/shop/{orders,image} www/index db/table; rm -r mail; backup 03-09 $PWD";
        host.shell(&format!("{RESTIC}; {jobs}")).await?;

        let mut with = json!({"point": "2026-03-05T00:00:00Z"});
        let planned = host.output("backup.plan", with.clone()).await?["snapshots"].take();
        let paths = Vec::from_iter(
            planned
                .as_array()
                .into_iter()
                .flatten()
                .map(|one| &one["paths"][0]),
        );
        assert_eq!(
            paths,
            [
                "/home/data/mail/dump",
                "/home/data/www/shop",
                "/home/data",
                "/home/data/db"
            ]
        );
        assert!(planned[0]["age"].to_string().contains('d'), "{planned}");

        with["snapshots"] = json!([planned[0], planned[1]]);
        host.fails("backup.restore", with.clone(), "changed").await?;
        with["snapshots"] = planned;
        let restored = host.output("backup.restore", with).await?;
        assert_eq!(restored["restored_from"], "2026-03-04T03:00:00Z");
        let look = "cd /home/data; cat www/shop/orders www/index db/table mail/{box,dump}; ls www/shop
            stat -c %U mail; stat -c '%s %b' www/shop/image";
        let seen = host.shell(look).await?.trim().replace('\n', " ");
        assert_eq!(seen, "3 1 1 1 4 image orders alice 8388608 0");
        Ok(())
    });
}

#[test]
fn restore_in_one_line_names_its_snapshots_first() {
    in_real_world(async |mut world| {
        let host = with_local_repository(&mut world).await?;
        let jobs = "mkdir /home/www; cd /home/www; echo good >index; backup 03-01 $PWD; echo ruined >index";
        host.shell(&format!("{RESTIC}; {jobs}")).await?;
        let restore = |point| {
            host.cordon
                .try_cli(&["do", "backup.restore", "web-1", "--confirm", "--", point])
        };

        let early = restore("point=2026-02-01T00:00:00Z")?;
        let said = String::from_utf8_lossy(&early.stderr);
        assert!(
            !early.status.success() && said.contains("nothing was restored"),
            "{said}"
        );

        let done = restore("point=2026-04-01T00:00:00Z")?;
        let said = String::from_utf8_lossy(&done.stderr);
        assert!(done.status.success(), "{said}");
        assert!(
            said.contains(" of 2026-03-01T03:00:00Z, ") && said.contains(" old: /home/www"),
            "{said}"
        );
        assert!(!said.contains("does not name its snapshots"), "{said}");
        assert_eq!(host.shell("cat /home/www/index").await?.trim(), "good");
        Ok(())
    });
}

const RESTORE: &str = r#"playbook: bring-back
version: 1
inputs: {point: {type: timestamp, default: "2026-04-01T00:00:00Z"}}
targets: {web: {hosts: [web-1]}}
steps:
  backups: {targets: web, do: backup.plan, with: {point: "${inputs.point}"}}
  restore:
    needs: [backups]
    targets: web
    do: backup.restore
    with: {point: "${inputs.point}", snapshots: "${steps.backups.here.output.snapshots}"}
"#;

#[test]
fn restore_plan_names_the_snapshots_or_the_host_that_is_silent() {
    in_real_world(async |mut world| {
        let host = with_local_repository(&mut world).await?;
        let jobs = "mkdir /home/www; cd /home/www; echo good >index; backup 03-01 $PWD; echo ruined >index";
        host.shell(&format!("{RESTIC}; {jobs}")).await?;
        let file = world.write("restore.yaml", RESTORE)?.display().to_string();

        host.agent.machine.signal("agent", Signal::STOP).await?;
        let silent = host.cordon.json(&["playbook", "plan", &file])?;
        host.agent.machine.signal("agent", Signal::CONT).await?;
        let restores = &silent["steps"][1]["restores"];
        assert_eq!(
            restores["hosts"][0]["problem"], "it did not answer within 8s",
            "{restores}"
        );
        let look = restores["run_id"].as_str().unwrap();
        host.cordon.operator.ended(look).await?;

        let shown = host.cordon.cli(&["playbook", "plan", &file])?;
        let hash = silent["plan_sha256"].as_str().unwrap();
        let start = ["run", "start", &file, "--plan", hash, "--confirm", "--watch"];
        let started = host.cordon.try_cli(&start)?;
        assert!(started.status.success(), "{started:?}");
        for said in [shown, String::from_utf8(started.stderr)?] {
            let named = [
                "web-1 restores the snapshot ",
                " of 2026-03-01T03:00:00Z, ",
                " old: /home/www",
            ];
            assert!(named.iter().all(|words| said.contains(words)), "{said}");
        }
        assert_eq!(host.shell("cat /home/www/index").await?.trim(), "good");
        Ok(())
    });
}

#[test]
fn a_restore_asks_about_a_stopped_job_and_fails_for_a_folder_without_backup() {
    in_real_world(async |mut world| {
        let host = with_local_repository(&mut world).await?;
        let jobs = "mkdir -p /home/www/site-{1..9}; cd /home/www; echo old >.access
            for site in site-*; do echo old >$site/index; done; backup 01-01 $PWD
            echo new >.access; for site in site-*; do echo new >$site/index; done; backup 07-01 $PWD/*
            echo ruined >site-1/index";
        host.shell(&format!("{RESTIC}; {jobs}")).await?;
        let with =
            |path, outdated| json!({"point": "2026-08-01T00:00:00Z", "paths": [path], "outdated": outdated});
        let look = "cat /home/www/{.access,site-1/index,site-2/index} | xargs";

        let message = host
            .fails("backup.restore", with("/home/www", "fail"), "outdated")
            .await?;
        assert!(message.contains("2026-01-01"), "{message}");
        let restored = host.output("backup.restore", with("/home/www", "skip")).await?;
        assert_eq!(restored["skipped"][0]["paths"], json!(["/home/www"]));
        assert_eq!(host.shell(look).await?.trim(), "new new new");
        host.output("backup.restore", with("/home/www", "restore"))
            .await?;
        assert_eq!(host.shell(look).await?.trim(), "old new new");

        let message = host
            .fails("backup.restore", with("/home", "skip"), "not_found")
            .await?;
        assert!(
            message.contains("no snapshot up to `point` has /home/"),
            "{message}"
        );
        Ok(())
    });
}
