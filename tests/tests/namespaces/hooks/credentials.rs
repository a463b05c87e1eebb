//! Who may post to a hook.

use std::io::Read as _;
use std::net::TcpStream;
use std::time::UNIX_EPOCH;

use testbed::HookClient;

use super::{EVENT, SENDER, Site, bearer, shell};
use crate::harness::{Cordon, on_loopback};
use crate::needs::{Test, require_programs, tests};

pub const TESTS: &[Test] = tests![
    a_token_is_valid_for_its_hook_until_its_overlap_ends,
    a_signature_covers_the_body_and_the_time_and_cannot_be_replayed,
    a_client_certificate_is_trusted_by_its_key_or_by_its_issuer_and_name,
    silent_clients_do_not_lock_a_sender_out,
    unfinished_uploads_do_not_crowd_out_a_signed_sender
];

fn a_token_is_valid_for_its_hook_until_its_overlap_ends() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let status = |options: &str| site.post("edr", EVENT, options).unwrap().status;
        let (first, other) = (site.secret("hook create edr")?, site.secret("hook create other")?);
        for protocol in ["--http1.1", "--http2", "--tls-max 1.2", "--no-alpn"] {
            assert_eq!(
                status(&format!("{} {protocol}", bearer(&first))),
                200,
                "{protocol}"
            );
        }
        for header in ["X-Api-Key:", "Authorization: Splunk", "Authorization:"] {
            let statuses = [&first, &other].map(|token| status(&format!("-H '{header} {token}'")));
            assert_eq!(statuses, [200, 401], "{header}");
        }
        assert_eq!(
            [
                status(&format!("-u any:{first}")),
                status(""),
                status(&bearer(&other))
            ],
            [200, 401, 401]
        );
        assert!(
            site.json("hook list")?[0]["last_problem"]
                .to_string()
                .contains("the token is wrong")
        );
        assert_eq!(
            site.post("unknown", EVENT, "")?.body,
            site.post("edr", EVENT, "")?.body
        );

        let second = site.secret("hook rotate edr")?;
        assert_eq!([&first, &second].map(|token| status(&bearer(token))), [200, 200]);
        let third = site.secret("hook rotate edr --overlap 0s")?;
        assert_eq!(
            [&first, &second, &third].map(|token| status(&bearer(token))),
            [401, 401, 200]
        );
        site.json("hook delete edr")?;
        assert_eq!(status(&bearer(&third)), 401);
        assert_not_stored(&site, &first)
    });
}

fn a_signature_covers_the_body_and_the_time_and_cannot_be_replayed() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let key =
            site.secret("hook create edr --hmac X-Signature --algorithm sha512 --timestamp-header X-Time")?;
        // The key is read from the log again.
        let node = &site.cordon.cluster.nodes[0];
        node.kill().await?;
        site.cordon.cluster.launch().await?;
        let sign = |age_seconds| {
            let time = UNIX_EPOCH.elapsed()?.as_secs() - age_seconds;
            let hmac =
                format!("printf '{time}.{EVENT}' | openssl dgst -sha512 -hmac {key} -r | cut -d' ' -f1");
            shell(
                &site.world,
                &format!("printf 'X-Time: {time}\nX-Signature: sha512=%s\n' $({hmac}) >headers"),
            )
        };
        sign(0)?;
        assert_eq!(site.post("edr", EVENT, "-H @headers")?.status, 200);
        site.json("hook test edr @body --headers @headers")?;
        assert_eq!(
            site.post("edr", EVENT, "-H @headers -H 'Idempotency-Key: new'")?
                .body["repeated"],
            1
        );
        assert_eq!(site.post("edr", format!("{EVENT} "), "-H @headers")?.status, 401);
        assert_eq!(site.post("edr", EVENT, &bearer(&key))?.status, 401);
        sign(400)?;
        assert_eq!(site.post("edr", EVENT, "-H @headers")?.status, 401);
        let (code, _, messages) = site.cli("hook test edr @body --headers @headers")?;
        assert!(code == 7 && messages.contains("the window is 5m"), "{messages}");
        assert_not_stored(&site, &key)
    });
}

fn a_client_certificate_is_trusted_by_its_key_or_by_its_issuer_and_name() {
    require_programs(SENDER);
    on_loopback(async |mut world| {
        let keys = "new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$1 -keyout $1.key -out $1.pem ${@:2}; }
            leaf() { new $1 -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:$2 ${@:3}; }
            new ca; issued='-CA ca.pem -CAkey ca.key'
            leaf server hooks.example $issued; leaf siem siem.example $issued; leaf web web.example $issued; leaf forged siem.example";
        shell(&world, keys)?;
        let server = world.folder().join("server").display().to_string();
        let toml = format!(
            "{}cert_file = '{server}.pem'\nkey_file = '{server}.key'\n",
            HookClient::LISTENER
        );
        let site = Site {
            cordon: Cordon::start(&mut world, &toml).await?,
            world,
        };
        site.json("hook create pinned --client-cert @web.pem")?;
        site.json("hook create issued --client-ca @ca.pem --client-name siem.example")?;
        let address = &site.cordon.cluster.nodes[0].member.host;
        let script = format!(
            "for hook in pinned issued; do for client in siem web forged ''; do
               curl -sS --noproxy '*' --cacert ca.pem --resolve hooks.example:7443:{address} -o /dev/null -w '%{{http_code}} ' \
                 ${{client:+--cert $client.pem --key $client.key}} -d '{EVENT}' https://hooks.example:7443/hooks/$hook
             done; done"
        );
        assert_eq!(shell(&site.world, &script)?, "401 200 401 401 200 401 401 401 ");
        assert_eq!(site.cli("hook rotate pinned")?.0, 2);
        Ok(())
    });
}

fn silent_clients_do_not_lock_a_sender_out() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let token = site.secret("hook create edr")?;
        let address = (site.cordon.cluster.nodes[0].machine.address(), 7443);
        let silent: Vec<_> = (0..600)
            .map(|_| TcpStream::connect(address))
            .collect::<Result<_, _>>()?;
        assert_eq!(site.post("edr", EVENT, &bearer(&token))?.status, 200);
        silent[0].set_read_timeout(Some(wait::limit()))?;
        assert_eq!((&silent[0]).read(&mut [0])?, 0, "the oldest is closed");
        Ok(())
    });
}

fn unfinished_uploads_do_not_crowd_out_a_signed_sender() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let key = site.secret("hook create edr --hmac X-Signature")?;
        let host = &site.cordon.cluster.nodes[0].member.host;
        // Each of these sends all but the last byte of the largest body, and then waits.
        let script = format!(
            r#"for n in 1 2 3 4 5; do
                 {{ printf 'POST /hooks/edr HTTP/1.1\r\nHost: x\r\nX-Signature: 00\r\nContent-Length: 4194304\r\n\r\n'
                   head -c 4194303 /dev/zero; touch sent-$n; }} 2>/dev/null | openssl s_client -quiet -connect {host}:7443 >/dev/null 2>&1 &
               done
               for n in 1 2 3 4 5; do timeout 15 bash -c "until [ -e sent-$n ]; do sleep 0.1; done" || true; done
               printf '%s%200000s' '{EVENT}' '' >signed
               curl -sS --noproxy '*' --cacert server-ca.pem -o /dev/null -w '%{{http_code}}' --data-binary @signed \
                 -H "X-Signature: $(openssl dgst -sha256 -hmac {key} -r <signed | cut -d' ' -f1)" https://{host}:7443/hooks/edr
               ls sent-* >/dev/null"#
        );
        assert_eq!(shell(&site.world, &script)?, "200");
        Ok(())
    });
}

pub(super) fn assert_not_stored(site: &Site, secret: &str) -> anyhow::Result<()> {
    shell(
        &site.world,
        &format!("grep -rqF retry_window_ms cluster; ! grep -rlF {secret} cluster logs >&2"),
    )
    .map(drop)
}
