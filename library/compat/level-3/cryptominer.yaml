# Finds miners by what they run and by their files, keeps them and what starts them again, ends them when people agree, and looks two
# minutes later whether they came back. Where they did, the host is isolated if so asked, and stays so.
playbook: cryptominer
version: 7
info: {attack: [T1496, T1053.003, T1543.002], category: impact, impact: 50, owner: soc, description: Find miners and end them and what brings them back}
inputs:
  hosts:   {type: list<host>, min: 1, max: 100, distinct: true}
  roots:   {type: list<path>, default: &usual [/tmp, /var/tmp, /dev/shm, /home, /root, /opt, /usr/local, /var/lib], min: 1, max: 64}
  names:   {type: list<string>, default: [xmrig, xmr-stak, minerd, cpuminer, ccminer, ethminer, nbminer, t-rex, lolMiner, kinsing, kdevtmpfsi], min: 1, max: 60}
  since:   {type: duration, default: 30d}                                  # what starts by itself and changed within this time is kept
  kill:    {type: bool, default: true}                                     # people are asked in any case
  kill_unkept: {type: bool, default: false}                                # also end processes whose program could not be kept
  isolate: {type: bool, default: false}                                    # hosts on which it came back
  ttl:     {type: duration, default: 4h}                                   # how long an isolation lasts at most
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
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
steps:
  default_paths: {decide: [{else: {roots: *usual}}]}   # a host may lack some of these
  list_by_name:                             # apart, for a list of all that runs may be longer than one answer holds
    targets: all
    do: process.list
    with: {name: "{${inputs.names.join(',')}}", with_hash: true}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 2m}
    on_failure: continue
  list_by_path:                             # what runs from where miners are dropped, or from memory alone
    targets: all
    do: process.list
    with: {exe: "{${inputs.roots.map(r, r == '/' ? '/**' : r + '/**').join(',')},/memfd:*}", with_hash: true}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 2m}
    on_failure: continue
  scan:
    targets: all
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", max_matches: 200, missing: allow}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 45m}
    on_failure: continue
  miner_hashes:                             # what the rules say is a miner's program
    needs: [scan.done]
    decide:
      - else: {sha256: "${steps.scan.ok.map(s, s.output.matches.filter(m, m.rule == 'miner_program').map(m, m.sha256)).flatten().distinct()}"}
  miners:                                   # by name, by what it was started with, or because its file is a miner's
    needs: [list_by_name.done, list_by_path.done, miner_hashes]
    decide:
      - else:
          processes: >-
            ${(steps.list_by_name.ok.map(i, i.output.processes.map(p,
            {'host': i.target.id, 'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe, 'sha256': has(p.exe_sha256) ? p.exe_sha256 : ''}).take(256, 50000))
            + steps.list_by_path.ok.map(i, i.output.processes.filter(p,
            p.cmdline.exists(a, a.startsWith("stratum+") || a.startsWith("--donate-level") || a.startsWith("--randomx-"))
            || (has(p.exe_sha256) && p.exe_sha256 in steps.miner_hashes.output.sha256)).map(p,
            {'host': i.target.id, 'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe, 'sha256': has(p.exe_sha256) ? p.exe_sha256 : ''}).take(256, 50000))).flatten()}
  coverage:                                 # hosts that were not wholly looked at, and folders that a person named and that were looked at on no host
    needs: [list_by_name.done, list_by_path.done, scan.done, default_paths]
    decide:
      - else:
          not: >-
            ${((steps.list_by_name.items + steps.list_by_path.items).filter(i, i.status != "succeeded" || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))
            + steps.scan.items.filter(i, i.status != "succeeded" || i.output.scanned == 0
            || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))).map(i, i.target.id).distinct()}
          part: >-                          # without a match, and with gaps, accepted or not
            ${steps.scan.ok.filter(i, size(i.output.matches) == 0 && !i.coverage.complete).map(i, i.target.id)}
          nowhere: >-
            ${size(steps.scan.ok) == 0 ? [] : inputs.roots.filter(r, !(r in steps.default_paths.output.roots)).map(r,
            "/" + r.split("/").filter(p, !(p in ["", "."])).join("/")).filter(r,
            steps.scan.ok.all(i, i.output.skipped.exists(s, s.path == r && !(s.code in ["other_mount", "partly_outside_policy"]))))}
  verdict:
    needs: [miners, coverage, scan.done]
    decide:
      - when: size(steps.miners.output.processes) > 0 || steps.scan.ok.exists(i, size(i.output.matches) > 0)
        set:
          verdict: found
          severity: high
          hosts: "${(steps.miners.output.processes.map(m, m.host) + steps.scan.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id)).distinct()}"
      - when: size(steps.coverage.output.not + steps.coverage.output.nowhere) > 0
        set: {verdict: incomplete, severity: medium, hosts: []}
      - else: {verdict: not_found, severity: low, hosts: []}
  miner_paths:
    needs: [miners]
    decide:
      - else: {exe: "${steps.miners.output.processes.map(m, m.exe).distinct()}"}
  startup:                                  # what may bring it back: removing it is for people
    needs: [verdict]
    targets: all
    when: target.id in steps.verdict.output.hosts
    do: host.query
    with: {table: startup, changed_since: "${inputs.since}", equals: {entry: [1]}}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  find_persistence:                         # where the agent is too old for tables, or its policy forbids them
    needs: [startup.done]
    targets: all
    when: '!(steps.startup.here.status in ["succeeded", "skipped"])'
    do: file.find
    with:
      roots: [/etc, /root, /home, /var/spool, /usr/lib/systemd]
      globs: ["cron*/**", "crontab", "*.service", "*.timer", "authorized_keys*", ".bashrc", ".bash_profile", ".profile", "profile.d/*", "ld.so.preload", "rc.local", "init.d/*"]
      newer_than: "${inputs.since}"
      hash: true
      size_max: 4MiB
      max_matches: 500
      missing: allow
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  programs:                                 # from the processes: many have deleted their file
    needs: [miners]
    targets: all
    when: steps.miners.output.processes.exists(m, m.host == target.id)
    do: file.collect
    with:
      processes: "${steps.miners.output.processes.filter(m, m.host == target.id).map(m, {'pid': m.pid, 'start_ticks': m.start_ticks})}"
      max_bytes: 512MiB
      max_files: 100
      missing: allow                        # one that has ended meanwhile: the others are kept all the same
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  evidence:
    needs: [verdict, scan.done, startup.done, find_persistence.done]
    targets: all
    when: >-
      (steps.scan.here.status == "succeeded" && size(steps.scan.here.output.matches) > 0)
      || (steps.startup.here.status == "succeeded" && steps.startup.here.output.rows.exists(r, has(r.sha256)))
      || (steps.find_persistence.here.status == "succeeded" && size(steps.find_persistence.here.output.matches) > 0)
    do: file.collect
    with:
      paths: >-
        ${((steps.scan.here.status == "succeeded" ? steps.scan.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct().take(500, 125000) : [])
        + (steps.startup.here.status == "succeeded" ? steps.startup.here.output.rows.filter(r, has(r.sha256)).map(r, has(r.path), has(r.real_path) ? r.real_path : has(r.path_base64) ? {'path': r.path, 'path_base64': r.path_base64} : r.path).distinct().take(500, 125000)
        : steps.find_persistence.here.status == "succeeded" ? steps.find_persistence.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct().take(500, 125000) : [])).distinct()}
      max_bytes: 512MiB
      max_files: 1000
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  kill:                                     # what is not kept lives on, unless the input says otherwise
    needs: [miners, programs.done, evidence.done]
    targets: all
    when: >-
      inputs.kill && steps.miners.output.processes.exists(m, m.host == target.id && (inputs.kill_unkept
      || (steps.programs.here.status == "succeeded" && steps.programs.here.output.files.exists(f, f.sha256 == m.sha256))))
    do: process.kill
    with:
      processes: >-
        ${steps.miners.output.processes.filter(m, m.host == target.id && (inputs.kill_unkept
        || (steps.programs.here.status == "succeeded" && steps.programs.here.output.files.exists(f, f.sha256 == m.sha256)))).map(m,
        {'pid': m.pid, 'start_ticks': m.start_ticks, 'exe': m.exe}).distinct().take(256)}
      signal: KILL
      with_children: true
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 1h, on_expiry: reject, not: requester}}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 1m}
    on_failure: continue
  recheck_by_name:                          # cron runs once a minute
    needs: [kill.done]
    targets: all
    when: steps.kill.here.status in ["succeeded", "unknown"]
    delay: 2m
    do: process.list
    with: {name: "{${inputs.names.join(',')}}"}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 2m}
    on_failure: continue
  recheck_by_path:
    needs: [kill.done]
    targets: all
    when: steps.kill.here.status in ["succeeded", "unknown"]
    delay: 2m
    do: process.list
    with: {exe: "{${inputs.roots.map(r, r == '/' ? '/**' : r + '/**').join(',')},/memfd:*}"}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 2m}
    on_failure: continue
  respawned_hosts:
    needs: [recheck_by_name.done, recheck_by_path.done, miner_paths]
    decide:
      - else:
          hosts: >-
            ${(steps.recheck_by_name.ok.filter(i, size(i.output.processes) > 0) + steps.recheck_by_path.ok.filter(i, i.output.processes.exists(p,
            p.cmdline.exists(a, a.startsWith("stratum+") || a.startsWith("--donate-level") || a.startsWith("--randomx-"))
            || p.exe in steps.miner_paths.output.exe))).map(i, i.target.id).distinct()}
          unseen: >-
            ${(steps.recheck_by_name.items + steps.recheck_by_path.items).filter(i,
            i.status != "skipped" && (i.status != "succeeded" || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))).map(i, i.target.id)}
  isolate:
    needs: [respawned_hosts]
    targets: all
    when: inputs.isolate && target.id in steps.respawned_hosts.output.hosts
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}"}
    gate: {when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical", approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    strategy: {fail_when: failed + unknown == total}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {queue: 10m, attempt: 90s, total: 15m}
    on_failure: continue
  check:                                    # what lets the intruder come back; no containment waits for it
    needs: [verdict]
    targets: all
    when: target.id in steps.verdict.output.hosts
    do: host.check
    with: {tables: [accounts, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  summary:
    needs: [verdict, coverage, respawned_hosts, isolate.done]
    decide:
      - else: {text: "cryptominer ${run.id}: ${steps.verdict.output.verdict} on ${size(steps.verdict.output.hosts)} of ${size(inputs.hosts)} host(s), ended on ${size(steps.kill.ok)}, back on ${size(steps.respawned_hosts.output.hosts)}, isolated ${size(steps.isolate.ok)}${size(steps.coverage.output.part) > 0 ? ', only a part seen on ' + string(size(steps.coverage.output.part)) : ''}${size(steps.coverage.output.nowhere) > 0 ? ', looked at nowhere: ' + steps.coverage.output.nowhere.join(' ') : ''}"}
  log_summary: {needs: [summary, verdict], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary, verdict], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  found_on: "${steps.verdict.output.hosts}"
  running_on: "${steps.miners.output.processes.map(m, m.host).distinct()}"
  files: "${steps.scan.ok.map(i, i.output.matches.map(m, {'host': i.target.id, 'path': m.path, 'rule': m.rule, 'sha256': m.sha256})).flatten().take(10000, 450000)}"
  files_total: "${size(steps.scan.ok.map(i, i.output.matches).flatten())}"
  starters: >-
    ${(steps.startup.ok.map(i, i.output.rows.map(r, has(r.path), {'host': i.target.id, 'path': r.path}))
    + steps.find_persistence.ok.map(i, i.output.matches.map(m, {'host': i.target.id, 'path': m.path}))).flatten().take(10000, 300000)}
  starters_total: "${size(steps.startup.ok.map(i, i.output.rows).flatten()) + size(steps.find_persistence.ok.map(i, i.output.matches).flatten())}"
  not_kept: >-
    ${steps.programs.items.filter(i, i.status != 'skipped' && (!has(i.output.skipped) || size(i.output.skipped) > 0)).map(i,
    {'host': i.target.id, 'programs': has(i.output.skipped) ? i.output.skipped.map(s, s.path)
    : steps.miners.output.processes.filter(m, m.host == i.target.id).map(m, m.exe).distinct()})}
  killed: "${steps.kill.ok.filter(i, size(i.output.killed) > 0).map(i, i.target.id)}"
  came_back: "${steps.respawned_hosts.output.hosts}"
  isolated: "${steps.isolate.ok.map(i, i.target.id)}"
  not_looked_at: "${(steps.coverage.output.not + steps.respawned_hosts.output.unseen).distinct()}"
  in_part: "${steps.coverage.output.part}"
  nowhere: "${steps.coverage.output.nowhere}"
  collected_in_part: >-
    ${((steps.scan.ok + steps.find_persistence.ok).filter(i, [i.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct()]
    .exists(paths, size(paths.take(500, 125000)) < size(paths)))
    + steps.startup.ok.filter(i, [i.output.rows.filter(r, has(r.sha256)).map(r, has(r.path), has(r.real_path) ? r.real_path : has(r.path_base64) ? {'path': r.path, 'path_base64': r.path_base64} : r.path).distinct()]
    .exists(paths, size(paths.take(500, 125000)) < size(paths)))
    + steps.evidence.ok.filter(i, i.output.truncated)).map(i, i.target.id).distinct()}
  findings: >-
    ${steps.check.ok.map(i, i.output.findings.map(f, {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place})).flatten().take(1000, 30000)}
  not_checked: "${steps.check.items.filter(i, i.status != 'skipped' && !i.coverage.complete).map(i, i.target.id)}"
