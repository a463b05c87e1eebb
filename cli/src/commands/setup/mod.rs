//! `setup`: the steps of the first day. Each keeps what is there already, so the command can be run again.
//!
//! It accepts no baseline: a host may have been breached before it got its agent.

mod colleagues;
mod contact;
mod heartbeat;

use adhoc::check::{Options, regular};
use adhoc::readiness::{Kind, Readiness, Survey, assess};
use client::{Api, Client, health, request_id};
use proto::v1;
use serde::Serialize;

use super::{check, confirm, hosts::Choice, installer, published, readiness, warn};
use crate::{
    args::{Global, Setup},
    error::Result,
    exit_codes,
    output::{Output, print_stderr},
};

const EVERY_MS_DEFAULT: u64 = 6 * 3_600_000;
const PASSKEYS_QUESTION: &str = "With a passkey, you can sign a plan on your phone. But a stolen console could show you one \
    plan and have you sign another.\nShould new hosts accept the signatures of passkeys? [y/N] ";
/// The playbooks of the library that are published, each with what it does.
const PLAYBOOKS: [(&str, &str); 2] = [
    (
        "enrich-incident",
        "traces and checks the hosts of each new incident",
    ),
    (
        "weekly-message",
        "sends a summary each Monday, to the first contact that is no pager",
    ),
];

#[derive(Serialize)]
struct Done {
    contacts: Vec<String>,
    colleagues: Vec<colleagues::Colleague>,
    installer: Option<installer::Written>,
    readiness: Readiness,
}

pub async fn run(out: Output, global: &Global, client: &mut Client, mut args: Setup) -> Result<u8> {
    let schedule = regular::schedule(args.every.unwrap_or(EVERY_MS_DEFAULT))?;
    // This comes first, so that a person without the role is refused before any question.
    let settings = turn_noticing_on(client).await?;
    let contacts = Box::pin(contact::add(out, global, client, &args, settings.contacts)).await?;
    if args.every.is_some() || regular::trigger(client).await?.is_none() {
        arm_check(client, &schedule).await?;
    } else {
        print_stderr("The regular check stays as it is.");
    }
    // A cluster that cannot notice yet lacks the action of the weekly message too.
    let playbooks = if settings.notices.is_some() {
        &PLAYBOOKS[..]
    } else {
        &PLAYBOOKS[..1]
    };
    for (name, purpose) in playbooks {
        publish(client, name, purpose).await?;
    }
    // This comes before the installer, whose token must not be made without the text that explains it.
    Box::pin(heartbeat::offer(global, client, &args)).await?;
    let colleagues = match &settings.notices {
        Some(notices) => {
            let known = notices.colleagues.keys().cloned().collect();
            // An admin may lack the right to query hosts, and the rest of the setup does not depend on it.
            let proposed = Box::pin(colleagues::propose(out, client, &known)).await;
            proposed.unwrap_or_else(|error| {
                warn(&[format!(
                    "the hosts' keys were not read, so no colleagues are proposed: {}",
                    error.what
                )]);
                Vec::new()
            })
        }
        None => Vec::new(),
    };
    let installer = match args.no_installer {
        true => None,
        false => {
            let could_sign = args.installer.signatures != Some(0);
            if args.installer.passkeys.is_none() && could_sign && confirm::can_ask() {
                // The end of the input is a no.
                let answer = confirm::ask(PASSKEYS_QUESTION)?.to_lowercase();
                args.installer.passkeys = Some(matches!(answer.as_str(), "y" | "yes"));
            }
            Some(installer::write(client, args.installer).await?)
        }
    };

    let health = health::check(client).await?;
    let readiness = assess(client, &health, &Survey::default()).await;
    let has = |kind| readiness.gaps.iter().any(|gap| gap.kind == kind);
    let mut text = installer
        .as_ref()
        .map(|written| format!("\n{}", written.text))
        .unwrap_or_default()
        + "\n"
        + &colleagues::in_words(&colleagues);
    text += &match has(Kind::NoHosts) {
        true => "Once hosts are enrolled, `cordon drill HOST` tests the way to a page, and `cordon status` says what is left to do.\n\
            Then run `cordon setup --no-installer`, which proposes whom to ask about doubtful logins.\n".to_owned(),
        false => readiness::in_words(out, &readiness),
    };
    let tells_nobody = has(Kind::NoContact);
    out.one(
        &text,
        &Done {
            contacts,
            colleagues,
            installer,
            readiness,
        },
    )?;
    if tells_nobody {
        warn(&["nobody would be told of an incident: run `cordon setup` again with `--notify`".to_owned()]);
        return Ok(exit_codes::INCOMPLETE);
    }
    Ok(exit_codes::OK)
}

async fn turn_noticing_on(client: &mut Client) -> Result<v1::TriageSettings> {
    let request = v1::SetTriageRequest {
        on: Some(true),
        notices: Some(v1::NoticeSettingsChange {
            on: Some(true),
            ..Default::default()
        }),
        request_id: request_id(),
        ..Default::default()
    };
    let settings = client.call(Api::set_triage, &request).await?;
    match settings.notices.is_some() {
        true => print_stderr("Noticing and triage are on."),
        false => warn(&["triage is on, but noticing needs newer coordinators".to_owned()]),
    }
    Ok(settings)
}

async fn arm_check(client: &mut Client, schedule: &str) -> Result<()> {
    let options = Options {
        checks: None,
        kind_label: "role".to_owned(),
        since_baseline: false,
        alert: true,
        wait_offline_ms: None,
    };
    check::publish_regular(client, &options, Choice::default(), schedule).await?;
    print_stderr(format!(
        "The regular check covers all hosts, with the schedule `{schedule}` (UTC)."
    ));
    Ok(())
}

async fn publish(client: &mut Client, name: &str, purpose: &str) -> Result<()> {
    let listed = client
        .call(Api::list_playbooks, &v1::ListPlaybooksRequest::default())
        .await?;
    if listed.playbooks.iter().any(|playbook| playbook.name == name) {
        print_stderr(format!("The playbook {name} stays as it is."));
        return Ok(());
    }
    let request = v1::PublishPlaybookRequest {
        playbook_yaml: published::text(client, &format!("library:{name}")).await?,
        note: "cordon setup".to_owned(),
        request_id: request_id(),
    };
    let armed = client.call(Api::publish_playbook, &request).await?;
    warn(&armed.warnings);
    print_stderr(format!("The playbook {name} {purpose}."));
    Ok(())
}
