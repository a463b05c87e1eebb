//! Counts, sizes, moments and lists, for people.

pub use values::{NAMED_MAX, named};

/// `1 task`, `2 tasks`.
pub fn plural(count: u32, one: &str) -> String {
    match count {
        1 => format!("1 {one}"),
        many => format!("{many} {one}s"),
    }
}

/// A number of bytes with a binary unit.
pub fn size(bytes: u64) -> String {
    let mut value = bytes as f64;
    for unit in ["B", "KiB", "MiB", "GiB"] {
        if value < 1024.0 {
            return if unit == "B" {
                format!("{bytes} B")
            } else {
                format!("{value:.1} {unit}")
            };
        }
        value /= 1024.0;
    }
    format!("{value:.1} TiB")
}

/// A moment as RFC 3339 in UTC; empty for 0, which means never.
pub fn moment(at_ms: u64) -> String {
    if at_ms == 0 {
        return String::new();
    }
    match i64::try_from(at_ms)
        .ok()
        .and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok())
    {
        Some(moment) => format!("{moment:.0}"),
        None => format!("{at_ms} ms"),
    }
}

/// JSON for people. A path of Windows is written as they type it, in single quotes, where a backslash escapes nothing.
pub fn json(json: &impl ToString) -> String {
    let (json, mut shown) = (json.to_string(), String::new());
    let mut rest = json.as_str();
    while let Some(start) = rest.find('"') {
        let mut texts = serde_json::Deserializer::from_str(&rest[start..]).into_iter::<String>();
        let Some(Ok(text)) = texts.next() else { break };
        let (path, end) = (values::path::for_people(&text), start + texts.byte_offset());
        let is_plain = !path.contains('\'') && values::escape::visible(&path) == path;
        match is_plain && values::path::has_drive(path.as_bytes()) {
            true => shown.extend([&rest[..start], "'", &path, "'"]),
            false => shown += &rest[..end],
        }
        rest = &rest[end..];
    }
    shown + rest
}

#[cfg(test)]
mod tests {
    #[test]
    fn json_respells_only_whole_paths_of_windows() {
        assert_eq!(
            super::json(&r#"{"a":["/C:/new b","D:\\"]}"#),
            r#"{"a":['C:\new b','D:\']}"#
        );
        let others = r#"["/tmp/C:/a","\"/C:/a","/C:/a','b","/C:/a\n","/C:/cut"#;
        assert_eq!(super::json(&others), others);
    }
}
