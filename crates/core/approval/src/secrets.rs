//! Secret files, and the tasks that ask for them.
//!
//! A pattern is a path in which `*` stands for any part of one name. A pattern that begins with `/` fits from the root
//! on. Any other fits at any depth, so also in containers and backups. It covers all that is beneath what it fits.
//! On a drive of Windows, such as `/C:/Users`, case does not count.

use catalogue::{OnAgent, Sensitive};
use serde_json::Value;

/// An edition of the files that are secret on every host that demands signatures.
///
/// The state machine reads these lists. So a released edition never changes, or stored logs would change their meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defaults {
    /// For logs below feature level 3.
    First,
    /// What hosts enforce.
    Current,
}

const FIRST_PATTERNS: &[&str] = &[
    "etc/shadow*",
    "etc/gshadow*",
    "etc/security/opasswd*",
    "var/backups/*shadow*",
    "etc/ssh/ssh_host_*",
    "etc/ssl/private",
    "etc/pki/tls/private",
    "etc/wireguard",
    ".ssh",
    ".gnupg",
    ".aws/credentials",
    ".docker/config.json",
    ".kube/config",
    ".git-credentials",
    ".netrc",
    ".pgpass",
    "*.key",
    "*key.pem",
    "privkey*.pem",
    "*.p12",
    "*.pfx",
    "*.jks",
    "*.keytab",
    "/swapfile",
    "/swap.img",
];

const ADDED_PATTERNS: &[&str] = &[
    "etc/kubernetes/*.conf",
    "etc/rancher/*/k3s.yaml",
    "etc/rancher/*/rke2.yaml",
    "run/secrets",
    "run/credentials",
    // Where the host keeps what containers see in `/run/secrets`.
    "volumes/kubernetes.io~secret",
    "volumes/kubernetes.io~projected",
    "containers/*/mounts/secrets",
    // Runtimes store the environment of each container, which often has its Secrets.
    "io.containerd.runtime.v2.task/*/*/config.json",
    "io.containerd.metadata.v1.bolt/meta.db",
    "containers/*/config.v2.json",
    "overlay-containers/*/userdata/config.json",
    "containers/storage/db.sql",
    "libpod/bolt_state.db",
    ".my.cnf",
    ".mylogin.cnf",
    "etc/mysql/debian.cnf",
];

/// Only on drives of Windows.
const WINDOWS_PATTERNS: &[&str] = &[
    // The hives with password hashes, their logs and their copies.
    "System32/config/SAM*",
    "System32/config/SECURITY*",
    "System32/config/RegBack",
    "Windows/repair",
    "ntds.dit",
    "NTDS",
    // DPAPI's master keys, and what they protect.
    "Microsoft/Protect",
    "Microsoft/Credentials",
    "Microsoft/Crypto",
    "Microsoft/Vault",
    // Browsers' passwords and sessions, and their keys.
    "Login Data*",
    "Local State",
    "Network/Cookies*",
    "logins*.json",
    "key3.db",
    "key4.db",
    "cookies.sqlite*",
    "ProgramData/ssh/ssh_host_*",
    // Passwords for a setup, and those of group policies, whose key is public.
    "Panther/Unattend*",
    "*unattend.xml",
    "Preferences/Groups/Groups.xml",
    // What `.gnupg`, `.netrc` and `.pgpass` are called here.
    "Roaming/gnupg",
    "_netrc",
    "pgpass.conf",
    // Memory on the disk.
    "hiberfil.sys",
    "pagefile.sys",
    "swapfile.sys",
    "MEMORY.DMP",
    "lsass*.dmp",
];

/// Each fits only the end of a path, because a folder `.env` is a virtual environment of Python.
const ADDED_FILES: &[&str] = &[".env", ".env.*"];

/// Files among the defaults that hold no secret, and that responders need. Each pattern fits the end of a path.
const PUBLIC_PATTERNS: &[&str] = &[
    ".ssh/authorized_keys*",
    ".ssh/known_hosts*",
    ".ssh/config",
    ".ssh/rc",
    "*.pub",
];

/// Whether a task asks for secrets: with `secrets: true`, or as its action's [`Sensitive`] says. Any other task runs
/// without signatures, and the host leaves secret files out.
pub fn are_asked_for(action: &str, parameters_json: &str, defaults: Defaults) -> bool {
    let parsed = || serde_json::from_str::<Value>(parameters_json).unwrap_or_default();
    let has_flag = |parameters: &Value| parameters["secrets"] == true;
    match OnAgent::of(action).map_or(Sensitive::No, |agent| agent.sensitive) {
        Sensitive::Always => true,
        Sensitive::If(condition) => {
            let parameters = parsed();
            has_flag(&parameters) || condition.holds_for(&parameters[condition.parameter()])
        }
        Sensitive::IfReadsSecretFile(list) => {
            let parameters = parsed();
            let files = parameters[list].as_array().into_iter().flatten();
            let mut paths = files.filter_map(|file| file.as_str().or(file["path"].as_str()));
            has_flag(&parameters) || paths.any(|path| defaults.cover(path.as_bytes()))
        }
        // Most tasks end here, so their parameters are rarely parsed.
        Sensitive::No | Sensitive::IfRemovesSystemFile(_) => {
            parameters_json.contains("\"secrets\"") && has_flag(&parsed())
        }
    }
}

/// Whether an absolute path is secret by the defaults, or by one of the host's `own` patterns.
pub fn is_secret(path: &[u8], own: &[String]) -> bool {
    own.iter().any(|pattern| covers(pattern, path)) || Defaults::Current.cover(path)
}

/// The patterns of [`Defaults::Current`] for the system that this program runs on.
pub fn default_patterns<'a>() -> impl Iterator<Item = &'a str> {
    let own = if cfg!(windows) { WINDOWS_PATTERNS } else { &[] };
    [FIRST_PATTERNS, ADDED_PATTERNS, ADDED_FILES, own]
        .into_iter()
        .flatten()
        .copied()
}

impl Defaults {
    /// Whether an absolute path is secret by this edition.
    pub(crate) fn cover(self, path: &[u8]) -> bool {
        let folded = fold(path).filter(|_| self == Defaults::Current);
        let path: Vec<&[u8]> = names(folded.as_deref().unwrap_or(path)).collect();
        // The other lists are in lower case.
        let is_of_windows = || {
            folded.is_some()
                && WINDOWS_PATTERNS
                    .iter()
                    .any(|pattern| covers_names(&pattern.to_lowercase(), &path))
        };
        let is_covered = |pattern: &&str| covers_names(pattern, &path);
        let is_end = |pattern: &&str| {
            (0..path.len()).any(|start| fitting_names(pattern, &path[start..]) == Some(path.len() - start))
        };
        let is_added =
            || ADDED_PATTERNS.iter().any(is_covered) || ADDED_FILES.iter().any(is_end) || is_of_windows();
        (FIRST_PATTERNS.iter().any(is_covered) || (self == Defaults::Current && is_added()))
            && !PUBLIC_PATTERNS.iter().any(is_end)
    }
}

/// Whether a pattern fits an absolute path, or one of the folders above it.
pub fn covers(pattern: &str, path: &[u8]) -> bool {
    match fold(path) {
        Some(path) => covers_names(
            &pattern.to_lowercase().replace('\\', "/"),
            &Vec::from_iter(names(&path)),
        ),
        None => covers_names(pattern, &Vec::from_iter(names(path))),
    }
}

/// A path on a drive of Windows in lower case. None for any other path.
fn fold(path: &[u8]) -> Option<Vec<u8>> {
    matches!(path, [b'/', letter, b':', b'/', ..] if letter.is_ascii_alphabetic())
        .then(|| String::from_utf8_lossy(path).to_lowercase().into_bytes())
}

fn covers_names(pattern: &str, path: &[&[u8]]) -> bool {
    let starts = if pattern.starts_with('/') { 1 } else { path.len() };
    (0..starts).any(|start| fitting_names(pattern, &path[start..]).is_some())
}

/// Whether one name fits one name of a pattern.
pub fn name_fits(pattern: &[u8], name: &[u8]) -> bool {
    let mut parts = pattern.split(|byte| *byte == b'*');
    let Some(mut rest) = parts.next().and_then(|first| name.strip_prefix(first)) else {
        return false;
    };
    let Some(last) = parts.next_back() else {
        return rest.is_empty();
    };
    for part in parts.filter(|part| !part.is_empty()) {
        match rest.windows(part.len()).position(|window| window == part) {
            Some(at) => rest = &rest[at + part.len()..],
            None => return false,
        }
    }
    rest.ends_with(last)
}

/// The number of the pattern's names, if the path begins with names that fit them.
fn fitting_names(pattern: &str, path: &[&[u8]]) -> Option<usize> {
    names(pattern.as_bytes()).try_fold(0, |count, wanted| {
        name_fits(wanted, path.get(count)?).then_some(count + 1)
    })
}

fn names(path: &[u8]) -> impl Iterator<Item = &[u8]> {
    path.split(|byte| *byte == b'/')
        .filter(|name| !matches!(name, [] | [b'.']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_secret_covers_keys_and_spares_what_responders_need() {
        let own = ["/srv/vault".to_owned(), "a*b*c".to_owned()];
        for path in [
            "/etc/shadow",
            "//etc/./shadow-",
            "/var/lib/docker/overlay2/1/diff/etc/shadow",
            "/etc/ssh/ssh_host_ed25519_key",
            "/home/ann/.ssh/work",
            "/home/ann/.ssh/config/inner",
            "/etc/ssl/private/a/b",
            "/opt/tls.key",
            "/srv/vault/x.pub",
            "/tmp/a-b-c",
            "/swapfile",
        ] {
            assert!(is_secret(path.as_bytes(), &own), "{path}");
        }
        for path in [
            "/",
            "/etc",
            "/etc/passwd",
            "/etc/ssh/sshd_config",
            "/etc/ssh/ssh_host_ed25519_key.pub",
            "/home/ann/.ssh/authorized_keys2",
            "/opt/tls.keys",
            "/opt/srv/vault",
            "/tmp/a-c-b",
            "/tmp/swapfile",
            "/srv/app/.env/bin/python",
            "/etc/kubernetes/manifests/etcd.yaml",
        ] {
            assert!(!is_secret(path.as_bytes(), &own), "{path}");
        }
        assert!(!name_fits(b"ab*ba", b"aba") && name_fits(b"*", b"\xff"));
    }

    #[test]
    fn defaults_have_grown_and_the_first_edition_has_not() {
        for path in [
            "/etc/kubernetes/admin.conf",
            "/run/secrets/db",
            "/var/run/secrets/kubernetes.io/serviceaccount/token",
            "/var/lib/kubelet/pods/1/volumes/kubernetes.io~secret/db/password",
            "/srv/app/.env",
            "/srv/app/.env.production",
            "/root/.my.cnf",
        ] {
            assert!(
                is_secret(path.as_bytes(), &[]) && !Defaults::First.cover(path.as_bytes()),
                "{path}"
            );
        }
    }

    #[test]
    fn are_asked_for_by_the_flag_or_by_name() {
        for (action, parameters, is_asked) in [
            ("file.collect", r#"{"paths":["/etc/hosts","/etc/shadow"]}"#, true),
            (
                "file.collect",
                r#"{"paths":[{"path":"/root/.ssh/id_rsa"}]}"#,
                true,
            ),
            ("scan.yara", r#"{"roots":["/etc"],"secrets":true}"#, true),
            ("file.collect", r#"{"roots":["/etc"],"secrets":false}"#, false),
            ("file.collect", r#"{"paths":["/etc/hosts"]}"#, false),
            ("file.hash", r#"{"paths":["/etc/shadow"]}"#, false),
            ("host.query", r#"{"include":["hash","environment"]}"#, true),
            ("host.query", r#"{"include":["hash"]}"#, false),
            ("process.dump", r#"{"pid":7,"start_ticks":9}"#, true),
            ("file.collect", "[", false),
            ("file.collect", "7", false),
        ] {
            assert_eq!(
                are_asked_for(action, parameters, Defaults::Current),
                is_asked,
                "{parameters}"
            );
        }
    }

    #[test]
    fn secrets_of_windows_ignore_case_and_leave_old_logs_alone() {
        for path in [
            "/C:/WINDOWS/system32/CONFIG/sam",
            "/D:/db/NTDS.DIT",
            "/D:/NTDS/edb.log",
            "/C:/Autounattend.xml",
            "/C:/Users/a/AppData/Roaming/postgresql/pgpass.conf",
            "/C:/Users/a/.SSH/id_rsa",
            "/C:/Users/a/AppData/Roaming/Microsoft/Protect/S-1/k",
            "/C:/Users/a/AppData/Local/Google/Chrome/User Data/Default/Login Data",
        ] {
            assert!(Defaults::Current.cover(path.as_bytes()), "{path}");
            assert!(!Defaults::First.cover(path.as_bytes()), "{path}");
        }
        for path in [
            "/home/a/.SSH/id_rsa",
            "/srv/ntds.dit",
            "/C:/Windows/System32/config/SOFTWARE",
            "/C:/a/.SSH/Config",
        ] {
            assert!(!is_secret(path.as_bytes(), &[]), "{path}");
        }
        assert!(is_secret(b"/C:/payroll/a", &[r"c:\PAYROLL".to_owned()]));
        let mut lists = [FIRST_PATTERNS, ADDED_PATTERNS, ADDED_FILES, PUBLIC_PATTERNS]
            .into_iter()
            .flatten();
        assert!(lists.all(|pattern| *pattern == pattern.to_lowercase()));
    }
}
