check: misplaced-page
title: A page lies among uploads, or has a disguised name
severity: medium
technique: T1505.003
why: The web server runs it for whoever knows its address.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  role == "code" && dependency == null && application != null && (filename != "index.php" || size > 200)
  && path.matches(r'/(uploads|sites/[^/]+/files|\.well-known)/.*\.(php\d?|pht(ml)?|phar|jspx?)$|\.(jpe?g|png|gif|ico|pdf)\.ph\w+$|/\.[\w-]+\.php$')
  && !filename.matches(r'^\.(php|ht|settings|access|section|top|left|description|parameters)')
remove: >-
  line != null
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, role: code, application: /srv/a, size: 9, filename: a.php, path: /srv/a/uploads/2025/a.php}
passes: {provenance: unowned, role: code, application: /srv/a, size: 9, filename: index.php, path: /srv/a/uploads/index.php}
