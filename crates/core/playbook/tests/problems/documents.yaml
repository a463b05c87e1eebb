playbook: documents
version: 1
---
playbook: another
