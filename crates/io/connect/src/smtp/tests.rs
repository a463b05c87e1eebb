use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::server::WebPkiClientVerifier;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use crate::Connections;

fn authority(name: &str) -> CertificateParams {
    let mut parameters = CertificateParams::default();
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters
}

/// Sends each reply, and reads one command after it. Returns the commands' verbs.
async fn converse(stream: impl AsyncRead + AsyncWrite + Unpin, replies: &[&str]) -> Vec<String> {
    let (mut stream, mut verbs) = (BufReader::new(stream), Vec::new());
    for reply in replies {
        stream.write_all(reply.as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
        let mut line = String::new();
        stream.read_line(&mut line).await.unwrap();
        verbs.extend(line.split_whitespace().next().map(str::to_owned));
    }
    verbs
}

#[tokio::test]
async fn tls_takes_a_chain_of_client_certificates_and_is_never_skipped() {
    let key = || KeyPair::generate().unwrap();
    let root = CertifiedIssuer::self_signed(authority("root"), key()).unwrap();
    let intermediate = CertifiedIssuer::signed_by(authority("intermediate"), key(), &root).unwrap();
    let (leaf_key, names) = (key(), CertificateParams::new(["127.0.0.1".to_owned()]).unwrap());
    let (server, client) = (
        names.signed_by(&leaf_key, &root).unwrap(),
        names.signed_by(&leaf_key, &intermediate).unwrap(),
    );
    let mut roots = rustls::RootCertStore::empty();
    roots.add(root.der().clone()).unwrap();
    let config = rustls::ServerConfig::builder()
        .with_client_cert_verifier(WebPkiClientVerifier::builder(roots.into()).build().unwrap())
        .with_single_cert(
            vec![server.der().clone()],
            leaf_key.serialize_der().try_into().unwrap(),
        )
        .unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(config));

    let folder = tempfile::tempdir().unwrap();
    let home = folder.path().join("home");
    certs::files::make_private_folder(&home).unwrap();
    for (name, pem) in [
        ("ca", root.pem()),
        ("cert", client.pem() + &intermediate.pem()),
        ("key", leaf_key.serialize_pem()),
    ] {
        certs::files::replace(
            &home.join(name),
            format!("\u{feff}{pem}").as_bytes(),
            certs::files::SECRET_MODE,
        )
        .unwrap();
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let preflight = async |scheme: &str| {
        let keys = format!(
            "[mail]\nkind = 'smtp'\nurl = '{scheme}://{}'\nfrom = 'soc@corp.example'\n\
             ca_file = 'ca'\ncert_file = 'cert'\nkey_file = 'key'",
            listener.local_addr().unwrap()
        );
        let connections = Connections::from_toml(&home, &keys).unwrap();
        connections.get("mail").unwrap().preflight().await
    };
    let (greeting, done) = ("220 mail\r\n", "250 mail\r\n");

    for scheme in ["smtps", "smtp"] {
        let serve = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            if scheme == "smtp" {
                let plain = converse(&mut stream, &[greeting, "250-mail\r\n250 STARTTLS\r\n"]).await;
                assert_eq!(plain, ["EHLO", "STARTTLS"]);
                // A reply that is smuggled in before the handshake must not count.
                stream.write_all(b"220 go on\r\n550 forged\r\n").await.unwrap();
            }
            let first = if scheme == "smtps" { greeting } else { "" };
            converse(acceptor.accept(stream).await.unwrap(), &[first, done, done, done]).await
        };
        let (result, verbs) = tokio::join!(preflight(scheme), serve);
        assert!(result.is_ok(), "{scheme}: {result:?}");
        assert_eq!(verbs, ["EHLO", "MAIL", "RCPT", "QUIT"]);
    }

    let without_tls = async { converse(listener.accept().await.unwrap().0, &[greeting, done]).await };
    let (result, verbs) = tokio::join!(preflight("smtp"), without_tls);
    assert!(result.unwrap_err().message.contains("does not offer STARTTLS"));
    assert_eq!(verbs, ["EHLO"]);
}

#[tokio::test]
async fn preflight_needs_a_recipient_that_the_server_accepts() {
    let (folder, listener) = (
        tempfile::tempdir().unwrap(),
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
    );
    let keys = format!(
        "[mail]\nkind = 'smtp'\nurl = 'smtp://{}'\nfrom = 'noreply@corp.example'",
        listener.local_addr().unwrap()
    );
    let smtp = Connections::from_toml(folder.path(), &keys)
        .unwrap()
        .get("mail")
        .unwrap();
    let (done, denied) = ("250 ok\r\n", "554 5.7.1 relay access denied\r\n");
    for (first, second, expected) in [
        (
            "550 unknown user\r\n",
            done,
            "the recipient postmaster@corp.example",
        ),
        (denied, denied, "relay access denied"),
    ] {
        let replies = ["220 mail\r\n", done, done, first, second];
        let serve = async { converse(listener.accept().await.unwrap().0, &replies).await };
        let (result, _) = tokio::join!(smtp.preflight(), serve);
        assert_eq!(result.is_ok(), second == done);
        assert!(
            result.unwrap_or_else(|error| error.message).contains(expected),
            "{expected}"
        );
    }

    let with_team =
        Connections::from_toml(folder.path(), &format!("{keys}\nto = 'soc@corp.example'")).unwrap();
    let smtp = with_team.get("mail").unwrap();
    for (reply, expected) in [
        (done, "the recipient soc@corp.example"),
        (denied, "relay access denied"),
    ] {
        let replies = ["220 mail\r\n", done, done, reply];
        let serve = async { converse(listener.accept().await.unwrap().0, &replies).await };
        let (result, verbs) = tokio::join!(smtp.preflight(), serve);
        assert!(result.unwrap_or_else(|error| error.message).contains(expected));
        assert_eq!(verbs.iter().filter(|verb| *verb == "RCPT").count(), 1);
    }
}
