//! Finds mappings by name, and checks them before they are published.

use std::collections::HashMap;
use std::sync::Arc;

use engine::command::DocumentKind;
use mapping::Mapping;
use parking_lot::Mutex;

use super::Intake;
use crate::error::{ApiError, invalid};

/// Compiled mappings by name, each with its published version. None: it is built in.
pub(super) type Cache = Mutex<HashMap<String, (Option<u64>, Arc<Mapping>)>>;

impl Intake {
    /// The published mapping of this name, or else the built-in one, as this node knows them.
    pub(crate) async fn mapping(&self, name: &str) -> Result<Arc<Mapping>, ApiError> {
        let published = self.control.local(|state| {
            let document = state.document(DocumentKind::Mapping, name)?;
            Some((document.version, document.text.clone()))
        });
        let (version, text) = published.unzip();
        if let Some((_, mapping)) = self
            .mappings
            .lock()
            .get(name)
            .filter(|(cached, _)| *cached == version)
        {
            return Ok(mapping.clone());
        }
        let Some(text) = text.or_else(|| mapping::library::text(name).map(Arc::from)) else {
            self.mappings.lock().remove(name);
            return Err(ApiError::NotFound {
                what: "mapping",
                name: values::first_chars(name, 80).to_owned(),
            });
        };
        let mapping = self.compile(text).await?;
        self.mappings
            .lock()
            .insert(name.to_owned(), (version, mapping.clone()));
        Ok(mapping)
    }

    pub(crate) async fn compile(&self, text: Arc<str>) -> Result<Arc<Mapping>, ApiError> {
        let compiled = self.compute(move || Mapping::compile(&text)).await?;
        compiled
            .map(Arc::new)
            .map_err(|problems| invalid("mapping", problems))
    }
}

/// Checks that a text is a mapping of this name whose examples pass and are valid events.
pub(crate) fn validate(name: &str, text: &str) -> Result<(), String> {
    let mapping = Mapping::compile(text).map_err(|problems| problems.to_string())?;
    if mapping.name != name {
        return Err(format!("the mapping is named {:?}, not {name:?}", mapping.name));
    }
    let admit = |value| {
        engine::events::from_value(value)
            .map(|event| event.value)
            .map_err(|problem| problem.to_string())
    };
    let mut results = mapping.test(&admit).into_iter();
    let failure = results.find_map(|example| {
        Some(format!(
            "the example {:?} fails: {}",
            example.name, example.failure?
        ))
    });
    failure.map_or(Ok(()), Err)
}
