//! The one line that fetches the installer from the cluster, checks it and runs it.
//!
//! The line has the hash of the script, and the script has the hashes of the agent's files. All are computed here, so a
//! stolen coordinator can change neither the agent nor the root for signatures. Anybody may fetch the script, so the
//! token and the proxy are only in the line.

use bytes::Bytes;
use client::{Client, ErrorKind, Result, request_id};
use proto::{
    limits::{INSTALLER_SUBMISSION, SUBMISSION_BYTES_MAX},
    v1::SubmitHeader,
};

use super::{Installer, Options, pack, sha256, shell_word};
use crate::refusal;

/// The part of an installer that holds the password of a backup.
const SECRET_PART: &str = "repository";

/// A line that installs agents.
pub struct Line {
    /// It holds the secret token. Further words are arguments of the script, such as `--image`.
    pub command: String,
    pub token_id: String,
    pub uses: u32,
    pub expires_at_ms: u64,
    /// False: a host needs the agent's package first.
    pub has_agent: bool,
    /// How many signatures new hosts demand.
    pub signatures: u32,
    /// Possible typing mistakes in the labels.
    pub warnings: Vec<String>,
}

/// Makes a token, and stores an installer in the cluster.
///
/// # Errors
/// As [`Installer::new`] and [`Installer::publish`].
pub async fn one_line(client: &mut Client, options: &Options) -> Result<Line> {
    let installer = Installer::new(client, options).await?;
    Ok(Line {
        command: installer.publish(client).await?,
        token_id: installer.token.id,
        uses: options.uses,
        expires_at_ms: installer.token.expires_at_ms,
        has_agent: !installer.agents.is_empty(),
        signatures: installer.signatures,
        warnings: installer.token.warnings,
    })
}

impl Installer {
    /// Stores the script and the agent in the cluster, and returns the line that runs them.
    ///
    /// # Errors
    /// The cluster cannot serve this installer, or an upload failed.
    pub async fn publish(&self, client: &mut Client) -> Result<String> {
        if !self.token.serves_installer {
            let what = "the cluster serves installers only from feature level 6";
            return Err(refusal(
                ErrorKind::Refused,
                what,
                "finish the upgrade of the coordinators",
            ));
        }
        if self.parts.contains_key(SECRET_PART) {
            let what = "the URL of the backup repository has a password, and anybody can fetch what the cluster serves";
            return Err(refusal(
                ErrorKind::Refused,
                what,
                "put the URL into a `repository_file` on the hosts",
            ));
        }
        if self
            .agents
            .values()
            .any(|bytes| bytes.len() as u64 > SUBMISSION_BYTES_MAX)
        {
            let what = format!("the agent is larger than {} MiB", SUBMISSION_BYTES_MAX >> 20);
            return Err(refusal(
                ErrorKind::Refused,
                what,
                "include a release build, or a copy from `strip`",
            ));
        }
        let mut agent_files = Vec::new();
        for (kind, bytes) in &self.agents {
            let hash = upload(client, &format!("cordon-agent.{kind}"), bytes).await?;
            agent_files.push(format!("{kind}:{hash}"));
        }
        let included = format!("{}\nagent_files='{}'", pack(&self.parts), agent_files.join(" "));
        let hash = upload(client, "cordon-install.sh", self.script(&included, "").as_bytes()).await?;
        Ok(self.line(&hash))
    }

    /// `curl` cannot check the cluster's own CA, and need not: it sends no secret, and the hash vouches for the answer.
    fn line(&self, hash: &str) -> String {
        let proxy = |flag| {
            (self.proxy.as_ref()).map_or_else(String::new, |url| format!(" {flag} {}", shell_word(url)))
        };
        let curl = format!("curl -fsSgk{}", proxy("-x"));
        let fetch = match &Vec::from_iter(self.token.enroll_endpoints.iter().map(|at| shell_word(at)))[..] {
            [only] => format!("{curl} -o $f https://{only}/install/$h"),
            all => format!(
                "for c in {}; do {curl} -m 20 -o $f https://$c/install/$h && break; done",
                all.join(" ")
            ),
        };
        // People put `sudo` before the line. It then applies to `true`, and the script asks for root by itself.
        // The script knows the temporary file by its name, and deletes it.
        format!(
            "true; f=$(mktemp -t cordon-fetched.XXXXXX) h={hash}; {fetch} && echo \"$h  $f\" | sha256sum -c && CORDON_ENROLL_TOKEN={} sh $f{}",
            shell_word(&self.token.token),
            proxy("--proxy"),
        )
    }
}

/// Returns the file's hash. The one in the coordinator's answer is not trusted.
async fn upload(client: &mut Client, name: &str, bytes: &[u8]) -> Result<String> {
    let header = SubmitHeader {
        submission: INSTALLER_SUBMISSION.to_owned(),
        file: name.to_owned(),
        media: "application/octet-stream".to_owned(),
        size_bytes: bytes.len() as u64,
        request_id: request_id(),
        keep_only: true,
        ..SubmitHeader::default()
    };
    client::evidence::submit(client, &header, &Bytes::copy_from_slice(bytes)).await?;
    Ok(sha256(bytes))
}
