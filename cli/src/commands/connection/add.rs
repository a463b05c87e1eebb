//! `connection add`: asks for a connection, tests it, and puts it into the cluster or into files.

use std::path::{Path, PathBuf};

use adhoc::connections::{self, Draft, Form, Options, Outcome, TEST_TIMEOUT};
use client::{Api, Client};
use connect::{ADDED_FILE, ADDED_FOLDER};
use proto::v1::{ListConnectionsRequest, Storing};
use serde::Serialize;
use tokio::time::timeout;

use super::{check_name, client_if_any, in_files, questions};
use crate::{
    args::{AddConnection, Global, LocalFlags},
    commands::{
        confirm::can_ask,
        enroll_token::shell_word,
        key_values,
        local::{Local, SERVICE_HOME},
        runtime, warn,
    },
    error::{CliError, Result},
    exit_codes,
    output::{Output, clean, print_stderr},
};

const ABOUT_BACKUPS: &str = "\
The first backup begins now, and `cordon status` says if backups fail. A restore needs two things that no backup contains,
so keep them on another computer: the passphrase, and the cluster's keys. See docs/guides/backup.md#what-a-restore-needs.
";

#[derive(Serialize)]
pub struct Added {
    pub name: String,
    /// Empty if the cluster stores it.
    folder: String,
    /// What the test verified. None: there was no test.
    tested: Option<String>,
    in_force: bool,
    is_stored: bool,
    /// Other coordinators exist, and do not have it.
    #[serde(skip)]
    pub is_missing_elsewhere: bool,
    #[serde(skip)]
    pub text: String,
}

/// Where a new connection goes.
enum Place {
    Cluster,
    /// The files of this computer's coordinator.
    Local(Local),
    /// The folder of `--to`.
    Folder(PathBuf),
}

pub fn run(out: Output, global: &Global, args: &AddConnection) -> Result<u8> {
    let local = Local::find(global, &args.local).ok();
    let mut client = client_if_any(global, local.as_ref())?;
    let added = runtime()?.block_on(add(client.as_mut(), global, &args.local, args))?;
    out.one(&added.text, &added)?;
    Ok(exit_codes::OK)
}

/// Asks, tests and stores. `flags` say where this computer's coordinator is.
pub async fn add(
    mut client: Option<&mut Client>,
    global: &Global,
    flags: &LocalFlags,
    args: &AddConnection,
) -> Result<Added> {
    let kind = args.kind.to_ascii_lowercase();
    let name = args.name.clone().unwrap_or_else(|| kind.replace('_', "-"));
    check_name(&name)?;
    let mut place = match &args.to {
        Some(folder) => Place::Folder(folder.clone()),
        None => {
            choose_place(
                client.as_deref_mut(),
                Local::find(global, flags),
                &name,
                args.replace,
            )
            .await?
        }
    };
    place.check(&name, args.replace)?;
    let mut form = Form::of(client.as_deref_mut(), &kind).await?;
    // The instructions say where the values come from, so they stand before the questions and before any error.
    for line in form.instructions().unwrap_or_default().lines() {
        print_stderr(clean(line));
    }
    let mut options = Options {
        may_replace: args.replace,
        announces_approvals: args.approvals,
        must_notify: args.approvals || args.is_for_messages,
        skips_test: args.no_test,
    };
    form.require_recipient(options.must_notify);
    let mut draft = questions::fill(&kind, &form.fields, &key_values(&args.set)?, can_ask())?;
    // Without a coordinator on this computer, the cluster's refusal says what to do.
    if matches!(place, Place::Cluster)
        && draft.needs_coordinator_files()
        && let Ok(local) = Local::find(global, flags)
    {
        refuse_if_stored(client.as_deref_mut(), &name).await?;
        place = Place::Local(local);
        place.check(&name, args.replace)?;
    }

    let tested = loop {
        let attempt = match (&place, client.as_deref_mut()) {
            (Place::Cluster, Some(client)) => store(client, &name, &draft, options).await,
            _ => test_here(&name, &draft, &form, options).await,
        };
        let can_correct =
            |error: &CliError| matches!(error.exit_code, exit_codes::FAILED | exit_codes::INVALID);
        match attempt {
            // Flags are in the shell's history, but typed answers would be lost.
            Err(error) if can_ask() && args.set.is_empty() && can_correct(&error) => {
                warn(&Vec::from_iter(error.what.lines().map(str::to_owned)));
                options.skips_test = questions::correct(&name, &mut draft, &form.fields)? || args.no_test;
            }
            attempt => break attempt?,
        }
    };
    let about_test = tested
        .as_ref()
        .map_or("Not tested.".to_owned(), |what| format!("Tested: {what}."));
    let mut added = Added {
        folder: place.folder(&name).unwrap_or_default().display().to_string(),
        name,
        tested,
        in_force: false,
        is_stored: false,
        is_missing_elsewhere: false,
        text: clean(&about_test) + "\n",
    };
    match &place {
        Place::Cluster => {
            (added.in_force, added.is_stored) = (true, true);
            added.text += &format!(
                "The connection {} is stored in the cluster, and in force.\n",
                added.name
            );
        }
        Place::Local(local) => write_locally(client, local, &draft, options, &mut added).await?,
        Place::Folder(parent) => write_for_copying(parent, &draft, options, &mut added)?,
    }
    if kind == connect::backup::KIND && added.in_force {
        added.text += ABOUT_BACKUPS;
    }
    Ok(added)
}

/// The cluster is preferred. But whoever can write a coordinator's files needs no approvers for them, and a connection
/// that is in those files is replaced there.
async fn choose_place(
    client: Option<&mut Client>,
    local: Result<Local>,
    name: &str,
    may_replace: bool,
) -> Result<Place> {
    let Some(client) = client else {
        return local.map(Place::Local);
    };
    let listed = match client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await
    {
        Ok(listed) => listed,
        // The owner of the files needs neither a role nor a working cluster.
        Err(error) => return local.map(Place::Local).map_err(|_| error.into()),
    };
    let present = listed
        .connections
        .iter()
        .find(|connection| connection.name == name);
    if present.is_some_and(|connection| connection.is_stored) {
        if !may_replace {
            return Err(CliError::new(
                exit_codes::REFUSED,
                format!("the connection {name} exists already"),
            )
            .with_hint("choose another name with `--name`; `--replace` replaces a connection"));
        }
        return Ok(Place::Cluster);
    }
    match (listed.storing(), local) {
        (Storing::AtOnce, _) if present.is_none() => Ok(Place::Cluster),
        (_, Ok(local)) => Ok(Place::Local(local)),
        // If this person cannot store it, the cluster's refusal says why.
        (_, Err(_)) => Ok(Place::Cluster),
    }
}

/// A stored connection would hide the one in files.
async fn refuse_if_stored(client: Option<&mut Client>, name: &str) -> Result<()> {
    let Some(client) = client else { return Ok(()) };
    let listed = client
        .call(Api::list_connections, &ListConnectionsRequest {})
        .await?;
    if !listed
        .connections
        .iter()
        .any(|connection| connection.name == name && connection.is_stored)
    {
        return Ok(());
    }
    let what =
        format!("the new {name} needs the coordinator's own files, but the cluster stores the present one");
    Err(CliError::new(exit_codes::REFUSED, what)
        .with_hint(format!("first run `cordon connection remove {name}`")))
}

impl Place {
    fn folder(&self, name: &str) -> Option<PathBuf> {
        match self {
            Place::Cluster => None,
            Place::Local(local) => Some(local.home.join(ADDED_FOLDER).join(name)),
            Place::Folder(parent) => Some(parent.join(name)),
        }
    }

    /// Fails before the questions if the files would not take the connection.
    fn check(&self, name: &str, may_replace: bool) -> Result<()> {
        if let Place::Local(local) = self {
            local.refuse_if_configured(name)?;
            local.check()?;
        }
        match self.folder(name) {
            Some(folder) if folder.exists() && !(may_replace && folder.join(ADDED_FILE).exists()) => {
                Err(in_files::name_is_taken(&folder))
            }
            _ => Ok(()),
        }
    }
}

async fn store(client: &mut Client, name: &str, draft: &Draft, options: Options) -> Result<Option<String>> {
    match connections::store(client, name, draft, options).await? {
        Outcome::Stored(tested) => Ok(tested),
        Outcome::FailedTest(why) => Err(failed_test(name, &why, "the coordinator")),
    }
}

/// Opens the connection as a coordinator does, and runs its test from this computer.
async fn test_here(name: &str, draft: &Draft, form: &Form, options: Options) -> Result<Option<String>> {
    let (connections, _folder) = in_files::open(
        draft,
        name,
        form.integration.clone(),
        &format!("{name} was not added"),
    )?;
    let connector = if options.must_notify {
        connections.provider(name, connect::NOTIFY)
    } else {
        connections.get(name)
    };
    let connector = connector.map_err(|error| CliError::invalid(error.message))?;
    if options.skips_test {
        return Ok(None);
    }
    let why = match timeout(TEST_TIMEOUT, connector.preflight()).await {
        Ok(Ok(verified)) => return Ok(Some(verified)),
        Ok(Err(error)) => format!("{}: {error}", error.code),
        Err(_) => format!("no answer within {TEST_TIMEOUT:?}"),
    };
    Err(failed_test(name, &why, "this computer"))
}

fn failed_test(name: &str, why: &str, tester: &str) -> CliError {
    CliError::new(
        exit_codes::FAILED,
        format!("{name} was not added, because its test failed: {why}"),
    )
    .with_hint(format!(
        "correct it, or add `--no-test` if {tester} cannot reach the system now"
    ))
}

async fn write_locally(
    client: Option<&mut Client>,
    local: &Local,
    draft: &Draft,
    options: Options,
    added: &mut Added,
) -> Result<()> {
    let (name, parent) = (added.name.clone(), local.home.join(ADDED_FOLDER));
    local.as_owner(|| in_files::place(draft, &parent.join(&name), options.may_replace))?;
    if options.announces_approvals {
        local.announce_approvals(&format!("webhook:{name}"))?;
    }
    added.in_force = local.reload_and_wait(client).await?;
    added.is_missing_elsewhere = !local.is_alone;
    added.text += &if added.in_force {
        format!("The connection {name} is in force on this computer's coordinator.\n")
    } else {
        format!("The connection {name} is saved, but the coordinator is not running.\n")
    };
    if !draft.needs_coordinator_files() {
        added.text += &format!(
            "It is only in that coordinator's files. An admin gives it to all with `cordon connection move {name}`.\n"
        );
    } else if !local.is_alone {
        added.text += &how_to_copy(&parent, &name);
    }
    Ok(())
}

fn write_for_copying(parent: &Path, draft: &Draft, options: Options, added: &mut Added) -> Result<()> {
    let folder = parent.join(&added.name);
    in_files::place(draft, &folder, options.may_replace)?;
    added.text += &format!(
        "Wrote {}. It has the secrets, so delete it when it is copied.\n",
        folder.display()
    );
    added.text += &how_to_copy(parent, &added.name);
    Ok(())
}

fn how_to_copy(parent: &Path, name: &str) -> String {
    format!(
        "Every coordinator needs it. Copy it to each, then run `cordon connection test {name}`:\n  \
         tar -C {} -c {name} | ssh root@HOST 'cd / && runuser -u cordon -- tar -x -C {SERVICE_HOME} \
         --one-top-level={ADDED_FOLDER} && systemctl reload cordon-coordinator'\n",
        shell_word(&parent.join("").display().to_string())
    )
}
