check: web-shell
title: A web page runs what a request sends
severity: high
technique: T1505.003
why: Whoever knows its address can run commands.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.matches(r'^/(var/www|srv|usr/share/nginx|opt|var/lib/tomcat\d*|home/[^/]+/public_html)/.*\.(php\d?|phtml|jspx?)$')
contains: >-
  (?i)\b(eval|assert|system|exec|shell_exec|passthru|popen|proc_open)\s*\(\s*@?(\$_(GET|POST|REQUEST|COOKIE)|base64_decode|gzinflate|request\.getParameter)
remove: true
fires: {provenance: unowned, path: /var/www/x.php, content: "system($_GET[0])"}
passes: {provenance: unowned, path: /var/www/x.php, content: "echo($_GET[0])"}
