//! AWS signatures and signed JWTs. The tests with servers have moto check the signatures themselves.

use jsonwebtoken::{Algorithm, DecodingKey, Validation};
use rcgen::KeyPair;
use serde_json::{Value, json};

use super::mock::{Mock, Tool, answer, end, ok};

const LATER: &str = "2100-01-01T00:00:00Z";

fn assumed(action: &str, expiry: &str) -> String {
    let credentials = "<AccessKeyId>ASIAROLE</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>role-session-token</SessionToken>";
    let result = format!(
        "<{action}Result><Credentials>{credentials}<Expiration>{expiry}</Expiration></Credentials></{action}Result>"
    );
    answer(
        200,
        &[],
        &format!("<{action}Response>{result}</{action}Response>"),
    )
}

fn with_aws(api: &Mock, sts: &Mock, keys: &str) -> Tool {
    Tool::new(
        &api.url,
        &format!(
            "urls.sts = '{}'\naws = {{region = 'eu-west-1', service = 'execute-api', role_arn = 'r', {keys}}}",
            sts.url
        ),
    )
}

#[tokio::test]
async fn web_identity_is_exchanged_unsigned_and_again_when_its_credentials_expire() {
    let answers = ["2000-01-01T00:00:00Z", LATER].map(|expiry| assumed("AssumeRoleWithWebIdentity", expiry));
    let (sts, api) = (
        Mock::start(&answers).await,
        Mock::start(&[ok(json!("role-session-token"))]).await,
    );
    let tool = with_aws(&api, &sts, "web_identity_token_file = 'secret'");
    for _ in 0..3 {
        assert_eq!(tool.send("GET").await.unwrap()["json"], "[secret]");
        tool.write("secret", "rotated");
    }
    let [_, second] = &sts.requests()[..] else {
        panic!("{:?}", sts.requests())
    };
    assert!(
        second.ends_with("WebIdentityToken=rotated") && !second.contains("authorization"),
        "{second}"
    );
    let request = &api.requests()[2];
    let parts = [
        "Credential=ASIAROLE/",
        "/eu-west-1/execute-api/aws4_request",
        "x-amz-security-token: role-session-token",
    ];
    assert!(parts.iter().all(|part| request.contains(part)), "{request}");
}

#[tokio::test]
async fn role_of_the_instance_assumes_another_and_nothing_is_sent_after_a_refusal() {
    let of_instance =
        json!({"AccessKeyId": "ASIAHOST", "SecretAccessKey": "s", "Token": "t", "Expiration": LATER});
    let answers = [
        answer(200, &[], "pass"),
        answer(200, &[], "web\n"),
        ok(of_instance),
    ];
    let metadata = Mock::start(&[answers.clone(), answers].concat()).await;
    let refusal = answer(
        403,
        &[],
        "<ErrorResponse><Error><Message>not trusted</Message></Error></ErrorResponse>",
    );
    let (sts, api) = (
        Mock::start(&[refusal, assumed("AssumeRole", LATER)]).await,
        Mock::start(&[ok(json!({}))]).await,
    );
    let tool = with_aws(
        &api,
        &sts,
        &format!(
            "instance_role = true, metadata_url = '{}', external_id = 'e'",
            metadata.url
        ),
    );
    assert!(
        tool.send("POST")
            .await
            .unwrap_err()
            .message
            .contains("not trusted")
            && api.requests().is_empty()
    );
    tool.send("POST").await.unwrap();
    let (asked, assuming) = (&metadata.requests()[2], &sts.requests()[1]);
    assert!(
        asked.contains("/security-credentials/web ") && asked.contains("metadata-token: pass"),
        "{asked}"
    );
    assert!(
        assuming.contains("Credential=ASIAHOST/") && assuming.ends_with("ExternalId=e"),
        "{assuming}"
    );
}

/// Verifies the JWT that follows `marker` in a request.
fn claims(request: &str, marker: &str, key: &KeyPair) -> Value {
    let signed = request.split_once(marker).unwrap().1.lines().next().unwrap();
    let mut validation = Validation::new(Algorithm::RS256);
    validation.validate_aud = false;
    let public = DecodingKey::from_rsa_pem(key.public_key_pem().as_bytes()).unwrap();
    jsonwebtoken::decode(signed, &public, &validation).unwrap().claims
}

#[tokio::test]
async fn service_account_acts_for_a_user_only_with_the_scope_for_users() {
    let key = KeyPair::generate_for(&rcgen::PKCS_RSA_SHA256).unwrap();
    let account = json!({"client_email": "robot", "private_key": key.serialize_pem()}).to_string();
    let issuer = Mock::start(&[ok(json!({"access_token": "token-1"}))]).await;
    let gmail = Mock::start(&[ok(json!({"labelIds": ["TRASH"]}))]).await;
    let purge = async |more: &str| {
        let (issuer, gmail) = (&issuer.url, &gmail.url);
        let jwt =
            format!("key_file = 'key', token_url = '{issuer}', subject = 'admin', scope = 'all' {more}");
        let keys =
            format!("kind = 'google-workspace'\nurl = '{issuer}'\nurls.gmail = '{gmail}'\njwt = {{{jwt}}}");
        let messages = ["a", "b", "a"].map(|mailbox| json!({"id": "m", "mailbox": mailbox}));
        Tool::with_files(&keys, &[("key", &account)])
            .call("mail.purge", json!({"messages": messages}))
            .await
    };
    assert_eq!(end(purge("").await), "no_connection");
    assert_eq!(purge(", user_scope = 'mail'").await.unwrap()["purged"], 3);
    let asked = issuer
        .requests()
        .into_iter()
        .map(|request| claims(&request, "assertion=", &key));
    let asked = Vec::from_iter(
        asked.map(|claims| json!([claims["iss"], claims["sub"], claims["scope"], claims["aud"]])),
    );
    assert_eq!(
        asked,
        ["a", "b"].map(|user| json!(["robot", user, "mail", issuer.url]))
    );
}

#[tokio::test]
async fn app_sends_its_jwt_in_a_header_and_renews_a_rejected_token() {
    let key = KeyPair::generate_for(&rcgen::PKCS_RSA_SHA256).unwrap();
    let issuer =
        Mock::start(&["token-1", "token-2"].map(|token| ok(json!({"token": token, "expires_at": LATER}))))
            .await;
    let api = Mock::start(&[answer(401, &[], ""), ok(json!({}))]).await;
    let keys = format!(
        "url = '{}'\njwt = {{key_file = 'key', issuer = '7', token_url = '{}', send_as = 'header'}}",
        api.url, issuer.url
    );
    Tool::with_files(&keys, &[("key", &key.serialize_pem())])
        .send("POST")
        .await
        .unwrap();
    assert_eq!(claims(&issuer.requests()[0], "Bearer ", &key)["iss"], "7");
    assert!(api.requests()[1].contains("Bearer token-2"));
}

#[tokio::test]
async fn cloud_connection_is_chosen_by_account_and_then_by_region() {
    let identity = "<GetCallerIdentityResponse><GetCallerIdentityResult><Account>011</Account></GetCallerIdentityResult></GetCallerIdentityResponse>";
    let sts = Mock::start(&[answer(503, &[], ""), answer(200, &[], identity)]).await;
    let keys = |region: &str, role: &str| {
        let key = "access_key_id = 'k', secret_access_key_file = 'secret'";
        format!(
            "kind = 'aws'\nurl = '{}'\naws = {{region = '{region}', {key}{role}}}\n",
            sts.url
        )
    };
    let role = ", role_arn = 'arn:aws:iam::022:role/r'";
    let tables = format!(
        "{}[eu]\n{}[us]\n{}",
        keys("eu-1", ""),
        keys("eu-1", role),
        keys("us-1", role)
    );
    let tool = Tool::with_files(&tables, &[("secret", "secret-key")]);
    for (account, region, expected) in [
        ("011", "eu-1", "unavailable"),
        ("011", "us-1", "tool"),
        ("022", "us-1", "us"),
        ("022", "", "eu"),
        ("033", "eu-1", "no_connection"),
    ] {
        let wanted = crate::CloudScope {
            account: account.into(),
            region: region.into(),
        };
        let chosen = tool
            .connections
            .choose_in_cloud(tool.connections.of_kind("aws"), &wanted)
            .await;
        assert_eq!(chosen.map_or_else(|error| error.code, |(name, _)| name), expected);
    }
    assert_eq!(sts.requests().len(), 2);
}
