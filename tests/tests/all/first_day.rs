//! `cordon setup`, and the readiness that `status` and `doctor` report.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use serde_json::{Value, json};

use crate::signed::as_json;
use crate::up::Computer;

/// The webhook takes no message with these words.
const REFUSED: &str = "An alert that nobody hears of";

/// A webhook of Slack, and the messages that it took. The path `/archived` passes the connection's test, but takes none.
fn slack() -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (taken, messages) = channel();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let head = Vec::from_iter(
                stream
                    .by_ref()
                    .lines()
                    .map(Result::unwrap)
                    .take_while(|line| !line.is_empty()),
            );
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: "));
            let body = stream.by_ref().take(length.unwrap().parse().unwrap());
            let body: Value = serde_json::from_reader(body).unwrap();
            let (status, answer) = match body["text"].as_str() {
                None => (400, "no_text"),
                Some(text) if head[0].contains("/archived") || text.contains(REFUSED) => {
                    (410, "channel_is_archived")
                }
                Some(text) => {
                    taken.send(text.to_owned()).unwrap();
                    (200, "ok")
                }
            };
            write!(
                stream.get_mut(),
                "HTTP/1.1 {status} -\r\nconnection: close\r\n\r\n{answer}"
            )
            .unwrap();
        }
    });
    (url, messages)
}

fn gaps(computer: &Computer) -> Vec<Value> {
    let status = as_json(computer, "status");
    let gaps = status["readiness"]["gaps"].as_array().unwrap();
    gaps.iter().map(|gap| gap["kind"].clone()).collect()
}

#[test]
fn setup_closes_gaps_keeps_choices_and_accepts_no_baseline() {
    let (computer, (url, messages)) = (Computer::new(), slack());
    let write = |name: &str, text: &str| std::fs::write(computer.home.path().join(name), text).unwrap();
    let text = computer.up("");
    write("agent.toml", "state_dir = 'agent'\n[isolation]\nmode = 'check'");
    // The agent never runs, so no regular check can look at this computer.
    let enroll = crate::up::printed(&text, "cordon-agent ", "--token");
    computer.ok(&format!("__agent {enroll} --config agent.toml --hostname web-1"));
    computer.ok("agent confirm web-1");
    assert_eq!(
        gaps(&computer),
        [
            "no_contact",
            "offline",
            "no_service",
            "no_regular_check",
            "no_baseline",
            "no_heartbeat",
            "no_backup"
        ]
    );
    assert!(computer.ok("doctor").contains("Would we notice? no"));

    let setup = "setup --no-agent --notify slack --set url_file=webhook";
    write("webhook", &format!("{url}/archived"));
    computer.refused(setup, 1, "the contacts are unchanged");
    computer.refused("setup --no-installer", 10, "nobody would be told");
    write("webhook", &format!("{url}/soc"));
    computer.ok(&format!("{setup} --replace"));
    assert!(messages.try_recv().unwrap().contains("a test from Cordon"));
    assert!(computer.home.path().join("cordon-install.sh").exists());
    assert_eq!(
        gaps(&computer),
        [
            "offline",
            "no_service",
            "no_baseline",
            "no_heartbeat",
            "no_backup"
        ]
    );
    assert!(computer.ok("trigger list").contains("weekly-message"));
    computer.refused("drill web-1", 6, "web-1 is offline");

    computer.ok("check --select role=db --every 1d");
    assert_eq!(as_json(&computer, setup)["contacts"], json!(["webhook:slack"]));
    assert_eq!(
        gaps(&computer),
        [
            "offline",
            "no_service",
            "no_regular_check",
            "no_baseline",
            "no_heartbeat",
            "unready_playbook",
            "no_backup"
        ]
    );

    assert!(computer.ok("status").contains("No incident is open"));
    let alert = json!({
        "class_uid": 2004, "severity_id": 5, "time": std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64,
        "metadata": {"product": {"name": "Wazuh"}}, "finding_info": {"uid": "1", "title": REFUSED},
    });
    write("alert.json", &alert.to_string());
    computer.ok("event send alert.json");
    wait::until_blocking("the refused page is a gap", || {
        gaps(&computer).contains(&json!("no_contact"))
    });
    assert!(computer.ok("status").contains(&format!("INC-1 (P1): {REFUSED}")));
}
