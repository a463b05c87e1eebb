//! Certificates that end soon.

use std::fs;
use std::time::{Duration, SystemTime};

use certs::init::TRUST_DOMAIN_DEFAULT;
use certs::{Identity, IssuingCa, Role, Validity};
use testbed::{Cluster, Roles};

use super::status_shows;
use crate::support::in_world;

const DAY: Duration = Duration::from_secs(24 * 3600);

/// Ten years, up to this time.
fn until(end: SystemTime) -> Validity {
    Validity {
        not_before: end - 3_650 * DAY,
        not_after: end,
    }
}

fn ca_pem(end: SystemTime) -> anyhow::Result<String> {
    let ca = IssuingCa::create(Role::Agent, TRUST_DOMAIN_DEFAULT, until(end))?;
    Ok(ca.roots()?.to_pem())
}

#[test]
fn status_warns_of_each_certificate_that_ends_soon() {
    in_world(async |mut world| {
        let cluster = Cluster::prepare_with(&mut world, 1, Roles::On).await?;
        let (home, now) = (cluster.nodes[0].home(), SystemTime::now() + DAY / 2);
        let roots = home.join("roots/agent.pem");
        fs::write(&roots, fs::read_to_string(&roots)? + &ca_pem(now + 100 * DAY)?)?;
        fs::write(home.join("ended.pem"), ca_pem(now - 2 * DAY)?)?;
        fs::write(
            home.join("bundle.pem"),
            ca_pem(now - DAY)? + &ca_pem(now + 99 * DAY)?,
        )?;

        let folder = cluster.operator_home().join("identity");
        let name = Identity::load(&folder)?.spiffe().clone();
        let (key, request) = certs::new_key_and_csr()?;
        let ca = IssuingCa::load(&cluster.init_folder().join("ca"), Role::Operator)?;
        let ending = Identity::new(key, ca.issue_from_csr(&request, &name, until(now + 5 * DAY))?)?;
        ending.save(&folder)?;
        ending.save(&home.join("tls"))?;
        let files = "cert_file = 'tls/chain.pem'\nkey_file = 'tls/key.pem'";
        cluster.configure(&format!(
            "[hooks]\nlisten = '{{address}}:7443'\n{files}\n\
             [connections.old]\nurl = 'https://old.test'\nca_file = 'ended.pem'\n\
             [connections.tool]\nurl = 'https://tool.test'\nca_file = 'bundle.pem'\n{files}"
        ))?;
        cluster.launch().await?;
        let authority = world.write("senders.pem", &ca_pem(now + 3 * DAY)?)?;
        let create = format!(
            "hook create edr --client-ca {} --client-name edr.test",
            authority.display()
        );
        super::json(&cluster, &create);

        let warnings = [
            "the agent CA on c1 ends on",
            "the certificate in hooks.cert_file on c1 ends on",
            "the certificate in connections.tool.cert_file on c1 ends on",
            "the CA of the senders to the hook edr ends on",
            &format!("in 5 days: {} renews it", name.id()),
        ];
        status_shows(&cluster, "warnings", &warnings).await?;
        status_shows(&cluster, "problems", &["connections.old.ca_file on c1 ended on"]).await?;
        Ok(cluster.shut_down().await?)
    });
}
