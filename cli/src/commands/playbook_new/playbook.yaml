# yaml-language-server: $schema=playbook.schema.json
playbook: NAME
version: 1
info:
  description: Looks for a process on hosts, and reports where it runs

inputs:
  hosts: {type: list<host>, min: 1}
  process: {type: string, default: xmrig}

targets:
  all: {hosts: "${inputs.hosts}"}

let:
  # The hosts on which the process runs.
  found: steps.look.all.processes.hosts()

steps:
  # `cordon action list` shows what a step can do.
  look:
    targets: all
    do: process.list
    with:
      name: ${inputs.process}
    # A host that did not check all of its processes fails the run, and does not pass for clean.
    expect: coverage.complete

  report:
    needs: [look]
    when: size(found) > 0
    notify:
      to: ["log:soc"]
      text: ${inputs.process} runs on ${found.join(", ")}

outputs:
  found: ${found}
