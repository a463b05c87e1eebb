//! Tests whether people can still log in and become root, without logging anybody in.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::confined::Fence;
use super::tool;
use crate::ActionError;
use crate::formats::pam::Pam;
use crate::threads::URGENT;

/// Each loads its libraries and reads its settings, and then ends.
const COMMANDS: [&[&str]; 5] = [
    &["sh", "-c", ":"],
    &["sshd", "-t"],
    &["su", "--help"],
    &["sudo", "-V"],
    &["visudo", "-cq"],
];
const ANSWER_WITHIN: Duration = Duration::from_secs(10);

const PAM_SERVICES: [&str; 4] = ["login", "sshd", "su", "sudo"];
const PAM_FOLDERS: [&str; 2] = ["/etc/pam.d", "/usr/lib/pam.d"];
const PAM_FILE_BYTES_MAX: u64 = 1 << 20;

/// The starts of the paths that hold the settings of PAM, sshd, sudo and the loader.
const SETTINGS: [&str; 6] = [
    "/etc/authselect",
    "/etc/ld.so",
    "/etc/pam",
    "/etc/security",
    "/etc/ssh",
    "/etc/sudo",
];

/// Whether a change of this file can keep people out.
pub fn depends_on(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    SETTINGS.iter().any(|start| path.starts_with(start))
        || path.contains("/pam.d/")
        || name.ends_with(".so")
        || name.contains(".so.")
        || COMMANDS.iter().any(|command| command[0] == name)
}

/// What does not work now, in sentences. A host that has no sshd or no sudo always has such faults, so only a fault
/// that was not there before a change says something about that change.
///
/// # Errors
/// The files of PAM could not be read in time.
pub async fn faults() -> Result<BTreeSet<String>, ActionError> {
    let mut faults = URGENT.run(|| faults_of_pam(&Fence::new(&[]))).await?;
    for words in COMMANDS {
        let run = async {
            let child = tool::spawn(tool::command(words[0]).args(&words[1..]).env("LD_BIND_NOW", "1"))?;
            tool::wait(child, &CancellationToken::new()).await
        };
        let ended = tokio::time::timeout(ANSWER_WITHIN, run).await;
        if !matches!(ended, Ok(Ok(exited)) if exited.status.success()) {
            faults.insert(format!("`{}` fails", words.join(" ")));
        }
    }
    Ok(faults)
}

fn faults_of_pam(fence: &Fence) -> BTreeSet<String> {
    let read = |name: &str| {
        // A name that is absolute replaces the folder.
        let open = |folder| fence.open_through_links(&Path::new(folder).join(name)).ok();
        let mut text = Vec::new();
        let file = PAM_FOLDERS.into_iter().find_map(open)?.file;
        file.take(PAM_FILE_BYTES_MAX).read_to_end(&mut text).ok()?;
        Some(String::from_utf8_lossy(&text).into_owned())
    };
    let multiarch = format!("lib/{}-linux-gnu", std::env::consts::ARCH);
    let has_module = |name: &str| {
        let folders =
            ["/usr", "/"].map(|top| [multiarch.as_str(), "lib64", "lib"].map(|lib| Path::new(top).join(lib)));
        (folders.iter().flatten()).any(|folder| {
            fence
                .open_through_links(&folder.join("security").join(name))
                .is_ok()
        })
    };
    let pam = Pam {
        read: &read,
        has_module: &has_module,
    };
    let stacks = PAM_SERVICES
        .into_iter()
        .flat_map(|service| ["auth", "account", "session"].map(|kind| (service, kind)));
    stacks
        .filter(|(service, kind)| !pam.admits(service, kind))
        .map(|(service, kind)| format!("PAM refuses every `{kind}` of {service}"))
        .collect()
}
