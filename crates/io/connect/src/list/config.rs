//! The keys of a list. One with a URL also has those of an HTTP connection.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;

use super::List;
use super::feed::MANIFEST;
use super::loader::{Loader, Source};
use crate::config::{deserialize, split_off};
use crate::{ConfigError, Connector, ModuleConfig, Setup, Transport, http};

const URL_INTERVAL: Duration = Duration::from_secs(3600);
const FILE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
struct Config {
    keys: Keys,
    http: http::Config,
    interval: Duration,
    /// The source is the folder of a MISP feed.
    is_feed: bool,
}

#[derive(Debug, Deserialize)]
struct Keys {
    file: Option<PathBuf>,
    refresh: Option<String>,
    score: Option<u8>,
    #[serde(default)]
    columns: Vec<String>,
    #[serde(default)]
    may_shrink: bool,
    #[serde(default)]
    accept_unread: bool,
}

pub(crate) fn parse(mut table: toml::Table) -> Result<Arc<dyn ModuleConfig>, ConfigError> {
    let mut keys: Keys = deserialize(split_off(
        &mut table,
        &[
            "file",
            "refresh",
            "score",
            "columns",
            "may_shrink",
            "accept_unread",
        ],
    ))?;
    match (&keys.file, table.keys().next()) {
        (Some(_), Some(key)) => {
            return Err(ConfigError::new(
                key,
                format!("a list with a file takes no `{key}`"),
            ));
        }
        (None, None) => {
            return Err(ConfigError::new(
                "kind",
                "a list needs one of file, url and url_file",
            ));
        }
        _ => {}
    }
    if !matches!(keys.score, None | Some(1..=100)) {
        return Err(ConfigError::new("score", "score must be between 1 and 100"));
    }
    let interval = match keys.refresh.as_deref().map(values::parse_duration) {
        None if keys.file.is_some() => FILE_INTERVAL,
        None => URL_INTERVAL,
        Some(Ok(ms @ 1_000..)) => Duration::from_millis(ms),
        Some(Ok(_)) => return Err(ConfigError::new("refresh", "refresh must be at least 1s")),
        Some(Err(error)) => return Err(ConfigError::new("refresh", error.to_string())),
    };
    let mut http: http::Config = deserialize(table)?;
    let is_feed = match (&mut keys.file, &mut http.url) {
        (Some(file), _) if file.ends_with(MANIFEST) => file.pop(),
        (_, Some(url)) if url.ends_with(&format!("/{MANIFEST}")) => {
            url.truncate(url.len() - MANIFEST.len());
            true
        }
        _ => false,
    };
    Ok(Arc::new(Config {
        keys,
        http,
        interval,
        is_feed,
    }))
}

impl ModuleConfig for Config {
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>> {
        match self.keys.file {
            Some(_) => Vec::new(),
            None => self.http.check(transport),
        }
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        let source = match &self.keys.file {
            Some(file) => Source::File(setup.files.live_path("file", file)?),
            None => Source::Url(Box::new(http::Downloader::new(&self.http, setup)?)),
        };
        let loader = match self.is_feed {
            true => Loader::feed(source),
            false => Loader::single(source, self.keys.columns.clone(), self.keys.may_shrink),
        };
        Ok(Arc::new(List {
            name: setup.name.to_owned(),
            score: self.keys.score.unwrap_or(100),
            accept_unread: self.keys.accept_unread,
            interval: self.interval,
            loader: loader.into(),
            current: tokio::sync::watch::Sender::new(None),
        }))
    }
}
