//! `events.search` in a PostgreSQL table or view with the columns `time timestamptz`, `class text` and `event jsonb`.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use catalogue::Json;
use catalogue::events::Found;
use futures::TryStreamExt;
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, NoTls, Row};
use url::Url;

use crate::transport::is_loopback;
use crate::{
    Call, CallError, ConfigError, Connector, ModuleConfig, SecretFile, Setup, Tls, Transport, codes, dial,
    error_chain,
};

/// The message that asks a server for TLS: its length, and the code 80877103.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];
/// The rows of one search. The connection itself ends at twice this.
const ROWS_BYTES_MAX: usize = 16 << 20;
/// The rows that the test of a connection looks at.
const SAMPLE_ROWS: usize = 100;
/// The server does not notice a closed connection while it searches, so it gets its own timeout.
const BEGIN: &str = "begin read only; set local statement_timeout = '5min'";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    url: String,
    user: Option<String>,
    password_file: Option<PathBuf>,
    table: Option<String>,
    /// By default, TLS is off only on loopback without a `ca_file`.
    tls: Option<bool>,
}

/// A configuration that was checked.
struct Target {
    host: String,
    port: u16,
    user: String,
    database: String,
    /// Quoted for SQL.
    table: String,
    uses_tls: bool,
}

struct Postgres {
    target: Target,
    password: Option<SecretFile>,
    tls: Option<Tls>,
}

#[derive(Default, Deserialize)]
struct Search {
    class: String,
    class_uid: u64,
    since_ms: u64,
    until_ms: u64,
    limit: u32,
    filter: Vec<Comparison>,
}

#[derive(Deserialize)]
struct Comparison {
    field: String,
    values: Vec<Value>,
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl ModuleConfig for Config {
    fn check(&self, transport: &Transport) -> Vec<Result<(), ConfigError>> {
        vec![self.target(transport).map(drop)]
    }

    fn build(&self, setup: &Setup<'_>) -> Result<Arc<dyn Connector>, ConfigError> {
        let target = self.target(setup.transport)?;
        Ok(Arc::new(Postgres {
            password: self
                .password_file
                .as_ref()
                .map(|file| setup.secret("password_file", file))
                .transpose()?,
            tls: target.uses_tls.then(|| setup.tls()).transpose()?,
            target,
        }))
    }
}

impl Config {
    fn target(&self, transport: &Transport) -> Result<Target, ConfigError> {
        let malformed = || ConfigError::new("url", "write postgres://USER@HOST:PORT/DATABASE");
        let url = Url::parse(&self.url)
            .ok()
            .filter(|url| matches!(url.scheme(), "postgres" | "postgresql"))
            .ok_or_else(malformed)?;
        if url.password().is_some() || url.query().is_some() {
            return Err(ConfigError::new(
                "url",
                "the URL takes no password and no options; use password_file, tls and ca_file",
            ));
        }
        let decode = |part: &str| {
            (!part.is_empty()).then(|| percent_decode_str(part).decode_utf8_lossy().into_owned())
        };
        let host = url.host_str().ok_or_else(malformed)?;
        let uses_tls = self
            .tls
            .unwrap_or(!is_loopback(host) || transport.ca_file.is_some());
        if !uses_tls {
            transport.check_plain(host)?;
        }
        let names = self.table.as_deref().unwrap_or("ocsf").split('.');
        Ok(Target {
            host: host.to_owned(),
            port: url.port().unwrap_or(5432),
            user: self
                .user
                .clone()
                .or_else(|| decode(url.username()))
                .ok_or_else(malformed)?,
            database: decode(url.path().trim_start_matches('/')).ok_or_else(malformed)?,
            table: names
                .map(|name| format!("\"{}\"", name.replace('"', "\"\"")))
                .collect::<Vec<_>>()
                .join("."),
            uses_tls,
        })
    }
}

#[async_trait]
impl Connector for Postgres {
    fn provides(&self, action: &str) -> bool {
        action == catalogue::EVENTS_SEARCH.name
    }

    async fn call(&self, call: &Call<'_>) -> Result<Value, CallError> {
        let search: Search = call.parse()?;
        self.query(|client| self.search(client, &search)).await
    }

    async fn preflight(&self) -> Result<String, CallError> {
        let filter = vec![Comparison {
            field: "status_id".to_owned(),
            values: vec![0.into()],
        }];
        let search = Search {
            filter,
            ..Search::default()
        };
        self.query(|client| self.search(client, &search)).await?;
        let rows = self.query(|client| self.sample(client)).await?;
        let Target {
            user,
            table,
            uses_tls,
            ..
        } = &self.target;
        Ok(format!(
            "logged in as {user} {} TLS, and searched {table}{rows}",
            if *uses_tls { "with" } else { "without" }
        ))
    }
}

impl Postgres {
    /// Connects, and does the work. The work closes the connection by dropping its client.
    async fn query<T, F>(&self, work: impl FnOnce(Client) -> F) -> Result<T, CallError>
    where
        F: Future<Output = Result<T, CallError>>,
    {
        let mut config = tokio_postgres::Config::new();
        config
            .user(&self.target.user)
            .dbname(&self.target.database)
            .application_name("cordon");
        if let Some(password) = &self.password {
            config.password(password.read()?);
        }
        let (reader, writer) = tokio::io::split(self.connect().await?);
        let stream = tokio::io::join(reader.take(2 * ROWS_BYTES_MAX as u64), writer);
        // The stream is already encrypted if it should be.
        let (client, connection) = config.connect_raw(stream, NoTls).await.map_err(failure)?;
        let (found, ended) = tokio::join!(work(client), connection);
        match (found, ended) {
            (Err(error), Err(cause)) if error.code == codes::UNREACHABLE => Err(failure(cause)),
            (found, _) => found,
        }
    }

    async fn connect(&self) -> Result<Box<dyn Stream>, CallError> {
        let host = &self.target.host;
        let mut stream = dial(host, self.target.port).await?;
        let Some(tls) = &self.tls else {
            return Ok(Box::new(stream));
        };
        let lost = |error| CallError::lost(format!("{host} closed the connection: {error}"), true);
        stream.write_all(&SSL_REQUEST).await.map_err(lost)?;
        match stream.read_u8().await.map_err(lost)? {
            b'S' => Ok(Box::new(tls.connect(host, stream).await?)),
            _ => Err(CallError::failed(
                codes::REFUSED,
                format!("{host} offers no TLS: set `ssl = on` in postgresql.conf"),
            )),
        }
    }

    /// Checks that a search could find some of the first rows. Returns a remark if there is no row.
    async fn sample(&self, client: Client) -> Result<&'static str, CallError> {
        client.batch_execute(BEGIN).await.map_err(failure)?;
        let table = &self.target.table;
        let statement = format!("select class::text, jsonb_typeof(event) from {table} limit {SAMPLE_ROWS}");
        let rows = client.query_typed(&statement, &[]).await.map_err(failure)?;
        let is_findable = |row: &Row| {
            let text = |column: usize| row.try_get::<_, &str>(column).unwrap_or_default();
            expr::ocsf::CLASSES.iter().any(|(_, name)| *name == text(0)) && text(1) == "object"
        };
        if rows.is_empty() {
            return Ok("; no row is visible, so check that events arrive, and any row-level security");
        }
        if !rows.iter().any(is_findable) {
            let message = format!(
                "no search would find the rows of {table}: `class` must be the name of an OCSF class, such as \
                 `authentication`, and `event` a JSON object"
            );
            return Err(CallError::failed(codes::BAD_ANSWER, message));
        }
        Ok("")
    }

    async fn search(&self, client: Client, search: &Search) -> Result<Value, CallError> {
        client.batch_execute(BEGIN).await.map_err(failure)?;
        let (statement, parameters) = self.statement(search);
        let parameters: Vec<_> = parameters.into_iter().map(|text| (text, Type::TEXT)).collect();
        let mut rows = std::pin::pin!(
            client
                .query_typed_raw(&statement, parameters)
                .await
                .map_err(failure)?
        );
        let (mut events, mut unread, mut bytes, mut truncated) = (Vec::new(), 0, 0, false);
        while let Some(row) = rows.try_next().await.map_err(failure)? {
            let text = row.try_get::<_, &str>(0).unwrap_or_default();
            bytes += text.len();
            truncated = events.len() + unread == search.limit as usize || bytes > ROWS_BYTES_MAX;
            if truncated {
                break;
            }
            let Ok(mut event) = serde_json::from_str::<Map<String, Value>>(text) else {
                unread += 1;
                continue;
            };
            event.insert("class_uid".to_owned(), search.class_uid.into());
            event.insert(
                "time".to_owned(),
                row.try_get::<_, i64>(1).map_err(failure)?.into(),
            );
            events.push(Value::Object(event));
        }
        let table = &self.target.table;
        let output = Found {
            events,
            truncated,
            incomplete: (unread > 0)
                .then(|| format!("in {unread} rows of {table}, `event` is not a JSON object")),
            ..Found::default()
        };
        Ok(output.to_json())
    }

    /// Every text from the search is a parameter. Comparisons use `@>`, which a GIN index serves.
    fn statement(&self, search: &Search) -> (String, Vec<String>) {
        let mut statement = format!(
            "select event::text, (extract(epoch from time) * 1000)::int8 from {} \
             where class = $1 and time between to_timestamp({} / 1000.0) and to_timestamp({} / 1000.0)",
            self.target.table, search.since_ms, search.until_ms
        );
        let mut parameters = vec![search.class.clone()];
        // These two fields come from columns, and may be absent in `event`.
        for comparison in search
            .filter
            .iter()
            .filter(|comparison| !["class_uid", "time"].contains(&comparison.field.as_str()))
        {
            statement.push_str(" and (false");
            // jsonb cannot hold a NUL, so no event has such a value.
            for value in comparison
                .values
                .iter()
                .filter(|value| value.as_str().is_none_or(|text| !text.contains('\0')))
            {
                parameters.push(
                    comparison
                        .field
                        .rsplit('.')
                        .fold(value.clone(), |inner, name| json!({name: inner}))
                        .to_string(),
                );
                write!(statement, " or event @> ${}::jsonb", parameters.len())
                    .expect("a string takes any text");
            }
            statement.push(')');
        }
        (
            format!(
                "{statement} order by time desc limit {}",
                u64::from(search.limit) + 1
            ),
            parameters,
        )
    }
}

fn failure(error: tokio_postgres::Error) -> CallError {
    let Some(refusal) = error.as_db_error() else {
        return CallError::lost(format!("PostgreSQL: {}", error_chain(&error)), true);
    };
    let (code, advice) = match (refusal.code(), refusal.code().code().get(..2)) {
        (&SqlState::INSUFFICIENT_PRIVILEGE, _) => (codes::DENIED, "; grant SELECT on the table"),
        (&SqlState::UNDEFINED_TABLE | &SqlState::INVALID_CATALOG_NAME, _) => {
            (codes::NOT_FOUND, "; check `url` and `table`")
        }
        (_, Some("28")) => (
            codes::UNAUTHORIZED,
            "; check the user, password_file and pg_hba.conf",
        ),
        (_, Some("42")) => (
            codes::REFUSED,
            "; the table needs the columns time timestamptz, class text and event jsonb",
        ),
        // Connection, rollback, resources, operator intervention.
        (_, Some("08" | "40" | "53" | "57")) => (codes::UNAVAILABLE, ""),
        _ => (codes::REFUSED, ""),
    };
    let message = values::first_chars(refusal.message(), 300).to_owned();
    CallError::failed(code, format!("PostgreSQL: {message}{advice}"))
}
