//! Serves the installer's files on the enrolment listener, as plain HTTP: `GET /install/SHA256`.
//!
//! The files are evidence, so each coordinator can serve them. They hold no secret, and hosts check their hashes.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use bytes::Bytes;
use engine::id::Digest;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::{Full, StreamBody};
use hyper::body::Frame;
use program::refusal_limit::Refusals;
use proto::limits::INSTALLER_SUBMISSION;
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::body::Body;

use super::auth::Caller;
use crate::control::Control;
use crate::evidence::Evidence;

/// The downloads that run at once. Others wait.
const DOWNLOADS_MAX: usize = 32;
/// A download is cut off after this time, so that a client that does not read gives its place up.
const DOWNLOAD_WITHIN: Duration = Duration::from_secs(600);

/// The hash in the path of a download.
pub(super) fn file_at(path: &str) -> Option<Digest> {
    path.strip_prefix("/install/")?.parse().ok()
}

/// The service. Clones share its limits.
#[derive(Clone)]
pub(crate) struct InstallerFiles {
    control: Control,
    evidence: Evidence,
    places: Arc<Semaphore>,
    refusals: Arc<Refusals>,
}

impl InstallerFiles {
    pub fn new(control: Control, evidence: Evidence) -> InstallerFiles {
        InstallerFiles {
            control,
            evidence,
            places: Arc::new(Semaphore::new(DOWNLOADS_MAX)),
            refusals: Arc::default(),
        }
    }

    async fn answer(self, request: http::request::Parts) -> Result<Response<Body>, StatusCode> {
        let (Some(Caller::Nobody { addr }), Some(digest)) =
            (request.extensions.get(), file_at(request.uri.path()))
        else {
            return Err(StatusCode::NOT_FOUND);
        };
        if request.method != Method::GET {
            return Err(StatusCode::METHOD_NOT_ALLOWED);
        }
        let is_served = |state: &engine::State| {
            (state.submitted_as(&digest)).any(|record| record.submission == INSTALLER_SUBMISSION)
        };
        if !self.control.local(is_served) {
            if !self.refusals.is_within_limit(addr.ip(), Instant::now()) {
                return Err(StatusCode::TOO_MANY_REQUESTS);
            }
            if !self.control.query(is_served).await.map_err(unavailable)? {
                self.refusals.charge(addr.ip(), Instant::now());
                return Err(StatusCode::NOT_FOUND);
            }
        }
        self.download(digest).await
    }

    async fn download(self, digest: Digest) -> Result<Response<Body>, StatusCode> {
        let place = self.places.acquire_owned().await.map_err(unavailable)?;
        let mut content = self.evidence.read(digest, 0).await.map_err(unavailable)?;
        let size_bytes = content.size_bytes;
        let (sender, frames) = mpsc::channel::<Result<Frame<Bytes>, Status>>(1);
        // A task of its own, because nothing polls the body of a client that has stopped reading.
        tokio::spawn(tokio::time::timeout(DOWNLOAD_WITHIN, async move {
            let _place = place;
            while let Some(chunk) = content.data.next().await {
                let frame = chunk
                    .map(Frame::data)
                    .map_err(|error| Status::data_loss(error.to_string()));
                if sender.send(frame).await.is_err() {
                    return;
                }
            }
        }));
        let mut response = Response::new(Body::new(StreamBody::new(ReceiverStream::new(frames))));
        response
            .headers_mut()
            .insert(header::CONTENT_LENGTH, size_bytes.into());
        Ok(response)
    }
}

impl tonic::server::NamedService for InstallerFiles {
    const NAME: &'static str = "install";
}

impl tower::Service<Request<Body>> for InstallerFiles {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let answer = self.clone().answer(request.into_parts().0);
        Box::pin(async move {
            Ok(answer.await.unwrap_or_else(|status| {
                let mut response = Response::new(Body::new(Full::new(Bytes::from(format!("{status}\n")))));
                *response.status_mut() = status;
                response
            }))
        })
    }
}

/// The caller is anonymous, so only the log has the reason.
fn unavailable(error: impl std::fmt::Display) -> StatusCode {
    tracing::info!(%error, "cannot serve a file of the installer");
    StatusCode::SERVICE_UNAVAILABLE
}
