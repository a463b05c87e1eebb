playbook: across-hosts
fleet: {a1: {labels: {team: shop}, facts: {role: web}}, b2: {labels: {team: shop}, facts: {role: mail}}, c3: }
fakes:
  scan: {output: {visited: 9}}
  list: {output: {}}
  keep: {output: {}}
  ask_web: {output: {}}
  copy_each: {output: {}}
  pause: {output: {}}
cases:
  entries are grouped by their hosts' labels, and passed on as they are:
    fakes:
      scan: &found {output: {visited: 9, matches: [{path: /srv/a.js, sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}, {path: "/srv/\\xff", path_base64: L3Nydi//}]}}
      list: [{host: a1, output: {processes: [{pid: 7, start_ticks: 9, exe: /tmp/x}, {pid: 8, start_ticks: 9}]}}]
    expect:
      run: succeeded
      notified: [{text: "shop: a1 b2 (6 files on a1, b2, c3)"}, {text: "nobody: c3"}]
      asked:
        - {step: keep, host: a1, with: {paths: [/srv/a.js, {path_base64: L3Nydi//}]}}
        - {step: copy_each, host: b2, times: 1, with: {paths: [/srv/a.js]}}
        - {step: pause, times: 1, with: {processes: [{pid: 7, exe: /tmp/x}, {pid: 8}]}}
      outputs: {missed: [], not_listed: [], teams: [shop, shop, null], other_hashes: []}
      took: {at_least: 1h}

  the entries of one host are not used on another:
    inputs: {mix_hosts: true}
    fakes: {scan: *found}
    expect: {run: succeeded, steps: {keep: {hosts: {a1: {status: failed, error: expression}}}}, asked: [{step: keep, times: 0}]}

  a host that `select` cannot judge is missed:
    expect: {run: succeeded, outputs: {not_judged: [c3]}}

  texts are not compared with maps in silence:
    inputs: {mix_kinds: true}
    expect: {run: failed, outputs: {mixed: null}}

  a delay whose tasks are all skipped does not wait:
    expect: {run: succeeded, steps: {pause: skipped, keep: {status: skipped, tasks: 0}}, took: {at_most: 1m}}

  a step that failed before it had tasks has missed all hosts, and so have the steps that needed it:
    inputs: {globs: ["[a"]}
    expect: {run: succeeded, steps: {scan: {status: failed, tasks: 0}}, outputs: {missed: [a1, b2, c3], not_listed: [a1, b2, c3]}}

  a gap can be accepted, and a missing answer cannot:
    inputs: {accept: [denied, no_answer]}
    fakes:
      scan:
        - {host: a1, error: io}
        - {host: b2, output: {visited: 9, errors: [{path: /srv/x, code: denied}]}}
        - {host: c3, output: {visited: 0}}
    expect: {run: succeeded, outputs: {missed: [a1, c3], not_listed: [a1]}}
