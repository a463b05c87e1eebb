//! TCP and TLS for all kinds of connections.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use rustls_platform_verifier::Verifier;
use serde::Deserialize;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::files::Files;
use crate::{CallError, ConfigError};

/// The time to connect, and the time for a TLS handshake. The task's timeout limits the whole call.
pub(crate) const CONNECT_MAX: Duration = Duration::from_secs(10);

/// The keys that every kind of connection has.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Transport {
    /// The trusted authorities, in PEM. None: those of the system.
    pub ca_file: Option<PathBuf>,
    /// The client's certificate and its chain, in PEM.
    pub cert_file: Option<PathBuf>,
    /// The key of `cert_file`, in PEM.
    pub key_file: Option<PathBuf>,
    /// Allows unencrypted traffic to other machines.
    pub allow_plain: bool,
}

impl Transport {
    pub(crate) const KEYS: &[&str] = &["ca_file", "cert_file", "key_file", "allow_plain"];

    pub(crate) fn check(&self) -> Result<(), ConfigError> {
        if self.cert_file.is_some() != self.key_file.is_some() {
            return Err(ConfigError::new(
                "cert_file",
                "cert_file and key_file must be set together",
            ));
        }
        Ok(())
    }

    /// Checks that unencrypted traffic may go to this host.
    pub fn check_plain(&self, host: &str) -> Result<(), ConfigError> {
        if self.allow_plain || is_loopback(host) {
            return Ok(());
        }
        Err(ConfigError::new(
            "url",
            "unencrypted traffic to another machine can be read and changed on its way; use TLS, or set allow_plain = true",
        ))
    }
}

/// A connection's TLS client.
#[derive(Clone, Debug)]
pub struct Tls(Arc<ClientConfig>);

impl Tls {
    pub(crate) fn load(files: &Files, transport: &Transport) -> Result<Tls, ConfigError> {
        // Loading the system's authorities takes milliseconds, so connections share them.
        static SYSTEM: OnceLock<Result<Arc<Verifier>, rustls::Error>> = OnceLock::new();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let no_roots = |error| {
            ConfigError::new(
                "ca_file",
                format!("no usable certificate authority: {error}; check ca_file"),
            )
        };
        let builder = ClientConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .expect("the default provider supports the default versions");
        let builder = match &transport.ca_file {
            Some(file) => {
                let mut roots = RootCertStore::empty();
                for certificate in read_certificates("ca_file", files, file)? {
                    roots.add(certificate).map_err(no_roots)?;
                }
                builder.with_root_certificates(roots)
            }
            None => {
                let verifier = SYSTEM.get_or_init(|| Verifier::new(provider).map(Arc::new));
                builder
                    .dangerous()
                    .with_custom_certificate_verifier(verifier.clone().map_err(no_roots)?)
            }
        };
        let config = match (&transport.cert_file, &transport.key_file) {
            (Some(chain), Some(key)) => builder
                .with_client_auth_cert(
                    read_certificates("cert_file", files, chain)?,
                    read_key(files, key)?,
                )
                .map_err(|error| {
                    ConfigError::new("key_file", format!("key_file does not match cert_file: {error}"))
                })?,
            _ => builder.with_no_client_auth(),
        };
        Ok(Tls(Arc::new(config)))
    }

    /// The configuration, for libraries that connect by themselves.
    pub fn config(&self) -> Arc<ClientConfig> {
        self.0.clone()
    }

    /// Makes the handshake and verifies that the server is `host`.
    pub async fn connect(&self, host: &str, stream: TcpStream) -> Result<TlsStream<TcpStream>, CallError> {
        let failed = |why: String| CallError::lost(format!("no TLS connection to {host}: {why}"), true);
        let name = ServerName::try_from(without_brackets(host).to_owned())
            .map_err(|error| failed(error.to_string()))?;
        in_time(TlsConnector::from(self.config()).connect(name, stream))
            .await
            .map_err(failed)
    }
}

/// Opens a TCP connection.
pub async fn dial(host: &str, port: u16) -> Result<TcpStream, CallError> {
    let connecting = async {
        let stream = TcpStream::connect((without_brackets(host), port)).await?;
        stream.set_nodelay(true)?;
        Ok(stream)
    };
    in_time(connecting)
        .await
        .map_err(|why| CallError::lost(format!("cannot connect to {host}:{port}: {why}"), true))
}

pub(crate) fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || without_brackets(host)
            .parse()
            .is_ok_and(|ip: IpAddr| ip.is_loopback())
}

fn without_brackets(host: &str) -> &str {
    host.trim_matches(['[', ']'])
}

async fn in_time<T>(work: impl Future<Output = std::io::Result<T>>) -> Result<T, String> {
    match tokio::time::timeout(CONNECT_MAX, work).await {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no answer within {CONNECT_MAX:?}")),
    }
}

fn read_certificates(
    key: &str,
    files: &Files,
    file: &Path,
) -> Result<Vec<CertificateDer<'static>>, ConfigError> {
    let bytes = files
        .read_public(file)
        .map_err(|problem| ConfigError::new(key, problem))?;
    let pem = certs::text::pem_text(&bytes);
    match CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(all) if !all.is_empty() => Ok(all),
        _ => Err(ConfigError::new(
            key,
            format!(
                "{key} {} holds no certificate in PEM",
                files.shown(file).display()
            ),
        )),
    }
}

fn read_key(files: &Files, file: &Path) -> Result<PrivateKeyDer<'static>, ConfigError> {
    let invalid = |problem| ConfigError::new("key_file", problem);
    let bytes = files.read_secret(file).map_err(invalid)?;
    PrivateKeyDer::from_pem_slice(certs::text::pem_text(&bytes).as_bytes()).map_err(|_| {
        invalid(format!(
            "key_file {} holds no unencrypted key in PEM",
            files.shown(file).display()
        ))
    })
}
