//! Remembers compiled playbooks, because programs, triggers and parent runs start the same few again and again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use playbook::manifest::Manifest;
use playbook::{CustomActions, Loops, Problem, Problems};

use crate::codec::to_bytes;
use crate::id::Digest;

/// The limit on the texts and the encoded manifests together. The least recently used playbooks make room.
const BYTES_MAX: usize = 8 << 20;
const PLAYBOOKS_MAX: usize = 512;

/// A manifest with its SHA-256, which all its runs share. Cheap to clone.
#[derive(Clone, Debug)]
pub struct HashedManifest {
    pub(super) manifest: Arc<Manifest>,
    pub(super) hash: Digest,
}

impl HashedManifest {
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    pub fn hash(&self) -> Digest {
        self.hash
    }

    /// A copy with [`Manifest::wait_for_offline_hosts`], which has a hash of its own.
    pub fn waiting_for_offline_hosts(&self, ms: u64) -> HashedManifest {
        let mut manifest = Manifest::clone(&self.manifest);
        manifest.wait_for_offline_hosts(ms);
        manifest.into()
    }
}

impl From<Manifest> for HashedManifest {
    fn from(manifest: Manifest) -> HashedManifest {
        HashedManifest {
            hash: Digest::of_manifest(&manifest),
            manifest: Arc::new(manifest),
        }
    }
}

/// A [`playbook::Compiled`] whose manifest is hashed.
#[derive(Debug)]
pub struct CompiledPlaybook {
    /// The compiled form, from which runs start.
    pub manifest: HashedManifest,
    /// Problems that do not keep it from running.
    pub warnings: Vec<Problem>,
    /// The loops as they were written.
    pub loops: Loops,
}

#[derive(Debug, Default)]
struct Cache {
    by_text: BTreeMap<Arc<str>, Cached>,
    /// Counts the lookups, in place of a clock.
    uses: u64,
}

#[derive(Debug)]
struct Cached {
    compiled: Arc<CompiledPlaybook>,
    size_bytes: usize,
    last_use: u64,
}

/// Playbooks by their text. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct CompiledPlaybooks(Arc<Mutex<Cache>>);

impl CompiledPlaybooks {
    /// The result of [`playbook::compile_with`].
    ///
    /// # Errors
    /// All problems of the text.
    pub fn compile(
        &self,
        text: &Arc<str>,
        actions: &CustomActions,
    ) -> Result<Arc<CompiledPlaybook>, Problems> {
        if let Some(compiled) = self.known().get(text)
            && compiled.manifest.manifest.is_current(actions)
        {
            return Ok(compiled);
        }
        let compiled = playbook::compile_with(text, actions)?;
        let compiled = Arc::new(CompiledPlaybook {
            manifest: compiled.manifest.into(),
            warnings: compiled.warnings,
            loops: compiled.loops,
        });
        let size_bytes = text.len() + to_bytes(&compiled.manifest.manifest).len();
        self.known().insert(text.clone(), compiled.clone(), size_bytes);
        Ok(compiled)
    }

    fn known(&self) -> MutexGuard<'_, Cache> {
        // Each entry is right by itself, so a panic leaves nothing half done.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cache {
    fn get(&mut self, text: &str) -> Option<Arc<CompiledPlaybook>> {
        self.uses += 1;
        let cached = self.by_text.get_mut(text)?;
        cached.last_use = self.uses;
        Some(cached.compiled.clone())
    }

    fn insert(&mut self, text: Arc<str>, compiled: Arc<CompiledPlaybook>, size_bytes: usize) {
        let mut bytes: usize = self.by_text.values().map(|cached| cached.size_bytes).sum();
        while (self.by_text.len() >= PLAYBOOKS_MAX || bytes + size_bytes > BYTES_MAX)
            && let Some((oldest, cached)) = self.by_text.iter().min_by_key(|(_, cached)| cached.last_use)
        {
            bytes -= cached.size_bytes;
            self.by_text.remove(&oldest.clone());
        }
        let cached = Cached {
            compiled,
            size_bytes,
            last_use: self.uses,
        };
        self.by_text.insert(text, cached);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(version: usize) -> Arc<str> {
        format!("playbook: p\nversion: {version}\nsteps: {{sum: {{decide: [{{else: {{}}}}]}}}}\n").into()
    }

    #[test]
    fn compile_reuses_only_the_same_text() {
        let playbooks = CompiledPlaybooks::default();
        let first = playbooks.compile(&text(1), &CustomActions::default()).unwrap();
        let second = playbooks
            .compile(&text(2), &CustomActions::default())
            .unwrap()
            .manifest
            .clone();
        assert_eq!(second.manifest.version, 2);
        assert_eq!(second.hash, Digest::of_manifest(&second.manifest));
        assert!(Arc::ptr_eq(
            &first,
            &playbooks.compile(&text(1), &CustomActions::default()).unwrap()
        ));
    }

    #[test]
    fn compile_keeps_a_limited_number_and_those_in_use() {
        let playbooks = CompiledPlaybooks::default();
        let in_use = playbooks.compile(&text(1), &CustomActions::default()).unwrap();
        for version in 1..=PLAYBOOKS_MAX + 10 {
            playbooks
                .compile(&text(version), &CustomActions::default())
                .unwrap();
            assert_eq!(playbooks.known().by_text.len(), version.min(PLAYBOOKS_MAX));
            assert!(Arc::ptr_eq(
                &in_use,
                &playbooks.compile(&text(1), &CustomActions::default()).unwrap()
            ));
        }
        playbooks.known().insert(text(0), in_use, BYTES_MAX);
        assert_eq!(playbooks.known().by_text.len(), 1);
    }
}
