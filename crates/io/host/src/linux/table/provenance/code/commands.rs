//! What a line of the table `startup` or a process does, and what a sudo rule allows.

use behaviour::{Behaviour, Language, places, shell};
use catalogue::table::accounts::Account;
use catalogue::table::processes::Process;
use catalogue::table::startup::Startup;

use super::cell;
use crate::table::provenance::origins::UNOWNED;
use crate::table::system::users;
use crate::table::{Gaps, Query};

/// With these programs, a user can run any other.
const ESCAPES: [&str; 14] = [
    "ALL", "awk", "chmod", "cp", "dd", "env", "find", "less", "sed", "su", "tee", "vi", "vim", "xargs",
];

/// The cell `behaviour` of a row that has its provenance.
pub fn of_startup(row: &Startup) -> Option<Vec<String>> {
    // These rows only repeat the command of their service. A key's command is judged in the table `ssh_keys`.
    if row.per_user.is_some() && row.schedule.is_some() || matches!(row.kind, "systemd_link" | "ssh_key") {
        return cell([]);
    }
    let text = row.text.as_deref().unwrap_or_default();
    let mut all = Vec::new();
    let is_shell = matches!(row.kind, "shell" | "sourced" | "rc" | "sshrc" | "at");
    match row.command.as_deref() {
        _ if row.kind == "python" => all.extend(behaviour::of(Language::Python, text.as_bytes()).into_keys()),
        // The table `files` reads a program's content.
        Some(command) if command == row.path => {}
        Some(command) => {
            // systemd, Git and the kernel put these marks before a command.
            let command = command.trim_start_matches(['-', '@', '+', '!', ':', '|']);
            all.extend(shell::behaviour(row.added_block.as_deref().unwrap_or(command)).into_keys());
            // In a setting such as `pam_exec.so quiet /bin/sh -c ...`, the command begins at the first path.
            let is_setting = matches!(
                row.kind,
                "pam" | "inetd" | "network_hook" | "mail" | "sshd" | "init"
            );
            let inner = command
                .find(" /")
                .filter(|_| is_setting && !command.starts_with('/'));
            let inner = inner
                .into_iter()
                .flat_map(|at| shell::behaviour(&command[at..]).into_keys());
            all.extend(inner.filter(|one| *one <= Behaviour::Miner));
        }
        None => {}
    }
    if !is_shell {
        all.extend(behaviour::of(Language::Settings, text.as_bytes()).into_keys());
    }
    if let Some(program) = &row.foreign_program {
        all.extend(match &row.command {
            Some(command) if *command != row.path && is_shell => places::of_sourced(program),
            Some(command) if *command != row.path => places::of_program(program),
            _ => places::of_loaded(program),
        });
        all.extend(places::poses_as_system(program).then_some(Behaviour::RunsImpostor));
    }
    cell(all)
}

/// The cell `behaviour` of a row that has its provenance.
pub fn of_process(row: &Process) -> Option<Vec<String>> {
    let mut all = Vec::from_iter(shell::behaviour_of_process(&row.cmdline).into_keys());
    let exe = Some(&row.exe).filter(|_| row.provenance == Some(UNOWNED));
    for program in exe.into_iter().chain(&row.foreign_program) {
        all.extend(places::of_program(program));
        all.extend(places::poses_as_system(program).then_some(Behaviour::RunsImpostor));
    }
    cell(all)
}

/// The cell `behaviour` of a sudo rule.
pub fn of_rule(query: &Query<'_>, row: &Account) -> Option<Vec<String>> {
    let details = row.rule_details.as_deref()?;
    let is_escape = |command: &str| {
        let program = command.trim_ascii().rsplit('/').next().unwrap_or_default();
        ESCAPES.contains(&program)
            || Language::of_interpreter(program).is_some()
            || places::of_program(command.trim_ascii()).is_some()
    };
    let allows_all =
        (details.split_once("NOPASSWD")).is_some_and(|(_, rest)| rest.split([':', ',']).any(is_escape));
    // The table has already named the gaps of these files.
    let is_unattended = |name: &str| {
        let cannot_log_in =
            |user: &users::User| user.shell.ends_with("/nologin") || user.shell.ends_with("/false");
        let all = users::users(query, &mut Gaps::default());
        matches!(name, "ALL" | "www-data" | "apache" | "nginx" | "nobody")
            || all.iter().any(|user| user.name == name && cannot_log_in(user))
    };
    let name = row.username.as_deref().or(row.groupname.as_deref());
    cell((allows_all && name.is_some_and(is_unattended)).then_some(Behaviour::GrantsAccess))
}
