//! A tunnel through an HTTP proxy (RFC 9110, section 9.3.6). TLS runs inside it, so the proxy reads and changes nothing.

use std::{fmt, io, net::SocketAddr, str::FromStr};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use percent_encoding::percent_decode_str;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpSocket, TcpStream},
};
use url::Url;

/// The most bytes of a proxy's answer.
const ANSWER_BYTES_MAX: usize = 16 << 10;

/// An HTTP proxy, read from `http://[USER:PASSWORD@]HOST:PORT`.
#[derive(Clone, PartialEq, Eq)]
pub struct Proxy {
    endpoint: String,
    /// For basic authentication, in base64.
    credentials: Option<String>,
}

/// A text that is not a proxy's URL. The message does not quote it, because it may hold a password.
#[derive(Debug, thiserror::Error)]
#[error("this is not a valid proxy: write http://HOST:PORT, or http://USER:PASSWORD@HOST:PORT")]
pub struct InvalidProxy;

impl Proxy {
    /// On Linux, the packets of a tunnel have this mark. A firewall can so keep other programs from the same proxy.
    pub const PACKET_MARK: u32 = 0x2c;

    /// The proxy's `host:port`.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// Opens a tunnel to `host:port`, which the proxy resolves. `address` is the proxy's, if the caller knows it.
    pub(super) async fn tunnel(&self, address: Option<SocketAddr>, to: &str) -> io::Result<TcpStream> {
        let tunnel = async {
            let mut stream = self.connect(address).await?;
            stream.write_all(self.request(to)?.as_bytes()).await?;
            check_answer(&read_answer(&mut stream).await?)?;
            io::Result::Ok(stream)
        };
        let named =
            |error: io::Error| io::Error::new(error.kind(), format!("the proxy {}: {error}", self.endpoint));
        tunnel.await.map_err(named)
    }

    async fn connect(&self, address: Option<SocketAddr>) -> io::Result<TcpStream> {
        let addresses = match address {
            Some(address) => vec![address],
            None => tokio::net::lookup_host(&self.endpoint).await?.collect(),
        };
        let mut problem = io::Error::other("its name has no address");
        for address in addresses {
            match connect_marked(address).await {
                Ok(stream) => return Ok(stream),
                Err(error) => problem = error,
            }
        }
        Err(problem)
    }

    fn request(&self, to: &str) -> io::Result<String> {
        // Endpoints come from coordinators, and must not add lines to the request.
        if !to.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        let login =
            (self.credentials.as_ref()).map(|basic| format!("Proxy-Authorization: Basic {basic}\r\n"));
        Ok(format!(
            "CONNECT {to} HTTP/1.1\r\nHost: {to}\r\n{}\r\n",
            login.unwrap_or_default()
        ))
    }
}

impl FromStr for Proxy {
    type Err = InvalidProxy;

    fn from_str(text: &str) -> Result<Proxy, InvalidProxy> {
        // As in `HTTPS_PROXY`, the scheme may be left out.
        let scheme = if text.contains("://") { "" } else { "http://" };
        let url = Url::parse(&format!("{scheme}{text}")).map_err(|_| InvalidProxy)?;
        let is_plain =
            url.scheme() == "http" && url.path() == "/" && url.query().is_none() && url.fragment().is_none();
        let (Some(host), Some(port), true) = (url.host_str(), url.port_or_known_default(), is_plain) else {
            return Err(InvalidProxy);
        };
        let login = format!("{}:{}", url.username(), url.password().unwrap_or_default());
        Ok(Proxy {
            endpoint: format!("{host}:{port}"),
            credentials: (login != ":").then(|| STANDARD.encode(Vec::from_iter(percent_decode_str(&login)))),
        })
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "Proxy({})", self.endpoint)
    }
}

async fn connect_marked(address: SocketAddr) -> io::Result<TcpStream> {
    let socket = if address.is_ipv4() {
        TcpSocket::new_v4()
    } else {
        TcpSocket::new_v6()
    }?;
    // A process that may not mark packets may not change the firewall either, so it needs no mark.
    #[cfg(target_os = "linux")]
    if let Err(error) = socket2::SockRef::from(&socket).set_mark(Proxy::PACKET_MARK) {
        tracing::debug!(%error, "cannot mark the connection to the proxy");
    }
    socket.connect(address).await
}

/// Reads byte by byte, because all that follows the empty line belongs to the tunnel.
async fn read_answer(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut answer = Vec::new();
    while !answer.ends_with(b"\n\r\n") && !answer.ends_with(b"\n\n") {
        if answer.len() >= ANSWER_BYTES_MAX {
            return Err(io::Error::other("its answer is too long"));
        }
        answer.push(stream.read_u8().await?);
    }
    Ok(answer)
}

fn check_answer(answer: &[u8]) -> io::Result<()> {
    let answer = String::from_utf8_lossy(answer);
    let status =
        (answer.strip_prefix("HTTP/1.")).and_then(|rest| rest.split_whitespace().nth(1)?.parse::<u16>().ok());
    Err(io::Error::other(match status {
        Some(200..300) => return Ok(()),
        Some(407) => "it answered 407: give the right user and password in its URL".to_owned(),
        Some(403) => "it answered 403: let it allow CONNECT to this host and port".to_owned(),
        Some(status) => format!("it answered {status}"),
        None => "it does not speak HTTP".to_owned(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proxy_is_read_as_in_https_proxy() {
        let endpoint = |text: &str| text.parse::<Proxy>().ok().map(|proxy| proxy.endpoint);
        assert_eq!(
            endpoint("proxy.example:3128").as_deref(),
            Some("proxy.example:3128")
        );
        assert_eq!(endpoint("http://[fd00::1]/").as_deref(), Some("[fd00::1]:80"));
        for text in [
            "",
            "socks5://a:1080",
            "https://a:443",
            "http://a:1/proxy.pac",
            "http://a:port",
        ] {
            assert_eq!(endpoint(text), None, "{text}");
        }
    }

    #[test]
    fn proxy_gets_its_password_and_no_further_lines() {
        let proxy: Proxy = "http://ann:p%40ss@a:1".parse().unwrap();
        assert_eq!(
            proxy.request("c1:7401").unwrap(),
            "CONNECT c1:7401 HTTP/1.1\r\nHost: c1:7401\r\nProxy-Authorization: Basic YW5uOnBAc3M=\r\n\r\n"
        );
        assert!(proxy.request("c1\r\nX: y:7401").is_err());
        assert_eq!(format!("{proxy:?}"), "Proxy(a:1)");
    }
}
