//! The checks that come with Cordon.

use crate::Check;

macro_rules! library {
    ($($name:literal),* $(,)?) => {
        const FILES: &[(&str, &str)] =
            &[$(($name, include_str!(concat!("../../../../library/checks/", $name, ".yaml")))),*];
    };
}

library![
    "added-authority",
    "at-job",
    "audit-exemption",
    "backdoor-script",
    "changed-root-password",
    "command-in-defaults",
    "covered-process",
    "covered-system-file",
    "cron-job",
    "debug-shell",
    "deceptive-name",
    "deleted-program",
    "discarded-log",
    "empty-password",
    "fake-daemon",
    "fake-kernel-thread",
    "file-among-devices",
    "foreign-listener",
    "foreign-module",
    "further-administrator",
    "git-hook",
    "hidden-module",
    "hidden-process",
    "hidden-program",
    "hidden-system-file",
    "hijacking-variable",
    "history-disabled",
    "hook-command",
    "immutable-file",
    "injected-library",
    "kernel-helper",
    "key-in-odd-file",
    "key-of-root",
    "key-of-service-account",
    "key-runs-command",
    "lax-sshd",
    "masked-defence",
    "miner-or-tunnel",
    "modified-package-file",
    "modified-program",
    "modified-security-setting",
    "modified-startup-file",
    "modprobe-command",
    "module-at-boot",
    "odd-account",
    "other-account",
    "other-connection",
    "other-container",
    "other-cron-line",
    "other-init",
    "other-kernel-code",
    "other-key",
    "other-listener",
    "other-name-source",
    "other-own-file",
    "other-package-change",
    "other-privilege",
    "other-process",
    "other-program",
    "other-startup-file",
    "other-system-file",
    "other-unit-link",
    "package-script-job",
    "pam-bypass",
    "pam-runs-program",
    "password-in-passwd",
    "preload-variable",
    "preloaded-library",
    "privileged-container",
    "privileged-group",
    "privileged-tool",
    "program-in-memory",
    "program-in-odd-place",
    "promiscuous-interface",
    "readable-passwords",
    "redirected-name",
    "relay-tool",
    "remote-shell-command",
    "renamed-program",
    "rewritten-package",
    "runs-from-odd-place",
    "runs-from-temp",
    "second-root",
    "server-loads-code",
    "service-account-login",
    "shadowed-command",
    "shell-added-line",
    "shell-background-job",
    "shell-of-server",
    "shell-on-socket",
    "shell-wraps-command",
    "sniffer",
    "socket-as-terminal",
    "ssh-runs-command",
    "starts-download",
    "starts-encoded-command",
    "starts-foreign-program",
    "starts-from-temp",
    "starts-granting-access",
    "starts-hidden-program",
    "starts-remote-shell",
    "sudo-rule",
    "sudo-without-password",
    "tainted-kernel",
    "traced-process",
    "tracing-bpf",
    "trusted-hosts",
    "unowned-auth-module",
    "unowned-autostart",
    "unowned-boot-script",
    "unowned-cron-script",
    "unowned-hook-script",
    "unowned-library-path",
    "unowned-login-script",
    "unowned-privilege-rule",
    "unowned-service",
    "unowned-setuid",
    "unowned-shell-profile",
    "unowned-startup-file",
    "unowned-system-program",
    "unowned-systemd-hook",
    "unowned-timer",
    "unowned-udev-rule",
    "unusual-privilege",
    "user-owned-system-file",
    "weakened-defence",
    "web-shell",
    "windows-debugger",
    "windows-fake-system-process",
    "windows-logon-hook",
    "windows-other-startup",
    "windows-service-runs-shell",
    "windows-starts-download",
    "windows-starts-from-temp",
    "windows-startup-script",
    "writable-system-file",
];

/// All of them, sorted by name.
pub fn all() -> Vec<Check> {
    let parse = |(name, text): &(&str, &str)| {
        Check::parse(text).unwrap_or_else(|why| panic!("the library's check {name}: {why}"))
    };
    FILES.iter().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn library_checks_pass_their_examples_and_have_the_names_of_their_files() {
        let wrong = FILES.iter().filter_map(|(name, text)| match Check::parse(text) {
            Ok(check) => (check.name() != *name).then(|| format!("{name}: it has another name")),
            Err(why) => Some(format!("{name}: {why}")),
        });
        assert_eq!(Vec::from_iter(wrong), [""; 0]);
        assert!(FILES.is_sorted());
    }
}
