playbook: triggers
version: 1
triggers:
  - event: detection_findng
  - event: detection_finding
    dedupe: {key: event.device.uid, window: 4h}
inputs:
  host: {type: host}
  hours: {type: int, default: 1}
steps:
  wait: {wait_event: {event: login, expires: 1h}}
