# Asks hosts about the logins from one address: how many failed, and whether one succeeded. Keeps the logs, and isolates
# entered hosts if asked to. To respond to such attacks as they happen, use `login-response`.
playbook: failed-logins
version: 7
info:
  {attack: [T1110, T1110.003, T1078], category: credential_access, impact: 40, owner: soc,
  description: "Ask hosts about one address's logins. To respond, prefer login-response"}
inputs:
  hosts: {type: list<host>, min: 1, max: 5000, distinct: true}
  ip: {type: ip}   # where the logins come from
  roots: {type: list<path>, default: [/var/log], min: 1, max: 8}
  globs: {type: list<string>, default: ["auth.log", "auth.log.[0-9]", "secure", "secure-*", "messages", "syslog"], min: 1, max: 32}
  isolate: {type: bool, default: false}   # isolate the hosts on which a login succeeded after failures
  ttl: {type: duration, default: 4h}
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
  entered: {within: all, hosts: "${entered}"}
  affected: {within: all, hosts: "${entered + attacked}"}
let:
  matches: steps.scan.all.matches
  failures: steps.logins.all.rows.filter(r, coalesce(r.kind) == "failed")
  succeeded: (matches.filter(m, m.rule == "succeeded") + steps.logins.all.rows.filter(r, coalesce(r.kind) == "login")).hosts()
  without_failures: succeeded.except((matches.filter(m, m.rule == "some_failed") + failures).hosts())
  entered: succeeded.except(without_failures)
  attacked: (matches.filter(m, m.rule == "many_failed") + failures.groupBy(r, r.host).map(h, size(h.items) >= 10, h.key)).hosts()
  no_sshd_log: steps.scan.ok.hosts().except((matches.filter(m, m.rule == "has_logins") + steps.logins.ok).hosts())
  unread: ([steps.scan, steps.logins].missed(inputs.accept_gaps + ["nothing_read"]) + no_sshd_log).distinct()
  nowhere: >-                 # folders that no host has
    inputs.roots.map(r, "/" + r.split("/").except(["", "."]).join("/"))
    .filter(r, size(steps.scan.ok) > 0 && steps.scan.ok.all(i, i.output.skipped.exists(s, s.path == r && s.code == "not_found")))
  summary: >-
    failed-logins ${run.id} from ${inputs.ip}: ${steps.verdict.output.verdict}, entered ${size(entered)},
    attacked ${size(attacked)} of ${size(inputs.hosts)} host(s), isolated ${size(steps.isolate.ok)}
defaults:
  on_hosts: {strategy: {fail_when: failed + unknown == total}, timeout: {queue: 10m, attempt: 15m}, on_failure: continue}
steps:
  scan:                       # the rules are written so that no user name can pass for a login
    targets: all
    do: scan.yara
    with:
      rules: |
        rule some_failed
        {
          strings:
            $failed = /(Failed [a-z\/-]{1,40} for |Invalid user |authentication failure;)[^\n]{0,300}(from |rhost=)${inputs.ip}[ \n]/ private
          condition:
            $failed
        }
        rule many_failed
        {
          meta: description = "Each kind of line by itself, for one attempt may write one of each; one that syslog made of several counts as 2, 5 or 10"
          strings:
            $password = /Failed (password|keyboard-interactive[a-z\/-]{0,20}|publickey) for [^\n]{0,300}from ${inputs.ip} / private
            $unknown = /Invalid user [^\n]{0,300}from ${inputs.ip}[ \n]/ private
            $few = /\]: message repeated [2-4] times: \[ Failed (password|keyboard-interactive[a-z\/-]{0,20}|publickey) for [^\n]{0,300}from ${inputs.ip} / private
            $more = /\]: message repeated [5-9] times: \[ Failed (password|keyboard-interactive[a-z\/-]{0,20}|publickey) for [^\n]{0,300}from ${inputs.ip} / private
            $many = /\]: message repeated [0-9]{2,9} times: \[ Failed (password|keyboard-interactive[a-z\/-]{0,20}|publickey) for [^\n]{0,300}from ${inputs.ip} / private
            $pam = /authentication failure;[^\n]{0,300}rhost=${inputs.ip}[ \n]/ private
          condition:
            #password + #few + 4 * #more + 9 * #many >= 10 or #unknown >= 10 or #pam >= 10
        }
        rule succeeded
        {
          strings:
            $accepted = /(^|\n)[^\[\n]{8,300}\[[0-9]{1,10}\]: Accepted [a-z\/-]{1,40} for [^\n]{1,128} from ${inputs.ip} port / private
          condition:
            $accepted
        }
        rule has_logins
        {
          meta: description = "A log into which sshd writes, whoever logs in"
          strings:
            $login = /\b(sshd(-session)?\[|pam_unix\(sshd)/ private
          condition:
            $login
        }
      roots: ${inputs.roots}
      globs: ${inputs.globs}
      max_file_bytes: 512MiB  # the scanner holds a whole file in memory
      memory_max: 768MiB
      max_matches: 200
      missing: allow
    strategy: {max_parallel: 200}
  logins:                     # for hosts whose sshd writes only to the journal
    needs: [scan.done]
    targets: all
    when: '"/var/log" in inputs.roots && steps.scan.here.status == "succeeded" && size(steps.scan.here.output.matches) == 0'
    do: host.query
    with: {table: logins, equals: {kind: [login, failed], remote_host: ["${inputs.ip}"]}}
    strategy: {max_parallel: 200}
  verdict:
    needs: [logins.done]
    decide:
      - {when: size(entered) > 0, set: {verdict: entered, severity: critical}}
      - {when: size(attacked) > 0, set: {verdict: attacked, severity: medium}}
      - {when: size(unread + nowhere) > 0, set: {verdict: incomplete, severity: medium}}
      - else: {verdict: below_thresholds, severity: low}
  isolate:
    needs: [verdict]
    targets: entered
    when: inputs.isolate
    do: host.isolate
    with: {allow: [coordinator], ttl: "${inputs.ttl}"}
    gate:
      when: coalesce(target.labels.criticality, "").lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}
    retry: {max: 3, initial: 2s, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {attempt: 90s, total: 15m}
  logs:
    needs: [verdict]
    targets: affected
    do: file.collect
    with: {roots: "${inputs.roots}", globs: "${inputs.globs + ['wtmp*', 'btmp*', 'lastlog']}", max_bytes: 1GiB, max_files: 100, missing: allow}
    strategy: {max_parallel: 20}
    timeout: {attempt: 30m}
  sessions: {needs: [verdict], targets: entered, do: host.info, timeout: {attempt: 1m}}   # shows who is logged in
  check:                      # finds what lets the intruder come back
    needs: [verdict]
    targets: entered
    do: host.check
    with: {tables: [accounts, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 100}
  log_summary:
    needs: [verdict, isolate.done, logs.done, sessions.done]
    notify: &message {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: ["webhook:${inputs.webhook}"]}
    on_failure: continue
outputs:
  verdict: ${steps.verdict.output.verdict}
  entered: ${entered}
  succeeded: ${succeeded}
  attacked: ${attacked}
  logged_in: '${steps.sessions.ok.map(i, {"host": i.target.id, "users": coalesce(i.output.users_logged_in, [])})}'
  isolated: ${steps.isolate.ok.hosts()}
  not_looked_at: ${unread}
  nowhere: ${nowhere}
  findings: ${steps.check.all.findings.pick(["host", "severity", "check", "place"]).take(1000, 30000)}
  not_checked: ${steps.check.missed()}
