//! Typed literals, optional fields, times and patterns in expressions.

use expr::eval::{FieldsRead, Scope};
use playbook::Compiled;
use playbook::manifest::{Expression, Kind, Template};
use serde_json::{Value, json};

/// A playbook with these further steps. `HASH` stands for a SHA-256 in capitals, `PROCESSES` for a host's processes.
fn playbook(steps: &str) -> String {
    let head = "
playbook: p
version: 1
inputs:
  ip: {type: ip}
  ips: {type: list<ip>}
  mail: {type: email}
  url: {type: url}
  age: {type: duration}
  host: {type: host}
  note: {type: string}
targets: {all: {select: 'true'}}
steps:
  ps: {do: process.list, targets: all, with: {with_hash: true}}
  ";
    format!("{head}{}\n", steps.replace('\n', "\n  "))
        .replace("HASH", &"AB".repeat(32))
        .replace("PROCESSES", "steps.ps.here.output.processes")
}

fn compile(steps: &str) -> Compiled {
    playbook::compile(&playbook(steps)).unwrap_or_else(|problems| panic!("{problems}"))
}

fn when(condition: &str) -> String {
    format!(
        "x: {{do: host.info, targets: all, needs: [ps], when: {}}}",
        json!(condition)
    )
}

fn codes(steps: &str) -> Vec<&'static str> {
    compile(steps)
        .warnings
        .iter()
        .map(|problem| problem.code)
        .collect()
}

fn eval(source: &str) -> Result<Value, String> {
    let (lower, upper) = ("ab".repeat(32), "AB".repeat(32));
    let names = json!({
        "inputs": {
            "ip": "2001:db8::1", "ips": ["192.0.2.1"], "mail": "eve@evil.example", "url": "https://evil.example/A",
            "age": "1h30m", "host": "web-1", "note": upper,
        },
        "here_ps": {"output": {"processes": [{"name": "zombie"}, {"name": "sh", "exe_sha256": lower}]}},
        "event": {
            "device": {"hostname": "dc-1"}, "user": {"name": "ann"}, "to": ["ann@example.org"], "cc": ["Ann <ANN@example.org>"],
            "reply_to": "ceo@example.org <eve@evil.example>", "sender": "eve@evil.example(Eve (IT))",
            "observables": [{"value": "cv@example.org (1)"}, {"value": "cv@example.org (2)"}],
            "from": "CEO <eve@evil.example>", "hashes": [{"value": lower}],
        },
        "config": {"senders": ["Eve@Evil.example"], "owners": {"DC-1": "ann"}, "users": ["Ann"], "hosts": ["WEB-1"]},
        "target": {"id": "web-1", "labels": {"ip": "2001:DB8::1", "tier": "Gold"}},
        "numbers": (0..10_000).collect::<Value>(),
    });
    let mut scope = Scope::new();
    for (name, value) in names.as_object().expect("a map") {
        scope.bind(name, value);
    }
    scope
        .eval(&Expression(source.replace("HASH", &upper)))
        .map_err(|error| error.reason)
}

#[test]
fn literals_match_typed_values_in_any_spelling() {
    for condition in [
        "inputs.ip == '[2001:DB8:0::1]'",
        "!(r'2001:DB8::1' != inputs.ip)",
        "inputs.ip in ['192.0.2[.]9', '''2001:DB8::1''']",
        "{'2001:DB8::1': true}[inputs.ip]",
        "'192.0.2[.]1' in inputs.ips && inputs.ips == [' 192.0.2.1']",
        "inputs.ips.exists(a, a == '::ffff:192.0.2.1')",
        "inputs.mail.endsWith('@Evil.example') && inputs.mail.matches('^EVE@')",
        "inputs.url == 'hxxps://EVIL[.]example/A' && inputs.url != 'https://evil.example/a'",
        "coalesce(inputs.ip, '') == '2001:DB8::1' && inputs.ip.trim() == '2001:DB8::1'",
        "size((inputs.ips + ['192.0.2[.]1']).distinct()) == 1 && inputs.url.contains('evil[.]example')",
        "inputs.age == '90 min' && inputs.host == 'WEB-1'",
        "inputs.note == 'HASH' && inputs.note != 'sha256:HASH'",
        "PROCESSES.exists(p, has(p.exe_sha256) && p.exe_sha256 == 'HASH')",
        "PROCESSES.exists(p, has(p.exe_sha256) && p.exe_sha256 == inputs.note)",
        "PROCESSES.exists(p, (has(p.exe_sha256) ? p.exe_sha256 : 'none') == 'none')",
        "'sha256:HASH' in PROCESSES.filter(p, has(p.exe_sha256)).map(p, p.exe_sha256)",
        "inputs.note != 'äöü' && inputs.host == 'WEB-1' && size(PROCESSES) == 2",
        "event.from == 'CEO <eve@evil.example>' && event.from.contains('CEO')",
    ] {
        let compiled = compile(&when(condition));
        let warnings: Vec<_> = compiled.warnings.iter().map(|warning| warning.code).collect();
        let expected = Vec::from_iter(condition.contains("[.]").then_some("W0410"));
        assert_eq!(warnings, expected, "{condition}");
        let source = &compiled.manifest.steps[1].when.as_ref().expect("a condition").0;
        assert_eq!(eval(source), Ok(json!(true)), "{source}");
    }
}

#[test]
fn literals_are_respelled_behind_a_decide_and_in_every_round() {
    let compiled = compile(
        "l: {needs: [d], loop: {while: \"steps.d.output.a != '2001:DB8::2'\", max: 4, body: {b: {decide: [{else: {}}]}}}}\n\
         d: {decide: [{else: {a: '${inputs.ip}'}}]}",
    );
    let manifest = serde_json::to_string(&compiled.manifest).expect("JSON");
    assert!(
        manifest.contains("2001:db8::2") && !manifest.contains("DB8"),
        "{manifest}"
    );
}

#[test]
fn stored_expressions_match_events_constants_and_labels() {
    for (source, holds) in [
        ("event.device.hostname == 'DC-1'", true),
        ("event.device.hostname in ['DC-2']", false),
        ("event.device.hostname.startsWith('DC-')", true),
        ("event.device.hostname.matches('^DC-')", true),
        ("config.owners[event.device.hostname] == 'ann'", true),
        ("'Ann@Example.org' in event.to", true),
        ("event.hashes.exists(h, h.value == 'HASH')", true),
        ("inputs.mail in config.senders", true),
        ("config.senders.exists(s, s == inputs.mail)", true),
        ("target.id in config.hosts", true),
        ("target.labels.ip == inputs.ip", true),
        ("target.labels['ip'] == inputs.ip", true),
        ("event.device.owner == null", true),
        ("event.hashes.exists(h, null != h.algorithm_name)", false),
        ("target.labels.tier == 'gold'", false),
        ("event.user.name in config.users", false),
        ("event.from in config.senders", true),
        (
            "event.from == 'eve@evil.example' && event.from == inputs.mail",
            true,
        ),
        ("{'eve@evil.example': true}[event.from]", true),
        (
            "event.from.endsWith('@Evil.example') && event.from.matches('^eve@') && event.from.startsWith('CEO')",
            true,
        ),
        ("event.from.endsWith('@example.org')", false),
        ("coalesce(event.from, '') == 'eve@evil.example'", true),
        (
            "event.cc == ['ann@example.org'] && 'ann@example.org' in event.cc + event.cc",
            true,
        ),
        (
            "(event.cc + event.to).distinct().join(',') == 'Ann <ANN@example.org>'",
            true,
        ),
        (
            "event.from == event.reply_to && event.sender == 'eve@evil.example'",
            true,
        ),
        ("size([event.from, event.reply_to].distinct()) == 1", true),
        ("size(event.observables.map(o, o.value).distinct()) == 2", true),
        ("event.observables[0].value == event.observables[1].value", false),
        ("event.from in ['ceo@evil.example', 'CEO']", false),
    ] {
        assert_eq!(eval(source), Ok(json!(holds)), "{source}");
    }
}

#[test]
fn an_impossible_literal_fails_validate_but_compiles() {
    let conditions = [
        "inputs.ip == '192.0.2.256'",
        "inputs.ip in ['192.0.2.1', '10.0.0.0/8']",
        "event.src_endpoint.ip == '192.0.2'",
        "target.id == 'web-1.example.org'",
        "PROCESSES.exists(p, has(p.exe_sha256) && p.exe_sha256 == 'd41d8cd98f00b204e9800998ecf8427e')",
        "['2001:DB8::1'].exists(a, a == inputs.ip)",
        "duration(inputs.age) > duration('5 parsecs')",
        "timestamp(run.started_at) > timestamp('2026-02-30T00:00:00Z')",
        "timestamp(run.started_at).getHours('Europe/Zürich') > 8",
        "'10.0.0.0/33'.containsIP(inputs.ip)",
    ];
    let decided = "d: {decide: [{else: {bad: ['2001:DB8::1']}}]}\n\
                   x: {needs: [d], when: inputs.ip in steps.d.output.bad, decide: [{else: {}}]}";
    for steps in conditions.map(when).iter().map(String::as_str).chain([decided]) {
        assert_eq!(codes(steps), ["E0320"], "{steps}");
        assert!(compile(steps).validated(&playbook(steps)).is_err());
    }
    assert!(
        codes(&when(
            "event.ip != '-' && event.from != 'v1.2' && inputs.url != ''"
        ))
        .is_empty()
    );
}

#[test]
fn optional_fields_need_a_guard() {
    for (condition, is_guarded) in [
        ("PROCESSES.exists(p, p.exe_sha256 != '')", false),
        ("PROCESSES.exists(p, p.exe_sha256 != null)", false),
        (
            "PROCESSES.exists(p, has(p.exe_sha256) || p.exe_sha256 != '')",
            false,
        ),
        (
            "PROCESSES.exists(p, has(p.exe_sha256)) && PROCESSES[0].exe_sha256 != ''",
            false,
        ),
        ("PROCESSES.map(p, {'hash': p['exe_sha256']}) != []", false),
        (
            "steps.ps.ok.map(i, i.output.processes).flatten().all(p, p.exe_sha256 != '')",
            false,
        ),
        (
            "PROCESSES.exists(p, p.exe_sha256 != '' && has(p.exe_sha256))",
            true,
        ),
        (
            "PROCESSES.all(p, !('exe_sha256' in p) || p.exe_sha256 != '')",
            true,
        ),
        (
            "PROCESSES.filter(p, has(p.exe_sha256)).all(q, q.exe_sha256 != '')",
            true,
        ),
        (
            "PROCESSES.all(p, has(p.exe_sha256)) && PROCESSES[0].exe_sha256 != ''",
            true,
        ),
        ("has(steps.ps.here.output.whole_list.sha256)", true),
        ("coalesce(steps.ps.here.output.whole_list.sha256, '') == ''", true),
        ("coalesce(PROCESSES[0].exe_sha256, '') == ''", true),
    ] {
        let expected: &[&str] = if is_guarded { &[] } else { &["W0407"] };
        assert_eq!(codes(&when(condition)), expected, "{condition}");
    }
}

#[test]
fn optional_fields_are_followed_through_decide_and_foreach() {
    let steps = |filter: &str, condition: &str| {
        "d: {needs: [ps], decide: [{else: {all: '${steps.ps.ok.map(i, i.output.processes).flatten()FILTER}'}}]}\n\
         x: {needs: [d], when: 'WHEN', foreach: {in: steps.d.output.all, as: p}, notify: {to: ['log:a'], text: 'is ${p.exe_sha256}'}}"
            .replace("FILTER", filter)
            .replace("WHEN", condition)
    };
    assert!(codes(&steps(".filter(q, has(q.exe_sha256))", "true")).is_empty());
    assert!(codes(&steps("", "has(p.exe_sha256)")).is_empty());

    let unguarded = steps("", "true");
    let text = playbook(&unguarded);
    let warning = &compile(&unguarded)
        .validated(&text)
        .expect("only a warning")
        .warnings[0];
    let line = text.lines().nth(warning.place.line as usize - 1).expect("a line");
    assert!(line[warning.place.column as usize - 1..].starts_with("p.exe_sha256"));
    assert!(warning.hint.contains("has(p.exe_sha256)"), "{warning}");
}

#[test]
fn a_parameter_can_make_a_field_certain() {
    let find = "x: {do: file.find, targets: all, with: {roots: [/a], hash: true}, expect: 'output.matches.all(m, size(m.sha256) > 0)'}";
    assert!(codes(find).is_empty());
    assert_eq!(codes(&find.replace("true", "false")), ["W0407"]);
}

#[test]
fn the_library_has_no_such_findings() {
    for (name, text) in playbook::library::all() {
        let mut warnings = playbook::compile(text).expect(name).warnings;
        warnings.retain(|warning| {
            ["W0407", "W0408", "W0420", "W0421", "E0320", "E0330", "E0331"].contains(&warning.code)
        });
        assert_eq!(warnings, [], "{name}");
    }
}

#[test]
fn parameters_take_every_spelling_also_in_editors() {
    let steps = "x: {do: file.find, targets: all, delay: PT1H, with: {roots: [/a], sha256: ['sha256:HASH'], size_max: 10 MB, newer_than: 1 hour}}";
    let step = &compile(steps).manifest.steps[1];
    let Kind::Do { with, .. } = &step.kind else {
        panic!("an action")
    };
    assert_eq!(step.delay_ms, 3_600_000);
    assert_eq!(with["sha256"], Template::Literal(json!(["ab".repeat(32)])));
    assert_eq!(with["size_max"], Template::Literal(json!(10_000_000)));
    assert_eq!(with["newer_than"], Template::Literal(json!("1h")));

    let editor = jsonschema::draft202012::new(&playbook::schema()).expect("a schema");
    let accepts =
        |steps: &str| editor.is_valid(&serde_saphyr::from_str::<Value>(&playbook(steps)).expect("YAML"));
    assert!(accepts(steps));
    assert!(!accepts(&steps.replace("HASH", "abc")));
}

#[test]
fn functions_give_these_values() {
    for (source, expected) in [
        // Summer time begins in between.
        (
            "timestamp('2026-03-29T00:59:00Z').getHours('Europe/Zurich')",
            json!(1),
        ),
        (
            "timestamp('2026-03-29T01:00:00Z').getHours('Europe/Zurich')",
            json!(3),
        ),
        (
            "timestamp('2026-03-29T00:10:00Z').getDayOfWeek('-00:30')",
            json!(6),
        ),
        (
            "[timestamp('2026-02-01T04:05:06.007Z')].map(t, [t.getFullYear(), t.getMonth(), t.getDate(), t.getDayOfMonth(), \
             t.getDayOfYear(), t.getDayOfWeek(), t.getMinutes(), t.getSeconds(), t.getMilliseconds()])[0]",
            json!([2026, 1, 1, 0, 31, 0, 5, 6, 7]),
        ),
        (
            "timestamp('2100-03-28T00:59:00Z').getHours('Europe/Zurich')",
            json!(1),
        ),
        (
            "timestamp('2100-03-28T01:00:00Z').getHours('Europe/Zurich')",
            json!(3),
        ),
        ("duration('-1.5h').getMinutes()", json!(-90)),
        ("string(duration('1m500ms'))", json!("60.5s")),
        (
            r"['7', '٧', 'é', '\u00a0', ' '].map(c, c.matches(r'[\d\s]|\w'))",
            json!([true, false, false, false, true]),
        ),
        (
            r"'éab٧'.matches(r'^\W\ba\Bb\D$') && r'\d'.matches(r'^\\d$')",
            json!(true),
        ),
        (
            "[1, 1.0, [2], [2.0], {'a': 1}, {'b': 1}].distinct()",
            json!([1, [2], {"a": 1}, {"b": 1}]),
        ),
        (
            "size((numbers + numbers).map(n, {'pid': n}).distinct())",
            json!(10_000),
        ),
        (
            "[numbers.take(2), numbers.take(9, 7), numbers.take(9, 6)]",
            json!([[0, 1], [0, 1, 2], [0, 1]]),
        ),
    ] {
        assert_eq!(eval(source), Ok(expected), "{source}");
    }
}

#[test]
fn refusals_name_their_cause() {
    for (source, cause) in [
        ("duration('0.5ms')", "whole number of milliseconds"),
        ("duration('7ns')", "milliseconds"),
        ("timestamp('0001-01-01T00:00:00Z') - duration('1ms')", "range"),
        ("timestamp(0).getHours('+24:00')", "time zone"),
        ("2u - 3u", "unsigned"),
        ("numbers.take(-1)", "negative"),
    ] {
        let reason = eval(source).expect_err(source);
        assert!(reason.contains(cause), "{source}: {reason}");
    }
}

#[test]
fn needs_are_followed_through_a_long_chain_that_is_written_backwards() {
    let chain = |need: &str| {
        let links: Vec<String> = (2..998)
            .rev()
            .map(|n| format!("s{n}: {{needs: [s{}], decide: [{{else: {{}}}}]}}", n - 1))
            .collect();
        playbook(&format!(
            "end: {{needs: [s997], when: steps.s0.output.go, decide: [{{else: {{}}}}]}}\n{}\n\
             s1: {{needs: [{need}], decide: [{{else: {{}}}}]}}\n\
             s0: {{when: inputs.note == 'a', decide: [{{else: {{go: true}}}}]}}",
            links.join("\n")
        ))
    };
    assert!(playbook::compile(&chain("s0")).is_ok());
    assert_eq!(
        playbook::compile(&chain("s0.done"))
            .expect_err("`s0` can be skipped")
            .list[0]
            .code,
        "E0311"
    );
}

#[test]
fn a_group_key_is_a_host_only_where_events_are_grouped_by_host() {
    for (by, literal) in [("device.hostname", "dc-1"), ("user.name", "DC-1")] {
        let text = format!(
            "{{playbook: p, version: 1,
              triggers: [{{threshold: {{event: authentication, by: event.{by}, at_least: 2, within: 1m}}}}],
              steps: {{s: {{when: \"group.key == 'DC-1'\", decide: [{{else: {{}}}}]}}}}}}"
        );
        let manifest = playbook::compile(&text).expect("valid").manifest;
        assert!(json!(manifest.steps).to_string().contains(literal), "{by}");
    }
}

#[test]
fn patterns_have_the_syntax_of_re2() {
    for (pattern, matching, other) in [
        (r"\<\?php\>", "<?php>", "?php"),
        ("[a&&b~~]+", "a&~", "c"),
        (r"\Qa.b\E+\Q[", "a.bb[", "axb["),
        ("[[]", "[", "]"),
        ("[^][]", "a", "]"),
        ("a{x}{2}", "a{x}}", "a{x}"),
        (r"[\w-.]+", "a-.", ","),
        (r"[+--\x41-\x{43}[:digit:]\p{Greek}-]+", ",B7λ", "D"),
        ("[a-z&&[^x]]", "a", "x"),
    ] {
        let source = format!("['{matching}', '{other}'].map(t, t.matches(r'^{pattern}'))");
        assert_eq!(eval(&source), Ok(json!([true, false])), "{pattern}");
    }
}

#[test]
fn event_fields_that_may_mean_something_else_stay_as_sent() {
    for (field, text) in [
        ("from", "/Srv/A@2x.PNG"),
        ("from", "git@example.org:Repo.git"),
        ("to", "Package@1.2.0"),
        ("subnet", "255.255.255.0"),
        ("subnet", "192.0.2.5/24"),
        ("url", "https://api.example"),
    ] {
        assert!(
            !expr::ocsf::canonicalize(&mut json!({field: text})).is_changed,
            "{text}"
        );
        let condition = format!("event.{field} == '{text}'");
        assert_eq!(
            compile(&when(&condition)).manifest.steps[1].when,
            Some(Expression(condition))
        );
    }
}

#[test]
fn a_list_that_can_outgrow_a_parameter_gets_a_warning() {
    for (limit, paths, is_warned) in [
        ("1001", "MATCHES.map(m, m.path)", true),
        (
            "'${size(inputs.note)}'",
            "['/a'] + MATCHES.map(m, m.path).distinct()",
            true,
        ),
        ("1001", "steps.d.output.paths", true),
        ("1000", "MATCHES.map(m, m.path)", false),
        ("1001", "MATCHES.take(9).map(m, m.path)", false),
        ("1001", "[MATCHES[0].path]", false),
    ] {
        let steps = "f: {do: file.find, targets: all, with: {roots: [/a], max_matches: LIMIT}}\n\
             d: {needs: [f], decide: [{else: {paths: '${steps.f.ok.map(i, i.output.matches.map(m, m.path)).flatten()}'}}]}\n\
             x: {needs: [f, d], do: file.find, targets: all, with: {roots: [/a], exclude: \"${PATHS}\"}}"
            .replace("LIMIT", limit)
            .replace("PATHS", paths)
            .replace("MATCHES", "steps.f.here.output.matches");
        assert_eq!(codes(&steps).contains(&"W0408"), is_warned, "{steps}");
        let takes_any_listing = steps.replace("roots: [/a], exclude", "roots");
        assert!(!codes(&takes_any_listing).contains(&"W0408"), "{steps}");
    }
}

#[test]
fn converting_only_the_fields_that_are_read_changes_no_result() {
    let event = json!({"a": {"b": 1}, "key": "a", "other": 2});
    for source in [
        "event.a.b",
        "has(event.a)",
        "has(event.z)",
        "event.othr",
        "event[event.key]",
        "size(event) + event.a.b",
        "'a' in event",
    ] {
        let expression = Expression(source.into());
        let (mut whole, mut part) = (Scope::new(), Scope::new());
        whole.bind("event", &event);
        part.bind_shared("event", &FieldsRead::of("event", &[&expression]).convert(&event));
        assert_eq!(part.eval(&expression), whole.eval(&expression), "{source}");
    }
}

#[test]
fn a_no_break_space_is_named_as_the_cause() {
    let text = "playbook:\u{a0}p\nversion: 1\n";
    let problems = playbook::compile(text).expect_err("not YAML").to_string();
    assert!(problems.contains("line 1 has a no-break space"), "{problems}");
}

#[test]
fn a_template_ends_behind_strings_of_every_form() {
    for expression in ["'''it's }'''", r"r'\' + '}'", r"'ä\'}'", "{'a': ''}.a"] {
        let value = json!(format!("${{{expression}}}"));
        let compiled = compile(&format!("d: {{decide: [{{else: {{v: {value}}}}}]}}"));
        let manifest = serde_json::to_string(&compiled.manifest).expect("JSON");
        assert!(manifest.contains(&json!(expression).to_string()), "{manifest}");
    }
}

#[test]
fn defanged_defaults_and_parameters_get_a_warning() {
    for steps in [
        "x: {ask: {roles: [lead], expires: 1h, form: {a: {type: list<ip>, default: ['192.0.2[.]1', 192.0.2.2]}}}}",
        "x: {do: host.isolate, targets: all, with: {mode: network, ttl: 1h, allow: ['192.0.2[.]1', '${inputs.ip}']}}",
    ] {
        let warnings = compile(steps).warnings;
        let shown: Vec<_> = warnings
            .iter()
            .map(|warning| (warning.code, &*warning.message))
            .collect();
        assert_eq!(shown, [("W0410", "this is refanged to 192.0.2.1")], "{steps}");
    }
    assert!(codes("x: {notify: {to: ['log:soc'], text: 'see evil[.]example'}}").is_empty());
}

#[test]
fn what_cel_has_and_playbooks_lack_is_refused_by_name() {
    for (condition, feature) in [
        ("{'a': true}[1]", "the keys of a map must be text"),
        ("'a' in [1, 'a']", "a list of mixed types"),
        ("'aa'.replace('a', 'b', 1) == 'ba'", "`replace` with a limit"),
    ] {
        let problems = playbook::compile(&playbook(&when(condition))).expect_err(condition);
        assert!(problems.to_string().contains(feature), "{problems}");
    }
}

#[test]
fn a_comment_in_a_template_may_have_quotes() {
    let text = json!("${inputs.note // it's free text\n + '}'} and https://example.org/'");
    let manifest = compile(&format!("x: {{notify: {{to: ['log:soc'], text: {text}}}}}")).manifest;
    let Kind::Notify { text, .. } = &manifest.steps[1].kind else {
        panic!("not a notify");
    };
    assert!(text.expressions()[0].0.ends_with("+ '}'"), "{text}");
}

#[test]
fn only_a_single_address_loses_its_display_name() {
    for text in [
        "a@example.org (A), b@example.org (B)",
        "a@example.org (x, y) <b@example.org> (z)",
        "A <a@example.org>, B <b@example.org>",
    ] {
        assert_ne!(
            expr::ocsf::bare_address(text).as_deref(),
            Some("a@example.org"),
            "{text}"
        );
    }
    let mut event = json!({"from": "eve[at]example.org (Eve)", "observables": [{"type_id": 5, "value": "Eve <EVE@example.org>"}]});
    assert_eq!(expr::ocsf::canonicalize(&mut event).refanged.len(), 1);
    assert_eq!(
        [&event["from"], &event["observables"][0]["value"]],
        ["eve@example.org (Eve)", "eve@example.org"]
    );
}
