use std::fs::{File, Permissions, set_permissions};
use std::os::unix::fs::PermissionsExt;
use std::time::{SystemTime, UNIX_EPOCH};

use host::confined::RegularFile;
use host::table::startup::read;

use crate::system::{System, ask, cells};

#[test]
fn startup_has_the_command_of_each_place() {
    let system = System::new();
    let service = "[Service]\nExecStart=/x";
    let places = [
        ("cron", "/etc/crontab", "* * * * * root /x"),
        ("cron", "/etc/cron.d/.hidden", "@reboot root /x"),
        ("cron", "/var/spool/cron/crontabs/ann", "@daily /x"),
        ("cron", "/var/spool/cron/root", "@daily /x"),
        ("anacron", "/etc/anacrontab", "1 5 job /x"),
        ("at", "/var/spool/cron/atjobs/a0001", "#!/bin/sh\numask 22\n/x"),
        ("systemd_unit", "/etc/systemd/system/a.service", service),
        ("systemd_unit", "/run/systemd/transient/b.service", service),
        (
            "systemd_unit",
            "/home/ann/.config/systemd/user/c.service",
            service,
        ),
        (
            "systemd_timer",
            "/usr/lib/systemd/system/a.timer",
            "[Timer]\nOnBootSec=1",
        ),
        (
            "systemd_dropin",
            "/etc/systemd/system/ssh.service.d/o.conf",
            "ExecStartPost=/x",
        ),
        ("rc", "/etc/rc.local", "/x"),
        ("shell", "/etc/profile.d/a.sh", "/x"),
        ("shell", "/etc/zsh/zshenv", "/x"),
        ("shell", "/etc/skel/.bashrc", "/x"),
        ("shell", "/root/.bash_logout", "/x"),
        ("shell", "/home/of-ldap/.config/fish/conf.d/a.fish", "/x"),
        (
            "autostart",
            "/home/ann/.config/autostart/a.desktop",
            "[Desktop Entry]\nExec=/x",
        ),
        (
            "udev",
            "/etc/udev/rules.d/9.rules",
            "ACTION==\"add\", RUN+=\"/x\"",
        ),
        ("modprobe", "/etc/modprobe.d/a.conf", "install usb /x"),
        (
            "package_hook",
            "/etc/apt/apt.conf.d/9",
            "APT::Update::Pre-Invoke {\"/x\";};",
        ),
        ("package_hook", "/etc/dpkg/dpkg.cfg.d/a", "post-invoke=/x"),
        ("package_hook", "/etc/yum/post-actions/a.action", "/x"),
        ("pam", "/etc/pam.d/sshd", "auth optional /x"),
        ("preload", "/etc/ld.so.preload", "/x"),
        ("library_path", "/etc/ld.so.conf.d/a.conf", "/x"),
        ("sshrc", "/home/ann/.ssh/rc", "/x"),
        ("sshd", "/etc/ssh/sshd_config", "Match User a\n  ForceCommand /x"),
        ("kernel_helper", "/etc/sysctl.d/a.conf", "kernel.modprobe = /x"),
        (
            "systemd_unit",
            "/run/user/4001/systemd/transient/d.service",
            service,
        ),
        ("shell", "/home/corp.example/dave/.bashrc", "/x"),
        (
            "init",
            "/etc/supervisord.conf",
            "command=/x\n[include]\nfiles = ../srv/*.ini",
        ),
        (
            "init",
            "/srv/included.ini",
            "command=/x\nfiles = /etc/supervisord.conf",
        ),
        ("network_hook", "/etc/dhcp/dhclient-exit-hooks", "/x"),
        ("device_hook", "/etc/acpi/events/a", "action=/x"),
        (
            "server_module",
            "/etc/php/8.2/fpm/conf.d/a.ini",
            "auto_prepend_file = /x",
        ),
    ];
    let programs = [
        ("cron_script", "/etc/cron.daily/a"),
        ("systemd_generator", "/usr/lib/systemd/system-generators/a"),
        ("init", "/etc/init.d/a"),
        ("package_script", "/var/lib/dpkg/info/a.postinst"),
        ("motd", "/etc/update-motd.d/9"),
        ("network_hook", "/etc/NetworkManager/dispatcher.d/a"),
        ("pam_module", "/usr/lib/x86_64-linux-gnu/security/pam_a.so"),
        ("python", "/usr/lib/python3.11/sitecustomize.py"),
    ];
    let mut expected = vec![
        "account|/etc/group|".to_owned(),
        "account|/etc/passwd|".to_owned(),
    ];
    for (kind, path, content) in places {
        system.write(path, content);
        expected.push(format!("{kind}|{path}|/x"));
    }
    for (kind, path) in programs {
        system.write(path, b"\x7fELF\0");
        expected.push(format!("{kind}|{path}|{path}"));
    }
    system.link("/lib", "usr/lib");
    let mut found = cells(&system.rows(read), "kind path command");
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
}

#[test]
fn startup_follows_settings_only_to_files_that_their_account_may_read() {
    let system = System::new();
    system.write("/etc/ssh/sshd_config", "AuthorizedPrincipalsFile /principals/%u");
    system.write("/etc/pam.d/sshd", "auth include /opt/stack");
    system.write("/var/lib/kubelet/config.yaml", "staticPodPath: /pods");
    system.write("/home/ann/.ssh/config", "Include ~/more /private");
    let named = [
        "/principals/root",
        "/principals/erin",
        "/opt/stack",
        "/pods/a.yaml",
    ];
    for path in named {
        system.write(path, "auth optional /x");
    }
    system.write("/private", "ProxyCommand HIDDEN");
    set_permissions(system.at("/private"), Permissions::from_mode(0o600)).unwrap();
    let (rows, gaps) = ask(read, &system.query());
    for path in named {
        assert_eq!(rows.iter().filter(|row| row.path == path).count(), 1, "{path}");
    }
    assert_eq!(gaps, ["/private foreign_link"]);
    assert!(!format!("{rows:?}").contains("HIDDEN"));
}

#[test]
fn startup_rows_have_what_a_removal_needs() {
    let system = System::new();
    system.write(
        "/var/spool/cron/crontabs/ann",
        "# c\n 1 2 * * *  a b \n@daily c\n",
    );
    let rows = system.rows(read);
    let expected = ["1|2| 1 2 * * *  a b |1 2 * * *|ann", "2|3|@daily c|@daily|ann"];
    assert_eq!(cells(&rows[..2], "entry line text schedule user"), expected);
}

#[test]
fn startup_follows_links_and_knows_what_is_enabled_or_masked() {
    let system = System::new();
    system.write("/opt/app/a.service", "ExecStart=/a");
    system.write("/usr/lib/systemd/system/b.service", "ExecStart=/b");
    system.link(
        "/etc/systemd/system/a.service",
        "../../../../../opt/app/a.service",
    );
    system.link("/etc/systemd/system/b.service", "/dev/null");
    system.link("/etc/systemd/system/c.service", "c.service");
    system.link(
        "/etc/systemd/system/default.target.wants/a.service",
        "../a.service",
    );
    let expected = [
        "systemd_unit|a.service|/opt/app/a.service|/a|true|false",
        "systemd_unit|b.service|||false|true",
        "systemd_unit|c.service|||false|false",
        "systemd_link|a.service|/opt/app/a.service|/a|true|false",
        "systemd_unit|b.service||/b|false|true",
    ];
    assert_eq!(
        cells(
            &system.rows(read)[..5],
            "kind name real_path command enabled masked"
        ),
        expected
    );
}

#[test]
fn startup_lists_what_it_cannot_read_and_shows_no_secret() {
    let system = System::new();
    system.write("/etc/shadow", "root:$6$HASH:1::::::\n");
    set_permissions(system.at("/etc/shadow"), Permissions::from_mode(0o600)).unwrap();
    system.link("/home/ann/.bashrc", "/etc/shadow");
    system.write("/home/ann/.ssh/environment", "TOKEN=HASH");
    system.write("/etc/cron.d/broken", "* *\n");
    system.write("/etc/profile", "a\n".repeat(1_001));
    File::create(system.at("/etc/rc.local"))
        .unwrap()
        .set_len(1 << 40)
        .unwrap();
    let fifo = rustix::fs::FileType::Fifo;
    rustix::fs::mknodat(rustix::fs::CWD, system.at("/etc/crontab"), fifo, 0o600.into(), 0).unwrap();

    let check = |path: &[u8], opened: RegularFile| {
        if path.ends_with(b"/environment") {
            Err("secret")
        } else {
            Ok(opened)
        }
    };
    let mut query = system.query();
    query.secrets = Some(&check);
    let (rows, gaps) = ask(read, &query);
    let expected = [
        "/etc/cron.d/broken malformed",
        "/etc/crontab not_regular",
        "/etc/profile too_many",
        "/etc/rc.local too_large",
        "/home/ann/.bashrc foreign_link",
        "/home/ann/.ssh/environment secret",
    ];
    assert_eq!(gaps, expected);
    for path in expected
        .map(|gap| gap.split_once(' ').unwrap().0)
        .into_iter()
        .chain(["/etc/shadow"])
    {
        assert!(rows.iter().any(|row| row.path == path), "{path}");
    }
    assert!(!format!("{rows:?}").contains("HASH"));
    assert!(
        rows.iter()
            .all(|row| row.path != "/etc/shadow" || row.sha256.is_none())
    );
}

#[test]
fn startup_changed_since_sees_through_an_old_mtime() {
    let system = System::new();
    system.write("/etc/cron.d/backdated", "@reboot root /x");
    File::open(system.at("/etc/cron.d/backdated"))
        .unwrap()
        .set_modified(UNIX_EPOCH)
        .unwrap();
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64;
    let mut query = system.query();
    query.changed_since_ms = Some(now_ms - 3_600_000);
    assert_eq!(ask(read, &query).0[0].path, "/etc/cron.d/backdated");
    query.changed_since_ms = Some(now_ms + 3_600_000);
    assert_eq!(ask(read, &query).0, []);
}

#[test]
fn startup_names_the_package_only_of_unchanged_files() {
    let system = System::new();
    // The MD5 of `abc`, from RFC 1321.
    let md5 = "900150983cd24fb0d6963f7d28e17f72";
    let status =
        format!("Package: p\nVersion: 1\nConffiles:\n /etc/skel/.bashrc {md5}\n /etc/profile {md5}\n");
    system.write("/var/lib/dpkg/status", status);
    system.write(
        "/var/lib/dpkg/info/p.list",
        "/etc/skel/.bashrc\n/etc/profile\n/lib/systemd/system/a.service\n",
    );
    system.write(
        "/var/lib/dpkg/info/p.md5sums",
        format!("{md5}  lib/systemd/system/a.service\n"),
    );
    for path in [
        "/etc/skel/.bashrc",
        "/home/ann/.bashrc",
        "/usr/lib/systemd/system/a.service",
    ] {
        system.write(path, "abc");
    }
    system.write("/etc/profile", "changed");
    system.link(
        "/etc/systemd/system/x.target.wants/a.service",
        "/usr/lib/systemd/system/a.service",
    );
    let mut rows = system.rows(read);
    rows.retain(|row| row.kind != "account");
    let expected = [
        "/etc/systemd/system/x.target.wants/a.service||",
        "/usr/lib/systemd/system/a.service|p|",
        "/etc/profile||changed",
        "/etc/skel/.bashrc|p|",
        "/home/ann/.bashrc||",
    ];
    assert_eq!(cells(&rows, "path package_name command"), expected);
    let sha256 = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    assert_eq!(rows[1].sha256.as_deref(), Some(sha256));
}
