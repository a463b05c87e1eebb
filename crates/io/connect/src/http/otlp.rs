//! A receiver of traces by OTLP/HTTP. It has the keys of an HTTP connection, but no playbook can name it.

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use tokio::time::{sleep, timeout};

use super::Endpoint;
use super::path::beneath;
use super::response::{read_body, status_error};
use crate::{CallError, ConfigError, Connection, Connections, codes};

const NAME: &str = "traces";
const PATH: &str = "/v1/traces";
/// How often one request is sent. The pauses between the tries double.
const EXPORT_TRIES_MAX: u32 = 6;
const EXPORT_TRY_MAX: Duration = Duration::from_secs(10);
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// The longest pause that the receiver can ask for.
const PAUSE_MAX: Duration = Duration::from_secs(60);
const ANSWER_BYTES_MAX: usize = 64 << 10;

/// An OpenTelemetry collector, or anything else that takes OTLP/HTTP. Cheap to clone.
#[derive(Clone)]
pub struct Collector(Arc<Endpoint>);

impl fmt::Debug for Collector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Collector").finish_non_exhaustive()
    }
}

impl Collector {
    /// Checks the keys and reads the files. It does not use the network.
    ///
    /// # Errors
    /// All problems of the table.
    pub fn open(home: &Path, table: toml::Table) -> Result<Collector, Vec<ConfigError>> {
        if table.contains_key("kind") {
            let problem = "traces always go out by OTLP/HTTP; remove this key";
            return Err(vec![ConfigError::new("kind", problem)]);
        }
        let only = Connections::from_iter([(NAME.to_owned(), Connection::open(NAME, home, table)?)]);
        let endpoint = only
            .module(NAME)
            .expect("a connection without a kind speaks HTTP");
        Ok(Collector(endpoint))
    }

    /// Posts an encoded `ExportTraceServiceRequest`, and returns the encoded response. It repeats the request after the
    /// errors that OTLP calls retryable.
    pub async fn export(&self, request: &[u8]) -> Result<Vec<u8>, CallError> {
        let mut pause = FIRST_PAUSE;
        for _ in 1..EXPORT_TRIES_MAX {
            match self.try_export(request).await {
                Err(error) if is_retryable(&error) => {
                    sleep(error.retry_after.unwrap_or_default().clamp(pause, PAUSE_MAX)).await;
                    pause = PAUSE_MAX.min(2 * pause);
                }
                result => return result,
            }
        }
        self.try_export(request).await
    }

    async fn try_export(&self, request: &[u8]) -> Result<Vec<u8>, CallError> {
        let sending = Box::pin(async {
            let mut session = self.0.session()?;
            // Vendors document the URL with and without the path.
            let url = match session.base.path().trim_end_matches('/').ends_with(PATH) {
                true => session.base.clone(),
                false => beneath(&session.base, PATH)?,
            };
            let request = session
                .request(Method::POST, url)
                .header(CONTENT_TYPE, "application/x-protobuf")
                .body(request.to_vec());
            let response = session.send(request, true).await?;
            match response.status().is_success() {
                true => read_body(response, ANSWER_BYTES_MAX, true).await,
                false => Err(status_error(&response, true)),
            }
        });
        let silent = |_| {
            Err(CallError::lost(
                format!("no answer within {EXPORT_TRY_MAX:?}"),
                true,
            ))
        };
        timeout(EXPORT_TRY_MAX, sending).await.unwrap_or_else(silent)
    }
}

fn is_retryable(error: &CallError) -> bool {
    [codes::UNREACHABLE, codes::UNAVAILABLE, codes::RATE_LIMITED].contains(&error.code.as_str())
}

#[cfg(test)]
mod tests {
    use super::super::tests::mock::{Mock, answer};
    use super::*;

    fn open(keys: &str) -> Result<Collector, Vec<ConfigError>> {
        Collector::open(Path::new("/nonexistent"), toml::from_str(keys).unwrap())
    }

    #[tokio::test]
    async fn otlp_path_is_appended_once() {
        for path in ["/otlp", "/otlp/", "/otlp/v1/traces"] {
            let mock = Mock::start(&[answer(200, &[], "")]).await;
            let collector = open(&format!("url = '{}{path}'", mock.url)).unwrap();
            collector.export(b"spans").await.unwrap();
            assert!(
                mock.requests()[0].starts_with("POST /otlp/v1/traces HTTP"),
                "{path}"
            );
        }
    }

    #[tokio::test]
    async fn otlp_request_is_repeated_until_the_answer_is_final() {
        let mock = Mock::start(&[answer(429, &[], ""), answer(400, &[], "")]).await;
        let collector = open(&format!("url = '{}'", mock.url)).unwrap();
        assert_eq!(collector.export(b"spans").await.unwrap_err().code, codes::REFUSED);
        assert_eq!(mock.requests().len(), 2);
    }

    #[test]
    fn otlp_refuses_a_kind_and_plain_text_to_another_machine() {
        for (keys, key) in [
            ("kind = 'slack'", "kind"),
            ("url = 'http://otel.example:4318'", "url"),
        ] {
            assert_eq!(open(keys).unwrap_err()[0].key, key);
        }
    }
}
