//! The section `[hooks]`: the HTTPS listener for other products.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use certs::tls::CertificateFiles;
use program::config::{Problem, Table};
use rustls::pki_types::ServerName;

use super::Config;

/// The key of the problem that the certificate's files are unusable.
const CERTIFICATE_KEYS: &str = "cert_file, key_file";

/// The listener for hooks.
#[derive(Clone, Debug)]
pub struct HookListener {
    /// Where to listen.
    pub listen: SocketAddr,
    /// DNS names and addresses at which senders reach it, such as that of a load balancer.
    pub names: Vec<String>,
    /// The configured certificate. None: the cluster's CA issues one.
    pub(crate) certificate: Option<CertificateFiles>,
}

pub(super) fn read(table: &mut Table<'_>, home: &Path) -> Option<HookListener> {
    let listen = table.required_with("listen", super::read::address);
    let names = table.list("names", |name: &String| {
        match ServerName::try_from(name.as_str()) {
            Ok(_) => Ok(()),
            Err(_) => Err(format!(
                "{name:?} is neither a DNS name nor an address; leave out the scheme and the port"
            )),
        }
    });
    if table.has("cert_file") != table.has("key_file") {
        table.refuse("cert_file and key_file must be set together; give neither to use the cluster's CA");
    }
    let mut path = |key| table.optional(key).map(|file: PathBuf| home.join(file));
    let certificate = path("cert_file").zip(path("key_file")).and_then(|(chain, key)| {
        let help = "name a certificate chain and its unencrypted key, both in PEM";
        CertificateFiles::load(chain, key)
            .map_err(|problem| table.refuse_key(CERTIFICATE_KEYS, &format!("{problem}; {help}")))
            .ok()
    });
    Some(HookListener {
        listen: listen?,
        names: names.unwrap_or_default(),
        certificate,
    })
}

/// Whether the problem is that the certificate's files are unusable.
pub(super) fn is_about_certificate(problem: &Problem) -> bool {
    problem.text.starts_with(&format!("hooks.{CERTIFICATE_KEYS}"))
}

impl Config {
    /// Where hooks are received, if they are.
    pub(crate) fn hook_address(&self) -> Option<SocketAddr> {
        self.hooks.as_ref().map(|hooks| hooks.listen)
    }

    /// The names and addresses of the listener for hooks, the preferred one first.
    pub(crate) fn hook_hosts(&self) -> Vec<String> {
        let Some(hooks) = &self.hooks else {
            return Vec::new();
        };
        let address = Some(hooks.listen.ip()).filter(|address| !address.is_unspecified());
        let endpoint = self
            .this_member()
            .and_then(|member| member.operator_endpoint.rsplit_once(':'));
        let mut hosts = hooks.names.clone();
        hosts.extend(address.map(|address| address.to_string()));
        hosts.extend(endpoint.map(|(host, _)| host.trim_matches(['[', ']', '.']).to_owned()));
        hosts.dedup();
        hosts
    }

    /// The host and port for the URLs of hooks.
    pub(crate) fn hook_authority(&self, port: u16) -> Option<String> {
        self.hook_hosts().first().map(|host| match host.contains(':') {
            true => format!("[{host}]:{port}"),
            false => format!("{host}:{port}"),
        })
    }
}
