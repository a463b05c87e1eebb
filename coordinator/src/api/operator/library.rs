//! The library's playbooks, and the text behind the name of any playbook.

use std::sync::{Arc, LazyLock};

use playbook::library::{self, PREFIX};
use proto::v1;

use super::{Operators, not_found};
use crate::cpu::run_blocking;
use crate::error::{ApiError, invalid};

/// What stands before a name to mean a published playbook.
pub(super) const PUBLISHED: &str = "published:";

/// The library's playbooks, by name. Compiling them all would take too long for a list, so only their YAML is read.
static LISTED: LazyLock<Vec<v1::LibraryPlaybook>> = LazyLock::new(|| {
    let describe = |(name, text): &(&str, &str)| {
        let fields = expr::yaml::read(text)
            .expect("the library's texts are YAML")
            .to_json();
        v1::LibraryPlaybook {
            name: (*name).to_owned(),
            version: fields["version"].as_u64().unwrap_or_default() as u32,
            description: fields["info"]["description"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
        }
    };
    library::all().iter().map(describe).collect()
});

impl Operators {
    pub(super) async fn list_library(&self) -> Result<Vec<v1::LibraryPlaybook>, ApiError> {
        run_blocking(|| Ok(LISTED.clone())).await
    }

    /// A playbook of the library, in the form of a published one.
    pub(super) async fn library_playbook(&self, name: &str) -> Result<v1::PublishedPlaybook, ApiError> {
        let (text, compiled) = (self.library_text(name)?, self.compiled.clone());
        let actions = self.control.local(engine::State::custom_actions);
        run_blocking(move || {
            let compiled = compiled.compile(&text, &actions);
            let compiled = compiled.map_err(|problems| ApiError::Playbook(problems.to_string()))?;
            Ok(v1::PublishedPlaybook {
                name: compiled.manifest.manifest().playbook.clone(),
                version: compiled.manifest.manifest().version,
                manifest_sha256: compiled.manifest.hash().to_string(),
                playbook_yaml: text.to_string(),
                ..Default::default()
            })
        })
        .await
    }

    /// The text of `library:NAME`, `published:NAME` or `published:NAME@VERSION`.
    pub(super) fn text_named(&self, playbook: &str) -> Result<Arc<str>, ApiError> {
        if let Some(name) = playbook.strip_prefix(PREFIX) {
            return self.library_text(name);
        }
        let Some(published) = playbook.strip_prefix(PUBLISHED) else {
            let problem =
                format!("write {PREFIX}NAME or {PUBLISHED}NAME, or give the text in `playbook_yaml`");
            return Err(invalid("playbook", problem));
        };
        let (name, version) = match published.split_once('@') {
            None => (published, None),
            Some((name, version)) => match version.parse() {
                Ok(number @ 1..) => (name, Some(number)),
                _ => return Err(invalid("playbook", format!("`{version:.20}` is not a version"))),
            },
        };
        let text = |state: &engine::State| Some(state.playbooks().get(name, version)?.text.clone());
        let text = self.control.local(text);
        text.ok_or_else(|| not_found("published playbook", format!("{published:.80}")))
    }

    fn library_text(&self, name: &str) -> Result<Arc<str>, ApiError> {
        let level = self.control.local(engine::State::feature_level);
        let text = library::find_for_level(name, level).map(Arc::from);
        text.ok_or_else(|| not_found("playbook", format!("`{name:.80}` in the library")))
    }
}
