playbook: named
version: 1
targets:
  all: {select: "true"}
  found: {within: all, hosts: "${files}"}
  inner: {within: found, hosts: []}
  late: {hosts: "${steps.scan.ok.hosts()}"}
let:
  files: steps.scan.all.matches
  typo: steps.scan.all.matchs
  early: later + 1
  later: 2
  target: 1
  pasted: '{"host": "${files[0].host}"}'
defaults:
  on_hosts: {timeout: {queue: soon}, gate: {}}
  hosts: {}
steps:
  scan: {targets: all, do: file.find, with: {roots: [/srv]}}
  hasty: {targets: found, do: host.info}
  one: {needs: [scan], decide: [{else: {a: "${size(typo)}", b: "${early}", c: "${file}"}}]}
  two: {needs: [one], decide: [{else: {a: "${typo}", b: "${files.pick(['pth'])}", c: "${steps.scan.all}"}}]}
  three: {needs: [one], decide: [{else: {a: "${steps.one.missed()}", b: "${files.groupBy(f, f.host).map(g, g.item)}"}}]}
  mixed: {needs: [scan], decide: [{else: {a: "${files.hosts().except(files)}", b: "${'a1' in files}"}}]}
  items: {needs: [scan], targets: found, foreach: {in: files, as: later, host: later.host}, do: host.info}
