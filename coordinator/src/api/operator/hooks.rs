//! Creates, lists, rotates and deletes hooks.

use engine::Command;
use engine::command::{ChangeHook, HookChange, HookCredential, HookFormat, HookSettings, HookSignature};
use engine::state::events::hooks::Hook;
use engine::time::Timestamp;
use proto::v1;

use super::{Operators, not_found};
use crate::error::{ApiError, invalid};
use crate::hooks::{credentials, signature};

const EVENTS_PER_SECOND_DEFAULT: u32 = 1_000;
const RETRY_WINDOW_MS_DEFAULT: u64 = 3_600_000;
const SIGNATURE_WINDOW_MS_DEFAULT: u64 = 300_000;
/// The longest retry window and the longest overlap.
const HOOK_PERIOD_MS_MAX: u64 = 30 * 86_400_000;
/// The shortest retry window. It covers the coordinator's own retries after a change of the leader.
const RETRY_WINDOW_MS_MIN: u64 = 60_000;

impl Operators {
    pub(super) async fn create_hook(
        &self,
        operator: String,
        asked: v1::CreateHookRequest,
    ) -> Result<v1::ChangeHookReply, ApiError> {
        let settings = HookSettings {
            format: format(&asked.mapping, &asked.class, &asked.webhook)?,
            signature: asked.signature.map(scheme).transpose()?,
            events_per_second: or_default(asked.events_per_second, EVENTS_PER_SECOND_DEFAULT),
            retry_window_ms: asked.retry_window_ms.unwrap_or(RETRY_WINDOW_MS_DEFAULT),
            secret_in_url: asked.secret_in_url,
        };
        check_windows(&settings)?;
        // The mapping may have been published through another coordinator a moment ago.
        self.control.query(|_| ()).await?;
        self.intake.format(settings.format.clone()).await?;
        let credential = self.credential(&asked.name, &settings, &asked.secret, asked.certificate)?;
        self.change_hook(
            operator,
            &asked.request_id,
            asked.name,
            HookChange::Create(settings, credential),
        )
        .await
    }

    pub(super) async fn rotate_hook(
        &self,
        operator: String,
        asked: v1::RotateHookRequest,
    ) -> Result<v1::ChangeHookReply, ApiError> {
        if asked.overlap_ms > HOOK_PERIOD_MS_MAX {
            return Err(invalid("overlap", "it must be at most 30 days"));
        }
        let settings = self
            .control
            .query(|state| Some(state.hooks().get(&asked.name)?.settings.clone()))
            .await?;
        let settings = settings.ok_or_else(|| not_found("hook", &asked.name))?;
        let credential = self.credential(&asked.name, &settings, &asked.secret, asked.certificate)?;
        let change = HookChange::Rotate {
            credential,
            overlap_ms: asked.overlap_ms,
        };
        self.change_hook(operator, &asked.request_id, asked.name, change)
            .await
    }

    pub(super) async fn delete_hook(
        &self,
        operator: String,
        asked: v1::DeleteHookRequest,
    ) -> Result<v1::ChangeHookReply, ApiError> {
        self.change_hook(operator, &asked.request_id, asked.name, HookChange::Delete)
            .await
    }

    pub(super) async fn list_hooks(
        &self,
        operator: String,
        _: v1::ListHooksRequest,
    ) -> Result<v1::ListHooksReply, ApiError> {
        let now = self.control.raft().now();
        let list = |state: &engine::State| {
            let describe = |(name, hook): (&String, &Hook)| {
                let mut hook = self.describe_hook(name, hook, now);
                hook.last_problem = state.view_of(&operator).show_problem(&hook.last_problem);
                hook
            };
            state.hooks().iter().map(describe).collect()
        };
        let hooks = self.control.query(list).await?;
        Ok(v1::ListHooksReply { hooks })
    }

    async fn change_hook(
        &self,
        operator: String,
        request_id: &str,
        name: String,
        change: HookChange,
    ) -> Result<v1::ChangeHookReply, ApiError> {
        let url = self.hooks.url(&name);
        let secret_in_url = match &change {
            HookChange::Create(settings, _) => settings.secret_in_url,
            HookChange::Rotate { .. } => self.control.local(|state| {
                let hook = state.hooks().get(&name);
                hook.is_some_and(|hook| hook.settings.secret_in_url)
            }),
            HookChange::Delete => false,
        };
        self.submit(
            operator,
            request_id,
            Command::Hook(Box::new(ChangeHook { name, change })),
        )
        .await?;
        Ok(v1::ChangeHookReply { url, secret_in_url })
    }

    fn credential(
        &self,
        name: &str,
        settings: &HookSettings,
        secret: &str,
        certificate: Option<v1::HookCertificate>,
    ) -> Result<HookCredential, ApiError> {
        let is_signed = settings.signature.is_some();
        if settings.secret_in_url {
            if is_signed || certificate.is_some() {
                return Err(invalid(
                    "secret",
                    "a hook with its secret in the URL has neither a signature nor a certificate",
                ));
            }
            credentials::check_fits_url(secret).map_err(|problem| invalid("secret", problem))?;
        }
        match certificate {
            None => self
                .hooks
                .sealer
                .credential(name, secret, is_signed)
                .map_err(|problem| invalid("secret", problem)),
            Some(_) if is_signed || !secret.is_empty() => Err(invalid(
                "certificate",
                "a hook has either a secret or a certificate",
            )),
            Some(given) => credentials::of_certificate(&given.pem, &given.name)
                .map_err(|problem| invalid("certificate", problem)),
        }
    }

    fn describe_hook(&self, name: &str, hook: &Hook, now: Timestamp) -> v1::Hook {
        let (problem_at, problem) = self.hooks.last_problem(name).unzip();
        let authentication = match hook.credential {
            HookCredential::Token(_) => "bearer",
            HookCredential::SealedKey(_) => "hmac",
            HookCredential::PublicKey(_) | HookCredential::IssuedTo { .. } => "certificate",
        };
        v1::Hook {
            name: name.to_owned(),
            url: self.hooks.url(name),
            format: match &hook.settings.format {
                HookFormat::Ocsf(None) => "ocsf".to_owned(),
                HookFormat::Ocsf(Some(class)) => format!("class {class}"),
                HookFormat::Mapping(name) => format!("mapping {name}"),
                HookFormat::Webhook(name) => format!("webhook {name}"),
            },
            authentication: authentication.to_owned(),
            signature: hook.settings.signature.clone().map(|scheme| v1::HookSignature {
                header: scheme.header,
                algorithm: scheme.algorithm,
                signed: scheme.signed,
                timestamp_header: scheme.timestamp_header.unwrap_or_default(),
                window_ms: scheme.window_ms,
            }),
            events_per_second: hook.settings.events_per_second,
            retry_window_ms: hook.settings.retry_window_ms,
            overlap_until_ms: hook
                .replaced
                .iter()
                .map(|(_, until)| until.0)
                .max()
                .filter(|until| *until > now.0),
            created_by: hook.created_by.clone(),
            events: hook.events,
            last_event_at_ms: hook.last_event_at.map(|at| at.0),
            last_problem: problem.unwrap_or_default(),
            last_problem_at_ms: problem_at.map(|at| at.0),
            secret_in_url: hook.settings.secret_in_url,
        }
    }
}

pub(super) fn format(mapping: &str, class: &str, webhook: &str) -> Result<HookFormat, ApiError> {
    match (mapping, class, webhook) {
        ("", "", "") => Ok(HookFormat::Ocsf(None)),
        (_, "", "") => Ok(HookFormat::Mapping(mapping.to_owned())),
        ("", _, "") => match expr::ocsf::class_uid(class).and_then(expr::ocsf::class_name) {
            Some(name) => Ok(HookFormat::Ocsf(Some(name.into_owned()))),
            None => Err(invalid(
                "class",
                "it is not an OCSF 1 class: see https://schema.ocsf.io/classes",
            )),
        },
        ("", "", _) if webhook.len() > engine::limits::MESSAGE_BYTES_MAX => {
            Err(invalid("webhook", "the name is too long"))
        }
        ("", "", _) => Ok(HookFormat::Webhook(webhook.to_owned())),
        _ => Err(invalid(
            "mapping",
            "give only one of a mapping, a class and a webhook",
        )),
    }
}

fn scheme(given: v1::HookSignature) -> Result<HookSignature, ApiError> {
    let timestamp_header = Some(given.timestamp_header).filter(|name| !name.is_empty());
    let signed = if timestamp_header.is_some() {
        "{timestamp}.{body}"
    } else {
        "{body}"
    };
    let scheme = HookSignature {
        header: given.header,
        algorithm: or_default(
            given.algorithm.to_ascii_lowercase().replace('-', ""),
            "sha256".to_owned(),
        ),
        signed: or_default(given.signed, signed.to_owned()),
        timestamp_header,
        window_ms: or_default(given.window_ms, SIGNATURE_WINDOW_MS_DEFAULT),
    };
    signature::check(&scheme).map_err(|problem| invalid("signature", problem))?;
    Ok(scheme)
}

fn check_windows(settings: &HookSettings) -> Result<(), ApiError> {
    if !(RETRY_WINDOW_MS_MIN..=HOOK_PERIOD_MS_MAX).contains(&settings.retry_window_ms) {
        return Err(invalid("retry window", "it must be from 1 minute to 30 days"));
    }
    match &settings.signature {
        Some(scheme)
            if scheme.timestamp_header.is_some() && scheme.window_ms > settings.retry_window_ms / 2 =>
        {
            Err(invalid(
                "retry window",
                "it must be at least twice the signature's window, or a request could be replayed",
            ))
        }
        _ => Ok(()),
    }
}

/// Protobuf cannot tell an empty field from a missing one.
fn or_default<T: Default + PartialEq>(given: T, default: T) -> T {
    if given == T::default() { default } else { given }
}
