# Isolates and cleans each host as soon as its own scan finds ransomware there, keeps the programs and the notes, and looks for the same
# bytes on all the others. A host that is away or fails holds up no other. People are asked about critical hosts, about hosts with little
# evidence, and once many are isolated. Isolation outlives the run: `un-isolate` ends it.
playbook: ransomware-contain
version: 8
info: {attack: [T1486], category: malware, impact: 80, owner: soc, description: Contain ransomware where it is and find where else it was}
inputs:
  hosts:        {type: list<host>, min: 1, max: 10000, distinct: true}
  roots:        {type: list<path>, default: &usual [/home, /srv], min: 1, max: 64}
  note_globs:   {type: list<string>, default: ["**/*README*RESTORE*", "**/*HOW*TO*DECRYPT*", "**/*RECOVER*FILES*"]}
  files_min:    {type: int, default: 2, min: 1, max: 10}                        # where fewer files match, people are asked before a host is isolated
  unasked:      {type: int, default: 20, min: 1, max: 200}                      # when so many hosts are isolated, people are asked about the others
  process_exe:  {type: string, default: "**/*crypt*"}
  release:      {type: bool, default: false}                                    # true: hosts are let go when the run ends
  ttl:          {type: duration, default: 24h}                                  # how long an isolation lasts at most
  hold:         {type: bool, default: false}
  dry_isolation: {type: bool, default: false}                                   # true: hosts are not cut off, only the rules for it are built and checked
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook:      {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
  rules:
    type: string
    default: |
      rule ransom_note
      {
        meta: description = "A small text that says that files are encrypted, what it wants, and by which address or wallet, or how much to send for them: no mail, and no text about such notes"
        strings:
          $encrypted1 = /\b(files|data|documents|databases|servers|network|systems)\b[^\n]{0,100}\b(encrypted|locked)\b/ nocase
          $encrypted2 = /\b(encrypted|locked)\b[^\n]{0,60}\b(files|data|documents|databases|servers|network|systems)\b/ nocase
          $encrypted3 = /\b(files|data|documents|databases|servers|network|systems)\b[^\n]{0,100}\bencryption\b/ nocase
          $wants1 = /\bdecrypt(ion|or|er)?\b/ nocase
          $wants2 = /\b(pay|paying|payment|price|ransom|bitcoins?|btc|monero|xmr)\b/ nocase
          $wants3 = /\b(do not|don't|never) (rename|modify|try|attempt|delete|move|use)\b/ nocase
          $wants4 = /\b(published|leaked|sold)\b/ nocase
          $onion = /[a-z2-7]{16}\.onion\b/ nocase
          $bitcoin1 = /\bbc1[02-9ac-hj-np-z]{38,58}\b/
          $bitcoin2 = /\b([Bb]itcoins?|BITCOINS?|BTC|btc|[Ww]allet)\b[\x09-\x7e]{1,120}\b[13][1-9A-HJ-NP-Za-km-z]{25,34}\b/
          $monero = /\b([Mm]onero|MONERO|XMR|xmr)\b[\x09-\x7e]{1,120}\b[48][1-9A-HJ-NP-Za-km-z]{94}\b/
          $mail = /\b(e-?mail|contact|write|message)\b[^\n@]{0,100}[a-z0-9._-]@[a-z0-9-]{1,63}\.[a-z]/ nocase
          $victim = /\b(personal|unique|your|this|decryption|client|victim) (id|key|code)\b[^\n]{0,80}\b[0-9a-f]{8}/ nocase
          $plain1 = /\b(recover|restore|decrypt|unlock|return|get)\b[^\n]{0,100}\b(send|pay|transfer|deposit)\b[^\n]{0,40}[0-9][^\n]{0,30}\b(bitcoins?|btc|monero|xmr|ethereum|eth)\b/ nocase
          $plain2 = /\b(send|pay|transfer|deposit)\b[^\n]{0,40}[0-9][^\n]{0,30}\b(bitcoins?|btc|monero|xmr|ethereum|eth)\b[^\n]{0,200}\b(recover|restore|decrypt|unlock|return|get)\b/ nocase
          $yours = /\b(all|your)\b[^\n]{0,40}\b(files|data|documents|databases|servers|network|systems)\b[^\n]{0,20}\b(is|are|was|were|been|got|now)\b[^\n]{0,20}\b(encrypted|locked)\b/ nocase
          $advice = /\b(ransomware|awareness|policy|policies|phishing|incident response|donat(e|ions?)|(do not|don't|never) pay)\b/ nocase
          $letter = /(^|\n)(Received|Return-Path|Delivered-To|Message-ID|MIME-Version): ?[^\n]/ nocase
        condition:
          filesize < 256KB and not $letter and (
            (any of ($encrypted*) and 2 of ($wants*) and (any of ($bitcoin*) or $onion or $monero or ($mail and $victim)))
            or (filesize < 16KB and $yours and any of ($plain*) and not $advice))
      }
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  default_paths: {decide: [{else: {roots: *usual}}]}   # a host may lack some of these
  scan:                                     # without a match, a host that was not wholly looked at, or has no file there, has failed: it is not clean
    targets: all
    when: '!(has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical")'
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", max_matches: 100, missing: allow}
    expect: &whole >-
      size(output.matches) > 0 || (output.scanned > 0 && coverage.gaps.all(g, g.code in inputs.accept_gaps))
    strategy: {max_parallel: 500, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  scan_critical:                            # apart, so that the question about them waits for no other host
    targets: all
    when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical"
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", max_matches: 100, missing: allow}
    expect: *whole
    strategy: {max_parallel: 500, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  thresholds:                               # read on every answer of a host: `inputs` has all the hosts, this has not
    decide:
      - else: {files_min: "${inputs.files_min}", unasked: "${inputs.unasked}"}
  isolate:                                  # host by host: it waits for no other host's scan
    needs: [scan.done, thresholds]
    targets: all
    when: steps.scan.here.status == "succeeded" && size(steps.scan.here.output.matches.map(m, m.path).distinct()) >= steps.thresholds.output.files_min
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}", dry_run: "${inputs.dry_isolation}"}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    strategy: {max_parallel: 10, fail_when: failed + unknown == total || ok + unknown > steps.thresholds.output.unasked}
    timeout: {queue: 10m, attempt: 60s, total: 15m}
    on_failure: continue
  isolate_critical:
    needs: [scan_critical.done]
    targets: all
    when: steps.scan_critical.here.status == "succeeded" && size(steps.scan_critical.here.output.matches) > 0
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}", dry_run: "${inputs.dry_isolation}"}
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 10m, on_expiry: escalate, escalate_to: [ciso], not: requester}}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 60s, total: 15m}
    on_failure: continue
  isolate_others:                           # too little evidence, or too many hosts, to do it without people
    needs: [scan.done, isolate.done]
    targets: all
    when: >-
      steps.scan.here.status == "succeeded" && size(steps.scan.here.output.matches) > 0
      && steps.isolate.here.status in ["skipped", "cancelled"]
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}", dry_run: "${inputs.dry_isolation}"}
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 10m, on_expiry: escalate, escalate_to: [ciso], not: requester}}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 60s, total: 15m}
    on_failure: continue
  processes:                                # also where the isolation failed: there it is needed most
    needs: [isolate.done, scan.done, scan_critical.done]
    targets: all
    when: >-
      (steps.scan.here.status == "succeeded" && size(steps.scan.here.output.matches) > 0)
      || (steps.scan_critical.here.status == "succeeded" && size(steps.scan_critical.here.output.matches) > 0)
    do: process.list
    with: {exe: "${inputs.process_exe}", with_hash: true, missing: allow}   # what the agent sees is ended; `not_killed` names a host with more
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 2m, attempt: 2m}
    on_failure: continue
  programs:                                 # before they are ended, and from the processes: many have deleted their file
    needs: [processes.done]
    targets: all
    when: steps.processes.here.status == "succeeded" && size(steps.processes.here.output.processes) > 0
    do: file.collect
    with:
      processes: "${steps.processes.here.output.processes.map(p, {'pid': p.pid, 'start_ticks': p.start_ticks}).take(1000)}"
      max_bytes: 256MiB
      max_files: 50
      missing: allow                        # one that has ended meanwhile: the others are kept all the same
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 30s, attempt: 1m}
    on_failure: continue
  kill:                                     # exactly what was listed: pid, start and executable must still agree
    needs: [programs.done, processes.done, isolate.done]
    targets: all
    when: >-
      !(steps.isolate.here.status in ["skipped", "cancelled"])
      && steps.processes.here.status == "succeeded" && size(steps.processes.here.output.processes) > 0
    do: process.kill
    with:
      processes: "${steps.processes.here.output.processes.map(p, {'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe}).take(256)}"
      signal: KILL
      with_children: true                   # what they started may encrypt as well
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 2m, attempt: 1m}
    on_failure: continue
  kill_with_approval:                       # where people are asked about the isolation, they are asked about this too
    needs: [programs.done, processes.done, isolate.done]
    targets: all
    when: >-
      steps.isolate.here.status in ["skipped", "cancelled"]
      && steps.processes.here.status == "succeeded" && size(steps.processes.here.output.processes) > 0
    do: process.kill
    with:
      processes: "${steps.processes.here.output.processes.map(p, {'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe}).take(256)}"
      signal: KILL
      with_children: true                   # what they started may encrypt as well
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 1h, on_expiry: reject, not: requester}}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 2m, attempt: 1m}
    on_failure: continue
  copy_failures:                            # hosts that did not say which programs are kept
    needs: [programs.done]
    decide:
      - else: {hosts: "${steps.programs.items.filter(i, i.status != 'skipped' && !has(i.output.skipped)).map(i, i.target.id)}"}
  keep_ransom_notes:                        # what the rules matched, and what is called as notes are
    needs: [processes.done, scan.done, scan_critical.done]
    targets: all
    when: steps.processes.here.status != "skipped"
    do: file.collect
    with:
      paths: >-
        ${((steps.scan.here.status == "succeeded" ? steps.scan.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path) : [])
        + (steps.scan_critical.here.status == "succeeded" ? steps.scan_critical.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path) : [])).distinct().take(1000, 250000)}
      roots: "${inputs.roots}"
      globs: "${inputs.note_globs}"
      max_bytes: 10MiB
      max_files: 200
      missing: allow
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 10m}
    on_failure: continue
  unscanned:                                # where nothing is found: folders that a person named and that were looked at on no host
    needs: [scan.done, scan_critical.done, default_paths]
    decide:
      - else:
          roots: >-
            ${size(steps.scan.ok + steps.scan_critical.ok) == 0 || (steps.scan.ok + steps.scan_critical.ok).exists(i, size(i.output.matches) > 0) ? []
            : inputs.roots.filter(r, !(r in steps.default_paths.output.roots)).map(r, "/" + r.split("/").filter(p, !(p in ["", "."])).join("/")).filter(r,
            steps.scan.ok.all(i, i.output.skipped.exists(s, s.path == r)) && steps.scan_critical.ok.all(i, i.output.skipped.exists(s, s.path == r)))}
  verdict:
    needs: [scan.done, scan_critical.done, unscanned]
    decide:
      - when: (steps.scan.ok + steps.scan_critical.ok).exists(i, size(i.output.matches) > 0)
        set:
          verdict: infected
          severity: critical
          hosts: "${(steps.scan.ok + steps.scan_critical.ok).filter(i, size(i.output.matches) > 0).map(i, i.target.id)}"
      - when: size(steps.scan.ok) + size(steps.scan_critical.ok) < size(inputs.hosts) || size(steps.unscanned.output.roots) > 0
        set: {verdict: incomplete, severity: medium, hosts: []}
      - else: {verdict: clean, severity: low, hosts: []}
  page_outbreak:                            # the cluster's policy may hold `isolate` back, and the summary with it
    needs: [verdict]
    when: inputs.webhook != "" && size(steps.verdict.output.hosts) > 1
    notify: {to: ["webhook:${inputs.webhook}"], severity: critical, text: "ransomware-contain ${run.id}: ${size(steps.verdict.output.hosts)} hosts are infected. Isolating them may wait for approvers: cordon approval list"}
    on_failure: continue
  summary:                                  # before anybody has answered
    needs: [verdict, unscanned, isolate.done]
    decide:
      - else: {text: "ransomware-contain ${run.id}: ${steps.verdict.output.verdict}, on ${size(steps.verdict.output.hosts)} of ${size(inputs.hosts)} host(s), not wholly scanned ${size(inputs.hosts) - size(steps.scan.ok) - size(steps.scan_critical.ok)}, isolated ${size(steps.isolate.ok)}, NOT isolated ${size(steps.verdict.output.hosts) - size(steps.isolate.ok)}${size(steps.verdict.output.hosts) > size(steps.isolate.ok) ? ', people are asked where they must be' : ''}${size(steps.unscanned.output.roots) > 0 ? ', looked at nowhere: ' + steps.unscanned.output.roots.join(' ') : ''}${size(steps.verdict.output.hosts) > 0 ? '. Ending processes may wait for approvers: cordon approval list' : ''}"}
  log_summary: {needs: [summary, verdict], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary, verdict], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
  result:                                   # after the kills and all approvals: the first message is out of date
    needs: [verdict, log_summary.done, page.done, isolate.done, isolate_critical.done, isolate_others.done, kill.done, kill_with_approval.done]
    when: steps.isolate_critical.status != "skipped" || steps.isolate_others.status != "skipped" || steps.kill_with_approval.status != "skipped" || steps.kill.status != "skipped"
    decide:
      - else: {text: "ransomware-contain ${run.id}: after approvals, infected ${size(steps.verdict.output.hosts)} of ${size(inputs.hosts)} host(s), isolated ${size((steps.isolate.ok + steps.isolate_critical.ok + steps.isolate_others.ok).filter(i, i.output.isolated))}, NOT isolated ${size(steps.verdict.output.hosts) - size((steps.isolate.ok + steps.isolate_critical.ok + steps.isolate_others.ok).filter(i, i.output.isolated))}, processes ended on ${size((steps.kill.ok + steps.kill_with_approval.ok).filter(i, size(i.output.killed) > 0 && size(i.output.refused) == 0))}"}
  log_result: {needs: [result, verdict], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.result.output.text}"}}
  page_result: {needs: [result, verdict], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.result.output.text}"}, on_failure: continue}
  program_hashes:                           # what ran on the infected hosts
    needs: [processes.done]
    decide:
      - else: {sha256: "${steps.processes.ok.map(i, i.output.processes.filter(p, has(p.exe_sha256)).map(p, p.exe_sha256)).flatten().distinct()}"}
  sweep:                                    # the same bytes, wherever the rules found nothing
    needs: [program_hashes, processes.done]
    targets: all
    when: size(steps.program_hashes.output.sha256) > 0 && steps.processes.here.status == "skipped"
    do: file.find
    with: {roots: "${inputs.roots}", sha256: "${steps.program_hashes.output.sha256}", missing: allow}
    expect: >-                              # as for the scan: nothing found in a part is not nothing found
      size(output.matches) > 0 || coverage.gaps.all(g, g.code in inputs.accept_gaps)
    strategy: {max_parallel: 500, fail_when: ok == 0 && failed + unknown > 0}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  check:                                    # what would start it again; no containment waits for it
    needs: [kill.done, processes.done]
    targets: all
    when: steps.processes.here.status != "skipped"
    do: host.check
    with: {tables: [accounts, processes, sockets, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
    on_failure: continue
  hold_for_review:                          # a moment in which a person can look at the isolated hosts
    needs: [kill.done, kill_with_approval.done, isolate_critical.done, isolate_others.done, sweep.done, keep_ransom_notes.done]
    when: inputs.hold
    delay: 5s
    decide:
      - else: {looked: true}
finally:
  release:
    targets: all
    when: >-
      inputs.release && (steps.isolate.here.status in ["succeeded", "unknown"]
      || steps.isolate_critical.here.status in ["succeeded", "unknown"] || steps.isolate_others.here.status in ["succeeded", "unknown"])
    do: host.release
    with: {reason: "end of ${run.id}", dry_run: "${inputs.dry_isolation}"}
    retry: {max: 5, initial: 2s, factor: 2, max_delay: 30s}
    strategy: {fail_when: false}            # no host stays cut off because another one did not answer
    timeout: {queue: 1h}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  infected: "${steps.verdict.output.hosts}"
  not_scanned: "${(steps.scan.items + steps.scan_critical.items).filter(i, !(i.status in ['succeeded', 'skipped'])).map(i, i.target.id)}"
  nowhere: "${steps.unscanned.output.roots}"
  isolated: "${(steps.isolate.ok + steps.isolate_critical.ok + steps.isolate_others.ok).filter(i, i.output.isolated).map(i, i.target.id)}"
  not_isolated: >-
    ${steps.isolate.items.filter(i, !(i.status in ['succeeded', 'skipped', 'cancelled'])).map(i, i.target.id)
    + (steps.isolate_critical.items + steps.isolate_others.items).filter(i, !(i.status in ['succeeded', 'skipped'])).map(i, i.target.id)}
  killed: "${(steps.kill.ok + steps.kill_with_approval.ok).filter(i, size(i.output.killed) > 0 && size(i.output.refused) == 0).map(i, i.target.id)}"
  not_killed: >-
    ${((steps.kill.items + steps.kill_with_approval.items).filter(i, i.status != 'skipped' && (i.status != 'succeeded' || size(i.output.refused) > 0))
    + steps.processes.items.filter(i, i.status != 'skipped' && (i.status != 'succeeded' || !i.coverage.complete
    || size(i.output.processes) > 256))).map(i, i.target.id).distinct()}
  not_kept: >-
    ${steps.programs.items.filter(i, has(i.output.skipped) && size(i.output.skipped) > 0).map(i,
    {'host': i.target.id, 'programs': i.output.skipped.map(s, s.path)})
    + (size(steps.copy_failures.output.hosts) * size(steps.processes.ok) > 2000000 ? steps.copy_failures.output.hosts.map(h, {'host': h, 'programs': []})
    : steps.processes.ok.filter(i, i.target.id in steps.copy_failures.output.hosts).map(i,
    {'host': i.target.id, 'programs': i.output.processes.map(p, p.exe).distinct().take(256, 50000)}))}
  also_present: "${steps.sweep.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id)}"
  not_swept: "${steps.sweep.items.filter(i, !(i.status in ['succeeded', 'skipped'])).map(i, i.target.id)}"
  still_isolated: >-
    ${inputs.dry_isolation ? [] : (inputs.release && steps.release.status != 'skipped' ? steps.release.items.filter(i, !(i.status in ['succeeded', 'skipped']))
    : steps.isolate.ok + steps.isolate.unknown + steps.isolate_critical.ok + steps.isolate_critical.unknown
    + steps.isolate_others.ok + steps.isolate_others.unknown).map(i, i.target.id)}
  collected_in_part: >-
    ${((steps.scan.ok + steps.scan_critical.ok).filter(i, [i.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct()]
    .exists(paths, size(paths.take(1000, 250000)) < size(paths)))
    + steps.keep_ransom_notes.ok.filter(i, i.output.truncated)).map(i, i.target.id).distinct()}
  findings: >-
    ${steps.check.ok.filter(i, size(i.output.findings) > 0).take(200).map(i, i.output.findings.take(20).map(f,
    {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place, 'detail': f.detail})).flatten().take(1000, 20000)}
  not_checked: "${steps.check.items.filter(i, i.status != 'skipped' && !i.coverage.complete).map(i, i.target.id)}"
