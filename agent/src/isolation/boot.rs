//! Holds an isolation independently of the agent: through shutdown, and after a boot before the network comes up. A
//! systemd unit runs `cordon-agent hold`. The unit is part of the boot only while the host is isolated.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use host::path::path_of;
use tokio_util::sync::CancellationToken;

/// Where administrators' units are. They take the place of packaged units with the same name.
const UNITS: &str = "/etc/systemd/system";

/// Where packages put their units.
const PACKAGED_UNITS: &str = "/usr/lib/systemd/system";

/// The packaged unit, and the paths in it.
const PACKAGED: &str = include_str!("../../../packaging/systemd/cordon-isolation.service");
const PACKAGED_PROGRAM: &str = "/usr/bin/cordon-agent";
const PACKAGED_STATE_DIR: &str = "/var/lib/cordon";

/// The agent's packaged unit. The installer script puts the program's path in it.
const PACKAGED_AGENT: &str = include_str!("../../../packaging/systemd/cordon-agent.service");

/// The unit's name.
const UNIT: &str = "cordon-isolation.service";

/// The unit is part of the early boot, before any service.
const WANTED_BY: &str = "sysinit.target.wants";

/// systemctl only queues the job.
const START_WITHIN: Duration = Duration::from_secs(5);

/// Init systems other than systemd.
const OTHER_INITS: [&str; 5] = ["init", "openrc-init", "runit", "s6-svscan", "busybox"];

/// Installs the unit for the next boot. Returns false if this host boots with another init system.
pub(crate) fn arrange(state_dir: &Path) -> std::io::Result<bool> {
    match init().as_deref() {
        Some("systemd") => {}
        other => return Ok(!other.is_some_and(|init| OTHER_INITS.contains(&init))),
    }
    let text = unit(&on_disk(std::env::current_exe()?)?, state_dir);
    install(&text, Path::new(UNITS), Path::new(PACKAGED_UNITS)).map(|()| true)
}

/// The names and texts of the units that Cordon writes for an agent with these paths.
pub(crate) fn own_units(program: &Path, state_dir: &Path) -> Vec<(&'static str, String)> {
    let of_agent = PACKAGED_AGENT.replace(PACKAGED_PROGRAM, &program.to_string_lossy());
    vec![
        ("cordon-agent.service", of_agent),
        (UNIT, unit(program, state_dir)),
    ]
}

/// Links the packaged unit into the boot if it has this text, and otherwise a unit that is written for the purpose.
fn install(text: &str, units: &Path, packaged_units: &Path) -> std::io::Result<()> {
    let has_text = |unit: &Path| std::fs::read_to_string(unit).is_ok_and(|present| present == text);
    let (own, link) = paths(units);
    let wants = units.join(WANTED_BY);
    std::fs::create_dir_all(&wants)?;
    let mut unit = packaged_units.join(UNIT);
    if own.exists() || !has_text(&unit) {
        unit = own;
    }
    // The next boot may follow a loss of power, so the unit and its link are synced.
    if !has_text(&unit) {
        certs::files::replace(&unit, text.as_bytes(), certs::files::PUBLIC_MODE)
            .map_err(std::io::Error::other)?;
    }
    // A link that is there serves: systemd finds the unit by the link's name.
    match host::files::link(&unit, &link) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        linked => linked.and_then(|()| std::fs::File::open(wants)?.sync_all()),
    }
}

/// Starts the unit. During shutdown it outlives both the agent and the service that flushes the firewall.
pub async fn start() {
    if init().as_deref() != Some("systemd") || !paths(Path::new(UNITS)).1.is_symlink() {
        return;
    }
    let never = CancellationToken::new();
    let started = host::systemd::systemctl(&["--no-block", "start", UNIT], &never);
    let why = match tokio::time::timeout(START_WITHIN, started).await {
        Ok(Ok(_)) => return,
        Ok(Err(error)) => error.message,
        Err(_) => format!("systemctl did not answer within {START_WITHIN:?}"),
    };
    tracing::warn!(why, "only the agent holds the isolation until the next boot");
}

/// The path of this executable, without the ` (deleted)` suffix that the kernel adds after an upgrade replaces it.
fn on_disk(running: PathBuf) -> std::io::Result<PathBuf> {
    if running.is_file() {
        return Ok(running);
    }
    let path = running.as_os_str().as_encoded_bytes();
    let path = path.strip_suffix(b" (deleted)").unwrap_or(path);
    let path = path_of(path).into_owned();
    if path.is_file() {
        return Ok(path);
    }
    let message = format!("{} is not there any more", path.display());
    Err(std::io::Error::new(ErrorKind::NotFound, message))
}

/// Takes the unit out of the boot. A packaged unit stays on the disk.
pub fn cancel() -> std::io::Result<()> {
    if init().as_deref() != Some("systemd") {
        return Ok(());
    }
    uninstall(Path::new(UNITS))
}

fn uninstall(units: &Path) -> std::io::Result<()> {
    let (unit, link) = paths(units);
    for path in [link, unit] {
        match std::fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

/// The unit that the agent writes, and the link that makes a unit part of the boot.
fn paths(units: &Path) -> (PathBuf, PathBuf) {
    (units.join(UNIT), units.join(WANTED_BY).join(UNIT))
}

/// The name of process 1. Returns `None` outside the host's network namespace, because a boot restores no other
/// namespace.
fn init() -> Option<String> {
    let network = |process: &str| std::fs::read_link(format!("/proc/{process}/ns/net")).ok();
    if network("1")? != network("thread-self")? {
        return None;
    }
    Some(std::fs::read_to_string("/proc/1/comm").ok()?.trim().to_owned())
}

/// The packaged unit, with these paths in place of its own.
fn unit(program: &Path, state_dir: &Path) -> String {
    let packaged_dir = Path::new(PACKAGED_STATE_DIR);
    PACKAGED
        .replace(&mounts(packaged_dir), &mounts(state_dir))
        .replace(&quoted(packaged_dir), &quoted(state_dir))
        .replace(&quoted(Path::new(PACKAGED_PROGRAM)), &quoted(program))
}

/// The mount unit names for this folder and its ancestors, each followed by a space. A name is the escaped path
/// (systemd.unit(5)). Most of these units do not exist, and systemd ignores them.
fn mounts(folder: &Path) -> String {
    let escaped = |folder: &Path| -> String {
        let path = folder.as_os_str().as_encoded_bytes().iter().skip(1);
        path.enumerate()
            .map(|(at, byte)| match byte {
                b'/' => "-".to_owned(),
                b'.' if at == 0 => "\\x2e".to_owned(),
                b':' | b'_' | b'.' => char::from(*byte).to_string(),
                byte if byte.is_ascii_alphanumeric() => char::from(*byte).to_string(),
                byte => format!("\\x{byte:02x}"),
            })
            .collect()
    };
    let folders = folder.ancestors().filter(|folder| folder.parent().is_some());
    folders.map(|folder| escaped(folder) + ".mount ").collect()
}

/// Quotes a path according to systemd.syntax(7).
fn quoted(path: &Path) -> String {
    let text = path.display().to_string();
    let text = text.replace('\\', "\\\\").replace('"', "\\\"");
    format!("\"{}\"", text.replace('%', "%%").replace('$', "$$"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unit_comes_before_the_network() {
        let text = unit(Path::new("/opt/cordon agent/100%"), Path::new("/srv/state"));
        assert!(text.contains("ExecStart=\"/opt/cordon agent/100%%\" hold --state-dir \"/srv/state\"\n"));
        assert!(text.contains("Before=network-pre.target"));
        assert!(text.contains("After=local-fs.target srv-state.mount srv.mount nftables"));
        assert!(!text.contains(PACKAGED_PROGRAM) && !text.contains(PACKAGED_STATE_DIR));
        assert_eq!(mounts(Path::new("/.a/b-c")), "\\x2ea-b\\x2dc.mount \\x2ea.mount ");
    }

    #[test]
    fn install_links_the_packaged_unit_only_if_it_fits() {
        let folder = tempfile::tempdir().expect("a folder");
        let (units, packaged) = (folder.path().join("etc"), folder.path().join(UNIT));
        let (own, link) = paths(&units);
        let linked = |text: &str| {
            install(text, &units, folder.path()).expect("installed");
            install(text, &units, folder.path()).expect("installed again");
            assert_eq!(std::fs::read_to_string(&link).expect("linked"), text);
            let target = std::fs::read_link(&link).expect("a link");
            uninstall(&units).expect("removed");
            assert!(!own.exists() && !link.is_symlink());
            target
        };
        assert_eq!(linked(PACKAGED), own);
        std::fs::write(&packaged, PACKAGED).expect("written");
        let program = Path::new(PACKAGED_PROGRAM);
        assert_eq!(linked(&unit(program, Path::new(PACKAGED_STATE_DIR))), packaged);
        assert_eq!(linked(&unit(program, Path::new("/srv/state"))), own);
        assert_eq!(std::fs::read_to_string(&packaged).expect("it stays"), PACKAGED);
    }

    #[test]
    fn the_unit_names_the_program_that_replaced_the_running_one() {
        let folder = tempfile::tempdir().expect("a folder");
        let program = folder.path().join("cordon-agent");
        let running = folder.path().join("cordon-agent (deleted)");
        assert!(
            on_disk(running.clone()).is_err(),
            "nothing would hold the isolation"
        );
        std::fs::write(&program, "new").expect("written");
        assert_eq!(on_disk(running).expect("there"), program);
        assert_eq!(on_disk(program.clone()).expect("there"), program);
    }
}
