//! The shell script that installs the agent, enrols the host and starts the agent.
//!
//! It has two forms. The file holds all that it needs. The `line` fetches the rest from the cluster.

mod line;
mod signatures;

use std::{
    collections::BTreeMap,
    fs::File,
    io::Read as _,
    path::{Path, PathBuf},
};

use certs::Roots;
use client::{Api, Client, Result, request_id};
use data_encoding::BASE64_MIME;
use proto::v1::{CreateEnrollTokenReply, CreateEnrollTokenRequest};
use sha2::{Digest as _, Sha256};

pub use self::line::{Line, one_line};
use crate::{bare_invalid, invalid};

const SCRIPT: &str = include_str!("script.sh");
/// The host's shell holds an included file in memory.
const INCLUDED_BYTES_MAX: u64 = 512 << 20;
/// The kinds of agent that can be included, by their first bytes.
const KINDS: [(&str, &[u8]); 3] = [
    ("deb", b"!<arch>\ndebian-binary"),
    ("rpm", b"\xed\xab\xee\xdb"),
    ("program", b"\x7fELF"),
];
/// What the package would have installed beside the program.
const BESIDE_PROGRAM: [(&str, &str); 2] = [
    (
        "unit",
        include_str!("../../../../../packaging/systemd/cordon-agent.service"),
    ),
    ("config", include_str!("../../../../../packaging/agent.toml")),
];
/// The table of `agent.toml` that turns the recorder on.
pub const RECORDER: &str = "\n[recorder]\nenabled = true\n";

/// Files, by the names that the script knows them by.
pub type Parts = BTreeMap<&'static str, Vec<u8>>;

/// What an installer does.
#[derive(Clone)]
pub struct Options {
    pub labels: BTreeMap<String, String>,
    /// How many hosts it can enrol.
    pub uses: u32,
    pub ttl_ms: u64,
    /// Hosts whose ids begin with this need no confirmation.
    pub confirm_prefix: Option<String>,
    /// Its hosts leave the fleet once they have been offline for this long.
    pub retire_after_ms: Option<u64>,
    /// Whether a rebuilt host takes over from its offline predecessor.
    pub allows_replace: bool,
    /// The URL of the HTTP proxy through which hosts reach the cluster.
    pub proxy: Option<String>,
    /// The agent's packages or program, at most one of each kind.
    pub agents: Vec<PathBuf>,
    /// Whether new hosts record.
    pub records: bool,
    /// How many signatures new hosts demand. None: as many as the policy has approvers.
    pub signatures: Option<u32>,
    /// The root for those signatures. None: the CA of the caller's certificate.
    pub operator_root: Option<Roots>,
    pub accepts_passkeys: bool,
    /// Further settings for the script.
    pub parts: Parts,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            labels: BTreeMap::new(),
            uses: 100,
            ttl_ms: 24 * 3_600_000,
            confirm_prefix: None,
            retire_after_ms: None,
            allows_replace: false,
            proxy: None,
            agents: Vec::from_iter(agent_beside_this_program()),
            records: true,
            signatures: None,
            operator_root: None,
            accepts_passkeys: false,
            parts: Parts::new(),
        }
    }
}

/// An installer with its token.
pub struct Installer {
    pub token: CreateEnrollTokenReply,
    /// The settings that it brings.
    pub parts: Parts,
    /// How many signatures new hosts demand.
    pub signatures: u32,
    /// None: they demand none.
    pub operator_root: Option<Roots>,
    agents: Parts,
    proxy: Option<String>,
}

impl Installer {
    /// Reads the agent's files, and makes a token.
    ///
    /// # Errors
    /// An option or a file cannot be used, or a call failed.
    pub async fn new(client: &mut Client, options: &Options) -> Result<Installer> {
        if let Some(proxy) = &options.proxy {
            (proxy.parse::<certs::tls::Proxy>()).map_err(|error| bare_invalid(error.to_string()))?;
        }
        let agents = read_agents(&options.agents)?;
        let mut parts = options.parts.clone();
        parts.extend(BESIDE_PROGRAM.map(|(name, text)| (name, text.into())));
        parts.extend(options.records.then(|| ("recorder", RECORDER.into())));
        let required = match options.signatures {
            Some(required) => required,
            None => signatures::of_policy(client).await?,
        };
        let request = CreateEnrollTokenRequest {
            uses: options.uses,
            ttl_ms: options.ttl_ms,
            labels: options.labels.clone().into_iter().collect(),
            confirm_prefix: options.confirm_prefix.clone().unwrap_or_default(),
            retire_after_ms: options.retire_after_ms.unwrap_or(0),
            allows_replace: options.allows_replace,
            request_id: request_id(),
            ..Default::default()
        };
        let token = create_token(client, &request).await?;
        let operator_root = match &options.operator_root {
            _ if required == 0 => None,
            Some(root) => Some(root.clone()),
            None => Some(signatures::proven_root(&token, client.identity())?),
        };
        if let Some(root) = &operator_root {
            parts.extend(signatures::files(required, root, options.accepts_passkeys));
        }
        Ok(Installer {
            token,
            parts,
            signatures: required,
            operator_root,
            agents,
            proxy: options.proxy.clone(),
        })
    }

    /// The script with the agent and the token in it.
    pub fn file(&self) -> String {
        let proxy = Parts::from_iter(self.proxy.clone().map(|url| ("proxy", url.into())));
        let included = [&self.parts, &self.agents, &proxy].map(pack).concat();
        self.script(&included, &self.token.token)
    }

    /// The last line calls the script's functions, so a file that was cut short changes nothing on a host.
    fn script(&self, included: &str, token: &str) -> String {
        let endpoints = self.token.enroll_endpoints.iter().map(String::as_str);
        let words = Vec::from_iter(
            [token, &self.token.ca_sha256]
                .into_iter()
                .chain(endpoints)
                .map(shell_word),
        );
        // With `ssh HOST sh < FILE`, standard input is the script itself.
        format!("{SCRIPT}{included}\n{{ main {} </dev/null; }}\n", words.join(" "))
    }
}

/// Makes a join token. The coordinator that answered comes first in it, because another one may be down.
///
/// # Errors
/// The call failed.
pub async fn create_token(
    client: &mut Client,
    request: &CreateEnrollTokenRequest,
) -> Result<CreateEnrollTokenReply> {
    let mut token = client.call(Api::create_enroll_token, request).await?;
    let host = |endpoint: &str| endpoint.rsplit_once(':').map(|(host, _)| host.to_owned());
    (token.enroll_endpoints).sort_by_key(|endpoint| host(endpoint) != host(client.endpoint()));
    Ok(token)
}

/// The text as one word of a shell's command line, without control characters.
pub fn shell_word(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./:".contains(c);
    match !text.is_empty() && text.chars().all(is_plain) {
        true => text.to_owned(),
        false => format!("'{}'", values::escape::visible(text).replace('\'', "'\\''")),
    }
}

/// Reads a file that an installer is to include.
///
/// # Errors
/// It cannot be read, or is too large.
pub fn read_included(path: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(INCLUDED_BYTES_MAX + 1).read_to_end(&mut bytes))
        .map_err(|error| bare_invalid(format!("cannot read {}: {error}", path.display())))?;
    match bytes.len() as u64 > INCLUDED_BYTES_MAX {
        true => Err(bare_invalid(format!(
            "cannot include {}: it is larger than 512 MiB",
            path.display()
        ))),
        false => Ok(bytes),
    }
}

fn agent_beside_this_program() -> Option<PathBuf> {
    let agent = std::env::current_exe().ok()?.with_file_name("cordon-agent");
    (cfg!(target_os = "linux") && agent.is_file()).then_some(agent)
}

fn read_agents(paths: &[PathBuf]) -> Result<Parts> {
    let mut agents = Parts::new();
    for path in paths {
        let cannot = |why: &str| format!("cannot include {}: {why}", path.display());
        let bytes = read_included(path)?;
        let Some((kind, _)) = KINDS.iter().find(|(_, start)| bytes.starts_with(start)) else {
            return Err(bare_invalid(cannot(
                "it is not a deb package, an rpm package or a Linux program",
            )));
        };
        if agents.insert(*kind, bytes).is_some() {
            let what = cannot(&format!("another {kind} is included already"));
            return Err(invalid(what, "write one installer for each architecture"));
        }
    }
    Ok(agents)
}

/// The lines with which the script unpacks these files.
fn pack(parts: &Parts) -> String {
    let lines = parts.iter().map(|(name, bytes)| {
        let base64 = BASE64_MIME.encode(bytes).replace('\r', "");
        format!("\nunpack {name} {} <<'-END-'\n{base64}-END-\n", sha256(bytes))
    });
    lines.collect()
}

fn sha256(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}
