//! `event send`: what is sent, again where there is no room, and what is said of what was refused.

use super::{Cluster, Script, err, out};

#[tokio::test]
async fn events_are_sent_again_until_there_is_room_and_refusals_are_reported_with_their_lines() {
    let cluster = Cluster::start(vec![Script::default()]).await;
    let events = "{\"class_uid\":2004}\n{\"class_uid\":\"bad\"}\nno json\n{\"class_uid\":3002}\n";
    std::fs::write(cluster.path("events.jsonl"), events).unwrap();
    let output = cluster.cordon("event send events.jsonl").await;
    assert_eq!(output.status.code(), Some(7), "{}", err(&output));
    assert_eq!(
        out(&output),
        "2 events taken, 2 refused: 2 matched, 2 to become runs, 4 seen before, 6 waiting steps went on\n"
    );
    let said = err(&output);
    assert!(said.contains("line 2: it is \\u{1b}[2J"), "{said}");
    assert!(said.contains("line 3: not JSON"), "{said}");
    let asked = &cluster.asked[0].lock().unwrap().events;
    let sent: Vec<usize> = asked.iter().map(|request| request.events.len()).collect();
    assert_eq!(sent, [3, 2, 1], "what found no room is sent again in halves");
}

#[tokio::test]
async fn a_file_that_is_not_there_is_reported() {
    let cluster = Cluster::start(vec![Script::default()]).await;
    let output = cluster.cordon("event send nowhere.json").await;
    assert_eq!(output.status.code(), Some(7), "{}", err(&output));
    let said = err(&output);
    assert!(said.contains("cannot read nowhere.json"), "{said}");
    assert!(said.contains("check the path"), "{said}");
}

#[tokio::test]
async fn a_file_is_handed_in_whole_with_what_is_said_of_it() {
    let cluster = Cluster::start(vec![Script::default()]).await;
    std::fs::write(cluster.path("report.eml"), vec![b'x'; 600 << 10]).unwrap();
    std::fs::write(cluster.path("who.json"), "{\"reporter\": \"a@example.org\"}").unwrap();
    let output = cluster
        .cordon("event send --submission report --file report.eml --json who.json")
        .await;
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let said = out(&output);
    assert!(
        said.contains("is evidence on 2 coordinators: 1 to become runs, 0 seen before"),
        "{said}"
    );
    let asked = &cluster.asked[0].lock().unwrap().submissions;
    assert_eq!(asked.len(), 1);
    assert_eq!(asked[0].submission, "report");
    assert_eq!(
        (asked[0].file.as_str(), asked[0].media.as_str()),
        ("report.eml", "message/rfc822")
    );
    assert_eq!(asked[0].json, "{\"reporter\": \"a@example.org\"}");
    assert_eq!(asked[0].size_bytes, 600 << 10);
}

#[tokio::test]
async fn a_file_that_is_too_large_is_not_sent() {
    let cluster = Cluster::start(vec![Script::default()]).await;
    let file = std::fs::File::create(cluster.path("large.eml")).unwrap();
    file.set_len((100 << 20) + 1).unwrap();
    let output = cluster
        .cordon("event send --submission report --file large.eml")
        .await;
    assert_ne!(output.status.code(), Some(0));
    assert!(
        err(&output).contains("more than 104857600 bytes"),
        "{}",
        err(&output)
    );
    assert!(cluster.asked[0].lock().unwrap().submissions.is_empty());
}

#[tokio::test]
async fn flags_of_a_submission_are_refused_for_events() {
    let cluster = Cluster::start(vec![Script::default()]).await;
    for flags in ["--webhook w --file a", "--class 2004 --json a", "a --media b"] {
        let output = cluster.cordon(&format!("event send {flags}")).await;
        assert_eq!(output.status.code(), Some(2), "{flags}");
        assert!(err(&output).contains("cannot be used with"), "{flags}");
    }
}

/// Sends a file. Returns the events that arrived, without white space, and standard error.
async fn arrived(file: impl AsRef<[u8]>) -> (String, String) {
    let cluster = Cluster::start(vec![Script::default()]).await;
    // The scripted cluster has no room for its first request.
    cluster.asked[0].lock().unwrap().events.push(Default::default());
    std::fs::write(cluster.path("events.json"), file).unwrap();
    let output = cluster.cordon("event send events.json").await;
    let asked = cluster.asked[0].lock().unwrap();
    let events: Vec<_> = asked
        .events
        .iter()
        .flat_map(|request| request.events.clone())
        .collect();
    (
        events.join("|").replace([' ', '\r', '\n'], "").replace('"', "'"),
        err(&output),
    )
}

#[tokio::test]
async fn events_are_found_however_they_are_written() {
    for text in [
        "{'a':'\\'{'}\n\n{'b':[{}]}",
        "{'a':'\\'{'} {'b':[{}]}\n \n",
        "\u{feff}{'a':'\\'{'}\r\n\u{feff}{'b':[{}]}\r\n",
        "{\n 'a':'\\'{'\n}{\n'b':[\n{}\n]\n}",
        "\u{feff}\n\n [{'a':'\\'{'},\n{'b':[{}]}]",
    ] {
        let (text, expected) = (text.replace('\'', "\""), "{'a':'\\'{'}|{'b':[{}]}");
        assert_eq!(arrived(&text).await, (expected.into(), String::new()), "{text}");
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let note = "note: the input was read as UTF-16\n";
        assert_eq!(arrived(utf16).await, (expected.into(), note.into()), "{text}");
    }
}

#[tokio::test]
async fn no_piece_of_broken_json_becomes_an_event() {
    for (text, expected, problem) in [
        ("{}\n\nnonsense\n{}\n", "{}|{}", "line 3: not JSON"),
        ("{}\n{'a':'cut\n{}\n", "{}|{}", "line 2: not JSON"),
        ("{}\n{'a':\n", "{}", "cut off"),
        ("{'a':\n{'piece':1}\n{}\n", "{}", "lines 1 to 2 are left out"),
        (
            "{\n 'a':[\n  {'piece':1}\n ],\n}\n{}",
            "{}",
            "trailing comma at line 5",
        ),
        (
            "{\n'a':[\n{'piece':1}\n{'piece':2}\n{'piece':3}\n]\n}",
            "",
            "nothing from here on",
        ),
        ("{\n 'piece':1\n },\n 'b':\n {'piece':2}\n}", "", "lines 1 to 6"),
        ("{\n 'piece':1\n }\n 'b':2\n}", "", "lines 1 to 5"),
        ("{'piece':1}, 'b':{'piece':2}}\n{}", "{}", "line 1: not JSON"),
        ("  {'piece':1},\n  {'piece':2}\n ]\n}\n{}", "{}", "lines 1 to 4"),
        ("{\n 'a':1\n{\n}", "{}", "lines 1 to 2"),
        ("[{}, ", "", "not a list"),
    ] {
        let (events, said) = arrived(text.replace('\'', "\"")).await;
        assert_eq!(events, expected, "{text}");
        assert!(
            said.contains(problem) && said.lines().count() == 1,
            "{text}: {said}"
        );
    }
}

/// The cluster refuses a repeated name. Parsing the item here would hide one of its two values from that check.
#[tokio::test]
async fn list_item_with_a_repeated_name_is_sent_as_written() {
    let (events, _) = arrived(r#"[{"a":1,"a":2}, {}]"#.to_owned()).await;
    assert_eq!(events, "{'a':1,'a':2}|{}");
}
