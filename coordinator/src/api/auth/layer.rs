//! The tower layer that admits or refuses each call before its handler sees it.

use std::task::{Context, Poll};

use certs::tls::Peer;
use futures::future::BoxFuture;
use http_body_util::BodyExt as _;
use tonic::body::Body;
use tower::{Layer, Service};

use super::{Authorizer, table};
use crate::error::ApiError;

impl<S> Layer<S> for Authorizer {
    type Service = Authorized<S>;

    fn layer(&self, inner: S) -> Authorized<S> {
        Authorized {
            authorizer: self.clone(),
            inner,
        }
    }
}

/// A service behind the authorization layer.
#[derive(Clone)]
pub(crate) struct Authorized<S> {
    authorizer: Authorizer,
    inner: S,
}

impl<S> Service<http::Request<Body>> for Authorized<S>
where
    S: Service<http::Request<Body>, Response = http::Response<Body>> + Clone + Send + 'static,
    S::Future: Send,
{
    type Response = http::Response<Body>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Self::Response, S::Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        // The call goes to the service that was polled ready, and a clone takes its place.
        let clone = self.clone();
        let Authorized {
            authorizer,
            mut inner,
        } = std::mem::replace(self, clone);
        Box::pin(async move {
            let (mut head, body) = request.into_parts();
            let Some(peer) = head.extensions.get::<Peer>() else {
                return Ok(tonic::Status::from(ApiError::NotAllowed).into_http());
            };
            let path = head.uri.path();
            let share = peer.leaf.as_deref().and_then(|leaf| authorizer.share_of(leaf));
            // Calls that will be refused count too. All unknown paths count as one RPC.
            let method = table::row(path).and(path.rsplit('/').next()).unwrap_or_default();
            let place = match &share {
                Some(share) => Some(share.enter(method).await),
                None => None,
            };
            match authorizer.admit(path, peer).await {
                Ok(caller) => head.extensions.insert(caller),
                Err(error) => return Ok(tonic::Status::from(error).into_http()),
            };
            if let Some(share) = share {
                head.extensions.insert(share);
            }
            let response = inner.call(http::Request::from_parts(head, body)).await?;
            let Some(place) = place else { return Ok(response) };
            // A stream keeps its place until its body is dropped.
            Ok(response.map(|body| {
                Body::new(body.map_frame(move |frame| {
                    let _held = &place;
                    frame
                }))
            }))
        })
    }
}
