//! Coordinators whose configurations differ.

use rustix::process::Signal;
use testbed::Cluster;

use super::{json, reconfigure, status_shows, write_secret};
use crate::support::in_world;

const CONFIGURATION: &str = "
[connections.tool]
url = 'https://tool.test/v1'
token_file = 'token'
[connections.wiki]
url = 'https://wiki.test'
[events]
retention_days = 7
[hooks]
listen = '{address}:7443'";

const PLAYBOOK: &str = "playbook: call\nversion: 1\nsteps:\n  \
    ask: {do: http.call, with: {connection: tool, method: GET, path: /state}}\n";

#[test]
fn status_and_plans_name_the_coordinator_whose_settings_differ() {
    in_world(async |mut world| {
        let cluster = Cluster::prepare(&mut world, 3).await?;
        cluster.configure(CONFIGURATION)?;
        for node in &cluster.nodes {
            write_secret(&node.home().join("token"), &format!("secret-of-{}", node.name()))?;
        }
        cluster.launch().await?;
        // Secrets and addresses are not compared.
        status_shows(&cluster, "problems", &[]).await?;

        let odd = &cluster.nodes[2];
        let (file, address) = (odd.home().join("coordinator.toml"), odd.machine.address());
        let usual = std::fs::read(&file)?;
        reconfigure(odd, "/v1", "/v2")?;
        reconfigure(odd, "[connections.wiki]\nurl = 'https://wiki.test'", "")?;
        reconfigure(odd, "retention_days = 7", "retention_days = 8")?;
        reconfigure(odd, &format!("[hooks]\nlisten = '{address}:7443'"), "")?;
        odd.machine.signal(odd.name(), Signal::HUP).await?;
        let differences = [
            "[connections.tool] differs on c3 in url: make coordinator.toml the same as on c1 and c2",
            "[connections.wiki] is missing on c3",
            "[events] differs on c3 in retention_days",
            "[hooks] is missing on c3",
        ];
        status_shows(&cluster, "problems", &differences).await?;
        let plan = format!("playbook plan {}", world.write("call.yaml", PLAYBOOK)?.display());
        let names_it = async |expected: bool| {
            testbed::level("the plan's warning", async || {
                let warnings = json(&cluster, &plan)["warnings"].to_string();
                Ok((warnings.contains(differences[0]) == expected)
                    .then_some(())
                    .ok_or(warnings))
            })
            .await
        };
        names_it(true).await?;

        std::fs::write(&file, usual)?;
        odd.machine.signal(odd.name(), Signal::HUP).await?;
        status_shows(&cluster, "problems", &[]).await?;
        names_it(false).await?;
        Ok(cluster.shut_down().await?)
    });
}
