//! The settings that a new member takes over from the first one, because the coordinators must agree on them.

use std::{net::SocketAddr, path::Path};

use certs::init::Member;
use toml::{Table, Value};

use crate::error::{CliError, Result};

const SHARED: [&str; 10] = [
    "agents",
    "approvals",
    "disk",
    "events",
    "evidence",
    "hooks",
    "leader",
    "login",
    "raft",
    "traces",
];

#[derive(Default)]
pub struct Settings {
    /// To be appended to the new member's `coordinator.toml`.
    pub text: String,
    /// What the new member will lack.
    pub warnings: Vec<String>,
}

/// `first` is the folder of the first member, which may have moved elsewhere.
pub fn of(first: &Path, member: &Member) -> Result<Settings> {
    let file = first.join("coordinator.toml");
    if !file.exists() {
        let warning = "the new member has the default settings: `cordon status` names those that differ";
        return Ok(Settings {
            warnings: vec![warning.to_owned()],
            ..Settings::default()
        });
    }
    let config = CliError::read("read", &file)?
        .parse()
        .map_err(|error: toml::de::Error| {
            CliError::invalid(format!(
                "{} is not valid TOML: {}",
                file.display(),
                error.message()
            ))
        })?;
    let has_files = first
        .join(connect::ADDED_FOLDER)
        .read_dir()
        .is_ok_and(|mut files| files.next().is_some());
    Ok(choose(config, has_files, member))
}

fn choose(mut config: Table, has_connection_files: bool, member: &Member) -> Settings {
    let (name, mut warnings) = (&member.name, Vec::new());
    if has_connection_files || config.contains_key("connections") {
        warnings.push(format!(
            "{name} lacks the connections that are in files here, so it could page nobody: run `cordon connection move`"
        ));
    }
    config.retain(|section, value| {
        let is_shared = SHARED.contains(&section);
        if is_shared && names_a_file(value) {
            warnings.push(format!(
                "[{section}] names files, so copy it to {name} by hand, with those files"
            ));
            return false;
        }
        is_shared
    });
    if let Some(listen) = config.get_mut("hooks").and_then(|hooks| hooks.get_mut("listen"))
        && let Some(address) = listen.as_str().and_then(|text| text.parse::<SocketAddr>().ok())
    {
        *listen = member.listen_address(address.port()).into();
    }
    Settings {
        text: format!("\n{config}"),
        warnings,
    }
}

fn names_a_file(value: &Value) -> bool {
    let mut entries = value.as_table().into_iter().flatten();
    entries.any(|(key, value)| key.ends_with("_file") || key.ends_with("_files") || names_a_file(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_settings_leave_out_the_node_and_name_what_needs_files() {
        let config = "[node]\nname = 'c1'\n[hooks]\nlisten = '10.0.0.1:7443'\n[evidence.s3]\nsecret_file = 'key'\n\
                      [connections.slack]\nkind = 'slack'";
        let settings = choose(config.parse().unwrap(), false, &"c2=10.0.0.2".parse().unwrap());
        assert_eq!(settings.text, "\n[hooks]\nlisten = \"0.0.0.0:7443\"\n");
        let [connections, evidence] = &settings.warnings[..] else {
            panic!("{:?}", settings.warnings);
        };
        assert!(connections.contains("cordon connection move") && evidence.contains("[evidence]"));
    }
}
