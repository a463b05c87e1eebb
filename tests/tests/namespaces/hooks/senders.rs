//! Senders that post no JSON, set no header, or verify the URL first.

use std::time::UNIX_EPOCH;

use anyhow::Result;
use serde_json::json;

use super::credentials::assert_not_stored;
use super::{EVENT, SENDER, Site, bearer, shell};
use crate::harness::on_loopback;
use crate::needs::{Test, require_programs, tests};

pub const TESTS: &[Test] = tests![
    forms_and_texts_start_runs,
    secret_in_the_url_counts_only_where_allowed_and_is_kept_nowhere,
    challenges_are_answered_only_for_the_sender
];

/// A run is refused unless its event has a word in one of three places.
const ECHO: &str = r#"
playbook: echo
version: 1
triggers:
  - webhook: inbox
inputs:
  word: {type: string, from: "${has(event.payload) ? fromJson(event.payload).word : coalesce(event.word, event.text)}"}
steps:
  tell: {notify: {to: ["log:soc"], text: "${inputs.word}"}}
"#;

/// The body of the answer, then its status and its type.
fn request(site: &Site, path: &str, options: &str) -> Result<String> {
    let host = &site.cordon.cluster.nodes[0].member.host;
    let curl = "curl -sS --noproxy '*' --cacert server-ca.pem -w ' %{http_code} %{content_type}'";
    shell(
        &site.world,
        &format!("{curl} {options} 'https://{host}:7443/hooks/{path}'"),
    )
}

fn forms_and_texts_start_runs() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        site.write("echo.yaml", ECHO)?;
        site.json("playbook publish @echo.yaml")?;
        let token = bearer(&site.secret("hook create inbox --webhook inbox")?);
        for options in [
            "-d word=form",
            r#"--data-urlencode 'payload={"word": "button"}'"#,
            "-F word=multipart",
            "-H 'Content-Type: text/plain' -d '[ALERT] text'",
            r#"-d '{"word": "a=json"}'"#,
        ] {
            let answer = request(&site, "inbox", &format!("{token} {options}"))?;
            assert!(
                answer.contains(r#""triggered":1,"refused":0"#),
                "{options}: {answer}"
            );
        }

        site.write("form", "word=a+b%26c")?;
        site.write("headers", "Content-Type: application/x-www-form-urlencoded")?;
        let tested = site.json("hook test inbox @form --headers @headers")?;
        assert_eq!(
            tested["events"][0]["triggers"][0]["inputs"],
            json!({"word": "a b&c"})
        );

        let broken = site.post(
            "inbox",
            "{\"word\": ",
            &format!("{token} -H 'Content-Type: text/plain'"),
        )?;
        assert_eq!(broken.status, 422);
        Ok(())
    });
}

fn secret_in_the_url_counts_only_where_allowed_and_is_kept_nowhere() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let status = |path: String| site.post(&path, EVENT, "").unwrap().status;
        let first = site.secret("hook create open --secret-in-url")?;
        let other = site.secret("hook create strict")?;
        assert_eq!(status(format!("open/{first}")), 200);
        assert_eq!(site.post("open", EVENT, &bearer(&first))?.status, 200);
        assert_eq!(status("open".to_owned()), 401);
        assert_eq!(status(format!("open/{other}")), 401);
        assert_eq!(status(format!("strict/{other}")), 401);
        let listed = site.json("hook list")?.to_string();
        assert!(listed.contains("the secret in the URL is wrong") && listed.contains("--secret-in-url"));
        assert!(!listed.contains(&first) && !listed.contains(&other), "{listed}");

        let second = site.secret("hook rotate open --overlap 0s")?;
        assert_eq!(
            [&first, &second].map(|secret| status(format!("open/{secret}"))),
            [401, 200]
        );
        site.write("secret", "0123456789abcdef?x")?;
        let (_, _, messages) = site.cli("hook rotate open --secret-file @secret")?;
        assert!(messages.contains("only ASCII letters"), "{messages}");
        [first, second, other]
            .iter()
            .try_for_each(|secret| assert_not_stored(&site, secret))
    });
}

fn challenges_are_answered_only_for_the_sender() {
    require_programs(SENDER);
    on_loopback(async |world| {
        let site = Site::start(world, 1).await?;
        let assert_refused = |answer: String| {
            assert!(answer.contains(" 401 ") && !answer.contains("abc"), "{answer}");
        };

        let token = bearer(&site.secret("hook create okta --mapping okta")?);
        let challenge = "-H 'X-Okta-Verification-Challenge: abc'";
        assert_eq!(
            request(&site, "okta", &format!("{token} {challenge}"))?,
            "{\"verification\":\"abc\"}\n 200 application/json"
        );
        assert_refused(request(&site, "okta", challenge)?);
        assert!(request(&site, "okta", &token)?.contains(" 405 "));

        // No trigger waits for these two webhooks yet, as is usual while a sender is set up.
        let secret = site.secret("hook create graph --webhook graph --secret-in-url")?;
        let query = "?validationToken=abc%3a+%3Cb%3E";
        assert_eq!(
            request(&site, &format!("graph/{secret}{query}"), "-X POST")?,
            "abc: <b> 200 text/plain; charset=utf-8"
        );
        assert_refused(request(&site, &format!("graph{query}"), "-X POST")?);

        let key = site.secret(
            "hook create slack --webhook slack --hmac X-Slack-Signature \
             --timestamp-header X-Slack-Request-Timestamp --signed v0:{timestamp}:{body}",
        )?;
        let body = r#"{"token":"t","challenge":"abc","type":"url_verification"}"#;
        let signed_with = |key: &str| {
            let time = UNIX_EPOCH.elapsed()?.as_secs();
            let hmac =
                format!("printf 'v0:{time}:{body}' | openssl dgst -sha256 -hmac {key} -r | cut -d' ' -f1");
            let headers =
                format!("-H 'X-Slack-Request-Timestamp: {time}' -H \"X-Slack-Signature: v0=$({hmac})\"");
            request(&site, "slack", &format!("{headers} -d '{body}'"))
        };
        assert_eq!(
            signed_with(&key)?,
            "{\"challenge\":\"abc\"}\n 200 application/json"
        );
        assert_refused(signed_with("another")?);

        let hooks = site.json("hook list")?;
        assert_eq!([0, 1, 2].map(|at| hooks[at]["events"].as_u64()), [Some(0); 3]);
        Ok(())
    });
}
