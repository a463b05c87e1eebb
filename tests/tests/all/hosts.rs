//! The installer's line, images and proxies. `packaging/tests/images` runs them on booted hosts.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Command, Output};
use std::sync::mpsc;

use sha2::{Digest as _, Sha256};

use crate::signed::as_json;
use crate::up::Computer;

fn shell(computer: &Computer, line: &str) -> Output {
    let mut shell = Command::new("sh");
    shell.args(["-c", line]).env_clear().env("PATH", "/usr/bin:/bin");
    shell.env("TMPDIR", computer.home.path()).output().unwrap()
}

/// A proxy for the cluster's address alone. Returns its address, and the targets of its tunnels.
fn start_proxy(computer: &Computer) -> (String, mpsc::Receiver<String>) {
    let listener = TcpListener::bind(format!("{}.9:0", computer.network)).unwrap();
    let (address, cluster) = (listener.local_addr().unwrap(), format!("{}.1:", computer.network));
    let (seen, targets) = mpsc::channel();
    let pipe = |mut from: TcpStream, mut to: TcpStream| {
        std::thread::spawn(move || io::copy(&mut from, &mut to).and_then(|_| to.shutdown(Shutdown::Write)));
    };
    std::thread::spawn(move || {
        for mut client in listener.incoming().map(Result::unwrap) {
            let lines = BufReader::new(&client).lines().map_while(Result::ok);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            // The login is ann:secret.
            if !head.contains(&"Proxy-Authorization: Basic YW5uOnNlY3JldA==".to_owned()) {
                client.write_all(b"HTTP/1.1 407 Who is it\r\n\r\n").unwrap();
                continue;
            }
            let target = head[0]
                .split(' ')
                .nth(1)
                .filter(|target| target.starts_with(&cluster))
                .unwrap();
            let server = TcpStream::connect(target).unwrap();
            seen.send(target.to_owned()).unwrap();
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
            pipe(client.try_clone().unwrap(), server.try_clone().unwrap());
            pipe(server, client);
        }
    });
    (address.to_string(), targets)
}

#[test]
fn installer_line_checks_a_script_without_secrets_and_the_cluster_serves_nothing_else() {
    let computer = Computer::new();
    computer.up("");
    let (package, note) = ("!<arch>\ndebian-binary and the rest", "what people keep");
    std::fs::write(computer.home.path().join("agent.deb"), package).unwrap();
    let written = as_json(&computer, "agent installer --include agent.deb");
    // The script is only printed, because it would install an agent on this computer.
    let line = written["line"]
        .as_str()
        .unwrap()
        .strip_suffix(" sh $f")
        .unwrap()
        .to_owned()
        + " cat $f";
    let token = line
        .split("CORDON_ENROLL_TOKEN=")
        .nth(1)
        .unwrap()
        .split(' ')
        .next()
        .unwrap();
    let hash = |text: &str| hex::encode(Sha256::digest(text));
    let fetched = shell(&computer, &line);
    let script = String::from_utf8(fetched.stdout).unwrap();
    assert!(
        script.contains(&format!("agent_files='deb:{}'", hash(package))),
        "{:?}",
        fetched.stderr
    );
    assert!(script.contains("\nunpack operators ") && !script.contains(token));

    let swapped = shell(
        &computer,
        &line.replace("/install/$h", &format!("/install/{}", hash(package))),
    );
    assert!(
        String::from_utf8_lossy(&swapped.stdout).ends_with(": FAILED\n"),
        "{swapped:?}"
    );

    std::fs::write(computer.home.path().join("note.txt"), note).unwrap();
    computer.ok("incident open Example");
    computer.ok("incident attach INC-1 --file note.txt");
    let other = shell(
        &computer,
        &line.replace("/install/$h", &format!("/install/{}", hash(note))),
    );
    assert!(
        String::from_utf8_lossy(&other.stderr).contains("404"),
        "{other:?}"
    );
}

#[test]
fn image_enrols_on_another_machine_and_through_its_proxy() {
    let mut computer = Computer::new();
    let text = computer.up("");
    let enroll = crate::up::printed(&text, "cordon-agent ", "--token");
    let (proxy, targets) = start_proxy(&computer);
    let home = computer.home.path().to_owned();
    let configure = |login: &str| {
        let config =
            format!("state_dir = 'agent'\nproxy = 'http://{login}@{proxy}'\n[isolation]\nmode = 'check'");
        std::fs::write(home.join("agent.toml"), config + crate::up::NO_SIGNALS).unwrap();
    };
    configure("ann:wrong");
    computer.ok(&format!("__agent {enroll} --config agent.toml --image"));
    computer.refused("__agent run --config agent.toml", 4, "has prepared an image");

    let file = home.join("agent/first-boot.json");
    let mut waiting: serde_json::Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    waiting["builder"][2] = "another machine".into();
    std::fs::write(&file, waiting.to_string()).unwrap();
    computer.refused("__agent run --config agent.toml", 7, "answered 407");

    configure("ann:secret");
    computer.start("__agent run --config agent.toml");
    wait::until_blocking("the host is online", || {
        as_json(&computer, "agent list")[0]["online"] == true
    });
    let ports = Vec::from_iter(
        targets
            .try_iter()
            .map(|target| target.rsplit(':').next().unwrap().to_owned()),
    );
    assert!(
        ports[0] == "7403" && ports.contains(&"7401".to_owned()),
        "{ports:?}"
    );
    assert!(!file.exists(), "the token is deleted");
}
