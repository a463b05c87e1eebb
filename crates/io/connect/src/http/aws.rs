//! Signs requests with AWS Signature Version 4, and gets the credentials for that.
//!
//! Nothing is taken from the environment or from `~/.aws`, and the instance's role only if the connection asks for it.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use object_store::aws::{AwsAuthorizer, AwsCredential};
use object_store::client::HttpRequestBody;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Client, Request};
use serde::Deserialize;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use url::Url;
use url::form_urlencoded::Serializer;
use values::Redactor;

use super::call::FORM;
use super::expiring::{Expiring, time_until};
use super::oauth::TOKEN_RESPONSE_BYTES_MAX;
use super::response::{no_response, read_body, status_error};
use crate::redact::hide_in_error;
use crate::{CONNECT_MAX, CallError, CloudScope, ConfigError, SecretFile, Setup, codes, error_chain};

/// The instance metadata service.
const METADATA_URL: &str = "http://169.254.169.254";
/// IAM has one host in each partition. For the start of a region's name: that host, and the region of its signatures.
const IAM_HOSTS: [(&str, &str, &str); 3] = [
    ("cn-", "iam.cn-north-1.amazonaws.com.cn", "cn-north-1"),
    ("us-gov-", "iam.us-gov.amazonaws.com", "us-gov-west-1"),
    ("", "iam.amazonaws.com", "us-east-1"),
];
/// An `api` with this ending is its service in IAM's region, where CloudTrail records the calls to global services.
const GLOBAL_SUFFIX: &str = "_global";
/// An `api` such as `cloudtrail_in_eu-north-1` is its service in that region. In a partition without that region, it is
/// the service in IAM's region.
const REGION_INFIX: &str = "_in_";

/// docs/reference/connections.md explains each key.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    region: String,
    /// For requests without an `api`.
    pub service: Option<String>,
    access_key_id: Option<String>,
    secret_access_key_file: Option<PathBuf>,
    web_identity_token_file: Option<PathBuf>,
    #[serde(default)]
    instance_role: bool,
    metadata_url: Option<String>,
    role_arn: Option<String>,
    external_id: Option<String>,
}

pub(super) struct Aws {
    pub config: Config,
    source: Source,
    sts_url: Url,
    temporary: Expiring<Arc<AwsCredential>>,
    account: OnceLock<String>,
}

enum Source {
    Key(String, SecretFile),
    /// Kubernetes writes this file behind a link, and with the mode that the pod asks for. So it is no [`SecretFile`].
    WebIdentity(PathBuf),
    /// With a client that uses no proxy.
    InstanceRole(Client, Url),
}

impl Config {
    pub(super) fn check(&self) -> Vec<Result<(), ConfigError>> {
        let is_label = |text: &String| {
            !text.is_empty()
                && text
                    .chars()
                    .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
        };
        let (has_key, has_token) = (
            self.access_key_id.is_some(),
            self.web_identity_token_file.is_some(),
        );
        let sources = [has_key, has_token, self.instance_role]
            .into_iter()
            .filter(|is_set| *is_set)
            .count();
        let checks = [
            (
                is_label(&self.region),
                "aws.region must be a name such as eu-west-1",
            ),
            (
                self.service.iter().all(is_label),
                "aws.service must be a name such as execute-api",
            ),
            (
                sources == 1,
                "aws needs exactly one of access_key_id, web_identity_token_file and instance_role",
            ),
            (
                has_key == self.secret_access_key_file.is_some(),
                "aws.access_key_id and aws.secret_access_key_file must be set together",
            ),
            (
                self.role_arn.is_some() || !(has_token || self.external_id.is_some()),
                "aws.web_identity_token_file and aws.external_id need aws.role_arn",
            ),
        ];
        checks
            .map(|(holds, problem)| ConfigError::unless(holds, "aws", problem))
            .into()
    }

    /// AWS's own address of an `api`.
    pub(super) fn url_of(&self, api: &str) -> String {
        let (service, region) = self.service_and_region(api);
        match self.iam_host(service) {
            Some((host, _)) => format!("https://{host}"),
            None if region.starts_with("cn-") => format!("https://{service}.{region}.amazonaws.com.cn"),
            None => format!("https://{service}.{region}.amazonaws.com"),
        }
    }

    fn service_and_region<'a>(&'a self, api: &'a str) -> (&'a str, &'a str) {
        let (service, iam) = match (api.split_once(REGION_INFIX), api.strip_suffix(GLOBAL_SUFFIX)) {
            (Some((service, region)), _) if iam_host_of(region) == iam_host_of(&self.region) => {
                return (service, region);
            }
            (Some((service, _)), _) | (None, Some(service)) => (service, self.iam_host("iam")),
            (None, None) => (api, self.iam_host(api)),
        };
        (service, iam.map_or(self.region.as_str(), |(_, region)| region))
    }

    fn iam_host(&self, service: &str) -> Option<(&'static str, &'static str)> {
        iam_host_of(&self.region).filter(|_| service == "iam")
    }
}

/// IAM's host in the partition of a region, and the region of its signatures.
fn iam_host_of(region: &str) -> Option<(&'static str, &'static str)> {
    let (_, host, signed_for) = IAM_HOSTS.iter().find(|(start, ..)| region.starts_with(start))?;
    Some((host, signed_for))
}

impl Aws {
    pub(super) fn new(config: &Config, sts_url: Url, setup: &Setup<'_>) -> Result<Aws, ConfigError> {
        let source = match (
            &config.access_key_id,
            &config.secret_access_key_file,
            &config.web_identity_token_file,
        ) {
            (Some(id), Some(file), _) => Source::Key(id.trim().to_owned(), setup.secret("aws", file)?),
            (.., Some(file)) => {
                Source::WebIdentity(setup.files.live_path("aws.web_identity_token_file", file)?)
            }
            _ => {
                setup.files.refuse_if_stored("aws.instance_role")?;
                Source::InstanceRole(
                    super::endpoint::client(setup, None, None)?,
                    super::config::parse_url("aws", config.metadata_url.as_deref().unwrap_or(METADATA_URL))?,
                )
            }
        };
        let account_of_role = config.role_arn.as_ref().and_then(|arn| arn.split(':').nth(4));
        Ok(Aws {
            config: config.clone(),
            source,
            sts_url,
            temporary: Expiring::default(),
            account: account_of_role.map_or_else(OnceLock::new, |id| id.to_owned().into()),
        })
    }

    /// The account and the region in which its requests act.
    pub(super) async fn scope(
        &self,
        client: &Client,
        mut redactor: Redactor,
    ) -> Result<CloudScope, CallError> {
        let account = match self.account.get() {
            Some(known) => known,
            None => {
                let asked = self.ask_for_account(client, &mut redactor).await;
                let account = asked.map_err(|error| hide_in_error(&redactor, error))?;
                self.account.get_or_init(|| account)
            }
        };
        Ok(CloudScope {
            account: account.clone(),
            region: self.config.region.clone(),
        })
    }

    /// This request needs no permission.
    async fn ask_for_account(&self, client: &Client, redactor: &mut Redactor) -> Result<String, CallError> {
        let post = client.post(self.sts_url.clone()).header(CONTENT_TYPE, FORM);
        let mut request = build(post.body("Action=GetCallerIdentity&Version=2011-06-15"))?;
        self.sign(client, &mut request, Some("sts"), redactor).await?;
        let answer = integration::xml::read(&text_of(client, request).await?).unwrap_or_default();
        let account = answer["GetCallerIdentityResponse"]["GetCallerIdentityResult"]["Account"].as_str();
        account
            .map(str::to_owned)
            .ok_or_else(|| CallError::failed(codes::BAD_ANSWER, "the answer names no account"))
    }

    /// Signs a request for the service that `api` names.
    pub(super) async fn sign(
        &self,
        client: &Client,
        request: &mut Request,
        api: Option<&str>,
        redactor: &mut Redactor,
    ) -> Result<(), CallError> {
        let service = api.or(self.config.service.as_deref()).ok_or_else(|| {
            CallError::failed(
                codes::NO_CONNECTION,
                "a signature needs a service: give the step an `api`, or set aws.service",
            )
        })?;
        let credential = match (&self.source, &self.config.role_arn) {
            (Source::Key(id, secret), None) => credential(id, &secret.read_token()?, None)?,
            _ => {
                let fetch = async {
                    let fetched = self.fetch(client, redactor).await;
                    fetched.map_err(|mut error| {
                        error.message = format!("no credentials from AWS: {error}");
                        hide_in_error(redactor, error)
                    })
                };
                self.temporary.get(Box::pin(fetch)).await?
            }
        };
        self.sign_with(&credential, request, service, redactor)
    }

    /// Makes the next request fetch new temporary credentials. These may have been revoked.
    pub(super) async fn forget(&self) {
        self.temporary.forget(|_| true).await;
    }

    fn sign_with(
        &self,
        credential: &AwsCredential,
        request: &mut Request,
        service: &str,
        redactor: &mut Redactor,
    ) -> Result<(), CallError> {
        credential
            .token
            .iter()
            .chain([&credential.secret_key])
            .for_each(|secret| redactor.add(secret));
        let unsigned = |why: String| {
            CallError::failed(codes::PARAMETERS, format!("the request cannot be signed: {why}"))
        };
        let (service, region) = self.config.service_and_region(service);
        let digest = Sha256::digest(
            request
                .body()
                .and_then(reqwest::Body::as_bytes)
                .unwrap_or_default(),
        );
        let head = http::Request::builder()
            .method(request.method())
            .uri(request.url().as_str());
        let mut head = head
            .body(HttpRequestBody::empty())
            .map_err(|error| unsigned(error.to_string()))?;
        *head.headers_mut() = request.headers().clone();
        AwsAuthorizer::new(credential, service, region)
            .try_authorize(&mut head, Some(&digest))
            .map_err(|error| unsigned(error.to_string()))?;
        *request.headers_mut() = head.into_parts().0.headers;
        Ok(())
    }

    async fn fetch(
        &self,
        client: &Client,
        redactor: &mut Redactor,
    ) -> Result<(Arc<AwsCredential>, Duration), CallError> {
        let (action, field, signer) = match &self.source {
            Source::Key(id, secret) => (
                "AssumeRole",
                None,
                Some(credential(id, &secret.read_token()?, None)?),
            ),
            Source::InstanceRole(direct, url) if self.config.role_arn.is_none() => {
                return of_instance(direct, url).await;
            }
            Source::InstanceRole(direct, url) => {
                ("AssumeRole", None, Some(of_instance(direct, url).await?.0))
            }
            Source::WebIdentity(file) => {
                let unread = |error| {
                    CallError::failed(
                        codes::NO_SECRET,
                        format!("cannot read {}: {error}", file.display()),
                    )
                };
                let token = tokio::fs::read_to_string(file)
                    .await
                    .map_err(unread)?
                    .trim()
                    .to_owned();
                redactor.add(&token);
                (
                    "AssumeRoleWithWebIdentity",
                    Some(("WebIdentityToken", token)),
                    None,
                )
            }
        };
        let form = Serializer::new(String::new())
            .extend_pairs([
                ("Action", action),
                ("Version", "2011-06-15"),
                ("RoleSessionName", "cordon"),
            ])
            .extend_pairs(self.config.role_arn.iter().map(|role| ("RoleArn", role)))
            .extend_pairs(field.or(self.config.external_id.clone().map(|id| ("ExternalId", id))))
            .finish();
        let mut request = build(
            client
                .post(self.sts_url.clone())
                .header(CONTENT_TYPE, FORM)
                .body(form),
        )?;
        if let Some(signer) = signer {
            self.sign_with(&signer, &mut request, "sts", redactor)?;
        }
        let answer = integration::xml::read(&text_of(client, request).await?).unwrap_or_default();
        temporary(
            &answer[format!("{action}Response")][format!("{action}Result")]["Credentials"],
            "SessionToken",
        )
    }
}

/// Asks version 2 of the instance metadata service.
async fn of_instance(client: &Client, url: &Url) -> Result<(Arc<AwsCredential>, Duration), CallError> {
    let base = url.as_str().trim_end_matches('/');
    let asking = client
        .put(format!("{base}/latest/api/token"))
        .header("x-aws-ec2-metadata-token-ttl-seconds", 60);
    let token = text_of(client, build(asking.header("content-length", 0))?).await?;
    let get = |role: &str| {
        build(
            client
                .get(format!("{base}/latest/meta-data/iam/security-credentials/{role}"))
                .header("x-aws-ec2-metadata-token", token.trim()),
        )
    };
    let role = text_of(client, get("")?).await?;
    let answer = text_of(client, get(role.trim())?).await?;
    temporary(&serde_json::from_str(&answer).unwrap_or_default(), "Token")
}

fn build(request: reqwest::RequestBuilder) -> Result<Request, CallError> {
    request
        .timeout(CONNECT_MAX)
        .build()
        .map_err(|error| CallError::failed(codes::BAD_ANSWER, error_chain(&error)))
}

async fn text_of(client: &Client, request: Request) -> Result<String, CallError> {
    let response = client
        .execute(request)
        .await
        .map_err(|error| no_response(error, true))?;
    let failure = (!response.status().is_success()).then(|| status_error(&response, true));
    let text =
        String::from_utf8_lossy(&read_body(response, TOKEN_RESPONSE_BYTES_MAX, true).await?).into_owned();
    let Some(mut failure) = failure else {
        return Ok(text);
    };
    if let Some(reason) =
        integration::xml::read(&text).unwrap_or_default()["ErrorResponse"]["Error"]["Message"].as_str()
    {
        failure.message = format!("{failure} ({reason})");
    }
    Err(failure)
}

/// Reads temporary credentials, and how long they last.
fn temporary(answer: &Value, token_field: &str) -> Result<(Arc<AwsCredential>, Duration), CallError> {
    let lacks = |name: &str| CallError::failed(codes::BAD_ANSWER, format!("the answer has no valid {name}"));
    let field = |name: &str| answer[name].as_str().ok_or_else(|| lacks(name));
    Ok((
        credential(
            field("AccessKeyId")?,
            field("SecretAccessKey")?,
            Some(field(token_field)?),
        )?,
        time_until(field("Expiration")?).ok_or_else(|| lacks("Expiration"))?,
    ))
}

fn credential(key_id: &str, secret_key: &str, token: Option<&str>) -> Result<Arc<AwsCredential>, CallError> {
    // The signer panics on a text that does not fit into a header.
    if !token
        .into_iter()
        .chain([key_id])
        .flat_map(str::chars)
        .all(|c| c.is_ascii_graphic())
    {
        return Err(CallError::failed(
            codes::NO_SECRET,
            "the id or the token of the access key has a space or a special character",
        ));
    }
    Ok(Arc::new(AwsCredential {
        key_id: key_id.to_owned(),
        secret_key: secret_key.to_owned(),
        token: token.map(str::to_owned),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn global_api_goes_to_the_region_of_iam() {
        for (region, api, host) in [
            ("eu-west-1", "cloudtrail", "cloudtrail.eu-west-1"),
            ("eu-west-1", "cloudtrail_global", "cloudtrail.us-east-1"),
            ("us-gov-east-1", "cloudtrail_global", "cloudtrail.us-gov-west-1"),
            ("eu-west-1", "cloudtrail_in_eu-north-1", "cloudtrail.eu-north-1"),
            (
                "us-gov-east-1",
                "cloudtrail_in_eu-north-1",
                "cloudtrail.us-gov-west-1",
            ),
            ("eu-west-1", "iam", "iam"),
        ] {
            let config: Config = serde_json::from_value(serde_json::json!({"region": region})).unwrap();
            assert_eq!(config.url_of(api), format!("https://{host}.amazonaws.com"));
        }
    }
}
