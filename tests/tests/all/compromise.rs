//! Looking for a compromise on a disk without a cluster, and for a compromised package on a host.

use std::path::Path;

use serde_json::{Value, json};

use crate::up::Computer;

pub fn write(root: &Path, path: &str, text: &str) {
    let path = root.join(path);
    std::fs::create_dir_all(path.with_file_name("")).unwrap();
    std::fs::write(path, text).unwrap();
}

/// The exit code and the answer of a command.
pub fn ask(computer: &Computer, line: &str) -> (Option<i32>, Value) {
    let output = computer.run(&format!("{line} -o json"));
    let answer = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    (output.status.code(), answer)
}

#[test]
fn disk_is_checked_without_a_cluster_and_what_it_lacks_is_named() {
    let computer = Computer::new();
    let disk = computer.home.path().join("disk");
    write(
        &disk,
        "etc/passwd",
        "root:x:0:0::/root:/bin/sh\ntoor:x:0:0::/root:/bin/sh\n",
    );
    computer.refused("check --root disk/etc", 7, "has no folder `etc`");

    let (code, answer) = ask(&computer, "check --root disk");
    assert_eq!(
        (code, &answer["hosts"][0]["verdict"]),
        (Some(9), &json!("compromised")),
        "{answer}"
    );
    assert_eq!(answer["findings"][0]["match"]["place"], "/etc/passwd:2");
    // A command would act on this computer, and not on the disk.
    assert_eq!([&answer["commands"], &answer["host_commands"]], [&json!([]); 2]);
    let unseen = json!({"host": "disk", "place": "table processes", "code": "not_on_a_disk"});
    assert!(answer["gaps"].as_array().unwrap().contains(&unseen), "{answer}");

    let check = "check --root disk --dismissed ours.txt";
    computer.refused(check, 7, "cannot read ours.txt");
    for line in [&format!("{check} --dismiss /etc/passwd:2 --reason ours"), check] {
        let (code, answer) = ask(&computer, line);
        assert_eq!((code, &answer["dismissed"]), (Some(10), &json!(1)), "{answer}");
    }
    write(
        &disk,
        "etc/passwd",
        "root:x:0:0::/root:/bin/sh\nt00r:x:0:0::/root:/bin/sh\n",
    );
    assert_eq!(ask(&computer, check).0, Some(9));
}

#[test]
fn hunt_finds_a_package_by_its_version() {
    let mut computer = Computer::new();
    let (text, home) = (computer.up("--approvers 0"), computer.home.path().to_owned());
    write(
        &home,
        "disk/node_modules/chalk/package.json",
        r#"{"name": "chalk", "version": "5.6.1"}"#,
    );
    let roots = json!([home.join("disk")]);
    write(
        &home,
        "agent.toml",
        &format!("state_dir = 'agent'\n[isolation]\nmode = 'check'\n[policy]\nroots = {roots}"),
    );
    let enroll = text.lines().find(|line| line.contains("--token")).unwrap();
    computer.ok(&format!(
        "{} --config agent.toml --hostname web-1",
        enroll.replace("cordon-agent", "__agent")
    ));
    computer.start("__agent run --config agent.toml");
    wait::until_blocking("the host is online", || {
        computer.ok("agent list --online").contains("web-1")
    });
    let hunt = |list: &str| {
        write(&home, "list.txt", list);
        ask(
            &computer,
            &format!("hunt list.txt --root {}", home.join("disk").display()),
        )
    };

    let (code, found) = hunt("pkg:npm/chalk@5.6.1\npkg:npm/debug@4.4.2\n");
    assert_eq!(
        (code, &found["packages"][0]["name"]),
        (Some(9), &json!("chalk")),
        "{found}"
    );
    assert_eq!(
        ask(
            &computer,
            &format!("hunt --run {}", found["run_id"].as_str().unwrap())
        ),
        (code, found)
    );
    assert_eq!(hunt("pkg:npm/chalk@5.6.2\n").0, Some(0));
    assert_eq!(hunt("pkg:npm/chalk@5.6.2\npkg:cargo/chalk@1.0.0\n").0, Some(10));
}
