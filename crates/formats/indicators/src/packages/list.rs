//! Reads lists of packages: one on each line, or a table with a header.

use std::net::IpAddr;

use super::{Limit, Packages, Range, Sought, kind_of};
use crate::read::cells::rows;

/// The characters of an entry that is named as unread.
const QUOTED_CHARS_MAX: usize = 100;

/// A title or some sentences may stand above a table's header.
const ROWS_ABOVE_MAX: usize = 20;

/// The header of a table.
struct Header {
    delimiter: char,
    /// How many rows stand above it.
    rows_above: usize,
    names: Vec<String>,
    name: usize,
    versions: usize,
    kind: Option<usize>,
}

/// Whether the text is a table of packages, or has a package with a version on every line.
pub(super) fn is_evident(text: &str) -> bool {
    // A mail address such as `ann@163.com` or `root@192.0.2.1` has a name and a "version" too.
    let is_version = |(_, version): &(Limit, String)| {
        version.split_once('.').is_some_and(|(major, rest)| {
            major
                .chars()
                .all(|letter| letter.is_ascii_digit() || letter == ':')
                && rest.starts_with(|first: char| first.is_ascii_digit())
        }) && version.parse::<IpAddr>().is_err()
    };
    let has_version = |line: &str| {
        line.starts_with("pkg:")
            || of_line(line).is_ok_and(|one| one.ranges.iter().all(|range| range.iter().any(is_version)))
    };
    let text = &plain(text);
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
    let text = &plain(text);
    let Some(header) = header(text) else {
        return lines(text).for_each(|line| add(line, of_line(line)));
    };
    for (at, name) in header
        .names
        .iter()
        .enumerate()
        .filter(|(at, _)| ![header.name, header.versions].contains(at))
    {
        let is_sought = |word: &str| {
            ["sha", "md5", "hash"].iter().any(|start| word.starts_with(start))
                || matches!(word, "ip" | "domain")
        };
        if header.names[..at].contains(name) && !name.is_empty() || name.split(' ').any(is_sought) {
            add(name, Err("this column is not read: give it a file of its own"));
        }
    }
    for row in rows(text, header.delimiter)
        .filter(|row| !row.is_comment)
        .skip(header.rows_above + 1)
    {
        add(
            row.text,
            header.read(&Vec::from_iter(row.cells.iter().map(|cell| bare(cell)))),
        );
    }
}

/// The text with ordinary line ends, and without the escapes of Markdown.
fn plain(text: &str) -> String {
    text.replace("\r\n", "\n")
        .replace('\r', "\n")
        .replace(r"\|\|", " ")
        .replace(r"\_", "_")
}

fn header(text: &str) -> Option<Header> {
    [',', ';', '\t', '|'].into_iter().find_map(|delimiter| {
        let mut first = rows(text, delimiter)
            .filter(|row| !row.is_comment)
            .take(ROWS_ABOVE_MAX)
            .enumerate();
        first.find_map(|(rows_above, row)| {
            let names = Vec::from_iter(
                row.cells
                    .iter()
                    .map(|cell| bare(cell).to_lowercase().replace('_', " ")),
            );
            let find = |wanted: &[&str]| names.iter().position(|name| wanted.contains(&name.as_str()));
            let kind = find(&["ecosystem", "registry", "package type", "kind"]);
            // A table of other indicators can have a name and a version too.
            let bare_name = find(&["name"]).filter(|_| kind.is_some() || names.len() == 2);
            let is_of_versions =
                |name: &String| name.contains("version") && !name.contains("fix") && !name.contains("patch");
            Some(Header {
                delimiter,
                rows_above,
                name: find(&["package", "package name", "packages"]).or(bare_name)?,
                versions: names.iter().position(is_of_versions)?,
                kind,
                names,
            })
        })
    })
}

impl Header {
    fn read(&self, cells: &[&str]) -> Result<Sought, &'static str> {
        let cell = |at: usize| cells.get(at).copied().unwrap_or("");
        let further = cells.get(self.names.len()..).unwrap_or_default().join(" ");
        // A list of versions without quotes runs on beyond the last column.
        if !further.trim().is_empty() && self.versions + 1 < self.names.len() {
            return Err("it has more cells than the header");
        }
        let found = sought(
            self.kind.map(cell),
            cell(self.name),
            &format!("{} {further}", cell(self.versions)),
        )?;
        match found
            .ranges
            .iter()
            .flatten()
            .any(|(limit, version)| *limit == Limit::Exactly && is_damaged(version))
        {
            true => Err(
                "a spreadsheet may have turned its version into a date or a number: write it on a line as `name@version`",
            ),
            false => Ok(found),
        }
    }
}

/// Whether a version is a bare number, or a date such as `1.2.2009`.
fn is_damaged(version: &str) -> bool {
    let parts = Vec::from_iter(version.split(['.', '/']).map(str::parse::<u32>));
    matches!(parts[..], [Ok(_)] | [Ok(1..=31), Ok(1..=31), Ok(1900..=2100)])
}

/// The lines without comments, bullets and numbers.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text
        .lines()
        .map(|line| line.split(" #").next().unwrap_or(line).trim());
    let lines = lines.filter(|line| !line.starts_with('#') && !line.starts_with("//"));
    let lines = lines.map(|line| match line.split_once(". ") {
        Some((number, rest)) if number.parse::<u32>().is_ok() => rest,
        _ => line.trim_start_matches(['-', '*', '•']),
    });
    lines.map(bare).filter(|line| !line.is_empty())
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
        .find(|(_, letter)| letter.is_whitespace() || "@=<>(,!~:`".contains(*letter));
    let (name, versions) = line.split_at(end.map_or(line.len(), |(at, _)| at));
    sought(None, name, versions.trim_start_matches(':'))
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
    let is_hash = name.len() >= 32 && name.chars().all(|letter| letter.is_ascii_hexdigit());
    if is_hash || name.parse::<IpAddr>().is_ok() {
        return Err("it is another kind of indicator");
    }
    let has_version =
        |part: &str| part.starts_with(|first: char| first.is_ascii_digit()) && part.contains('.');
    if versions.trim().is_empty() && name.split(['-', '_']).skip(1).any(has_version) {
        return Err(
            "its version seems to be a part of its name: write `name@version`, or `name *` for every version",
        );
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
