playbook: empty
version: 1
steps:
