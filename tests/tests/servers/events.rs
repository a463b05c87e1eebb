//! Events in PostgreSQL and in the journal.

use anyhow::ensure;
use serde_json::json;
use testbed::servers::{Recipe, Server};

use crate::harness::{Cordon, eventually, on_loopback};

const FILL: &str = r#"psql -X -v ON_ERROR_STOP=1 "postgres://soc:pw@$ADDRESS/events" <<'SQL'
insert into ocsf select now() - n * interval '100 ms', 'authentication',
    jsonb_build_object('count', n, 'user', jsonb_build_object('name', 'o''brien-' || n % 4000))
    from generate_series(1, 12000) n;
insert into ocsf values (now() - interval '2 hours', 'authentication', '{"user": {"name": "o''brien-7"}}');
create view encrypted as select * from ocsf where (select ssl from pg_stat_ssl where pid = pg_backend_pid());
create view numbered as select time, '3002'::text as class, event from ocsf;
create view damaged as select time, class, case when event->>'count' = '2' then '[]' else event end as event from ocsf;
SQL"#;

const ROTATE: &str = "echo >$DIR/rotate && grep -x 0 $DIR/rotated";
/// A shell does not share the server's `/dev/log`, so this names the socket.
const LOG_AS_ALICE: &str = "setpriv --reuid=4001 logger --socket $DIR/run/systemd/journal/dev-log --socket-errors=on \
    --tag sshd 'Failed password for root from 192.0.2.9 port 22 ssh2'";

#[test]
fn events_are_found_in_postgresql() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Postgres).await?;
        server.shell(FILL).await?;
        let (right, wrong) = (world.write("right", "pw")?, world.write("wrong", "another")?);
        let connections = [
            (
                "lake",
                &right,
                format!(
                    "table = 'public.encrypted'\nca_file = {:?}",
                    server.path("ca.pem")
                ),
            ),
            ("plain", &right, String::new()),
            ("untrusted", &right, "tls = true".to_owned()),
            ("locked", &wrong, String::new()),
            ("empty", &right, "table = 'missing'".to_owned()),
            ("numbered", &right, "table = 'numbered'".to_owned()),
            ("damaged", &right, "table = 'damaged'".to_owned()),
        ];
        let url = format!("postgres://soc@{}/events", server.address());
        let toml = connections.map(|(name, password, rest)| format!("[connections.{name}]\nkind = 'postgres'\nurl = '{url}'\npassword_file = {password:?}\n{rest}\n"));
        let cordon = Cordon::start(&mut world, &toml.concat()).await?;
        assert!(cordon.cli(&["connection", "test", "lake"])?.contains("with TLS"));

        let with = |sources: &[&str], condition: &str| json!({"class": "authentication", "within": "1h", "limit": 4, "where": condition, "sources": sources});
        for (sources, condition, counts, truncated) in [
            (
                &["lake"][..],
                r#"event.user.name == "o'brien-7""#,
                &[7, 4_007, 8_007][..],
                false,
            ),
            (&["lake"], "event.count % 50 == 0", &[50, 100, 150, 200], true),
            (
                &["lake", "plain"],
                "event.count in [11999, 2]",
                &[2, 2, 11_999, 11_999],
                false,
            ),
            (&["plain"], "event.count == 0", &[], false),
        ] {
            let output = cordon.action("events.search", with(sources, condition)).await?;
            let found: Vec<_> = output["events"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|event| &event["count"])
                .collect();
            assert_eq!(
                json!([found, output["truncated"]]),
                json!([counts, truncated]),
                "{condition}"
            );
        }
        for (source, code) in [
            ("lake", "incomplete"),
            ("untrusted", "unreachable"),
            ("locked", "unauthorized"),
            ("empty", "not_found"),
        ] {
            let task = cordon
                .failure("events.search", with(&[source], "event.count > 11000"))
                .await?;
            assert_eq!(task.error_code, code, "{}", task.error_message);
        }
        let tested = cordon.try_cli(&["connection", "test", "numbered"])?;
        assert!(
            String::from_utf8_lossy(&tested.stdout).contains("no search would find"),
            "{tested:?}"
        );
        let output = cordon.action("events.search", with(&["damaged"], "true")).await?;
        assert_eq!(output["events"].as_array().map(Vec::len), Some(4));
        assert_eq!(
            output["incomplete"],
            "in 1 rows of \"damaged\", `event` is not a JSON object"
        );
        Ok(())
    });
}

#[test]
fn the_journal_is_followed_across_a_restart_and_a_vacuum() {
    on_loopback(async |mut world| {
        let server = Server::start(&mut world, Recipe::Sshd).await?;
        let log_in = async |user: &str| {
            let ssh = "ssh -F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
            let logged =
                format!("journalctl -D $DIR/run/log/journal -t sshd | grep 'Failed password.* {user} '");
            server
                .shell(&format!("! sshpass -p wrong {ssh} {user}@$ADDRESS true"))
                .await?;
            eventually("the entry", async || Ok(server.shell(&logged).await?)).await
        };
        log_in("before").await?;
        let cordon = Cordon::start(&mut world, "").await?;
        let agent = cordon
            .agent(&mut world, "web-1", "[sources]\njournal = ['sshd']\n")
            .await?;
        let directory = server.path("run/log/journal");
        let config = std::fs::read_to_string(agent.config())?;
        std::fs::write(
            agent.config(),
            config.replace("roots = [", &format!("roots = [{directory:?}, ")),
        )?;
        agent.kill().await?;
        agent.start().await?;
        let journal = json!({"identifiers": ["sshd"], "directory": directory});
        let source =
            json!({"source": "logins", "hosts": {"ids": ["web-1"]}, "journal": journal, "mapping": "sshd"});
        cordon.cli(&[
            "source",
            "publish",
            &world.write("logins.yaml", &source.to_string())?.to_string_lossy(),
        ])?;
        let expect = async |users: &[&str], losses: u64| {
            eventually("the logins", async || {
                let shown = cordon.json(&["source", "show", "logins"])?;
                ensure!(
                    shown["hosts_following"] == 1 && shown["losses"] == losses,
                    "{shown}"
                );
                let found = cordon.json(&["event", "search", "authentication"])?;
                let names = found["events"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .rev()
                    .map(|event| &event["user"]["name"]);
                ensure!(names.eq(users), "{found}");
                Ok(())
            })
            .await
        };
        expect(&[], 0).await?;

        server.shell(LOG_AS_ALICE).await?;
        log_in("alice").await?;
        expect(&["alice"], 0).await?;

        agent.kill().await?;
        server.shell(ROTATE).await?;
        log_in("bob").await?;
        agent.start().await?;
        expect(&["alice", "bob"], 0).await?;

        agent.kill().await?;
        server
            .shell(&format!("{ROTATE} && rm $DIR/run/log/journal/*/system@*.journal"))
            .await?;
        log_in("carol").await?;
        agent.start().await?;
        expect(&["alice", "bob", "carol"], 1).await
    });
}

#[test]
fn a_journal_without_files_is_a_problem() {
    on_loopback(async |mut world| {
        let cordon = Cordon::start(&mut world, "").await?;
        let agent = cordon
            .agent(&mut world, "web-1", "[sources]\njournal = ['sshd']\n")
            .await?;
        let journal = json!({"identifiers": ["sshd"], "directory": agent.disk});
        let source = json!({"source": "logins", "hosts": "all", "journal": journal, "mapping": "sshd"});
        let file = world.write("logins.yaml", &source.to_string())?;
        cordon.cli(&["source", "publish", &file.to_string_lossy()])?;
        eventually("the problem", async || {
            let shown = cordon.cli(&["source", "show", "logins"])?;
            ensure!(shown.contains("has no journal files"), "{shown}");
            Ok(())
        })
        .await
    });
}
