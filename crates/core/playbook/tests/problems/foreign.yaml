# Fields of GitHub Actions and Ansible in a playbook. Each is reported once, and causes no further problem.
name: foreign
version: 1
vars: {folder: /srv}
inputs:
  ip: {type: ip, required: true}
targets: {all: {select: "true"}}
steps:
  info:   {name: Read the host, targets: all, do: host.info, register: facts, ignore_errors: true}
  cond:   {needs: [info], targets: all, if: "facts.os == 'linux'", do: file.find, with: {roots: ["${folder}"]}}
  uses:   {uses: actions/checkout@v4, with: {depth: 1}}
  shell:  {targets: all, run: uname -a}
  items:  {targets: all, do: file.hash, with: {paths: ["{{ item }}"]}, with_items: [/a, /b]}
  loop:   {targets: all, do: file.hash, with: {paths: ["${item}"]}, loop: [/a, /b]}
  module: {targets: all, file.hash: {paths: [/a]}}
  hosts:  {hosts: web, do: host.info}
  later:  {needs: [loop, uses], notify: {to: ["log:soc"], text: "${size(steps.loop.ok)} ${steps.uses.output.x}"}}
  twice:  {targets: all, do: net.block, with: {address: "${{ inputs.ip }}", ttl: 1h}}
  bare:   {targets: all, do: host.info, when: "${{ inputs.ip != '' }}"}
  name:   {notify: {to: ["log:soc"], text: "blocked {{ ip }}"}}
  always: {needs: [info], when: always(), notify: {to: ["log:soc"], text: "${steps.info.ok | length}"}}
  plural: {needs: [info], notify: {to: ["log:soc"], text: "${steps.info.outputs.os} on ${inventory_hostname}"}}
