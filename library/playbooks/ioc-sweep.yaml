# Searches the fleet for files by hash and by YARA rules. For a list of indicators, `hunt` does more. The search goes in
# waves, and stops when ten or more hosts fail and more fail than answer, so that a bad rule does not reach every host.
playbook: ioc-sweep
version: 7
info: {category: threat-hunting, impact: 10, owner: soc, description: "Find files by YARA rules. For hashes, prefer hunt"}
inputs:
  hosts: {type: list<host>, min: 1, max: 10000, distinct: true}
  sha256: {type: list<sha256>, default: [], max: 1000, distinct: true}   # none: no search by hash
  sha256_unread: {type: int, default: 0, min: 0}   # values of sha256=@FILE that were left out; `cordon` sets it
  rules: {type: string, default: ""}   # empty: no scan
  roots: {type: list<path>, min: 1, max: 64, default: &usual [/home, /root, /opt, /srv, /tmp, /var/tmp, /dev/shm, /usr/local, /var/www]}
  size_max: {type: string, default: 64MiB, pattern: "[1-9][0-9]{0,5}(KiB|MiB|GiB)"}   # larger files are the gap too_large
  collect: {type: bool, default: false}   # copy what was found into evidence
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 12h}
targets:
  all: {hosts: "${inputs.hosts}"}
  found: {within: all, hosts: "${found_on}"}
let:
  searches: steps.hashes.ok + steps.yara.ok
  by_hash: steps.hashes.ok.filter(i, size(i.output.matches) > 0).hosts()
  by_rule: steps.yara.ok.filter(i, size(i.output.matches) > 0).hosts()
  found_on: (by_hash + by_rule).distinct()
  with_large_files: steps.large_files.all.matches.hosts()
  not_searched: >-
    (steps.hashes.missed(inputs.accept_gaps).except(by_hash) + steps.yara.missed(inputs.accept_gaps).except(by_rule)
    + ("too_large" in inputs.accept_gaps ? [] : with_large_files + steps.large_files.missed(inputs.accept_gaps))).distinct()
  in_part: (searches.filter(i, size(i.output.matches) == 0 && !i.coverage.complete) + with_large_files).hosts()
  paths_here: >-
    coalesce(steps.hashes.here.output.matches, []).paths().take(500, 125000)
    + coalesce(steps.yara.here.output.matches, []).paths().take(500, 125000)
  usual_roots: *usual
  named_roots: inputs.roots.except(usual_roots).map(r, "/" + r.split("/").except(["", "."]).join("/"))
  nowhere: >-                 # folders that a person named, and that were searched on no host
    named_roots.filter(r, size(searches) > 0 && size(found_on) == 0 && searches.all(i, coalesce(i.output.errors, i.output.skipped)
    .exists(s, s.path == r && !(s.code in ["other_mount", "partly_outside_policy"]))))
  remarks: >-
    (size(in_part) > 0 ? ", only a part seen on " + string(size(in_part)) : "")
    + (size(nowhere) > 0 ? ", looked at nowhere: " + nowhere.join(" ") : "")
  summary: "ioc-sweep ${run.id}: ${steps.verdict.output.verdict}, on ${size(found_on)} of ${size(inputs.hosts)} host(s)${remarks}"
defaults:
  on_hosts: {strategy: {max_parallel: 200, fail_when: failed + unknown == total}, timeout: {queue: 5m, heartbeat: 5m, attempt: 45m}, on_failure: continue}
steps:
  hashes:
    targets: all
    when: size(inputs.sha256) > 0
    do: file.find
    with: {roots: "${inputs.roots}", sha256: "${inputs.sha256}", size_max: "${inputs.size_max}", max_matches: 100, missing: allow}
    strategy: &in_waves {waves: [1, 5%, 25%], fail_when: failed + unknown >= 10 && failed + unknown > ok}
  large_files:                # `hashes` leaves them out, and does not name them
    needs: [hashes.done]
    targets: all
    when: steps.hashes.here.status == "succeeded" && size(steps.hashes.here.output.matches) == 0
    do: file.find
    with: {roots: "${inputs.roots}", size_min: "${inputs.size_max}", max_matches: 20, missing: allow}
  yara:
    needs: [hashes.done]
    targets: all
    when: inputs.rules != ""
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", max_file_bytes: "${inputs.size_max}", max_matches: 100, missing: allow}
    expect: >-                # rules that overwhelm the scanner stop the sweep; other gaps must not
      size(output.matches) > 0 || !output.skipped.exists(s, s.code.matches("^(limit|timeout|crashed|scan)"))
    strategy: *in_waves
  evidence:
    needs: [hashes.done, yara.done]
    targets: found
    when: inputs.collect
    do: file.collect
    with: {paths: "${paths_here.distinct()}", max_bytes: 512MiB, max_files: 200}
    timeout: {attempt: 30m}
  verdict:
    needs: [large_files.done, yara.done]
    decide:
      - {when: size(inputs.sha256) == 0 && inputs.rules == "", set: {verdict: nothing_to_look_for, severity: low}}
      - {when: size(found_on) > 0, set: {verdict: found, severity: high}}
      - {when: size(not_searched + nowhere) > 0 || inputs.sha256_unread > 0, set: {verdict: incomplete, severity: medium}}
      - else: {verdict: not_found, severity: low}
  check:                      # finds what starts or runs the matches
    needs: [verdict]
    targets: found
    do: host.check
    with: {tables: [accounts, processes, sockets, ssh_keys, startup], inventory: false}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
  log_summary:
    needs: [verdict]
    notify: &message {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: ["webhook:${inputs.webhook}"]}
    on_failure: continue
outputs:
  verdict: ${steps.verdict.output.verdict}
  found_on: ${found_on}
  by_hash: ${by_hash}
  by_rule: ${by_rule}
  cut_short: >-
    ${(searches.filter(i, i.output.truncated) + steps.yara.all.skipped.filter(s, s.code.matches("^(limit|timeout|crashed|scan)"))).hosts()}
  not_asked: >-
    ${(size(inputs.sha256) > 0 ? size(inputs.hosts) - size(steps.hashes.items) : 0)
    + (inputs.rules != "" ? size(inputs.hosts) - size(steps.yara.items) : 0)}
  not_searched: ${not_searched}
  in_part: ${in_part}
  nowhere: ${nowhere}
  collected_in_part: >-
    ${(searches.filter(i, inputs.collect && i.output.matches.paths().take(500, 125000) != i.output.matches.paths())
    + steps.evidence.ok.filter(i, i.output.truncated)).hosts()}
  findings: >-
    ${steps.check.ok.filter(i, size(i.output.findings) > 0).take(200).map(i, i.output.findings.take(20).map(f,
    f.merge({"host": i.target.id}))).flatten().pick(["host", "severity", "check", "place", "detail"]).take(1000, 20000)}
  not_checked: ${steps.check.missed()}
