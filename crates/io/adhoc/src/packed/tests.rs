use serde_json::json;

use super::*;
use crate::{
    columns::{self, Columns},
    groups::group,
    output,
    results::Outcome,
    view::View,
};

fn filter(condition: &str, by: &str) -> Filter {
    let view = View {
        conditions: vec![condition.to_owned()],
        group_by: vec![by.to_owned()],
        columns: Vec::new(),
    };
    Filter::new(&view, &Columns::of_table(columns::table("startup").unwrap(), &[])).unwrap()
}

/// Loads one page with a list for each host.
fn load(lists: &[String], filter: &Filter, with_numbers: bool) -> (PackedRows, Vec<Answer>) {
    let (mut page, mut answers) = (Builder::default(), Vec::new());
    for (host, text) in lists.iter().enumerate() {
        let cut = pack::Cut::of(text.as_bytes()).unwrap();
        let mut list = List {
            sha256: format!("{host:064}"),
            ..List::default()
        };
        if with_numbers {
            list.numbers = cut.numbers;
        }
        for line in cut.pieces.concat().split_inclusive(|byte| *byte == b'\n') {
            list.push(page.add_line(line));
        }
        answers.push(Answer {
            output: json!({"rows": [], "whole_list": {"sha256": list.sha256}}),
            ..Answer::without_task("s", &format!("h{host}"), Outcome::Done, "")
        });
        page.add_list(list);
    }
    let mut loader = Loader::new(filter, &[], with_numbers);
    loader.add(page.pack(), &mut answers);
    (loader.finish(), answers)
}

#[test]
fn packed_rows_give_the_groups_and_rows_of_plain_ones() {
    let entries = |host: u32| {
        (0..4).map(move |row| json!({"path": format!("/{}", row * (host % 3)), "entry": row, "changed_ms": 999_990 + host % 9 + row}))
    };
    let lists = Vec::from_iter(
        (0..70).map(|host| String::from_iter(entries(host).map(|entry| format!("{entry}\n")))),
    );
    for (condition, by, with_numbers) in [
        ("path != '/1'", "path", false),
        ("changed_ms > 999995", "entry", true),
        ("entry > 0", "changed_ms", true),
        ("agent != 'h2'", "agent", true),
    ] {
        let (filter, by) = (filter(condition, by), [by.to_owned()]);
        let plain =
            (0..70).flat_map(|host| entries(host).map(move |entry| output::row(&format!("h{host}"), entry)));
        let plain = Vec::from_iter(plain.filter(|row| filter.holds(row).unwrap()));
        let (packed, _) = load(&lists, &filter, with_numbers);
        let groups = group(&[], &packed, &by);
        assert_eq!(
            json!(groups),
            json!(group(&plain, &PackedRows::default(), &by)),
            "{condition}"
        );
        for group in groups {
            let hosts = plain
                .iter()
                .filter(|row| group.has(row))
                .filter_map(|row| row["agent"].as_str());
            assert!(group.agents.iter().eq(BTreeSet::from_iter(hosts)));
        }
        assert_eq!(packed.count(), plain.len());
        let (packed, mut rows) = (load(&lists, &filter, true).0, Vec::new());
        assert!((0..70).all(|list| packed.unpack(list, &mut rows).unwrap()));
        assert_eq!(rows, plain);
    }
}

#[test]
fn packed_row_that_is_invalid_is_a_gap_of_its_host_only() {
    let lists = [
        "{\"path\":\"/a\",\"agent\":\"h1\"}\n",
        "{\n",
        "{\"path\":1234567}\n",
    ]
    .map(str::to_owned);
    let (packed, answers) = load(&lists, &filter("true", "path"), false);
    assert_eq!(
        Vec::from_iter(answers.iter().map(|answer| answer.gaps.len())),
        [0, 1, 1]
    );
    assert_eq!(
        json!(group(&[], &packed, &["path".to_owned()])),
        json!([{"values": {"path": "/a"}, "rows": 1, "agents": ["h0"]}])
    );
}

#[test]
fn packed_line_that_only_some_numbers_make_valid_is_a_gap() {
    for line in [
        "{\"entry\":1\x01}\n",
        "{\"entry\":\x01e308}\n",
        "{\"name\":\"\\u000\x01\"}\n",
    ] {
        let list = List {
            sha256: "0".repeat(64),
            ranges: vec![0, 1],
            numbers: pack::encode_numbers(&[-5]),
        };
        let mut answers = [Answer {
            output: json!({"rows": [], "whole_list": {"sha256": list.sha256}}),
            ..Answer::without_task("s", "h0", Outcome::Done, "")
        }];
        let filter = filter("true", "path");
        let mut loader = Loader::new(&filter, &[], true);
        loader.add(
            &Pack {
                lines: vec![line.into()],
                lists: vec![list],
            },
            &mut answers,
        );
        assert!(group(&[], &loader.finish(), &["agent".to_owned()]).is_empty());
        assert_eq!(answers[0].gaps.len(), 1, "{line}");
    }
}
