# What others gave, and what they never give.
playbook: given
version: 1
triggers: [{schedule: "0 6 * * *"}]
inputs:
  hit: {type: bool, default: true}
  hosts: {type: list<host>, default: [a]}
  ips: {type: list<ip>, default: []}
  user: {type: string, from: "${group.key}"}
  host: {type: string, from: "${event.device.uid}"}
  span: {type: int, default: 4, min: 5, max: 3}
info: {impact: 200}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  verdict:
    decide:
      - when: inputs.hit
        set: {verdict: malicious, prio: high, why: seen}
      - else: {verdict: benign, prio: low}
  block: {needs: [verdict], when: 'steps.verdict.output.verdict == "malicous"', do: http.call, with: {connection: fw, method: PUT, path: /x}}
  incident: {needs: [verdict], do: incident.open, with: {title: t, category: malware, priority: "${steps.verdict.output.prio}"}}
  reason: {needs: [verdict.done], decide: [{else: {why: "${steps.verdict.status == 'succeeded' ? steps.verdict.output.why : ''}"}}]}
  observed: {needs: [verdict], do: incident.open, with: {title: t, category: malware, observables: [{type: hostname, value: "${steps.verdict.output.verdict}", score: 1}, {type: "${steps.verdict.output.verdict}"}]}}
  scan: {targets: all, when: 'target.labels.tier != "0"', do: process.list, on_failure: continue}
  errors: {needs: [scan.done], decide: [{else: {codes: "${steps.scan.items.filter(i, i.status != 'succeeded').map(i, i.error.code)}"}}]}
  look: {foreach: {in: inputs.ips, as: ip}, do: intel.lookup, with: {type: ip, value: "${ip}", providers: [misp]}}
  top: {needs: [look], decide: [{else: {score: "${steps.look.ok.map(i, i.output.score).max()}"}}]}
  first: {needs: [look], decide: [{else: {bad: "${steps.look.ok.filter(i, i.output.score > 50)[0].item}"}}]}
  poll:
    loop: {while: round.index == 0 || steps.get.output.json.more, max: 3, body: {get: {do: http.call, with: {connection: c, method: GET, path: /x}}}}
  polled: {needs: [poll], decide: [{else: {x: "${steps.poll.output.get.output.json.x}", y: "${steps.poll.output.get.statuss}"}}]}
  high: {when: 'size(inputs.ips) > "high"', decide: [{else: {a: 1}}]}
