//! Remembers compiled playbooks, because programs, triggers and parent runs start the same few again and again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use playbook::manifest::Manifest;
use playbook::{Loops, Problem, Problems};

use crate::id::Digest;

/// The limit on the texts together. At the limit all are forgotten.
const TEXT_BYTES_MAX: usize = 1 << 20;
/// A manifest can be much larger than its text, so the number is limited too.
const PLAYBOOKS_MAX: usize = 32;

/// A manifest with its SHA-256, which all its runs share. Cheap to clone.
#[derive(Clone, Debug)]
pub struct HashedManifest {
    pub(super) manifest: Arc<Manifest>,
    pub(super) hash: Digest,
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

type ByText = BTreeMap<Arc<str>, Arc<CompiledPlaybook>>;

/// Playbooks by their text. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct CompiledPlaybooks(Arc<Mutex<ByText>>);

impl CompiledPlaybooks {
    /// The result of [`playbook::compile`], which depends on nothing but the text.
    ///
    /// # Errors
    /// All problems of the text.
    pub fn compile(&self, text: &Arc<str>) -> Result<Arc<CompiledPlaybook>, Problems> {
        if let Some(compiled) = self.known().get(text) {
            return Ok(compiled.clone());
        }
        let compiled = playbook::compile(text)?;
        let compiled = Arc::new(CompiledPlaybook {
            manifest: compiled.manifest.into(),
            warnings: compiled.warnings,
            loops: compiled.loops,
        });
        let mut known = self.known();
        let bytes: usize = known.keys().chain([text]).map(|text| text.len()).sum();
        if known.len() >= PLAYBOOKS_MAX || bytes > TEXT_BYTES_MAX {
            known.clear();
        }
        known.insert(text.clone(), compiled.clone());
        Ok(compiled)
    }

    fn known(&self) -> MutexGuard<'_, ByText> {
        // Each entry is right by itself, so a panic leaves nothing half done.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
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
        let first = playbooks.compile(&text(1)).unwrap();
        let second = playbooks.compile(&text(2)).unwrap().manifest.clone();
        assert_eq!(second.manifest.version, 2);
        assert_eq!(second.hash, Digest::of_manifest(&second.manifest));
        assert!(Arc::ptr_eq(&first, &playbooks.compile(&text(1)).unwrap()));
    }

    #[test]
    fn compile_keeps_a_limited_number() {
        let playbooks = CompiledPlaybooks::default();
        for version in 1..=3 * PLAYBOOKS_MAX {
            playbooks.compile(&text(version)).unwrap();
            assert!(playbooks.known().len() <= PLAYBOOKS_MAX);
        }
    }
}
