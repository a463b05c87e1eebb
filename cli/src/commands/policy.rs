//! `policy show|set`.

use client::{Api, Client, request_id};
use proto::v1::{GetPolicyReply, GetPolicyRequest, Policy, SetPolicyRequest};

use super::{online, policy_test, user::ROLES_OFF, with_client};
use crate::{
    args::{self, Global, SetPolicy},
    error::{CliError, Result},
    exit_codes,
    output::{Output, print_stderr},
    shape,
};

pub fn run(out: Output, global: &Global, command: args::Policy) -> Result<u8> {
    match command {
        args::Policy::Show => with_client(global, async |client| show(out, client).await),
        args::Policy::Set(args) => online(global, set, args),
        args::Policy::Test { person, command } => policy_test::run(global, &person, &command),
    }
}

async fn show(out: Output, client: &mut Client) -> Result<u8> {
    let reply = client.call(Api::get_policy, &GetPolicyRequest {}).await?;
    print(out, &reply)
}

async fn set(out: Output, client: &mut Client, args: SetPolicy) -> Result<u8> {
    let change = Policy {
        approver_roles: args.approver_roles,
        fleet_percent: args.fleet_percent,
        expires_ms: args.expires,
        hosts_per_run: args.hosts_per_run,
        hosts_per_hour: args.hosts_per_hour,
        hosts_isolated: args.hosts_isolated,
    };
    if change == Policy::default() {
        return Err(CliError::new(exit_codes::USAGE, "no setting is given")
            .with_hint("`cordon policy set --help` lists them"));
    }
    let request = SetPolicyRequest {
        change: Some(change),
        reason: args.reason,
        request_id: request_id(),
    };
    let reply = client.call(Api::set_policy, &request).await?;
    print(out, &reply)
}

fn print(out: Output, reply: &GetPolicyReply) -> Result<u8> {
    let text = match reply.policy.as_ref().filter(|_| !reply.roles_off) {
        Some(policy) => in_words(out, policy, reply),
        None => format!("Roles are {ROLES_OFF}.\n"),
    };
    out.one(&text, &shape::policy(reply))?;
    if !reply.roles_off && reply.approvers.len() < 2 {
        print_stderr("warning: fewer than two people can approve; `cordon user grant` gives a role");
    }
    Ok(exit_codes::OK)
}

fn in_words(out: Output, policy: &Policy, reply: &GetPolicyReply) -> String {
    let approvers = match reply.approvers.is_empty() {
        true => "nobody".to_owned(),
        false => reply.approvers.join(", "),
    };
    let fields = out.fields(&[
        (
            "fleet percent",
            format!("{} % with one run", policy.fleet_percent()),
        ),
        ("hosts per run", policy.hosts_per_run().to_string()),
        (
            "hosts per hour",
            format!("{} ({} used)", policy.hosts_per_hour(), reply.hosts_last_hour),
        ),
        (
            "hosts isolated",
            format!("{} ({} used)", policy.hosts_isolated(), reply.hosts_isolated),
        ),
        ("approver roles", policy.approver_roles.join(" or ")),
        ("approvers", approvers),
        (
            "expires",
            format!("after {}", catalogue::format_duration(policy.expires_ms())),
        ),
    ]);
    format!(
        "Two people besides the requester must approve anything that destroys, changes a critical host, \
         or exceeds a limit.\n\n{fields}"
    )
}
