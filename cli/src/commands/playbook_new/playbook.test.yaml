# yaml-language-server: $schema=playbook-test.schema.json
playbook: NAME
fleet: {web-1: {}, web-2: {}}
inputs: {hosts: [web-1, web-2]}

# What the hosts answer, unless a case has a fake of its own that fits.
fakes:
  look: {output: {processes: []}}

cases:
  a host with the process is reported:
    fakes:
      look: {host: web-2, output: {processes: [{name: xmrig, pid: 4711}]}}
    expect:
      run: succeeded
      notified: [{text: xmrig runs on web-2, times: 1}]
      outputs: {found: [web-2]}

  clean hosts are not reported:
    expect:
      run: succeeded
      notified: [{times: 0}]
      outputs: {found: []}

  an incomplete answer fails the run:
    fakes:
      look: {host: web-1, output: {processes: [], truncated: true}}
    expect: {run: failed}
