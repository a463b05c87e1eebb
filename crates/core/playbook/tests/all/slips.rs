//! One slip in a valid playbook gives one problem.

const VALID: &str = r#"
playbook: p
version: 1
inputs:
  hosts: {type: list<host>}
  name: {type: string, default: a}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  find:
    targets: all
    do: file.find
    with: {roots: [/srv], globs: ["${inputs.name}", "*.php"], newer_than: 1h}
  users:
    targets: all
    do: host.query
    with: {table: accounts, equals: {username: ["${inputs.name}"]}}
  keep:
    needs: [find]
    targets: all
    when: size(steps.find.here.output.matches) > 0
    do: file.collect
    with: {paths: ["/srv/${inputs.name}", /etc/hosts], max_bytes: 1MiB}
  open:
    needs: [keep]
    foreach: {in: steps.find.ok, as: task}
    do: incident.open
    with: {title: "${task.target.id}", category: malware, dedupe_key: "${task.target.id}"}
  judge:
    needs: [users]
    decide:
      - {when: "steps.users.ok.exists(t, t.output.rows.exists(r, has(r.shell)))", set: {found: true}}
      - {else: {found: false}}
  rounds:
    loop: {while: "true", max: 2, body: {look: {do: host.info, targets: all}}}
  tell:
    needs: [judge, rounds]
    when: steps.judge.output.found
    notify: {to: ["log:soc"], text: "${steps.rounds.status}"}
outputs:
  kept: "${size(steps.keep.ok)}"
"#;

fn codes(text: &str) -> Vec<&'static str> {
    let problems =
        playbook::compile(text).map_or_else(|problems| problems.list, |compiled| compiled.warnings);
    problems.iter().map(|problem| problem.code).collect()
}

fn slipped(right: &str, wrong: &str) -> String {
    assert!(VALID.contains(right), "{right}");
    VALID.replacen(right, wrong, 1)
}

#[test]
fn slips_are_reported_once() {
    assert_eq!(codes(VALID), [""; 0]);
    let mut wrong = Vec::new();
    for (right, slip, code) in [
        ("inputs:", "input:", "E0102"),
        ("targets:\n", "target:\n", "E0102"),
        ("steps:", "tasks:", "E0102"),
        ("{type: list<host>}", "{typ: list<host>}", "E0102"),
        ("{hosts: \"", "{host: \"", "E0102"),
        ("targets: all", "target: all", "E0102"),
        ("targets: all", "targets: al", "E0302"),
        ("targets: all", "targets: [all]", "E0104"),
        ("    targets: all\n", "", "E0303"),
        ("do: file.find", "do: file.fnd", "E0130"),
        ("with: {roots", "whith: {roots", "E0102"),
        ("with: {roots: [/srv], ", "roots: [/srv]\n    with: {", "E0102"),
        ("{roots:", "{root:", "E0131"),
        ("{paths:", "{path:", "E0131"),
        ("[/srv]", "[\"{{ inputs.name }}\"]", "E0206"),
        ("needs: [find]", "need: [find]", "E0102"),
        ("needs: [find]", "needs: [fnid]", "E0118"),
        ("needs: [find]", "needs: find", "E0115"),
        ("when: size", "if: size", "E0102"),
        ("foreach:", "for_each:", "E0102"),
        ("{in: steps.find.ok, as: task}", "steps.find.ok", "E0101"),
        ("in: steps.find.ok", "in: \"${steps.find.ok}\"", "E0202"),
        ("as: task", "ass: task", "E0102"),
        (", as: task", "", "E0127"),
        ("set: {found: true}", "sett: {found: true}", "E0102"),
        ("max: 2, ", "", "E0143"),
        ("max: 2", "max: two", "E0104"),
        ("notify:", "notfy:", "E0102"),
        ("has(r.shell)", "has(r.shel)", "E0313"),
    ] {
        let found = codes(&slipped(right, slip));
        wrong.extend((found != [code]).then(|| format!("{slip:?} for {right:?}: {found:?}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Earlier versions accepted these, so a published playbook with one must still compile.
#[test]
fn slips_that_once_passed_stop_only_validate() {
    for (right, slip, code) in [
        ("has(r.shell)", "has(r.user)", "E0330"),
        ("has(r.shell)", "r.user == 'a' || r.user == 'b'", "E0330"),
        ("has(r.shell)", "'user' in r", "E0330"),
        ("*.php", "*.[ch", "E0331"),
        ("\"${inputs.name}\", \"*.php\"", "\"*.{php\"", "E0331"),
        ("newer_than: 1h", "newer_than: 36501d", "E0331"),
        ("/etc/hosts", "etc/hosts", "E0331"),
        ("{username:", "{user:", "E0331"),
        (
            "table: accounts",
            "table: accounts, include: [libraries]",
            "E0331",
        ),
        (
            "paths: [\"/srv/${inputs.name}\", /etc/hosts]",
            "roots: [\"/srv/${inputs.name}\"]",
            "E0331",
        ),
        (", dedupe_key: \"${task.target.id}\"", "", "W0420"),
        (
            "dedupe_key: \"${task.target.id}\"",
            "dedupe_key: \"${run.id}\"",
            "W0420",
        ),
        ("${steps.rounds.status}", "{{ name | upper }}", "W0421"),
    ] {
        let text = slipped(right, slip);
        assert_eq!(codes(&text), [code], "{slip}");
        let validated = playbook::compile(&text).expect(slip).validated(&text);
        assert_eq!(validated.is_ok(), code.starts_with('W'), "{slip}");
    }
}

#[test]
fn slips_are_not_suspected_where_the_author_may_be_right() {
    for text in [
        slipped("table: accounts", "table: \"${inputs.name}\"").replace("r.shell", "r.user"),
        slipped("title: \"${task.target.id}\"", "title: Found").replace("${task.target.id}", "one"),
        slipped("category: malware, dedupe_key:", "category:"),
        slipped("${steps.rounds.status}", "{{ other }}"),
    ] {
        assert_eq!(codes(&text), [""; 0], "{text}");
    }
}
