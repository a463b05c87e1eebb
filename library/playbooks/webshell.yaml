# Finds web shells in the folders of web servers, and shells that a web server started. Keeps them as evidence, ends the
# shells when people agree, and isolates hosts if asked to. An isolation outlives the run.
playbook: webshell
version: 8
info: {attack: [T1505.003, T1190, T1059], category: persistence, impact: 70, owner: soc, description: Find web shells and what they started}
inputs:
  hosts: {type: list<host>, min: 1, max: 250, distinct: true}
  roots:
    {type: list<path>, min: 1, max: 64, default: &usual [/var/www, /srv/www, /srv/http, /usr/share/nginx/html,
    /opt/tomcat/webapps, /var/lib/tomcat9/webapps, /var/lib/tomcat10/webapps]}
  globs:
    {type: list<string>, min: 1, max: 64, default: ["*.php*", "*.*htm*", "*.phar", "*.inc", "*.jsp*", "*.asp*", "*.cgi",
    "*.pl", "*.py", "*.sh", ".htaccess", "*.gif", "*.jpg", "*.png"]}
  servers: {type: list<string>, min: 1, max: 64, default: [nginx, apache2, httpd, php-fpm, php-cgi, lighttpd, caddy, java]}
  shells: {type: list<string>, min: 1, max: 64, default: [sh, bash, dash, ash, zsh, ksh, nc, ncat, socat, python, python3, perl]}
  kill: {type: bool, default: true}
  isolate: {type: bool, default: false}   # isolate the hosts with a finding
  ttl: {type: duration, default: 24h}
  accept_gaps: {type: list<string>, default: [], max: 32}   # codes of gaps, such as too_large
  webhook: {type: string, default: "", pattern: "[a-z0-9-]{0,63}"}   # a connection that gets the result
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
  found: {within: all, hosts: "${found_on}"}
  with_files: {within: all, hosts: "${files}"}
  with_shells: {within: all, hosts: "${shells}"}
let:
  files: steps.scan.all.matches
  # A shell counts if a web server started it, directly or through one or two other shells.
  by_host: >-
    steps.processes.all.processes.groupBy(p, p.host).map(h, {"shells": h.items.filter(p, p.name in inputs.shells),
    "parents": h.items.filter(p, inputs.servers.exists(s, p.name.startsWith(s))).map(p, p.pid)})
  one_deeper: 'by_host.map(h, h.merge({"parents": h.parents + h.shells.map(p, p.ppid in h.parents, p.pid)}))'
  two_deeper: 'one_deeper.map(h, h.merge({"parents": h.parents + h.shells.map(p, p.ppid in h.parents, p.pid)}))'
  shells: two_deeper.map(h, h.shells.filter(p, p.ppid in h.parents).take(256)).flatten()
  found_on: (files + shells).hosts()
  came_back: >-
    steps.recheck.ok.filter(i, cel.bind(servers, i.output.processes.map(p, inputs.servers.exists(s, p.name.startsWith(s)), p.pid),
    i.output.processes.exists(p, p.name in inputs.shells && p.ppid in servers))).hosts()
  usual_roots: *usual
  named_roots: inputs.roots.except(usual_roots).map(r, "/" + r.split("/").except(["", "."]).join("/"))
  nowhere: >-                 # folders that a person named, and that were searched on no host
    named_roots.filter(r, size(steps.scan.ok) > 0 && steps.scan.ok.all(i,
    i.output.skipped.exists(s, s.path == r && !(s.code in ["other_mount", "partly_outside_policy"]))))
  about_nowhere: 'size(nowhere) > 0 ? ", looked at nowhere: " + nowhere.join(" ") : ""'
  summary: >-
    webshell ${run.id}: ${steps.verdict.output.verdict} on ${size(found_on)} of ${size(inputs.hosts)} host(s),
    isolated ${size(steps.isolate.ok)}, shells ended on ${size(steps.kill.ok)}, back on ${size(came_back)}${about_nowhere}
defaults:
  on_hosts: {strategy: {fail_when: failed + unknown == total}, timeout: {queue: 10m, attempt: 15m}, on_failure: continue}
steps:
  scan:
    targets: all
    do: scan.yara
    with: {rules: "${inputs.rules}", roots: "${inputs.roots}", globs: "${inputs.globs}", max_file_bytes: 16MiB, max_matches: 500, missing: allow}
    strategy: {max_parallel: 200}
    timeout: {attempt: 30m}
  processes:
    targets: all
    do: process.list
    with: &shells_and_servers {name: "{${(inputs.shells + inputs.servers.map(s, s + '*')).join(',')}}"}
    strategy: {max_parallel: 200}
    timeout: {attempt: 2m}
  verdict:
    needs: [scan.done, processes.done]
    decide:
      - {when: size(found_on) > 0, set: {verdict: found, severity: critical}}
      - when: size([steps.scan, steps.processes].missed(inputs.accept_gaps) + nowhere) > 0
        set: {verdict: incomplete, severity: medium}
      - else: {verdict: not_found, severity: low}
  isolate:
    needs: [verdict]
    targets: found
    when: inputs.isolate
    do: host.isolate
    with: {allow: [coordinator], ttl: "${inputs.ttl}"}
    gate:
      when: coalesce(target.labels.criticality, "").lowerAscii() == "critical"
      approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}
    retry: {max: 3, initial: 2s, max_delay: 30s, when: 'error.code in ["unreachable", "busy", "not_confirmed"]'}
    timeout: {attempt: 90s, total: 15m}
  evidence:
    needs: [verdict]
    targets: with_files
    do: file.collect
    with: {paths: "${steps.scan.here.output.matches.paths().take(1000, 250000)}", max_bytes: 256MiB, max_files: 500}
  logs:                       # they show who came in, and since when
    needs: [verdict]
    targets: found
    do: file.collect
    with: {roots: [/var/log], globs: ["nginx/**", "apache2/**", "httpd/**", "tomcat*/**", "php*"], max_bytes: 512MiB, max_files: 200}
    strategy: {max_parallel: 20}
    timeout: {attempt: 30m}
  kill:                       # only the shells and what they started: the web server keeps running
    needs: [evidence.done]
    targets: with_shells
    when: inputs.kill
    do: process.kill
    with: {processes: "${shells.filter(p, p.host == target.id)}", signal: KILL, with_children: true}
    gate: {approve: {roles: [incident-commander, approver], quorum: 2, expires: 30m, not: requester}}
    timeout: {queue: 5m, attempt: 1m}
  recheck:                    # the intruder may have started new shells
    needs: [kill.done]
    targets: with_shells
    when: steps.kill.here.status in ["succeeded", "unknown"]
    delay: 1m
    do: process.list
    with: *shells_and_servers
    timeout: {queue: 5m, attempt: 2m}
  check:                      # finds what lets the intruder come back
    needs: [verdict]
    targets: found
    do: host.check
    with: {tables: [accounts, ssh_keys, startup], inventory: false}
    strategy: {max_parallel: 100}
  log_summary:
    needs: [verdict, isolate.done, logs.done, recheck.done]
    notify: &message {to: ["log:soc"], severity: "${steps.verdict.output.severity}", text: "${summary}"}
  page:
    needs: [log_summary]
    when: inputs.webhook != ""
    notify: {<<: *message, to: ["webhook:${inputs.webhook}"]}
    on_failure: continue
outputs:
  verdict: ${steps.verdict.output.verdict}
  found_on: ${found_on}
  files: ${files.pick(["host", "path", "rule", "sha256"]).take(10000, 750000)}
  files_total: ${size(files)}
  shells_on: ${shells.hosts()}
  isolated: ${steps.isolate.ok.hosts()}
  killed: ${steps.kill.all.killed.hosts()}
  came_back: ${came_back}
  not_looked_at: ${[steps.scan, steps.processes, steps.recheck].missed(inputs.accept_gaps)}
  nowhere: ${nowhere}
  collected_in_part: >-
    ${(steps.scan.ok.filter(i, i.output.matches.paths().take(1000, 250000) != i.output.matches.paths())
    + steps.evidence.ok.filter(i, i.output.truncated)).hosts()}
  findings: ${steps.check.all.findings.pick(["host", "severity", "check", "place"]).take(1000, 30000)}
  not_checked: ${steps.check.missed()}
