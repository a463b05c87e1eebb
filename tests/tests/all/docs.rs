//! The documentation agrees with the product: `docs/reference/cli.md` has every command with its flags, and links lead somewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Component, Path, PathBuf};

use clap::Command;

/// Flags of every command, which one section describes for all.
const FLAGS_OF_ALL: &[&str] = &["output", "context", "config", "help", "version"];

#[test]
fn every_command_has_a_section_with_its_flags() {
    let page = read(&root().join("docs/reference/cli.md"));
    let sections: BTreeMap<&str, &str> = page
        .split("\n### ")
        .skip(1)
        .filter_map(|section| section.split_once('\n'))
        .filter(|(heading, _)| heading.starts_with("cordon "))
        .map(|(heading, text)| (heading, text.split("\n## ").next().unwrap_or(text)))
        .collect();
    let mut commands = BTreeMap::new();
    collect(&cordon::command(), "cordon", &mut commands);

    let described: Vec<&str> = sections.keys().copied().collect();
    let existing: Vec<&str> = commands.keys().map(String::as_str).collect();
    assert_eq!(
        described, existing,
        "docs/reference/cli.md and `cordon --help` differ"
    );

    let every_flag: BTreeSet<&str> = commands.values().flatten().map(String::as_str).collect();
    for (name, flags) in &commands {
        let described = flags_in(sections[name.as_str()]);
        for flag in flags {
            assert!(
                described.contains(flag.as_str()),
                "docs/reference/cli.md: the section `{name}` lacks --{flag}"
            );
        }
        for flag in described {
            assert!(
                every_flag.contains(flag) || FLAGS_OF_ALL.contains(&flag),
                "docs/reference/cli.md: the section `{name}` names --{flag}, which no command has"
            );
        }
    }
}

#[test]
fn links_lead_somewhere() {
    let pages: BTreeMap<PathBuf, String> = pages(&root())
        .into_iter()
        .map(|path| (path.clone(), read(&path)))
        .collect();
    let mut broken = Vec::new();
    for (path, text) in &pages {
        for link in links(text) {
            if link.contains("://") {
                continue;
            }
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => path.clone(),
                file => normal(&path.with_file_name(file)),
            };
            let is_there = match pages.get(&target) {
                Some(page) => anchor.is_empty() || anchors(page).contains(anchor),
                None => anchor.is_empty() && target.exists(),
            };
            if !is_there {
                broken.push(format!("{}: {link}", path.display()));
            }
        }
    }
    assert!(
        broken.is_empty(),
        "these links lead nowhere:\n{}",
        broken.join("\n")
    );
}

/// Collects the commands that do something, each with the long names of its own flags.
fn collect(command: &Command, name: &str, found: &mut BTreeMap<String, Vec<String>>) {
    if !command.has_subcommands() {
        let flags = command.get_arguments().filter_map(|argument| argument.get_long());
        found.insert(name.to_owned(), flags.map(str::to_owned).collect());
    }
    for inner in command.get_subcommands().filter(|inner| !inner.is_hide_set()) {
        collect(inner, &format!("{name} {}", inner.get_name()), found);
    }
}

/// The words that begin with `--`, without it.
fn flags_in(text: &str) -> BTreeSet<&str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-')
        .filter_map(|word| word.strip_prefix("--"))
        .filter(|flag| !flag.is_empty() && !flag.starts_with('-'))
        .collect()
}

/// The pages at the root, and those beneath `docs/`.
fn pages(root: &Path) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = list(root).into_iter().filter(|path| path.is_file()).collect();
    let mut folders = vec![root.join("docs")];
    while let Some(folder) = folders.pop() {
        let (inner, files): (Vec<_>, Vec<_>) = list(&folder).into_iter().partition(|path| path.is_dir());
        folders.extend(inner);
        found.extend(files);
    }
    found.retain(|path| path.extension().is_some_and(|ending| ending == "md"));
    found
}

/// Where a page's links lead. Blocks of code have none.
fn links(page: &str) -> Vec<&str> {
    prose(page)
        .flat_map(|line| line.split("](").skip(1))
        .filter_map(|rest| rest.split(')').next())
        .collect()
}

/// The anchors of a page's headings, as code hosts make them.
fn anchors(page: &str) -> BTreeSet<String> {
    prose(page)
        .filter(|line| line.starts_with('#'))
        .map(|line| line.trim_start_matches('#').trim().to_lowercase())
        .map(|heading| {
            let kept = heading
                .chars()
                .filter(|c| c.is_alphanumeric() || " -_".contains(*c));
            kept.map(|c| if c == ' ' { '-' } else { c }).collect()
        })
        .collect()
}

fn prose(page: &str) -> impl Iterator<Item = &str> {
    let mut in_code = false;
    page.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        in_code ^= is_fence;
        !in_code && !is_fence
    })
}

/// The path without `..`; links may lead to folders that are not there.
fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => {
                normal.pop();
            }
            part => normal.push(part),
        }
    }
    normal
}

fn root() -> PathBuf {
    normal(&Path::new(env!("CARGO_MANIFEST_DIR")).join(".."))
}

fn list(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder)
        .unwrap_or_else(|error| panic!("{}: {error}", folder.display()))
        .map(|entry| entry.unwrap().path())
        .collect()
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
