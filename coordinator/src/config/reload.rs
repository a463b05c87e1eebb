//! Which keys a running node takes from a changed file.

use std::sync::Arc;

use tokio::sync::watch;

use super::Config;

/// The configuration in force. It changes with each reload.
pub(crate) type LiveConfig = watch::Receiver<Arc<Config>>;

impl Config {
    /// The configuration in force after reading `new`, and the changed keys that wait for a restart.
    pub(crate) fn reloaded(&self, new: Config) -> (Config, Vec<&'static str>) {
        // No `..` here: whoever adds a key must decide whether it can change.
        let Config {
            home,
            has_failed_reload,
            reloads: _,
            data,
            node,
            name,
            join,
            feature_level,
            cluster,
            trust_domain,
            // These two count only when the cluster is founded, so no restart would apply them.
            admin: _,
            approvers: _,
            members,
            listen,
            mut hooks,
            login,
            metrics,
            traces,
            raft,
            agents,
            evidence,
            events,
            disk,
            leader,
            approvals,
            connections,
            inventory,
        } = new;
        // The old listener holds its port, so the new one could not be bound beside it.
        let mut is_port_held = false;
        if let (Some(hooks), Some(held)) = (&mut hooks, self.hook_address())
            && hooks.listen.port() == held.port()
        {
            is_port_held = std::mem::replace(&mut hooks.listen, held) != held;
        }
        let fixed = [
            ("home", home != self.home),
            ("data", data != self.data),
            ("node.raft_id", node != self.node),
            ("node.name", name != self.name),
            ("node.join", join != self.join),
            ("node.feature_level_max", feature_level != self.feature_level),
            ("cluster.id", cluster != self.cluster),
            ("cluster.trust_domain", trust_domain != self.trust_domain),
            ("[[cluster.member]]", members != self.members),
            ("[listen]", listen != self.listen),
            ("hooks.listen", is_port_held),
            ("[metrics]", metrics != self.metrics),
            ("[raft]", raft != self.raft),
            ("[agents]", agents != self.agents),
            ("[evidence]", evidence != self.evidence),
            ("[disk]", disk != self.disk),
            ("[leader]", leader != self.leader),
        ];
        let waiting = fixed
            .into_iter()
            .filter_map(|(key, is_changed)| is_changed.then_some(key));
        let config = Config {
            has_failed_reload,
            reloads: self.reloads + 1,
            hooks,
            login,
            traces,
            events,
            approvals,
            connections: connections.keeping_unchanged(&self.connections),
            inventory,
            ..self.clone()
        };
        (config, waiting.collect())
    }
}
