//! How a mail arrived: what SPF, DKIM and DMARC need of it.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::report::{Forwarded, Suspect};
use crate::tree::Budget;
use crate::{MailError, byte_text, lines, mbox, outlook};

/// The traces of a mail's delivery.
#[derive(Debug, Serialize, Deserialize)]
pub struct Delivery {
    /// The addresses of all `From` headers.
    pub from: Vec<String>,
    /// The envelope's sender. Empty for a bounce, None if no header has it.
    pub mail_from: Option<String>,
    /// The clients of its SMTP sessions, the last one first. Those after the first stranger may be forged.
    pub hops: Vec<Hop>,
    /// The number of its DKIM signatures.
    pub signatures: usize,
    /// The mail with CRLF, as it was signed. Outlook's files and inline forwards do not keep it.
    pub signed_text: Option<Vec<u8>>,
}

/// The client that a `Received` header names.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hop {
    /// The address that the server saw.
    pub ip: IpAddr,
    /// The name that the client gave.
    pub helo: String,
}

/// Reads the traces of the mail that [`crate::examine()`] reads.
///
/// # Errors
/// The file is not a mail, or has several.
pub fn delivery(file: &[u8], is_report: bool) -> Result<Delivery, MailError> {
    let Suspect {
        mail,
        forwarded,
        attached,
        ..
    } = Suspect::read(file, is_report, &mut Budget::default())?;
    let file = attached.as_deref().unwrap_or(file);
    let is_kept = forwarded != Forwarded::Inline && !file.is_empty() && !file.starts_with(outlook::SIGNATURE);
    Ok(Delivery {
        from: mail.headers.from_all,
        mail_from: mail
            .fields
            .first("Return-Path")
            .map(|path| path.trim_matches(['<', '>', ' ']).to_owned()),
        hops: mail.fields.all("Received").filter_map(hop).collect(),
        signatures: mail.fields.all("DKIM-Signature").count(),
        signed_text: is_kept.then(|| with_crlf(mbox::skip_separator(&byte_text(file)))),
    })
}

/// None for a delivery within a system. The client chooses its name, which may look like an address or a keyword.
fn hop(received: &str) -> Option<Hop> {
    let received = received.to_ascii_lowercase();
    let words: Vec<&str> = received.split_whitespace().collect();
    let ["from", name, rest @ ..] = words.as_slice() else {
        return None;
    };
    let (client, server) = rest.split_at(rest.iter().position(|word| *word == "by").unwrap_or(rest.len()));
    // Only the clause right after the server's name counts. Later text may be the client's.
    let protocol = server.iter().skip_while(|word| **word != "with").nth(1);
    let is_balanced = client.concat().matches('(').count() == client.concat().matches(')').count();
    if is_balanced && protocol.is_some_and(|protocol| protocol.starts_with("lmtp")) {
        return None;
    }
    let (mut helo, mut ip) = (*name, None);
    let mut client = client.iter().map(|word| word.trim_matches(['(', ')']));
    while let Some(word) = client.next() {
        if let Some(given) = word.strip_prefix("helo=") {
            helo = given;
        } else if matches!(word, "helo" | "ehlo") && client.len() > 1 {
            helo = client.next()?;
        } else if !word.contains('=') {
            ip = ip.or_else(|| address(word));
        }
    }
    Some(Hop {
        ip: ip.or_else(|| address(name))?,
        helo: helo.to_owned(),
    })
}

fn address(word: &str) -> Option<IpAddr> {
    let literal = word.rsplit('[').next()?.split([']', '%']).next()?;
    Some(
        literal
            .trim_start_matches("ipv6:")
            .parse::<IpAddr>()
            .ok()?
            .to_canonical(),
    )
}

fn with_crlf(text: &[u8]) -> Vec<u8> {
    let mut converted = Vec::with_capacity(text.len() + 2);
    for [line @ .., b'\r', b'\n'] | [line @ .., b'\n'] | line in lines(text) {
        converted.extend_from_slice(line);
        converted.extend_from_slice(b"\r\n");
    }
    converted
}

#[cfg(test)]
mod tests {
    use super::hop;

    #[test]
    fn the_client_cannot_choose_its_address() {
        for received in [
            "from [10.0.0.1] (unknown [192.0.2.6]) by mx (Postfix) with ESMTP id 1",
            "from by (unknown [192.0.2.6]) by mx ([10.0.0.1]) with ESMTP for <\" with lmtp \"@a>",
            "from a.example ([192.0.2.6]:4711 helo=[10.0.0.1]) by mx with esmtps (Exim 4.96)",
            "from [192.0.2.6] (port=1 helo=[10.0.0.1]) by mx with esmtp",
            "from unknown (HELO 10.0.0.1) (192.0.2.6) by mx with SMTP",
            "from a.example (192.0.2.6) by mx (10.0.0.1) with Microsoft SMTP Server",
            "from a (a [IPv6:::ffff:192.0.2.6]) (Client CN \"x by y with lmtp\") by mx with ESMTPS",
        ] {
            assert_eq!(
                hop(received).expect(received).ip.to_string(),
                "192.0.2.6",
                "{received}"
            );
        }
        assert_eq!(hop("from mx ([192.0.2.1]) by store with LMTP id 1"), None);
        assert_eq!(hop("by 2002:a05::1 with SMTP id 1"), None);
    }
}
