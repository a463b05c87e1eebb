//! Which steps never begin, whatever a run meets: each is told once, with why.

fn warnings_of(steps: &str) -> Vec<String> {
    let text = format!("playbook: p\nversion: 1\ntargets: {{all: {{select: 'true'}}}}\nsteps:\n{steps}");
    let compiled = playbook::compile(&text).unwrap_or_else(|problems| panic!("{problems}"));
    let warnings = compiled.warnings.into_iter();
    warnings
        .filter(|warning| warning.code == "W0404")
        .map(|warning| warning.message)
        .collect()
}

#[test]
fn what_a_false_condition_and_a_dead_need_leave_behind_is_reported() {
    let steps = "
  a: {do: host.info, targets: all, when: false}
  b: {do: host.info, targets: all, needs: [a]}
  c: {do: process.list, targets: all, when: '1 == 2'}
  d: {do: host.info, targets: all, needs: [b.done]}
  e: {do: host.info, targets: all}
  f: {decide: [{else: {x: 1}}], needs: [e.failed]}
  g: {decide: [{else: {x: 1}}], needs: [f]}
  turn: {loop: {while: round.index < 1, max: 3, body: {one: {do: host.info, targets: all}}}}
  after: {decide: [{else: {x: 1}}], needs: [turn]}
";
    assert_eq!(
        warnings_of(steps),
        [
            "`a` never begins: its condition is always false",
            "`b` never begins: it needs `a`, which never begins",
            "`c` never begins: its condition is always false",
            "`g` never begins: it needs `f`, which never begins",
        ]
    );
}

#[test]
fn a_step_cannot_follow_a_success_and_a_failure_of_the_same_step() {
    let steps = "
  a: {do: host.info, targets: all, on_failure: continue}
  good: {decide: [{else: {x: 1}}], needs: [a]}
  bad: {decide: [{else: {x: 1}}], needs: [a.failed]}
  both: {decide: [{else: {x: 1}}], needs: [good, bad]}
  either: {decide: [{else: {x: 1}}], needs: [good.done, bad.done]}
";
    assert_eq!(
        warnings_of(steps),
        ["`both` never begins: its needs require `a` both to succeed and to fail"]
    );
    // Of several hosts one can fail and another not.
    let hosts = steps.replace("decide: [{else: {x: 1}}]", "do: host.info, targets: all");
    assert_eq!(
        warnings_of(&hosts),
        ["`both` never begins: its needs require `a` both to succeed and to fail"]
    );
    let hosts = hosts.replace(
        "both: {do: host.info, targets: all",
        "both: {decide: [{else: {x: 1}}]",
    );
    assert_eq!(warnings_of(&hosts), Vec::<String>::new());
}
