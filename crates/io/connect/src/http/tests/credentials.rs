//! Credentials reach their server, and nothing else.

use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use reqwest::Method;
use rustls::server::WebPkiClientVerifier;
use serde_json::{Value, json};

use super::mock::{HOST, Mock, SECRET, Tool, answer, end, half_a_body, ok};
use crate::http::Endpoint;

fn with_oauth(api: &Mock, issuer: &Mock) -> Tool {
    let keys = "client_id = 'id', client_secret_file = 'secret', scope = 'a b'";
    Tool::new(
        &api.url,
        &format!("oauth = {{token_url = '{}', {keys}}}", issuer.url),
    )
}

fn token(name: &str, expires_in: Value) -> String {
    ok(json!({"access_token": name, "expires_in": expires_in}))
}

#[tokio::test]
async fn a_token_is_shared_until_it_expires_or_is_rejected() {
    let issuer = Mock::start(&[
        token("token-1", json!("0")),
        token("token-2", json!(3600)),
        token("token-3", Value::Null),
    ])
    .await;
    let (fine, rejected) = (|| ok(json!("token-3")), || answer(401, &[], ""));
    let api = Mock::start(&[fine(), fine(), fine(), rejected(), fine(), rejected()]).await;
    let tool = with_oauth(&api, &issuer);
    tool.send("GET").await.unwrap();
    tokio::try_join!(tool.send("GET"), tool.send("GET")).unwrap();
    assert_eq!(tool.send("POST").await.unwrap()["json"], "[secret]");
    assert_eq!(issuer.requests().len(), 3);
    assert_eq!(end(tool.send("POST").await), "unauthorized");
    let used: String = api
        .requests()
        .iter()
        .map(|request| &request.split_once("Bearer token-").unwrap().1[..1])
        .collect();
    assert_eq!(used, "1222333");
    let form = "grant_type=client_credentials&scope=a+b&client_id=id&client_secret=correct%2Fhorse%2Bbattery";
    assert!(issuer.requests()[0].ends_with(form));
}

#[tokio::test]
async fn without_a_token_nothing_is_sent() {
    let api = Mock::start(&[ok(json!({}))]).await;
    let refusal = json!({"error": "invalid_client", "error_description": SECRET});
    for (bytes, code) in [
        (answer(400, &[], &refusal.to_string()), "unauthorized"),
        (ok(refusal), "unauthorized"),
        (answer(200, &[], "<html>"), "bad_answer"),
        (answer(504, &[], ""), "unavailable"),
        (half_a_body(), "unreachable"),
    ] {
        let result = with_oauth(&api, &Mock::start(&[bytes]).await).send("POST").await;
        assert!(!format!("{result:?}").contains(SECRET));
        assert_eq!(end(result), code);
    }
    assert!(api.requests().is_empty());
}

#[tokio::test]
async fn a_secret_is_read_for_each_call_and_an_empty_one_is_not_sent() {
    let mock = Mock::start(&[ok(json!({}))]).await;
    let tool = Tool::new(
        &mock.url,
        "header = 'Authorization'\nheader_prefix = 'SSWS '\nheader_file = 'secret'",
    );
    tool.write("secret", "\n");
    assert_eq!(end(tool.send("GET").await), "no_secret");
    tool.write("secret", "\u{feff}rotated\u{200b}\r\n");
    tool.send("GET").await.unwrap();
    assert!(mock.requests()[0].contains("authorization: SSWS rotated\r\n"));
}

#[tokio::test]
async fn a_secret_url_stays_out_of_results() {
    let mock = Mock::start(&[answer(404, &[], "no hook 0123456789abcdefXYZ"), String::new()]).await;
    let url = format!("{}/hooks/0123456789abcdefXYZ?sig=1\n", mock.url);
    let tool = Tool::with_files("url_file = 'url'", &[("url", &url)]);
    let results = [
        tool.send("GET").await,
        tool.call("notify", json!({"text": "hi", "key": "k"})).await,
    ];
    assert!(!format!("{results:?}").contains("XYZ"), "{results:?}");
    assert!(mock.requests()[1].starts_with("POST /hooks/0123456789abcdefXYZ?sig=1 "));
}

#[tokio::test]
async fn no_request_leaves_the_origin() {
    let other = Mock::start(&[ok(json!({}))]).await;
    let own = Mock::start(&[answer(307, &[&format!("location: {}", other.url)], "")]).await;
    let tool = Tool::new(&own.url, "token_file = 'secret'");
    assert_eq!(end(tool.send("GET").await), "refused");
    let endpoint = tool.connections.module::<Endpoint>("tool").unwrap();
    let mut session = endpoint.session().unwrap();
    let get = |mock: &Mock| session.request(Method::GET, mock.url.parse().unwrap());
    for request in [get(&other), get(&own).header("Host", "other.test")] {
        assert_eq!(session.send(request, true).await.unwrap_err().code, "refused");
    }
    assert_eq!((own.requests().len(), other.requests().len()), (1, 0));
}

#[tokio::test]
async fn a_proxy_gets_its_own_login_and_not_the_token() {
    let proxy = Mock::start(&[answer(407, &[], "")]).await;
    let api = Mock::start(&[ok(json!({}))]).await;
    let url = api.url.replace("http", "https");
    let keys = format!(
        "url = '{url}'\ntoken_file = 'secret'\nproxy = '{}'\nproxy_user = 'u'\nproxy_password_file = 'p'",
        proxy.url
    );
    assert_eq!(
        end(Tool::with_files(&keys, &[("p", "p")]).send("POST").await),
        "unreachable"
    );
    let request = &proxy.requests()[0];
    assert!(
        request.starts_with(&api.url.replace("http://", "CONNECT ")),
        "{request}"
    );
    assert!(
        request.contains("Basic dTpw") && !request.contains(SECRET),
        "{request}"
    );
}

#[tokio::test]
async fn mutual_tls_needs_the_private_ca_and_the_client_certificate() {
    let mut parameters = CertificateParams::default();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters
        .distinguished_name
        .push(DnType::CommonName, "authority");
    let ca = CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let leaf = CertificateParams::new([HOST.to_owned()])
        .unwrap()
        .signed_by(&key, &ca)
        .unwrap();
    let mut roots = rustls::RootCertStore::empty();
    roots.add(ca.der().clone()).unwrap();
    let server = rustls::ServerConfig::builder()
        .with_client_cert_verifier(WebPkiClientVerifier::builder(roots.into()).build().unwrap())
        .with_single_cert(vec![leaf.der().clone()], key.serialize_der().try_into().unwrap())
        .unwrap();
    let mock = Mock::with_tls(Some(Arc::new(server).into()), &[ok(json!({}))]).await;
    let files = [
        ("ca", &*ca.pem()),
        ("cert", &*leaf.pem()),
        ("key", &*key.serialize_pem()),
    ];
    let (trust, identity) = ("ca_file = 'ca'\n", "cert_file = 'cert'\nkey_file = 'key'\n");
    for (keys, expected) in [
        (trust, "unreachable"),
        (identity, "unreachable"),
        (&format!("{trust}{identity}"), "ok"),
    ] {
        let tool = Tool::with_files(&format!("url = '{}'\n{keys}", mock.url), &files);
        assert_eq!(end(tool.send("GET").await), expected, "{keys}");
    }
}

#[tokio::test]
async fn the_test_of_a_connection_reads_its_test_path_with_the_credentials() {
    for (status, expected) in [
        (200, "ok"),
        (401, "unauthorized"),
        (404, "not_found"),
        (302, "refused"),
    ] {
        let mock = Mock::start(&[answer(status, &[], "")]).await;
        let tool = Tool::new(&mock.url, "token_file = 'secret'\ntest_path = '/me'");
        let tested = tool.connections.get("tool").unwrap().preflight().await;
        assert_eq!(end(tested.map(Into::into)), expected);
        let request = &mock.requests()[0];
        assert!(
            request.starts_with("GET /me ") && request.contains(SECRET),
            "{request}"
        );
    }
}

#[tokio::test]
async fn token_without_a_lifetime_is_renewed_once_after_a_403() {
    let tokens = ["token-1", "token-2", "token-3"].map(|name| token(name, Value::Null));
    let issuer = Mock::start(&tokens).await;
    let (fine, forbidden) = (|| ok(json!({})), || answer(403, &[], ""));
    let api = Mock::start(&[forbidden(), forbidden(), fine(), forbidden()]).await;
    let tool = with_oauth(&api, &issuer);
    // A token that was just fetched has not expired, so the first 403 stands.
    assert_eq!(end(tool.send("POST").await), "unauthorized");
    assert_eq!(end(tool.send("POST").await), "ok");
    assert_eq!(end(tool.send("POST").await), "unauthorized");
    let used: String = api
        .requests()
        .iter()
        .map(|request| &request.split_once("Bearer token-").unwrap().1[..1])
        .collect();
    assert_eq!((used.as_str(), issuer.requests().len()), ("11223", 3));
}
