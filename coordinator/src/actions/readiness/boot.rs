//! Whether a coordinator would start after a reboot.
//!
//! Only its starter knows that. The units name the files that enable them in a variable, and `cordon up` sets it empty
//! for a background process. Without the variable nothing is known, as under another init or in a container.

use std::ffi::OsStr;

use crate::actions::Context;

const VARIABLE: &str = "CORDON_ENABLED_BY";

/// Whether this node knows that nothing starts it at boot.
pub(crate) fn stays_off() -> bool {
    std::env::var_os(VARIABLE).is_some_and(|files| !is_enabled_by(&files))
}

/// The names of the members that say so. One that does not answer is reported as unreachable elsewhere.
pub(super) async fn members_staying_off(context: &Context) -> Vec<String> {
    let control = &context.control;
    let answers = control.peers().health(control.raft().peer_patience()).await;
    let is_off = |node| match answers.get(&node) {
        Some(answer) => answer.stays_off_after_reboot,
        None => node == control.node() && stays_off(),
    };
    let members = control.local(|state| Vec::from_iter(state.nodes().cloned()));
    let off = members.into_iter().filter(|member| is_off(member.node));
    off.map(|member| member.name).collect()
}

fn is_enabled_by(files: &OsStr) -> bool {
    !files.is_empty() && std::env::split_paths(files).all(|file| file.symlink_metadata().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boot_needs_every_file_that_enables_the_service() {
        let folder = tempfile::tempdir().unwrap();
        let (there, missing) = (folder.path(), folder.path().join("linger"));
        assert!(is_enabled_by(there.as_os_str()));
        assert!(!is_enabled_by(&std::env::join_paths([there, &missing]).unwrap()));
        assert!(!is_enabled_by(OsStr::new("")));
    }
}
