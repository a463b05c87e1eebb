//! The page on which a person without a role answers a `person.ask`: `/answers/TOKEN`.
//!
//! Mail scanners and chat previews open links, so only a `POST` answers. A token is a signed [`Link`], and the signature
//! is checked before anything else is read.

use std::net::IpAddr;
use std::time::Duration;

use aws_lc_rs::hmac;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use bytes::Bytes;
use catalogue::person::Ask;
use engine::command::links::{Link, LinkCommand};
use engine::id::{AttemptKey, RequestId, TaskKey};
use engine::{Actor, Command, Envelope, Reply, Timestamp};
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY};
use http::{Method, Response, StatusCode};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use maud::{DOCTYPE, Markup, html};

use super::Hooks;
use crate::doubt::host_in_doubt;

pub(super) const PATH: &str = "/answers/";
const FORM_BYTES_MAX: usize = 64;
const FORM_WITHIN: Duration = Duration::from_secs(5);
const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'";
const STYLE: &str = ":root{color-scheme:light dark}body{font:1.1rem/1.5 system-ui,sans-serif;max-width:34rem;margin:10vh auto;\
    padding:0 1rem}h1{font-size:1.3rem}p{white-space:pre-line;overflow-wrap:anywhere}\
    button{font:inherit;min-width:7rem;padding:.7rem 1.2rem;margin:0 .7rem .7rem 0}";

/// A status, and what the person reads.
type Notice = (StatusCode, &'static str);
const UNKNOWN: Notice = (
    StatusCode::NOT_FOUND,
    "This link is not valid. Check that you have copied all of it.",
);
const CLOSED: Notice = (
    StatusCode::GONE,
    "This question has been answered, or has expired. If you did not answer it, or chose the wrong answer, tell your security team.",
);
const IN_DOUBT: Notice = (
    StatusCode::FORBIDDEN,
    "This question is about the computer from which you have opened the link. Open it on your phone or on your own computer.",
);
const NO_CHOICE: Notice = (
    StatusCode::BAD_REQUEST,
    "No answer was chosen. Open the link again, and choose one.",
);
const UNAVAILABLE: Notice = (
    StatusCode::SERVICE_UNAVAILABLE,
    "This did not work. Please open the link again in a minute.",
);

impl Hooks {
    /// The address of a link. None: this node has no listener.
    pub(crate) fn answer_url(&self, link: Link) -> Option<String> {
        let AttemptKey {
            task: TaskKey { run, step, item },
            attempt,
            token,
        } = link.attempt;
        let signed = format!("{run}.{step}.{item}.{attempt}.{token}.{}", link.until.0);
        let tag = hmac::sign(
            &key_of(&self.sealer.0.get().issuers.coordinator),
            signed.as_bytes(),
        );
        Some(format!(
            "{}{PATH}{}.{signed}",
            self.origin()?,
            BASE64_URL_SAFE_NO_PAD.encode(tag)
        ))
    }

    pub(super) async fn answer_page(
        &self,
        token: &str,
        caller: IpAddr,
        method: &Method,
        body: &mut Incoming,
    ) -> Response<Full<Bytes>> {
        let (status, content) = match self.show_or_answer(token, caller, method, body).await {
            Ok(content) => (StatusCode::OK, content),
            Err((status, text)) => (status, html! { p { (text) } }),
        };
        let title = "A question from your security team";
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head { meta name="viewport" content="width=device-width, initial-scale=1"; title { (title) } style { (STYLE) } }
                body { main { h1 { (title) } (content) } }
            }
        };
        Response::builder()
            .status(status)
            .header(CONTENT_TYPE, "text/html; charset=utf-8")
            .header(CONTENT_SECURITY_POLICY, POLICY)
            .header(REFERRER_POLICY, "no-referrer")
            .header(CACHE_CONTROL, "no-store")
            .body(page.into_string().into())
            .expect("the headers are valid")
    }

    async fn show_or_answer(
        &self,
        token: &str,
        caller: IpAddr,
        method: &Method,
        body: &mut Incoming,
    ) -> Result<Markup, Notice> {
        // A connection that closes with an unread body may lose the response.
        let form = tokio::time::timeout(FORM_WITHIN, Limited::new(body, FORM_BYTES_MAX).collect()).await;
        let form = form.ok().and_then(Result::ok).ok_or(NO_CHOICE)?.to_bytes();
        let link = self.verify(token).ok_or(UNKNOWN)?;
        let _permit = self.lookups.try_acquire().map_err(unavailable)?;
        let now = self.control.raft().now();
        let call = self
            .control
            .query(|state| state.question_of(link, now))
            .await
            .map_err(unavailable)?
            .ok_or(CLOSED)?;
        let is_in_doubt = self.control.local(|state| {
            let asked = state.notices().all().find(|notice| {
                (notice.question.as_ref()).is_some_and(|question| question.run == link.attempt.task.run)
            });
            asked.is_some_and(|notice| host_in_doubt(state, notice, caller).is_some())
        });
        if is_in_doubt {
            return Err(IN_DOUBT);
        }
        let Ask {
            question, choices, ..
        } = serde_json::from_str(&call.parameters).map_err(unavailable)?;
        if method != Method::POST {
            return Ok(html! {
                p { (question) }
                form method="post" {
                    @for (number, choice) in choices.iter().enumerate() { button name="choice" value=(number) { (choice) } }
                }
            });
        }
        let number = (0..choices.len()).find(|number| form == format!("choice={number}"));
        let answer = &choices[number.ok_or(NO_CHOICE)?];
        let envelope = Envelope {
            request: Some(RequestId(uuid::Uuid::now_v7())),
            actor: Actor::Node(self.control.node()),
            command: Command::Link(LinkCommand::Answered(link, answer.clone())),
        };
        match self.control.submit(envelope).await.map_err(unavailable)?.1 {
            Reply::Done => Ok(html! { p { "Thank you. Your answer is recorded: " strong { (answer) } } }),
            _ => Err(CLOSED),
        }
    }

    fn verify(&self, token: &str) -> Option<Link> {
        let (tag, signed) = token.split_once('.')?;
        let (tag, authorities) = (BASE64_URL_SAFE_NO_PAD.decode(tag).ok()?, self.sealer.0.get());
        authorities
            .coordinator_cas()
            .find(|ca| hmac::verify(&key_of(ca), signed.as_bytes(), &tag).is_ok())?;
        let [run, step, item, attempt, token, until] = Vec::from_iter(signed.split('.'))[..] else {
            return None;
        };
        let task = TaskKey {
            run: run.parse().ok()?,
            step: step.parse().ok()?,
            item: item.parse().ok()?,
        };
        Some(Link {
            attempt: AttemptKey {
                task,
                attempt: attempt.parse().ok()?,
                token: token.parse().ok()?,
            },
            until: Timestamp(until.parse().ok()?),
        })
    }
}

fn key_of(coordinator_ca: &certs::IssuingCa) -> hmac::Key {
    hmac::Key::new(
        hmac::HMAC_SHA256,
        &coordinator_ca.derive_key("cordon links to questions"),
    )
}

fn unavailable(error: impl std::fmt::Display) -> Notice {
    tracing::warn!(%error, "the link to a question could not be served");
    UNAVAILABLE
}
