//! What `cordon connection add` asks for: the URL and the credentials.

use serde_json::{Value, json};

use crate::description::{Description, entries};
use crate::types;

pub(crate) struct Connection {
    pub keys: Value,
    pub secrets: Option<Value>,
    /// The start of every path, if the description names no whole URL.
    pub prefix: String,
    /// The name of the query parameter that carries the key.
    pub key_in_query: Option<String>,
    pub notes: Vec<String>,
}

/// The ways to authenticate, the preferred one first. A key in a query ends up in logs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scheme {
    Bearer,
    ClientCredentials,
    Basic,
    Header,
    UsersToken,
    Query,
}

pub(crate) fn of(description: &Description) -> Connection {
    let root = &description.root;
    let (url, prefix) = base(root);
    let mut keys = json!({"url": {"about": "the address of the server"}});
    if let Some(url) = url {
        keys["url"] = json!({"about": "the address of the API", "default": url});
    }
    let mut connection = Connection {
        keys,
        secrets: None,
        prefix,
        key_in_query: None,
        notes: Vec::new(),
    };
    let declared =
        entries(&root["components"]["securitySchemes"]).chain(entries(&root["securityDefinitions"]));
    let declared = declared.filter_map(|(_, fields)| description.resolve(fields).ok());
    let best = declared
        .filter_map(|fields| Some((scheme_of(fields)?, fields)))
        .min_by_key(|(scheme, _)| *scheme);
    let about = |fields: &Value, usual: &str| json!({"about": types::sentence(&fields["description"]).as_deref().unwrap_or(usual)});
    let keys = &mut connection.keys;
    match best {
        Some((Scheme::Bearer | Scheme::UsersToken, fields)) => {
            keys["token_file"] = about(fields, "a bearer token");
        }
        Some((Scheme::ClientCredentials, fields)) => {
            keys["oauth.token_url"] = json!({"about": "where tokens are issued"});
            if let Some(url) = fields["flows"]["clientCredentials"]["tokenUrl"]
                .as_str()
                .or(fields["tokenUrl"].as_str())
            {
                keys["oauth.token_url"]["default"] = json!(url);
            }
            keys["oauth.client_id"] = json!({"about": "the client's id"});
            keys["oauth.client_secret_file"] = json!({"about": "its secret"});
        }
        Some((Scheme::Basic, _)) => {
            keys["user"] = json!({"about": "the name of the account"});
            keys["password_file"] = json!({"about": "its password or token"});
        }
        Some((Scheme::Header, fields)) => {
            keys["header"] = json!({"about": "the header that carries the key", "default": fields["name"]});
            keys["header_file"] = about(fields, "the header's whole value");
        }
        Some((Scheme::Query, fields)) => {
            connection.secrets = Some(json!({"api_key": about(fields, "the key of the API")}));
            connection.key_in_query = fields["name"].as_str().map(str::to_owned);
        }
        None => {
            keys["token_file"] = json!({"about": "a bearer token", "optional": true});
            connection.notes.push("the description names no authentication that Cordon has, so the connection offers a bearer token".to_owned());
        }
    }
    connection
}

fn scheme_of(fields: &Value) -> Option<Scheme> {
    let text = |name: &str| fields[name].as_str().unwrap_or_default().to_ascii_lowercase();
    let has_client_credentials =
        fields["flows"]["clientCredentials"].is_object() || text("flow") == "application";
    match (
        text("type").as_str(),
        text("scheme").as_str(),
        text("in").as_str(),
    ) {
        ("http", "bearer", _) => Some(Scheme::Bearer),
        ("http", "basic", _) | ("basic", ..) => Some(Scheme::Basic),
        ("oauth2", ..) if has_client_credentials => Some(Scheme::ClientCredentials),
        ("oauth2" | "openidconnect", ..) => Some(Scheme::UsersToken),
        ("apikey", _, "header") => Some(Scheme::Header),
        ("apikey", _, "query") => Some(Scheme::Query),
        _ => None,
    }
}

/// The whole URL of the API if the description has one, and otherwise its path.
fn base(root: &Value) -> (Option<String>, String) {
    let path = root["basePath"].as_str().unwrap_or_default();
    let of_version_2 = || {
        root["host"]
            .as_str()
            .map_or(path.to_owned(), |host| format!("https://{host}{path}"))
    };
    let url = root["servers"][0]["url"]
        .as_str()
        .map_or_else(of_version_2, str::to_owned);
    let url = url.trim_end_matches('/');
    match url.split_once("://") {
        Some(_) if !url.contains('{') => (Some(url.to_owned()), String::new()),
        // The host is a variable, so the person names the server.
        Some((_, rest)) => (
            None,
            rest.find('/')
                .map(|at| &rest[at..])
                .filter(|path| !path.contains('{'))
                .unwrap_or_default()
                .to_owned(),
        ),
        None => (
            None,
            Some(url)
                .filter(|path| path.starts_with('/'))
                .unwrap_or_default()
                .to_owned(),
        ),
    }
}
