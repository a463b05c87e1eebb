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

steps:
  # `cordon action list` shows what a step can do.
  look:
    targets: all
    do: process.list
    with:
      name: ${inputs.process}
    # A host that did not check all of its processes fails the run, and does not pass for clean.
    expect: output.truncated == false

  # One message for each host on which the process runs.
  report:
    needs: [look]
    foreach: {in: steps.look.ok, as: task}
    when: size(task.output.processes) > 0
    notify:
      to: ["log:soc"]
      text: ${inputs.process} runs on ${task.target.id}

outputs:
  found: ${steps.look.ok.filter(task, size(task.output.processes) > 0).map(task, task.target.id)}
