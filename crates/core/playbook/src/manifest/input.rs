//! Inputs and their types.

use serde::{Deserialize, Serialize};
use values::Kind;

use super::Template;

/// A declared input.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Input {
    /// The input's type.
    #[serde(rename = "type")]
    pub kind: Type,
    /// The value for a triggered run; `event` and `group` are in scope.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Template>,
    /// Used when the input is not given; already checked against `kind`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<serde_json::Value>,
    /// Least length (lists, strings) or value (numbers).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min: Option<f64>,
    /// Greatest length (lists, strings) or value (numbers).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<f64>,
    /// Duplicates are removed, the first kept.
    #[serde(default)]
    pub distinct: bool,
    /// A regular expression that the whole string must match.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pattern: Option<String>,
    /// The media type that an artifact must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub media: Option<String>,
    /// A larger artifact is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_max: Option<u64>,
}

/// The type of an input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Type {
    /// Any text.
    String,
    /// 64-bit signed.
    Int,
    /// Finite.
    Float,
    /// true or false.
    Bool,
    /// RFC 3339.
    Timestamp,
    /// `30s`, `5m`, `24h`, `7d`, or sums of them.
    Duration,
    /// IPv4 or IPv6 address.
    Ip,
    /// Address and prefix length.
    Cidr,
    /// Absolute URL.
    Url,
    /// `local@domain`.
    Email,
    /// An agent's id.
    Host,
    /// 64 lower-case hex digits.
    Sha256,
    /// An absolute path.
    Path,
    /// A reference to evidence.
    Artifact,
    /// Any JSON.
    Json,
    /// Every element of the inner type.
    List(Box<Type>),
    /// Keys are strings, every value of the inner type.
    Map(Box<Type>),
    /// One of these strings.
    Enum(Vec<String>),
    /// A number of bytes. It may be given as text such as `1.5 GiB`.
    Size,
}

impl Type {
    /// The kind that gives values of this type their canonical spelling, if there is one.
    pub fn value_kind(&self) -> Option<Kind> {
        Some(match self {
            Type::Timestamp => Kind::Timestamp,
            Type::Duration => Kind::Duration,
            Type::Size => Kind::Size,
            Type::Ip => Kind::Ip,
            Type::Cidr => Kind::Cidr,
            Type::Url => Kind::Url,
            Type::Email => Kind::Email,
            Type::Host => Kind::Host,
            Type::Sha256 | Type::Artifact => Kind::Sha256,
            _ => return None,
        })
    }
}
