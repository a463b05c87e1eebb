# From CACAO 2.0: Commands of every type
# playbook--00000000-0000-4000-8000-000000000003, version 2024-05-02T12:00:00.000Z, by identity--00000000-0000-4000-8000-0000000000aa
# Review action--00000000-0000-4000-8000-000000000041: `host.run` does nothing until the policy of an agent allows it
# Review action--00000000-0000-4000-8000-000000000042: `host.run` does nothing until the policy of an agent allows it
# Review action--00000000-0000-4000-8000-000000000043: `host.run` does nothing until the policy of an agent allows it
# Review action--00000000-0000-4000-8000-000000000044: headers are set by the connection `web-proxy`, not by a playbook: Authorization, Content-Type
# Review action--00000000-0000-4000-8000-000000000046: headers are set by the connection `web-proxy`, not by a playbook: Content-Type
# Review action--00000000-0000-4000-8000-000000000047: the Sigma rules are to be kept by the cluster as `cacao-sigma`
# Review action--00000000-0000-4000-8000-000000000048: CACAO does not say where to scan: the input `scan_roots` does
# Review action--00000000-0000-4000-8000-00000000004a: a person carries out the command of the type `caldera-cmd`: Cordon has no action for commands of the type `caldera-cmd`
# Review action--00000000-0000-4000-8000-00000000004b: a person carries out the command of the type `elastic`: Cordon has no action for commands of the type `elastic`
# Review action--00000000-0000-4000-8000-00000000004c: a person carries out the command of the type `jupyter`: Cordon has no action for commands of the type `jupyter`
# Review action--00000000-0000-4000-8000-00000000004d: a person carries out the command of the type `kestrel`: Cordon has no action for commands of the type `kestrel`
# Review playbook_variables: nothing that was imported reads: __token__
playbook: commands-of-every-type
version: 1
info: {category: detection, impact: 60, tlp: amber, description: "For tests."}
inputs:
  address: {type: ip}
  hosts_web_server: {type: list<host>, min: 1}   # the agents' ids of: Web server (linux, 10.0.0.1)
  hosts_jump_host: {type: list<host>, min: 1}   # the agents' ids of: Jump host (ssh, jump.example.org)
  scan_roots: {type: list<path>, min: 1}   # folders to scan beneath
targets:
  web_server: {hosts: "${inputs.hosts_web_server}"}
  jump_host: {hosts: "${inputs.hosts_jump_host}"}
steps:
  # action--00000000-0000-4000-8000-000000000041: bash
  bash:
    targets: web_server
    do: host.run
    with: {program: "/bin/bash", arguments: ["-c", "touch /tmp/x; echo $${HOME}"]}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000042: ssh
  # See how long it runs
  ssh:
    needs: [bash.done]
    targets: jump_host
    do: host.run
    with: {program: "/bin/sh", arguments: ["-c", uptime]}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000043: powershell
  powershell:
    needs: [ssh.done]
    targets: web_server
    do: host.run
    with: {program: "/usr/bin/pwsh", arguments: ["-NoProfile", "-NonInteractive", "-Command", "Get-Process | Stop-Process -Name evil"]}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000044: http
  http:
    needs: [powershell.done]
    do: http.call
    with: {connection: web-proxy, method: POST, path: "/deny/${inputs.address}", json: {note: "$${x}", ttl: "24h"}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000045: http_get
  http_get:
    needs: [http.done]
    do: http.call
    with: {connection: web-proxy, method: GET, path: "/status", query: {id: "1"}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000046: openc2
  openc2:
    needs: [http_get.done]
    do: http.call
    with: {connection: web-proxy, method: POST, path: "/openc2", json: {action: deny, target: {ipv4_net: "10.0.0.1/32"}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000047: sigma
  sigma:
    needs: [openc2.done]
    targets: web_server
    do: host.scan
    with: {sigma: "ruleset://cacao-sigma@sha256:7a6cce14e1937bdd1cd33d798b664372dcf840334cad86acb9502c8ff2464d98"}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000048: yara
  yara:
    needs: [sigma.done]
    targets: web_server
    do: scan.yara
    with: {rules: "rule r { strings: $a = \"evil\" condition: $a }", roots: "${inputs.scan_roots}"}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000049: manual
  manual:
    needs: [yara.done]
    ask: {roles: [soc-analyst], expires: 24h, text: "Look at it.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000004a: caldera
  caldera:
    needs: [manual.done]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `caldera-cmd`: id: 36eecb80-ede3-442b-8774-956e906aff02\nTargets: Orchestrator", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000004b: elastic
  elastic:
    needs: [caldera.done]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `elastic`: process where true\nTargets: Orchestrator", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000004c: jupyter
  jupyter:
    needs: [elastic.done]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `jupyter`: {}\nTargets: Orchestrator", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000004d: kestrel
  kestrel:
    needs: [jupyter.done]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `kestrel`: DISP x\nTargets: Orchestrator", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
