//! From the link of a page to a contained incident, on a phone with a passkey.

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use testbed::Launch;

use super::chromium::Chromium;
use super::inspector::Inspector;
use super::stage::Served;
use crate::support::desk::Desk;
use crate::support::in_real_world;
use crate::support::intrusion::Site;

/// Browsers offer passkeys without a trusted certificate only at this name.
const URL: &str = "https://localhost:8443";
/// A copy of `sleep`. Ending its process needs a signature.
const IMPLANT: &str = "/var/tmp/.helper";

#[test]
fn phone_contains_an_intrusion_in_four_taps_and_signs_with_a_passkey() {
    in_real_world(async |mut world| {
        let (cluster, desk) = Desk::with_cluster(&mut world, 1, "").await?;
        let root = json!(cluster.init_folder().join("ca/operator.crt"));
        let signatures = format!("[signatures]\nrequired = 1\noperator_root = {root}\npasskeys = true\n");
        let site = Site::before_intrusion(&mut world, cluster, desk, &signatures).await?;
        let (admin, node) = (&site.desk, &site.cluster.nodes[0]);
        admin.ok(&format!(
            "policy sign cluster --approvers 0 --console-url {URL} --reason alone"
        ));
        admin.ok("policy apply policy-change.pem");
        let tls = node.home().join("identity");
        let words = format!(
            "127.0.0.1:8443 --tls-cert {0}/chain.pem --tls-key {0}/key.pem",
            tls.display()
        );
        let _console = Served::for_team(admin, node, &words)?;
        let (phone, inspector) = (
            &mut Chromium::of_person(world.folder(), "phone")?,
            &mut Inspector::new("phone")?.with_axe()?,
        );
        enrol(phone, inspector, admin)?;
        let alert = testbed::intrusion::visit_briefly(&site.disk(0), IMPLANT).await?;
        let (web, root) = (&site.agents[0], site.agents[0].disk_outside.display());
        let start = format!(
            "install -D /bin/sleep {root}{IMPLANT}; setsid -f /usr/sbin/chroot {root} {IMPLANT} 900 </dev/null &>/dev/null"
        );
        web.machine.stdout_of(Launch::shell(&start)).await?;
        site.send(&alert, "INC-1").await?;
        admin.run("trace INC-1");

        // The first tap is on the link of the page.
        phone.call("Network.clearBrowserCookies", json!({}))?;
        phone.open(&format!("{URL}/incidents/INC-1"))?;
        inspector.inspect(phone, "sign-in")?;
        phone.tap("Sign in with a passkey")?;
        inspector.inspect(phone, "incident")?;
        phone.tap("Contain")?;
        phone.sees("In the plan")?;
        inspector.inspect(phone, "plan")?;
        // This button stands below the items, so that the person scrolls past them.
        phone.press("Start the plan")?;
        phone.until("document.querySelector('#next h2')?.innerText === 'Contained'")?;
        inspector.inspect(phone, "contained")?;

        let requests = admin.json("approval list --all");
        let is_signed = |request: &serde_json::Value| request["answers"][0]["signed"] == true;
        ensure!(requests.as_array().unwrap().iter().any(is_signed), "{requests:#}");
        // Its sessions end with the passkey, and it opens no new one.
        admin.ok("session revoke 1");
        phone.sees("Your session has ended")?;
        phone.tap("Sign in")?;
        phone.tap("Sign in with a passkey")?;
        phone.sees("was revoked")?;
        inspector.verdict()
    });
}

/// Creates a passkey, and has the operators' CA certify it.
fn enrol(phone: &mut Chromium, inspector: &mut Inspector, admin: &Desk) -> Result<()> {
    phone.call("WebAuthn.enable", json!({}))?;
    let options = json!({
        "protocol": "ctap2", "transport": "internal", "hasResidentKey": true, "hasUserVerification": true,
        "isUserVerified": true,
    });
    phone.call("WebAuthn.addVirtualAuthenticator", json!({"options": options}))?;
    phone.open(
        admin.json("session pair --passkey")["url"]
            .as_str()
            .context("there is no link")?,
    )?;
    phone.tap("Create a passkey")?;
    let key = admin.json("auth request --passkey phone --to passkey.req")["key_sha256"].take();
    let key = key.as_str().context("there is no key")?;
    phone.sees(key)?;
    inspector.inspect(phone, "passkey")?;
    let me = admin.json("auth whoami")["id"].take();
    let me = me.as_str().context("there is no name")?;
    admin.ok(&format!(
        "operator sign cluster {me} passkey.req --approver --key {key} --to passkey.pem"
    ));
    admin.check("auth install passkey.pem", 0, "It signs for");
    Ok(())
}
