//! Reads lists of packages: one on each line, or a table with a header.

use std::net::IpAddr;

use super::{Limit, Packages, Range, Sought, kind_of};
use crate::read::cells::rows;

/// The characters of an entry that is named as unread.
const QUOTED_CHARS_MAX: usize = 100;

/// The positions of a table's columns.
struct Header {
    delimiter: char,
    name: usize,
    versions: usize,
    kind: Option<usize>,
}

/// Whether the text is a table of packages, or has a package with a version on every line.
pub(super) fn is_evident(text: &str) -> bool {
    let has_version = |line: &str| {
        let is_version =
            |(_, version): &(Limit, String)| version.contains('.') && version.parse::<IpAddr>().is_err();
        line.starts_with("pkg:")
            || of_line(line).is_ok_and(|one| one.ranges.iter().all(|range| range.iter().any(is_version)))
    };
    header(text).is_some() || (lines(text).next().is_some() && lines(text).all(has_version))
}

pub(super) fn read(text: &str, packages: &mut Packages) {
    let mut add = |written: &str, read: Result<Sought, &str>| match read {
        Ok(sought) => packages.sought.push(sought),
        Err(why) => packages.unread.push(format!(
            "`{}`: {why}",
            values::shorten(written.trim(), QUOTED_CHARS_MAX)
        )),
    };
    let Some(header) = header(text) else {
        return lines(text).for_each(|line| add(line, of_line(line)));
    };
    for row in rows(text, header.delimiter).filter(|row| !row.is_comment).skip(1) {
        let cell = |at: usize| row.cells.get(at).map_or("", |cell| bare(cell));
        add(
            row.text,
            sought(header.kind.map(cell), cell(header.name), cell(header.versions)),
        );
    }
}

fn header(text: &str) -> Option<Header> {
    [',', ';', '\t', '|'].into_iter().find_map(|delimiter| {
        let first = rows(text, delimiter).find(|row| !row.is_comment)?;
        let names = Vec::from_iter(
            first
                .cells
                .iter()
                .map(|cell| bare(cell).to_lowercase().replace('_', " ")),
        );
        let find = |wanted: &[&str]| names.iter().position(|name| wanted.contains(&name.as_str()));
        let kind = find(&["ecosystem", "registry", "package type", "kind"]);
        // A table of other indicators can have a name and a version too.
        let bare_name = find(&["name"]).filter(|_| kind.is_some() || names.len() == 2);
        Some(Header {
            delimiter,
            name: find(&["package", "package name", "packages"]).or(bare_name)?,
            versions: names.iter().position(|name| {
                name.contains("version") && !name.contains("fix") && !name.contains("patch")
            })?,
            kind,
        })
    })
}

/// The lines without comments and bullets.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = values::text::skip_bom(text)
        .lines()
        .map(|line| line.split(" #").next().unwrap_or(line).trim());
    let lines = lines.filter(|line| !line.starts_with('#') && !line.starts_with("//"));
    lines
        .map(|line| bare(line.trim_start_matches(['-', '*', '•'])))
        .filter(|line| !line.is_empty())
}

fn bare(text: &str) -> &str {
    text.trim_matches(|letter: char| letter.is_whitespace() || "`\"',".contains(letter))
}

/// `name@1.0`, `name==1.0`, `name >=1.0, <1.5`, `name`, or a package URL.
fn of_line(line: &str) -> Result<Sought, &'static str> {
    if let Some(url) = line.strip_prefix("pkg:") {
        let url = url.split(['?', '#']).next().unwrap_or(url);
        let (kind, rest) = url.split_once('/').ok_or("it is no package URL")?;
        let (path, version) = rest
            .rsplit_once('@')
            .filter(|(path, _)| !path.is_empty())
            .unwrap_or((rest, ""));
        // Only npm has the namespace in its names. For others it is the distribution.
        let name = if kind == "npm" {
            path
        } else {
            path.rsplit('/').next().unwrap_or(path)
        };
        return sought(Some(kind), &unescaped(name), &unescaped(version));
    }
    // The name of a package with a scope begins with `@`.
    let end = (line.char_indices().skip(1))
        .find(|(_, letter)| letter.is_whitespace() || "@=<>(,!~".contains(*letter));
    let (name, versions) = line.split_at(end.map_or(line.len(), |(at, _)| at));
    sought(None, name, versions)
}

/// The characters that package URLs escape in names and versions.
fn unescaped(text: &str) -> String {
    let escapes = [
        ("%40", "@"),
        ("%2B", "+"),
        ("%3A", ":"),
        ("%7E", "~"),
        ("%2F", "/"),
    ];
    escapes
        .into_iter()
        .fold(text.to_owned(), |text, (escape, letter)| {
            text.replace(escape, letter)
                .replace(&escape.to_lowercase(), letter)
        })
}

fn sought(ecosystem: Option<&str>, name: &str, versions: &str) -> Result<Sought, &'static str> {
    if name.is_empty()
        || !name
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric() || "@/._+-".contains(letter))
    {
        return Err("it has no name of a package");
    }
    let kind = match ecosystem.filter(|text| !text.is_empty()) {
        Some(text) => Some(kind_of(text).ok_or("hosts list only packages of deb, rpm, npm and PyPI")?),
        None => None,
    };
    Ok(Sought {
        kind: kind.map(str::to_owned),
        name: name.to_owned(),
        ranges: ranges(versions).ok_or("write its versions as `1.0.1, 1.0.2` or as `>=1.0, <1.5`")?,
        ..Sought::default()
    })
}

/// An upper limit closes the lower one before it. Everything else is a range of its own.
fn ranges(text: &str) -> Option<Vec<Range>> {
    const SIGNS: [(&str, Limit); 6] = [
        (">=", Limit::From),
        ("<=", Limit::Through),
        ("==", Limit::Exactly),
        (">", Limit::After),
        ("<", Limit::Before),
        ("=", Limit::Exactly),
    ];
    let is_between = |letter: char| letter.is_whitespace() || "@,;|()`".contains(letter);
    let (mut ranges, mut rest) = (Vec::<Range>::new(), text.trim_matches(is_between));
    if matches!(rest.to_lowercase().as_str(), "" | "*" | "all" | "any") {
        return Some(vec![Range::new()]);
    }
    while !rest.is_empty() {
        let signed = SIGNS
            .iter()
            .find_map(|(sign, limit)| Some((*limit, rest.strip_prefix(sign)?)));
        let (limit, after) = signed.unwrap_or((Limit::Exactly, rest));
        let after = after.trim_start().trim_start_matches('v');
        let (version, after) = after.split_at(
            after
                .find(|letter| is_between(letter) || "<>=".contains(letter))
                .unwrap_or(after.len()),
        );
        let has_wildcard = version.split('.').any(|part| matches!(part, "x" | "X" | "*"));
        if !version.starts_with(|first: char| first.is_ascii_digit()) || has_wildcard {
            return None;
        }
        let bound = (limit, version.to_owned());
        match (limit, ranges.last_mut()) {
            (Limit::Before | Limit::Through, Some(last))
                if matches!(last[..], [(Limit::From | Limit::After, _)]) =>
            {
                last.push(bound);
            }
            _ => ranges.push(vec![bound]),
        }
        rest = after.trim_start_matches(is_between);
    }
    Some(ranges)
}
