playbook: listed
version: 1
hosts: web
steps:
  - name: info
    do: host.info
outputs: {count: "${size(steps.info.ok)}"}
