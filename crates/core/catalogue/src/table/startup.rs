//! The table `startup`.

super::table! {
    /// All that starts programs or lets people in: a row for each command, and one for a file that has none.
    pub struct Startup in "startup" takes ["changed_since", "container", "provenance", "code"] {
        /// What starts it, such as `cron`, `systemd_unit` or `shell`.
        kind: &'static str = shown => [
            "account", "anacron", "at", "autostart", "boot", "bootloader", "container", "container_restart",
            "cron", "cron_script", "dbus", "desktop", "device_hook", "editor", "environment", "git", "incron",
            "inetd", "init", "kernel_helper", "kernel_module", "library_path", "log_hook", "mail", "modprobe",
            "motd", "network_hook", "nss", "package_hook", "package_script", "pam", "pam_module", "polkit",
            "preload", "python", "rc", "server_module", "server_setting", "service_variable", "shell", "sourced",
            "ssh_client", "ssh_key", "sshd", "sshrc",
            "sudo", "systemd_config", "systemd_dropin", "systemd_generator", "systemd_hook", "systemd_link",
            "systemd_timer", "systemd_unit", "tool_config", "udev",
            "debugger", "driver", "logon_hook", "run_key", "scheduled_task", "startup_folder", "windows_service",
        ],
        /// The name of the unit, or else of the file.
        name: String,
        /// The file or link.
        path: String = shown,
        /// The bytes of `path`, if they are not UTF-8.
        path_base64: Option<String>,
        /// What `path` says, if it is a link.
        target: Option<String>,
        /// The file that the link leads to, if there is one.
        real_path: Option<String>,
        /// The row's place among those of its file, from 1. `entry == 1` lists each file once.
        entry: u32,
        /// The number of the line, from 1.
        line: Option<u32>,
        /// That line as it is written, with the lines that continue it.
        text: Option<String>,
        /// What is run or loaded.
        command: Option<String> = shown,
        /// When it runs, as the file says it.
        schedule: Option<String>,
        /// The account that runs it, if the file or its place says so.
        user: Option<String> = shown,
        /// For systemd: whether the unit belongs to users' sessions instead of the system.
        per_user: Option<bool>,
        /// For systemd: whether a link in a folder such as `multi-user.target.wants` names the unit.
        enabled: Option<bool>,
        /// For systemd: whether a link to `/dev/null` keeps the unit from starting.
        masked: Option<bool>,
        /// The hash of the file. Secret files have none.
        sha256: Option<String>,
        /// The later of mtime and ctime, of the file and of its link.
        changed_ms: i64,
        /// The deb or rpm package that installed the file, if the file is unchanged.
        package_name: Option<String>,
        /// With `provenance`, of the file or link: `packaged`, `modified`, `unowned` or `unknown`.
        provenance: Option<&'static str> => ["packaged", "modified", "unowned", "missing", "unknown"],
        /// With `provenance`: its package, as `NAME=VERSION`.
        package: Option<String>,
        /// With `provenance`: the packaged file that it links to, or of which it is a copy. `package` is then that file's.
        copy_of: Option<String>,
        /// With `provenance`, if the file is a packaged one plus one line or plus its last lines: whether this is such a line.
        added: Option<bool>,
        /// With `provenance`, of an added line of a shell: the added lines of its whole command, such as all from `if` to `fi`.
        added_block: Option<String>,
        /// With `provenance`: the first program, script or library in the command that is not as a package ships it.
        foreign_program: Option<String>,
        /// With `code`, unless a package ships the line: what it does, such as `runs_download`.
        behaviour: Option<Vec<String>> => super::BEHAVIOURS,
    }
}
