//! Each figure in `docs/reference/limits.md` names its constant, and equals it.
//!
//! Most of the constants are private, so their values are read from the source.

use std::fs::read_to_string;
use std::path::Path;

#[test]
fn the_table_of_limits_agrees_with_the_code() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let page = read_to_string(root.join("docs/reference/limits.md")).unwrap();
    let rows: Vec<&str> = page
        .lines()
        .filter(|line| line.starts_with("| ") && !line.contains("**"))
        .skip(1)
        .collect();
    assert!(!rows.is_empty());
    for row in rows {
        let figures = row.split('|').nth(2).unwrap();
        for limit in figures.split("; ") {
            let (figure, comment) = limit.trim().split_once("<!-- ").expect(limit);
            let [file, name, "-->", ..] = comment.split(' ').collect::<Vec<_>>()[..] else {
                panic!("`{limit}` is not FIGURE<!-- FILE CONSTANT -->");
            };
            let source = read_to_string(root.join(file)).expect(file);
            assert_eq!(documented(figure), constant(&source, name), "{row}");
        }
    }
}

fn documented(figure: &str) -> u64 {
    let (number, unit) = figure.split_once(' ').unwrap_or((figure, ""));
    let shift = match unit {
        "KiB" => 10,
        "MiB" => 20,
        "GiB" => 30,
        _ => 0,
    };
    number.replace(',', "").parse::<u64>().expect(figure) << shift
}

fn constant(source: &str, name: &str) -> u64 {
    let (_, definition) = source.split_once(&format!("const {name}:")).expect(name);
    let value = definition.split(['=', ';']).nth(1).unwrap().trim();
    let value = value
        .trim_start_matches("Duration::from_secs(")
        .trim_end_matches(')');
    let number = |text: &str| {
        text.trim()
            .replace('_', "")
            .parse::<u64>()
            .unwrap_or_else(|_| constant(source, text.trim()))
    };
    let (factors, shift) = value.split_once("<<").unwrap_or((value, "0"));
    factors.split('*').map(number).product::<u64>() << number(shift)
}
