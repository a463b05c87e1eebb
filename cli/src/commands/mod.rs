//! One file per noun of the command line.

mod action;
mod agent;
mod allowlist;
mod approval;
mod audit;
mod cacao;
mod cluster;
mod confirm;
mod connection;
mod constant;
mod documents;
mod enroll_token;
mod event;
mod evidence;
mod explain;
mod hook;
mod hunt;
mod incident;
mod inputs;
mod integration;
mod keys;
mod lists;
mod mapping;
mod offline;
mod plan;
mod playbook;
mod playbook_test;
mod policy;
mod policy_test;
mod published;
mod revocation;
mod role;
mod rollback;
mod ruleset;
mod run;
mod run_commands;
mod source;
mod status;
mod stop;
mod submission;
mod timeline;
mod trigger;
mod user;
mod watch;
mod why;

use std::collections::HashMap;

use certs::Role;
use clap::CommandFactory;

use crate::{
    args::{self, Auth, Cli, Command, Coordinator, Global, Operator, Playbook, Policy},
    client::Client,
    config,
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, print_stderr},
};

/// Runs one command; the answer is the exit code.
///
/// # Errors
/// The command failed.
pub fn run(cli: Cli) -> Result<u8> {
    let out = Output::new(cli.global.output);
    let global = &cli.global;
    match cli.command {
        Command::Init(args) => offline::init(out, &args),
        Command::Operator(Operator::Issue { dir, name }) => offline::operator(out, &dir, &name),
        Command::Operator(Operator::Sign(args)) => keys::sign(out, &args),
        Command::Operator(Operator::Revoke(args)) => online(global, async |mut client| {
            revocation::revoke(out, &mut client, Role::Operator, args).await
        }),
        Command::Coordinator(Coordinator::Issue {
            dir,
            name,
            add,
            replace,
        }) => offline::coordinator(out, &dir, name.as_deref(), add.as_deref(), replace.as_deref()),
        Command::Coordinator(Coordinator::Revoke(args)) => online(global, async |mut client| {
            revocation::revoke(out, &mut client, Role::Coordinator, args).await
        }),
        Command::Auth(Auth::Request { to }) => keys::request(out, global, to.as_deref()),
        Command::Auth(Auth::Install { file, key_file }) => {
            keys::install(out, global, &file, key_file.as_deref())
        }
        Command::Auth(Auth::Whoami) => {
            online(global, async |mut client| user::whoami(out, &mut client).await)
        }
        Command::Auth(Auth::Revocations) => online(global, async |mut client| {
            revocation::list(out, &mut client).await
        }),
        Command::User(command) => online(global, async |mut client| {
            user::run(out, &mut client, command).await
        }),
        Command::Policy(Policy::Show) => {
            online(global, async |mut client| policy::show(out, &mut client).await)
        }
        Command::Policy(Policy::Set(args)) => online(global, async |mut client| {
            policy::set(out, &mut client, args).await
        }),
        Command::Policy(Policy::Test { person, command }) => policy_test::run(global, &person, &command),
        Command::Stop(args) => online(global, async |mut client| stop::run(out, &mut client, args).await),
        Command::Playbook(Playbook::Validate { playbooks }) => playbook::validate(out, &playbooks),
        Command::Playbook(Playbook::Import(args)) => cacao::import(out, &args),
        Command::Playbook(Playbook::Export(args)) => cacao::export(out, &args),
        Command::Playbook(Playbook::Test {
            files,
            case,
            coverage,
            min_coverage,
        }) => playbook_test::run(
            out,
            &files,
            &playbook_test::TestOptions {
                case: case.as_deref(),
                coverage,
                min_coverage,
            },
        ),
        Command::Playbook(Playbook::Schema) => playbook::schema(out),
        Command::Playbook(Playbook::Graph {
            playbook,
            format,
            run: None,
        }) if !published::is_published(&playbook) => {
            playbook::graph(out, &playbook, &playbook::read(&playbook)?, format, None)
        }
        Command::Playbook(Playbook::Graph {
            playbook,
            format,
            run,
        }) => online(global, async |mut client| {
            let yaml = published::text(&mut client, &playbook).await?;
            let run = match run {
                Some(id) => Some(run::get(&mut client, id).await?),
                None => None,
            };
            playbook::graph(out, &playbook, &yaml, format, run.as_ref())
        }),
        Command::Playbook(Playbook::Plan(args)) => online(global, async |mut client| {
            plan::plan(out, &mut client, &args).await
        }),
        Command::Playbook(Playbook::Publish { playbook, note }) => online(global, async |mut client| {
            published::publish(out, &mut client, &playbook, note).await
        }),
        Command::Playbook(Playbook::List) => online(global, async |mut client| {
            published::list(out, &mut client, "").await
        }),
        Command::Playbook(Playbook::History { name }) => online(global, async |mut client| {
            published::list(out, &mut client, &name).await
        }),
        Command::Playbook(Playbook::Show { name }) if name.starts_with(playbook::LIBRARY) => {
            published::show_offline(out, &name)
        }
        Command::Playbook(Playbook::Show { name }) => online(global, async |mut client| {
            published::show(out, &mut client, &name).await
        }),
        Command::Playbook(Playbook::Diff { from, to }) => match published::diff_offline(out, &from, &to) {
            Some(done) => done,
            None => online(global, async |mut client| {
                published::diff(out, &mut client, &from, &to).await
            }),
        },
        Command::Explain { code } => explain::run(out, code.as_deref()),
        Command::Action(command) => action::run(out, &command),
        #[cfg(feature = "demo")]
        Command::Demo(args) => Ok(crate::demo::run(&args)),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "cordon", &mut script);
            out.print(&String::from_utf8_lossy(&script))?;
            Ok(exit_codes::OK)
        }
        Command::Integration(command) => integration::run(out, global, command),
        Command::Hunt(args) => hunt::run(out, global, &args),
        Command::Status => online(global, async |mut client| status::run(out, &mut client).await),
        Command::Agent(command) => online(global, async |mut client| {
            agent::run(out, &mut client, command).await
        }),
        Command::EnrollToken(command) => online(global, async |mut client| {
            enroll_token::run(out, &mut client, command).await
        }),
        Command::Run(command) => online(global, async |mut client| {
            run::run(out, &mut client, command).await
        }),
        Command::Event(args::Event::Send(args)) => online(global, async |mut client| {
            event::send(out, &mut client, args).await
        }),
        Command::Event(args::Event::Test(args)) => online(global, async |mut client| {
            event::test::run(out, &mut client, args).await
        }),
        Command::Hook(command) => online(global, async |mut client| {
            hook::run(out, &mut client, command).await
        }),
        Command::Mapping(command) => mapping::run(out, global, command),
        Command::Event(args::Event::Search(args)) => online(global, async |mut client| {
            event::search::run(out, &mut client, args).await
        }),
        Command::Source(command) => online(global, async |mut client| {
            source::run(out, &mut client, command).await
        }),
        Command::Trigger(command) => online(global, async |mut client| {
            trigger::run(out, &mut client, command).await
        }),
        Command::Evidence(command) => online(global, async |mut client| {
            evidence::run(out, &mut client, command).await
        }),
        Command::Cluster(command) => online(global, async |mut client| {
            cluster::run(out, &mut client, command).await
        }),
        Command::Approval(command) => online(global, async |mut client| {
            approval::run(out, &mut client, command).await
        }),
        Command::Connection(command) => online(global, async |mut client| {
            connection::run(out, global, &mut client, command).await
        }),
        Command::Incident(command) => online(global, async |mut client| {
            incident::run(out, &mut client, command).await
        }),
        Command::Allowlist(command) => online(global, async |mut client| {
            allowlist::run(out, &mut client, command).await
        }),
        Command::Constant(command) => online(global, async |mut client| {
            constant::run(out, &mut client, command).await
        }),
        Command::Ruleset(command) => online(global, async |mut client| {
            ruleset::run(out, &mut client, command).await
        }),
        Command::Role(command) => online(global, async |mut client| {
            role::run(out, &mut client, command).await
        }),
        Command::Audit(command) => online(global, async |mut client| {
            audit::run(out, &mut client, command).await
        }),
    }
}

/// Reads the configuration and runs a command that talks to the cluster.
fn online(global: &Global, command: impl AsyncFnOnce(Client) -> Result<u8>) -> Result<u8> {
    let context = config::load(global.config.as_deref(), global.context.as_deref())?;
    let client = Client::new(&context)?;
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| CliError::new(exit_codes::INTERNAL, format!("cannot start: {error}")))?
        .block_on(command(client))
        .or_else(|error| approval::report_waiting(Output::new(global.output), error))
}

fn warn(warnings: &[String]) {
    for warning in warnings {
        print_stderr(format_args!("warning: {}", clean(warning)));
    }
}

/// Warns if a value is used in another form because it was given defanged.
fn warn_refanged(what: &str, given: &serde_json::Value, canonical: &serde_json::Value) {
    if let Some(summary) = values::summarize_refanged(&values::refanged_texts(given, canonical)) {
        warn(&[format!("{what} is {summary}")]);
    }
}

/// Warns if the coordinator will refang a label's value.
fn warn_refanged_label(key: &str, value: &str) {
    let canonical = values::canonical_label(value.trim());
    warn_refanged(&format!("label {key}"), &value.into(), &canonical.into());
}

/// `KEY=VALUE` arguments as a map; a key given twice is an error.
fn key_values(given: &[String]) -> Result<HashMap<String, String>> {
    let mut map = HashMap::new();
    for text in given {
        let (key, value) = text
            .split_once('=')
            .filter(|(key, _)| !key.is_empty())
            .ok_or_else(|| CliError::new(exit_codes::USAGE, format!("`{text}` is not KEY=VALUE")))?;
        if map.insert(key.to_owned(), value.to_owned()).is_some() {
            return Err(CliError::new(
                exit_codes::USAGE,
                format!("`{key}` is given twice"),
            ));
        }
    }
    Ok(map)
}

/// Labels for a table's cell, in order.
fn labels_text(labels: &HashMap<String, String>) -> String {
    let mut labels: Vec<String> = labels
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    labels.sort();
    labels.join(",")
}

fn yes(value: bool) -> String {
    if value { "yes" } else { "no" }.to_owned()
}
