//! Fetches what has changed of a list. An ETag is kept only with content that was accepted.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use indicators::INDICATORS_MAX;
use jiff::Timestamp;

use super::blocking;
use super::content::{Content, ReadList, garbled};
use super::feed::{Listing, MANIFEST, ReadEvent, ReadManifest};
use crate::http::{Download, Downloader};
use crate::{CallError, codes, parser};

/// A list, or one file of a feed.
const INTEL_FILE_BYTES_MAX: usize = 100 << 20;
/// How long one file may take.
const INTEL_DOWNLOAD_MAX: Duration = Duration::from_secs(120);
const FEED_EVENTS_MAX: usize = 20_000;
const CONCURRENT_DOWNLOADS: usize = 4;
/// The errors that say nothing of the other events of a feed.
#[rustfmt::skip]
const OF_ONE_EVENT: [&str; 7] = [
    codes::BAD_ANSWER, codes::NOT_FOUND, codes::TOO_LARGE, codes::TIMEOUT, "crashed", "limit_cpu", "limit_memory",
];

pub(super) enum Source {
    File(PathBuf),
    Url(Box<Downloader>),
}

pub(super) struct Loader {
    source: Source,
    etag: Option<String>,
    layout: Layout,
}

enum Layout {
    Single {
        columns: Vec<String>,
        may_shrink: bool,
        content: Option<Arc<Content>>,
    },
    Feed(Events),
}

/// The events of a feed by UUID, each with its entry in the manifest.
type Events = BTreeMap<String, (Listing, Arc<Content>)>;

impl Loader {
    pub fn single(source: Source, columns: Vec<String>, may_shrink: bool) -> Loader {
        Loader {
            source,
            etag: None,
            layout: Layout::Single {
                columns,
                may_shrink,
                content: None,
            },
        }
    }

    pub fn feed(source: Source) -> Loader {
        Loader {
            source,
            etag: None,
            layout: Layout::Feed(Events::new()),
        }
    }

    pub fn parts(&self) -> Vec<Arc<Content>> {
        match &self.layout {
            Layout::Single { content, .. } => content.iter().cloned().collect(),
            Layout::Feed(events) => events.values().map(|(_, content)| content.clone()).collect(),
        }
    }

    /// Updates the parts. Each part that fails stays as it was.
    pub async fn load(&mut self) -> Result<(), CallError> {
        let now = Timestamp::now();
        let has_expired = self
            .parts()
            .iter()
            .any(|part| part.expires_at.is_some_and(|at| at <= now));
        let name = matches!(self.layout, Layout::Feed(_)).then_some(MANIFEST);
        let known = self.etag.as_deref().filter(|_| !has_expired);
        let Some(Download { body, etag }) = self.source.fetch(name, known).await? else {
            return Ok(());
        };
        self.etag = None;
        match &mut self.layout {
            Layout::Feed(events) => load_feed(&self.source, body, events).await?,
            Layout::Single {
                columns,
                may_shrink,
                content,
            } => {
                let columns = columns.clone();
                let new = Content::read(&ReadList { columns, now }, &body).await?;
                if let Some(old) = content {
                    old.check_successor(&new, *may_shrink || has_expired)?;
                }
                *content = Some(Arc::new(new));
            }
        }
        self.etag = etag;
        Ok(())
    }
}

async fn load_feed(source: &Source, manifest: Vec<u8>, events: &mut Events) -> Result<(), CallError> {
    let (mut listed, broken) = read_manifest(&manifest).await?;
    events.retain(|uuid, _| listed.contains_key(uuid) || broken.contains(uuid));
    listed.retain(|uuid, new| {
        events
            .get(uuid)
            .is_none_or(|(old, _)| old.timestamp != new.timestamp)
    });
    let mut total: usize = events.values().map(|(_, content)| content.indicators).sum();
    let mut loading = futures::stream::iter(listed)
        .map(|(uuid, listing)| async move { (load_event(source, &uuid).await, uuid, listing) })
        .buffer_unordered(CONCURRENT_DOWNLOADS);
    let mut result = broken.first().map_or(Ok(()), |name| {
        let name = values::first_chars(name, 40);
        Err(garbled(format!(
            "the entry `{name}` of {MANIFEST} is not that of an event"
        )))
    });
    while let Some((content, uuid, listing)) = loading.next().await {
        match content {
            Ok(mut content) => {
                total = total + content.indicators - events.get(&uuid).map_or(0, |(_, old)| old.indicators);
                if total > INDICATORS_MAX {
                    return Err(CallError::failed(
                        codes::TOO_LARGE,
                        format!("the feed has more than {INDICATORS_MAX} indicators"),
                    ));
                }
                content.title.clone_from(&listing.info);
                events.insert(uuid, (listing, Arc::new(content)));
            }
            // One broken event does not keep the others out. A server in trouble is left alone.
            Err(error) if OF_ONE_EVENT.contains(&error.code.as_str()) => {
                result = Err(CallError {
                    message: format!("event {uuid}: {error}"),
                    ..error
                });
            }
            Err(error) => return Err(error),
        }
    }
    result
}

/// The events, and the names of the entries that are not valid.
async fn read_manifest(body: &[u8]) -> Result<(BTreeMap<String, Listing>, Vec<String>), CallError> {
    let entries = parser::run(&ReadManifest, &[body]).await?.0.map_err(garbled)?;
    if entries.len() > FEED_EVENTS_MAX {
        let message = format!("the feed has more than {FEED_EVENTS_MAX} events");
        return Err(CallError::failed(codes::TOO_LARGE, message));
    }
    let (mut listed, mut broken) = (BTreeMap::new(), Vec::new());
    for (name, entry) in entries {
        // The names become paths.
        let is_uuid = name.len() == 36 && name.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit());
        match entry.filter(|_| is_uuid) {
            Some(listing) => listed.extend([(name, listing)]),
            None => broken.push(name),
        }
    }
    if listed.is_empty() {
        return Err(garbled(format!(
            "{MANIFEST} does not list the events of a MISP feed by their UUIDs"
        )));
    }
    Ok((listed, broken))
}

async fn load_event(source: &Source, uuid: &str) -> Result<Content, CallError> {
    let download = source.fetch(Some(&format!("{uuid}.json")), None).await?;
    let body = download.map(|download| download.body).unwrap_or_default();
    Content::read(
        &ReadEvent {
            now: Timestamp::now(),
        },
        &body,
    )
    .await
}

impl Source {
    /// Fetches the source itself, or the file of this name in it. None: `etag` is still current.
    async fn fetch(&self, name: Option<&str>, etag: Option<&str>) -> Result<Option<Download>, CallError> {
        let fetching = async {
            match self {
                Source::Url(endpoint) => {
                    let path = name.map(|name| format!("/{name}")).unwrap_or_default();
                    endpoint.download(&path, etag, INTEL_FILE_BYTES_MAX).await
                }
                Source::File(path) => {
                    let (path, etag) = (
                        name.map_or_else(|| path.clone(), |name| path.join(name)),
                        etag.map(str::to_owned),
                    );
                    blocking(move || {
                        read_file(&path, etag.as_deref()).map_err(|error| file_error(&path, &error))
                    })
                    .await
                }
            }
        };
        let fetched = tokio::time::timeout(INTEL_DOWNLOAD_MAX, fetching).await;
        fetched.map_err(|_| {
            CallError::failed(
                codes::UNREACHABLE,
                format!("it took longer than {INTEL_DOWNLOAD_MAX:?}"),
            )
        })?
    }
}

/// The time and the size of a file serve as its ETag.
fn read_file(path: &Path, known: Option<&str>) -> io::Result<Option<Download>> {
    let version = || match path.metadata()? {
        metadata if !metadata.is_file() => Err(io::Error::other("it is not a regular file")),
        metadata if metadata.len() > INTEL_FILE_BYTES_MAX as u64 => Err(io::ErrorKind::FileTooLarge.into()),
        metadata => Ok(format!("{:?} {}", metadata.modified()?, metadata.len())),
    };
    let etag = version()?;
    if known == Some(&etag) {
        return Ok(None);
    }
    let mut body = Vec::new();
    std::fs::File::open(path)?
        .take(INTEL_FILE_BYTES_MAX as u64)
        .read_to_end(&mut body)?;
    if version()? != etag {
        return Err(io::Error::other("it changed while it was read"));
    }
    Ok(Some(Download {
        body,
        etag: Some(etag),
    }))
}

fn file_error(path: &Path, error: &io::Error) -> CallError {
    let code = match error.kind() {
        io::ErrorKind::NotFound => codes::NOT_FOUND,
        io::ErrorKind::FileTooLarge => codes::TOO_LARGE,
        _ => codes::UNAVAILABLE,
    };
    CallError::failed(code, format!("cannot read {}: {error}", path.display()))
}
