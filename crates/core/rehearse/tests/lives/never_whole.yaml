playbook: never-whole
version: 1
inputs: {hosts: {type: list<host>}}
targets: {all: {hosts: "${inputs.hosts}"}}
steps:
  find: {targets: all, do: file.find, with: {roots: ["${target.labels.root}"], globs: ["*x"]}}
