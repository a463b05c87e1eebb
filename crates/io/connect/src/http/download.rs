//! Downloads of lists. Publishers redirect them to mirrors and to signed addresses, so these follow redirects.

use reqwest::header::{ETAG, HeaderMap, IF_NONE_MATCH, LOCATION};
use reqwest::{Client, Method, StatusCode};
use url::Url;

use super::config::UrlRules;
use super::endpoint::anonymous_client;
use super::response::{header, no_response, read_body, status_error};
use super::{Config, Endpoint, path};
use crate::transport::is_loopback;
use crate::{CallError, ConfigError, Setup, codes};

const REDIRECTS_MAX: usize = 5;

/// A complete body.
#[derive(Debug)]
pub(crate) struct Download {
    pub body: Vec<u8>,
    /// Names this version in the next download.
    pub etag: Option<String>,
}

pub(crate) struct Downloader {
    endpoint: Endpoint,
    /// For other origins. It has no client certificate.
    anonymous: Client,
    rules: UrlRules,
}

impl Downloader {
    pub(crate) fn new(config: &Config, setup: &Setup<'_>) -> Result<Downloader, ConfigError> {
        let (endpoint, rules) = (Endpoint::new(config, setup)?, config.url_rules(setup.transport)?);
        Ok(Downloader {
            anonymous: anonymous_client(&endpoint, setup, rules.proxy.as_ref())?,
            endpoint,
            rules,
        })
    }

    /// Fetches a path beneath the URL, or the URL itself if the path is empty. None: `etag` is still current.
    pub(crate) async fn download(
        &self,
        path: &str,
        etag: Option<&str>,
        bytes_max: usize,
    ) -> Result<Option<Download>, CallError> {
        let mut session = self.endpoint.session()?;
        let mut url = match path {
            "" => session.base.clone(),
            path => path::beneath(&session.base, path)?,
        };
        let mut headers = HeaderMap::new();
        headers.extend(etag.and_then(|etag| Some((IF_NONE_MATCH, etag.parse().ok()?))));
        // Another origin must not choose what is asked with the credentials, so they stay off after it.
        let mut has_left = false;
        for _ in 0..=REDIRECTS_MAX {
            has_left |= url.origin() != session.base.origin();
            let response = if has_left {
                let sent = self
                    .anonymous
                    .get(url.clone())
                    .headers(headers.clone())
                    .send()
                    .await;
                sent.map_err(|error| no_response(error, true))?
            } else {
                let request = session.request(Method::GET, url.clone()).headers(headers.clone());
                session.send(request, true).await?
            };
            match response.status() {
                StatusCode::NOT_MODIFIED if etag.is_some() => return Ok(None),
                StatusCode::OK => {
                    return Ok(Some(Download {
                        etag: header(&response, ETAG).map(str::to_owned),
                        body: read_body(response, bytes_max, true).await?,
                    }));
                }
                status if matches!(status.as_u16(), 301..=303 | 307 | 308) => {
                    url = target(&url, header(&response, LOCATION), &self.rules)
                        .map_err(|why| refused(&why))?;
                }
                _ => return Err(status_error(&response, true)),
            }
        }
        Err(refused(&format!("there were more than {REDIRECTS_MAX} in a row")))
    }
}

/// Where a redirect leads, or why it is not followed. The reason does not quote the URL, which may be signed.
fn target(from: &Url, location: Option<&str>, rules: &UrlRules) -> Result<Url, String> {
    let mut url = location
        .and_then(|location| from.join(location).ok())
        .ok_or("it has no valid Location")?;
    url.set_fragment(None);
    let is_local = |url: &Url| url.host_str().is_some_and(is_loopback);
    if from.scheme() == "https" && url.scheme() != "https" {
        return Err("it leaves HTTPS".to_owned());
    }
    if is_local(&url) && !is_local(from) {
        return Err("it leads from another machine to this one".to_owned());
    }
    rules
        .parse("Location", url.as_str())
        .map_err(|error| error.problem)
}

fn refused(why: &str) -> CallError {
    CallError::failed(codes::REFUSED, format!("a redirect is not followed: {why}"))
}

#[cfg(test)]
mod tests {
    use super::super::tests::mock::{Mock, SECRET, Tool, answer};
    use super::*;
    use crate::Transport;

    fn redirect(to: &str) -> String {
        answer(302, &[&format!("location: {to}")], "")
    }

    #[tokio::test]
    async fn a_redirect_passes_no_credentials_on() {
        let mirror = Mock::start(&[redirect("/signed?s=1"), answer(200, &[], "192.0.2.1\n")]).await;
        let home = Mock::start(&[redirect("/moved"), redirect(&mirror.url)]).await;
        let tool = Tool::new(
            &home.url,
            "kind = 'list'\nheader = 'x-key'\nheader_file = 'secret'",
        );
        assert!(tool.preflight().await.unwrap().contains("indicators: 1"));
        let with_secret =
            |mock: &Mock| Vec::from_iter(mock.requests().iter().map(|sent| sent.contains(SECRET)));
        assert_eq!(
            [with_secret(&home), with_secret(&mirror)],
            [[true; 2], [false; 2]]
        );
    }

    #[tokio::test]
    async fn a_loop_of_redirects_ends() {
        let mock = Mock::start(&[redirect("/again")]).await;
        let tool = Tool::new(&mock.url, "kind = 'list'");
        let error = tool.preflight().await.unwrap_err();
        assert!(error.message.contains("more than 5"), "{error}");
    }

    #[test]
    fn a_redirect_keeps_the_rules_of_the_connection() {
        let rules = Config::default().url_rules(&Transport::default()).unwrap();
        for (from, to, is_followed) in [
            ("https://a.example/", "https://b.example/x?s=1#y", true),
            ("https://a.example/", "http://a.example/", false),
            ("https://a.example/", "https://localhost/", false),
            ("https://a.example/", "https://u:p@b.example/", false),
            ("http://localhost/", "http://b.example/", false),
            ("http://localhost/", "ftp://localhost/", false),
        ] {
            assert_eq!(
                target(&from.parse().unwrap(), Some(to), &rules).is_ok(),
                is_followed,
                "{to}"
            );
        }
    }
}
