playbook: unquoted
version: 1
steps:
  tell:
    notify:
      to: ["log:soc"]
      text: {{ run.id }} has begun
