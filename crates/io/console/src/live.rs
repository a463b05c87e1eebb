//! Pages that keep themselves up to date, by server-sent events.
//!
//! `live/ADDRESS` calls the handler of `ADDRESS` again and again. So a page has one template, and nothing to subscribe to.
//!
//! | event | data |
//! |---|---|
//! | `page` | what is inside `main` now, as a JSON string |
//! | `same` | nothing has changed |
//! | `lost` | the cluster does not answer; why, as a JSON string |
//! | `done` | the page will not change again |
//! | `ended` | the session or its certificate has ended, so the browser must load the page again |

use std::{convert::Infallible, sync::Arc, time::Duration};

use axum::{
    extract::Request,
    response::{IntoResponse, Response, Sse, sse::Event},
};
use client::ErrorKind;
use futures::{SinkExt, StreamExt, channel::mpsc};
use serde_json::Value;
use tokio::{
    sync::OwnedSemaphorePermit,
    time::{Instant, sleep, timeout},
};

use crate::{error::Error, layout, page::Page, site::Site};

pub const PREFIX: &str = "live/";
/// The pause between two looks is four times as long as a look took, within these bounds.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// After this long without an answer, the page says that it may be out of date.
const PATIENCE: Duration = Duration::from_secs(5);

type Events = mpsc::Sender<Event>;

pub fn stream(site: Arc<Site>, address: String, place: OwnedSemaphorePermit) -> Response {
    let (sender, receiver) = mpsc::channel(0);
    // The stream drives the loop, so both end when the browser leaves.
    let looks =
        futures::stream::once(follow(site, address, sender, place)).filter_map(|_| std::future::ready(None));
    let events = Sse::new(futures::stream::select(receiver, looks).map(Ok::<_, Infallible>));
    // nginx would hold the events back.
    ([("x-accel-buffering", "no")], events).into_response()
}

/// The stream for a browser whose session has ended.
pub fn ended() -> Response {
    Sse::new(futures::stream::iter([Ok::<_, Infallible>(event("ended", ""))])).into_response()
}

async fn follow(
    site: Arc<Site>,
    address: String,
    mut events: Events,
    _place: OwnedSemaphorePermit,
) -> Result<(), mpsc::SendError> {
    let mut shown = String::new();
    loop {
        let began = Instant::now();
        let mut look =
            Box::pin(async { tokio::join!(site.handle(&address, Request::default()), site.status()) });
        let (mut response, status) = loop {
            match timeout(PATIENCE, &mut look).await {
                Ok(answer) => break answer,
                Err(_) => events.send(event("lost", "")).await?,
            }
        };
        let page = response.extensions_mut().remove::<Page>();
        let lost = response.extensions_mut().remove::<Error>();
        let has_failed = lost.is_some() || status.is_none();
        if has_failed && site.console.session_id.is_some() && site.is_refused().await {
            return events.send(event("ended", "")).await;
        }
        match (page, lost.filter(|error| error.0.kind == ErrorKind::Unavailable)) {
            (_, Some(error)) => events.send(event("lost", &error.0.message)).await?,
            (Some(page), None) => {
                let main = layout::main(&page, status.as_ref());
                let news = if main == shown {
                    event("same", "")
                } else {
                    event("page", &main)
                };
                events.send(news).await?;
                shown = main;
                if !page.is_live {
                    return events.send(event("done", "")).await;
                }
            }
            (None, None) => return events.send(event("done", "")).await,
        }
        sleep((began.elapsed() * 4).clamp(PAUSE_MIN, PAUSE_MAX)).await;
    }
}

fn event(name: &str, text: &str) -> Event {
    Event::default().event(name).data(Value::from(text).to_string())
}
