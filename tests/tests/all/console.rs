//! What the console's forms do to a real cluster, over plain HTTP. `tests/servers/console` drives it in a browser.

mod findings;
mod fleet;
mod pages;
mod settings;
mod stores;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Stdio};

use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::signed::{as_json, cluster, is_alive, start, start_kill, until_asked};
use crate::up::Computer;

/// A running `cordon ui`, and a session in it.
struct Console {
    process: Child,
    host: String,
    base: String,
    cookie: String,
}

#[derive(Debug)]
struct Answer {
    status: u16,
    text: String,
}

impl Console {
    fn start(computer: &Computer, flags: &str) -> Console {
        let mut command = computer.command(&format!("{flags} ui"));
        let mut console = Console {
            process: command.stdout(Stdio::piped()).spawn().unwrap(),
            host: String::new(),
            base: "/".to_owned(),
            cookie: String::new(),
        };
        let mut link = String::new();
        let output = console.process.stdout.as_mut().unwrap();
        BufReader::new(output).read_line(&mut link).unwrap();
        let (host, query) = link.trim().trim_start_matches("http://").split_once('/').unwrap();
        console.host = host.to_owned();
        let signed_in = console.send("GET", query, "");
        assert_eq!(console.send("GET", query, "").status, 401, "the link works once");
        console.cookie = signed_in.between("set-cookie: ", ";").to_owned();
        console.base = signed_in.between("location: ", "\r").to_owned();
        console
    }

    fn connect(&self, method: &str, address: &str, form: &str) -> TcpStream {
        let Console {
            host, base, cookie, ..
        } = self;
        let mut stream = TcpStream::connect(host).unwrap();
        let request = format!(
            "{method} {base}{address} HTTP/1.0\r\nHost: {host}\r\nOrigin: http://{host}\r\nCookie: {cookie}\r\n\
             Content-Length: {}\r\n\r\n{form}",
            form.len()
        );
        stream.write_all(request.as_bytes()).unwrap();
        stream
    }

    fn send(&self, method: &str, address: &str, form: &str) -> Answer {
        let mut text = String::new();
        self.connect(method, address, form)
            .read_to_string(&mut text)
            .unwrap();
        let status = text[9..12].parse().unwrap();
        Answer { status, text }
    }

    #[track_caller]
    fn get(&self, address: &str) -> Answer {
        let answer = self.send("GET", address, "");
        assert_eq!(answer.status, 200, "{answer:?}");
        answer
    }

    /// Sends a form that must be taken, and returns the address that follows.
    #[track_caller]
    fn post(&self, address: &str, form: &str) -> String {
        let answer = self.send("POST", address, form);
        assert_eq!(answer.status, 303, "{answer:?}");
        answer
            .between(&format!("location: {}", self.base), "\r")
            .to_owned()
    }

    #[track_caller]
    fn refused(&self, address: &str, form: &str, words: &str) {
        let answer = self.send("POST", address, form);
        assert!(answer.status >= 400 && answer.text.contains(words), "{answer:?}");
    }
}

impl Drop for Console {
    fn drop(&mut self) {
        self.process.kill().and_then(|()| self.process.wait()).unwrap();
    }
}

impl Answer {
    #[track_caller]
    fn between(&self, before: &str, after: &str) -> &str {
        let (_, rest) = self.text.split_once(before).expect(&self.text);
        rest.split_once(after).expect(rest).0
    }

    /// A hidden field, as a form sends it.
    #[track_caller]
    fn field(&self, name: &str) -> String {
        format!(
            "{name}={}",
            self.between(&format!("name=\"{name}\" value=\""), "\"")
        )
    }

    #[track_caller]
    fn has(&self, words: &str) -> &Answer {
        assert!(self.text.contains(words), "no `{words}` in {}", self.text);
        self
    }
}

fn publish(computer: &Computer, playbook: &serde_json::Value) {
    std::fs::write(computer.home.path().join("p.yaml"), playbook.to_string()).unwrap();
    computer.ok("playbook publish p.yaml");
}

/// Enrols hosts that never connect.
fn enroll(computer: &Computer, names: &[String]) {
    let text = computer.ok(&format!("enroll-token create --uses {}", names.len()));
    let line = text.lines().find(|line| line.contains("--token")).expect(&text);
    let (_, enroll) = line.split_once("cordon-agent ").expect(line);
    for name in names {
        let config = format!("state_dir = '{name}'\n[isolation]\nmode = 'check'");
        std::fs::write(computer.home.path().join("other.toml"), config).unwrap();
        computer.ok(&format!("__agent {enroll} --config other.toml --hostname {name}"));
    }
}

#[test]
fn console_signs_only_what_its_page_showed() {
    let mut computer = cluster(0);
    let run = start_kill(&mut computer);
    until_asked(&computer, 1);
    let console = Console::start(&computer, "");
    console.get("").has("waits for you");
    let page = console.get("approvals/1");
    page.has("You sign 1 task")
        .has("process.kill on web-1")
        .has("Sign your plan");
    let digest = as_json(&computer, "approval show 1")["digest"].clone();
    assert_eq!(
        page.field("digest"),
        format!("digest={}", digest.as_str().unwrap())
    );

    let form = format!("verdict=approve&reason=seen&{}", page.field("binding"));
    for other in [String::new(), "0".repeat(64)] {
        console.refused("approvals/1", &format!("{form}&digest={other}"), "was signed");
    }
    let changed = console.get("approvals/1?seen=another");
    assert!(
        !changed
            .has("has changed since you opened it")
            .text
            .contains("method=\"post\"")
    );

    computer.ok("operator issue .local/share/cordon vic");
    computer.ok("user grant vic viewer --new");
    let viewer = Console::start(
        &computer,
        "--config .local/share/cordon/operators/vic/config.toml",
    );
    let form = format!("{form}&{}", page.field("digest"));
    viewer.get("approvals/1").has("may not answer");
    viewer.refused("approvals/1", &form, "Not allowed");
    viewer.refused("stop", "reason=test", "Not allowed");
    assert!(is_alive(&mut computer));

    console.post("approvals/1", &form);
    computer.ok(&format!("run watch {run}"));
    assert!(!is_alive(&mut computer));
    console.get("approvals/1").has("approved and signed");
    let task = console.get(&format!("runs/{run}/steps/only/0"));
    task.has("&quot;signal&quot;: &quot;KILL&quot;");
}

#[test]
fn console_lets_a_plan_go_ahead_of_a_signature_that_its_user_cannot_give() {
    let computer = cluster(0);
    computer.ok("operator issue .local/share/cordon ann");
    computer.ok("user grant ann approver --new");
    let secret = json!({"paths": [computer.home.path().join("id")], "secrets": true, "max_bytes": "1MiB"});
    let steps = json!({
        "first": {"targets": "all", "strategy": {"stage": 1}, "do": "host.info"},
        "signed": {"targets": "all", "strategy": {"stage": 2}, "do": "file.collect", "with": secret},
    });
    publish(
        &computer,
        &json!({"playbook": "contain", "version": 1, "targets": {"all": {"hosts": ["web-1"]}}, "steps": steps}),
    );
    computer.ok("run start published:contain --confirm");
    until_asked(&computer, 1);
    let is_first_done = || as_json(&computer, "run show last")["steps"][0]["status"] == "succeeded";
    let console = Console::start(
        &computer,
        "--config .local/share/cordon/operators/ann/config.toml",
    );
    let page = console.get("approvals/1");
    page.has("start what needs no signature");
    assert!(!is_first_done());

    console.post(
        "approvals/1",
        &format!("verdict=go_ahead&{}", page.field("binding")),
    );
    wait::until_blocking("the first stage has run", is_first_done);
    assert_eq!(as_json(&computer, "approval show 1")["status"], "waiting");
}

#[test]
fn console_starts_exactly_the_plan_that_it_showed_and_only_once() {
    let computer = cluster(0);
    let file = computer.home.path().join("note");
    std::fs::write(&file, "harmless").unwrap();
    let keep = json!({"targets": "all", "do": "file.collect", "with": {"paths": [file], "max_bytes": 99}});
    let targets = json!({"all": {"select": "has(agent.labels.role)"}});
    publish(
        &computer,
        &json!({"playbook": "keep", "version": 1, "targets": targets, "steps": {"keep": keep}}),
    );
    enroll(&computer, &["db-1".to_owned()]);
    computer.ok("agent confirm db-1");
    computer.ok("agent label web-1 role=web");
    let console = Console::start(&computer, "");
    let plan = console.post("playbooks/keep/plan", "");
    console.get(&plan).has("on 1 of 2 hosts").has("file.collect");
    console.refused(&plan, "confirm=2", "Nothing was started");
    computer.ok("agent label db-1 role=db");
    console.refused(&plan, "confirm=1", "plan has changed");
    assert_eq!(as_json(&computer, "run list"), json!([]));

    let plan = console.post(&format!("{plan}/again"), "");
    console.get(&plan).has("on 2 of 2 hosts");
    assert_eq!(console.post(&plan, "confirm=2"), console.post(&plan, "confirm=2"));
    assert_eq!(as_json(&computer, "run list").as_array().unwrap().len(), 1);
}

#[test]
fn search_finds_the_hosts_of_incidents_and_the_badges_of_runs() {
    let mut computer = cluster(2);
    computer.ok("incident open Payslip --host web-1");
    start_kill(&mut computer);
    until_asked(&computer, 1);
    let console = Console::start(&computer, "");
    for (address, is_found) in [
        ("incidents?q=WEB-1+payslip", true),
        ("incidents?all=true&q=web-1", true),
        ("incidents?q=web-2", false),
        ("runs?q=waiting", true),
    ] {
        assert_eq!(
            console.get(address).text.contains("Nothing fits"),
            !is_found,
            "{address}"
        );
    }
}

#[test]
fn restore_plan_says_why_snapshots_are_not_known() {
    let computer = cluster(0);
    enroll(&computer, &["db-1".to_owned()]);
    let shown = computer.ok(concat!(
        "playbook plan ",
        env!("CARGO_MANIFEST_DIR"),
        "/../crates/core/playbook/tests/released/ransomware-response-0.3.0.yaml --host web-1"
    ));
    assert!(
        shown.contains("restore: the snapshots are not known: only the run knows"),
        "{shown}"
    );
    assert_eq!(as_json(&computer, "run list"), json!([]));

    let back = json!({"targets": "all", "do": "backup.restore", "with": {"point": "2026-03-01T00:00:00Z"}});
    let targets = json!({"all": {"hosts": ["db-1", "web-1"]}});
    publish(
        &computer,
        &json!({"playbook": "back", "version": 1, "targets": targets, "steps": {"a": back, "b": back}}),
    );
    let console = Console::start(&computer, "");
    console
        .get(&console.post("playbooks/back/plan", ""))
        .has("b: the snapshots as of now")
        .has("db-1 named no snapshots: offline")
        .has("web-1 named no snapshots: ");
    let runs = as_json(&computer, "run list");
    assert_eq!(runs.as_array().unwrap().len(), 1, "{runs}");
    assert_ne!(runs[0]["ended_at_ms"], 0);
}

#[test]
fn console_follows_and_steers_a_run_over_more_hosts_than_a_page_holds() {
    let computer = cluster(0);
    let mut hosts: Vec<_> = (10..36).map(|number| format!("db-{number}")).collect();
    enroll(&computer, &hosts);
    computer.ok("agent confirm --all --confirm");
    hosts.push("web-1".to_owned());
    let steps = json!({"look": {"targets": "all", "do": "host.info", "timeout": {"queue": "1h"}}});
    publish(
        &computer,
        &json!({"playbook": "look", "version": 1, "targets": {"all": {"hosts": hosts}}, "steps": steps}),
    );
    let console = Console::start(&computer, "");
    let run = console.post(&console.post("playbooks/look/plan", ""), "");
    wait::until_blocking("web-1 has answered", || {
        console.get(&run).text.contains("1 succeeded, 26 waiting")
    });
    let rows = |query: &str| {
        console
            .get(&format!("{run}?{query}"))
            .text
            .matches("/steps/look/")
            .count()
    };
    console.get(&run).has("from=db-35");
    let pages = [
        "",
        "from=db-35",
        "status=succeeded",
        "status=waiting&from=db-30",
        "status=failed",
    ];
    assert_eq!(pages.map(rows), [25, 2, 1, 6, 0]);
    console.get(&format!("{run}/steps/look/0")).has("db-10");

    let mut live = BufReader::new(console.connect("GET", &format!("live/{run}"), "")).lines();
    let mut sees = |words: &str| {
        assert!(
            live.by_ref().take(600).any(|line| line.unwrap().contains(words)),
            "{words}"
        );
    };
    sees(">Pause<");
    console.post(&format!("{run}/pause"), "");
    sees(">Resume<");
    console.post(&format!("{run}/resume"), "");
    console.post("stop", "reason=%3Cb%3Edrill");
    sees("&lt;b&gt;drill");
    console.post("stop/lift", "");
    console.post(&format!("{run}/cancel"), "reason=enough");
    sees(">cancelled<");
    computer.ok("down");
    sees("event: lost");
    computer.ok("up");
    sees(">cancelled<");
}

#[test]
fn console_retries_a_run_and_rolls_it_back() {
    let computer = cluster(0);
    let console = Console::start(&computer, "");
    let file = computer.home.path().join("late");
    let id = start(
        &computer,
        "file.collect",
        &json!({"paths": [file], "max_bytes": 99}),
    );
    computer.run(&format!("run watch {id}"));
    console.get(&format!("runs/{id}")).has("Retry…");
    std::fs::write(&file, "harmless").unwrap();
    console.post(&format!("runs/{id}/retry"), "");
    computer.ok(&format!("run watch {id}"));

    let with = json!({"path": file, "sha256": hex::encode(Sha256::digest("harmless"))});
    let id = start(&computer, "file.quarantine", &with);
    computer.ok(&format!("run watch {id}"));
    console
        .get("active")
        .has("Quarantined file")
        .has("Ordered</a> by ")
        .has("until released");
    console.get("active?skip=1").has("Nothing fits");
    let release = format!("active/release?kind=file&host=web-1&subject={}", file.display());
    console.get(&release).has(&format!("runs/{id}/rollback"));
    let rollback = format!("runs/{id}/rollback");
    let page = console.get(&rollback);
    let fields = ["plan", "revision", "tasks"].map(|name| page.has("file.restore").field(name));
    let form = format!("reason=mistake&{}", fields.join("&"));
    console.refused(&rollback, &format!("{form}&confirm=2"), "Nothing was rolled back");
    console.post(&rollback, &format!("{form}&confirm=1"));
    wait::until_blocking("it is rolled back", || {
        console.get(&format!("runs/{id}")).text.contains(">rolled back<")
    });
    assert!(file.exists());
    wait::until_blocking("nothing is in force", || {
        console.get("active").text.contains("Nothing is in force")
    });
}

#[test]
fn console_answers_a_question_and_denies_a_request() {
    let computer = cluster(0);
    computer.ok("role grant admin incident-commander");
    let roles = ["incident-commander"];
    let form = json!({"hosts": {"type": "list<host>"}, "tries": {"type": "int", "default": 3}});
    let gate = json!({"approve": {"roles": roles, "expires": "30m"}});
    let steps = json!({
        "choose": {"ask": {"roles": roles, "expires": "1h", "text": "Which hosts?", "form": form}},
        "look": {"needs": ["choose"], "targets": "all", "do": "host.info", "gate": gate},
    });
    let targets = json!({"all": {"hosts": ["web-1"]}});
    publish(
        &computer,
        &json!({"playbook": "asks", "version": 1, "targets": targets, "steps": steps}),
    );
    let console = Console::start(&computer, "");
    let run = console.post(&console.post("playbooks/asks/plan", ""), "");
    until_asked(&computer, 1);
    let binding = console.get("approvals/1").has("Which hosts?").field("binding");
    let answer = format!("verdict=answer&reason=seen&{binding}&field.tries=");
    console.refused("approvals/1", &answer, "hosts");
    console.post("approvals/1", &format!("{answer}&field.hosts=web-1%0D%0A"));
    let output = &as_json(&computer, "approval show 1")["output"];
    assert_eq!(
        (&output["hosts"], &output["tries"]),
        (&json!(["web-1"]), &json!(3))
    );

    until_asked(&computer, 2);
    console.refused(
        "approvals/2",
        &format!("verdict=approve&reason=seen&{binding}"),
        "Refused",
    );
    let binding = console.get("approvals/2").field("binding");
    console.post("approvals/2", &format!("verdict=deny&reason=no&{binding}"));
    console.get("approvals/2").has("said no");
    wait::until_blocking("the run has failed", || {
        console.get(&run).text.contains(">failed<")
    });
}
