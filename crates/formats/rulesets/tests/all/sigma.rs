use std::collections::BTreeMap;

use rulesets::Kind;
use rulesets::sigma::{Event, Set};

fn rule(detection: &str) -> String {
    format!("title: Probe\nlogsource: {{product: linux}}\ndetection: {{{detection}}}\n")
}

fn event(fields: &[(&str, &str)]) -> Event {
    let text = fields.iter().find(|(name, _)| *name == "_text");
    let mut event = Event::new("linux", None, text.map_or("", |(_, text)| text));
    fields.iter().for_each(|(name, value)| event.add(name, value));
    event
}

/// `compare_with_pysigma.py` has recorded which lines of the events each rule matches.
#[test]
fn verdicts_agree_with_pysigma() {
    let set = Set::load(include_str!("../data/rules.yml"));
    assert_eq!(set.refused, []);
    let read = |line| {
        let fields: BTreeMap<String, String> = serde_json::from_str(line).unwrap();
        event(&Vec::from_iter(
            fields.iter().map(|(name, value)| (&**name, &**value)),
        ))
    };
    let events: Vec<_> = include_str!("../data/events.jsonl").lines().map(read).collect();
    let mut found = BTreeMap::new();
    for rule in &set.rules {
        let lines = (1..).zip(&events).filter(|(_, event)| rule.matches(event));
        found.insert(rule.title.clone(), lines.map(|(line, _)| line).collect());
        assert!(
            events
                .iter()
                .all(|event| rule.fits(event) || !rule.matches(event))
        );
    }
    let recorded: BTreeMap<String, Vec<usize>> =
        serde_json::from_str(include_str!("../data/verdicts.json")).unwrap();
    assert_eq!(found, recorded);
    assert!(recorded.values().all(|lines| !lines.is_empty()));
}

#[test]
fn load_refuses_a_rule_by_name_and_keeps_the_others() {
    let good = rule("a: [x], condition: a");
    let deep = format!("a: [x], condition: {}a", "not ".repeat(40));
    let mut bomb = format!("{good}a0: &a0 [{}]\n", "x".repeat(1000));
    for level in 1..8 {
        bomb += &format!(
            "a{level}: &a{level} [{}]\n",
            format!("*a{},", level - 1).repeat(9)
        );
    }
    for (text, reason) in [
        (good.replace("linux", "macos"), "for `macos`"),
        (good.replace("product", "category"), "category `linux`"),
        (good.replace("logsource", "log_source"), "no `logsource`"),
        (good.replace("[x]", "[x"), "line 4 of its document"),
        (format!("{good}title: Again\n"), "appears twice"),
        (
            "title: Probe\ncorrelation: {type: event_count}\n".to_owned(),
            "correlation",
        ),
        (rule("a: [x]"), "`condition`"),
        (rule("a: [x], condition: b"), "no selection `b`"),
        (rule("a: [x], condition: all of b*"), "no selection fits"),
        (rule("a: [x], condition: a a"), "expected `and`"),
        (rule("a: [x], condition: (a"), "not closed"),
        (rule("a: [x], condition: a | count() > 3"), "aggregations"),
        (rule("a: [], condition: a"), "empty"),
        (rule("a: {F|all: []}, condition: a"), "empty"),
        (rule("a: {F|expand: '%x%'}, condition: a"), "modifier `expand`"),
        (rule("a: {F|re|contains: x}, condition: a"), "exclude each other"),
        (rule("a: {F|re: '(?=x)'}, condition: a"), "look-around"),
        (rule("a: {F|re: '(x{999}){999}'}, condition: a"), "size limit"),
        (rule("a: {F|re: 'x++'}, condition: a"), "possessive"),
        (rule("a: {F|cidr: x}, condition: a"), "not a network"),
        (rule("a: {F: {G: x}}, condition: a"), "must be text"),
        (rule(&deep), "nested deeper"),
        (bomb, "larger than"),
    ] {
        let set = Set::load(&format!("{good}---\n{text}---\n{good}"));
        let [refused] = &set.refused[..] else {
            panic!("{text}: {:?}", set.refused);
        };
        assert_eq!((set.rules.len(), &*refused.name, refused.line), (2, "Probe", 4));
        assert!(refused.reason.contains(reason), "{refused}");
    }
}

#[test]
fn load_takes_files_as_people_save_them() {
    let good = rule("a: {a1: [0777, 1e3, no], a2: &x Ä}, b: {a3: *x}, condition: a AND NOT b");
    let text = format!("# Ours\n%YAML 1.2\n--- # one\n{good}...\n%YAML 1.2\n---\n{good}---\n\n");
    let set = Set::load(&text.replace('\n', "\r\n"));
    assert_eq!((set.rules.len(), &set.refused[..]), (2, &[][..]));
    for (value, is_match) in [("0777", true), ("1e3", true), ("no", true), ("511", false)] {
        assert_eq!(
            set.rules[0].matches(&event(&[("a1", value), ("a2", "ä")])),
            is_match
        );
    }
}

#[test]
fn fits_needs_the_fields_and_the_kind_of_record() {
    let set = Set::load(&rule(
        "a: {type: EXECVE, a0: nc}, b: {a1: x}, condition: a and not b",
    ));
    let fits = |fields| set.rules[0].fits(&event(fields));
    assert!(fits(&[("type", "EXECVE"), ("a0", "ls")]));
    assert!(!fits(&[("type", "SYSCALL"), ("a0", "3")]));
    assert!(!fits(&[("type", "EXECVE")]));
}

#[test]
fn kind_is_told_from_the_content() {
    for (text, kind) in [
        ("rule a : tag { condition: true }", Kind::Yara),
        (
            "/*\ntitle: x\ndetection:\n*/\nrule a { condition: true }",
            Kind::Yara,
        ),
        ("//note: x", Kind::Yara),
        ("", Kind::Yara),
        ("# x\n\ntitle: x\n", Kind::Sigma),
        ("# x\n---\nname: X\nsources:\n", Kind::Artifacts),
    ] {
        assert_eq!(Kind::of(text), kind, "{text}");
    }
}

#[test]
fn regular_expressions_mean_what_they_mean_in_pcre() {
    for (pattern, fitting, other) in [
        (r"a \>\> \<", "a >> <", "a b"),
        (r"[;&&|]id", "&id", "id"),
        (r"^[a~~[]$", "~", "b"),
        (r"^[+--]$", ",", "a"),
        (r"^[]\w-.[:space:]]+$", "]a-. ", ","),
        (r"^[^a-c-e]$", "d", "-"),
        (r"\${IFS}x{2}\x{41}", "${IFS}xxA", "${IFS}xA"),
        (r"^a{,1}\++$", "++\n", "aa+"),
    ] {
        let set = Set::load(&rule(&format!("a: {{F|re: '{pattern}'}}, condition: a")));
        assert_eq!(set.refused, []);
        let verdicts = [fitting, other].map(|text| set.rules[0].matches(&event(&[("F", text)])));
        assert_eq!(verdicts, [true, false], "{pattern}");
    }
}

#[test]
fn judge_doubts_only_where_an_unknown_field_decides_and_aliases_hide_nothing() {
    let mut event = event(&[("Image", "/bin/nc.openbsd")]);
    event.add_alias("Image", "/bin/nc");
    event.mark_unknown("ParentImage");
    for (condition, verdict) in [
        ("link and parent", None),
        ("other and parent", Some(false)),
        ("link and not parent", Some(true)),
        ("not link", Some(true)),
    ] {
        let selections = "link: {Image: /bin/nc}, other: {Image: /bin/id}, parent: {ParentImage: /x}";
        let set = Set::load(&rule(&format!("{selections}, condition: {condition}")));
        assert_eq!(set.rules[0].judge(&event), verdict, "{condition}");
    }
}

#[test]
fn windash_changes_only_the_dashes_that_begin_options() {
    let set = Set::load(&rule("a: {F|windash|contains: ' -s a-b /q'}, condition: a"));
    for (line, matches) in [
        ("x -s a-b /q", true),
        ("x /S a-b –q", true),
        ("x ―s a-b -q", true),
        ("x -s a/b /q", false),
        ("x +s a-b /q", false),
    ] {
        assert_eq!(set.rules[0].matches(&event(&[("F", line)])), matches, "{line}");
    }
}

#[test]
fn security_log_of_windows_gives_processes_whose_missing_fields_are_unknown() {
    let record = serde_json::json!({"Event": {
        "System": {"EventID": {"#text": 4688}, "Channel": "Security"},
        "EventData": {"NewProcessName": r"C:\a.exe ", "CommandLine": "", "MandatoryLabel": "S-1-16-12288"},
    }});
    let events = rulesets::logs::windows::events(&record, None);
    assert_eq!(events[0].sources, ["windows/process_creation"]);
    assert_eq!(events[1].sources, ["windows", "windows/security"]);
    for (selection, verdict) in [
        (r"Image|endswith: '\a.exe', IntegrityLevel: High", Some(true)),
        ("Image: b", Some(false)),
        ("CommandLine: x", None),
        ("OriginalFileName: x", None),
    ] {
        let set = Set::load(&rule(&format!("a: {{{selection}}}, condition: a")));
        assert_eq!(set.rules[0].judge(&events[0]), verdict, "{selection}");
    }
}

#[test]
fn rules_for_windows_leave_those_for_linux_their_regular_expressions() {
    let linux = rule("a: {F|re: x}, condition: a");
    let windows = linux.replace("linux", "windows") + "---\n";
    let set = Set::load(&(windows.repeat(257) + &linux));
    assert_eq!(set.refused.len(), 1);
    assert_eq!(set.rules[256].platform, Some("linux"));
}
