//! The address of an SMTP or IMAP server, and how the way to it is encrypted.

use std::net::IpAddr;

use url::Url;

use crate::{ConfigError, Transport};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encryption {
    Tls,
    /// Required: a server that does not offer it is refused.
    StartTls,
    None,
}

#[derive(Debug)]
pub(crate) struct MailServer {
    pub host: String,
    pub port: u16,
    pub encryption: Encryption,
}

/// The scheme without TLS, and the default ports.
pub(crate) struct Protocol {
    pub scheme: &'static str,
    pub port: u16,
    pub tls_port: u16,
}

impl MailServer {
    pub fn parse(
        url: &str,
        protocol: &Protocol,
        starttls: Option<bool>,
        transport: &Transport,
    ) -> Result<MailServer, ConfigError> {
        let scheme = protocol.scheme;
        let invalid = || {
            ConfigError::new(
                "url",
                format!(
                    "expected {scheme}s://HOST[:PORT] or {scheme}://HOST[:PORT], without a user or a path"
                ),
            )
        };
        let (given, host, port) = split_url(url).ok_or_else(invalid)?;
        let is_loopback = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        let (encryption, default_port) = match given.strip_prefix(scheme) {
            Some("s") => (Encryption::Tls, protocol.tls_port),
            Some("") if starttls.unwrap_or(!is_loopback || transport.ca_file.is_some()) => {
                (Encryption::StartTls, protocol.port)
            }
            Some("") => {
                transport.check_plain(&host)?;
                (Encryption::None, protocol.port)
            }
            _ => return Err(invalid()),
        };
        Ok(MailServer {
            host,
            port: port.unwrap_or(default_port),
            encryption,
        })
    }
}

impl std::fmt::Display for MailServer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let encryption = match self.encryption {
            Encryption::Tls => "TLS",
            Encryption::StartTls => "STARTTLS",
            Encryption::None => "unencrypted",
        };
        write!(f, "{} port {} ({encryption})", self.host, self.port)
    }
}

/// The scheme, host and port of a URL that has nothing else.
pub(crate) fn split_url(url: &str) -> Option<(String, String, Option<u16>)> {
    let url = Url::parse(url).ok()?;
    let is_bare = url.username().is_empty()
        && url.password().is_none()
        && url.path().len() <= 1
        && url.query().is_none();
    let host = url.host_str()?.trim_matches(['[', ']']).to_ascii_lowercase();
    is_bare.then(|| (url.scheme().to_owned(), host, url.port()))
}
