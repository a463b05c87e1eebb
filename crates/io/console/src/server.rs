//! The listener, and the way of a request: the guard, a handler, the layout.

use std::{
    convert::Infallible,
    io,
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::{Duration, Instant},
};

use axum::{
    Router,
    body::Body,
    extract::Request,
    http::{HeaderValue, Method, StatusCode, header},
    response::{Html, IntoResponse, Redirect, Response},
};
use client::{Api, Client};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use proto::v1::{StatusReply, StatusRequest};
use tokio::{net::TcpListener, task::JoinSet, time::timeout};
use tower::ServiceExt;

use crate::{
    error::Error,
    guard::{self, Guard, Refusal, Verdict},
    layout::{self, Frame},
    live,
    page::{Page, SeeOther},
    pages, start,
    state::Console,
};

/// Further connections wait until one ends.
const CONNECTIONS_MAX: usize = 256;
/// How long a page waits to learn whether the cluster is stopped.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// A console that listens on the loopback interface.
pub struct Server {
    listener: TcpListener,
    links: Links,
}

/// Makes the links that sign a browser in.
#[derive(Clone)]
pub struct Links {
    address: SocketAddr,
    site: Arc<Site>,
}

pub(crate) struct Site {
    guard: Guard,
    console: Console,
    pages: Router,
    operator: String,
    cluster: String,
}

impl Server {
    /// Listens on `port`; 0 is any free one. Browsers may name it by a loopback name, or by one of `further_hosts`.
    ///
    /// # Errors
    /// The port cannot be used.
    pub async fn bind(client: Client, port: u16, further_hosts: &[String]) -> io::Result<Server> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        Server::on(listener, client, further_hosts)
    }

    /// Like [`Server::bind`], on a listener that was bound before.
    ///
    /// # Errors
    /// The listener is not on the loopback interface.
    pub fn on(listener: TcpListener, client: Client, further_hosts: &[String]) -> io::Result<Server> {
        let address = listener.local_addr()?;
        if !address.ip().is_loopback() {
            return Err(io::Error::other(
                "the console listens only on the loopback interface",
            ));
        }
        let spiffe = client.identity().spiffe();
        let (operator, cluster) = (spiffe.id().to_string(), spiffe.trust_domain().to_string());
        let console = Console::new(client);
        let pages = pages::routes().merge(start::routes());
        let site = Arc::new(Site {
            guard: Guard::new(further_hosts),
            pages: pages.with_state(console.clone()),
            console,
            operator,
            cluster,
        });
        Ok(Server {
            listener,
            links: Links { address, site },
        })
    }

    pub fn links(&self) -> Links {
        self.links.clone()
    }

    /// Answers requests. Dropping the future closes the port and every connection.
    pub async fn serve(self) -> Infallible {
        let mut connections = JoinSet::new();
        loop {
            while connections.try_join_next().is_some() {}
            if connections.len() >= CONNECTIONS_MAX {
                connections.join_next().await;
            }
            let Ok((stream, _)) = self.listener.accept().await else {
                // The peer has left, or this process has no file to spare. Both pass.
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            };
            let site = self.links.site.clone();
            let service = service_fn(move |request: hyper::Request<Incoming>| {
                let site = site.clone();
                async move {
                    let mut response = site.answer(request.map(Body::new)).await;
                    guard::protect(response.headers_mut());
                    Ok::<_, Infallible>(response)
                }
            });
            let mut http = http1::Builder::new();
            http.timer(TokioTimer::new());
            connections.spawn(http.serve_connection(TokioIo::new(stream), service));
        }
    }
}

impl Links {
    /// A link that works once, within ten minutes.
    pub fn issue(&self) -> String {
        let token = self.site.guard.new_token(Instant::now());
        format!("http://{}/?token={token}", self.address)
    }
}

impl Site {
    async fn answer(self: Arc<Self>, request: Request) -> Response {
        let address = match self.guard.judge(&request, Instant::now()) {
            Verdict::Refused(why) => return refuse(why),
            Verdict::Asset => return asset(request.uri().path()),
            Verdict::SignIn(cookie) => {
                return ([(header::SET_COOKIE, cookie)], self.enter(&request)).into_response();
            }
            Verdict::Inside(address) => address,
        };
        if let Some(page) = address.strip_prefix("live/") {
            return live::stream(self.clone(), page.to_owned());
        }
        let is_form = request.method() == Method::POST;
        let (mut response, status) = tokio::join!(self.handle(&address, request), self.status());
        if let Some(SeeOther(to)) = response.extensions().get() {
            return Redirect::to(&format!("{}{to}", self.guard.base)).into_response();
        }
        let Some(mut page) = response.extensions_mut().remove::<Page>() else {
            return response;
        };
        // Only what a `GET` shows can be asked for again.
        page.is_live &= !is_form;
        let frame = Frame {
            base: &self.guard.base,
            address: &address,
            operator: &self.operator,
            cluster: &self.cluster,
        };
        *response.body_mut() = layout::document(&frame, &page, status.as_ref()).into();
        let headers = response.headers_mut();
        headers.remove(header::CONTENT_LENGTH);
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("text/html; charset=utf-8"),
        );
        response
    }

    /// Leads to the first page. After a link on another site or in a file, a redirect would not carry the strict cookie.
    fn enter(&self, request: &Request) -> Response {
        if request
            .headers()
            .get("sec-fetch-site")
            .is_none_or(|site| site != "cross-site")
        {
            return Redirect::to(&self.guard.base).into_response();
        }
        let refresh = [(header::REFRESH, format!("0; url={}", self.guard.base))];
        (
            refresh,
            Html(layout::outside("Signed in", "the console opens now")),
        )
            .into_response()
    }

    /// The answer of the handler at `address`, below the prefix.
    pub(crate) async fn handle(&self, address: &str, mut request: Request) -> Response {
        match format!("/{address}").parse() {
            Ok(uri) => *request.uri_mut() = uri,
            Err(_) => return StatusCode::BAD_REQUEST.into_response(),
        }
        let Ok(response) = self.pages.clone().oneshot(request).await;
        // The router itself refuses a wrong method, and an id of the wrong type.
        match response.status().is_client_error() && response.extensions().get::<Page>().is_none() {
            true => no_such_page().into_response(),
            false => response,
        }
    }

    /// None if the cluster does not say. The page's own calls report why.
    pub(crate) async fn status(&self) -> Option<StatusReply> {
        let mut client = self.console.client();
        let status = timeout(STATUS_TIMEOUT, client.call(Api::status, &StatusRequest {})).await;
        status.ok()?.ok()
    }
}

fn no_such_page() -> Error {
    Error::not_found("there is no such page", "choose one in the navigation")
}

fn refuse(why: Refusal) -> Response {
    const NEW_LINK: &str =
        "press Enter in the terminal where `cordon ui` runs, and open the link that it prints";
    let (status, title, advice) = match why {
        Refusal::Host => (
            StatusCode::FORBIDDEN,
            "This name is not allowed",
            "use 127.0.0.1 or localhost, or start `cordon ui` with `--allow-host NAME`",
        ),
        Refusal::Origin => (
            StatusCode::FORBIDDEN,
            "This request came from another site",
            "nothing was done: the console takes only its own forms",
        ),
        Refusal::Token => (
            StatusCode::UNAUTHORIZED,
            "This link was used, or has expired",
            NEW_LINK,
        ),
        Refusal::Session => (StatusCode::UNAUTHORIZED, "You are not signed in", NEW_LINK),
    };
    (status, Html(layout::outside(title, advice))).into_response()
}

fn asset(path: &str) -> Response {
    let (kind, text) = match path {
        "/assets/console.css" => ("text/css; charset=utf-8", include_str!("../assets/console.css")),
        "/assets/console.js" => (
            "text/javascript; charset=utf-8",
            include_str!("../assets/console.js"),
        ),
        "/assets/icon.svg" => ("image/svg+xml", include_str!("../assets/icon.svg")),
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}
