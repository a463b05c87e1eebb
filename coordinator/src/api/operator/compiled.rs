//! Remembers compiled playbooks, because programs start the same few again and again.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use playbook::{Compiled, Problems};

/// The limit on the texts together. At the limit all are forgotten.
const TEXT_BYTES_MAX: usize = 1 << 20;
/// A manifest can be much larger than its text, so the number is limited too.
const PLAYBOOKS_MAX: usize = 32;

/// Playbooks by their text. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct CompiledPlaybooks(Arc<Mutex<HashMap<Arc<str>, Arc<Compiled>>>>);

impl CompiledPlaybooks {
    /// The result of [`playbook::compile`], which depends on nothing but the text.
    pub fn compile(&self, text: &Arc<str>) -> Result<Arc<Compiled>, Problems> {
        if let Some(compiled) = self.0.lock().get(text) {
            return Ok(compiled.clone());
        }
        let compiled = Arc::new(playbook::compile(text)?);
        let mut known = self.0.lock();
        let bytes: usize = known.keys().chain([text]).map(|text| text.len()).sum();
        if known.len() >= PLAYBOOKS_MAX || bytes > TEXT_BYTES_MAX {
            known.clear();
        }
        known.insert(text.clone(), compiled.clone());
        Ok(compiled)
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
        assert_eq!(playbooks.compile(&text(2)).unwrap().manifest.version, 2);
        assert!(Arc::ptr_eq(&first, &playbooks.compile(&text(1)).unwrap()));
    }

    #[test]
    fn compile_keeps_a_limited_number() {
        let playbooks = CompiledPlaybooks::default();
        for version in 1..=3 * PLAYBOOKS_MAX {
            playbooks.compile(&text(version)).unwrap();
            assert!(playbooks.0.lock().len() <= PLAYBOOKS_MAX);
        }
    }
}
