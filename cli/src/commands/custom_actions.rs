//! Finds the custom actions for commands that also work without a cluster.

use std::cell::OnceCell;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use playbook::CustomActions;

use super::{context, warn, with_client};
use crate::args::Global;
use crate::error::{CliError, Result};
use crate::exit_codes;

/// How long such a command waits for the cluster.
const ASK_WITHIN: Duration = Duration::from_secs(3);

/// The actions of the files of `--integration`. Without that flag, those of the cluster, which is asked once if need be.
pub(super) struct Lookup<'a> {
    global: &'a Global,
    found: OnceCell<CustomActions>,
}

impl Lookup<'_> {
    pub fn new<'a>(global: &'a Global, files: &[PathBuf]) -> Result<Lookup<'a>> {
        let mut actions = Vec::new();
        for file in files {
            let text = Arc::<str>::from(CliError::read("read the integration", file)?);
            let compiled = integration::compile(&text)
                .map_err(|problems| super::playbook::invalid(&file.to_string_lossy(), &problems))?;
            actions.extend(
                compiled
                    .custom_actions(|_| false)
                    .into_iter()
                    .map(|action| (action, text.clone())),
            );
        }
        let found = if files.is_empty() {
            OnceCell::new()
        } else {
            CustomActions::from_iter(actions).into()
        };
        Ok(Lookup { global, found })
    }

    pub fn all(&self) -> CustomActions {
        let ask = || {
            let is_configured = context(self.global).is_ok();
            let asked = is_configured.then(|| of_cluster(self.global)).transpose();
            asked.unwrap_or_else(|error| {
                warn(&[format!(
                    "the actions of published integrations are left out: {}",
                    error.what
                )]);
                None
            })
        };
        self.found.get_or_init(|| ask().unwrap_or_default()).clone()
    }

    pub fn for_playbook(&self, yaml: &str) -> CustomActions {
        match playbook::names_custom_actions(yaml) && !playbook::library::has_text(yaml) {
            true => self.all(),
            false => CustomActions::default(),
        }
    }

    pub fn for_action(&self, name: &str) -> CustomActions {
        catalogue::find(name).map_or_else(|| self.all(), |_| CustomActions::default())
    }
}

fn of_cluster(global: &Global) -> Result<CustomActions> {
    let mut found = CustomActions::default();
    with_client(global, async |client| {
        let answer = tokio::time::timeout(ASK_WITHIN, adhoc::custom_actions::published(client)).await;
        found =
            answer.map_err(|_| CliError::new(exit_codes::CONNECTION, "the cluster does not answer"))??;
        Ok(exit_codes::OK)
    })?;
    Ok(found)
}
