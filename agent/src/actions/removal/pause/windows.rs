//! The processes that are never paused on Windows.

use host::owners::Owners;
use host::{ActionError, services};

use crate::context::Context;

pub(super) struct Spared(Owners);

impl Spared {
    pub async fn find(_: &Context) -> Result<Spared, ActionError> {
        Ok(Spared(Owners::read()))
    }

    pub fn reason(&self, pid: i32, context: &Context) -> Option<String> {
        let (policy, user) = (
            &context.environment,
            self.0.of_process(pid).unwrap_or_default().to_lowercase(),
        );
        for protected in &policy.protected_users {
            let Some((_, name)) = user.split_once('\\') else {
                return Some("its user is not known, and may be in this host's `protected_users`".to_owned());
            };
            if [&*user, name].contains(&&*protected.to_lowercase()) {
                return Some(format!(
                    "it runs as {protected}, who is in this host's `protected_users`"
                ));
            }
        }
        match services::of_process(pid) {
            Ok(names) => names
                .iter()
                .find(|name| policy.protected.has_service(name))
                .map(|name| format!("it runs the protected service {name}")),
            Err(error) => Some(format!("it may run a protected service: {error}")),
        }
    }
}
