//! `session pair|list|revoke`.

use std::io::{self, IsTerminal as _};

use client::{Api, Client, request_id, view};
use engine::limits::PAIRING_MINUTES;
use proto::v1::{EndSessionsRequest, ListSessionsRequest, PairDeviceReply, PairDeviceRequest};
use qrcode::{QrCode, render::unicode::Dense1x2};
use sha2::{Digest as _, Sha256};

use super::warn;
use crate::{
    args::Session,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, column, moment, plural},
};

client::view! {
    struct Pairing(reply: &PairDeviceReply, code: &str) {
        #[serde(flatten)] session: view::ConsoleSession = view::ConsoleSession::new(&reply.session.clone().unwrap_or_default()),
        /// Browsers do not send a fragment, so no proxy logs the code.
        url: String = format!("{}/pair#{code}", reply.url),
    }
}

pub async fn run(out: Output, client: &mut Client, command: Session) -> Result<u8> {
    match command {
        Session::Pair { device, valid } => pair(out, client, device, valid).await?,
        Session::List => list(out, client).await?,
        Session::Revoke { id, all } => revoke(out, client, id.unwrap_or(0), all).await?,
    }
    Ok(exit_codes::OK)
}

async fn pair(out: Output, client: &mut Client, device: String, valid_ms: u64) -> Result<()> {
    let code = hex::encode(rand::random::<[u8; 16]>());
    let request = PairDeviceRequest {
        device,
        code_sha256: hex::encode(Sha256::digest(&code)),
        valid_ms,
        request_id: request_id(),
    };
    let pairing = Pairing::new(&client.call(Api::pair_device, &request).await?, &code);
    let Pairing { session, url } = &pairing;
    let text = format!(
        "{}\nScan this within {PAIRING_MINUTES} minutes, or open\n  {}\n\
         The first browser that does acts as {} until {}. `cordon session revoke {}` ends that.\n",
        qr_code(url)?,
        clean(url),
        clean(&session.person),
        moment(session.expires_at_ms),
        session.id
    );
    out.one(&text, &pairing)?;
    if session.expires_at_ms.saturating_sub(session.created_at_ms) < valid_ms {
        warn(&["the session ends earlier than asked, because your certificate does".to_owned()]);
    }
    Ok(())
}

/// On a terminal it is black on white whatever the theme, because some cameras read no inverted code.
fn qr_code(url: &str) -> Result<String> {
    let code = QrCode::new(url)
        .map_err(|error| CliError::invalid(format!("cannot make a QR code of the link: {error}")))?;
    let (on, off) = if io::stdout().is_terminal() {
        ("\x1b[30;107m", "\x1b[0m")
    } else {
        ("", "")
    };
    let drawing = code.render::<Dense1x2>().build();
    Ok(drawing.lines().flat_map(|line| [on, line, off, "\n"]).collect())
}

async fn list(out: Output, client: &mut Client) -> Result<()> {
    let reply = client.call(Api::list_sessions, &ListSessionsRequest {}).await?;
    let sessions: Vec<view::ConsoleSession> = view::list(&reply.sessions);
    let columns = [
        column::name("id"),
        column::name("person"),
        column::text("kind"),
        column::text("device"),
        column::time("since"),
        column::time("expires"),
    ];
    out.list(&sessions, columns, |session| {
        let kind = match session.device {
            Some(_) if session.awaits_pairing => "not paired yet",
            Some(_) => "paired",
            None => "login",
        };
        [
            session.id.to_string(),
            session.person.clone(),
            kind.to_owned(),
            session.device.clone().unwrap_or_default(),
            moment(session.created_at_ms),
            moment(session.expires_at_ms),
        ]
    })
}

async fn revoke(out: Output, client: &mut Client, id: u64, all: bool) -> Result<()> {
    let request = EndSessionsRequest {
        id,
        all,
        request_id: request_id(),
    };
    let ended: Vec<view::ConsoleSession> =
        view::list(&client.call(Api::end_sessions, &request).await?.sessions);
    out.one(
        &format!("Revoked {}.\n", plural(ended.len() as u32, "session")),
        &ended,
    )?;
    if ended.iter().any(|session| session.device.is_none()) {
        warn(&["a browser that the provider still knows can sign in again: end its login there, or run `cordon user unlink`".to_owned()]);
    }
    Ok(())
}
