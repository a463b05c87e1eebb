//! Published playbooks.

use engine::Command;
use engine::command::Publish;
use engine::id::Digest;
use engine::state::Published;
use playbook::YaraRules;
use proto::v1;

use super::{Operators, not_found};
use crate::cpu::CpuPermit;
use crate::error::{ApiError, invalid};

impl Operators {
    pub(super) async fn publish_playbook(
        &self,
        operator: String,
        asked: v1::PublishPlaybookRequest,
    ) -> Result<v1::PublishedPlaybook, ApiError> {
        let (text, actions) = (
            asked.playbook_yaml.clone(),
            self.control.local(engine::State::custom_actions),
        );
        let compiled = CpuPermit::acquire(&self.actions.compiling)
            .await?
            .run(move || {
                playbook::compile_with(&text, &actions)
                    .map_err(|problems| ApiError::Playbook(problems.to_string()))
            })
            .await?;
        let rules = YaraRules::written(&compiled.manifest, &compiled.loops);
        self.check_rules(&operator, &asked.playbook_yaml, &rules).await?;
        let manifest = compiled.manifest;
        let manifest_hash = Digest::of_manifest(&manifest);
        let (name, version) = (manifest.playbook.clone(), manifest.version);
        let publish = Publish {
            name: name.clone(),
            version,
            text: asked.playbook_yaml.into(),
            manifest_hash,
            note: asked.note.clone(),
            reads_coverage: manifest.reads_coverage(),
            needs_level_4: manifest.needs_level_4(),
            needs_level_5: manifest.needs_level_5(),
            needs_level_6: manifest.needs_level_6(),
            triggers: manifest.triggers.clone(),
        };
        self.submit(
            operator.clone(),
            &asked.request_id,
            Command::Publish(Box::new(publish)),
        )
        .await?;
        let mut published = self.published(&name, Some(version)).await?;
        published.warnings = compiled.warnings.iter().map(playbook::Problem::in_line).collect();
        let newest = self.published(&name, None).await?.version;
        if newest > version {
            published.warnings.push(format!(
                "version {newest} stays the newest, with its triggers: to go back to this text, publish it with a greater number"
            ));
        } else if !manifest.triggers.is_empty() {
            let permit = CpuPermit::acquire(&self.actions.compiling).await?;
            published.lacks = crate::actions::readiness::lacks(
                &self.actions,
                &permit,
                manifest,
                &published.published_by,
                &operator,
            )
            .await?;
        }
        if published.note != asked.note {
            let kept = "this version was published before, and keeps the note that it had";
            published.warnings.push(kept.to_owned());
        }
        Ok(published)
    }

    pub(super) async fn list_playbooks(
        &self,
        _operator: String,
        asked: v1::ListPlaybooksRequest,
    ) -> Result<v1::ListPlaybooksReply, ApiError> {
        let brief = |published: &Published| v1::PublishedPlaybook {
            playbook_yaml: String::new(),
            ..convert(published)
        };
        let playbooks = self
            .control
            .query(|state| match asked.name.as_str() {
                "" => state.playbooks().newest().map(brief).collect(),
                name => state
                    .playbooks()
                    .versions(name)
                    .rev()
                    .map(brief)
                    .collect::<Vec<_>>(),
            })
            .await?;
        if playbooks.is_empty() && !asked.name.is_empty() {
            return Err(not_found("published playbook", asked.name));
        }
        let library = match asked.with_library {
            true => self.list_library().await?,
            false => Vec::new(),
        };
        Ok(v1::ListPlaybooksReply { playbooks, library })
    }

    pub(super) async fn get_playbook(
        &self,
        _operator: String,
        asked: v1::GetPlaybookRequest,
    ) -> Result<v1::PublishedPlaybook, ApiError> {
        if let Some(name) = asked.name.strip_prefix(playbook::library::PREFIX) {
            let found = self.library_playbook(name).await?;
            if ![0, found.version].contains(&asked.version) {
                let problem = format!("the library has only version {} of {name}", found.version);
                return Err(invalid("version", problem));
            }
            return Ok(found);
        }
        let version = Some(asked.version).filter(|version| *version > 0);
        let name = asked.name.strip_prefix(super::library::PUBLISHED);
        self.published(name.unwrap_or(&asked.name), version).await
    }

    async fn published(&self, name: &str, version: Option<u32>) -> Result<v1::PublishedPlaybook, ApiError> {
        self.control
            .query(|state| state.playbooks().get(name, version).map(convert))
            .await?
            .ok_or_else(|| match version {
                Some(version) => not_found("published playbook", format!("{name} version {version}")),
                None => not_found("published playbook", name),
            })
    }
}

fn convert(published: &Published) -> v1::PublishedPlaybook {
    v1::PublishedPlaybook {
        name: published.name.clone(),
        version: published.version,
        manifest_sha256: published.manifest_hash.to_string(),
        note: published.note.clone(),
        published_by: published.published_by.clone(),
        published_at_ms: published.published_at.0,
        playbook_yaml: published.text.to_string(),
        warnings: Vec::new(),
        lacks: Vec::new(),
    }
}
