# Finds web shells in the folders of web servers, and shells that a web server started; keeps both as evidence, ends the shells when
# people agree, and isolates where so asked. Isolation outlives the run: somebody else still knows the way in.
playbook: webshell
version: 7
info: {attack: [T1505.003, T1190, T1059], category: persistence, impact: 70, owner: soc, description: Find web shells and what they started}
inputs:
  hosts:   {type: list<host>, min: 1, max: 250, distinct: true}
  roots:   {type: list<path>, default: &usual [/var/www, /srv/www, /srv/http, /usr/share/nginx/html, /opt/tomcat/webapps, /var/lib/tomcat9/webapps, /var/lib/tomcat10/webapps], min: 1, max: 64}
  globs:   {type: list<string>, default: ["*.php*", "*.*htm*", "*.phar", "*.inc", "*.jsp*", "*.asp*", "*.cgi", "*.pl", "*.py", "*.sh", ".htaccess", "*.gif", "*.jpg", "*.png"], min: 1, max: 64}
  servers: {type: list<string>, default: [nginx, apache2, httpd, php-fpm, php-cgi, lighttpd, caddy, java], min: 1, max: 64}   # how their names begin
  shells:  {type: list<string>, default: [sh, bash, dash, ash, zsh, ksh, nc, ncat, socat, python, python3, perl], min: 1, max: 64}
  kill:    {type: bool, default: true}                                     # people are asked in any case
  isolate: {type: bool, default: false}                                    # hosts on which one was found
  ttl:     {type: duration, default: 24h}                                  # how long an isolation lasts at most
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps that you accept, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}         # a named connection that is told too; empty: only the log
  rules:
    type: string
    default: |
      rule php_request_into_code
      {
        meta: description = "PHP that runs what a request brings, also when it is decoded first, or calls with an argument what a request names"
        strings:
          $open = "<?" ascii private
          $run = /\b(eval|assert|system|exec|shell_exec|passthru|popen|proc_open|pcntl_exec)\s{0,8}\(\s{0,8}@?((base64_decode|gzinflate|gzuncompress|str_rot13|stripslashes|urldecode|hex2bin|trim)\s{0,8}\(\s{0,8}){0,4}@?\$_(GET|POST|REQUEST|COOKIE|SERVER|FILES)\b/ nocase
          $call = /\$_(GET|POST|REQUEST|COOKIE)\s{0,8}\[[^\]\n]{1,64}\]\s{0,8}\(/
          $ticks = /(=|echo|print|\?=|\(|;|\?php)\s{0,8}`[^`\n]{0,200}\$\{?_(GET|POST|REQUEST|COOKIE)\b[^`\n]{0,200}`/ nocase
          $first = /[^a-z0-9_>:$](call_user_func(_array)?|forward_static_call(_array)?|array_map|register_shutdown_function)\s{0,8}\(\s{0,8}@?\$_(GET|POST|REQUEST|COOKIE)\s{0,8}\[[^\]\n]{1,64}\]\s{0,8},/ nocase
          $second = /[^a-z0-9_>:$](u[ak]?sort|array_filter|array_reduce|array_walk(_recursive)?|iterator_apply)\s{0,8}\([^;,(){}]{1,100}(\([^;(){}]{0,200}\)\s{0,8})?,\s{0,8}@?\$_(GET|POST|REQUEST|COOKIE)\s{0,8}\[/ nocase
          $spread = /[^a-z0-9_>:$](call_user_func|forward_static_call|array_map|u[ak]?sort|array_filter|array_reduce|array_walk)\s{0,8}\(\s{0,8}\.\.\.\s{0,8}\$_(GET|POST|REQUEST|COOKIE)\b/ nocase
        condition:
          filesize < 4MB and $open and ($run or $call or $ticks or $first or $second or $spread)
      }
      rule php_request_kept_and_run
      {
        meta: description = "PHP that keeps what a request brings under a short name, and runs that within the next lines"
        strings:
          $open = "<?" ascii private
          $kept = /\$(cmd|command|exec|shell|code|[a-z])\s{0,8}=[\s(@]{0,8}((base64_decode|stripslashes|urldecode|hex2bin|trim)[\s(@]{1,8}){0,3}\$_(GET|POST|REQUEST|COOKIE)\b/ nocase private
          $run = /[^a-z0-9_>:$](eval|assert|system|exec|shell_exec|passthru|popen|proc_open|pcntl_exec)\s{0,8}\(\s{0,8}["']?\$(cmd|command|exec|shell|code|[a-z])\b/ nocase
        condition:
          filesize < 4MB and $open and $run and (#kept > 500 or (#run > 500 and $kept)
          or for any i in (1..#kept) : ($run in (@kept[i] + !kept[i] + 1..@kept[i] + !kept[i] + 300)))
      }
      rule php_shell_over_the_network
      {
        meta: description = "PHP that connects to somewhere and starts a shell"
        strings:
          $open = "<?" ascii private
          $connect = /\b(fsockopen|stream_socket_client|socket_connect)\s{0,8}\(/ nocase
          $start = /[^a-z0-9_>:$](proc_open|popen|exec|shell_exec|system|passthru)\s{0,8}\(/ nocase
          $shell = /\/bin\/(ba|da|z|k)?sh\b|["'](ba|da|z|k)?sh( -i)?["']/
        condition:
          filesize < 64KB and $open and $connect and $start and $shell
      }
      rule php_packed_code
      {
        meta: description = "PHP that unpacks a text and runs it"
        strings:
          $open = "<?" ascii private
          $eval = /\b(eval|assert)\s{0,8}\(\s{0,8}@?(gzinflate|gzuncompress|str_rot13|base64_decode|strrev)\s{0,8}\(\s{0,8}@?(base64_decode|gzinflate|gzuncompress|str_rot13|strrev|["'$])/ nocase
        condition:
          filesize < 4MB and $open and $eval
      }
      rule php_in_a_picture
      {
        meta: description = "A picture by its first bytes, with PHP that runs commands within"
        strings:
          $open = "<?php" nocase private
          $run = /\b(eval|assert|system|exec|shell_exec|passthru|popen|proc_open)\s{0,8}\(/ nocase
        condition:
          filesize < 16MB and (uint32be(0) == 0x47494638 or uint32be(0) == 0x89504E47 or uint16be(0) == 0xFFD8) and $open and $run
      }
      rule jsp_request_into_process
      {
        meta: description = "JSP that starts a process, or loads a class, from what a request brings"
        strings:
          $open = "<%" private
          $request = /request\s{0,8}\.\s{0,8}(getParameter|getHeader|getInputStream|getReader|getCookies)\s{0,8}\(/
          $runtime = /Runtime\s{0,8}\.\s{0,8}getRuntime\s{0,8}\(\s{0,8}\)\s{0,8}\.\s{0,8}exec\s{0,8}\(/
          $builder = /new\s{1,8}(java\.lang\.)?ProcessBuilder\s{0,8}\(/
          $load = /\.\s{0,8}defineClass\s{0,8}\(/
        condition:
          filesize < 4MB and $open and $request and ($runtime or $builder or $load)
      }
      rule cgi_request_into_process
      {
        meta: description = "A CGI script in Perl, Python or a shell's language that runs what a request brings"
        strings:
          $perl = /^#!\s{0,4}[^\n]{0,64}\bperl/
          $perl_request = /\bparam\s{0,8}\(|\$ENV\s{0,8}\{\s{0,8}['"]?(QUERY_STRING|HTTP_)|\bread\s{0,8}\(?\s{0,8}STDIN/
          $perl_run = /\b(system|exec|eval)\s{0,8}\(?\s{0,8}["']?[$@][a-zA-Z_]|`\s{0,8}\$[a-zA-Z_]|\bqx\s{0,8}[({\/|!]\s{0,8}\$|\bopen\s{0,8}\(?[^;\n]{0,64}["']?\$[a-zA-Z_{}]{1,32}[^;\n]{0,32}\|\s{0,4}["']/
          $python = /^#!\s{0,4}[^\n]{0,64}\bpython/
          $python_request = /\bFieldStorage\s{0,8}\(|\benviron\b[^\n]{0,16}['"](QUERY_STRING|HTTP_)|\bparse_qs/
          $python_run = /\bos\.(system|popen)\s{0,8}\(\s{0,8}[a-zA-Z_]|\b(subprocess\.)?(Popen|check_output|getoutput|getstatusoutput|run|call)\s{0,8}\([^)\n]{0,200}shell\s{0,4}=\s{0,4}True|\bgetoutput\s{0,8}\(\s{0,8}[a-zA-Z_]|\b(exec|eval)\s{0,8}\(\s{0,8}[a-zA-Z_]/
          $sh = /^#!\s{0,4}[^\n]{0,64}\b(ba|da|z|k)?sh\b/
          $sh_run = /\beval\b[^\n]{0,100}\$\{?QUERY_STRING|\b(ba)?sh -c [^\n]{0,100}\$\{?QUERY_STRING/
        condition:
          filesize < 64KB and (
            ($perl at 0 and $perl_request and $perl_run)
            or ($python at 0 and $python_request and $python_run)
            or ($sh at 0 and $sh_run))
      }
limits: {timeout: 12h}
targets:
  all: {hosts: "${inputs.hosts}"}
steps:
  default_paths: {decide: [{else: {roots: *usual}}]}   # a host may lack some of these
  scan:
    targets: all
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", globs: "${inputs.globs}", max_file_bytes: 16MiB, max_matches: 500, missing: allow}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  processes:
    targets: all
    do: process.list
    with: {name: "{${(inputs.shells + inputs.servers.map(s, s + '*')).join(',')}}"}
    strategy: {max_parallel: 200, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 2m}
    on_failure: continue
  shells:                                   # an interpreter that a web server started, and those that it started in turn, three levels in all
    needs: [processes.done]
    decide:
      - else:
          processes: >-
            ${steps.processes.ok.map(i, {'host': i.target.id, 'all': i.output.processes.filter(p, p.name in inputs.shells),
            'from': i.output.processes.filter(p, inputs.servers.exists(s, p.name.startsWith(s))).map(p, p.pid)})
            .map(h, {'host': h.host, 'all': h.all, 'from': h.from + h.all.filter(p, p.ppid in h.from).map(p, p.pid)})
            .map(h, {'host': h.host, 'all': h.all, 'from': h.from + h.all.filter(p, p.ppid in h.from).map(p, p.pid)})
            .map(h, h.all.filter(p, p.ppid in h.from).map(p,
            {'host': h.host, 'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe}).take(256, 50000)).flatten()}
  coverage:                                 # hosts that were not wholly looked at, and folders that a person named and that were looked at on no host
    needs: [scan.done, processes.done, default_paths]
    decide:
      - else:
          not: >-
            ${(steps.processes.items.filter(i, i.status != "succeeded" || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))
            + steps.scan.items.filter(i, i.status != "succeeded" || i.output.scanned == 0
            || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))).map(i, i.target.id).distinct()}
          nowhere: >-
            ${size(steps.scan.ok) == 0 ? [] : inputs.roots.filter(r, !(r in steps.default_paths.output.roots)).map(r,
            "/" + r.split("/").filter(p, !(p in ["", "."])).join("/")).filter(r,
            steps.scan.ok.all(i, i.output.skipped.exists(s, s.path == r && !(s.code in ["other_mount", "partly_outside_policy"]))))}
  verdict:
    needs: [scan.done, coverage, shells]
    decide:
      - when: steps.scan.ok.exists(i, size(i.output.matches) > 0) || size(steps.shells.output.processes) > 0
        set:
          verdict: found
          severity: critical
          hosts: "${(steps.scan.ok.filter(i, size(i.output.matches) > 0).map(i, i.target.id) + steps.shells.output.processes.map(p, p.host)).distinct()}"
      - when: size(steps.coverage.output.not + steps.coverage.output.nowhere) > 0
        set: {verdict: incomplete, severity: medium, hosts: []}
      - else: {verdict: not_found, severity: low, hosts: []}
  isolate:                                  # before anything warns who is in there
    needs: [verdict]
    targets: all
    when: inputs.isolate && target.id in steps.verdict.output.hosts
    do: host.isolate
    with: {mode: network, allow: [coordinator], ttl: "${inputs.ttl}"}
    gate: {when: has(target.labels.criticality) && target.labels.criticality.lowerAscii() == "critical", approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    strategy: {fail_when: failed + unknown == total}
    retry: {max: 3, initial: 2s, factor: 2, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {queue: 10m, attempt: 90s, total: 15m}
    on_failure: continue
  evidence:
    needs: [verdict, scan.done]
    targets: all
    when: steps.scan.here.status == "succeeded" && size(steps.scan.here.output.matches) > 0
    do: file.collect
    with: {paths: "${steps.scan.here.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct().take(1000, 250000)}", max_bytes: 256MiB, max_files: 500}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 15m}
    on_failure: continue
  logs:                                     # who came in, and since when
    needs: [verdict]
    targets: all
    when: target.id in steps.verdict.output.hosts
    do: file.collect
    with: {roots: [/var/log], globs: ["nginx/**", "apache2/**", "httpd/**", "tomcat*/**", "php*"], max_bytes: 512MiB, max_files: 200}
    strategy: {max_parallel: 20, fail_when: failed + unknown == total}
    timeout: {queue: 10m, attempt: 30m}
    on_failure: continue
  kill:                                     # only the shells: the web server goes on
    needs: [shells, evidence.done]
    targets: all
    when: inputs.kill && steps.shells.output.processes.exists(p, p.host == target.id)
    do: process.kill
    with:
      processes: "${steps.shells.output.processes.filter(p, p.host == target.id).map(p, {'pid': p.pid, 'start_ticks': p.start_ticks, 'exe': p.exe})}"
      signal: KILL
      with_children: true                   # whatever they started, by any name
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, on_expiry: reject, not: requester}}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 5m, attempt: 1m}
    on_failure: continue
  recheck:                                  # who knows the way in may have started others
    needs: [kill.done]
    targets: all
    when: steps.kill.here.status in ["succeeded", "unknown"]
    delay: 1m
    do: process.list
    with: {name: "{${(inputs.shells + inputs.servers.map(s, s + '*')).join(',')}}"}
    strategy: {fail_when: failed + unknown == total}
    timeout: {queue: 5m, attempt: 2m}
    on_failure: continue
  respawned_hosts:
    needs: [recheck.done]
    decide:
      - else:
          hosts: >-
            ${steps.recheck.ok.map(i, {'host': i.target.id, 'shells': i.output.processes.filter(p, p.name in inputs.shells),
            'servers': i.output.processes.filter(p, inputs.servers.exists(s, p.name.startsWith(s))).map(p, p.pid)})
            .filter(h, h.shells.exists(p, p.ppid in h.servers)).map(h, h.host)}
          unseen: "${steps.recheck.items.filter(i, i.status != 'skipped' && (i.status != 'succeeded' || !i.coverage.gaps.all(g, g.code in inputs.accept_gaps))).map(i, i.target.id)}"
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
    needs: [verdict, coverage, isolate.done, kill.done, logs.done, respawned_hosts]
    decide:
      - else: {text: "webshell ${run.id}: ${steps.verdict.output.verdict} on ${size(steps.verdict.output.hosts)} of ${size(inputs.hosts)} host(s), isolated ${size(steps.isolate.ok)}, shells ended on ${size(steps.kill.ok)}, back on ${size(steps.respawned_hosts.output.hosts)}${size(steps.coverage.output.nowhere) > 0 ? ', looked at nowhere: ' + steps.coverage.output.nowhere.join(' ') : ''}"}
  log_summary: {needs: [summary, verdict], notify: {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}}
  page: {needs: [summary, verdict], when: inputs.webhook != "", notify: {to: ["webhook:${inputs.webhook}"], severity: "${steps.verdict.output.severity}", text: "${steps.summary.output.text}"}, on_failure: continue}
outputs:
  verdict: "${steps.verdict.output.verdict}"
  found_on: "${steps.verdict.output.hosts}"
  files: "${steps.scan.ok.map(i, i.output.matches.map(m, {'host': i.target.id, 'path': m.path, 'rule': m.rule, 'sha256': m.sha256})).flatten().take(10000, 750000)}"
  files_total: "${size(steps.scan.ok.map(i, i.output.matches).flatten())}"
  shells_on: "${steps.shells.output.processes.map(p, p.host).distinct()}"
  isolated: "${steps.isolate.ok.map(i, i.target.id)}"
  killed: "${steps.kill.ok.filter(i, size(i.output.killed) > 0).map(i, i.target.id)}"
  came_back: "${steps.respawned_hosts.output.hosts}"
  not_looked_at: "${(steps.coverage.output.not + steps.respawned_hosts.output.unseen).distinct()}"
  nowhere: "${steps.coverage.output.nowhere}"
  collected_in_part: >-
    ${(steps.scan.ok.filter(i, [i.output.matches.map(m, has(m.path_base64) ? {'path': m.path, 'path_base64': m.path_base64} : m.path).distinct()]
    .exists(paths, size(paths.take(1000, 250000)) < size(paths)))
    + steps.evidence.ok.filter(i, i.output.truncated)).map(i, i.target.id).distinct()}
  findings: >-
    ${steps.check.ok.map(i, i.output.findings.map(f, {'host': i.target.id, 'severity': f.severity, 'check': f.check, 'place': f.place})).flatten().take(1000, 30000)}
  not_checked: "${steps.check.items.filter(i, i.status != 'skipped' && !i.coverage.complete).map(i, i.target.id)}"
