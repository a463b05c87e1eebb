//! What Linux and the agent need.

use std::path::{Path, PathBuf};

use approval::secrets::{covers, name_fits};
use host::ActionError;
use host::mounts::Mounts;
use host::path::bytes_of;
use host::symlinks::target_of;

use super::Protected;

/// Patterns as for secret files. The last two are the running programs of init and of this agent.
const PATHS: &[&str] = &[
    "/etc/passwd",
    "/etc/group",
    "/etc/shadow",
    "/etc/gshadow",
    "/etc/nsswitch.conf",
    "/etc/fstab",
    "/usr/bin/cordon-agent",
    "systemd/system/cordon-agent.service*",
    "systemd/system/cordon-isolation.service*",
    "systemd/system/*/cordon-agent.service",
    "systemd/system/*/cordon-isolation.service",
    "/proc/1/exe",
    "/proc/self/exe",
];

/// What init and the agent need to start. They go by name, because a preloaded implant is mapped by both too.
const LIBRARIES: &[&str] = &[
    "ld-linux*.so.*",
    "ld-2.*.so",
    "ld-musl-*.so.1",
    "libc.so.6",
    "libc-2.*.so",
    "libm.so.6",
    "libm-2.*.so",
    "libdl.so.2",
    "libpthread.so.0",
    "librt.so.1",
    "libgcc_s.so.1",
    "libsystemd-core-*.so",
    "libsystemd-shared-*.so",
];

/// Cordon's own units, and what the agent needs to log, to reach a coordinator and to talk to systemd. Intruders like
/// names that begin with `systemd-`, so each is listed.
const UNITS: &[&str] = &[
    "cordon-agent.service",
    "cordon-console.service",
    "cordon-coordinator.service",
    "cordon-isolation.service",
    "dbus.service",
    "dbus.socket",
    "dbus-broker.service",
    "network.service",
    "networking.service",
    "NetworkManager.service",
    "systemd-journald.service",
    "systemd-journald.socket",
    "systemd-networkd.service",
    "systemd-remount-fs.service",
    "systemd-resolved.service",
    "systemd-udev-trigger.service",
    "systemd-udevd.service",
    "systemd-udevd-control.socket",
    "systemd-udevd-kernel.socket",
    // The network.
    "cloud-init.service",
    "cloud-init-local.service",
    "cloud-init-main.service",
    "cloud-init-network.service",
    "connman.service",
    "dhclient.service",
    "dhclient@*.service",
    "dhcpcd.service",
    "dhcpcd@*.service",
    "ifup@*.service",
    "ifupdown-pre.service",
    "iwd.service",
    "ModemManager.service",
    "netplan-ovs-*.service",
    "netplan-wpa-*.service",
    "NetworkManager-dispatcher.service",
    "openvswitch.service",
    "openvswitch-switch.service",
    "ovs-vswitchd.service",
    "ovsdb-server.service",
    "resolvconf.service",
    "systemd-modules-load.service",
    "systemd-network-generator.service",
    "systemd-networkd.socket",
    "teamd@*.service",
    "wicked.service",
    "wickedd.service",
    "wickedd-auto4.service",
    "wickedd-dhcp4.service",
    "wickedd-dhcp6.service",
    "wickedd-nanny.service",
    "wpa_supplicant.service",
    "wpa_supplicant@*.service",
    "wpa_supplicant-nl80211@*.service",
    "wpa_supplicant-wired@*.service",
    // A local login.
    "autovt@*.service",
    "console-getty.service",
    "container-getty@*.service",
    "display-manager.service",
    "emergency.service",
    "gdm.service",
    "gdm3.service",
    "getty@*.service",
    "lightdm.service",
    "nslcd.service",
    "rescue.service",
    "sddm.service",
    "serial-getty@*.service",
    "sssd.service",
    "sssd-nss.service",
    "sssd-nss.socket",
    "sssd-pam.service",
    "sssd-pam.socket",
    "systemd-homed.service",
    "systemd-logind.service",
    "systemd-user-sessions.service",
    "winbind.service",
];

/// Programs of the network and of a local login that also run outside of those units, as after `ifup` by hand.
const PROGRAMS: &[&str] = &["agetty", "dhclient", "dhcpcd", "pppd", "udhcpc", "wpa_supplicant"];

impl Protected {
    /// Checks a path whose folder has no links. It blocks.
    ///
    /// # Errors
    /// `protected`.
    pub(crate) fn check_path(&self, path: &Path, mounts: &Mounts) -> Result<(), ActionError> {
        // Root's links, such as `/lib64`, may be the only way to a protected file.
        let is_way = || {
            let is_link_of_root = path
                .symlink_metadata()
                .is_ok_and(|link| host::files::is_trusted_link(&link));
            match target_of(path, mounts.remote()) {
                Some((target, false)) if is_link_of_root => target.is_dir() || self.has(&target, mounts),
                _ => false,
            }
        };
        if self.has(path, mounts) || is_way() {
            let message = format!(
                "{} is protected: the agent or the system needs it, or it is in `protected_paths` of agent.toml",
                path.display()
            );
            return Err(ActionError::new("protected", message));
        }
        Ok(())
    }

    /// Whether a unit is never disabled, and its processes are never paused.
    pub(crate) fn has_unit(&self, name: &str) -> bool {
        let mut patterns = UNITS.iter().copied().chain(self.units.iter().map(String::as_str));
        patterns.any(|pattern| name_fits(pattern.as_bytes(), name.as_bytes()))
    }

    /// Whether the processes of this program are never paused.
    pub(crate) fn has_program(path: &[u8]) -> bool {
        let name = path.strip_prefix(b"/usr").unwrap_or(path).strip_prefix(b"/sbin/");
        PROGRAMS.iter().any(|program| name == Some(program.as_bytes()))
    }

    fn has(&self, path: &Path, mounts: &Mounts) -> bool {
        let bytes = &bytes_of(path);
        let name = path.file_name().unwrap_or_default().as_encoded_bytes();
        let is_library = (covers("/lib*", bytes) || covers("/usr/lib*", bytes))
            && LIBRARIES
                .iter()
                .any(|library| name_fits(library.as_bytes(), name));
        // A pattern may be spelled through a link, and the path may lead through a bind mount.
        let inodes: Vec<_> = path
            .ancestors()
            .filter_map(|path| inode(path.symlink_metadata()))
            .collect();
        let is_same = |named: PathBuf| {
            named.is_absolute()
                && mounts.check(&named).is_ok()
                && inode(named.metadata()).is_some_and(|named| inodes.contains(&named))
        };
        let mut patterns = PATHS.iter().copied().chain(self.paths.iter().map(String::as_str));
        is_library || patterns.any(|pattern| covers(pattern, bytes) || is_same(pattern.into()))
    }
}

fn inode(found: std::io::Result<std::fs::Metadata>) -> Option<(u64, u64)> {
    found.ok().map(|found| host::metadata::id(&found))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_and_logins_are_protected_and_not_their_namesakes() {
        let has = |name| Protected::default().has_unit(&format!("{name}.service"));
        assert!(
            ["ifup@eth0", "wickedd-dhcp4", "getty@tty1", "systemd-logind"]
                .into_iter()
                .all(has)
        );
        assert!(!["dhcpcd-helper", "systemd-login"].into_iter().any(has));
        assert!(
            Protected::has_program(b"/usr/sbin/dhclient") && !Protected::has_program(b"/tmp/sbin/dhclient")
        );
    }

    #[test]
    fn check_path_refuses_what_the_agent_needs_and_not_its_namesakes() {
        let is_refused = |path: &Path| Protected::default().check_path(path, &Mounts::read()).is_err();
        assert!(is_refused(&std::env::current_exe().unwrap()));
        for path in [
            "/etc/passwd",
            "/usr/lib/x86_64-linux-gnu/libc.so.6",
            "/lib64/ld-linux-x86-64.so.2",
            "/etc/systemd/system/multi-user.target.wants/cordon-agent.service",
        ] {
            assert!(is_refused(Path::new(path)), "{path}");
        }
        for path in [
            "/tmp/libc.so.6",
            "/usr/lib/libc.so.7",
            "/etc/ld.so.preload",
            "/usr/bin/ls",
        ] {
            assert!(!is_refused(Path::new(path)), "{path}");
        }
    }
}
