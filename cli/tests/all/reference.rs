//! The reference of commands and the man pages are made from the help of the command line.
#![cfg(feature = "demo")]

use std::{fmt::Display, fs, path::Path};

use clap::{Arg, Command};

/// The page is written by hand up to this line.
const MARK: &str = "<!-- The rest is generated from cli/src/args. -->\n";

#[test]
fn reference_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/cli.md");
    let page = fs::read_to_string(&path).unwrap();
    let (head, _) = page.split_once(MARK).expect("the page has the mark");
    let sections: String = commands().iter_mut().map(section).collect();
    let current = format!("{head}{MARK}{sections}");
    if std::env::var_os("UPDATE").is_some() {
        return fs::write(path, current).unwrap();
    }
    assert!(
        page == current,
        "docs/reference/cli.md is stale; run `UPDATE=1 cargo test -p cordon --test all reference::`"
    );
}

#[test]
fn examples_are_valid_commands() {
    let all: Vec<String> = commands().iter().flat_map(examples).collect();
    assert!(all.len() > 50);
    for line in all {
        let command = line.rsplit(" | ").next().unwrap().split(" > ").next().unwrap();
        // The split leaves the text between quotes at the odd places.
        let quote = if command.contains('\'') { '\'' } else { '"' };
        let words = command
            .split(quote)
            .enumerate()
            .flat_map(|(at, part)| match at % 2 {
                0 => part.split_whitespace().collect(),
                _ => vec![part],
            });
        if let Err(error) = cordon::command().try_get_matches_from(words) {
            panic!("{line}\n{error}");
        }
    }
}

#[test]
fn manual_has_a_page_for_each_command() {
    let folder = tempfile::tempdir().unwrap();
    let man1 = folder.path().join("man/man1");
    let mut cordon = std::process::Command::new(env!("CARGO_BIN_EXE_cordon"));
    assert!(cordon.arg("manual").arg(&man1).status().unwrap().success());
    let page = fs::read_to_string(man1.join("cordon-agent-revoke.1")).unwrap();
    assert!(page.contains(r"\-\-reason"), "{page}");
    assert!(man1.join("cordon.1").exists());
    // The package of the agent has a page of this name.
    assert!(!man1.join("cordon-agent.1").exists());
    assert!(!man1.join("cordon-manual.1").exists());
}

/// The visible commands and groups of commands, in the order of the help.
fn commands() -> Vec<Command> {
    fn collect(command: &Command, all: &mut Vec<Command>) {
        for inner in command.get_subcommands().filter(|inner| !inner.is_hide_set()) {
            all.push(inner.clone());
            collect(inner, all);
        }
    }
    let (mut root, mut all) = (cordon::command().disable_help_subcommand(true), Vec::new());
    root.build();
    collect(&root, &mut all);
    all
}

fn section(command: &mut Command) -> String {
    let name = command.get_bin_name().unwrap().to_owned();
    let level = "#".repeat(name.split(' ').count());
    let about = command.get_long_about().or(command.get_about());
    let mut text = format!(
        "\n{level} {name}\n{}\n",
        prose(about.expect("every command has help"))
    );
    if command.has_subcommands() {
        return text;
    }
    let usage = command.render_usage().to_string();
    text += &format!("```\n{}\n```\n", usage.trim_start_matches("Usage: "));
    let is_own = |argument: &&Arg| {
        let is_common = argument.is_global_set() || ["help", "version"].contains(&argument.get_id().as_str());
        !is_common && !argument.is_hide_set()
    };
    text.extend(command.get_arguments().filter(is_own).filter_map(item));
    match examples(command).join("\n") {
        none if none.is_empty() => text,
        lines => format!("{text}\nExample:\n```sh\n{lines}\n```\n"),
    }
}

/// An argument as an item of a list. None: the usage says everything about it.
fn item(argument: &Arg) -> Option<String> {
    let help = argument.get_long_help().or(argument.get_help());
    let mut parts: Vec<String> = help.map(prose).into_iter().collect();
    if argument.get_action().takes_values() {
        let value = |value: &clap::builder::PossibleValue| match value.get_help() {
            Some(help) => format!("`{}` ({help})", value.get_name()),
            None => format!("`{}`", value.get_name()),
        };
        let values: Vec<String> = argument.get_possible_values().iter().map(value).collect();
        if !values.is_empty() {
            parts.push(format!("Values: {}.", values.join(", ")));
        }
        let defaults = argument
            .get_default_values()
            .iter()
            .filter(|value| !value.is_empty());
        parts.extend(defaults.map(|value| format!("Default: `{}`.", value.display())));
    }
    let repeats = argument.get_long().is_some() && matches!(argument.get_action(), clap::ArgAction::Append);
    if repeats && !parts.concat().to_lowercase().contains("repeat") {
        parts.push("Can be repeated.".to_owned());
    }
    let short = argument.get_short().map(|short| format!("`-{short}`, "));
    (!parts.is_empty()).then(|| {
        format!(
            "- {}`{argument}`: {}\n",
            short.unwrap_or_default(),
            parts.join(" ")
        )
    })
}

fn examples(command: &Command) -> Vec<String> {
    let text = command
        .get_after_help()
        .map(ToString::to_string)
        .unwrap_or_default();
    let lines = text.lines().filter_map(|line| line.strip_prefix("  "));
    lines.map(str::to_owned).collect()
}

/// Help as Markdown. The paths of other pages become links, and flags become code.
fn prose(help: impl Display) -> String {
    let help = help.to_string();
    let help = match help.split_once(" [default: ") {
        Some((text, default)) => format!("{text}. Default: {}", default.replacen(']', "", 1)),
        None => help,
    };
    let (mut text, mut is_code) = (String::new(), false);
    for piece in help.split_inclusive([' ', '\n']) {
        let word = piece.trim_end_matches([' ', '\n', '.', ',', ';', ':']);
        let end = &piece[word.len()..];
        text += &match word.strip_prefix("docs/") {
            Some(page) if !is_code => format!("[{page}](../{page}){end}"),
            None if !is_code && word.starts_with("--") => format!("`{word}`{end}"),
            _ => piece.to_owned(),
        };
        is_code ^= piece.matches('`').count() % 2 == 1;
    }
    format!("{}.", text.trim_end_matches('.'))
}
