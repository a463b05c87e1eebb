//! Turns a row for which a check holds into a match, with the actions or commands that remove it.

use std::collections::BTreeMap;

use catalogue::findings::{Match, Severity};
use catalogue::table::TEXT_BYTES_MAX;
use expr::eval::Scope;
use serde_json::Value;
use values::script::Language;

use super::{Check, Remove};
use crate::remedy::{Excerpt, Row};
use crate::{Installer, on_host, remedy, short, subject};

/// The advice for a line of settings or code.
const RESTART: &str = "A program that has read this file keeps the line until it starts again. Restart its service, for a unit after `systemctl daemon-reload`.";
/// The advice for hostile code that cannot be taken out of its file. The file's hash follows.
const INSEPARABLE: &str = "The file has other code too, which may break without this part. Restore the file from its release. If it is no part of your application, use `file.quarantine` with sha256=";

/// The same for code that may be the team's own.
const DOUBTFUL_AND_INSEPARABLE: &str = "If nobody on your team wrote this, restore the file from its release, because it may break without this line. Otherwise dismiss the finding.";

/// The advice for a sign that nothing else confirms.
const UNCONFIRMED: &str = "Real software causes this sign too, and nothing else confirms it. Find out whether your team installed it.";

impl Check {
    /// If real software can look like this row: its match without a high severity, and without a removal.
    pub fn doubted(&self, row: &Value, found: &Match) -> Option<Match> {
        // A condition that cannot be evaluated proves nothing.
        let is_doubtful = self
            .removal_scope(row)
            .test(self.document.doubtful.as_ref()?)
            .unwrap_or(true);
        is_doubtful.then(|| Match {
            severity: found.severity.min(Severity::Medium),
            remedies: Vec::new(),
            on_host: None,
            reinstall: None,
            advice: Some(UNCONFIRMED.to_owned()),
            ..found.clone()
        })
    }

    fn removal_scope<'a>(&self, row: &'a Value) -> Scope<'a> {
        let mut scope = Scope::new();
        for column in &self.removal_columns {
            scope.bind(column, &row[column]);
        }
        scope
    }

    /// Describes a row for which the check holds.
    pub fn describe(&self, row: &Value, installer: Option<&Installer>) -> Match {
        self.describe_with(row, None, installer)
    }

    /// As [`Check::describe`]. `excerpt` has the lines in which `contains` was found.
    pub fn describe_with(
        &self,
        row: &Value,
        excerpt: Option<&Excerpt>,
        installer: Option<&Installer>,
    ) -> Match {
        self.describe_as(row, excerpt, installer, false)
    }

    /// The match of a sign that `remove` spares, as it would be if a person found it hostile. None: it is no such sign.
    pub fn describe_if_hostile(&self, row: &Value, excerpt: Option<&Excerpt>) -> Option<Match> {
        let is_sign = !self.lists_inventory() && !self.needs_comparison();
        (is_sign && self.document.remove.is_some()).then(|| self.describe_as(row, excerpt, None, true))
    }

    fn describe_as(
        &self,
        row: &Value,
        excerpt: Option<&Excerpt>,
        installer: Option<&Installer>,
        is_hostile: bool,
    ) -> Match {
        let (document, table) = (&self.document, self.table);
        // A link has not changed when the packaged file behind it has. That file is a finding of its own.
        let is_link = row["target"].is_string() && row["copy_of"].is_string();
        let identity: BTreeMap<_, _> = document
            .identity
            .iter()
            .filter(|column| !is_link || *column != "sha256")
            .map(
                |column| match self.platform() == "windows" && self.needs_comparison() {
                    true => (column.as_str(), subject::without_host_parts(column, &row[column])),
                    false => (column.as_str(), row[column].clone()),
                },
            )
            .collect();
        let scope = self.removal_scope(row);
        let is_removed = match &document.remove {
            _ if is_hostile => true,
            Some(Remove::When(condition)) => scope.test(condition).unwrap_or(false),
            _ => self.removes(),
        };
        let mut found = Match {
            severity: document.severity,
            check: document.check.clone(),
            title: document.title.clone(),
            place: short(&subject::place(table, row, &document.identity)),
            detail: short(&subject::detail(
                table,
                row,
                &document.identity,
                self.needs_comparison() && self.platform() != "windows",
            )),
            why: document.why.clone(),
            technique: document.technique.clone(),
            table: table.name.to_owned(),
            digest: subject::digest(table.name, &identity),
            provenance: row["provenance"].as_str().map(short),
            package: subject::package(table, row, &document.identity),
            only_if: document.only_if.clone(),
            links: subject::links(table, row, &document.identity, is_removed),
            remedies: Vec::new(),
            on_host: None,
            reinstall: None,
            advice: document.advice.clone(),
            container: None,
        };
        let mut row = row.clone();
        // The line of a match about a whole file may be an innocent one.
        if table.name == "startup" && !subject::is_line(&document.identity) && row["added"] != true {
            row["text"].take();
        }
        let typed = Row::read(table.name, &row);
        // A check that removes nothing may be about a secret, which must not be shown.
        let excerpt = excerpt.filter(|_| self.judges_code() || self.removes() && row["secret"] != true);
        if let Some((number, text)) = excerpt.and_then(|excerpt| excerpt.first.as_ref()) {
            let behaviour = row["behaviour"][0].as_str().filter(|_| self.reads_behaviour());
            let behaviour = behaviour.map(|name| format!(" ({name})")).unwrap_or_default();
            found.detail = short(&format!("line {number}{behaviour}: {text}"));
        }
        if is_removed {
            found.remedies = excerpt.map_or_else(|| typed.remedies(), |excerpt| typed.remedies_of(excerpt));
        }
        if found.remedies.is_empty() {
            found.remedies = typed.remedies_for(&document.remove_traits);
        }
        if found.remedies.iter().any(remedy::edits_settings_or_code) && is_read_at_start(&typed) {
            found.advice.get_or_insert_with(|| RESTART.to_owned());
        } else if found.remedies.is_empty() && is_removed && excerpt.is_some() && !typed.is_shared() {
            let statement = excerpt.and_then(|excerpt| excerpt.sole_statement.as_deref());
            let command = statement.and_then(|statement| on_host::replace_with_pass(statement, &row));
            found.on_host = command
                .filter(|one| one.len() <= TEXT_BYTES_MAX)
                .map(|one| vec![one]);
            found.advice = Some(match found.on_host {
                Some(_) => RESTART.to_owned(),
                None => format!("{INSEPARABLE}{}", row["sha256"].as_str().unwrap_or("HASH")),
            });
        } else if found.remedies.is_empty() {
            self.add_command(&mut found, &row, &scope, installer, is_removed);
            // The check's own advice may be to delete the line.
            if excerpt.is_some_and(|excerpt| excerpt.first.is_some() && typed.remedies_of(excerpt).is_empty())
                && !typed.is_shared()
            {
                found.advice = Some(DOUBTFUL_AND_INSEPARABLE.to_owned());
            }
        }
        found
    }

    /// Adds the first that fits: one of the check's own commands, a new installation, or a deletion.
    fn add_command(
        &self,
        found: &mut Match,
        row: &Value,
        scope: &Scope<'_>,
        installer: Option<&Installer>,
        is_removed: bool,
    ) {
        let table = self.table.name;
        // A command that is cut could do something else.
        let fits = |command: &String| command.len() <= TEXT_BYTES_MAX;
        let mut command = self.document.on_host.iter().find_map(|one| one.fill(scope, row));
        // Teams make such changes too, and a reinstall would drop them.
        let is_kept = match self.document.remove {
            Some(Remove::Always(removes)) => !removes,
            Some(Remove::When(_)) => !is_removed && subject::is_line(&self.document.identity),
            None => false,
        };
        if command.is_none() && !is_kept {
            found.reinstall = installer.and_then(|one| one.restore(table, row)).filter(fits);
            command = on_host::delete(table, row).filter(|_| is_removed && found.reinstall.is_none());
        }
        let command = command.map(|command| on_host::unless_redirected(command, table, row));
        found.on_host = command.filter(fits).map(|command| vec![command]);
        let advice = match (&found.on_host, &found.reinstall) {
            (None, None) => on_host::GENERAL,
            (_, Some(_)) if row["provenance"] == "packaged" => on_host::PACKAGED,
            (_, Some(_)) if row["config"] == true => on_host::CONFIGURATION,
            _ => return,
        };
        found.advice.get_or_insert_with(|| advice.to_owned());
    }
}

/// Whether programs read the row's file only when they start. PAM, sudo and PHP read theirs every time.
fn is_read_at_start(row: &Row) -> bool {
    match row {
        Row::File(file) => Language::of_name(&file.path) != Some(Language::Php),
        Row::Startup(item) => !matches!(
            item.kind,
            "pam" | "sudo" | "shell" | "motd" | "cron_script" | "log_hook"
        ),
        _ => false,
    }
}
