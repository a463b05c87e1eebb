//! The installer for Windows: a folder with the MSI, the settings of the enrolment, and a script that joins the two.

use std::{collections::BTreeMap, path::Path};

use certs::{FileError, files};
use proto::v1::CreateEnrollTokenReply;
use serde_json::json;

use crate::{
    args::Installer,
    commands::hosts::usage,
    error::{CliError, Result},
};

const SCRIPT: &str = include_str!("install.cmd");
/// An MSI is a compound file.
const MSI_START: &[u8] = b"\xd0\xcf\x11\xe0";

/// Checks the flags. None: the hosts get the agent in another way.
pub(super) fn read_msi(args: &Installer) -> Result<Option<Vec<u8>>> {
    match &args.include[..] {
        _ if args.allow_logs => {
            Err(usage("agents on Windows follow no logs").with_hint("leave `--allow-logs` out"))
        }
        _ if args.audit_rules => Err(usage("Windows has no auditd").with_hint("leave `--audit-rules` out")),
        _ if args.recorder => {
            Err(usage("agents on Windows have no recorder").with_hint("leave `--recorder` out"))
        }
        _ if args.proxy.is_some() => Err(usage("the installer for Windows sets no proxy")
            .with_hint("leave `--proxy` out, and write `proxy` into the hosts' agent.toml")),
        [] if args.no_agent => Ok(None),
        [path] => match adhoc::installer::read_included(path)? {
            msi if msi.starts_with(MSI_START) => Ok(Some(msi)),
            _ => Err(CliError::invalid(format!(
                "cannot include {}: it is not the agent's MSI",
                path.display()
            ))),
        },
        _ => Err(usage("an installer for Windows takes one MSI")
            .with_hint("give `--include cordon-agent.msi`, or `--no-agent` if the hosts have it already")),
    }
}

/// `included` has the table and the root for signatures, if hosts are to demand them.
pub(super) fn write(
    folder: &Path,
    token: &CreateEnrollTokenReply,
    msi: Option<Vec<u8>>,
    included: &BTreeMap<&str, Vec<u8>>,
) -> std::result::Result<(), FileError> {
    let text = |name: &str| included.get(name).map(|bytes| String::from_utf8_lossy(bytes));
    let enrolment = json!({
        "token": token.token,
        "ca_sha256": token.ca_sha256,
        "endpoints": token.enroll_endpoints,
        "signatures": text("signatures").zip(text("operators")),
    });
    let script = String::from_iter(SCRIPT.lines().map(|line| format!("{line}\r\n")));
    files::make_private_folder(folder)?;
    let written = [
        ("enrolment.json", format!("{enrolment:#}\n").into_bytes()),
        ("install.cmd", script.into()),
    ];
    written
        .into_iter()
        .chain(msi.map(|msi| ("cordon-agent.msi", msi)))
        .try_for_each(|(name, bytes)| files::replace(&folder.join(name), &bytes, files::SECRET_MODE))
}
