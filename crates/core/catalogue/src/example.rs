//! An example of each action's parameters. A test checks each against the action's schema.

use serde_json::{Value, json};

use crate::Action;

/// Stands for a piece of evidence, or a file's hash.
const SHA256: &str = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08";

impl Action {
    /// Typical parameters. An action that can run on hosts has those for hosts.
    pub fn example(&self) -> Option<Value> {
        let process = json!({"pid": 4711, "start_ticks": 982_211});
        Some(match self.name {
            "account.disable" | "account.enable" | "identity.revoke_sessions" => json!({"user": "deploy"}),
            "alert.raise" => {
                json!({"title": "A second host has the file", "severity": "high", "host": "web-2"})
            }
            "artifact.quarantine" | "artifact.release" => json!({"artifact": SHA256}),
            "backup.plan" | "backup.restore" => json!({"point": "2026-03-01T00:00:00Z", "paths": ["/srv"]}),
            "check.judge" => json!({"step": "check"}),
            "email.authenticate" | "email.parse" => json!({"message": SHA256}),
            "events.search" => {
                json!({"class": "authentication", "where": "event.status_id == 2", "within": "1h"})
            }
            "file.collect" => json!({"paths": ["/etc/crontab"], "max_bytes": "10MiB"}),
            "file.find" => json!({"roots": ["/tmp", "/dev/shm"], "newer_than": "24h", "hash": true}),
            "file.hash" => json!({"paths": ["/usr/sbin/sshd"]}),
            "file.quarantine" | "file.restore" => json!({"path": "/tmp/.x", "sha256": SHA256}),
            "file.scan" => json!({"artifact": SHA256, "yara": "ruleset://maldoc"}),
            "host.check" => json!({"tables": ["startup", "processes"]}),
            "host.collect" => json!({"files": ["**/*.php"], "roots": ["/var/www"], "max_bytes": "200MiB"}),
            "host.diagnose" => json!({"program": "/usr/bin/ss", "arguments": ["-anp"]}),
            "host.info" => json!({}),
            "host.isolate" => json!({"ttl": "4h", "allow": ["coordinator", "10.0.9.7:22"]}),
            "host.query" => json!({"table": "mounts"}),
            "host.release" => json!({"reason": "cleaned and patched"}),
            "host.run" => json!({"program": "/usr/bin/systemctl", "arguments": ["restart", "nginx"]}),
            "host.scan" => json!({"yara": "ruleset://webshells", "paths": ["/var/www"]}),
            "http.call" => json!({"connection": "firewall", "method": "PUT", "path": "/block/203.0.113.9"}),
            "incident.open" => {
                json!({"title": "Web shell on web-2", "category": "malware", "severity": "high"})
            }
            "incident.report" => json!({"incident": "INC-7", "formats": ["html"]}),
            "incident.update" => json!({"incident": "INC-7", "note": "the host is isolated"}),
            "intel.lookup" => json!({"type": "ip", "value": "203.0.113.9", "providers": ["blocklist"]}),
            "inventory.find" => json!({"ip": "10.0.4.17"}),
            "mail.purge" | "mail.restore" => {
                json!({"connection": "mail", "messages": [{"id": "4711", "mailbox": "sales@example.com"}]})
            }
            "mail.search" => json!({"connection": "mail", "sender": "billing@example.net", "within": "7d"}),
            "net.block" => json!({"address": "203.0.113.9", "ttl": "24h"}),
            "net.unblock" => json!({"address": "203.0.113.9"}),
            "process.dump" => process,
            "process.kill" => json!({"processes": [process], "signal": "KILL"}),
            "process.list" => json!({"exe": "/tmp/**", "with_hash": true}),
            "process.pause" | "process.resume" => json!({"processes": [process]}),
            "scan.indicators" => json!({"indicators": format!("sha256:{SHA256}"), "roots": ["/home"]}),
            "scan.yara" => {
                json!({"rules": "rule miner { strings: $a = \"stratum+tcp\" condition: $a }", "roots": ["/tmp"]})
            }
            "service.disable" | "service.enable" => json!({"unit": "updater.service"}),
            "ssh_key.remove" | "ssh_key.restore" => {
                json!({"user": "deploy", "fingerprint": "SHA256:n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgg"})
            }
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::RunsOn;

    #[test]
    fn every_action_has_an_example_that_its_schema_accepts() {
        for action in crate::all() {
            let name = action.name;
            let example = action
                .example()
                .unwrap_or_else(|| panic!("{name} has no example"));
            assert_eq!(action.check_parameters(&example), [""; 0], "{name}");
            if action.runs_on == RunsOn::Either {
                let (place, has) = (action.on_hosts(), |key: &&str| example.get(*key).is_some());
                assert!(
                    place.required.iter().all(has) && !place.refused.iter().any(has),
                    "{name}"
                );
            }
        }
    }
}
