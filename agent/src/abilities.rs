//! Probes the agent's abilities on this host, so that gaps are known before an incident.
//!
//! The probes change nothing. The kernel checks firewall rules without applying them, so probing is safe beside a
//! running agent and on an isolated host.

use std::collections::BTreeMap;

use host::privileges;
use serde::Serialize;

use crate::context::IsolationMode;
use crate::self_test::Results;

/// The agent's abilities on this host, with a reason for each missing one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Abilities {
    /// The version of `nft`, if it is installed.
    pub nft: Option<String>,
    /// By ability: `isolate`, `guard_links` (frames that pass the host's own firewall are stopped too), `kill`,
    /// `read_files`, `scan`.
    pub can: BTreeMap<&'static str, bool>,
    /// The reason for each missing ability.
    pub cannot: BTreeMap<&'static str, String>,
}

/// The timeout for probing the firewall.
const WITHIN: std::time::Duration = std::time::Duration::from_secs(3);

impl Abilities {
    /// Probes the host. `isolation` is the configured isolation mode.
    pub async fn probe(isolation: IsolationMode) -> Abilities {
        let mut abilities = Abilities::default();
        abilities.probe_firewall(isolation).await;
        abilities.note("kill", privileges::can_kill());
        abilities.note("read_files", privileges::can_read_files());
        let scan = match cfg!(feature = "yara") {
            true => privileges::can_scan(),
            false => Err("this agent was built without YARA".to_owned()),
        };
        abilities.note("scan", scan);
        abilities
    }

    #[cfg(target_os = "linux")]
    async fn probe_firewall(&mut self, isolation: IsolationMode) {
        let firewall = tokio::time::timeout(WITHIN, crate::isolation::abilities::probe()).await;
        let firewall = firewall.unwrap_or_else(|_| crate::isolation::abilities::Firewall {
            nft: None,
            isolate: Err(format!("nft did not answer within {WITHIN:?}")),
            guard_links: Err(format!("nft did not answer within {WITHIN:?}")),
        });
        self.nft = firewall.nft;
        let isolate = match isolation {
            IsolationMode::Enforce => firewall.isolate,
            IsolationMode::Check => Err("agent.toml has `mode = \"check\"` under [isolation]".to_owned()),
        };
        self.note("isolate", isolate);
        self.note("guard_links", firewall.guard_links);
    }

    #[cfg(windows)]
    async fn probe_firewall(&mut self, _: IsolationMode) {
        self.note(
            "isolate",
            Err("on Windows, `cordon isolate` asks the host's EDR".to_owned()),
        );
    }

    /// Adds the results of the self-test.
    pub fn with(mut self, tested: &Results) -> Abilities {
        for (protection, result) in &tested.0 {
            self.note(protection.name(), result.clone());
        }
        self
    }

    fn note(&mut self, name: &'static str, able: Result<(), String>) {
        self.can.insert(name, able.is_ok());
        if let Err(why) = able {
            self.cannot
                .insert(name, values::first_chars(&why, REASON_CHARS_MAX).to_owned());
        }
    }
}

/// Reasons are truncated because a host's facts have a size limit.
const REASON_CHARS_MAX: usize = 300;
