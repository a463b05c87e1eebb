//! `inventory.find` by the addresses of real links.

use serde_json::json;

use crate::harness::Cordon;
use crate::needs::{Test, tests};

pub const TESTS: &[Test] = tests![the_inventory_finds_agents_and_says_when_it_cannot_tell,];

fn the_inventory_finds_agents_and_says_when_it_cannot_tell() {
    crate::support::in_real_world(async |mut world| {
        let cordon = Cordon::start(&mut world, "").await?;
        let _agent = cordon.agent(&mut world, "web-1", "").await?;
        let find = async |with| cordon.action("inventory.find", with).await;
        assert_eq!(
            find(json!({"user": "ann"})).await?,
            json!({"hosts": [], "truncated": true})
        );
        cordon.cli(&["agent", "label", "web-1", "owner=ann@example.org"])?;

        let facts = &cordon.json(&["agent", "show", "web-1"])?["facts"];
        let mac = facts["mac_addresses"][0]
            .as_str()
            .unwrap()
            .to_uppercase()
            .replace(':', "-");
        let all = json!({"ip": facts["addresses"][0], "mac": mac, "hostname": "WEB-1", "user": "Ann"});
        assert_eq!(find(all).await?["hosts"][0]["id"], "web-1");
        assert_eq!(
            find(json!({"ip": "203.0.113.9", "user": "ann"})).await?,
            json!({"hosts": [], "truncated": false})
        );
        assert_eq!(
            cordon
                .failure("inventory.find", json!({"mac": "nonsense"}))
                .await?
                .error_code,
            "parameters"
        );
        Ok(())
    });
}
