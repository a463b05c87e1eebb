# What hosts themselves know of logins from one address: how many failed, whether one succeeded, and since when. Keeps the logs and, where
# so asked, isolates hosts that were entered. It reads the text logs of sshd and PAM, or else the table `logins`.
playbook: failed-logins
version: 6
info: {attack: [T1110, T1110.003, T1078], category: credential_access, impact: 40, owner: soc, description: Failed and successful logins from one address}
inputs:
  hosts:   {type: list<host>, min: 1, max: 5000, distinct: true}
  ip:      {type: ip}                                                      # where the logins come from
  roots:   {type: list<path>, default: [/var/log], min: 1, max: 8}
  globs:   {type: list<string>, default: ["auth.log", "auth.log.[0-9]", "secure", "secure-*", "messages", "syslog"], min: 1, max: 32}
  isolate: {type: bool, default: false}                                    # hosts on which a login succeeded after failures
  ttl:     {type: duration, default: 4h}                                   # how long an isolation lasts at most
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
limits: {timeout: 8h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  scan:                                     # an address cannot end the text that it stands in; what a user is called cannot pass for a login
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
      roots: "${inputs.roots}"
      globs: "${inputs.globs}"
      max_file_bytes: 512MiB                # the scanner holds a file as a whole
      memory_max: 768MiB
      max_matches: 200
      missing: allow
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  logins:                                   # where sshd writes only to the journal; other `roots` ask for those logs alone
    needs: [scan.done]
    targets: all
    when: >-
      "/var/log" in inputs.roots && steps.scan.here.status == "succeeded" && size(steps.scan.here.output.matches) == 0
    do: host.query
    with: {table: logins, equals: {kind: [login, failed], remote_host: ["${inputs.ip}"]}}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  classify_hosts:
    needs: [scan.done, logins.done]
    decide:
      - else:
          entered: >-
            ${steps.scan.ok.filter(i, i.output.matches.exists(m, m.rule == 'succeeded') && i.output.matches.exists(m, m.rule == 'some_failed')).map(i, i.target.id)
            + steps.logins.ok.filter(i, ['login', 'failed'].all(k, i.output.rows.exists(r, has(r.kind) && r.kind == k))).map(i, i.target.id)}
          succeeded: >-
            ${steps.scan.ok.filter(i, i.output.matches.exists(m, m.rule == 'succeeded')).map(i, i.target.id)
            + steps.logins.ok.filter(i, i.output.rows.exists(r, has(r.kind) && r.kind == 'login')).map(i, i.target.id)}
          attacked: >-
            ${steps.scan.ok.filter(i, i.output.matches.exists(m, m.rule == 'many_failed')).map(i, i.target.id)
            + steps.logins.ok.filter(i, size(i.output.rows.filter(r, has(r.kind) && r.kind == 'failed')) >= 10).map(i, i.target.id)}
          unread: >-                        # neither a text log of sshd nor the table was read whole
            ${(steps.scan.items.filter(i, i.status != "succeeded" || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps)
            || !(i.output.matches.exists(m, m.rule == "has_logins") || ("/var/log" in inputs.roots && size(i.output.matches) == 0))).map(i, i.target.id)
            + steps.logins.items.filter(i, i.status != "skipped"
            && (i.status != "succeeded" || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))).map(i, i.target.id)).distinct()}
          nowhere: >-                       # folders that no host has
            ${size(steps.scan.ok) == 0 ? [] : inputs.roots.map(r, "/" + r.split("/").filter(p, !(p in ["", "."])).join("/"))
            .filter(r, steps.scan.ok.all(i, i.output.skipped.exists(s, s.path == r && s.code == "not_found")))}
  verdict:
    needs: [classify_hosts]
    decide:
      - when: size(steps.classify_hosts.output.entered) > 0
        set: {verdict: entered, severity: critical}
      - when: size(steps.classify_hosts.output.attacked) > 0
        set: {verdict: attacked, severity: medium}
      - when: size(steps.classify_hosts.output.unread + steps.classify_hosts.output.nowhere) > 0
        set: {verdict: incomplete, severity: medium}
      - else: {verdict: below_thresholds, severity: low}
  isolate:
    needs: [classify_hosts]
    targets: all
    when: inputs.isolate && target.id in steps.classify_hosts.output.entered
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}"}
    gate: {when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical", approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    strategy: {fail_when: failed + unknown == total}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {queue: 10m, attempt: 90s, total: 15m}
    on_failure: continue
  logs:
    needs: [classify_hosts]
    targets: all
    when: target.id in steps.classify_hosts.output.entered || target.id in steps.classify_hosts.output.attacked
    do: file.collect
    with: {roots: "${inputs.roots}", globs: "${inputs.globs + ['wtmp*', 'btmp*', 'lastlog']}", max_bytes: 1GiB, max_files: 100, missing: allow}
    strategy: {max_parallel: 20, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  sessions:                                 # who is logged in where a login succeeded
    needs: [classify_hosts]
    targets: all
    when: target.id in steps.classify_hosts.output.entered
    do: host.info
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 1m}
    on_failure: continue
  check:                                    # what lets the intruder come back; no containment waits for it
    needs: [classify_hosts]
    targets: all
    when: target.id in steps.classify_hosts.output.entered
    do: host.check
    with: {tables: [accounts, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 100, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  summary:
    needs: [verdict, classify_hosts, isolate.done, logs.done, sessions.done]
    decide:
      - else: {text: "failed-logins ${run.id} from ${inputs.ip}: ${steps.verdict.output.verdict}, entered ${size(steps.classify_hosts.output.entered)}, attacked ${size(steps.classify_hosts.output.attacked)} of ${size(inputs.hosts)} host(s), isolated ${size(steps.isolate.ok)}"}
  log_summary: {needs: [summary, verdict], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary, verdict], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  entered: "${steps.classify_hosts.output.entered}"
  succeeded: "${steps.classify_hosts.output.succeeded}"
  attacked: "${steps.classify_hosts.output.attacked}"
  logged_in: "${steps.sessions.ok.map(i, {'host': i.target.id, 'users': has(i.output.users_logged_in) ? i.output.users_logged_in : []})}"
  isolated: "${steps.isolate.ok.map(i, i.target.id)}"
  not_looked_at: "${steps.classify_hosts.output.unread}"
  nowhere: "${steps.classify_hosts.output.nowhere}"
  findings: >-
    ${steps.check.ok.map(i, i.output.findings.map(f, {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place})).flatten().take(1000, 30000)}
  not_checked: "${steps.check.items.filter(i, i.status != 'skipped' && !i.coverage.complete).map(i, i.target.id)}"
