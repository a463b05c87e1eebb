//! `cat` and `get`: fetch the files that their run has collected.

use std::{
    io::{self, Write},
    path::{Path, PathBuf},
};

use adhoc::{Row, output::entry, results::Results};
use catalogue::file::CollectedFile;
use client::Client;

use super::{
    order::{CAT_BYTES_MAX, Order},
    show,
};
use crate::{
    commands::evidence,
    error::{CliError, Result},
    exit_codes,
    output::{Format, Output, clean, print_stderr},
};

/// The file's name as the user typed it, if the order is for one file of one host.
pub(super) fn single_name(order: &Order, hosts: &[String]) -> Option<PathBuf> {
    if order
        .job
        .inputs
        .get(adhoc::containers::INPUT)
        .is_some_and(|all| all[1].is_object())
    {
        return None;
    }
    let ([_], [path]) = (hosts, order.job.inputs.get("paths")?.as_array()?.as_slice()) else {
        return None;
    };
    beneath("", path.as_str()?).file_name().map(PathBuf::from)
}

/// Refuses a destination that exists before anything is collected.
pub(super) fn check_destination(order: &Order, hosts: &[String], to: &Path) -> Result<()> {
    let taken = match single_name(order, hosts) {
        Some(name) => Some(single_destination(to, &name)).filter(|path| path.exists()),
        None => to.is_file().then(|| to.to_owned()),
    };
    taken.map_or(Ok(()), |path| {
        let what = format!("{} exists; nothing is overwritten", path.display());
        Err(CliError::new(exit_codes::REFUSED, what).with_hint("name another place with --to"))
    })
}

pub(super) async fn cat(
    out: Output,
    client: &mut Client,
    mut results: Results,
    is_single: bool,
) -> Result<u8> {
    let mut is_whole = true;
    for row in results.steps.iter_mut().flat_map(|step| &mut step.rows) {
        let file: CollectedFile = entry(row)?;
        let content = match read(client, &file).await {
            Ok(content) => content,
            Err(error) => {
                is_whole = false;
                report(row, &file, &error);
                continue;
            }
        };
        if file.changed_during_read {
            print_stderr(clean(&format!(
                "warning: {} changed while it was read",
                place(row, &file)
            )));
        }
        if out.format != Format::Table {
            row.insert("text".to_owned(), String::from_utf8_lossy(&content).into());
            continue;
        }
        if !is_single {
            out.line(&clean(&format!("==> {} <==", place(row, &file))))?;
        }
        print_content(out, &content)?;
        if (out.terminal || !is_single) && content.last().is_some_and(|last| *last != b'\n') {
            out.line("")?;
        }
    }
    if out.format != Format::Table {
        show::print_result(out, &results)?;
    }
    Ok(conclude(&results, is_whole))
}

pub(super) async fn get(
    out: Output,
    client: &mut Client,
    mut results: Results,
    to: &Path,
    single_name: Option<&Path>,
) -> Result<u8> {
    let mut is_whole = true;
    for row in results.steps.iter_mut().flat_map(|step| &mut step.rows) {
        let file: CollectedFile = entry(row)?;
        let path = match single_name {
            Some(name) => single_destination(to, name),
            None => to.join(beneath(agent(row), &file.path.path)),
        };
        match save(client, &file, &path).await {
            Ok(()) => drop(row.insert("saved_as".to_owned(), path.display().to_string().into())),
            Err(error) => {
                is_whole = false;
                report(row, &file, &error);
            }
        }
    }
    results.view.columns = ["agent", "path", "size_bytes", "sha256", "saved_as"]
        .map(str::to_owned)
        .into();
    show::print_result(out, &results)?;
    Ok(conclude(&results, is_whole))
}

/// The exit code. A file that is on none of the hosts is "not found", as for any other object.
fn conclude(results: &Results, is_whole: bool) -> u8 {
    if !is_whole {
        show::print_problems(results);
        return exit_codes::FAILED;
    }
    let code = show::conclude(results);
    let is_absent = results.steps.iter().all(|step| step.rows.is_empty())
        && results
            .answers()
            .all(|answer| !answer.gaps.is_empty() && answer.gaps.iter().all(|gap| gap.code == "not_found"));
    if is_absent && code != exit_codes::OK {
        exit_codes::NOT_FOUND
    } else {
        code
    }
}

fn report(row: &Row, file: &CollectedFile, error: &CliError) {
    print_stderr(clean(&format!(
        "FAILED to fetch {}: {}. It is the evidence {}",
        place(row, file),
        error.what,
        file.sha256
    )));
}

async fn read(client: &mut Client, file: &CollectedFile) -> Result<Vec<u8>> {
    if file.unpacked_bytes.is_some() {
        return Err(CliError::invalid(
            "it is a sparse file, which is kept as a tar archive",
        ));
    }
    let mut content = Vec::new();
    let append = |data: &[u8]| {
        content.extend_from_slice(data);
        match content.len() as u64 > CAT_BYTES_MAX {
            true => Err(CliError::invalid("it is larger than what was asked for")),
            false => Ok(()),
        }
    };
    client.download(&file.sha256, false, append).await?;
    Ok(content)
}

fn print_content(out: Output, content: &[u8]) -> Result<()> {
    if out.terminal {
        let text = String::from_utf8_lossy(content);
        let line = |line: &str| line.split('\t').map(clean).collect::<Vec<_>>().join("\t");
        return out.print(&text.split('\n').map(line).collect::<Vec<_>>().join("\n"));
    }
    let mut stdout = io::stdout().lock();
    match stdout.write_all(content).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(CliError::new(
            exit_codes::OUTPUT,
            format!("cannot write to standard output: {error}"),
        )),
        _ => Ok(()),
    }
}

async fn save(client: &mut Client, file: &CollectedFile, path: &Path) -> Result<()> {
    if let Some(folder) = path.parent() {
        let made = os::create_private_folder(folder);
        made.map_err(|error| CliError::file("create", folder, &error))?;
    }
    evidence::save(client, &file.sha256, path).await?;
    if file.unpacked_bytes.is_some() {
        let note = format!(
            "note: {} is a sparse file in a tar archive: `tar -xf` restores it",
            path.display()
        );
        print_stderr(clean(&note));
    }
    Ok(())
}

/// A file named `-` on the host must not mean standard output.
fn single_destination(to: &Path, name: &Path) -> PathBuf {
    match to.is_dir() || to.as_os_str().as_encoded_bytes().ends_with(b"/") {
        true => to.join(name),
        false => Path::new(".").join(to),
    }
}

/// `HOST/PATH`. The host reports the path, so it must not lead out of the host's folder.
fn beneath(agent: &str, path: &str) -> PathBuf {
    let path = match values::path::has_drive(path.as_bytes()) {
        true => values::path::canonical(path).replacen(':', "", 1),
        false => path.to_owned(),
    };
    let names = path.split('/').filter(|name| !matches!(*name, "" | "." | ".."));
    std::iter::once(agent)
        .chain(names)
        .map(|name| {
            if cfg!(windows) {
                for_windows(name)
            } else {
                name.to_owned()
            }
        })
        .collect()
}

/// A name that Windows takes for neither a path, a drive, a stream nor a device.
fn for_windows(name: &str) -> String {
    let name = name.replace(
        |letter: char| letter.is_control() || r#"\:*?"<>|"#.contains(letter),
        "_",
    );
    let stem = name.split(['.', ' ']).next().unwrap_or_default().to_uppercase();
    let is_device = matches!(
        stem.trim_end_matches(char::is_numeric),
        "AUX" | "COM" | "CON" | "CONIN$" | "CONOUT$" | "LPT" | "NUL" | "PRN"
    );
    if is_device || name.ends_with(['.', ' ']) {
        format!("_{name}_")
    } else {
        name
    }
}

fn place(row: &Row, file: &CollectedFile) -> String {
    format!("{}:{}", agent(row), file.path.path)
}

fn agent(row: &Row) -> &str {
    row.get("agent").and_then(|id| id.as_str()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_files_stay_in_the_folder_of_their_host() {
        assert_eq!(
            beneath("web-1", "/../../etc/./passwd"),
            Path::new("web-1/etc/passwd")
        );
    }

    #[test]
    fn saved_names_stay_in_their_folder_on_windows() {
        assert_eq!(beneath("pc", r"C:\Users\..\a"), Path::new("pc/C/Users/a"));
        assert_eq!(
            [r"..\x", "C:", ".. ", "nul.txt", "a.txt"].map(for_windows),
            [".._x", "C_", "_.. _", "_nul.txt_", "a.txt"]
        );
    }
}
