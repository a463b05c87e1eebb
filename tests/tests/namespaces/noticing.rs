//! Hosts that raise signals from their logs. Each has a root folder of its own, and no other product sends an alert.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use testbed::intrusion::{self, Disk, HOSTS, STRANGER};
use testbed::{AgentProcess, Cluster, HookClient, Launch, Receiver, Roles, World, all_online};

use crate::harness::eventually;
use crate::needs::{Test, require, require_programs, tests};
use crate::support::desk::Desk;
use crate::support::in_real_world;
use crate::support::versions::{self, Version};

pub const TESTS: &[Test] = tests![
    noticing_pages_once_with_the_story_although_the_leader_is_killed,
    noticing_asks_a_colleague_and_pages_only_if_they_disown_the_login,
    escalated_notice_gets_a_plan_against_the_new_account,
    replay_tries_rules_on_the_past_and_tells_nobody,
    setup_proposes_whom_to_ask_about_each_key,
    stopped_agent_reports_who_stopped_it_at_once_or_after_its_next_start,
    drill_pages_as_a_drill_hides_no_intrusion_and_leaves_nothing_behind,
    drill_removes_its_implant_when_the_command_is_terminated,
    drill_succeeds_for_a_responder_with_a_scope,
    own_trace_is_listed_and_can_be_cancelled,
    hold_keeps_its_lease_on_the_host_after_its_run_is_cancelled,
];

pub struct Site {
    pub cluster: Cluster,
    pub desk: Desk,
    chat: Receiver,
    pub agents: Vec<AgentProcess>,
    pub disks: [Disk; 3],
}

impl Site {
    pub async fn start(world: &mut World, coordinators: usize, has_intruder: bool) -> Result<Site> {
        Site::start_as(world, coordinators, has_intruder, Version::New).await
    }

    pub async fn start_as(
        world: &mut World,
        coordinators: usize,
        has_intruder: bool,
        version: Version,
    ) -> Result<Site> {
        let chat = Receiver::start(world.address(), 200, "").await?;
        let connections = format!(
            "{}[connections.chat]\nurl = '{}'\nallow_plain = true",
            HookClient::LISTENER,
            chat.url()
        );
        let cluster = Cluster::prepare_with(world, coordinators, Roles::On).await?;
        cluster.configure(&connections)?;
        for node in &cluster.nodes {
            versions::start(node, version).await?;
        }
        for node in &cluster.nodes {
            node.ready().await?;
        }
        cluster.leader(None).await?;
        let desk = Desk::of_admin(world, &cluster);
        let (operator, mut agents) = (cluster.operator()?, Vec::new());
        for name in HOSTS {
            agents.push(AgentProcess::prepare(world, &cluster, name, "[signals]\n").await?);
        }
        let disks = [0, 1, 2].map(|at| Disk::of(&agents[at]));
        intrusion::write_habits(disks.each_ref())?;
        if has_intruder {
            intrusion::write_first_visit(disks.each_ref(), HOSTS[2])?;
        }
        for agent in &agents {
            agent.enroll(&cluster, &operator).await?;
            agent.start_in_own_root(world).await?;
        }
        all_online(&operator, &agents).await?;
        desk.ok("alert configure --contact webhook:chat");
        for agent in &agents {
            agent.await_first_look().await?;
        }
        Ok(Site {
            cluster,
            desk,
            chat,
            agents,
            disks,
        })
    }

    /// The first message that has these words.
    pub async fn message(&self, words: &str) -> Result<String> {
        let look = async || {
            let bodies = self
                .chat
                .requests()
                .into_iter()
                .map(|request| serde_json::from_str::<Value>(&request.body));
            let texts = Vec::from_iter(
                bodies
                    .flatten()
                    .filter_map(|body| Some(body["text"].as_str()?.to_owned())),
            );
            Ok(texts
                .iter()
                .find(|text| text.contains(words))
                .cloned()
                .ok_or_else(|| format!("{texts:?} {}", self.notices())))
        };
        Ok(testbed::level(words, look).await?)
    }

    pub fn notices(&self) -> Value {
        let output = self.desk.run("-o json notice list --all");
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    pub async fn await_status(&self, host: &str, status: &str) -> Result<()> {
        eventually(status, async || {
            let listed = self.notices();
            let mut all = listed["notices"].as_array().into_iter().flatten();
            ensure!(
                all.any(|notice| notice["host"] == host && notice["status"] == status),
                "{listed:#}"
            );
            Ok(())
        })
        .await
    }
}

fn noticing_pages_once_with_the_story_although_the_leader_is_killed() {
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 3, true).await?;
        // The trace must ask this host too, so it cannot end before its leader does.
        let held = &site.agents[0].machine;
        held.signal("agent", Signal::STOP).await?;
        intrusion::come_back(&site.disks[1]).await?;
        site.await_status(HOSTS[1], "tracing").await?;
        site.cluster.leader(None).await?.kill().await?;
        held.signal("agent", Signal::CONT).await?;

        let page = site.message("INC-1").await?;
        for words in [
            "(P1) is open",
            "An intruder came in",
            STRANGER,
            HOSTS[2],
            "cordon incident contain INC-1",
        ] {
            assert!(page.contains(words), "{words}: {page}");
        }
        eventually("the plan", async || {
            let incident = site.desk.json("incident show INC-1");
            ensure!(
                incident["attack"]["proposal"]["items"]
                    .to_string()
                    .contains(intrusion::JOB),
                "{incident:#}"
            );
            Ok(())
        })
        .await?;
        assert_eq!(site.desk.json("incident list").as_array().map(Vec::len), Some(1));
        Ok(())
    });
}

fn noticing_asks_a_colleague_and_pages_only_if_they_disown_the_login() {
    require_programs(&["curl"]);
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, false).await?;
        let approvers = ["bob", "carol"].map(|name| site.desk.appoint(name, "approver"));
        site.desk
            .approved_by(&approvers, "notice configure --ask backup=webhook:chat");
        let roots = std::fs::read(site.cluster.nodes[0].home().join("roots/coordinator.pem"))?;
        let browser = reqwest::Client::builder()
            .no_proxy()
            .tls_certs_only(reqwest::Certificate::from_pem_bundle(&roots)?)
            .build()?;
        // The key of this account is usual only on the third host, so the new address is the only doubt on the others.
        let answer = async |address: &str, choice: u8, status: &str| {
            site.disks[0].break_in_now("backup", address)?;
            let question = format!("Did you log in to {} as backup from {address}", HOSTS[0]);
            let question = site.message(&question).await?;
            assert!(question.contains("Cordon pages"), "{question}");
            assert_eq!(site.desk.json("incident list"), json!([]));
            let link = question.lines().last().context("no link")?;
            refuses_answers_from(&site, &site.agents[0], link).await?;
            let reply = browser.post(link).body(format!("choice={choice}")).send().await?;
            reply.error_for_status()?;
            site.await_status(HOSTS[0], status).await
        };
        answer("198.51.100.7", 0, "dismissed").await?;

        site.disks[1].break_in_now("backup", "198.51.100.7")?;
        site.await_status(HOSTS[1], "explained").await?;
        let precedents = site.desk.json("notice precedents");
        assert!(precedents[0]["uses"].as_u64() > Some(0), "{precedents:#}");

        answer(STRANGER, 1, "incident").await?;
        let page = site.message("INC-1 (P1) is open").await?;
        assert!(
            page.contains("not the team's work") && page.contains(STRANGER),
            "{page}"
        );
        Ok(())
    });
}

/// Whoever is on the host in doubt can neither use the link, nor dismiss the notice with an admin's key.
async fn refuses_answers_from(site: &Site, host: &AgentProcess, link: &str) -> Result<()> {
    let curl = Launch::program("/usr/bin/curl", ["-sk", "--noproxy", "*", "-d", "choice=0", link]);
    let said = host.machine.run(curl).await?;
    ensure!(said.stdout.contains("Open it on your phone"), "{said:?}");

    let id = site.desk.json("notice list")["notices"][0]["id"].to_string();
    let config = site.cluster.operator_home().join("config.toml");
    let dismiss = Launch::own(["notice", "dismiss", &id, "--reason", "mine"]);
    let said = host
        .machine
        .run(dismiss.with_env("CORDON_CONFIG", config.to_string_lossy()))
        .await?;
    ensure!(
        said.stderr.contains("dismiss it from another computer"),
        "{said:?}"
    );
    Ok(())
}

fn escalated_notice_gets_a_plan_against_the_new_account() {
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, false).await?;
        let disk = &site.disks[0];
        // The key is the team's, and its new address is the only doubt. So no trace can decide.
        disk.run_now("backup", STRANGER, &["/usr/sbin/useradd -m -s /bin/bash sysmon"])?;
        let created =
            "useradd[7001]: new user: name=sysmon, UID=1002, GID=1002, home=/home/sysmon, shell=/bin/bash";
        disk.log(jiff::Timestamp::now(), created)?;
        disk.append("/etc/passwd", "sysmon:x:1002:1002::/home/sysmon:/bin/bash")?;
        disk.append(
            "/home/sysmon/.ssh/authorized_keys",
            &intrusion::public_key("stranger"),
        )?;
        site.await_status(HOSTS[0], "unknown").await?;
        assert_eq!(site.desk.json("incident list"), json!([]));
        let covers = site.desk.json("notice list")["notices"][0]["dismissal_covers"].to_string();
        assert!(covers.contains(STRANGER), "{covers}");

        site.desk
            .ok(&format!("notice escalate {}", site.notices()["notices"][0]["id"]));
        eventually("a default item against the account", async || {
            let incidents = site.desk.run("-o json incident show INC-1").stdout;
            let incident: Value = serde_json::from_slice(&incidents)?;
            let items = incident["attack"]["proposal"]["items"].as_array();
            let is_against_account = |item: &Value| item["text"].to_string().contains("sysmon");
            ensure!(
                items
                    .into_iter()
                    .flatten()
                    .any(|item| is_against_account(item) && item["by_default"] == true),
                "{incident:#}"
            );
            Ok(())
        })
        .await
    });
}

fn replay_tries_rules_on_the_past_and_tells_nobody() {
    in_real_world(async |mut world| {
        // The intruder came before the agents did, so the hosts have raised no signal.
        let site = Site::start(&mut world, 1, true).await?;
        let said = site.desk.run("-o json notice replay");
        assert_eq!(said.status.code(), Some(9), "{said:?}");
        let replay: Value = serde_json::from_slice(&said.stdout)?;
        let first = &replay["notices"][0];
        assert_eq!(first["response"], "page", "{replay:#}");
        let story = format!(
            "trace --run {}",
            first["trace_run_id"].as_str().context("no run")?
        );
        site.desk.check(&story, 9, STRANGER);

        let write_rule = |field: &str| {
            let detection = format!("{{s: {{kind: sudo, {field}|contains: df -h}}, condition: s}}");
            let rule =
                format!("title: T\nid: mine\nlogsource: {{service: timeline}}\ndetection: {detection}\n");
            std::fs::write(site.desk.folder().join("mine.yaml"), rule)
        };
        write_rule("text")?;
        let line = format!("notice replay {} --since 2d --rules mine.yaml", HOSTS[2]);
        let said = site.desk.run(&line);
        assert!(
            String::from_utf8_lossy(&said.stdout).contains("The rule mine raises 1 signal."),
            "{said:?}"
        );
        write_rule("txet")?;
        for line in [&line, "ruleset publish mine mine.yaml"] {
            site.desk.check(line, 7, "no field `txet`");
        }
        assert_eq!(site.notices()["notices"], json!([]));
        assert_eq!(site.desk.json("incident list"), json!([]));
        Ok(())
    });
}

fn setup_proposes_whom_to_ask_about_each_key() {
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, false).await?;
        let key = intrusion::public_key("cara");
        let (algorithm_and_key, _) = key.rsplit_once(' ').context("no comment")?;
        site.disks[0].append(
            "/home/admin/.ssh/authorized_keys",
            &format!("{algorithm_and_key} cara@example.com"),
        )?;
        let said = site.desk.ok("setup --no-installer");
        let proposed =
            |line: &&str| line.contains("--ask SHA256:") && line.ends_with("=email:cara@example.com");
        assert_eq!(said.lines().filter(proposed).count(), 1, "{said}");
        Ok(())
    });
}

fn stopped_agent_reports_who_stopped_it_at_once_or_after_its_next_start() {
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, false).await?;
        let stop = async |at: usize| {
            site.disks[at].run_now("deploy", STRANGER, &["/usr/bin/systemctl stop cordon-agent"])?;
            site.agents[at].machine.signal("agent", Signal::TERM).await?;
            anyhow::Ok(site.agents[at].exited().await?)
        };
        let await_signal = async |at: usize| {
            eventually("the signal", async || {
                let listed = site.notices();
                let notices = listed["notices"].as_array().into_iter().flatten();
                let own = notices.filter(|notice| notice["host"] == HOSTS[at]);
                let mut signals = own.filter_map(|notice| notice["signals"].as_array()).flatten();
                let signal = signals.find(|signal| signal["rule"] == "agent-tampering");
                let who = signal.map(|signal| json!([signal["level"], signal["account"], signal["address"]]));
                ensure!(who == Some(json!(["high", "deploy", STRANGER])), "{listed:#}");
                Ok(())
            })
            .await
        };
        stop(0).await?;
        assert!(
            site.notices()["tally"]["signals"].as_u64() > Some(0),
            "the last report has arrived"
        );
        eventually("the goodbye", async || {
            let agent = site.desk.json(&format!("agent show {}", HOSTS[0]));
            ensure!(agent["goodbye"]["reason"] == "stop", "{agent:#}");
            Ok(())
        })
        .await?;
        site.agents[0].restart_in_own_root().await?;
        await_signal(0).await?;

        let coordinator = &site.cluster.nodes[0];
        coordinator.kill().await?;
        stop(1).await?;
        // Only the agent's own file still knows of the command.
        std::fs::write(site.disks[1].path("/var/log/auth.log"), "")?;
        coordinator.start().await?;
        site.agents[1].restart_in_own_root().await?;
        await_signal(1).await
    });
}

fn prepare_for_drill(disk: &Disk) -> Result<()> {
    for folder in ["bin", "tmp"] {
        std::fs::create_dir_all(disk.root.join(folder))?;
    }
    std::fs::copy("/bin/sh", disk.root.join("bin/sh"))?;
    Ok(())
}

fn drill_pages_as_a_drill_hides_no_intrusion_and_leaves_nothing_behind() {
    require(
        rustix::process::geteuid().is_root(),
        "root, to run the implant as nobody",
    );
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, true).await?;
        prepare_for_drill(&site.disks[1])?;
        site.desk.ok("playbook publish library:enrich-incident");
        let drill = site.desk.json(&format!("drill {}", HOSTS[1]));
        assert_eq!(
            (&drill["incident"], &drill["removed"]),
            (&json!("INC-1"), &json!(true)),
            "{drill:#}"
        );
        assert!(drill["plan"].to_string().contains(".cordon-drill-"), "{drill:#}");
        let page = site.message("INC-1 (P1) is open: DRILL").await?;
        assert!(
            page.contains("This is a drill")
                && !page.contains("came in")
                && !page.contains("incident contain"),
            "{page}"
        );

        let incident = site.desk.json("incident show INC-1");
        assert_eq!(
            (&incident["category"], &incident["status"]),
            (&json!("drill"), &json!("closed"))
        );
        // The earlier visit of a real intruder is no part of it.
        assert!(!incident.to_string().contains(STRANGER), "{incident:#}");
        assert!(!site.desk.ok("run list").contains("enrich-incident"));
        assert!(
            !site
                .desk
                .ok(&format!("ps {}", HOSTS[1]))
                .contains(".cordon-drill-")
        );
        assert!(
            !site
                .desk
                .ok(&format!("ls {}:/tmp", HOSTS[1]))
                .contains(".cordon-drill-")
        );

        intrusion::come_back(&site.disks[1]).await?;
        let page = site.message("INC-2 (P1) is open").await?;
        assert!(page.contains(STRANGER) && !page.contains("DRILL"), "{page}");

        site.desk.ok("run start library:weekly-message");
        let week = site.message("last 7 days").await?;
        for words in [
            "New incidents: 1,",
            "Drills that were noticed: 1.",
            "- INC-2 (P1, not acknowledged, not contained)",
            "Hosts without a baseline",
        ] {
            assert!(week.contains(words), "{words}: {week}");
        }
        Ok(())
    });
}

fn drill_removes_its_implant_when_the_command_is_terminated() {
    require(
        rustix::process::geteuid().is_root(),
        "root, to run the implant as nobody",
    );
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, false).await?;
        prepare_for_drill(&site.disks[1])?;
        let mut command = site.desk.command(&format!("drill {}", HOSTS[1]));
        let mut drill = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let mut said = BufReader::new(drill.stderr.take().context("no stderr")?).lines();
        let started = said.next().context("the drill said nothing")??;
        assert!(started.starts_with("Started run"), "{started}");

        // While the command is stopped, it cannot end the drill in the ordinary way.
        let pid = Pid::from_child(&drill);
        kill_process(pid, Signal::STOP)?;
        let has_implant = || {
            site.desk
                .ok(&format!("ps {}", HOSTS[1]))
                .contains(".cordon-drill-")
        };
        let planted = eventually("the implant", async || {
            ensure!(has_implant(), "it does not run");
            Ok(())
        })
        .await;
        kill_process(pid, Signal::TERM)?;
        kill_process(pid, Signal::CONT)?;
        planted?;

        let said = said.collect::<Result<String, _>>()?;
        let output = drill.wait_with_output()?;
        assert_eq!(output.status.code(), Some(1), "{said} {output:?}");
        assert!(said.contains("the drill was interrupted"), "{said}");
        assert!(!has_implant(), "{said} {output:?}");
        Ok(())
    });
}

fn drill_succeeds_for_a_responder_with_a_scope() {
    require(
        rustix::process::geteuid().is_root(),
        "root, to run the implant as nobody",
    );
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, false).await?;
        prepare_for_drill(&site.disks[1])?;
        site.desk.ok(&format!("agent label {} tier=db", HOSTS[1]));
        let rob = site.desk.appoint("rob", "responder --scope tier=db");
        let drill = rob.json(&format!("drill {}", HOSTS[1]));
        assert!(drill["hidden_plan_items"].as_u64() > Some(0), "{drill:#}");
        assert_eq!(drill["paged"], "webhook:chat", "{drill:#}");
        let incident = rob.json("incident show INC-1");
        assert!(incident["attack"]["sha256"].is_null(), "{incident:#}");
        Ok(())
    });
}

fn own_trace_is_listed_and_can_be_cancelled() {
    in_real_world(async |mut world| {
        let site = Site::start(&mut world, 1, false).await?;
        site.disks[1].log_in_now("admin", STRANGER)?;
        site.await_status(HOSTS[1], "explained").await?;
        assert_eq!(site.desk.json("run list"), json!([]));
        assert_eq!(site.desk.json("run list --internal")[0]["playbook"], "trace");

        // Work that is no routine has the fleet searched, and that trace waits for this host.
        let held = &site.agents[0].machine;
        held.signal("agent", Signal::STOP).await?;
        site.disks[2].run_now("admin", "198.51.100.7", &["/usr/bin/cat /etc/shadow"])?;
        let run = eventually("a trace that can be cancelled", async || {
            let active = site.desk.json("run list --active");
            ensure!(active[0]["requester"] == "leader", "{active:#}");
            let run = active[0]["id"].as_str().context("no id")?;
            let cancel = site.desk.run(&format!("run cancel {run} --reason test"));
            ensure!(cancel.status.success(), "{cancel:?}");
            Ok(run.to_owned())
        })
        .await?;
        held.signal("agent", Signal::CONT).await?;
        eventually("its end", async || {
            ensure!(
                site.desk.ok("-o json run list --status cancelled").contains(&run),
                "it goes on"
            );
            Ok(())
        })
        .await
    });
}

fn hold_keeps_its_lease_on_the_host_after_its_run_is_cancelled() {
    require(
        rustix::process::geteuid().is_root(),
        "root, to run the implant as nobody",
    );
    in_real_world(async |mut world| {
        let (site, host) = (Site::start(&mut world, 1, false).await?, HOSTS[1]);
        prepare_for_drill(&site.disks[1])?;
        // The implant only serves as a process to hold.
        site.desk
            .ok(&format!("run start library:drill --input host={host} --confirm"));
        let implant = eventually("the implant", async || {
            let listed = site.desk.json(&format!("query processes {host}"));
            let mut rows = listed["rows"].as_array().into_iter().flatten();
            let implant = rows.find(|row| row["cmdline"].to_string().contains(".cordon-drill-"));
            implant.cloned().context("it does not run")
        })
        .await?;
        let processes = json!([{"pid": implant["pid"], "start_time": implant["start_time"]}]);
        let inputs = format!("--input host={host} --input processes={processes}");
        let started = site
            .desk
            .json(&format!("run start library:hold {inputs} --confirm"));
        let (run, active) = (started["run_id"].as_str().context("no run")?, || {
            site.desk.json("active")
        });
        let await_lease = async || {
            eventually("the host's own lease", async || {
                let all = active();
                let observed = &all[0]["observed"];
                ensure!(
                    observed["state"] == "in_force" && observed["until_ms"].as_u64() > Some(0),
                    "{all:#}"
                );
                Ok(all[0]["left_ms"].as_u64().unwrap_or_default() / 3_600_000)
            })
            .await
        };
        assert_eq!(await_lease().await?, 3);
        site.desk.ok(&format!("run cancel {run} --reason test"));
        assert_eq!(await_lease().await?, 3);
        site.desk.ok(&format!(
            "lift process {host} {} --reason test --confirm",
            implant["pid"]
        ));
        eventually("the end of the pause", async || {
            ensure!(active() == json!([]), "{:#}", active());
            Ok(())
        })
        .await
    });
}
