//! The section `[hooks]`: the HTTPS listener for other products.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use toml::Spanned;

use super::Config;
use super::check::Check;
use crate::hooks::tls::CertificateFiles;

/// The key of the problem that the certificate's files are unusable.
pub(super) const CERTIFICATE_KEYS: &str = "hooks.cert_file, key_file";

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

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawHooks {
    listen: Spanned<String>,
    #[serde(default)]
    names: Vec<Spanned<String>>,
    cert_file: Option<Spanned<PathBuf>>,
    key_file: Option<Spanned<PathBuf>>,
}

impl Check<'_> {
    pub(super) fn hooks(&mut self, home: &Path, raw: RawHooks) -> Option<HookListener> {
        for name in &raw.names {
            if rustls::pki_types::ServerName::try_from(name.get_ref().as_str()).is_err() {
                let what = format!("{:?} is neither a DNS name nor an address", name.get_ref());
                self.add(name, "hooks.names", what, "leave out the scheme and the port");
            }
        }
        if let (Some(alone), None) | (None, Some(alone)) = (&raw.cert_file, &raw.key_file) {
            self.add(
                alone,
                "hooks.cert_file",
                "cert_file and key_file must be set together",
                "give both, or neither to use the cluster's CA",
            );
        }
        let certificate = raw.cert_file.zip(raw.key_file).and_then(|(chain, key)| {
            let help = "name a certificate chain and its unencrypted key, both in PEM";
            CertificateFiles::load(home.join(chain.get_ref()), home.join(key.get_ref()))
                .map_err(|problem| self.add(&chain, CERTIFICATE_KEYS, problem, help))
                .ok()
        });
        Some(HookListener {
            listen: self.address("hooks.listen", &raw.listen)?,
            names: raw.names.into_iter().map(Spanned::into_inner).collect(),
            certificate,
        })
    }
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
