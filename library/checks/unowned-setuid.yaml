check: unowned-setuid
title: A program from no package is setuid or setgid
severity: high
technique: T1548.001
why: Whoever runs it gets the rights of its owner.
table: files
with: {equals: {traits: [setuid, setgid, capabilities, world_writable, immutable, append_only]}}
where: >-
  provenance == "unowned" && ("setuid" in traits || "setgid" in traits) && "executable" in traits
  && !path.matches(r'^/(opt/[^./][^/]*|usr/local/[^./][^/]*/[^./][^/]*|u0\d)(/[^./][^/]*)+$|/chrome[-_]sandbox$')
# Software that was installed by hand has such helpers too, and backups and jails have copies of `su` and the like.
doubtful: >-
  !path.matches(r'/\.|^/(tmp|dev|run|var/(tmp|www))/') && path.matches('/s?bin/|/usr/(local/)?lib|^/lib')
  && (copy_of != null || !path.startsWith("/home/"))
remove: true
fires: {provenance: unowned, traits: [executable, setuid], path: /usr/bin/x}
passes: {provenance: packaged, traits: [executable, setuid]}
