# Looks over the fleet for files by hash and by YARA rules. Changes nothing: without `collect` it only observes. It goes in waves and
# stops when ten or more hosts fail and more fail than answer, so that a bad rule does not go over the whole fleet.
playbook: ioc-sweep
version: 6
info: {category: threat-hunting, impact: 10, owner: soc, description: Find files by hash and YARA rules over the fleet}
inputs:
  hosts:     {type: list<host>, min: 1, max: 10000, distinct: true}
  sha256:    {type: list<sha256>, default: [], max: 1000, distinct: true}   # none: no search by hash
  sha256_unread: {type: int, default: 0, min: 0}                            # values of sha256=@FILE that were left out; `cordon` sets it
  rules:     {type: string, default: ""}                                    # empty: no scan
  roots:     {type: list<path>, default: &usual [/home, /root, /opt, /srv, /tmp, /var/tmp, /dev/shm, /usr/local, /var/www], min: 1, max: 64}
  size_max:  {type: string, default: 64MiB, pattern: "[1-9][0-9]{0,5}(KiB|MiB|GiB)"}   # larger files are the gap too_large
  collect:   {type: bool, default: false}                                   # copy what was found into evidence
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook:   {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a named connection that is told too; empty: only the log
limits: {timeout: 12h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  default_paths: {decide: [{else: {roots: *usual}}]}   # a host may lack some of these
  hashes:
    targets: all
    when: size(inputs.sha256) > 0
    do: file.find
    with: {roots: "${inputs.roots}", sha256: "${inputs.sha256}", size_max: "${inputs.size_max}", max_matches: 100, missing: allow}
    strategy: {max_parallel: 200, waves: [1, 5%, 25%], fail_when: "failed + unknown >= 10 && failed + unknown > ok"}
    timeout: {queue: 5m, heartbeat: 5m, attempt: 45m}
    on_failure: continue
  large_files:                              # `hashes` leaves them out, and does not name them
    needs: [hashes.done]
    targets: all
    when: steps.hashes.here.status == "succeeded" && size(steps.hashes.here.output.matches) == 0
    do: file.find
    with: {roots: "${inputs.roots}", size_min: "${inputs.size_max}", max_matches: 20, missing: allow}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 5m, heartbeat: 5m, attempt: 45m}
    on_failure: continue
  yara:
    needs: [hashes.done]
    targets: all
    when: inputs.rules != ""
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", max_file_bytes: "${inputs.size_max}", max_matches: 100, cpu_seconds_max: 600, missing: allow}
    expect: >-                              # rules that overwhelm the scanner stop the sweep; other gaps must not
      size(output.matches) > 0 || !output.skipped.exists(s, s.code.matches('^(limit|timeout|crashed|scan)'))
    strategy: {max_parallel: 200, waves: [1, 5%, 25%], fail_when: "failed + unknown >= 10 && failed + unknown > ok"}
    timeout: {queue: 5m, heartbeat: 5m, attempt: 45m}
    on_failure: continue
  evidence:
    needs: [hashes.done, yara.done]
    targets: all
    when: >-
      inputs.collect && ((steps.hashes.here.status == "succeeded" && size(steps.hashes.here.output.matches) > 0)
      || (steps.yara.here.status == "succeeded" && size(steps.yara.here.output.matches) > 0))
    do: file.collect
    with:
      paths: >-
        ${((steps.hashes.here.status == "succeeded" ? steps.hashes.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct().take(500, 125000) : [])
        + (steps.yara.here.status == "succeeded" ? steps.yara.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct().take(500, 125000) : [])).distinct()}
      max_bytes: 512MiB
      max_files: 200
    timeout: {queue: 5m, attempt: 30m}
    on_failure: continue
  coverage:                                 # hosts that were not wholly searched; one with nothing to look at has not failed, for that would stop the sweep
    needs: [hashes.done, large_files.done, yara.done, default_paths]
    decide:
      - else:
          not: >-
            ${(steps.hashes.items.filter(i, i.status != "skipped" && (i.status != "succeeded" || (size(i.output.matches) == 0
            && (i.output.visited == 0 || !false))))
            + steps.large_files.items.filter(i, i.status != "skipped" && (i.status != "succeeded" || size(i.output.matches) > 0
            || !false) && !("too_large" in inputs.accept_gaps))
            + steps.yara.items.filter(i, i.status != "skipped" && (i.status != "succeeded" || (size(i.output.matches) == 0
            && (i.output.scanned == 0 || !false))))).map(i, i.target.id).distinct()}
          part: >-                          # without a match, and with gaps, accepted or not
            ${((steps.hashes.ok + steps.yara.ok).filter(i, size(i.output.matches) == 0 && !false)
            + steps.large_files.ok.filter(i, size(i.output.matches) > 0)).map(i, i.target.id).distinct()}
          nowhere: >-                       # where nothing is found: folders that a person named and that were looked at on no host
            ${size(steps.hashes.ok + steps.yara.ok) == 0 || (steps.hashes.ok + steps.yara.ok).exists(i, size(i.output.matches) > 0) ? []
            : inputs.roots.filter(r, !(r in steps.default_paths.output.roots)).map(r, "/" + r.split("/").filter(p, !(p in ["", "."])).join("/")).filter(r,
            steps.hashes.ok.all(i, i.output.errors.exists(e, e.path == r && !(e.code in ["other_mount", "partly_outside_policy"])))
            && steps.yara.ok.all(i, i.output.skipped.exists(s, s.path == r && !(s.code in ["other_mount", "partly_outside_policy"]))))}
  verdict:
    needs: [hashes.done, yara.done, coverage]
    decide:
      - when: size(inputs.sha256) == 0 && inputs.rules == ""
        set: {verdict: nothing_to_look_for, hosts: [], severity: low}
      - when: steps.hashes.ok.exists(i, size(i.output.matches) > 0) || steps.yara.ok.exists(i, size(i.output.matches) > 0)
        set:
          verdict: found
          hosts: "${(steps.hashes.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id) + steps.yara.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id)).distinct()}"
          severity: high
      - when: >-
          size(steps.coverage.output.not + steps.coverage.output.nowhere) > 0 || (size(inputs.sha256) > 0 && size(steps.hashes.ok) < size(inputs.hosts))
          || (inputs.rules != "" && size(steps.yara.ok) < size(inputs.hosts)) || inputs.sha256_unread > 0
        set: {verdict: incomplete, hosts: [], severity: medium}
      - else: {verdict: not_found, hosts: [], severity: low}
  check:                                    # what starts or runs the matches
    needs: [verdict]
    targets: all
    when: target.id in steps.verdict.output.hosts
    do: host.info
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
    on_failure: continue
  summary:
    needs: [verdict, coverage]
    decide:
      - else: {text: "ioc-sweep ${run.id}: ${steps.verdict.output.verdict}, on ${size(steps.verdict.output.hosts)} of ${size(inputs.hosts)} host(s)${size(steps.coverage.output.part) > 0 ? ', only a part seen on ' + string(size(steps.coverage.output.part)) : ''}${size(steps.coverage.output.nowhere) > 0 ? ', looked at nowhere: ' + steps.coverage.output.nowhere.join(' ') : ''}"}
  log_summary: {needs: [summary], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  found_on: "${steps.verdict.output.hosts}"
  by_hash: "${steps.hashes.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id)}"
  by_rule: "${steps.yara.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id)}"
  cut_short: "${(steps.hashes.ok.filter(i, i.output.truncated).map(i, i.target.id) + steps.yara.ok.filter(i, i.output.truncated || i.output.skipped.exists(s, s.code.matches('^(limit|timeout|crashed|scan)'))).map(i, i.target.id)).distinct()}"
  not_asked: "${(size(inputs.sha256) > 0 ? size(inputs.hosts) - size(steps.hashes.items) : 0) + (inputs.rules != '' ? size(inputs.hosts) - size(steps.yara.items) : 0)}"
  not_searched: "${steps.coverage.output.not}"
  in_part: "${steps.coverage.output.part}"
  nowhere: "${steps.coverage.output.nowhere}"
  collected_in_part: >-
    ${((steps.hashes.ok + steps.yara.ok).filter(i, inputs.collect && [i.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct()]
    .exists(paths, size(paths.take(500, 125000)) < size(paths)))
    + steps.evidence.ok.filter(i, i.output.truncated)).map(i, i.target.id).distinct()}
  findings: >-
    ${steps.check.ok.filter(i, size([]) > 0).take(200).map(i, [].take(20).map(f,
    {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place, 'detail': f.detail})).flatten().take(1000, 20000)}
  not_checked: "${steps.check.items.filter(i, i.status != 'skipped' && !false).map(i, i.target.id)}"
