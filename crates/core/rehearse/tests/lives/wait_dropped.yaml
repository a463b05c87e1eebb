playbook: wait-dropped
version: 1
steps:
  call: {do: http.call, with: {connection: fw, method: GET, path: /x}}
  wait: {wait_event: {event: detection_finding, expires: 10h}}
  told: {needs: [wait, call], notify: {to: ["log:soc"], text: done}}
