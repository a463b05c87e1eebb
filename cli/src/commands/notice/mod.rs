//! `notice list|show|dismiss|escalate|precedents|replay|settings|configure`.

mod replay;

use client::{Api, Client, request_id, view};
use proto::v1;

use super::{key_values, labels_text};
use crate::{
    args::{ConfigureNoticing, Notice},
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, column, moment, print_stderr},
};

const NO_LESSON: &str = "This makes no precedent, so the same work can be listed again. \
    A precedent needs a trace that has found where the work began, and a person without a scope.";

pub async fn run(out: Output, client: &mut Client, command: Notice) -> Result<u8> {
    let decision = |id, escalate, reason| v1::DecideNoticeRequest {
        id,
        escalate,
        reason,
        request_id: request_id(),
        withdraw_precedent: None,
    };
    match command {
        Notice::List { all, limit } => {
            let request = v1::ListNoticesRequest {
                all,
                limit,
                ..Default::default()
            };
            list(
                out,
                &view::Notices::new(&client.call(Api::list_notices, &request).await?),
            )
        }
        Notice::Show { id } => {
            let request = v1::ListNoticesRequest {
                id: Some(id),
                ..Default::default()
            };
            show(out, &client.call(Api::list_notices, &request).await?)
        }
        Notice::Dismiss { id, reason } => {
            let reply = client
                .call(Api::decide_notice, &decision(id, false, reason))
                .await?;
            if reply.precedents.is_empty() {
                print_stderr(NO_LESSON);
            }
            show(out, &reply)
        }
        Notice::Escalate { id } => show(
            out,
            &client
                .call(Api::decide_notice, &decision(id, true, String::new()))
                .await?,
        ),
        Notice::Precedents { withdraw: None } => precedents(out, &all_precedents(client).await?),
        Notice::Precedents { withdraw } => {
            let request = v1::DecideNoticeRequest {
                withdraw_precedent: withdraw,
                ..decision(0, false, String::new())
            };
            let reply = client.call(Api::decide_notice, &request).await?;
            precedents(
                out,
                &Vec::from_iter(reply.precedents.iter().map(view::Precedent::new)),
            )
        }
        Notice::Replay(args) => return Box::pin(replay::run(out, client, args)).await,
        Notice::Settings => settings(
            out,
            &client.call(Api::get_triage, &v1::GetTriageRequest {}).await?,
        ),
        Notice::Configure(args) => {
            check_colleagues(client, &args).await?;
            settings(out, &client.call(Api::set_triage, &change_of(args)?).await?)
        }
    }?;
    Ok(exit_codes::OK)
}

fn list(out: Output, listed: &view::Notices) -> Result<()> {
    let text = column::text;
    let columns = [
        column::name("notice"),
        column::time("raised"),
        text("host"),
        text("status"),
        text("weight"),
        text("signals").extra(),
        text("what"),
    ];
    let table = out.rows(&listed.notices, columns, |notice| {
        let titles =
            std::collections::BTreeSet::from_iter(notice.signals.iter().map(|signal| signal.title.as_str()));
        let titles = Vec::from_iter(titles).join("; ");
        [
            notice.id.to_string(),
            moment(notice.raised_ms),
            notice.host.clone(),
            notice.incident.clone().unwrap_or_else(|| notice.status.clone()),
            notice.weight.to_string(),
            titles.clone(),
            if notice.summary.is_empty() {
                titles
            } else {
                notice.summary.clone()
            },
        ]
    });
    let more = listed.more.then(|| "There are more: raise --limit.".to_owned());
    let notes = String::from_iter(
        more.into_iter()
            .chain(listed.remarks())
            .map(|line| format!("{}\n", clean(&line))),
    );
    out.list_within("", &table, &format!("\n{notes}"), listed)
}

pub(super) async fn all_precedents(client: &mut Client) -> Result<Vec<view::Precedent>> {
    let request = v1::ListNoticesRequest {
        precedents: true,
        limit: 1,
        ..Default::default()
    };
    let reply = client.call(Api::list_notices, &request).await?;
    Ok(reply.precedents.iter().map(view::Precedent::new).collect())
}

/// The line that tells a person what their answer has taught.
pub(super) fn lesson(precedent: &view::Precedent) -> String {
    let (id, until) = (precedent.id, moment(precedent.until_ms));
    clean(&format!(
        "Precedent {id} lasts until {until}. {}",
        precedent.in_words()
    ))
}

fn precedents(out: Output, all: &[view::Precedent]) -> Result<()> {
    let text = column::text;
    let columns = [
        column::name("precedent"),
        column::time("until"),
        text("uses"),
        text("by"),
        text("reason").extra(),
        text("covers"),
    ];
    let table = out.rows(all, columns, |precedent| {
        [
            precedent.id.to_string(),
            moment(precedent.until_ms),
            precedent.uses.to_string(),
            precedent.by.clone(),
            precedent.reason.clone(),
            precedent.in_words(),
        ]
    });
    out.list_within("", &table, "", &all)
}

fn show(out: Output, reply: &v1::ListNoticesReply) -> Result<()> {
    let notice = reply.notices.first().map(view::Notice::new);
    let notice = notice.ok_or_else(|| CliError::new(exit_codes::NOT_FOUND, "there is no such notice"))?;
    let status = match (
        &notice.incident,
        notice.dismissed_by.as_ref().zip(notice.reason.as_ref()),
    ) {
        (Some(id), _) => format!("in {id}"),
        (None, Some((by, reason))) => format!("dismissed by {by}: {reason}"),
        (None, None) => notice.status.clone(),
    };
    let command = |verb: &str, run: &Option<String>| {
        run.as_ref()
            .map(|run| format!("cordon {verb} {run}"))
            .unwrap_or_default()
    };
    let alike = (notice.alike > 0).then(|| {
        format!(
            "{} signals, on hosts such as {}",
            notice.alike,
            notice.alike_hosts.join(", ")
        )
    });
    let fields = out.fields(&[
        ("notice", notice.id.to_string()),
        ("host", notice.host.clone()),
        ("status", status),
        ("weight", notice.weight.to_string()),
        ("why", notice.summary.clone()),
        ("pages at", notice.pages_at_ms.map(moment).unwrap_or_default()),
        ("story", command("trace --run", &notice.trace_run_id)),
        ("question", command("run show", &notice.question_run_id)),
        ("alike", alike.unwrap_or_default()),
    ]);
    let text = column::text;
    let columns = [
        column::time("time"),
        text("level"),
        text("rule").extra(),
        text("signal"),
        text("about"),
    ];
    let table = out.rows(&notice.signals, columns, |signal| {
        [
            signal.time_ms.map(moment).unwrap_or_default(),
            signal.level.clone(),
            signal.rule.clone(),
            signal.title.clone(),
            signal.about(),
        ]
    });
    let taught = reply.precedents.iter().map(view::Precedent::new);
    let taught = taught.map(|precedent| lesson(&precedent));
    let to_come = notice.effects_of_dismissal().map(|effect| clean(&effect));
    let remarks = taught.chain(to_come).chain(notice.remark_on_deleted_trace());
    let remarks = String::from_iter(remarks.map(|remark| format!("\n{remark}\n")));
    out.list_within(&format!("{fields}\n"), &table, &remarks, &notice)
}

/// Refuses a flag about an account that would change nothing.
async fn check_colleagues(client: &mut Client, args: &ConfigureNoticing) -> Result<()> {
    let mut seen = std::collections::BTreeSet::new();
    let mut accounts = args.ask.iter().map(|(account, _)| account).chain(&args.no_ask);
    if let Some(account) = accounts.find(|account| !seen.insert(*account)) {
        let message = format!("the account `{account}` is given twice");
        return Err(CliError::new(exit_codes::USAGE, message));
    }
    if args.no_ask.is_empty() {
        return Ok(());
    }
    let triage = client.call(Api::get_triage, &v1::GetTriageRequest {}).await?;
    let asked = triage.notices.unwrap_or_default().colleagues;
    match args.no_ask.iter().find(|account| !asked.contains_key(*account)) {
        Some(account) => {
            let message = format!("nobody is asked about the account `{account}`");
            Err(CliError::new(exit_codes::NOT_FOUND, message)
                .with_hint("`cordon notice settings` lists the accounts"))
        }
        None => Ok(()),
    }
}

fn change_of(args: ConfigureNoticing) -> Result<v1::SetTriageRequest> {
    let labels = key_values(&args.hold)?;
    let removed = args.no_ask.into_iter().map(|account| (account, String::new()));
    Ok(v1::SetTriageRequest {
        on: args.on.then_some(true),
        notices: Some(v1::NoticeSettingsChange {
            on: (args.on || args.off).then_some(args.on),
            hold: (args.hold_all || !labels.is_empty()).then_some(v1::HeldHosts { labels }),
            clear_hold: args.no_hold,
            colleagues: removed.chain(args.ask).collect(),
        }),
        request_id: request_id(),
        ..Default::default()
    })
}

fn settings(out: Output, triage: &v1::TriageSettings) -> Result<()> {
    let settings = view::NoticeSettings::new(triage.notices.as_ref().ok_or_else(|| {
        CliError::invalid("this cluster's version notices nothing by itself")
            .with_hint("upgrade all coordinators")
    })?);
    let noticing = match (settings.on, triage.on) {
        (true, true) => "on",
        (true, false) => "off, because triage is off",
        (false, _) => "off",
    };
    let hold = match &settings.hold {
        None => "on no host".to_owned(),
        Some(labels) if labels.is_empty() => "on all hosts".to_owned(),
        Some(labels) => format!("on hosts with {}", labels_text(labels)),
    };
    let colleagues = settings
        .colleagues
        .iter()
        .map(|(account, to)| format!("{to} about {account}"));
    let text = out.fields(&[
        ("noticing", noticing.to_owned()),
        ("pauses intruders", hold),
        ("asks", Vec::from_iter(colleagues).join(", ")),
    ]);
    out.one(&text, &settings)
}
