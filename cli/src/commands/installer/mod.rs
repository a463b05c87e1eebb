//! `agent installer`: one shell script that installs the agent, enrols the host and starts the agent.

mod signatures;
mod windows;

use std::{
    collections::BTreeMap,
    fs::File,
    io::Read as _,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use certs::files;
use client::Client;
use data_encoding::BASE64_MIME;
use proto::v1::CreateEnrollTokenReply;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use super::{
    enroll_token::{self, shell_word},
    hosts::usage,
    key_values,
};
use crate::{
    args::Installer,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, moment, plural},
};

const SCRIPT: &str = include_str!("script.sh");
/// The host's shell holds an included file in memory.
const INCLUDED_BYTES_MAX: u64 = 512 << 20;
/// The kinds of file that can be included, by their first bytes.
const KINDS: [(&str, &[u8]); 3] = [
    ("deb", b"!<arch>\ndebian-binary"),
    ("rpm", b"\xed\xab\xee\xdb"),
    ("program", b"\x7fELF"),
];
/// What the package would have installed beside the program.
const BESIDE_PROGRAM: [(&str, &str); 2] = [
    (
        "unit",
        include_str!("../../../../packaging/systemd/cordon-agent.service"),
    ),
    ("config", include_str!("../../../../packaging/agent.toml")),
];
const AUDIT_RULES: &str = include_str!("../../../../packaging/audit.rules");
const RECORDER: &str = "\n[recorder]\nenabled = true\n";
/// The keys of `[sources]` for `--allow-logs`. A host sends a log only when a log source asks for it.
const USUAL_LOGS: &str = r#"journal = ["sshd", "sshd-session", "sshd-auth", "sudo", "su"]
files = [
  "/var/log/auth.log", "/var/log/secure", "/var/log/audit/audit.log", "/var/log/suricata/eve.json",
  "/var/ossec/logs/alerts/alerts.json", "/var/log/osquery/osqueryd.results.log",
]
"#;

#[derive(Serialize)]
pub(super) struct Written {
    /// The same for people, with the next steps.
    #[serde(skip)]
    pub text: String,
    file: String,
    token_id: String,
    uses: u32,
    expires_at_ms: u64,
    included: Vec<String>,
    recorder: bool,
    signatures: u32,
    passkeys: bool,
    operator_root_sha256: Option<String>,
}

pub async fn run(out: Output, client: &mut Client, args: Installer) -> Result<u8> {
    let written = write(client, args).await?;
    out.one(&written.text, &written)?;
    Ok(exit_codes::OK)
}

/// Makes a token, and writes the installer with it.
pub(super) async fn write(client: &mut Client, args: Installer) -> Result<Written> {
    let is_for_windows = args.platform == "windows";
    let msi = is_for_windows.then(|| windows::read_msi(&args)).transpose()?;
    let paths = match args.include.is_empty() && !args.no_agent {
        true => Vec::from_iter(agent_beside_this_program()),
        false => args.include,
    };
    let mut included = read_included(if is_for_windows { &[] } else { &paths })?;
    included.extend(args.allow_logs.then(|| ("logs", USUAL_LOGS.into())));
    included.extend(args.audit_rules.then(|| ("audit", AUDIT_RULES.into())));
    let records = !args.no_recorder && !is_for_windows;
    included.extend(records.then(|| ("recorder", RECORDER.into())));
    included.extend(args.recorder.then(|| ("recorder-everywhere", RECORDER.into())));
    if !args.backup.is_empty() {
        included.extend(backup_files(&args.backup)?);
    }
    let given_root = args
        .operator_root
        .as_deref()
        .map(signatures::read_root)
        .transpose()?;
    let required = match args.signatures {
        Some(required) => required,
        None => signatures::of_policy(client).await?,
    };
    let request = enroll_token::request(args.uses, &args.ttl, &args.labels)?;
    let token = enroll_token::create(client, request).await?;
    let root = (required > 0)
        .then(|| given_root.map_or_else(|| signatures::proven_root(&token, client.identity()), Ok))
        .transpose()?;
    let accepts_passkeys = required > 0 && args.passkeys == Some(true);
    included.extend(
        root.iter()
            .flat_map(|root| signatures::files(required, root, accepts_passkeys)),
    );
    let stored = match msi {
        Some(msi) => windows::write(&args.to, &token, msi, &included),
        None => files::replace(&args.to, script(&token, &included).as_bytes(), 0o700),
    };
    stored.map_err(|error| {
        CliError::invalid(error.to_string())
            .with_hint("choose another file with `--to`; the token expires unused")
    })?;

    let written = Written {
        text: String::new(),
        file: args.to.display().to_string(),
        token_id: token.id,
        uses: args.uses,
        expires_at_ms: token.expires_at_ms,
        included: paths.iter().map(|path| path.display().to_string()).collect(),
        recorder: records,
        signatures: required,
        passkeys: accepts_passkeys,
        operator_root_sha256: root.map(|root| hex::encode(root.pin())),
    };
    let agent = match written.included.is_empty() {
        true => "It contains no agent: install that first, or use `--include`.".to_owned(),
        false => format!("It contains {}.", written.included.join(" and ")),
    };
    let mut demand = match &written.operator_root_sha256 {
        Some(root) => format!(
            "New hosts demand {} for what destroys, from people whom the operators' CA has marked:\n  {root}",
            plural(required, "signature")
        ),
        None => "New hosts demand no signatures, so a stolen coordinator could destroy on them.".to_owned(),
    };
    if accepts_passkeys {
        demand += "\nThey accept the signatures of passkeys, so they trust the team's console to show what is signed.";
    }
    let recording = match records {
        true => {
            "New hosts record their programs, connections and files, in at most 256 MiB each. `--no-recorder` leaves that off."
        }
        false => "New hosts keep no record of what runs, so a trace has only their logs.",
    };
    let (how, command) = match is_for_windows {
        true => (
            "Copy it to each host and run it as an administrator",
            "install.cmd".to_owned(),
        ),
        false => (
            "Run it on each host (as root, leave `sudo` out)",
            format!("ssh HOST sudo sh < {}", shell_word(&written.file)),
        ),
    };
    let text = format!(
        "Wrote {file}. {agent}\n\
         {demand}\n\
         {recording}\n\
         Its token {id} enrols {uses} hosts until {until}: keep the file secret.\n\
         {how}, then confirm the hosts' names:\n\n  \
           {command}\n  cordon agent confirm --all\n",
        file = written.file,
        id = clean(&written.token_id),
        uses = written.uses,
        until = moment(written.expires_at_ms),
    );
    let is_local = |endpoint: &String| {
        endpoint
            .parse::<SocketAddr>()
            .is_ok_and(|at| at.ip().is_loopback())
    };
    if token.enroll_endpoints.iter().all(is_local) {
        let hint = "the cluster's address is on the loopback, so the script works only on the coordinator's computer";
        super::warn(&[hint.to_owned()]);
    }
    if required > 0 && !client.identity().leaf().is_approver {
        let hint = "your certificate cannot sign: make sure that the approvers have theirs from `cordon operator sign --approver`";
        super::warn(&[hint.to_owned()]);
    }
    Ok(Written { text, ..written })
}

/// What the script needs for `--backup`. The host's agent checks the other keys.
fn backup_files(pairs: &[String]) -> Result<Vec<(&'static str, Vec<u8>)>> {
    let mut keys = key_values(pairs)?;
    if !keys.contains_key("password_file")
        || keys.contains_key("repository") == keys.contains_key("repository_file")
    {
        return Err(usage(
            "`--backup` needs `password_file`, and either `repository` or `repository_file`",
        ));
    }
    let login = keys
        .get("repository")
        .and_then(|url| url.split_once("://")?.1.rsplit_once('@'));
    let mut files = Vec::new();
    // Every user of a host can read agent.toml, so a URL with a password gets a file of its own.
    if login.is_some_and(|(login, _)| login.contains(':')) {
        files.extend(keys.remove("repository").map(|url| ("repository", url.into())));
        keys.insert("repository_file".to_owned(), "main.repository".to_owned());
    }
    let table: toml::Table = keys.into_iter().map(|(key, value)| (key, value.into())).collect();
    files.push(("backup", format!("[backup.main]\n{table}").into()));
    Ok(files)
}

fn agent_beside_this_program() -> Option<PathBuf> {
    let agent = std::env::current_exe().ok()?.with_file_name("cordon-agent");
    (cfg!(target_os = "linux") && agent.is_file()).then_some(agent)
}

/// The contents of the files, by their kinds.
fn read_included(paths: &[PathBuf]) -> Result<BTreeMap<&'static str, Vec<u8>>> {
    let mut included = BTreeMap::new();
    for path in paths {
        let refused = |why: &str| CliError::invalid(format!("cannot include {}: {why}", path.display()));
        let bytes = read(path)?;
        if bytes.len() as u64 > INCLUDED_BYTES_MAX {
            return Err(refused("it is larger than 512 MiB"));
        }
        let kind = KINDS.iter().find(|(_, start)| bytes.starts_with(start));
        let (kind, _) =
            kind.ok_or_else(|| refused("it is not a deb package, an rpm package or a Linux program"))?;
        if included.insert(*kind, bytes).is_some() {
            return Err(refused(&format!("another {kind} is included already"))
                .with_hint("write one installer for each architecture"));
        }
    }
    included.extend(BESIDE_PROGRAM.map(|(name, text)| (name, text.into())));
    Ok(included)
}

fn read(path: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(INCLUDED_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| CliError::file("read", path, &error))?;
    Ok(bytes)
}

/// The last line calls the script's functions, so a file that was cut short changes nothing on a host.
fn script(token: &CreateEnrollTokenReply, included: &BTreeMap<&str, Vec<u8>>) -> String {
    let mut script = SCRIPT.to_owned();
    for (name, bytes) in included {
        let sha256 = hex::encode(Sha256::digest(bytes));
        let base64 = BASE64_MIME.encode(bytes).replace('\r', "");
        script += &format!("\nunpack {name} {sha256} <<'-END-'\n{base64}-END-\n");
    }
    let words = [&token.token, &token.ca_sha256]
        .into_iter()
        .chain(&token.enroll_endpoints);
    let words: Vec<String> = words.map(|word| shell_word(word)).collect();
    // With `ssh HOST sh < FILE`, standard input is the script itself.
    script + &format!("\n{{ main {} </dev/null; }}\n", words.join(" "))
}
