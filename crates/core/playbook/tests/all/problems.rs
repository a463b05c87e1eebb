//! Bad playbooks and what is said of them: `problems/*.yaml`, each beside its expected text. Set `UPDATE=1` to
//! write the texts anew, and read the difference.

#![expect(clippy::disallowed_methods, reason = "a test reads its cases from files")]

use std::path::Path;

#[test]
fn every_problem_is_reported_with_its_place() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/problems");
    let mut files: Vec<_> = std::fs::read_dir(&folder)
        .expect("the folder is read")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.extension().is_some_and(|e| e == "yaml"))
        .collect();
    files.sort();
    assert!(files.len() >= 6);
    let mut wrong = Vec::new();
    for file in files {
        let text = std::fs::read_to_string(&file).expect("the playbook is read");
        let said = playbook::compile(&text).expect_err("a bad playbook").to_string();
        let expected = file.with_extension("txt");
        if std::env::var_os("UPDATE").is_some() {
            std::fs::write(&expected, &said).expect("the text is written");
        }
        let told = std::fs::read_to_string(&expected).unwrap_or_default();
        if told != said {
            wrong.push(format!("{}:\n{said}", file.display()));
        }
    }
    assert!(wrong.is_empty(), "not as expected:\n{}", wrong.join("\n"));
}

/// A failure that ends the run lets nothing begin that needs it, once told for all rounds of a loop.
#[test]
fn a_failure_that_nothing_can_follow_is_reported() {
    let text = "
playbook: dead
version: 1
targets: {all: {select: 'true'}}
steps:
  cut: {do: host.isolate, targets: all, with: {mode: network, ttl: 1h}}
  far: {needs: [cut.failed], decide: [{else: {a: 1}}]}
  told: {do: host.info, targets: all, on_failure: {notify: ['log:x']}}
  near: {needs: [told.failed], do: host.info, targets: all}
  turn: {loop: {while: 'true', max: 3, body: {one: {do: host.info, targets: all}, two: {needs: [one.failed], do: host.info, targets: all}}}}
  some: {do: host.info, targets: all, strategy: {fail_when: failed > 1}}
  each: {needs: [some.failed], do: host.info, targets: all}
  all: {needs: [some.failed], decide: [{else: {a: 1}}]}
  on: {do: host.info, targets: all, on_failure: continue}
  off: {needs: [on.failed], do: host.info, targets: all}
";
    let compiled = playbook::compile(text).expect("it is valid");
    let told: Vec<_> = compiled
        .warnings
        .iter()
        .filter(|warning| warning.code == "W0402")
        .map(|warning| warning.message.split('`').nth(1).expect("a name"))
        .collect();
    assert_eq!(told, ["far", "near", "two", "all"]);
}

#[test]
fn hostile_texts_are_refused_without_harm() {
    let bomb = format!(
        "playbook: b\nversion: 1\na: &a [x,x,x,x,x,x,x,x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b]\n\
         d: &d [*c,*c,*c,*c,*c,*c,*c,*c]\ne: &e [*d,*d,*d,*d,*d,*d,*d,*d]\nf: [{}]\n",
        "*e,".repeat(64)
    );
    let deep = format!("playbook: d\nversion: 1\nsteps: {}", "[".repeat(1 << 18));
    let nested = format!(
        "playbook: d\nversion: 1\nsteps: {}{}",
        "{a: ".repeat(100_000),
        "}".repeat(100_000)
    );
    let long = format!(
        "playbook: l\nversion: 1\n# {}",
        "x".repeat(playbook::TEXT_BYTES_MAX)
    );
    for text in [
        &bomb,
        &deep,
        &nested,
        &long,
        "",
        "- a",
        "\u{0}",
        "playbook: [",
        "!!binary x",
    ] {
        assert!(playbook::compile(text).is_err());
    }
}

#[test]
fn more_steps_and_rules_than_a_run_can_have_are_refused() {
    let code = |steps: String| {
        let text = format!("playbook: big\nversion: 1\nsteps:\n{steps}");
        match playbook::compile(&text) {
            Ok(_) => None,
            Err(problems) => problems.list.first().map(|problem| problem.code),
        }
    };
    let steps = |count: usize| (0..count).map(|n| format!("  s{n}: {{decide: [{{else: {{x: 1}}}}]}}\n"));
    assert_eq!(code(steps(1_000).collect()), None);
    assert_eq!(code(steps(1_001).collect()), Some("E0003"));
    // Each round has its own.
    let rules = "{when: run.id == 'a', set: {x: 1}}, ".repeat(99);
    let body = format!("s: {{decide: [{rules}{{else: {{x: 1}}}}]}}");
    assert_eq!(
        code(format!(
            "  l: {{loop: {{while: 'round.index < 2', max: 51, body: {{{body}}}}}}}\n"
        )),
        Some("E0003")
    );
    let rules = "{when: run.id == 'a', set: {x: 1}}, ".repeat(1_000);
    assert_eq!(
        code(format!("  s: {{decide: [{rules}{{else: {{x: 1}}}}]}}\n")),
        Some("E0003")
    );
}

/// The codes of what is told of steps behind `a`, which can be skipped, `siem`, which can fail, and `ps`, which can be skipped on a host.
fn codes_after(step: &str) -> Vec<&'static str> {
    let text = format!(
        "
playbook: guards
version: 1
inputs: {{n: {{type: int, default: 1}}, age: {{type: duration, default: 1h}}, ids: {{type: list<string>, default: []}}}}
targets: {{all: {{select: 'true'}}}}
steps:
  a: {{when: inputs.n > 1, decide: [{{else: {{x: 1}}}}]}}
  siem: {{do: http.call, with: {{connection: siem, method: GET, path: /x}}, on_failure: continue}}
  ps: {{do: process.list, targets: all, when: target.os == 'linux', on_failure: continue}}
  {step}
"
    );
    let told = match playbook::compile(&text) {
        Ok(compiled) => compiled.warnings,
        Err(problems) => problems.list,
    };
    // That a call cannot be undone is said of each of them.
    let codes = told.iter().map(|problem| problem.code);
    codes.filter(|code| *code != "W0401").collect()
}

#[test]
fn a_read_that_something_guards_is_right() {
    for step in [
        "b: {needs: [a], notify: {to: ['log:x'], text: '${steps.a.output.x}'}}",
        "b: {needs: [a.done], when: steps.a.status == 'succeeded', notify: {to: ['log:x'], text: '${steps.a.output.x}'}}",
        "b: {needs: [a.done], when: steps.a.status != 'skipped', notify: {to: ['log:x'], text: '${steps.a.output.x}'}}",
        "b: {needs: [a.done], when: has(steps.a.output.x) && steps.a.output.x > 0, notify: {to: ['log:x'], text: x}}",
        "b: {needs: [a.done], notify: {to: ['log:x'], text: '${has(steps.a.output.x) ? steps.a.output.x : 0}'}}",
        "b: {needs: [a.done], decide: [{when: steps.a.status == 'succeeded', set: {x: '${steps.a.output.x}'}}, {else: {}}]}",
        "b: {needs: [a.done], decide: [{when: steps.a.status != 'succeeded', set: {x: 0}}, {else: {x: '${steps.a.output.x}'}}]}",
        // What held for a step that is needed holds here.
        "b: {needs: [a.done], when: steps.a.status == 'succeeded', decide: [{else: {}}]}\n  \
         c: {needs: [b], notify: {to: ['log:x'], text: '${steps.a.output.x}'}}",
        "b: {needs: [a], decide: [{else: {}}]}\n  \
         c: {needs: [b.done], when: steps.b.status == 'succeeded', notify: {to: ['log:x'], text: '${steps.a.output.x}'}}",
        "b: {needs: [siem.done], when: steps.siem.status == 'succeeded' && steps.siem.output.status == 200, decide: [{else: {}}]}",
        "b: {needs: [ps], targets: all, do: host.info, when: size(steps.ps.here.output.processes) > 0}",
        "b: {needs: [ps.done], targets: all, do: host.info, when: steps.ps.here.status == 'succeeded' && size(steps.ps.here.output.processes) > 0}",
        "b: {needs: [ps.done], notify: {to: ['log:x'], text: \"${steps.ps.items.filter(i, i.status == 'succeeded').map(i, i.output.processes)}\"}}",
        "b: {needs: [ps.done], notify: {to: ['log:x'], text: '${steps.ps.items.map(i, has(i.output.processes) ? i.output.processes : [])}'}}",
        "b: {needs: [ps.done], notify: {to: ['log:x'], text: '${steps.ps.ok.map(i, i.output.processes)}'}}",
        "b: {needs: [ps.done], foreach: {in: steps.ps.ok, as: one}, do: http.call, with: {connection: c, method: GET, path: '/${one.output.truncated}'}}",
        "b: {needs: [ps.done], foreach: {in: steps.ps.items, as: one}, when: one.output != null, do: http.call, \
         with: {connection: c, method: GET, path: '/${one.output.truncated}'}}",
        // In the rules before, and in the condition of the step itself.
        "b: {needs: [ps.done], decide: [{when: \"steps.ps.items.exists(i, i.status != 'succeeded')\", set: {x: []}}, \
         {else: {x: '${steps.ps.items.map(i, i.output.processes)}'}}]}",
        "b: {needs: [siem.done], when: steps.siem.status == 'succeeded', notify: {to: ['log:x'], text: '${steps.siem.items[0].output.status}'}}",
        "all: {do: host.info, targets: all}\n  b: {needs: [all], notify: {to: ['log:x'], text: '${steps.all.items[0].output.os}'}}",
        "some: {when: size(inputs.ids) > 0, foreach: {in: inputs.ids, as: id}, do: http.call, with: {connection: c, method: GET, path: '/${id}'}}\n  \
         b: {needs: [some], notify: {to: ['log:x'], text: '${steps.some.items[0].output.status}'}}",
        "poll: {loop: {while: '!has(steps.look.output.json) || steps.look.output.json.more', max: 3, body: \
         {look: {do: http.call, with: {connection: siem, method: GET, path: /x}}}}}",
        "poll: {loop: {while: 'round.index == 0 || steps.look.output.status != 200', max: 1, body: \
         {look: {do: http.call, with: {connection: siem, method: GET, path: /x}}}}}",
        "poll: {loop: {while: 'steps.look.status != \"succeeded\" || steps.look.output.status != 200', max: 3, body: \
         {look: {do: http.call, with: {connection: siem, method: GET, path: /x}, on_failure: continue}}}}\n  \
         b: {needs: [poll], when: '!steps.poll.output.exhausted', notify: {to: ['log:x'], text: '${steps.poll.output.look.status}'}}",
        "poll: {loop: {while: 'round.index < 2', max: 3, body: {look: {do: http.call, with: {connection: siem, method: GET, path: /x}}}}}\n  \
         b: {needs: [poll], notify: {to: ['log:x'], text: '${steps.poll.output.look.status}'}}",
        "poll: {loop: {while: 'inputs.n > 3', max: 3, body: {look: {do: http.call, with: {connection: siem, method: GET, path: /x}}}}}\n  \
         b: {needs: [poll], when: inputs.n > 4, notify: {to: ['log:x'], text: '${steps.poll.output.look.status}'}}\n  \
         c: {needs: [poll], when: steps.poll.output.rounds > 0, notify: {to: ['log:x'], text: '${steps.poll.output.look.status}'}}",
        // By what was decided it is known what else was set.
        "v: {decide: [{when: inputs.n > 1, set: {do: block, why: big}}, {else: {do: watch}}]}\n  \
         b: {needs: [v], when: steps.v.output.do == 'block', notify: {to: ['log:x'], text: '${steps.v.output.why}'}}\n  \
         c: {needs: [b], notify: {to: ['log:x'], text: '${steps.v.output.why}'}}\n  \
         d: {needs: [v], when: inputs.n > 2, notify: {to: ['log:x'], text: '${steps.v.output.why}'}}\n  \
         e: {needs: [v], notify: {to: ['log:x'], text: \"${has(steps.v.output.why) ? steps.v.output.why : ''}\"}}",
        "v: {decide: [{when: inputs.n > 1, set: {why: big}}, {when: inputs.n <= 1, set: {why: small}}, {else: {}}]}\n  \
         b: {needs: [v], notify: {to: ['log:x'], text: '${steps.v.output.why}'}}",
        "v: {decide: [{when: inputs.n > 1, set: {ids: '${inputs.ids}', of: n}}, {else: {ids: []}}]}\n  \
         b: {needs: [v], foreach: {in: steps.v.output.ids, as: id}, do: http.call, with: {connection: c, method: GET, path: '/${steps.v.output.of}'}}",
        "some: {foreach: {in: [fw1, fw2], as: fw}, do: http.call, with: {connection: '${fw}', method: GET, path: /x}, on_failure: continue}\n  \
         b: {needs: [some.done], when: \"steps.some.items.exists(i, i.status == 'succeeded')\", notify: {to: ['log:x'], text: '${steps.some.ok[0].output.status}'}}\n  \
         c: {needs: [some.done], when: size(steps.some.ok) > 0, notify: {to: ['log:x'], text: '${steps.some.ok[0].output.status}'}}",
        // What the task saw is in scope wherever its host is.
        "cut: {needs: [ps.done], targets: all, do: host.isolate, with: {mode: network, ttl: 1h}, \
         compensate: {do: host.release, with: {reason: 'was ${steps.ps.here.status}'}}, probe: {do: host.info, expect: \"steps.ps.here.status == 'failed'\"}}",
        // The same was asked of the step that is read, or of one that knows how it ended.
        "b: {needs: [a.done], notify: {to: ['log:x'], text: '${inputs.n > 1 ? steps.a.output.x : 0}'}}\n  \
         c: {needs: [a.done], when: '!(inputs.n <= 1)', notify: {to: ['log:x'], text: '${steps.a.output.x}'}}\n  \
         d: {needs: [a.done], notify: {to: ['log:x'], text: '${inputs.n <= 1 ? 0 : steps.a.output.x}'}}",
        "v: {needs: [siem.done], decide: [{when: \"steps.siem.status == 'succeeded' && steps.siem.output.status == 200\", set: {do: block}}, \
         {else: {do: watch}}]}\n  \
         b: {needs: [v], when: steps.v.output.do == 'block', notify: {to: ['log:x'], text: '${steps.siem.output.status}'}}\n  \
         c: {needs: [v], notify: {to: ['log:x'], text: \"${steps.v.output.do == 'watch' ? 0 : steps.siem.output.status}\"}}",
        "b: {needs: [siem.done, a.done], when: \"[steps.siem.status, steps.a.status].all(s, s == 'succeeded')\", \
         notify: {to: ['log:x'], text: '${steps.siem.output.status}'}}",
        "b: {needs: [siem.done], do: http.call, with: {connection: c, method: POST, path: /x, json: {found: '${steps.siem.output}'}}}",
        "b: {needs: [siem.done], foreach: {in: \"steps.siem.status == 'succeeded' ? inputs.ids : []\", as: id}, do: http.call, \
         with: {connection: c, method: GET, path: '/${id}/${steps.siem.output.status}'}}",
        "b: {needs: [siem], do: host.info, targets: all, on_failure: continue}\n  \
         c: {needs: [b.done], notify: {to: ['log:x'], text: '${size(steps.b.ok) > 0 ? steps.siem.output.status : 0}'}}",
        "b: {when: inputs.n > 1, foreach: {in: [c, d], as: x}, do: http.call, with: {connection: '${x}', method: GET, path: /x}}\n  \
         c: {needs: [b.done], notify: {to: ['log:x'], text: '${inputs.n > 1 ? steps.b.ok[0].output.status : 0}'}}",
        "b: {needs: [ps.done], decide: [{when: \"steps.ps.items.exists(i, i.status == 'failed')\", set: {x: '${steps.ps.failed[0].error.code}'}}, {else: {x: ''}}]}",
        "b: {needs: [ps.done], when: steps.ps.status == 'failed', notify: {to: ['log:x'], text: '${steps.ps.failed[0].error.code}'}}",
        "b: {needs: [ps.failed], notify: {to: ['log:x'], text: '${steps.ps.failed[0].error.code}'}}",
        // On the host of the task.
        "b: {needs: [ps.done], targets: all, do: host.info, when: 'target.id in steps.ps.ok.map(i, i.target.id) && size(steps.ps.here.output.processes) > 0'}",
        "b: {needs: [ps.done], targets: all, do: process.list, when: 'steps.ps.ok.exists(i, i.target.id == target.id && i.output.truncated)', \
         probe: {do: host.info, expect: size(steps.ps.here.output.processes) > 0}}",
        "all: {do: host.info, targets: all, on_failure: continue}\n  \
         b: {needs: [all.done], targets: all, do: host.info, when: steps.all.here.error == null && steps.all.here.output.os != ''}",
        "b: {needs: [siem.done], when: \"!(steps.siem.status in ['failed', 'expired', 'unknown'])\", notify: {to: ['log:x'], text: x}}",
        "e: {decide: [{else: {log: '$${jndi:ldap', x: '${\"${HOME}\"}'}}]}",
    ] {
        assert_eq!(codes_after(step), Vec::<&str>::new(), "{step}");
    }
}

/// What is read here is there whenever it is read, in ways that take two steps to see.
#[test]
fn a_read_that_others_make_sure_of_is_right() {
    let text = r#"
playbook: sure
version: 1
inputs: {known: {type: bool, default: true}, ips: {type: list<ip>, min: 1, default: [10.0.0.1]}, net: {type: cidr, default: 10.0.0.0/8}}
targets: {all: {select: 'true'}}
steps:
  # One of the two runs.
  cmdb: {when: inputs.known, do: inventory.find, with: {hostname: a}}
  asked: {when: '!inputs.known', ask: {roles: [soc], expires: 1h, form: {owner: {type: string}}}}
  owner: {needs: [cmdb.done, asked.done], notify: {to: ["log:soc"], text: "${steps.asked.status == 'succeeded' ? steps.asked.output.owner : string(size(steps.cmdb.output.hosts))}"}}
  # At least one has answered, and if it is not the one, it is the other.
  mail: {do: inventory.find, with: {user: a}, on_failure: continue}
  asset: {do: inventory.find, with: {ip: 10.0.0.1}, on_failure: continue}
  either:
    needs: [mail.done, asset.done]
    when: steps.mail.status == "succeeded" || steps.asset.status == "succeeded"
    notify: {to: ["log:soc"], text: "${size(steps.mail.status == 'succeeded' ? steps.mail.output.hosts : steps.asset.output.hosts)}"}
  # Where not fewer succeeded than there are, all did.
  look: {foreach: {in: inputs.ips, as: ip}, do: intel.lookup, with: {type: ip, value: "${ip}", providers: [misp]}, strategy: {fail_when: failed == total}}
  scores:
    needs: [look]
    decide:
      - when: size(steps.look.ok) < size(steps.look.items)
        set: {scores: []}
      - else: {scores: "${steps.look.items.map(i, i.output.score)}"}
  # Nobody does not know whether he was asked.
  sure: {ask: {roles: [soc], expires: 1h, form: {yes: {type: bool}}}, on_failure: continue}
  told: {needs: [sure.done], when: steps.sure.status != "failed" && steps.sure.output.yes, notify: {to: ["log:soc"], text: x}}
  # Without an answer there is nothing to go over.
  processes: {targets: all, do: process.list, on_failure: continue}
  each:
    needs: [processes.done]
    foreach: {in: "steps.processes.ok.map(i, i.target.id)", as: host}
    notify: {to: ["log:soc"], text: "${size(steps.processes.ok.filter(i, i.target.id == host)[0].output.processes)}"}
  ours: {when: 'inputs.ips.all(ip, inputs.net.containsIP(ip))', notify: {to: ["log:soc"], text: ours}}
"#;
    let compiled = playbook::compile(text).unwrap_or_else(|problems| panic!("{problems}"));
    assert_eq!(compiled.warnings, []);
}

#[test]
fn what_can_be_missing_only_when_things_went_wrong_is_a_warning() {
    for (step, codes) in [
        (
            "finally: {t: {notify: {to: ['log:x'], text: '${steps.siem.output.status}'}}}",
            vec!["W0405"],
        ),
        (
            "finally: {t: {when: steps.siem.status == 'succeeded', notify: {to: ['log:x'], text: '${steps.siem.output.status}'}}}",
            vec![],
        ),
        (
            "finally: {t: {notify: {to: ['log:x'], text: '${steps.a.output.x}'}}}",
            vec!["E0311"],
        ),
    ] {
        assert_eq!(
            codes_after(&format!("b: {{decide: [{{else: {{}}}}]}}\n{step}")),
            codes,
            "{step}"
        );
    }
    let undone = |json: &str| {
        codes_after(&format!(
            "b: {{do: http.call, with: {{connection: fw, method: POST, path: /x}}, compensate: \
             {{do: http.call, with: {{connection: fw, method: DELETE, path: /x, json: '{json}'}}}}}}"
        ))
    };
    assert_eq!(undone("${output.json}"), ["W0405"]);
    assert_eq!(
        undone("${output != null ? output.json : null}"),
        Vec::<&str>::new()
    );
}

#[test]
fn comparisons_that_can_hold_are_right() {
    for condition in [
        "duration(inputs.age) > duration('30m')",
        "timestamp(run.started_at) > timestamp('2026-01-01T00:00:00Z')",
        "inputs.n > 0.5 && double(inputs.n) / 4 > 0.5 && inputs.n / 4 > 1",
        "steps.ps.ok.filter(i, i.output.processes.exists(p, p.pid == 1)).map(i, i.target.id) != []",
        "steps.ps.items.exists(i, i.status in ['expired', 'unknown'] || i.error != null && i.error.code == 'timeout')",
        "run.started_at < steps.ps.items.map(i, i.ended_at).join(',')",
        "inputs.ids.flatten().join(', ') + string(inputs.n) >= '1.5' && inputs.age != '0s' && inputs.ids[inputs.n] != ''",
        "timestamp(run.started_at) - duration(inputs.age) < timestamp(run.started_at) && -inputs.n % 2 == 0",
        "config.any && !event.x && size(event.y + 1) > 0 && config['a b'].exists(i, i) && (event.z ? [1] : 2) != 2",
    ] {
        let step = format!("b: {{needs: [ps.done], when: \"{condition}\", decide: [{{else: {{}}}}]}}");
        assert_eq!(codes_after(&step), Vec::<&str>::new(), "{condition}");
    }
}
