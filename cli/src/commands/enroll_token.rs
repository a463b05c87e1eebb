//! `enroll-token create|list|revoke`.

use client::{Api, Client, request_id, view};
use proto::v1::{CreateEnrollTokenRequest, ListEnrollTokensRequest, RevokeEnrollTokenRequest};

use super::{Revoked, key_values, labels_text, yes};
use crate::{
    args::EnrollToken,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, moment, print_stderr},
};

pub async fn run(out: Output, client: &mut Client, command: EnrollToken) -> Result<u8> {
    match command {
        EnrollToken::Create {
            uses,
            ttl,
            labels,
            agent_id,
            replace,
        } => {
            let ttl_ms = catalogue::parse_duration(&ttl)
                .map_err(|error| CliError::new(exit_codes::USAGE, format!("--ttl {ttl}: {error}")))?;
            if ttl_ms == 0 {
                let what = format!("--ttl {ttl}: the token would expire immediately");
                return Err(CliError::new(exit_codes::USAGE, what).with_hint("leave it out for 10 minutes"));
            }
            let names_host = agent_id.is_some();
            let request = CreateEnrollTokenRequest {
                uses,
                ttl_ms,
                labels: key_values(&labels)?,
                agent_id: agent_id.unwrap_or_default(),
                replace,
                request_id: request_id(),
            };
            for (key, value) in &request.labels {
                super::warn_refanged_label(key, value);
            }
            create(out, client, request, names_host).await?;
        }
        EnrollToken::List => list(out, client).await?,
        EnrollToken::Revoke { id } => {
            let request = RevokeEnrollTokenRequest {
                id: id.clone(),
                request_id: request_id(),
            };
            client.call(Api::revoke_enroll_token, &request).await?;
            out.one(&format!("Revoked {id}.\n"), &Revoked::new(id))?;
        }
    }
    Ok(exit_codes::OK)
}

async fn create(
    out: Output,
    client: &mut Client,
    request: CreateEnrollTokenRequest,
    names_host: bool,
) -> Result<()> {
    let token = client.call(Api::create_enroll_token, &request).await?;
    for warning in &token.warnings {
        print_stderr(format_args!("warning: {}", clean(warning)));
    }
    let then = match names_host {
        true => "",
        false => {
            "The host chooses its own id when it joins. Confirm the id with `cordon agent confirm ID`, \
             or set it in advance with --agent-id.\n"
        }
    };
    let endpoint = token.enroll_endpoints.first().map_or("HOST:7403", String::as_str);
    let text = format!(
        "Token {} until {}. It is shown this once:\n\n  cordon-agent enroll --config agent.toml --endpoint {} --ca-sha256 {} --token {}\n\n\
         Endpoints: {}\n{then}",
        clean(&token.id),
        moment(token.expires_at_ms),
        clean(endpoint),
        clean(&token.ca_sha256),
        clean(&token.token),
        clean(&token.enroll_endpoints.join(", ")),
    );
    out.one(&text, &view::NewToken::new(&token))
}

async fn list(out: Output, client: &mut Client) -> Result<()> {
    let reply = client
        .call(Api::list_enroll_tokens, &ListEnrollTokensRequest {})
        .await?;
    let tokens: Vec<view::Token> = view::list(&reply.tokens);
    let columns = ["id", "used", "expires", "revoked", "labels", "by"];
    out.list(&tokens, columns, |token| {
        [
            token.id.clone(),
            format!("{}/{}", token.used, token.uses),
            moment(token.expires_at_ms),
            yes(token.revoked),
            labels_text(&token.labels),
            token.created_by.clone(),
        ]
    })
}
