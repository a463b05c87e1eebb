//! What the tests of actions share: an agent's surroundings, without an agent.
#![allow(dead_code, reason = "each test file uses its own part")]

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use agent::addresses::Addresses;
use agent::attempt::AttemptKey;
use agent::cluster::enrolment::EnrolmentEndpoints;
use agent::context::{Context, CoordinatorProbe, Environment, EvidenceSink, IsolationMode, Receipt};
use agent::runner::{Actions, Executor};
use agent::status::HostStatus;
use futures::FutureExt;
use futures::future::BoxFuture;
use host::ActionError;
use serde_json::Value;
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;

/// Keeps evidence in memory.
#[derive(Default)]
pub struct Shelf {
    /// Path and content, in order.
    pub taken: Mutex<Vec<(Vec<u8>, Vec<u8>)>>,
    /// What tasks can name.
    pub named: Mutex<Vec<Vec<u8>>>,
}

impl Shelf {
    /// Keeps a rule set, and returns its name as the leader pins it.
    pub fn publish(&self, text: &str) -> Value {
        self.named.lock().expect("not poisoned").push(text.into());
        format!("ruleset://set@sha256:{}", hex::encode(Sha256::digest(text))).into()
    }
}

impl EvidenceSink for Shelf {
    fn put(
        &self,
        _key: AttemptKey,
        file: File,
        path: Vec<u8>,
        size_bytes_max: u64,
        _cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Receipt, ActionError>> {
        async move {
            let size = file
                .metadata()
                .map_err(|error| ActionError::io("looking", &error))?
                .len();
            // As the real one: from its beginning, wherever its writer was.
            let mut content = vec![0; size.min(size_bytes_max) as usize];
            file.read_exact_at(&mut content, 0)
                .map_err(|error| ActionError::io("reading", &error))?;
            let sha256 = hex::encode(Sha256::digest(&content));
            let size_bytes = content.len() as u64;
            self.taken.lock().expect("not poisoned").push((path, content));
            Ok(Receipt {
                sha256,
                size_bytes,
                copies: 2,
                changed_during_read: false,
                unpacked_bytes: None,
            })
        }
        .boxed()
    }

    fn get(
        &self,
        _key: AttemptKey,
        sha256: String,
        _size_bytes_max: u64,
        _cancel: CancellationToken,
    ) -> BoxFuture<'_, Result<Vec<u8>, ActionError>> {
        async move {
            let named = self.named.lock().expect("not poisoned");
            let found = named
                .iter()
                .find(|content| hex::encode(Sha256::digest(content)) == sha256);
            found
                .cloned()
                .ok_or_else(|| ActionError::new("evidence", "there is none"))
        }
        .boxed()
    }
}

/// No coordinator is ever asked.
pub struct NoProbe;

impl CoordinatorProbe for NoProbe {
    fn probe(&self, _within: Duration) -> BoxFuture<'_, Result<(), String>> {
        async { Err("this test has no coordinator".to_owned()) }.boxed()
    }
}

/// Surroundings whose policy allows these roots.
pub fn environment(roots: &[&Path], shelf: &Arc<Shelf>) -> Environment {
    Environment {
        // Not even root can make this folder, so a test leaves nothing on the machine.
        state_dir: PathBuf::from("/proc/nonexistent"),
        coordinators: Vec::new(),
        addresses: Addresses::default(),
        enrolment: EnrolmentEndpoints::in_memory(&[]),
        evidence: shelf.clone(),
        probe: Arc::new(NoProbe),
        isolation: IsolationMode::Enforce,
        isolation_allow: None,
        isolation_ttl_max: None,
        record: Default::default(),
        secret_paths: None,
        agent_id: "web-1".to_owned(),
        protected_users: Vec::new(),
        programs: Vec::new(),
        protected: Default::default(),
        backups: Default::default(),
        roots: roots.iter().map(|root| root.to_path_buf()).collect(),
        status: HostStatus::default(),
    }
}

/// A first attempt with these parameters.
pub fn context(environment: Environment, parameters: Value) -> Context {
    Context {
        key: AttemptKey {
            run_id: "run".to_owned(),
            step: "step".to_owned(),
            item: 0,
            attempt: 1,
            token: 1,
        },
        parameters,
        cancel: CancellationToken::new(),
        timeout: Duration::from_secs(120),
        is_undo: false,
        environment: Arc::new(environment),
    }
}

/// Runs an action and holds both its ends against the catalogue.
pub async fn run(action: &str, context: Context) -> Result<Value, ActionError> {
    run_checked(action, context, |context| agent::actions::run(action, context)).await
}

/// As [`run`], but a read-only action gets its confined child. The test's `main` must call `run_if_child`.
pub async fn run_confined(action: &str, context: Context) -> Result<Value, ActionError> {
    run_checked(action, context, |context| {
        Actions::default().run(action.to_owned(), context)
    })
    .await
}

async fn run_checked<F: Future<Output = Result<Value, ActionError>>>(
    action: &str,
    context: Context,
    run: impl FnOnce(Context) -> F,
) -> Result<Value, ActionError> {
    let described = catalogue::find(action).expect("in the catalogue");
    assert_eq!(
        described.check_parameters(&context.parameters),
        Vec::<String>::new()
    );
    let output = run(context).await?;
    assert_eq!(
        described.check_output(&output),
        Vec::<String>::new(),
        "{output:#}"
    );
    assert!(
        output.to_string().len() <= 64 * 1024,
        "{} bytes",
        output.to_string().len()
    );
    Ok(output)
}

/// Runs an action beneath these roots, which must succeed.
pub async fn run_in(action: &str, roots: &[&Path], parameters: Value) -> Value {
    let environment = environment(roots, &Arc::new(Shelf::default()));
    run(action, context(environment, parameters))
        .await
        .expect("succeeds")
}
