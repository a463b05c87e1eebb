# Isolates each host as soon as its own scan finds ransomware, keeps the programs and the notes, ends the programs, and
# searches the other hosts for the same files. People are asked about critical hosts, about hosts with little evidence, and
# once many hosts are isolated. An isolation outlives the run: `un-isolate` ends it.
playbook: ransomware-contain
version: 9
info: {attack: [T1486], category: malware, impact: 80, owner: soc, description: Contain ransomware where it is and find where else it was}
inputs:
  hosts: {type: list<host>, min: 1, max: 10000, distinct: true}
  roots: {type: list<path>, default: &usual [/home, /srv], min: 1, max: 64}
  note_globs: {type: list<string>, default: ["**/*README*RESTORE*", "**/*HOW*TO*DECRYPT*", "**/*RECOVER*FILES*"]}
  files_min: {type: int, default: 2, min: 1, max: 10}   # with fewer matching files, people are asked first
  unasked: {type: int, default: 20, min: 1, max: 200}   # after so many isolations, people are asked about the others
  process_exe: {type: string, default: "**/*crypt*"}
  release: {type: bool, default: false}   # true: the hosts are released when the run ends
  ttl: {type: duration, default: 24h}
  hold: {type: bool, default: false}
  dry_isolation: {type: bool, default: false}   # true: the rules are built and checked, but not applied
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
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
let:
  # About one host.
  is_critical: coalesce(target.labels.criticality, "").lowerAscii() == "critical"
  matches_here: >-
    steps.scan.here.status == "succeeded" ? steps.scan.here.output.matches : []
  critical_matches_here: >-
    steps.scan_critical.here.status == "succeeded" ? steps.scan_critical.here.output.matches : []
  processes_here: >-
    steps.processes.here.status == "succeeded" ? steps.processes.here.output.processes : []
  needs_approval: steps.isolate.here.status in ["skipped", "cancelled"]
  is_infected: steps.processes.here.status != "skipped"
  # About all hosts.
  scans: steps.scan.ok + steps.scan_critical.ok
  infected: scans.filter(i, size(i.output.matches) > 0).hosts()
  not_scanned: '[steps.scan, steps.scan_critical].missed(inputs.accept_gaps).except(infected)'
  usual_roots: *usual
  named_roots: inputs.roots.except(usual_roots).map(r, "/" + r.split("/").except(["", "."]).join("/"))
  nowhere: >-                 # folders that a person named, and that were searched on no host
    named_roots.filter(r, size(scans) > 0 && size(infected) == 0 && scans.all(i, i.output.skipped.exists(s, s.path == r)))
  isolations: steps.isolate.items + steps.isolate_critical.items + steps.isolate_others.items
  isolated: isolations.filter(i, i.status == "succeeded" && i.output.isolated).hosts()
  perhaps_isolated: isolations.filter(i, i.status in ["succeeded", "unknown"]).hosts()
  kills: steps.kill.items + steps.kill_with_approval.items
  killed: kills.filter(i, i.status == "succeeded" && size(i.output.killed) > 0 && size(i.output.refused) == 0).hosts()
  program_hashes: steps.processes.all.processes.map(p, has(p.exe_sha256), p.exe_sha256).distinct()
  also_present: steps.sweep.all.matches.hosts()
  skipped_programs: >-
    steps.programs.items.map(i, size(coalesce(i.output.skipped, [])) > 0,
    {"host": i.target.id, "programs": coalesce(i.output.skipped, []).map(s, s.path)})
  not_copied: steps.programs.items.filter(i, i.status != "skipped" && !has(i.output.skipped)).hosts()
  uncopied_programs: >-
    steps.processes.ok.map(i, i.target.id in not_copied,
    {"host": i.target.id, "programs": i.output.processes.map(p, p.exe).distinct().take(256, 50000)})
  not_kept: >-                # with very many hosts, only the hosts are named
    skipped_programs + (size(not_copied) * size(steps.processes.ok) > 2000000
    ? not_copied.map(h, {"host": h, "programs": []}) : uncopied_programs)
  # Messages.
  waiting: size(infected) - size(steps.isolate.ok)
  remarks: >-
    (waiting > 0 ? ", people are asked where they must be" : "") + (size(nowhere) > 0 ? ", looked at nowhere: " + nowhere.join(" ") : "")
    + (size(infected) > 0 ? ". Ending processes may wait for approvers: cordon approval list" : "")
  summary: >-
    ransomware-contain ${run.id}: ${steps.verdict.output.verdict}, on ${size(infected)} of ${size(inputs.hosts)} host(s),
    not wholly scanned ${size(not_scanned)}, isolated ${size(steps.isolate.ok)}, NOT isolated ${waiting}${remarks}
  result: >-
    ransomware-contain ${run.id}: after approvals, infected ${size(infected)} of ${size(inputs.hosts)} host(s),
    isolated ${size(isolated)}, NOT isolated ${size(infected) - size(isolated)}, processes ended on ${size(killed)}
defaults:
  on_hosts: {strategy: {fail_when: failed + unknown == total}, timeout: {queue: 10m}, on_failure: continue}
steps:
  scan: &scan
    targets: all
    when: "!is_critical"
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", max_matches: 100, missing: allow}
    strategy: {max_parallel: 500}
    timeout: {attempt: 30m}
  scan_critical: {<<: *scan, when: is_critical}   # a step of its own, so that the question about them waits for no other host
  isolate:                    # host by host: it waits for no other host's scan
    <<: &isolate
      targets: all
      do: host.isolate
      with: {allow: [coordinator], ttl: "${inputs.ttl}", dry_run: "${inputs.dry_isolation}"}
      retry: {max: 3, initial: 2s, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
      timeout: {attempt: 60s, total: 15m}
    needs: [scan.done]
    when: size(matches_here.paths()) >= inputs.files_min
    strategy: {max_parallel: 10, fail_when: failed + unknown == total || ok + unknown > inputs.unasked}
  isolate_critical:
    <<: *isolate
    needs: [scan_critical.done]
    when: size(critical_matches_here) > 0
    gate: &two_people
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 10m, on_expiry: escalate, escalate_to: [ciso], not: requester}
  isolate_others:             # too little evidence, or too many hosts, to act without people
    <<: *isolate
    needs: [scan.done, isolate.done]
    when: size(matches_here) > 0 && needs_approval
    gate: *two_people
  processes:                  # also where the isolation failed, because there it matters most
    needs: [isolate.done, scan.done, scan_critical.done]
    targets: all
    when: size(matches_here + critical_matches_here) > 0
    do: process.list
    with: {exe: "${inputs.process_exe}", with_hash: true, missing: allow}
    timeout: {queue: 2m, attempt: 2m}
  programs:                   # copied from the processes before they end, because many have deleted their file
    needs: [processes.done]
    targets: all
    when: size(processes_here) > 0
    do: file.collect
    with: {processes: "${processes_here.take(1000)}", max_bytes: 256MiB, max_files: 50, missing: allow}
    timeout: {queue: 30s, attempt: 1m}
  kill: &kill                 # also ends what they started, which may encrypt as well
    needs: [programs.done, processes.done, isolate.done]
    targets: all
    when: size(processes_here) > 0 && !needs_approval
    do: process.kill
    with: {processes: "${processes_here.take(256)}", signal: KILL, with_children: true}
    timeout: {queue: 2m, attempt: 1m}
  kill_with_approval:
    <<: *kill
    when: size(processes_here) > 0 && needs_approval
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 1h, not: requester}}
  keep_ransom_notes:          # the matches, and files with the names of notes
    needs: [processes.done, scan.done, scan_critical.done]
    targets: all
    when: is_infected
    do: file.collect
    with:
      paths: ${(matches_here + critical_matches_here).paths().take(1000, 250000)}
      roots: ${inputs.roots}
      globs: ${inputs.note_globs}
      max_bytes: 10MiB
      max_files: 200
      missing: allow
    timeout: {attempt: 10m}
  verdict:
    needs: [scan.done, scan_critical.done]
    decide:
      - {when: size(infected) > 0, set: {verdict: infected, severity: critical}}
      - {when: size(not_scanned + nowhere) > 0, set: {verdict: incomplete, severity: medium}}
      - else: {verdict: clean, severity: low}
  page_outbreak:              # the cluster's policy may hold `isolate` back, and the summary with it
    needs: [verdict]
    when: inputs.webhook != "" && size(infected) > 1
    notify:
      to: &webhook ["webhook:${inputs.webhook}"]
      severity: critical
      text: "ransomware-contain ${run.id}: ${size(infected)} hosts are infected. Isolating them may wait for approvers: cordon approval list"
    on_failure: continue
  log_summary:
    needs: [verdict, isolate.done]
    notify: &message {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: *webhook}
    on_failure: continue
  log_result:                 # after the kills and the approvals, the first message is out of date
    needs: [verdict, page.done, isolate_critical.done, isolate_others.done, kill.done, kill_with_approval.done]
    when: '[steps.isolate_critical.status, steps.isolate_others.status, steps.kill.status, steps.kill_with_approval.status].exists(s, s != "skipped")'
    notify: {<<: *message, text: "${result}"}
  page_result:
    needs: [log_result]
    when: inputs.webhook != ""
    notify: {<<: *message, to: *webhook, text: "${result}"}
    on_failure: continue
  sweep:                      # searches for the same programs where the rules found nothing
    needs: [processes.done]
    targets: all
    when: size(program_hashes) > 0 && !is_infected
    do: file.find
    with: {roots: "${inputs.roots}", sha256: "${program_hashes}", missing: allow}
    strategy: {max_parallel: 500, fail_when: ok == 0 && failed + unknown > 0}
    timeout: {attempt: 30m}
  check:                      # finds what would start it again
    needs: [kill.done, processes.done]
    targets: all
    when: is_infected
    do: host.check
    with: {tables: [accounts, processes, sockets, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 200}
    timeout: {queue: 1m, heartbeat: 1m, attempt: 5m}
  hold_for_review:            # a moment in which a person can look at the isolated hosts
    needs: [kill.done, kill_with_approval.done, isolate_critical.done, isolate_others.done, sweep.done, keep_ransom_notes.done]
    when: inputs.hold
    delay: 5s
    decide: [{else: {looked: true}}]
finally:
  release:
    targets: all
    when: >-
      inputs.release && [steps.isolate.here.status, steps.isolate_critical.here.status, steps.isolate_others.here.status]
      .exists(s, s in ["succeeded", "unknown"])
    do: host.release
    with: {reason: "end of ${run.id}", dry_run: "${inputs.dry_isolation}"}
    retry: {max: 5, initial: 2s, max_delay: 30s}
    strategy: {fail_when: false}   # no host stays cut off because another one did not answer
    timeout: {queue: 1h}
    on_failure: fail
outputs:
  verdict: ${steps.verdict.output.verdict}
  infected: ${infected}
  not_scanned: ${not_scanned}
  nowhere: ${nowhere}
  isolated: ${isolated}
  not_isolated: ${infected.except(isolations.filter(i, i.status == "succeeded").hosts())}
  killed: ${killed}
  not_killed: >-
    ${(kills.filter(i, i.status != "skipped" && (i.status != "succeeded" || size(i.output.refused) > 0))
    + steps.processes.missed() + steps.processes.ok.filter(i, size(i.output.processes) > 256)).hosts()}
  not_kept: ${not_kept}
  also_present: ${also_present}
  not_swept: ${steps.sweep.missed(inputs.accept_gaps).except(also_present)}
  still_isolated: "${inputs.dry_isolation ? [] : perhaps_isolated.except(steps.release.ok.hosts())}"
  collected_in_part: >-
    ${(scans.filter(i, i.output.matches.paths().take(1000, 250000) != i.output.matches.paths())
    + steps.keep_ransom_notes.ok.filter(i, i.output.truncated)).hosts()}
  findings: >-
    ${steps.check.ok.filter(i, size(i.output.findings) > 0).take(200).map(i, i.output.findings.take(20).map(f,
    f.merge({"host": i.target.id}))).flatten().pick(["host", "severity", "check", "place", "detail"]).take(1000, 20000)}
  not_checked: ${steps.check.missed()}
