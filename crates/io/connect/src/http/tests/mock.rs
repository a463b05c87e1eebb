//! A server that answers with any bytes, and a connection to it.

use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use crate::{Call, CallError, Connections, ReadDeadline};

pub const HOST: &str = "127.0.101.1";
pub const SECRET: &str = "correct/horse+battery";

pub(crate) struct Mock {
    pub url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Mock {
    /// Gives one answer for each connection. The last answer repeats.
    pub async fn start(answers: &[String]) -> Mock {
        Mock::with_tls(None, answers).await
    }

    pub(crate) async fn with_tls(tls: Option<TlsAcceptor>, answers: &[String]) -> Mock {
        let listener = TcpListener::bind((HOST, 0)).await.unwrap();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://{}", listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let (seen, answers) = (requests.clone(), answers.to_vec());
        tokio::spawn(async move {
            for answer in answers.iter().chain(answers.last().into_iter().cycle()) {
                let (stream, _) = listener.accept().await.unwrap();
                let served = async {
                    match &tls {
                        Some(tls) => serve(tls.accept(stream).await?, answer, &seen).await,
                        None => serve(stream, answer, &seen).await,
                    }
                };
                // Clients that give up are part of the tests.
                served.await.ok();
            }
        });
        Mock { url, requests }
    }

    /// Each request as it arrived, with its head and body.
    pub fn requests(&self) -> Vec<String> {
        self.requests.lock().clone()
    }
}

async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    answer: &str,
    seen: &Mutex<Vec<String>>,
) -> std::io::Result<()> {
    let (mut stream, mut request) = (BufReader::new(stream), String::new());
    while stream.read_line(&mut request).await? > 2 {}
    let length = request
        .lines()
        .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    (&mut stream)
        .take(length.unwrap_or(0))
        .read_to_string(&mut request)
        .await?;
    seen.lock().push(request);
    stream.write_all(answer.as_bytes()).await?;
    stream.shutdown().await
}

pub fn answer(status: u16, headers: &[&str], body: &str) -> String {
    let headers: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
    format!(
        "HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {}\r\n{headers}\r\n{body}",
        body.len()
    )
}

pub fn ok(body: Value) -> String {
    answer(200, &["content-type: application/json"], &body.to_string())
}

pub(crate) fn half_a_body() -> String {
    ok(json!({"cut": "here"})).replace("here\"}", "")
}

/// A URL at which connections are refused while the socket lives.
pub fn down() -> (String, tokio::net::TcpSocket) {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(format!("{HOST}:0").parse().unwrap()).unwrap();
    (format!("http://{}", socket.local_addr().unwrap()), socket)
}

/// The connection `tool`. Its folder has the file `secret`.
pub(crate) struct Tool {
    pub connections: Connections,
    folder: TempDir,
}

impl Tool {
    pub fn new(url: &str, keys: &str) -> Tool {
        Tool::with_files(&format!("url = '{url}'\n{keys}"), &[])
    }

    pub(crate) fn with_files(keys: &str, files: &[(&str, &str)]) -> Tool {
        let mut tool = Tool {
            connections: Connections::default(),
            folder: tempfile::tempdir().unwrap(),
        };
        let home = tool.folder.path().join("home");
        certs::files::make_private_folder(&home).unwrap();
        for (name, text) in [("secret", SECRET)].iter().chain(files) {
            tool.write(name, text);
        }
        tool.connections = Connections::from_toml(&home, &format!("[tool]\n{keys}")).unwrap();
        tool
    }

    pub fn write(&self, name: &str, text: &str) {
        let path = self.folder.path().join("home").join(name);
        certs::files::replace(&path, text.as_bytes(), certs::files::SECRET_MODE).unwrap();
    }

    pub async fn call(&self, action: &str, parameters: Value) -> Result<Value, CallError> {
        self.call_until(action, parameters, ReadDeadline::default()).await
    }

    pub(crate) async fn call_until(
        &self,
        action: &str,
        parameters: Value,
        read_deadline: ReadDeadline,
    ) -> Result<Value, CallError> {
        let call = Call {
            action,
            parameters: &parameters,
            idempotency_key: "key",
            read_deadline,
            evidence: None,
        };
        self.connections.call("tool", &call).await
    }

    pub(crate) async fn preflight(&self) -> Result<String, CallError> {
        self.connections.get("tool")?.preflight().await
    }

    pub async fn send(&self, method: &str) -> Result<Value, CallError> {
        self.call("http.call", json!({"method": method, "path": "/x"}))
            .await
    }
}

/// The error's code, with `?` if the effect is unknown.
pub fn end(result: Result<Value, CallError>) -> String {
    match result {
        Ok(_) => "ok".to_owned(),
        Err(error) if error.effect_unknown => error.code + "?",
        Err(error) => error.code,
    }
}
