playbook: look
version: 1
inputs:
  hosts: {type: list<host>, from: "${[event.device.uid]}"}
targets:
  all: {hosts: "${inputs.hosts}"}
  rest: {select: "!(agent.id in inputs.hosts)", allow_empty: true}
steps:
  facts:
    targets: all
    do: host.info
    retry: {max: 2, initial: 10s, factor: 1, when: 'error.code == "busy"'}
    timeout: {queue: 5m, attempt: 1m}
    on_failure: continue
  hold:
    needs: [facts]
    targets: all
    do: host.isolate
    with: {mode: network, ttl: 1h}
    when: target.labels.critical != "yes"
  lost:
    needs: [facts.failed]
    notify: {to: ["slack:#soc", "email:soc@example.org"], severity: high, text: "${size(steps.facts.failed)} of ${size(inputs.hosts)} hosts say nothing"}
  others:
    needs: [facts.done]
    targets: rest
    do: process.list
    strategy: {max_parallel: 1}
  danger:
    needs: [facts.done, others.done]
    score:
      - {add: 10, when: size(steps.facts.failed) > 0, note: silent hosts}
      - {add: 5, when: 'steps.others.ok.exists(i, size(i.output.processes) > 0)'}
  verdict:
    needs: [danger]
    decide:
      - {when: steps.danger.output.value >= 10, set: {word: bad}}
      - {else: {word: good}}
finally:
  free:
    targets: all
    when: steps.hold.here.status in ["succeeded", "unknown"]
    do: host.release
outputs:
  word: "${steps.verdict.output.word}"
