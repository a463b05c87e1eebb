//! The report of an incident, as the cluster writes it.

use aws_lc_rs::digest::{SHA256, digest};
use axum::{
    extract::{Path, State},
    http::header,
    response::{Html, IntoResponse, Response},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use client::{Api, Client};
use proto::v1::GetIncidentReportRequest;

use crate::{error::Result, pages::evidence, params::Params, state::Console};

pub(super) async fn show(
    State(console): State<Console>,
    Path(id): Path<String>,
    query: Params,
) -> Result<Response> {
    let (format, ending) = match query.text("format") {
        "markdown" => ("markdown", "md"),
        "json" => ("json", "json"),
        "css" => return Ok(([(header::CONTENT_TYPE, "text/css")], report::STYLE).into_response()),
        _ => ("html", ""),
    };
    let text = fetch(&mut console.client(), &id, format, &[]).await?;
    Ok(match ending {
        "" => (
            [(header::CONTENT_SECURITY_POLICY, policy(&text))],
            Html(with_linked_style(&text)),
        )
            .into_response(),
        _ => evidence::attachment(&format!("{id}.{ending}"), text.into()),
    })
}

/// No sections: all of them.
pub(super) async fn fetch(client: &mut Client, id: &str, format: &str, sections: &[&str]) -> Result<String> {
    let request = GetIncidentReportRequest {
        id: id.to_owned(),
        format: format.to_owned(),
        sections: sections.iter().map(|name| (*name).to_owned()).collect(),
        run_id: String::new(),
    };
    Ok(client.call(Api::get_incident_report, &request).await?.text)
}

/// A proxy may add a policy that forbids inline styles. The link comes before the report's own policy, which would forbid it.
fn with_linked_style(html: &str) -> String {
    html.replacen(
        "<meta http-equiv",
        "<link rel=\"stylesheet\" href=\"report?format=css\">\n<meta http-equiv",
        1,
    )
}

/// The report is one document with one stylesheet. It may use that, and nothing else.
fn policy(html: &str) -> String {
    let style = html
        .split_once("<style>")
        .and_then(|(_, rest)| rest.split_once("</style>"));
    let hash = digest(&SHA256, style.map_or("", |(style, _)| style).as_bytes());
    format!(
        "default-src 'none'; style-src 'sha256-{}' 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'none'",
        BASE64_STANDARD.encode(hash)
    )
}
