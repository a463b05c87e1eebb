//! A listener's certificate from a CA that is not the cluster's, for browsers and other products.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use rustls::sign::CertifiedKey;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _};

use super::provider;

/// A certificate chain and its key, as last read from their files.
#[derive(Clone, Debug)]
pub struct CertificateFiles {
    chain_file: PathBuf,
    key_file: PathBuf,
    pub certified: Arc<CertifiedKey>,
}

impl CertificateFiles {
    /// Reads two PEM files. An error names the file that is wrong.
    pub fn load(chain_file: PathBuf, key_file: PathBuf) -> Result<CertificateFiles, String> {
        let read = |path: &Path| {
            let bytes = crate::files::read_public(path).map_err(|error| error.to_string())?;
            Ok::<_, String>(crate::text::pem_text(&bytes))
        };
        let chain = certificates(&read(&chain_file)?)
            .map_err(|problem| format!("{}: {problem}", chain_file.display()))?;
        let key = PrivateKeyDer::from_pem_slice(read(&key_file)?.as_bytes())
            .map_err(|_| format!("{} holds no unencrypted private key in PEM", key_file.display()))?;
        let certified = CertifiedKey::from_der(chain, key, &provider()).map_err(|error| {
            format!(
                "{} is not a usable key of {}: {error}",
                key_file.display(),
                chain_file.display()
            )
        })?;
        Ok(CertificateFiles {
            chain_file,
            key_file,
            certified: Arc::new(certified),
        })
    }

    /// Reads the same files again.
    pub fn reloaded(&self) -> Result<CertificateFiles, String> {
        CertificateFiles::load(self.chain_file.clone(), self.key_file.clone())
    }
}

/// The certificates of a PEM text: at least one.
pub fn certificates(pem: &str) -> Result<Vec<CertificateDer<'static>>, &'static str> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    found
        .ok()
        .filter(|found| !found.is_empty())
        .ok_or("it holds no certificate in PEM")
}
