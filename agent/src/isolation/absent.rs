//! Isolation on a system whose firewall the agent leaves alone. There are never rules to hold or to list.

use std::path::Path;

use host::ActionError;

use crate::status::Measure;

pub(crate) async fn measure(_state_dir: &Path) -> Result<Option<Measure>, ActionError> {
    Ok(None)
}

pub(crate) fn own_units(_program: &Path, _state_dir: &Path) -> Vec<(&'static str, String)> {
    Vec::new()
}

pub(crate) mod members {
    use super::{ActionError, Path};

    pub(crate) fn has_rules(_state_dir: &Path) -> Result<bool, ActionError> {
        Ok(false)
    }

    pub(crate) async fn admit(_: &crate::context::Environment) -> Result<(), ActionError> {
        Ok(())
    }
}
