//! Signs the hashes of a task's evidence with the agent's key, so that they can be checked without the cluster.

use std::fs::File;
use std::io::Write;
use std::sync::{Arc, Mutex, PoisonError};

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair};
use catalogue::host::SignedHashes;
use certs::identity::Identity;
use futures::future::BoxFuture;
use host::ActionError;
use tokio_util::sync::CancellationToken;

use super::{memory_file, upload};
use crate::attempt::AttemptKey;
use crate::config::IDENTITY_FOLDER;
use crate::context::{Context, EvidenceSink, Receipt};

/// The first line. It keeps the signature from passing for one of another kind.
const HEADING: &str = "# cordon: collected evidence";

/// Passes evidence on, and lists its hashes as `sha256sum` does.
pub(super) struct HashList {
    sink: Arc<dyn EvidenceSink>,
    text: Mutex<String>,
}

impl HashList {
    pub fn new(context: &Context) -> HashList {
        let (host, key, now) = (
            &context.environment.agent_id,
            &context.key,
            jiff::Timestamp::now(),
        );
        HashList {
            sink: context.environment.evidence.clone(),
            text: Mutex::new(format!(
                "{HEADING}\n# host {host}, run {}, step {}, {now}\n",
                key.run_id.escape_debug(),
                key.step.escape_debug()
            )),
        }
    }

    pub async fn sign(&self, context: &Context) -> Result<SignedHashes, ActionError> {
        let failed = |why: &dyn std::fmt::Display| {
            ActionError::new(
                "not_signed",
                format!("the evidence is stored, but the agent's key cannot sign: {why}"),
            )
        };
        let text = self.text.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let identity = Identity::load(&context.environment.state_dir.join(IDENTITY_FOLDER))
            .map_err(|error| failed(&error))?;
        let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_ASN1_SIGNING, identity.secret_key_der())
            .map_err(|error| failed(&error))?;
        let signature = key
            .sign(&SystemRandom::new(), text.as_bytes())
            .map_err(|error| failed(&error))?;
        let certificate = identity.chain_der().next().unwrap_or_default();
        Ok(SignedHashes {
            list: store(context, "custody:hashes.txt", text.as_bytes()).await?,
            signature: store(context, "custody:hashes.sig", signature.as_ref()).await?,
            certificate: store(context, "custody:agent.der", certificate).await?,
        })
    }
}

impl EvidenceSink for HashList {
    fn put(
        &self,
        key: AttemptKey,
        file: File,
        path: Vec<u8>,
        size_bytes_max: u64,
        cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Receipt, ActionError>> {
        Box::pin(async move {
            let name = path.escape_ascii().to_string();
            let receipt = self.sink.put(key, file, path, size_bytes_max, cancel).await?;
            let line = format!("{}  {name}\n", receipt.sha256);
            self.text
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .push_str(&line);
            Ok(receipt)
        })
    }

    fn get(
        &self,
        key: AttemptKey,
        sha256: String,
        size_bytes_max: u64,
        cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Vec<u8>, ActionError>> {
        self.sink.get(key, sha256, size_bytes_max, cancel)
    }
}

async fn store(context: &Context, name: &str, content: &[u8]) -> Result<String, ActionError> {
    let mut file = memory_file()?;
    file.write_all(content)
        .map_err(|error| ActionError::io("writing to memory", &error))?;
    Ok(upload(context, file, name, content.len() as u64).await?.sha256)
}
