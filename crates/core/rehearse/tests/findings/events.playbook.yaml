playbook: events
version: 1
triggers:
  - event: detection_finding
    when: event.severity_id >= 4
    dedupe: {key: "${event.device.uid}", window: 1h}
  - threshold: {event: authentication, when: event.status_id == 2, by: event.device.uid, at_least: 2, within: 5m}
  - schedule: "0 6 * * *"
inputs:
  host: {type: string, default: none, from: "${group == null ? (has(event.device) ? event.device.uid : 'none') : group.key}"}
steps:
  news:
    wait_event: {event: incident_finding, when: event.device.uid == inputs.host && event.severity_id > 1, expires: 1h}
    on_failure: continue
  told:
    needs: [news.done]
    notify: {to: ["log:soc"], text: "${inputs.host}: ${steps.news.status}"}
outputs:
  host: "${inputs.host}"
