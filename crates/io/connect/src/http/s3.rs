//! A bucket of an S3 service. No playbook can use it.
//!
//! `object_store` speaks the protocol, through this crate's HTTP client. The keys come from the configuration's files
//! only: the library never looks at the environment, and never asks a metadata service.

use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::{Stream, TryStreamExt};
use http::{Method, Response, StatusCode};
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsAuthorizer, AwsCredential, Checksum};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::path::Path as Key;
use object_store::{
    ClientOptions, CredentialProvider, MultipartUpload, ObjectStore as _, ObjectStoreExt, RetryConfig,
};
use url::Url;
use values::first_chars;

use super::config::parse_url;
use super::response::read_body;
use crate::files::Files;
use crate::{ConfigError, SecretFile, Setup, Transport, error_chain};

/// The least size of a part of an upload, and the most that one request reads.
pub const PART_BYTES: u64 = 8 << 20;
/// S3 takes no more parts for one object.
const PARTS_MAX: u64 = 10_000;
/// How long one request may take, with its bodies.
const REQUEST_MAX: Duration = Duration::from_secs(120);
/// How often a request is repeated after a failure that may pass.
const RETRIES_MAX: usize = 2;
/// The most versions of an object that one deletion removes.
const VERSIONS_MAX: usize = 100;

/// The keys of `[evidence.s3]`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Config {
    /// The service, without the bucket.
    pub url: String,
    pub bucket: String,
    /// The beginning of every key. May be empty.
    pub prefix: String,
    pub region: String,
    pub access_key_id: String,
    pub secret_access_key_file: PathBuf,
    pub ca_file: Option<PathBuf>,
    pub allow_plain: bool,
    pub proxy: Option<String>,
}

/// A bucket. Cheap to clone. Two are equal if their configurations are.
#[derive(Clone)]
pub struct Bucket(Arc<Inner>);

struct Inner {
    config: Config,
    /// The URL of the bucket itself.
    base: Url,
    store: AmazonS3,
    sender: Sender,
    keys: Arc<Keys>,
}

/// A request to the bucket failed.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct BucketError(String);

impl From<object_store::Error> for BucketError {
    fn from(error: object_store::Error) -> BucketError {
        BucketError(describe(&error.to_string()))
    }
}

impl Bucket {
    /// Checks the keys and reads the files. It does not use the network.
    ///
    /// # Errors
    /// The first problem.
    pub fn open(home: &Path, config: Config) -> Result<Bucket, ConfigError> {
        Bucket::open_with(&Files::Folder(home.to_owned()), config)
    }

    pub(crate) fn open_with(files: &Files, config: Config) -> Result<Bucket, ConfigError> {
        let is_plain = |name: &str| {
            !name.is_empty()
                && name
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        };
        let is_name = |name: &str| is_plain(name) && !name.starts_with('.');
        let problem = |key| format!("{key} must consist of letters, digits, `-`, `_` and `.`");
        for (key, name) in [
            ("bucket", &config.bucket),
            ("region", &config.region),
            ("access_key_id", &config.access_key_id),
        ] {
            ConfigError::unless(is_name(name), key, problem(key))?;
        }
        let is_prefix = config.prefix.split_terminator('/').all(is_name);
        ConfigError::unless(is_prefix, "prefix", problem("each part of prefix"))?;

        let transport = &Transport {
            ca_file: config.ca_file.clone(),
            allow_plain: config.allow_plain,
            ..Transport::default()
        };
        let proxy = config
            .proxy
            .as_deref()
            .map(|proxy| parse_url("proxy", proxy))
            .transpose()?;
        let mut base = parse_url("url", &config.url)?;
        let is_bare = base.path() == "/" && base.query().is_none();
        ConfigError::unless(
            is_bare,
            "url",
            "url must have no path: the bucket has a key of its own",
        )?;
        if base.scheme() == "http" {
            for host in proxy.iter().chain([&base]).filter_map(Url::host_str) {
                transport
                    .check_plain(host)
                    .map_err(|error| ConfigError::new("url", error.problem))?;
            }
        }
        let setup = Setup {
            name: "s3",
            files,
            transport,
        };
        let sender = Sender(super::endpoint::client(&setup, proxy.as_ref(), None)?);
        let keys = Arc::new(Keys {
            id: config.access_key_id.clone(),
            secret: setup.secret("secret_access_key_file", &config.secret_access_key_file)?,
        });
        let store = AmazonS3Builder::new()
            .with_endpoint(base.as_str())
            .with_bucket_name(&config.bucket)
            .with_region(&config.region)
            .with_credentials(keys.clone())
            .with_http_connector(sender.clone())
            // A bucket with object lock refuses an upload without a checksum.
            .with_checksum_algorithm(Checksum::SHA256)
            .with_retry(RetryConfig {
                max_retries: RETRIES_MAX,
                ..RetryConfig::default()
            })
            .build()
            .map_err(|error| ConfigError::new("url", error.to_string()))?;
        base.set_path(&config.bucket);
        Ok(Bucket(Arc::new(Inner {
            config,
            base,
            store,
            sender,
            keys,
        })))
    }

    /// Where the objects are, as a URL.
    pub fn location(&self) -> String {
        format!("{}/{}", self.0.base, self.key(""))
    }

    /// The size of an object. None: there is none.
    pub async fn size(&self, name: &str) -> Result<Option<u64>, BucketError> {
        match self.0.store.head(&self.key(name)).await {
            Ok(object) => Ok(Some(object.size)),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// The names of the objects directly below the prefix.
    pub(crate) async fn names(&self) -> Result<Vec<String>, BucketError> {
        let listed = self.0.store.list_with_delimiter(Some(&self.key(""))).await?;
        let names = listed
            .objects
            .iter()
            .filter_map(|object| object.location.filename());
        Ok(names.map(str::to_owned).collect())
    }

    /// Deletes an object as any client would. In a bucket with versions, the bucket's own rules decide how long it stays.
    pub(crate) async fn expire(&self, name: &str) -> Result<(), BucketError> {
        successful(self.send(Method::DELETE, Some(&self.key(name)), &[]).await?).map(drop)
    }

    /// A part of an object, of at most [`PART_BYTES`].
    pub async fn read(&self, name: &str, range: Range<u64>) -> Result<Bytes, BucketError> {
        Ok(self.0.store.get_range(&self.key(name), range).await?)
    }

    /// Writes an object of this size. If `data` fails, even at its end, no object is made.
    pub async fn write<E: From<BucketError>>(
        &self,
        name: &str,
        size_bytes: u64,
        data: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<(), E> {
        let (store, key) = (&self.0.store, self.key(name));
        if size_bytes <= PART_BYTES {
            let chunks: Vec<Bytes> = data.try_collect().await?;
            store
                .put(&key, chunks.into_iter().collect())
                .await
                .map_err(BucketError::from)?;
            return Ok(());
        }
        let mut upload = store.put_multipart(&key).await.map_err(BucketError::from)?;
        let part_bytes = PART_BYTES.max(size_bytes.div_ceil(PARTS_MAX)) as usize;
        let written = write_parts(upload.as_mut(), part_bytes, data).await;
        if written.is_err()
            && let Err(error) = upload.abort().await
        {
            tracing::info!(name, error = %BucketError::from(error), "the parts of an upload stay in the bucket");
        }
        written
    }

    /// Deletes all versions of an object. A plain deletion would only hide it in a bucket with versions, and succeed in
    /// spite of an object lock.
    pub async fn delete(&self, name: &str) -> Result<(), BucketError> {
        let key = self.key(name);
        for round in 0..VERSIONS_MAX {
            let Some(version) = self.any_version(&key).await? else {
                return Ok(());
            };
            // MinIO names no version for an object that is older than the bucket's versioning.
            let query = version
                .as_deref()
                .or((round > 0).then_some("null"))
                .map(|version| ("versionId", version));
            successful(self.send(Method::DELETE, Some(&key), query.as_slice()).await?)?;
        }
        Err(BucketError(format!(
            "{name} is still there after {VERSIONS_MAX} deletions"
        )))
    }

    /// A version of an object or a delete marker, with its id if the bucket has versions. None: nothing is left.
    async fn any_version(&self, key: &Key) -> Result<Option<Option<String>>, BucketError> {
        let head = self.send(Method::HEAD, Some(key), &[]).await?;
        let header = |name| head.headers().get(name).and_then(|value| value.to_str().ok());
        let version = header("x-amz-version-id").map(str::to_owned);
        if head.status() != StatusCode::NOT_FOUND {
            return successful(head).map(|_| Some(version));
        }
        let is_marker = header("x-amz-delete-marker") == Some("true");
        if is_marker && version.is_some() {
            return Ok(Some(version));
        }
        // Not every service names its markers, and a missing bucket answers 404 too.
        let list = self
            .send(Method::GET, None, &[("versions", ""), ("prefix", key.as_ref())])
            .await?;
        if !is_marker && list.status() == StatusCode::NOT_IMPLEMENTED {
            return Ok(None);
        }
        Ok(first_version(&successful(list)?, key.as_ref()).map(|version| Some(version.to_owned())))
    }

    /// `object_store` knows no delete markers and cannot name a version, so these requests are made here.
    async fn send(
        &self,
        method: Method,
        key: Option<&Key>,
        query: &[(&str, &str)],
    ) -> Result<Response<String>, BucketError> {
        let inner = &self.0;
        let mut url = inner.base.clone();
        if let Some(key) = key {
            url.set_path(&format!("{}/{key}", inner.config.bucket));
        }
        for (name, value) in query {
            url.query_pairs_mut().append_pair(name, value);
        }
        let failed = |error: &dyn fmt::Display| BucketError(describe(&error.to_string()));
        let request = http::Request::builder().method(method).uri(url.as_str());
        let mut request = request
            .body(HttpRequestBody::empty())
            .map_err(|error| failed(&error))?;
        let keys = inner.keys.get_credential().await?;
        AwsAuthorizer::new(&keys, "s3", &inner.config.region).try_authorize(&mut request, None)?;
        let response = inner.sender.call(request).await.map_err(|error| failed(&error))?;
        let (head, body) = response.into_parts();
        let body = body.bytes().await.map_err(|error| failed(&error))?;
        Ok(Response::from_parts(
            head,
            String::from_utf8_lossy(&body).into_owned(),
        ))
    }

    fn key(&self, name: &str) -> Key {
        Key::from(format!("{}/{name}", self.0.config.prefix))
    }
}

impl PartialEq for Bucket {
    fn eq(&self, other: &Bucket) -> bool {
        self.0.config == other.0.config
    }
}

impl fmt::Debug for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Bucket").field(&self.location()).finish()
    }
}

/// All parts but the last have the same size, which some services demand.
async fn write_parts<E: From<BucketError>>(
    upload: &mut dyn MultipartUpload,
    part_bytes: usize,
    data: impl Stream<Item = Result<Bytes, E>>,
) -> Result<(), E> {
    let (mut data, mut unsent) = (std::pin::pin!(data), bytes::BytesMut::new());
    while let Some(chunk) = data.try_next().await? {
        unsent.extend_from_slice(&chunk);
        while unsent.len() > part_bytes {
            let part = unsent.split_to(part_bytes).freeze();
            upload.put_part(part.into()).await.map_err(BucketError::from)?;
        }
    }
    upload
        .put_part(unsent.freeze().into())
        .await
        .map_err(BucketError::from)?;
    upload.complete().await.map_err(BucketError::from)?;
    Ok(())
}

/// The body of a good answer.
fn successful(response: Response<String>) -> Result<String, BucketError> {
    let (status, body) = (response.status(), response.into_body());
    match status.is_success() {
        true => Ok(body),
        false if body.is_empty() => Err(BucketError(format!("the answer was {status}"))),
        false => Err(BucketError(format!(
            "the answer was {status}: {}",
            describe(&body)
        ))),
    }
}

/// The id of the first version or delete marker of exactly this key, in a list of versions.
fn first_version<'a>(list: &'a str, key: &str) -> Option<&'a str> {
    let mut entries = list
        .split("<Version>")
        .flat_map(|part| part.split("<DeleteMarker>"));
    element(
        entries.find(|entry| element(entry, "Key") == Some(key))?,
        "VersionId",
    )
}

/// The text of the first XML element with this name.
fn element<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0)
}

/// The code and the message of a service's error, if the text has them. The rest of its XML repeats the request.
fn describe(text: &str) -> String {
    let words = match (element(text, "Code"), element(text, "Message")) {
        (Some(code), Some(message)) => format!("{code} ({message})"),
        // The answer to a HEAD has no body.
        _ => match text.split_once("status code: ") {
            Some((_, status)) => format!("the answer was {}", status.trim_end_matches([':', ' '])),
            None => text.to_owned(),
        },
    };
    first_chars(&words, 400)
        .replace(char::is_control, " ")
        .trim()
        .to_owned()
}

#[derive(Debug)]
struct Keys {
    id: String,
    secret: SecretFile,
}

#[async_trait]
impl CredentialProvider for Keys {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let secret_key = self
            .secret
            .read_token()
            .map_err(|error| object_store::Error::Generic {
                store: "S3",
                source: error.message.into(),
            })?;
        Ok(Arc::new(AwsCredential {
            key_id: self.id.clone(),
            secret_key,
            token: None,
        }))
    }
}

/// Sends the library's requests. It follows no redirect, and reads each answer whole.
#[derive(Clone, Debug)]
struct Sender(reqwest::Client);

impl HttpConnector for Sender {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Sender {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let mut request = self
            .0
            .request(head.method, head.uri.to_string())
            .headers(head.headers);
        // `is_empty` of object_store 0.14.2 says the opposite for the body of an upload.
        if body.content_length() > 0 {
            request = request.body(reqwest::Body::wrap(body));
        }
        let response = request.timeout(REQUEST_MAX).send().await.map_err(|error| {
            let kind = if error.is_connect() {
                HttpErrorKind::Connect
            } else {
                HttpErrorKind::Interrupted
            };
            HttpError::new_boxed(kind, error_chain(&error.without_url()).into())
        })?;
        let (status, headers) = (response.status(), response.headers().clone());
        let body = read_body(response, PART_BYTES as usize, true).await;
        let body =
            body.map_err(|error| HttpError::new_boxed(HttpErrorKind::Interrupted, error.message.into()))?;
        let mut response = HttpResponse::new(HttpResponseBody::from(body));
        (*response.status_mut(), *response.headers_mut()) = (status, headers);
        Ok(response)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_refuses_keys_that_lead_elsewhere_or_lack_tls() {
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        let home = tempfile::Builder::new().permissions(private).tempdir().unwrap();
        certs::files::replace(&home.path().join("key"), b"secret", certs::files::SECRET_MODE).unwrap();
        let open = |change: fn(&mut Config)| {
            let mut config = Config {
                url: "http://127.0.0.1:9".into(),
                bucket: "evidence".into(),
                prefix: "a/b/".into(),
                region: "us-east-1".into(),
                access_key_id: "ID".into(),
                secret_access_key_file: "key".into(),
                ..Config::default()
            };
            change(&mut config);
            Bucket::open(home.path(), config).map_or_else(|error| error.key, |bucket| bucket.location())
        };
        assert_eq!(open(|_| ()), "http://127.0.0.1:9/evidence/a/b");
        assert_eq!(open(|config| config.url = "http://s3.example.org".into()), "url");
        assert_eq!(open(|config| config.url += "/evidence"), "url");
        assert_eq!(open(|config| config.bucket = "a/b".into()), "bucket");
        assert_eq!(open(|config| config.prefix = "../b".into()), "prefix");
        assert_eq!(open(|config| config.access_key_id.clear()), "access_key_id");
        assert_eq!(
            open(|config| config.secret_access_key_file = "none".into()),
            "secret_access_key_file"
        );
    }
}
