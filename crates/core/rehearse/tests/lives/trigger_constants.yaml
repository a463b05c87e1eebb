playbook: trigger-constants
version: 1
# A trigger's condition reads the constants and the hosts of the case.
triggers:
  - {event: detection_finding, when: event.device.hostname in config.watched}
steps:
  end: {decide: [{else: {}}]}
