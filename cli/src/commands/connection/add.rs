//! `connection add|remove`. A connection is a folder in the coordinator's home, so no call and no log entry has a secret.

use std::{fs, path::Path, sync::Arc};

use client::Client;
use connect::{ADDED_FILE, ADDED_FOLDER};
use integration::Integration;
use serde::Serialize;
use tokio::time::timeout;

use super::{TEST_TIMEOUT, draft::Draft, form};
use crate::{
    args::{AddConnection, Global, LocalFlags},
    commands::{
        confirm::{ask_for, can_ask},
        context, documents,
        enroll_token::shell_word,
        hosts::usage,
        identity, key_values,
        local::{Local, SERVICE_HOME},
        runtime, warn,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean},
};

#[derive(Serialize)]
pub struct Added {
    pub name: String,
    folder: String,
    /// What the test verified. None: there was no test.
    tested: Option<String>,
    in_force: bool,
    #[serde(skip)]
    pub text: String,
}

client::view! {
    struct Removed(name: &str) { name: String = name.to_owned(), removed: bool = true }
}

pub fn run(out: Output, global: &Global, args: &AddConnection) -> Result<u8> {
    let local = args
        .to
        .is_none()
        .then(|| Local::find(global, &args.local))
        .transpose()?;
    // Root on a coordinator's computer is usually no operator, and needs to be none.
    let context = context(global)
        .ok()
        .filter(|_| local.as_ref().is_none_or(Local::may_run));
    let mut client = context.as_ref().map(identity::client).transpose()?;
    let added = runtime()?.block_on(add(client.as_mut(), local.as_ref(), args))?;
    out.one(&added.text, &added)?;
    Ok(exit_codes::OK)
}

/// Asks, tests and writes: for the `local` coordinator, or else into `args.to`.
pub async fn add(
    mut client: Option<&mut Client>,
    local: Option<&Local>,
    args: &AddConnection,
) -> Result<Added> {
    let kind = args.kind.to_ascii_lowercase();
    let name = args.name.clone().unwrap_or_else(|| kind.replace('_', "-"));
    check_name(&name)?;
    let parent = local
        .map(|local| local.home.join(ADDED_FOLDER))
        .or(args.to.clone());
    let folder = parent.unwrap_or_default().join(&name);
    if let Some(local) = local {
        local.refuse_if_configured(&name)?;
        local.check()?;
    }
    if folder.exists() && !(args.replace && folder.join(ADDED_FILE).exists()) {
        return Err(name_is_taken(&folder));
    }
    let integration = find_integration(client.as_deref_mut(), &kind).await?;
    let mut form = integration
        .as_deref()
        .map_or_else(|| form::of_module(&kind), form::of_integration);
    // The instructions say where the values come from, so they stand before the questions and before any error.
    if let Some(instructions) = integration
        .as_deref()
        .and_then(|integration| integration.instructions.as_deref())
    {
        instructions
            .lines()
            .for_each(|line| crate::output::print_stderr(clean(line)));
    }
    let must_notify = args.approvals || args.is_for_messages;
    // Announcements and the messages of stories name no address of their own.
    for field in form
        .iter_mut()
        .filter(|field| ["to", "settings.to"].contains(&field.key.as_str()))
    {
        field.is_required = must_notify;
    }
    let mut draft = Draft::fill(&kind, &form, &key_values(&args.set)?, can_ask())?;
    let mut no_test = args.no_test;
    let tested = loop {
        match test(&name, &draft, integration.clone(), must_notify, no_test).await {
            // Flags are in the shell's history, but typed answers would be lost.
            Err(error) if can_ask() && args.set.is_empty() => {
                warn(&Vec::from_iter(error.what.lines().map(str::to_owned)));
                no_test = correct(&name, &mut draft, &form)? || args.no_test;
            }
            tested => break tested?,
        }
    };

    let mut text = clean(
        &tested
            .as_ref()
            .map_or("Not tested.".to_owned(), |what| format!("Tested: {what}.")),
    ) + "\n";
    let mut in_force = false;
    if let Some(local) = local {
        local.as_owner(|| place(&draft, &folder, args.replace))?;
        if args.approvals {
            local.announce_approvals(&format!("webhook:{name}"))?;
        }
        in_force = local.reload_and_wait(client).await?;
        text += &match in_force {
            true => format!("The connection {name} is in force on this computer's coordinator.\n"),
            false => format!("The connection {name} is saved, but the coordinator is not running.\n"),
        };
    } else {
        place(&draft, &folder, args.replace)?;
        text += &format!(
            "Wrote {}. It has the secrets, so delete it when it is copied.\n",
            folder.display()
        );
    }
    if local.is_none_or(|local| !local.is_alone) {
        text += &format!(
            "Every coordinator needs it. Copy it to each, then run `cordon connection test {name}`:\n  \
             tar -C {} -c {name} | ssh root@HOST 'cd / && runuser -u cordon -- tar -x -C {SERVICE_HOME} \
             --one-top-level={ADDED_FOLDER} && systemctl reload cordon-coordinator'\n",
            shell_word(&folder.with_file_name("").display().to_string())
        );
    }
    Ok(Added {
        name,
        folder: folder.display().to_string(),
        tested,
        in_force,
        text,
    })
}

pub fn remove(out: Output, global: &Global, name: &str, flags: &LocalFlags) -> Result<u8> {
    check_name(name)?;
    let local = Local::find(global, flags)?;
    let folder = local.home.join(ADDED_FOLDER).join(name);
    if !folder.join(ADDED_FILE).exists() {
        local.refuse_if_configured(name)?;
        return Err(CliError::new(
            exit_codes::NOT_FOUND,
            format!("this coordinator has no connection {name}"),
        )
        .with_hint("`cordon connection list` shows the names"));
    }
    local.stop_announcing(&format!("webhook:{name}"))?;
    local.as_owner(|| {
        fs::remove_dir_all(&folder).map_err(|error| CliError::file("remove", &folder, &error))
    })?;
    local.reload()?;
    let text = format!(
        "The connection {name} is removed from this computer's coordinator. `cordon status` names playbooks that lack it.\n"
    );
    out.one(&text, &Removed::new(name))?;
    Ok(exit_codes::OK)
}

fn name_is_taken(folder: &Path) -> CliError {
    CliError::new(
        exit_codes::REFUSED,
        format!("{} exists already", folder.display()),
    )
    .with_hint("choose another name with `--name`; `--replace` replaces a connection")
}

fn check_name(name: &str) -> Result<()> {
    let wrong = |_| {
        usage(format!(
            "`{name}` is not a valid name: expected 1 to 63 characters of a-z, 0-9 and -"
        ))
    };
    name.parse::<engine::id::AgentId>().map(drop).map_err(wrong)
}

/// The published integration, or else the library's. None: the kind is written in Rust.
async fn find_integration(client: Option<&mut Client>, kind: &str) -> Result<Option<Arc<Integration>>> {
    if connect::is_module(kind) {
        return Ok(None);
    }
    if let Some(client) = client {
        match documents::fetch(client, "integration", kind).await {
            Ok(published) => {
                let compiled = integration::compile(&published.text);
                return Ok(Some(Arc::new(
                    compiled.map_err(|problems| CliError::invalid(problems.to_string()))?,
                )));
            }
            Err(error) if error.exit_code == exit_codes::NOT_FOUND => {}
            Err(error) => return Err(error),
        }
    }
    integration::library::find(kind).map(Some).ok_or_else(|| {
        let hint = expr::nearest::hint(
            kind,
            Vec::from_iter(integration::library::names()).iter().copied(),
        );
        CliError::new(
            exit_codes::NOT_FOUND,
            format!("there is no kind `{kind}`; {hint}"),
        )
        .with_hint("`--help` names the other kinds. A published integration needs an operator's context. If no service runs the coordinator, also use `--to`")
    })
}

/// Opens the connection as a coordinator does, and runs its test from this computer.
async fn test(
    name: &str,
    draft: &Draft,
    integration: Option<Arc<Integration>>,
    must_notify: bool,
    no_test: bool,
) -> Result<Option<String>> {
    let (connections, _folder) = draft.open(name, integration, &format!("{name} was not added"))?;
    let connector = match must_notify {
        true => connections.provider(name, connect::NOTIFY),
        false => connections.get(name),
    };
    let connector = connector.map_err(|error| CliError::invalid(error.message))?;
    if no_test {
        return Ok(None);
    }
    let why = match timeout(TEST_TIMEOUT, connector.preflight()).await {
        Ok(Ok(verified)) => return Ok(Some(verified)),
        Ok(Err(error)) => format!("{}: {error}", error.code),
        Err(_) => format!("no answer within {TEST_TIMEOUT:?}"),
    };
    Err(CliError::new(
        exit_codes::FAILED,
        format!("{name} was not added, because its test failed: {why}"),
    )
    .with_hint("correct it, or add `--no-test` if this computer cannot reach the system now"))
}

/// Asks how to go on after a failed test. True: the connection is kept without a test.
fn correct(name: &str, draft: &mut Draft, form: &[form::Field]) -> Result<bool> {
    let keys = Vec::from_iter(form.iter().map(|field| field.key.as_str())).join(", ");
    let about = format!("`test` again, `keep` it untested, `stop`, or change one of {keys}");
    loop {
        match ask_for("next", &about, "test")?.as_str() {
            "test" => return Ok(false),
            "keep" => return Ok(true),
            "stop" => return Err(CliError::new(exit_codes::FAILED, format!("{name} was not added"))),
            key => {
                if let Some(field) = form.iter().find(|field| field.key == key) {
                    return draft.ask(field).map(|()| false);
                }
            }
        }
    }
}

/// Writes beside the folder first, so that a coordinator never reads half of a connection. Somebody else may have
/// taken the name during the questions and the test.
fn place(draft: &Draft, folder: &Path, may_replace: bool) -> Result<()> {
    let parent = folder.with_file_name("");
    let failed = |error| CliError::file("write", folder, &error);
    fs::create_dir_all(&parent).map_err(failed)?;
    let hidden = tempfile::Builder::new()
        .prefix(".")
        .tempdir_in(&parent)
        .map_err(failed)?;
    let (new, old) = (hidden.path().join("new"), hidden.path().join("old"));
    draft.write(&new)?;
    if may_replace && folder.exists() {
        fs::rename(folder, &old).map_err(failed)?;
    }
    if let Err(error) = fs::rename(&new, folder) {
        if old.exists() {
            fs::rename(&old, folder).map_err(failed)?;
        } else if folder.exists() {
            return Err(name_is_taken(folder));
        }
        return Err(failed(error));
    }
    os::sync_folder(&parent).map_err(failed)
}
