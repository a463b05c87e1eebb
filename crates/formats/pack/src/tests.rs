use super::*;

/// Every time differs between hosts, and so does one row.
fn rows(host: u64) -> String {
    String::from_iter((0..1000).map(|row| {
        let name = if row == 100 * host {
            format!("own-{host}")
        } else {
            row.to_string()
        };
        format!(
            "{{\"path\":\"/etc/{name}\",\"changed_ms\":{}}}\n",
            1_700_000_000_000 + host * 77_777 + row % 7
        )
    }))
}

fn pack(lists: &[String]) -> Pack {
    let mut builder = Builder::default();
    for (at, text) in lists.iter().enumerate() {
        let Cut { pieces, numbers } = Cut::of(text.as_bytes()).unwrap();
        let lines: usize = pieces.iter().map(|piece| count_lines(piece).unwrap()).sum();
        assert_eq!(lines, text.lines().count());
        let mut list = List {
            sha256: at.to_string(),
            ranges: Vec::new(),
            numbers,
        };
        for line in pieces.concat().split_inclusive(|byte| *byte == b'\n') {
            list.push(builder.add_line(line));
        }
        builder.add_list(list);
    }
    Pack::from_file(&builder.finish().to_file()).unwrap()
}

#[test]
fn pack_has_equal_rows_once_and_returns_each_byte() {
    let odd =
        r#"{"a":":1234567","b":"x\":1234567,\u0001ü","c":-1234567,"d":18446744073709551615,"e":100000}"#;
    let lists = [rows(1), rows(2), rows(3), format!("{odd}\n{odd}\n")];
    let pack = pack(&lists);
    assert_eq!(pack.lines.len(), 1000 + 3 + 1);
    for (at, list) in lists.iter().enumerate() {
        assert_eq!(pack.content(&at.to_string()).unwrap(), list.as_bytes());
    }
}

#[test]
fn pieces_survive_an_added_row_and_other_times() {
    let [one, other] = [rows(1), format!("{{}}\n{}", rows(2))].map(|list| Cut::of(list.as_bytes()).unwrap());
    let new = other.pieces.iter().filter(|piece| !one.pieces.contains(piece));
    assert!(new.map(|piece| count_lines(piece).unwrap()).sum::<usize>() < 100);
}

#[test]
fn copy_has_no_line_of_a_list_that_was_left_out() {
    let (mut pack, mut builder) = (pack(&[rows(1), rows(2)]), Builder::default());
    pack.lists.remove(0);
    builder.add_lists_of(&pack).unwrap();
    assert_eq!(builder.pack().lines.len(), 1000);
    assert_eq!(builder.pack().content("1").unwrap(), rows(2).as_bytes());
}

#[test]
fn invalid_input_is_refused() {
    for piece in [
        "",
        "{}",
        "{\"a\":\"x\x01\"}\n",
        "{\"a\":\":\x01,\"}\n",
        "{\"a\":\x015}\n",
    ] {
        count_lines(piece.as_bytes()).unwrap_err();
    }
    for numbers in [&[][..], &[1, 2]] {
        restore([&b"{\"a\":\x01}\n"[..]], &encode_numbers(numbers)).unwrap_err();
    }
    restore(std::iter::repeat(&[b'\n'; 4096][..]), &[]).unwrap_err();
    let mut pack = pack(&[rows(1)]);
    Pack::from_file(&pack.to_file()[..100]).unwrap_err();
    pack.lines.pop();
    pack.content("0").unwrap_err();
}
