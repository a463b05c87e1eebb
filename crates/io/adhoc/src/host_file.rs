//! The names in a file of hosts, as people save it: a list, a table with a header, or JSON.

use client::Result;
use serde_json::Value;

use crate::invalid;

/// The columns that name a host, without case and punctuation. The first that a table has is read.
const HEADERS: &[&str] = &[
    "agent",
    "agentid",
    "host",
    "hostname",
    "hosts",
    "fqdn",
    "dnshostname",
    "computername",
    "computer",
    "devicename",
    "device",
    "server",
    "name",
    "id",
];

/// The hosts that a text names, each once. `column` chooses the column of a table.
///
/// # Errors
/// The text names no host, has another format, or is a table without such a column.
pub fn names(text: &str, column: Option<&str>) -> Result<Vec<String>> {
    if text.contains('\0') {
        return Err(invalid("it is not text", "save it as CSV"));
    }
    // Chat programs and web pages leave these in copied text.
    let text = text.replace(['\u{200b}', '\u{200e}', '\u{200f}', '\u{2060}', '\u{feff}'], "");
    let lines: Vec<&str> = text
        .split(['\n', '\r'])
        .filter(|line| !is_comment(line))
        .collect();
    let mut names = match lines.first().map(|first| first.trim_start()) {
        Some(first) if first.starts_with('[') && first[1..].starts_with(char::is_alphabetic) => {
            let hint = "for an inventory of Ansible, give the output of `ansible GROUP --list-hosts`";
            return Err(invalid(
                format!("it begins with the section `{}`", values::shorten(first, 60)),
                hint,
            ));
        }
        Some(first) if first.starts_with(['[', '{']) => from_json(&lines.join("\n"), column)?,
        _ => from_lines(&lines, column)?,
    };
    let mut seen = std::collections::BTreeSet::new();
    names.retain(|name| seen.insert(name.clone()));
    if names.is_empty() {
        return Err(invalid("it names no host", "write one host on each line"));
    }
    Ok(names)
}

fn is_comment(line: &str) -> bool {
    let line = line.trim();
    // Excel's `sep=;`, the rule below a header, and a row of empty cells are not data either.
    ["#", "//", "```", "sep="]
        .iter()
        .any(|start| line.starts_with(start))
        || line.chars().all(|c| "-=|:,; \t".contains(c))
}

fn from_json(text: &str, column: Option<&str>) -> Result<Vec<String>> {
    let hint = "give a list of names, or of objects with `host`, `agent` or `id`";
    let mut names = Vec::new();
    for value in serde_json::Deserializer::from_str(text).into_iter::<Value>() {
        let items = match value.map_err(|error| invalid(format!("its JSON is not valid: {error}"), hint))? {
            Value::Array(items) => items,
            // The result of a command such as `ps`. Each group lists its hosts.
            Value::Object(result) if result.contains_key("run_id") && result.contains_key("rows") => {
                let lists = ["rows", "groups"]
                    .iter()
                    .filter_map(|key| result.get(*key)?.as_array());
                lists.flatten().cloned().collect()
            }
            item => vec![item],
        };
        let hosts_of = |item: Value| match item["agents"].as_array() {
            Some(agents) if column.is_none() => agents.clone(),
            _ => vec![item],
        };
        for item in items.into_iter().flat_map(hosts_of) {
            let name = match &item {
                Value::Object(fields) => find_column(&Vec::from_iter(fields.keys().cloned()), column)
                    .and_then(|at| fields.values().nth(at)?.as_str()),
                other => other.as_str(),
            };
            let what = || format!("`{}` names no host", values::shorten(&item.to_string(), 60));
            names.push(name.ok_or_else(|| invalid(what(), hint))?.trim().to_owned());
        }
    }
    Ok(names)
}

fn from_lines(lines: &[&str], column: Option<&str>) -> Result<Vec<String>> {
    let Some((first, rows)) = lines.split_first() else {
        return Ok(Vec::new());
    };
    let separator = ['\t', ';', ',', '|'].into_iter().find(|c| first.contains(*c));
    let header = cells(first, separator);
    match (find_column(&header, column), column) {
        (Some(at), _) if !rows.is_empty() || header.len() == 1 => {
            let name = |row: &&str| {
                let cell = cells(row, separator).into_iter().nth(at);
                cell.filter(|cell| !cell.is_empty()).ok_or_else(|| {
                    let what = format!("the row `{}` has no `{}`", values::shorten(row, 60), header[at]);
                    invalid(what, "fill in the cell, or remove the row")
                })
            };
            let cells = rows.iter().map(name).collect::<Result<Vec<String>>>()?;
            let names = cells.iter().flat_map(|cell| cell.split(',')).map(str::trim);
            Ok(names.filter(|name| !name.is_empty()).map(str::to_owned).collect())
        }
        (None, Some(column)) => Err(invalid(
            format!("it has no column `{column}`"),
            format!("its first line has: {}", header.join(", ")),
        )),
        _ => {
            let lines = lines.iter().filter_map(|line| line.split('#').next());
            let words = lines.flat_map(|line| line.split(|c: char| c.is_whitespace() || ",;".contains(c)));
            let words = words.map(|word| word.trim_matches(['"', '\'', '`']));
            let words = words.filter(|word| !["", "-", "*", "•"].contains(word));
            Ok(words.map(str::to_owned).collect())
        }
    }
}

fn find_column(header: &[String], wanted: Option<&str>) -> Option<usize> {
    let plain = |text: &str| text.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let find = |wanted: &str| header.iter().position(|name| plain(name) == plain(wanted));
    match wanted {
        Some(wanted) => find(wanted),
        // In a table of `--group-by`, `hosts` is a count.
        None if find("hosts") == Some(0) && find("rows") == Some(1) => find("on"),
        None => HEADERS.iter().find_map(|known| find(known)),
    }
}

/// Splits a row outside of double quotes. Without a separator, blanks separate.
fn cells(row: &str, separator: Option<char>) -> Vec<String> {
    let mut is_quoted = false;
    let cells = row.split(|c: char| {
        is_quoted ^= c == '"';
        !is_quoted && separator.map_or(c.is_whitespace(), |separator| c == separator)
    });
    cells
        .map(|cell| cell.trim().trim_matches('"').trim().to_owned())
        .filter(|cell| separator.is_some() || !["", "-", "*"].contains(&cell.as_str()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_files_are_read_as_people_save_them() {
        for text in [
            "web-1\nweb-2\nweb-1\n",
            "# from the ticket\r\n\r\n  web-1  # first\r\nweb-2",
            "web-1, web-2",
            "```\n- web-1\n- `web-2`\n```",
            "hosts:\n  - web-1\n  - web-2\n",
            "[\"web-1\", \"web-2\"]",
            "[{\"id\": \"web-1\", \"online\": true}, {\"id\": \"web-2\"}]",
            "{\"id\": 7, \"agent\": \"web-1\"}\n{\"agent\": \"web-2\"}\n",
            "sep=;\nOwner;Host Name\n\"Ops; night\";web-1\nOps;\"web-2\"\n;\n",
            "id,owner,hostname\n1,\"Ops, night\",web-1\n2,,web-2\n",
            "ID     STATE   LABELS\nweb-1  online  a=b,c=d\nweb-2  offline\n",
            "| host | why |\n|---|---|\n| web-1 | beacon |\n| web-2 | |\n",
            "web-1\u{a0}\n\u{200b}web-2\n",
            "  hosts (2):\n    web-1\n    web-2\n",
            "hosts,rows,exe,on\n1,1,/a,web-1\n2,5,/b,\"web-1, web-2\"\n",
            r#"{"run_id": "1", "rows": [{"agent": "web-1"}, {"agent": "web-2"}], "groups": []}"#,
            r#"{"run_id": "1", "rows": [], "groups": [{"rows": 5, "agents": ["web-1", "web-2"]}]}"#,
        ] {
            assert_eq!(names(text, None).expect(text), ["web-1", "web-2"], "{text}");
        }
        assert_eq!(names("host,box\na,web-1\n", Some("Box")).unwrap(), ["web-1"]);
    }

    #[test]
    fn host_files_lose_no_row_in_silence() {
        for (text, column) in [
            ("# nothing\n", None),
            ("host\n", None),
            ("[]", None),
            ("[web]\nweb-1\n", None),
            ("PK\u{3}\u{4}\u{14}\0", None),
            ("[\"web-1\",", None),
            ("[\"web-1\", 7]", None),
            ("owner,host\nann,web-1\nbob,\n", None),
            ("host\nweb-1\n", Some("box")),
        ] {
            names(text, column).expect_err(text);
        }
    }
}
