check: hidden-system-file
title: A hidden file or folder lies among those of the system
severity: low
technique: T1564.001
why: Rootkits keep their settings and their loot under such names.
table: files
with: {equals: {provenance: [unowned, unknown]}}
where: >-
  path.contains("/.") && type == "regular" && size > 0 && provenance == "unowned"
  && path.matches(r'^/((usr/(local/)?(s?bin|lib\w*|share|include)(/[^/]+)?|etc|boot|opt|dev|dev/shm|tmp|var/(tmp|lib|log|spool))/)?\.[^/]+(/[^/]+)?$')
  && !path.matches(r'/\.(updated|git\w*|etckeeper|java|X\d+-lock|s\.PGSQL.*|.*\.(hmac|bak)|uuid|package-lock\.json)(/|$)')
  && !filename.matches(r'^\.(npmignore|keep|placeholder|dockerenv|autorelabel|.*\.(swp|lock|pid))$')
remove: >-
  path.matches(r'^/(usr/(s?bin|lib\w*|share|include)|boot|dev|dev/shm|var/tmp)/\.')
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, type: regular, size: 9, path: /usr/lib/.x/log, filename: log}
passes: {provenance: unowned, type: regular, size: 9, path: /etc/.updated}
