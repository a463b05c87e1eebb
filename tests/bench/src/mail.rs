//! From a mail's bytes to the output of `email.parse`. Storing the attachments as evidence is not included.
//!
//! The peer only decodes the parts and hashes them. It finds no links.

use std::hint::black_box;
use std::path::PathBuf;
use std::time::Instant;

use anyhow::Context as _;
use mail_parser::MessageParser;
use serde_json::json;
use sha2::{Digest as _, Sha256};

/// Prints one line for each mail.
pub fn run(files: &[PathBuf], rounds: u32) -> anyhow::Result<()> {
    for file in files {
        let name = file.display().to_string();
        measure(&name, &std::fs::read(file).with_context(|| name.clone())?, rounds)?;
    }
    if files.is_empty() {
        measure("html", phishing(0).as_bytes(), rounds)?;
        measure("attachment", phishing(100_000).as_bytes(), rounds)?;
        let head = "From: ann@corp.example\r\nSubject: Fwd\r\nContent-Type: multipart/mixed; boundary=r\r\n";
        let report = format!(
            "{head}\r\n--r\r\nContent-Type: message/rfc822\r\n\r\n{}\r\n--r--\r\n",
            phishing(100_000)
        );
        measure("report", report.as_bytes(), rounds)?;
    }
    Ok(())
}

fn measure(name: &str, file: &[u8], rounds: u32) -> anyhow::Result<()> {
    let examined = mail::examine(file, true)?;
    let began = Instant::now();
    for _ in 0..rounds {
        black_box(serde_json::to_vec(&mail::examine(black_box(file), true)?)?);
    }
    let (own, began) = (began.elapsed(), Instant::now());
    for _ in 0..rounds {
        for part in MessageParser::new()
            .parse(black_box(file))
            .iter()
            .flat_map(|mail| mail.attachments())
        {
            black_box(Sha256::digest(part.contents()));
        }
    }
    let line = json!({
        "bench": "mail", "mail": name, "bytes": file.len(), "n": rounds,
        "urls": examined.urls.len(), "attachments": examined.attachments.len(),
        "time_to_mail_parser": own.div_duration_f64(began.elapsed()),
        "mails_per_s": (f64::from(rounds) / own.as_secs_f64()).round(),
    });
    println!("{line}");
    Ok(())
}

/// A mail with 20 hops, 20 wrapped links in 15 KB of HTML, and an attachment of about this size.
fn phishing(attachment_bytes: usize) -> String {
    let hops = "Received: from mx.example.net (unknown [192.0.2.6])\r\n\tby mail.corp.example with ESMTP id 4Xyz\r\n".repeat(20);
    let text = "<p style=3D\"color:#333\">Your invoice is overdue, please pay today.</p>=\r\n".repeat(9);
    let link = "https://eur01.safelinks.protection.outlook.com/?url=3Dhttps%3A%2F%2Fevil.example%2F";
    let html: String = (0..20)
        .map(|n| format!("{text}<a href=3D\"{link}{n}\">Pay</a>\r\n"))
        .collect();
    let attachment = format!("{}\r\n", "q8/Z".repeat(19)).repeat(attachment_bytes / 57);
    format!(
        "{hops}From: Pay <pay@example.net>\r\nTo: ann@corp.example\r\nSubject: =?utf-8?q?Invoice_17?=\r\n\
         Content-Type: multipart/mixed; boundary=b\r\n\r\n\
         --b\r\nContent-Type: text/html\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n{html}\r\n\
         --b\r\nContent-Type: application/pdf; name=a.pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n{attachment}\r\n--b--\r\n"
    )
}
