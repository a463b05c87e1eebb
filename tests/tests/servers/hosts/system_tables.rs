//! The tables of a host's files, compared with `getent`, `last` and `dpkg` on the same host.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use serde_json::Value;

use super::Host;
use crate::harness::eventually;
use crate::support::in_real_world;

#[test]
fn system_tables_agree_with_getent_last_and_dpkg() {
    in_real_world(async |mut world| {
        let host = Host::start(&mut world, "").await?;
        host.shell(
            "printf 'passwd: files\ngroup: files\n' >/etc/nsswitch.conf; sed -i '/^bob:/s/$/alice/' /etc/group
            touch /var/log/wtmp; by_key -tt true; echo '# edited' >>/etc/ssh/ssh_config; rm /etc/bash.bashrc",
        )
        .await?;
        let printed = async |script: &str| -> Result<BTreeSet<String>> {
            Ok(host.shell(script).await?.lines().map(str::to_owned).collect())
        };

        let users = query(
            &host,
            "accounts",
            "kind == 'user'",
            "username uid gid description directory shell",
        )?;
        assert_eq!(users, printed("getent passwd | cut -d: -f1,3-").await?);
        let groups = query(&host, "accounts", "kind == 'group'", "groupname gid members")?;
        assert_eq!(groups, printed("getent group | cut -d: -f1,3-").await?);
        assert!(groups.contains("bob:4002:alice"));

        eventually("the logout", async || {
            host.shell("last | grep -E '^alice.* - '").await
        })
        .await?;
        let logins = query(
            &host,
            "logins",
            "ended_by == 'logout'",
            "user tty remote_host time",
        )?;
        let last = "last -w --time-format iso | grep ^alice | while read -r user tty from time _; do
            echo $user:$tty:$from:$(date -d $time +%s); done";
        assert_eq!(logins, printed(last).await?);

        let packages = query(&host, "packages", "kind == 'deb'", "name version arch")?;
        assert_eq!(
            packages,
            printed("dpkg-query -W -f '${Package}:${Version}:${Architecture}\n'").await?
        );
        let changes = query(
            &host,
            "package_changes",
            "package_name in ['bash', 'openssh-client']",
            "path",
        )?;
        assert_eq!(
            changes,
            printed("dpkg --verify bash openssh-client | grep -o '/.*' | xargs realpath -m").await?
        );
        assert!(changes.contains("/etc/ssh/ssh_config") && changes.contains("/etc/bash.bashrc"));
        Ok(())
    });
}

/// These cells of each row, joined as in `/etc/passwd`. The answer must have no gap.
fn query(host: &Host, table: &str, condition: &str, columns: &str) -> Result<BTreeSet<String>> {
    let result = host
        .cordon
        .json(&["query", table, "web-1", "--where", condition])?;
    let line = |row: &Value| Vec::from_iter(columns.split(' ').map(|column| cell(&row[column]))).join(":");
    Ok(result["rows"]
        .as_array()
        .context("no rows")?
        .iter()
        .map(line)
        .collect())
}

fn cell(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(cell)).join(","),
        other => other.to_string(),
    }
}
