//! Serves metrics and probes over plain HTTP. It changes nothing, and asks for no credentials.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use http::header::{ALLOW, CONTENT_TYPE};
use http::{HeaderValue, Method, Response, StatusCode};
use http_body_util::Full;
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use prometheus_client::encoding::prometheus_text;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::Monitor;
use crate::raft::ReadError;

/// Open connections. The oldest makes room for a new one, so silent clients cannot lock a probe out.
const METRICS_CONNECTIONS_MAX: usize = 64;
/// The life of a connection. It carries one request.
const METRICS_REQUEST_MAX: Duration = Duration::from_secs(30);
const HEADERS_BYTES_MAX: usize = 16 << 10;
/// The pause after an accept has failed, mostly for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
const STARTING: &str = "this coordinator is opening its data";

/// Answers the requests. It serves before the node has started, because opening a large state takes time.
pub(crate) struct Endpoints {
    monitor: OnceLock<Arc<Monitor>>,
    /// One scrape at a time, so that a hanging disk holds one thread only.
    scraping: Arc<Semaphore>,
}

impl Endpoints {
    pub fn new() -> Arc<Endpoints> {
        Arc::new(Endpoints {
            monitor: OnceLock::new(),
            scraping: Arc::new(Semaphore::new(1)),
        })
    }

    /// Says that the node has started.
    pub fn attach(&self, monitor: Arc<Monitor>) {
        self.monitor.get_or_init(|| monitor);
    }

    /// Serves until it is dropped.
    pub async fn serve(self: Arc<Self>, listener: TcpListener) {
        let (mut connections, mut open) = (JoinSet::new(), VecDeque::<AbortHandle>::new());
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    while connections.try_join_next().is_some() {}
                    open.retain(|connection| !connection.is_finished());
                    if open.len() >= METRICS_CONNECTIONS_MAX
                        && let Some(oldest) = open.pop_front()
                    {
                        oldest.abort();
                    }
                    open.push_back(connections.spawn(self.clone().connection(stream)));
                }
                Err(error) => {
                    tracing::warn!(%error, "a connection for metrics could not be accepted");
                    sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    async fn connection(self: Arc<Self>, stream: TcpStream) {
        let service = hyper::service::service_fn(move |request| {
            let (endpoints, (head, _body)) = (self.clone(), request.into_parts());
            async move { Ok::<_, Infallible>(endpoints.answer(&head.method, head.uri.path()).await) }
        });
        let serving = http1::Builder::new()
            .keep_alive(false)
            .half_close(true)
            .max_buf_size(HEADERS_BYTES_MAX)
            .serve_connection(TokioIo::new(stream), service);
        match timeout(METRICS_REQUEST_MAX, serving).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::debug!(%error, "a connection for metrics failed"),
            Err(_) => tracing::debug!("a connection for metrics ran out of time"),
        }
    }

    async fn answer(&self, method: &Method, path: &str) -> Response<Full<Bytes>> {
        if !matches!(*method, Method::GET | Method::HEAD) {
            let mut response = line(StatusCode::METHOD_NOT_ALLOWED, "use GET");
            let allowed = HeaderValue::from_static("GET, HEAD");
            response.headers_mut().insert(ALLOW, allowed);
            return response;
        }
        match (path.trim_end_matches('/'), self.monitor.get()) {
            ("/livez", _) => line(StatusCode::OK, "ok"),
            ("/readyz" | "/metrics", None) => line(StatusCode::SERVICE_UNAVAILABLE, STARTING),
            ("/readyz", Some(monitor)) => match check_ready(monitor).await {
                Ok(()) => line(StatusCode::OK, "ok"),
                Err(why) => line(StatusCode::SERVICE_UNAVAILABLE, &why),
            },
            ("/metrics", Some(monitor)) => self.scrape(monitor.clone()).await,
            _ => line(
                StatusCode::NOT_FOUND,
                "there are only /metrics, /livez and /readyz",
            ),
        }
    }

    async fn scrape(&self, monitor: Arc<Monitor>) -> Response<Full<Bytes>> {
        let turn = self.scraping.clone().acquire_owned().await;
        let rendering = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            monitor.render()
        });
        match rendering.await {
            Ok(Ok(text)) => respond(StatusCode::OK, prometheus_text::CONTENT_TYPE, text),
            Ok(Err(error)) => line(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string()),
            Err(error) => line(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string()),
        }
    }
}

/// A node is ready if it could answer an operator now: a majority confirms the leader, and the node has caught up.
async fn check_ready(monitor: &Monitor) -> Result<(), String> {
    let raft = monitor.actions.control.raft();
    let read = timeout(raft.peer_patience() / 2, raft.read_index()).await;
    match read {
        Ok(Ok(_)) if raft.with_state(|state| state.cluster().is_some()) => Ok(()),
        Ok(Ok(_)) => Err("the cluster is being founded".to_owned()),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) if raft.status().is_stale => Err(ReadError::DiskHangs.to_string()),
        Err(_) => Err("no leader answered, or this coordinator is still catching up".to_owned()),
    }
}

fn line(status: StatusCode, text: &str) -> Response<Full<Bytes>> {
    respond(status, "text/plain; charset=utf-8", format!("{text}\n"))
}

fn respond(status: StatusCode, content_type: &'static str, body: String) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::from(body));
    *response.status_mut() = status;
    let content_type = HeaderValue::from_static(content_type);
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    response
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn listener_of_a_starting_node_answers_in_spite_of_silent_clients() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(Endpoints::new().serve(listener));
        let mut silent = Vec::new();
        for _ in 0..=METRICS_CONNECTIONS_MAX {
            silent.push(TcpStream::connect(address).await.unwrap());
        }
        for (request, status) in [
            ("GET /livez", "200"),
            ("HEAD /livez?verbose", "200"),
            ("GET /readyz", "503"),
            ("GET /metrics", "503"),
            ("GET /", "404"),
            ("POST /livez", "405"),
            ("not a request", "400"),
        ] {
            let (mut stream, mut answer) = (TcpStream::connect(address).await.unwrap(), String::new());
            let request = format!("{request} HTTP/1.1\r\n\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            stream.read_to_string(&mut answer).await.unwrap();
            assert!(
                answer.starts_with(&format!("HTTP/1.1 {status}")),
                "{request}: {answer}"
            );
        }
        let closed = timeout(METRICS_REQUEST_MAX / 2, silent[0].read(&mut [0])).await;
        assert_eq!(closed.unwrap().unwrap(), 0);
    }
}
