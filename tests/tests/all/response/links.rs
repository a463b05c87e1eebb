//! The links of `person.ask`.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use testbed::{HookClient, Receiver};

use crate::harness::{Cordon, eventually, on_loopback};

#[test]
fn link_outlives_the_leader_works_once_and_expires() {
    on_loopback(async |mut world| {
        let chat = Receiver::start(world.address(), 200, "").await?;
        let keys = format!(
            "{}[connections.chat]\nurl = '{}'",
            HookClient::LISTENER,
            chat.url()
        );
        let cordon = Cordon::start_with(&mut world, 3, &keys).await?;
        let roots = std::fs::read(cordon.cluster.nodes[0].home().join("roots/coordinator.pem"))?;
        let browser = reqwest::Client::builder()
            .no_proxy()
            .tls_certs_only(reqwest::Certificate::from_pem_bundle(&roots)?)
            .build()?;
        let choose = async |link: &str, number: u8| -> Result<u16> {
            Ok(browser
                .post(link)
                .body(format!("choice={number}"))
                .send()
                .await?
                .status()
                .as_u16())
        };
        let link_in = async |number: usize| -> Result<String> {
            let message: Value =
                serde_json::from_str(&chat.requests().get(number).context("no message")?.body)?;
            Ok(message["text"]
                .as_str()
                .and_then(|text| text.lines().last())
                .context("no text")?
                .to_owned())
        };

        let playbook = "{playbook: p, version: 1, steps: {ask: {do: person.ask, with: {to: 'webhook:chat', question: 'Was it <b>you?'}}}}";
        let run = cordon.operator.start_run(playbook, &json!({})).await?.run_id;
        let link = eventually("the link", async || link_in(0).await).await?;
        let expired = cordon
            .action(
                "person.ask",
                json!({"to": "webhook:chat", "question": "Now?", "expires": "1s"}),
            )
            .await?;
        assert_eq!(expired, json!({"answered": false, "answer": ""}));
        assert_eq!(choose(&link_in(1).await?, 0).await?, 410);

        cordon.replace_leader().await?;
        let open = async || {
            Ok(browser
                .get(format!("{link}?choice=0"))
                .send()
                .await?
                .error_for_status()?
                .text()
                .await?)
        };
        assert!(
            eventually("the page", open)
                .await?
                .contains("Was it &lt;b&gt;you?")
        );
        assert_eq!(choose(&format!("{link}0"), 0).await?, 404);
        for (choice, status) in [(2, 400), (1, 200), (0, 410)] {
            assert_eq!(choose(&link, choice).await?, status);
        }
        let tasks = cordon.operator.tasks(&cordon.operator.ended(&run).await?).await?;
        assert_eq!(
            serde_json::from_str::<Value>(&tasks[0].output_json)?,
            json!({"answered": true, "answer": "no"})
        );
        assert_eq!(chat.requests().len(), 2);
        Ok(())
    });
}
