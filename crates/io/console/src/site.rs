//! The pages of one person, and the way of a request that was let in: a handler, then the layout.

use std::{sync::Arc, time::Duration};

use axum::{
    Router,
    extract::Request,
    http::{HeaderValue, Method, StatusCode, header},
    response::{IntoResponse, Redirect, Response},
};
use client::{Api, ErrorKind};
use proto::v1::{StatusReply, StatusRequest};
use tokio::{sync::Semaphore, time::timeout};
use tower::ServiceExt;

use crate::{
    error::Error,
    layout::{self, Frame},
    listener::SignedIn,
    live,
    page::{Page, SeeOther},
    pages, start,
    state::Console,
};

/// How long a page waits to learn whether the cluster is stopped.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
/// Requests of one session that are answered at once. Further ones wait.
const SESSION_REQUESTS_MAX: usize = 8;
/// Live pages of one session. Further ones try again.
const LIVE_PAGES_MAX: usize = 16;

/// Nothing in it is shared between people, so no kept plan or answer can cross a scope.
pub struct Site {
    pub console: Console,
    /// The prefix of all addresses. It begins and ends with a slash.
    base: String,
    pages: Router,
    operator: String,
    cluster: String,
    requests: Semaphore,
    live_pages: Arc<Semaphore>,
}

impl Site {
    pub fn new(console: Console, base: String) -> Arc<Site> {
        let spiffe = console.client().identity().spiffe().clone();
        Arc::new(Site {
            pages: pages::routes().merge(start::routes()).with_state(console.clone()),
            console,
            base,
            operator: spiffe.id().to_owned(),
            cluster: spiffe.trust_domain().to_owned(),
            requests: Semaphore::new(SESSION_REQUESTS_MAX),
            live_pages: Arc::new(Semaphore::new(LIVE_PAGES_MAX)),
        })
    }

    /// Answers a request for `address`, below the prefix.
    pub async fn answer(self: Arc<Self>, address: &str, request: Request) -> Response {
        let mut response = match address.strip_prefix(live::PREFIX) {
            None => self.document(address, request).await,
            Some(page) => match self.live_pages.clone().try_acquire_owned() {
                Ok(place) => live::stream(self, page.to_owned(), place),
                Err(_) => StatusCode::TOO_MANY_REQUESTS.into_response(),
            },
        };
        response.extensions_mut().insert(SignedIn);
        response
    }

    /// Whether the cluster says that it does not accept the certificate.
    pub async fn is_refused(&self) -> bool {
        let mut client = self.console.client();
        let status = timeout(STATUS_TIMEOUT, client.call(Api::status, &StatusRequest {})).await;
        matches!(status, Ok(Err(error)) if error.kind == ErrorKind::Denied)
    }

    async fn document(&self, address: &str, request: Request) -> Response {
        let _place = self.requests.acquire().await;
        let is_form = request.method() == Method::POST;
        let (mut response, status) = tokio::join!(self.handle(address, request), self.status());
        if let Some(SeeOther(to)) = response.extensions().get() {
            return Redirect::to(&format!("{}{to}", self.base)).into_response();
        }
        let Some(mut page) = response.extensions_mut().remove::<Page>() else {
            return response;
        };
        // Only what a `GET` shows can be asked for again.
        page.is_live &= !is_form;
        let frame = Frame {
            base: &self.base,
            address,
            can_sign_out: self.console.session_id.is_some(),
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

    /// The answer of the handler at `address`, below the prefix.
    pub async fn handle(&self, address: &str, mut request: Request) -> Response {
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
    pub async fn status(&self) -> Option<StatusReply> {
        let mut client = self.console.client();
        let status = timeout(STATUS_TIMEOUT, client.call(Api::status, &StatusRequest {})).await;
        status.ok()?.ok()
    }
}

fn no_such_page() -> Error {
    Error::not_found("there is no such page", "choose one in the navigation")
}

/// A file that is the same for everybody.
pub fn asset(path: &str) -> Response {
    let (kind, text) = match path {
        "/assets/console.css" => (
            "text/css; charset=utf-8",
            concat!(
                include_str!("../assets/console.css"),
                include_str!("../assets/incident.css")
            ),
        ),
        "/assets/console.js" => (
            "text/javascript; charset=utf-8",
            include_str!("../assets/console.js"),
        ),
        "/assets/icon.svg" => ("image/svg+xml", include_str!("../assets/icon.svg")),
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    ([(header::CONTENT_TYPE, kind)], text).into_response()
}
