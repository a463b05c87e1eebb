# From CACAO 2.0: Who does what
# playbook--00000000-0000-4000-8000-000000000006, version 2024-05-02T12:00:00.000Z, by identity--00000000-0000-4000-8000-0000000000aa
# Review action--00000000-0000-4000-8000-000000000011: a person carries out the command of the type `ssh`: its agent is `Network Admin`
# Review action--00000000-0000-4000-8000-000000000012: a person carries out the command of the type `http-api`: its agent is `Network Admin`
# Review action--00000000-0000-4000-8000-000000000013: `host.run` does nothing until the policy of an agent allows it
# Review action--00000000-0000-4000-8000-000000000014: `host.run` does nothing until the policy of an agent allows it
# Review action--00000000-0000-4000-8000-000000000015: a person carries out the command of the type `ssh`: it would run on `Switch`, which is not a host
# Review action--00000000-0000-4000-8000-000000000016: `host.run` does nothing until the policy of an agent allows it
# Review action--00000000-0000-4000-8000-000000000017: a person carries out the command of the type `powershell`: it would run on `Another tool`, which is not a host
# Review action--00000000-0000-4000-8000-000000000018: `host.run` does nothing until the policy of an agent allows it
# Review action--00000000-0000-4000-8000-000000000019: a person carries out the command of the type `http-api`: `content_b64` is binary
# Review action--00000000-0000-4000-8000-00000000001a: the coordinators send the request, not `Scanner box`
# Review group--00000000-0000-4000-8000-0000000000b3: its name is that of `__today__`, which is only known in a run: put the role that is meant in place of `responder`
# Review http-api--00000000-0000-4000-8000-0000000000c7: its name is that of `__site__`, which can be another in a run: put the connection that is meant in place of `firewall-oslo`
# Review playbook_variables: nothing that was imported reads: __today__
playbook: who-does-what
version: 1
info: {description: "For tests."}
inputs:
  site: {type: string, default: "Oslo"}
  hosts_scanner_box: {type: list<host>, min: 1}   # the agents' ids of: Scanner box (linux, 10.0.0.9)
  hosts_jump_host: {type: list<host>, min: 1}   # the agents' ids of: Jump host (ssh, jump.example.org)
  hosts_build_host: {type: list<host>, min: 1}   # the agents' ids of: Build host (ssh, build.example.org)
targets:
  scanner_box: {hosts: "${inputs.hosts_scanner_box}"}
  jump_host: {hosts: "${inputs.hosts_jump_host}"}
  jump_host_b: {hosts: "${inputs.hosts_jump_host + inputs.hosts_build_host}"}
steps:
  # action--00000000-0000-4000-8000-000000000011: Block the address
  block_the_address:
    ask: {roles: [network-admin], expires: 24h, text: "By hand, as `ssh`: mac address-table static 3467.0933.341c vlan 2 drop\nTargets: Switch", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000012: Ask the API by hand
  ask_the_api_by_hand:
    needs: [block_the_address.done]
    ask: {roles: [network-admin], expires: 24h, text: "By hand, as `http-api`: GET /status HTTP/1.1\nTargets: Sandbox, https://sandbox.example.org; Firewall ${inputs.site}, https://fw.example.org", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000013: Scan from the scanner
  scan_from_the_scanner:
    needs: [ask_the_api_by_hand.done]
    targets: scanner_box
    do: host.run
    with: {program: "/bin/bash", arguments: ["-c", "nmap -sV 10.9.9.9"]}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000014: Log in from the scanner
  log_in_from_the_scanner:
    needs: [scan_from_the_scanner.done]
    targets: jump_host
    do: host.run
    with: {program: "/bin/sh", arguments: ["-c", uptime]}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000015: Log in to a switch
  log_in_to_a_switch:
    needs: [log_in_from_the_scanner.done]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `ssh`: show version\nTargets: Switch", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000016: Log in by another tool
  log_in_by_another_tool:
    needs: [log_in_to_a_switch.done]
    targets: jump_host_b
    do: host.run
    with: {program: "/bin/sh", arguments: ["-c", uptime]}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000017: Run in another tool
  run_in_another_tool:
    needs: [log_in_by_another_tool.done]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `powershell`: Get-Date\nTargets: Jump host, jump.example.org", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000018: Encoded by PowerShell
  encoded_by_powershell:
    needs: [run_in_another_tool.done]
    targets: scanner_box
    do: host.run
    with: {program: "/usr/bin/pwsh", arguments: ["-NoProfile", "-NonInteractive", "-Command", "Get-Process é"]}
    on_failure: continue
  # action--00000000-0000-4000-8000-000000000019: Send a file
  send_a_file:
    needs: [encoded_by_powershell.done]
    ask: {roles: [responder], expires: 24h, text: "By hand, as `http-api`: POST /submit HTTP/1.1\n(binary, in base 64) H4v/AAEC\nTargets: Sandbox, https://sandbox.example.org", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000001a: Ask from the scanner
  ask_from_the_scanner:
    needs: [send_a_file.done]
    do: http.call
    with: {connection: sandbox, method: GET, path: "/status"}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000001b: Ask the team on duty
  ask_the_team_on_duty:
    needs: [ask_from_the_scanner.done]
    ask: {roles: [soc-lead], expires: 24h, text: "Look at it.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000001c: Ask the team of the day
  ask_the_team_of_the_day:
    needs: [ask_the_team_on_duty.done]
    ask: {roles: [responder], expires: 24h, text: "Look at it.", form: {outcome: {type: {enum: [done, failed]}}}}
    on_failure: continue
  # action--00000000-0000-4000-8000-00000000001d: Ask the other firewall
  ask_the_other_firewall:
    needs: [ask_the_team_of_the_day.done]
    do: http.call
    with: {connection: firewall-oslo, method: GET, path: "/status"}
    on_failure: continue
