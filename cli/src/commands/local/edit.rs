//! Changes one key of a TOML text, and keeps its comments and layout.

use toml::{Table, Value, de::DeTable};

/// None: the text is not TOML, or it has the table without a header of its own.
pub fn set(text: &str, table: &str, key: &str, value: &Value) -> Option<String> {
    let top = DeTable::parse(text).ok()?;
    let mut changed = format!("{}\n", text.trim_end());
    match top.get_ref().get_key_value(table) {
        None => changed += &format!("\n[{table}]\n{key} = {value}\n"),
        Some((name, keys)) => match keys.get_ref().get(key) {
            Some(old) => changed.replace_range(old.span(), &value.to_string()),
            None => {
                let line_end = name.span().end + changed[name.span().end..].find('\n')?;
                changed.insert_str(line_end + 1, &format!("{key} = {value}\n"));
            }
        },
    }
    (changed.parse::<Table>().ok()?.get(table)?.get(key)? == value).then_some(changed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn set_changes_only_its_key() {
        for (before, after) in [
            ("#[t]\n[u]\nk = 0", Some("#[t]\n[u]\nk = 0\n\n[t]\nk = 1\n")),
            (
                "[t] # why\r\n#k = 0\r\n[u]",
                Some("[t] # why\r\nk = 1\n#k = 0\r\n[u]\n"),
            ),
            ("[t]\nk = [\n 0,\n] # why\n", Some("[t]\nk = 1 # why\n")),
            ("t = {j = 0}", None),
        ] {
            assert_eq!(set(before, "t", "k", &1.into()).as_deref(), after);
        }
    }
}
