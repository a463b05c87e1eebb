playbook: across-hosts
version: 1
inputs:
  globs: {type: list<string>, default: ["*.js"]}
  accept: {type: list<string>, default: []}
  mix_kinds: {type: bool, default: false}
  mix_hosts: {type: bool, default: false}
targets:
  all: {select: "true"}
  web: {select: 'agent.facts.role == "web"'}
  found: {within: all, hosts: "${files}"}
let:
  files: steps.scan.all.matches
  report: "${size(files)} files on ${files.hosts().join(', ')}"
defaults:
  on_hosts: {strategy: {fail_when: "false"}, on_failure: continue}
steps:
  scan: {targets: all, do: file.find, with: {roots: [/srv], globs: "${inputs.globs}"}}
  list: {needs: [scan], targets: all, when: target.id != "c3", do: process.list}
  keep:
    needs: [list.done]
    targets: found
    do: file.collect
    with: {paths: "${inputs.mix_hosts ? files : steps.scan.here.output.matches}", max_bytes: 1MiB}
  pause:
    needs: [list]
    targets: all
    when: size(steps.list.here.output.processes) > 0
    delay: 1h
    do: process.pause
    with: {processes: "${steps.list.here.output.processes}"}
  ask_web: {targets: web, do: host.info}
  copy_each:
    needs: [scan.done]
    targets: all
    foreach: {in: "files.filter(f, f.host == 'b2').take(1)", as: file, host: file.host}
    do: file.hash
    with: {paths: "${[file]}"}
  teams:
    needs: [scan.done]
    foreach: {in: "files.groupBy(f, f.labels.team)", as: team}
    notify: {to: ["log:soc"], text: "${coalesce(team.key, 'nobody')}: ${team.items.hosts().join(' ')} (${report})"}
outputs:
  not_judged: ${steps.ask_web.missed()}
  other_hashes: ${files.map(f, has(f.sha256), f.sha256).except(["AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"])}
  mixed: "${inputs.mix_kinds ? ['a1'].except(fromJson('[{}]')) : []}"
  missed: ${steps.scan.missed(inputs.accept)}
  not_listed: ${steps.list.missed()}
  teams: ${steps.scan.ok.map(t, t.target.labels.team)}
