//! `alert mute|mutes|unmute`.

use client::{Api, Client, request_id, view};
use proto::v1;
use triage::Story;
use values::escape::shell;

use super::figures;
use crate::{
    args::MuteAlerts,
    commands::{
        confirm::{ask, can_ask},
        warn,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, column, moment, print_stderr},
};

const OFFERED_MAX: usize = 5;

pub(super) async fn add(out: Output, client: &mut Client, args: MuteAlerts) -> Result<()> {
    let selector = Some(v1::AlertSelector::from(args.selector));
    let past = figures::get(client, 0, selector.clone()).await?;
    let preview = format!(
        "Of the stored alerts, it would have hidden {}.\n{}",
        past.alerts,
        figures::table(out, past.rules.iter())
    );
    if args.dry_run {
        warn(&past.mute_warnings());
        return out.one(&preview, &past);
    }
    print_stderr(preview.trim_end());
    warn(&past.mute_warnings());
    if !(args.confirm || can_ask() && ask("Type `mute` to go on: ")? == "mute") {
        return Err(CliError::new(exit_codes::REFUSED, "the mute was not confirmed")
            .with_hint("add --confirm to proceed"));
    }
    let request = v1::AddMuteRequest {
        selector,
        reason: args.reason,
        duration_ms: args.duration_ms,
        hides_critical: args.critical,
        request_id: request_id(),
    };
    let mute = view::Mute::new(&client.call(Api::add_mute, &request).await?);
    if mute.spares_critical && past.critical > 0 {
        warn(&[
            "critical alerts still open incidents: `--critical` asks the approvers to hide them too"
                .to_owned(),
        ]);
    }
    out.one(
        &format!(
            "Mute {} hides alerts with {} until {}.\n",
            mute.id,
            clean(&mute.alerts()),
            moment(mute.until_ms)
        ),
        &mute,
    )
}

pub(super) async fn list(out: Output, client: &mut Client, include_ended: bool) -> Result<()> {
    let reply = client
        .call(Api::list_mutes, &v1::ListMutesRequest { include_ended })
        .await?;
    let text = column::text;
    let columns = [
        column::name("mute"),
        text("alerts"),
        text("scope").extra(),
        text("hidden"),
        column::time("until"),
        text("by"),
        text("reason"),
    ];
    out.list(&view::list(&reply.mutes), columns, |mute: &view::Mute| {
        [
            mute.id.to_string(),
            mute.alerts(),
            mute.scope.clone(),
            mute.hidden.to_string(),
            moment(mute.until_ms),
            mute.by.clone(),
            mute.reason.clone(),
        ]
    })
}

pub(super) async fn end(out: Output, client: &mut Client, id: u64) -> Result<()> {
    let mute = view::Mute::new(
        &client
            .call(
                Api::end_mute,
                &v1::EndMuteRequest {
                    id,
                    request_id: request_id(),
                },
            )
            .await?,
    );
    let mut text = format!("Mute {id} has ended. Alerts that it hid: {}.\n", mute.hidden);
    if mute.hidden > 0 {
        text += "They reach the queue only if their product sends them again. To read them: cordon alert list --muted\n";
    }
    out.one(&text, &mute)
}

/// The commands that mute the gravest alerts of an incident, each only where it fired. Empty: none should be muted.
pub(in crate::commands) fn offer(story: &Story, reason: &str) -> String {
    let rows = story.rows_to_mute();
    if rows.is_empty() {
        return String::new();
    }
    let mut text = "To mute such alerts, after a look at what that would have hidden:\n".to_owned();
    for row in rows.into_iter().take(OFFERED_MAX) {
        let fields = row
            .selector_fields()
            .into_iter()
            .chain([("for", "30d"), ("reason", reason)]);
        let flags = fields.map(|(name, value)| format!("--{name}={}", shell([value])));
        text += &format!("  cordon alert mute {}\n", Vec::from_iter(flags).join(" "));
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn story_of(rules: &[(&str, &str)]) -> Story {
        let rows = rules.iter().map(|(product, rule)| {
            json!({
                "product": product, "rule": rule, "title": "", "severity": "critical", "severity_id": 5, "place": "",
                "alerts": 1, "first_ms": 0, "last_ms": 0, "entities": [], "tactics": [],
            })
        });
        let story = json!({
            "group": "1", "score": 150, "priority": "P1", "category": "", "title": "", "alerts": 1, "first_ms": 0,
            "last_ms": 0, "reasons": [], "rows": Vec::from_iter(rows),
        });
        serde_json::from_value(story).unwrap()
    }

    #[test]
    fn offer_never_mutes_what_cordon_notices() {
        let own = [("Cordon", "noticed-intrusion"), ("Cordon", "Traced intrusion")];
        assert_eq!(offer(&story_of(&own), "ours"), "");

        let text = offer(&story_of(&[own[0], ("Wazuh", "5710")]), "ours");
        assert!(text.contains("--rule=5710") && !text.contains("Cordon"), "{text}");
    }
}
