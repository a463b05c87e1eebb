//! The places from which Linux starts programs. `docs/reference/table-sources.md` names each kind.
//!
//! A pattern has `*` for any part of a name, and `{a,b}` for alternatives.

use std::sync::LazyLock;

use approval::secrets::name_fits;

use crate::formats::startup::Format::{self, *};

/// The row's `kind`, how the files are read, and where they are.
pub(super) type Place = (&'static str, Format, &'static str);

/// The kind of the system's units. A row gets a more exact one.
pub(super) const SYSTEM_UNITS: &str = "systemd";
/// The kind of the units of users' sessions.
pub(super) const USER_UNITS: &str = "systemd_user";

/// The kind of a script that a shell's file reads.
pub(super) const SOURCED: &str = "sourced";
/// The kind of a service's file of variables, and of the lines that set them.
pub(super) const SERVICE_VARIABLE: &str = "service_variable";
/// The kind of a server's directives, besides those that load modules.
pub(super) const SERVER_SETTING: &str = "server_setting";

pub(super) const SSHD: Format = SshSettings(&[
    "ForceCommand",
    "AuthorizedKeysCommand",
    "AuthorizedPrincipalsCommand",
    "Subsystem",
]);
const SSH: Format = SshSettings(&[
    "ProxyCommand",
    "LocalCommand",
    "KnownHostsCommand",
    "PKCS11Provider",
    "Match",
]);
const GIT: Format = Settings(&[
    "hooksPath",
    "pager",
    "editor",
    "fsmonitor",
    "sshCommand",
    "askPass",
]);
const PHP: Format = Settings(&[
    "auto_prepend_file",
    "auto_append_file",
    "extension",
    "zend_extension",
    "opcache.preload",
]);
const POSTGRES: Format = Settings(&[
    "shared_preload_libraries",
    "session_preload_libraries",
    "local_preload_libraries",
    "archive_command",
    "archive_library",
    "restore_command",
    "ssl_passphrase_command",
]);
const EXEC: Format = Settings(&["Exec"]);

/// Relative to `/`. A file belongs to the first place that has it. `/etc/skel` is read like a home.
#[rustfmt::skip]
pub(super) const OF_THE_SYSTEM: &[Place] = &[
    ("cron", SystemCron, "etc/{crontab,cron.d/*}"),
    ("cron", UserCron, "{var/spool/cron{,/crontabs,/tabs},etc/crontabs}/*"),
    ("cron_script", Program, "etc/{cron.{hourly,daily,weekly,monthly,yearly},periodic/*}/*"),
    ("anacron", Anacron, "etc/anacrontab"),
    ("at", At, "var/spool/{cron/atjobs,at,atjobs}/*"),
    ("incron", Lines, "{etc/incron.d,var/spool/incron}/*"),
    ("preload", Lines, "etc/ld.so.preload"),
    ("library_path", Lines, "etc/{ld.so.conf{,.d/*},ld-musl-*.path}"),
    // In the order in which systemd prefers them.
    (SYSTEM_UNITS, Unit, "{etc,run}/systemd/system.control/{*,*/*}"),
    (SYSTEM_UNITS, Unit, "run/systemd/{transient,generator.early}/{*,*/*}"),
    (SYSTEM_UNITS, Unit, "{etc,run}/systemd/system{,.attached}/{*,*/*}"),
    (SYSTEM_UNITS, Unit, "{run/systemd/generator,{usr/local/,usr/,}lib/systemd/system,run/systemd/generator.late}/{*,*/*}"),
    (USER_UNITS, Unit, "{etc,etc/xdg,run,usr/{local/,}{share,lib}}/systemd/user/{*,*/*}"),
    ("systemd_generator", Program, "{etc,run,{usr/local/,usr/,}lib}/systemd/{system,user}{,-environment}-generators/*"),
    ("systemd_hook", Program, "{etc,{usr/,}lib}/systemd/system-{sleep,shutdown}/*"),
    ("systemd_config", Containing("Environment"), "{etc,run,usr/{local/,}lib}/systemd/{system,user}.conf{,.d/*}"),
    ("systemd_config", Listed, "{etc,run,usr/{local/,}lib}/{tmpfiles.d,sysusers.d,systemd/{system,user}-preset}/*"),
    ("systemd_config", Listed, "var/lib/systemd/linger/*"),
    ("container", Listed, "{etc,run,usr/share}/containers/systemd/{*,*/*,*/*/*,*/*/*/*}"),
    ("container", Listed, "{etc/{kubernetes/manifests,kubelet.d},var/lib/rancher/*/{agent/pod-manifests,server/manifests}}/*"),
    ("container", Listed, "{var/lib/kubelet/config.yaml,etc/{docker/daemon.json,containerd/config.toml},var/lib/lxc/*/config}"),
    ("container", Listed, "{{etc,usr/share}/containers/oci/hooks.d,{etc,run}/systemd/nspawn}/*"),
    ("container_restart", Docker, "var/{lib/docker,snap/docker/common/var-lib-docker}/containers/*/hostconfig.json"),
    ("rc", Script, "etc/{rc.local,rc.d/rc.local,init.d/{boot,after}.local,local.d/*}"),
    ("init", Program, "etc/{init.d,rc.d/init.d,rc*.d,rc.d/rc*.d,runlevels/*}/*"),
    ("init", Program, "{etc/{sv,service,runit/runsvdir/*},var/service}/*/{run,finish,log/run}"),
    ("init", Lines, "etc/inittab"),
    ("init", Containing("init="), "etc/default/grub"),
    ("init", Containing("LD_PRELOAD"), "etc/{init/*.conf,default/*,sysconfig/*,conf.d/*}"),
    ("init", Settings(&["command"]), "etc/{{,supervisor/}supervisord.conf,{supervisor/conf.d,supervisord.d}/*}"),
    ("init", Containing("program"), "etc/{monitrc,monit.d/*,monit/{monitrc,conf.d/*,conf-enabled/*}}"),
    ("inetd", Lines, "etc/inetd.conf"),
    ("inetd", Settings(&["server", "server_args"]), "etc/xinetd.{conf,d/*}"),
    ("shell", Script, "etc/{profile,profile.local,profile.d/*,bashrc,bash.bashrc{,.local},bash.bash_logout,bash_completion}"),
    ("shell", Script, "etc/{,zsh/}{zshenv,zprofile,zshrc,zlogin,zlogout}"),
    ("shell", Script, "etc/{csh.{cshrc,login,logout},csh/{cshrc,login}.d/*,ksh.kshrc,kshrc,fish/{config.fish,conf.d/*}}"),
    ("shell", Program, "{etc/bash_completion.d,usr/share/fish/vendor_conf.d}/*"),
    ("environment", Lines, "{etc/{environment,security/pam_env.conf},{etc,run,usr/{local/,}lib}/environment.d/*}"),
    ("autostart", EXEC, "{etc/xdg,usr/share,usr/share/gnome}/autostart/*"),
    ("desktop", Program, "etc/{X11/{Xsession,Xsession.d/*,xinit/xinitrc{,.d/*}},gdm*/{Init,PostLogin,PreSession,PostSession}/*}"),
    ("desktop", Containing("-script"), "etc/lightdm/lightdm.conf{,.d/*}"),
    ("dbus", EXEC, "usr/{local/,}share/dbus-1/{system-,}services/*"),
    ("dbus", Listed, "{etc,usr/share}/dbus-1/{system,session}{.conf,-local.conf,.d/*}"),
    ("udev", Udev, "{etc,run,{usr/local/,usr/,}lib}/udev/rules.d/*"),
    ("device_hook", Settings(&["action"]), "etc/acpi/events/*"),
    ("device_hook", Program, "etc/{pm/{sleep,power}.d,smartmontools/run.d}/*"),
    ("modprobe", Modprobe, "{etc/modprobe.conf,{etc,run,{usr/local/,usr/,}lib}/modprobe.d/*}"),
    ("kernel_module", Lines, "{etc/modules,{etc,run,{usr/local/,usr/,}lib}/modules-load.d/*}"),
    ("kernel_helper", Settings(&["kernel.core_pattern", "kernel/core_pattern", "kernel.modprobe", "kernel.hotplug", "kernel.poweroff_cmd"]),
        "{etc/sysctl.conf,{etc,run,{usr/local/,usr/,}lib}/sysctl.d/*}"),
    ("kernel_helper", Lines, "{{etc,run,usr/{local/,}lib}/binfmt.d/*,etc/request-key.{conf,d/*}}"),
    ("boot", Program, "etc/{grub.d/*,kernel/*.d/*}"),
    ("boot", Program, "{{etc,usr/share}/initramfs-tools/{hooks,scripts/*}/*,usr/lib/dracut/modules.d/*/module-setup.sh}"),
    ("boot", Listed, "etc/{default/grub.d/*,dracut.conf{,.d/*},cloud/cloud.cfg{,.d/*}}"),
    ("boot", Program, "var/lib/cloud/scripts/per-*/*"),
    ("boot", Program, "{usr/lib/kernel/install.d,etc/initramfs/post-update.d}/*"),
    ("bootloader", Containing("init="), "{boot/{grub{,2}/{grub,custom}.cfg,loader/entries/*,{,firmware/}cmdline.txt},etc/kernel/cmdline}"),
    ("bootloader", Unopened, "boot/{initrd,initramfs}*"),
    ("motd", Program, "etc/update-motd.d/*"),
    ("package_hook", Apt, "etc/apt/apt.conf{,.d/*}"),
    ("package_hook", Settings(&["pre-invoke", "post-invoke", "status-logger"]), "etc/dpkg/dpkg.cfg{,.d/*}"),
    ("package_hook", Lines, "etc/{dnf/{plugins/{pre,post}-transaction-actions.d,libdnf5-plugins/actions.d},yum/post-actions}/*"),
    ("package_hook", Listed, "etc/{dnf/plugins,yum/pluginconf.d,rpm,pacman.d/hooks}/*"),
    ("package_hook", Program, "{usr/lib/{python*/site-packages/dnf-plugins,yum-plugins,zypp/plugins/*},etc/apk/commit_hooks.d}/*"),
    ("package_script", Program, "var/lib/dpkg/info/*.{preinst,postinst,prerm,postrm,config}"),
    ("pam", Pam, "{etc,usr/etc,usr/lib}/pam.d/*"),
    ("pam", Lines, "etc/pam.conf"),
    ("pam_module", Program, "{usr/,}{lib,lib64,lib/*-linux-*}/security/*"),
    ("nss", Listed, "etc/nsswitch.conf"),
    ("nss", Program, "{usr/,}{lib,lib64,lib/*-linux-*}/libnss_*"),
    ("sshrc", Script, "etc/ssh/sshrc"),
    ("sshd", SSHD, "etc/ssh/sshd_config.d/*"),
    ("ssh_client", SSH, "etc/ssh/ssh_config{,.d/*}"),
    ("network_hook", Program, "{etc,usr/lib}/{NetworkManager/dispatcher.d/{*,*/*},networkd-dispatcher/*/*}"),
    ("network_hook", Program, "etc/{network/if-*.d,dhcp/dhclient{,-enter-hooks,-exit-hooks}.d,ppp/ip*.d}/*"),
    ("network_hook", Script, "etc/{{,dhcp/}dhclient-{enter,exit}-hooks,dhcpcd.{enter,exit}-hook,ppp/ip-{up,down}.local}"),
    ("network_hook", Settings(&["pre-up", "up", "post-up", "pre-down", "down", "post-down"]), "etc/network/interfaces{,.d/*}"),
    ("network_hook", Containing("spawn"), "etc/hosts.{allow,deny}"),
    ("log_hook", Logrotate, "etc/logrotate.{conf,d/*}"),
    ("log_hook", Containing("binary"), "etc/rsyslog.{conf,d/*}"),
    ("log_hook", Containing("program"), "etc/syslog-ng/{syslog-ng.conf,conf.d/*}"),
    ("log_hook", Settings(&["path"]), "etc/{audit,audisp}/plugins.d/*"),
    ("mail", Containing("|"), "etc/{aliases,mail/aliases,postfix/aliases,procmailrc}"),
    ("server_module", Settings(&["LoadModule", "LoadFile"]), "etc/{apache2/{*.conf,mods-enabled/*.load,conf-enabled/*,conf.d/*},httpd/conf{,.d,.modules.d}/*.conf}"),
    ("server_module", Settings(&["load_module"]), "{etc/nginx/{nginx.conf,modules-enabled/*},usr/share/nginx/modules/*.conf}"),
    ("server_module", PHP, "etc/{php.ini,php.d/*,php/*/*/{php.ini,conf.d/*}}"),
    ("server_module", POSTGRES, "{{etc,var/lib}/postgresql/*/*,var/lib/pgsql/{,*/}data}/postgresql{,.auto}.conf"),
    (SERVER_SETTING, Listed, "{etc/nginx/{conf.d/*.conf,sites-enabled/*},{usr/local,opt}/{,openresty/}nginx/conf/nginx.conf}"),
    (SERVER_SETTING, Listed, "etc/{apache2/{sites-enabled/*,mods-enabled/*.conf,vhosts.d/*},caddy/Caddyfile}"),
    (SERVER_SETTING, Listed, "etc/{php/*/fpm/{php-fpm.conf,pool.d/*},php-fpm.{conf,d/*}}"),
    (SERVER_SETTING, Listed, "etc/{{,redis/}redis.conf,my.cnf{,.d/*},mysql/{*.cnf,*conf.d/*}}"),
    ("python", Containing("import"), "usr/{local/,}lib{,64}/python*/{site,dist}-packages/*.pth"),
    ("python", Program, "{etc/python*,usr/{local/,}lib{,64}/python*{,/site-packages,/dist-packages}}/{site,user}customize.py"),
    ("git", GIT, "etc/gitconfig"),
    ("git", Program, "{etc/.git,usr/share/git-core/templates}/hooks/{pre-{commit,push},post-{checkout,commit,merge}}"),
    ("editor", Listed, "etc/{vimrc,vim/{vimrc{,.local},plugin/*},xdg/nvim/sysinit.vim,emacs/site-start.d/*}"),
    ("polkit", Listed, "{{etc,run,usr/{local/,}share}/polkit-1/rules.d/*,{etc,var/lib}/polkit-1/localauthority/*/*}"),
    ("polkit", Listed, "{etc,usr/{local/,}share}/polkit-1/actions/*"),
    ("sudo", Settings(&["Plugin"]), "etc/sudo.conf"),
    ("sudo", Listed, "etc/{sudoers,sudoers-rs,sudoers.d/*,doas.conf,doas.d/*}"),
    ("account", Listed, "etc/{passwd,group,hosts.equiv,ssh/shosts.equiv,userdb/*.{user,group}}"),
    ("account", Unopened, "etc/{shadow,gshadow}"),
];

/// Relative to each account's home.
#[rustfmt::skip]
pub(super) const OF_A_HOME: &[Place] = &[
    ("shell", Script, ".{profile,bash_profile,bash_login,bashrc,bashrc.d/*,bash_aliases,bash_logout,bash_completion}"),
    ("shell", Script, ".{zshenv,zprofile,zshrc,zlogin,zlogout,cshrc,tcshrc,login,logout,kshrc,mkshrc,shrc}"),
    ("shell", Script, ".config/fish/{config.fish,conf.d/*}"),
    ("sshrc", Script, ".ssh/rc"),
    ("ssh_client", SSH, ".ssh/config"),
    ("environment", Lines, ".{pam_environment,ssh/environment,config/environment.d/*}"),
    (USER_UNITS, Unit, ".{config/systemd/user{.control,,.attached},local/share/systemd/user}/{*,*/*}"),
    ("systemd_config", Containing("Environment"), ".config/systemd/user.conf{,.d/*}"),
    ("systemd_config", Listed, ".{config,local/share}/user-tmpfiles.d/*"),
    ("container", Listed, ".config/containers/systemd/{*,*/*,*/*/*}"),
    ("autostart", EXEC, ".config/autostart/*"),
    ("desktop", Script, ".{xinitrc,xsession,xsessionrc,xprofile}"),
    ("desktop", Program, ".{config/{autostart-scripts,plasma-workspace/{env,shutdown}},kde/Autostart}/*"),
    ("dbus", EXEC, ".local/share/dbus-1/services/*"),
    ("mail", Containing("|"), ".{forward,procmailrc}"),
    ("python", Containing("import"), ".local/lib/python*/site-packages/*.pth"),
    ("python", Program, ".local/lib/python*/site-packages/{site,user}customize.py"),
    ("git", GIT, ".{gitconfig,config/git/config}"),
    ("tool_config", Listed, ".{gdbinit,tmux.conf,config/tmux/tmux.conf,screenrc,lessfilter}"),
    ("editor", Listed, ".{vimrc,vim/vimrc,vim/plugin/*,config/nvim/{init.*,plugin/*},emacs,emacs.d/init.el}"),
    ("account", Listed, ".{rhosts,shosts,k5login}"),
];

/// Relative to each account's folder in `/run/user`.
#[rustfmt::skip]
pub(super) const OF_A_SESSION: &[Place] = &[
    (USER_UNITS, Unit, "systemd/{user.control,transient,generator.early,user,user.attached,generator,generator.late}/{*,*/*}"),
    ("container", Listed, "containers/systemd/{*,*/*,*/*/*}"),
    ("dbus", EXEC, "dbus-1/services/*"),
];

/// The kind and the format of a file, by its path alone. Any folder before a hidden name is taken for a home.
pub(crate) fn place_of(path: &str) -> Option<(&'static str, Format)> {
    /// Each pattern without braces, as the names of its path.
    static PATTERNS: LazyLock<Vec<(&Place, Vec<String>)>> = LazyLock::new(|| {
        let patterns = OF_THE_SYSTEM.iter().chain(OF_A_HOME).flat_map(|place| {
            let plain = crate::patterns::alternatives(place.2, usize::MAX).into_iter();
            plain.map(move |pattern| (place, pattern.split('/').map(str::to_owned).collect()))
        });
        patterns.collect()
    });
    let find = |relative: &str| {
        let names = Vec::from_iter(relative.split('/'));
        let fits = |(pattern, name): (&String, &&str)| name_fits(pattern.as_bytes(), name.as_bytes());
        let (place, _) = PATTERNS
            .iter()
            .find(|(_, pattern)| pattern.len() == names.len() && pattern.iter().zip(&names).all(fits))?;
        Some((place.0, place.1))
    };
    find(path.strip_prefix('/')?).or_else(|| find(&path[path.find("/.")? + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_well_formed() {
        for (kind, _, pattern) in OF_THE_SYSTEM.iter().chain(OF_A_HOME).chain(OF_A_SESSION) {
            if ![SYSTEM_UNITS, USER_UNITS].contains(kind) {
                let table = catalogue::table::find("startup").unwrap();
                table.column("kind").unwrap().check_value(kind).unwrap();
            }
            assert_eq!(
                pattern.matches('{').count(),
                pattern.matches('}').count(),
                "{pattern}"
            );
            for plain in crate::patterns::alternatives(pattern, usize::MAX) {
                assert!(
                    !plain.contains(['{', '}', ',']) && !plain.split('/').any(str::is_empty),
                    "{plain}"
                );
            }
        }
    }
}
