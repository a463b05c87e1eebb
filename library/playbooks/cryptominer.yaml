# Finds miners by what they run and by their files. Keeps them and their startup files as evidence, ends them when people
# agree, and looks two minutes later whether they came back. If asked to, it isolates the hosts where they did.
playbook: cryptominer
version: 8
info: {attack: [T1496, T1053.003, T1543.002], category: impact, impact: 50, owner: soc, description: Find miners and end them and what brings them back}
inputs:
  hosts: {type: list<host>, min: 1, max: 100, distinct: true}
  roots: {type: list<path>, min: 1, max: 64, default: &usual [/tmp, /var/tmp, /dev/shm, /home, /root, /opt, /usr/local, /var/lib]}
  names:
    {type: list<string>, min: 1, max: 60,
    default: [xmrig, xmr-stak, minerd, cpuminer, ccminer, ethminer, nbminer, t-rex, lolMiner, kinsing, kdevtmpfsi]}
  since: {type: duration, default: 30d}   # startup files that changed within this time are kept
  kill: {type: bool, default: true}
  kill_unkept: {type: bool, default: false}   # also end processes whose program could not be kept
  isolate: {type: bool, default: false}
  ttl: {type: duration, default: 4h}
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
  rules:
    type: string
    default: |
      rule miner_program
      {
        meta: description = "An ELF program that speaks a mining pool's protocol and names an algorithm or the donation of a miner"
        strings:
          $pool1 = "stratum+tcp://" ascii
          $pool2 = "stratum+ssl://" ascii
          $pool3 = "mining.subscribe" ascii
          $pool4 = "\"method\":\"login\"" ascii
          $what1 = "donate-level" ascii
          $what2 = "randomx" ascii nocase
          $what3 = "cryptonight" ascii nocase
          $what4 = "hashrate" ascii nocase
          $what5 = "kawpow" ascii nocase
          $what6 = "ethash" ascii nocase
        condition:
          uint32be(0) == 0x7F454C46 and filesize < 64MB and any of ($pool*) and 2 of ($what*)
      }
      rule miner_settings
      {
        meta: description = "The settings of a miner, as JSON"
        strings:
          $pools = "\"pools\"" ascii
          $donate = "\"donate-level\"" ascii
          $randomx = "\"randomx\"" ascii
          $user = "\"user\"" ascii
        condition:
          filesize < 256KB and $pools and $user and ($donate or $randomx)
      }
      rule miner_script
      {
        meta: description = "A script that starts a miner with a pool's address"
        strings:
          $pool = /stratum\+(tcp|ssl|tls):\/\/[A-Za-z0-9.-]{3,253}:[0-9]{2,5}/
        condition:
          filesize < 256KB and uint16be(0) == 0x2321 and $pool
      }
limits: {timeout: 12h}
targets:
  all: {hosts: "${inputs.hosts}"}
  found: {within: all, hosts: "${found_on}"}
  mining: {within: all, hosts: "${miners}"}
  reinfected: {within: all, hosts: "${came_back}"}
let:
  files: steps.scan.all.matches
  miner_hashes: files.map(m, m.rule == "miner_program", m.sha256).distinct()
  miner_options: [stratum+, --donate-level, --randomx-]
  miners: >-                  # by name, by their options, or because their file is a miner's
    steps.list_by_name.all.processes + steps.list_by_path.all.processes.filter(p,
    p.cmdline.exists(a, miner_options.exists(o, a.startsWith(o))) || coalesce(p.exe_sha256) in miner_hashes)
  found_on: (miners + files).hosts()
  miners_here: miners.filter(m, m.host == target.id).take(512)
  kept_here: coalesce(steps.programs.here.output.files, []).map(f, f.sha256)
  to_kill: miners_here.filter(m, inputs.kill_unkept || coalesce(m.exe_sha256) in kept_here).distinct().take(256)
  startup_here: >-            # a link is replaced by its target; a secret file has no hash, and is not copied
    coalesce(steps.startup.here.output.rows, []).map(r, has(r.sha256), coalesce(r.real_path, r))
    + coalesce(steps.find_persistence.here.output.matches, [])
  to_keep: (coalesce(steps.scan.here.output.matches, []).paths().take(500, 125000) + startup_here.paths().take(500, 125000)).distinct()
  starters: steps.startup.all.rows + steps.find_persistence.all.matches
  miner_programs: miners.map(m, m.exe).distinct()
  came_back: >-
    (steps.recheck_by_name.all.processes + steps.recheck_by_path.all.processes.filter(p,
    p.cmdline.exists(a, miner_options.exists(o, a.startsWith(o))) || p.exe in miner_programs)).hosts()
  missed: '[steps.list_by_name, steps.list_by_path, steps.scan].missed(inputs.accept_gaps)'
  in_part: steps.scan.ok.filter(i, size(i.output.matches) == 0 && !i.coverage.complete).hosts()
  about_parts: 'size(in_part) > 0 ? ", only a part seen on " + string(size(in_part)) : ""'
  usual_roots: *usual
  named_roots: inputs.roots.except(usual_roots).map(r, "/" + r.split("/").except(["", "."]).join("/"))
  nowhere: >-                 # folders that a person named, and that were searched on no host
    named_roots.filter(r, size(steps.scan.ok) > 0 && steps.scan.ok.all(i,
    i.output.skipped.exists(s, s.path == r && !(s.code in ["other_mount", "partly_outside_policy"]))))
  about_nowhere: 'size(nowhere) > 0 ? ", looked at nowhere: " + nowhere.join(" ") : ""'
  summary: >-
    cryptominer ${run.id}: ${steps.verdict.output.verdict} on ${size(found_on)} of ${size(inputs.hosts)} host(s), ended on
    ${size(steps.kill.ok)}, back on ${size(came_back)}, isolated ${size(steps.isolate.ok)}${about_parts}${about_nowhere}
  name_pattern: "{${inputs.names.join(',')}}"
  path_pattern: "{${inputs.roots.map(r, r == '/' ? '/**' : r + '/**').join(',')},/memfd:*}"
defaults:
  on_hosts: {strategy: {fail_when: failed + unknown == total}, timeout: {queue: 10m, attempt: 15m}, on_failure: continue}
steps:
  list_by_name:               # two short lists, because a list of all processes may not fit into one answer
    targets: all
    do: process.list
    with: {name: "${name_pattern}", with_hash: true}
    timeout: &quick {attempt: 2m}
  list_by_path:
    targets: all
    do: process.list
    with: {exe: "${path_pattern}", with_hash: true}
    timeout: *quick
  scan:
    targets: all
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", max_matches: 200, missing: allow}
    timeout: {attempt: 45m}
  verdict:
    needs: [list_by_name.done, list_by_path.done, scan.done]
    decide:
      - {when: size(found_on) > 0, set: {verdict: found, severity: high}}
      - {when: size(missed + nowhere) > 0, set: {verdict: incomplete, severity: medium}}
      - else: {verdict: not_found, severity: low}
  startup:                    # finds what may start the miner again; people decide what to remove
    needs: [verdict]
    targets: found
    do: host.query
    with: {table: startup, changed_since: "${inputs.since}", equals: {entry: [1]}}
  find_persistence:           # for agents that have no tables, or whose policy forbids them
    needs: [startup.done]
    targets: found
    when: steps.startup.here.status != "succeeded"
    do: file.find
    with:
      roots: [/etc, /root, /home, /var/spool, /usr/lib/systemd]
      globs: ["cron*/**", "crontab", "*.service", "*.timer", "authorized_keys*", ".bashrc", ".bash_profile", ".profile",
        "profile.d/*", "ld.so.preload", "rc.local", "**/init.d/*"]
      newer_than: ${inputs.since}
      hash: true
      size_max: 4MiB
      max_matches: 500
      missing: allow
  programs:                   # copied from the processes, because many have deleted their file
    needs: [verdict]
    targets: mining
    do: file.collect
    with: {processes: "${miners_here}", max_bytes: 512MiB, max_files: 100, missing: allow}
  evidence:
    needs: [find_persistence.done]
    targets: found
    when: size(to_keep) > 0
    do: file.collect
    with: {paths: "${to_keep}", max_bytes: 512MiB, max_files: 1000}
  kill:
    needs: [programs.done, evidence.done]
    targets: mining
    when: inputs.kill && size(to_kill) > 0
    do: process.kill
    with: {processes: "${to_kill}", signal: KILL, with_children: true}
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 1h, not: requester}}
    timeout: {attempt: 1m}
  recheck_by_name: &recheck   # cron runs once a minute
    needs: [kill.done]
    targets: mining
    when: steps.kill.here.status in ["succeeded", "unknown"]
    delay: 2m
    do: process.list
    with: {name: "${name_pattern}"}
    timeout: *quick
  recheck_by_path: {<<: *recheck, with: {exe: "${path_pattern}"}}
  isolate:
    needs: [recheck_by_name.done, recheck_by_path.done]
    targets: reinfected
    when: inputs.isolate
    do: host.isolate
    with: {allow: [coordinator], ttl: "${inputs.ttl}"}
    gate:
      when: coalesce(target.labels.criticality, "").lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}
    retry: {max: 3, initial: 2s, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {attempt: 90s, total: 15m}
  check:                      # finds what lets the intruder come back
    needs: [verdict]
    targets: found
    do: host.check
    with: {tables: [accounts, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 100}
  log_summary:
    needs: [verdict, isolate.done]
    notify: &message {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: ["webhook:${inputs.webhook}"]}
    on_failure: continue
outputs:
  verdict: ${steps.verdict.output.verdict}
  found_on: ${found_on}
  running_on: ${miners.hosts()}
  files: ${files.pick(["host", "path", "rule", "sha256"]).take(10000, 450000)}
  files_total: ${size(files)}
  starters: ${starters.filter(s, has(s.path)).pick(["host", "path"]).take(10000, 300000)}
  starters_total: ${size(starters)}
  not_kept: >-
    ${steps.programs.items.map(i, !has(i.output.skipped) || size(i.output.skipped) > 0, {"host": i.target.id, "programs":
    has(i.output.skipped) ? i.output.skipped.map(s, s.path) : miners.map(m, m.host == i.target.id, m.exe).distinct().take(256, 50000)})}
  killed: ${steps.kill.all.killed.hosts()}
  came_back: ${came_back}
  isolated: ${steps.isolate.ok.hosts()}
  not_looked_at: ${(missed + [steps.recheck_by_name, steps.recheck_by_path].missed(inputs.accept_gaps)).distinct()}
  in_part: ${in_part}
  nowhere: ${nowhere}
  collected_in_part: >-
    ${(([files, starters.filter(s, has(s.sha256))].map(all, all.groupBy(f, f.host).map(h, h.items.paths().take(500, 125000)
    != h.items.paths(), h.key))).flatten() + steps.evidence.ok.filter(i, i.output.truncated)).hosts()}
  findings: ${steps.check.all.findings.pick(["host", "severity", "check", "place"]).take(1000, 30000)}
  not_checked: ${steps.check.missed()}
