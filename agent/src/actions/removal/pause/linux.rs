//! The processes that are never paused on Linux.

use host::{ActionError, process, systemd};

use crate::actions::sessions::login_uid;
use crate::actions::users::{self, Entry};
use crate::context::Context;
use crate::guard::Protected;

pub(super) struct Spared {
    protected_users: Vec<Entry>,
}

impl Spared {
    pub async fn find(context: &Context) -> Result<Spared, ActionError> {
        Ok(Spared {
            protected_users: users::protected(context).await?,
        })
    }

    pub fn reason(&self, pid: i32, context: &Context) -> Option<String> {
        let uids = [process::uid(pid), login_uid(pid)];
        if let Some(user) = self
            .protected_users
            .iter()
            .find(|user| uids.contains(&Some(user.uid)))
        {
            return Some(format!(
                "it runs as, or in a login of, {}, who is in this host's `protected_users`",
                user.name
            ));
        }
        if process::executable(pid).is_some_and(|exe| Protected::has_program(&exe.path)) {
            return Some("the host's network or a local login needs it".to_owned());
        }
        let unit = systemd::service_of(pid).filter(|unit| context.environment.protected.has_unit(unit))?;
        Some(format!("it belongs to the protected unit {unit}"))
    }
}
