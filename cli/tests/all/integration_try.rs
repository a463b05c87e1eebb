//! `integration try` against a server.

use std::io::{BufRead as _, BufReader, Write as _};
use std::{net::TcpListener, process::Command};

use serde_json::{Value, json};

#[test]
fn integration_try_calls_a_server_without_a_cluster() {
    let (folder, listener) = (
        tempfile::tempdir().unwrap(),
        TcpListener::bind("127.0.0.1:0").unwrap(),
    );
    let address = listener.local_addr().unwrap();
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
        let body = json!({"items": [{"id": "t1", "active": true}]});
        write!(stream, "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{body}").unwrap();
        head.join("\n")
    });
    let cordon = |line: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cordon"));
        let output = command
            .args(line.split(' '))
            .current_dir(&folder)
            .env_clear()
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        output.stdout
    };
    std::fs::write(folder.path().join("token"), "test-token").unwrap();
    cordon("integration new shop");
    let output = cordon(&format!(
        "integration try shop.yaml shop.list_tokens -o json --set url=http://{address} --set token_file=token -- user=7"
    ));
    assert_eq!(
        serde_json::from_slice::<Value>(&output).unwrap(),
        json!({"ids": ["t1"]})
    );
    let head = server.join().unwrap();
    assert!(
        head.starts_with("GET /v1/users/7/tokens ") && head.contains("Bearer test-token"),
        "{head}"
    );
}
