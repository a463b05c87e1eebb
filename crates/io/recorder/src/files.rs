//! Which files are worth an event.
//!
//! Neither a mode nor a name identifies a secret: a deploy key can be readable by all, and be called anything. So the
//! lists name what cannot hold one.

/// Files of packages, caches, and state that nearly every program or login reads.
#[rustfmt::skip]
const PUBLIC_PREFIXES: &[&str] = &[
    "/bin/", "/boot/", "/lib/", "/lib64/", "/nix/store/", "/sbin/", "/snap/", "/usr/bin/", "/usr/include/", "/usr/lib/",
    "/usr/lib64/", "/usr/libexec/", "/usr/local/bin/", "/usr/local/include/", "/usr/local/lib/", "/usr/local/sbin/",
    "/usr/local/share/", "/usr/sbin/", "/usr/share/", "/usr/src/linux",
    "/etc/apt/apt.conf.d/", "/etc/bash", "/etc/dpkg/", "/etc/fonts/", "/etc/ld.so.", "/etc/locale", "/etc/pam.d/",
    "/etc/pki/ca-trust/", "/etc/profile", "/etc/selinux/", "/etc/skel/", "/etc/ssl/certs/", "/etc/update-motd.d/",
    "/run/log/journal/", "/run/motd", "/run/systemd/", "/run/udev/", "/var/cache/apt/", "/var/cache/man/",
    "/var/lib/apt/", "/var/lib/dpkg/", "/var/lib/rpm/", "/var/log/journal/",
];

#[rustfmt::skip]
const PUBLIC_FILES: &[&str] = &[
    "/etc/default/locale", "/etc/gai.conf", "/etc/group", "/etc/host.conf", "/etc/hostname", "/etc/hosts",
    "/etc/hosts.allow", "/etc/hosts.deny", "/etc/inputrc", "/etc/localtime", "/etc/login.defs", "/etc/machine-id",
    "/etc/mime.types", "/etc/motd", "/etc/nsswitch.conf", "/etc/os-release", "/etc/passwd", "/etc/protocols",
    "/etc/resolv.conf", "/etc/security/limits.conf", "/etc/security/pam_env.conf", "/etc/services", "/etc/shells",
    "/etc/ssl/openssl.cnf", "/etc/sudo.conf", "/etc/timezone", "/run/utmp", "/var/log/lastlog", "/var/log/wtmp",
];

const PUBLIC_FOLDERS: &[&str] = &[
    "/node_modules/",
    "/site-packages/",
    "/.git/objects/",
    "/.cargo/registry/",
];

#[rustfmt::skip]
const PUBLIC_EXTENSIONS: &[&str] = &[
    "a", "c", "cc", "class", "cpp", "d", "go", "h", "hpp", "jar", "java", "o", "pyc", "rlib", "rmeta", "rs", "s", "so",
    "avif", "css", "gif", "htm", "html", "ico", "jpeg", "jpg", "mo", "mp3", "mp4", "png", "svg", "ttf", "webm", "webp",
    "woff", "woff2", "lock", "pid", "pub",
];

/// Applications keep their settings in these languages too. Such a file counts if its path has one of [`SETTINGS`].
const SCRIPT_EXTENSIONS: &[&str] = &["js", "mjs", "php", "pl", "pm", "py", "rb", "ts"];
const SETTINGS: &[&str] = &[
    "conf",
    "credential",
    "database",
    "db.",
    "env.",
    "/etc/",
    "parameters",
    "passw",
    "secret",
    "setting",
];

/// Whether a file is stored, and not an interface of the kernel.
pub(crate) fn is_stored(path: &str) -> bool {
    path.starts_with("/dev/shm/")
        || !["/dev/", "/proc/", "/sys/"]
            .iter()
            .any(|prefix| path.starts_with(prefix))
}

pub(crate) fn can_hold_secrets(path: &str) -> bool {
    let (_, extension) = folder_and_extension(path);
    let is_public = PUBLIC_PREFIXES.iter().any(|prefix| path.starts_with(prefix))
        || PUBLIC_FILES.contains(&path)
        || PUBLIC_EXTENSIONS.contains(&extension)
        || PUBLIC_FOLDERS.iter().any(|folder| path.contains(folder))
        || path
            .trim_end_matches(|letter: char| letter == '.' || letter.is_ascii_digit())
            .ends_with(".so");
    let has_settings = || {
        let path = path.to_ascii_lowercase();
        SETTINGS.iter().any(|word| path.contains(word))
    };
    !is_public && is_stored(path) && (!SCRIPT_EXTENSIONS.contains(&extension) || has_settings())
}

/// The extension is empty if the name has no dot.
pub(crate) fn folder_and_extension(path: &str) -> (&str, &str) {
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    (
        folder,
        name.rsplit_once('.').map_or("", |(_, extension)| extension),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_can_be_in_any_file_that_is_not_known_to_be_public() {
        for path in [
            "/srv/shop/ci/deploy_key",
            "/var/www/wp-config.php",
            "/var/www/LocalSettings.php",
            "/usr/src/app/.env",
            "/usr/local/etc/redis.conf",
            "/var/lib/shop/shop.db",
            "/home/ann/.pgpass",
            "/etc/shadow",
            "/dev/shm/token",
        ] {
            assert!(can_hold_secrets(path), "{path}");
        }
        for path in [
            "/etc/passwd",
            "/etc/ld.so.cache",
            "/opt/shop/libz.so.1.2",
            "/var/www/index.php",
            "/var/www/logo.png",
            "/sys/kernel/tracing/trace",
        ] {
            assert!(!can_hold_secrets(path), "{path}");
        }
    }
}
