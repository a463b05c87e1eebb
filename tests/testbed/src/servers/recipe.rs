//! The scripts of `tests/testbed/servers/`, and the packages that they need.

use std::collections::BTreeSet;
use std::process::Command;

use crate::WorldError;

/// The functions that every script loads.
pub(super) const COMMON: &str = include_str!("../../servers/common.sh");
/// Begins the line of a script that lists its packages. `tests/testbed/servers/install` reads the same line.
const PACKAGES_PREFIX: &str = "# Debian packages:";

/// A kind of server. The head of its script lists its ports, accounts and files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recipe {
    ActiveDirectory,
    Alertmanager,
    Clamd,
    Dns,
    Firewall,
    Glewlwyd,
    Haproxy,
    Intel,
    Mail,
    Otlp,
    Postgres,
    Prometheus,
    Restic,
    S3,
    Slapd,
    Sshd,
    Suricata,
    Taxii,
}

pub(super) struct Script {
    pub name: &'static str,
    pub text: &'static str,
}

impl Recipe {
    /// Scripts are part of the executable, so that the demos run without the source tree.
    pub(super) fn script(self) -> Script {
        macro_rules! script {
            ($name:literal) => {
                Script {
                    name: $name,
                    text: include_str!(concat!("../../servers/", $name, ".sh")),
                }
            };
        }
        match self {
            Recipe::ActiveDirectory => script!("active-directory"),
            Recipe::Alertmanager => script!("alertmanager"),
            Recipe::Clamd => script!("clamd"),
            Recipe::Dns => script!("dns"),
            Recipe::Firewall => script!("firewall"),
            Recipe::Glewlwyd => script!("glewlwyd"),
            Recipe::Haproxy => script!("haproxy"),
            Recipe::Intel => script!("intel"),
            Recipe::Mail => script!("mail"),
            Recipe::Otlp => script!("otlp"),
            Recipe::Postgres => script!("postgres"),
            Recipe::Prometheus => script!("prometheus"),
            Recipe::Restic => script!("restic"),
            Recipe::S3 => script!("s3"),
            Recipe::Slapd => script!("slapd"),
            Recipe::Sshd => script!("sshd"),
            Recipe::Suricata => script!("suricata"),
            Recipe::Taxii => script!("taxii"),
        }
    }
}

/// Checks that this computer can run the recipes. The error names all missing packages at once.
pub fn require(recipes: &[Recipe]) -> Result<(), WorldError> {
    let listed = Command::new("dpkg-query")
        .args(["--show", "--showformat", "${db:Status-Status} ${Package}\n"])
        .output()
        .map_err(|error| {
            WorldError::Unsupported(format!(
                "the servers come from Debian 12's packages, and dpkg-query does not run here ({error}); \
                 use a virtual machine or a privileged container with Debian 12"
            ))
        })?;
    check_packages(recipes, &String::from_utf8_lossy(&listed.stdout))?;
    if !rustix::process::geteuid().is_root() {
        return Err(WorldError::Unsupported(
            "the servers switch to their own users, which needs root; run this with sudo".to_owned(),
        ));
    }
    Ok(())
}

/// `listed` has a line `STATUS PACKAGE` for each package that dpkg knows.
fn check_packages(recipes: &[Recipe], listed: &str) -> Result<(), WorldError> {
    let installed: BTreeSet<&str> = listed
        .lines()
        .filter_map(|line| line.strip_prefix("installed "))
        .collect();
    let needed: BTreeSet<&str> = recipes
        .iter()
        .map(|recipe| recipe.script().text)
        .chain([COMMON])
        .flat_map(str::lines)
        .filter_map(|line| line.strip_prefix(PACKAGES_PREFIX))
        .flat_map(str::split_whitespace)
        .collect();
    let missing: Vec<&str> = needed.difference(&installed).copied().collect();
    if missing.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = recipes.iter().map(|recipe| recipe.script().name).collect();
    Err(WorldError::Unsupported(format!(
        "these Debian packages are missing: {}\n\
         To install them without starting their services, run in Cordon's source tree: sudo tests/testbed/servers/install {}",
        missing.join(" "),
        names.join(" ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_and_removed_packages_are_named() {
        let listed = "installed curl\ninstalled iproute2\ninstalled nftables\ninstalled openssl\ninstalled python3\n\
                      installed faketime\ninstalled haproxy\nconfig-files restic\n";
        check_packages(&[Recipe::Haproxy], listed).unwrap();
        let error = check_packages(&[Recipe::Haproxy, Recipe::Restic], listed)
            .unwrap_err()
            .to_string();
        assert!(error.contains("missing: rclone restic\n"), "{error}");
        assert!(error.ends_with("install haproxy restic"), "{error}");
    }
}
