//! One piece of evidence: where it came from, and its content as text or hex.

use std::fmt::Write as _;

use axum::extract::{Path, State};
use client::{Api, Client, evidence::records, view::Verification, words::size};
use maud::{Markup, html};
use proto::v1::{EvidenceRecord, GetEvidenceRequest, ListEvidenceRequest, VerifyEvidenceRequest};

use super::mail;
use crate::{
    error::{Error, Result},
    link,
    page::{Page, Section},
    params::Params,
    state::Console,
    ui::{self, Tone, form},
};

/// The bytes of one page of a preview.
const PREVIEW_BYTES: usize = 4 << 10;
const COPIES_SHOWN: usize = 20;

pub(super) async fn show(
    State(console): State<Console>,
    Path(sha256): Path<String>,
    query: Params,
) -> Result<Page> {
    let client = &mut *console.client();
    let mut files = records(client, ListEvidenceRequest::default()).await?;
    files.retain(|file| file.sha256.eq_ignore_ascii_case(&sha256));
    let Some(file) = files.first() else {
        return Err(Error::not_found(
            "there is no evidence with this hash in your scope",
            "search for it on the page Evidence",
        ));
    };
    let path = link::evidence(&file.sha256);
    let content = match file.quarantined {
        true => ui::notice(
            Tone::Bad,
            html! {
                p { strong { "A run has marked this content as dangerous." } }
                p { "It leaves the cluster only in a ZIP archive with the password " code { (adhoc::export::zip::PASSWORD) } "." }
            },
        ),
        false => preview(client, file, &query)
            .await
            .unwrap_or_else(|error| error.notice()),
    };
    let body = html! {
        (ui::card("Content", content))
        (ui::card("File", facts(file)))
        (ui::card("Where it came from", html! {
            (super::table(&files[..files.len().min(COPIES_SHOWN)]))
            @if files.len() > COPIES_SHOWN { p { a href=(link::with(super::PATH, &[("text", &file.sha256)])) { "All " (files.len()) } } }
        }))
    };
    let download = format!("{path}/download");
    let actions = html! {
        (form::button(&format!("{path}/verify"), "", "Verify the copies", &[]))
        (form::button(&download, "", "Download as ZIP", &[("zip", "true")]))
        @if !file.quarantined { (form::button(&download, "primary", "Download", &[])) }
    };
    let command = format!(
        "cordon evidence get {} --to FILE{}",
        file.sha256,
        if file.quarantined { " --zip" } else { "" }
    );
    let title = ui::short(file.path.rsplit('/').next().unwrap_or_default(), 80);
    Ok(Page::new(Section::Evidence, title, command, body).actions(actions))
}

fn facts(file: &EvidenceRecord) -> Markup {
    let mut facts = vec![
        ("Path", html! { span.mono { (ui::short(&file.path, 4096)) } }),
        ("SHA-256", html! { span.mono { (file.sha256) } }),
        ("Size", html! { (size(file.size_bytes)) }),
        ("Type", html! { (ui::short(&file.media, 200)) }),
        ("Copies on", html! { (file.nodes.join(", ")) }),
    ];
    if let Some(known) = &file.metadata {
        let time = |at_ms: i64| ui::time(u64::try_from(at_ms).unwrap_or(0));
        facts.extend([
            ("Owner", html! { "user " (known.uid) ", group " (known.gid) ", mode " (format!("{:04o}", known.mode)) }),
            ("Modified", time(known.modified_ms)),
            ("Changed", time(known.changed_ms)),
        ]);
    }
    ui::facts(&facts)
}

async fn preview(client: &mut Client, file: &EvidenceRecord, query: &Params) -> Result<Markup> {
    let (path, offset) = (
        link::evidence(&file.sha256),
        query.number::<u64>("offset")?.min(file.size_bytes),
    );
    let is_mail = mail::is_mail(&file.media);
    let tabs = |shown: &str| {
        let all = [("Mail", "mail"), ("Text", "text"), ("Hex", "hex")]
            .map(|(words, form)| (words, query.link(&path, "as", form), form == shown));
        ui::tabs(&all[usize::from(!is_mail)..])
    };
    if is_mail && matches!(query.text("as"), "" | "mail") {
        let mail = mail::read(client, &file.sha256).await;
        return Ok(html! { (tabs("mail")) (mail.unwrap_or_else(|error| error.notice())) });
    }
    let request = GetEvidenceRequest {
        sha256: file.sha256.clone(),
        offset_bytes: offset,
        into_archive: false,
    };
    let wanted = (file.size_bytes - offset).min(PREVIEW_BYTES as u64) as usize;
    let (mut stream, mut bytes) = (client.call(Api::get_evidence, &request).await?, Vec::new());
    while bytes.len() < wanted {
        bytes.extend_from_slice(&client.receive(&mut stream).await?.data);
    }
    bytes.truncate(wanted);
    let is_hex = match query.text("as") {
        "" => bytes.contains(&0),
        format => format == "hex",
    };
    // A page of text ends with a line where it can, and so not within a character.
    if !is_hex
        && offset + (wanted as u64) < file.size_bytes
        && let Some(at) = bytes.iter().rposition(|byte| *byte == b'\n')
    {
        bytes.truncate(at + 1);
    }
    let end = offset + bytes.len() as u64;
    let next = if end < file.size_bytes {
        end.to_string()
    } else {
        String::new()
    };
    Ok(html! {
        (tabs(if is_hex { "hex" } else { "text" }))
        @if file.size_bytes == 0 { p.muted { "The file is empty." } }
        @else if is_hex { pre.unwrapped tabindex="0" { (hex_dump(offset, &bytes)) } }
        @else { pre tabindex="0" { (String::from_utf8_lossy(&bytes).replace("\r\n", "\n")) } }
        div.window {
            span.muted { "Bytes " (offset) " to " (end) " of " (file.size_bytes) ". The audit records each look." }
            (ui::cursor(&path, query, "offset", &next))
        }
    })
}

fn hex_dump(offset: u64, bytes: &[u8]) -> String {
    let mut text = String::new();
    for (at, line) in (offset..).step_by(16).zip(bytes.chunks(16)) {
        let digits = Vec::from_iter(line.iter().map(|byte| format!("{byte:02x}"))).join(" ");
        let signs = line.iter().map(|byte| {
            if (b' '..=b'~').contains(byte) {
                char::from(*byte)
            } else {
                '.'
            }
        });
        let _ = writeln!(text, "{at:08x}  {digits:47}  {}", String::from_iter(signs));
    }
    text
}

pub(super) async fn verify(State(console): State<Console>, Path(sha256): Path<String>) -> Result<Page> {
    let request = VerifyEvidenceRequest { sha256 };
    let reply = console.client().call(Api::verify_evidence, &request).await?;
    let found = Verification::new(&reply, request.sha256);
    let (title, state) = match found.ok {
        true => ("Every copy verifies", ui::badge(Tone::Good, "verified")),
        false if found.copies.iter().all(|copy| copy.verified) => ("Too few copies", ui::status("failed")),
        false => ("Not every copy verifies", ui::status("failed")),
    };
    let body = ui::table(
        &["Coordinator", "Copy", "Problem"],
        html! {
            @for copy in &found.copies {
                tr {
                    td { (copy.node_id) }
                    td { @if copy.verified { (ui::badge(Tone::Good, "verified")) } @else { (ui::badge(Tone::Bad, "not verified")) } }
                    td { (copy.problem) }
                }
            }
        },
    );
    let command = ui::shell(["cordon", "evidence", "verify", &found.sha256]);
    let back = html! { a.button href=(link::evidence(&found.sha256)) { "Back to the file" } };
    Ok(Page::new(Section::Evidence, title, command, body)
        .state(state)
        .actions(back))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hex_dump_counts_from_the_offset_and_shows_only_printable_signs() {
        let dump = hex_dump(4096, b"\x7fELF <0123456789\xff\n");
        let lines = Vec::from_iter(dump.lines());
        assert_eq!(
            lines[0],
            "00001000  7f 45 4c 46 20 3c 30 31 32 33 34 35 36 37 38 39  .ELF <0123456789"
        );
        assert_eq!(lines[1], format!("00001010  {:47}  ..", "ff 0a"));
    }
}
