//! `up` and `down`: a real cluster of one coordinator, in a folder of this computer.
//!
//! The folder is that of `cordon init`, so every offline command works on it.

mod address;
mod moving;
pub(super) mod process;

use std::{
    env,
    path::{Path, PathBuf},
};

use certs::{
    Roots, files,
    init::{self, Cluster},
};
use client::{Client, context::IdentityLocation};
use proto::v1::CreateEnrollTokenRequest;
use serde::Serialize;

use self::process::Coordinator;
use super::{enroll_token, passphrase, with_client};
use crate::{
    args::{Global, Up, UpFolder},
    error::{CliError, Result},
    exit_codes,
    output::Output,
};

/// The name of the first coordinator.
const MEMBER: &str = "c1";
/// Has the operator's name, and marks the folder as made by `up`. In a folder of `init` the first coordinator is meant
/// for another machine, and a second copy of it could vote twice.
const OPERATOR_FILE: &str = "up-operator";
/// How long the token for the first host lasts.
const TOKEN_TTL_MS: u64 = 60 * 60 * 1_000;

#[derive(Serialize)]
struct Started {
    dir: String,
    cluster_id: String,
    operator: String,
    endpoint: String,
    config: String,
    approvers_needed: u32,
    /// The command for the first host, while there is none.
    enroll_command: Option<String>,
}

#[derive(Serialize)]
struct Stopped {
    dir: String,
    was_running: bool,
}

/// Makes the cluster if it is new, renews the operator's certificate, and starts the coordinator unless it runs.
pub fn up(out: Output, global: &Global, args: &Up) -> Result<u8> {
    let dir = folder(&args.folder)?;
    let mut location = IdentityLocation::find(global.config.as_deref(), global.context.as_deref())?;
    refuse_other_cluster(&location, &dir)?;
    let (mut cluster, operator) = match dir.join(OPERATOR_FILE).exists() {
        true => open(&dir, args)?,
        false => create(&dir, args)?,
    };
    moving::correct_address(&dir, &mut cluster, args.address.as_deref(), &mut location)?;
    set_up_operator(&dir, &cluster, &operator, &mut location)?;
    let state = Coordinator::of(&dir).start()?;

    let member = &cluster.members[0];
    let started = Started {
        dir: dir.display().to_string(),
        endpoint: member.endpoint(member.operator_port),
        cluster_id: cluster.id,
        operator,
        config: location.config.display().to_string(),
        approvers_needed: 0,
        enroll_command: None,
    };
    with_client(global, async |client| {
        let approvers_needed = approvers_needed(client, args).await?;
        // Also without `--address`, to finish a correction that was interrupted.
        if cluster.members.len() == 1 {
            moving::announce(client, member).await?;
        }
        let enroll_command = first_host_command(client).await?;
        let started = Started {
            enroll_command,
            approvers_needed,
            ..started
        };
        out.one(&describe(&started, &state, global), &started)?;
        Ok(exit_codes::OK)
    })
}

/// Stops the coordinator. Everything stays in its folder.
pub fn down(out: Output, args: &UpFolder) -> Result<u8> {
    let dir = folder(args)?;
    if !dir.join(OPERATOR_FILE).exists() {
        let what = format!("{} has no cluster of `cordon up`", dir.display());
        return Err(
            CliError::new(exit_codes::NOT_FOUND, what).with_hint("name its folder: `cordon down DIR`")
        );
    }
    let was_running = Coordinator::of(&dir).stop()?;
    let text = match was_running {
        true => "Stopped the coordinator. `cordon up` starts it again.\n",
        false => "The coordinator was not running.\n",
    };
    let dir = dir.display().to_string();
    out.one(text, &Stopped { dir, was_running })?;
    Ok(exit_codes::OK)
}

pub(super) fn folder(args: &UpFolder) -> Result<PathBuf> {
    if !cfg!(target_os = "linux") {
        return Err(CliError::new(exit_codes::USAGE, "coordinators run only on Linux")
            .with_hint("run this on the coordinator's computer"));
    }
    let variable = |name| {
        env::var_os(name)
            .filter(|value| !value.is_empty())
            .map(PathBuf::from)
    };
    let data = variable("XDG_DATA_HOME").or_else(|| Some(variable("HOME")?.join(".local/share")));
    let dir = args.dir.clone().or(data.map(|data| data.join("cordon")));
    let dir =
        dir.ok_or_else(|| CliError::new(exit_codes::USAGE, "$HOME is not set: name the cluster's folder"))?;
    std::path::absolute(&dir).map_err(|error| CliError::file("find", &dir, &error))
}

/// The identity for another cluster must never be overwritten.
fn refuse_other_cluster(location: &IdentityLocation, dir: &Path) -> Result<()> {
    if location.endpoints.is_empty() || trusts_cluster(location, dir) {
        return Ok(());
    }
    let what = format!(
        "the context in {} belongs to another cluster than {}",
        location.config.display(),
        dir.display()
    );
    Err(CliError::new(exit_codes::REFUSED, what)
        .with_hint("name that cluster's folder, or add a context for this one: `cordon up --context lab`"))
}

/// During a rotation the context trusts two CAs, and after it only one that the folder may not have adopted yet.
fn trusts_cluster(location: &IdentityLocation, dir: &Path) -> bool {
    let cas = ["ca", certs::rotation::NEXT].map(|name| Roots::load(&dir.join(name).join("coordinator.crt")));
    Roots::load(&location.roots)
        .is_ok_and(|trusted| cas.iter().flatten().any(|ca| trusted.contains_key(&ca.pin())))
}

fn create(dir: &Path, args: &Up) -> Result<(Cluster, String)> {
    let address = args.address.clone().map_or_else(address::of_this_computer, Ok)?;
    let operator = args.operator.as_deref().unwrap_or("admin");
    // One person is all that a new cluster of `up` has.
    let approvers = args.approvers.unwrap_or(0);
    let member = format!("{MEMBER}={address}").parse()?;
    // The address is part of the cluster, so a wrong one must be found before the cluster is made.
    address::check_host(&member)?;
    address::check_ports(&member)?;
    let cluster = init::create_with_approvers(
        dir,
        init::TRUST_DOMAIN_DEFAULT,
        vec![member],
        operator,
        Some(approvers),
    )?;
    files::create_new(&dir.join(OPERATOR_FILE), operator.as_bytes(), files::PUBLIC_MODE).map_err(invalid)?;
    Ok((cluster, operator.to_owned()))
}

fn open(dir: &Path, args: &Up) -> Result<(Cluster, String)> {
    let cluster = init::load(dir)?;
    let operator = CliError::read("read", &dir.join(OPERATOR_FILE))?
        .trim()
        .to_owned();
    let first = cluster.members.first();
    let first =
        first.ok_or_else(|| CliError::invalid(format!("{}/cluster.toml has no member", dir.display())))?;
    let endpoint = first.endpoint(first.operator_port);
    if args.operator.as_ref().is_some_and(|asked| *asked != operator) {
        let what = format!(
            "the cluster in {} was made at {endpoint} for {operator}",
            dir.display()
        );
        return Err(CliError::new(exit_codes::REFUSED, what)
            .with_hint("leave out `--operator`, or name another folder for a new cluster"));
    }
    Ok((cluster, operator))
}

fn set_up_operator(dir: &Path, cluster: &Cluster, name: &str, location: &mut IdentityLocation) -> Result<()> {
    let kept = certs::person::passphrase_in_use(&location.identity, &passphrase::ask)?;
    let (home, mut identity) = init::issue_operator_for(dir, cluster, name, certs::OPERATOR_VALIDITY, true)?;
    if kept.is_some() {
        // The cluster's folder has a copy of the key.
        identity = identity.with_passphrase(kept);
        identity.save(&home.join("identity")).map_err(invalid)?;
    }
    let roots = Roots::load(&home.join("roots/coordinator.pem")).map_err(invalid)?;
    identity.save(&location.identity).map_err(invalid)?;
    if let Some(folder) = location.roots.parent() {
        std::fs::create_dir_all(folder).map_err(|error| CliError::file("make", folder, &error))?;
    }
    if !trusts_cluster(location, dir) {
        roots.save(&location.roots).map_err(invalid)?;
    }
    let endpoints: Vec<String> = cluster
        .members
        .iter()
        .map(|member| member.endpoint(member.operator_port))
        .collect();
    location.complete(&endpoints, &cluster.trust_domain)?;
    Ok(location.add_endpoints(&endpoints)?)
}

/// The policy's number of approvers. `--approvers` must not seem to have changed it in an existing cluster.
async fn approvers_needed(client: &mut Client, args: &Up) -> Result<u32> {
    let reply = client
        .call(client::Api::get_policy, &proto::v1::GetPolicyRequest {})
        .await?;
    let needed = reply.policy.and_then(|policy| policy.approvers);
    let needed = needed.unwrap_or(engine::access::APPROVERS_DEFAULT);
    if let Some(asked) = args.approvers.filter(|asked| *asked != needed) {
        let what = format!("the cluster is up, but it exists already with `--approvers {needed}`");
        return Err(CliError::new(exit_codes::REFUSED, what).with_hint(format!(
            "change that with `cordon policy set --approvers {asked} --reason ...`"
        )));
    }
    super::warn(&reply.team_warnings);
    Ok(needed)
}

/// Also shows that the cluster serves: a read needs a leader.
async fn first_host_command(client: &mut Client) -> Result<Option<String>> {
    let request = proto::v1::ListAgentsRequest {
        limit: 1,
        ..Default::default()
    };
    let agents = client.call(client::Api::list_agents, &request).await?;
    if !agents.agents.is_empty() {
        return Ok(None);
    }
    let request = CreateEnrollTokenRequest {
        uses: 1,
        ttl_ms: TOKEN_TTL_MS,
        ..Default::default()
    };
    Ok(Some(enroll_token::command(
        &enroll_token::create(client, request).await?,
    )))
}

fn describe(started: &Started, state: &process::State, global: &Global) -> String {
    let Started {
        dir,
        operator,
        endpoint,
        config,
        ..
    } = started;
    let first = match state {
        process::State::Started => "Started the coordinator at",
        process::State::WasRunning => "The coordinator was already running at",
        process::State::Moved => "The cluster's coordinators are services now. The first was at",
    };
    let mut text = format!(
        "{first} {endpoint}.\n\
         You are {operator}. Your certificate lasts 90 days; `cordon up` renews it.\n  \
           cluster's folder    {dir}\n  \
           your configuration  {config}\n"
    );
    if let Some(name) = &global.context {
        text += &format!("  your context        --context {name}\n");
    }
    let meaning = super::policy::meaning_of(started.approvers_needed);
    text += &format!("{meaning}\n`cordon policy set --approvers` changes that.\n");
    if *state != process::State::Moved {
        text += "`cordon down` stops it. It does not start by itself after a reboot.\n";
    }
    if let Some(command) = &started.enroll_command {
        text += &format!(
            "\nNext, run `cordon setup`. It connects your chat, and writes the script that enrols hosts.\n\
             Or, within an hour, as root on one host that has the agent installed:\n\n  {command}\n  \
             systemctl enable --now cordon-agent\n"
        );
    }
    text
}

fn invalid(error: impl ToString) -> CliError {
    CliError::invalid(error.to_string())
}
