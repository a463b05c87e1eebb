check: application-setuid
title: A program of an application is setuid or setgid
severity: medium
technique: T1548.001
why: Whoever runs it gets the rights of its owner. Some products need that.
table: files
with: {equals: {traits: [setuid, setgid, capabilities, world_writable, immutable, append_only]}}
where: >-
  provenance == "unowned" && ("setuid" in traits || "setgid" in traits) && "executable" in traits && !filename.matches("^chrome[-_]sandbox$")
  && path.matches(r'^/(opt/[^./][^/]*|usr/local/[^./][^/]*/[^./][^/]*|u0\d)(/[^./][^/]*)+$')
identity: [path, traits]
remove: false
advice: If nobody on your team added it, quarantine the file. Otherwise dismiss the finding.
fires: {provenance: unowned, traits: [executable, setuid], path: /opt/a/x, filename: x}
passes: {provenance: unowned, traits: [executable, setuid], path: /usr/bin/x, filename: x}
