//! Accounts, programs and servers that unrelated hosts have in common. They tie no alerts together.

use serde_json::Value;
use values::script::Language;

use crate::Entity;

/// DNS, Kerberos, NTP, LDAP and Squid. Every host talks to their servers.
const PORTS: [u64; 5] = [53, 88, 123, 389, 3128];

/// Each host has an account of its own under these names. Windows translates its names.
#[rustfmt::skip]
const ACCOUNTS: [&str; 58] = [
    "root", "admin", "nobody", "daemon", "bin", "sshd", "syslog", "messagebus", "www-data", "wwwrun", "apache", "httpd",
    "nginx", "tomcat", "postgres", "mysql", "redis", "ubuntu", "debian", "centos", "ec2-user", "azureuser", "unknown",
    "system", "localsystem", "système", "sistema", "система",
    "administrator", "administrateur", "administrador", "administratör", "администратор", "rendszergazda",
    "järjestelmänvalvoja",
    "guest", "gast", "invité", "invitado", "convidado", "gość", "гость", "defaultaccount", "iusr",
    "local service", "lokaler dienst", "service local", "servicio local", "serviço local", "servizio locale",
    "network service", "netzwerkdienst", "service réseau", "servicio de red", "serviço de rede", "servizio di rete",
    "anonymous logon", "anonymous-anmeldung",
];
/// Windows numbers these accounts by session.
const ACCOUNT_PREFIXES: [&str; 2] = ["dwm-", "umfd-"];
/// The domains of Windows' virtual accounts, besides those with the word `NT`.
const DOMAINS: [&str; 4] = ["builtin", "font driver host", "iis apppool", "window manager"];

/// Where the operating system keeps its programs.
#[rustfmt::skip]
const SYSTEM_FOLDERS: [&str; 10] = [
    "/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/", "/usr/lib/", "/usr/libexec/", "/system/",
    "/windows/system32/", "/windows/syswow64/", "/windows/microsoft.net/",
];
/// Tools that alerts often name besides the interpreters of [`Language`], without `.exe` and without a version.
#[rustfmt::skip]
const PROGRAMS: [&str; 35] = [
    "busybox", "sudo", "su", "ssh", "sshd", "curl", "wget", "java",
    "cmd", "powershell", "pwsh", "conhost", "explorer", "svchost", "services", "lsass", "rundll", "regsvr",
    "mshta", "wscript", "cscript", "msiexec", "wmic", "wmiprvse", "certutil", "schtasks", "reg", "net", "chrome",
    "msedge", "firefox", "winword", "excel", "outlook", "w3wp",
];
/// MD5, SHA-1 and SHA-256.
pub(crate) const HASHES_OF_EMPTY_FILE: [&str; 3] = [
    "d41d8cd98f00b204e9800998ecf8427e",
    "da39a3ee5e6b4b0d3255bfef95601890afd80709",
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
];

/// Whether an OCSF endpoint is a server that all hosts use.
pub(crate) fn is_server(endpoint: &Value) -> bool {
    endpoint["port"]
        .as_u64()
        .is_some_and(|port| PORTS.contains(&port))
}

/// Whether the account of an OCSF user is built in, or exists only on the alert's host.
pub(crate) fn is_account(account: &Entity, user: &Value, host: Option<&Entity>) -> bool {
    let name = account.short_name().to_lowercase();
    let is_numbered = |prefix: &&str| {
        name.strip_prefix(prefix)
            .is_some_and(|number| number.parse::<u32>().is_ok())
    };
    let prefix = account.name().split_once('\\').map(|(domain, _)| domain);
    let domain = prefix
        .or(user["domain"].as_str())
        .unwrap_or_default()
        .to_lowercase();
    // `NT AUTHORITY` keeps the word `NT` in every language: `AUTORITE NT`, `NT-AUTORITÄT`.
    let is_of_windows = domain.contains([' ', '-']) && domain.split([' ', '-']).any(|word| word == "nt");
    ACCOUNTS.contains(&name.as_str())
        || ACCOUNT_PREFIXES.iter().any(is_numbered)
        || is_of_windows
        || DOMAINS.contains(&domain.as_str())
        || host.is_some_and(|host| host.short_name().eq_ignore_ascii_case(&domain))
        || [user["uid"].as_str(), Some(&name)]
            .into_iter()
            .flatten()
            .any(is_well_known_sid)
}

/// Whether an OCSF file is a program that most hosts have. A file in a system folder only counts if it `is_running`,
/// because an alert about the file itself may report that an intruder has put it there.
pub(crate) fn is_program(file: &Value, is_running: bool) -> bool {
    let Some(path) = file["path"].as_str().or(file["name"].as_str()) else {
        return false;
    };
    let path = path.to_lowercase().replace('\\', "/").replace("//", "/");
    let path = path.split_once(':').map_or(path.as_str(), |(_drive, rest)| rest);
    // Sensors in the kernel of Windows name the volume instead of the drive.
    let path = path
        .strip_prefix("/device/harddiskvolume")
        .map_or(path, |rest| rest.trim_start_matches(|c: char| c.is_ascii_digit()));
    let name = path.rsplit('/').next().unwrap_or(path).trim_end_matches(".exe");
    let is_known = Language::of_interpreter(name).is_some()
        || PROGRAMS.contains(&name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.'));
    if SYSTEM_FOLDERS.iter().any(|folder| path.starts_with(folder)) {
        return is_running || is_known;
    }
    // Malware borrows these names, so they count in no other folder than those of installed programs.
    let folder = path.rsplit_once('/').map(|(folder, _)| folder);
    is_known && folder.is_none_or(|folder| folder == "/windows" || folder.starts_with("/program files"))
}

/// People have the SIDs of a domain or a computer from RID 1000 on, or those of Entra ID.
fn is_well_known_sid(text: &str) -> bool {
    let Some(sid) = text.strip_prefix("S-1-5-").or(text.strip_prefix("s-1-5-")) else {
        return false;
    };
    let rid = sid.rsplit('-').next().and_then(|rid| rid.parse::<u32>().ok());
    !sid.starts_with("21-") || rid.is_some_and(|rid| rid < 1_000)
}
